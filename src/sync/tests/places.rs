//! The places and attempts that strangers cannot take (N7).

use std::net::SocketAddr;

use djdns_base::{
    id::Id,
    key::{PublicKey, SecretKey},
    limits::PEERS_PORT,
};
use djdns_beacon::{Beacon, PeerSource, limits::PEERS_MAX};
use djdns_governance::{
    presence::Presence,
    statement::{Body, Statement},
};

use super::{
    people::*,
    town::*,
    turnover::{Lone, closed},
};
use crate::{
    Input, LookupTerms, NetworkFacts, Output, Replica,
    limits::*,
    message::{Follow, Notice, Request, Standing, write_items},
};

pub(crate) const MINUTE: u64 = 60_000;

/// A node on the internet, in a network of its own.
pub(crate) fn remote(n: usize) -> Beacon {
    let key = SecretKey::from_seed(Id::hash(&[&n.to_be_bytes()]).as_bytes());
    let address = SocketAddr::from(([20 + (n / 256) as u8, n as u8, 0, 1], PEERS_PORT));
    Beacon::sign(&key, &[address], BEGIN + 86_400).unwrap()
}

pub(crate) fn called(output: &Output) -> Option<PublicKey> {
    match output {
        Output::Connect { key, .. } => *key,
        _ => None,
    }
}

fn calls(node: &Beacon) -> impl Fn(&Output) -> Option<()> {
    |output| (called(output) == Some(node.key())).then_some(())
}

impl Lone {
    pub(crate) fn page(&self) -> Id {
        self.house.shelf.pages()[0]
    }

    /// Gives a node the seat of a participant.
    pub(crate) fn seat(&mut self, participant: u8, node: &Beacon) {
        let page = self.page();
        let author = person(participant);
        let mut presence = Presence::new(author.public().raw(), 1);
        (presence.node, presence.beacons) = (vec![node.key().raw()], vec![node.to_string()]);
        self.house.shelf.say(&Statement::sign(&page, Body::Presence(presence), &author).unwrap());
        self.input(Input::Changed { page });
    }

    /// Connects a node. Returns the peer that is disconnected for it, or the node itself if it is refused.
    pub(crate) fn connect(&mut self, node: &Beacon, outbound: bool) -> Option<PublicKey> {
        let peer = node.key();
        let address = node.addresses()[0];
        self.input(Input::Joined { peer, address, outbound }).iter().find_map(closed)
    }

    pub(crate) fn follow(&mut self, node: &Beacon) {
        let standings = vec![Standing::of(&self.house.shelf.held(&self.page()).unwrap())];
        let notice = Notice::Follow(Follow { live: true, standings }).encode();
        self.input(Input::Notice { peer: node.key(), notice });
    }

    /// Fills the outbound places with strangers from the DHT that claim to hold the page.
    fn surround(&mut self) {
        for node in (0..OUTBOUND_WANTED).map(remote) {
            self.input(Input::Found { beacon: node.clone(), how: PeerSource::Dht });
            self.connect(&node, true);
            self.follow(&node);
        }
    }

    pub(crate) fn has_peer(&self, node: &Beacon) -> bool {
        self.house.sync.manager.peers.contains_key(&node.key())
    }

    fn fail(&mut self, node: &Beacon) {
        let key = Some(node.key());
        let addresses = node.addresses().to_vec();
        self.input(Input::ConnectFailed { key, addresses, why: String::new() });
    }
}

/// N7 accepts: a node that a seat, a link or the user names, while strangers hold all inbound places.
/// N7 refuses: a thousand strangers that want the places of these nodes.
#[test]
fn named_nodes_get_in_among_strangers() {
    let mut lone = Lone::new();
    for node in (0..PEERS_MAX).map(remote) {
        assert_eq!(lone.connect(&node, false), None);
        lone.house.sync.manager.record_news_from(&node.key());
    }
    // The first node is named after it has connected.
    let named = [0, 2000, 2001, 2002, 2003].map(remote);
    lone.connect(&named[1], false);
    assert_eq!(lone.until(MINUTE, closed), Some(named[1].key()));
    lone.seat(0, &named[0]);
    lone.seat(1, &named[1]);
    let beacons = vec![named[2].clone()];
    lone.input(Input::Want {
        page: Id::ZERO,
        terms: LookupTerms::for_chosen_page(name()),
        beacons,
    });
    lone.input(Input::Found { beacon: named[3].clone(), how: PeerSource::Told });
    lone.input(Input::FoundAt { address: named[4].addresses()[0], how: PeerSource::Told });
    for node in &named[1..] {
        assert!(lone.connect(node, false).is_some_and(|old| old != node.key()));
    }
    for n in PEERS_MAX..PEERS_MAX + 1000 {
        lone.ticks += 2000;
        lone.connect(&remote(n), false);
    }
    lone.until(MINUTE, |_| None::<()>);
    assert!(named.iter().all(|node| lone.has_peer(node)));
    assert_eq!(lone.house.sync.peers().len(), PEERS_MAX);
}

/// N7 accepts: a node of one page, while the nodes of another page hold all inbound places.
/// N7 refuses: a place for one more node of that other page.
#[test]
fn one_page_cannot_keep_all_inbound_places() {
    let mut lone = Lone::new();
    let crowd: Vec<Beacon> = (0..=PEERS_MAX).map(remote).collect();
    let beacons = crowd.clone();
    lone.input(Input::Want { page: Id::ZERO, terms: LookupTerms::for_query(name()), beacons });
    let refused: Vec<PublicKey> =
        crowd.iter().filter_map(|caller| lone.connect(caller, false)).collect();
    assert_eq!(refused, []);
    assert_eq!(lone.until(MINUTE, closed), Some(crowd[PEERS_MAX].key()));
    let friend = remote(2000);
    lone.seat(0, &friend);
    lone.connect(&friend, false);
    assert!(lone.has_peer(&friend));
    lone.input(Input::Unwant { page: Id::ZERO });
    let named = lone.house.sync.manager.peers.values().filter(|peer| peer.named_by.is_some());
    assert_eq!(named.count(), 1, "the nodes of a page that is gone are strangers");
}

/// N7 accepts: visitors at a full node, each in place of the oldest visitor, and for as long as a transfer runs.
/// N7 refuses: a further visitor before any visitor has had a moment.
#[test]
fn a_full_node_admits_visitors() {
    let mut lone = Lone::new();
    for node in (0..PEERS_MAX + VISITORS_MAX).map(remote) {
        lone.ticks += 1;
        assert_eq!(lone.connect(&node, false), None);
    }

    let late = remote(2000);
    assert_eq!(lone.connect(&late, false), Some(late.key()));
    lone.ticks += VISIT_DURATION_MIN.as_millis() as u64;
    assert_eq!(lone.connect(&late, false), Some(remote(PEERS_MAX).key()));

    for _ in 0..10 {
        lone.ticks += 3000;
        lone.input(Input::Wake);
        lone.house.sync.set_network_facts(NetworkFacts {
            busy: [late.key()].into(),
            ..NetworkFacts::default()
        });
    }
    assert_eq!(lone.house.sync.peers().len(), PEERS_MAX + 1);
    assert_eq!(lone.until(MINUTE, closed), Some(late.key()));
    assert!((0..PEERS_MAX).all(|n| lone.has_peer(&remote(n))));
}

/// N7 accepts: a visitor of another network, while one address keeps calling.
/// N7 refuses: more places and visits for that address than the network admits.
#[test]
fn one_address_takes_only_its_share() {
    let mut lone = Lone::new();
    for n in 0..200 {
        lone.input(Input::Joined { peer: remote(n).key(), address: address(1), outbound: false });
    }
    assert!(lone.house.sync.peers().len() < CONNECTIONS_PER_ADDRESS);

    for node in (1000..1000 + PEERS_MAX - INBOUND_PEERS_PER_ADDRESS + 1).map(remote) {
        lone.connect(&node, false);
        assert!(lone.has_peer(&node));
    }
}

/// N7 accepts: calls to a node with a seat, while strangers from the DHT hold all outbound places and attempts, and one of
/// them claims its address.
#[test]
fn nodes_with_seats_are_called_among_strangers() {
    for has_seat in [true, false] {
        let mut lone = Lone::new();
        let friend = remote(2000);
        if has_seat {
            lone.seat(0, &beacon(0));
        }
        lone.until(MINUTE, |_| None::<()>);
        for node in (0..OUTBOUND_WANTED).map(remote) {
            lone.input(Input::Found { beacon: node.clone(), how: PeerSource::Dht });
            lone.connect(&node, true);
        }
        let impostor = Beacon::sign(&node_key(1), friend.addresses(), BEGIN + 86_400).unwrap();
        lone.seat(1, &friend);
        lone.ticks += BEACON_REREAD_DELAY.as_millis() as u64 - 1;
        for beacon in [impostor].into_iter().chain((100..1100).map(remote)) {
            lone.input(Input::Found { beacon, how: PeerSource::Dht });
        }
        assert_eq!(lone.house.sync.dialler.connecting.len(), CONNECTING_MAX);
        for _ in 0..2 {
            assert_eq!(lone.until(25_000, calls(&friend)), Some(()), "{has_seat}");
            lone.fail(&friend);
        }
    }
}

/// N7 accepts: calls to a node that the user named, after strangers have taken its outbound place.
#[test]
fn a_node_that_the_user_named_is_called_again() {
    let mut lone = Lone::new();
    let friend = remote(2000);
    lone.surround();
    lone.input(Input::Found { beacon: friend.clone(), how: PeerSource::Told });
    lone.fail(&friend);
    assert_eq!(lone.until(5000, calls(&friend)), Some(()));
}

/// N7 refuses: to treat a stranger that discovery has called as a node that the user named.
#[test]
fn a_called_stranger_stays_a_stranger() {
    let mut lone = Lone::new();
    lone.connect(&remote(0), true);
    assert_eq!(lone.house.sync.peers()[0].how, PeerSource::Dht);
}

/// N7 accepts: a possible source of a page from the DHT, in place of a stranger without a common page.
#[test]
fn strangers_without_a_common_page_give_way() {
    let mut lone = Lone::new();
    for node in (0..OUTBOUND_STRANGERS_MAX).map(remote) {
        lone.input(Input::Found { beacon: node.clone(), how: PeerSource::Dht });
        lone.ticks += 1;
        assert_eq!(lone.connect(&node, true), None);
    }
    lone.ticks += IDLE_VISIT_DURATION.as_millis() as u64;
    let source = remote(2000);
    let outputs = lone.input(Input::Found { beacon: source.clone(), how: PeerSource::Dht });
    assert_eq!(outputs.iter().find_map(called), Some(source.key()));
    assert_eq!(lone.connect(&source, true), Some(remote(RETAINED_STRANGER_PEERS).key()));
}

/// N7 accepts: three strangers in different networks for hours, although they give no news.
/// N7 refuses: to keep a second stranger of one network for that reason.
#[test]
fn three_strangers_stay_as_helpers() {
    let mut lone = Lone::new();
    let twin = SocketAddr::new(remote(0).addresses()[0].ip(), 7000);
    let twin = Beacon::sign(&node_key(1), &[twin], BEGIN + 86_400).unwrap();
    let mut nodes: Vec<Beacon> = (0..60).map(remote).collect();
    nodes.insert(1, twin);
    for node in &nodes[..OUTBOUND_WANTED] {
        lone.input(Input::Found { beacon: node.clone(), how: PeerSource::Dht });
        lone.ticks += 1;
        lone.connect(node, true);
    }
    for node in &nodes[OUTBOUND_WANTED..] {
        lone.input(Input::Found { beacon: node.clone(), how: PeerSource::Exchange });
    }
    let mut replaced = Vec::new();
    for _ in 0..40 {
        let key = lone.until(60 * MINUTE, called).expect("peers are replaced");
        replaced.extend(lone.connect(nodes.iter().find(|node| node.key() == key).unwrap(), true));
    }
    assert!(replaced.contains(&nodes[1].key()));
    assert!((0..RETAINED_STRANGER_PEERS).all(|n| !replaced.contains(&remote(n).key())));
}

/// N7 accepts: helpers from the DHT, while named nodes hold all outbound places.
/// N7 refuses: more than three.
#[test]
fn helpers_are_called_beyond_the_default_places() {
    let mut lone = Lone::new();
    lone.seat(0, &beacon(0));
    for node in (0..OUTBOUND_WANTED).map(remote) {
        lone.input(Input::Found { beacon: node.clone(), how: PeerSource::Told });
        lone.connect(&node, true);
        lone.follow(&node);
    }
    let found = (100..200).map(|n| Input::Found { beacon: remote(n), how: PeerSource::Dht });
    let outputs: Vec<Output> = found.flat_map(|found| lone.input(found)).collect();
    assert_eq!(outputs.iter().filter_map(called).count(), RETAINED_STRANGER_PEERS);
}

/// N7 accepts: peers that a node with a seat recommends during a visit.
/// N7 refuses: recommendations of a stranger.
#[test]
fn a_follower_calls_recommended_peers() {
    let mut lone = Lone::new();
    let host = remote(2000);
    lone.surround();
    lone.seat(0, &host);
    let page = lone.page();
    let others = (100..116).map(remote).collect::<Vec<Beacon>>();
    lone.house.sync.record_recommended_peers(&page, &remote(0).key(), others.clone());
    assert_eq!(lone.until(2 * MINUTE, called), Some(host.key()));
    lone.connect(&host, true);
    let asks_host = |output: &Output| match output {
        Output::SendRequest { ask, peer, request, .. } if *peer == host.key() => {
            matches!(Request::decode(request), Ok(Request::Peers(_))).then_some(*ask)
        }
        _ => None,
    };
    let ask = lone.until(5000, asks_host).expect("the host is asked for peers");
    let answer = write_items(others.iter().map(|node| node.bytes().to_vec()), usize::MAX);
    lone.input(Input::Answered { ask, answer: Ok(answer) });
    lone.ticks += 1;
    let keys: Vec<PublicKey> = lone.input(Input::Wake).iter().filter_map(called).collect();
    let chosen: Vec<&Beacon> = others.iter().filter(|node| keys.contains(&node.key())).collect();
    assert_eq!(chosen.len(), RECOMMENDED_PEERS_PER_PAGE);
    lone.connect(chosen[1], true);
    lone.follow(chosen[1]);
    lone.fail(chosen[0]);
    let next = lone.until(1000, called).expect("another one is called");
    assert!(!keys.contains(&next) && others.iter().any(|node| node.key() == next));

    lone.until(MINUTE, |_| None::<()>);
    assert!(lone.has_peer(chosen[1]));
    assert_eq!(
        (0..OUTBOUND_WANTED).filter(|n| lone.has_peer(&remote(*n))).count(),
        PAGE_SOURCES_WANTED - 1
    );
}

/// N7 accepts: a visit right after a local change.
/// N7 refuses: frequent visits to a node with a seat that has no place to spare.
#[test]
fn visits_back_off_until_a_local_change() {
    let mut lone = Lone::new();
    let host = remote(2000);
    lone.surround();
    lone.seat(0, &host);
    let mut visits = Vec::new();
    while visits.len() < 12 {
        lone.until(30 * MINUTE, calls(&host)).expect("visits continue");
        visits.push(lone.ticks);
        lone.connect(&host, true);
        lone.ticks += BOOK_LASTED.as_millis() as u64;
        lone.input(Input::Left { peer: host.key() });
    }
    assert!(visits[11] - visits[10] > 10 * MINUTE, "{visits:?}");
    lone.house.shelf.say(&proposal(&page(3), 0, 0, "brick", 1));
    lone.input(Input::Changed { page: lone.page() });
    assert_eq!(lone.until(1000, calls(&host)), Some(()));
}
