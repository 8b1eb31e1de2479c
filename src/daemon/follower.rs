//! Runs [`djdns_node::follower`] when this machine's addresses may have changed (U1).

use std::sync::Arc;

use djdns_discovery::NetworkChanges;
use djdns_node::{Node, addresses::AddressEvidence, follower};
use djdns_os::runtime::spawn_blocking;
use djdns_peers::{PeersService, handle::PeersHandle};
use tokio::time::sleep;

/// Keeps followed names current. The peers wake it after each check of the public address, unless it is idle.
pub(super) async fn keep_names_current(
    node: Arc<Node>,
    peers: Arc<PeersHandle>,
    mut network: NetworkChanges,
) {
    loop {
        let following = node.clone();
        let peers = peers.clone();
        let pass = move || {
            following.wait_until_loaded();
            follower::update_followed_names(&following, &|| collect_address_evidence(peers.get()))
        };
        let again = spawn_blocking(pass).await.ok().flatten();
        tokio::select! {
            () = node.follower.due.notified() => {}
            () = network.next() => {}
            () = sleep(again.unwrap_or_default()), if again.is_some() => {}
        }
    }
}

/// This machine's addresses according to the interfaces and the peers.
pub fn collect_address_evidence(peers: Option<&PeersService>) -> AddressEvidence {
    let outside = peers.map_or_default(PeersService::public_address_evidence);
    AddressEvidence {
        interfaces: djdns_discovery::publishable_addresses(),
        by_interface: djdns_discovery::addresses_by_interface(),
        ..outside
    }
}
