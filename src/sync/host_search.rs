//! Finds the hosts of a linked page, by asking the peers of its parent page (D11).
//!
//! The parent's hosts may have moved as well. So a search also begins a search for the parent, unless one of its hosts is
//! connected.

mod searches;

use std::collections::BTreeSet;

use djdns_base::{
    id::Id,
    key::PublicKey,
    time::Tick,
    util::{backoff::Backoff, sort::CompactSort},
};
use djdns_beacon::{Beacon, PeerSource};

use self::searches::HostSearchState;
pub(super) use self::searches::HostSearches;
use super::{
    Pace, Replica, book::KnownNode, engine::SyncEngine, message::Request, named_nodes::NamedBy,
};
use crate::limits::*;

impl SyncEngine {
    /// Sets the page that links to a page. Only such pages have searches.
    pub fn set_parent_page(&mut self, id: &Id, parent: Option<Id>) {
        if let Some(page) = self.pages.get_mut(id).filter(|page| page.parent != parent) {
            page.parent = parent;
            self.manager.audience.set_parent(*id, parent);
            self.host_searches.pages.remove(id);
            self.schedule_peer_review();
        }
    }

    /// Begins a search for the hosts of a page, if it needs one.
    pub fn start_host_search(&mut self, id: Id) {
        let Some(page) = self.pages.get(&id).filter(|page| page.parent.is_some()) else { return };
        let is_for_lookup = page.context.lookup.is_some();
        let has_capacity = is_for_lookup || self.host_searches.pages.len() < HOST_REFRESHES_MAX;

        if has_capacity && page.context.policy.pace != Pace::Paused && self.lacks_host(&id) {
            let search = HostSearchState { is_for_lookup, ..HostSearchState::default() };
            self.host_searches.pages.entry(id).or_insert(search);
        }
    }

    /// Whether a node is called for a missing page, so that a query or a person may be waiting.
    pub fn is_dialled_for_missing_page(&self, key: &PublicKey) -> bool {
        let mut searches = self.host_searches.pages.values();
        searches.any(|search| search.is_for_lookup && search.called.contains(key))
    }

    /// Whether a node is called as a possible host of a page.
    pub(super) fn is_dialled_as_host(&self, key: &PublicKey) -> bool {
        self.host_searches.pages.values().any(|search| search.called.contains(key))
            || self.pages.values().any(|page| page.seat_calls.check.has_called(key))
    }

    /// Whether a page is missing or stale, or no node with a seat on it is connected. For a light copy any peer counts.
    pub(super) fn lacks_host(&self, id: &Id) -> bool {
        let Some(page) = self.pages.get(id) else { return false };
        let has_seat =
            |key: &PublicKey| page.light.has_light_copy() || self.manager.named.has_seat(id, key);
        page.context.lookup.is_some()
            || page.seat_calls.check.lacks_host()
            || !page.context.peers.keys().any(has_seat)
    }

    /// Begins the rounds that are due, and asks new peers.
    pub(super) fn run_host_searches(&mut self, replica: &dyn Replica) {
        let now = self.manager.now.tick();
        let is_due = self.host_searches.next_wakeup().is_some_and(|at| at <= now);
        if !std::mem::take(&mut self.host_searches.has_news) && !is_due {
            return;
        }

        let ids: Vec<Id> = self.host_searches.pages.keys().copied().collect();
        for id in ids {
            let Some(mut search) = self.host_searches.pages.remove(&id) else { continue };
            let Some(page) = self.pages.get(&id) else { continue };
            let Some(parent) = page.parent else { continue };

            let rounds_max =
                if search.is_for_lookup { HOST_SEARCH_ROUNDS } else { HOST_REFRESH_ROUNDS };
            let is_due = search.next_round <= now;
            let has_ended = search.is_for_lookup && page.context.lookup.is_none();
            if has_ended || !self.lacks_host(&id) || is_due && search.rounds >= rounds_max {
                continue;
            }

            if is_due {
                self.begin_round(&id, parent, &mut search, replica);
            }
            self.request_hosts(&id, &parent, &mut search);
            self.host_searches.pages.insert(id, search);
        }
    }

    fn begin_round(
        &mut self,
        id: &Id,
        parent: Id,
        search: &mut HostSearchState,
        replica: &dyn Replica,
    ) {
        let pause = Backoff::new(HOST_SEARCH_PAUSE, HOST_SEARCH_PAUSE_MAX).nth_delay(search.rounds);
        search.next_round = self.manager.jittered_deadline(pause);
        search.rounds += 1;
        search.asked.clear();
        search.called.clear();

        // The peers may have had no capacity for the first request of the lookup.
        if let Some(page) = self
            .pages
            .get_mut(id)
            .filter(|page| search.rounds == 2 && page.context.peers.is_empty())
        {
            page.context.request_standings(&mut self.manager);
        }

        // This node may host the parent itself. Its kept subpages have a search of their own in the DHT (U1).
        if self.page_lookup(id).is_some_and(|lookup| !lookup.terms.is_for_subpage()) {
            self.handed.link_hosts().on_page_wanted(id, self.manager.now.tick());
        }
        let remembered = self.handed.link_hosts().host_beacons(id);
        let remembered = remembered.iter().filter_map(|(_, bytes)| Beacon::admit(bytes).ok());
        self.dial_hosts(id, remembered.collect(), search);

        self.start_host_search(parent);
        let is_light_without_host = self
            .pages
            .get(&parent)
            .is_some_and(|page| page.light.has_light_copy() && !page.supply.has_host);
        let is_orphan = self.pages.get(id).is_some_and(|page| {
            page.context.peers.is_empty() || page.seat_calls.check.lacks_host()
        });
        // A reader keeps one host of the parent, and the page may be known only to another host.
        let lacks_guide = self.lacks_host(&parent)
            || is_light_without_host
            || search.is_for_lookup && search.rounds > 1;
        let is_stalled = search.is_for_lookup && search.rounds > HOST_SEARCH_ONE_SOURCE_ROUNDS;
        if lacks_guide && (is_orphan || is_stalled) {
            self.dial_parent_hosts(&parent, search, replica);
        }
    }

    /// Only the parent's hosts know the way to its subpages, and even a full host admits a visit.
    fn dial_parent_hosts(
        &mut self,
        parent: &Id,
        search: &mut HostSearchState,
        replica: &dyn Replica,
    ) {
        let mut hosts = self.known_hosts(parent);
        hosts.retain(|host| !self.manager.peers.contains_key(&host.key()));
        let first = self.manager.random_index(hosts.len());
        hosts.rotate_left(first);

        if search.is_for_lookup && search.rounds == 1 {
            let now = self.manager.now.tick();
            self.web_addresses_mut().reset_backoffs_for_page(parent, now);
        }

        // No query waits for a refresh, so one host is enough, and a reader's visit serves many pages.
        if !search.is_for_lookup {
            hosts.truncate(usize::from(
                search.rounds == 1 && self.dialler.trials.take(self.manager.now.tick()),
            ));
        } else if self.lacks_host(parent) {
            let mut listed = replica.beacons(parent);
            listed.retain(|beacon| hosts.iter().all(|host| host.key() != beacon.key()));
            hosts.extend(listed);
        }

        // A crowded host is likely to be online, so the other hosts are spared a handshake.
        let is_crowded =
            |host: &Beacon| self.manager.book.get(&host.key()).is_some_and(KnownNode::is_crowded);
        if search.rounds <= 2 && hosts.first().is_some_and(is_crowded) {
            hosts.truncate(1);
        }
        self.dial_hosts(parent, hosts, search);
    }

    /// Asks the parent's peers. Strangers cannot use up the requests for the nodes with seats.
    fn request_hosts(&mut self, id: &Id, parent: &Id, search: &mut HostSearchState) {
        let Some(page) = self.pages.get(parent) else { return };
        let mut peers: Vec<PublicKey> = page.context.peers.keys().copied().collect();
        let first = self.manager.random_index(peers.len());
        peers.rotate_left(first);

        let named = self.manager.named.clone();
        let (hosts, followers): (Vec<_>, Vec<_>) =
            peers.into_iter().partition(|key| named.is_named_by_page(parent, key));
        for mut group in [hosts, followers] {
            let asked = group.extract_if(.., |key| search.asked.contains(key)).count();
            for peer in group.into_iter().take(HOST_SEARCH_PEERS.saturating_sub(asked)) {
                let request = Request::Peers(*id);
                let bytes_max = request.answer_bytes_max();
                if self.manager.send_request(&peer, request, bytes_max).is_none() {
                    // The peer has capacity again after one of its responses.
                    self.host_searches.has_news = true;
                    continue;
                }

                tracing::debug!(page = %id.short(), %peer, "asked for the hosts of a linked page");
                search.asked.insert(peer);
            }
        }
    }

    /// Calls the nodes that a peer has named for a page, if a search for it is running.
    pub(super) fn on_hosts(&mut self, id: &Id, peer: &PublicKey, beacons: &[Beacon]) {
        let Some(parent) = self.pages.get(id).and_then(|page| page.parent) else { return };
        let Some(mut search) = self.host_searches.pages.remove(id) else { return };

        // A stranger can name any address, so its response counts as a trial (N7).
        let is_host = self.manager.named.is_named_by_page(&parent, peer);
        let beacons = self.select_hosts_to_dial(id, beacons, is_host, &search);
        if !beacons.is_empty() && (is_host || self.dialler.trials.take(self.manager.now.tick())) {
            self.dial_hosts(id, beacons, &mut search);
        }
        self.host_searches.pages.insert(*id, search);
    }

    /// The nodes of a response that this node needs. Most are other readers, and a crowd must not call them all.
    fn select_hosts_to_dial(
        &self,
        id: &Id,
        beacons: &[Beacon],
        is_from_host: bool,
        search: &HostSearchState,
    ) -> Vec<Beacon> {
        let has_source = self.pages.get(id).is_some_and(|page| {
            page.context.source_peers().next().is_some() && !page.seat_calls.check.lacks_host()
        });
        let is_stalled = search.is_for_lookup && search.rounds > HOST_SEARCH_ONE_SOURCE_ROUNDS;
        if is_stalled || !has_source && (is_from_host || search.called.len() < HOST_SEARCH_CALLS) {
            return beacons.to_vec();
        }

        // A host of the parent names a signer first.
        let is_signer = |(at, beacon): &(usize, &Beacon)| {
            is_from_host && *at == 0 || self.manager.named.has_seat(id, &beacon.key())
        };
        beacons.iter().enumerate().filter(is_signer).map(|(_, beacon)| beacon.clone()).collect()
    }

    /// Calls a few of these nodes: the first node, and other nodes in each round.
    fn dial_hosts(&mut self, id: &Id, mut beacons: Vec<Beacon>, search: &mut HostSearchState) {
        beacons.retain(|beacon| self.manager.connection_refusal_reason(&beacon.key()).is_none());
        if let Some(others) = beacons.get_mut(1..).filter(|others| !others.is_empty()) {
            let turn = search.rounds.saturating_sub(1) as usize * (HOST_SEARCH_CALLS - 1);
            others.rotate_left(turn % others.len());
        }

        for beacon in beacons.iter().take(HOST_SEARCH_CALLS) {
            let key = beacon.key();
            let Some(page) = self.pages.get_mut(id) else { return };
            if page.context.peers.contains_key(&key) || !search.called.insert(key) {
                continue;
            }
            if self.manager.peers.contains_key(&key) {
                page.context.send_request(&key, Request::Standings(vec![*id]), &mut self.manager);
                continue;
            }

            self.add_beacon_to_book(beacon, PeerSource::Exchange, None);
            let newest = self.manager.book.get(&key).and_then(|known| known.beacon.as_ref());
            self.try_new_address(key, newest.unwrap_or(beacon).addresses().to_vec());
        }
    }

    /// Disconnects a host if there are too many outbound peers, so that a reader can reach the hosts of any number of pages.
    pub(super) fn limit_hosts(&mut self, newest: &PublicKey, replica: &dyn Replica) {
        if self.manager.outbound_count() <= OUTBOUND_WITH_HOSTS_MAX {
            return;
        }

        let mut hosts: Vec<(PublicKey, Tick)> = Vec::new();
        for (key, peer) in
            self.manager.peers.iter().filter(|(key, peer)| peer.outbound && *key != newest)
        {
            if matches!(peer.named_by, Some(NamedBy::Page(_))) {
                hosts.push((*key, peer.since.tick()));
            }
        }
        hosts.sort_compact_by_key(|(_, since)| *since);

        let parents: BTreeSet<Id> = self.pages.values().filter_map(|page| page.parent).collect();
        let is_needed = |key: &PublicKey| {
            self.pages_of_peer(key).any(|id| {
                let is_named = self.manager.named.is_named_by_page(&id, key);
                self.is_page_arriving(&id)
                    || is_named && (parents.contains(&id) || replica.is_chosen(&id))
            })
        };
        if let Some((oldest, _)) = hosts.into_iter().find(|(key, _)| !is_needed(key)) {
            self.disconnect_peer(oldest, "this node has enough other peers");
        }
    }
}
