//! Tests of forks by two copies of a node key, and of the operator's decision.

use std::assert_matches;

use crate::{
    Api, attestations, pages::resolve_fork_and_report, proposal_list, upload::import_and_report,
};
use djdns_api::{
    failure::Failure, page::ImportOutcome, problem::ProblemArea, report::ForkChoiceReport,
    text::pages as remarks,
};
use djdns_governance::limits::SEALS_REPLAYED_MAX;
use djdns_page::entry::RecordSets;
use djdns_sync::Event;

use super::{
    network::TestNetwork,
    steps::{clock, home, seal, sealer},
    *,
};
use djdns_node::verify::verify_page;

fn is_forked(network: &TestNetwork, at: usize, id: &Id) -> bool {
    let member = &network.members[at];
    let is_reported = member.events.contains(&Event::Forked { page: *id });
    assert_eq!(is_reported, member.home.node.forked_at(id).is_some());
    is_reported
}

/// T4 accepts: the other seal, from a peer with another history, at whatever height the two
/// diverge.
/// T4 refuses: to follow either of them further, and to call the peer a liar.
#[test]
fn two_seals_by_copies_of_a_key_are_detected() {
    for seals in [1, 3] {
        let clock = clock();
        let (id, raw) = found("club.ct");
        let a = sealer(11, &clock, &raw, &id, 2);
        let twin = Home::on(a.disk.reboot(KEPT), 11, &clock);
        let [b, c, behind, new] = [12, 13, 14, 15].map(|number| home(number, &clock));
        behind.hold(&raw);
        import_and_report(
            Api::offline(&behind.node),
            a.node.read_whole(&id).unwrap(),
            &mut |_, _, _| {},
        )
        .unwrap();
        let mut one = TestNetwork::new([a, b]);
        let mut two = TestNetwork::new([twin, c]);
        for (network, last) in [(&mut one, 100), (&mut two, 200)] {
            network.connect(0, 1);
            network.want(1, id, "club.ct");
            network.run(60);
            assert_eq!(network.height(1, &id), Some(2));
            (0..seals).for_each(|n| seal(&network.members[0].home, &id, last + n));
            network.run(60);
            assert_eq!(network.height(1, &id), Some(2 + u64::from(seals)));
        }
        let [a, b] = one.members.try_into().ok().unwrap();
        let c = two.members.pop().unwrap();
        let heads = [&b.home, &c.home].map(|home| home.page(&id).page().head());
        assert_ne!(heads[0].seal, heads[1].seal);
        // One node on each side, the one that sealed, one that is behind both, and a new one.
        let mut network = TestNetwork::new([b.home, c.home, a.home, behind, new]);
        network.connect(0, 2);
        network.connect(3, 0);
        network.connect(3, 1);
        network.connect(4, 0);
        network.connect(4, 1);
        network.want(4, id, "club.ct");
        network.connect(0, 1);
        network.run(600);
        for n in 0..4 {
            assert!(is_forked(&network, n, &id), "{seals}: {n}");
            assert_eq!(network.members[n].home.node.forked_at(&id), Some(3), "{seals}: {n}");
        }
        for (n, head) in heads.iter().enumerate() {
            assert_eq!(network.members[n].home.page(&id).page().head(), *head);
            assert_eq!(network.members[n].home.again().node.forked_at(&id), Some(3));
        }
        // A node that took a snapshot above the fork cannot judge the other history, and reports
        // it.
        assert!(heads.contains(&network.members[4].home.page(&id).page().head()));
        let is_stuck = |event: &Event| matches!(event, Event::Stuck { why, .. } if why.to_text().contains("another history"));
        assert!(network.members[4].events.iter().any(is_stuck), "{:?}", network.members[4].events);
        // The page is not sealed any further.
        clock.fetch_add(3600, Ordering::Relaxed);
        network.members[2].home.node.seal_due();
        assert_eq!(network.height(2, &id), Some(2 + u64::from(seals)));
        network.check_no_lies();
    }
}

/// A page with an initial entry. Without one, its genesis would be all of it.
fn furnished() -> (Id, RawPage) {
    let name = Name::parse("club.ct").unwrap();
    let owner = Owner::parse("home", &name).unwrap();
    let loose = [(RecordType::A, 60, vec![192, 0, 2, 99])];
    let sets = RecordSets::gather(loose, &owner, &name).unwrap();
    let roster = roster_rows((1..=5).map(|n| (key(n).public(), 1)));
    let genesis = RawGenesis::new(name, roster, Parameters::default(), BEGIN, Id::ZERO);
    let (page, raw) = Page::found(genesis, [(owner, sets)]).unwrap();
    (page.id(), raw)
}

/// Six connected nodes that know of a fork above height 2, with this many seals on each side. Nodes
/// 0, 2 and 4 hold the seals of one copy of a key, 1 and 5 those of the other, 3 those of either.
/// Node 2 has the key.
fn parted(seals: u8) -> (TestNetwork, Id, [Id; 2], Arc<AtomicU64>) {
    let (network, _, id, firsts, clock) = parted_with_twin(seals);
    (network, id, firsts, clock)
}

/// [`parted`], with the other copy of the key, which is not connected.
fn parted_with_twin(seals: u8) -> (TestNetwork, Home, Id, [Id; 2], Arc<AtomicU64>) {
    let clock = clock();
    let (id, raw) = furnished();
    let a = sealer(11, &clock, &raw, &id, 2);
    let twin = Home::on(a.disk.reboot(KEPT), 11, &clock);
    let others: Vec<Home> = (12..17).map(|number| home(number, &clock)).collect();
    for other in &others {
        other.hold(&raw);
        import_and_report(
            Api::offline(&other.node),
            a.node.read_whole(&id).unwrap(),
            &mut |_, _, _| {},
        )
        .unwrap();
    }
    let [b, c, behind, e, f] = others.try_into().ok().unwrap();
    let mut firsts = Vec::new();
    for (sealer, followers, last) in [(&a, [&b, &e], 100), (&twin, [&c, &f], 200)] {
        (0..seals).for_each(|n| seal(sealer, &id, last + n));
        for follower in followers {
            import_and_report(
                Api::offline(&follower.node),
                sealer.node.read_whole(&id).unwrap(),
                &mut |_, _, _| {},
            )
            .unwrap();
        }
        let seals = seals_of(sealer, &id);
        firsts.push(seals[2].seal.id());
    }
    let mut network = TestNetwork::new([b, c, a, behind, e, f]);
    for (one, other) in [(0, 2), (0, 1), (0, 3), (1, 3), (0, 4), (1, 5), (4, 5)] {
        network.connect(one, other);
    }
    network.run(600);
    (0..6).for_each(|n| assert!(is_forked(&network, n, &id), "{n}"));
    (network, twin, id, firsts.try_into().unwrap(), clock)
}

fn seals_of(home: &Home, id: &Id) -> Vec<SealRecord> {
    let page_log = home.node.read_whole(id).unwrap();
    let seals = page_log.said.iter().filter(|(kind, _)| *kind == Kind::Seal);
    seals.map(|(_, bytes)| SealRecord::decode(bytes).unwrap()).collect()
}

fn decide(home: &Home, page: &Id, seal: &Id) -> Result<ForkChoiceReport, Failure> {
    resolve_fork_and_report(Api::offline(&home.node), &page.to_string(), &seal.to_string()[..12])
}

fn head(network: &TestNetwork, at: usize, id: &Id) -> Id {
    network.members[at].home.page(id).page().seal()
}

/// T4 accepts: the operator's decision, for the held seal and for the other one, while other nodes
/// keep sending the evidence; it survives a restart, and the page goes on.
/// T4 refuses: to stop a page again for a decided fork, and to follow the rejected seal.
#[test]
fn a_decision_holds_while_others_keep_the_evidence() {
    for seals in [1, 3] {
        let (mut network, id, [ours, _], clock) = parted(seals);
        let height = 2 + u64::from(seals);
        for (n, member) in network.members[..4].iter().enumerate() {
            let on_ours = seals_of(&member.home, &id)[2].seal.id() == ours;
            member.home.check_records(&id);
            let chosen = decide(&member.home, &id, &ours).unwrap();
            assert_eq!((chosen.gone > 0, chosen.page.forked), (!on_ours, None), "{n}");
            assert_eq!(chosen.at.seal, ours);
        }
        network.run(600);
        // The node with the key goes on sealing.
        seal(&network.members[2].home, &id, 50);
        network.run(600);
        for n in 0..4 {
            let member = &network.members[n].home;
            for member in [member, &member.again()] {
                assert_eq!(member.page(&id).page().height(), height + 1, "{seals}: {n}");
                assert_eq!(member.node.forked_at(&id), None, "{seals}: {n}");
                assert_eq!(head(&network, n, &id), head(&network, 2, &id));
                let verified =
                    verify_page(&member.node, &member.page(&id), true, &mut |_, _, _| {});
                assert_eq!(verified.unwrap().height, height + 1);
                member.check_records(&id);
                let report = Api::offline(&member.node).page_details(&member.page(&id), 0);
                assert_eq!(report.decided.len(), 1, "{:?}", report.decided);
            }
        }
        network.check_equal(0, 1, &id);
        // A peer at a lower height is in sync only if it has the same history.
        for (at, peer, is_elsewhere) in [(0, 4, false), (1, 0, false), (1, 5, true)] {
            let key = network.members[peer].home.node.key();
            let progress = network.members[at].sync.progress(&id).unwrap();
            let beside = progress.peers.iter().find(|beside| beside.key == key).unwrap();
            let found = (beside.is_elsewhere, beside.is_matched);
            assert_eq!(found, (is_elsewhere, !is_elsewhere), "{seals}: {at} {peer}");
            assert!(progress.is_in_step, "{seals}: {at}");
        }
        // Nodes without a decision stay stopped, and keep sending the evidence.
        for n in [4, 5] {
            assert_eq!(network.height(n, &id), Some(height));
            assert_eq!(network.members[n].home.node.forked_at(&id), Some(3));
        }
        // This holds later too, and with new connections.
        network.disconnect(1, 5);
        network.connect(1, 4);
        network.connect(2, 5);
        clock.fetch_add(7200, Ordering::Relaxed);
        network.run(7200);
        assert!((0..4).all(|n| network.members[n].home.node.forked_at(&id).is_none()));
        network.check_no_lies();
    }
}

/// T4 accepts: a second decision for the other seal, which brings back what the first removed.
#[test]
fn a_decision_can_be_taken_back_by_another() {
    let (mut network, id, [ours, theirs], _) = parted(3);
    let before = head(&network, 1, &id);
    decide(&network.members[1].home, &id, &ours).unwrap();
    network.run(60);
    assert_eq!(head(&network, 1, &id), head(&network, 4, &id), "those of who has not decided, too");
    let chosen = decide(&network.members[1].home, &id, &theirs).unwrap();
    assert_eq!(chosen.gone, 3);
    network.run(60);
    assert_eq!(head(&network, 1, &id), before);
    assert_eq!(network.members[1].home.again().page(&id).page().seal(), before);
    network.check_no_lies();
}

/// T4, S5: a node that waits for the chosen seal makes none in its place, and jumps over none.
#[test]
fn a_page_waits_for_the_chosen_seal_and_no_other() {
    let (network, id, [ours, theirs], clock) = parted(3);
    // This node has no connection.
    let home = &network.members[2].home;
    let chosen = decide(home, &id, &theirs).unwrap();
    assert_eq!((chosen.page.height, chosen.gone), (2, 3));
    clock.fetch_add(7200, Ordering::Relaxed);
    home.node.seal_due();
    let home = home.again();
    home.node.seal_due();
    assert_eq!(home.page(&id).page().height(), 2);
    assert_eq!(home.node.seal_wait_reason(&id), Some(SealWaitReason::AwaitsChosenSeal));
    assert_eq!(
        home.node.seal_held_back_problem(&id),
        None,
        "the missing seal has a report of its own"
    );
    let waits = Api::offline(&home.node).describe_problems(&[ProblemArea::Sealing]);
    assert!(waits.iter().any(|line| line.contains("waits for the seal")), "{waits:?}");
    home.pass(&id, 60, &[1, 2, 3]);
    let page = home.page(&id);
    assert!(!home.node.view().load().page(&id).unwrap().meta().fresh, "a better one is known");
    let words = format!("waits for the seal {} at height 3", theirs.short());
    let freshness =
        attestations::build_report(Api::offline(&home.node), &page).freshness.to_string();
    let shown = Api::offline(&home.node).page_details(&page, 0);
    let list = proposal_list::list_proposals(Api::offline(&home.node), &page, false, 0);
    let unsealed =
        list.proposals.iter().find_map(|proposal| proposal.delay.as_ref().map(ToString::to_string));
    for said in [
        freshness,
        shown.freshness.to_string(),
        remarks::format_page_remarks(&shown.summary),
        unsealed.unwrap(),
    ] {
        assert!(said.contains(&words), "{said}");
    }
    // A bundle and a snapshot of the rejected history are refused.
    let other = &network.members[4].home;
    let page_log = || other.node.read_whole(&id).unwrap();
    let failure =
        import_and_report(Api::offline(&home.node), page_log(), &mut |_, _, _| {}).unwrap_err();
    assert!(failure.to_string().contains("but you chose"), "{failure}");
    let refused = Replica::adopt(&*home.node, snapshot(other, &id)).unwrap_err();
    assert_matches!(&refused, HistoryRefusal::NotNow(why) if why.contains("you chose"));
    assert_eq!(home.page(&id).page().height(), 2);
    // A bundle and a snapshot of the chosen history are accepted.
    let again = home.again();
    let right = &network.members[5].home;
    Replica::adopt(&*again.node, snapshot(right, &id)).unwrap();
    import_and_report(
        Api::offline(&home.node),
        right.node.read_whole(&id).unwrap(),
        &mut |_, _, _| {},
    )
    .unwrap();
    for home in [home, again] {
        assert_eq!(home.page(&id).page().seal(), right.page(&id).page().seal());
        assert_eq!(Api::offline(&home.node).page_row(&home.page(&id)).awaited, None);
        assert_ne!(home.node.seal_wait_reason(&id), Some(SealWaitReason::AwaitsChosenSeal));
    }
    assert_ne!(ours, theirs);
}

/// T4 accepts: a second decision while the first chosen seal is still missing.
#[test]
fn a_decision_can_change_while_its_seal_is_missing() {
    let (network, id, [ours, theirs], _) = parted(3);
    let home = &network.members[0].home;
    let waits = decide(home, &id, &theirs).unwrap();
    assert_eq!((waits.gone, waits.page.height), (3, 2));
    let again = decide(home, &id, &theirs).unwrap();
    assert_eq!((again.gone, again.page.height), (0, 2), "it is said twice");
    let back = decide(home, &id, &ours).unwrap();
    // The lowest removed seal is kept whole, with the statements that it lists.
    assert_eq!(back.page.height, 3);
    for home in [home, &home.again()] {
        assert_eq!(home.page(&id).page().seal(), ours);
        verify_page(&home.node, &home.page(&id), true, &mut |_, _, _| {}).unwrap();
    }
    assert_eq!(decide(home, &id, &theirs).unwrap().page.height, 2);
    assert_eq!(home.node.decisions(&id)[0].stood, 5, "what secondaries may have of the first");
}

/// T4 accepts: to follow peers as soon as the operator decides as they did, however long they were
/// avoided before.
#[test]
fn a_decision_shared_with_peers_syncs_at_once() {
    let (mut network, id, [ours, theirs], _) = parted(1);
    for (n, seal) in [(0, ours), (2, ours), (3, ours), (1, theirs), (5, theirs)] {
        decide(&network.members[n].home, &id, &seal).unwrap();
    }
    for n in 0..10 {
        seal(&network.members[2].home, &id, 20 + n);
        network.run(60);
    }
    assert_eq!((network.height(0, &id), network.height(1, &id)), (Some(13), Some(3)));
    // The operator is told that peers decided otherwise.
    let is_stuck = |event: &Event| matches!(event, Event::Stuck { why, .. } if why.to_text().contains("decided"));
    assert!(network.members[1].events.iter().any(is_stuck), "{:?}", network.members[1].events);
    decide(&network.members[1].home, &id, &ours).unwrap();
    network.run(5);
    assert_eq!(head(&network, 1, &id), head(&network, 0, &id));
    network.check_no_lies();
}

/// A snapshot of another history has no seal that could be judged, and its bundle is refused.
#[test]
fn a_bundle_of_another_history_is_refused() {
    let (network, id, _, clock) = parted(3);
    let jumped = home(90, &clock);
    Replica::adopt(&*jumped.node, snapshot(&network.members[5].home, &id)).unwrap();
    let clean = home(91, &clock);
    clean.hold(&furnished().1);
    Replica::adopt(&*clean.node, snapshot(&network.members[0].home, &id)).unwrap();
    let page_log = jumped.node.read_whole(&id).unwrap();
    let failure =
        import_and_report(Api::offline(&clean.node), page_log, &mut |_, _, _| {}).unwrap_err();
    assert!(failure.to_string().contains("contains another history of club.ct,"), "{failure}");
}

/// Statements that count below the removed seals are kept.
#[test]
fn statements_stay_open_when_their_seals_go() {
    let (network, id, [_, theirs], _) = parted(1);
    let home = &network.members[0].home;
    let sealed = seals_of(home, &id)[2].contents.operations.clone();
    assert_eq!(sealed.len(), 1);
    assert!(home.page(&id).proposal(&sealed[0]).is_none());
    decide(home, &id, &theirs).unwrap();
    for home in [home, &home.again()] {
        assert!(home.page(&id).proposal(&sealed[0]).is_some(), "it was approved below as well");
        verify_page(&home.node, &home.page(&id), true, &mut |_, _, _| {}).unwrap();
    }
}

#[test]
fn an_impossible_choice_is_explained() {
    let (network, id, [ours, theirs], clock) = parted(1);
    let home = &network.members[0].home;
    let check = |digits: &str, expect: &str| {
        let failure =
            resolve_fork_and_report(Api::offline(&home.node), &id.to_string(), digits).unwrap_err();
        assert!(failure.to_string().contains(expect), "{digits}: {failure}");
    };
    check("000000", "one of these");
    check("000000", &theirs.short().to_string());
    check("", "several seals");
    let (other, raw) = found("other.ct");
    let fresh = self::home(40, &clock);
    fresh.hold(&raw);
    let failure = decide(&fresh, &other, &ours).unwrap_err();
    assert!(failure.to_string().contains("is not forked"), "{failure}");
    // The same decision is written only once.
    decide(home, &id, &ours).unwrap();
    let bytes = home.node.store.bytes(&id);
    decide(home, &id, &ours).unwrap();
    assert_eq!(home.node.store.bytes(&id), bytes);
}

/// A snapshot of a page as this node holds it.
pub(super) fn snapshot(from: &Home, id: &Id) -> Snapshot {
    let page = from.page(id);
    Snapshot {
        genesis: page.page().genesis().encode(),
        proofs: from.node.ladder(id).unwrap().above(0),
        state: page.page().state().clone(),
        window: from.node.window(id).unwrap(),
    }
}

/// T4 accepts: both seals of a height that was jumped over, if a state below is held.
/// T4 refuses: to drop the only state there is.
#[test]
fn seals_of_a_skipped_height_can_be_chosen() {
    let (network, id, [ours, theirs], clock) = parted(3);
    let [left, right] = [0, 1].map(|n| &network.members[n].home);
    let page_log = |from: &Home| from.node.read_whole(&id).unwrap();
    let jumped = |number: u8, below: bool| {
        let home = home(number, &clock);
        if below {
            home.hold(&furnished().1);
        }
        Replica::adopt(&*home.node, snapshot(left, &id)).unwrap();
        assert_eq!(
            import_and_report(Api::offline(&home.node), page_log(right), &mut |_, _, _| {})
                .unwrap()
                .outcome,
            ImportOutcome::Fork
        );
        home.again()
    };
    // The founding state below is held.
    let home = jumped(60, true);
    let chosen = decide(&home, &id, &ours).unwrap();
    assert_eq!((chosen.gone, chosen.page.forked, chosen.page.height), (0, None, 5));
    let chosen = decide(&home, &id, &theirs).unwrap();
    assert_eq!((chosen.gone, chosen.page.height), (5, 0));
    for home in [&home, &home.again()] {
        let refused = Replica::adopt(&*home.node, snapshot(left, &id)).unwrap_err();
        assert_matches!(&refused, HistoryRefusal::NotNow(why) if why.contains("you chose"));
        let failure =
            import_and_report(Api::offline(&home.node), page_log(left), &mut |_, _, _| {})
                .unwrap_err();
        assert!(failure.to_string().contains("but you chose"), "{failure}");
    }
    let again = home.again();
    import_and_report(Api::offline(&home.node), page_log(right), &mut |_, _, _| {}).unwrap();
    Replica::adopt(&*again.node, snapshot(right, &id)).unwrap();
    for home in [&home, &home.again(), &again, &again.again()] {
        assert_eq!(home.page(&id).page().seal(), right.page(&id).page().seal());
        let decisions = home.node.decisions(&id);
        assert_eq!((home.node.forked_at(&id), decisions.len()), (None, 1));
        assert_eq!(decisions[0].stood, 5, "what secondaries may have");
    }
    // Back to the first seal, for which there is no certificate among the evidence.
    assert_eq!(decide(&again, &id, &ours).unwrap().at.seal, ours);
    import_and_report(Api::offline(&again.node), page_log(left), &mut |_, _, _| {}).unwrap();
    assert_eq!(again.page(&id).page().seal(), left.page(&id).page().seal());
    // No state below is held.
    let home = jumped(61, false);
    let bytes = home.node.store.bytes(&id);
    let failure = decide(&home, &id, &theirs).unwrap_err();
    assert!(failure.to_string().contains("`djdns page forget club.ct.`"), "{failure}");
    assert_eq!((home.node.store.bytes(&id), home.node.forked_at(&id)), (bytes, Some(3)));
    decide(&home, &id, &ours).unwrap();
    assert_eq!(home.again().node.forked_at(&id), None);
}

/// T4 refuses: to fetch again and again a state that cannot be installed.
/// T4 accepts: the same state where the operator decided for it.
#[test]
fn the_state_of_another_history_is_not_fetched() {
    let (old, ahead, id, [ours, theirs], clock) = parted_with_twin(1);
    let left = &old.members[0].home;
    let decided = Home::on(left.disk.reboot(KEPT), 70, &clock);
    decide(&decided, &id, &ours).unwrap();
    let undone = Home::on(old.members[4].home.disk.reboot(KEPT), 71, &clock);
    decide(&undone, &id, &theirs).unwrap();
    let jumped = home(72, &clock);
    Replica::adopt(&*jumped.node, snapshot(left, &id)).unwrap();
    // The other history goes far ahead, by the copied key.
    let seals = SEALS_REPLAYED_MAX as u8 + 2;
    (0..seals).for_each(|n| seal(&ahead, &id, n));
    let top = 3 + u64::from(seals);
    assert_eq!(ahead.page(&id).page().height(), top);
    let mut network = TestNetwork::new([ahead, decided, undone, jumped]);
    (1..4).for_each(|n| network.connect(0, n));
    network.run(60);
    assert_eq!(
        (1..4).map(|n| network.height(n, &id)).collect::<Vec<_>>(),
        [Some(3), Some(top), Some(3)]
    );
    let bytes =
        |network: &TestNetwork| [1, 3].map(|n| network.members[n].home.node.store.bytes(&id));
    let before = bytes(&network);
    // By this time node 0 knows of the fork.
    assert!(is_forked(&network, 0, &id));
    decide(&network.members[0].home, &id, &theirs).unwrap();
    for n in 0..20 {
        seal(&network.members[0].home, &id, 100 + n);
        network.run(60);
    }
    assert_eq!(bytes(&network), before, "nothing more was written");
    network.check_no_lies();
}

/// T4 accepts: evidence of two complete histories, however far one is ahead: both nodes learn of
/// the other's seal.
#[test]
fn a_fork_is_found_however_far_one_side_has_gone() {
    let clock = clock();
    let (id, raw) = furnished();
    let a = sealer(11, &clock, &raw, &id, 2);
    let twin = Home::on(a.disk.reboot(KEPT), 11, &clock);
    (0..3).for_each(|n| seal(&a, &id, n));
    let left = home(80, &clock);
    left.hold(&raw);
    import_and_report(Api::offline(&left.node), a.node.read_whole(&id).unwrap(), &mut |_, _, _| {})
        .unwrap();
    (0..SEALS_REPLAYED_MAX as u8 + 6).for_each(|n| seal(&twin, &id, 100 + n));
    let mut network = TestNetwork::new([twin, left]);
    network.connect(0, 1);
    network.run(600);

    for n in 0..2 {
        assert!(is_forked(&network, n, &id), "{n}");
        assert_eq!(network.members[n].home.node.forked_at(&id), Some(3), "{n}");
    }
    network.check_no_lies();
}

/// Whether a newcomer to a page that was quiet for three months reports another history, when it meets a peer that has
/// missed some seals before that time and one after it.
fn newcomer_reports_other_history(missed: u8, has_diverged: bool) -> bool {
    let clock = clock();
    let (id, raw) = furnished();
    let host = sealer(11, &clock, &raw, &id, 2);
    let twin = Home::on(host.disk.reboot(KEPT), 11, &clock);
    seal(&twin, &id, 200);
    seal(&host, &id, 100);

    let peer = home(12, &clock);
    let log = if has_diverged { &twin } else { &host }.node.read_whole(&id).unwrap();
    peer.hold(&raw);
    import_and_report(Api::offline(&peer.node), log, &mut |_, _, _| {}).unwrap();
    (0..missed).for_each(|n| seal(&host, &id, 101 + n));

    clock.fetch_add(90 * 24 * 3600, Ordering::Relaxed);
    let mut network = TestNetwork::new([host, home(13, &clock)]);
    network.connect(0, 1);
    network.want(1, id, "club.ct");
    network.run(60);
    seal(&network.members[0].home, &id, 150);
    network.run(60);
    assert!(network.height(1, &id) > Some(3 + u64::from(missed)));

    let newcomer = network.members.pop().unwrap().home;
    let mut network = TestNetwork::new([newcomer, peer]);
    network.connect(0, 1);
    network.run(600);
    network.check_no_lies();

    let is_report = |event: &Event| matches!(event, Event::Stuck { .. } | Event::Forked { .. });
    if !has_diverged {
        assert_eq!(network.height(1, &id), network.height(0, &id));
        assert_eq!(network.members[1].events.iter().find(|event| is_report(event)), None);
    }
    network.members[0].events.iter().any(is_report)
}

/// T4 refuses: to take a seal that is only forgotten here for another history.
/// T4 accepts: the report, if the local history is known to have another seal at that height.
#[test]
fn a_newcomer_to_a_quiet_page_reports_no_fork() {
    for missed in [0, 1, 4] {
        assert!(!newcomer_reports_other_history(missed, false), "{missed}");
    }
    for missed in [0, 1] {
        assert!(newcomer_reports_other_history(missed, true), "{missed}");
    }
}
