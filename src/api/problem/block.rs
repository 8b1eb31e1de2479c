//! The problems of blocking.

use djdns_base::time::Timestamp;
use serde::{Deserialize, Serialize};

use crate::block::BlockListFault;

/// Why names are not blocked as the user has chosen.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum BlockProblem {
    /// A blocklist could not be updated, so its earlier version stays in use, if there is one. `updated` is that version's date.
    ListFailed { list: String, fault: BlockListFault, updated: Option<Timestamp> },
    /// Blocking is paused.
    Paused { until: Timestamp },
}
