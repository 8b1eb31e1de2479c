//! The UDP socket below a QUIC endpoint.
//!
//! quinn needs socket options for ECN, the local address and fragmentation. Where the system refuses one of them, as wine
//! does, QUIC runs on plain datagrams instead.

use std::{
    fmt,
    io::{self, IoSliceMut},
    net::SocketAddr,
    pin::Pin,
    sync::Arc,
    task::{Context, Poll, ready},
};

use quinn::{
    AsyncUdpSocket, UdpPoller,
    udp::{RecvMeta, Transmit, UdpSocketState},
};
use socket2::SockRef;
use tokio::{
    io::{Interest, ReadBuf},
    net::UdpSocket,
};

/// Registers a socket with the current tokio runtime.
pub fn wrap(socket: std::net::UdpSocket) -> io::Result<Arc<QuicSocket>> {
    let options = UdpSocketState::new((&socket).into()).inspect_err(|error| {
        tracing::debug!(%error, "the system refuses a socket option; QUIC uses plain datagrams");
    });
    register(socket, options.ok())
}

fn register(
    socket: std::net::UdpSocket,
    options: Option<UdpSocketState>,
) -> io::Result<Arc<QuicSocket>> {
    socket.set_nonblocking(true)?;
    Ok(Arc::new(QuicSocket { socket: UdpSocket::from_std(socket)?, options }))
}

/// A socket for quinn. Unlike quinn's own type, it can also send other datagrams without a second descriptor.
#[derive(Debug)]
pub struct QuicSocket {
    socket: UdpSocket,
    /// `None`: plain datagrams.
    options: Option<UdpSocketState>,
}

impl QuicSocket {
    /// The socket, for datagrams that are not QUIC.
    pub fn raw(&self) -> SockRef<'_> {
        SockRef::from(&self.socket)
    }

    /// Sends a datagram. Unlike `try_send`, this returns every error of the system.
    pub fn send(&self, transmit: &Transmit) -> io::Result<()> {
        let Some(options) = &self.options else {
            return self.socket.try_send_to(transmit.contents, transmit.destination).map(drop);
        };
        self.socket.try_io(Interest::WRITABLE, || options.try_send((&self.socket).into(), transmit))
    }

    fn poll_recv_without_options(
        &self,
        context: &mut Context,
        buffer: &mut [u8],
        meta: &mut RecvMeta,
    ) -> Poll<io::Result<usize>> {
        loop {
            let mut buffer = ReadBuf::new(buffer);
            // An error concerns one datagram, and would end the endpoint.
            if let Ok(addr) = ready!(self.socket.poll_recv_from(context, &mut buffer)) {
                let len = buffer.filled().len();
                *meta = RecvMeta { addr, len, stride: len, ecn: None, dst_ip: None };
                return Poll::Ready(Ok(1));
            }
        }
    }
}

impl AsyncUdpSocket for QuicSocket {
    fn create_io_poller(self: Arc<Self>) -> Pin<Box<dyn UdpPoller>> {
        Box::pin(WritablePoller { socket: self, writable: None })
    }

    fn try_send(&self, transmit: &Transmit) -> io::Result<()> {
        match self.send(transmit) {
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => Err(error),
            // Any other error would end the connection. The datagram counts as lost.
            _ => Ok(()),
        }
    }

    fn poll_recv(
        &self,
        context: &mut Context,
        buffers: &mut [IoSliceMut<'_>],
        metas: &mut [RecvMeta],
    ) -> Poll<io::Result<usize>> {
        let Some(options) = &self.options else {
            return self.poll_recv_without_options(context, &mut buffers[0], &mut metas[0]);
        };
        loop {
            ready!(self.socket.poll_recv_ready(context))?;
            let receive = || options.recv((&self.socket).into(), buffers, metas);
            // After `WouldBlock` the next poll waits. Other errors concern one datagram.
            if let Ok(count) = self.socket.try_io(Interest::READABLE, receive) {
                return Poll::Ready(Ok(count));
            }
        }
    }

    fn local_addr(&self) -> io::Result<SocketAddr> {
        self.socket.local_addr()
    }

    fn max_transmit_segments(&self) -> usize {
        // Some network drivers of Windows pass quinn's probe for segmentation offload, and then drop such sends without an error.
        self.options.as_ref().filter(|_| !cfg!(windows)).map_or(1, UdpSocketState::max_gso_segments)
    }

    fn max_receive_segments(&self) -> usize {
        self.options.as_ref().map_or(1, UdpSocketState::gro_segments)
    }

    fn may_fragment(&self) -> bool {
        self.options.as_ref().is_none_or(UdpSocketState::may_fragment)
    }
}

/// Lets one connection wait until it can send. `poll_send_ready` would wake only the last of several.
struct WritablePoller {
    socket: Arc<QuicSocket>,
    writable: Option<Pin<Box<WritableFuture>>>,
}

type WritableFuture = dyn Future<Output = io::Result<()>> + Send + Sync;

impl UdpPoller for WritablePoller {
    fn poll_writable(self: Pin<&mut Self>, context: &mut Context) -> Poll<io::Result<()>> {
        let WritablePoller { socket, writable } = self.get_mut();
        let waiting = writable.get_or_insert_with(|| {
            let socket = socket.clone();
            Box::pin(async move { socket.socket.writable().await })
        });
        let result = ready!(waiting.as_mut().poll(context));
        *writable = None;
        Poll::Ready(result)
    }
}

impl fmt::Debug for WritablePoller {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Poller").field(&self.socket).finish()
    }
}

#[cfg(test)]
mod tests {
    use std::future::poll_fn;

    use super::*;

    #[tokio::test]
    async fn plain_sockets_continue_after_a_closed_port() {
        let bind = || std::net::UdpSocket::bind("127.0.0.1:0").unwrap();
        let socket = register(bind(), None).unwrap();
        let closed = bind().local_addr().unwrap();
        let own = socket.local_addr().unwrap();
        let mut poller = socket.clone().create_io_poller();
        for destination in [closed, own] {
            poll_fn(|context| poller.as_mut().poll_writable(context)).await.unwrap();
            let ecn = None;
            let segment_size = None;
            let src_ip = None;
            socket
                .try_send(&Transmit { destination, ecn, contents: b"abc", segment_size, src_ip })
                .unwrap();
        }
        let mut buffer = [0; 16];
        let mut metas = [RecvMeta::default()];
        let mut buffers = [IoSliceMut::new(&mut buffer)];
        let count = poll_fn(|context| socket.poll_recv(context, &mut buffers, &mut metas)).await;
        assert_eq!((count.unwrap(), metas[0].addr, &buffer[..metas[0].len]), (1, own, &b"abc"[..]));
    }
}
