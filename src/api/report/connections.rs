//! The report on connections: whose node each peer is, whether it is relayed, and whether this node can be reached.

use serde::{Deserialize, Serialize};

use crate::key::PublicKey;

/// Participants that are named for one node (choice: fits into a table cell).
const NAMES_PER_NODE_MAX: usize = 3;

/// Whose node each peer is, whether it is relayed, and whether this node can be reached.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct ConnectionsReport {
    pub reachability: ReachabilityReport,
    /// Whether this node has joined the DHT.
    pub in_dht: bool,
    /// The connected peers. Nodes of participants come first.
    pub routes: Vec<PeerRoute>,
}

/// Whether nodes on other networks can open a connection to this node.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct ReachabilityReport {
    /// The public address, if it is known.
    pub address: Option<String>,
    /// `None` until that is known.
    pub reachable: Option<bool>,
    /// The result and its reason, as one line.
    pub words: String,
}

/// A connected peer, and the way to it.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct PeerRoute {
    pub key: String,
    /// Participants of stored pages who named this node with `djdns host`. Long lists are cut.
    pub participants: Vec<String>,
    /// This user's name for the node or its participants. The client fills it in, since it has the key ring.
    pub name: Option<String>,
    /// The node that forwards the packets. `None` for a direct connection.
    pub relay: Option<String>,
    /// The peer's web address if the packets travel in a WebSocket, or "https" if the peer has opened that stream.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) stream: Option<String>,
}

impl ConnectionsReport {
    /// Names each peer. `name_of` knows the names of participant keys and node keys.
    pub fn named(mut self, name_of: impl Fn(&str) -> Option<String>) -> ConnectionsReport {
        for route in &mut self.routes {
            route.name = name_of(&route.key)
                .or_else(|| join_participant_names(&route.participants, &name_of));
        }
        self
    }

    /// The route to a peer. `None` if the peer has disconnected.
    pub fn route(&self, key: &str) -> Option<&PeerRoute> {
        self.routes.iter().find(|route| route.key == key)
    }

    /// The name of a peer, or the first letters of its key.
    pub fn name(&self, key: &str) -> String {
        self.route(key).and_then(|route| route.name.clone()).unwrap_or_else(|| abbreviate_key(key))
    }
}

/// The names of a node's participants. Participants with a known name come first.
fn join_participant_names(
    participants: &[String],
    name_of: impl Fn(&str) -> Option<String>,
) -> Option<String> {
    let named = participants.iter().filter_map(|key| name_of(key));
    let unnamed = participants.iter().filter(|key| name_of(key).is_none());
    let unnamed = unnamed.map(|key| format!("participant {}", abbreviate_key(key)));
    let mut names: Vec<String> = named.chain(unnamed).take(NAMES_PER_NODE_MAX).collect();
    names.extend((participants.len() > NAMES_PER_NODE_MAX).then(|| "and more".to_owned()));
    (!names.is_empty()).then(|| names.join(", "))
}

/// The first letters of a key.
pub(crate) fn abbreviate_key(key: &str) -> String {
    PublicKey::parse(key).map_or_else(|_| key.to_owned(), |key| key.stub())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn connections() -> ConnectionsReport {
        let route = |key: &str, participants: &[&str], relay: Option<&str>| PeerRoute {
            key: key.to_owned(),
            participants: participants.iter().map(|key| (*key).to_owned()).collect(),
            name: None,
            stream: None,
            relay: relay.map(str::to_owned),
        };
        let routes = vec![
            route("n1", &["ANN"], None),
            route("n2", &["k7", "BEN"], Some("n1")),
            route("SERVER", &["ANN"], Some("n9")),
            route("n4", &["ANN", "BEN", "CLEO", "DAN"], None),
            route("n5", &[], None),
        ];
        let name_of = |key: &str| (key == key.to_uppercase()).then(|| key.to_lowercase());
        ConnectionsReport { routes, ..ConnectionsReport::default() }.named(name_of)
    }

    #[test]
    fn peers_and_relays_are_named() {
        let expect = "ann: direct; ben, participant k7: relayed by ann; server: relayed by n9; \
                      ann, ben, cleo, and more: direct; n5: direct";
        assert_eq!(connections().summary(5).as_deref(), Some(expect));
        let short = connections().summary(1);
        assert_eq!(short.as_deref(), Some("ann: direct; 4 more, see `djdns peers`"));
        assert_eq!(ConnectionsReport::default().summary(5), None);
    }
}
