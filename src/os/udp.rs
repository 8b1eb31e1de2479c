//! Single UDP datagrams with options that the standard library does not have: the local address, and the TTL.
//!
//! Receiving on Windows fails in two cases that concern one datagram only: an earlier datagram caused an ICMP error, or a
//! datagram is longer than the buffer. A loop that receives has to continue after both.

#[cfg(target_os = "linux")]
mod linux;
#[cfg(any(target_os = "macos", all(unix, test)))]
mod macos;
#[cfg(not(all(target_os = "linux", not(feature = "portable"))))]
mod portable;

cfg_select! {
    unix => {
        mod unix;
        use self::unix as system;
    }
    windows => {
        mod windows;
        use self::windows as system;
        pub use self::windows::router_at;
    }
}

use std::{
    io,
    net::{SocketAddr, SocketAddrV4, UdpSocket},
};

use socket2::{SockRef, Socket};
pub(crate) use system::LocalAddress;
pub use system::{bind_random_port, is_too_long};
pub(super) use system::{try_receive, try_send};
use tokio::io::Interest;

#[cfg(target_os = "linux")]
pub use self::linux::router_at;
#[cfg(all(target_os = "linux", not(feature = "portable")))]
pub use self::linux::send_with_ttl;
#[cfg(target_os = "macos")]
pub use self::macos::router_at;
#[cfg(not(all(target_os = "linux", not(feature = "portable"))))]
pub use self::portable::send_with_ttl;

/// The ICMP type of a packet whose TTL ran out (RFC 792).
#[cfg(unix)]
const TIME_EXCEEDED: u8 = 11;

/// The length, the source and the destination of a datagram.
type ReceivedDatagramInfo = (usize, SocketAddr, Option<LocalAddress>);

/// Makes a socket on `0.0.0.0` or `[::]` report the destination of each datagram, so that the response can leave from that
/// address. Other sockets have only one address, and macOS would unbind them from it when they name a source.
pub fn report_local_addresses(socket: &UdpSocket) -> io::Result<()> {
    if socket.local_addr()?.ip().is_unspecified() {
        system::request_packet_info(socket)?;
    }
    Ok(())
}

/// Receives a datagram on a non-blocking socket, if one is waiting.
pub fn receive(socket: &UdpSocket, buffer: &mut [u8]) -> Option<ReceivedDatagramInfo> {
    try_receive(&SockRef::from(socket), buffer).ok()
}

/// Waits for a datagram. It skips the errors of Windows that concern one datagram only.
pub async fn next_datagram(
    socket: &tokio::net::UdpSocket,
    buffer: &mut [u8],
) -> io::Result<(usize, SocketAddr)> {
    loop {
        match socket.recv_from(buffer).await {
            Err(error) if is_too_long(&error) || error.kind() == io::ErrorKind::ConnectionReset => {
            }
            received => return received,
        }
    }
}

/// Waits for a datagram on a connected socket. Fails if the other side's port is closed.
///
/// Wine reports a closed port only as readiness, which never ends. tokio's `recv` would retry forever, without yielding.
pub async fn next_response(socket: &tokio::net::UdpSocket, buffer: &mut [u8]) -> io::Result<usize> {
    loop {
        let ready = socket.ready(Interest::READABLE | Interest::ERROR).await?;
        match socket.try_recv(buffer) {
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => {
                if ready.is_error() || ready.is_read_closed() {
                    return Err(socket
                        .take_error()?
                        .unwrap_or(io::ErrorKind::ConnectionRefused.into()));
                }
            }
            received => return received,
        }
    }
}

/// Sends a datagram, from this address if there is one. A datagram that cannot be sent counts as lost.
pub fn send(socket: &UdpSocket, datagram: &[u8], to: SocketAddr, from: Option<&LocalAddress>) {
    let _ = try_send(&SockRef::from(socket), datagram, to, from);
}

/// Sends a datagram to an IPv4 address, also on a socket for both families.
pub fn send_to_v4(socket: &Socket, datagram: &[u8], to: SocketAddrV4) -> io::Result<()> {
    let to = if socket.local_addr()?.is_ipv6() {
        SocketAddr::from((to.ip().to_ipv6_mapped(), to.port()))
    } else {
        SocketAddr::from(to)
    };
    socket.send_to(datagram, &to.into()).map(drop)
}

/// Sets the "don't fragment" bit on the IPv4 datagrams of a socket, where that saves time: on Linux.
pub fn skip_fragment_ids(socket: &UdpSocket) {
    // The datagrams are the same without it.
    #[cfg(target_os = "linux")]
    let _ = linux::forbid_fragments(socket);
    #[cfg(not(target_os = "linux"))]
    let _ = socket;
}

#[cfg(test)]
mod tests {
    use socket2::{Domain, Type};

    use super::*;

    #[test]
    fn a_response_leaves_from_the_queried_address() {
        let server = UdpSocket::bind("0.0.0.0:0").unwrap();
        report_local_addresses(&server).unwrap();
        // The loopback interface of macOS has one address.
        let host = if cfg!(target_os = "macos") { 1 } else { 53 };
        let queried = SocketAddr::from(([127, 0, 0, host], server.local_addr().unwrap().port()));
        let client = UdpSocket::bind("127.0.0.1:0").unwrap();
        client.send_to(b"query", queried).unwrap();
        server.peek_from(&mut [0; 16]).unwrap();
        let (length, from, local) = receive(&server, &mut [0; 16]).unwrap();
        assert_eq!((length, from, local.is_some()), (5, client.local_addr().unwrap(), true));
        send(&server, b"response", from, local.as_ref());
        assert_eq!(client.recv_from(&mut [0; 16]).unwrap(), (8, queried));
    }

    #[tokio::test]
    async fn a_closed_port_ends_the_wait_for_a_response() {
        let server = UdpSocket::bind("127.0.0.1:0").unwrap();
        let client = tokio::net::UdpSocket::bind("127.0.0.1:0").await.unwrap();
        client.connect(server.local_addr().unwrap()).await.unwrap();
        server.send_to(b"response", client.local_addr().unwrap()).unwrap();
        assert_eq!(next_response(&client, &mut [0; 16]).await.unwrap(), 8);
        // Unlike a closed socket, this one cannot live on in a child process of another test.
        server.connect(server.local_addr().unwrap()).unwrap();
        client.send(b"query").await.unwrap();
        assert!(next_response(&client, &mut [0; 16]).await.is_err());
    }

    #[test]
    fn a_low_ttl_is_for_one_datagram() {
        let both = Socket::new(Domain::IPV6, Type::DGRAM, None).unwrap();
        both.set_only_v6(false).unwrap();
        both.bind(&"[::]:0".parse::<SocketAddr>().unwrap().into()).unwrap();
        let server = UdpSocket::bind("127.0.0.1:0").unwrap();
        let SocketAddr::V4(to) = server.local_addr().unwrap() else { unreachable!() };
        for socket in [both.into(), UdpSocket::bind("127.0.0.1:0").unwrap()] {
            let ttls = || (socket.ttl().ok(), SockRef::from(&socket).unicast_hops_v6().ok());
            let before = ttls();
            send_with_ttl(&SockRef::from(&socket), to, 2).unwrap();
            assert_eq!((server.recv(&mut [0; 16]).unwrap(), ttls()), (1, before));
        }
    }
}
