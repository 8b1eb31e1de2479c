//! Decides when a peer behind a relay or a stream is called by UDP again (N11, N17).

use std::{collections::BTreeSet, net::SocketAddr, time::Duration};

use djdns_base::{key::PublicKey, util::backoff::Backoff, wire::connection_path::ConnectionPath};
use djdns_beacon::Beacon;

use super::state::UpgradeRetry;
use crate::{
    Output,
    book::KnownNode,
    engine::SyncEngine,
    limits::{RELAY_DIRECT_RETRY_FIRST, RELAY_DIRECT_RETRY_MAX},
};

const RELAY_BACKOFF: Backoff = Backoff::new(RELAY_DIRECT_RETRY_FIRST, RELAY_DIRECT_RETRY_MAX);
/// Choice: blocked packets cost little.
const STREAM_BACKOFF: Backoff = Backoff::new(Duration::from_secs(2), Duration::from_secs(60));

impl SyncEngine {
    pub(super) fn upgrade_indirect_peers(&mut self) {
        let mut indirect = Vec::new();
        for (key, peer) in &self.manager.peers {
            match ConnectionPath::from_address(peer.address) {
                ConnectionPath::Relay if peer.ties.is_needed || !self.is_passive_reader() => {
                    indirect.push((*key, RELAY_BACKOFF));
                }
                ConnectionPath::Stream if peer.outbound => indirect.push((*key, STREAM_BACKOFF)),
                _ => {}
            }
        }

        for (key, backoff) in indirect {
            self.try_upgrade_to_udp(key, backoff);
        }
    }

    fn try_upgrade_to_udp(&mut self, key: PublicKey, backoff: Backoff) {
        let now = self.manager.now.tick();
        let mut addresses = self.own_addresses_towards(&key);
        let Some(peer) = self.manager.peers.get_mut(&key) else { return };

        let mut targets: Vec<SocketAddr> =
            peer.beacon.iter().flat_map(Beacon::addresses).copied().collect();
        let mut known = self.manager.book.get(&key).map_or_default(KnownNode::addresses);
        known.retain(|address| !targets.contains(address));
        targets.extend(known);
        addresses.extend(&targets);

        let first = || UpgradeRetry { addresses: addresses.clone(), tried_at: now, attempts: 0 };
        let retry = peer.ties.upgrade.get_or_insert_with(first);
        // A new address on either side may work where the old addresses have failed.
        let attempts = if addresses.is_subset(&retry.addresses) { retry.attempts } else { 0 };
        if self.dialler.check_due_or_schedule(retry.tried_at + backoff.nth_delay(attempts), now) {
            *retry = UpgradeRetry { addresses, tried_at: now, attempts: attempts + 1 };
            self.dialler.review_at =
                self.dialler.review_at.min(now + backoff.nth_delay(attempts + 1));
            self.manager.push_output(Output::Upgrade { peer: key, addresses: targets });
        }
    }

    /// The addresses in this node's beacon, and the address that the relay of a peer sees.
    fn own_addresses_towards(&self, key: &PublicKey) -> BTreeSet<SocketAddr> {
        let relay =
            self.dialler.facts.relays.get(key).and_then(|relay| self.manager.peers.get(relay));
        let signed = self.beacon.iter().flat_map(Beacon::addresses).copied();
        signed.chain(relay.and_then(|relay| relay.seen_as)).collect()
    }
}
