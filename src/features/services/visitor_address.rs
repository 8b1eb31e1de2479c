//! The client address that a service finds in the forwarding headers of a visitor's requests (W5).
//!
//! Applications ban and throttle by address, so each visitor has its own. They also trust some addresses: loopback and private
//! ranges, and with Python's `is_private` the ranges for documentation and benchmarks too. So the address lies in
//! `3d00::/8`, a part of the global unicast range that IANA has not allocated. No real host is blamed for a visitor.

use std::net::Ipv6Addr;

use djdns_base::{
    id::Id,
    key::{RawKey, SecretKey},
};
use zeroize::Zeroizing;

/// The address of the visitors whose node has this key. All bits after the prefix depend on the key, because applications
/// often ban a whole /64 or /48.
pub fn visitor_address(node: &RawKey) -> Ipv6Addr {
    address_from_hash(&Id::hash(&[b"djdns visitor address", &node.0]))
}

/// The address that a public gateway gives a visitor. `visitor` is a member's key, or the text of a guest's address. Without
/// the secret, an application could find that address by trying all IPv4 addresses.
pub fn address_at_gateway(gateway: &SecretKey, visitor: &[u8]) -> Ipv6Addr {
    let seed = Zeroizing::new(gateway.seed());
    address_from_hash(&Id::hash(&[b"djdns internet visitor", seed.as_slice(), visitor]))
}

/// The address that a sharing node gives the visitor for whom a gateway has stated an address. The gateway cannot choose the
/// result, so it cannot pass for a local user, or have another node banned.
pub(crate) fn address_behind_gateway(gateway: &RawKey, stated: Ipv6Addr) -> Ipv6Addr {
    address_from_hash(&Id::hash(&[b"djdns forwarded visitor", &gateway.0, &stated.octets()]))
}

fn address_from_hash(hash: &Id) -> Ipv6Addr {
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

    #[test]
    fn a_gateway_cannot_choose_an_address() {
        let gateway = RawKey([1; 32]);
        for stated in [Ipv6Addr::LOCALHOST, visitor_address(&RawKey([2; 32]))] {
            let given = address_behind_gateway(&gateway, stated);
            assert_ne!(given, stated);
            assert_eq!(given.octets()[0], 0x3d);
        }
    }

    #[test]
    fn a_guests_address_depends_on_a_secret() {
        let [first, second] = [1, 2].map(|seed| SecretKey::from_seed(&[seed; 32]));
        let address = address_at_gateway(&first, b"192.0.2.1");
        assert_ne!(address, address_at_gateway(&first, b"192.0.2.2"));
        assert_ne!(address, address_at_gateway(&second, b"192.0.2.1"));
    }
}
