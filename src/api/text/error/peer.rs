//! The sentences of [`PeerError`].

use std::fmt::{self, Display, Formatter};

use crate::error::peer::PeerError;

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
                dht.as_ref().map_or_else(|| "off".to_owned(), ToString::to_string)
            ),
            NotFound { node } => write!(
                f,
                "no node with the beacon {node} was found\n\
                 A node on another network is found only if both nodes have joined the DHT (`djdns peers`)\n\
                 Use the long beacon, which `djdns beacon --long` shows on that node"
            ),
            NoPeerHasContent { connected } => match connected {
                0 => write!(f, "no peer is connected (`djdns peers`)"),
                1 => write!(f, "the connected peer does not have it"),
                many => write!(f, "none of the {many} connected peers has it"),
            },
        }
    }
}
