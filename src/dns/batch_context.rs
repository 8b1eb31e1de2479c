//! Answers the queries of one UDP batch: by the fast path, from responses of the last seconds, or the general way.

use std::{net::SocketAddr, sync::Arc};

use arc_swap::Guard;
use tokio::sync::Semaphore;

use super::{
    Access, QueryObserver, Service, Source, Transport, View,
    batch::{Batch, Datagram, ReturnPath, Room},
    cookie::Moment,
    counters::Tally,
    fast_path,
    fast_path::{FastPathOutcome, SimpleQuery},
    options::Client,
    query_name::QueryName,
    response_cache::ResponseCache,
    service::{MessageDispatch, PendingResponseFuture, QueryStartOutcome, TransportKind},
    shutdown::ShutdownSignal,
    view::{Authority, BatchLookup},
};
use crate::limits::{DNS_WORKERS_MAX, PAGE_QUERIES_RESERVED};

/// Takes a query that must wait, with the way back to its client.
type DeferQueryFn<'a> = dyn FnMut(PendingResponseFuture, ReturnPath) + 'a;

/// Buffers for the queried names of a group.
pub(super) type NameBuffers = [QueryName; BatchLookup::NAMES_MAX];

/// State for answering one batch of queries: the view, access list and clock are read once.
pub(super) struct BatchContext<'s> {
    service: &'s Service,
    access: Guard<Arc<Access>>,
    may_use_fast_path: bool,
    arrival: u64,
    /// Set by the first cookie of the batch.
    moment: Option<Moment<'s>>,
    tally: Tally,
    took_general_way: bool,
    /// Whether a name of this batch was in no page.
    has_outside_name: bool,
    replies: &'s mut ResponseCache,
    /// Permits for queries that are forwarded.
    waiting: &'s Arc<Semaphore>,
    shutdown: &'s ShutdownSignal,
}

/// Why a query has no answer yet.
enum NoAnswerYet {
    Later(PendingResponseFuture),
    /// The message is not a query.
    Never,
}

impl<'s> BatchContext<'s> {
    /// Prepares for answering a batch of queries from the current view.
    #[inline]
    pub(super) fn new(
        service: &'s Service,
        replies: &'s mut ResponseCache,
        waiting: &'s Arc<Semaphore>,
        shutdown: &'s ShutdownSignal,
    ) -> BatchContext<'s> {
        let is_logging = service.0.observer.as_ref().is_some_and(QueryObserver::is_logging);
        BatchContext {
            service,
            access: service.0.access.load(),
            // The query log needs details that the fast path does not collect.
            may_use_fast_path: !is_logging,
            arrival: service.arrival_time(),
            moment: None,
            tally: Tally::default(),
            took_general_way: false,
            has_outside_name: false,
            replies,
            waiting,
            shutdown,
        }
    }

    /// Answers all queries of a batch. `later` gets the queries that must wait.
    pub(super) fn answer_all(
        &mut self,
        batch: &mut Batch,
        paths: &mut NameBuffers,
        later: &mut DeferQueryFn<'_>,
    ) {
        let view = self.service.0.views.load();
        // Both numbers only grow, so their sum changes with either.
        let epoch = self.service.0.outside.as_ref().map_or(0, |outside| outside.epoch());
        self.replies.set_epoch(epoch + view.local().version());

        let mut group = BatchLookup::new(&view);
        let mut datagrams = batch.split().peekable();
        // The first query goes alone, and finds the page that the other queries are likely in.
        let mut size = 1;
        while datagrams.peek().is_some() {
            let mut taken = [const { None }; BatchLookup::NAMES_MAX];
            let mut simple_queries = [const { None }; BatchLookup::NAMES_MAX];
            let mut count = 0;
            for path in &mut paths[..size] {
                let Some(datagram) = datagrams.next() else { break };
                let may_use_fast_path = self.may_use_fast_path
                    && datagram.source().is_some_and(|from| self.access.allows(from.ip()));
                if may_use_fast_path {
                    simple_queries[count] = SimpleQuery::parse(datagram.query, path);
                }
                taken[count] = Some(datagram);
                count += 1;
            }

            for (n, simple) in simple_queries[..count].iter().enumerate() {
                if let Some(simple) = simple {
                    group.start_lookup(n, simple.path);
                }
            }
            if size > 1 {
                group.prefetch_names();
                if self.has_outside_name {
                    self.replies.prefetch_responses(&simple_queries[..count]);
                }
            }

            for n in 0..count {
                let Some(datagram) = &mut taken[n] else { continue };
                let Some(from) = datagram.source() else { continue };
                let answered = match &mut simple_queries[n] {
                    Some(simple) => {
                        let place = group.finish_lookup(n, simple.path, simple.qtype);
                        self.try_fast_path(&view, place, simple, from, datagram)
                    }
                    None => self
                        .answer_by_general_path(datagram.query, from, datagram.buffer)
                        .map(|(len, _)| len),
                };
                match answered {
                    Ok(len) => datagram.answer(len),
                    Err(NoAnswerYet::Later(answering)) => {
                        later(answering, datagram.return_path());
                    }
                    Err(NoAnswerYet::Never) => {}
                }
            }

            size = BatchLookup::NAMES_MAX;
        }
    }

    /// Writes the answer to a common query, and returns its length in octets.
    #[inline]
    fn try_fast_path(
        &mut self,
        view: &View,
        place: Authority<'_>,
        simple: &mut SimpleQuery<'_>,
        from: SocketAddr,
        Datagram { query: message, buffer, .. }: &mut Datagram<'_>,
    ) -> Result<usize, NoAnswerYet> {
        let service = self.service;
        let client = from.ip();
        if view.may_answer_with_gateway(simple.path, simple.qtype, client) {
            return self.answer_by_general_path(message, from, buffer).map(|(len, _)| len);
        }

        service.add_response_cookie(simple, client, &mut self.moment);
        let recursive = service.0.outside.is_some();
        let (written, is_outside) =
            match fast_path::try_fast_path_at(view, place, simple, recursive, buffer) {
                FastPathOutcome::Written(written) => (Some(written), false),
                FastPathOutcome::Outside => {
                    self.has_outside_name = true;
                    let cached =
                        self.replies.write_cached_response(simple, client, self.arrival, buffer);
                    let blocked =
                        || fast_path::answer_if_blocked(view, simple, client, recursive, buffer);
                    (cached.or_else(blocked), true)
                }
                FastPathOutcome::Unsupported | FastPathOutcome::TooLong => (None, false),
            };
        if let Some(written) = written {
            self.tally.add(written.rcode, written.source);
            return Ok(written.len);
        }

        // Without a place to wait, the general way still answers from the cache. Each other worker may take a place meanwhile.
        let may_wait = is_outside
            && recursive
            && self.waiting.available_permits() > PAGE_QUERIES_RESERVED + DNS_WORKERS_MAX;
        let (len, source) = match may_wait {
            true => self.answer_outside_pages(simple, from, buffer)?,
            false => self.answer_by_general_path(message, from, buffer)?,
        };
        // Without a clock stored responses would never expire.
        if is_outside && source == Source::Cache && service.0.observer.is_some() {
            self.replies.store_response(simple, client, &buffer[..len], self.arrival);
        }
        Ok(len)
    }

    /// Counts the answers of the batch. Returns whether a query took the general way, which may start tasks.
    #[inline]
    pub(super) fn finish_and_count(self) -> bool {
        let cached = self.tally.from(Source::Cache);
        if cached > 0
            && let Some(outside) = &self.service.0.outside
        {
            outside.note_given(cached);
        }
        if let Some(observer) = &self.service.0.observer {
            observer.record_batch(self.tally, self.arrival);
        }
        self.took_general_way
    }

    /// Answers a query the general way. Returns the length of the answer and where it comes from.
    #[inline(never)]
    fn answer_by_general_path(
        &mut self,
        message: &[u8],
        from: SocketAddr,
        buffer: &mut Room,
    ) -> Result<(usize, Source), NoAnswerYet> {
        self.took_general_way = true;
        let client = Client { address: from.ip(), transport: Transport::Udp };
        let begun =
            self.service.dispatch_message(message, client, TransportKind::Datagram(from.port()));
        self.write_response_if_ready(begun, buffer)
    }

    /// Does the same as [`BatchContext::answer_by_general_path`] for a common query whose name is in no page.
    #[inline(never)]
    fn answer_outside_pages(
        &mut self,
        simple: &SimpleQuery<'_>,
        from: SocketAddr,
        buffer: &mut Room,
    ) -> Result<(usize, Source), NoAnswerYet> {
        self.took_general_way = true;
        let client = Client { address: from.ip(), transport: Transport::Udp };
        self.write_response_if_ready(
            MessageDispatch::WouldBlock(self.service.defer_forwarded_query(simple, client)),
            buffer,
        )
    }

    /// Writes the response, unless it has to wait.
    fn write_response_if_ready(
        &self,
        begun: MessageDispatch,
        buffer: &mut Room,
    ) -> Result<(usize, Source), NoAnswerYet> {
        let (answer, source) = match begun {
            MessageDispatch::Silence(_) | MessageDispatch::Transfer(_) => {
                return Err(NoAnswerYet::Never);
            }
            MessageDispatch::Now(answer, source) => (answer, source),
            MessageDispatch::WouldBlock(waiting) => {
                match waiting.start(self.waiting.clone().try_acquire_owned().ok(), self.shutdown) {
                    QueryStartOutcome::Now(finished) => finished.into_response(),
                    QueryStartOutcome::Later(answering) => {
                        return Err(NoAnswerYet::Later(answering));
                    }
                }
            }
        };

        buffer[..answer.len()].copy_from_slice(&answer);
        Ok((answer.len(), source))
    }
}
