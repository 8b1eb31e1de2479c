//! Tests of port searches in virtual time.

use std::{collections::BTreeSet, net::Ipv4Addr, time::Duration};

use super::*;

const PAGE: Id = Id::from_bytes([9; 32]);

/// A node with one search partner at a time, and the record of its steps.
struct Node {
    key: SecretKey,
    place: NatEndpoint,
    ties: PeerRelation,
    searches: PortSearches,
    nonces: u8,
    /// Its last note, as the DHT stores it.
    item: Vec<u8>,
    rings: usize,
    opened: Vec<(Tick, SocketAddrV4)>,
    probed: Vec<(Tick, SocketAddrV4)>,
}

fn date(now: Tick) -> Timestamp {
    Timestamp(1_800_000_000 + now.0 / 1000)
}

impl Node {
    fn new(n: u8, is_symmetric: bool) -> Node {
        Node {
            key: SecretKey::from_seed(&[n; 32]),
            place: NatEndpoint {
                address: SocketAddrV4::new([192, 0, 2, n].into(), 31415),
                is_symmetric,
            },
            ties: PeerRelation { pages: vec![PAGE], ..PeerRelation::default() },
            searches: PortSearches::default(),
            nonces: 0,
            item: Vec::new(),
            rings: 0,
            opened: Vec::new(),
            probed: Vec::new(),
        }
    }

    /// A node that knows every other node by a seat.
    fn member(n: u8, is_symmetric: bool) -> Node {
        let mut node = Node::new(n, is_symmetric);
        node.ties.has_seat = true;
        node
    }

    fn guest(n: u8, inviter: &Node) -> Node {
        let mut node = Node::new(n, !inviter.place.is_symmetric);
        node.ties.ticket = Some(InvitationTicket::issue(&inviter.key, &PAGE, date(Tick(0))));
        node
    }

    fn act(
        &mut self,
        now: Tick,
        act: impl FnOnce(&mut PortSearches, &PeerRelation, OwnSearchContext<'_>) -> bool,
    ) -> bool {
        self.nonces += 1;
        let mut nonce = [self.key.seed()[0]; 16];
        nonce[0] = self.nonces;
        let own =
            OwnSearchContext { key: &self.key, place: self.place, nonce, date: date(now), now };
        act(&mut self.searches, &self.ties, own)
    }

    /// Offers a search, and publishes its note.
    fn offer(&mut self, to: &Node, now: Tick) -> bool {
        self.searches.end_search(&to.key.public());
        let has_begun =
            self.act(now, |searches, ties, own| searches.offer_search(to.key.public(), ties, own));
        self.run(&[to], now, now.next());
        has_begun
    }

    fn hear(&mut self, from: &Node, now: Tick) -> bool {
        let signed = VerifiedNote::parse_and_verify(
            &from.item,
            *from.place.address.ip(),
            &self.key.public(),
        );
        signed.is_some_and(|signed| {
            self.act(now, |searches, ties, own| searches.on_note(signed, ties, own))
        })
    }

    /// Carries out the steps of a span of time.
    fn run(&mut self, others: &[&Node], from: Tick, until: Tick) {
        for now in (from.0..until.0).step_by(50).map(Tick) {
            others.iter().for_each(|other| while self.step(other, now) {});
        }
    }

    fn step(&mut self, other: &Node, now: Tick) -> bool {
        let with = other.key.public();
        match self.searches.next_step(&with, date(now), now) {
            PortSearchStep::Publish { note, ring } => {
                self.item = note.sign(&self.key, &with);
                self.rings += usize::from(ring == Some(other.place.address));
            }
            PortSearchStep::Prepare(_) => {}
            PortSearchStep::Read(_) => _ = self.hear(other, now),
            PortSearchStep::Open(all) => self.opened.extend(all.into_iter().map(|to| (now, to))),
            PortSearchStep::Probe { to, count } => self.probed.extend(vec![(now, to); count]),
            PortSearchStep::Wait(until) => {
                assert!(until > now);
                return false;
            }
            PortSearchStep::End => {
                self.searches.end_search(&with);
                return false;
            }
        }
        true
    }
}

/// Runs a whole search in which no probe gets through.
fn search(caller: &mut Node, callee: &mut Node) {
    assert!(caller.offer(callee, Tick(0)) && callee.hear(caller, Tick(0)));
    for second in 0..90 {
        let now = Tick(second * 1000);
        let next = Tick(second * 1000 + 1000);
        callee.run(&[caller], now, next);
        // The caller keeps hearing the ring, and the callee too.
        assert!(!caller.hear(callee, now) && !callee.hear(caller, now), "a second search");
        caller.run(&[callee], now, next);
    }
    assert!(caller.searches.running.is_empty() && callee.searches.running.is_empty());
    assert_eq!((caller.rings, callee.rings), (0, 1));
}

fn most_in_a_second(packets: &[(Tick, SocketAddrV4)]) -> usize {
    let until = |at: Tick| packets.partition_point(|(sent, _)| *sent < at + Duration::from_secs(1));
    packets.iter().enumerate().map(|(n, (at, _))| until(*at) - n).max().unwrap_or(0)
}

/// D10 accepts: a guest with a ticket and a node with a seat, on either side of the symmetric router, within the limits.
#[test]
fn friends_search_within_the_limits() {
    for (is_symmetric, is_guest) in [(true, true), (true, false), (false, true), (false, false)] {
        let mut callee = Node::new(1, is_symmetric);
        callee.ties.has_seat = !is_guest;
        let mut caller =
            if is_guest { Node::guest(2, &callee) } else { Node::member(2, !is_symmetric) };
        search(&mut caller, &mut callee);
        let (prober, opener) = if is_symmetric { (callee, caller) } else { (caller, callee) };
        assert!(prober.opened.is_empty() && opener.probed.is_empty());
        assert_eq!((opener.opened.len(), prober.probed.len()), (2000, 400));
        assert_eq!(
            [&opener.opened, &prober.probed].map(|packets| most_in_a_second(packets)),
            [100, 50]
        );
        assert!(prober.probed.iter().all(|(_, to)| *to == opener.place.address));
        let (first, second) = opener.opened.split_at(PORT_SEARCH_PORTS);
        for ((at, to), (again_at, again)) in first.iter().zip(second) {
            assert!(to.ip() == prober.place.address.ip() && to.port() >= 1024 && to == again);
            assert!(again_at.since(*at) < Duration::from_secs(30));
        }
        assert!(first.iter().map(|(_, to)| to).collect::<BTreeSet<_>>().len() > 970);
        assert!(prober.probed[0].0 >= Tick(9000), "the probes follow the opening");
    }
}

/// D10 refuses: a node without a seat or a ticket, a copied proof, and a ticket to a page that the user no longer has.
#[test]
fn a_stranger_begins_no_search() {
    let mut ann = Node::new(1, true);
    let now = Tick(0);
    let mut ben = Node::guest(2, &ann);
    let mut eve = Node::member(3, false);
    assert!(!ann.offer(&eve, now) && ann.item.is_empty());
    assert!(eve.offer(&ann, now) && !ann.hear(&eve, now));
    assert!(ben.offer(&ann, now));
    let read =
        VerifiedNote::parse_and_verify(&ben.item, *ben.place.address.ip(), &ann.key.public())
            .unwrap();
    eve.item = SearchNote { place: eve.place, ..read.note }.sign(&eve.key, &ann.key.public());
    assert!(!ann.hear(&eve, now));
    ann.ties.pages.clear();
    assert!(!ann.hear(&ben, now));
    ann.ties.pages.push(PAGE);
    assert!(ann.hear(&ben, now));
}

/// D10 refuses: a note that is changed, is moved to another address, or is for another node.
#[test]
fn a_note_cannot_be_redirected() {
    let ann = Node::member(1, true);
    let mut ben = Node::member(2, false);
    ben.offer(&ann, Tick(0));
    let from = *ben.place.address.ip();
    let own = ann.key.public();
    let victim = Ipv4Addr::new(192, 0, 2, 3);
    assert!(VerifiedNote::parse_and_verify(&ben.item, from, &own).is_some());
    assert_eq!(VerifiedNote::parse_and_verify(&ben.item, victim, &own), None);
    assert_eq!(
        VerifiedNote::parse_and_verify(&ben.item, from, &Node::new(3, true).key.public()),
        None
    );
    for at in 0..ben.item.len() {
        let mut changed = ben.item.clone();
        changed[at] ^= 1;
        assert_eq!(
            [from, victim].map(|ip| VerifiedNote::parse_and_verify(&changed, ip, &own)),
            [None; 2],
            "{at}"
        );
        assert_eq!(VerifiedNote::parse_and_verify(&ben.item[..at], from, &own), None);
    }
}

/// D10 refuses: notes of an earlier search, also after a restart has erased the nonces.
#[test]
fn a_replayed_note_causes_no_probe() {
    let mut ann = Node::member(1, true);
    let mut ben = Node::member(2, false);
    search(&mut ann, &mut ben);
    assert!(!ann.hear(&ben, Tick(90_000)) && !ben.hear(&ann, Tick(90_000)));
    (ann.searches, ben.searches, ann.probed) = Default::default();
    assert!(ann.hear(&ben, Tick(90_000)));
    ann.run(&[&ben], Tick(90_000), Tick(180_000));
    assert!(ann.offer(&ben, Tick(180_000)) && !ann.hear(&ben, Tick(180_000)));
    ann.run(&[&ben], Tick(180_000), Tick(270_000));
    assert_eq!(ann.probed, []);
    assert!(
        !ben.hear(&ann, Tick(181_000) + PORT_SEARCH_NOTE_SKEW_MAX),
        "an old note opens nothing"
    );
}

/// D10 refuses: private addresses, low ports, the own address, and two routers of one kind.
#[test]
fn only_public_addresses_are_searched() {
    let begins = |address: &str, is_symmetric| {
        let mut ann = Node::member(1, true);
        let mut ben = Node::member(2, is_symmetric);
        ben.place.address = address.parse().unwrap();
        ben.offer(&ann, Tick(0)) && ann.hear(&ben, Tick(0))
    };
    assert!(begins("192.0.2.2:1024", false) && !begins("192.0.2.2:1024", true));
    assert!(!begins("192.0.2.2:1023", false));
    let near = ["192.0.2.1", "10.0.0.1", "127.0.0.1", "169.254.0.1", "100.64.0.1"];
    for ip in near.into_iter().chain(["198.19.0.1", "224.0.0.1", "240.0.0.1"]) {
        assert!(!begins(&format!("{ip}:31415"), false), "{ip}");
    }
}

#[test]
fn a_search_keeps_its_target() {
    let mut ann = Node::member(1, false);
    let mut ben = Node::member(2, true);
    let first = ben.place.address;
    assert!(ben.offer(&ann, Tick(0)) && ann.hear(&ben, Tick(0)));
    ben.place.address = "192.0.2.3:31415".parse().unwrap();
    assert!(ben.offer(&ann, Tick(1)) && !ann.hear(&ben, Tick(1)));
    ann.run(&[&ben], Tick(1), Tick(11_000));
    assert!(!ann.opened.is_empty() && ann.opened.iter().all(|(_, to)| to.ip() == first.ip()));
}

#[test]
fn a_restarted_prober_uses_the_open_ports() {
    let mut ann = Node::member(1, false);
    let mut ben = Node::member(2, true);
    assert!(ben.offer(&ann, Tick(0)) && ann.hear(&ben, Tick(0)));
    ann.run(&[&ben], Tick(0), Tick(11_000));
    assert!(ben.offer(&ann, Tick(11_000)) && !ann.hear(&ben, Tick(11_000)));
    ann.run(&[&ben], Tick(11_000), Tick(12_000));
    ben.hear(&ann, Tick(12_000));
    ben.run(&[&ann], Tick(12_000), Tick(21_000));
    assert_eq!((ann.opened.len(), ben.probed.len()), (PORT_SEARCH_PORTS, PORT_SEARCH_PROBES));
}

#[test]
fn searches_share_the_rate_and_take_turns() {
    let mut ann = Node::member(1, false);
    let mut friends = [2, 3, 4].map(|n| Node::member(n, true));
    for friend in &mut friends {
        assert!(friend.offer(&ann, Tick(0)) && ann.hear(friend, Tick(0)));
    }
    ann.run(&friends.each_ref(), Tick(0), Tick(1000));
    // The first friend has connected in another way.
    ann.searches.end_search(&friends[0].key.public());
    ann.run(&friends.each_ref(), Tick(1000), Tick(21_000));
    let turns = ann.opened.chunk_by(|packet, next| packet.1.ip() == next.1.ip()).map(<[_]>::len);
    assert_eq!((turns.collect(), most_in_a_second(&ann.opened)), (vec![100, 1000, 1000], 100));
}

/// D10 refuses: searches beyond the budget of an hour. Guests leave half of it to nodes with seats.
#[test]
fn the_budget_of_an_hour_holds() {
    let mut ann = Node::new(1, true);
    let begins = |ann: &mut Node, n: u8, now: Tick| {
        let mut other = Node::guest(n, ann);
        other.nonces = ann.nonces;
        let has_begun = other.offer(ann, now) && ann.hear(&other, now);
        ann.searches.end_search(&other.key.public());
        has_begun
    };
    assert_eq!(
        (0..10).filter(|_| begins(&mut ann, 2, Tick(0))).count(),
        PORT_SEARCHES_PER_NODE_MAX
    );
    let guests =
        PORT_SEARCHES_PER_NODE_MAX + (10..30).filter(|n| begins(&mut ann, *n, Tick(0))).count();
    assert_eq!(guests, PORT_SEARCHES_OF_GUESTS_MAX);
    ann.ties.has_seat = true;
    assert_eq!(
        guests + (30..50).filter(|n| begins(&mut ann, *n, Tick(0))).count(),
        PORT_SEARCHES_MAX
    );
    assert!(!begins(&mut ann, 50, Tick(3_599_999)) && begins(&mut ann, 50, Tick(3_600_000)));
}
