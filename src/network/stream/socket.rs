//! A socket for quinn whose addresses stand for streams, and the limits on their number (N17).

use std::{
    collections::HashMap,
    io::{self, IoSliceMut},
    net::{IpAddr, Ipv6Addr, SocketAddr},
    pin::Pin,
    sync::{Arc, Mutex, MutexGuard},
    task::{Context, Poll},
};

use bytes::Bytes;
use djdns_base::{util::mutex::lock, wire::connection_path::STREAM_PORT};
use djdns_beacon::scope::rate_limit_subnet;
use djdns_os::open_files;
use quinn::{
    AsyncUdpSocket, UdpPoller,
    udp::{RecvMeta, Transmit},
};
use tokio::sync::mpsc;

use crate::{limits::*, unmap_ipv4_address};

/// All addresses are of the discard prefix (RFC 6666), which leads to no machine.
pub(super) const ENDPOINT_ADDRESS: SocketAddr = virtual_address(0);

const fn virtual_address(number: u64) -> SocketAddr {
    SocketAddr::new(IpAddr::V6(Ipv6Addr::from_bits(0x100 << 112 | number as u128)), STREAM_PORT)
}

#[derive(Debug)]
pub(crate) struct StreamSocket {
    streams: Mutex<OpenStreams>,
    inbox: Mutex<mpsc::Receiver<(SocketAddr, Bytes)>>,
    to_inbox: mpsc::Sender<(SocketAddr, Bytes)>,
    inbound_max: usize,
}

#[derive(Debug, Default)]
struct OpenStreams {
    all: HashMap<SocketAddr, OpenStream>,
    issued: u64,
}

#[derive(Debug)]
struct OpenStream {
    /// The visitor, the web server or the proxy.
    ip: IpAddr,
    is_inbound: bool,
    /// Whether a node has proved its key in it. The limits of connections then apply, with their reserve for members.
    is_connected: bool,
    outgoing: mpsc::Sender<Bytes>,
}

/// The place of a stream, until it is dropped. `outgoing` ends if another visitor takes the place.
pub(super) struct StreamRegistration {
    pub address: SocketAddr,
    pub outgoing: mpsc::Receiver<Bytes>,
}

impl OpenStreams {
    fn add(&mut self, ip: IpAddr, is_inbound: bool) -> StreamRegistration {
        self.issued += 1;
        let address = virtual_address(self.issued);
        let (sender, outgoing) = mpsc::channel(STREAM_QUEUE_PACKETS);
        self.all
            .insert(address, OpenStream { ip, is_inbound, is_connected: false, outgoing: sender });
        StreamRegistration { address, outgoing }
    }

    /// The inbound streams without a connection.
    fn unconnected_inbound(&self) -> impl Iterator<Item = (SocketAddr, IpAddr)> {
        let unfinished =
            self.all.iter().filter(|(_, stream)| stream.is_inbound && !stream.is_connected);
        unfinished.map(|(at, stream)| (*at, stream.ip))
    }

    fn count_from_address(&self, visitor: IpAddr) -> usize {
        self.unconnected_inbound()
            .filter(|(_, ip)| rate_limit_subnet(*ip) == rate_limit_subnet(visitor))
            .count()
    }
}

impl StreamSocket {
    pub(super) fn new() -> StreamSocket {
        let (to_inbox, inbox) = mpsc::channel(STREAM_INBOX_PACKETS);
        // Most connections of a gateway stay free for its guests.
        let share = open_files::limit().map_or(u64::MAX, |files| files / 16);
        let inbound_max = share.min(UNCONNECTED_STREAMS_MAX as u64) as usize;
        StreamSocket { streams: Mutex::default(), inbox: Mutex::new(inbox), to_inbox, inbound_max }
    }

    fn lock_streams(&self) -> MutexGuard<'_, OpenStreams> {
        let mut streams = lock(&self.streams);
        streams.all.retain(|_, stream| !stream.outgoing.is_closed());
        streams
    }

    pub(super) fn add_outbound(&self, ip: IpAddr) -> StreamRegistration {
        self.lock_streams().add(ip, false)
    }

    /// `None` if the visitor has too many unfinished streams. If all places are taken, the visitor with the most streams loses its newest.
    pub(super) fn add_inbound(&self, visitor: IpAddr) -> Option<StreamRegistration> {
        let mut streams = self.lock_streams();
        let own = streams.count_from_address(visitor);
        if own >= NETWORK_PER_ADDRESS_MAX {
            return None;
        }

        if streams.unconnected_inbound().count() >= self.inbound_max {
            let (most, newest) = streams
                .unconnected_inbound()
                .map(|(at, ip)| (streams.count_from_address(ip), at))
                .max()?;
            if most <= own + 1 {
                return None;
            }
            streams.all.remove(&newest);
        }
        Some(streams.add(visitor, true))
    }

    /// Notes that a connection was accepted at this address. An address without a stream is ignored.
    pub(crate) fn mark_connected(&self, address: SocketAddr) {
        lock(&self.streams).all.entry(address).and_modify(|stream| stream.is_connected = true);
    }

    /// The address of a connection as it is shown outside this module. An address of UDP stays.
    pub(crate) fn display_address(&self, address: SocketAddr) -> SocketAddr {
        match lock(&self.streams).all.get(&address) {
            Some(stream) => SocketAddr::new(stream.ip.to_canonical(), STREAM_PORT),
            None => unmap_ipv4_address(address),
        }
    }

    /// Waits for space, in turn with the other streams.
    pub(super) async fn deliver_packet(&self, from: SocketAddr, packet: Bytes) {
        // The receiver is a part of this socket.
        let _ = self.to_inbox.send((from, packet)).await;
    }
}

#[derive(Debug)]
struct AlwaysWritable;

impl UdpPoller for AlwaysWritable {
    fn poll_writable(self: Pin<&mut Self>, _: &mut Context) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }
}

impl AsyncUdpSocket for StreamSocket {
    fn create_io_poller(self: Arc<Self>) -> Pin<Box<dyn UdpPoller>> {
        Box::pin(AlwaysWritable)
    }

    fn try_send(&self, transmit: &Transmit) -> io::Result<()> {
        if let Some(stream) = lock(&self.streams).all.get(&transmit.destination) {
            // A full queue drops the packet, as a router does.
            let _ = stream.outgoing.try_send(Bytes::copy_from_slice(transmit.contents));
        }
        Ok(())
    }

    fn poll_recv(
        &self,
        context: &mut Context,
        buffers: &mut [IoSliceMut<'_>],
        metas: &mut [RecvMeta],
    ) -> Poll<io::Result<usize>> {
        let mut inbox = lock(&self.inbox);
        let mut count = 0;
        for (buffer, meta) in buffers.iter_mut().zip(metas) {
            let Poll::Ready(Some((addr, packet))) = inbox.poll_recv(context) else { break };
            let len = packet.len().min(buffer.len());
            buffer[..len].copy_from_slice(&packet[..len]);
            *meta = RecvMeta { addr, len, stride: len, ecn: None, dst_ip: None };
            count += 1;
        }
        if count == 0 { Poll::Pending } else { Poll::Ready(Ok(count)) }
    }

    fn local_addr(&self) -> io::Result<SocketAddr> {
        Ok(ENDPOINT_ADDRESS)
    }

    fn may_fragment(&self) -> bool {
        false
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn greedy_visitors_keep_no_other_visitor_out() {
        let socket = StreamSocket::new();
        let add = |n: u8| socket.add_inbound([192, 0, 2, n].into());

        let mut streams: Vec<_> = (0..99).filter_map(|_| add(0)).collect();
        assert_eq!(streams.len(), NETWORK_PER_ADDRESS_MAX.min(socket.inbound_max));
        streams.extend((0..250).filter_map(|n| add(n % 10)));
        streams.push(add(99).unwrap());
        assert_eq!(
            streams.iter().filter(|stream| !stream.outgoing.is_closed()).count(),
            socket.inbound_max
        );
    }

    #[test]
    fn connected_readers_keep_no_member_out() {
        let socket = StreamSocket::new();
        let mut streams = Vec::new();
        for _ in 0..3 * NETWORK_PER_ADDRESS_MAX {
            let stream = socket
                .add_inbound([192, 0, 2, 1].into())
                .expect("the visitor has no unfinished stream");
            socket.mark_connected(stream.address);
            streams.push(stream);
        }
        assert!(streams.iter().all(|stream| !stream.outgoing.is_closed()));
    }
}
