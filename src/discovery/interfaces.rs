//! Addresses of this machine's network interfaces, for beacons (D7) and broadcasts.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};

use djdns_base::util::sort::CompactSort;
use djdns_beacon::{
    Beacon,
    limits::BEACON_ADDRESSES_MAX,
    scope::{is_global, is_public},
};
use djdns_os::{
    interfaces::{default_routes, ipv6_states},
    platform::Platform,
    port_helper::ADDRESS_LABEL,
};
use if_addrs::{IfAddr, Interface};

use crate::limits::BEACON_ADDRESSES_ALWAYS_FITTING;

/// The interface addresses on which this node listens, for its beacon. The most useful address comes first.
///
/// Public addresses come first, then private ones of the default route, of other networks, and of VPNs. Addresses of
/// bridges for containers, and temporary or deprecated IPv6 addresses, are used only if there are no others. So are
/// IPv6 link-local addresses: they are of use only to nodes on the same link, which learn the interface from the
/// beacon's arrival. Loopback addresses are the last resort. At most [`BEACON_ADDRESSES_MAX`].
pub fn own_addresses(listening: &[SocketAddr]) -> Vec<SocketAddr> {
    beacon_addresses(&[], &[], listening)
}

/// [`own_addresses`] after the addresses that the operator or the router `stated`, and the addresses that other machines
/// `observed`.
pub fn beacon_addresses(
    stated: &[SocketAddr],
    observed: &[SocketAddr],
    listening: &[SocketAddr],
) -> Vec<SocketAddr> {
    order_beacon_addresses(stated, observed, listening, &local_addresses())
}

/// The best public IPv6 address of an interface on which this node listens.
pub fn public_ipv6(listening: &[SocketAddr], interface: u32) -> Option<SocketAddr> {
    let mut locals = local_addresses();
    locals.retain(|local| local.interface == interface && local.ip.is_ipv6());
    let is_there = |address: &SocketAddr| locals.iter().any(|local| local.ip == address.ip());
    let mut addresses = select_listen_addresses(listening, &locals).into_iter();
    addresses.find(|address| is_there(address) && is_global(address.ip()))
}

/// The interface addresses that a name can have, the best first: by the default route, then by lifetime.
///
/// Leaves out link-local and deprecated addresses, bridges for containers, and the private addresses of VPNs.
pub fn publishable_addresses() -> Vec<IpAddr> {
    let mut locals = local_addresses();
    locals.retain(|local| {
        rank_address(&local.ip) < OFF_LINK_RANK_MAX
            && local.link != InterfaceKind::Guests
            && local.age != AddressLifetime::Deprecated
    });
    locals.retain(|local| local.link != InterfaceKind::Vpn || is_global(local.ip));
    locals.sort_compact_by_key(|local| (local.link, local.age, local.ip));
    locals.iter().map(|local| local.ip).collect()
}

/// The addresses that a name can have if it follows one interface, each with the interface's name, the longest lasting first.
///
/// The user has chosen the interface, so its kind does not matter. Link-local and deprecated addresses are left out.
pub fn addresses_by_interface() -> Vec<(String, IpAddr)> {
    let mut locals = local_addresses();
    locals.retain(|local| {
        rank_address(&local.ip) < OFF_LINK_RANK_MAX && local.age != AddressLifetime::Deprecated
    });
    locals.sort_compact_by_key(|local| (local.age, local.ip));

    let interfaces = active_interfaces();
    let mut named = Vec::new();
    for local in locals {
        let owners = interfaces.iter().filter(|interface| {
            interface.ip() == local.ip && interface.index.unwrap_or_default() == local.interface
        });
        named.extend(owners.map(|interface| (interface.name.clone(), local.ip)));
    }
    named
}

/// Whether an IPv4 address is in the subnet of a bridge to this machine's containers or virtual machines.
pub fn is_on_container_bridge(ip: IpAddr) -> bool {
    let IpAddr::V4(ip) = ip else { return false };

    active_interfaces().iter().any(|interface| {
        let IfAddr::V4(own) = &interface.addr else { return false };
        let is_in_subnet = own.ip & own.netmask == ip & own.netmask;
        is_in_subnet
            && classify_interface(&interface.name, interface.is_p2p(), false)
                == InterfaceKind::Guests
    })
}

/// An address of an interface.
#[derive(Clone, Copy)]
struct InterfaceAddress {
    ip: IpAddr,
    interface: u32,
    link: InterfaceKind,
    age: AddressLifetime,
}

/// The kind of an interface, the most useful first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum InterfaceKind {
    DefaultRoute,
    Other,
    Vpn,
    /// A bridge to containers or virtual machines. Many hosts have the same address on it.
    Guests,
}

/// How long an IPv6 address will last, the longest first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum AddressLifetime {
    Stable,
    /// Replaced within a day (RFC 8981).
    Temporary,
    Deprecated,
}

/// The beginnings of the names that programs give their interfaces.
const VPN_INTERFACE_PREFIXES: [&str; 9] =
    ["tun", "tap", "wg", "tailscale", "zt", "nebula", "Tailscale", "ZeroTier", "OpenVPN"];
const CONTAINER_INTERFACE_PREFIXES: [&str; 16] = [
    "docker",
    "podman",
    "veth",
    "cni",
    "flannel",
    "cali",
    "virbr",
    "lxcbr",
    "lxdbr",
    "incusbr",
    "vmnet",
    "vboxnet",
    "bridge10",
    "vEthernet",
    "VMware",
    "VirtualBox",
];

fn classify_interface(
    name: &str,
    is_point_to_point: bool,
    has_default_route: bool,
) -> InterfaceKind {
    let is_among = |names: &[&str]| names.iter().any(|start| name.starts_with(start));
    let is_docker_network = name
        .strip_prefix("br-")
        .is_some_and(|id| id.len() == 12 && id.bytes().all(|byte| byte.is_ascii_hexdigit()));
    if is_among(&VPN_INTERFACE_PREFIXES) || (is_point_to_point && !name.starts_with("ppp")) {
        InterfaceKind::Vpn
    } else if has_default_route {
        InterfaceKind::DefaultRoute
    } else if is_among(&CONTAINER_INTERFACE_PREFIXES) || is_docker_network {
        InterfaceKind::Guests
    } else {
        InterfaceKind::Other
    }
}

fn local_addresses() -> Vec<InterfaceAddress> {
    let routes = default_routes();
    let states = ipv6_states();
    let local = |interface: &Interface| {
        let ip = interface.ip();
        let index = interface.index.unwrap_or_default();
        let state = states.iter().find(|(other, _)| *other == ip).map(|(_, state)| *state);
        let age = match state.unwrap_or_default() {
            state if state.is_tentative && rank_address(&ip) <= OFF_LINK_RANK_MAX => return None,
            state if state.is_deprecated => AddressLifetime::Deprecated,
            state if state.is_temporary => AddressLifetime::Temporary,
            _ => AddressLifetime::Stable,
        };
        let has_default_route = routes.iter().flatten().any(|route| route.interface == index);
        let link = classify_interface(&interface.name, interface.is_p2p(), has_default_route);
        Some(InterfaceAddress { ip, interface: index, link, age })
    };
    active_interfaces().iter().filter_map(local).collect()
}

fn order_beacon_addresses(
    stated: &[SocketAddr],
    observed: &[SocketAddr],
    listening: &[SocketAddr],
    locals: &[InterfaceAddress],
) -> Vec<SocketAddr> {
    let own = select_listen_addresses(listening, locals);
    // Peers also observe addresses that were left out on purpose, such as temporary ones.
    let is_own = |address: &SocketAddr| {
        locals.iter().any(|local| local.ip == address.ip())
            && listening.iter().any(|socket| socket.port() == address.port())
            && !(own.contains(address) && is_global(address.ip()))
    };
    let observed = observed.iter().filter(|address| !is_own(address));
    let (public, private): (Vec<_>, Vec<_>) = observed.partition(|seen| is_global(seen.ip()));
    let mut addresses = Vec::new();
    for address in stated.iter().chain(public).chain(&own).chain(private) {
        if !addresses.contains(address) {
            addresses.push(*address);
        }
    }
    // A beacon that is too long loses its last addresses. The LAN address must not be among them: many routers do not
    // forward their public address for machines inside.
    let link_of = |address: &&SocketAddr| {
        locals.iter().find(|local| local.ip == address.ip()).map(|local| local.link)
    };
    let lan = own.iter().min_by_key(|address| (link_of(address), address.is_ipv6()));
    let at = addresses.iter().position(|address| Some(address) == lan).unwrap_or_default();
    if at >= BEACON_ADDRESSES_ALWAYS_FITTING {
        addresses[BEACON_ADDRESSES_ALWAYS_FITTING - 1..=at].rotate_right(1);
    }
    addresses.truncate(BEACON_ADDRESSES_MAX);
    addresses
}

/// The addresses on which this node listens, the most useful first.
fn select_listen_addresses(
    listening: &[SocketAddr],
    locals: &[InterfaceAddress],
) -> Vec<SocketAddr> {
    let mut found: Vec<(InterfaceAddress, u16)> = Vec::new();
    for socket in listening {
        if socket.ip().is_unspecified() {
            // An IPv6 socket accepts IPv4 as well. If another socket has the port in IPv4, the duplicates are removed
            // below.
            let accepted = locals.iter().filter(|local| socket.is_ipv6() || local.ip.is_ipv4());
            found.extend(accepted.map(|local| (*local, socket.port())));
        } else {
            // The operator chose this address, whatever its interface is.
            let local = InterfaceAddress {
                ip: socket.ip(),
                interface: 0,
                link: InterfaceKind::Other,
                age: AddressLifetime::Stable,
            };
            found.push((local, socket.port()));
        }
    }
    found.retain(|(local, _)| !local.ip.is_unspecified() && !local.ip.is_multicast());
    // An IPv6 address gives way to a longer lasting one of the same interface and scope.
    let is_outlasted = |local: &InterfaceAddress| {
        let scope = |local: &InterfaceAddress| {
            (local.interface, local.ip.is_ipv6(), rank_address(&local.ip))
        };
        locals.iter().any(|other| scope(other) == scope(local) && other.age < local.age)
    };
    found.retain(|(local, _)| !is_outlasted(local));
    // Only the best tier is kept.
    let tier = |local: &InterfaceAddress| match rank_address(&local.ip) {
        ..=OFF_LINK_RANK_MAX => u8::from(
            local.link == InterfaceKind::Guests || local.age == AddressLifetime::Deprecated,
        ),
        rank => rank,
    };
    let best = found.iter().map(|(local, _)| tier(local)).min();
    found.retain(|(local, _)| Some(tier(local)) == best);
    found.sort_compact_by_cached_key(|(local, port)| {
        let rank = rank_address(&local.ip);
        (
            rank == OFF_LINK_RANK_MAX,
            local.link >= InterfaceKind::Vpn,
            rank,
            local.link,
            local.ip,
            *port,
        )
    });
    let mut addresses: Vec<_> =
        found.iter().map(|(local, port)| (local.ip, *port).into()).collect();
    addresses.dedup();
    addresses
}

/// Up to this rank an address is of use to nodes on other links, or without knowledge of the interface.
const OFF_LINK_RANK_MAX: u8 = 2;

/// The rank of an address, best first.
fn rank_address(ip: &IpAddr) -> u8 {
    match ip {
        ip if ip.is_loopback() => 4,
        IpAddr::V6(ip) if ip.is_unicast_link_local() => 3,
        IpAddr::V4(ip) if ip.is_link_local() => 2,
        IpAddr::V4(ip) => u8::from(!is_public(*ip)),
        IpAddr::V6(ip) => u8::from(ip.is_unique_local()),
    }
}

/// The port at which a node listens on the local network. The port of its first address may be the router's.
pub(super) fn lan_port(beacon: &Beacon) -> u16 {
    let private = beacon.addresses().iter().find(|address| !is_global(address.ip()));
    private.or(beacon.addresses().last()).map_or(beacon.short().port(), SocketAddr::port)
}

/// The IPv4 broadcast addresses of the active interfaces. They are computed, because not every interface has one
/// configured.
pub(crate) fn broadcast_addresses() -> Vec<Ipv4Addr> {
    let broadcast = |interface: &Interface| match &interface.addr {
        IfAddr::V4(v4) if !v4.is_loopback() && v4.prefixlen <= 30 => Some(v4.ip | !v4.netmask),
        _ => None,
    };
    let mut addresses: Vec<Ipv4Addr> = active_interfaces().iter().filter_map(broadcast).collect();
    addresses.sort_compact();
    addresses.dedup();
    addresses
}

/// The indices of active interfaces for IPv6 multicast.
pub(crate) fn multicast_indices() -> Vec<u32> {
    let index = |interface: &Interface| match &interface.addr {
        IfAddr::V6(v6) if !v6.is_loopback() => interface.index,
        _ => None,
    };
    let mut indices: Vec<u32> = active_interfaces().iter().filter_map(index).collect();
    indices.sort_compact();
    indices.dedup();
    indices
}

fn active_interfaces() -> Vec<Interface> {
    let interfaces = if_addrs::get_if_addrs().unwrap_or_else(|error| {
        tracing::debug!("cannot list the network interfaces: {error}");
        Vec::new()
    });
    let is_usable = |interface: &Interface| {
        interface.is_oper_up()
            && !is_gateway_address(
                Platform::CURRENT,
                &interface.name,
                interface.index,
                interface.ip(),
            )
    };
    interfaces.into_iter().filter(is_usable).collect()
}

/// Whether an address is the gateway's, which no other machine can reach. Only Linux has a label for it. On the other systems it is
/// the added IPv4 address of the loopback interface, whose index is 1.
fn is_gateway_address(platform: Platform, name: &str, index: Option<u32>, ip: IpAddr) -> bool {
    match platform {
        Platform::Linux => name == ADDRESS_LABEL,
        Platform::MacOs | Platform::Windows => {
            index == Some(1) && ip.is_ipv4() && !ip.is_loopback()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_gateways_address_is_not_announced() {
        let check = |platform, name, index, ip: &str| {
            is_gateway_address(platform, name, Some(index), ip.parse().unwrap())
        };
        assert!(check(Platform::Linux, ADDRESS_LABEL, 1, "198.18.0.53"));
        assert!(!check(Platform::Linux, "lo", 1, "192.0.2.1"));
        for platform in [Platform::MacOs, Platform::Windows] {
            assert!(check(platform, "", 1, "198.18.0.53"));
            assert!(!check(platform, "", 1, "127.0.0.1") && !check(platform, "", 7, "192.0.2.1"));
        }
    }

    fn parse(addresses: &[&str]) -> Vec<SocketAddr> {
        addresses.iter().map(|address| address.parse().unwrap()).collect()
    }

    /// Addresses, each optionally followed by its interface and age. `eth0` has the default route.
    fn locals(lines: &[impl AsRef<str>]) -> Vec<InterfaceAddress> {
        let local = |line: &str| {
            let mut words = line.split(' ');
            let ip = words.next().unwrap().parse().unwrap();
            let name = words.next().unwrap_or("eth0");
            let age = match words.next() {
                Some("temporary") => AddressLifetime::Temporary,
                Some(_) => AddressLifetime::Deprecated,
                None => AddressLifetime::Stable,
            };
            let interface = name.bytes().map(u32::from).sum();
            InterfaceAddress {
                ip,
                interface,
                link: classify_interface(name, false, name == "eth0"),
                age,
            }
        };
        lines.iter().map(|line| local(line.as_ref())).collect()
    }

    #[track_caller]
    fn check(listening: &[&str], interfaces: &[&str], expect: &[&str]) {
        assert_eq!(
            order_beacon_addresses(&[], &[], &parse(listening), &locals(interfaces)),
            parse(expect)
        );
    }

    /// D7 refuses: addresses of bridges for containers, and short-lived IPv6 addresses.
    #[test]
    fn useless_addresses_give_way() {
        let all = [
            "172.17.0.1 docker0",
            "172.18.0.1 br-0123456789ab",
            "100.64.0.9 tailscale0",
            "2001:db8::1 eth0 deprecated",
            "2001:db8::2 eth0 temporary",
            "10.0.0.9 br-lan",
            "192.168.0.9",
            "2001:db8::3",
        ];
        let best = ["[2001:db8::3]:9", "192.168.0.9:9", "10.0.0.9:9", "100.64.0.9:9"];
        check(&["[::]:9"], &all, &best);
        check(&["[::]:9"], &all[3..5], &["[2001:db8::2]:9"]);
        check(&["[::]:9"], &[all[3], all[6]], &["192.168.0.9:9"]);
        check(&["[::]:9"], &[all[0], "127.0.0.1 lo"], &["172.17.0.1:9"]);
        check(&["172.17.0.1:9", "192.168.0.9:9"], &all, &["172.17.0.1:9", "192.168.0.9:9"]);
    }

    /// D7 accepts: stated addresses first, then observed public addresses, then the interfaces.
    #[test]
    fn stated_and_observed_addresses_come_first() {
        let locals = locals(&["192.168.0.9", "2001:db8::3", "2001:db8::2 eth0 temporary"]);
        let observed = parse(&["10.1.1.1:7", "[2001:db8::2]:9", "192.168.0.9:9", "192.0.2.2:8"]);
        let found = order_beacon_addresses(
            &parse(&["192.0.2.1:9"]),
            &observed,
            &parse(&["[::]:9"]),
            &locals,
        );
        let expect =
            ["192.0.2.1:9", "192.0.2.2:8", "[2001:db8::3]:9", "192.168.0.9:9", "10.1.1.1:7"];
        assert_eq!(found, parse(&expect));
    }

    #[test]
    fn the_lan_address_survives_a_full_beacon() {
        let mut lines: Vec<String> = (1..20).map(|n| format!("2001:db8::{n}")).collect();
        lines.extend(["10.0.0.1 wg0", "10.0.1.1 eth1", "192.168.0.9"].map(String::from));
        let stated = parse(&["[2001:db8:1::1]:9", "[2001:db8:1::2]:9"]);
        let mut found = order_beacon_addresses(&stated, &[], &parse(&["[::]:9"]), &locals(&lines));
        let signed = |addresses: &[SocketAddr]| {
            let key = djdns_base::key::SecretKey::from_seed(&[1; 32]);
            let letters = djdns_base::limits::PRESENCE_BEACON_BYTES_MAX;
            Beacon::sign_within(&key, addresses, 4_000_000_000, letters).unwrap()
        };
        assert_eq!(signed(&found).addresses()[..2], stated);
        assert!(signed(&found).addresses().contains(&"192.168.0.9:9".parse().unwrap()));
        found.retain(SocketAddr::is_ipv6);
        assert!(signed(&found).addresses().len() >= BEACON_ADDRESSES_ALWAYS_FITTING);
    }

    #[test]
    fn public_addresses_come_first() {
        let all =
            ["127.0.0.1", "::1", "192.168.0.9", "fe80::1", "fd00::1", "2001:db8::1", "8.8.8.8"];
        let both = ["8.8.8.8:9", "[2001:db8::1]:9", "192.168.0.9:9", "[fd00::1]:9"];
        check(&["[::]:9"], &all, &both);
        check(&["0.0.0.0:9"], &all, &["8.8.8.8:9", "192.168.0.9:9"]);
        check(&["0.0.0.0:9", "[::]:9"], &all, &both);
        check(&["[::]:9"], &all[..2], &["127.0.0.1:9", "[::1]:9"]);
        check(&["[::]:9"], &["127.0.0.1", "fe80::1"], &["[fe80::1]:9"]);
        check(&["127.0.0.1:9"], &all, &["127.0.0.1:9"]);
        check(&["192.168.0.9:9", "127.0.0.1:9"], &all, &["192.168.0.9:9"]);
        check(&["0.0.0.0:9"], &["169.254.1.1", "10.0.0.1"], &["10.0.0.1:9", "169.254.1.1:9"]);
    }

    #[test]
    fn addresses_of_a_beacon_are_limited() {
        let count = |n: u8| {
            let interfaces: Vec<String> = (0..n).map(|n| format!("10.0.0.{n}")).collect();
            order_beacon_addresses(&[], &[], &parse(&["[::]:9"]), &locals(&interfaces)).len()
        };
        let most = BEACON_ADDRESSES_MAX;
        assert_eq!(count(most as u8 - 1), most - 1);
        assert_eq!(count(most as u8), most);
        assert_eq!(count(most as u8 + 1), most);
    }

    #[test]
    fn this_machine_has_an_address() {
        assert!(!own_addresses(&["0.0.0.0:9".parse().unwrap()]).is_empty());
    }
}
