//! The sentences about problems of the data directory.

use std::fmt::{self, Display, Formatter};

use crate::{
    api::problem::{LogDamage, MemoryLimit, StorageProblem},
    id::Id,
    page::name::Name,
    store::files::{Declared, Loss, LostFile},
    util::plural::size,
};

impl Display for StorageProblem {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        use StorageProblem::*;
        match self {
            Logs(notice) => notice.fmt(f),
            File(notice) => notice.fmt(f),
            FollowSettingsDamaged { line } => {
                write!(f, "line {line} of the file `wishes` is damaged")
            }
            QueryTimesDamaged { line } => write!(
                f,
                "line {line} of the file `asked` is damaged, so every page counts as queried just now"
            ),
            ClockDamaged { cause } => {
                write!(f, "the file `clock` is damaged, and is recreated: {cause}")
            }
            CopiesDamaged { cause } => write!(f, "the file `copies` is damaged: {cause}"),
            NoNodeKey { cause } => write!(f, "this node seals nothing: {cause}"),
            PageRepaired { page, name, fault } => write!(
                f,
                "{name} was repaired. Its log was damaged {fault}\n\
                 A proposal or vote in the damaged part is recovered only if a peer has it\n\
                 The damaged log is kept in pages/{page}"
            ),
            PetitionUnreadable { page, petition, cause: None } => {
                write!(
                    f,
                    "page {page}: the file of petition {petition} contains a different petition"
                )
            }
            PetitionUnreadable { page, petition, cause: Some(cause) } => {
                write!(f, "page {page}: the petition {petition}: {cause}")
            }
            PetitionFileDamaged { page, path } => {
                write!(f, "page {page}: {path} is damaged. Remove it")
            }
            OutboxFailed { cause } => {
                write!(f, "a sent petition could not be read or written: {cause}")
            }
            JoinRequestNotSent { page, cause } => {
                write!(f, "the request to join page {page} was not sent: {cause}")
            }
            MailUnreadable { cause } => {
                write!(f, "a message or task of an agent cannot be read: {cause}")
            }
        }
    }
}

pub(super) fn lost_file(name: &str, loss: &Loss, is_repair_waiting: bool) -> String {
    let Some(file) = Declared::of(name) else { return format!("the file `{name}` {loss}") };
    let lost = LostFile { file, loss: loss.clone(), fingerprint: None };
    if is_repair_waiting {
        format!("{}\nRestart djdns to use the file from the backup", lost.title())
    } else {
        lost.to_string()
    }
}

pub(super) fn unsaved_file(name: &str) -> String {
    let holds = Declared::of(name).map(|file| format!(": it holds {}", file.holds));
    format!(
        "the file `{name}` is not stored yet{}\n\
         Free up space on the data directory's disk before you restart djdns",
        holds.unwrap_or_default()
    )
}

pub(super) fn damaged_page(page: &Id, name: Option<&Name>, damage: &LogDamage) -> String {
    let name = name.map(|name| format!("{name}, ")).unwrap_or_default();
    match damage {
        LogDamage::Bytes(fault) => format!("{name}page {page}, is not available: {fault}"),
        LogDamage::Refused { cause } => format!("{name}page {page} is not served: {cause}"),
    }
}

/// The remedy for a page that is too large for a 32-bit machine.
pub(super) fn memory_advice(others_are_large: bool) -> &'static str {
    if others_are_large {
        "Use a 64-bit system, or remove another page with `djdns page forget`"
    } else {
        "Use a 64-bit system for this page"
    }
}

/// The cause and the remedy, one line each.
impl Display for MemoryLimit {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "It needs more than the {} of memory that are available for it. All pages together may use {}.\n{}",
            size(self.allowed),
            size(self.max),
            memory_advice(self.others_are_large)
        )
    }
}
