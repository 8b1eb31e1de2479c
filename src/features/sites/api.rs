//! Reports about sites (W1).

pub(crate) mod error;

use djdns_api::features::sites::SiteRefusal;
use djdns_base::{id::Id, key::PublicKey, time::Timestamp};
use djdns_page::{name::Name, rdata::SiteRecord};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize, Serializer};

/// A version of a site that can be copied.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct SiteVersion {
    pub record: SiteRecord,
    pub state: VersionState,
    /// When this node stopped serving it.
    pub replaced: Option<Timestamp>,
    /// The key of the member who published it.
    pub author: Option<PublicKey>,
    /// Whether this machine has all its files.
    pub is_complete: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum VersionState {
    Served,
    Previous,
    Proposed,
    /// It was published on this machine, and its proposal did not pass.
    NeverServed,
}

/// The sites of all pages on this machine.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct SiteList {
    /// The served and the proposed versions, sorted by name.
    pub sites: Vec<Site>,
    /// The number of sites that are not listed.
    #[doc(hidden)]
    pub more: usize,
    /// The disk space of all sites, including previous versions.
    pub stored_bytes: u64,
    /// The limit of that space, if there is one.
    pub(crate) max_bytes: Option<u64>,
}

/// A served or a proposed version of a site.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct Site {
    /// The site's name.
    pub name: Name,
    #[doc(hidden)]
    pub page: Name,
    /// Identifies this version.
    pub version: Id,
    /// The number of files.
    pub files: usize,
    /// The size of all files.
    pub bytes: u64,
    /// The open proposal. `None` if this version is served.
    pub proposal: Option<Id>,
    /// Whether this machine has all files.
    #[serde(skip)]
    pub is_complete: bool,
    /// Bytes of the files that are on this machine.
    pub(crate) stored_bytes: u64,
    #[doc(hidden)]
    pub copy: SiteCopyState,
    /// Why the version is invalid.
    #[serde(serialize_with = "serialize_refusal")]
    #[schemars(with = "Option<String>")]
    #[doc(hidden)]
    pub error: Option<SiteRefusal>,
    /// The address of the site, or of the preview of a proposed version. `None` if the gateway is off.
    pub url: Option<String>,
}

/// JSON has a refusal as its sentence.
fn serialize_refusal<S: Serializer>(
    refusal: &Option<SiteRefusal>,
    serializer: S,
) -> Result<S::Ok, S::Error> {
    match refusal {
        Some(refusal) if serializer.is_human_readable() => serializer.collect_str(refusal),
        _ => refusal.serialize(serializer),
    }
}

/// The state of this machine's copy of a version.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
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
