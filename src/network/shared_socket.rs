//! Shares the QUIC socket with other datagrams, so that they use the same port mapping in the router (D9, D10).

use std::{
    collections::HashMap,
    io::{self, IoSliceMut},
    net::{Ipv4Addr, SocketAddr, SocketAddrV4, UdpSocket},
    pin::Pin,
    sync::{
        Arc, Mutex,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
    task::{Context, Poll, ready},
    time::Duration,
};

use djdns_base::{time::MonotonicClock, util::mutex::lock};
use djdns_os::{
    quic_socket,
    quic_socket::QuicSocket,
    refused_sends::{SendRefusal, may_be_refusal},
    udp,
};
use quinn::{
    AsyncUdpSocket, UdpPoller,
    udp::{RecvMeta, Transmit},
};
use tokio::{
    sync::{Notify, oneshot},
    time::timeout,
};

use super::{
    refused::{RefusedDestination, RefusedSends},
    size_probe::{self, ResponseCounts},
    unmap_ipv4_address,
};

/// The probe of a port search, and its response. No QUIC packet is that short.
pub(super) const SEARCH_PROBE: &[u8] = b"\0djdns/1?";
pub(super) const SEARCH_RESPONSE: &[u8] = b"\0djdns/1!";

/// A socket for quinn that takes out the responses of DHT nodes, responds to the probes of port searches and packet sizes, and notes the
/// sends that the system refuses.
#[derive(Debug)]
pub(super) struct SharedSocket {
    quic: Arc<QuicSocket>,
    /// The addresses from which a response is awaited.
    awaited: Mutex<HashMap<SocketAddr, oneshot::Sender<Vec<u8>>>>,
    /// The IP addresses whose probes get a response, once for each search.
    probers: Mutex<Vec<Ipv4Addr>>,
    /// The addresses that are getting probes of two sizes.
    probed: Mutex<HashMap<SocketAddr, ResponseCounts>>,
    /// Bytes of the datagrams for and from quinn.
    received: AtomicU64,
    sent: AtomicU64,
    suspects: Mutex<RefusedSends>,
    /// Spares a send the lock and the clock while there are no suspects.
    has_suspects: AtomicBool,
    /// Notified of each refused send.
    refused: Notify,
    clock: MonotonicClock,
}

impl SharedSocket {
    pub(crate) fn new(socket: UdpSocket, clock: MonotonicClock) -> io::Result<SharedSocket> {
        Ok(SharedSocket {
            quic: quic_socket::wrap(socket)?,
            awaited: Mutex::default(),
            probers: Mutex::default(),
            probed: Mutex::default(),
            received: 0.into(),
            sent: 0.into(),
            suspects: Mutex::default(),
            has_suspects: false.into(),
            refused: Notify::new(),
            clock,
        })
    }

    /// The bytes that quinn has received and sent.
    pub(crate) fn traffic_bytes(&self) -> (u64, u64) {
        (self.received.load(Ordering::Relaxed), self.sent.load(Ordering::Relaxed))
    }

    /// Sends a KRPC query, and returns the next bencoded datagram from that address.
    pub(crate) async fn send_krpc_query(
        &self,
        to: SocketAddrV4,
        query: &[u8],
        time_limit: Duration,
    ) -> Option<Vec<u8>> {
        let (sender, response) = oneshot::channel();
        {
            let mut awaited = lock(&self.awaited);
            awaited.retain(|_, sender| !sender.is_closed());
            awaited.insert(to.into(), sender);
        }
        self.record_send_result(to.into(), udp::send_to_v4(&self.quic.raw(), query, to)).ok()?;
        timeout(time_limit, response).await.ok()?.ok()
    }

    pub(crate) fn expect_prober(&self, ip: Ipv4Addr) {
        lock(&self.probers).push(ip);
    }

    pub(crate) fn forget_prober(&self, ip: Ipv4Addr) {
        let mut probers = lock(&self.probers);
        if let Some(at) = probers.iter().position(|known| *known == ip) {
            probers.swap_remove(at);
        }
    }

    /// Begins to count the responses of an address to probes. False if they are being counted.
    pub(crate) fn begin_probes(&self, to: SocketAddr) -> bool {
        let mut probed = lock(&self.probed);
        !probed.contains_key(&to) && probed.insert(to, [0, 0]).is_none()
    }

    pub(crate) fn count_probe_responses(&self, from: SocketAddr) -> ResponseCounts {
        lock(&self.probed).get(&from).copied().unwrap_or_default()
    }

    pub(crate) fn end_probes(&self, to: SocketAddr) {
        lock(&self.probed).remove(&to);
    }

    /// Sends a datagram beside QUIC. A send that fails counts as lost.
    pub(crate) fn send_datagram(&self, to: SocketAddr, datagram: &[u8]) {
        let _ = match unmap_ipv4_address(to) {
            SocketAddr::V4(to) => udp::send_to_v4(&self.quic.raw(), datagram, to),
            to => self.quic.raw().send_to(datagram, &to.into()).map(drop),
        };
    }

    /// Sends one octet that passes at most `ttl - 1` routers.
    pub(crate) fn send_with_ttl(&self, to: SocketAddrV4, ttl: u8) -> io::Result<()> {
        self.record_send_result(to.into(), udp::send_with_ttl(&self.quic.raw(), to, ttl))
    }

    /// Notes the result of a send, and returns it.
    pub(crate) fn record_send_result(
        &self,
        to: SocketAddr,
        result: io::Result<()>,
    ) -> io::Result<()> {
        let is_refused = result.as_ref().is_err_and(may_be_refusal);
        if is_refused || self.has_suspects.load(Ordering::Relaxed) {
            let to = unmap_ipv4_address(to);
            let now = self.clock.now();
            let mut suspects = lock(&self.suspects);
            match &result {
                Ok(()) => suspects.record_success(to, now),
                Err(_) if is_refused => suspects.record_refusal(to, now),
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {}
                Err(_) => suspects.forget(to, now),
            }
            self.has_suspects.store(!suspects.is_empty(), Ordering::Relaxed);
        }
        if is_refused {
            self.refused.notify_waiters();
        }
        result
    }

    /// The addresses to which the last send was refused, newest first.
    pub(crate) fn refused_destinations(&self) -> Vec<RefusedDestination> {
        lock(&self.suspects).list(self.clock.now())
    }

    /// Sends one octet, to see whether the system still refuses. In IPv4 it passes no router, so it spoils no hole punching.
    pub(crate) fn confirm_refusal(&self, to: SocketAddr) -> Option<SendRefusal> {
        let result = match to {
            SocketAddr::V4(to) => udp::send_with_ttl(&self.quic.raw(), to, 1),
            SocketAddr::V6(_) => self.quic.raw().send_to(&[0], &to.into()).map(drop),
        };
        let refusal =
            result.as_ref().err().and_then(|error| SendRefusal::from_error(error, to.ip()));
        // A refusal is not noted again, so that an address that is no longer called is forgotten.
        if refusal.is_none() {
            lock(&self.suspects).forget(to, self.clock.now());
        }
        refusal
    }

    /// Waits until the system refuses to send to an address.
    pub(crate) async fn wait_for_send_refusal(&self, to: SocketAddr) -> SendRefusal {
        let to = unmap_ipv4_address(to);
        loop {
            let refused = self.refused.notified();
            if self.refused_destinations().iter().any(|suspect| suspect.address == to)
                && let Some(refusal) = self.confirm_refusal(to)
            {
                return refusal;
            }
            refused.await;
        }
    }
}

impl AsyncUdpSocket for SharedSocket {
    fn create_io_poller(self: Arc<Self>) -> Pin<Box<dyn UdpPoller>> {
        self.quic.clone().create_io_poller()
    }

    fn try_send(&self, transmit: &Transmit) -> io::Result<()> {
        match self.record_send_result(transmit.destination, self.quic.send(transmit)) {
            Ok(()) => _ = self.sent.fetch_add(transmit.contents.len() as u64, Ordering::Relaxed),
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => return Err(error),
            // Any other error would end the connection. The datagram counts as lost.
            Err(_) => {}
        }
        Ok(())
    }

    fn poll_recv(
        &self,
        context: &mut Context,
        buffers: &mut [IoSliceMut<'_>],
        metas: &mut [RecvMeta],
    ) -> Poll<io::Result<usize>> {
        let count = ready!(self.quic.poll_recv(context, buffers, metas))?;
        for (buffer, meta) in buffers.iter().zip(metas).take(count) {
            let datagram = &buffer[..meta.len.min(meta.stride)];
            if matches!(datagram, [b'd', b'1'..=b'9', b':', ..])
                && let Some(sender) = lock(&self.awaited).remove(&unmap_ipv4_address(meta.addr))
            {
                let _ = sender.send(datagram.to_vec());
                meta.len = 0;
            }
            if datagram == SEARCH_PROBE
                && let SocketAddr::V4(from) = unmap_ipv4_address(meta.addr)
                && lock(&self.probers).contains(from.ip())
            {
                // A lost response is like a probe that has missed.
                let _ = udp::send_to_v4(&self.quic.raw(), SEARCH_RESPONSE, from);
                meta.len = 0;
            }
            if let Some(response) = size_probe::respond_to_probe(datagram) {
                self.send_datagram(meta.addr, &response);
                meta.len = 0;
            }
            if let Some(size) = size_probe::parse_response(datagram) {
                lock(&self.probed)
                    .entry(unmap_ipv4_address(meta.addr))
                    .and_modify(|counts| counts[size] += 1);
                meta.len = 0;
            }
            self.received.fetch_add(meta.len as u64, Ordering::Relaxed);
        }
        Poll::Ready(Ok(count))
    }

    fn local_addr(&self) -> io::Result<SocketAddr> {
        self.quic.local_addr()
    }

    fn max_transmit_segments(&self) -> usize {
        self.quic.max_transmit_segments()
    }

    fn max_receive_segments(&self) -> usize {
        self.quic.max_receive_segments()
    }

    fn may_fragment(&self) -> bool {
        self.quic.may_fragment()
    }
}
