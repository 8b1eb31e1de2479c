//! Counts every answer, and writes the query log while that is on.
//!
//! The query log has the client's address and the queried name, so it is off by default; it then costs one
//! atomic load per query. Octets that are not printable ASCII are logged as `\DDD` (RFC 1035 section 5.1), so
//! that a name cannot forge log lines or control a terminal.

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use super::{
    Answer, Client, Counters, Query, Rcode, Source, Transport,
    counters::{AnswerFacts, CounterSnapshot, Tally},
};

/// Tracing target of the query log, for log filters.
pub(crate) const QUERY_LOG: &str = "djdns::query";

/// Counts and logs every answer. Cheap to clone.
#[derive(Clone, Debug)]
pub struct QueryObserver {
    /// Monotonic clock in microseconds.
    clock: fn() -> u64,
    counters: Arc<Counters>,
    is_logging: Arc<AtomicBool>,
}

impl QueryObserver {
    /// Starts with all counters at zero and the query log off.
    pub fn new(clock: fn() -> u64) -> QueryObserver {
        QueryObserver { clock, counters: Arc::default(), is_logging: Arc::default() }
    }

    /// A snapshot of the counters.
    pub fn counted(&self) -> CounterSnapshot {
        self.counters.read()
    }

    /// Turns the query log on or off.
    pub fn set_logging(&self, on: bool) {
        self.is_logging.store(on, Ordering::Relaxed);
    }

    /// Whether the query log is on.
    #[inline]
    pub fn is_logging(&self) -> bool {
        self.is_logging.load(Ordering::Relaxed)
    }

    /// The current time, taken when a query arrives.
    #[inline]
    pub(super) fn arrival_time(&self) -> u64 {
        (self.clock)()
    }

    /// Counts a message that is not a query, and was not answered.
    pub(super) fn record_ignored_message(&self) {
        self.counters.silent();
    }

    /// Counts a query that was refused because too many were waiting for upstream resolvers.
    pub(super) fn record_overload(&self) {
        self.counters.overloaded();
    }

    /// Counts and logs the response to a query that arrived at `arrival`.
    pub(super) fn record_answer(
        &self,
        query: &Query<'_>,
        answer: &Answer<'_>,
        client: Client,
        truncated: bool,
        arrival: u64,
    ) {
        let took = Duration::from_micros((self.clock)().saturating_sub(arrival));
        let transport = client.transport;
        let rcode = answer.rcode;
        let source = answer.source;
        self.counters.answered(AnswerFacts { transport, rcode, source, truncated, took });
        if self.is_logging() {
            log_query(query, answer, client, took);
        }
    }

    /// Counts an answer of the fast path to a query that arrived at `arrival`.
    pub(super) fn record_fast_path_answer(
        &self,
        transport: Transport,
        rcode: Rcode,
        source: Source,
        arrival: u64,
    ) {
        let took = Duration::from_micros((self.clock)().saturating_sub(arrival));
        self.counters.answered(AnswerFacts { transport, rcode, source, truncated: false, took });
    }

    /// Counts the answers of a UDP batch that arrived at `arrival`.
    #[inline]
    pub(super) fn record_batch(&self, tally: Tally, arrival: u64) {
        let took = Duration::from_micros((self.clock)().saturating_sub(arrival));
        self.counters.answered_together(tally, took);
    }
}

fn log_query(query: &Query<'_>, answer: &Answer<'_>, client: Client, took: Duration) {
    let transport = client.transport.word();
    let (name, qtype) = match &query.question {
        Some(question) => (question.path.to_name().to_string(), question.qtype.to_string()),
        None => ("-".to_owned(), "-".to_owned()),
    };
    let milliseconds = took.as_secs_f64() * 1000.0;
    tracing::info!(
        target: QUERY_LOG,
        "{} {transport} {name} {qtype} {} {} {milliseconds:.1} ms",
        client.address.to_canonical(),
        answer.rcode,
        answer.source.word(),
    );
}
