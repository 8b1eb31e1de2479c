//! The report in which a node tells a peer what it is worth as a source (N19).

use djdns_base::{id::Id, limits::REQUEST_BYTES_MAX};
use djdns_beacon::limits::{BEACON_BYTES_MAX, HOSTS_PER_REFERRAL};
use djdns_page::{codec, codec::tagged, entry::Rdata};
use serde::{Deserialize, Serialize};

use crate::limits::{READERS_PER_REFERRAL, REPORTED_PAGES_MAX};

/// The distance of a node that knows no way to a host.
pub(crate) const NO_DISTANCE: u8 = u8::MAX;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SourceReport {
    /// Requests may overtake each other, so the highest number counts.
    pub sequence: u64,
    pub status: SourceStatus,
    pub wants_referrals: bool,
    pub referrals: Vec<Referral>,
}

/// The part of a report that holds until the next report.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SourceStatus {
    /// Whether other nodes can call the sender without help.
    pub is_reachable: bool,
    pub is_crowded: bool,
    /// Whether the sender relies on this connection.
    pub is_needed: bool,
    /// The seconds until the receiver should return, if the connection is only a visit. Otherwise 0.
    pub visit_pause: u32,
    /// For common pages in their order, the number of connections between the sender and the nearest host.
    pub distances: Vec<(Id, u8)>,
}

/// The signed beacons of other nodes with a page.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Referral {
    pub page: Id,
    pub hosts: Vec<Rdata>,
    /// Readers that can be called without help.
    pub readers: Vec<Rdata>,
}

tagged! {
    pub(crate) enum RawRequest {
        42 => Report(SourceReport),
    }
}

impl SourceReport {
    /// Attempts to deliver a report (choice: the peer may be busy).
    pub const ATTEMPTS: usize = 3;

    pub fn encode(self) -> Vec<u8> {
        codec::encode(&RawRequest::Report(self))
    }

    /// `None` if the report is malformed or breaks a limit.
    pub fn decode(bytes: &[u8]) -> Option<SourceReport> {
        let RawRequest::Report(report) = codec::decode(bytes, REQUEST_BYTES_MAX).ok()?;
        let pages = report.status.distances.len().max(report.referrals.len());
        let is_sorted = report.status.distances.is_sorted_by(|a, b| a.0 < b.0);
        (pages <= REPORTED_PAGES_MAX
            && is_sorted
            && report.referrals.iter().all(Referral::is_within_limits))
        .then_some(report)
    }
}

impl SourceStatus {
    pub(crate) fn distance_to_host(&self, page: &Id) -> Option<u8> {
        let (_, distance) = self.distances.iter().find(|(id, _)| id == page)?;
        (*distance != NO_DISTANCE).then_some(*distance)
    }
}

impl Referral {
    fn is_within_limits(&self) -> bool {
        self.hosts.len() <= HOSTS_PER_REFERRAL
            && self.readers.len() <= READERS_PER_REFERRAL
            && self
                .hosts
                .iter()
                .chain(&self.readers)
                .all(|beacon| beacon.0.len() <= BEACON_BYTES_MAX)
    }
}
