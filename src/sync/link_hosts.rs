//! Remembers the nodes that serve the subpages of hosted pages, so that readers can find them (D11).
//!
//! A peer claims to hold a page by sending its standing. The claim lasts as long as the connection. The node is remembered
//! once it has served the page's genesis and certificates, which also show whether it signs for the page.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
};

use djdns_base::{
    id::Id,
    key::{PublicKey, RawKey},
    time::{Moment, Tick, Timestamp},
    util::{
        backoff::Backoff,
        rate_limiter::{Rate, RateLimiter},
        sort::CompactSort,
    },
};
use djdns_beacon::Beacon;
use djdns_governance::{chain::ChainProof, light_seal::LightSealState};
use djdns_page::{codec, entry::Rdata};
use serde::{Deserialize, Serialize};

use super::page_lookup::read_genesis;
use crate::limits::*;

#[cfg(test)]
mod tests;

/// The hosts of linked pages, and the claims of the connected peers.
pub struct LinkedPageHosts {
    links: BTreeMap<Id, LinkedPage>,
    peers: BTreeMap<PublicKey, ClaimingPeer>,
    /// The peers that have claims to check, and no running check.
    unchecked: BTreeSet<PublicKey>,
    /// The pages to search for.
    lost: Vec<Id>,
    searches: RateLimiter,
    is_changed: bool,
}

#[derive(Default)]
struct LinkedPage {
    known: KnownHosts,
    search_at: Tick,
    searches: u32,
}

/// What is stored about one link.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
struct KnownHosts {
    seal: SealSigners,
    hosts: Vec<RememberedHost>,
}

/// A node that has served a page.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
struct RememberedHost {
    key: RawKey,
    beacon: Rdata,
    seen_at: Timestamp,
}

/// The height of a verified seal, and the nodes that sign for the page there.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SealSigners {
    height: u64,
    nodes: Vec<RawKey>,
}

/// A connected peer.
#[derive(Default)]
struct ClaimingPeer {
    beacon: Option<Beacon>,
    claims: BTreeMap<Id, HostingClaim>,
    /// The claimed pages that wait for a check.
    pending: BTreeSet<Id>,
    is_checking: bool,
    failures: u32,
}

#[derive(Clone, Copy, Default)]
struct HostingClaim {
    height: u64,
    check_at: Tick,
    has_failed: bool,
}

/// A linked page that a reader wants, and that has no connected host.
pub struct HostlessPage {
    pub page: Id,
    /// The nodes that have served it.
    pub beacons: Vec<Beacon>,
}

impl SealSigners {
    /// Keeps `peer` if it is among `nodes`, and a few of the other nodes.
    pub fn new(height: u64, mut nodes: Vec<RawKey>, peer: &PublicKey) -> SealSigners {
        nodes.sort_compact_by_cached_key(|node| (*node != peer.raw(), *node));
        nodes.dedup();
        nodes.truncate(PEERS_ANSWER_MAX);
        SealSigners { height, nodes }
    }

    /// Verifies the genesis and the certificates that a peer has served.
    pub fn verify(
        page: &Id,
        genesis: &[u8],
        proofs: &[ChainProof],
        peer: &PublicKey,
    ) -> Option<SealSigners> {
        let genesis = read_genesis(page, genesis).ok()?;

        let founded = LightSealState::genesis(&genesis);
        let seal = founded.follow(proofs).ok()?.unwrap_or(founded);
        let nodes = seal.signing_nodes().map(|node| node.raw()).collect();
        Some(SealSigners::new(seal.newest.height, nodes, peer))
    }
}

impl KnownHosts {
    fn is_signer(&self, key: RawKey) -> bool {
        self.seal.nodes.contains(&key)
    }

    fn position(&self, key: RawKey) -> Option<usize> {
        self.hosts.iter().position(|host| host.key == key)
    }

    /// The place that a node would take: its own, a free one, or that of a node with less right to it.
    fn choose_slot_for(&self, key: RawKey, now: Timestamp) -> Option<usize> {
        if let Some(own) = self.position(key) {
            return Some(own);
        }
        if self.hosts.len() < LINK_HOSTS_MAX {
            return Some(self.hosts.len());
        }

        let hosts = self.hosts.iter().enumerate();
        let (place, weakest) =
            hosts.min_by_key(|(_, host)| (self.is_signer(host.key), host.seen_at))?;
        let is_absent = weakest.seen_at + LINK_HOST_REPLACEABLE_AFTER <= now;
        let gives_way = match (self.is_signer(key), self.is_signer(weakest.key)) {
            (true, false) => true,
            (false, true) => false,
            _ => is_absent,
        };
        gives_way.then_some(place)
    }

    /// Adds or updates a node, if it gets a place. Returns whether anything has changed.
    fn remember_host(&mut self, beacon: &Beacon, now: Timestamp) -> bool {
        let key = beacon.key().raw();
        let Some(place) = self.choose_slot_for(key, now) else { return false };

        let seen_at = Timestamp(now.0 - now.0 % LINK_HOST_TIME_RESOLUTION.as_secs());
        let host = RememberedHost { key, beacon: Rdata(beacon.bytes().into()), seen_at };
        match self.hosts.get_mut(place) {
            Some(old) if *old == host => return false,
            Some(old) => *old = host,
            None => self.hosts.push(host),
        }
        true
    }
}

impl ClaimingPeer {
    fn claims_page(&self, page: &Id) -> bool {
        self.failures < CLAIM_FAILURES_MAX
            && self.claims.get(page).is_some_and(|claim| !claim.has_failed)
    }
}

impl Default for LinkedPageHosts {
    fn default() -> LinkedPageHosts {
        let rate = Rate::one_per(LOST_PAGE_SEARCHES_BURST, LOST_PAGE_SEARCHES_PERIOD);
        LinkedPageHosts {
            links: BTreeMap::new(),
            peers: BTreeMap::new(),
            unchecked: BTreeSet::new(),
            lost: Vec::new(),
            searches: RateLimiter::new(rate, Tick::START),
            is_changed: false,
        }
    }
}

impl LinkedPageHosts {
    /// Reads what [`LinkedPageHosts::take_changes`] wrote. Anything else gives an empty table, which fills again.
    pub fn decode(bytes: &[u8]) -> LinkedPageHosts {
        let rows: Vec<(Id, KnownHosts)> = codec::decode(bytes, bytes.len()).unwrap_or_default();
        let links = rows
            .into_iter()
            .map(|(page, known)| (page, LinkedPage { known, ..LinkedPage::default() }));
        LinkedPageHosts { links: links.collect(), ..LinkedPageHosts::default() }
    }

    /// The bytes to store, if the remembered nodes have changed since the last call.
    pub fn take_changes(&mut self) -> Option<Vec<u8>> {
        if !std::mem::take(&mut self.is_changed) {
            return None;
        }

        let links = self.links.iter().filter(|(_, link)| !link.known.hosts.is_empty());
        let rows: Vec<(&Id, &KnownHosts)> = links.map(|(page, link)| (page, &link.known)).collect();
        Some(codec::encode(&rows))
    }

    /// Replaces the pages that hosted pages link to.
    pub(super) fn set_links(&mut self, pages: BTreeSet<Id>, now: Moment) {
        for (_, link) in self.links.extract_if(.., |page, _| !pages.contains(page)) {
            self.is_changed |= !link.known.hosts.is_empty();
        }

        let added: Vec<Id> =
            pages.into_iter().filter(|page| !self.links.contains_key(page)).collect();
        for page in added {
            self.links.insert(page, LinkedPage::default());
            let claimants: Vec<PublicKey> =
                self.claiming_peer_beacons(&page).map(Beacon::key).collect();
            for peer in &claimants {
                self.evaluate_claim(peer, page, now);
            }
        }
    }

    /// Takes the beacon of a peer's greeting.
    pub(crate) fn on_beacon(&mut self, beacon: &Beacon, now: Moment) {
        let peer = self.peers.entry(beacon.key()).or_default();
        peer.beacon = Some(beacon.clone());

        let pages: Vec<Id> = peer.claims.keys().copied().collect();
        for page in pages {
            self.evaluate_claim(&beacon.key(), page, now);
        }
    }

    /// Takes a peer's claim to hold a page. The link may come later.
    pub(crate) fn on_claim(&mut self, peer: &PublicKey, page: Id, height: u64, now: Moment) {
        let claims = &mut self.peers.entry(*peer).or_default().claims;
        if claims.len() < PAGE_CLAIMS_MAX || claims.contains_key(&page) {
            claims.entry(page).or_default().height = height;
            self.evaluate_claim(peer, page, now);
        }
    }

    /// Forgets the claims of a peer that has disconnected.
    pub(crate) fn on_peer_left(&mut self, peer: &PublicKey) {
        self.peers.remove(peer);
        self.unchecked.remove(peer);
    }

    /// Updates a remembered node, and schedules a check if its result could change what is remembered.
    fn evaluate_claim(&mut self, key: &PublicKey, page: Id, now: Moment) {
        let Some(link) = self.links.get_mut(&page) else { return };
        let Some(peer) = self.peers.get_mut(key) else { return };
        let Some((beacon, claim)) = peer.beacon.as_ref().zip(peer.claims.get(&page)) else {
            return;
        };

        let is_known = link.known.position(key.raw()).is_some();
        if is_known {
            self.is_changed |= link.known.remember_host(beacon, now.timestamp());
        }
        if link.known.is_signer(key.raw()) {
            link.searches = 0;
        }

        let may_enter =
            !is_known && link.known.choose_slot_for(key.raw(), now.timestamp()).is_some();
        let has_news = may_enter || claim.height > link.known.seal.height;
        if has_news && claim.check_at <= now.tick() {
            peer.pending.insert(page);
            if !peer.is_checking {
                self.unchecked.insert(*key);
            }
        }
    }

    /// The peers for which the driver has to call [`LinkedPageHosts::next_check`] until it returns `None`.
    pub fn take_unchecked_peers(&mut self) -> BTreeSet<PublicKey> {
        for key in &self.unchecked {
            self.peers.entry(*key).and_modify(|peer| peer.is_checking = true);
        }
        std::mem::take(&mut self.unchecked)
    }

    /// The next page that a peer has to serve.
    pub fn next_check(&mut self, key: &PublicKey, now: Tick) -> Option<Id> {
        let peer = self.peers.get_mut(key)?;
        let page = peer.pending.pop_first().filter(|_| peer.failures < CLAIM_FAILURES_MAX);
        peer.is_checking = page.is_some();

        peer.claims.get_mut(&page?)?.check_at = now + CLAIM_CHECK_INTERVAL;
        page
    }

    /// Takes the result of a check. `None`: the peer did not serve the page.
    pub fn on_checked(
        &mut self,
        key: &PublicKey,
        page: &Id,
        seal: Option<SealSigners>,
        now: Timestamp,
    ) {
        let Some(peer) = self.peers.get_mut(key) else { return };
        peer.claims.entry(*page).and_modify(|claim| claim.has_failed = seal.is_none());
        let Some(seal) = seal else {
            peer.failures += 1;
            return;
        };

        let Some((link, beacon)) = self.links.get_mut(page).zip(peer.beacon.as_ref()) else {
            return;
        };
        if seal.height > link.known.seal.height {
            self.is_changed |= seal.nodes != link.known.seal.nodes;
            link.known.seal = seal;
        }
        self.is_changed |= link.known.remember_host(beacon, now);
    }

    fn claiming_peer_beacons<'a>(&'a self, page: &'a Id) -> impl Iterator<Item = &'a Beacon> {
        self.peers
            .values()
            .filter(|peer| peer.claims_page(page))
            .filter_map(|peer| peer.beacon.as_ref())
    }

    /// The signed beacons of the nodes that may have a linked page: signers, then other remembered nodes, then claims.
    /// Connected nodes come first in each group, because this node can introduce them.
    pub(crate) fn host_beacons(&self, page: &Id) -> Vec<(RawKey, Vec<u8>)> {
        let Some(LinkedPage { known, .. }) = self.links.get(page) else { return Vec::new() };

        let connected =
            self.claiming_peer_beacons(page).map(|beacon| (beacon.key().raw(), beacon.bytes()));
        let connected: BTreeMap<RawKey, &[u8]> = connected.collect();
        let absent = known.hosts.iter().filter(|host| !connected.contains_key(&host.key));
        let absent = absent.map(|host| (host.key, &host.beacon.0[..]));

        let mut nodes: Vec<(RawKey, &[u8])> = absent.chain(connected.clone()).collect();
        nodes.sort_compact_by_cached_key(|(key, _)| {
            let is_signer = known.is_signer(*key);
            Reverse((
                is_signer,
                is_signer || known.position(*key).is_some(),
                connected.contains_key(key),
            ))
        });
        nodes
            .into_iter()
            .take(PEERS_ANSWER_MAX)
            .map(|(key, beacon)| (key, beacon.to_vec()))
            .collect()
    }

    /// Notes that a reader wants a page. Without a connected host, a search for the page is scheduled.
    pub fn on_page_wanted(&mut self, page: &Id, now: Tick) {
        let Some(LinkedPage { known, search_at, .. }) = self.links.get(page) else { return };
        let is_host = |key: RawKey| match known.seal.nodes.is_empty() {
            true => known.position(key).is_some(),
            false => known.is_signer(key),
        };
        let has_host = self.claiming_peer_beacons(page).any(|beacon| is_host(beacon.key().raw()));
        if has_host || *search_at > now || !self.searches.take(now) {
            return;
        }

        self.links.entry(*page).and_modify(|link| {
            let pause = Backoff::new(LOST_PAGE_SEARCH_PAUSE, LOST_PAGE_SEARCH_PAUSE_MAX)
                .nth_delay(link.searches);
            link.search_at = now + pause;
            link.searches += 1;
        });
        self.lost.push(*page);
    }

    /// The scheduled searches.
    pub fn take_hostless_pages(&mut self) -> Vec<HostlessPage> {
        let with_beacons = |page: Id| {
            let hosts = self.links.get(&page)?.known.hosts.iter();
            let beacons = hosts.filter_map(|host| Beacon::admit(&host.beacon.0).ok()).collect();
            Some(HostlessPage { page, beacons })
        };
        self.lost.drain(..).filter_map(with_beacons).collect()
    }
}
