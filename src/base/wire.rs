//! The plain terms of connections between nodes, which both the transport and its users need.

pub mod connection_path;
pub mod request_kind;
pub mod transfer_timeout;

/// How much of a response has arrived. Both are zero before its first byte.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ResponseProgress {
    pub received_bytes: u64,
    pub announced_bytes: u64,
}

/// How many bytes a relay forwards. 0: no limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RelayLimits {
    /// Per second, between nodes of its own pages: in total, and for one pair.
    pub rate: u64,
    pub pair_rate: u64,
    /// Per second, for all other pairs.
    pub stranger_rate: u64,
    pub stranger_pair_rate: u64,
    /// Per day, for all other pairs.
    pub stranger_daily: u64,
}
