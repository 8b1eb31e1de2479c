//! Tests of what a parent's host remembers and passes on.

use djdns_base::key::SecretKey;

use super::*;

const NOW: Moment = Moment { unix: 1_800_000_000, ticks: 1000 };
const PAGE: Id = Id::ZERO;

fn beacon(node: u8, port: u16) -> Beacon {
    let address = ([192, 0, 2, node], port).into();
    Beacon::sign(&SecretKey::from_seed(&[node; 32]), &[address], NOW.unix + 1000).unwrap()
}

fn key(node: u8) -> PublicKey {
    beacon(node, 1).key()
}

fn linked() -> LinkedPageHosts {
    let mut hosts = LinkedPageHosts::default();
    hosts.set_links([PAGE].into(), NOW);
    hosts
}

fn claim(hosts: &mut LinkedPageHosts, node: u8, now: Moment) {
    hosts.on_beacon(&beacon(node, 31415), now);
    hosts.on_claim(&key(node), PAGE, 1, now);
}

/// A node connects, serves a page that node 1 has signed if it is asked to, and leaves.
fn visit(hosts: &mut LinkedPageHosts, node: u8, now: Moment) {
    claim(hosts, node, now);
    while let Some(page) = hosts.next_check(&key(node), now.tick()) {
        let seal = SealSigners::new(1, vec![key(1).raw()], &key(node));
        hosts.on_checked(&key(node), &page, Some(seal), now.timestamp());
    }
    hosts.on_peer_left(&key(node));
}

fn passed_on(hosts: &LinkedPageHosts) -> Vec<RawKey> {
    hosts.host_beacons(&PAGE).into_iter().map(|(key, _)| key).collect()
}

/// D11 accepts: a node that has served a linked page, at its newest address and after a restart.
#[test]
fn a_host_is_remembered_at_its_newest_address() {
    let mut hosts = linked();
    visit(&mut hosts, 1, NOW);
    hosts.on_beacon(&beacon(1, 4000), NOW);
    hosts.on_claim(&key(1), PAGE, 1, NOW);
    assert!(hosts.take_unchecked_peers().is_empty());

    let mut restarted = LinkedPageHosts::decode(&hosts.take_changes().unwrap());
    assert_eq!(restarted.host_beacons(&PAGE), [(key(1).raw(), beacon(1, 4000).bytes().to_vec())]);
    assert_eq!(hosts.take_changes(), None);

    restarted.set_links([].into(), NOW);
    assert_eq!(passed_on(&restarted), []);
}

#[test]
fn a_claim_counts_once_its_link_exists() {
    let mut hosts = LinkedPageHosts::default();
    claim(&mut hosts, 1, NOW);
    assert_eq!(passed_on(&hosts), []);

    hosts.set_links([PAGE].into(), NOW);
    assert_eq!(passed_on(&hosts), [key(1).raw()]);
    assert_eq!(hosts.take_unchecked_peers(), BTreeSet::from([key(1)]));
}

/// D11 refuses: a claim in place of a node that has served the page.
#[test]
fn claims_push_out_no_node_that_has_served() {
    let mut hosts = linked();
    visit(&mut hosts, 2, NOW);
    (10..100).for_each(|node| claim(&mut hosts, node, NOW));
    assert_eq!(passed_on(&hosts)[0], key(2).raw());
    assert_eq!(passed_on(&hosts).len(), PEERS_ANSWER_MAX);

    for stranger in hosts.take_unchecked_peers() {
        assert_eq!(hosts.next_check(&stranger, NOW.tick()), Some(PAGE));
        hosts.on_checked(&stranger, &PAGE, None, NOW.timestamp());
        hosts.on_claim(&stranger, PAGE, 99, NOW);
        assert_eq!(hosts.next_check(&stranger, NOW.tick()), None);
    }
    assert_eq!(passed_on(&hosts), [key(2).raw()]);
}

#[test]
fn a_signer_gets_a_place_among_readers_and_keeps_it() {
    let mut hosts = linked();
    (10..20).for_each(|node| visit(&mut hosts, node, NOW));
    assert!(!passed_on(&hosts).contains(&key(19).raw()));
    visit(&mut hosts, 1, NOW);

    let later = Moment { unix: NOW.unix + LINK_HOST_REPLACEABLE_AFTER.as_secs(), ..NOW };
    (20..30).for_each(|node| visit(&mut hosts, node, later));
    assert_eq!(passed_on(&hosts)[0], key(1).raw());
    assert_eq!(
        BTreeSet::from_iter(passed_on(&hosts)),
        [1, 20, 21, 22].map(|node| key(node).raw()).into()
    );
}

#[test]
fn only_a_lost_page_is_searched_for_with_pauses() {
    let mut hosts = linked();
    visit(&mut hosts, 1, NOW);
    claim(&mut hosts, 1, NOW);
    claim(&mut hosts, 9, NOW);
    hosts.on_page_wanted(&PAGE, NOW.tick());
    hosts.on_page_wanted(&Id::hash(&[b"not linked"]), NOW.tick());
    assert!(hosts.take_hostless_pages().is_empty());

    hosts.on_peer_left(&key(1));
    (1..3600).for_each(|second| hosts.on_page_wanted(&PAGE, Tick(second * 1000)));
    let lost = hosts.take_hostless_pages();
    assert_eq!(lost.len(), 11);
    assert_eq!(lost[0].beacons, [beacon(1, 31415)]);
}
