//! The request with which a page's host tells its other hosts which page is above it (N15).

use djdns_base::{id::Id, limits::REQUEST_BYTES_MAX};
use djdns_page::{codec, codec::tagged};
use serde::{Deserialize, Serialize};

/// The response is one boolean: whether the peer needs no further report.
pub const RESPONSE_BYTES_MAX: usize = 16;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct ParentReport {
    pub page: Id,
    pub parent: Id,
}

tagged! {
    pub(crate) enum RawRequest {
        33 => Parent(ParentReport),
    }
}

impl ParentReport {
    pub fn encode(self) -> Vec<u8> {
        codec::encode(&RawRequest::Parent(self))
    }

    /// `None` if the bytes are another request, or malformed.
    pub fn decode(bytes: &[u8]) -> Option<ParentReport> {
        let RawRequest::Parent(report) = codec::decode(bytes, REQUEST_BYTES_MAX).ok()?;
        Some(report)
    }
}
