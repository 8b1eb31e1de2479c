//! The request by which a peer is asked for nodes of the DHT (D3).
//!
//! Its tag is in the table of `base::wire::request_kind`. One contact of any kind is enough to join the DHT, and no
//! public host is needed.

use std::net::{IpAddr, Ipv4Addr, SocketAddr, SocketAddrV4};

use djdns_base::limits::REQUEST_BYTES_MAX;
use djdns_page::{codec, codec::tagged, entry::Rdata};

use crate::limits::DHT_HANDED_MAX;

tagged! {
    /// A request about the DHT.
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub enum Request {
/// At most so many nodes of the DHT.
        19 => Nodes(u8),
    }
}

impl Request {
    /// Encodes the message.
    pub fn encode(&self) -> Vec<u8> {
        codec::encode(self)
    }

    /// Reads a request. `None` if it is malformed.
    pub fn decode(bytes: &[u8]) -> Option<Request> {
        codec::decode(bytes, REQUEST_BYTES_MAX).ok()
    }
}

/// Encodes the answer: 4 octets of address and 2 of port for each node. The answering node itself has the address 0.0.0.0.
pub fn write_nodes(nodes: &[SocketAddrV4]) -> Vec<u8> {
    let octets = |node: &SocketAddrV4| {
        let octets = [&node.ip().octets()[..], &node.port().to_be_bytes()].concat();
        Rdata(octets.into())
    };
    codec::encode(&nodes.iter().take(DHT_HANDED_MAX).map(octets).collect::<Vec<_>>())
}

/// Reads the answer of a peer at this address. Impossible addresses are left out.
pub fn read_nodes(answer: &[u8], peer: SocketAddr) -> Vec<SocketAddrV4> {
    let rows: Vec<Rdata> = codec::decode(answer, answer.len()).unwrap_or_default();
    let node = |row: &Rdata| {
        let [a, b, c, d, high, low] = <[u8; 6]>::try_from(&*row.0).ok()?;
        let ip = match (Ipv4Addr::new(a, b, c, d), peer.ip().to_canonical()) {
            (Ipv4Addr::UNSPECIFIED, IpAddr::V4(ip)) => ip,
            (Ipv4Addr::UNSPECIFIED, IpAddr::V6(_)) => return None,
            (ip, _) => ip,
        };
        let port = u16::from_be_bytes([high, low]);
        let is_possible = port != 0 && !ip.is_multicast() && !ip.is_broadcast();
        is_possible.then(|| SocketAddrV4::new(ip, port))
    };
    rows.iter().take(DHT_HANDED_MAX).filter_map(node).collect()
}

#[cfg(test)]
mod tests {
    use djdns_base::wire::request_kind::RequestKind;

    use super::*;

    #[test]
    fn nodes_are_read_as_written() {
        let request = Request::Nodes(8);
        assert!(RequestKind::DhtNodes.matches(&request.encode()));
        assert_eq!(Request::decode(&request.encode()), Some(request));
        let nodes: Vec<SocketAddrV4> =
            ["192.0.2.1:6881", "0.0.0.0:31417", "224.0.0.1:1", "192.0.2.2:0"]
                .map(|text| text.parse().unwrap())
                .into();
        let read = read_nodes(&write_nodes(&nodes), "198.51.100.7:5".parse().unwrap());
        let read: Vec<String> = read.iter().map(ToString::to_string).collect();
        assert_eq!(read, ["192.0.2.1:6881", "198.51.100.7:31417"]);
        assert!(read_nodes(b"nonsense", "198.51.100.7:5".parse().unwrap()).is_empty());
        let many = vec![nodes[0]; 100];
        assert_eq!(read_nodes(&write_nodes(&many), nodes[0].into()).len(), DHT_HANDED_MAX);
    }
}
