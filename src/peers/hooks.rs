//! What the peers need from features.

use std::sync::Arc;

use djdns_base::{id::Id, key::PublicKey};
use djdns_beacon::web_address::WebAddress;
use djdns_content::claims::StorageOffer;
use djdns_governance::Governance;
use djdns_network::{Network, Peer, hooks::NetworkFeature};

use super::PeersContext;
use crate::node::Node;

/// Implemented by [`crate::hooks::Features`].
pub(crate) trait PeerHooks {
    /// The protocols that share the sockets of peers.
    const NETWORK_FEATURES: &[&dyn NetworkFeature];

    /// Lets the features accept streams from peers.
    fn accept_streams(node: &Arc<Node>, network: &Network);

    /// Answers a request with a feature's tag. `None` if the request is not understood.
    fn answer_peer_request(node: &Node, peer: &Peer, request: &[u8]) -> Option<Vec<u8>>;

    /// Starts the tasks of the features that talk to peers.
    fn start_peer_tasks(peers: &Arc<PeersContext>);

    /// Notifies the features that a peer has connected. It may wait for the disk.
    fn on_peer_connected(peers: &PeersContext, peer: &PublicKey);

    /// The address at which a feature accepts streams for this node (N17).
    fn web_address(node: &Node) -> Option<WebAddress>;

    /// The pages that list a content, so that their hosts may have it.
    fn pages_listing_content(node: &Node, content: &Id) -> Vec<Governance>;

    /// The size of a content of one piece that a feature stores outside the content store.
    fn piece_size(node: &Node, root: &Id) -> Option<u32>;

    /// The bytes of such a content.
    fn read_piece(node: &Node, root: Id, size: u32) -> Option<Vec<u8>>;

    /// What the node offers to keep of a page's content.
    fn content_offer(node: &Node, page: &Id) -> StorageOffer;
}
