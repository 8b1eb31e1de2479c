//! The hierarchy of pages as this machine knows it, and the trees that it follows (N14).

use djdns_base::{id::Id, time::Timestamp};
use djdns_page::name::Name;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The trusted pages with the pages below them, and the followed trees.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct PageHierarchy {
    /// Each page is followed by the pages below it. Empty after a change.
    pub pages: Vec<TreeRow>,
    /// The followed trees, or after a change only the changed tree.
    pub trees: Vec<TreeSummary>,
}

/// A trusted or linked page.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct TreeRow {
    pub name: Name,
    pub page: Id,
    /// The number of links that lead to it.
    pub depth: usize,
    pub storage: PageStorageState,
    /// The bytes of a whole page on disk.
    pub bytes: Option<u64>,
    /// Whether a stored page is confirmed to be current (T6).
    pub is_fresh: Option<bool>,
    /// The time of the newest stored seal, or of the founding.
    pub sealed_at: Option<Timestamp>,
    pub is_demonstration: bool,
    /// Whether a followed tree keeps it, and whether it is in a followed tree but does not fit.
    pub is_in_tree: bool,
    pub is_excess: bool,
}

/// How the page of a link is stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum PageStorageState {
    Whole,
    Light,
    Missing,
    Damaged,
    /// The page has another name than its link, which therefore leads nowhere (P6).
    OtherName,
}

/// A followed tree.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TreeSummary {
    pub name: Name,
    pub bytes_max: u64,
    pub bytes: u64,
    /// The numbers of its pages that are stored whole, that are not, and that do not fit.
    pub stored: usize,
    pub missing: usize,
    pub excess: usize,
}

/// The entries of a root page that are not served (T2).
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct UnservedRootNames {
    /// Names of the public DNS.
    pub public: Vec<Name>,
    /// Private reverse names, about which the user has not answered yet.
    pub offered: Vec<Name>,
    /// Reverse names of this machine's networks.
    pub own: Vec<Name>,
}
