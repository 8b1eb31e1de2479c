//! Reads the network that a reverse name stands for (RFC 1035 section 3.5, RFC 3596 section 2.5).

use std::net::IpAddr;

/// An address prefix.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AddressPrefix {
    is_ipv6: bool,
    /// The address, in the highest bits.
    bits: u128,
    length: u32,
}

/// RFC 1918, RFC 6598 and RFC 4193.
const PRIVATE_PREFIXES: [AddressPrefix; 5] = [
    AddressPrefix::ipv4([10, 0], 8),
    AddressPrefix::ipv4([172, 16], 12),
    AddressPrefix::ipv4([192, 168], 16),
    AddressPrefix::ipv4([100, 64], 10),
    AddressPrefix { is_ipv6: true, bits: 0xfd << 120, length: 8 },
];
const LOOPBACK_PREFIXES: [AddressPrefix; 2] =
    [AddressPrefix::ipv4([127, 0], 8), AddressPrefix { is_ipv6: true, bits: 1, length: 128 }];

impl AddressPrefix {
    const fn ipv4(first: [u8; 2], length: u32) -> AddressPrefix {
        AddressPrefix { is_ipv6: false, bits: (u16::from_be_bytes(first) as u128) << 112, length }
    }

    pub fn new(address: IpAddr, length: u8) -> AddressPrefix {
        let bits = match address {
            IpAddr::V4(address) => u128::from(address.to_bits()) << 96,
            IpAddr::V6(address) => address.to_bits(),
        };
        AddressPrefix { is_ipv6: address.is_ipv6(), bits, length: length.into() }
    }

    /// The network of a name in wire form. It ends before a label that is no part of an address, such as `0/25` (RFC 2317).
    pub fn from_reverse_name(wire: &[u8]) -> Option<AddressPrefix> {
        let mut rest = wire.strip_suffix(b"\x04arpa\0")?;
        let mut labels = Vec::new();
        while let Some((length, tail)) = rest.split_first() {
            let (label, tail) = tail.split_at_checked(usize::from(*length))?;
            labels.push(label);
            rest = tail;
        }

        let (is_ipv6, radix, step, count) = match labels.pop()? {
            b"in-addr" => (false, 10, 8, 4),
            b"ip6" => (true, 16, 4, 32),
            _ => return None,
        };
        let mut network = AddressPrefix { is_ipv6, bits: 0, length: 0 };
        for label in labels.iter().rev().take(count) {
            let is_canonical = label.len() == 1 || !is_ipv6 && matches!(label, [b'1'..=b'9', ..]);
            let number =
                str::from_utf8(label).ok().and_then(|text| u8::from_str_radix(text, radix).ok());
            let Some(number) = number.filter(|_| is_canonical) else { break };
            network.length += step;
            network.bits |= u128::from(number) << (128 - network.length);
        }
        Some(network)
    }

    pub fn is_within(self, networks: &[AddressPrefix]) -> bool {
        networks.iter().any(|outer| {
            let shared = (outer.bits ^ self.bits).leading_zeros().min(self.length);
            outer.is_ipv6 == self.is_ipv6 && shared >= outer.length
        })
    }
}

/// Whether a name in wire form is in a reverse zone of private addresses.
pub fn is_private(wire: &[u8]) -> bool {
    AddressPrefix::from_reverse_name(wire)
        .is_some_and(|network| network.is_within(&PRIVATE_PREFIXES))
}

pub fn is_loopback(wire: &[u8]) -> bool {
    AddressPrefix::from_reverse_name(wire)
        .is_some_and(|network| network.is_within(&LOOPBACK_PREFIXES))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::name::Name;

    #[test]
    fn only_private_networks_are_private() {
        let check = |name: &str| is_private(Name::parse(&format!("{name}.arpa")).unwrap().wire());
        for name in [
            "10.in-addr",
            "31.172.in-addr",
            "7.0/25.1.168.192.in-addr",
            "127.100.in-addr",
            "0.d.f.ip6",
        ] {
            assert!(check(name), "{name}");
        }
        for name in [
            "in-addr",
            "172.in-addr",
            "32.172.in-addr",
            "010.in-addr",
            "127.in-addr",
            "f.ip6",
            "8.e.f.ip6",
            "a.0.ip6",
            "10.home",
        ] {
            assert!(!check(name), "{name}");
        }
    }
}
