//! Follows this machine's routes and subnets, on which DNS64 and the home's resolvers depend.

use std::sync::Arc;

use djdns_config::home_network::LocalIpv6Subnets;
use djdns_node::root_names;
use djdns_os::{
    interfaces::{DefaultRoute, NetworkChanges, default_routes},
    limits::INTERFACES_SETTLE_DELAY,
    runtime::{Spawner, spawn_blocking},
};
use tokio::time::sleep;

use super::live_config::LiveConfig;

/// How this machine is attached to its network.
#[derive(PartialEq, Eq)]
struct NetworkAttachment {
    routes: [Option<DefaultRoute>; 2],
    subnets: LocalIpv6Subnets,
}

impl NetworkAttachment {
    fn read() -> NetworkAttachment {
        NetworkAttachment { routes: default_routes(), subnets: LocalIpv6Subnets::from_interfaces() }
    }

    /// A machine that gets no address by DHCP may give itself a link-local address and a route that leads nowhere.
    fn has_ipv4_route(&self) -> bool {
        let [ipv4, _] = self.routes;
        ipv4.is_some_and(|route| !route.source.is_some_and(|source| source.is_link_local()))
    }
}

/// Tells the forwarder about the current routes, and starts a task that reports their changes.
pub(super) fn watch_routes(
    config: Arc<LiveConfig>,
    mut changes: NetworkChanges,
    runtime: &Spawner,
) {
    let mut last = NetworkAttachment::read();
    config.forward.on_routes_changed(last.has_ipv4_route());

    runtime.spawn(async move {
        loop {
            changes.next().await;
            sleep(INTERFACES_SETTLE_DELAY).await;

            let config = config.clone();
            let Ok(current) = spawn_blocking(move || apply_current_routes(&config, &last)).await
            else {
                return;
            };
            last = current;
        }
    });
}

fn apply_current_routes(config: &LiveConfig, last: &NetworkAttachment) -> NetworkAttachment {
    root_names::publish_to_dns_view(&config.node);

    let current = NetworkAttachment::read();
    if current != *last {
        config.forward.on_routes_changed(current.has_ipv4_route());
    }
    if current.subnets != last.subnets {
        config.check_nearby_resolvers();
    }
    current
}
