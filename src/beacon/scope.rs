//! Decides whether an IP address is one of the internet.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

/// Whether nodes of other networks can have this address as their own: it is neither private (RFC 1918), shared (RFC
/// 6598), link-local nor loopback.
pub fn is_public(ip: Ipv4Addr) -> bool {
    let is_near =
        ip.is_private() || ip.is_loopback() || ip.is_link_local() || is_carrier_grade_nat(ip);
    !is_near && ip.octets()[0] != 0 && !ip.is_multicast() && !ip.is_broadcast()
}

/// Whether an address is routed on the internet. For IPv6 that is IANA's 2000::/3.
pub fn is_global(ip: IpAddr) -> bool {
    match ip {
        IpAddr::V4(ip) => is_public(ip),
        IpAddr::V6(ip) => ip.segments()[0] >> 13 == 1,
    }
}

/// The unit that limits per address count: an IPv4 address or an IPv6 /64. None: this machine.
pub type RateLimitSubnet = Option<IpAddr>;

pub fn rate_limit_subnet(address: IpAddr) -> RateLimitSubnet {
    match address.to_canonical() {
        ip if ip.is_loopback() => None,
        // All machines on a link share one /64.
        IpAddr::V6(ip) if ip.is_unicast_link_local() => Some(ip.into()),
        IpAddr::V6(ip) => Some(Ipv6Addr::from_bits(ip.to_bits() >> 64 << 64).into()),
        ip => Some(ip),
    }
}

/// Whether an address is in the range for providers' NATs (RFC 6598).
pub fn is_carrier_grade_nat(ip: Ipv4Addr) -> bool {
    matches!(ip.octets(), [100, 64..128, ..])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn private_and_special_addresses_are_not_global() {
        let check = |ips: &str, expect| {
            for ip in ips.split(' ') {
                assert_eq!(is_global(ip.parse().unwrap()), expect, "{ip}");
            }
        };
        check("203.0.113.7 100.63.255.255 100.128.0.1 2001:db8::1", true);
        check("10.0.0.1 172.16.0.1 192.168.1.1 100.64.0.1 169.254.0.1 127.0.0.1", false);
        check("0.0.0.0 0.1.2.3 224.0.0.1 255.255.255.255", false);
        check(":: ::1 fd00::1 fe80::1 ff02::1 ::ffff:10.0.0.1", false);
    }
}
