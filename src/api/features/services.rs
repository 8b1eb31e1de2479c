//! The data of shared services that reports contain.

pub mod share;
pub mod url;
pub mod visit;

use serde::{Deserialize, Serialize};

/// Why a service is no longer shared, although its owner has not run `unshare`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ShareEnd {
    /// The owner has taken back her proposal of the name, or has proposed the name's removal.
    Withdrawn,
    NameRemoved,
    /// The owner's proposal was replaced, or has failed.
    NotProposed,
    /// The name may have been removed and brought back in seals that this node has skipped.
    HistoryMissing,
}

impl ShareEnd {
    /// Whether only a new `share` brings the service back.
    pub fn is_final(self) -> bool {
        matches!(self, ShareEnd::Withdrawn | ShareEnd::NameRemoved)
    }
}
