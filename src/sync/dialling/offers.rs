//! Takes the addresses that discovery offers, and decides which of them are called at once (N7, D3, D8).

use std::net::SocketAddr;

use djdns_base::{id::Id, key::PublicKey};
use djdns_beacon::{Beacon, PeerSource, scope::is_global};

use super::policy::PeerDemand;
use crate::{
    Output,
    book::{BeaconOutcome, Candidate, Source},
    engine::SyncEngine,
};

impl SyncEngine {
    pub fn on_beacon_discovered(&mut self, beacon: &Beacon, how: PeerSource) {
        self.add_beacon_to_book(beacon, how, None);
        let key = beacon.key();
        if how == PeerSource::Told {
            self.manager.add_user_named_node(Some(key), beacon.addresses());
        }
        if self.manager.peers.contains_key(&key)
            || self.manager.connection_refusal_reason(&key).is_some()
        {
            return;
        }

        if self.should_dial_at_once(how, Some(&key), beacon.addresses()) {
            self.try_connect(Some(key), beacon.addresses().to_vec());
        }
        // The DHT is asked only for the beacons of missing nodes. The page may have found other sources meanwhile.
        if how == PeerSource::Dht && !self.has_only_unneeded_seats(&key) {
            self.manager.push_output(Output::Ring(Candidate {
                key: Some(key),
                addresses: beacon.addresses().to_vec(),
            }));
        }
    }

    pub(crate) fn on_address_discovered(&mut self, address: SocketAddr, how: PeerSource) {
        self.manager.book.hear_place(address, how);
        if how == PeerSource::Told {
            self.manager.add_user_named_node(None, &[address]);
        }
        self.dialler.connect_at = self.dialler.connect_at.min(self.manager.now.tick().next());

        let is_new_host = how == PeerSource::Page
            && !self.manager.book.is_paused(None, &address, self.manager.now);
        let is_connected = self.manager.peers.values().any(|peer| peer.address == address);
        if !is_connected && (is_new_host || self.should_dial_at_once(how, None, &[address])) {
            self.try_connect(None, vec![address]);
        }
    }

    /// Takes an address that has announced a page in the DHT. A parent's host also searches for pages that it lacks (D11).
    pub fn on_dht_announcement(&mut self, page: &Id, address: SocketAddr) {
        self.on_address_discovered(address, PeerSource::Dht);
        if self.pages.get(page).is_none_or(|page| page.supply.wants_hole_punching()) {
            self.manager
                .push_output(Output::Ring(Candidate { key: None, addresses: vec![address] }));
        }
    }

    /// Calls the former hosts of a linked page that a reader wants, so that this node can introduce them (D11).
    pub fn on_lost_hosts(&mut self, beacons: &[Beacon]) {
        for beacon in beacons {
            let key = beacon.key();
            let addresses = beacon.addresses().to_vec();
            if addresses.iter().any(|address| address.is_ipv4() && is_global(address.ip())) {
                self.manager.push_output(Output::Ring(Candidate { key: Some(key), addresses }));
            } else if !self.manager.peers.contains_key(&key)
                && self.manager.connection_refusal_reason(&key).is_none()
            {
                self.add_beacon_to_book(beacon, PeerSource::Exchange, None);
                self.try_connect(Some(key), addresses);
            }
        }
    }

    /// Rings the absent machines of the members, because this machine has woken up or moved.
    pub fn signal_absent_members(&mut self, is_member: &dyn Fn(&PublicKey) -> bool) {
        if self.is_passive_reader() {
            return;
        }
        let members = self.manager.book.nodes().filter(|(key, _)| is_member(key));
        let members: Vec<Candidate> = members
            .map(|(key, known)| Candidate { key: Some(*key), addresses: known.addresses() })
            .collect();
        for member in members {
            self.manager.push_output(Output::Ring(member));
        }
    }

    /// Whether a node that does not respond to a direct call is worth an introduction or a relay (N9, N11).
    pub fn may_dial_indirectly(&self, key: Option<&PublicKey>, addresses: &[SocketAddr]) -> bool {
        let is_named =
            addresses.first().is_some_and(|at| self.manager.named.named_by(key, at).is_some());
        let is_supplied = match self.dialler.demand {
            PeerDemand::Settled | PeerDemand::InClub => true,
            PeerDemand::Hosting => self.dialler.facts.is_reachable,
            PeerDemand::Seeking | PeerDemand::Adrift => false,
        };
        !is_supplied || is_named || key.is_some_and(|key| self.is_dialled_as_host(key))
    }

    /// Whether a node has seats, and only on pages that are served without it.
    fn has_only_unneeded_seats(&self, key: &PublicKey) -> bool {
        let mut pages =
            self.pages.iter().filter(|(id, _)| self.manager.named.has_seat(id, key)).peekable();
        pages.peek().is_some()
            && pages.all(|(_, page)| {
                page.supply.receives_updates() && !page.seat_calls.has_lost_hosts()
            })
    }

    /// Whether a node that was found in this way is called at once: a person named it, or the DHT did, there is capacity, and
    /// it has not just failed.
    fn should_dial_at_once(
        &self,
        how: PeerSource,
        key: Option<&PublicKey>,
        addresses: &[SocketAddr],
    ) -> bool {
        let rests = |address| self.manager.book.is_paused(key, address, self.manager.now);
        how == PeerSource::Told
            || how == PeerSource::Dht
                && self.has_capacity_for_dht_node(key, addresses)
                && !addresses.iter().all(rests)
    }

    /// Adds a beacon to the address book.
    pub fn add_beacon_to_book(
        &mut self,
        beacon: &Beacon,
        how: PeerSource,
        introducer: Option<PublicKey>,
    ) {
        let now = self.manager.now;
        let outcome = self.manager.book.hear(beacon, Source { how, teller: introducer }, now);
        if matches!(outcome, BeaconOutcome::New | BeaconOutcome::Newer) {
            self.wake_seat_dialling(&beacon.key());
            self.schedule_peer_review();
        }
        self.dialler.connect_at = self.dialler.connect_at.min(now.tick().next());
    }
}
