//! The protocols of features between nodes.

use std::sync::Arc;

use djdns_base::{id::Id, key::PublicKey};
use djdns_beacon::web_address::WebAddress;
use djdns_content::claims::StorageOffer;
use djdns_governance::Governance;
use djdns_network::{Network, Peer, hooks::NetworkFeature};

use crate::{
    features::{services, sites},
    hooks::Features,
    node::Node,
    peers::{PeersContext, hooks::PeerHooks},
};

impl PeerHooks for Features {
    const NETWORK_FEATURES: &[&dyn NetworkFeature] = &[&services::network::ServiceProtocol];

    fn accept_streams(node: &Arc<Node>, network: &Network) {
        services::network::set_service_host(
            network,
            Arc::new(services::peers::LocalServiceHost::new(node)),
        );
    }

    fn answer_peer_request(node: &Node, peer: &Peer, request: &[u8]) -> Option<Vec<u8>> {
        node.serve_agents(peer.key, peer.address.ip(), request)
    }

    fn start_peer_tasks(peers: &Arc<PeersContext>) {
        peers.runtime.spawn(peers.clone().run_music_replication());
        peers.runtime.spawn(peers.clone().run_mail_exchange());
    }

    fn on_peer_connected(peers: &PeersContext, peer: &PublicKey) {
        peers.flush_mail_on_connect(peer);
    }

    fn web_address(node: &Node) -> Option<WebAddress> {
        format!("https://{}", node.public_settings()?.domain.to_host()).parse().ok()
    }

    fn pages_listing_content(node: &Node, content: &Id) -> Vec<Governance> {
        let names = node.pages_listing_file(content);
        let sites = node.listed_sites();
        let has_site =
            |page: Id| sites.iter().any(|site| site.record.root == *content && site.page == page);
        let mut pages = node.pages();
        pages.retain(|held| names.contains(held.page().name()) || has_site(held.page().id()));
        pages
    }

    fn piece_size(node: &Node, root: &Id) -> Option<u32> {
        Some(node.site_store().find(root)?.size)
    }

    fn read_piece(node: &Node, root: Id, size: u32) -> Option<Vec<u8>> {
        node.read_site_part(&sites::SitePart { root, size })
    }

    fn content_offer(node: &Node, page: &Id) -> StorageOffer {
        node.replication_offer(page)
    }
}
