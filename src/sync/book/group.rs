//! Groups addresses by network, because one owner may have many addresses in the same one (N7).

use std::net::{IpAddr, SocketAddr};

/// A network: an IPv4 /16 or an IPv6 /32, the typical allocation of a provider (like Bitcoin Core's netgroups).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum NetworkGroup {
    V4([u8; 2]),
    V6([u8; 4]),
}

impl NetworkGroup {
    /// The network of an address.
    pub fn from_address(address: &SocketAddr) -> NetworkGroup {
        match address.ip().to_canonical() {
            IpAddr::V4(ip) => {
                let [a, b, ..] = ip.octets();
                NetworkGroup::V4([a, b])
            }
            IpAddr::V6(ip) => {
                let [a, b, c, d, ..] = ip.octets();
                NetworkGroup::V6([a, b, c, d])
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_of_one_provider_are_in_one_group() {
        let group = |text: &str| NetworkGroup::from_address(&text.parse().unwrap());
        assert_eq!(group("192.0.2.1:1"), group("192.0.250.1:2"));
        assert_eq!(group("192.0.2.1:1"), group("[::ffff:192.0.2.9]:1"));
        assert_ne!(group("192.0.2.1:1"), group("192.1.2.1:1"));
        assert_eq!(group("[2001:db8::1]:1"), group("[2001:db8:ffff::1]:1"));
        assert_ne!(group("[2001:db8::1]:1"), group("[2001:db9::1]:1"));
    }
}
