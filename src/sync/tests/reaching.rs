//! Wanted pages, snapshots, peer exchange and clock comparison (N2, N5, P6, D5, D6).

use djdns_base::{id::Id, time::Moment};
use djdns_beacon::PeerSource;
use djdns_governance::Governance;
use djdns_page::name::Name;

use super::{
    people::*,
    stories::{seal_again, seal_often},
    town::*,
};
use crate::{
    Book, Event, FollowPolicy, Input, LookupTerms, Output, Pace, Replica, SyncEngine, limits::*,
    message::Request,
};

fn want(town: &mut Town, at: usize, page: Id, name: Name) {
    let beacons = vec![beacon(0)];
    town.input(at, Input::Want { page, terms: subpage_terms(name), beacons });
}

fn is_same(town: &Town, a: usize, b: usize, page: &Governance) -> bool {
    let id = page.page().id();
    let has = |n: usize| town.houses[n].shelf.has(&id);
    let root = |n: usize| {
        let held = town.houses[n].shelf.held(&id).unwrap();
        (held.governance.page().state_root(), held.governance.page().seal(), held.open.root())
    };
    has(a) && has(b) && root(a) == root(b)
}

/// N2 accepts: a page that is not held. It is fetched from a node that its link names, and followed from then on.
/// N5 accepts: the newest seal and its state, in parts that are verified one by one.
#[test]
fn wanted_pages_are_fetched_and_followed() {
    let page = page(600);
    let id = page.page().id();
    let mut town = Town::new(4, 21);
    town.houses[0].shelf.put(&page);
    seal_often(&mut town, &page, 70);
    for n in 1..3 {
        let (first, others) = town.houses.split_at_mut(n);
        others[0].shelf.copy(&first[0].shelf, &id);
    }
    (1..3).for_each(|n| town.join(3, n));
    town.run(1000);
    want(&mut town, 3, id, name());
    town.until(30_000, |town| is_same(town, 0, 3, &page));
    assert!(town.said(3, &Event::Ready { page: id }));
    assert!(town.is_linked(0, 3), "the link names that node");
    let counts = *town.houses[3].shelf.counts.borrow();
    assert_eq!((counts.snapshots, counts.seals), (1, 0));
    let now = town.houses[0].shelf.page(&id);
    town.houses[0].shelf.say(&proposal(&now, 1, 0, "next", 1));
    town.input(0, Input::Changed { page: id });
    town.until(5000, |town| is_same(town, 0, 3, &page));
    (0..4).for_each(|n| assert_eq!(town.named(n), []));
}

/// T5 accepts: a peer that was killed while a page is fetched. Genesis, certificates and window are requested from
/// another one once the answer is late.
#[test]
fn pages_are_fetched_despite_a_silent_peer() {
    let page = page(40);
    let id = page.page().id();
    let is_lost = |request: &Request, which: usize| match request {
        Request::Genesis(_) => which == 0,
        Request::Chain(_) => which == 1,
        Request::Window(_) => which == 2,
        _ => false,
    };
    for which in 0..3 {
        for seed in 0..4 {
            let mut town = Town::new(3, 60 + seed);
            town.is_open = false;
            town.houses[0].shelf.put(&page);
            seal_often(&mut town, &page, 5);
            let (first, others) = town.houses.split_at_mut(1);
            others[0].shelf.copy(&first[0].shelf, &id);
            town.houses[0].lie =
                Some(Box::new(move |request, answer| (!is_lost(request, which)).then_some(answer)));
            (0..2).for_each(|n| town.join(2, n));
            town.run(1000);
            want(&mut town, 2, id, name());
            let took = town.until(12_000, |town| is_same(town, 1, 2, &page));
            assert!(took < 5000, "{took} ms, seed {seed}, {which}");
            (0..3).for_each(|n| assert_eq!(town.named(n), []));
        }
    }
}

/// Four houses. Three of them hold a page with many parts, and the last one is connected to them.
fn three_have_it(page: &Governance, seed: u64) -> Town {
    let mut town = Town::new(4, seed);
    town.is_open = false;
    town.houses[0].shelf.put(page);
    seal_often(&mut town, page, 5);
    for n in 1..3 {
        let (first, others) = town.houses.split_at_mut(n);
        others[0].shelf.copy(&first[0].shelf, &page.page().id());
    }
    (0..3).for_each(|n| town.join(n, 3));
    town.run(1000);
    town
}

/// T5 accepts: parts of a state from two other peers, if the first does not send them. That takes the time until an
/// answer is late, and two round trips.
#[test]
#[ignore = "computes for long: tests/run heavy"]
fn states_are_fetched_despite_a_silent_peer() {
    let page = page(6000);
    let check = |seed: u64, is_killed: bool| {
        let mut town = three_have_it(&page, 600 + seed);
        let begun = std::cell::Cell::new(0);
        let lie: Lie = Box::new(move |request, answer| {
            // It is killed once it has sent a part.
            let is_part = matches!(request, Request::Subtrees(_));
            begun.set(begun.get() + usize::from(is_part));
            (begun.get() < 2 || !is_killed).then_some(answer)
        });
        town.houses[0].lie = Some(lie);
        want(&mut town, 3, page.page().id(), name());
        let took = town.until(60_000, |town| is_same(town, 1, 3, &page));
        town.run(30_000);
        (0..4).for_each(|n| assert_eq!(town.named(n), []));
        took
    };
    let most = LATE_FIRST.as_millis() as u64 + 2 * 160;
    for seed in 0..6 {
        let well = check(seed, false);
        let killed = check(seed, true);
        assert!(killed <= well + most, "{killed} ms, where it takes {well} ms, seed {seed}");
    }
}

/// T5 accepts: a slow peer whose parts were requested from another one as well. That is no fault and costs no credit.
#[test]
fn duplicate_parts_of_a_state_are_no_fault() {
    let page = page(6000);
    for seed in 0..6 {
        let mut town = three_have_it(&page, 620 + seed);
        town.houses[0].lag = 4000;
        want(&mut town, 3, page.page().id(), name());
        let took = town.until(60_000, |town| is_same(town, 1, 3, &page));
        town.run(30_000);
        assert!(took < 4000, "{took} ms, seed {seed}");
        for n in 0..4 {
            assert_eq!(town.named(n), [], "seed {seed}");
            assert_eq!(town.houses[n].closed, [], "seed {seed}");
        }
        for peer in town.houses[3].sync.peers() {
            assert_eq!(peer.faults, [], "seed {seed}");
            assert!(peer.credit >= CREDIT_FIRST, "{}, seed {seed}", peer.credit);
        }
    }
}

/// N7 accepts: attempts to connect to all wanted nodes at once after a restart.
#[test]
fn known_nodes_are_tried_at_once() {
    let town = Town::new(1, 28);
    let house = &town.houses[0];
    let now = Moment { unix: BEGIN, ticks: 0 };
    let check = |remembered: usize, called: usize| {
        let mut book = Book::new(house.key.public(), 1);
        for n in 1..=remembered {
            book.joined(node_key(n).public(), address(n), true, now);
        }
        let mut sync = SyncEngine::with_book(house.key.public(), 2, None, book);
        let outputs = sync.handle(now, Input::Wake, &house.shelf);
        let calls = outputs.iter().filter(|output| matches!(output, Output::Connect { .. }));
        assert_eq!(calls.count(), called, "of {remembered}");
    };
    check(0, 0);
    check(OUTBOUND_WANTED - 1, OUTBOUND_WANTED - 1);
    check(OUTBOUND_WANTED, OUTBOUND_WANTED);
    check(OUTBOUND_WANTED + 1, OUTBOUND_WANTED);
}

/// N5 accepts: a page that was never sealed, with the state of its genesis.
#[test]
fn unsealed_pages_are_fetched_by_their_genesis() {
    let page = page(50);
    let id = page.page().id();
    let mut town = Town::new(2, 22);
    town.houses[0].shelf.put(&page);
    town.houses[0].shelf.say(&proposal(&page, 0, 0, "brick", 1));
    want(&mut town, 1, id, name());
    town.until(20_000, |town| is_same(town, 0, 1, &page));
    assert_eq!(town.named(1), []);
}

/// N5 accepts: a page that is far behind. Only the difference is fetched.
#[test]
fn a_node_far_behind_fetches_the_difference() {
    let page = page(600);
    let mut town = Town::new(2, 23);
    town.houses.iter().for_each(|house| house.shelf.put(&page));
    let open = proposal(&page, 1, 0, "mine", 3);
    town.houses[1].shelf.say(&open);
    seal_often(&mut town, &page, 70);
    town.join(0, 1);
    town.until(60_000, |town| is_same(town, 0, 1, &page));
    let counts = *town.houses[1].shelf.counts.borrow();
    assert_eq!(counts.snapshots, 1);
    assert!(counts.leaves < 60, "{} leaves", counts.leaves);
    (0..2).for_each(|n| assert_eq!(town.named(n), []));
}

/// T5 accepts: a peer that installed a snapshot, and so has no records of the seals below it.
/// T4 accepts: a seal in the window of the snapshot, as one of the same history.
#[test]
fn missing_seals_below_a_snapshot_are_no_fault() {
    let page = page(30);
    let mut town = Town::new(4, 36);
    town.is_open = false;
    town.houses.iter().for_each(|house| house.shelf.put(&page));
    seal_often(&mut town, &page, 70);
    town.join(0, 1);
    town.until(60_000, |town| is_same(town, 0, 1, &page));
    town.part(0, 1);
    seal_again(&mut town, &page);
    town.join(0, 2);
    town.until(60_000, |town| is_same(town, 0, 2, &page));
    let paused = FollowPolicy { pace: Pace::Paused, bytes_max: None, bytes_per_second_max: None };
    town.input(1, Input::FollowPolicy { page: page.page().id(), wish: paused });
    town.join(1, 2);
    town.run(600_000);
    for (n, house) in town.houses.iter().enumerate() {
        assert_eq!(town.named(n), []);
        let faults = house.sync.peers().into_iter().flat_map(|peer| peer.faults);
        assert_eq!(faults.collect::<Vec<_>>(), []);
        let stuck = house.events.iter().filter(|event| matches!(event, Event::Stuck { .. }));
        assert_eq!(stuck.count(), 0, "{:?}", house.events);
    }
}

/// N5 accepts: the statements of a seal from a peer that has them. Another one, which installed a snapshot, is asked as
/// well, and that it lacks them is no fault.
#[test]
fn missing_statements_below_a_snapshot_are_no_fault() {
    let page = page(30);
    let mut is_asked = 0;
    for seed in 0..6 {
        let mut town = Town::new(3, 370 + seed);
        town.is_open = false;
        town.houses.iter().for_each(|house| house.shelf.put(&page));
        seal_often(&mut town, &page, 60);
        let (first, others) = town.houses.split_at_mut(2);
        others[0].shelf.copy(&first[0].shelf, &page.page().id());
        (0..10).for_each(|_| seal_again(&mut town, &page));
        town.join(0, 1);
        town.until(60_000, |town| is_same(town, 0, 1, &page));
        town.part(0, 1);
        // It has an open operation, so the seals arrive without their statements.
        let now = town.houses[2].shelf.page(&page.page().id());
        town.houses[2].shelf.say(&proposal(&now, 2, 9, "mine", 9));
        town.houses[2].asked = 0;
        (0..2).for_each(|n| town.join(n, 2));
        town.until(120_000, |town| is_same(town, 0, 2, &page));
        town.run(60_000);
        is_asked += town.houses[2].asked;
        for (n, house) in town.houses.iter().enumerate() {
            assert_eq!(town.named(n), []);
            let faults = house.sync.peers().into_iter().flat_map(|peer| peer.faults);
            assert_eq!(faults.collect::<Vec<_>>(), [], "house {n}, seed {seed}");
        }
    }
    assert!(is_asked > 6 * 3);
}

/// N5 accepts: a download that continues after a restart.
#[test]
fn downloads_continue_after_a_restart() {
    let page = page(3000);
    let id = page.page().id();
    let mut town = Town::new(2, 24);
    town.houses[0].shelf.put(&page);
    seal_often(&mut town, &page, 2);
    want(&mut town, 1, id, name());
    town.until(20_000, |town| town.houses[1].shelf.counts.borrow().leaves > 500);
    assert!(!town.houses[1].shelf.has(&id), "it is not there yet");
    town.part(0, 1);
    let key = town.houses[1].key.public();
    let before = town.houses[1].shelf.counts.borrow().leaves;
    town.houses[1].sync = SyncEngine::new(key, 77, None);
    want(&mut town, 1, id, name());
    town.until(30_000, |town| is_same(town, 0, 1, &page));
    let leaves = town.houses[1].shelf.counts.borrow().leaves;
    assert!(before > 500 && leaves < 3300, "{before} before, {leaves} in all");
}

/// P6 refuses: a page with another name than in the link, and a demonstration. The peer is not at fault.
/// N2 refuses: storing such a page.
#[test]
fn misnamed_pages_and_demonstrations_are_refused() {
    let check = |page: &Governance, name: Name, word: &str| {
        let id = page.page().id();
        let mut town = Town::new(2, 25);
        town.houses[0].shelf.put(page);
        town.houses[0].lie = page.page().is_demonstration().then(|| {
            let genesis = page.page().genesis().encode();
            let standing =
                crate::message::Standing { page: id, height: 0, seal: id, open: Id::ZERO };
            let lie: Lie = Box::new(move |request, answer| match request {
                Request::Standings(_) | Request::MaskedStandings(_) => {
                    Some(djdns_page::codec::encode(&vec![standing]))
                }
                Request::Genesis(_) => {
                    Some(crate::message::write_items([genesis.clone()], usize::MAX))
                }
                _ => Some(answer),
            });
            lie
        });
        want(&mut town, 1, id, name);
        town.run(20_000);
        assert!(!town.houses[1].shelf.has(&id));
        let gave_up = town.houses[1].events.iter().any(|event| {
            matches!(event, Event::GaveUp { page, why } if *page == id && why.contains(word))
        });
        assert!(gave_up, "{:?}", town.houses[1].events);
        assert_eq!(town.named(1), []);
    };
    check(&page(3), Name::parse("other").unwrap(), "the link to it says");
    check(&demonstration(), name(), "demonstration");
}

/// N2 refuses: a page that no peer has. The search for a DNS query ends after a while.
#[test]
fn the_search_for_a_missing_page_ends() {
    let mut town = Town::new(2, 26);
    town.join(0, 1);
    let page = Id::hash(&[b"nowhere"]);
    let name = name();
    town.input(0, Input::Want { page, terms: LookupTerms::for_query(name), beacons: vec![] });
    town.run(90_000);
    let why = "no peer has it".to_owned();
    assert!(town.said(0, &Event::GaveUp { page, why }));
}

/// N8 accepts: a page with a limited rate, in the time that this rate allows.
/// N8 refuses: more requests than the rate allows.
#[test]
fn the_rate_of_a_page_is_limited() {
    let page = page(6000);
    let id = page.page().id();
    let check = |rate: Option<u64>| {
        let mut town = Town::new(3, 38);
        town.is_open = false;
        town.houses[0].shelf.put(&page);
        seal_often(&mut town, &page, 3);
        let now = town.houses[0].shelf.page(&id);
        talk(&now, 60).iter().for_each(|said| town.houses[0].shelf.say(said));
        let (first, others) = town.houses.split_at_mut(1);
        others[0].shelf.copy(&first[0].shelf, &id);
        (0..2).for_each(|n| town.join(2, n));
        town.run(1000);
        let policy = FollowPolicy { pace: Pace::Live, bytes_max: None, bytes_per_second_max: rate };
        want(&mut town, 2, id, name());
        town.input(2, Input::FollowPolicy { page: id, wish: policy });
        let took = town.until(600_000, |town| is_same(town, 0, 2, &page));
        let came = std::mem::take(&mut town.houses[2].came_bytes);
        let most = came.iter().map(|(begin, _)| {
            let within = came.iter().filter(|(at, _)| (*begin..begin + 2000).contains(at));
            within.map(|(_, bytes)| *bytes).sum::<u64>()
        });
        let bytes: u64 = came.iter().map(|(_, bytes)| *bytes).sum();
        (0..3).for_each(|n| assert_eq!(town.named(n), []));
        (took, bytes, most.max().unwrap())
    };
    let (took, bytes, most) = check(None);
    assert!(took < 5000 && bytes > 100_000 && most > 100_000, "{took} ms, {bytes}, {most}");
    for rate in [4_000, 20_000, 64_000] {
        let (took, bytes, most) = check(Some(rate));
        // A tenth more, and the proofs of the known seal and the newest seal, which arrive together.
        assert!(most <= rate * 22 / 10 + 2 * 14_000, "{most} bytes within two seconds at {rate}");
        let least = bytes.saturating_sub(rate) * 1000 / rate;
        assert!((least..least * 3 / 2 + 5000).contains(&took), "{took} ms for {bytes} at {rate}");
    }
}

/// N8 refuses: a page above its size limit.
#[test]
fn pages_above_their_size_limit_are_not_fetched() {
    let page = page(3000);
    let id = page.page().id();
    let mut town = Town::new(2, 27);
    town.houses[0].shelf.put(&page);
    let policy =
        FollowPolicy { pace: Pace::Live, bytes_max: Some(20_000), bytes_per_second_max: None };
    want(&mut town, 1, id, name());
    town.input(1, Input::FollowPolicy { page: id, wish: policy });
    town.run(30_000);
    assert!(!town.houses[1].shelf.has(&id));
    let is_large =
        |event: &Event| matches!(event, Event::GaveUp { why, .. } if why.contains("larger"));
    assert!(town.houses[1].events.iter().any(is_large), "{:?}", town.houses[1].events);
}

/// N8 accepts: a page until it outgrows its size limit, and again once the limit is raised.
/// N8 refuses: updates in between. That is reported once.
#[test]
fn pages_that_outgrow_their_limit_are_not_updated() {
    let page = page(3);
    let id = page.page().id();
    let mut town = Town::new(2, 29);
    town.houses.iter().for_each(|house| house.shelf.put(&page));
    let bytes = page.page().state().iter().map(|(_, value)| value.len() as u64 + 32).sum::<u64>();
    let policy =
        |bytes_max| FollowPolicy { pace: Pace::Live, bytes_max, bytes_per_second_max: None };
    // The first seal adds the presences of all participants.
    town.input(1, Input::FollowPolicy { page: id, wish: policy(Some(bytes + 10)) });
    seal_often(&mut town, &page, 3);
    town.join(0, 1);
    town.run(600_000);
    let height = |town: &Town| town.houses[1].shelf.page(&id).page().height();
    assert_eq!(height(&town), 1);
    let is_large = |event: &&Event| matches!(event, Event::Stuck { why, .. } if why.to_text().contains("its size limit is"));
    assert_eq!(town.houses[1].events.iter().filter(is_large).count(), 1);
    town.input(1, Input::FollowPolicy { page: id, wish: policy(None) });
    town.until(60_000, |town| height(town) == 3);
    assert_eq!(town.named(1), []);
}

/// D5 accepts: peers of a page that another one names.
#[test]
fn peers_of_a_page_are_exchanged() {
    let page = page(3);
    let mut town = Town::new(5, 28);
    town.houses.iter().for_each(|house| house.shelf.put(&page));
    (1..4).for_each(|n| town.join(0, n));
    town.run(3000);
    town.join(4, 0);
    town.until(400_000, |town| (1..4).all(|n| town.is_linked(4, n)));
    (0..5).for_each(|n| assert_eq!(town.named(n), []));
}

/// D5 refuses: a forged beacon. The peer that passed it on is reported.
#[test]
fn forged_beacons_are_the_fault_of_their_sender() {
    let page = page(3);
    let mut town = Town::new(3, 29);
    town.houses.iter().for_each(|house| house.shelf.put(&page));
    town.houses[1].lie = Some(Box::new(|request, answer| match request {
        Request::Peers(_) => {
            let mut forged = beacon(2).bytes().to_vec();
            let last = forged.len() - 1;
            forged[last] ^= 1;
            Some(crate::message::write_items([forged], usize::MAX))
        }
        _ => Some(answer),
    }));
    town.join(0, 1);
    town.run(300_000);
    assert_eq!(town.named(0).len(), 1);
    assert!(town.named(0)[0].1.contains("beacon"), "{:?}", town.named(0));
    assert!(!town.is_linked(0, 1));
}

/// A clock that differs from those of most peers is reported once. A single peer that differs does not count.
#[test]
fn a_wrong_clock_is_reported_once() {
    let check = |off: &[u64], expect: usize| {
        let mut town = Town::new(1, 30);
        for (n, off) in off.iter().enumerate() {
            let peer = node_key(n + 1).public();
            let hello = crate::message::Hello {
                version: 1,
                program: "x".to_owned(),
                time: BEGIN + off,
                beacon: vec![],
                seen_as: crate::message::Address::of(address(0)),
            };
            let notice = crate::message::Notice::Hello(hello).encode();
            town.houses.truncate(1);
            let now = Moment { unix: BEGIN, ticks: 1000 };
            let house = &mut town.houses[0];
            let joined = Input::Joined { peer, address: address(n + 1), outbound: true };
            house.sync.handle(now, joined, &house.shelf);
            let outputs = house.sync.handle(now, Input::Notice { peer, notice }, &house.shelf);
            house.events.extend(outputs.into_iter().filter_map(|output| match output {
                Output::Event(event) => Some(event),
                _ => None,
            }));
            assert_eq!(house.sync.peers()[..].len(), n + 1);
        }
        let said = |event: &&Event| matches!(event, Event::ClockOff { .. });
        assert_eq!(town.houses[0].events.iter().filter(said).count(), expect, "{off:?}");
    };
    check(&[7200], 0);
    check(&[7200, 7300], 1);
    check(&[7200, 0, 5], 0);
    check(&[7200, 7200, 0], 1);
    check(&[7200, 7200, 7100, 7000], 1);
    check(&[3600, 3600], 0);
    // The report is withdrawn once most peers agree again.
    check(&[7200, 7200, 0, 0], 2);
}

/// Clocks are compared again after one of them was set.
#[test]
fn corrected_clocks_are_compared_again() {
    let mut town = Town::new(3, 30);
    let said = |town: &Town| clock_said(town, 0);
    for n in 1..3 {
        town.join(0, n);
    }
    town.run(5_000);
    assert!(said(&town).is_empty());
    town.houses[0].clock_off = -3 * 3600;
    town.run(400_000);
    assert_eq!(said(&town), [3 * 3600]);
    town.houses[0].clock_off = 0;
    town.run(400_000);
    assert_eq!(said(&town), [3 * 3600, 0]);
    // All other clocks are wrong, which looks the same from here.
    (town.houses[1].clock_off, town.houses[2].clock_off) = (7200, 7205);
    town.run(400_000);
    let last = said(&town).last().copied();
    assert!(last.is_some_and(|seconds| (7200..=7205).contains(&seconds)), "{last:?}");
    // Disconnected peers do not count.
    (1..3).for_each(|n| town.part(0, n));
    assert_eq!(said(&town).last(), Some(&0));
}

/// D1 refuses: beacons that make nodes connect to machines that are no nodes. Few of many such beacons are tried.
#[test]
#[ignore = "computes for long: tests/run heavy"]
fn few_of_many_unverified_beacons_are_tried() {
    let mut town = Town::new(1, 31);
    let victim: Vec<_> = (0..8).map(|port| ([10, 9, 9, 9], 1000 + port).into()).collect();
    let mut tried = 0;
    for n in 0..2000_u32 {
        let mut seed = [7; 32];
        seed[..4].copy_from_slice(&n.to_be_bytes());
        let key = djdns_base::key::SecretKey::from_seed(&seed);
        let beacon = djdns_beacon::Beacon::sign(&key, &victim, BEGIN + 86_400).unwrap();
        town.input(0, Input::Found { beacon, how: PeerSource::Lan });
        town.run(10);
        tried = town.tried;
    }
    town.run(600_000);
    // 20 seconds of beacons, 10 minutes of attempts.
    assert!(tried <= 16 + 4, "{tried} at once");
    assert!(town.tried <= 16 + 620 / 5 + 1, "{}", town.tried);
    assert!(town.tried > 50 && town.addresses_tried <= 4 * town.tried, "{}", town.addresses_tried);
}

/// The offsets from trusted clocks that a house has reported.
fn clock_said(town: &Town, at: usize) -> Vec<i64> {
    let offs = town.houses[at].events.iter().filter_map(|event| match event {
        Event::ClockOff { known, .. } => Some(*known),
        _ => None,
    });
    let mut said = vec![0];
    said.extend(offs);
    said.dedup();
    said.split_off(1)
}

/// The clocks of inbound peers with unknown keys do not count.
#[test]
fn clocks_of_unknown_inbound_peers_do_not_count() {
    let mut town = Town::new(14, 33);
    town.houses[1..].iter_mut().for_each(|house| house.clock_off = -7200);
    (1..13).for_each(|n| town.join(n, 0));
    town.run(400_000);
    assert!(clock_said(&town, 0).is_empty());
    // The operator still gets a report.
    assert!(town.said(0, &Event::ClockOff { seconds: -7200, known: 0 }));
    // One outbound peer is no majority, two are.
    town.join(0, 13);
    town.run(5_000);
    assert!(clock_said(&town, 0).is_empty());
    town.part(0, 12);
    town.join(0, 12);
    town.run(5_000);
    assert_eq!(clock_said(&town, 0), [-7200]);
    // Once they are gone, inbound peers still do not count.
    town.part(0, 13);
    assert_eq!(clock_said(&town, 0), [-7200, 0]);
}

/// S2 accepts: the clock of an inbound peer that a seat names.
#[test]
fn clocks_of_inbound_hosts_count() {
    for is_host in [true, false] {
        let mut town = Town::new(3, 34);
        let page = page(3);
        town.houses[1].shelf.put(&page);
        if is_host {
            hosting(&page).iter().for_each(|presence| town.houses[1].shelf.say(presence));
        }
        // House 0 is named by the seats, and connected to house 1, which connected to house 2.
        (town.houses[0].clock_off, town.houses[2].clock_off) = (7200, 7200);
        town.join(0, 1);
        town.join(1, 2);
        town.run(5_000);
        assert_eq!(clock_said(&town, 1), if is_host { vec![7200] } else { vec![] });
    }
}

/// A clock that jumps is detected before the peers repeat their greetings.
#[test]
fn clock_jumps_are_detected_at_once() {
    let mut town = Town::new(3, 35);
    (1..3).for_each(|n| town.join(0, n));
    town.run(5_000);
    town.houses[0].clock_off = 24 * 3600;
    town.run(11_000);
    assert_eq!(clock_said(&town, 0), [-24 * 3600]);
    town.houses[0].clock_off = 0;
    town.run(11_000);
    assert_eq!(clock_said(&town, 0), [-24 * 3600, 0]);
}
