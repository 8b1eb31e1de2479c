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
