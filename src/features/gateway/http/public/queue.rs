//! Lets the requests of the public gateway wait until the [`RequestScheduler`] begins them (W6).
//!
//! A request gets status 503 if the queue is full, or after a minute without progress. A response that its client stops reading is
//! ended after 30 minutes, or after one minute if another client waits for its place.

use std::{
    collections::HashMap,
    future::pending,
    net::IpAddr,
    pin::pin,
    sync::{Arc, Mutex},
};

use djdns_base::util::mutex::lock;
use djdns_os::open_files;
use djdns_web::{
    WebDestination, WebName,
    http::{body::Body, headers::get_str},
};
use futures_util::{future::BoxFuture, stream};
use http_body_util::{BodyExt, StreamBody};
use hyper::{
    Request, Response, StatusCode,
    body::{Body as _, Incoming},
};
use lru::LruCache;
use tokio::{sync::oneshot, time::timeout};

use super::schedule::{
    AdmissionDecisions, RequestFlow, RequestId, RequestScheduler, RequestSender, RequestTarget,
};
use crate::{
    http::{proxy::UpstreamPool, visitor::Visitor},
    limits::{
        passes::PASS_RECHECK_INTERVAL,
        public::{
            PUBLIC_CONNECTIONS_MAX, PUBLIC_MEMBER_ADDRESSES_MAX, PUBLIC_QUEUE_TIMEOUT,
            PUBLIC_QUIET_TIME, PUBLIC_SMALL_UPLOAD_BYTES, PUBLIC_WEIGHT_UNIT_BYTES,
        },
    },
};

/// The connections that the public gateway accepts: at most half of the files that this process may open.
pub(crate) fn connections_max() -> usize {
    let files = open_files::limit().unwrap_or(u64::MAX);
    let connections = PUBLIC_CONNECTIONS_MAX.min(usize::try_from(files / 2).unwrap_or(usize::MAX));
    if connections < PUBLIC_CONNECTIONS_MAX {
        let needed = 2 * PUBLIC_CONNECTIONS_MAX;
        tracing::warn!(
            files,
            needed,
            "the limit of open files shortens the public gateway's queue"
        );
    }
    connections
}

/// The waiting and open requests of all visitors.
pub(super) struct RequestQueue {
    state: Mutex<QueueState>,
    /// The addresses from which a valid pass has come.
    member_addresses: Mutex<LruCache<IpAddr, ()>>,
}

struct QueueState {
    schedule: RequestScheduler,
    /// Wakes each waiting request. Dropping the sender refuses the request.
    waiting: HashMap<RequestId, oneshot::Sender<()>>,
}

impl QueueState {
    fn notify_waiters(&mut self, decisions: AdmissionDecisions) {
        for number in decisions.begun {
            if let Some(request) = self.waiting.remove(&number) {
                let _ = request.send(());
            }
        }
        for number in decisions.refused {
            self.waiting.remove(&number);
        }
    }
}

/// What the queue needs to know of a request.
pub(super) struct IncomingRequestInfo {
    /// The places that its head takes.
    weight: usize,
    /// The length of its body, if that is known.
    body_bytes: Option<u64>,
    proxy: Visitor,
    upstreams: UpstreamPool,
    held: CurrentRequestTicket,
}

impl IncomingRequestInfo {
    pub(crate) fn new(request: &Request<Incoming>, proxy: &Visitor) -> IncomingRequestInfo {
        let fields =
            request.headers().iter().map(|(name, value)| name.as_str().len() + value.len());
        let path = request.uri().path_and_query().map_or(0, |path| path.as_str().len());
        IncomingRequestInfo {
            weight: 1 + (path + fields.sum::<usize>()) / PUBLIC_WEIGHT_UNIT_BYTES,
            body_bytes: request.body().size_hint().exact(),
            proxy: proxy.clone(),
            upstreams: request.extensions().get::<UpstreamPool>().cloned().unwrap_or_default(),
            held: request.extensions().get::<CurrentRequestTicket>().cloned().unwrap_or_default(),
        }
    }

    /// The target of this request at a site or a service.
    pub(crate) fn target(&self, found: &WebName) -> RequestTarget {
        let name = Arc::new(found.name.clone());
        let WebDestination::Service(record) = &found.destination else {
            return RequestTarget::Site(name);
        };
        let is_upload = self.body_bytes.is_none_or(|bytes| bytes > PUBLIC_SMALL_UPLOAD_BYTES);
        RequestTarget::Service { name, machine: record.node, is_upload }
    }

    /// Returns if the proxy has given up a request with a body. hyper does not notice that behind unread data.
    async fn wait_until_abandoned(&self) {
        if self.body_bytes == Some(0) {
            return pending().await;
        }
        Box::pin(self.proxy.wait_until_disconnected()).await;
    }
}

impl RequestQueue {
    pub(crate) fn new(connections: usize) -> Arc<RequestQueue> {
        let state =
            QueueState { schedule: RequestScheduler::new(connections), waiting: HashMap::new() };
        let member_addresses = Mutex::new(LruCache::sparse(PUBLIC_MEMBER_ADDRESSES_MAX));
        Arc::new(RequestQueue { state: Mutex::new(state), member_addresses })
    }

    /// The client of a request whose pass has not been checked.
    pub(crate) fn client_for_address(&self, address: IpAddr) -> RequestSender {
        if lock(&self.member_addresses).contains(&address) {
            return RequestSender::MemberAddress(address);
        }
        RequestSender::Guest(address)
    }

    /// Notes that a valid pass has come from an address.
    pub(crate) fn record_member_address(&self, address: IpAddr) {
        lock(&self.member_addresses).put(address, ());
    }

    /// Waits until a request may begin. `None`: it is refused.
    ///
    /// Except for a check, the request's connection holds the ticket too, until the response is sent.
    pub(crate) async fn wait_for_admission(
        self: &Arc<Self>,
        arrival: &IncomingRequestInfo,
        client: RequestSender,
        target: RequestTarget,
    ) -> Option<Arc<QueueTicket>> {
        let is_check = target == RequestTarget::Check;
        let is_service = matches!(target, RequestTarget::Service { .. });
        let (mut ticket, mut begun) =
            self.enqueue_request(RequestFlow { client, target }, arrival.weight);

        // The schedule does not count the stream that a connection has kept from its last request.
        let must_wait = begun.try_recv().is_err();
        if must_wait || !is_service && !is_check {
            arrival.upstreams.close_idle();
        }
        if must_wait {
            ticket.is_late = tokio::select! {
                waited = ticket.wait_until_started(begun) => waited?,
                () = arrival.wait_until_abandoned() => return None,
            };
        }

        let ticket = Arc::new(ticket);
        if !is_check {
            *lock(&arrival.held.0) = Some(ticket.clone());
        }
        Some(ticket)
    }

    fn enqueue_request(
        self: &Arc<Self>,
        flow: RequestFlow,
        weight: usize,
    ) -> (QueueTicket, oneshot::Receiver<()>) {
        let (sender, begun) = oneshot::channel();
        let mut state = lock(&self.state);
        let (number, decisions) = state.schedule.add_request(flow, weight);
        state.waiting.insert(number, sender);
        state.notify_waiters(decisions);

        (QueueTicket { queue: self.clone(), number, is_late: false }, begun)
    }
}

/// Keeps a request in the queue, until this is dropped.
pub(super) struct QueueTicket {
    queue: Arc<RequestQueue>,
    number: RequestId,
    /// Whether the request has waited so long that its pass has to be checked again.
    pub is_late: bool,
}

impl QueueTicket {
    /// Waits until the request begins, and returns whether it is late. `None`: it is refused.
    async fn wait_until_started(&self, mut begun: oneshot::Receiver<()>) -> Option<bool> {
        // A receiver must not be polled after `try_recv` has seen the refusal.
        if begun.is_terminated() {
            return None;
        }
        if let Ok(decided) = timeout(PASS_RECHECK_INTERVAL, &mut begun).await {
            return decided.ok().map(|()| false);
        }

        loop {
            if let Ok(decided) = timeout(PUBLIC_QUEUE_TIMEOUT, &mut begun).await {
                return decided.ok().map(|()| true);
            }
            if !self.should_keep_waiting() {
                return None;
            }
        }
    }

    fn should_keep_waiting(&self) -> bool {
        lock(&self.queue.state).schedule.should_keep_waiting(self.number)
    }

    fn set_busy(&self, is_busy: bool) {
        let mut state = lock(&self.queue.state);
        let decisions = state.schedule.set_busy(self.number, is_busy);
        state.notify_waiters(decisions);
    }

    /// Waits for a service, and gives up the turn while the service is silent.
    async fn wait_for_service<T>(&self, waiting: impl Future<Output = T>) -> T {
        let mut waiting = pin!(waiting);
        if let Ok(result) = timeout(PUBLIC_QUIET_TIME, &mut waiting).await {
            return result;
        }

        self.set_busy(false);
        let result = waiting.await;
        self.set_busy(true);
        result
    }

    /// Gets the response of a service. Long polls, event streams and WebSockets hold no turn.
    pub(crate) async fn await_service_response(
        self: Arc<Self>,
        responding: BoxFuture<'_, Response<Body>>,
    ) -> Response<Body> {
        let response = self.wait_for_service(responding).await;
        let media_type = get_str(response.headers(), "content-type").unwrap_or_default();
        if response.status() == StatusCode::SWITCHING_PROTOCOLS
            || media_type.starts_with("text/event-stream")
        {
            self.set_busy(false);
            return response;
        }
        if response.body().size_hint().exact().is_some() {
            return response;
        }

        response.map(|body| {
            let frames = stream::unfold((body, self), |(mut body, ticket)| async move {
                let frame = ticket.wait_for_service(body.frame()).await?;
                Some((frame, (body, ticket)))
            });
            StreamBody::new(frames).boxed_unsync()
        })
    }
}

impl Drop for QueueTicket {
    fn drop(&mut self) {
        let mut state = lock(&self.queue.state);
        state.waiting.remove(&self.number);
        let decisions = state.schedule.finish_request(self.number);
        state.notify_waiters(decisions);
    }
}

/// The ticket of a connection's current request. It is an extension of each request, and clones share it.
///
/// A body is dropped while its end is still in the write buffer, and a WebSocket has no body. So the connection holds the ticket.
#[derive(Clone, Default)]
pub(crate) struct CurrentRequestTicket(Arc<Mutex<Option<Arc<QueueTicket>>>>);

impl CurrentRequestTicket {
    /// Ends the request, whose response has been sent.
    pub(crate) fn release(&self) {
        let ticket = lock(&self.0).take();
        drop(ticket);
    }

    /// Whether another client waits for the capacity of this request.
    pub(crate) fn is_blocking_others(&self) -> bool {
        let Some(ticket) = lock(&self.0).clone() else { return true };
        let state = lock(&ticket.queue.state);
        state.schedule.is_blocking_others(ticket.number)
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;
    use tokio::time::sleep;

    use super::*;
    use crate::http::visitor::{RequestRoute, Scheme};

    fn arrival() -> IncomingRequestInfo {
        let address = ([127, 0, 0, 1], 1).into();
        let proxy = Visitor {
            scheme: Scheme::Https,
            peer: address,
            local: address,
            tls_name: None,
            via: RequestRoute::Direct,
        };
        let upstreams = UpstreamPool::default();
        IncomingRequestInfo {
            weight: 1,
            body_bytes: Some(0),
            proxy,
            upstreams,
            held: CurrentRequestTicket::default(),
        }
    }

    async fn enter(queue: &Arc<RequestQueue>) -> Option<Arc<QueueTicket>> {
        queue
            .wait_for_admission(
                &arrival(),
                RequestSender::Guest([192, 0, 2, 1].into()),
                RequestTarget::Domain,
            )
            .await
    }

    /// The tickets of all requests that begin at once.
    fn fill(queue: &Arc<RequestQueue>) -> Vec<Arc<QueueTicket>> {
        std::iter::from_fn(|| enter(queue).now_or_never().flatten()).collect()
    }

    #[tokio::test(start_paused = true)]
    async fn a_request_waits_behind_slow_transfers() {
        let queue = RequestQueue::new(PUBLIC_CONNECTIONS_MAX);
        let open = fill(&queue);
        let finishing = async {
            sleep(10 * PUBLIC_QUEUE_TIMEOUT).await;
            drop(open);
        };

        let (ticket, ()) = tokio::join!(enter(&queue), finishing);
        assert!(ticket.unwrap().is_late);
        assert!(lock(&queue.state).waiting.is_empty());
    }

    #[tokio::test(start_paused = true)]
    async fn a_silent_service_gives_up_its_turn() {
        let queue = RequestQueue::new(PUBLIC_CONNECTIONS_MAX);
        let open = fill(&queue);

        tokio::select! {
            _ = open[0].clone().await_service_response(Box::pin(pending())) => unreachable!(),
            ticket = enter(&queue) => assert!(!ticket.unwrap().is_late),
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_full_queue_refuses_at_once() {
        let queue = RequestQueue::new(16);
        let _open = fill(&queue);
        let mut waiting: Vec<_> = (0..12).map(|_| Box::pin(enter(&queue))).collect();

        let refused = waiting.iter_mut().filter_map(FutureExt::now_or_never);
        assert_eq!(refused.map(|ticket| ticket.is_none()).collect::<Vec<_>>(), [true]);
    }
}
