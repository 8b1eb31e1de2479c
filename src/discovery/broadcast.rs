//! Discovery by UDP broadcast on a well-known port (D2).
//!
//! [`talk`] decides when to send; this file owns the sockets. IPv6 has no broadcast, so a link-local multicast group is
//! used there. The interfaces are listed again when the system reports a change, and at long intervals.

pub(crate) mod packet;
mod talk;

use std::{
    io,
    net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, SocketAddrV6},
};

use djdns_base::time::{MonotonicClock, Tick, Timestamp, to_millis};
use djdns_beacon::{Beacon, PeerSource, limits::*};
use djdns_os::{refused_sends::SendRefusal, runtime, sockets, udp};
use socket2::{Domain, Protocol, Socket, Type};
use tokio::{net::UdpSocket, sync::watch, task::AbortHandle, time};

use self::talk::BroadcastSchedule;
use super::{DiscoveryError, NetworkChanges, Options, Sighting, SightingCallback, interfaces};
use crate::limits::*;

/// The link-local multicast group for IPv6 (RFC 4291 section 2.7, not a well-known one). It ends with the letters
/// "djdns".
const MULTICAST_GROUP: Ipv6Addr = Ipv6Addr::new(0xff12, 0, 0, 0, 0, 0x64, 0x6a64, 0x6e73);

/// The running task, stopped when dropped.
pub(crate) struct BroadcastHandle {
    beacon: watch::Sender<Beacon>,
    refusal: watch::Receiver<Option<SendRefusal>>,
    task: AbortHandle,
}

struct BroadcastDriver {
    talk: BroadcastSchedule,
    v4: Option<UdpSocket>,
    v6: Option<UdpSocket>,
    port: u16,
    /// The broadcast addresses and interface indices that were found last.
    broadcasts: Vec<Ipv4Addr>,
    indices: Vec<u32>,
    looks_at: Tick,
    now: fn() -> u64,
    clock: MonotonicClock,
    found: SightingCallback,
    refusal: watch::Sender<Option<SendRefusal>>,
}

impl BroadcastHandle {
    /// Opens the sockets and starts the task in the current tokio runtime. IPv6 is optional.
    ///
    /// # Errors
    /// If the port cannot be bound in IPv4.
    pub(crate) fn start(
        options: &Options,
        found: SightingCallback,
        network: NetworkChanges,
    ) -> Result<BroadcastHandle, DiscoveryError> {
        let port = options.broadcast_port;
        let v4 = open_shared_socket(SocketAddr::from((Ipv4Addr::UNSPECIFIED, port)));
        let v4 = v4.map_err(|source| DiscoveryError::Broadcast { port, source })?;
        let v6 = open_shared_socket(SocketAddr::from((Ipv6Addr::UNSPECIFIED, port))).inspect_err(
            |error| {
                tracing::debug!("discovery by broadcast works without IPv6: {error}");
            },
        );
        let clock = MonotonicClock(options.ticks);
        let now = options.now;
        let (refused, refusal) = watch::channel(None);
        let driver = BroadcastDriver {
            talk: BroadcastSchedule::new(options.beacon.clone(), options.seed, clock.now()),
            v4: Some(v4),
            v6: v6.ok(),
            port,
            broadcasts: Vec::new(),
            indices: Vec::new(),
            looks_at: Tick::START,
            now,
            clock,
            found,
            refusal: refused,
        };
        let (beacon, changed) = watch::channel(options.beacon.clone());
        let task = runtime::spawn(driver.run(changed, network)).abort_handle();
        Ok(BroadcastHandle { beacon, refusal, task })
    }

    /// Why the last broadcast has reached no network, if the system refused it.
    pub(crate) fn last_send_refusal(&self) -> Option<SendRefusal> {
        self.refusal.borrow().clone()
    }

    /// Replaces the beacon of this node.
    pub(crate) fn set_beacon(&self, beacon: Beacon) {
        self.beacon.send_replace(beacon);
    }
}

impl Drop for BroadcastHandle {
    fn drop(&mut self) {
        self.task.abort();
    }
}

impl BroadcastDriver {
    async fn run(mut self, mut changed: watch::Receiver<Beacon>, mut network: NetworkChanges) {
        let mut four = new_receive_buffer();
        let mut six = new_receive_buffer();
        loop {
            let ticks = self.clock.now();
            self.refresh_interfaces(ticks);
            if let Some(packet) = self.talk.take_due_datagram(ticks) {
                let refusal = self.send_to_all_networks(&packet).await;
                if refusal.is_some() {
                    self.talk.schedule_send_within(LAN_REFUSED_RETRY_DELAY, ticks);
                }
                self.refusal.send_replace(refusal);
            }
            let wake = self.talk.next_send_at().min(self.looks_at).since(ticks);
            tokio::select! {
                heard = receive(self.v4.as_ref(), &mut four) => self.on_datagram(&four, heard),
                heard = receive(self.v6.as_ref(), &mut six) => self.on_datagram(&six, heard),
                changed = wait_for_new_beacon(&mut changed) => match changed {
                    Some(beacon) => self.talk.restart(Some(beacon), ticks),
                    None => return,
                },
                () = network.next() => self.looks_at = Tick::START,
                () = time::sleep(wake) => {}
            }
        }
    }

    /// Lists the interfaces if that is due, and starts over in a new network.
    fn refresh_interfaces(&mut self, ticks: Tick) {
        if ticks < self.looks_at {
            return;
        }
        // Other periodic tasks wake at the same time.
        self.looks_at = Tick(ticks.next().0.next_multiple_of(to_millis(LAN_INTERFACES_INTERVAL)));
        let broadcasts = interfaces::broadcast_addresses();
        let indices = interfaces::multicast_indices();
        let new = |index: &&u32| !self.indices.contains(index);
        for index in indices.iter().filter(new) {
            self.v6.as_ref().map(|socket| socket.join_multicast_v6(&MULTICAST_GROUP, *index));
        }
        let is_new = broadcasts.iter().any(|address| !self.broadcasts.contains(address))
            || indices.iter().any(|index| !self.indices.contains(index));
        (self.broadcasts, self.indices) = (broadcasts, indices);
        if is_new {
            self.talk.restart(None, ticks);
        }
    }

    /// Sends to all networks. Errors other than refusals mean that a network is gone.
    async fn send_to_all_networks(&self, packet: &[u8]) -> Option<SendRefusal> {
        let mut subnets = Vec::new();
        let mut groups = Vec::new();
        if let Some(socket) = &self.v4 {
            for &address in &self.broadcasts {
                subnets.push((address.into(), socket.send_to(packet, (address, self.port)).await));
            }
            let _ = socket.send_to(packet, (Ipv4Addr::BROADCAST, self.port)).await;
        }
        if let Some(socket) = &self.v6 {
            for index in &self.indices {
                let group = SocketAddrV6::new(MULTICAST_GROUP, self.port, 0, *index);
                groups.push((MULTICAST_GROUP.into(), socket.send_to(packet, group).await));
            }
        }
        find_send_refusal(&subnets, &groups)
    }

    fn on_datagram(&mut self, buffer: &[u8], heard: io::Result<(usize, SocketAddr)>) {
        let Ok((length, from)) = heard else { return };
        let now = Timestamp((self.now)());
        let ticks = self.clock.now();
        let bytes = buffer.get(..length).unwrap_or_default();
        if let Some(beacon) = self.talk.on_datagram(bytes, from.ip(), now, ticks) {
            let mut hint = from;
            hint.set_port(interfaces::lan_port(&beacon));
            (self.found)(Sighting { beacon, how: PeerSource::Broadcast, hints: vec![hint] });
        }
    }
}

/// The destination of a send, and its result.
type BroadcastSendResult = (IpAddr, io::Result<usize>);

/// A refusal, if no send has worked. IPv6 counts only on a machine without an IPv4 subnet: many firewalls block all of IPv6,
/// and a tunnel takes multicast even if the local network is forbidden.
fn find_send_refusal(
    subnets: &[BroadcastSendResult],
    groups: &[BroadcastSendResult],
) -> Option<SendRefusal> {
    let sends = if subnets.is_empty() { groups } else { subnets };
    if sends.iter().any(|(_, result)| result.is_ok()) {
        return None;
    }
    sends.iter().find_map(|(to, result)| SendRefusal::from_error(result.as_ref().err()?, *to))
}

/// Larger than any valid datagram, so that longer ones are detected.
fn new_receive_buffer() -> Vec<u8> {
    vec![0; BEACON_BYTES_MAX + 64]
}

async fn receive(socket: Option<&UdpSocket>, buffer: &mut [u8]) -> io::Result<(usize, SocketAddr)> {
    let Some(socket) = socket else { return std::future::pending().await };
    let heard = udp::next_datagram(socket, buffer).await;
    if heard.is_err() {
        // A permanent error must not cause a busy loop.
        time::sleep(LAN_ERROR_PAUSE).await;
    }
    heard
}

/// Waits for a new beacon; `None` once the sender is gone.
async fn wait_for_new_beacon(beacon: &mut watch::Receiver<Beacon>) -> Option<Beacon> {
    beacon.changed().await.ok()?;
    Some(beacon.borrow_and_update().clone())
}

/// A socket that several programs on this machine can share. Each of them receives every broadcast.
fn open_shared_socket(address: SocketAddr) -> io::Result<UdpSocket> {
    let socket = Socket::new(Domain::for_address(address), Type::DGRAM, Some(Protocol::UDP))?;
    sockets::share_broadcasts(&socket)?;
    if address.is_ipv6() {
        socket.set_only_v6(true)?;
    } else {
        socket.set_broadcast(true)?;
    }
    socket.set_nonblocking(true)?;
    socket.bind(&address.into())?;
    UdpSocket::from_std(socket.into())
}

#[cfg(test)]
mod tests {
    use io::ErrorKind::{self, NetworkUnreachable, PermissionDenied};

    use super::*;

    #[test]
    fn a_refusal_counts_if_no_network_is_reached() {
        let is_refused = |subnets: &[Option<ErrorKind>], groups: &[Option<ErrorKind>]| {
            let sent = |error: &Option<ErrorKind>| -> BroadcastSendResult {
                (MULTICAST_GROUP.into(), error.map_or(Ok(1), |kind| Err(kind.into())))
            };
            let [subnets, groups] =
                [subnets, groups].map(|errors| errors.iter().map(sent).collect::<Vec<_>>());
            find_send_refusal(&subnets, &groups).is_some()
        };
        let works = None;
        let denied = Some(PermissionDenied);
        let gone = Some(NetworkUnreachable);
        assert!(is_refused(&[gone, denied], &[works]) && is_refused(&[], &[denied]));
        assert!(!is_refused(&[denied, works], &[]) && !is_refused(&[works], &[denied]));
        assert!(!is_refused(&[], &[]) && !is_refused(&[gone], &[gone]));
    }
}
