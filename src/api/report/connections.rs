//! The report on connections: whose node each peer is, whether it is relayed, and whether this node can be reached.

use std::net::SocketAddr;

use djdns_base::key::PublicKey;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize, Serializer};

use crate::peers::Reachability;

/// Participants that are named for one node (choice: fits into a table cell).
const NAMES_PER_NODE_MAX: usize = 3;

/// Whose node each peer is, whether it is relayed, and whether this node can be reached.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct ConnectionsReport {
    #[serde(serialize_with = "serialize_reachability")]
    #[schemars(with = "ReachabilityJson")]
    pub reachability: Reachability,
    /// Whether this node has joined the DHT.
    pub in_dht: bool,
    /// The connected peers. Nodes of participants come first.
    pub routes: Vec<PeerRoute>,
}

/// Whether other nodes can reach this node.
#[derive(Serialize, JsonSchema)]
struct ReachabilityJson {
    address: Option<SocketAddr>,
    reachable: Option<bool>,
    /// The same as a sentence.
    words: String,
}

/// JSON has the address, the result, and both as a sentence.
fn serialize_reachability<S: Serializer>(
    reachability: &Reachability,
    serializer: S,
) -> Result<S::Ok, S::Error> {
    if !serializer.is_human_readable() {
        return reachability.serialize(serializer);
    }
    let Reachability { address, is_reachable: reachable, .. } = *reachability;
    ReachabilityJson { address, reachable, words: reachability.to_string() }.serialize(serializer)
}

/// A connected peer, and the way to it.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct PeerRoute {
    pub key: PublicKey,
    /// Participants of stored pages who named this node with `djdns host`. Long lists are cut.
    pub participants: Vec<PublicKey>,
    /// This user's name for the node or its participants. The client fills it in, since it has the key ring.
    pub name: Option<String>,
    /// The node that forwards the packets. `None` for a direct connection.
    pub relay: Option<PublicKey>,
    /// The peer's web address if the packets travel in a WebSocket, or "https" if the peer has opened that stream.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stream: Option<String>,
}

impl ConnectionsReport {
    /// Names each peer. `name_of` knows the names of participant keys and node keys.
    pub fn named(mut self, name_of: impl Fn(&PublicKey) -> Option<String>) -> ConnectionsReport {
        for route in &mut self.routes {
            route.name = name_of(&route.key)
                .or_else(|| join_participant_names(&route.participants, &name_of));
        }
        self
    }

    /// The route to a peer. `None` if the peer has disconnected.
    pub fn route(&self, key: &PublicKey) -> Option<&PeerRoute> {
        self.routes.iter().find(|route| route.key == *key)
    }

    /// The name of a peer, or the first letters of its key.
    pub fn name(&self, key: &PublicKey) -> String {
        self.route(key).and_then(|route| route.name.clone()).unwrap_or_else(|| key.stub())
    }
}

/// The names of a node's participants. Participants with a known name come first.
fn join_participant_names(
    participants: &[PublicKey],
    name_of: impl Fn(&PublicKey) -> Option<String>,
) -> Option<String> {
    let named = participants.iter().filter_map(&name_of);
    let unnamed = participants.iter().filter(|key| name_of(key).is_none());
    let unnamed = unnamed.map(|key| format!("participant {}", key.stub()));
    let mut names: Vec<String> = named.chain(unnamed).take(NAMES_PER_NODE_MAX).collect();
    names.extend((participants.len() > NAMES_PER_NODE_MAX).then(|| "and more".to_owned()));
    (!names.is_empty()).then(|| names.join(", "))
}

#[cfg(test)]
mod tests {
    use djdns_base::key::SecretKey;

    use super::*;

    fn key(seed: u8) -> PublicKey {
        SecretKey::from_seed(&[seed; 32]).public()
    }

    /// The keys 1 to 5 have names.
    fn connections() -> ConnectionsReport {
        let route = |node, participants: &[u8], relay: Option<u8>| PeerRoute {
            participants: participants.iter().copied().map(key).collect(),
            relay: relay.map(key),
            ..PeerRoute::example(key(node))
        };
        let routes = vec![
            route(11, &[1], None),
            route(12, &[7, 2], Some(11)),
            route(5, &[1], Some(19)),
            route(14, &[1, 2, 3, 4], None),
            route(15, &[], None),
        ];
        let name_of = |wanted: &PublicKey| {
            let mut names = (1..).zip(["ann", "ben", "cleo", "dan", "server"]);
            names.find(|(seed, _)| key(*seed) == *wanted).map(|(_, name)| name.to_owned())
        };
        ConnectionsReport { routes, ..ConnectionsReport::default() }.named(name_of)
    }

    #[test]
    fn peers_and_relays_are_named() {
        let [member, relay, stranger] = [7, 19, 15].map(|seed| key(seed).stub());
        let expect = format!(
            "ann: direct; ben, participant {member}: relayed by ann; server: relayed by {relay}; \
             ann, ben, cleo, and more: direct; {stranger}: direct"
        );
        assert_eq!(connections().summary(5), Some(expect));
        let short = connections().summary(1);
        assert_eq!(short.as_deref(), Some("ann: direct; 4 more, see `djdns peers`"));
        assert_eq!(ConnectionsReport::default().summary(5), None);
    }
}
