//! Messages whose response takes time: forwarded queries, and the jobs of features, such as updates.
//!
//! A [`PendingQuery`] message keeps its parsed query and its signer, so every way to end it gives a signed response without
//! parsing the message again.

use std::{
    mem,
    pin::Pin,
    task::{Context, Poll, Waker},
};

use futures_util::future::BoxFuture;
use tokio::sync::OwnedSemaphorePermit;

use super::{OVERLOADED_TEXT, RequestContext, STOPPING_TEXT, Service};
use crate::{
    Answer, Client, Query, QueryObserver, Source,
    answer::{EDE_NOT_READY, EDE_OTHER},
    limits::PAGE_QUERIES_RESERVED,
    shutdown::ShutdownSignal,
    transfer::{Transfer, tsig::ResponseSigner},
};

/// A message whose response is not known yet.
pub struct PendingQuery {
    service: Service,
    /// The query without the octets of its question, which are in `question`.
    query: Query<'static>,
    question: Box<[u8]>,
    exchange: RequestContext,
    work: PendingWork,
}

/// The work that a message waits for.
pub enum PendingWork {
    /// The hosts file, a missing page, or an upstream resolver.
    Query,
    Job(Box<dyn SignedMessageJob>),
}

/// A feature's work on a signed message.
pub trait SignedMessageJob: Send + Sync {
    fn run<'q>(self: Box<Self>, query: &'q Query<'_>, client: Client) -> BoxFuture<'q, JobResult>;
}

/// The result of a [`SignedMessageJob`].
pub enum JobResult {
    /// The answer, and how it is signed if that has changed since the message was routed.
    Answer(Box<Answer<'static>>, Option<ResponseSigner>),
    Transfer(Box<Transfer>),
    /// The message is now answered like any query.
    Query,
}

/// The response to a message that has waited.
pub enum CompletedResponse {
    Response(Vec<u8>, Source),
    /// Only for [`TransportKind::Stream`](super::TransportKind::Stream).
    Transfer(Box<Transfer>),
}

/// A response that takes time.
pub(crate) type PendingResponseFuture = Pin<Box<dyn Future<Output = CompletedResponse> + Send>>;

/// The result of [`PendingQuery::start`].
pub enum QueryStartOutcome {
    Now(CompletedResponse),
    /// The transport runs this as a task.
    Later(PendingResponseFuture),
}

impl CompletedResponse {
    /// The response and its source, for transports that carry no zone transfers.
    pub fn into_response(self) -> (Vec<u8>, Source) {
        match self {
            CompletedResponse::Response(bytes, source) => (bytes, source),
            CompletedResponse::Transfer(_) => Default::default(),
        }
    }
}

impl PendingQuery {
    pub(super) fn new(
        service: Service,
        query: &Query<'_>,
        exchange: RequestContext,
        work: PendingWork,
    ) -> Box<PendingQuery> {
        let question = query.question.as_ref().map_or(&[][..], |question| question.raw).into();
        Box::new(PendingQuery {
            service,
            query: query.with_question_bytes(&[]),
            question,
            exchange,
            work,
        })
    }

    /// Starts the work, which holds the permit until it ends. Without a permit the response is SERVFAIL, and so it is
    /// when the shutdown's deadline passes.
    pub fn start(
        mut self: Box<Self>,
        permit: Option<OwnedSemaphorePermit>,
        shutdown: &ShutdownSignal,
    ) -> QueryStartOutcome {
        // A flood for a silent upstream must leave places for page names.
        let is_reserved = |permit: &OwnedSemaphorePermit| {
            permit.semaphore().available_permits() < PAGE_QUERIES_RESERVED && self.is_forwarded()
        };
        let Some(permit) = permit.filter(|permit| !is_reserved(permit)) else {
            self.service.0.observer.iter().for_each(QueryObserver::record_overload);
            let text = match self.work {
                PendingWork::Query => OVERLOADED_TEXT,
                PendingWork::Job(_) => "too many requests are waiting: try again",
            };
            return QueryStartOutcome::Now(self.servfail_response(EDE_OTHER, text));
        };

        let work = mem::replace(&mut self.work, PendingWork::Query);
        let shutdown = shutdown.clone();
        let mut answering: PendingResponseFuture = Box::pin(async move {
            let _permit = permit;
            tokio::select! {
                biased;
                finished = self.run_work(work) => finished,
                () = shutdown.wait_for_grace_end() => self.servfail_response(EDE_NOT_READY, STOPPING_TEXT),
            }
        });

        // The first step needs no task: it sends the upstream query, or queues the update in the order of arrival.
        match answering.as_mut().poll(&mut Context::from_waker(Waker::noop())) {
            Poll::Ready(finished) => QueryStartOutcome::Now(finished),
            Poll::Pending => QueryStartOutcome::Later(answering),
        }
    }

    /// Whether it is a query for a name outside the pages.
    fn is_forwarded(&self) -> bool {
        let query = self.query.with_question_bytes(&self.question);
        let (PendingWork::Query, Some(question)) = (&self.work, &query.question) else {
            return false;
        };

        let view = self.service.0.views.load();
        Answer::of(&view, &query).outside.is_some_and(|name| name.wire() == question.path.wire())
    }

    /// Does the work without a permit or a deadline.
    pub(super) fn run_without_limits(mut self: Box<Self>) -> PendingResponseFuture {
        let work = mem::replace(&mut self.work, PendingWork::Query);
        Box::pin(async move { self.run_work(work).await })
    }

    async fn run_work(&self, work: PendingWork) -> CompletedResponse {
        let PendingQuery { service, exchange, .. } = self;
        let query = self.query.with_question_bytes(&self.question);

        if let PendingWork::Job(job) = work {
            match job.run(&query, exchange.client).await {
                JobResult::Query => {}
                JobResult::Answer(answer, signing) => {
                    let response = service.build_and_count_response(&query, &answer, exchange);
                    let signing = signing.as_ref().unwrap_or(&exchange.signing);
                    let bytes =
                        service.encode_and_sign(&query, &response, exchange.client, signing);
                    return CompletedResponse::Response(bytes, answer.source);
                }
                JobResult::Transfer(transfer) => {
                    service.count_transfer(&query, exchange);
                    return CompletedResponse::Transfer(transfer);
                }
            }
        }

        let response = service.resolve_query(&query, exchange).await;
        let bytes = service.encode_and_sign(&query, &response, exchange.client, &exchange.signing);
        CompletedResponse::Response(bytes, response.source)
    }

    fn servfail_response(&self, code: u16, text: &'static str) -> CompletedResponse {
        let query = self.query.with_question_bytes(&self.question);
        let bytes = self.service.servfail_for_query(&query, &self.exchange, code, text);
        CompletedResponse::Response(bytes, Source::Failed)
    }
}
