//! Opens a port on this machine's router, if that is wanted, and remembers the port (D7).
//!
//! The external address goes into the beacon, and `djdns peers` reports the result.

use std::{
    net::{IpAddr, SocketAddr, SocketAddrV6},
    sync::Arc,
};

use djdns_api::peers;
use djdns_base::id::Id;
use djdns_discovery::{DefaultRoute, dht::is_public};
use djdns_network::upnp::{
    Mapping, MappingSettings, MappingTarget, MappingTargets, Routers, SERVER_PORT, State,
};
use djdns_os::clock;
use djdns_store::files;
use tokio::sync::watch;

use super::{PeersContext, lock};

/// A running port mapping, and the sockets that it is for.
pub(super) struct PortMapping {
    pub mapping: Mapping,
    listening: Vec<SocketAddr>,
    routers: Routers,
}

impl PeersContext {
    /// Requests a port mapping, if one is wanted and a socket can use it.
    pub(crate) fn start_port_mapping(self: &Arc<Self>, routers: Option<Routers>) {
        let Some(routers) = routers else { return };
        let listening = self.listen_addresses();
        let socket = find_mappable_ipv4_socket(&listening, &routers);
        let has_ipv6 = listening.iter().any(|at| at.is_ipv6() && !at.ip().is_loopback());
        if socket.is_none() && !has_ipv6 {
            return;
        }
        let secret = *Id::hash(&[b"djdns/1/pcp/", &self.node.key.seed()]).as_bytes();
        let port = socket.and_then(|socket| self.stored_external_port(socket.port()));
        let settings =
            MappingSettings { routers: routers.clone(), port, secret, ticks: clock::ticks };
        let _inside = self.runtime.enter();
        let mapping = Mapping::start(settings, mapping_targets(&listening, &routers));
        *lock(&self.mapping) = Some(PortMapping { mapping, listening, routers });
    }

    /// Asks the router again now, because the network or the public address may have changed.
    pub(crate) fn refresh_port_mapping(&self) {
        if let Some(PortMapping { mapping, listening, routers }) = &*lock(&self.mapping) {
            mapping.set_targets(mapping_targets(listening, routers));
        }
    }

    /// The external port that was mapped to this internal port last.
    fn stored_external_port(&self, inside: u16) -> Option<u16> {
        let [a, b, c, d] = self.node.store.load(files::PORT).try_into().ok()?;
        (u16::from_be_bytes([a, b]) == inside).then_some(u16::from_be_bytes([c, d]))
    }

    /// Saves the external port, so that this node's beacons stay valid after a restart.
    pub(super) fn save_external_port(&self) {
        let socket = lock(&self.mapping)
            .as_ref()
            .and_then(|running| find_mappable_ipv4_socket(&running.listening, &running.routers));
        let (Some(inside), Some(outside)) = (socket, self.mapped_address()) else { return };
        if self.stored_external_port(inside.port()).unwrap_or(inside.port()) == outside.port() {
            return;
        }
        let ports = [inside.port(), outside.port()].map(u16::to_be_bytes);
        if let Err(error) = self.node.store.save(files::PORT, ports.as_flattened()) {
            tracing::warn!("cannot save the router's port: {:#}", anyhow::Error::from(error));
        }
    }

    /// A receiver for changes of the mapping. `None` if none was requested.
    pub(crate) fn subscribe_to_mapping(&self) -> Option<watch::Receiver<State>> {
        lock(&self.mapping).as_ref().map(|running| running.mapping.watch())
    }

    /// The external address of the mapping.
    pub(crate) fn mapped_address(&self) -> Option<SocketAddr> {
        self.mapping_state().and_then(|state| mapped_external_address(&state))
    }

    /// The state of the mapping. `None` if none was requested, or none is needed.
    pub(crate) fn router_report(&self) -> Option<peers::RouterPorts> {
        let listening = self.listen_addresses();
        let is_public =
            |address: &SocketAddr| matches!(address.ip(), IpAddr::V4(ip) if is_public(ip));
        // A machine with a public address needs no router, and neither does a port that was forwarded by hand.
        let needs_none = djdns_discovery::own_addresses(&listening).first().is_some_and(is_public)
            || !self.configured_addresses().is_empty();
        let pinhole = lock(&self.mapping).as_ref()?.mapping.pinhole_address();
        let ipv4 = match self.mapping_state()? {
            State::At(address) => peers::PortMapping::At(address),
            _ if needs_none && pinhole.is_none() => return None,
            State::Asking => peers::PortMapping::Asking,
            State::None(why) => peers::PortMapping::Failed { cause: why.to_string() },
        };
        Some(peers::RouterPorts { ipv4, pinhole })
    }

    fn mapping_state(&self) -> Option<State> {
        lock(&self.mapping).as_ref().map(|running| running.mapping.state())
    }
}

/// Waits until the state of the mapping changes. Never returns if there is no mapping.
pub(crate) async fn wait_for_mapping_change(watched: &mut Option<watch::Receiver<State>>) {
    let has_changed = match watched {
        Some(watched) => watched.changed().await.is_ok(),
        None => false,
    };
    if !has_changed {
        std::future::pending::<()>().await;
    }
}

/// The addresses to map in this machine's current network.
fn mapping_targets(listening: &[SocketAddr], routers: &Routers) -> MappingTargets {
    // A search at one address is for a router of a test, which is not the gateway.
    let is_real = routers.search_at.ip().is_multicast();
    let [v4, v6] = if is_real { djdns_discovery::default_routes() } else { [None; 2] };
    let pinhole = |route: DefaultRoute| {
        let Some(IpAddr::V6(gateway)) = route.gateway else { return None };
        let router = SocketAddrV6::new(gateway, SERVER_PORT, 0, route.interface);
        let inside = djdns_discovery::public_ipv6(listening, route.interface)?;
        Some(MappingTarget { inside, router: Some(router.into()) })
    };
    let socket = find_mappable_ipv4_socket(listening, routers);
    MappingTargets { v4: socket.map(|socket| ipv4_target(socket, v4)), v6: v6.and_then(pinhole) }
}

fn ipv4_target(mut inside: SocketAddr, route: Option<DefaultRoute>) -> MappingTarget {
    let Some(DefaultRoute { source: Some(source), gateway, .. }) = route else {
        return MappingTarget { inside, router: None };
    };
    if inside.ip().is_unspecified() {
        inside.set_ip(source.into());
    }
    // The gateway of a machine with a public address translates nothing.
    let gateway = gateway.filter(|_| !is_public(source));
    MappingTarget { inside, router: gateway.map(|gateway| SocketAddr::new(gateway, SERVER_PORT)) }
}

fn find_mappable_ipv4_socket(listening: &[SocketAddr], routers: &Routers) -> Option<SocketAddr> {
    listening.iter().copied().find(|address| is_mappable(address, routers))
}

/// Whether a router can forward a port to this address. Only IPv4 has port mappings, and loopback
/// is not reachable.
fn is_mappable(address: &SocketAddr, routers: &Routers) -> bool {
    // Tests use a router on loopback.
    let is_near = routers.search_at.ip().is_loopback();
    let ip = address.ip();
    (ip.is_ipv4() || ip.is_unspecified()) && (!ip.is_loopback() || is_near)
}

fn mapped_external_address(state: &State) -> Option<SocketAddr> {
    match state {
        State::At(address) => Some(*address),
        State::Asking | State::None(_) => None,
    }
}

#[cfg(test)]
mod tests {
    use std::{net::UdpSocket, path::Path, sync::Arc};

    use djdns_beacon::Beacon;
    use djdns_config::peers::Lan;
    use djdns_network::upnp::{
        NoMapping,
        testing::{Manner, router},
    };
    use djdns_node::{Node, env::Environment};
    use djdns_os::{clock, runtime::SharedRuntime};
    use djdns_store::fake::FakeDisk;

    use super::*;
    use crate::{PeersOptions, PeersService, load_address_book};

    fn node() -> Arc<Node> {
        let surroundings = Environment {
            disk: Arc::new(FakeDisk::new()),
            milliseconds: Arc::new(clock::milliseconds),
            ticks: Arc::new(clock::ticks),
            random: Arc::new(|| [7; 32]),
            demonstration: false,
            ends_with_process: false,
            features: djdns_base::features::FeatureList::EMPTY,
        };
        Node::open_in(surroundings, Path::new("/data"), "a test", &mut |_, _, _| {}).unwrap()
    }

    fn start(runtime: &SharedRuntime, port_mapping: Option<Routers>) -> (Arc<PeersService>, u16) {
        let socket = UdpSocket::bind("127.0.0.1:0").unwrap();
        socket.set_nonblocking(true).unwrap();
        let port = socket.local_addr().unwrap().port();
        let asked_max = djdns_node::retention::QUERIED_PAGE_LIMITS;
        let node = node();
        let contacts = Vec::new();
        let known = load_address_book(&node);
        let options = PeersOptions { contacts, lan: Lan::Off, port_mapping, asked_max, dht: None };
        let network = djdns_os::interfaces::NetworkChanges::subscribe(runtime.spawner());
        (
            PeersService::start(
                runtime.spawner(),
                &node,
                vec![socket],
                known,
                options,
                Default::default(),
                network,
            )
            .unwrap(),
            port,
        )
    }

    #[test]
    fn a_mapping_is_in_the_beacon_until_it_is_removed() {
        let runtime = SharedRuntime::start().unwrap();
        let router = runtime.spawner().block_on(router(Manner::Kind));
        let (peers, port) = start(&runtime, Some(router.routers.clone()));
        let outside: SocketAddr = format!("203.0.113.7:{port}").parse().unwrap();
        let has = |beacon: Option<Beacon>| {
            beacon.is_some_and(|beacon| beacon.addresses().contains(&outside))
        };
        while !has(peers.beacon()) {
            std::thread::yield_now();
        }
        let words = peers.summary().0.router().unwrap();
        assert_eq!(words, format!("the router forwards {outside} to this node"));
        peers.stop();
        let last = router.asked.lock().unwrap().last().cloned();
        assert_eq!(last, Some(("DeletePortMapping".to_owned(), port.to_string())));
    }

    #[test]
    fn without_the_setting_no_router_is_asked() {
        let runtime = SharedRuntime::start().unwrap();
        let (peers, _) = start(&runtime, None);
        assert_eq!(peers.summary().0.router(), None);
        peers.stop();
    }

    #[test]
    fn only_reachable_ipv4_sockets_are_mapped() {
        let defaults = Routers::default();
        let check = |address: &str, expect: bool| {
            assert_eq!(is_mappable(&address.parse().unwrap(), &defaults), expect, "{address}");
        };
        check("[::]:31415", true);
        check("0.0.0.0:31415", true);
        check("192.168.1.2:31415", true);
        check("127.0.0.1:31415", false);
        check("[2001:db8::1]:31415", false);
    }

    #[test]
    fn a_failed_mapping_names_its_cause() {
        let said = NoMapping::NoRouter.to_string();
        assert!(said.contains("no router responds to UPnP"), "{said}");
        for (ip, expect) in [
            ([0, 0, 0, 0], "offline, or behind the provider's NAT"),
            ([100, 64, 0, 1], "so it is behind the provider's NAT"),
            ([10, 0, 0, 1], "behind another router or the provider's NAT"),
        ] {
            let said = NoMapping::NotOutside(ip.into()).to_string();
            assert!(said.contains(expect), "{said}");
        }
    }
}
