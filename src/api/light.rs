//! Reports about light copies (N12).

use djdns_base::{id::Id, time::Timestamp, util::serde_text};
use djdns_sync::light_copy::Staleness;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::report::{FollowReport, PageSummary};

/// A light copy.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct LightCopyReport {
    /// Its `entries` are the stored entries. Participants and proposals are unknown, and 0.
    pub summary: PageSummary,
    pub light: LightCopyDetails,
    pub following: FollowReport,
}

/// The facts that only a light copy reports.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct LightCopyDetails {
    pub seal: Id,
    pub sealed: Timestamp,
    pub state_root: Id,
    pub buckets: usize,
    /// Bytes of the stored keys and values.
    pub bytes: u64,
    /// The estimated number of entries of the whole page.
    pub page_entries: Option<u64>,
    /// Whether the user chose it. Otherwise the page was too large for a query.
    pub chosen: bool,
    /// Why its answers may be out of date (T6).
    #[serde(serialize_with = "serde_text::optional")]
    #[schemars(with = "Option<String>")]
    pub stale: Option<Staleness>,
    /// Connected peers that have the whole page.
    pub peers: usize,
    /// The progress of the whole page in thousandths, while it is being fetched.
    pub whole_thousandths: Option<u32>,
}
