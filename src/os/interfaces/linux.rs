//! Routes and address states, and notifications of their changes (rtnetlink(7)).

use std::{io, net::IpAddr, os::fd::OwnedFd};

use djdns_base::util::octets::to_ip;
use rustix::net::{
    AddressFamily, RecvFlags, SendFlags, SocketFlags, SocketType, netlink::SocketAddrNetlink,
};
use tokio::{net::UdpSocket, time::sleep};

use super::{AddressState, DefaultRoute};
use crate::limits::INTERFACES_SETTLE_DELAY;

const HEADER_BYTES: usize = 16;
/// The sizes of `struct rtmsg` and `struct ifaddrmsg`, which precede the attributes.
const ROUTE_BYTES: usize = 12;
const ADDRESS_BYTES: usize = 8;
/// The kernel sends at most this much in one datagram.
const DATAGRAM_BYTES_MAX: usize = 32 * 1024;

/// Where the packets to an address arrive.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RouteKind {
    /// On this machine: an interface has the address, or a local route covers it.
    Local,
    Remote,
    /// At several machines, which may include this one.
    Group,
}

/// Whether packets to this address stay on this machine.
pub fn is_local(address: IpAddr) -> bool {
    find_route_kind(address) == Some(RouteKind::Local)
}

/// `None` if there is no route, or the kernel does not say.
pub fn find_route_kind(address: IpAddr) -> Option<RouteKind> {
    /// The offset of `rtm_type` in `struct rtmsg`.
    const TYPE: usize = 7;
    let address = address.to_canonical();
    Some(match *request_route(address)?.get(TYPE)? {
        libc::RTN_LOCAL | libc::RTN_ANYCAST => RouteKind::Local,
        libc::RTN_UNICAST if !address.is_multicast() => RouteKind::Remote,
        _ => RouteKind::Group,
    })
}

/// The kernel's message about the route to an address.
fn request_route(destination: IpAddr) -> Option<Vec<u8>> {
    let (family, destination) = match destination {
        IpAddr::V4(ip) => (libc::AF_INET as u8, ip.octets().to_vec()),
        IpAddr::V6(ip) => (libc::AF_INET6 as u8, ip.octets().to_vec()),
    };
    let mut body = vec![0; ROUTE_BYTES];
    (body[0], body[1]) = (family, destination.len() as u8 * 8);
    body.extend((4 + destination.len() as u16).to_ne_bytes());
    body.extend(libc::RTA_DST.to_ne_bytes());
    body.extend(destination);
    request(libc::RTM_GETROUTE, 0, &body).ok()?.into_iter().next()
}

pub(super) fn route_to(destination: IpAddr) -> Option<DefaultRoute> {
    let route = request_route(destination)?;
    let find = |kind| attribute(route.get(ROUTE_BYTES..)?, kind);
    Some(DefaultRoute {
        interface: u32::from_ne_bytes(find(libc::RTA_OIF)?.try_into().ok()?),
        gateway: find(libc::RTA_GATEWAY).and_then(to_ip),
        source: find(libc::RTA_PREFSRC).and_then(|ip| <[u8; 4]>::try_from(ip).ok()).map(From::from),
    })
}

/// This machine's IPv6 addresses with their states.
pub fn ipv6_states() -> Vec<(IpAddr, AddressState)> {
    let mut body = [0; ADDRESS_BYTES];
    body[0] = libc::AF_INET6 as u8;
    let read = |message: &Vec<u8>| {
        let find = |kind| attribute(message.get(ADDRESS_BYTES..)?, kind);
        let address = find(libc::IFA_LOCAL).or_else(|| find(libc::IFA_ADDRESS))?;
        let has = |flag: u32| u32::from(message[2]) & flag != 0;
        let state = AddressState {
            is_tentative: has(libc::IFA_F_TENTATIVE),
            is_deprecated: has(libc::IFA_F_DEPRECATED),
            is_temporary: has(libc::IFA_F_TEMPORARY),
        };
        Some((to_ip(address)?, state))
    };
    let messages = request(libc::RTM_GETADDR, libc::NLM_F_DUMP, &body).unwrap_or_default();
    messages.iter().filter_map(read).collect()
}

/// Sends a request. Returns the bodies of the responses, or none if the kernel refuses it.
fn request(kind: u16, flags: i32, body: &[u8]) -> io::Result<Vec<Vec<u8>>> {
    let socket = open(0)?;
    let length = (HEADER_BYTES + body.len()) as u32;
    let all_flags = (flags | libc::NLM_F_REQUEST) as u16;
    let message =
        [&length.to_ne_bytes()[..], &kind.to_ne_bytes(), &all_flags.to_ne_bytes(), &[0; 8], body];
    rustix::net::send(&socket, &message.concat(), SendFlags::empty())?;
    let mut bodies = Vec::new();
    let mut buffer = vec![0; DATAGRAM_BYTES_MAX];
    // The kernel queues each part of its response before `send` or the previous `recv` returns.
    while let Ok((length, _)) = rustix::net::recv(&socket, &mut buffer[..], RecvFlags::empty()) {
        let mut rest = &buffer[..length];
        while let Some(&[a, b, c, d, kind_a, kind_b]) = rest.first_chunk() {
            let length = u32::from_ne_bytes([a, b, c, d]) as usize;
            let is_data = i32::from(u16::from_ne_bytes([kind_a, kind_b])) >= libc::NLMSG_MIN_TYPE;
            let Some(body) = rest.get(HEADER_BYTES..length).filter(|_| is_data) else {
                return Ok(bodies);
            };
            bodies.push(body.to_vec());
            rest = rest.get(length.next_multiple_of(4)..).unwrap_or_default();
        }
    }
    Ok(bodies)
}

/// The value of the first attribute of a kind.
fn attribute(mut attributes: &[u8], kind: u16) -> Option<&[u8]> {
    loop {
        let &[a, b, kind_a, kind_b] = attributes.first_chunk()?;
        let length = usize::from(u16::from_ne_bytes([a, b]));
        let value = attributes.get(4..length)?;
        if u16::from_ne_bytes([kind_a, kind_b]) == kind {
            return Some(value);
        }
        attributes = attributes.get(length.next_multiple_of(4)..)?;
    }
}

fn open(groups: i32) -> io::Result<OwnedFd> {
    let flags = SocketFlags::CLOEXEC | SocketFlags::NONBLOCK;
    let socket = rustix::net::socket_with(AddressFamily::NETLINK, SocketType::RAW, flags, None)?;
    rustix::net::bind(&socket, &SocketAddrNetlink::new(0, groups as u32))?;
    Ok(socket)
}

/// Notifications about links, addresses and routes.
pub(super) struct ChangeSource(Option<UdpSocket>);

impl ChangeSource {
    /// Subscribes, in the current tokio runtime. Where netlink is forbidden there are no notifications.
    pub(crate) fn subscribe() -> ChangeSource {
        let groups = libc::RTMGRP_LINK
            | libc::RTMGRP_IPV4_IFADDR
            | libc::RTMGRP_IPV4_ROUTE
            | libc::RTMGRP_IPV6_IFADDR
            | libc::RTMGRP_IPV6_ROUTE;
        // Receiving works as for any datagram socket, and `AsyncFd` would need unsafe code.
        let socket = open(groups).and_then(|socket| UdpSocket::from_std(socket.into()));
        let failed = |error: &io::Error| {
            tracing::debug!("cannot watch the network interfaces for changes: {error}");
        };
        ChangeSource(socket.inspect_err(failed).ok())
    }

    /// Waits until something may have changed. No notification is lost if this is cancelled.
    pub(crate) async fn next(&self) {
        let Some(socket) = &self.0 else { return std::future::pending().await };
        // The content does not matter, and so neither does an overflow of the queue.
        let _ = socket.peek(&mut [0; 1]).await;
        sleep(INTERFACES_SETTLE_DELAY).await;
        let is_overflow = |error: io::Error| error.raw_os_error() == Some(libc::ENOBUFS);
        while socket.try_recv(&mut [0; 1]).err().is_none_or(is_overflow) {}
    }
}
