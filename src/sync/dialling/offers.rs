//! Takes the addresses that discovery offers, and decides which of them are called at once (N7, D3, D8).

use std::net::SocketAddr;

use super::{policy::Demand, state::Call};
use crate::{
    beacon::{Beacon, scope::is_global},
    id::Id,
    key::PublicKey,
    sync::{
        How,
        book::{BeaconOutcome, Candidate, Source},
        engine::SyncEngine,
    },
};

impl SyncEngine {
    pub(in crate::sync) fn on_found(&mut self, beacon: &Beacon, how: How) {
        self.hear(beacon, how, None);
        let key = beacon.key();
        if how == How::Told {
            self.manager.name_by_user(Some(key), beacon.addresses());
        }
        if self.manager.peers.contains_key(&key) || self.manager.refuses(&key).is_some() {
            return;
        }

        if self.is_sought(how, Some(&key), beacon.addresses()) {
            self.try_connect(Some(key), beacon.addresses().to_vec());
        }
        // The DHT is asked only for the beacons of missing nodes. The page may have found other sources meanwhile.
        if how == How::Dht && !self.has_spare_seat(&key) {
            self.dialler.push(Call::Ring(Candidate {
                key: Some(key),
                addresses: beacon.addresses().to_vec(),
            }));
        }
    }

    pub(in crate::sync) fn on_found_at(&mut self, address: SocketAddr, how: How) {
        self.manager.book.hear_place(address, how);
        if how == How::Told {
            self.manager.name_by_user(None, &[address]);
        }
        self.dialler.connect_at = self.dialler.connect_at.min(self.manager.now.tick().next());

        let is_new_host =
            how == How::Page && !self.manager.book.rests(None, &address, self.manager.now);
        let is_connected = self.manager.peers.values().any(|peer| peer.address == address);
        if !is_connected && (is_new_host || self.is_sought(how, None, &[address])) {
            self.try_connect(None, vec![address]);
        }
    }

    /// Takes an address that has announced a page in the DHT. A parent's host also searches for pages that it lacks (D11).
    pub(crate) fn on_announced(&mut self, page: &Id, address: SocketAddr) {
        self.on_found_at(address, How::Dht);
        if self.pages.get(page).is_none_or(|page| page.supply.wants_meetings()) {
            self.dialler.push(Call::Ring(Candidate { key: None, addresses: vec![address] }));
        }
    }

    /// Calls the former hosts of a linked page that a reader wants, so that this node can introduce them (D11).
    pub(crate) fn on_lost_hosts(&mut self, beacons: &[Beacon]) {
        for beacon in beacons {
            let key = beacon.key();
            let addresses = beacon.addresses().to_vec();
            if addresses.iter().any(|address| address.is_ipv4() && is_global(address.ip())) {
                self.dialler.push(Call::Ring(Candidate { key: Some(key), addresses }));
            } else if !self.manager.peers.contains_key(&key) && self.manager.refuses(&key).is_none()
            {
                self.hear(beacon, How::Exchange, None);
                self.try_connect(Some(key), addresses);
            }
        }
    }

    /// Rings the absent machines of the members, because this machine has woken up or moved.
    pub(crate) fn ring_members(&mut self, is_member: &dyn Fn(&PublicKey) -> bool) {
        if self.is_settled() {
            return;
        }
        for (key, known) in self.manager.book.nodes().filter(|(key, _)| is_member(key)) {
            self.dialler
                .push(Call::Ring(Candidate { key: Some(*key), addresses: known.addresses() }));
        }
    }

    /// Whether a node that does not respond to a direct call is worth an introduction or a relay (N9, N11).
    pub(crate) fn may_call_indirectly(
        &self,
        key: Option<&PublicKey>,
        addresses: &[SocketAddr],
    ) -> bool {
        let is_named =
            addresses.first().is_some_and(|at| self.manager.named.named_by(key, at).is_some());
        let is_supplied = match self.dialler.demand {
            Demand::Settled | Demand::InClub => true,
            Demand::Hosting => self.dialler.facts.is_reachable,
            Demand::Seeking | Demand::Adrift => false,
        };
        !is_supplied || is_named || key.is_some_and(|key| self.is_searched(key))
    }

    /// Whether a node has seats, and only on pages that are served without it.
    fn has_spare_seat(&self, key: &PublicKey) -> bool {
        let mut pages =
            self.pages.iter().filter(|(id, _)| self.manager.named.has_seat(id, key)).peekable();
        pages.peek().is_some()
            && pages.all(|(_, page)| page.supply.is_served() && !page.seat_calls.has_lost_hosts())
    }

    /// Whether a node that was found in this way is called at once: a person named it, or the DHT did, there is capacity, and
    /// it has not just failed.
    fn is_sought(&self, how: How, key: Option<&PublicKey>, addresses: &[SocketAddr]) -> bool {
        let rests = |address| self.manager.book.rests(key, address, self.manager.now);
        how == How::Told
            || how == How::Dht
                && self.has_capacity_for_found(key, addresses)
                && !addresses.iter().all(rests)
    }

    /// Adds a beacon to the address book.
    pub(crate) fn hear(&mut self, beacon: &Beacon, how: How, introducer: Option<PublicKey>) {
        let now = self.manager.now;
        let outcome = self.manager.book.hear(beacon, Source { how, teller: introducer }, now);
        if matches!(outcome, BeaconOutcome::New | BeaconOutcome::Newer) {
            self.wake_seat_calls(&beacon.key());
            self.review_soon();
        }
        self.dialler.connect_at = self.dialler.connect_at.min(now.tick().next());
    }
}
