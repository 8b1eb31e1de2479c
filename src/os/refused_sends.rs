//! Tells a send that the system forbids from a send that fails for lack of a network.

use std::{
    io::{self, ErrorKind},
    net::IpAddr,
};

use if_addrs::IfAddr;

use super::platform::Platform;

/// A datagram that the system did not let this program send.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SendRefusal {
    pub to: IpAddr,
    /// Whether the address is on a network to which this machine is attached.
    pub is_on_link: bool,
    /// The system's error.
    pub cause: String,
}

impl SendRefusal {
    /// The refusal that the error of a send shows, if any.
    pub fn from_error(error: &io::Error, to: IpAddr) -> Option<SendRefusal> {
        let is_on_link = may_be_refusal(error).then(|| is_on_link(to))?;
        let refusal = || SendRefusal { to, is_on_link, cause: error.to_string() };
        is_refusal(Platform::CURRENT, error.kind(), is_on_link).then(refusal)
    }
}

/// Whether the error is a refusal for some destination. Unlike [`SendRefusal::from_error`], this makes no system call.
pub fn may_be_refusal(error: &io::Error) -> bool {
    is_refusal(Platform::CURRENT, error.kind(), true)
}

/// Firewalls and sandboxes give EPERM, EACCES or WSAEACCES. Without the permission Local Network, macOS gives EHOSTUNREACH.
/// For an address that is not on the link, that error means that there is no route.
fn is_refusal(platform: Platform, error: ErrorKind, is_on_link: bool) -> bool {
    error == ErrorKind::PermissionDenied
        || error == ErrorKind::HostUnreachable && platform == Platform::MacOs && is_on_link
}

/// Whether an address is in the subnet of an active interface.
pub fn is_on_link(ip: IpAddr) -> bool {
    let interfaces = if_addrs::get_if_addrs().unwrap_or_default();
    interfaces.iter().any(|interface| interface.is_oper_up() && is_in_subnet(ip, &interface.addr))
}

/// Link-local IPv6 addresses do not count, because interfaces without a network have them too.
fn is_in_subnet(ip: IpAddr, own: &IfAddr) -> bool {
    match (ip, own) {
        _ if ip.is_loopback() => false,
        (IpAddr::V4(ip), IfAddr::V4(own)) => ip & own.netmask == own.ip & own.netmask,
        (IpAddr::V6(ip), IfAddr::V6(own)) => {
            !ip.is_unicast_link_local() && ip & own.netmask == own.ip & own.netmask
        }
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use if_addrs::{Ifv4Addr, Ifv6Addr};

    use super::*;

    #[test]
    fn a_missing_route_is_no_refusal() {
        for platform in [Platform::Linux, Platform::MacOs, Platform::Windows] {
            let check = |error, expect: [bool; 2]| {
                let found = [true, false].map(|is_on_link| is_refusal(platform, error, is_on_link));
                assert_eq!(found, expect, "{error} on {platform}");
            };
            check(ErrorKind::PermissionDenied, [true, true]);
            check(ErrorKind::HostUnreachable, [platform == Platform::MacOs, false]);
            check(ErrorKind::NetworkUnreachable, [false, false]);
            check(ErrorKind::NetworkDown, [false, false]);
            check(ErrorKind::AddrNotAvailable, [false, false]);
        }
    }

    #[test]
    fn the_link_is_the_subnet_of_an_interface() {
        let ip = [192, 168, 7, 2].into();
        let netmask = [255, 255, 255, 0].into();
        let v4 = IfAddr::V4(Ifv4Addr { ip, netmask, prefixlen: 24, broadcast: None });
        let v6 = |ip: &str| {
            let ip = ip.parse().unwrap();
            let netmask = (u128::MAX << 64).into();
            IfAddr::V6(Ifv6Addr { ip, netmask, prefixlen: 64, broadcast: None })
        };
        let has = |own: &IfAddr, ip: &str| is_in_subnet(ip.parse().unwrap(), own);
        assert!(has(&v4, "192.168.7.255") && !has(&v4, "192.168.8.1") && !has(&v4, "fd00::1"));
        assert!(has(&v6("fd00::2"), "fd00::1") && !has(&v6("fd00::2"), "fd01::1"));
        assert!(!has(&v6("fe80::2"), "fe80::1"));
    }
}
