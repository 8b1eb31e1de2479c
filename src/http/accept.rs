//! The accept loop of the HTTP servers, and the limit on their connections.
//!
//! At the limit, the idle connection that was used least recently is closed. If no connection is idle, new clients wait.

use std::{
    collections::BTreeMap,
    io,
    net::SocketAddr,
    sync::{
        Arc, Mutex,
        atomic::{AtomicU8, AtomicU64, Ordering::Relaxed},
    },
};

use djdns_base::util::mutex::lock;
use djdns_os::{runtime, runtime::Spawner};
use futures_util::future::BoxFuture;
use tokio::{
    net::{TcpListener, TcpStream},
    sync::{Notify, OwnedSemaphorePermit, Semaphore},
    time::{sleep, timeout},
};

use super::{Admits, RunningServer};
use crate::limits::HTTP_RETRY;

/// An accepted connection.
pub struct AcceptedConnection {
    pub stream: TcpStream,
    pub peer: SocketAddr,
    pub local: SocketAddr,
    pub slot: HttpConnectionSlot,
}

/// A server that accepts clients.
pub struct HttpAcceptor {
    /// Its name in the log.
    pub name: &'static str,
    pub admits: Admits,
    pub connections: Arc<ConnectionTracker>,
    /// Answers the requests of one connection.
    pub converse: Box<dyn Fn(AcceptedConnection) -> BoxFuture<'static, ()> + Send + Sync>,
}

impl HttpAcceptor {
    /// Accepts clients until the result is dropped.
    ///
    /// # Errors
    /// If the socket cannot be registered with the runtime.
    pub fn start(
        self,
        runtime: &Spawner,
        listener: std::net::TcpListener,
    ) -> io::Result<RunningServer> {
        let address = listener.local_addr()?;
        let _within = runtime.enter();
        let accepting = runtime.spawn(self.run_accept_loop(TcpListener::from_std(listener)?));
        Ok(RunningServer { address, accepting: accepting.abort_handle(), runtime: None })
    }

    async fn run_accept_loop(self, listener: TcpListener) {
        let HttpAcceptor { name, admits, connections, converse } = self;
        loop {
            match listener.accept().await {
                Ok((stream, peer)) if admits(peer.ip().to_canonical()) => {
                    let Ok(local) = stream.local_addr() else { continue };
                    let slot = connections.acquire_slot().await;
                    let activity = slot.activity.clone();
                    let conversation = converse(AcceptedConnection { stream, peer, local, slot });
                    runtime::spawn(activity.run_until_evicted(conversation));
                }
                Ok((_, peer)) => tracing::debug!(%peer, "a client of {name} was rejected"),
                Err(error) => {
                    // For example, no file descriptor is free. No event announces the next free one.
                    tracing::warn!(%error, "accepting a client of {name} failed");
                    sleep(HTTP_RETRY).await;
                }
            }
        }
    }
}

/// The open connections of a server.
pub struct ConnectionTracker {
    permits: Arc<Semaphore>,
    /// Counts new connections and their uses, which puts them in order.
    clock: AtomicU64,
    open: Mutex<BTreeMap<u64, Arc<ConnectionActivity>>>,
}

impl ConnectionTracker {
    pub fn new(max: usize) -> Arc<ConnectionTracker> {
        let permits = Arc::new(Semaphore::new(max));
        Arc::new(ConnectionTracker { permits, clock: AtomicU64::new(0), open: Mutex::default() })
    }

    /// Waits until there is capacity for another connection.
    pub async fn acquire_slot(self: &Arc<Self>) -> HttpConnectionSlot {
        let permit = loop {
            if self.permits.available_permits() == 0 {
                self.evict_one();
            }
            // A busy connection may become idle without releasing its permit.
            if let Ok(Ok(permit)) = timeout(HTTP_RETRY, self.permits.clone().acquire_owned()).await
            {
                break permit;
            }
        };
        let number = self.clock.fetch_add(1, Relaxed);
        let activity = Arc::new(ConnectionActivity {
            last_used: number.into(),
            ..ConnectionActivity::default()
        });
        lock(&self.open).insert(number, activity.clone());
        HttpConnectionSlot { activity, number, all: self.clone(), _permit: permit }
    }

    fn evict_one(&self) {
        let open = lock(&self.open);
        let idle = open.values().filter(|activity| activity.is_idle());
        if let Some(oldest) = idle.min_by_key(|activity| activity.last_used.load(Relaxed)) {
            oldest.evict.notify_one();
        }
    }
}

/// Counts a connection towards the limit, until this is dropped.
pub struct HttpConnectionSlot {
    pub activity: Arc<ConnectionActivity>,
    number: u64,
    all: Arc<ConnectionTracker>,
    _permit: OwnedSemaphorePermit,
}

impl HttpConnectionSlot {
    /// Makes this connection the last to be closed at the limit.
    pub fn mark_used(&self) {
        self.activity.last_used.store(self.all.clock.fetch_add(1, Relaxed), Relaxed);
    }
}

impl Drop for HttpConnectionSlot {
    fn drop(&mut self) {
        lock(&self.all.open).remove(&self.number);
    }
}

/// The connection may be closed at the limit.
const STATE_IDLE: u8 = 0;
/// A request is being answered, or the connection was upgraded.
const STATE_BUSY: u8 = 1;
/// The end of the response is in the write buffer.
const STATE_FLUSHING: u8 = 2;

/// The activity of one connection.
#[derive(Default)]
pub struct ConnectionActivity {
    state: AtomicU8,
    last_used: AtomicU64,
    evict: Notify,
}

impl ConnectionActivity {
    /// Protects the connection from being closed at the limit.
    pub fn begin_request(&self) {
        self.state.store(STATE_BUSY, Relaxed);
    }

    /// Notes that the whole response is in the write buffer.
    pub fn end_response(&self) {
        self.state.store(STATE_FLUSHING, Relaxed);
    }

    /// Notes that the write buffer is empty. After the end of a response the connection is then idle.
    pub fn on_flushed(&self) {
        let _ = self.state.compare_exchange(STATE_FLUSHING, STATE_IDLE, Relaxed, Relaxed);
    }

    pub fn is_idle(&self) -> bool {
        self.state.load(Relaxed) == STATE_IDLE
    }

    /// Runs the connection until it ends, or has to make way for a new client.
    pub async fn run_until_evicted(self: Arc<Self>, mut conversation: BoxFuture<'static, ()>) {
        loop {
            tokio::select! {
                biased;
                () = &mut conversation => return,
                // A request may have arrived in the meantime.
                () = self.evict.notified() => if self.is_idle() { return },
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::future::pending;

    use super::*;

    /// Admits another connection, for which `expected` has to make way.
    async fn admit_in_place_of(
        all: &Arc<ConnectionTracker>,
        expected: HttpConnectionSlot,
    ) -> HttpConnectionSlot {
        let evicted = async move {
            expected.activity.clone().run_until_evicted(Box::pin(pending())).await;
            drop(expected);
        };
        let both = async { tokio::join!(all.acquire_slot(), evicted).0 };
        timeout(10 * HTTP_RETRY, both).await.unwrap()
    }

    #[tokio::test(start_paused = true)]
    async fn only_an_idle_connection_makes_way() {
        let all = ConnectionTracker::new(2);
        let busy = all.acquire_slot().await;
        let idle = all.acquire_slot().await;
        busy.activity.begin_request();
        let third = admit_in_place_of(&all, idle).await;
        third.activity.begin_request();
        assert!(timeout(10 * HTTP_RETRY, all.acquire_slot()).await.is_err());
    }

    #[tokio::test(start_paused = true)]
    async fn the_least_recently_used_makes_way() {
        let all = ConnectionTracker::new(2);
        let first = all.acquire_slot().await;
        let second = all.acquire_slot().await;
        first.mark_used();
        let _third = admit_in_place_of(&all, second).await;
        admit_in_place_of(&all, first).await;
    }
}
