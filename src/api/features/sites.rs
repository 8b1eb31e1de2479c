//! The data of sites that reports contain.

use djdns_base::{limits::MIB, util::plural::format_exact_byte_size};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Why a version of a site is invalid.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
#[non_exhaustive]
pub enum SiteRefusal {
    #[error(
        "it has more than {SITE_FILES_MAX} files or {}",
        format_exact_byte_size(SITE_BYTES_MAX)
    )]
    TooLarge,
    #[error("its list of files is longer than {}", format_exact_byte_size(SITE_INDEX_BYTES_MAX as u64))]
    IndexTooLarge,
    #[error("its manifest is malformed, or needs a newer version of djdns")]
    Manifest,
    #[error("its index is malformed")]
    Index,
    #[error("its index has the path {0:?}, which {1}")]
    Path(String, PathRefusal),
    #[error("its index does not match the numbers in its SITE record")]
    Totals,
    #[error("its index does not match the data of a file")]
    File,
}

/// Why a site cannot have a path.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
#[non_exhaustive]
pub enum PathRefusal {
    #[error("is longer than {SITE_PATH_BYTES_MAX} bytes")]
    TooLong,
    #[error("has a segment that is empty, `.` or `..`")]
    Segment,
    #[error("has a control character or a backslash")]
    Character,
    #[error("is hidden")]
    Hidden,
    #[error("is repeated or out of order")]
    Order,
    #[error("is both a file and a folder")]
    FileAndFolder,
}

/// Why a site or one of its files cannot be read.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
pub enum SiteError {
    #[error("the site is not on this machine yet, and {0}")]
    Unavailable(MissingPart),
    #[error("the site is invalid: {0}")]
    Invalid(#[from] SiteRefusal),
}

impl SiteError {
    /// The status of a response that reports it.
    pub fn http_status(&self) -> u16 {
        match self {
            SiteError::Unavailable(_) => 504,
            SiteError::Invalid(_) => 502,
        }
    }

    pub fn shutting_down() -> SiteError {
        SiteError::Unavailable(MissingPart::Stopping)
    }
}

/// Why a part of a site is not on this machine.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum MissingPart {
    /// The daemon is stopping.
    Stopping,
    /// Peers are off.
    PeersOff,
    /// None of the connected peers has it.
    NoSource { connected: usize },
    /// It is still being fetched.
    Late,
    /// The disk space for sites is used up.
    NoSpace,
}

/// The beginning of a list.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ListExcerpt<T> {
    pub first: Vec<T>,
    /// The number of further items.
    pub more: usize,
}

impl<T> Default for ListExcerpt<T> {
    fn default() -> ListExcerpt<T> {
        ListExcerpt { first: Vec::new(), more: 0 }
    }
}

impl<T> ListExcerpt<T> {
    pub fn push(&mut self, item: T) {
        if self.first.len() < SITE_FINDINGS_LISTED_MAX {
            self.first.push(item);
        } else {
            self.more += 1;
        }
    }

    pub fn total_count(&self) -> usize {
        self.first.len() + self.more
    }
}

/// The hosts in the files of one version. They are sorted, in ASCII and in lower case.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ExternalHosts {
    /// Pages or style sheets make the browser load from these hosts.
    pub loaded: ListExcerpt<String>,
    /// The hosts of links, and the hosts in scripts and other text.
    pub mentioned: ListExcerpt<String>,
    /// Hosts with another port, from which pages or style sheets try to load. The gateway's policy forbids that.
    pub blocked: ListExcerpt<String>,
    /// The number of text files that are too large, or cannot be unpacked.
    pub unsearched_files: usize,
}

/// Files of a site (choice: the index is held in memory, with about 150 bytes for a file).
pub const SITE_FILES_MAX: usize = 50_000;

/// Bytes of all files of a site (choice: its parts fill less than half of a manifest).
pub const SITE_BYTES_MAX: u64 = 2048 * MIB as u64;

/// Bytes of a file's path (choice: `PATH_MAX` of macOS).
pub const SITE_PATH_BYTES_MAX: usize = 1024;

/// Bytes of an index (choice: the most files, with paths of 120 bytes).
pub const SITE_INDEX_BYTES_MAX: usize = 8 * MIB;

/// Hosts, links or rules of each kind that are listed (choice: a few lines of hosts).
pub const SITE_FINDINGS_LISTED_MAX: usize = 30;
