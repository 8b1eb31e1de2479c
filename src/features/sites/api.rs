//! Reports about sites (W1).

pub(crate) mod error;
mod problem;

use serde::{Deserialize, Serialize};

pub use self::problem::MissingPart;
use super::SiteRefusal;
use crate::{
    id::Id,
    page::{entry::RecordSet, name::Owner, rdata::SiteRecord},
    time::Timestamp,
};

/// A version of a site that can be copied.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct SiteVersion {
    pub(crate) record: SiteRecord,
    pub state: VersionState,
    /// When this node stopped serving it.
    pub replaced: Option<Timestamp>,
    /// The key of the member who published it.
    pub author: Option<String>,
    /// Whether this machine has all its files.
    pub is_complete: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum VersionState {
    Served,
    Previous,
    Proposed,
    /// It was published on this machine, and its proposal did not pass.
    NeverServed,
}

/// Where a name is.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct SiteLocation {
    pub page: Id,
    /// The page as commands name it.
    pub selector: String,
    pub owner: Owner,
    /// The ratified records of the name.
    pub sets: Vec<RecordSet>,
    /// Whether this node has the name key of the page.
    pub is_claimed: bool,
    /// Bytes of a page's sites that this node fetches in advance.
    pub host_bytes_max: u64,
}

/// The sites of all pages, also in `site list --json`.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct SitesReport {
    pub sites: Vec<SiteRow>,
    /// The number of sites that are not listed.
    pub more: usize,
    /// The disk space of all sites, including previous versions.
    pub stored_bytes: u64,
    /// The limit of that space, if there is one.
    pub max_bytes: Option<u64>,
}

/// A served or a proposed version of a site.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct SiteRow {
    pub name: String,
    pub page: String,
    /// The root of the manifest.
    pub version: String,
    pub files: u32,
    pub bytes: u64,
    /// The id of the open proposal; none if the version is served.
    pub proposal: Option<String>,
    /// Bytes of the files that are on this machine.
    pub stored_bytes: u64,
    pub copy: SiteCopyState,
    /// Why the version is invalid.
    pub error: Option<String>,
    /// The address of the site or of its preview; none if the gateway is off.
    pub url: Option<String>,
}

/// The state of this machine's copy of a version.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum SiteCopyState {
    Complete,
    Fetching,
    #[serde(rename = "on demand")]
    OnDemand,
    /// It exceeds `sites-host-size`.
    #[serde(rename = "too large")]
    TooLarge,
    Invalid,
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
    pub(crate) fn http_status(&self) -> u16 {
        match self {
            SiteError::Unavailable(_) => 504,
            SiteError::Invalid(_) => 502,
        }
    }

    pub(super) fn shutting_down() -> SiteError {
        SiteError::Unavailable(MissingPart::Stopping)
    }
}
