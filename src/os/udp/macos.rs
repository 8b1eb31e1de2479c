//! Finds a router with an ICMP socket, which needs no privileges on macOS (icmp(4)). Compiled for the tests of every system.

use std::net::{Ipv4Addr, SocketAddr};

use super::TIME_EXCEEDED;

/// Sends one octet on a connected IPv4 socket, and returns the router at which its TTL ran out, as traceroute does.
#[cfg(target_os = "macos")]
pub fn router_at(
    socket: &std::net::UdpSocket,
    ttl: u8,
    timeout: std::time::Duration,
) -> std::io::Result<Option<Ipv4Addr>> {
    use std::io::Read;

    use socket2::{Domain, Protocol, Socket, Type};

    /// The socket also gets the ICMP packets of other programs. This many are skipped (choice).
    const PACKETS_MAX: usize = 8;

    let mut icmp = Socket::new(Domain::IPV4, Type::DGRAM, Some(Protocol::ICMPV4))?;
    icmp.set_read_timeout(Some(timeout))?;
    socket.set_ttl(ttl.into())?;
    socket.send(&[0])?;
    let from = socket.local_addr()?;
    let mut packet = [0; 256];
    for _ in 0..PACKETS_MAX {
        let length = icmp.read(&mut packet)?;
        if let Some(router) = reporting_router(&packet[..length], from) {
            return Ok(Some(router));
        }
    }
    Ok(None)
}

/// The sender of an IP packet with the ICMP message that the TTL of a UDP datagram from `from` ran out.
fn reporting_router(packet: &[u8], from: SocketAddr) -> Option<Ipv4Addr> {
    const UDP: u8 = 17;
    fn payload(packet: &[u8]) -> Option<&[u8]> {
        packet.get(4 * usize::from(packet.first()? & 0x0f)..)
    }
    let icmp = payload(packet)?;
    let quoted = icmp.get(8..)?;
    let is_meant = icmp[0] == TIME_EXCEEDED
        && *quoted.get(9)? == UDP
        && payload(quoted)?.starts_with(&from.port().to_be_bytes());
    let router: [u8; 4] = *packet.get(12..)?.first_chunk()?;
    is_meant.then_some(router.into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_error_of_our_datagram_names_a_router() {
        let header = |protocol: u8, from: [u8; 4]| {
            [&[0x45, 0, 0, 0, 0, 0, 0, 0, 1, protocol, 0, 0][..], &from, &[0; 4]].concat()
        };
        let packet = |kind: u8| {
            let icmp = vec![kind, 0, 0, 0, 0, 0, 0, 0];
            let udp = vec![1, 2, 0, 9, 0, 9, 0, 0];
            [header(1, [10, 0, 0, 1]), icmp, header(17, [10, 0, 0, 7]), udp].concat()
        };
        let from = |port: u16| SocketAddr::from(([10, 0, 0, 7], port));
        assert_eq!(reporting_router(&packet(11), from(0x102)), Some(Ipv4Addr::new(10, 0, 0, 1)));
        assert_eq!(reporting_router(&packet(11), from(0x103)), None);
        assert_eq!(reporting_router(&packet(3), from(0x102)), None);
        (0..50).for_each(|end| assert_eq!(reporting_router(&packet(11)[..end], from(0x102)), None));
    }
}
