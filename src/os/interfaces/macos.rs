//! Gateways from the routing table, states of IPv6 addresses, and changes from the routing socket (route(4)).

use std::{
    io::{self, Read},
    net::{IpAddr, Ipv6Addr},
    os::fd::AsRawFd,
    thread,
};

use socket2::{Domain, Socket, Type};

use super::{AddressState, route_messages};
use crate::sysctl;

const _: () = assert!(size_of::<libc::rt_msghdr>() == route_messages::HEADER_BYTES);

/// The gateway of an interface's default route, in the family of `destination`.
pub(super) fn gateway(interface: u32, destination: IpAddr) -> Option<IpAddr> {
    let family = if destination.is_ipv4() { libc::AF_INET } else { libc::AF_INET6 };
    let mut name =
        [libc::CTL_NET, libc::PF_ROUTE, 0, family, libc::NET_RT_FLAGS, libc::RTF_GATEWAY];
    route_messages::default_gateway(&sysctl::read(&mut name).ok()?, interface)
}

/// This machine's IPv6 addresses with their states.
pub fn ipv6_states() -> Vec<(IpAddr, AddressState)> {
    let Ok(socket) = Socket::new(Domain::IPV6, Type::DGRAM, None) else { return Vec::new() };
    let state = |interface: &if_addrs::Interface| {
        let IpAddr::V6(ip) = interface.ip() else { return None };
        let flags = flags(&socket, &interface.name, ip)?;
        let state = AddressState {
            is_tentative: flags & (libc::IN6_IFF_TENTATIVE | libc::IN6_IFF_DUPLICATED) != 0,
            is_deprecated: flags & (libc::IN6_IFF_DEPRECATED | libc::IN6_IFF_DETACHED) != 0,
            is_temporary: flags & libc::IN6_IFF_TEMPORARY != 0,
        };
        Some((interface.ip(), state))
    };
    if_addrs::get_if_addrs().unwrap_or_default().iter().filter_map(state).collect()
}

#[expect(unsafe_code, reason = "no library has SIOCGIFAFLAG_IN6")]
fn flags(socket: &Socket, interface: &str, ip: Ipv6Addr) -> Option<i32> {
    // SAFETY: all zeros is a value of this type: numbers and a null pointer.
    let mut request: libc::in6_ifreq = unsafe { std::mem::zeroed() };
    for (to, from) in request.ifr_name[..libc::IFNAMSIZ - 1].iter_mut().zip(interface.bytes()) {
        *to = from.cast_signed();
    }
    request.ifr_ifru.ifru_addr = libc::sockaddr_in6 {
        sin6_len: size_of::<libc::sockaddr_in6>() as u8,
        sin6_family: libc::AF_INET6 as u8,
        sin6_port: 0,
        sin6_flowinfo: 0,
        sin6_addr: libc::in6_addr { s6_addr: ip.octets() },
        sin6_scope_id: 0,
    };
    // SAFETY: the kernel reads and writes one `in6_ifreq`, and every bit pattern is valid for its flags.
    unsafe {
        let done = libc::ioctl(socket.as_raw_fd(), libc::SIOCGIFAFLAG_IN6, &raw mut request);
        (done == 0).then_some(request.ifr_ifru.ifru_flags6)
    }
}

/// Calls `changed` after each change, on a thread of its own.
pub(super) fn watch(changed: fn()) -> io::Result<()> {
    let mut socket = Socket::new(Domain::from(libc::PF_ROUTE), Type::from(libc::SOCK_RAW), None)?;
    let listen = move || {
        // Only the header of a message matters.
        let mut message = [0; route_messages::HEADER_BYTES];
        loop {
            match socket.read(&mut message) {
                Ok(0) => return,
                Ok(length) if route_messages::is_change(&message[..length]) => changed(),
                Ok(_) => {}
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                // Messages were lost.
                Err(error) if error.raw_os_error() == Some(libc::ENOBUFS) => changed(),
                Err(error) => return tracing::debug!("cannot read the routing socket: {error}"),
            }
        }
    };
    thread::Builder::new().name("interfaces".to_owned()).spawn(listen).map(drop)
}
