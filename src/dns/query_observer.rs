//! Counts every answer, and adds it to the query log while that is on. A log that is off costs one atomic load per query.

use std::{sync::Arc, time::Duration};

use super::{
    Answer, Client, Counters, Query, Rcode, Source, Transport,
    counters::{AnswerFacts, CounterSnapshot, Tally},
    query_log::{AnsweredQuery, QueryLog},
};

/// Counts and logs every answer. Cheap to clone.
#[derive(Clone, Debug)]
pub struct QueryObserver {
    /// Monotonic clock in microseconds.
    clock: fn() -> u64,
    counters: Arc<Counters>,
    log: Arc<QueryLog>,
}

impl QueryObserver {
    /// Starts with all counters at zero and the query log off.
    pub fn new(clock: fn() -> u64) -> QueryObserver {
        QueryObserver { clock, counters: Arc::default(), log: Arc::default() }
    }

    /// A snapshot of the counters.
    pub fn counted(&self) -> CounterSnapshot {
        self.counters.read()
    }

    /// The log that gets the answered queries.
    pub fn query_log(&self) -> &QueryLog {
        &self.log
    }

    /// Whether the query log is on.
    #[inline]
    pub fn is_logging(&self) -> bool {
        self.log.is_on()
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
            let client = client.address.to_canonical();
            let question = query.question.as_ref().map(|asked| (asked.path.wire(), asked.qtype));
            self.log.push(&AnsweredQuery { client, transport, question, rcode, source, took });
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
