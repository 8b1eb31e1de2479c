//! Follows this machine's routes and subnets, on which DNS64 and the home's resolvers depend.

use std::sync::Arc;

use tokio::time::sleep;

use super::live_config::LiveConfig;
use crate::{
    config::home_network::Subnets,
    limits::INTERFACES_SETTLE,
    node::root_names,
    os::interfaces::{NetworkChanges, Route, default_routes},
    runtime::{Spawner, spawn_blocking},
};

/// How this machine is attached to its network.
#[derive(PartialEq, Eq)]
struct Attachment {
    routes: [Option<Route>; 2],
    subnets: Subnets,
}

impl Attachment {
    fn read() -> Attachment {
        Attachment { routes: default_routes(), subnets: Subnets::of_this_machine() }
    }

    /// A machine that gets no address by DHCP may give itself a link-local address and a route that leads nowhere.
    fn has_ipv4_route(&self) -> bool {
        let [ipv4, _] = self.routes;
        ipv4.is_some_and(|route| !route.source.is_some_and(|source| source.is_link_local()))
    }
}

/// Tells the forwarder about the current routes, and starts a task that reports their changes.
pub(super) fn follow(config: Arc<LiveConfig>, mut changes: NetworkChanges, runtime: &Spawner) {
    let mut last = Attachment::read();
    config.forward.on_routes_changed(last.has_ipv4_route());

    runtime.spawn(async move {
        loop {
            changes.next().await;
            sleep(INTERFACES_SETTLE).await;

            let config = config.clone();
            let Ok(current) = spawn_blocking(move || update(&config, &last)).await else { return };
            last = current;
        }
    });
}

fn update(config: &LiveConfig, last: &Attachment) -> Attachment {
    root_names::publish_to_dns_view(&config.node);

    let current = Attachment::read();
    if current != *last {
        config.forward.on_routes_changed(current.has_ipv4_route());
    }
    if current.subnets != last.subnets {
        config.check_nearby_resolvers();
    }
    current
}
