//! Reads the routing messages of macOS (route(4)). Compiled for the tests of every system.

use std::net::IpAddr;

use crate::sysctl::{field, ipv6};

/// The size of `struct rt_msghdr`, which precedes the addresses.
pub(super) const HEADER_BYTES: usize = 92;
/// The offsets of `rtm_type`, `rtm_index`, `rtm_flags` and `rtm_addrs`.
const TYPE: usize = 3;
const INDEX: usize = 4;
const FLAGS: usize = 8;
const ADDRESSES: usize = 12;
const RTF_HOST: u32 = 4;
/// RTA_DST and RTA_GATEWAY, which come first.
const DESTINATION_AND_GATEWAY: u32 = 3;

/// The gateway of an interface's default route, from a dump of the routing table.
pub(super) fn default_gateway(mut table: &[u8], interface: u32) -> Option<IpAddr> {
    loop {
        let length = usize::from(u16::from_ne_bytes(field(table, 0)?));
        let (message, rest) = table.split_at_checked(length.max(HEADER_BYTES))?;
        let index = u16::from_ne_bytes(field(message, INDEX)?);
        if let Some(gateway) = gateway_of_default(message).filter(|_| u32::from(index) == interface)
        {
            return Some(gateway);
        }
        table = rest;
    }
}

fn gateway_of_default(message: &[u8]) -> Option<IpAddr> {
    let present = u32::from_ne_bytes(field(message, ADDRESSES)?);
    let destination = message.get(HEADER_BYTES..)?;
    // Each address begins with its length, and is padded to four bytes.
    let gateway =
        destination.get(usize::from(*destination.first()?).max(1).next_multiple_of(4)..)?;
    let is_default = present & DESTINATION_AND_GATEWAY == DESTINATION_AND_GATEWAY
        && ip(destination)?.is_unspecified();
    ip(gateway).filter(|_| is_default)
}

/// The address in a `sockaddr_in` or `sockaddr_in6`.
fn ip(address: &[u8]) -> Option<IpAddr> {
    match address.get(1)? {
        2 => field::<4>(address, 4).map(IpAddr::from),
        30 => field(address, 8).map(ipv6),
        _ => None,
    }
}

/// Whether a message of the routing socket is about an interface, an address or a network's route. Routes to single hosts
/// come and go with ordinary traffic.
pub(super) fn is_change(message: &[u8]) -> bool {
    let flags = field(message, FLAGS).map(u32::from_ne_bytes);
    match message.get(TYPE) {
        // RTM_ADD, RTM_DELETE and RTM_CHANGE.
        Some(1..=3) => flags.is_some_and(|flags| flags & RTF_HOST == 0),
        // RTM_NEWADDR, RTM_DELADDR and RTM_IFINFO.
        Some(12..=14) => true,
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn message(kind: u8, flags: u8, interface: u8, addresses: &[&str]) -> Vec<u8> {
        let mut message = vec![0; HEADER_BYTES];
        (message[TYPE], message[FLAGS], message[INDEX], message[ADDRESSES]) =
            (kind, flags, interface, 7);
        for address in addresses {
            message.extend(match address.parse().unwrap() {
                IpAddr::V4(ip) => [&[16, 2, 0, 0][..], &ip.octets(), &[0; 8]].concat(),
                IpAddr::V6(ip) => [&[28, 30, 0, 0, 0, 0, 0, 0][..], &ip.octets(), &[0; 4]].concat(),
            });
        }
        message[0] = message.len() as u8;
        message
    }

    #[test]
    fn the_gateway_is_that_of_the_default_route() {
        let routes = [
            (4, ["10.9.0.0", "192.168.1.7"]),
            (9, ["::", "fe80:9::1"]),
            (4, ["0.0.0.0", "192.168.1.1"]),
        ];
        let table = routes.map(|(interface, route)| message(4, 3, interface, &route)).concat();
        assert_eq!(default_gateway(&table, 4), "192.168.1.1".parse().ok());
        assert_eq!(default_gateway(&table, 9), "fe80::1".parse().ok());
        assert_eq!(default_gateway(&table, 5), None);
        (0..table.len()).for_each(|end| assert_eq!(default_gateway(&table[..end], 4), None));
        assert_eq!(default_gateway(&[0; 500], 0), None);
    }

    #[test]
    fn routes_to_single_hosts_are_no_change() {
        let check = |kind, flags| is_change(&message(kind, flags, 4, &[]));
        assert!(check(1, 3) && check(2, 3) && check(12, 4));
        assert!(!check(1, 7) && !check(7, 0) && !is_change(&[]));
    }
}
