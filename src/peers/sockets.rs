//! Binds the UDP sockets for peers, and explains failures.

use std::{
    io,
    net::{IpAddr, Ipv4Addr, SocketAddr, UdpSocket},
};

use djdns_api::problem::{BindFailure, DaemonProblem, Problem};
use djdns_config::peers::PeerListen;
use djdns_network::limits::NETWORK_UDP_BUFFER_BYTES;
use djdns_os::{
    platform::Platform,
    sockets::{enlarge_buffers, is_address_missing},
};
use socket2::{Domain, Protocol, Socket, Type};

/// Bound sockets for peers, with problems for the addresses that could not be bound.
#[derive(Debug, Default)]
pub struct PeerSockets {
    pub sockets: Vec<UdpSocket>,
    pub problems: Vec<Problem>,
}

impl PeerSockets {
    /// Binds as many addresses as possible. A node without peers still answers the pages that it
    /// has.
    pub fn open(listen: &PeerListen) -> PeerSockets {
        let mut bound = PeerSockets::default();
        for address in listen.addresses() {
            match bind_with_ipv4_fallback(*address) {
                Ok(socket) => bound.sockets.push(socket),
                Err(error) => bound.problems.push(
                    DaemonProblem::NoPeerSocket(BindFailure::for_udp(*address, &error)).into(),
                ),
            }
        }
        bound
    }
}

/// Binds one address. On a machine without IPv6, `[::]` becomes `0.0.0.0`.
pub fn bind_with_ipv4_fallback(address: SocketAddr) -> io::Result<UdpSocket> {
    let all_of_v4 = SocketAddr::new(IpAddr::V4(Ipv4Addr::UNSPECIFIED), address.port());
    match bind_one(address) {
        Err(error)
            if address.ip().is_unspecified() && address.is_ipv6() && is_address_missing(&error) =>
        {
            bind_one(all_of_v4)
        }
        bound => bound,
    }
}

fn bind_one(address: SocketAddr) -> io::Result<UdpSocket> {
    let socket = Socket::new(Domain::for_address(address), Type::DGRAM, Some(Protocol::UDP))?;
    if address.is_ipv6() {
        // `[::]` accepts IPv4 too. A specific IPv6 address does not.
        socket.set_only_v6(!address.ip().is_unspecified())?;
    }
    if Platform::CURRENT == Platform::Windows {
        // Its default of 64 KiB loses datagrams in each burst of a download.
        enlarge_buffers(&socket, NETWORK_UDP_BUFFER_BYTES, NETWORK_UDP_BUFFER_BYTES)?;
    }
    socket.set_nonblocking(true)?;
    socket.bind(&address.into())?;
    Ok(socket.into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_taken_port_is_explained_and_others_open() {
        let taken = UdpSocket::bind("127.0.0.1:0").unwrap();
        let at = taken.local_addr().unwrap();
        let bound = PeerSockets::open(&PeerListen::At(vec![at, "127.0.0.1:0".parse().unwrap()]));
        assert_eq!(bound.sockets.len(), 1);
        let [problem] = &bound.problems[..] else { panic!("{:?}", bound.problems) };
        let note = problem.to_string();
        let pid = std::process::id().to_string();
        assert!(note.contains("is taken by") && note.contains(&pid), "{note}");
        assert!(note.contains("--listen") && note.contains("[peers]"), "{note}");
    }

    #[test]
    fn the_ipv6_wildcard_accepts_ipv4() {
        let bound = PeerSockets::open(&PeerListen::At(vec!["[::]:0".parse().unwrap()]));
        let port = bound.sockets[0].local_addr().unwrap().port();
        let from = UdpSocket::bind("127.0.0.1:0").unwrap();
        from.send_to(b"x", (Ipv4Addr::LOCALHOST, port)).unwrap();
        let mut byte = [0];
        bound.sockets[0].set_nonblocking(false).unwrap();
        bound.sockets[0].set_read_timeout(Some(std::time::Duration::from_secs(10))).unwrap();
        assert_eq!(bound.sockets[0].recv(&mut byte).unwrap(), 1);
    }

    #[test]
    fn off_opens_no_socket_without_a_notice() {
        let bound = PeerSockets::open(&PeerListen::Off);
        assert!(bound.sockets.is_empty() && bound.problems.is_empty());
    }
}
