//! The address book: known nodes, how they were found, and which one to connect to next (N7, D5).
//!
//! It defends against eclipse attacks with invented nodes (Heilman et al., USENIX Security 2015):
//! - Nodes that were reached are in a table of their own, so that unverified ones cannot evict them.
//! - Unverified nodes have a limit for each discovery method, and for each peer that named them.
//! - Connections are spread over discovery methods first, then over networks.
//! - Peers that sent false data are never tried again.
//!
//! Times and the seed are arguments.

mod file;
mod group;
#[cfg(test)]
mod tests;
mod web;

use std::{
    collections::{BTreeMap, BTreeSet},
    net::SocketAddr,
    time::Duration,
};

use djdns_base::{
    id::Id,
    key::PublicKey,
    time::{Moment, Tick, to_millis},
    util::backoff::Backoff,
    wire::connection_path::ConnectionPath,
};
use djdns_beacon::{Beacon, PeerSource};
pub use group::NetworkGroup;
pub(crate) use web::WebAddressEntry;
pub use web::{WebAddressBook, WebAddressSource};

use crate::limits::*;

/// The known nodes.
#[derive(Clone, Debug)]
pub struct Book {
    me: PublicKey,
    seed: u64,
    /// Nodes that were reached at least once, at most [`BOOK_MET_MAX`].
    met: BTreeMap<PublicKey, KnownNode>,
    /// Unverified nodes, at most [`BOOK_HEARD_MAX`] of each discovery method.
    heard: BTreeMap<PublicKey, KnownNode>,
    /// Addresses of nodes with unknown keys, at most [`BOOK_PLACES_MAX`].
    places: BTreeMap<SocketAddr, UnkeyedAddress>,
    /// Peers that sent false data, at most [`BOOK_LIARS_MAX`].
    liars: BTreeMap<PublicKey, Lie>,
    /// The addresses and failures of unverified nodes that were forgotten, at most [`BOOK_GIVEN_UP_MAX`]. Peers go on naming
    /// such nodes, and they are to be tried ever more seldom.
    given_up: BTreeMap<PublicKey, (Vec<SocketAddr>, DialAttempts)>,
    /// The number of choices so far, which makes the random order different each time.
    turns: u64,
    /// The web addresses of nodes (N17).
    pub web: WebAddressBook,
}

/// A known node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KnownNode {
    /// The newest beacon; none: the node connected by itself and has sent none.
    pub beacon: Option<Beacon>,
    /// Other addresses, which are not signed. The one that worked last comes first. At most [`BOOK_HINTS_MAX`].
    pub hints: Vec<SocketAddr>,
    /// All methods by which it was found. The first one is in `source`.
    pub hows: BTreeSet<PeerSource>,
    pub source: Source,
    /// When it was found first, and when it was reached last, in seconds since 1970; 0: never.
    pub found: u64,
    pub met: u64,
    tries: DialAttempts,
}

/// How a node was found.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Source {
    pub how: PeerSource,
    /// The peer that passed on its beacon, if any.
    pub teller: Option<PublicKey>,
}

/// Failed connection attempts since the last success.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Default)]
struct DialAttempts {
    failures: u32,
    /// The earliest time for the next attempt.
    next: Tick,
    /// When the first of these attempts failed.
    since: Tick,
    /// Whether seals may wait for the node, so that the pauses grow more slowly.
    is_needed: bool,
    /// What the node has last reported of itself (N19).
    is_unreachable: bool,
    is_crowded: bool,
    /// Until when the node counts as spare, because this node has left it for other peers.
    spare_until: Tick,
}

/// An address of a node with an unknown key.
#[derive(Clone, Debug, PartialEq, Eq)]
struct UnkeyedAddress {
    how: PeerSource,
    /// The node that answered there.
    key: Option<PublicKey>,
    tries: DialAttempts,
}

/// False data that a peer sent.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Lie {
    pub what: String,
    /// When, in seconds since 1970.
    pub at: u64,
}

/// The result of [`Book::hear`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BeaconOutcome {
    /// The node was unknown.
    New,
    /// The node was known with other addresses.
    Newer,
    Known,
    /// It is this node, it sent false data before, or there is no capacity.
    Ignored,
}

/// A node to connect to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Candidate {
    /// None: any node at the addresses.
    pub key: Option<PublicKey>,
    /// Best first.
    pub addresses: Vec<SocketAddr>,
}

/// A connection, or an attempt.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Link {
    pub key: Option<PublicKey>,
    pub address: SocketAddr,
    /// Only outbound connections count for the spread, because this node chose them.
    pub outbound: bool,
}

impl Book {
    /// An empty book of this node.
    pub fn new(me: PublicKey, seed: u64) -> Book {
        let met = Default::default();
        let heard = Default::default();
        let places = Default::default();
        let liars = Default::default();
        let given_up = Default::default();
        Book {
            me,
            seed,
            met,
            heard,
            places,
            liars,
            given_up,
            turns: 0,
            web: WebAddressBook::default(),
        }
    }

    /// The number of known nodes.
    pub fn len(&self) -> usize {
        self.met.len() + self.heard.len()
    }

    /// Whether no node is known.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// One node.
    pub fn get(&self, key: &PublicKey) -> Option<&KnownNode> {
        self.met.get(key).or_else(|| self.heard.get(key))
    }

    /// All nodes. Nodes that were reached come first.
    pub fn nodes(&self) -> impl Iterator<Item = (&PublicKey, &KnownNode)> {
        self.met.iter().chain(&self.heard)
    }

    /// The false data that a node sent, if any.
    pub fn lie(&self, key: &PublicKey) -> Option<&Lie> {
        self.liars.get(key)
    }

    /// All nodes that sent false data.
    pub fn liars(&self) -> impl Iterator<Item = (&PublicKey, &Lie)> {
        self.liars.iter()
    }

    /// Adds a node by its beacon. An expired one is accepted, because its node may still be there.
    pub fn hear(&mut self, beacon: &Beacon, source: Source, now: Moment) -> BeaconOutcome {
        let key = beacon.key();
        if key == self.me || self.liars.contains_key(&key) {
            return BeaconOutcome::Ignored;
        }
        if let Some(known) = self.met.get_mut(&key).or_else(|| self.heard.get_mut(&key)) {
            known.hows.insert(source.how);
            return known.update_beacon(beacon, now.unix);
        }
        if !self.source_has_quota(&source) {
            return BeaconOutcome::Ignored;
        }
        let mut known = KnownNode::new(Some(beacon.clone()), source, now);
        if let Some((addresses, tries)) = self.given_up.remove(&key)
            && addresses == beacon.addresses()
        {
            known.tries = tries;
        }
        self.heard.insert(key, known);
        self.evict_excess_unverified(source.how);
        if self.heard.contains_key(&key) { BeaconOutcome::New } else { BeaconOutcome::Ignored }
    }

    /// Adds an unsigned address of a known node, which is tried last.
    pub fn hint(&mut self, key: &PublicKey, address: SocketAddr) {
        let known = self.met.get_mut(key).or_else(|| self.heard.get_mut(key));
        if let Some(known) = known.filter(|known| !known.addresses().contains(&address)) {
            known.hints.truncate(BOOK_HINTS_MAX - 1);
            known.hints.push(address);
        }
    }

    /// Adds an address of a node with an unknown key. If there are too many, one that no person named gives way.
    pub fn hear_place(&mut self, address: SocketAddr, how: PeerSource) {
        if let Some(place) = self.places.get_mut(&address) {
            place.how = if how == PeerSource::Told { how } else { place.how };
            return;
        }
        if self.places.len() >= BOOK_PLACES_MAX {
            let others = self.places.iter().filter(|(_, place)| place.how != PeerSource::Told);
            let worst = others.max_by_key(|(_, place)| place.tries.failures).map(|(at, _)| *at);
            worst.and_then(|worst| self.places.remove(&worst));
        }
        if self.places.len() < BOOK_PLACES_MAX {
            self.places
                .insert(address, UnkeyedAddress { how, key: None, tries: DialAttempts::default() });
        }
    }

    /// Records a connection. Only an outbound one proves an address of the node.
    pub fn joined(&mut self, key: PublicKey, address: SocketAddr, outbound: bool, now: Moment) {
        if key == self.me || self.liars.contains_key(&key) {
            return;
        }
        if !outbound {
            if let Some(known) = self.met.get_mut(&key) {
                known.met = now.unix;
            }
            return;
        }
        let source = Source { how: PeerSource::Told, teller: None };
        let place = self.places.get_mut(&address);
        let how = place.map_or(source.how, |place| {
            (place.key, place.tries.next) = (Some(key), Tick::START);
            place.how
        });
        let known = self.met.remove(&key).or_else(|| self.heard.remove(&key));
        let mut known =
            known.unwrap_or_else(|| KnownNode::new(None, Source { how, ..source }, now));
        if ConnectionPath::from_address(address) == ConnectionPath::Udp {
            known.record_address(address);
        }
        (known.met, known.tries.next) = (now.unix, Tick::START);
        self.met.insert(key, known);
        self.evict_excess_reached(&key);
    }

    /// Records the end of an outbound connection after `lasted` milliseconds. A short one counts as a failed attempt,
    /// because the node refused this one.
    pub fn parted(&mut self, key: &PublicKey, lasted: u64, now: Moment) {
        let seed = self.seed;
        let has_lasted = Duration::from_millis(lasted) >= BOOK_LASTED;
        let settle = |tries: &mut DialAttempts, salt: &[u8]| match has_lasted {
            true => tries.reset(),
            false => tries.record_failure(seed, salt, now),
        };
        if let Some(known) = self.met.get_mut(key) {
            settle(&mut known.tries, key.as_bytes());
        }
        for place in self.places.values_mut().filter(|place| place.key == Some(*key)) {
            settle(&mut place.tries, key.as_bytes());
        }
    }

    /// Records the end of an inbound connection. A needed node was just there, whatever failed before.
    pub(crate) fn on_inbound_closed(&mut self, key: &PublicKey) {
        let known = self.met.get_mut(key).filter(|known| known.tries.is_needed);
        known.into_iter().for_each(|known| known.tries.reset());
    }

    /// Whether [`Book::mark_needed`] would change anything. Only an address that once worked is retried that often.
    pub(crate) fn can_mark_needed(&self, key: &PublicKey) -> bool {
        self.met.get(key).is_some_and(|known| !known.tries.is_needed)
    }

    /// Notes that seals may wait for a node.
    pub(crate) fn mark_needed(&mut self, key: &PublicKey) {
        self.met.get_mut(key).into_iter().for_each(|known| known.tries.is_needed = true);
    }

    pub(crate) fn record_peer_status(
        &mut self,
        key: &PublicKey,
        is_reachable: bool,
        is_crowded: bool,
    ) {
        if let Some(known) = self.met.get_mut(key).or_else(|| self.heard.get_mut(key)) {
            known.tries.is_unreachable = !is_reachable;
            known.tries.is_crowded = is_crowded;
        }
    }

    /// Notes that this node has left a peer because it has enough other peers.
    pub(crate) fn mark_spare_until(&mut self, key: &PublicKey, until: Tick) {
        if let Some(known) = self.met.get_mut(key).or_else(|| self.heard.get_mut(key)) {
            known.tries.spare_until = until;
        }
    }

    /// A random number that stays the same for a node.
    pub(crate) fn stable_random_for(&self, key: &PublicKey) -> u64 {
        seeded_random(self.seed, key.as_bytes())
    }

    /// Ends all pauses. Only the nodes that were reached before begin again with short pauses.
    pub fn reset_backoffs(&mut self) {
        for known in self.met.values_mut() {
            known.tries.reset();
        }
        for known in self.heard.values_mut() {
            known.tries.next = Tick::START;
        }
        for place in self.places.values_mut() {
            place.tries.next = Tick::START;
        }
    }

    /// Records a failed attempt to connect.
    pub fn failed(&mut self, key: Option<&PublicKey>, addresses: &[SocketAddr], now: Moment) {
        let seed = self.seed;
        if let Some(key) = key {
            let salt = key.as_bytes();
            if let Some(known) = self.met.get_mut(key) {
                known.tries.record_failure(seed, salt, now);
                known.tries.align_retry_with_peer(&self.me, key, now);
            } else if let Some(known) = self.heard.get_mut(key) {
                known.tries.record_failure(seed, salt, now);
                if known.tries.failures >= BOOK_FAILURES_MAX && known.source.how != PeerSource::Told
                {
                    self.forget_unverified_node(key);
                }
            }
            return;
        }
        for address in addresses {
            if let Some(place) = self.places.get_mut(address) {
                place.tries.record_failure(seed, address.to_string().as_bytes(), now);
                // The DHT names an address again as long as it is announced.
                if place.how == PeerSource::Dht && place.tries.failures >= BOOK_FAILURES_MAX {
                    self.places.remove(address);
                }
            }
        }
    }

    /// Forgets an unverified node, but for its failures.
    fn forget_unverified_node(&mut self, key: &PublicKey) {
        let Some(known) = self.heard.remove(key) else { return };
        let addresses = known.beacon.map_or_default(|beacon| beacon.addresses().to_vec());
        self.given_up.insert(*key, (addresses, known.tries));
        if self.given_up.len() > BOOK_GIVEN_UP_MAX {
            let first = self.given_up.iter().min_by_key(|(_, (_, tries))| tries.next);
            let first = first.map(|(key, _)| *key);
            first.and_then(|first| self.given_up.remove(&first));
        }
    }

    /// Whether a node, or an address, is not tried at present because it could not be reached.
    pub(crate) fn is_paused(
        &self,
        key: Option<&PublicKey>,
        address: &SocketAddr,
        now: Moment,
    ) -> bool {
        let known = key.and_then(|key| self.get(key)).map(|known| known.tries);
        let tries = known.or_else(|| self.places.get(address).map(|place| place.tries));
        tries.is_some_and(|tries| tries.next > now.tick())
    }

    /// Records false data from a peer, which is never tried again.
    pub fn lied(&mut self, key: PublicKey, what: &str, now: Moment) {
        self.met.remove(&key);
        self.heard.remove(&key);
        let what = what.chars().take(BOOK_LIE_CHARACTERS_MAX).collect();
        self.liars.entry(key).or_insert(Lie { what, at: now.unix });
        if self.liars.len() > BOOK_LIARS_MAX {
            let oldest = self.liars.iter().filter(|(other, _)| **other != key);
            let oldest = oldest.min_by_key(|(_, lie)| lie.at).map(|(key, _)| *key);
            oldest.and_then(|oldest| self.liars.remove(&oldest));
        }
    }

    /// Chooses up to `count` nodes to connect to, among those that are wanted by their key and an address. Together with `links` they are
    /// spread over discovery methods and networks.
    pub fn candidates(
        &mut self,
        links: &[Link],
        count: usize,
        now: Moment,
        is_wanted: impl Fn(Option<&PublicKey>, &SocketAddr) -> bool,
    ) -> Vec<Candidate> {
        self.turns += 1;
        let outbound: Vec<&Link> = links.iter().filter(|link| link.outbound).collect();
        let mut spread = ConnectionDiversity::default();
        outbound.iter().for_each(|link| self.count_connection(link, &mut spread));
        let mut chosen = Vec::new();
        let mut rows = self.dialable_nodes(links, now, is_wanted);
        while chosen.len() < count && !rows.is_empty() {
            let best = (0..rows.len()).min_by_key(|at| spread.rank_candidate(&rows[*at]));
            let Some(row) = best.map(|best| rows.swap_remove(best)) else { break };
            spread.add_connection(row.how, row.group, row.introducer);
            chosen.push(Candidate { key: row.key, addresses: row.addresses });
        }
        chosen
    }

    /// When the next node may be tried again, in ticks; `None`: no node has to wait.
    pub(crate) fn next_try(&self, links: &[Link], now: Moment) -> Option<u64> {
        self.next_retry_matching(links, now, |_, _| true).map(|at| at.0)
    }

    /// [`Book::next_try`] among the nodes that are wanted, by their key and an address.
    pub(crate) fn next_retry_matching(
        &self,
        links: &[Link],
        now: Moment,
        is_wanted: impl Fn(Option<&PublicKey>, &SocketAddr) -> bool,
    ) -> Option<Tick> {
        let linked = |key: &PublicKey| links.iter().any(|link| link.key == Some(*key));
        let nodes = self.nodes().filter(|(key, known)| {
            known.any_address().is_some_and(|at| is_wanted(Some(key), at)) && !linked(key)
        });
        let places = self.places.iter().filter(|(at, _)| is_wanted(None, at));
        let places = places.filter(|(at, place)| {
            !place.key.is_some_and(|key| linked(&key)) && links.iter().all(|l| l.address != **at)
        });
        let tries = nodes.map(|(_, known)| known.tries).chain(places.map(|(_, place)| place.tries));
        tries.map(|tries| tries.next).filter(|next| *next > now.tick()).min()
    }

    fn count_connection(&self, link: &Link, spread: &mut ConnectionDiversity) {
        let group = Some(NetworkGroup::from_address(&link.address));
        let known = link.key.and_then(|key| self.get(&key));
        let how = known.map_or(PeerSource::Told, KnownNode::how);
        spread.add_connection(how, group, known.and_then(|known| known.source.teller));
    }

    /// The nodes that can be tried now.
    fn dialable_nodes(
        &self,
        links: &[Link],
        now: Moment,
        is_wanted: impl Fn(Option<&PublicKey>, &SocketAddr) -> bool,
    ) -> Vec<DialCandidate> {
        let linked: BTreeSet<PublicKey> = links.iter().filter_map(|link| link.key).collect();
        let mut rows = Vec::new();
        for (key, known) in self.nodes() {
            if !linked.contains(key)
                && known.tries.next <= now.tick()
                && known.any_address().is_some_and(|at| is_wanted(Some(key), at))
            {
                let expired =
                    known.beacon.as_ref().is_none_or(|beacon| beacon.is_expired(now.unix));
                let addresses = known.addresses_to_try();
                rows.push(DialCandidate {
                    key: Some(*key),
                    how: known.how(),
                    group: addresses.first().map(NetworkGroup::from_address),
                    introducer: known.source.teller,
                    expired,
                    // Choices alternate between nodes that were reached before and new ones.
                    later: (known.met > 0) == (self.turns.is_multiple_of(2)),
                    failures: known.tries.failures,
                    chance: seeded_random(self.seed ^ self.turns, key.as_bytes()),
                    addresses,
                });
            }
        }
        rows.extend(self.places.iter().filter_map(|(address, place)| {
            let is_shut = |key: PublicKey| linked.contains(&key) || self.liars.contains_key(&key);
            let is_linked =
                place.key.is_some_and(is_shut) || links.iter().any(|link| link.address == *address);
            (!is_linked && place.tries.next <= now.tick() && is_wanted(place.key.as_ref(), address))
                .then(|| DialCandidate {
                    key: None,
                    how: place.how,
                    group: Some(NetworkGroup::from_address(address)),
                    introducer: None,
                    expired: false,
                    later: false,
                    failures: place.tries.failures,
                    chance: 0,
                    addresses: vec![*address],
                })
        }));
        rows
    }

    /// Whether the peer that passed on a beacon has quota for another beacon.
    fn source_has_quota(&self, source: &Source) -> bool {
        let Some(introducer) = source.teller else { return true };
        let introduced =
            self.heard.values().filter(|known| known.source.teller == Some(introducer));
        introduced.count() < BOOK_HEARD_PER_TELLER_MAX
    }

    /// Evicts an unverified node of this discovery method if there are too many. Candidates are those found by the
    /// fewest methods, then those in the largest network, then those with the most failures. A random choice among
    /// these keeps attackers from predicting it.
    fn evict_excess_unverified(&mut self, how: PeerSource) {
        let of_this: Vec<(&PublicKey, &KnownNode)> =
            self.heard.iter().filter(|(_, known)| known.source.how == how).collect();
        if of_this.len() <= BOOK_HEARD_MAX {
            return;
        }
        let sizes = count_by_network(of_this.iter().map(|(_, known)| known.network_group()));
        let worst = of_this.iter().max_by_key(|(key, known)| {
            let chance = seeded_random(self.seed, key.as_bytes());
            let one = std::cmp::Reverse(known.hows.len());
            (one, sizes.get(&known.network_group()), known.tries.failures, chance)
        });
        let worst = worst.map(|(key, _)| **key);
        worst.and_then(|worst| self.heard.remove(&worst));
    }

    /// Evicts a node that was reached if there are too many: the one of the largest network that was reached longest
    /// ago.
    fn evict_excess_reached(&mut self, newest: &PublicKey) {
        if self.met.len() <= BOOK_MET_MAX {
            return;
        }
        let sizes = count_by_network(self.met.values().map(KnownNode::network_group));
        let others = self.met.iter().filter(|(key, _)| *key != newest);
        let worst = others.max_by_key(|(_, known)| {
            (sizes.get(&known.network_group()), std::cmp::Reverse(known.met))
        });
        let worst = worst.map(|(key, _)| *key);
        worst.and_then(|worst| self.met.remove(&worst));
    }
}

impl KnownNode {
    fn new(beacon: Option<Beacon>, source: Source, now: Moment) -> KnownNode {
        let hints = Default::default();
        let tries = Default::default();
        let hows = BTreeSet::from([source.how]);
        KnownNode { beacon, hints, hows, source, found: now.unix, met: 0, tries }
    }

    /// Its addresses in the order of attempts: the one that worked last, then the signed ones, then other hints. For
    /// a node that was never reached the signed ones come first, because hints may be forged.
    pub fn addresses(&self) -> Vec<SocketAddr> {
        let signed = self.beacon.iter().flat_map(Beacon::addresses);
        let seen = if self.met > 0 { 1 } else { 0 };
        let (first, others) = self.hints.split_at(seen.min(self.hints.len()));
        let mut addresses: Vec<SocketAddr> = Vec::new();
        for address in first.iter().chain(signed).chain(others) {
            if !addresses.contains(address) {
                addresses.push(*address);
            }
        }
        addresses
    }

    /// The addresses for this attempt. A node that was never reached is tried at a few of them each time.
    fn addresses_to_try(&self) -> Vec<SocketAddr> {
        let mut addresses = self.addresses();
        if self.met == 0 && addresses.len() > BOOK_ADDRESSES_TRIED_MAX {
            let turn = self.tries.failures as usize * BOOK_ADDRESSES_TRIED_MAX;
            let turn = turn % addresses.len();
            addresses.rotate_left(turn);
            addresses.truncate(BOOK_ADDRESSES_TRIED_MAX);
        }
        addresses
    }

    /// The method by which it counts: a page that names it is worth more than a stranger who did so first.
    pub fn how(&self) -> PeerSource {
        let is_named = self.hows.contains(&PeerSource::Page) && self.source.how != PeerSource::Told;
        if is_named { PeerSource::Page } else { self.source.how }
    }

    /// Consecutive failed attempts.
    pub fn failures(&self) -> u32 {
        self.tries.failures
    }

    pub(crate) fn is_crowded(&self) -> bool {
        self.tries.is_crowded
    }

    pub(crate) fn is_unreachable(&self) -> bool {
        self.tries.is_unreachable
    }

    pub(crate) fn is_spare(&self, now: Tick) -> bool {
        self.tries.spare_until > now
    }

    fn any_address(&self) -> Option<&SocketAddr> {
        self.hints.first().or_else(|| self.beacon.as_ref()?.addresses().first())
    }

    fn network_group(&self) -> Option<NetworkGroup> {
        let seen = self.hints.first();
        let signed = self.beacon.as_ref().and_then(|beacon| beacon.addresses().first());
        let first = if self.met > 0 { seen.or(signed) } else { signed.or(seen) };
        first.map(NetworkGroup::from_address)
    }

    fn record_address(&mut self, address: SocketAddr) {
        self.hints.retain(|hint| *hint != address);
        self.hints.insert(0, address);
        self.hints.truncate(BOOK_HINTS_MAX);
    }

    /// Replaces the beacon by a newer one. New addresses reset the failures. A beacon dated too far ahead, by a clock
    /// that was wrong once, does not outrank a valid one.
    fn update_beacon(&mut self, beacon: &Beacon, now: u64) -> BeaconOutcome {
        let rank = |beacon: &Beacon| (beacon.check_time(now).is_ok(), beacon.expires());
        match &self.beacon {
            Some(held) if rank(held) >= rank(beacon) => BeaconOutcome::Known,
            held => {
                let moved = held.as_ref().is_none_or(|held| held.addresses() != beacon.addresses());
                self.beacon = Some(beacon.clone());
                if moved {
                    self.tries.reset();
                }
                if moved { BeaconOutcome::Newer } else { BeaconOutcome::Known }
            }
        }
    }
}

impl DialAttempts {
    fn reset(&mut self) {
        *self = DialAttempts { failures: 0, next: Tick::START, since: Tick::START, ..*self };
    }

    /// Doubles the pause after each failure, with a random jitter. For a needed node the pause stays a small share of the
    /// outage.
    fn record_failure(&mut self, seed: u64, salt: &[u8], now: Moment) {
        if self.failures == 0 {
            self.since = now.tick();
        }
        let doublings = self.failures.min(20);
        self.failures = self.failures.saturating_add(1);
        let mut pause = Backoff::new(BOOK_RETRY_FIRST, BOOK_RETRY_MAX).nth_delay(doublings);
        if self.is_needed {
            let share = now.tick().since(self.since) / SIGNER_RETRY_OUTAGE_DIVISOR;
            pause = pause.min(share.max(SIGNER_RETRY_DELAY_MIN));
        }
        let jitter = seeded_random(seed ^ u64::from(self.failures), salt) % to_millis(pause / 2);
        self.next = now.tick() + pause - pause / 4 + Duration::from_millis(jitter);
    }

    /// Moves the end of a long pause to a moment that follows from the clock and both keys. Two nodes behind routers meet
    /// only if they call at the same time (N9). The periods are powers of two, so a longer period's moments are shared.
    fn align_retry_with_peer(&mut self, me: &PublicKey, peer: &PublicKey, now: Moment) {
        let pause = self.next.since(now.tick()).as_secs();
        if pause >= SYNCHRONIZED_CALL_PAUSE_MIN.as_secs() {
            let period = 1 << pause.ilog2();
            let pair = [me.min(peer).as_bytes().as_slice(), me.max(peer).as_bytes()].concat();
            let passed = now.unix.wrapping_add(seeded_random(0, &pair)) % period;
            self.next = now.tick() + Duration::from_secs(period - passed);
        }
    }
}

/// A node that can be tried.
struct DialCandidate {
    key: Option<PublicKey>,
    how: PeerSource,
    group: Option<NetworkGroup>,
    introducer: Option<PublicKey>,
    expired: bool,
    later: bool,
    failures: u32,
    chance: u64,
    addresses: Vec<SocketAddr>,
}

/// Counts connections by discovery method, network and source.
#[derive(Default)]
struct ConnectionDiversity {
    hows: BTreeMap<PeerSource, usize>,
    groups: BTreeMap<Option<NetworkGroup>, usize>,
    introducers: BTreeMap<Option<PublicKey>, usize>,
}

impl ConnectionDiversity {
    fn add_connection(
        &mut self,
        how: PeerSource,
        group: Option<NetworkGroup>,
        introducer: Option<PublicKey>,
    ) {
        *self.hows.entry(how).or_default() += 1;
        *self.groups.entry(group).or_default() += 1;
        if introducer.is_some() {
            *self.introducers.entry(introducer).or_default() += 1;
        }
    }

    /// The rank of a node, best first.
    fn rank_candidate(&self, row: &DialCandidate) -> impl Ord + use<> {
        let hows = self.hows.get(&row.how).copied().unwrap_or(0);
        let groups = self.groups.get(&row.group).copied().unwrap_or(0);
        let introducers = self.introducers.get(&row.introducer).copied().unwrap_or(0);
        (hows, introducers, groups, row.expired, row.later, row.failures, row.chance)
    }
}

fn count_by_network(
    groups: impl Iterator<Item = Option<NetworkGroup>>,
) -> BTreeMap<Option<NetworkGroup>, usize> {
    let mut sizes = BTreeMap::new();
    groups.for_each(|group| *sizes.entry(group).or_default() += 1);
    sizes
}

/// A pseudorandom number that cannot be predicted without the seed.
fn seeded_random(seed: u64, salt: &[u8]) -> u64 {
    let digest = Id::hash(&[b"djdns/book/", &seed.to_be_bytes(), salt]);
    let (first, _) = digest.as_bytes().split_first_chunk::<8>().unwrap_or((&[0; 8], &[]));
    u64::from_be_bytes(*first)
}
