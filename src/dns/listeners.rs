//! Listeners of the DNS server: binds UDP and TCP on each address, serves them, and shuts them down.
//!
//! `workers` answers datagrams, `stream` answers TCP connections. hickory-server's loops are not used:
//!
//! - Its UDP loop starts a task and makes two copies per packet, without a limit.
//! - It answers a malformed *response* with FORMERR, so that two servers can answer each other for ever.
//! - It does not compress owner names, so that fewer records fit in 1232 octets.
//! - Its TCP loop answers strictly in order, and has no limit on connections.

use std::{
    io,
    net::{SocketAddr, TcpListener, UdpSocket},
    sync::Arc,
};

use djdns_os::{open_files, udp};
use tokio::{
    sync::{Semaphore, watch},
    task::JoinSet,
    time::timeout,
};

pub use super::bind::ListenError;
use super::{
    Service,
    bind::{bind_udp_and_tcp, disable_loopback_fragments},
    connection_limit::ConnectionLimit,
    encrypted::{self, EncryptedListeners, Handshaker, TcpProtocol, Tls, doq::QuicListener},
    shutdown::ShutdownSignal,
    stream::StreamListener,
    workers::{self, UdpWorkers, WorkerContext},
};
use crate::limits::{
    DNS_FAREWELL, DNS_FAREWELL_SENDING, DNS_TCP_CONNECTIONS_MAX, FORWARD_WAITING_MAX,
    FORWARD_WAITING_MIN, PAGE_QUERIES_RESERVED,
};

/// Bound sockets that are not served yet.
#[derive(Debug, Default)]
pub struct Listeners {
    /// The UDP sockets of each address: one per worker on Linux, or the sockets that systemd passed.
    udp: Vec<Vec<UdpSocket>>,
    tcp: Vec<TcpListener>,
    encrypted: Option<(EncryptedListeners, Tls)>,
}

impl Listeners {
    /// Binds UDP and TCP on every address. With port 0 the system chooses one port for both.
    ///
    /// # Errors
    /// The first [`ListenError`]; no socket stays bound then.
    pub fn bind(addresses: &[SocketAddr]) -> Result<Listeners, ListenError> {
        let mut listeners = Listeners::default();
        for address in addresses {
            let (udp, tcp) = bind_udp_and_tcp(*address)?;
            listeners.udp.push(udp);
            listeners.tcp.push(tcp);
        }
        Ok(listeners)
    }

    /// Takes sockets that another process bound, such as systemd. Several UDP sockets may share an address.
    pub fn passed(udp: Vec<UdpSocket>, tcp: Vec<TcpListener>) -> Listeners {
        let mut by_address: Vec<(Option<SocketAddr>, Vec<UdpSocket>)> = Vec::new();
        for socket in udp {
            let address = socket.local_addr().ok();
            match by_address.iter_mut().find(|(known, _)| *known == address) {
                Some((_, sockets)) => sockets.push(socket),
                None => by_address.push((address, vec![socket])),
            }
        }
        let udp = by_address.into_iter().map(|(_, sockets)| sockets).collect();
        Listeners { udp, tcp, encrypted: None }
    }

    /// Adds the sockets of `other`.
    #[must_use]
    pub fn and(mut self, others: Listeners) -> Listeners {
        self.udp.extend(others.udp);
        self.tcp.extend(others.tcp);
        self
    }

    /// Adds encrypted listeners, with their certificate.
    #[must_use]
    pub fn with_encrypted(mut self, encrypted: EncryptedListeners, tls: Tls) -> Listeners {
        self.encrypted = Some((encrypted, tls));
        self
    }

    /// The addresses served over UDP.
    pub fn addresses(&self) -> Vec<SocketAddr> {
        let first = self.udp.iter().filter_map(|sockets| sockets.first());
        first.filter_map(|socket| socket.local_addr().ok()).collect()
    }

    /// All addresses, including those that systemd passed for TCP alone.
    pub fn doors(&self) -> Vec<SocketAddr> {
        let tcp = self.tcp.iter().filter_map(|socket| socket.local_addr().ok());
        let mut addresses: Vec<SocketAddr> = self.addresses().into_iter().chain(tcp).collect();
        addresses.extend(
            self.encrypted
                .iter()
                .flat_map(|(encrypted, _)| encrypted.places().all().collect::<Vec<_>>()),
        );
        addresses.sort_unstable();
        addresses.dedup();
        addresses
    }

    /// Answers queries with `service` on all sockets, as tasks of the current tokio runtime. That runtime
    /// should have threads of its own, so that other work does not delay answers.
    ///
    /// # Errors
    /// When a socket cannot be registered with the runtime.
    pub fn serve(self, service: &Service) -> io::Result<RunningListeners> {
        let (stop, stopped) = watch::channel(());
        let shutdown = ShutdownSignal::from_receiver(stopped);
        let mut tasks = JoinSet::new();
        let permits = || Arc::new(Semaphore::new(forwarded_queries_max() + PAGE_QUERIES_RESERVED));
        let udp_permits = permits();
        let tcp_permits = permits();
        let connection_limit = ConnectionLimit::new(connections_max());

        let mut tcp: Vec<(TcpListener, TcpProtocol)> = Vec::new();
        tcp.extend(self.tcp.into_iter().map(|listener| (listener, TcpProtocol::Dns)));
        if let Some((EncryptedListeners { dot, doh, doq }, tls)) = self.encrypted {
            let handshaker = Handshaker::new(tls);
            let protocol = |protocol: fn(Handshaker) -> TcpProtocol| {
                let handshaker = handshaker.clone();
                move |listener| (listener, protocol(handshaker.clone()))
            };
            tcp.extend(dot.into_iter().map(protocol(TcpProtocol::Tls)));
            tcp.extend(doh.into_iter().map(protocol(TcpProtocol::Https)));
            for socket in doq {
                let listener = QuicListener::open(
                    socket,
                    handshaker.clone(),
                    service.clone(),
                    connection_limit.clone(),
                    tcp_permits.clone(),
                )?;
                tasks.spawn(listener.accept_connections(shutdown.clone()));
            }
        }

        for (listener, protocol) in tcp {
            let listener = StreamListener {
                listener: encrypted::into_tokio_listener(listener)?,
                protocol,
                service: service.clone(),
                connection_limit: connection_limit.clone(),
                waiting: tcp_permits.clone(),
            };
            tasks.spawn(listener.accept_connections(shutdown.clone()));
        }

        let context = WorkerContext { service: service.clone(), waiting: udp_permits, shutdown };
        let workers = UdpWorkers::start(assign_sockets_to_workers(self.udp)?, &context)?;
        Ok(RunningListeners { stop, tasks, workers })
    }
}

/// Gives each worker a socket of every address. If systemd passed fewer or more sockets than there are
/// workers, they are assigned in turn.
fn assign_sockets_to_workers(udp: Vec<Vec<UdpSocket>>) -> io::Result<Vec<Vec<UdpSocket>>> {
    let mut workers: Vec<Vec<UdpSocket>> =
        (0..workers::worker_count()).map(|_| Vec::new()).collect();
    for (n, sockets) in udp.into_iter().enumerate() {
        let first = if sockets.len() == 1 { n } else { 0 };
        for (m, socket) in sockets.into_iter().enumerate() {
            socket.set_nonblocking(true)?;
            udp::report_local_addresses(&socket)?;
            disable_loopback_fragments(&socket);
            let worker = (first + m) % workers.len();
            workers[worker].push(socket);
        }
    }
    workers.retain(|sockets| !sockets.is_empty());
    Ok(workers)
}

/// Maximum number of TCP connections: half of the files that this process may open.
fn connections_max() -> usize {
    let files = open_files::limit().unwrap_or(u64::MAX);
    DNS_TCP_CONNECTIONS_MAX.min(usize::try_from(files / 2).unwrap_or(usize::MAX))
}

/// Maximum number of forwarded queries that wait. Each has a socket, and a flood must leave files for the rest of the process.
fn forwarded_queries_max() -> usize {
    let files = open_files::limit().unwrap_or(u64::MAX);
    usize::try_from(files / 4).unwrap_or(usize::MAX).clamp(FORWARD_WAITING_MIN, FORWARD_WAITING_MAX)
}

/// Sockets that are being served. Dropping this closes them immediately.
pub struct RunningListeners {
    stop: watch::Sender<()>,
    tasks: JoinSet<()>,
    workers: UdpWorkers,
}

impl RunningListeners {
    /// Shuts down: accepts nothing new, and answers SERVFAIL to queries that are still open after
    /// [`DNS_FAREWELL`]. Returns when all sockets are closed.
    pub async fn shutdown(mut self) {
        drop(self.stop);
        let _ =
            timeout(DNS_FAREWELL + DNS_FAREWELL_SENDING, self.workers.wait_until_finished()).await;
        drop(self.workers);
        while self.tasks.join_next().await.is_some() {}
    }
}
