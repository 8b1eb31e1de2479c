//! A removed founder can neither mislead a node that has a known seal (T9), nor freeze the page (T4).

use djdns_base::time::Timestamp;
use djdns_governance::{
    chain::{TrustedSeal, compact::CompactProof},
    known_seal::{KnownSealAgreement, has_former_quorum},
    light_seal::LightSealState,
    operation::{RosterChange, SetRoster},
};
use djdns_page::Roll;
use djdns_sync::{
    light_copy::LightCopy,
    proofs::known_seal::{compare_full_copy, compare_light_copy, fetch_ladder},
};

use super::{
    backfill::{import, source_of},
    forks::snapshot,
    *,
};
use djdns_node::{
    known_seals::raise_repair_floor, known_seals::recall, known_seals::set_required_seal,
    recovery::forks::find_undecided_rival,
};

const FOUNDER: u8 = 5;
const DAY: u64 = 24 * 3600;

/// A page whose founder had a quorum alone. The members have removed her at height 2.
struct Club {
    id: Id,
    members: Home,
    /// Has sealed a longer history from the genesis.
    founder: Home,
    /// The first seal of her history.
    rival: SealRecord,
    known: KnownSeal,
}

fn name_node(id: &Id, who: u8, home: &Home) -> Statement {
    let mut presence = Presence::new(key(who).public().raw(), home.node.milliseconds());
    presence.node = vec![home.node.key().raw()];
    Statement::sign(id, Body::Presence(presence), &key(who)).unwrap()
}

impl Club {
    fn new() -> Club {
        let clock = Arc::new(AtomicU64::new(BEGIN + 100));
        let powers = (1..=5).map(|n| (key(n).public(), if n == FOUNDER { 20 } else { 1 }));
        let name = Name::parse("club.ct").unwrap();
        let genesis =
            RawGenesis::new(name, roster_rows(powers), Parameters::default(), BEGIN, Id::ZERO);
        let (page, raw) = Page::found(genesis, []).unwrap();
        let id = page.id();

        let [members, founder] = [11, 12].map(|number| Home::on(FakeDisk::new(), number, &clock));
        members.hold(&raw);
        members.node.submit(&[1, 2, 3, 4, 5].map(|who| name_node(&id, who, &members))).unwrap();
        let known = remove(&members, &id, FOUNDER, &[1, 2, FOUNDER]);

        founder.hold(&raw);
        let mut seals = Vec::new();
        for _ in 0..9 {
            clock.fetch_add(61, Ordering::Relaxed);
            founder.node.submit(&[name_node(&id, FOUNDER, &founder)]).unwrap();
            seals.push(SealRecord::decode(&founder.sealed(&id).record).unwrap());
        }
        assert_eq!((known.height, founder.page(&id).page().height()), (2, 9));

        let club = Club { id, members, founder, rival: seals.remove(0), known };
        club.seal_names(4);
        club
    }

    fn seal_names(&self, count: u8) {
        for last in 0..count {
            self.members.clock.fetch_add(61, Ordering::Relaxed);
            self.members.pass(&self.id, last, &[1, 2, 3]);
        }
    }

    /// A node without the page, which has restarted since it got the known seal.
    fn newcomer(&self, known: KnownSeal) -> Home {
        let home = Home::on(FakeDisk::new(), 13, &self.members.clock);
        set_required_seal(&home.node, &self.id, Some(known)).unwrap();
        home.again()
    }

    fn genesis(&self) -> TrustedSeal {
        TrustedSeal::genesis(self.members.page(&self.id).page().genesis())
    }

    fn is_proved_by(&self, home: &Home, known: KnownSeal) -> bool {
        let ladder = fetch_ladder(self.genesis(), &[known], &[], &mut source_of(home));
        ladder.is_some_and(|ladder| {
            known.proves(&ladder)
                && ladder.last().unwrap().seal.id() == home.page(&self.id).page().seal()
        })
    }

    fn light_copy_of(&self, home: &Home) -> LightCopy {
        let proofs = snapshot(home, &self.id).proofs;
        let page = home.page(&self.id);
        LightCopy::new(page.page().genesis(), &proofs, 0, Timestamp(BEGIN)).unwrap()
    }
}

/// Returns the seal that removes the participant.
fn remove(home: &Home, id: &Id, who: u8, voters: &[u8]) -> KnownSeal {
    home.clock.fetch_add(61, Ordering::Relaxed);
    let page = home.page(id);
    let parent = page.version(&Register::Roster);
    let change = RosterChange::Remove(key(who).public().raw());
    let operation = Operation {
        author: key(1).public().raw(),
        slot: crate::node_tests::first_free_slot(&page, &key(1).public()),
        base: page.page().seal(),
        change: Change::SetRoster(SetRoster { parent, change }),
    };
    let operation = Statement::sign(id, Body::Operation(operation), &key(1)).unwrap();

    let approve = |voter: &u8| ballot(id, &key(*voter), home.node.milliseconds(), operation.id());
    let mut said = vec![operation.clone()];
    said.extend(voters.iter().map(approve));
    home.node.submit(&said).unwrap();

    let page = home.page(id);
    assert_eq!(page.page().roster().power(&key(who).public()), None);
    KnownSeal { height: page.page().height(), id: page.page().seal() }
}

/// T9 accepts: a bundle or a snapshot that proves the known seal.
/// T9 refuses: a longer history of a removed founder.
#[test]
fn a_bundle_has_to_prove_the_known_seal() {
    let club = Club::new();
    for is_whole in [true, false] {
        let reader = club.newcomer(club.known);
        let refused = import(&reader, &club.founder, &club.id, is_whole).unwrap_err();
        assert!(refused.contains("does not prove the known seal"), "{refused}");
        assert!(reader.node.page(&club.id).is_none());

        import(&reader, &club.members, &club.id, is_whole).unwrap();
        assert_eq!(reader.page(&club.id).contents(), club.members.page(&club.id).contents());
    }
}

/// T9 refuses: a known seal with another id or another height.
#[test]
fn a_false_known_seal_serves_nothing() {
    let club = Club::new();
    for known in [KnownSeal { id: Id::ZERO, ..club.known }, KnownSeal { height: 3, ..club.known }] {
        assert!(!club.is_proved_by(&club.members, known));
        assert!(import(&club.newcomer(known), &club.members, &club.id, true).is_err());
    }
}

/// T9 refuses: a rung above the known seal that is proved only from the genesis.
#[test]
fn later_seals_are_proved_from_the_known_seal() {
    let club = Club::new();
    let chain = club.members.node.ladder(&club.id).unwrap();
    let above = |height| {
        Vec::from_iter(
            chain
                .build_ladder_for_peer(height, &[])
                .iter()
                .map(CompactProof::to_signers_only_proof),
        )
    };
    let mut ladder = above(0);
    assert!(club.known.proves(&ladder));

    ladder.truncate(club.known.position_in(&ladder).unwrap() + 1);
    let start = LightSealState::genesis(club.members.page(&club.id).page().genesis());
    let light = start.follow(&ladder).unwrap().unwrap();
    let false_rungs = snapshot(&club.founder, &club.id).proofs;
    let now = club.members.node.timestamp();
    assert!(light.verify_ladder_from_known_seal(Some(club.known), &false_rungs, now).is_err());

    ladder.extend(false_rungs);
    assert!(!club.known.proves(&ladder));

    let true_rungs = above(club.known.height);
    let followed =
        light.verify_ladder_from_known_seal(Some(club.known), &true_rungs, now).unwrap().unwrap();
    assert_eq!(followed.newest.id, club.members.page(&club.id).page().seal());
}

/// T9 accepts: an old known seal after later changes of the roster, a checkpoint and a shortening.
#[test]
fn an_old_known_seal_stays_provable() {
    let club = Club::new();
    let newer = remove(&club.members, &club.id, 4, &[1, 2, 3]);
    club.seal_names((djdns_node::limits::CHECKPOINT_RECORDS_MIN / 4) as u8);

    let from_checkpoint = club.members.again().again();
    let shortened = club.members.again();
    shortened.node.shorten_log(shortened.node.capture_cut_point(&club.id).unwrap()).unwrap();

    for home in [&club.members, &from_checkpoint, &shortened, &shortened.again()] {
        assert_eq!(home.node.ladder(&club.id).unwrap().known_seal(), Some(newer));
        assert!(club.is_proved_by(home, club.known));
        assert!(club.is_proved_by(home, newer));
    }
}

/// T9 refuses: to call a copy false before a peer has proved the known seal.
#[test]
fn a_stored_copy_is_compared_with_the_known_seal() {
    let club = Club::new();
    let behind = club.members.again();
    club.seal_names(2);

    for (copy, peer, expected) in [
        (&behind, &club.members, Some(KnownSealAgreement::Agrees)),
        (&club.founder, &club.members, Some(KnownSealAgreement::Contradicts)),
        (&behind, &club.founder, None),
    ] {
        let whole = Replica::held(&*copy.node, &club.id).unwrap();
        assert_eq!(compare_full_copy(&whole, club.known, &mut source_of(peer)), expected);

        let light = club.light_copy_of(copy);
        assert_eq!(compare_light_copy(&light, club.known, &mut source_of(peer)), expected);
    }
}

#[test]
fn the_genesis_has_a_former_quorum() {
    let club = Club::new();
    let page = club.members.page(&club.id);
    assert!(has_former_quorum(&Roll::from_genesis(page.page().genesis()), &page));

    let ladder = club.members.node.ladder(&club.id).unwrap();
    let (seal, seats) = ladder.milestone_at(club.known.height).unwrap();
    assert!(!has_former_quorum(&Roll::read(seats, &seal.state_root).unwrap(), &page));
}

/// T4 accepts: any rival of a recent seal as a reason to stop.
/// T4 refuses: to stop for a rival of an old seal whose signers have lost their power.
#[test]
fn a_powerless_rival_stops_only_a_recent_seal() {
    for (days, is_frozen) in [(6, true), (8, false)] {
        let Club { id, members, founder, rival, .. } = Club::new();
        members.clock.fetch_add(days * DAY, Ordering::Relaxed);
        assert_eq!(members.node.forks(&id, &founder.node.key(), vec![rival]), [Verdict::New]);

        for home in [&members, &members.again()] {
            let forks = Replica::held(&*home.node, &id).unwrap().forks;
            assert_eq!(forks.open().count(), usize::from(is_frozen));
            assert_eq!(find_undecided_rival(&home.node, &id).is_some(), !is_frozen);
        }
        if !is_frozen {
            members.pass(&id, 77, &[1, 2, 3]);
            assert_eq!(members.page(&id).page().height(), 7);
        }
    }
}

/// T4 accepts: a rival of an old seal as a reason to stop, if its signers still have their seats.
#[test]
fn a_rival_of_present_seats_stops_the_page() {
    let Club { id, members, .. } = Club::new();
    let twin = members.again();
    members.clock.fetch_add(61, Ordering::Relaxed);
    members.pass(&id, 7, &[1, 2, 3]);
    twin.pass(&id, 8, &[1, 2, 3]);

    members.clock.fetch_add(30 * DAY, Ordering::Relaxed);
    let rival = SealRecord::decode(&twin.sealed(&id).record).unwrap();
    members.node.forks(&id, &key(99).public(), vec![rival]);
    assert_eq!(Replica::held(&*members.node, &id).unwrap().forks.open().count(), 1);
}

/// T4 refuses: a seal on top of a snapshot of another history, as evidence against a recent seal.
#[test]
fn a_bundle_has_to_show_where_it_diverges() {
    let club = Club::new();
    let Club { id, members, founder, .. } = &club;
    members.clock.fetch_add(30 * DAY, Ordering::Relaxed);
    club.seal_names(4);

    founder.node.shorten_log(founder.node.capture_cut_point(id).unwrap()).unwrap();
    founder.node.submit(&[name_node(id, FOUNDER, founder)]).unwrap();
    assert_eq!(founder.page(id).page().height(), members.page(id).page().height());

    assert!(import(members, founder, id, true).unwrap_err().contains("another history"));
    assert_eq!(Replica::held(&*members.node, id).unwrap().forks.open().count(), 0);
}

/// T9 refuses: the founder's history as the repair of a log that is damaged below her removal.
#[test]
fn a_repair_does_not_return_to_former_keys() {
    let Club { id, members, founder, .. } = Club::new();
    raise_repair_floor(&members.node, &id).unwrap();
    let intact = members.again();

    let log = members.node.store.log_path(&id);
    let mut bytes = members.disk.bytes(&log);
    bytes[2000..2100].fill(0);
    members.disk.set_bytes(&log, &bytes);

    let damaged = members.again();
    assert!(import(&damaged, &founder, &id, true).is_err());
    import(&damaged, &intact, &id, true).unwrap();
    assert_eq!(damaged.page(&id).page().head(), intact.page(&id).page().head());
}

#[test]
fn a_dropped_known_seal_is_proved_from_the_log() {
    let club = Club::new();
    let node = &club.members.node;

    // Each move of a seat makes a milestone, and no rung.
    let move_seat = |number: u16| {
        club.members.clock.fetch_add(61, Ordering::Relaxed);
        let mut presence = Presence::new(key(4).public().raw(), node.milliseconds());
        presence.node = vec![key(20 + (number % 2) as u8).public().raw()];
        let presence = Statement::sign(&club.id, Body::Presence(presence), &key(4)).unwrap();
        node.submit(&[presence]).unwrap();
    };
    (0..4).for_each(move_seat);
    let known = node.ladder(&club.id).unwrap().known_seal().unwrap();
    assert!(club.is_proved_by(&club.members, known));

    (4..1030).for_each(move_seat);
    assert!(!club.is_proved_by(&club.members, known));
    assert_eq!(recall::requested_height(node, &club.id), Some(known.height));

    recall::rebuild_requested_milestone(node, &club.id);
    assert!(club.is_proved_by(&club.members, known));
}
