//! Shares the QUIC socket with other datagrams, so that they use the same port mapping in the router (D9).

use std::{
    collections::HashMap,
    io::{self, IoSliceMut},
    net::{SocketAddr, SocketAddrV4, UdpSocket},
    pin::Pin,
    sync::{
        Arc, Mutex,
        atomic::{AtomicU64, Ordering},
    },
    task::{Context, Poll, ready},
    time::Duration,
};

use quinn::{
    AsyncUdpSocket, UdpPoller,
    udp::{RecvMeta, Transmit},
};
use tokio::{sync::oneshot, time::timeout};

use super::canonical;
use crate::{
    os::{
        quic_socket::{self, QuicSocket},
        udp,
    },
    util::mutex::lock,
};

/// A socket for quinn that takes out the responses of DHT nodes.
#[derive(Debug)]
pub(super) struct SharedSocket {
    quic: Arc<QuicSocket>,
    /// The addresses from which a response is awaited.
    awaited: Mutex<HashMap<SocketAddr, oneshot::Sender<Vec<u8>>>>,
    /// Bytes of the datagrams for and from quinn.
    received: AtomicU64,
    sent: AtomicU64,
}

impl SharedSocket {
    pub fn new(socket: UdpSocket) -> io::Result<SharedSocket> {
        Ok(SharedSocket {
            quic: quic_socket::wrap(socket)?,
            awaited: Mutex::default(),
            received: 0.into(),
            sent: 0.into(),
        })
    }

    /// The bytes that quinn has received and sent.
    pub fn traffic(&self) -> (u64, u64) {
        (self.received.load(Ordering::Relaxed), self.sent.load(Ordering::Relaxed))
    }

    /// Sends a KRPC query, and returns the next bencoded datagram from that address.
    pub async fn query(
        &self,
        to: SocketAddrV4,
        query: &[u8],
        patience: Duration,
    ) -> Option<Vec<u8>> {
        let (sender, response) = oneshot::channel();
        {
            let mut awaited = lock(&self.awaited);
            awaited.retain(|_, sender| !sender.is_closed());
            awaited.insert(to.into(), sender);
        }
        udp::send_to_v4(&self.quic.raw(), query, to).ok()?;
        timeout(patience, response).await.ok()?.ok()
    }

    /// Sends one octet that passes at most `ttl - 1` routers.
    pub fn send_with_ttl(&self, to: SocketAddrV4, ttl: u8) -> io::Result<()> {
        udp::send_with_ttl(&self.quic.raw(), to, ttl)
    }
}

impl AsyncUdpSocket for SharedSocket {
    fn create_io_poller(self: Arc<Self>) -> Pin<Box<dyn UdpPoller>> {
        self.quic.clone().create_io_poller()
    }

    fn try_send(&self, transmit: &Transmit) -> io::Result<()> {
        self.quic.try_send(transmit)?;
        self.sent.fetch_add(transmit.contents.len() as u64, Ordering::Relaxed);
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
                && let Some(sender) = lock(&self.awaited).remove(&canonical(meta.addr))
            {
                let _ = sender.send(datagram.to_vec());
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
