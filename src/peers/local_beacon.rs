//! Maintains this node's own beacon, the signed list of addresses where peers reach it (D1).
//!
//! A new beacon is signed before the old one expires, and when the addresses change.

use std::{collections::BTreeMap, net::SocketAddr, sync::Arc};

use super::{Shared, lock, port_mapping, sightings::Seen};
use crate::{
    beacon::Beacon,
    config::peers::Lan,
    discovery::{self, Discovery, Sighting},
    limits::*,
    network::Network,
    sync::Input,
    system,
};

impl Shared {
    /// The current beacon, if there is one.
    pub fn own_beacon(&self) -> Option<Beacon> {
        self.beacon.load_full().map(|beacon| Beacon::clone(&beacon))
    }

    /// Starts discovery on the local network, which also announces this node.
    pub(crate) fn discover(self: Arc<Self>, lan: Lan) {
        let Some(beacon) = self.own_beacon().filter(|_| lan != Lan::Off) else { return };
        let [seed, ..] = system::random_words();
        let options = discovery::Options {
            beacon,
            lan: lan.has_dns_sd(),
            broadcast: lan.has_broadcast(),
            broadcast_port: LAN_BROADCAST_PORT,
            seed,
            now: system::now,
            ticks: system::ticks,
        };
        let found = self.clone();
        let (discovery, errors) = {
            let _inside = self.runtime.enter();
            Discovery::start(options, Arc::new(move |sighting| found.discovered(sighting)))
        };
        for error in errors {
            let error = format!("{:#}", anyhow::Error::from(error));
            tracing::warn!("{error}");
            self.update_facts(|facts| facts.remarks.push(error));
        }
        *lock(&self.discovery) = Some(discovery);
    }

    /// Handles a beacon found by discovery.
    fn discovered(&self, sighting: Sighting) {
        let Sighting { beacon, how, hints } = sighting;
        if beacon.key() == self.node.key() {
            return self.check_duplicate(&beacon);
        }
        let (key, addresses) = (beacon.key(), hints.clone());
        lock(&self.sightings).add(Seen { beacon: beacon.clone(), hints });
        self.reported.changed.notify_all();
        self.queue.push(Input::Found { beacon, how });
        self.queue.push(Input::HeardAt { key, addresses });
    }

    /// Handles a beacon with this node's own key. If another node made it, this node signs a newer
    /// beacon, once, so that the other node notices the duplicate too.
    fn check_duplicate(&self, beacon: &Beacon) {
        let now = system::now();
        let warning = lock(&self.duplicates).received(beacon, now, system::ticks());
        let Some(warning) = warning else { return };
        tracing::warn!("{warning}");
        let expires = (now + BEACON_LIFE.as_secs()).max(beacon.expires() + 1);
        if let Some(own) = self.own_beacon() {
            self.sign_beacon(own.addresses(), expires);
        }
    }

    /// Renews the beacon at intervals, and when the port mapping changes.
    pub(crate) async fn maintain_beacon(self: Arc<Self>) {
        let mut router = self.watch_router();
        loop {
            // Ends at whichever comes first.
            let changed = port_mapping::changed(&mut router);
            let _ = tokio::time::timeout(BEACON_LOOKED_EVERY, changed).await;
            let again = self.clone();
            // Listing the interfaces is a blocking system call.
            let _ = tokio::task::spawn_blocking(move || again.renew_beacon()).await;
        }
    }

    /// Signs a new beacon if there is none, the old one expires soon, or the addresses changed.
    pub(crate) fn renew_beacon(&self) {
        let peers =
            self.query_engine(PEERS_LOOK_PATIENCE, |engine| engine.peers()).unwrap_or_default();
        let reported = peers.iter().filter_map(|peer| peer.seen_as);
        self.renew_beacon_at(self.own_addresses(observed(reported)));
    }

    /// Signs the first beacon, before any peer has reported an address of this node.
    pub(crate) fn init_beacon(&self) {
        self.renew_beacon_at(self.own_addresses(Vec::new()));
    }

    fn renew_beacon_at(&self, addresses: Vec<SocketAddr>) {
        let now = system::now();
        let is_good = |beacon: &Beacon| {
            let lasts = beacon.expires().saturating_sub(now);
            let life = BEACON_LIFE.as_secs();
            beacon.addresses() == addresses && (life / 2..=life).contains(&lasts)
        };
        if self.own_beacon().is_some_and(|beacon| is_good(&beacon)) {
            return;
        }
        self.sign_beacon(&addresses, now + BEACON_LIFE.as_secs());
    }

    fn sign_beacon(&self, addresses: &[SocketAddr], expires: u64) {
        let key = &self.node.key;
        let signed = Beacon::sign_within(key, addresses, expires, PRESENCE_BEACON_BYTES_MAX);
        match signed {
            Ok(beacon) => self.set_beacon(beacon),
            Err(error) => tracing::debug!("this node has no beacon: {error}"),
        }
    }

    /// The addresses of this machine's interfaces, then of the router, then those that several
    /// peers see. Behind a router the last may be the ones that work.
    fn own_addresses(&self, observed: Vec<SocketAddr>) -> Vec<SocketAddr> {
        let listening = self.network().map(Network::addresses).unwrap_or_default();
        let mut addresses = Vec::new();
        let public = self.mapped_address().into_iter().chain(self.seen_address()).chain(observed);
        for address in public.chain(discovery::own_addresses(&listening)) {
            if !addresses.contains(&address) && addresses.len() < BEACON_ADDRESSES_MAX {
                addresses.push(address);
            }
        }
        addresses
    }

    /// Warnings about duplicate keys.
    pub(crate) fn duplicate_warnings(&self) -> Vec<String> {
        lock(&self.duplicates).warnings(system::ticks())
    }

    fn set_beacon(&self, beacon: Beacon) {
        lock(&self.duplicates).signed(&beacon);
        self.beacon.store(Some(Arc::new(beacon.clone())));
        if let Some(discovery) = &*lock(&self.discovery) {
            discovery.set_beacon(beacon.clone());
        }
        self.queue.run(move |engine| engine.set_beacon(beacon));
        // The machine may be in another network.
        self.dht.wake();
        self.outside.wake();
    }
}

/// The addresses that at least two peers report, most frequent first. A single peer may be wrong or
/// lie.
fn observed(seen: impl Iterator<Item = SocketAddr>) -> Vec<SocketAddr> {
    let mut counts: BTreeMap<SocketAddr, usize> = BTreeMap::new();
    seen.for_each(|address| *counts.entry(address).or_default() += 1);
    let mut agreed: Vec<(usize, SocketAddr)> =
        counts.into_iter().filter(|(_, n)| *n >= 2).map(|(address, n)| (n, address)).collect();
    agreed.sort_by_key(|(n, address)| (std::cmp::Reverse(*n), *address));
    agreed.into_iter().take(OBSERVED_MAX).map(|(_, address)| address).collect()
}

/// The number of addresses in a beacon that only peers reported (choice: one per family).
const OBSERVED_MAX: usize = 2;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_counts_if_two_peers_report_it() {
        let [a, b, c] =
            ["192.0.2.1:1", "192.0.2.2:1", "[2001:db8::1]:1"].map(|text| text.parse().unwrap());
        let check = |seen: &[SocketAddr], expect: &[SocketAddr]| {
            assert_eq!(observed(seen.iter().copied()), expect, "{seen:?}");
        };
        check(&[], &[]);
        check(&[a], &[]);
        check(&[a, b], &[]);
        check(&[a, b, b, c, c, c], &[c, b]);
    }
}
