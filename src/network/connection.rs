//! An established connection with one peer: requests, notices and limits in both directions (N1, N6).
//!
//! [`super::table`] decides which of two connections with one peer stays.

use std::{
    net::SocketAddr,
    pin::pin,
    sync::{
        Arc, Mutex,
        atomic::{AtomicBool, AtomicU32, AtomicU64, Ordering},
    },
    time::Duration,
};

use bytes::Bytes;
use data_encoding::HEXLOWER;
use djdns_base::{
    time::Tick,
    util::{mutex::lock, rate_limiter::RateLimiter},
};
use djdns_os::{runtime, runtime::spawn_blocking};
use quinn::{Connection, RecvStream, SendStream, VarInt};
use tokio::{
    sync::{OwnedSemaphorePermit, Semaphore, mpsc},
    time::{sleep, timeout},
};

use super::{
    NetworkState, Peer, PeerLook, ProgressCallback,
    bounds::OUTBOUND_REQUEST_RATE,
    connection_limits::ConnectionPermit,
    fault::{
        self, AskError, CANCELLED_STREAM_CODE, CloseCode, CloseReason, Misbehaviour,
        close_with_code, describe_close_reason,
    },
    keep_alive::{KeepAliveTimer, Liveness},
    news::ConnectionEvent,
    slow_readers::PeerReadProgress,
    transfer,
    wire::{AnswerHead, Fault, Head, Intake, NoticeHead, RequestHead, Status},
};
use crate::limits::{
    NETWORK_ANSWER_BYTES_MAX, NETWORK_ANSWER_BYTES_USUAL, NETWORK_ANSWERS_BYTES_PER_PEER,
    NETWORK_BUFFER_BYTES, NETWORK_CROSSING, NETWORK_HEARD_EVERY, NETWORK_NOT_UNDERSTOOD_MAX,
    NETWORK_NOTICE_BYTES_MAX, NETWORK_NOTICES_QUEUED_BYTES, NETWORK_NOTICES_QUEUED_MAX,
    NETWORK_NOTICES_TAKEN_BYTES, NETWORK_REQUEST_BYTES_MAX, NETWORK_REQUESTS_OVERDRAWN_MAX,
    NETWORK_STREAM_WINDOW_BYTES, NETWORK_WORKED_ON_PER_PEER_MAX, RELAY_DRAIN_TIMEOUT,
};

/// A connection that both sides have accepted.
pub struct PeerConnection {
    pub peer: Peer,
    pub connection: Connection,
    /// When it was accepted, in milliseconds of the network's clock.
    pub since: Tick,
    /// When the last packet arrived, by the same clock.
    heard: AtomicU64,
    is_relaxed: AtomicBool,
    place: Mutex<Option<ConnectionPermit>>,
    /// Why this node closed it.
    reason: Mutex<Option<String>>,
    notices: mpsc::Sender<QueuedNotice>,
    notices_bytes: Arc<Semaphore>,
    taken_bytes: Arc<Semaphore>,
    asks: Mutex<RateLimiter>,
    requests: Mutex<RateLimiter>,
    worked_on: Arc<Semaphore>,
    answers: Arc<Semaphore>,
    pub(super) reading: PeerReadProgress,
    not_understood: AtomicU32,
    accused: AtomicBool,
}

/// A queued notice, with its share of the queue.
pub(super) struct QueuedNotice(Vec<u8>, OwnedSemaphorePermit);

/// The two streams of notices.
pub(super) struct NoticeStreams {
    pub send: SendStream,
    pub receive: RecvStream,
}

/// Why a frame did not arrive.
enum FrameReadError {
    /// The stream was reset, or the connection ended.
    Gone,
    Fault(Fault),
}

impl PeerConnection {
    /// Returns the connection, and the queue of its notices.
    pub(super) fn new(
        peer: Peer,
        connection: Connection,
        place: ConnectionPermit,
        shared: &NetworkState,
    ) -> (Arc<PeerConnection>, mpsc::Receiver<QueuedNotice>) {
        let ticks = shared.clock.now();
        let (notices, queue) = mpsc::channel(NETWORK_NOTICES_QUEUED_MAX);
        let bytes = |bytes: usize| Arc::new(Semaphore::new(bytes));
        let live = PeerConnection {
            peer,
            connection,
            since: ticks,
            heard: AtomicU64::new(ticks.0),
            is_relaxed: AtomicBool::new(false),
            place: Mutex::new(Some(place)),
            reason: Mutex::default(),
            notices,
            notices_bytes: bytes(NETWORK_NOTICES_QUEUED_BYTES),
            taken_bytes: bytes(NETWORK_NOTICES_TAKEN_BYTES),
            asks: Mutex::new(RateLimiter::new(OUTBOUND_REQUEST_RATE, ticks)),
            requests: Mutex::new(RateLimiter::new(shared.bounds.request_rate(), ticks)),
            worked_on: Arc::new(Semaphore::new(NETWORK_WORKED_ON_PER_PEER_MAX)),
            answers: bytes(NETWORK_ANSWERS_BYTES_PER_PEER),
            reading: PeerReadProgress::default(),
            not_understood: AtomicU32::new(0),
            accused: AtomicBool::new(false),
        };
        (Arc::new(live), queue)
    }

    /// Starts the tasks of the connection.
    pub(super) fn spawn_tasks(
        self: &Arc<PeerConnection>,
        shared: &Arc<NetworkState>,
        streams: NoticeStreams,
        queue: mpsc::Receiver<QueuedNotice>,
    ) {
        // First, since a peer that has got a response may count on this connection for relaying.
        shared.start_relay_tasks(self);
        shared.streams.socket.mark_connected(self.connection.remote_address());
        let NoticeStreams { send, receive } = streams;
        runtime::spawn(self.clone().send_notices(shared.clone(), send, queue));
        runtime::spawn(self.clone().receive_notices(shared.clone(), receive));
        runtime::spawn(self.clone().refuse_extra_notice_streams(shared.clone()));
        runtime::spawn(self.clone().accept_requests(shared.clone()));
        runtime::spawn(self.clone().watch_until_closed(shared.clone()));
    }

    /// Compares the identity of two connections.
    pub(super) fn is_same_connection(&self, other: &PeerConnection) -> bool {
        self.connection.stable_id() == other.connection.stable_id()
            && self.peer.address == other.peer.address
            && self.since == other.since
    }

    /// Closes it. The peer and [`ConnectionHandler::closed`](super::ConnectionHandler::closed) get the reason.
    pub(super) fn close(&self, code: CloseCode, why: &str) {
        lock(&self.reason).get_or_insert_with(|| why.to_owned());
        close_with_code(&self.connection, code, why);
    }

    /// Closes a relayed connection that a direct one has replaced, once its requests have had time to finish (N11).
    pub(super) async fn close_after_draining(self: Arc<PeerConnection>, direct: Connection) {
        let _ = timeout(RELAY_DRAIN_TIMEOUT, direct.closed()).await;
        self.close(CloseCode::Enough, fault::REPLACED_BY_DIRECT_REASON);
    }

    /// Notes that the peer is not silent.
    pub(super) fn record_peer_activity(&self, ticks: Tick) {
        self.heard.store(ticks.0, Ordering::Relaxed);
    }

    pub(super) fn set_relaxed_keep_alive(&self, is_relaxed: bool) {
        self.is_relaxed.store(is_relaxed, Ordering::Relaxed);
    }

    pub(super) fn take_permit(&self) -> Option<ConnectionPermit> {
        lock(&self.place).take()
    }

    pub(super) fn snapshot_stats(&self, address: SocketAddr, ticks: Tick) -> PeerLook {
        let stats = self.connection.stats();
        PeerLook {
            key: self.peer.key,
            address,
            outbound: self.peer.outbound,
            round_trip: self.connection.rtt(),
            bytes_in: stats.udp_rx.bytes,
            bytes_out: stats.udp_tx.bytes,
            lost_packets: stats.path.lost_packets,
            connected: ticks.since(self.since),
            silent: ticks.since(Tick(self.heard.load(Ordering::Relaxed))),
        }
    }

    /// Queues a notice. False: the queue is full, or the connection has ended.
    pub(super) fn queue_notice(&self, notice: Vec<u8>) -> bool {
        if notice.is_empty() || notice.len() > NETWORK_NOTICE_BYTES_MAX {
            return false;
        }
        let permit = self.notices_bytes.clone().try_acquire_many_owned(notice.len() as u32);
        permit.is_ok_and(|permit| self.notices.try_send(QueuedNotice(notice, permit)).is_ok())
    }

    /// Sends a request and waits for the answer. Dropping the future cancels the request at the peer.
    pub(super) async fn send_request(
        &self,
        shared: &NetworkState,
        request: &[u8],
        answer_bytes_max: usize,
        on_progress: ProgressCallback<'_>,
    ) -> Result<Vec<u8>, AskError> {
        if request.is_empty() || request.len() > NETWORK_REQUEST_BYTES_MAX {
            return Err(AskError::Request);
        }
        self.wait_for_request_rate_limit(shared).await;
        let left = || AskError::Left(self.describe_close_reason());
        let (send, recv) = self.connection.open_bi().await.map_err(|_| left())?;
        let mut exchange = RequestStream { send, recv, over: false };
        let head =
            RequestHead { answer_bytes_max: answer_bytes_max as u32, bytes: request.len() as u32 };
        // A busy peer answers before it has read the request, and stops the stream. So write errors do not count.
        let _ = exchange.send.write_all(&head.write()).await;
        let _ = exchange.send.write_all(request).await;
        let _ = exchange.send.finish();
        let answer =
            receive_single_frame::<AnswerHead>(&mut exchange.recv, answer_bytes_max, on_progress)
                .await;
        let (head, answer) = answer.map_err(|broken| match broken {
            FrameReadError::Gone => left(),
            FrameReadError::Fault(fault) => {
                self.report_misbehaviour(shared, Misbehaviour::Answer(fault));
                match fault {
                    Fault::Oversize { .. } => AskError::Oversize(answer_bytes_max),
                    fault => AskError::Garbage(fault),
                }
            }
        })?;
        exchange.over = true;
        self.trace_message("response", &answer);
        match head.status {
            Status::Answer => Ok(answer),
            Status::NotUnderstood => Err(AskError::NotUnderstood),
            Status::Busy => Err(AskError::Busy),
            Status::TooLong => Err(AskError::Oversize(answer_bytes_max)),
        }
    }

    /// Logs a received message whole, so that a person can check what a peer discloses.
    fn trace_message(&self, kind: &str, bytes: &[u8]) {
        let peer = self.peer.key;
        tracing::trace!(target: "wire", %peer, kind, bytes = %HEXLOWER.encode(bytes), "received");
    }

    async fn wait_for_request_rate_limit(&self, shared: &NetworkState) {
        loop {
            let ticks = shared.clock.now();
            let wait = {
                let mut asks = lock(&self.asks);
                if asks.take(ticks) {
                    return;
                }
                asks.wait(1, ticks)
            };
            sleep(wait.max(Duration::from_millis(1))).await;
        }
    }

    /// Reports the first misbehaviour of the peer and closes the connection.
    pub(super) fn report_misbehaviour(&self, shared: &NetworkState, what: Misbehaviour) {
        // Errors on a closed connection are a result of closing it.
        if self.connection.close_reason().is_some() || self.accused.swap(true, Ordering::Relaxed) {
            return;
        }
        let why = what.to_string();
        shared.table.queue_event(ConnectionEvent::Misbehaved(self.peer.key, what));
        self.close(CloseCode::Misbehaved, &why);
    }

    fn describe_close_reason(&self) -> String {
        let reason = lock(&self.reason).clone();
        let ended = || self.connection.close_reason().as_ref().map(describe_close_reason);
        reason.or_else(ended).unwrap_or_else(|| "the request was abandoned".to_owned())
    }

    async fn watch_until_closed(self: Arc<PeerConnection>, shared: Arc<NetworkState>) {
        let ended = tokio::select! {
            ended = self.connection.closed() => ended,
            never = self.run_keep_alive_loop(&shared) => match never {},
        };
        if let Some(what) = fault::find_protocol_violation(&ended)
            && !self.accused.swap(true, Ordering::Relaxed)
        {
            shared.table.queue_event(ConnectionEvent::Misbehaved(self.peer.key, what));
        }
        let lasted = shared.clock.now().since(self.since);
        let is_pushed_off =
            fault::is_closed_with_code(&ended, CloseCode::Duplicate) && lasted > NETWORK_CROSSING;
        let why = match is_pushed_off {
            true => CloseReason::PushedOff,
            false => CloseReason::Other(self.describe_close_reason()),
        };
        shared.table.remove_connection(&self, why);
    }

    /// Records when packets arrive, sends keep-alives, and closes the connection if the peer stays silent.
    async fn run_keep_alive_loop(&self, shared: &NetworkState) -> std::convert::Infallible {
        let mut received = 0;
        let mut challenged = 0;
        let mut silence = KeepAliveTimer::default();
        loop {
            let stats = self.connection.stats();

            // The side that sees a new address challenges the other side (RFC 9000 section 9.3).
            let challenges = stats.frame_rx.path_challenge + stats.frame_tx.path_challenge;
            if std::mem::replace(&mut challenged, challenges) != challenges {
                silence.on_migration();
            }

            let datagrams = stats.udp_rx.datagrams;
            let has_heard = std::mem::replace(&mut received, datagrams) != datagrams;
            let is_relaxed = self.is_relaxed.load(Ordering::Relaxed);
            // As in RFC 9000 section 10.1, a slow line gets the time for three retransmissions.
            let timeout = shared.bounds.idle.max(self.connection.rtt() * 9);

            match silence.check_liveness(has_heard, is_relaxed, timeout) {
                Liveness::Alive => self.record_peer_activity(shared.clock.now()),
                // A relayed connection outlives the loss of its relay, and has checks of its own (N11).
                _ if self.peer.is_relayed() => {}
                Liveness::Quiet => {}
                // The peer acknowledges the datagram, and ignores it.
                Liveness::NeedsKeepAlive => drop(self.connection.send_datagram(Bytes::new())),
                Liveness::Lost => {
                    self.close(
                        CloseCode::Enough,
                        &describe_close_reason(&quinn::ConnectionError::TimedOut),
                    );
                }
            }
            sleep(NETWORK_HEARD_EVERY).await;
        }
    }

    async fn send_notices(
        self: Arc<PeerConnection>,
        shared: Arc<NetworkState>,
        mut send: SendStream,
        mut queue: mpsc::Receiver<QueuedNotice>,
    ) {
        loop {
            // The sender is part of this connection, so the queue stays open.
            let QueuedNotice(notice, permit) = tokio::select! {
                queued = queue.recv() => match queued {
                    Some(queued) => queued,
                    None => return,
                },
                _ = self.connection.closed() => return,
            };
            let head = Bytes::copy_from_slice(&NoticeHead(notice.len() as u32).write());
            for part in [head, notice.into()] {
                match self.write_with_timeout(&shared, &mut send, part).await {
                    Some(Ok(())) => {}
                    Some(Err(quinn::WriteError::ConnectionLost(_))) => return,
                    Some(Err(_)) => {
                        return self.report_misbehaviour(&shared, Misbehaviour::Notices);
                    }
                    None => return self.report_misbehaviour(&shared, Misbehaviour::Unread),
                }
            }
            drop(permit);
        }
    }

    /// Writes to a stream. `None`: the peer does not read it.
    async fn write_with_timeout(
        &self,
        shared: &NetworkState,
        send: &mut SendStream,
        part: Bytes,
    ) -> Option<Result<(), quinn::WriteError>> {
        // The peer makes room only after it has read a good part of its window.
        let bytes_max = NETWORK_STREAM_WINDOW_BYTES as usize;
        let writing = pin!(send.write_chunk(part));
        transfer::run_with_min_rate(&self.connection, shared.bounds.unread_time, bytes_max, writing)
            .await
    }

    async fn receive_notices(
        self: Arc<PeerConnection>,
        shared: Arc<NetworkState>,
        mut recv: RecvStream,
    ) {
        let mut intake = Intake::<NoticeHead>::new(NETWORK_NOTICE_BYTES_MAX);
        loop {
            let chunk = match recv.read_chunk(NETWORK_BUFFER_BYTES, true).await {
                Ok(Some(chunk)) => chunk.bytes,
                Err(quinn::ReadError::ConnectionLost(_)) => return,
                Ok(None) | Err(_) => {
                    return self.report_misbehaviour(&shared, Misbehaviour::Notices);
                }
            };
            let mut arrived = &chunk[..];
            while !arrived.is_empty() {
                match intake.take(&mut arrived) {
                    Ok(None) => {}
                    Ok(Some((_, notice))) => {
                        self.trace_message("notice", &notice);
                        let permit = self.taken_bytes.clone();
                        let permit = permit.acquire_many_owned(notice.len() as u32).await;
                        let Ok(permit) = permit else { return };
                        shared.table.queue_notice(&self, notice, permit);
                    }
                    Err(fault) => {
                        return self.report_misbehaviour(&shared, Misbehaviour::Notice(fault));
                    }
                }
            }
        }
    }

    /// Allows a single stream of notices.
    async fn refuse_extra_notice_streams(self: Arc<PeerConnection>, shared: Arc<NetworkState>) {
        if self.connection.accept_uni().await.is_ok() {
            self.report_misbehaviour(&shared, Misbehaviour::Notices);
        }
    }

    async fn accept_requests(self: Arc<PeerConnection>, shared: Arc<NetworkState>) {
        while let Ok((send, recv)) = self.connection.accept_bi().await {
            let overdrawn = lock(&self.requests).take_with_debt(shared.clock.now());
            if overdrawn > NETWORK_REQUESTS_OVERDRAWN_MAX {
                return self.report_misbehaviour(&shared, Misbehaviour::TooManyRequests(overdrawn));
            }
            let exchange = RequestStream { send, recv, over: false };
            let live = self.clone();
            let shared = shared.clone();
            runtime::spawn(async move {
                match overdrawn {
                    0 => live.serve_request(&shared, exchange).await,
                    _ => exchange.send_status(Status::Busy).await,
                }
            });
        }
    }

    /// Reads a request and sends its answer.
    async fn serve_request(
        self: &Arc<PeerConnection>,
        shared: &Arc<NetworkState>,
        mut exchange: RequestStream,
    ) {
        let received = {
            let bytes_max = NETWORK_REQUEST_BYTES_MAX;
            let receiving =
                pin!(receive_single_frame::<RequestHead>(&mut exchange.recv, bytes_max, &|_| {}));
            transfer::run_with_min_rate(
                &self.connection,
                shared.bounds.request_time,
                bytes_max,
                receiving,
            )
            .await
        };
        let (head, request) = match received {
            None => return self.report_misbehaviour(shared, Misbehaviour::Silence),
            Some(Err(FrameReadError::Gone)) => return,
            Some(Err(FrameReadError::Fault(fault))) => {
                return self.report_misbehaviour(shared, Misbehaviour::Request(fault));
            }
            Some(Ok(request)) => request,
        };
        self.trace_message("request", &request);
        if shared.handler.is_bulk_request(&request) {
            // Bulk answers leave last, in the order of their requests. Streams of equal priority would all end together.
            let position = i32::try_from(exchange.send.id().index()).unwrap_or(i32::MAX);
            let _ = exchange.send.set_priority(-1 - position);
        }
        let given_up = exchange.send.stopped();
        let work = self.run_request_handler(shared, head.answer_bytes_max as usize, request);
        let (status, answer) = tokio::select! {
            done = work => done,
            _ = given_up => return,
        };
        match (status, answer) {
            (Status::Answer, Some((answer, reservation))) => {
                if !exchange.send_response(answer, shared, self).await {
                    return self.report_misbehaviour(shared, Misbehaviour::Unread);
                }
                drop(reservation);
                exchange.reset_if_cancelled().await;
            }
            (status, _) => exchange.send_status(status).await,
        }
    }

    /// Has the handler answer a request, once a worker is free. Returns the answer with its reserved memory, which is
    /// held until the answer is sent.
    async fn run_request_handler(
        self: &Arc<PeerConnection>,
        shared: &Arc<NetworkState>,
        answer_bytes_max: usize,
        request: Vec<u8>,
    ) -> (Status, Option<(Vec<u8>, MemoryReservation)>) {
        let answer_bytes_max = answer_bytes_max.min(NETWORK_ANSWER_BYTES_MAX);
        let turn = timeout(
            shared.bounds.turn_time,
            self.acquire_worker_and_memory(shared, answer_bytes_max),
        )
        .await;
        let Ok(Some((turn, mut reservation))) = turn else { return (Status::Busy, None) };
        let serving = shared.clone();
        let peer = self.peer.clone();
        let work = move || {
            let answer = serving
                .answer_relay_request(&peer, &request)
                .or_else(|| serving.handler.asked(&peer, request));
            drop(turn);
            answer
        };
        match spawn_blocking(work).await {
            Ok(Some(answer)) if answer.len() <= answer_bytes_max => {
                if !reservation.resize_to(shared, answer.len()).await {
                    return (Status::Busy, None);
                }
                (Status::Answer, Some((answer, reservation)))
            }
            Ok(Some(_)) => (Status::TooLong, None),
            Ok(None) => {
                let count = self.not_understood.fetch_add(1, Ordering::Relaxed) + 1;
                if count > NETWORK_NOT_UNDERSTOOD_MAX {
                    self.report_misbehaviour(shared, Misbehaviour::NotUnderstood(count));
                }
                (Status::NotUnderstood, None)
            }
            // The handler panicked.
            Err(_) => (Status::Busy, None),
        }
    }

    /// Waits for a worker, and for memory for an answer of typical length. The share of the peer is taken first, so
    /// that a peer with many requests does not block other peers.
    async fn acquire_worker_and_memory(
        &self,
        shared: &NetworkState,
        answer_bytes_max: usize,
    ) -> Option<(WorkerPermit, MemoryReservation)> {
        let bytes = answer_bytes_max.min(NETWORK_ANSWER_BYTES_USUAL);
        let one = |of: &Arc<Semaphore>| of.clone().acquire_owned();
        let many = |of: &Arc<Semaphore>| of.clone().acquire_many_owned(bytes as u32);
        let of_peer = many(&self.answers).await.ok()?;
        let turn_of_peer = one(&self.worked_on).await.ok()?;
        let of_all = shared.reserve_response_memory(&shared.answers, bytes as u32).await?;
        let reservation = MemoryReservation { typical: [of_peer, of_all], long: None };
        Some((WorkerPermit(turn_of_peer, one(&shared.worked_on).await.ok()?), reservation))
    }
}

/// A worker: the share of the peer, and one of all workers.
struct WorkerPermit(
    #[expect(dead_code, reason = "held until it is dropped")] OwnedSemaphorePermit,
    #[expect(dead_code, reason = "held until it is dropped")] OwnedSemaphorePermit,
);

/// Reserved memory for an answer.
struct MemoryReservation {
    /// Bytes out of the share of the peer, and out of all.
    typical: [OwnedSemaphorePermit; 2],
    /// A slot for a long answer.
    long: Option<OwnedSemaphorePermit>,
}

impl MemoryReservation {
    /// Adjusts the reservation to an answer of this length. False: there is no memory for it.
    async fn resize_to(&mut self, shared: &NetworkState, bytes: usize) -> bool {
        for permit in &mut self.typical {
            drop(permit.split(permit.num_permits().saturating_sub(bytes)));
        }
        if bytes > NETWORK_ANSWER_BYTES_USUAL {
            let long = timeout(
                shared.bounds.turn_time,
                shared.reserve_response_memory(&shared.long_answers, 1),
            );
            self.long = long.await.ok().flatten();
        }
        bytes <= NETWORK_ANSWER_BYTES_USUAL || self.long.is_some()
    }
}

/// A stream with a request and its answer. Dropping it before the end cancels the request.
struct RequestStream {
    send: SendStream,
    recv: RecvStream,
    over: bool,
}

impl RequestStream {
    /// Sends an answer. False: the peer does not read it.
    async fn send_response(
        &mut self,
        answer: Vec<u8>,
        shared: &NetworkState,
        live: &PeerConnection,
    ) -> bool {
        let _sent = live.reading.begin_response(answer.len(), shared.clock.now());
        let head = AnswerHead { status: Status::Answer, bytes: answer.len() as u32 };
        let mut rest = Bytes::from(answer);
        let mut part = Bytes::copy_from_slice(&head.write());
        while !part.is_empty() {
            match live.write_with_timeout(shared, &mut self.send, part).await {
                Some(Ok(())) => live.reading.record_read(shared.clock.now()),
                Some(Err(_)) => return true,
                None => return false,
            }
            part = rest.split_to(rest.len().min(NETWORK_BUFFER_BYTES));
        }
        self.finish_stream();
        true
    }

    /// Waits until the answer has arrived. QUIC would go on sending a finished stream that the peer has stopped, which keeps a
    /// slow line busy for minutes.
    async fn reset_if_cancelled(mut self) {
        if self.over && matches!(self.send.stopped().await, Ok(Some(_))) {
            self.over = false;
        }
    }

    /// Sends a status in place of an answer, and reads no more of the request.
    async fn send_status(mut self, status: Status) {
        let head = AnswerHead { status, bytes: 0 };
        if self.send.write_all(&head.write()).await.is_ok() {
            self.finish_stream();
        }
    }

    fn finish_stream(&mut self) {
        self.over = self.send.finish().is_ok();
    }
}

impl Drop for RequestStream {
    fn drop(&mut self) {
        // This fails on streams that have ended, which need no reset.
        let _ = self.recv.stop(if self.over { VarInt::from_u32(0) } else { CANCELLED_STREAM_CODE });
        if !self.over {
            let _ = self.send.reset(CANCELLED_STREAM_CODE);
        }
    }
}

/// Packets whose data is read in one call (choice: as many as the system joins into one).
const CHUNKS_PER_READ: usize = 64;

/// Receives the only frame of a stream, and the end of the stream.
async fn receive_single_frame<H: Head>(
    recv: &mut RecvStream,
    body_bytes_max: usize,
    on_progress: ProgressCallback<'_>,
) -> Result<(H, Vec<u8>), FrameReadError> {
    let mut intake = Intake::new(body_bytes_max);
    let mut frame = None;
    let mut chunks = [const { Bytes::new() }; CHUNKS_PER_READ];
    while let Some(count) = recv.read_chunks(&mut chunks).await.map_err(|_| FrameReadError::Gone)? {
        for chunk in chunks.iter_mut().take(count).map(std::mem::take) {
            let mut arrived = &chunk[..];
            if frame.is_none() {
                frame = intake.take(&mut arrived).map_err(FrameReadError::Fault)?;
            }
            if frame.is_some() && !arrived.is_empty() {
                return Err(FrameReadError::Fault(Fault::Trailing));
            }
        }
        if let Some(progress) = intake.progress() {
            on_progress(progress);
        }
    }
    frame.ok_or(FrameReadError::Fault(Fault::Short))
}
