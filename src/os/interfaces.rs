//! Routes, address states and indices of network interfaces, and notifications of their changes (rtnetlink(7)).

use std::{
    io,
    net::{IpAddr, Ipv4Addr, Ipv6Addr},
    os::fd::OwnedFd,
    path::Path,
};

use rustix::net::{
    AddressFamily, RecvFlags, SendFlags, SocketFlags, SocketType, netlink::SocketAddrNetlink,
};
use tokio::{net::UdpSocket, time::sleep};

use crate::limits::INTERFACES_SETTLE;

const HEADER_BYTES: usize = 16;
/// The sizes of `struct rtmsg` and `struct ifaddrmsg`, which precede the attributes.
const ROUTE_BYTES: usize = 12;
const ADDRESS_BYTES: usize = 8;
/// The kernel sends at most this much in one datagram.
const DATAGRAM_BYTES_MAX: usize = 32 * 1024;

/// The route to the internet in one address family.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Route {
    /// The index of the interface.
    pub interface: u32,
    /// A tunnel has none.
    pub gateway: Option<IpAddr>,
    /// This machine's address on it. Only for IPv4: for IPv6 the kernel names a temporary address.
    pub source: Option<Ipv4Addr>,
}

/// The routes that packets to the internet take, for IPv4 and IPv6. No packet is sent.
pub(crate) fn default_routes() -> [Option<Route>; 2] {
    // Addresses for documentation (RFC 5737, RFC 3849) have no route of their own.
    let v4 = Ipv4Addr::new(203, 0, 113, 254).octets();
    let v6 = Ipv6Addr::new(0x2001, 0xdb8, 0xffff, 0, 0, 0, 0, 1).octets();
    [route_to(libc::AF_INET as u8, &v4), route_to(libc::AF_INET6 as u8, &v6)]
}

/// Whether packets to this address stay on this machine: an interface has it, or a local route covers it.
pub(crate) fn is_local(address: IpAddr) -> bool {
    /// The offset of `rtm_type` in `struct rtmsg`.
    const TYPE: usize = 7;
    let route = match address.to_canonical() {
        IpAddr::V4(ip) => request_route(libc::AF_INET as u8, &ip.octets()),
        IpAddr::V6(ip) => request_route(libc::AF_INET6 as u8, &ip.octets()),
    };
    route.is_some_and(|route| {
        matches!(route.get(TYPE), Some(&(libc::RTN_LOCAL | libc::RTN_ANYCAST)))
    })
}

/// The kernel's message about the route to an address.
fn request_route(family: u8, destination: &[u8]) -> Option<Vec<u8>> {
    let mut body = vec![0; ROUTE_BYTES];
    (body[0], body[1]) = (family, destination.len() as u8 * 8);
    body.extend((4 + destination.len() as u16).to_ne_bytes());
    body.extend(libc::RTA_DST.to_ne_bytes());
    body.extend(destination);
    request(libc::RTM_GETROUTE, 0, &body).ok()?.into_iter().next()
}

fn route_to(family: u8, destination: &[u8]) -> Option<Route> {
    let route = request_route(family, destination)?;
    let find = |kind| attribute(route.get(ROUTE_BYTES..)?, kind);
    Some(Route {
        interface: u32::from_ne_bytes(find(libc::RTA_OIF)?.try_into().ok()?),
        gateway: find(libc::RTA_GATEWAY).and_then(ip),
        source: find(libc::RTA_PREFSRC).and_then(|ip| <[u8; 4]>::try_from(ip).ok()).map(From::from),
    })
}

/// The index of the interface with this name. `read` returns the text of a system file.
pub(crate) fn index_of(name: &str, read: impl FnOnce(&Path) -> Option<String>) -> Option<u32> {
    if name.contains('/') || name.starts_with('.') {
        return None;
    }
    read(&Path::new("/sys/class/net").join(name).join("ifindex"))?.trim().parse().ok()
}

/// The state of an IPv6 address (RFC 4862).
#[derive(Clone, Copy, Default)]
pub(crate) struct AddressState {
    /// Duplicate address detection is under way, or has failed.
    pub is_tentative: bool,
    pub is_deprecated: bool,
    /// A privacy address (RFC 8981).
    pub is_temporary: bool,
}

/// This machine's IPv6 addresses with their states.
pub(crate) fn ipv6_states() -> Vec<(IpAddr, AddressState)> {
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
        Some((ip(address)?, state))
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
    let (mut bodies, mut buffer) = (Vec::new(), vec![0; DATAGRAM_BYTES_MAX]);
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

fn ip(bytes: &[u8]) -> Option<IpAddr> {
    let v4 = <[u8; 4]>::try_from(bytes).map(IpAddr::from);
    v4.or_else(|_| <[u8; 16]>::try_from(bytes).map(IpAddr::from)).ok()
}

fn open(groups: i32) -> io::Result<OwnedFd> {
    let flags = SocketFlags::CLOEXEC | SocketFlags::NONBLOCK;
    let socket = rustix::net::socket_with(AddressFamily::NETLINK, SocketType::RAW, flags, None)?;
    rustix::net::bind(&socket, &SocketAddrNetlink::new(0, groups as u32))?;
    Ok(socket)
}

/// Notifications about links, addresses and routes.
pub(crate) struct NetworkChanges(Option<UdpSocket>);

impl NetworkChanges {
    /// Subscribes, in the current tokio runtime. Where netlink is forbidden there are no notifications.
    pub fn subscribe() -> NetworkChanges {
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
        NetworkChanges(socket.inspect_err(failed).ok())
    }

    /// Waits until something may have changed. No notification is lost if this is cancelled.
    pub async fn next(&self) {
        let Some(socket) = &self.0 else { return std::future::pending().await };
        // The content does not matter, and so neither does an overflow of the queue.
        let _ = socket.peek(&mut [0; 1]).await;
        sleep(INTERFACES_SETTLE).await;
        let is_overflow = |error: io::Error| error.raw_os_error() == Some(libc::ENOBUFS);
        while socket.try_recv(&mut [0; 1]).err().is_none_or(is_overflow) {}
    }
}
