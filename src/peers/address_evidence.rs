//! Collects what other machines say about this node's public address, for followed names (U1).
//!
//! DHT nodes show a new address within about 20 s, and peers when they reconnect. The router's mapping shows it within 45 s, or with
//! UPnP at the next renewal.

use djdns_node::addresses::AddressEvidence;

use super::PeersService;
use crate::limits::PEERS_LOOK_PATIENCE;

impl PeersService {
    /// The evidence without the addresses of interfaces. It asks the sync engine, so it may block.
    pub fn public_address_evidence(&self) -> AddressEvidence {
        let shared = &self.shared;
        let peers = shared.query_engine(PEERS_LOOK_PATIENCE, |engine| engine.peers());
        let peers = peers.iter().flatten();
        AddressEvidence {
            interfaces: Vec::new(),
            by_interface: Vec::new(),
            configured: shared.configured_ip(),
            dht: shared.confirmed_public_ip(),
            router: shared.mapped_address().map(|address| address.ip()),
            peers: peers.filter_map(|peer| Some((peer.address, peer.seen_as?.ip()))).collect(),
        }
    }
}
