//! Tests of the address book, with honest and invented nodes.

use std::assert_matches;
use std::sync::OnceLock;

use djdns_base::{key::SecretKey, limits::NOTE_BYTES_MAX};
use djdns_beacon::limits::*;
use proptest::prelude::*;

use super::{file::BookRefusal, *};

const NOW: Moment = Moment { unix: 1_000_000, ticks: 1000 };

fn later(ticks: u64) -> Moment {
    Moment { unix: NOW.unix + ticks / 1000, ticks: NOW.ticks + ticks }
}

fn secret(n: u32) -> SecretKey {
    let mut seed = [7; 32];
    seed[..4].copy_from_slice(&n.to_be_bytes());
    SecretKey::from_seed(&seed)
}

fn key(n: u32) -> PublicKey {
    secret(n).public()
}

fn at(text: &str) -> SocketAddr {
    text.parse().unwrap()
}

fn beacon_until(n: u32, address: &str, expires: u64) -> Beacon {
    Beacon::sign(&secret(n), &[at(address)], expires).unwrap()
}

fn beacon(n: u32, address: &str) -> Beacon {
    beacon_until(n, address, NOW.unix + 1000)
}

fn by(how: PeerSource) -> Source {
    Source { how, teller: None }
}

fn introduced_by(introducer: u32) -> Source {
    Source { how: PeerSource::Exchange, teller: Some(key(introducer)) }
}

fn book() -> Book {
    Book::new(key(0), 42)
}

fn link(n: u32, address: &str) -> Link {
    Link { key: Some(key(n)), address: at(address), outbound: true }
}

/// Beacons of invented nodes in many networks. They are signed once, because that takes long.
fn bogus() -> &'static [Beacon] {
    static BOGUS: OnceLock<Vec<Beacon>> = OnceLock::new();
    BOGUS.get_or_init(|| {
        let address = |n: u32| format!("{}.{}.0.1:31415", 11 + n / 200, n % 200);
        (0..200).map(|n| beacon(1_000_000 + n, &address(n))).collect()
    })
}

fn met(book: &mut Book, n: u32, address: &str, how: PeerSource) {
    book.hear(&beacon(n, address), by(how), NOW);
    book.joined(key(n), at(address), true, NOW);
}

fn keys(candidates: &[Candidate]) -> Vec<Option<PublicKey>> {
    candidates.iter().map(|candidate| candidate.key).collect()
}

#[test]
fn beacons_update_known_nodes() {
    let mut book = book();
    let mut check =
        |beacon: &Beacon, how, expect| assert_eq!(book.hear(beacon, by(how), NOW), expect);
    check(&beacon(1, "192.0.2.1:1"), PeerSource::Lan, BeaconOutcome::New);
    check(&beacon(1, "192.0.2.1:1"), PeerSource::Broadcast, BeaconOutcome::Known);
    check(&beacon_until(1, "192.0.2.1:1", NOW.unix + 2000), PeerSource::Lan, BeaconOutcome::Known);
    check(&beacon_until(1, "192.0.2.9:1", NOW.unix + 3000), PeerSource::Page, BeaconOutcome::Newer);
    check(&beacon(1, "192.0.2.1:1"), PeerSource::Lan, BeaconOutcome::Known);
    check(&beacon(0, "192.0.2.1:1"), PeerSource::Lan, BeaconOutcome::Ignored);
    // Dated by a wrong clock: it hides none that is right.
    let far = NOW.unix + 2 * BEACON_LIFE_MAX.as_secs();
    check(&beacon_until(2, "192.0.2.2:1", far), PeerSource::Lan, BeaconOutcome::New);
    check(&beacon(2, "192.0.2.3:1"), PeerSource::Lan, BeaconOutcome::Newer);
    check(&beacon_until(2, "192.0.2.2:1", far), PeerSource::Lan, BeaconOutcome::Known);
    let known = book.get(&key(1)).unwrap();
    assert_eq!(known.addresses(), [at("192.0.2.9:1")]);
    assert_eq!(
        known.hows,
        BTreeSet::from([PeerSource::Lan, PeerSource::Broadcast, PeerSource::Page])
    );
    assert_eq!(known.source.how, PeerSource::Lan);
}

#[test]
fn the_last_working_address_comes_first() {
    let mut book = book();
    book.hear(&beacon(1, "192.0.2.1:1"), by(PeerSource::Lan), NOW);
    book.hint(&key(1), at("192.0.2.2:1"));
    let addresses = |book: &Book| book.get(&key(1)).unwrap().addresses();
    assert_eq!(addresses(&book), [at("192.0.2.1:1"), at("192.0.2.2:1")]);
    book.joined(key(1), at("192.0.2.3:1"), true, NOW);
    assert_eq!(addresses(&book), ["192.0.2.3:1", "192.0.2.1:1", "192.0.2.2:1"].map(at));
    for port in 1..100 {
        book.hint(&key(1), at(&format!("192.0.2.4:{port}")));
    }
    assert_eq!(book.get(&key(1)).unwrap().hints.len(), BOOK_HINTS_MAX);
}

#[test]
fn inbound_connections_prove_no_address() {
    let mut book = book();
    for n in 1..1000 {
        book.joined(key(n), at("192.0.2.1:1"), false, NOW);
    }
    assert!(book.is_empty());
    met(&mut book, 1, "192.0.2.1:1", PeerSource::Lan);
    book.joined(key(1), at("192.0.2.1:50000"), false, later(5000));
    let known = book.get(&key(1)).unwrap();
    assert_eq!(known.addresses(), [at("192.0.2.1:1")]);
    assert_eq!(known.met, NOW.unix + 5);
}

/// N7 accepts: outbound peers from all discovery methods, and from many networks.
#[test]
fn connections_are_spread_over_methods_and_networks() {
    let mut book = book();
    for bogus in bogus() {
        book.hear(bogus, by(PeerSource::Dht), NOW);
    }
    let honest = [
        (1, "10.0.0.1:1", PeerSource::Lan),
        (2, "20.0.0.1:1", PeerSource::Page),
        (3, "30.0.0.1:1", PeerSource::Told),
    ];
    for (n, address, how) in honest {
        book.hear(&beacon(n, address), by(how), NOW);
    }
    let chosen = keys(&book.candidates(&[], 4, NOW, |_, _| true));
    assert!((1..=3).all(|n| chosen.contains(&Some(key(n)))), "{chosen:?}");
    // Those that there are already count.
    let links = [link(1, "10.0.0.1:1"), link(2, "20.0.0.1:1")];
    let chosen = keys(&book.candidates(&links, 2, NOW, |_, _| true));
    assert!(chosen.contains(&Some(key(3))), "{chosen:?}");
    // Of one way, those in networks of their own come first.
    let mut book = Book::new(key(0), 7);
    for n in 1..=50 {
        book.hear(&beacon(n, &format!("10.0.0.{n}:1")), by(PeerSource::Lan), NOW);
    }
    book.hear(&beacon(51, "10.1.0.1:1"), by(PeerSource::Lan), NOW);
    book.hear(&beacon(52, "[2001:db8::1]:1"), by(PeerSource::Lan), NOW);
    let chosen = keys(&book.candidates(&[], 3, NOW, |_, _| true));
    assert!(chosen.contains(&Some(key(51))) && chosen.contains(&Some(key(52))), "{chosen:?}");
}

/// N7 refuses: more nodes of one source than its share, and connections to peers that sent false data.
#[test]
fn sources_are_limited_and_liars_avoided() {
    let mut book = book();
    for bogus in bogus() {
        book.hear(bogus, introduced_by(666), NOW);
    }
    assert_eq!(book.len(), BOOK_HEARD_PER_TELLER_MAX);
    assert_eq!(book.hear(&beacon(1, "10.0.0.1:1"), introduced_by(5), NOW), BeaconOutcome::New);
    let chosen = keys(&book.candidates(&[], 2, NOW, |_, _| true));
    assert!(chosen.contains(&Some(key(1))), "{chosen:?}");
    book.lied(key(1), "a seal that is forged", NOW);
    assert_eq!(book.lie(&key(1)).map(|lie| lie.what.as_str()), Some("a seal that is forged"));
    assert_eq!(
        book.hear(&beacon(1, "10.0.0.2:1"), by(PeerSource::Told), NOW),
        BeaconOutcome::Ignored
    );
    book.joined(key(1), at("10.0.0.1:1"), true, NOW);
    let all = keys(&book.candidates(&[], 1000, NOW, |_, _| true));
    assert!(!all.is_empty() && !all.contains(&Some(key(1))));
}

#[test]
fn remembered_liars_are_limited() {
    let mut book = book();
    let most = BOOK_LIARS_MAX as u32;
    for n in 1..=most + 1 {
        book.lied(key(n), &"x".repeat(1000), later(u64::from(n) * 1000));
        assert_eq!(book.liars().count(), BOOK_LIARS_MAX.min(n as usize));
    }
    assert_eq!(book.lie(&key(1)), None);
    let lie = book.lie(&key(most + 1)).unwrap();
    assert_eq!(lie.what.len(), BOOK_LIE_CHARACTERS_MAX);
}

#[test]
fn pauses_grow_after_failed_attempts() {
    let mut book = book();
    met(&mut book, 1, "10.0.0.1:1", PeerSource::Lan);
    let mut now = NOW;
    let mut pauses = Vec::new();
    for _ in 0..12 {
        assert_eq!(keys(&book.candidates(&[], 1, now, |_, _| true)), [Some(key(1))]);
        book.failed(Some(&key(1)), &[], now);
        assert_eq!(book.candidates(&[], 1, now, |_, _| true), []);
        let next = book.next_try(&[], now).unwrap();
        pauses.push(next - now.ticks);
        assert_eq!(book.candidates(&[], 1, Moment { ticks: next - 1, ..now }, |_, _| true), []);
        now = later(next - NOW.ticks);
    }
    let first = BOOK_RETRY_FIRST.as_millis() as u64;
    let most = BOOK_RETRY_MAX.as_millis() as u64;
    assert!((first * 3 / 4..=first * 5 / 4).contains(&pauses[0]), "{pauses:?}");
    assert!(pauses[..4].is_sorted(), "{pauses:?}");
    assert!((most / 2..=most * 5 / 4).contains(&pauses[11]), "{pauses:?}");
    book.joined(key(1), at("10.0.0.1:1"), true, now);
    book.parted(&key(1), BOOK_LASTED.as_millis() as u64, now);
    assert_eq!(book.get(&key(1)).unwrap().failures(), 0);
    // Two nodes that failed at one moment are not tried at one moment.
    let tries = [1, 2].map(|seed| {
        let mut tries = DialAttempts::default();
        tries.record_failure(seed, b"node", NOW);
        tries.next
    });
    assert_ne!(tries[0], tries[1]);
}

/// N7 accepts: frequent retries of a node that seals wait for, less frequent as its outage lasts.
#[test]
fn pauses_for_a_needed_node_grow_slowly() {
    let mut book = book();
    met(&mut book, 1, "10.0.0.1:1", PeerSource::Lan);
    book.hear(&beacon(2, "10.0.0.2:1"), by(PeerSource::Page), NOW);
    assert_eq!([1, 2].map(|n| book.can_mark_needed(&key(n))), [true, false]);
    book.mark_needed(&key(1));
    let mut now = NOW;
    let mut attempts = 0;
    while now.ticks - NOW.ticks < 86_400_000 {
        book.failed(Some(&key(1)), &[], now);
        let next = book.next_try(&[], now).unwrap();
        assert!(now.ticks - NOW.ticks > 300_000 || next - now.ticks <= 2_500, "{now:?}");
        now = later(next + NETWORK_HANDSHAKE_TIME.as_millis() as u64 - NOW.ticks);
        attempts += 1;
    }
    assert!(attempts < 1000, "{attempts} in a day");
    book.on_inbound_closed(&key(1));
    assert_eq!(book.get(&key(1)).unwrap().failures(), 0);
}

/// N9 accepts: two nodes that began to fail at different times, and call each other at the same moments.
#[test]
fn long_pauses_end_at_shared_moments() {
    let calls = |me: u32, peer: u32, begin: u64| {
        let mut book = Book::new(key(me), me.into());
        met(&mut book, peer, "192.0.2.1:1", PeerSource::Page);
        let mut now = later(begin);
        let mut times = BTreeSet::new();
        while now.unix < NOW.unix + 6 * 3600 {
            book.failed(Some(&key(peer)), &[], now);
            let next = book.next_try(&[], now).unwrap() - NOW.ticks;
            times.insert(next / 1000);
            now = later(next + NETWORK_HANDSHAKE_TIME.as_millis() as u64);
        }
        times
    };
    let shared = calls(1, 2, 0).intersection(&calls(2, 1, 777_000)).count();
    assert!(shared >= 18, "{shared} in six hours");
}

#[test]
fn pauses_grow_after_short_connections() {
    let mut book = book();
    let address = at("10.0.0.1:1");
    let mut now = NOW;
    let mut pauses = Vec::new();
    book.hear_place(address, PeerSource::Told);
    for _ in 0..4 {
        book.joined(key(1), address, true, now);
        book.parted(&key(1), 5, now);
        assert!(book.candidates(&[], 9, now, |_, _| true).is_empty());
        let next = book.next_try(&[], now).unwrap();
        pauses.push(next - now.ticks);
        now = later(next - NOW.ticks + BOOK_RETRY_MAX.as_millis() as u64);
    }
    assert!(pauses.windows(2).all(|two| two[0] < two[1]), "{pauses:?}");
    book.joined(key(1), address, true, now);
    book.parted(&key(1), BOOK_LASTED.as_millis() as u64, now);
    assert!(keys(&book.candidates(&[], 9, now, |_, _| true)).contains(&Some(key(1))));
    book.lied(key(1), "x", now);
    assert!(
        book.candidates(&[], 9, now, |_, _| true).is_empty(),
        "its address is not tried either"
    );
}

#[test]
fn unreachable_nodes_are_forgotten_unless_configured() {
    let mut book = book();
    book.hear(&beacon(1, "10.0.0.1:1"), by(PeerSource::Lan), NOW);
    book.hear(&beacon(2, "10.0.0.2:1"), by(PeerSource::Told), NOW);
    for n in 1..=BOOK_FAILURES_MAX {
        assert!(book.get(&key(1)).is_some(), "{n}");
        [1, 2].iter().for_each(|n| book.failed(Some(&key(*n)), &[], NOW));
    }
    assert!(book.get(&key(1)).is_none());
    assert!(book.get(&key(2)).is_some());
}

/// Peers go on naming nodes that this one cannot reach, such as those behind a router.
#[test]
fn named_again_a_node_keeps_its_failures() {
    let mut book = book();
    let source = Source { how: PeerSource::Exchange, teller: Some(key(9)) };
    let mut now = NOW;
    let mut tried = 0;
    let day = NOW.ticks + 24 * 3_600_000;
    while now.ticks < day {
        book.hear(&beacon(1, "10.0.0.1:1"), source, now);
        if !book.is_paused(Some(&key(1)), &at("10.0.0.1:1"), now) {
            book.failed(Some(&key(1)), &[], now);
            tried += 1;
        }
        now.ticks += 10_000;
    }
    let most = 20 + 24 * 3_600_000 / (BOOK_RETRY_MAX.as_millis() as u64 / 2);
    assert!((20..most).contains(&tried), "{tried}");
    book.hear(&beacon_until(1, "10.0.0.7:1", NOW.unix + 2000), source, now);
    assert!(!book.is_paused(Some(&key(1)), &at("10.0.0.7:1"), now), "it is somewhere else now");
}

#[test]
fn configured_addresses_are_tried_until_one_answers() {
    let mut book = book();
    let address = at("10.0.0.1:1");
    book.hear_place(address, PeerSource::Told);
    assert_eq!(
        book.candidates(&[], 9, NOW, |_, _| true),
        [Candidate { key: None, addresses: vec![address] }]
    );
    book.failed(None, &[address], NOW);
    assert_eq!(book.candidates(&[], 9, NOW, |_, _| true), []);
    let now = Moment { ticks: book.next_try(&[], NOW).unwrap(), ..NOW };
    assert_eq!(book.candidates(&[], 9, now, |_, _| true).len(), 1);
    book.joined(key(1), address, true, now);
    assert_eq!(book.candidates(&[link(1, "10.0.0.1:1")], 9, now, |_, _| true), []);
    for port in 1..=BOOK_PLACES_MAX as u16 * 2 {
        book.hear_place(SocketAddr::new(address.ip(), port), PeerSource::Told);
    }
    assert_eq!(book.places.len(), BOOK_PLACES_MAX);
}

#[test]
fn files_round_trip_and_malformed_ones_are_refused() {
    let mut book = book();
    met(&mut book, 1, "10.0.0.1:1", PeerSource::Lan);
    book.hear(&beacon(2, "[2001:db8::1]:1"), introduced_by(1), NOW);
    book.hear_place(at("10.0.0.9:9"), PeerSource::Told);
    book.lied(key(3), "it forged a seal", NOW);
    let bytes = book.write();
    let read = Book::read(&bytes, key(0), 42).unwrap();
    assert_eq!(read.write(), bytes);
    assert_eq!(read.nodes().collect::<Vec<_>>(), book.nodes().collect::<Vec<_>>());
    assert!(read.lie(&key(3)).is_some());
    // Read by another node, which it may be about.
    assert!(Book::read(&bytes, key(1), 42).unwrap().get(&key(1)).is_none());
    let refuse = |bytes: &[u8]| Book::read(bytes, key(0), 42).unwrap_err();
    assert_matches!(refuse(b""), BookRefusal::Codec(_));
    assert_matches!(refuse(&bytes[..bytes.len() - 1]), BookRefusal::Codec(_));
    let mut other = bytes.clone();
    other[1] = 2;
    assert_eq!(refuse(&other), BookRefusal::Version(2));
    for at in 0..bytes.len() {
        let mut other = bytes.clone();
        other[at] ^= 0x55;
        // Whatever it is taken for, nothing panics.
        let _ = Book::read(&other, key(0), 42);
    }
}

#[test]
fn a_full_book_fits_its_file() {
    let longest = 4 * 1024 + 17;
    let node = BEACON_BYTES_MAX + BOOK_HINTS_MAX * 20 + 34 + 34 + 40;
    let nodes = (BOOK_MET_MAX + 8 * BOOK_HEARD_MAX) * node;
    let liars = BOOK_LIARS_MAX * (34 + 4 * BOOK_LIE_CHARACTERS_MAX + 5 + 9);
    assert!(nodes + liars + BOOK_PLACES_MAX * 22 + longest < BOOK_BYTES_MAX);
    const { assert!(BOOK_BYTES_MAX < NOTE_BYTES_MAX) };
}

/// Adds invented nodes by one discovery method.
fn invent(book: &mut Book, way: PeerSource, introducers: u32, order: u64, times: u64) {
    // A few hundred beacons are enough, because evicted ones count as new again.
    for n in 0..times {
        let bogus = &bogus()[(n.wrapping_mul(order | 1) % bogus().len() as u64) as usize];
        let teller = (way == PeerSource::Exchange).then(|| introducer(n as u32 % introducers));
        book.hear(bogus, Source { how: way, teller }, later(n));
        if n % 100 == 0 {
            book.failed(Some(&bogus.key()), &[], later(n));
        }
    }
}

/// Keys of peers that pass on beacons, created once.
fn introducer(n: u32) -> PublicKey {
    static KEYS: OnceLock<Vec<PublicKey>> = OnceLock::new();
    KEYS.get_or_init(|| (0..50).map(|n| key(5000 + n)).collect())[n as usize]
}

/// Adds honest nodes, then invented ones by one discovery method, and checks that the honest ones remain.
fn check_inventions(seed: u64, way: PeerSource, introducers: u32, order: u64, times: u64) {
    let mut book = Book::new(key(0), seed);
    let ways = [
        PeerSource::Lan,
        PeerSource::Broadcast,
        PeerSource::Exchange,
        PeerSource::Page,
        PeerSource::Dht,
        PeerSource::Told,
    ];
    let address = |n: u32| format!("192.{n}.2.1:1");
    for n in 1..=12 {
        met(&mut book, n, &address(n), ways[n as usize % ways.len()]);
    }
    let others: Vec<PeerSource> = ways.into_iter().filter(|other| *other != way).collect();
    for n in 13..=22 {
        book.hear(&beacon(n, &address(n)), by(others[n as usize % others.len()]), NOW);
    }
    invent(&mut book, way, introducers, order, times);
    for n in 1..=22 {
        assert!(book.get(&key(n)).is_some(), "{n} was pushed out");
    }
    assert!(book.len() <= 22 + BOOK_HEARD_MAX);
    assert_eq!(book.met.len(), 12);
    // With six discovery methods, at most two of eight connections go to invented nodes.
    let chosen = keys(&book.candidates(&[], 8, later(times), |_, _| true));
    let is_bogus = |key: &Option<PublicKey>| bogus().iter().any(|b| Some(b.key()) == *key);
    let invented = chosen.iter().filter(|key| is_bogus(key)).count();
    assert!(chosen.len() == 8 && invented <= 2, "{chosen:?}");
}

/// N7 refuses: 100 000 invented nodes in place of nodes that were reached, or found by other methods.
#[test]
fn many_invented_nodes_evict_no_honest_ones() {
    check_inventions(1, PeerSource::Exchange, 7, 12_345, 100_000);
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 4, ..ProptestConfig::default() })]

    #[test]
    fn invented_nodes_evict_no_honest_ones(
        seed in any::<u64>(),
        way in prop::sample::select(vec![PeerSource::Lan, PeerSource::Broadcast, PeerSource::Exchange, PeerSource::Page, PeerSource::Dht]),
        introducers in 1u32..50,
        order in any::<u64>(),
    ) {
        check_inventions(seed, way, introducers, order, 1000);
    }

    #[test]
    fn nodes_of_one_network_evict_no_others(seed in any::<u64>()) {
        let mut book = Book::new(key(0), seed);
        for n in 1..=20 {
            met(&mut book, n, &format!("192.{n}.2.1:1"), PeerSource::Told);
        }
        for n in 0..BOOK_MET_MAX as u32 * 2 {
            let address = at(&format!("6.6.{}.{}:1", n / 250, n % 250));
            book.joined(many(n), address, true, later(1000 + u64::from(n) * 1000));
            prop_assert!(book.met.len() <= BOOK_MET_MAX);
        }
        for n in 1..=20 {
            prop_assert!(book.get(&key(n)).is_some(), "{n} was pushed out");
        }
    }
}

fn many(n: u32) -> PublicKey {
    static KEYS: OnceLock<Vec<PublicKey>> = OnceLock::new();
    let most = BOOK_MET_MAX as u32 * 2;
    KEYS.get_or_init(|| (0..most).map(|n| key(10_000 + n)).collect())[n as usize]
}
