//! Connections through a common neighbour, for nodes that cannot connect directly (N11).
//!
//! A relayed connection is a whole QUIC connection with its own TLS. Its packets travel as datagrams (RFC 9221) on the two
//! direct connections with the relay. It runs on a second endpoint, whose socket is the [`switch::RelaySwitch`]. The addresses of
//! that socket stay in this module: everywhere else a relayed peer has the IP address of its relay, and the port 0.
//!
//! ```text
//! caller ── Forward(callee, packet) ──> relay ── Deliver(caller, packet) ──> callee
//! ```

use std::sync::Arc;

use djdns_base::{
    key::{PublicKey, SecretKey},
    time::MonotonicClock,
    wire::RelayLimits,
};
use quinn::{Endpoint, IdleTimeout, TokioRuntime, TransportConfig, VarInt};

pub use self::quota::RelayStats;
use self::{connect::DialLocks, switch::RelaySwitch};
use super::{Bounds, Network, NetworkError, build_transport_config, quic, reset};
use crate::limits::{RELAY_IDLE_TIMEOUT, RELAY_KEEP_ALIVE_INTERVAL};

mod connect;
#[doc(hidden)]
pub mod fuzz;
mod health;
mod quota;
mod routes;
mod switch;
mod wire;

/// Decides whether a node belongs to the pages of this node.
pub(crate) type OwnNodePredicate = Arc<dyn Fn(&PublicKey) -> bool + Send + Sync>;

/// The endpoint of relayed connections, and what this node forwards.
pub(super) struct RelayTransport {
    switch: Arc<RelaySwitch>,
    endpoint: Endpoint,
    client: quinn::ClientConfig,
    calls: DialLocks,
}

impl RelayTransport {
    pub(super) fn new(
        key: &SecretKey,
        bounds: &Bounds,
        clock: MonotonicClock,
    ) -> Result<RelayTransport, NetworkError> {
        let (mut client, mut server) = quic(key, bounds)?;
        client.transport_config(relayed_transport_config(bounds, true));
        server.transport_config(relayed_transport_config(bounds, false));
        let switch = Arc::new(RelaySwitch::new(clock));
        let config = reset::endpoint_config(key, routes::ENDPOINT_ADDRESS);
        let runtime = Arc::new(TokioRuntime);
        let endpoint =
            Endpoint::new_with_abstract_socket(config, Some(server), switch.clone(), runtime)?;
        Ok(RelayTransport { switch, endpoint, client, calls: DialLocks::default() })
    }
}

/// Only the caller sends keep-alives, and packets keep the size that every QUIC path carries.
fn relayed_transport_config(bounds: &Bounds, is_caller: bool) -> Arc<TransportConfig> {
    let idle = IdleTimeout::from(VarInt::from_u32(RELAY_IDLE_TIMEOUT.as_millis() as u32));
    let mut transport = build_transport_config(bounds);
    transport
        .mtu_discovery_config(None)
        .max_idle_timeout(Some(idle))
        .keep_alive_interval(is_caller.then_some(RELAY_KEEP_ALIVE_INTERVAL));
    Arc::new(transport)
}

impl Network {
    /// The node that relays the connection with a peer. `None` for a direct connection, or without one.
    pub fn relay_of(&self, key: &PublicKey) -> Option<PublicKey> {
        let live = self.0.table.get(key).filter(|live| live.peer.is_relayed())?;
        Some(self.0.relaying.switch.path_for_address(live.connection.remote_address())?.relay)
    }

    /// Sets how much this node forwards for its peers. `None`, as at the start: nothing.
    pub fn set_relay_limits(&self, limits: Option<RelayLimits>) {
        self.0.relaying.switch.set_limits(limits);
    }

    /// Sets which nodes get the generous limits, and are preferred as relays.
    pub fn set_own_node_predicate(&self, own: OwnNodePredicate) {
        self.0.relaying.switch.set_own_node_predicate(own);
    }

    /// Whether a node belongs to the pages of this node.
    pub fn is_own_node(&self, key: &PublicKey) -> bool {
        self.0.relaying.switch.is_own_node(key)
    }

    /// The traffic that this node has forwarded.
    pub fn relay_stats(&self) -> RelayStats {
        self.0.relaying.switch.stats()
    }
}
