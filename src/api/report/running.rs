//! Reports of a running daemon: upstream resolvers, counters and log.
//!
//! Their field names are those of `--json`. The counters contain no queried names.

use std::{collections::BTreeMap, net::SocketAddr};

use djdns_base::{
    id::Id,
    time::Timestamp,
    util::{plural::to_strings, serde_text},
};
use djdns_diagnostics::secondary::SecondaryState;
use djdns_page::name::Name;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The upstream resolvers for a domain and all names below it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Rule {
    pub domain: Name,
    pub upstreams: Vec<String>,
}

/// An upstream resolver.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct UpstreamReport {
    /// As written in the configuration.
    pub upstream: String,
    /// Smoothed round-trip time. `None` before the first answer.
    pub round_trip_seconds: Option<f64>,
    /// Failures since the last answer, the time of the first, and the reason of the last.
    pub failures: u32,
    pub failing_since: Option<Timestamp>,
    pub last_error: Option<String>,
    /// Whether it sends its queries back to djdns. It is then not used.
    pub looped: bool,
}

/// The answer to `djdns stats`: counts since the start of the daemon.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Stats {
    pub version: String,
    pub process: u32,
    pub started: Timestamp,
    pub uptime_seconds: u64,
    /// Resident memory, if known.
    pub memory_bytes: Option<u64>,
    pub queries: Queries,
    pub forwarding: ForwardingCounts,
    pub upstreams: Vec<UpstreamReport>,
    /// `None` if peers are disabled.
    pub peers: Option<PeerStats>,
    /// `None` if zone transfers are disabled.
    pub mirrors: Option<MirrorStats>,
    pub pages: Vec<PageStats>,
    /// Content that pages list.
    pub content: ContentStats,
    /// The queries of the last 24 hours, oldest first. The newest hour has not ended.
    pub hours: Vec<HourStats>,
    /// Answers of these hours by source, as in [`Queries::sources`].
    pub day_sources: BTreeMap<String, u64>,
}

/// Counts of an hour.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct HourStats {
    /// Its start, in seconds since 1970 (UTC).
    pub start: u64,
    pub queries: u64,
}

/// Counts of content.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ContentStats {
    /// Tracks that the pages list.
    pub tracks: u64,
    /// Bytes of the content that is here.
    pub held_bytes: u64,
    /// Bytes of pieces from and to peers.
    pub downloaded_bytes: u64,
    pub uploaded_bytes: u64,
    /// From the request of the last content to its first piece.
    pub retrieval_seconds: f64,
    /// From the start to the first peer.
    pub peer_discovery_seconds: f64,
}

/// Where encrypted DNS is served, and which certificate clients have to trust.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct EncryptedDoors {
    /// Addresses for DNS over TLS.
    #[serde(with = "serde_text::addresses")]
    #[schemars(with = "Vec<String>")]
    pub dot: Vec<SocketAddr>,
    /// URLs for DNS over HTTPS.
    pub doh: Vec<String>,
    /// Addresses for DNS over QUIC.
    #[serde(with = "serde_text::addresses")]
    #[schemars(with = "Vec<String>")]
    pub doq: Vec<SocketAddr>,
    /// The file of the certificate.
    pub certificate: String,
    /// SHA-256 of its public key in base64.
    pub pin: String,
    /// Whether djdns created the certificate. Clients then have to be configured to trust it.
    pub own: bool,
    /// When the certificate expires.
    pub ends: Timestamp,
}

/// Counts of queries and answers.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Queries {
    /// By transport: `udp`, `tcp`, `dot`, `doh` and `doq`.
    pub transports: BTreeMap<String, u64>,
    /// By response code.
    pub rcodes: BTreeMap<String, u64>,
    /// By source of the answer: `page`, `special`, `override` (local names), `blocked`, `cache`, `forwarded`, `stale`,
    /// `failed`, `none` (refused).
    pub sources: BTreeMap<String, u64>,
    /// Truncated answers.
    pub truncated: u64,
    /// Messages that were not queries and got no answer.
    pub silent: u64,
    /// Queries that were rejected because of overload.
    pub overloaded: u64,
    /// Answer times for local data, for the cache, and for upstream resolvers.
    pub here: Times,
    pub cache: Times,
    pub upstream: Times,
}

/// A histogram of durations.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Times {
    pub count: u64,
    pub sum_seconds: f64,
    pub buckets: Vec<Bucket>,
}

/// The number of durations between the bound of the previous bucket and this one.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Bucket {
    /// Upper bound. `None` for the last bucket.
    pub at_most_seconds: Option<f64>,
    pub count: u64,
}

/// Counts of names outside the pages.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct ForwardingCounts {
    pub cache_hits: u64,
    pub cache_misses: u64,
    pub stale: u64,
    pub failures: u64,
    pub coalesced: u64,
    pub prefetched: u64,
    pub cache_entries: u64,
    /// Approximate size.
    pub cache_bytes: u64,
}

/// Counts of connected peers.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PeerStats {
    pub connected: u64,
    /// Bytes since each connection was made.
    pub bytes_in: u64,
    pub bytes_out: u64,
}

/// Counts of zone transfers to secondaries.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct MirrorStats {
    /// Secondaries that get NOTIFY.
    pub mirrors: Vec<SecondaryState>,
    /// By answer: `axfr`, `ixfr`, `ixfr-whole` (IXFR answered with the whole page), `soa` (the serial alone),
    /// `broken-off`.
    pub transfers: BTreeMap<String, u64>,
    /// By reason: `not-allowed`, `unsigned`, `other-secret`, `unknown-key`, `other-algorithm`, `other-time`,
    /// `shortened`, `malformed`, `no-page`, `busy`.
    pub refused: BTreeMap<String, u64>,
    /// Octets of all transfer messages.
    pub sent_bytes: u64,
}

/// Counts of a page.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct PageStats {
    pub name: Name,
    pub page_id: Id,
    pub height: u64,
    pub entries: u64,
    pub open_operations: u64,
}

/// A part of the buffered log.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct LogPart {
    pub lines: Vec<LogLine>,
    /// Number of the next line.
    pub next: u64,
}

/// A line of the log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct LogLine {
    pub time: Timestamp,
    pub level: LogSeverity,
    /// The module that logged it.
    pub target: String,
    pub message: String,
}

/// The level of a log line.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum LogSeverity {
    Error,
    Warn,
    Info,
    Debug,
    Trace,
}

impl EncryptedDoors {
    /// The protocols that are served, each with its addresses or URLs.
    pub fn list_protocols(&self) -> impl Iterator<Item = (&'static str, Vec<String>)> {
        let all = [
            ("DoT", to_strings(&self.dot)),
            ("DoH", self.doh.clone()),
            ("DoQ", to_strings(&self.doq)),
        ];
        all.into_iter().filter(|(_, places)| !places.is_empty())
    }
}

impl Times {
    /// An upper bound of the fastest `per_mille` thousandths. `None` without any, or if it is beyond the last
    /// bucket.
    pub fn within(&self, per_mille: u64) -> Option<f64> {
        let wanted = (self.count * per_mille).div_ceil(1000).max(1);
        let mut so_far = 0;
        let bucket = self.buckets.iter().find(|bucket| {
            so_far += bucket.count;
            so_far >= wanted
        });
        bucket?.at_most_seconds
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn percentiles_come_from_the_buckets() {
        let bucket = |at_most_seconds, count| Bucket { at_most_seconds, count };
        let buckets = vec![bucket(Some(0.001), 50), bucket(Some(0.01), 49), bucket(None, 1)];
        let times = Times { count: 100, sum_seconds: 1.0, buckets };
        let check = |per_mille, expect| assert_eq!(times.within(per_mille), expect, "{per_mille}");
        check(0, Some(0.001));
        check(500, Some(0.001));
        check(501, Some(0.01));
        check(990, Some(0.01));
        check(1000, None);
        assert_eq!(Times::default().within(500), None);
    }
}
