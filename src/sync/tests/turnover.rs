//! Which peers get news first (N4), and which ones leave their places (N7).

use std::net::SocketAddr;

use djdns_base::{key::PublicKey, time::Moment};
use djdns_beacon::{PeerSource, limits::PEERS_MAX};

use super::{people::*, town::*};
use crate::{
    Input, Output, Replica,
    limits::*,
    message::{Follow, News, Notice, Standing},
};

/// A node whose peers are not simulated.
pub(crate) struct Lone {
    pub house: House,
    pub ticks: u64,
}

impl Lone {
    pub(crate) fn new() -> Lone {
        let house = Town::new(1, 47).houses.remove(0);
        house.shelf.put(&page(3));
        Lone { house, ticks: 0 }
    }

    pub(crate) fn input(&mut self, input: Input) -> Vec<Output> {
        let now = Moment { unix: BEGIN + self.ticks / 1000, ticks: self.ticks };
        self.house.sync.handle(now, input, &self.house.shelf)
    }

    pub(crate) fn join(&mut self, n: usize, address: SocketAddr, outbound: bool) -> Vec<Output> {
        self.input(Input::Joined { peer: node_key(n).public(), address, outbound })
    }

    /// Wakes the node at its own times until it wants something, for at most `span` ms.
    pub(crate) fn until<T>(
        &mut self,
        span: u64,
        wanted: impl Fn(&Output) -> Option<T>,
    ) -> Option<T> {
        let end = self.ticks + span;
        while let Some(at) = self.house.sync.wake_at().filter(|at| *at <= end) {
            self.ticks = self.ticks.max(at);
            if let Some(found) = self.input(Input::Wake).iter().find_map(&wanted) {
                return Some(found);
            }
        }
        None
    }
}

pub(crate) fn closed(output: &Output) -> Option<PublicKey> {
    match output {
        Output::Close { peer, .. } => Some(*peer),
        _ => None,
    }
}

/// N4 accepts: news for the peers that a node chose itself at once, and for the others unless they announce it.
#[test]
fn chosen_peers_get_news_first() {
    let mut lone = Lone::new();
    let page = page(3);
    let id = page.page().id();
    let count = NEWS_AT_ONCE + 4;
    let ours = Standing::of(&lone.house.shelf.held(&id).unwrap());
    let mut standing = None;
    for n in 1..=count {
        lone.join(n, address(n), n > 4);
        let follow = Follow { live: true, standings: vec![ours] };
        let notice = Notice::Follow(follow).encode();
        lone.input(Input::Notice { peer: node_key(n).public(), notice });
    }
    let news_in = |outputs: &[Output]| {
        let news = outputs.iter().filter_map(|output| match output {
            Output::SendNotice { peer, notice } => match Notice::decode(notice) {
                Ok(Notice::News(news)) => Some((*peer, news)),
                _ => None,
            },
            _ => None,
        });
        news.collect::<Vec<_>>()
    };
    lone.house.shelf.say(&proposal(&page, 0, 0, "brick", 1));
    let first = news_in(&lone.input(Input::Changed { page: id }));
    assert_eq!(first.len(), NEWS_AT_ONCE);
    for (peer, news) in &first {
        assert!((5..=count).any(|n| node_key(n).public() == *peer), "it is an inbound peer");
        assert_eq!(news.ids.len(), 1);
        standing = Some(news.standing);
    }
    // One of the others announces the same.
    let news = News { standing: standing.unwrap(), ids: Vec::new() };
    lone.input(Input::Notice { peer: node_key(1).public(), notice: Notice::News(news).encode() });
    let mut later = Vec::new();
    for _ in 0..40 {
        lone.ticks += NEWS_PAUSE.as_millis() as u64 / 20;
        later.extend(news_in(&lone.input(Input::Wake)));
    }
    let mut peers: Vec<PublicKey> = later.iter().map(|(peer, _)| *peer).collect();
    let mut expected = [2, 3, 4].map(|n| node_key(n).public());
    peers.sort_unstable();
    expected.sort_unstable();
    assert_eq!(peers, expected);
    assert!(later.iter().all(|(_, news)| news.ids.len() == 1));
}

/// N4 accepts: a page that changes a thousand times a second, within the bytes of notices that a peer accepts.
#[test]
#[ignore = "computes for long: tests/run heavy"]
fn news_of_a_busy_page_stays_within_the_budget() {
    let mut lone = Lone::new();
    let page = page(3);
    let id = page.page().id();
    let standing = |lone: &Lone| Standing::of(&lone.house.shelf.held(&id).unwrap());
    lone.join(1, address(1), true);
    let follow = Follow { live: true, standings: vec![standing(&lone)] };
    lone.input(Input::Notice {
        peer: node_key(1).public(),
        notice: Notice::Follow(follow).encode(),
    });
    let changes = 5000;
    let mut outputs = Vec::new();
    for sequence in 1..=changes {
        lone.ticks += 1;
        lone.house.shelf.say(&host(&page, 0, sequence));
        outputs.extend(lone.input(Input::Changed { page: id }));
    }
    // The pause has a jitter of a quarter.
    lone.ticks += NEWS_PAUSE.as_millis() as u64 * 5 / 4;
    outputs.extend(lone.input(Input::Wake));
    let mut bytes = 0;
    let mut newest = None;
    for output in outputs {
        let Output::SendNotice { notice, .. } = output else { continue };
        bytes += notice.len() as u64;
        if let Ok(Notice::News(news)) = Notice::decode(&notice) {
            newest = Some(news.standing);
        }
    }
    assert!(bytes < NOTICE_BUDGET_BYTES, "{bytes} bytes");
    assert_eq!(newest, Some(standing(&lone)));
}

/// N7 accepts: a node of another network, while one machine has taken all inbound places.
/// N7 refuses: a place for another key of that machine, and for every node while the peers are new.
#[test]
fn one_network_cannot_keep_all_inbound_places() {
    let mut lone = Lone::new();
    let other = SocketAddr::from(([192, 0, 2, 1], 1));
    for n in 1..=PEERS_MAX {
        assert_eq!(lone.join(n, address(n), false).iter().find_map(closed), None);
    }
    let newest = node_key(PEERS_MAX + 1).public();
    lone.join(PEERS_MAX + 1, other, false);
    assert_eq!(lone.until(60_000, closed), Some(newest));
    lone.ticks += TURNOVER_EVERY.as_millis() as u64;
    let same_network = address(PEERS_MAX + 1);
    lone.join(PEERS_MAX + 1, same_network, false);
    assert_eq!(lone.until(60_000, closed), Some(newest));
    let useful = node_key(1).public();
    lone.house.sync.manager.record_news_from(&useful);
    let replaced = lone.join(PEERS_MAX + 1, other, false).iter().find_map(closed);
    assert!(replaced.is_some_and(|old| old != newest && old != useful));
    assert_eq!(lone.house.sync.peers().len(), PEERS_MAX);
}

/// N7 accepts: a new node in place of one that gave no news.
/// N7 refuses: to replace a peer that gave some.
#[test]
fn a_silent_outbound_peer_is_replaced() {
    let mut lone = Lone::new();
    for n in 1..=OUTBOUND_WANTED {
        lone.input(Input::Found { beacon: beacon(n), how: PeerSource::Dht });
        lone.join(n, address(n), true);
    }
    let silent = node_key(3).public();
    let useful = (1..=OUTBOUND_WANTED).map(|n| node_key(n).public()).filter(|key| *key != silent);
    useful.for_each(|key| lone.house.sync.manager.record_news_from(&key));
    let new = OUTBOUND_WANTED + 1;
    lone.input(Input::Found { beacon: beacon(new), how: PeerSource::Dht });
    let connects = |output: &Output| match output {
        Output::Connect { key, .. } => *key,
        _ => None,
    };
    let hour = 3_600_000;
    assert_eq!(lone.until(hour, connects), Some(node_key(new).public()));
    assert!(lone.ticks >= TURNOVER_EVERY.as_millis() as u64 / 2);
    assert_eq!(lone.join(new, address(new), true).iter().find_map(closed), Some(silent));
    assert_eq!(lone.house.sync.peers().len(), OUTBOUND_WANTED);
}

/// N7 refuses: to connect to all nodes that were announced in the DHT.
#[test]
fn the_dht_cannot_fill_the_outbound_places() {
    let mut lone = Lone::new();
    let mut last = 0;
    for n in 1..=2 * (OUTBOUND_WANTED + DHT_TRIED_MAX) {
        let outputs = lone.input(Input::Found { beacon: beacon(n), how: PeerSource::Dht });
        if outputs.iter().any(|output| matches!(output, Output::Connect { .. })) {
            lone.join(n, address(n), true);
            last = n;
        }
    }
    // The page has no source, so the DHT gets some places beside the typical ones.
    assert_eq!(last, OUTBOUND_WANTED + DHT_TRIED_MAX);
    let minutes = OUTBOUND_WANTED + 2 * DHT_TRIED_MAX;
    for _ in 0..minutes {
        if let Some(gone) = lone.until(2 * CONNECT_REST.as_millis() as u64, closed) {
            lone.input(Input::Left { peer: gone });
        }
    }
    assert_eq!(lone.house.sync.peers().len(), OUTBOUND_WANTED);
}

/// N7 accepts: a node that a page names, among silent strangers, although it was full before.
#[test]
fn a_full_node_that_a_page_names_is_tried_again() {
    let mut lone = Lone::new();
    for n in 1..=OUTBOUND_WANTED {
        lone.input(Input::Found { beacon: beacon(n), how: PeerSource::Dht });
        lone.join(n, address(n), true);
    }
    let named = OUTBOUND_WANTED + 1;
    let hour = 3_600_000;
    let key = node_key(named).public();
    let connects = |output: &Output| match output {
        Output::Connect { key, .. } => *key,
        _ => None,
    };
    for how in [PeerSource::Dht, PeerSource::Page] {
        lone.input(Input::Found { beacon: beacon(named), how });
    }
    for _ in 0..6 {
        assert_eq!(lone.until(6 * hour, connects), Some(key));
        let old = lone.join(named, address(named), true).iter().find_map(closed);
        // It is full, and the replaced peer comes back.
        lone.input(Input::Left { peer: key });
        let back = (1..=OUTBOUND_WANTED).find(|n| Some(node_key(*n).public()) == old);
        lone.join(back.expect("one gave way"), address(back.unwrap()), true);
    }
}
