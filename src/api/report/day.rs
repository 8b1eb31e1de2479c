//! A daemon's counters for each hour of the last day, for the console's charts.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::queries::QueryOutcome;

/// The counts of one hour. Hours in which the daemon did not run have no report.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct HourReport {
    /// Its start, in seconds since 1970 (UTC).
    pub start: u64,
    /// Responses by source, as in [`Queries::sources`](super::running::Queries::sources).
    pub sources: BTreeMap<String, u64>,
    /// Responses from local data, from the cache, and from upstream resolvers.
    pub latencies: [LatencyTotal; 3],
    /// Bytes of the datagrams from and to peers.
    pub received_bytes: u64,
    pub sent_bytes: u64,
}

/// A number of responses, and the time that they took together.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LatencyTotal {
    pub count: u64,
    pub microseconds: u64,
}

impl HourReport {
    /// The number of responses from these sources.
    pub fn count_responses(&self, sources: &[&str]) -> u64 {
        sources.iter().filter_map(|source| self.sources.get(*source)).sum()
    }

    /// The number of responses with these outcomes.
    pub fn count_outcomes(&self, outcomes: &[QueryOutcome]) -> u64 {
        outcomes.iter().filter_map(|outcome| self.sources.get(outcome.source_word())).sum()
    }

    pub fn count_queries(&self) -> u64 {
        self.sources.values().sum()
    }

    /// The difference between these totals and later totals.
    pub fn delta_to(&self, later: &HourReport) -> HourReport {
        let since = |(word, count): (&String, &u64)| {
            (word.clone(), count.saturating_sub(self.count_responses(&[word])))
        };
        let latency = |n: usize| LatencyTotal {
            count: later.latencies[n].count.saturating_sub(self.latencies[n].count),
            microseconds: later.latencies[n]
                .microseconds
                .saturating_sub(self.latencies[n].microseconds),
        };
        HourReport {
            start: self.start,
            sources: later.sources.iter().map(since).collect(),
            latencies: std::array::from_fn(latency),
            received_bytes: later.received_bytes.saturating_sub(self.received_bytes),
            sent_bytes: later.sent_bytes.saturating_sub(self.sent_bytes),
        }
    }
}
