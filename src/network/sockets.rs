//! UDP sockets for peer connections.

use std::{
    io,
    net::{Ipv4Addr, Ipv6Addr, SocketAddr, UdpSocket},
};

use djdns_os::sockets;
use socket2::{Domain, Protocol, Socket, Type};

use crate::limits::NETWORK_UDP_BUFFER_BYTES;

/// Why an address cannot be bound.
#[derive(Debug, thiserror::Error)]
pub enum ListenError {
    #[error(
        "another program listens on {0} (UDP), perhaps another djdns\n\
             Choose another port, or stop that program"
    )]
    Taken(SocketAddr),
    #[error("no permission to listen on {0} (UDP). Choose port 1024 or higher")]
    NotAllowed(SocketAddr),
    #[error("this machine has no address {0}")]
    NoSuchAddress(SocketAddr),
    #[error("cannot listen on {address} (UDP)")]
    Io { address: SocketAddr, source: io::Error },
}

/// Binds every address. `[::]` accepts IPv4 as well, unless `0.0.0.0` is listed too. On a machine without IPv6 it
/// means `0.0.0.0`.
///
/// # Errors
/// The first [`ListenError`]. Then no address stays bound.
pub(super) fn bind(addresses: &[SocketAddr]) -> Result<Vec<UdpSocket>, ListenError> {
    let any_v4 = |address: &SocketAddr| address.ip() == Ipv4Addr::UNSPECIFIED;
    let both = !addresses.iter().any(any_v4);
    addresses.iter().map(|address| bind_one(*address, both)).collect()
}

fn bind_one(address: SocketAddr, both: bool) -> Result<UdpSocket, ListenError> {
    let any_v6 = address.ip() == Ipv6Addr::UNSPECIFIED;
    let bound = open_udp_socket(address, any_v6 && both).or_else(|error| {
        let instead = SocketAddr::new(Ipv4Addr::UNSPECIFIED.into(), address.port());
        if any_v6 && both && sockets::is_address_missing(&error) {
            open_udp_socket(instead, false)
        } else {
            Err(error)
        }
    });
    bound.map_err(|source| match source.kind() {
        io::ErrorKind::AddrInUse => ListenError::Taken(address),
        io::ErrorKind::PermissionDenied => ListenError::NotAllowed(address),
        io::ErrorKind::AddrNotAvailable => ListenError::NoSuchAddress(address),
        _ => ListenError::Io { address, source },
    })
}

fn open_udp_socket(address: SocketAddr, both: bool) -> io::Result<UdpSocket> {
    let socket = Socket::new(Domain::for_address(address), Type::DGRAM, Some(Protocol::UDP))?;
    if address.is_ipv6() {
        socket.set_only_v6(!both)?;
    }
    if !address.ip().is_unspecified() {
        sockets::allow_absent_address(&socket, address)?;
    }
    enlarge_buffers(&socket);
    socket.set_nonblocking(true)?;
    socket.bind(&address.into())?;
    Ok(socket.into())
}

/// The system may grant less, which costs speed only.
pub(super) fn enlarge_buffers(socket: &Socket) {
    let _ = socket.set_recv_buffer_size(NETWORK_UDP_BUFFER_BYTES);
    let _ = socket.set_send_buffer_size(NETWORK_UDP_BUFFER_BYTES);
}

/// Checks that this machine has a route to a unicast address, without sending a packet.
///
/// # Errors
/// The system's error, or that the address is one of several machines.
pub(super) fn check_route_to(address: SocketAddr) -> io::Result<()> {
    let ip = address.ip().to_canonical();
    if ip.is_multicast() {
        return Err(not_unicast_error("a multicast address"));
    }
    // On Windows a new IPv6 socket takes no mapped address.
    let address = if ip.is_ipv4() { SocketAddr::new(ip, address.port()) } else { address };
    let socket = Socket::new(Domain::for_address(address), Type::DGRAM, Some(Protocol::UDP))?;
    let Err(error) = socket.connect(&address.into()) else { return Ok(()) };
    // Linux refuses a broadcast address unless SO_BROADCAST is set (socket(7)).
    let is_broadcast = error.kind() == io::ErrorKind::PermissionDenied
        && ip.is_ipv4()
        && socket.set_broadcast(true).is_ok()
        && socket.connect(&address.into()).is_ok();
    Err(if is_broadcast { not_unicast_error("the broadcast address of a network") } else { error })
}

fn not_unicast_error(what: &str) -> io::Error {
    io::Error::other(format!("it is {what}. Use the address of one machine"))
}

/// Rates how well a socket bound to `bound` can reach `address`, higher is better. None: it cannot.
pub(super) fn score_socket_for_address(
    bound: SocketAddr,
    both: bool,
    address: SocketAddr,
) -> Option<u8> {
    let family = bound.is_ipv4() == address.is_ipv4() || (both && bound.ip().is_unspecified());
    let alike = bound.ip().is_loopback() == address.ip().is_loopback();
    match (family, bound.ip().is_unspecified(), alike) {
        (false, _, _) => None,
        (true, true, _) => Some(2),
        (true, false, true) => Some(1),
        (true, false, false) => Some(0),
    }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::*;

    fn address(text: &str) -> SocketAddr {
        text.parse().unwrap()
    }

    #[test]
    fn errors_name_the_address() {
        let first = bind(&[address("127.0.0.1:0")]).unwrap();
        let taken = first[0].local_addr().unwrap();
        let error = bind(&[taken]).unwrap_err();
        assert_matches!(error, ListenError::Taken(address) if address == taken, "{error}");
        assert!(error.to_string().contains("another djdns"), "{error}");
        // On Linux an address may come later.
        let absent = bind(&[address("192.0.2.77:0")]);
        if cfg!(all(target_os = "linux", not(feature = "portable"))) {
            assert_eq!(absent.unwrap()[0].local_addr().unwrap().ip(), address("192.0.2.77:0").ip());
        } else {
            assert_matches!(absent, Err(ListenError::NoSuchAddress(_)));
        }
    }

    #[test]
    fn broadcast_and_multicast_addresses_are_refused() {
        let check = |text: &str, expect: Option<&str>| {
            let said = check_route_to(address(text)).err().map(|error| error.to_string());
            assert_eq!(said.is_some(), expect.is_some(), "{text}: {said:?}");
            assert!(said.is_none_or(|said| said.contains(expect.unwrap_or_default())), "{text}");
        };
        check("127.0.0.1:31415", None);
        if cfg!(target_os = "linux") {
            check("127.255.255.255:31415", Some("the broadcast address of a network"));
            check("[::ffff:127.255.255.255]:31415", Some("the broadcast address of a network"));
        }
        check("224.0.0.251:31415", Some("a multicast address"));
        check("[ff02::fb]:31415", Some("a multicast address"));
    }

    #[test]
    fn sockets_are_rated_by_reachability() {
        let check = |bound: &str, both: bool, to: &str, expect: Option<u8>| {
            assert_eq!(
                score_socket_for_address(address(bound), both, address(to)),
                expect,
                "{bound} to {to}"
            );
        };
        check("[::]:1", true, "192.0.2.1:1", Some(2));
        check("[::]:1", false, "192.0.2.1:1", None);
        check("0.0.0.0:1", false, "192.0.2.1:1", Some(2));
        check("0.0.0.0:1", false, "[2001:db8::1]:1", None);
        check("127.0.0.1:1", false, "127.0.0.2:1", Some(1));
        check("127.0.0.1:1", false, "192.0.2.1:1", Some(0));
    }
}
