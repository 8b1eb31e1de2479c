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
    batch_context::{BatchContext, Paths},
    query_name::QueryName,
    response_cache::ResponseCache,
    service::Answering,
    shutdown::Shutdown,
};
use crate::{
    limits::{DNS_UDP_BATCH, DNS_WORKERS_MAX},
    os::{
        read_watch::ReadWatch,
        scheduling,
        waker::{self, Waiter, Waker},
    },
    util::mutex::lock,
};

/// Number of workers: one for each processor that this process may use.
pub(super) fn count() -> usize {
    thread::available_parallelism().map_or(1, usize::from).min(DNS_WORKERS_MAX)
}

/// A worker's context for queries that must wait.
#[derive(Clone)]
pub(super) struct WorkerContext {
    pub(super) service: Service,
    /// Permits for queries that are forwarded.
    pub(super) waiting: Arc<Semaphore>,
    pub(super) shutdown: Shutdown,
}

/// The worker threads. Dropping this stops them.
pub(super) struct Workers {
    /// The workers stop immediately when this is dropped.
    end: Option<watch::Sender<()>>,
    /// Dropping this hands the workers that wait for their sockets back to their runtimes.
    waker: Option<Waker>,
    /// Closed when all workers have sent their last answer.
    ended: mpsc::Receiver<()>,
    threads: Vec<JoinHandle<()>>,
}

impl Workers {
    /// Starts one thread for each list of sockets.
    ///
    /// # Errors
    /// When the system cannot start a thread or open a file.
    pub(super) fn start(
        sockets: Vec<Vec<UdpSocket>>,
        context: &WorkerContext,
    ) -> io::Result<Workers> {
        let (end, ending) = watch::channel(());
        let (alive, ended) = mpsc::channel(1);
        let (waker, waiter) = waker::pair()?;
        let waiter = Arc::new(waiter);
        let mut workers =
            Workers { end: Some(end), waker: Some(waker), ended, threads: Vec::new() };

        for (n, sockets) in sockets.into_iter().enumerate() {
            let runtime = runtime::Builder::new_current_thread()
                .enable_all()
                .event_interval(EVENT_INTERVAL)
                .build()?;
            let sockets = sockets.into_iter().map(Source::new).collect::<io::Result<_>>()?;
            let waiter = waiter.clone();
            let context = context.clone();
            let alive = alive.clone();
            let mut ending = ending.clone();
            let thread = thread::Builder::new().name(format!("dns-udp-{n}"));
            workers.threads.push(thread.spawn(move || {
                scheduling::claim_processor(n);
                let worker = Worker { context };
                runtime.block_on(async {
                    tokio::select! {
                        () = worker.answer(sockets, waiter) => {}
                        _ = ending.changed() => {}
                    }
                });
                drop(alive);
            })?);
        }
        Ok(workers)
    }

    /// Returns when all answers are sent. The shutdown must have begun.
    pub(super) async fn ended(&mut self) {
        self.waker = None;
        // Nothing is ever sent.
        let _ = self.ended.recv().await;
    }
}

impl Drop for Workers {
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
struct Source {
    outbox: Arc<Outbox>,
    /// Stopped while the socket is too busy for it or the worker has no tasks: for a socket in an epoll, the kernel
    /// takes a lock and calls the epoll after each answer that it has sent, which is a twentieth of the time per answer.
    watch: ReadWatch,
}

impl Source {
    fn new(socket: UdpSocket) -> io::Result<Source> {
        let socket = Arc::new(socket);
        Ok(Source { watch: ReadWatch::new(&socket)?, outbox: Arc::new(Outbox::new(socket)) })
    }

    /// Hands a busy socket back to the runtime.
    async fn wait_again(&mut self) {
        while let Err(error) = self.watch.start() {
            tracing::warn!(%error, "cannot wait for UDP queries; trying again");
            sleep(100 * RETRY_PAUSE).await;
        }
    }
}

struct Worker {
    context: WorkerContext,
}

/// The memory that a worker uses for every batch.
struct Buffers {
    batch: Batch,
    paths: Box<Paths>,
    replies: ResponseCache,
    /// Whether the last batch may have started a task.
    may_have_task: bool,
}

/// Each query that waits holds a clone.
type Alive = mpsc::Sender<()>;

impl Worker {
    /// Answers queries until the server shuts down, and then finishes the pending queries.
    async fn answer(self, mut sources: Vec<Source>, waiter: Arc<Waiter>) {
        let (alive, mut answered) = mpsc::channel(1);
        let paths = Box::new([QueryName::ROOT; _]);
        let mut buffers = Buffers {
            batch: Batch::new(),
            paths,
            replies: ResponseCache::new(),
            may_have_task: false,
        };
        let mut shutdown = self.context.shutdown.clone();
        let mut stop = std::pin::pin!(shutdown.begun());
        let runtime = Handle::current().metrics();
        let mut waiter = Some(waiter);
        let mut next = 0;
        loop {
            if runtime.num_alive_tasks() == 0 {
                waiter.take_if(|waiter| {
                    sources.iter_mut().for_each(|source| source.watch.stop());
                    !self.answer_until_task(&sources, waiter, &runtime, &mut buffers, &alive)
                });
            }

            let at = tokio::select! {
                biased;
                at = poll_fn(|context| poll_ready(&sources, next, context)) => at,
                () = &mut stop => break,
            };
            // The other sockets come first in the next turn.
            next = at + 1;
            let is_busy = self.turn(&mut sources[at], &mut buffers, &alive);
            if !is_busy {
                sources[at].wait_again().await;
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
    fn answer_until_task(
        &self,
        sources: &[Source],
        waiter: &Waiter,
        runtime: &RuntimeMetrics,
        buffers: &mut Buffers,
        alive: &Alive,
    ) -> bool {
        let mut set = waiter.with(&mut sources.iter().map(|source| &*source.outbox.socket));
        let mut batch_size = FEW;
        while set.wait() {
            for (n, source) in sources.iter().enumerate() {
                if !set.is_ready(n) {
                    continue;
                }
                for _ in 0..TURN {
                    let Ok(received) =
                        self.answer_batch(&source.outbox, batch_size, buffers, alive)
                    else {
                        break;
                    };
                    if buffers.may_have_task && runtime.num_alive_tasks() > 0 {
                        return true;
                    }

                    let is_drained = received < batch_size;
                    batch_size = (received * FEW).clamp(FEW, DNS_UDP_BATCH);
                    if is_drained {
                        break;
                    }
                }
            }
        }
        false
    }

    /// Answers a limited number of batches from one socket. Returns whether it may have more.
    fn turn(&self, source: &mut Source, buffers: &mut Buffers, alive: &Alive) -> bool {
        let outbox = source.outbox.clone();
        let mut answer_batch = || self.answer_batch(&outbox, DNS_UDP_BATCH, buffers, alive);
        let have_tasks = || alive.strong_count() > 1;

        if source.watch.is_started() {
            // The runtime waits for new datagrams after `WouldBlock`, the only error here.
            let many = source.watch.try_read(|| {
                let mut total = 0;
                loop {
                    let received = answer_batch()?;
                    total += received;
                    if received == 0 || total >= MANY {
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

        for round in 1..=TURN {
            match answer_batch() {
                Err(_) => return false,
                Ok(received) if have_tasks() && (received < DNS_UDP_BATCH || round >= ROUNDS) => {
                    break;
                }
                Ok(_) => {}
            }
        }
        true
    }

    /// Receives at most `batch_size` datagrams, answers them, and returns their number.
    fn answer_batch(
        &self,
        outbox: &Arc<Outbox>,
        batch_size: usize,
        buffers: &mut Buffers,
        alive: &Alive,
    ) -> io::Result<usize> {
        let received = receive(&outbox.socket, &mut buffers.batch, batch_size)?;
        // A panic in one query must not stop the worker.
        if catch_unwind(AssertUnwindSafe(|| self.answer_all(outbox, buffers, alive))).is_err() {
            tracing::error!("a UDP query was not answered because of a bug in djdns");
            buffers.may_have_task = true;
        }
        Ok(received)
    }

    fn answer_all(
        &self,
        outbox: &Arc<Outbox>,
        Buffers { batch, paths, replies, may_have_task }: &mut Buffers,
        alive: &Alive,
    ) {
        let WorkerContext { service, waiting, shutdown } = &self.context;
        let mut batch_context = BatchContext::new(service, replies, waiting, shutdown);
        batch_context.answer_all(batch, paths, &mut |answering, path| {
            answer_later(answering, path, outbox.clone(), alive.clone());
        });
        *may_have_task = batch_context.finish();

        let lost = batch.send_on(&outbox.socket);
        if lost > 0 {
            tracing::debug!(lost, "could not send some responses");
        }
    }
}

/// Sends the response to a query when it is ready.
fn answer_later(answering: Answering, path: ReturnPath, outbox: Arc<Outbox>, alive: Alive) {
    tokio::spawn(async move {
        let (answer, _) = answering.await.into_response();
        outbox.send(path, answer).await;
        drop(alive);
    });
}

/// A socket, with the responses to queries that have waited. Responses that are ready together leave with one system call.
struct Outbox {
    socket: Arc<UdpSocket>,
    ready: Mutex<Vec<(ReturnPath, Vec<u8>)>>,
}

impl Outbox {
    fn new(socket: Arc<UdpSocket>) -> Outbox {
        Outbox { socket, ready: Mutex::default() }
    }

    /// Adds a response. The task with the first one lets the other ready tasks run, and then sends all.
    async fn send(&self, path: ReturnPath, answer: Vec<u8>) {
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
fn poll_ready(sources: &[Source], next: usize, context: &mut Context<'_>) -> Poll<usize> {
    let count = sources.len();
    let mut places = (next..next + count).map(|n| n % count);
    let ready = places.find(|n| sources[*n].watch.poll_ready(context).is_ready());
    ready.map_or(Poll::Pending, Poll::Ready)
}

/// Receives the waiting datagrams. After several errors their number is 0.
///
/// # Errors
/// `WouldBlock`, when there is none.
fn receive(socket: &UdpSocket, batch: &mut Batch, batch_size: usize) -> io::Result<usize> {
    for _ in 0..ROUNDS {
        match batch.receive_on(socket, batch_size) {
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
const MANY: usize = 16;

/// Buffers that are prepared for a batch, per datagram of the last batch (choice: a burst gets full batches after two calls,
/// and a single query touches little memory).
const FEW: usize = 4;

/// The pause before a retry when the system is short of buffers or descriptors.
const RETRY_PAUSE: Duration = Duration::from_millis(1);

/// Maximum of batches from one socket before the next socket's turn (choice: about what its buffer holds).
const TURN: usize = 32;

/// Maximum of batches while forwarded queries wait (choice: a millisecond or two).
const ROUNDS: usize = 8;
