//! Errors, log faults and notices of the store.
//!
//! Each message says what happened, where, and what to do.

use std::{
    io,
    path::{Path, PathBuf},
};

use djdns_base::{
    id::Id,
    limits::NOTE_BYTES_MAX,
    util::{
        message::{Message, display_message, message, step},
        serde_text,
    },
};
use serde::{Deserialize, Serialize};

use super::frame::FileHeadFault;
use crate::limits::{IMAGE_BYTES_MAX, IMAGE_SPARES, LOG_FRAME_BYTES_MAX};

/// Why an operation of the store failed.
#[derive(Debug, thiserror::Error)]
pub enum StoreError {
    Locked { dir: PathBuf, holder: String },
    NoStore(PathBuf),
    NewerFormat { dir: PathBuf, format: u32 },
    NotAllowed { path: PathBuf, source: io::Error },
    Io { what: &'static str, path: PathBuf, source: io::Error },
    DiskFull { path: PathBuf, source: io::Error },
    Poisoned { path: PathBuf },
    NoSuchPage(Id),
    NotRead,
    RowsGone,
    ImageTooLarge,
    LittleSpace,
    PageExists(Id),
    TooLarge(usize),
    ReadOnly,
    AnchorsDamaged(PathBuf),
    JournalDamaged(PathBuf),
    NoteTooLarge(usize),
    Damaged(LogFault),
}

display_message!(StoreError);

impl StoreError {
    /// The message, without the error of the operating system, which is the error's source.
    pub fn message(&self) -> Message {
        use StoreError::*;
        match self {
            Locked { dir, holder } => message!("{} is in use by {holder}", dir.display())
                .step(step!("Stop it first, or choose another " {"--data-dir"}))
                .joined(". ")
                .with_code("data-dir-in-use"),
            NoStore(dir) => message!("there is no data directory at {}", dir.display()),
            NewerFormat { dir, format } => {
                message!("the data directory has format {format}, which only a newer djdns can open")
                    .step("Update djdns")
                    .step(format!(
                        "To go back instead, move {} away and restore a backup of this version",
                        dir.display()
                    ))
                    .joined(". ")
            }
            NotAllowed { path, .. } => {
                message!("{} cannot be opened. It must belong to the user that runs djdns", path.display())
            }
            Io { what, path, .. } => message!("cannot {what} {}", path.display()),
            DiskFull { path, .. } => message!("the disk is full: nothing was changed")
                .step(format!("Free space for {} and try again", path.display()))
                .joined(". ")
                .with_code("disk-full"),
            Poisoned { path } => message!(
                "a change of {} failed and could not be undone", path.display();
                "The page accepts no changes until djdns restarts"
            ),
            NoSuchPage(page) => message!("page {page} is not stored here"),
            NotRead => message!("the log of this page is still being read").step("Try again").joined(". "),
            RowsGone => {
                message!("the page's log or the index was replaced while it was read").step("Try again").joined(". ")
            }
            ImageTooLarge => message!("the page's startup cache is larger than {IMAGE_BYTES_MAX} bytes"),
            LittleSpace => {
                message!("the disk has less than {IMAGE_SPARES} free bytes, which are reserved for changes")
            }
            PageExists(page) => message!("page {page} is stored here already"),
            TooLarge(bytes) => message!("the change has {bytes} bytes. The limit is {LOG_FRAME_BYTES_MAX}"),
            ReadOnly => message!("the data directory is read-only, so nothing was changed")
                .step("Make it writable, then restart djdns")
                .joined(". ")
                .with_code("read-only"),
            AnchorsDamaged(path) => message!("{} is damaged. It holds the trusted pages", path.display()),
            JournalDamaged(path) => message!(
                "{} is damaged, so it is unknown what this node has signed", path.display();
                "The node must not seal this page again with its current key"
            )
            .step(
                "Stop djdns, and remove node.key and this file to get a new key, then have the page's participants \
                 name the new node",
            ),
            NoteTooLarge(bytes) => {
                message!("a state file cannot be saved: it would have {bytes} bytes. The limit is {NOTE_BYTES_MAX}")
            }
            Damaged(fault) => fault.message(),
        }
    }
}

impl From<LogFault> for StoreError {
    fn from(fault: LogFault) -> StoreError {
        StoreError::Damaged(fault)
    }
}

/// A damaged log. It affects only its own page.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
pub struct LogFault {
    #[serde(serialize_with = "serde_text::path")]
    #[doc(hidden)]
    pub path: PathBuf,
    /// Offset of the first invalid frame.
    pub offset: u64,
    /// Sequence number that this frame has or should have, starting at 0.
    pub sequence: u64,
    #[doc(hidden)]
    pub what: FaultKind,
}

display_message!(LogFault);

impl LogFault {
    #[doc(hidden)]
    pub fn message(&self) -> Message {
        let LogFault { path, offset, sequence, what } = self;
        message!(
            "the log {} is damaged at byte {offset} (change {sequence}): {what}", path.display();
            "The page is repaired automatically if a peer has it"
        )
        .step("Otherwise stop djdns and restore the log from a backup")
        .with_code("page-damaged")
    }
}

/// The kind of damage.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
pub enum FaultKind {
    #[error("{0}")]
    FileHead(FileHeadFault),
    #[error("it is the log of page {0}")]
    OtherPage(Id),
    #[error("it cannot be read: {0}")]
    Unreadable(String),
    #[error("the header of this change does not match its checksum, and later changes follow")]
    Header,
    #[error("the content of this change does not match its checksum")]
    Content,
    #[error("changes are missing from the log: the next change in it is number {0}")]
    Sequence(u64),
    #[error("this change contains an invalid record")]
    Record,
    #[error("a change that was reported as saved is missing from the log")]
    AcknowledgedLost,
    #[error("the log is shorter than expected")]
    BehindTheEnd,
}

/// A message for the operator about the opening of the store.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
pub enum Notice {
    #[error(
        "page {page}: the last change was interrupted before it was acknowledged. Its {bytes} bytes at offset \
         {offset} were removed"
    )]
    TornTail { page: Id, offset: u64, bytes: u64 },
    #[error("page {page} is not available: {fault}")]
    Damaged { page: Id, fault: LogFault },
    #[error("the index was rebuilt from the logs, and nothing is lost: {reason}")]
    IndexRebuilt { reason: String },
    #[error("there is no index: {reason}. Lookups scan all logs")]
    NoIndex { reason: String },
    #[error("the index had page {0}, whose log is missing")]
    PageGone(Id),
    #[error("{} was left by an interrupted change. It was removed", .0.display())]
    Leftover(#[serde(serialize_with = "serde_text::path")] PathBuf),
    #[error("{} is not a djdns file and was left unchanged", .0.display())]
    Stray(#[serde(serialize_with = "serde_text::path")] PathBuf),
}

/// Adds operation and file to an I/O error. A full disk and missing permissions have errors of their own.
pub(crate) fn io_error_context(
    what: &'static str,
    path: &Path,
) -> impl Fn(io::Error) -> StoreError + use<> {
    let path = path.to_owned();
    move |source| {
        let path = path.clone();
        match source.kind() {
            // A quota and the process's file size limit count as a full disk.
            io::ErrorKind::StorageFull
            | io::ErrorKind::QuotaExceeded
            | io::ErrorKind::FileTooLarge => StoreError::DiskFull { path, source },
            io::ErrorKind::PermissionDenied => StoreError::NotAllowed { path, source },
            _ => StoreError::Io { what, path, source },
        }
    }
}
