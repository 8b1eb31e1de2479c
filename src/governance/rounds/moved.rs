//! Seats that have changed their node since the newest seal, and what that leaves of a cited quorum (S2).

use djdns_base::key::RawKey;

/// A seat that may have voted through a node that the newest seal does not name.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct MovedSeat {
    pub power: u64,
    /// The node that votes for the seat now.
    pub node: RawKey,
    /// The node that the newest seal names, if that is another node.
    pub sealed_node: Option<RawKey>,
}

/// What a node knows about a cited quorum.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum CitedQuorum {
    /// It has the prevotes.
    Shown,
    /// It lacks only the prevotes of moved seats. They may have voted through a node that no presence names any more.
    Plausible,
    Missing,
}
