//! Requests and reports about light copies (N12).

use serde::{Deserialize, Serialize};

use super::report::{Following, PageSummary};
use crate::{id::Id, key::RawKey, page::name::Name};

/// A request about light copies. Pages are named as in other requests.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum LightCopyRequest {
    /// All light copies, or only the copy of this page.
    Report { page: Option<String> },
    /// Chooses a light copy for a page that is about to be trusted. A whole page stays whole.
    BeforeJoin { name: Name, page: Id },
    /// Restores the earlier choice for a page that was not trusted after all.
    Restore { page: Id, is_light: Option<bool> },
    /// Changes a page to a light copy, or to the whole page.
    Follow { page: String, is_light: bool },
    /// Reports the user's public keys. Pages in which they take part are fetched whole.
    OwnKeys { keys: Vec<RawKey> },
}

/// The response to a [`LightCopyRequest`].
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum LightCopyAnswer {
    Copies(Vec<LightCopyReport>),
    KeysStored,
    Chosen {
        /// The earlier choice. True: a light copy.
        before: Option<bool>,
        /// The event, as a sentence.
        words: String,
    },
}

/// A light copy.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct LightCopyReport {
    /// Its `entries` are the stored entries. Participants and proposals are unknown, and 0.
    pub summary: PageSummary,
    pub light: LightCopyDetails,
    pub following: Following,
}

/// The facts that only a light copy reports.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct LightCopyDetails {
    pub seal: String,
    /// Seconds since 1970 (UTC).
    pub sealed: u64,
    pub state_root: String,
    pub buckets: usize,
    /// Bytes of the stored keys and values.
    pub bytes: u64,
    /// The estimated number of entries of the whole page.
    pub page_entries: Option<u64>,
    /// Whether the user chose it. Otherwise the page was too large for a query.
    pub chosen: bool,
    /// Why its answers may be out of date (T6).
    pub stale: Option<String>,
    /// Connected peers that have the whole page.
    pub peers: usize,
    /// The progress of the whole page in thousandths, while it is being fetched.
    pub whole_thousandths: Option<u32>,
}
