//! Gives each caller a lasting place, or else a short visit (N7).
//!
//! A visit is enough to fetch the news, to find the hosts of a linked page, and to be referred to other readers.
//!
//! A reader who can reach none of these other readers, for example because only https passes, gets news only during her visits.

use std::{cmp::Reverse, collections::BTreeMap, net::SocketAddr, time::Duration};

use djdns_base::{key::PublicKey, wire::connection_path::is_relayed};
use djdns_beacon::{limits::PEERS_MAX, scope::rate_limit_subnet};

use super::turnover::pick_lowest_ranked;
use crate::{
    book::NetworkGroup, engine::SyncEngine, limits::*, named_nodes::NamedBy,
    peer_manager::ConnectedPeer,
};

const NO_CAPACITY_REASON: &str = "this node is full, and needs the place for another peer";

pub(crate) enum InboundAdmission {
    Place,
    /// With the pause until the next visit.
    Visit(Duration),
    Refused,
}

impl SyncEngine {
    /// Sets how many inbound peers may stay.
    pub fn set_inbound_capacity(&mut self, places: usize) {
        self.dialler.places = places;
    }

    /// Decides on a caller, and disconnects the peer that gives way to it.
    pub(super) fn admit_inbound_peer(
        &mut self,
        key: &PublicKey,
        address: SocketAddr,
    ) -> InboundAdmission {
        let named_by = self.manager.named.named_by(Some(key), &address);
        if named_by.is_some() || self.has_capacity_for_address(address) {
            if self.long_term_peers().count() < self.dialler.places {
                return InboundAdmission::Place;
            }
            if let Some(old) =
                self.choose_long_term_peer_to_evict(NetworkGroup::from_address(&address), named_by)
            {
                self.disconnect_peer(old, NO_CAPACITY_REASON);
                return InboundAdmission::Place;
            }
            // A low setting keeps readers out, and no member.
            if named_by.is_some() && self.long_term_peers().count() < PEERS_MAX {
                return InboundAdmission::Place;
            }
        }

        if self.short_term_peers().count() >= VISITORS_MAX {
            let Some(old) = self.choose_visitor_to_evict(NetworkGroup::from_address(&address))
            else {
                return InboundAdmission::Refused;
            };
            self.disconnect_peer(old, NO_CAPACITY_REASON);
        }
        InboundAdmission::Visit(self.next_visitor_pause())
    }

    /// Returns the pause for the visitor. It grows with the crowd, so that the visits take a bounded share of this node.
    fn next_visitor_pause(&mut self) -> Duration {
        let now = self.manager.now.tick();
        let visits = &mut self.dialler.visits;
        visits.retain(|at| now.since(*at) < Duration::from_secs(60));
        visits.push_back(now);

        let pause = VISIT_PAUSE_MAX * visits.len() as u32 / VISITS_PER_MINUTE;
        pause.clamp(VISIT_PAUSE_MAX, REQUESTED_VISIT_PAUSE_MAX)
    }

    /// Gives free places to visitors, and disconnects the idle visitors whose time is over.
    pub(super) fn promote_or_drop_visitors(&mut self) {
        let now = self.manager.now.tick();
        let visitors: Vec<PublicKey> = self.short_term_peers().map(|(key, _)| *key).collect();
        let mut residents = self.long_term_peers().count();
        for key in visitors {
            let Some(peer) = self.manager.peers.get(&key) else { continue };
            let ends_at = peer.ties.busy_at.unwrap_or(peer.since.tick()) + IDLE_VISIT_DURATION;

            if residents < self.dialler.places && self.has_capacity_for_address(peer.address) {
                self.manager.peers.entry(key).and_modify(|peer| peer.ties.visitor_pause = None);
                residents += 1;
            } else if self.dialler.check_due_or_schedule(ends_at, now) {
                self.disconnect_peer(key, NO_CAPACITY_REASON);
            }
        }

        // Each change is reported to all peers, so the two thresholds lie apart.
        let share = if self.dialler.is_crowded { 4 } else { 2 };
        self.dialler.is_crowded = residents * share > self.dialler.places;
    }

    fn long_term_peers(&self) -> impl Iterator<Item = (&PublicKey, &ConnectedPeer)> + Clone {
        self.manager.peers.iter().filter(|(_, peer)| is_long_term_peer(peer))
    }

    fn short_term_peers(&self) -> impl Iterator<Item = (&PublicKey, &ConnectedPeer)> + Clone {
        self.manager.peers.iter().filter(|(_, peer)| peer.ties.visitor_pause.is_some())
    }

    /// The rest of the network's limit for one address stays free for visits.
    fn has_capacity_for_address(&self, address: SocketAddr) -> bool {
        let Some(own) = rate_limit_subnet(address.ip()) else { return true };
        let neighbours = self
            .long_term_peers()
            .filter(|(_, peer)| rate_limit_subnet(peer.address.ip()) == Some(own));
        is_relayed(address) || neighbours.count() < INBOUND_PEERS_PER_ADDRESS
    }

    fn choose_long_term_peer_to_evict(
        &mut self,
        network: NetworkGroup,
        named_by: Option<NamedBy>,
    ) -> Option<PublicKey> {
        let now = self.manager.now.tick();
        let turn = self.manager.next_random();
        let sizes = count_occurrences(
            self.long_term_peers().map(|(_, peer)| NetworkGroup::from_address(&peer.address)),
        );
        let size = |network: NetworkGroup| sizes.get(&network).copied().unwrap_or(0);

        let mut strangers = Vec::new();
        for (key, peer) in self.long_term_peers().filter(|(_, peer)| peer.named_by.is_none()) {
            let peers = size(NetworkGroup::from_address(&peer.address));
            let is_useless =
                now.since(peer.gave_news_at.unwrap_or(peer.since.tick())) >= TURNOVER_EVERY;
            if named_by.is_some() || is_useless && peers > size(network) {
                strangers.push((
                    (!is_useless, Reverse(peers), peer.gave_news_at, peer.since.tick()),
                    *key,
                ));
            }
        }
        pick_lowest_ranked(strangers.into_iter(), turn)
            .or_else(|| self.choose_named_peer_to_evict(named_by?, turn))
    }

    /// A peer of the page with the most places, so that a page with many nodes cannot shut out another page.
    fn choose_named_peer_to_evict(&self, new: NamedBy, turn: u64) -> Option<PublicKey> {
        if self.long_term_peers().count() < PEERS_MAX {
            return None;
        }

        let sizes = count_occurrences(self.long_term_peers().map(|(_, peer)| peer.named_by));
        let size = |by: Option<NamedBy>| sizes.get(&by).copied().unwrap_or(0);
        let larger =
            self.long_term_peers().filter(|(_, peer)| size(peer.named_by) > size(Some(new)) + 1);
        pick_lowest_ranked(
            larger.map(|(key, peer)| ((Reverse(size(peer.named_by)), peer.gave_news_at), *key)),
            turn,
        )
    }

    /// The oldest idle visitor of the largest network, if it has had a moment or its network has more than its share.
    fn choose_visitor_to_evict(&self, network: NetworkGroup) -> Option<PublicKey> {
        let sizes = count_occurrences(
            self.short_term_peers().map(|(_, peer)| NetworkGroup::from_address(&peer.address)),
        );
        let size = |network: NetworkGroup| sizes.get(&network).copied().unwrap_or(0);
        let rank = |peer: &ConnectedPeer| {
            (
                Reverse(size(NetworkGroup::from_address(&peer.address))),
                peer.ties.busy_at,
                peer.since.tick(),
            )
        };
        let (key, oldest) = self.short_term_peers().min_by_key(|(_, peer)| rank(peer))?;

        let has_had_time = self.manager.now.tick().since(oldest.since.tick()) >= VISIT_DURATION_MIN;
        (has_had_time || size(NetworkGroup::from_address(&oldest.address)) > size(network) + 1)
            .then_some(*key)
    }
}

fn is_long_term_peer(peer: &ConnectedPeer) -> bool {
    !peer.outbound && peer.ties.visitor_pause.is_none()
}

/// How often each item occurs.
fn count_occurrences<T: Ord>(items: impl Iterator<Item = T>) -> BTreeMap<T, usize> {
    let mut counts = BTreeMap::new();
    items.for_each(|item| *counts.entry(item).or_default() += 1);
    counts
}
