//! Counters of the DNS server since its start: queries, response codes, sources and latencies.
//!
//! They are relaxed atomics: counting takes no lock and no allocation. Queried names and client addresses are
//! not counted, so the numbers reveal no client's queries.

use std::{
    sync::atomic::{AtomicU64, Ordering},
    time::Duration,
};

use super::{Rcode, Source, Transport};

/// The counters since the start.
#[derive(Debug, Default)]
pub(crate) struct Counters {
    transports: [AtomicU64; Transport::ALL.len()],
    rcodes: [AtomicU64; COUNTED_RCODES.len() + 1],
    sources: [AtomicU64; Source::ALL.len()],
    truncated: AtomicU64,
    silent: AtomicU64,
    overloaded: AtomicU64,
    here: AtomicHistogram,
    cache: AtomicHistogram,
    upstream: AtomicHistogram,
}

/// Response codes with a counter of their own (choice: those that this server sends). All others share one.
const COUNTED_RCODES: [Rcode; 9] = [
    Rcode::NOERROR,
    Rcode::FORMERR,
    Rcode::SERVFAIL,
    Rcode::NXDOMAIN,
    Rcode::NOTIMP,
    Rcode::REFUSED,
    Rcode::YXDOMAIN,
    Rcode::BADVERS,
    Rcode::BADCOOKIE,
];

/// Properties of one answer, for counting.
#[derive(Clone, Copy, Debug)]
pub(crate) struct AnswerFacts {
    pub transport: Transport,
    pub rcode: Rcode,
    pub source: Source,
    /// TC is set.
    pub truncated: bool,
    /// Time from the arrival of the query to its written answer.
    pub took: Duration,
}

/// Answers of one UDP batch, none of them truncated.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Tally([[u64; Source::ALL.len()]; 2]);

impl Tally {
    /// Counts one answer with NOERROR or NXDOMAIN.
    #[inline]
    pub(crate) fn add(&mut self, rcode: Rcode, source: Source) {
        self.0[usize::from(rcode == Rcode::NXDOMAIN)][source as usize] += 1;
    }

    /// Number of answers from this source.
    #[inline]
    pub(crate) fn from(&self, source: Source) -> u64 {
        self.0[0][source as usize] + self.0[1][source as usize]
    }
}

/// A snapshot of the counters. No number is smaller than in an earlier snapshot.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct CounterSnapshot {
    /// By [`Transport::word`].
    pub transports: Vec<(&'static str, u64)>,
    /// By response code; `other` is the sum of the codes without a counter of their own.
    pub rcodes: Vec<(String, u64)>,
    pub sources: Vec<(&'static str, u64)>,
    pub truncated: u64,
    /// Messages that are not queries, and were not answered.
    pub silent: u64,
    /// Queries that were answered with SERVFAIL because too many were waiting.
    pub overloaded: u64,
    /// Latencies of answers from this server's own data, from the cache, and from upstream resolvers.
    pub here: Times,
    pub cache: Times,
    pub upstream: Times,
}

/// A latency histogram.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Times {
    /// Number of answers per bucket: longer than the previous bound in [`BOUNDS`] and at most this one. The
    /// last bucket has no upper bound.
    pub buckets: Vec<u64>,
    /// Sum of all latencies.
    pub sum: Duration,
}

/// Upper bounds of the histogram's buckets, ascending (choice: from the latency of an answer from memory to
/// the patience of a person).
pub const BOUNDS: [Duration; 15] = [
    Duration::from_micros(50),
    Duration::from_micros(100),
    Duration::from_micros(250),
    Duration::from_micros(500),
    Duration::from_millis(1),
    Duration::from_micros(2500),
    Duration::from_millis(5),
    Duration::from_millis(10),
    Duration::from_millis(25),
    Duration::from_millis(50),
    Duration::from_millis(100),
    Duration::from_millis(250),
    Duration::from_millis(500),
    Duration::from_secs(1),
    Duration::from_secs(4),
];

/// The atomic counters of a histogram.
#[derive(Debug, Default)]
struct AtomicHistogram {
    buckets: [AtomicU64; BOUNDS.len() + 1],
    microseconds: AtomicU64,
}

impl Counters {
    /// Counts an answer.
    pub(crate) fn answered(&self, answered: AnswerFacts) {
        let AnswerFacts { transport, rcode, source, truncated, took } = answered;
        add_to_counter(&self.truncated, truncated.into());
        self.record_responses(transport, rcode, source, took, 1);
    }

    /// Counts the answers of one batch, each of which took at most `took`.
    #[inline]
    pub(crate) fn answered_together(&self, tally: Tally, took: Duration) {
        for source in Source::ALL {
            let [found, absent] = [tally.0[0][source as usize], tally.0[1][source as usize]];
            if found > 0 {
                self.record_responses(Transport::Udp, Rcode::NOERROR, source, took, found);
            }
            if absent > 0 {
                self.record_responses(Transport::Udp, Rcode::NXDOMAIN, source, took, absent);
            }
        }
    }

    fn record_responses(
        &self,
        transport: Transport,
        rcode: Rcode,
        source: Source,
        took: Duration,
        count: u64,
    ) {
        add_to_counter(&self.transports[transport as usize], count);
        let rcode = COUNTED_RCODES
            .iter()
            .position(|counted| *counted == rcode)
            .unwrap_or(COUNTED_RCODES.len());
        add_to_counter(&self.rcodes[rcode], count);
        add_to_counter(&self.sources[source as usize], count);
        match source {
            Source::Cache => &self.cache,
            Source::Forwarded | Source::Stale | Source::Failed => &self.upstream,
            _ => &self.here,
        }
        .add(took, count);
    }

    /// Counts a message that is not a query, and was not answered.
    pub(crate) fn silent(&self) {
        add_to_counter(&self.silent, 1);
    }

    /// Counts a query that was refused because too many were waiting. Its answer is counted separately.
    pub(crate) fn overloaded(&self) {
        add_to_counter(&self.overloaded, 1);
    }

    /// Takes a snapshot of the counters.
    pub(crate) fn read(&self) -> CounterSnapshot {
        let words = Source::ALL.map(Source::word).into_iter();
        let transports = Transport::ALL.map(Transport::word).into_iter();
        let rcodes = COUNTED_RCODES.iter().map(ToString::to_string).chain(["other".to_owned()]);
        CounterSnapshot {
            transports: transports.zip(self.transports.iter().map(load_counter)).collect(),
            rcodes: rcodes.zip(self.rcodes.iter().map(load_counter)).collect(),
            sources: words.zip(self.sources.iter().map(load_counter)).collect(),
            truncated: load_counter(&self.truncated),
            silent: load_counter(&self.silent),
            overloaded: load_counter(&self.overloaded),
            here: self.here.snapshot(),
            cache: self.cache.snapshot(),
            upstream: self.upstream.snapshot(),
        }
    }
}

impl AtomicHistogram {
    fn add(&self, took: Duration, count: u64) {
        let bucket = BOUNDS.iter().position(|bound| took <= *bound).unwrap_or(BOUNDS.len());
        add_to_counter(&self.buckets[bucket], count);
        add_to_counter(&self.microseconds, (took.as_micros() as u64).saturating_mul(count));
    }

    fn snapshot(&self) -> Times {
        let sum = Duration::from_micros(load_counter(&self.microseconds));
        Times { buckets: self.buckets.iter().map(load_counter).collect(), sum }
    }
}

fn add_to_counter(number: &AtomicU64, more: u64) {
    number.fetch_add(more, Ordering::Relaxed);
}

fn load_counter(number: &AtomicU64) -> u64 {
    number.load(Ordering::Relaxed)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn counted<K: PartialEq>(list: &[(K, u64)], what: &K) -> u64 {
        list.iter().find(|(key, _)| key == what).map_or(0, |(_, count)| *count)
    }

    #[test]
    fn every_counter_counts_an_answer_once() {
        let counters = Counters::default();
        let answer = |transport, rcode, source, took| {
            let took = Duration::from_micros(took);
            counters.answered(AnswerFacts { transport, rcode, source, truncated: false, took });
        };
        answer(Transport::Udp, Rcode::NOERROR, Source::Page, 50);
        answer(Transport::Stream, Rcode::NXDOMAIN, Source::Cache, 51);
        answer(Transport::Udp, Rcode(11), Source::Failed, 5_000_000);
        answer(Transport::Quic, Rcode::NOERROR, Source::Special, 1);
        counters.silent();
        let read = counters.read();
        assert_eq!(read.transports[..2], [("udp", 2), ("tcp", 1)]);
        let others = [("dot", 0), ("doh", 0), ("doq", 1)];
        assert_eq!(read.transports[2..], others);
        assert_eq!(counted(&read.rcodes, &"NXDOMAIN".to_owned()), 1);
        assert_eq!(counted(&read.rcodes, &"other".to_owned()), 1);
        assert_eq!(counted(&read.sources, &"page"), 1);
        assert_eq!((read.silent, read.overloaded, read.truncated), (1, 0, 0));
        assert_eq!((read.here.buckets[0], read.here.buckets[1]), (2, 0));
        assert_eq!((read.cache.buckets[1], read.upstream.buckets[BOUNDS.len()]), (1, 1));
        assert_eq!(read.upstream.sum, Duration::from_secs(5));
        for list in [&read.here, &read.cache, &read.upstream] {
            assert_eq!(list.buckets.len(), BOUNDS.len() + 1);
        }
    }

    #[test]
    fn bounds_ascend() {
        assert!(BOUNDS.is_sorted_by(|one, next| one < next));
    }
}
