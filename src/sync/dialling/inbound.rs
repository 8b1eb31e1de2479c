//! Gives each caller a lasting place, or else a short visit (N7).
//!
//! A visit is enough to fetch the news, to find the hosts of a linked page, and to be referred to other readers.

use std::{cmp::Reverse, collections::BTreeMap, net::SocketAddr, time::Duration};

use super::turnover::lowest;
use crate::{
    beacon::scope::neighbourhood,
    key::PublicKey,
    limits::*,
    sync::{
        book::Group, engine::SyncEngine, introduction::is_relayed, named_nodes::NamedBy,
        peer_manager::Peer,
    },
};

const FULL: &str = "this node is full, and needs the place for another peer";

pub(crate) enum Admission {
    Place,
    /// With the pause until the next visit.
    Visit(Duration),
    Refused,
}

impl SyncEngine {
    /// Sets how many inbound peers may stay.
    pub(crate) fn set_places(&mut self, places: usize) {
        self.dialler.places = places;
    }

    /// Decides on a caller, and disconnects the peer that gives way to it.
    pub(super) fn admit(&mut self, key: &PublicKey, address: SocketAddr) -> Admission {
        let named_by = self.manager.named.named_by(Some(key), &address);
        if named_by.is_some() || self.has_place_at(address) {
            if self.residents().count() < self.dialler.places {
                return Admission::Place;
            }
            if let Some(old) = self.resident_that_gives_way(Group::of(&address), named_by) {
                self.close(old, FULL);
                return Admission::Place;
            }
            // A low setting keeps readers out, and no member.
            if named_by.is_some() && self.residents().count() < PEERS_MAX {
                return Admission::Place;
            }
        }

        if self.visitors().count() >= VISITORS_MAX {
            let Some(old) = self.visitor_that_gives_way(Group::of(&address)) else {
                return Admission::Refused;
            };
            self.close(old, FULL);
        }
        Admission::Visit(self.count_visit())
    }

    /// Returns the pause for the visitor. It grows with the crowd, so that the visits take a bounded share of this node.
    fn count_visit(&mut self) -> Duration {
        let now = self.manager.now.tick();
        let visits = &mut self.dialler.visits;
        visits.retain(|at| now.since(*at) < Duration::from_secs(60));
        visits.push_back(now);

        let pause = VISIT_PAUSE_MAX * visits.len() as u32 / VISITS_PER_MINUTE;
        pause.clamp(VISIT_PAUSE_MAX, VISIT_PAUSE_ASKED_MAX)
    }

    /// Gives free places to visitors, and disconnects the idle visitors whose time is over.
    pub(super) fn end_visits(&mut self) {
        let now = self.manager.now.tick();
        let visitors: Vec<PublicKey> = self.visitors().map(|(key, _)| *key).collect();
        let mut residents = self.residents().count();
        for key in visitors {
            let Some(peer) = self.manager.peers.get(&key) else { continue };
            let ends_at = peer.ties.busy_at.unwrap_or(peer.since.tick()) + VISIT_TIME;

            if residents < self.dialler.places && self.has_place_at(peer.address) {
                self.manager.peers.entry(key).and_modify(|peer| peer.ties.visitor_pause = None);
                residents += 1;
            } else if self.dialler.is_due(ends_at, now) {
                self.close(key, FULL);
            }
        }

        // Each change is reported to all peers, so the two thresholds lie apart.
        let share = if self.dialler.is_crowded { 4 } else { 2 };
        self.dialler.is_crowded = residents * share > self.dialler.places;
    }

    fn residents(&self) -> impl Iterator<Item = (&PublicKey, &Peer)> + Clone {
        self.manager.peers.iter().filter(|(_, peer)| is_resident(peer))
    }

    fn visitors(&self) -> impl Iterator<Item = (&PublicKey, &Peer)> + Clone {
        self.manager.peers.iter().filter(|(_, peer)| peer.ties.visitor_pause.is_some())
    }

    /// The rest of the network's limit for one address stays free for visits.
    fn has_place_at(&self, address: SocketAddr) -> bool {
        let Some(own) = neighbourhood(address.ip()) else { return true };
        let neighbours =
            self.residents().filter(|(_, peer)| neighbourhood(peer.address.ip()) == Some(own));
        is_relayed(address) || neighbours.count() < PLACES_PER_ADDRESS
    }

    fn resident_that_gives_way(
        &mut self,
        network: Group,
        named_by: Option<NamedBy>,
    ) -> Option<PublicKey> {
        let now = self.manager.now.tick();
        let turn = self.manager.chance();
        let sizes = count(self.residents().map(|(_, peer)| Group::of(&peer.address)));
        let size = |network: Group| sizes.get(&network).copied().unwrap_or(0);

        let mut strangers = Vec::new();
        for (key, peer) in self.residents().filter(|(_, peer)| peer.named_by.is_none()) {
            let peers = size(Group::of(&peer.address));
            let is_useless =
                now.since(peer.gave_news_at.unwrap_or(peer.since.tick())) >= TURNOVER_EVERY;
            if named_by.is_some() || is_useless && peers > size(network) {
                strangers.push((
                    (!is_useless, Reverse(peers), peer.gave_news_at, peer.since.tick()),
                    *key,
                ));
            }
        }
        lowest(strangers.into_iter(), turn).or_else(|| self.named_that_gives_way(named_by?, turn))
    }

    /// A peer of the page with the most places, so that a page with many nodes cannot shut out another page.
    fn named_that_gives_way(&self, new: NamedBy, turn: u64) -> Option<PublicKey> {
        if self.residents().count() < PEERS_MAX {
            return None;
        }

        let sizes = count(self.residents().map(|(_, peer)| peer.named_by));
        let size = |by: Option<NamedBy>| sizes.get(&by).copied().unwrap_or(0);
        let larger = self.residents().filter(|(_, peer)| size(peer.named_by) > size(Some(new)) + 1);
        lowest(
            larger.map(|(key, peer)| ((Reverse(size(peer.named_by)), peer.gave_news_at), *key)),
            turn,
        )
    }

    /// The oldest idle visitor of the largest network, if it has had a moment or its network has more than its share.
    fn visitor_that_gives_way(&self, network: Group) -> Option<PublicKey> {
        let sizes = count(self.visitors().map(|(_, peer)| Group::of(&peer.address)));
        let size = |network: Group| sizes.get(&network).copied().unwrap_or(0);
        let rank = |peer: &Peer| {
            (Reverse(size(Group::of(&peer.address))), peer.ties.busy_at, peer.since.tick())
        };
        let (key, oldest) = self.visitors().min_by_key(|(_, peer)| rank(peer))?;

        let has_had_time = self.manager.now.tick().since(oldest.since.tick()) >= VISIT_TIME_MIN;
        (has_had_time || size(Group::of(&oldest.address)) > size(network) + 1).then_some(*key)
    }
}

fn is_resident(peer: &Peer) -> bool {
    !peer.outbound && peer.ties.visitor_pause.is_none()
}

/// How often each item occurs.
fn count<T: Ord>(items: impl Iterator<Item = T>) -> BTreeMap<T, usize> {
    let mut counts = BTreeMap::new();
    items.for_each(|item| *counts.entry(item).or_default() += 1);
    counts
}
