//! Reads what the current network announces.

use std::{
    collections::BTreeSet,
    net::{IpAddr, Ipv6Addr, SocketAddr},
    path::Path,
};

use djdns_dns::{
    Upstream, forward::home::is_home_domain, special, upstream::home_network::HomeNetwork,
};
use djdns_os::platform::Platform;
use djdns_page::name::Name;

use super::system_dns;

/// The IPv6 subnets of this machine's interfaces, each as its first 64 bits.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct LocalIpv6Subnets(BTreeSet<u128>);

impl LocalIpv6Subnets {
    pub fn from_interfaces() -> LocalIpv6Subnets {
        let interfaces = if_addrs::get_if_addrs().unwrap_or_default();
        let subnets = interfaces.iter().filter_map(|interface| match interface.ip() {
            IpAddr::V6(address) if !address.is_loopback() => Some(subnet_prefix(address)),
            _ => None,
        });
        LocalIpv6Subnets(subnets.collect())
    }

    /// A machine with only link-local IPv6 addresses reaches no public IPv6 address.
    fn may_reach(&self, address: IpAddr) -> bool {
        let is_routed = |subnet: &u128| !Ipv6Addr::from_bits(subnet << 64).is_unicast_link_local();
        address.to_canonical().is_ipv4() || self.0.iter().any(is_routed)
    }

    /// Whether an address is private, or is a global address in one of the subnets, as a router has.
    fn is_local_address(&self, address: IpAddr) -> bool {
        special::is_private_address(address)
            || matches!(address, IpAddr::V6(address) if self.0.contains(&subnet_prefix(address)))
    }
}

fn subnet_prefix(address: Ipv6Addr) -> u128 {
    address.to_bits() >> 64
}

/// The default upstreams, and where they come from.
#[derive(Clone, Copy)]
pub(super) enum DefaultUpstreams<'u> {
    Chosen(&'u [Upstream]),
    OfSystem(&'u [Upstream]),
}

/// Reads the network's resolvers and search domains. `own` are the addresses of djdns.
pub(super) fn read_home_network(
    root: &Path,
    own: &[SocketAddr],
    defaults: DefaultUpstreams<'_>,
    subnets: &LocalIpv6Subnets,
) -> HomeNetwork {
    let announced = system_dns::find_announced_resolvers(root, own);

    let is_nearby = |upstream: &&Upstream| subnets.is_local_address(upstream.address.ip());
    let is_loopback = |upstream: &&Upstream| upstream.address.ip().to_canonical().is_loopback();
    let nearby = match defaults {
        // A chosen resolver on this machine may be a proxy for a public resolver.
        DefaultUpstreams::Chosen(chosen) => {
            chosen.iter().chain(&announced.resolvers).filter(is_nearby).cloned().collect()
        }
        DefaultUpstreams::OfSystem(found) => {
            let is_local = |upstream: &&Upstream| is_nearby(upstream) || is_loopback(upstream);
            let mut earlier = found.iter().take_while(|upstream| !is_local(upstream));

            // A router that is only a spare, as behind a VPN, gets no name without djdns either.
            let is_spare = Platform::CURRENT != Platform::Windows
                && earlier.any(|upstream| subnets.may_reach(upstream.address.ip()));
            if is_spare { Vec::new() } else { found.iter().filter(is_local).cloned().collect() }
        }
    };

    let search = announced.search.into_iter().chain(system_dns::search_domains(root, own));
    let domains: BTreeSet<Name> = search.filter_map(|domain| Name::parse(&domain).ok()).collect();
    let (domains, public_domains) = domains.into_iter().partition(is_home_domain);

    HomeNetwork { resolvers: announced.resolvers, nearby, domains, public_domains, consent: None }
}

#[cfg(test)]
mod tests {
    use djdns_base::util::plural::to_strings;

    use super::*;
    use crate::system_dns::tests::machine;

    fn read_with(files: &[(&str, &str)], own: &str) -> HomeNetwork {
        let chosen = ["192.0.2.53".parse().unwrap()];
        let subnets = LocalIpv6Subnets([subnet_prefix("2001:db8:1::2".parse().unwrap())].into());
        read_home_network(
            machine(files).path(),
            &[own.parse().unwrap()],
            DefaultUpstreams::Chosen(&chosen),
            &subnets,
        )
    }

    #[test]
    fn a_routers_global_address_is_nearby() {
        let conf = "nameserver 192.168.1.1\nnameserver 2001:db8:1::1\nnameserver 2001:db8:2::1\n\
                    nameserver 127.0.1.1\nsearch bank.com fritz.box .\n";
        let network = read_with(&[("/etc/resolv.conf", conf)], "127.0.0.1:53");

        assert_eq!(
            to_strings(&network.resolvers),
            ["192.168.1.1", "2001:db8:1::1", "2001:db8:2::1"]
        );
        assert_eq!(to_strings(&network.nearby), ["192.168.1.1", "2001:db8:1::1"]);
        assert_eq!(to_strings(&network.domains), ["fritz.box."]);
    }

    #[test]
    fn the_network_is_known_while_djdns_is_nameserver() {
        let own = ("/etc/resolv.conf", "nameserver 127.0.0.1\nsearch old.lan\n");
        let announced = "nameserver 192.168.1.1\nsearch new.lan\n";
        for file in [
            "/run/systemd/resolve/resolv.conf",
            "/run/NetworkManager/no-stub-resolv.conf",
            "/run/resolvconf/interface/eth0.dhclient",
            "/etc/resolv.conf.before-djdns",
        ] {
            let network = read_with(&[own, (file, announced)], "127.0.0.1:53");
            assert_eq!(to_strings(&network.nearby), ["192.168.1.1"], "{file}");
            assert_eq!(network.domains.len(), 2, "{file}");
        }
    }

    #[test]
    fn servers_chosen_in_systemd_are_not_the_networks() {
        let files = [
            ("/etc/systemd/resolved.conf", "[Resolve]\nDNS=192.0.2.1\nFallbackDNS=192.0.2.2\n"),
            ("/run/systemd/resolve/resolv.conf", "nameserver 192.0.2.1\nnameserver 10.0.0.1\n"),
        ];
        assert_eq!(to_strings(&read_with(&files, "127.0.0.1:53").resolvers), ["10.0.0.1"]);
    }
}
