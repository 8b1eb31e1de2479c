//! The nodes found by discovery lately, so that a short beacon can be resolved (D1).
//!
//! A short beacon has no address. The number of remembered nodes is limited, and the newest stay.

use std::{collections::VecDeque, net::SocketAddr};

use djdns_base::key::PublicKey;
use djdns_beacon::{Beacon, Short};

use crate::limits::SIGHTINGS_MAX;

/// A node found by discovery.
#[derive(Clone, Debug)]
pub(crate) struct DiscoveredNode {
    pub beacon: Beacon,
    /// Further addresses from which its announcements came.
    pub hints: Vec<SocketAddr>,
}

/// Recently found nodes, the newest last.
#[derive(Clone, Debug, Default)]
pub(crate) struct DiscoveredNodes(VecDeque<DiscoveredNode>);

impl DiscoveredNodes {
    /// Adds a node, and replaces an older entry with the same key.
    pub(crate) fn add(&mut self, seen: DiscoveredNode) {
        self.0.retain(|known| known.beacon.key() != seen.beacon.key());
        self.0.push_back(seen);
        if self.0.len() > SIGHTINGS_MAX {
            self.0.pop_front();
        }
    }

    /// The addresses of a node, if it was found.
    pub(crate) fn addresses_for_key(&self, key: &PublicKey) -> Option<Vec<SocketAddr>> {
        self.0.iter().find(|seen| seen.beacon.key() == *key).map(DiscoveredNode::addresses)
    }

    /// All nodes that match a short beacon. Several can match, since 32 bits of a key can be
    /// forged.
    pub(crate) fn matching_short_beacon(&self, short: &Short) -> Vec<DiscoveredNode> {
        self.0.iter().filter(|seen| short.matches(&seen.beacon.key())).cloned().collect()
    }
}

impl DiscoveredNode {
    /// Addresses to try: those in the beacon first, then those of its announcements.
    pub(crate) fn addresses(&self) -> Vec<SocketAddr> {
        let mut addresses = self.beacon.addresses().to_vec();
        addresses.extend(self.hints.iter().filter(|hint| !self.beacon.addresses().contains(hint)));
        addresses
    }
}

#[cfg(test)]
mod tests {
    use djdns_base::key::SecretKey;

    use super::*;

    fn seen(n: usize, address: &str) -> DiscoveredNode {
        let mut seed = [0; 32];
        seed[..8].copy_from_slice(&n.to_be_bytes());
        let beacon = Beacon::sign(&SecretKey::from_seed(&seed), &[address.parse().unwrap()], 9);
        DiscoveredNode { beacon: beacon.unwrap(), hints: vec!["192.0.2.9:9".parse().unwrap()] }
    }

    #[test]
    fn a_short_beacon_finds_only_its_node() {
        let mut sightings = DiscoveredNodes::default();
        (0..3).for_each(|n| sightings.add(seen(n, "192.0.2.1:7")));
        sightings.add(seen(1, "192.0.2.2:7"));
        let short = seen(1, "192.0.2.1:7").beacon.short();
        let found = sightings.matching_short_beacon(&short);
        assert_eq!(found.len(), 1);
        let at: Vec<String> = found[0].addresses().iter().map(ToString::to_string).collect();
        assert_eq!(at, ["192.0.2.2:7", "192.0.2.9:9"]);
        assert!(sightings.matching_short_beacon(&seen(7, "192.0.2.1:7").beacon.short()).is_empty());
    }

    #[test]
    fn only_the_newest_nodes_are_kept() {
        let mut sightings = DiscoveredNodes::default();
        (0..SIGHTINGS_MAX + 3).for_each(|n| sightings.add(seen(n, "192.0.2.1:7")));
        assert_eq!(sightings.0.len(), SIGHTINGS_MAX);
        assert!(sightings.matching_short_beacon(&seen(0, "192.0.2.1:7").beacon.short()).is_empty());
    }
}
