//! Messages whose response takes time: forwarded queries, and the jobs of features, such as updates.
//!
//! A [`Waiting`] message keeps its parsed query and its signer, so every way to end it gives a signed response without
//! parsing the message again.

use std::{
    mem,
    pin::Pin,
    task::{Context, Poll, Waker},
};

use futures_util::future::BoxFuture;
use tokio::sync::OwnedSemaphorePermit;

use super::{Exchange, OVERLOADED, STOPPING, Service};
use crate::{
    dns::{
        Answer, Client, Query, QueryObserver, Source,
        answer::{EDE_NOT_READY, EDE_OTHER},
        shutdown::Shutdown,
        transfer::{Transfer, tsig::Signing},
    },
    limits::PAGE_QUERIES_RESERVED,
};

/// A message whose response is not known yet.
pub(in crate::dns) struct Waiting {
    service: Service,
    /// The query without the octets of its question, which are in `question`.
    query: Query<'static>,
    question: Box<[u8]>,
    exchange: Exchange,
    work: Work,
}

/// The work that a message waits for.
pub(crate) enum Work {
    /// The hosts file, a missing page, or an upstream resolver.
    Query,
    Job(Box<dyn Job>),
}

/// A feature's work on a signed message.
pub(crate) trait Job: Send + Sync {
    fn run<'q>(self: Box<Self>, query: &'q Query<'_>, client: Client) -> BoxFuture<'q, JobResult>;
}

/// The result of a [`Job`].
pub(crate) enum JobResult {
    /// The answer, and how it is signed if that has changed since the message was routed.
    Answer(Box<Answer<'static>>, Option<Signing>),
    Transfer(Box<Transfer>),
    /// The message is now answered like any query.
    Query,
}

/// The response to a message that has waited.
pub(in crate::dns) enum Finished {
    Response(Vec<u8>, Source),
    /// Only for [`Via::Stream`](super::Via::Stream).
    Transfer(Box<Transfer>),
}

/// A response that takes time.
pub(in crate::dns) type Answering = Pin<Box<dyn Future<Output = Finished> + Send>>;

/// The result of [`Waiting::start`].
pub(in crate::dns) enum Started {
    Now(Finished),
    /// The transport runs this as a task.
    Later(Answering),
}

impl Finished {
    /// The response and its source, for transports that carry no zone transfers.
    pub(in crate::dns) fn into_response(self) -> (Vec<u8>, Source) {
        match self {
            Finished::Response(bytes, source) => (bytes, source),
            Finished::Transfer(_) => Default::default(),
        }
    }
}

impl Waiting {
    pub(super) fn new(
        service: Service,
        query: &Query<'_>,
        exchange: Exchange,
        work: Work,
    ) -> Box<Waiting> {
        let question = query.question.as_ref().map_or(&[][..], |question| question.raw).into();
        Box::new(Waiting { service, query: query.with_raw(&[]), question, exchange, work })
    }

    /// Starts the work, which holds the permit until it ends. Without a permit the response is SERVFAIL, and so it is
    /// when the shutdown's deadline passes.
    pub(in crate::dns) fn start(
        mut self: Box<Self>,
        permit: Option<OwnedSemaphorePermit>,
        shutdown: &Shutdown,
    ) -> Started {
        // A flood for a silent upstream must leave places for page names.
        let is_reserved = |permit: &OwnedSemaphorePermit| {
            permit.semaphore().available_permits() < PAGE_QUERIES_RESERVED && self.is_forwarded()
        };
        let Some(permit) = permit.filter(|permit| !is_reserved(permit)) else {
            self.service.0.observer.iter().for_each(QueryObserver::overloaded);
            let text = match self.work {
                Work::Query => OVERLOADED,
                Work::Job(_) => "too many requests are waiting: try again",
            };
            return Started::Now(self.failed(EDE_OTHER, text));
        };

        let work = mem::replace(&mut self.work, Work::Query);
        let shutdown = shutdown.clone();
        let mut answering: Answering = Box::pin(async move {
            let _permit = permit;
            tokio::select! {
                biased;
                finished = self.finish(work) => finished,
                () = shutdown.grace_ended() => self.failed(EDE_NOT_READY, STOPPING),
            }
        });

        // The first step needs no task: it sends the upstream query, or queues the update in the order of arrival.
        match answering.as_mut().poll(&mut Context::from_waker(Waker::noop())) {
            Poll::Ready(finished) => Started::Now(finished),
            Poll::Pending => Started::Later(answering),
        }
    }

    /// Whether it is a query for a name outside the pages.
    fn is_forwarded(&self) -> bool {
        let query = self.query.with_raw(&self.question);
        let (Work::Query, Some(question)) = (&self.work, &query.question) else { return false };

        let view = self.service.0.views.load();
        Answer::of(&view, &query).outside.is_some_and(|name| name.wire() == question.path.wire())
    }

    /// Does the work without a permit or a deadline.
    pub(super) fn unlimited(mut self: Box<Self>) -> Answering {
        let work = mem::replace(&mut self.work, Work::Query);
        Box::pin(async move { self.finish(work).await })
    }

    async fn finish(&self, work: Work) -> Finished {
        let Waiting { service, exchange, .. } = self;
        let query = self.query.with_raw(&self.question);

        if let Work::Job(job) = work {
            match job.run(&query, exchange.client).await {
                JobResult::Query => {}
                JobResult::Answer(answer, signing) => {
                    let response = service.respond(&query, &answer, exchange);
                    let signing = signing.as_ref().unwrap_or(&exchange.signing);
                    let bytes = service.write(&query, &response, exchange.client, signing);
                    return Finished::Response(bytes, answer.source);
                }
                JobResult::Transfer(transfer) => {
                    service.count_transfer(&query, exchange);
                    return Finished::Transfer(transfer);
                }
            }
        }

        let response = service.find(&query, exchange).await;
        let bytes = service.write(&query, &response, exchange.client, &exchange.signing);
        Finished::Response(bytes, response.source)
    }

    fn failed(&self, code: u16, text: &'static str) -> Finished {
        let query = self.query.with_raw(&self.question);
        let bytes = self.service.server_failure(&query, &self.exchange, code, text);
        Finished::Response(bytes, Source::Failed)
    }
}
