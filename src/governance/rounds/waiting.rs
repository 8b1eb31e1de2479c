//! The inputs of a round's timers, besides its messages (S3).

use std::collections::BTreeSet;

use djdns_base::{key::RawKey, time::Timestamp};
use serde::{Deserialize, Serialize};

/// A node's view of the nodes that are online.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct OnlineNodes {
    /// Peers, and nodes whose signatures have just arrived through peers.
    pub nodes: BTreeSet<RawKey>,
    /// Whether the node has peers, and has had time to sync with them.
    pub is_settled: bool,
    /// Whether its only peer is a file that it has read to the end, so that nothing is in transit (S10).
    pub is_by_file: bool,
}

/// The wait in one step. It lasts across restarts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct StepWait {
    pub round: u32,
    pub phase: u8,
    /// When it began.
    pub since: Timestamp,
}
