//! The messages of [`PeerError`].

use djdns_base::util::message::{Message, Step, message, step, to_message};

use crate::{error::peer::PeerError, problem::steps::RemedyPlace};

/// Why nothing can be fetched or sent.
pub fn describe_peers_off() -> Message {
    message!("peer connections are off")
        .step(step!(
            "Restart the daemon without " ["--listen off"] " or `listen = \"off\"` below [peers], or with a free port"
        ))
        .with_code("peers-off")
}

fn use_long_beacon(beacon: &str) -> Step {
    step!("Use {beacon}, which " ["djdns beacon --long"] " shows on that node")
}

to_message!(PeerError);

impl PeerError {
    pub fn message(&self) -> Message {
        use PeerError::*;
        match self {
            NoAddress { node } => message!(
                "no address is known for the node{}, and no connected peer could introduce it",
                node.map_or_else(String::new, |key| format!(" {key}"))
            )
            .step(use_long_beacon("its beacon").and(", or its address")),
            Silent { node, address } => {
                message!("the node {node} was found at {address}, and does not respond"; "It may be off")
                    .step(step!("If it is on, " ["djdns peers"] " on that node shows what blocks the connection"))
                    .joined(". ")
            }
            DiscoveryOff { node, dht } => message!(
                "{node} cannot be found";
                "Discovery on this network is off (`lan` below [peers] in the configuration), and the DHT is {}",
                dht.as_ref().map_or_else(|| "off".to_owned(), ToString::to_string)
            )
            .step(use_long_beacon("the node's long beacon").and(", or its address")),
            NotFound { node } => message!(
                "no node with the beacon {node} was found";
                "A node on another network is found only if both nodes have joined the DHT"
            )
            .step(see_peers())
            .joined(" ")
            .step(use_long_beacon("the long beacon")),
            NoPeerHasContent { connected: 0 } => message!("no peer is connected").step(see_peers()).joined(" "),
            NoPeerHasContent { connected: 1 } => message!("the connected peer does not have it"),
            NoPeerHasContent { connected } => message!("none of the {connected} connected peers has it"),
        }
    }
}

fn see_peers() -> Step {
    step!("(" ["djdns peers"] ")").action(RemedyPlace::Network)
}
