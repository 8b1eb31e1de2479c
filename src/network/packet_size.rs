//! Finds out whether the way to a node passes only packets that are too small for QUIC (N1).
//!
//! Some tunnels drop large packets in silence. The node then seems to be off, or a connection lives on and carries nothing.

use std::{
    net::{IpAddr, SocketAddr},
    sync::Arc,
    time::Duration,
};

use djdns_base::{key::PublicKey, util::mutex::lock, wire::connection_path::ConnectionPath};
use djdns_os::runtime;
use tokio::time::sleep;

use super::{
    Network, NetworkState, fault::CloseCode, shared_socket::SharedSocket, size_probe::PROBE,
};

/// The least datagram that QUIC needs (RFC 9000 section 14).
const LARGE_BYTES: usize = 1200;
/// Probes of each size (choice: with 10 % loss, all large probes fail once in half a million tests).
const PROBES: u32 = 8;
/// The pause between probes, and the wait for a response (choices: a round trip of 2 s).
const PROBE_INTERVAL: Duration = Duration::from_millis(100);
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(3);
/// How long a finding is reported (choice: longer than the pause between two calls of a node that is needed).
const FINDING_LIFE: Duration = Duration::from_secs(600);

/// Whether small probes get responses, and large probes none. A node that is off gets one probe.
async fn passes_only_small_packets(socket: &SharedSocket, to: SocketAddr) -> bool {
    let small = [PROBE, &[0]].concat();
    let large = [PROBE, &[1; LARGE_BYTES - PROBE.len()]].concat();

    socket.send_datagram(to, &small);
    sleep(RESPONSE_TIMEOUT).await;
    if socket.count_probe_responses(to) == [0, 0] {
        return false;
    }

    for _ in 0..PROBES {
        socket.send_datagram(to, &large);
        socket.send_datagram(to, &small);
        sleep(PROBE_INTERVAL).await;
    }
    sleep(RESPONSE_TIMEOUT).await;
    matches!(socket.count_probe_responses(to), [small, 0] if small > PROBES / 2)
}

impl NetworkState {
    /// Tests the way to an address that has not responded. Closes a useless connection, so that a web address is tried (N17).
    pub(super) fn test_packet_size(self: &Arc<Self>, to: SocketAddr, peer: Option<PublicKey>) {
        let Some(socket) = self.socket_for(to).map(|socket| socket.shared.clone()) else { return };
        if ConnectionPath::from_address(to) != ConnectionPath::Udp || !socket.begin_probes(to) {
            return;
        }

        let shared = self.clone();
        runtime::spawn(async move {
            let is_narrow = passes_only_small_packets(&socket, to).await;
            socket.end_probes(to);
            if is_narrow {
                *lock(&shared.narrow_path) = Some((to.ip(), shared.clock.now()));
                if let Some(live) = peer.and_then(|peer| shared.table.get(&peer)) {
                    live.close(CloseCode::Enough, "large packets are lost on the way");
                }
            }
        });
    }
}

impl Network {
    /// The address of a node to which only small packets pass, unless that node is connected by now.
    pub fn find_narrow_path(&self) -> Option<IpAddr> {
        let (ip, found_at) = (*lock(&self.0.narrow_path))?;
        let age = self.0.clock.now().since(found_at);
        let is_connected =
            self.peers().iter().any(|peer| peer.address.ip() == ip && peer.connected < age);
        (age < FINDING_LIFE && !is_connected).then_some(ip)
    }
}
