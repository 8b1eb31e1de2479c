//! The BitTorrent DHT, in which nodes find each other across networks (D3, D4).
//!
//! The protocol is BEP 5, 32, 42, 43 and 44. It is implemented here because djdns needs what the available crates lack: a rate
//! limit for each queried node, polling a key without a lookup, and a store that expires.

use std::{
    collections::BTreeSet,
    io,
    net::{SocketAddr, SocketAddrV4, UdpSocket},
    sync::Arc,
};

use djdns_base::{
    id::Id,
    key::{PublicKey, SecretKey},
    time::MonotonicClock,
    util::{octets, sort::CompactSort},
};
use djdns_beacon::Beacon;

use crate::limits::DOORBELL_NODES_PER_POLL;

pub mod agenda;
pub mod doorbell;
mod driver;
mod engine;
#[doc(hidden)]
pub mod fuzz;
pub mod krpc;
mod lookup;
pub mod message;
mod routing;
mod server;
pub mod topic;

pub use djdns_beacon::scope::{is_global, is_public};
use driver::{EngineDriver, JobHandle};
use engine::DhtEngine;
pub use engine::{DhtRole, JobPriority};
use krpc::{KrpcBody, KrpcQuery, MutableItem};
use lookup::RespondingNode;
pub use routing::DhtKey;
use topic::Topic;

/// The salt of the item with a node's beacon (BEP 44).
const BEACON_SALT: &[u8] = b"djdns/1";

/// A running node of the DHT, stopped when dropped.
#[derive(Clone)]
pub struct Dht(Arc<EngineDriver>);

impl Dht {
    /// Binds the socket. Nothing is sent before the first lookup. IPv6 has a DHT of its own (BEP 32).
    ///
    /// # Errors
    /// If the address cannot be bound.
    pub fn bind(
        address: SocketAddr,
        role: DhtRole,
        seed: Id,
        clock: MonotonicClock,
    ) -> io::Result<Dht> {
        let engine = DhtEngine::new(role, seed, clock.now());
        Ok(Dht(Arc::new(EngineDriver::start(UdpSocket::bind(address)?, engine, clock)?)))
    }

    /// Replaces the nodes through which [`Dht::has_joined`] joins.
    pub fn set_bootstrap_nodes(&self, entries: Vec<SocketAddr>) {
        self.0.with_engine(|engine| engine.set_bootstrap_nodes(entries));
    }

    /// Restricts lookups to nodes at djdns' default port, or lifts that restriction.
    pub fn set_private(&self, is_private: bool) {
        self.0.with_engine(|engine| engine.set_private(is_private));
    }

    /// Looks for the nodes closest to this node, and returns whether any node has responded.
    pub async fn has_joined(&self) -> bool {
        !self.start_bootstrap().wait_for_responses(|_| {}).await.is_empty()
    }

    /// The port of the socket, and whether this node answers queries.
    pub async fn serving(&self) -> (u16, bool) {
        (self.0.port, self.0.with_engine(|engine| engine.is_server()))
    }

    /// Nodes of the DHT that have responded, most recent first.
    pub async fn nodes(&self) -> Vec<SocketAddrV4> {
        self.0.with_engine(|engine| {
            engine
                .routing_table()
                .responsive_nodes()
                .rev()
                .filter_map(|n| as_ipv4(n.address))
                .collect()
        })
    }

    /// Announces that peers reach this node at this UDP port, for a topic.
    ///
    /// # Errors
    /// If no node of the DHT stores it. The reason is a sentence.
    pub async fn announce(&self, topic: Topic, port: u16) -> Result<(), String> {
        self.announce_under_key(topic.key(), port, JobPriority::Routine).await
    }

    /// [`Dht::announce`] under any key.
    pub async fn announce_under_key(
        &self,
        key: DhtKey,
        port: u16,
        priority: JobPriority,
    ) -> Result<(), String> {
        let closest = self
            .start_lookup(key, KrpcQuery::GetPeers(key), priority)
            .wait_for_responses(|_| {})
            .await;
        self.store_at_nodes(closest, priority, |token| KrpcQuery::Announce { key, port, token })
            .await
    }

    /// Passes on the addresses that are announced for a topic, each once, as they arrive. They prove nothing.
    pub async fn find(&self, topic: Topic, mut found: impl FnMut(SocketAddrV4)) {
        let priority = if matches!(topic, Topic::Slot(_)) {
            JobPriority::Routine
        } else {
            JobPriority::Urgent
        };
        self.find_peers_under_key(topic.key(), priority, |at| {
            as_ipv4(at).into_iter().for_each(&mut found);
        })
        .await;
    }

    /// [`Dht::find`] under any key.
    pub async fn find_peers_under_key(
        &self,
        key: DhtKey,
        priority: JobPriority,
        found: impl FnMut(SocketAddr),
    ) {
        self.start_lookup(key, KrpcQuery::GetPeers(key), priority)
            .wait_for_responses(dedup_and_shuffle_peers(self.random_id(), found))
            .await;
    }

    /// [`Dht::find_peers_under_key`] without a lookup: queries a few of the nodes that the last lookup found, a different choice for
    /// each `turn`. False: no node responded.
    pub async fn poll_recent_nodes(
        &self,
        key: DhtKey,
        turn: usize,
        found: impl FnMut(SocketAddr),
    ) -> bool {
        let job = self.0.start_job(|engine, _| {
            let mut nodes = engine.recent_closest_nodes(&key);
            // Callers find the closest nodes most reliably.
            nodes.truncate(2 * DOORBELL_NODES_PER_POLL);
            let first = turn.wrapping_mul(DOORBELL_NODES_PER_POLL) % nodes.len().max(1);
            let nodes =
                nodes.iter().cycle().skip(first).take(DOORBELL_NODES_PER_POLL.min(nodes.len()));
            let queries = nodes.map(|node| (node.address, KrpcQuery::GetPeers(key)));
            engine.start_query_batch(queries.collect(), JobPriority::Urgent)
        });
        let mut pass_on = dedup_and_shuffle_peers(self.random_id(), found);
        let mut has_responded = false;
        job.wait_for_responses(|body| {
            has_responded = true;
            pass_on(body);
        })
        .await;
        has_responded
    }

    /// Publishes the beacon of this node. `now` is in seconds since 1970.
    ///
    /// # Errors
    /// If no node of the DHT stores it. The reason is a sentence.
    pub async fn publish(&self, key: &SecretKey, beacon: &Beacon, now: u64) -> Result<(), String> {
        self.put_item(key, BEACON_SALT, beacon.bytes(), now, JobPriority::Routine).await
    }

    /// The newest beacon that a node has published, if it is one of this node and not expired.
    pub async fn beacon_of(&self, key: &PublicKey, now: u64) -> Option<Beacon> {
        parse_beacon_item(key, &self.get_item(key, BEACON_SALT).await?, now)
    }

    /// Stores a mutable item (BEP 44).
    pub async fn put_item(
        &self,
        signer: &SecretKey,
        salt: &[u8],
        value: &[u8],
        now: u64,
        priority: JobPriority,
    ) -> Result<(), String> {
        let (stored, closest) = self.find_newest_item(&signer.public(), salt, priority).await;
        // A clock that was ahead once may have left a higher number.
        let next = stored.map_or(0, |item| item.sequence.saturating_add(1));
        let item =
            MutableItem::sign(signer, salt, i64::try_from(now).unwrap_or(0).max(next), value);
        let put = |token| KrpcQuery::Put { item: item.clone(), token };
        self.store_at_nodes(closest, priority, put).await
    }

    /// The value of the newest mutable item of a signer.
    pub async fn get_item(&self, signer: &PublicKey, salt: &[u8]) -> Option<Vec<u8>> {
        self.find_newest_item(signer, salt, JobPriority::Urgent).await.0.map(|item| item.value)
    }

    async fn find_newest_item(
        &self,
        signer: &PublicKey,
        salt: &[u8],
        priority: JobPriority,
    ) -> (Option<MutableItem>, Vec<RespondingNode>) {
        let key = MutableItem::storage_key(signer.as_bytes(), salt);
        let mut newest: Option<MutableItem> = None;
        let lookup =
            self.start_lookup(key, KrpcQuery::Get(key), priority).wait_for_responses(|body| {
                let is_newer = body.seq > newest.as_ref().map(|item| item.sequence);
                if is_newer && body.k.is_some_and(|found| *found == *signer.as_bytes()) {
                    newest = MutableItem::from_body(body, salt).or(newest.take());
                }
            });
        let closest = lookup.await;
        (newest, closest)
    }

    fn random_id(&self) -> Id {
        self.0.with_engine(DhtEngine::next_random_id)
    }

    fn start_bootstrap(&self) -> JobHandle<'_> {
        let own = self.0.with_engine(|engine| engine.routing_table().own_id());
        self.start_lookup(own, KrpcQuery::FindNode(own), JobPriority::Urgent)
    }

    fn start_lookup(&self, key: DhtKey, query: KrpcQuery, priority: JobPriority) -> JobHandle<'_> {
        self.0.start_job(|engine, now| engine.start_lookup(key, query, priority, now))
    }

    async fn store_at_nodes(
        &self,
        closest: Vec<RespondingNode>,
        priority: JobPriority,
        query: impl Fn(Vec<u8>) -> KrpcQuery,
    ) -> Result<(), String> {
        let to_node = |(node, token): RespondingNode| Some((node.address, query(token?)));
        let queries = closest.into_iter().filter_map(to_node).collect();
        let mut is_stored = false;
        self.0
            .start_job(|engine, _| engine.start_query_batch(queries, priority))
            .wait_for_responses(|_| is_stored = true)
            .await;
        is_stored.then_some(()).ok_or_else(|| "no DHT node stored the item".to_owned())
    }
}

/// Passes on the announced addresses of responses, each once. libtorrent sorts them, so they are shuffled: otherwise all
/// nodes would call the same first addresses.
fn dedup_and_shuffle_peers(order: Id, mut found: impl FnMut(SocketAddr)) -> impl FnMut(&KrpcBody) {
    let mut seen = BTreeSet::new();
    move |body| {
        let mut new: Vec<SocketAddr> =
            body.peer_addresses().filter(|peer| seen.insert(*peer)).collect();
        new.sort_compact_by_cached_key(|peer| {
            Id::hash(&[order.as_bytes(), &octets::from_socket(*peer)])
        });
        new.into_iter().for_each(&mut found);
    }
}

/// Reads a published beacon. Anyone may store anything in the DHT, so it counts only if the node signed it.
fn parse_beacon_item(key: &PublicKey, value: &[u8], now: u64) -> Option<Beacon> {
    let beacon = Beacon::admit(value).ok()?;
    (beacon.key() == *key && beacon.check_time(now).is_ok()).then_some(beacon)
}

/// The address, if it is an IPv4 address.
pub fn as_ipv4(address: SocketAddr) -> Option<SocketAddrV4> {
    match address {
        SocketAddr::V4(address) => Some(address),
        SocketAddr::V6(_) => None,
    }
}

#[cfg(test)]
mod tests {
    use djdns_beacon::limits::BEACON_LIFE_MAX;

    use super::*;

    fn key(n: u8) -> SecretKey {
        SecretKey::from_seed(&[n; 32])
    }

    fn beacon(n: u8, expires: u64) -> Beacon {
        Beacon::sign(&key(n), &["192.0.2.7:5".parse().unwrap()], expires).unwrap()
    }

    #[test]
    fn sorted_results_are_shuffled() {
        let peer = |n| octets::from_socket(SocketAddr::new([192, 0, 2, n].into(), 1)).into();
        let body = KrpcBody { values: Some((1..=100).map(peer).collect()), ..KrpcBody::default() };
        let mut found = Vec::new();
        let mut pass_on = dedup_and_shuffle_peers(Id::ZERO, |address| found.push(address));
        [&body, &body].into_iter().for_each(&mut pass_on);
        drop(pass_on);
        assert!(found.len() == 100 && !found.is_sorted());
    }

    /// D3 refuses: items that are forged, expired, too long, or the beacon of another node.
    #[test]
    fn only_a_nodes_own_beacon_counts() {
        let one = key(1).public();
        let now = 1000;
        let good = beacon(1, 2000);
        assert_eq!(parse_beacon_item(&one, good.bytes(), now), Some(good.clone()));
        let mut forged = good.bytes().to_vec();
        *forged.last_mut().unwrap() ^= 1;
        let far = now + 2 * BEACON_LIFE_MAX.as_secs();
        for value in [
            forged,
            beacon(1, now).bytes().to_vec(),
            beacon(1, far).bytes().to_vec(),
            beacon(2, 2000).bytes().to_vec(),
            vec![0; 1000],
            Vec::new(),
        ] {
            assert_eq!(parse_beacon_item(&one, &value, now), None, "{value:?}");
        }
    }
}
