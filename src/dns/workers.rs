//! UDP worker threads: one per processor, each with its own socket on every address.
//!
//! The kernel spreads clients over the sockets of an address (SO_REUSEPORT). A worker receives a batch with
//! one system call, answers it in place, and sends all answers with one call. Queries that must wait become
//! tasks of the same thread, in limited number: no other thread has to be woken for a forwarded query. Overload
//! therefore does not increase the memory of this process: excess queries stay in the kernel's buffers, or are
//! dropped there.
//!
//! While a worker has no tasks, it waits for its sockets itself. After a pause the processor's caches are cold, and
//! the way through the runtime would then be a fifth of a query's cost.
//!
//! On other systems an address has one socket and so one worker, and a batch takes a system call for each datagram.

use std::{
    future::poll_fn,
    io, mem,
    net::UdpSocket,
    panic::{AssertUnwindSafe, catch_unwind},
    sync::{Arc, Mutex},
    task::{Context, Poll},
    thread::{self, JoinHandle},
    time::Duration,
};

use djdns_base::util::mutex::lock;
use djdns_os::{
    limits::DNS_UDP_BATCH,
    read_watch::ReadWatch,
    scheduling, waker,
    waker::{Waiter, Waker},
};
use futures_util::FutureExt;
use tokio::{
    runtime::{self, Handle, RuntimeMetrics},
    sync::{Semaphore, mpsc, watch},
    task::yield_now,
    time::sleep,
};

use super::{
    Service,
    batch::{Batch, ReturnPath},
    batch_context::{BatchContext, NameBuffers},
    query_name::QueryName,
    response_cache::ResponseCache,
    service::PendingResponseFuture,
    shutdown::ShutdownSignal,
};
use crate::limits::DNS_WORKERS_MAX;

/// Number of workers: one for each processor that this process may use.
pub(super) fn worker_count() -> usize {
    thread::available_parallelism().map_or(1, usize::from).min(DNS_WORKERS_MAX)
}

/// A worker's context for queries that must wait.
#[derive(Clone)]
pub(super) struct WorkerContext {
    pub(super) service: Service,
    /// Permits for queries that are forwarded.
    pub(super) waiting: Arc<Semaphore>,
    pub(super) shutdown: ShutdownSignal,
}

/// The worker threads. Dropping this stops them.
pub(super) struct UdpWorkers {
    /// The workers stop immediately when this is dropped.
    end: Option<watch::Sender<()>>,
    /// Dropping this hands the workers that wait for their sockets back to their runtimes.
    waker: Option<Waker>,
    /// Closed when all workers have sent their last answer.
    ended: mpsc::Receiver<()>,
    threads: Vec<JoinHandle<()>>,
}

impl UdpWorkers {
    /// Starts one thread for each list of sockets.
    ///
    /// # Errors
    /// When the system cannot start a thread or open a file.
    pub(super) fn start(
        sockets: Vec<Vec<UdpSocket>>,
        context: &WorkerContext,
    ) -> io::Result<UdpWorkers> {
        let (end, ending) = watch::channel(());
        let (alive, ended) = mpsc::channel(1);
        let (waker, waiter) = waker::pair()?;
        let waiter = Arc::new(waiter);
        let mut workers =
            UdpWorkers { end: Some(end), waker: Some(waker), ended, threads: Vec::new() };

        for (n, sockets) in sockets.into_iter().enumerate() {
            let runtime = runtime::Builder::new_current_thread()
                .enable_all()
                .event_interval(EVENT_INTERVAL)
                .build()?;
            let sockets = sockets.into_iter().map(WorkerSocket::new).collect::<io::Result<_>>()?;
            let waiter = waiter.clone();
            let context = context.clone();
            let alive = alive.clone();
            let mut ending = ending.clone();
            let thread = thread::Builder::new().name(format!("dns-udp-{n}"));
            workers.threads.push(thread.spawn(move || {
                scheduling::claim_processor(n);
                let worker = UdpWorker { context };
                runtime.block_on(async {
                    tokio::select! {
                        () = worker.serve_until_shutdown(sockets, waiter) => {}
                        _ = ending.changed() => {}
                    }
                });
                drop(alive);
            })?);
        }
        Ok(workers)
    }

    /// Returns when all answers are sent. The shutdown must have begun.
    pub(super) async fn wait_until_finished(&mut self) {
        self.waker = None;
        // Nothing is ever sent.
        let _ = self.ended.recv().await;
    }
}

impl Drop for UdpWorkers {
    fn drop(&mut self) {
        self.end = None;
        self.waker = None;
        for thread in self.threads.drain(..) {
            let _ = thread.join();
        }
    }
}

/// Tasks after which a worker looks for new datagrams and answers (choice: a few microseconds).
const EVENT_INTERVAL: u32 = 8;

/// A socket of a worker.
struct WorkerSocket {
    outbox: Arc<DeferredResponseQueue>,
    /// Stopped while the socket is too busy for it or the worker has no tasks: for a socket in an epoll, the kernel
    /// takes a lock and calls the epoll after each answer that it has sent, which is a twentieth of the time per answer.
    watch: ReadWatch,
    /// False on `0.0.0.0` and `[::]`, where each answer needs the address that was queried.
    has_one_address: bool,
}

impl WorkerSocket {
    fn new(socket: UdpSocket) -> io::Result<WorkerSocket> {
        let socket = Arc::new(socket);
        Ok(WorkerSocket {
            watch: ReadWatch::new(&socket)?,
            has_one_address: !socket.local_addr()?.ip().to_canonical().is_unspecified(),
            outbox: Arc::new(DeferredResponseQueue::new(socket)),
        })
    }

    /// Hands a busy socket back to the runtime.
    async fn return_to_runtime(&mut self) {
        while let Err(error) = self.watch.start() {
            tracing::warn!(%error, "cannot wait for UDP queries; trying again");
            sleep(100 * RETRY_PAUSE).await;
        }
    }
}

struct UdpWorker {
    context: WorkerContext,
}

/// The memory that a worker uses for every batch.
struct BatchBuffers {
    batch: Batch,
    paths: Box<NameBuffers>,
    replies: ResponseCache,
    /// Whether the last batch may have started a task.
    may_have_task: bool,
}

/// Each query that waits holds a clone.
type PendingQueryGuard = mpsc::Sender<()>;

impl UdpWorker {
    /// Answers queries until the server shuts down, and then finishes the pending queries.
    async fn serve_until_shutdown(self, mut sources: Vec<WorkerSocket>, waiter: Arc<Waiter>) {
        let (alive, mut answered) = mpsc::channel(1);
        let paths = Box::new([QueryName::ROOT; _]);
        let mut buffers = BatchBuffers {
            batch: Batch::new(),
            paths,
            replies: ResponseCache::new(),
            may_have_task: false,
        };
        let mut shutdown = self.context.shutdown.clone();
        let mut stop = std::pin::pin!(shutdown.wait_for_start());
        let runtime = Handle::current().metrics();
        let mut waiter = Some(waiter);
        let mut next = 0;
        loop {
            if runtime.num_alive_tasks() == 0 {
                waiter.take_if(|waiter| {
                    sources.iter_mut().for_each(|source| source.watch.stop());
                    !self.serve_blocking_until_task(
                        &sources,
                        waiter,
                        &runtime,
                        &mut buffers,
                        &alive,
                    )
                });
            }

            let at = tokio::select! {
                biased;
                at = poll_fn(|context| poll_readable_socket(&sources, next, context)) => at,
                () = &mut stop => break,
            };
            // The other sockets come first in the next turn.
            next = at + 1;
            let is_busy = self.serve_socket_batches(&mut sources[at], &mut buffers, &alive);
            if !is_busy {
                sources[at].return_to_runtime().await;
            } else if stop.as_mut().now_or_never().is_some() {
                break;
            }

            // Between two turns the runtime looks at the other sockets, and answers queries that wait.
            if is_busy || alive.strong_count() > 1 {
                yield_now().await;
            }
        }

        drop((sources, alive));
        // Nothing is ever sent: the channel closes with the last answer.
        let _ = answered.recv().await;
    }

    /// Blocks the runtime and answers queries, until a query starts a task. Returns false if the waiter was stopped instead.
    #[inline(never)]
    fn serve_blocking_until_task(
        &self,
        sources: &[WorkerSocket],
        waiter: &Waiter,
        runtime: &RuntimeMetrics,
        buffers: &mut BatchBuffers,
        alive: &PendingQueryGuard,
    ) -> bool {
        let mut set = waiter.with(&mut sources.iter().map(|source| &*source.outbox.socket));
        let mut batch_size = BUFFERS_PER_DATAGRAM;
        let mut singles_in_row = 0;
        while set.wait() {
            for (n, source) in sources.iter().enumerate() {
                if !set.is_ready(n) {
                    continue;
                }
                for _ in 0..BATCHES_PER_SOCKET_MAX {
                    // Queries that come one by one are cheaper to receive so. Some batches in between notice when that changes.
                    let expects_one =
                        source.has_one_address && singles_in_row >= SINGLES_BEFORE_SWITCH;
                    let size = if expects_one { 1 } else { batch_size };
                    let Ok(received) =
                        self.receive_and_answer_batch(&source.outbox, size, buffers, alive)
                    else {
                        break;
                    };
                    if buffers.may_have_task && runtime.num_alive_tasks() > 0 {
                        return true;
                    }

                    singles_in_row =
                        if received == 1 { (singles_in_row + 1) % SINGLES_CYCLE } else { 0 };
                    let is_drained = received < batch_size;
                    batch_size = (received * BUFFERS_PER_DATAGRAM)
                        .clamp(BUFFERS_PER_DATAGRAM, DNS_UDP_BATCH);
                    if is_drained {
                        break;
                    }
                }
            }
        }
        false
    }

    /// Answers a limited number of batches from one socket. Returns whether it may have more.
    fn serve_socket_batches(
        &self,
        source: &mut WorkerSocket,
        buffers: &mut BatchBuffers,
        alive: &PendingQueryGuard,
    ) -> bool {
        let outbox = source.outbox.clone();
        let mut answer_batch =
            || self.receive_and_answer_batch(&outbox, DNS_UDP_BATCH, buffers, alive);
        let have_tasks = || alive.strong_count() > 1;

        if source.watch.is_started() {
            // The runtime waits for new datagrams after `WouldBlock`, the only error here.
            let many = source.watch.try_read(|| {
                let mut total = 0;
                loop {
                    let received = answer_batch()?;
                    total += received;
                    if received == 0 || total >= BUSY_SOCKET_DATAGRAMS {
                        return Ok(());
                    }
                    // Several datagrams at once are likely followed by more.
                    if received == 1 || have_tasks() {
                        return Err(io::ErrorKind::WouldBlock.into());
                    }
                }
            });
            if many.is_err() {
                return false;
            }
            source.watch.stop();
        }

        for round in 1..=BATCHES_PER_SOCKET_MAX {
            match answer_batch() {
                Err(_) => return false,
                Ok(received)
                    if have_tasks()
                        && (received < DNS_UDP_BATCH || round >= BATCHES_BEFORE_YIELD_MAX) =>
                {
                    break;
                }
                Ok(_) => {}
            }
        }
        true
    }

    /// Receives at most `batch_size` datagrams, answers them, and returns their number.
    fn receive_and_answer_batch(
        &self,
        outbox: &Arc<DeferredResponseQueue>,
        batch_size: usize,
        buffers: &mut BatchBuffers,
        alive: &PendingQueryGuard,
    ) -> io::Result<usize> {
        let received = receive_batch(&outbox.socket, &mut buffers.batch, batch_size)?;
        // A panic in one query must not stop the worker.
        if catch_unwind(AssertUnwindSafe(|| self.answer_received_batch(outbox, buffers, alive)))
            .is_err()
        {
            tracing::error!("a UDP query was not answered because of a bug in djdns");
            buffers.may_have_task = true;
        }
        Ok(received)
    }

    fn answer_received_batch(
        &self,
        outbox: &Arc<DeferredResponseQueue>,
        BatchBuffers { batch, paths, replies, may_have_task }: &mut BatchBuffers,
        alive: &PendingQueryGuard,
    ) {
        let WorkerContext { service, waiting, shutdown } = &self.context;
        let mut batch_context = BatchContext::new(service, replies, waiting, shutdown);
        batch_context.answer_all(batch, paths, &mut |answering, path| {
            send_when_ready(answering, path, outbox.clone(), alive.clone());
        });
        *may_have_task = batch_context.finish_and_count();

        let lost = batch.send(&outbox.socket);
        if lost > 0 {
            tracing::debug!(lost, "could not send some responses");
        }
    }
}

/// Sends the response to a query when it is ready.
fn send_when_ready(
    answering: PendingResponseFuture,
    path: ReturnPath,
    outbox: Arc<DeferredResponseQueue>,
    alive: PendingQueryGuard,
) {
    tokio::spawn(async move {
        let (answer, _) = answering.await.into_response();
        outbox.queue_response(path, answer).await;
        drop(alive);
    });
}

/// A socket, with the responses to queries that have waited. Responses that are ready together leave with one system call.
struct DeferredResponseQueue {
    socket: Arc<UdpSocket>,
    ready: Mutex<Vec<(ReturnPath, Vec<u8>)>>,
}

impl DeferredResponseQueue {
    fn new(socket: Arc<UdpSocket>) -> DeferredResponseQueue {
        DeferredResponseQueue { socket, ready: Mutex::default() }
    }

    /// Adds a response. The task with the first one lets the other ready tasks run, and then sends all.
    async fn queue_response(&self, path: ReturnPath, answer: Vec<u8>) {
        {
            let mut ready = lock(&self.ready);
            ready.push((path, answer));
            if ready.len() > 1 {
                return;
            }
        }
        yield_now().await;

        let mut answers = mem::take(&mut *lock(&self.ready));
        let mut sent = 0;
        while sent < answers.len() {
            match ReturnPath::send_some(&self.socket, &mut answers[sent..]) {
                Ok(count) => sent += count.max(1),
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => sleep(RETRY_PAUSE).await,
                // Its client cannot be reached.
                Err(_) => sent += 1,
            }
        }
    }
}

/// The first socket from `next` on that has datagrams.
fn poll_readable_socket(
    sources: &[WorkerSocket],
    next: usize,
    context: &mut Context<'_>,
) -> Poll<usize> {
    let count = sources.len();
    let mut places = (next..next + count).map(|n| n % count);
    let ready = places.find(|n| sources[*n].watch.poll_ready(context).is_ready());
    ready.map_or(Poll::Pending, Poll::Ready)
}

/// Receives the waiting datagrams. After several errors their number is 0. A size of 1 is only for a socket with one address.
///
/// # Errors
/// `WouldBlock`, when there is none.
fn receive_batch(socket: &UdpSocket, batch: &mut Batch, batch_size: usize) -> io::Result<usize> {
    for _ in 0..BATCHES_BEFORE_YIELD_MAX {
        let received = if batch_size == 1 {
            batch.receive_one(socket)
        } else {
            batch.receive(socket, batch_size)
        };
        match received {
            Err(error) if error.kind() != io::ErrorKind::WouldBlock => {
                // An ICMP error of an earlier answer. The next call returns the datagrams.
                tracing::debug!(%error, "could not receive a datagram");
            }
            received => return received,
        }
    }
    Ok(0)
}

/// Number of datagrams in a row that makes a socket count as busy (choice: a runtime takes a socket back in the
/// time of some ten calls of an epoll).
const BUSY_SOCKET_DATAGRAMS: usize = 16;

/// Buffers that are prepared for a batch, per datagram of the last batch (choice: a burst gets full batches after two calls,
/// and a single query touches little memory).
const BUFFERS_PER_DATAGRAM: usize = 4;

/// Batches of one datagram in a row after which datagrams are received one by one (choice: a single one may be the rest of a burst).
const SINGLES_BEFORE_SWITCH: usize = 2;
/// Single datagrams after which batches are tried again (choice: a burst is noticed within a tenth of a millisecond).
const SINGLES_CYCLE: usize = 16;

/// The pause before a retry when the system is short of buffers or descriptors.
const RETRY_PAUSE: Duration = Duration::from_millis(1);

/// Maximum of batches from one socket before the next socket's turn (choice: about what its buffer holds).
const BATCHES_PER_SOCKET_MAX: usize = 32;

/// Maximum of batches while forwarded queries wait (choice: a millisecond or two).
const BATCHES_BEFORE_YIELD_MAX: usize = 8;
