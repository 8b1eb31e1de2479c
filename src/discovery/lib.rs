//! The search for nodes on the local network and in the DHT (D2).
//!
//! It returns beacons, and does not decide whom to call.
//!
//! On the local network it uses two independent methods: DNS-SD, which other software can browse, and a UDP broadcast, for networks that
//! drop multicast. Both return beacons with verified signatures (D1), and the addresses from which they came. The
//! caller supplies the clocks, and decides about connections.

#![warn(clippy::unwrap_used, unreachable_pub)]

mod broadcast;
pub mod dht;
mod intake;
mod interfaces;
mod lan;
pub mod limits;
pub mod port_search;

use std::{net::SocketAddr, sync::Arc};

/// The parser of broadcast datagrams, for tests and fuzzing.
pub use broadcast::packet::Packet;
use djdns_beacon::{Beacon, PeerSource};
pub use djdns_os::interfaces::{DefaultRoute, NetworkChanges, default_routes};
use djdns_os::refused_sends::SendRefusal;
pub use interfaces::{
    addresses_by_interface, beacon_addresses, is_on_container_bridge, own_addresses, public_ipv6,
    publishable_addresses,
};

/// The settings of [`Discovery`].
pub struct Options {
    /// The beacon of this node.
    pub beacon: Beacon,
    /// Whether to use DNS-SD.
    pub lan: bool,
    /// Whether to use the broadcast.
    pub broadcast: bool,
    /// The UDP port of the broadcast: `djdns::limits::LAN_BROADCAST_PORT`, except in tests.
    pub broadcast_port: u16,
    /// The seed of random delays, which keep nodes from sending at the same time.
    pub seed: u64,
    /// Seconds since 1970 (UTC), for the expiry of beacons.
    pub now: fn() -> u64,
    /// A monotonic clock, in milliseconds.
    pub ticks: fn() -> u64,
}

/// A node that was found. It may have this node's own key, if its beacon differs from this node's.
#[derive(Clone, Debug)]
pub struct Sighting {
    /// Its beacon, with a valid signature and not expired.
    pub beacon: Beacon,
    pub how: PeerSource,
    /// Addresses from which the beacon came, with the port in the beacon. They are not signed.
    pub hints: Vec<SocketAddr>,
}

/// The callback for new nodes, changed beacons, and again for known nodes from time to time. It must not block.
pub(crate) type SightingCallback = Arc<dyn Fn(Sighting) + Send + Sync>;

/// Why one of the two methods does not work. The other one continues.
#[derive(Debug, thiserror::Error)]
pub enum DiscoveryError {
    #[error("discovery by DNS-SD is off: {0}")]
    Lan(#[from] mdns_sd::Error),
    #[error("discovery by broadcast is off: UDP port {port} cannot be used")]
    Broadcast { port: u16, source: std::io::Error },
}

/// Running discovery, stopped when dropped.
pub struct Discovery {
    lan: Option<lan::MdnsDiscovery>,
    broadcast: Option<broadcast::BroadcastHandle>,
}

impl Discovery {
    /// Starts the chosen methods in the current tokio runtime. Also returns the errors of methods that did not start.
    pub fn start(
        options: Options,
        found: SightingCallback,
        network: &NetworkChanges,
    ) -> (Discovery, Vec<DiscoveryError>) {
        let mut errors = Vec::new();
        let mut keep = |error: DiscoveryError| errors.push(error);
        let lan = options
            .lan
            .then(|| lan::MdnsDiscovery::start(&options, found.clone(), network.clone()));
        let lan = lan.and_then(|lan| lan.map_err(&mut keep).ok());
        let broadcast = options
            .broadcast
            .then(|| broadcast::BroadcastHandle::start(&options, found, network.clone()));
        let broadcast = broadcast.and_then(|broadcast| broadcast.map_err(&mut keep).ok());
        (Discovery { lan, broadcast }, errors)
    }

    /// Replaces the beacon of this node, and announces it immediately.
    pub fn set_beacon(&self, beacon: Beacon) {
        if let Some(broadcast) = &self.broadcast {
            broadcast.set_beacon(beacon.clone());
        }
        if let Some(lan) = &self.lan {
            lan.set_beacon(beacon);
        }
    }

    /// The system's refusal of the last broadcast. The library for DNS-SD does not report its errors.
    pub fn last_broadcast_refusal(&self) -> Option<SendRefusal> {
        self.broadcast.as_ref()?.last_send_refusal()
    }

    /// Stops discovery.
    pub fn stop(self) {
        drop(self);
    }
}
