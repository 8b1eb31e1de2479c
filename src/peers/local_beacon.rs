//! Maintains this node's own beacon, the signed list of addresses where peers reach it (D1, D7).
//!
//! A new beacon is signed before the old one expires, and when the addresses change.

use std::{
    collections::BTreeMap,
    net::{IpAddr, SocketAddr},
    sync::Arc,
    time::Duration,
};

use djdns_api::problem::PeerProblem;
use djdns_base::{limits::*, time::Timestamp, util::sort::CompactSort};
use djdns_beacon::{Beacon, limits::*};
use djdns_config::peers::Lan;
use djdns_discovery::{DefaultRoute, Discovery, NetworkChanges, Sighting, dht::is_public};
use djdns_os::{clock, random, runtime::spawn_blocking};
use djdns_store::files;
use djdns_sync::Input;
use tokio::time::sleep;

use super::{PeersContext, PeersService, lock, port_mapping, sightings::DiscoveredNode};
use crate::limits::*;

/// Notices that this machine is in another network.
pub(super) struct NetworkChangeWatcher {
    changes: NetworkChanges,
    last: AddressesAndRoutes,
}

/// The useful addresses of this machine and its default routes. A container that starts changes neither.
#[derive(PartialEq)]
struct AddressesAndRoutes(Vec<SocketAddr>, [Option<DefaultRoute>; 2]);

impl PeersService {
    /// Checks the beacon's dates and addresses now.
    pub fn check_beacon(&self) {
        self.shared.beacon_due.notify_one();
    }
}

impl PeersContext {
    /// The current beacon, if there is one.
    pub fn own_beacon(&self) -> Option<Beacon> {
        self.beacon.load_full().map(|beacon| Beacon::clone(&beacon))
    }

    /// Starts discovery on the local network, which also announces this node.
    pub(super) fn start_lan_discovery(self: Arc<Self>, lan: Lan, network: &NetworkChangeWatcher) {
        let Some(beacon) = self.own_beacon().filter(|_| lan != Lan::Off) else { return };
        let [seed, ..] = random::words();
        let options = djdns_discovery::Options {
            beacon,
            lan: lan.has_dns_sd(),
            broadcast: lan.has_broadcast(),
            broadcast_port: LAN_BROADCAST_PORT,
            seed,
            now: clock::now,
            ticks: clock::ticks,
        };
        let found = self.clone();
        let (discovery, errors) = {
            let _inside = self.runtime.enter();
            let found = Arc::new(move |sighting| found.on_beacon_discovered(sighting));
            Discovery::start(options, found, &network.changes)
        };
        for error in errors {
            let error = format!("{:#}", anyhow::Error::from(error));
            tracing::warn!("{error}");
            self.update_engine_status(|facts| {
                facts.problems.push(PeerProblem::DiscoveryFailed { cause: error });
            });
        }
        *lock(&self.discovery) = Some(discovery);
    }

    /// Handles a beacon found by discovery.
    fn on_beacon_discovered(&self, sighting: Sighting) {
        let Sighting { beacon, how, hints } = sighting;
        if beacon.key() == self.node.key() {
            return self.check_for_duplicate_key(&beacon);
        }
        lock(&self.call_pauses).clear_backoffs(beacon.addresses());
        let key = beacon.key();
        let addresses = hints.clone();
        lock(&self.sightings).add(DiscoveredNode { beacon: beacon.clone(), hints });
        self.reported.changed.notify_all();
        self.queue.push_input(Input::Found { beacon, how });
        self.queue.push_input(Input::HeardAt { key, addresses });
    }

    /// Handles a beacon with this node's own key. If another node made it, this node signs a newer
    /// beacon, once, so that the other node notices the duplicate too.
    fn check_for_duplicate_key(&self, beacon: &Beacon) {
        let now = clock::now();
        let warning = lock(&self.duplicates).on_own_key_beacon_received(
            beacon,
            Timestamp(now),
            clock::monotonic_now(),
        );
        let Some(warning) = warning else { return };
        tracing::warn!("{warning}");
        let expires = (now + BEACON_LIFE.as_secs()).max(beacon.expires() + 1);
        if let Some(new) =
            self.own_beacon().and_then(|own| self.sign_beacon(own.addresses(), expires))
        {
            self.set_beacon(new);
        }
    }

    pub(super) fn watch_network(&self, changes: NetworkChanges) -> NetworkChangeWatcher {
        NetworkChangeWatcher { changes, last: self.current_network_attachment() }
    }

    fn current_network_attachment(&self) -> AddressesAndRoutes {
        let listening = self.listen_addresses();
        AddressesAndRoutes(
            djdns_discovery::own_addresses(&listening),
            djdns_discovery::default_routes(),
        )
    }

    /// Renews the beacon at intervals, and when the network, the port mapping or `public-address` changes.
    pub(super) async fn maintain_beacon(
        self: Arc<Self>,
        mut network: NetworkChangeWatcher,
        lan: Lan,
    ) {
        let mut router = self.subscribe_to_mapping();
        // Discovery needs a beacon, and a machine without any address has none.
        let mut is_discovering = lock(&self.discovery).is_some();
        // The network may have changed since the first beacon.
        self.beacon_due.notify_one();
        loop {
            let before = clock::now();
            tokio::select! {
                () = port_mapping::wait_for_mapping_change(&mut router) => self.public_address.due.notify_one(),
                () = network.changes.next() => {}
                () = self.beacon_due.notified() => {}
                () = sleep(clock::time_until_next_multiple(BEACON_LOOKED_EVERY)) => {}
            }
            // The timer stands still while the machine sleeps, and the router's lease does not.
            let has_slept = clock::now().saturating_sub(before) > 2 * BEACON_LOOKED_EVERY.as_secs();
            let attachment = self.current_network_attachment();
            if attachment != network.last || has_slept {
                network.last = attachment;
                self.reset_backoffs_and_redial();
                self.refresh_port_mapping();
                self.public_address.due.notify_one();
                self.dht.wake();
                self.outside.wake();
            }
            let shared = self.clone();
            // This waits for the sync engine and the disk.
            let renew = move || {
                shared.save_external_port();
                shared.renew_beacon();
            };
            let _ = spawn_blocking(renew).await;
            if !is_discovering && self.own_beacon().is_some() {
                is_discovering = true;
                self.clone().start_lan_discovery(lan, &network);
            }
        }
    }

    /// Signs a new beacon if there is none, the old one expires soon, or the addresses changed.
    pub(crate) fn renew_beacon(&self) {
        // Of two beacons with the same expiry, peers keep the first. So this waits for the next second.
        let expires = clock::now() + BEACON_LIFE.as_secs();
        if self.own_beacon().is_some_and(|beacon| beacon.expires() == expires) {
            clock::pause(Duration::from_millis(1000 - clock::milliseconds() % 1000));
        }
        let peers =
            self.query_engine(PEERS_LOOK_PATIENCE, |engine| engine.peers()).unwrap_or_default();
        let reported = peers.iter().filter_map(|peer| peer.seen_as);
        let before = self.own_beacon();
        self.renew_beacon_with_addresses(
            &self.addresses_for_beacon(&corroborated_addresses(reported)),
        );
        // A pass of the follower wakes three threads, so it is skipped if it can change nothing.
        if !peers.is_empty() || self.own_beacon() != before || !self.node.follower.is_idle() {
            self.node.follower.due.notify_one();
        }
    }

    /// Signs the first beacon, before any peer has reported an address of this node.
    pub(crate) fn init_beacon(&self) {
        self.renew_beacon_with_addresses(&self.addresses_for_beacon(&[]));
    }

    fn renew_beacon_with_addresses(&self, addresses: &[SocketAddr]) {
        let now = clock::now();
        let life = BEACON_LIFE.as_secs();
        // Not all addresses may fit, so the old beacon is compared with a signed one.
        let last = self.node.store.load(files::BEACON).try_into().ok().map(u64::from_be_bytes);
        let expires = next_beacon_expiry(last, now);
        let Some(new) = self.sign_beacon(addresses, expires) else { return };
        let is_good = |old: &Beacon| {
            let lasts = old.expires().saturating_sub(now) >= life / 2;
            old.addresses() == new.addresses() && lasts && !old.is_too_far_ahead(now)
        };
        if self.own_beacon().is_some_and(|old| is_good(&old)) {
            return;
        }
        self.remap_if_address_changed(&new);
        self.set_beacon(new);
        if let Err(error) = self.node.store.save(files::BEACON, &expires.to_be_bytes()) {
            tracing::debug!("cannot save the beacon's expiry: {:#}", anyhow::Error::from(error));
        }
    }

    /// Asks the router again if a new beacon has a public address that the old one lacked. The provider may have
    /// changed the router's address, which UPnP does not announce.
    fn remap_if_address_changed(&self, new: &Beacon) {
        let (Some(mapped), Some(old)) = (self.mapped_address(), self.own_beacon()) else { return };
        let is_news = |address: &SocketAddr| {
            matches!(address.ip(), IpAddr::V4(ip) if is_public(ip) && ip != mapped.ip())
                && !old.addresses().contains(address)
        };
        if new.addresses().iter().any(is_news) {
            self.refresh_port_mapping();
        }
    }

    fn sign_beacon(&self, addresses: &[SocketAddr], expires: u64) -> Option<Beacon> {
        let key = &self.node.key;
        let signed = Beacon::sign_within(key, addresses, expires, PRESENCE_BEACON_BYTES_MAX);
        signed.inspect_err(|error| tracing::debug!("this node has no beacon: {error}")).ok()
    }

    /// The addresses for the beacon: `public-address`, the router's mapping, the addresses that other machines
    /// observed, and this machine's interface addresses.
    fn addresses_for_beacon(&self, observed: &[SocketAddr]) -> Vec<SocketAddr> {
        let listening = self.listen_addresses();
        let mut stated = self.configured_addresses();
        stated.extend(self.mapped_address());
        let observed = [self.observed_public_address().as_slice(), observed].concat();
        djdns_discovery::beacon_addresses(&stated, &observed, &listening)
    }

    /// Warnings about duplicate keys.
    pub(crate) fn duplicate_key_warnings(&self) -> Vec<PeerProblem> {
        lock(&self.duplicates).warnings(clock::monotonic_now())
    }

    fn set_beacon(&self, beacon: Beacon) {
        lock(&self.duplicates).on_own_beacon_signed(&beacon);
        self.beacon.store(Some(Arc::new(beacon.clone())));
        if let Some(discovery) = &*lock(&self.discovery) {
            discovery.set_beacon(beacon.clone());
        }
        self.queue.try_push_closure(move |engine| engine.set_beacon(beacon));
        for feature in self.node.features() {
            feature.on_beacon_changed(&self.node);
        }
        // The machine may be in another network.
        self.dht.wake();
        self.outside.wake();
    }
}

/// The expiry of a new beacon. Peers keep the valid beacon with the latest expiry, so it has to be later than that of
/// the `last` beacon, even if the clock was some days ahead then.
fn next_beacon_expiry(last: Option<u64>, now: u64) -> u64 {
    let valid = last.filter(|last| *last < now + BEACON_LIFE_MAX.as_secs());
    valid.map_or(0, |last| last + 1).max(now + BEACON_LIFE.as_secs())
}

/// The addresses that at least two peers report, most frequent first. A single peer may be wrong or
/// lie.
fn corroborated_addresses(seen: impl Iterator<Item = SocketAddr>) -> Vec<SocketAddr> {
    let mut counts: BTreeMap<SocketAddr, usize> = BTreeMap::new();
    seen.for_each(|address| *counts.entry(address).or_default() += 1);
    let mut agreed: Vec<(usize, SocketAddr)> =
        counts.into_iter().filter(|(_, n)| *n >= 2).map(|(address, n)| (n, address)).collect();
    agreed.sort_compact_by_key(|(n, address)| (std::cmp::Reverse(*n), *address));
    agreed.into_iter().take(OBSERVED_ADDRESSES_MAX).map(|(_, address)| address).collect()
}

/// The number of addresses in a beacon that only peers reported (choice: one per family).
const OBSERVED_ADDRESSES_MAX: usize = 2;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_new_beacon_outranks_one_of_a_fast_clock() {
        let now = 1_800_000_000;
        let day = 86_400;
        let due = now + BEACON_LIFE.as_secs();
        assert_eq!(next_beacon_expiry(None, now), due);
        assert_eq!(next_beacon_expiry(Some(due - day), now), due);
        assert_eq!(next_beacon_expiry(Some(due + 20 * day), now), due + 20 * day + 1);
        assert_eq!(next_beacon_expiry(Some(due + 400 * day), now), due, "peers rank that one last");
    }

    #[test]
    fn an_address_counts_if_two_peers_report_it() {
        let [a, b, c] =
            ["192.0.2.1:1", "192.0.2.2:1", "[2001:db8::1]:1"].map(|text| text.parse().unwrap());
        let check = |seen: &[SocketAddr], expect: &[SocketAddr]| {
            assert_eq!(corroborated_addresses(seen.iter().copied()), expect, "{seen:?}");
        };
        check(&[], &[]);
        check(&[a], &[]);
        check(&[a, b], &[]);
        check(&[a, b, b, c, c, c], &[c, b]);
    }
}
