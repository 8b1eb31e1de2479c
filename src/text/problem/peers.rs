//! The sentences about problems with connections to other nodes.

use std::fmt::{self, Display, Formatter};

use crate::{api::problem::PeerProblem, util::plural::joined};

/// How a node gets a key of its own.
const OWN_KEY: &str = "remove `node.key` from its data directory while it is stopped, and run `djdns repair \
                       --reset node.key`. `djdns serve` then makes a new key";

impl Display for PeerProblem {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        use PeerProblem::*;
        match self {
            OwnKeyUsedTwice { at } => write!(
                f,
                "another node uses this node's key{}, so each closes the other's connections\n\
                 Stop one of them and give it a key of its own: {OWN_KEY}",
                at.map(|at| format!(" (at {at})")).unwrap_or_default()
            ),
            KeyUsedTwice { key, at: [one, other] } => write!(
                f,
                "two nodes use the key {key} (at {one} and at {other}), so each closes the other's connections\n\
                 One of them has to be stopped and given a key of its own: {OWN_KEY}"
            ),
            SymmetricRouter { ip, seen_ports, port } => write!(
                f,
                "this node's router gives it another port for each peer ({ip}, ports {})\n\
                 Nodes behind other routers therefore connect through a relay, which is slower\n\
                 For direct connections turn on UPnP in the router, forward UDP port {port} to this machine, or use IPv6",
                joined(seen_ports, ", ")
            ),
            NodeOff { ip } => write!(f, "the node at {ip} does not respond, and may be off"),
            NodeUnreached { ip, is_own_router_symmetric, port } => write!(
                f,
                "the node at {ip} does not respond\n\
                 It is off, or {} router needs a relay and no relay was found\n\
                 If the node is on, forward UDP port {port} to this machine in your router",
                if *is_own_router_symmetric { "this" } else { "its" }
            ),
            NoIpv4 => f.write_str(
                "this machine has no IPv4, so it needs a reachable node with IPv6, and has found none\n\
                 Run `djdns connect ADDRESS` with such a node, then exchange a new invitation",
            ),
            DiscoveryFailed { cause } => cause.fmt(f),
            PublicAddressUnresolved { name } => write!(
                f,
                "the name {name} of `public-address` does not resolve to a usable address. Check the name \
                 and its DNS records"
            ),
        }
    }
}
