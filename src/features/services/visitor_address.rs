//! The client address that a service finds in the forwarding headers of a visitor's requests (W5).
//!
//! Applications ban and throttle by address, so each node has its own. They also trust some addresses: loopback and private
//! ranges, and with Python's `is_private` the ranges for documentation and benchmarks too. So the address lies in
//! `3d00::/8`, a part of the global unicast range that IANA has not allocated. No real host is blamed for a visitor.

use std::net::Ipv6Addr;

use crate::{id::Id, key::RawKey};

/// The address of the visitors whose node has this key. All bits after the prefix depend on the key, because applications
/// often ban a whole /64 or /48.
pub(crate) fn visitor_address(node: &RawKey) -> Ipv6Addr {
    let hash = Id::hash(&[b"djdns visitor address", &node.0]);
    let mut octets = [0x3d; 16];
    octets[1..].copy_from_slice(&hash.as_bytes()[..15]);
    octets.into()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn each_node_has_a_public_network_of_its_own() {
        let addresses = (0..=255).map(|byte| visitor_address(&RawKey([byte; 32])).octets());
        let networks: BTreeSet<Vec<u8>> = addresses.map(|octets| octets[..6].to_vec()).collect();
        assert_eq!(networks.len(), 256);
        assert!(networks.iter().all(|network| network[0] == 0x3d));
    }
}
