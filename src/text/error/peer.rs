//! The sentences of [`PeerError`].

use std::fmt::{self, Display, Formatter};

use crate::api::error::peer::PeerError;

impl Display for PeerError {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        use PeerError::*;
        match self {
            NoAddress { node } => write!(
                f,
                "no address is known for the node{}, and no connected peer could introduce it\n\
                 Use its beacon, which `djdns beacon --long` shows on that node, or its address",
                node.map_or_else(String::new, |key| format!(" {key}"))
            ),
            Silent { node, address } => write!(
                f,
                "the node {node} was found at {address}, and does not respond\n\
                 It may be off. If it is on, `djdns peers` on that node shows what blocks the connection"
            ),
            DiscoveryOff { node, dht } => write!(
                f,
                "{node} cannot be found\n\
                 Discovery on this network is off (`lan` below [peers] in the configuration), and the DHT is {}\n\
                 Use the node's long beacon, which `djdns beacon --long` shows on that node, or its address",
                dht.as_deref().unwrap_or("off")
            ),
            NotFound { node } => write!(
                f,
                "no node with the beacon {node} was found\n\
                 A node on another network is found only if both nodes have joined the DHT (`djdns peers`)\n\
                 Use the long beacon, which `djdns beacon --long` shows on that node"
            ),
            NoIpv4 => write!(
                f,
                "this machine has no IPv4, so it needs a reachable node with IPv6, and has found none\n\
                 Run `djdns connect ADDRESS` with such a node, then exchange a new invitation"
            ),
            NoPeerHasContent { connected } => match connected {
                0 => write!(f, "no peer is connected (`djdns peers`)"),
                1 => write!(f, "the connected peer does not have it"),
                many => write!(f, "none of the {many} connected peers has it"),
            },
            NoPeerHasPage { connected, is_in_dht } => {
                match connected {
                    0 => write!(f, "no peer is connected. ")?,
                    1 => write!(f, "the connected peer does not have the page. ")?,
                    many => write!(f, "none of the {many} connected peers has the page. ")?,
                }
                f.write_str(if *is_in_dht {
"The search continues in the DHT. Ask a participant who has the page to keep djdns running"
} else {
"It is fetched as soon as a connected peer has it. `djdns peers` shows how peers are found"
})
            }
            FetchDelayed { name, cause } => write!(
                f,
                "{cause}. Names below {name} do not resolve until then. `djdns page forget {name} --untrust` \
                 withdraws the trust"
            ),
            OwnKeyDuplicated { address } => write!(
                f,
                "another node uses this node's key{}, so each closes the other's connections\n\
                 Stop one of them and give it a key of its own: {NEW_KEY}",
                address.map_or_else(String::new, |at| format!(" (at {at})"))
            ),
            KeyDuplicated { key, one, other } => write!(
                f,
                "two nodes use the key {key} (at {one} and at {other}), so each closes the other's connections\n\
                 One of them has to be stopped and given a key of its own: {NEW_KEY}"
            ),
        }
    }
}

/// How a node gets a key of its own.
const NEW_KEY: &str = "remove `node.key` from its data directory while it is stopped, and run `djdns repair \
                       --reset node.key`. `djdns serve` then makes a new key";

/// The note about a page whose download outlasts the command. `fetched` says how far it is.
pub(crate) fn still_fetching(fetched: &str) -> String {
    format!("{fetched}. `djdns status` shows the progress")
}
