//! Limits on peers that send too much (N6).

use djdns_base::{id::Id, time::Moment};
use djdns_beacon::limits::PEERS_MAX;
use djdns_governance::limits::*;

use super::{people::*, stories::seal_often, town::*};
use crate::{
    Event, Input, Replica,
    limits::*,
    message::{Follow, News, Notice, Standing},
};

fn ids(from: u32, count: u32) -> Vec<Id> {
    let mut ids: Vec<Id> = (from..from + count).map(|n| Id::hash(&[&n.to_be_bytes()])).collect();
    ids.sort_unstable();
    ids
}

/// N6 refuses: 100 000 ids of statements that do not exist. Other peers are not affected.
#[test]
fn invented_ids_do_not_affect_others() {
    let page = page(30);
    let id = page.page().id();
    let mut town = Town::new(3, 41);
    town.houses.iter().for_each(|house| house.shelf.put(&page));
    town.join(0, 1);
    town.join(0, 2);
    town.run(5000);
    let standing = Standing::of(&town.houses[1].shelf.held(&id).unwrap());
    let peer = node_key(1).public();
    for n in 0..100_000 / NEWS_IDS_MAX as u32 {
        let ids = ids(n * NEWS_IDS_MAX as u32, NEWS_IDS_MAX as u32);
        let standing = Standing { open: Id::hash(&[&n.to_be_bytes()]), ..standing };
        let notice = Notice::News(News { standing, ids }).encode();
        town.input(0, Input::Notice { peer, notice });
        let lacking = town.houses[0].sync.progress(&id).unwrap().lacking;
        assert!(lacking <= DUE_PER_PEER_MAX, "{lacking}");
        town.run(5);
    }
    let op = proposal(&page, 0, 0, "brick", 1);
    town.houses[2].shelf.say(&op);
    town.input(2, Input::Changed { page: id });
    town.until(5000, |town| town.houses[0].shelf.stored(&id, &op.id()).is_some());
    town.run(120_000);
    assert!(!town.is_linked(0, 1), "it has no credit left");
    assert!(town.is_linked(0, 2));
    assert_eq!(town.named(0), [], "invented ids are no proven lie");
}

/// N6 refuses: memory for standings on unknown pages, and time for endless lists of them.
#[test]
fn standings_on_unknown_pages_are_ignored() {
    let page = page(3);
    let mut town = Town::new(2, 42);
    town.houses.iter().for_each(|house| house.shelf.put(&page));
    town.join(0, 1);
    town.run(3000);
    let peer = node_key(1).public();
    for n in 0..200u32 {
        let pages = ids(n * 128, 128);
        let standings = pages
            .into_iter()
            .map(|page| Standing { page, height: 1, seal: page, open: page })
            .collect();
        let notice = Notice::Follow(Follow { live: true, standings }).encode();
        town.input(0, Input::Notice { peer, notice });
    }
    let reports = town.houses[0].sync.peers();
    assert!(reports.iter().all(|row| row.pages == [page.page().id()]));
    assert!(!town.is_linked(0, 1), "it sent more than is accepted");
}

/// N6 refuses: a malformed notice.
#[test]
fn malformed_notices_are_reported() {
    let mut town = Town::new(2, 43);
    town.join(0, 1);
    town.run(100);
    town.input(0, Input::Notice { peer: node_key(1).public(), notice: vec![0xc1; 9] });
    assert!(town.named(0)[0].1.contains("invalid notice"));
}

/// N6 accepts: inbound peers up to the limit.
/// N6 refuses: one more.
#[test]
fn inbound_peers_are_limited() {
    let mut town = Town::new(1, 44);
    let house = &mut town.houses[0];
    for n in 0..=PEERS_MAX + VISITORS_MAX {
        let peer = djdns_base::key::SecretKey::from_seed(Id::hash(&[&n.to_be_bytes()]).as_bytes())
            .public();
        let now = Moment { unix: BEGIN, ticks: n as u64 };
        let joined = Input::Joined { peer, address: address(n), outbound: false };
        let outputs = house.sync.handle(now, joined, &house.shelf);
        let is_closed = outputs.iter().any(|output| matches!(output, crate::Output::Close { .. }));
        assert_eq!(is_closed, n == PEERS_MAX + VISITORS_MAX, "{n}");
    }
    assert_eq!(house.sync.peers().len(), PEERS_MAX + VISITORS_MAX);
    // Outbound peers have their own limit (N7).
    let now = Moment { unix: BEGIN, ticks: 1000 };
    let joined = Input::Joined { peer: node_key(1).public(), address: address(1), outbound: true };
    house.sync.handle(now, joined, &house.shelf);
    assert_eq!(house.sync.peers().len(), PEERS_MAX + VISITORS_MAX + 1);
}

/// N6 accepts: a peer that reconnects, also after breaking a single rule.
/// N6 refuses: a key that breaks rules again and again, also if it reconnects each time.
#[test]
fn reconnecting_does_not_restore_credit() {
    let mut town = Town::new(2, 46);
    let house = &mut town.houses[0];
    let peer = node_key(1).public();
    let mut ticks = 0;
    let mut feed = |input| {
        ticks += 10;
        let now = Moment { unix: BEGIN, ticks };
        house.sync.handle(now, input, &house.shelf)
    };
    let mut visit = |is_honest: bool| {
        let joined = Input::Joined { peer, address: address(1), outbound: false };
        let outputs = feed(joined);
        let is_let_in = !outputs.iter().any(|output| matches!(output, crate::Output::Close { .. }));
        let mut outputs = Vec::new();
        if !is_honest {
            outputs = feed(Input::Misbehaved { peer, what: "too many requests".to_owned() });
        }
        feed(Input::Left { peer });
        let is_expected =
            |output: &crate::Output| matches!(output, crate::Output::Event(Event::LetGo { .. }));
        (is_let_in, outputs.iter().any(is_expected))
    };
    for _ in 0..10 {
        assert_eq!(visit(true), (true, false));
    }
    assert_eq!(visit(false), (true, false));
    assert_eq!(visit(true), (true, false));
    assert_eq!(visit(false), (true, true));
    assert_eq!(visit(true), (false, false));
}

/// The same seed, inputs and replica give the same outputs.
#[test]
fn the_engine_is_deterministic() {
    let run = || {
        let page = page(30);
        let mut town = Town::new(4, 45);
        town.houses.iter().for_each(|house| house.shelf.put(&page));
        seal_often(&mut town, &page, 3);
        town.lost = 20;
        town.mesh();
        town.run(60_000);
        let traffic: Vec<(usize, usize)> =
            town.houses.iter().map(|house| (house.sent_notice_bytes, house.asked)).collect();
        let events: Vec<Vec<Event>> =
            town.houses.iter().map(|house| house.events.clone()).collect();
        (traffic, events)
    };
    assert_eq!(run(), run());
}
