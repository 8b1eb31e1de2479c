//! Whether this machine has the newest changes of a page.

use serde::{Deserialize, Serialize};

use super::{problem::StaleReason, report::peers::PostponedSeal};

/// Whether a page counts as current, and why (T6).
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct PageFreshness {
    pub reason: FreshnessReason,
    pub postponed: Option<PostponedSeal>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum FreshnessReason {
    Stale(StaleReason),
    Demonstration,
    /// No node can seal the page yet.
    Unsealable,
    /// Nodes with enough power confirm the newest seal.
    Confirmed,
}

impl PageFreshness {
    pub fn is_fresh(&self) -> bool {
        !matches!(self.reason, FreshnessReason::Stale(_))
    }
}
