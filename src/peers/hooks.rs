//! What the peers need from features.

use std::sync::Arc;

use djdns_base::{id::Id, key::PublicKey};
use djdns_beacon::web_address::WebAddress;
use djdns_content::claims::StorageOffer;
use djdns_governance::Governance;
use djdns_network::{Network, Peer};
use djdns_node::Node;

use super::PeersContext;

/// The part of a feature in the exchange with peers.
pub trait PeerFeature: Sync {
    /// Lets the feature accept streams from peers.
    fn accept_streams(&self, _node: &Arc<Node>, _network: &Network) {}

    /// Answers a request with a feature's tag. `None` if the request is not understood.
    fn answer_peer_request(&self, _node: &Node, _peer: &Peer, _request: &[u8]) -> Option<Vec<u8>> {
        None
    }

    /// Starts the tasks of the feature that talk to peers.
    fn start_peer_tasks(&self, _peers: &Arc<PeersContext>) {}

    /// Notifies the feature that a peer has connected. It may wait for the disk.
    fn on_peer_connected(&self, _peers: &PeersContext, _peer: &PublicKey) {}

    /// The address at which a feature accepts streams for this node (N17).
    fn web_address(&self, _node: &Node) -> Option<WebAddress> {
        None
    }

    /// The pages that list a content, so that their hosts may have it.
    fn pages_listing_content(&self, _node: &Node, _content: &Id) -> Vec<Id> {
        Vec::new()
    }

    /// The size of a content of one piece that a feature stores outside the content store, if this peer may have it.
    fn piece_size(&self, _node: &Node, _peer: &PublicKey, _root: &Id) -> Option<u32> {
        None
    }

    /// The bytes of such a content.
    fn read_piece(&self, _node: &Node, _root: &Id) -> Option<Vec<u8>> {
        None
    }

    /// What the node offers to keep of a page's content.
    fn content_offer(&self, _node: &Node, _page: &Id) -> Option<StorageOffer> {
        None
    }
}

pub(super) fn features(node: &Node) -> impl Iterator<Item = &'static dyn PeerFeature> + use<> {
    node.feature_list().parts()
}

/// The pages that list a content for any feature, in the node's order.
pub(super) fn pages_listing_content(node: &Node, content: &Id) -> Vec<Governance> {
    let ids: Vec<Id> =
        features(node).flat_map(|feature| feature.pages_listing_content(node, content)).collect();
    let mut pages = node.pages();
    pages.retain(|held| ids.contains(&held.page().id()));
    pages
}

/// What the node offers to keep of a page's content.
pub(super) fn content_offer(node: &Node, page: &Id) -> StorageOffer {
    features(node).find_map(|feature| feature.content_offer(node, page)).unwrap_or_default()
}
