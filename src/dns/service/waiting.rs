//! Messages whose response takes time: forwarded queries, updates, and transfers with a credential.
//!
//! A [`Waiting`] message keeps its parsed query and its signer, so every way to end it gives a signed response without
//! parsing the message again.

use std::{
    mem,
    pin::Pin,
    sync::Arc,
    task::{Context, Poll, Waker},
};

use tokio::sync::OwnedSemaphorePermit;

use super::{Exchange, OVERLOADED, STOPPING, Service};
use crate::{
    dns::{
        Answer, Query, QueryObserver, Source,
        answer::{EDE_NOT_READY, EDE_OTHER},
        shutdown::Shutdown,
        transfer::{
            Transfer, Transfers,
            metrics::RunningTransfer,
            tsig::{Signer, Signing},
        },
    },
    features::updates::dns::{Rejection, SignedUpdate, UpdateService},
    page::credential::Credential,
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
pub(super) enum Work {
    /// The hosts file, a missing page, or an upstream resolver.
    Query,
    Update(Arc<UpdateService>, Box<SignedUpdate>),
    Transfer(Box<PendingTransfer>),
}

/// A transfer with a credential, which waits for the current state of its page.
pub(super) struct PendingTransfer {
    pub(super) updates: Arc<UpdateService>,
    pub(super) transfers: Transfers,
    pub(super) credential: Arc<Credential>,
    pub(super) signer: Signer,
    pub(super) course: RunningTransfer,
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
        let Some(permit) = permit else {
            self.service.0.observer.iter().for_each(QueryObserver::overloaded);
            let text = match self.work {
                Work::Query => OVERLOADED,
                _ => "too many requests are waiting: try again",
            };
            return Started::Now(self.failed(EDE_OTHER, text));
        };
        let (work, shutdown) = (mem::replace(&mut self.work, Work::Query), shutdown.clone());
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

    /// Does the work without a permit or a deadline.
    pub(super) fn unlimited(mut self: Box<Self>) -> Answering {
        let work = mem::replace(&mut self.work, Work::Query);
        Box::pin(async move { self.finish(work).await })
    }

    async fn finish(&self, work: Work) -> Finished {
        let Waiting { service, exchange, .. } = self;
        let query = self.query.with_raw(&self.question);
        match work {
            Work::Query => {
                let response = service.find(&query, exchange).await;
                let bytes = service.write(&query, &response, exchange.client, &exchange.signing);
                Finished::Response(bytes, response.source)
            }
            Work::Update(updates, update) => Box::pin(self.update(&query, &updates, update)).await,
            Work::Transfer(pending) => Box::pin(self.transfer(&query, pending)).await,
        }
    }

    async fn update(
        &self,
        query: &Query<'_>,
        updates: &Arc<UpdateService>,
        signed: Box<SignedUpdate>,
    ) -> Finished {
        let SignedUpdate { holder, update, source } = *signed;
        let Exchange { client, signing, .. } = &self.exchange;
        match updates.apply(&holder, update, source).await {
            Ok(()) => {
                self.answer(query, &Answer { source: Source::Page, ..Answer::default() }, signing)
            }
            Err(rejection) => {
                let answer = updates.reject(query, *client, &rejection);
                match rejection {
                    Rejection::Replayed => self.answer(query, &answer, &holder.bad_time()),
                    _ => self.answer(query, &answer, signing),
                }
            }
        }
    }

    async fn transfer(&self, query: &Query<'_>, pending: Box<PendingTransfer>) -> Finished {
        let PendingTransfer { updates, transfers, credential, signer, course } = *pending;
        match updates.current(credential.clone(), query).await {
            Ok(page) => {
                self.service.saw_transfer(query, &self.exchange);
                let transfer = transfers.for_credential(query, &page, credential, signer, course);
                Finished::Transfer(Box::new(transfer))
            }
            Err(rejection) => {
                let answer = updates.reject(query, self.exchange.client, &rejection);
                self.answer(query, &answer, &self.exchange.signing)
            }
        }
    }

    fn answer(&self, query: &Query<'_>, answer: &Answer<'_>, signing: &Signing) -> Finished {
        let response = self.service.respond(query, answer, &self.exchange);
        let bytes = self.service.write(query, &response, self.exchange.client, signing);
        Finished::Response(bytes, answer.source)
    }

    fn failed(&self, code: u16, text: &'static str) -> Finished {
        let query = self.query.with_raw(&self.question);
        let bytes = self.service.server_failure(&query, &self.exchange, code, text);
        Finished::Response(bytes, Source::Failed)
    }
}
