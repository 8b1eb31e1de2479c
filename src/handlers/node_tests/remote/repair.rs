//! Tests of seals whose statements were replaced, and of damaged logs that are repaired.

use std::path::PathBuf;

use crate::{Api, upload::import_and_report};
use djdns_dns::Trouble;
use djdns_governance::limits::SEALS_REPLAYED_MAX;
use djdns_store::{Cursor, Vote, disk::Disk};

use super::{
    network::TestNetwork,
    steps::{clock, home, seal, sealer},
    *,
};
use djdns_node::verify::verify_page;

fn file(id: &Id, name: &str) -> PathBuf {
    Path::new("/data/pages").join(id.to_string()).join(name)
}

fn presence(id: &Id, who: u8, sequence: u64, node: &Home) -> Statement {
    let named = Presence::new(key(who).public().raw(), sequence);
    let presence = Presence { node: vec![node.node.key().raw()], ..named };
    Statement::sign(id, Body::Presence(presence), &key(who)).unwrap()
}

#[track_caller]
fn check_sound(home: &Home, id: &Id) {
    for home in [home, &home.again()] {
        let verified = verify_page(&home.node, &home.page(id), true, &mut |_, _, _| {});
        verified.map_err(|failure| failure.to_string()).unwrap();
        assert_eq!(home.node.statements_missing_for_repair(id), []);
        home.check_records(id);
    }
}

/// Restarts a node with a log that lacks a statement.
fn restarted_without(home: &Home, id: &Id, statement: &Id) -> Home {
    let mut records = Vec::new();
    home.node.store.read(id, Cursor::START, &mut |record| records.push(record)).unwrap();
    records.retain(|record| record.id != *statement);
    home.node.store.replace(id, [9; 8], records).unwrap();
    home.again()
}

/// Two nodes at height 4, and the statements that seal 3 lists. The first node seals alone.
fn pair() -> (Home, Home, Id, Vec<Statement>) {
    let clock = clock();
    let (id, raw) = found("club.ct");
    let a = sealer(11, &clock, &raw, &id, 2);
    let b = home(12, &clock);
    clock.fetch_add(61, Ordering::Relaxed);
    let listed = a.pass(&id, 3, &[1, 2, 3]);
    seal(&a, &id, 4);
    import_and_report(Api::offline(&b.node), a.node.read_whole(&id).unwrap(), &mut |_, _, _| {})
        .unwrap();
    (a, b, id, listed)
}

fn synced(a: Home, b: Home) -> TestNetwork {
    let mut network = TestNetwork::new([a, b]);
    network.connect(0, 1);
    network.run(20);
    network.check_no_lies();
    network
}

/// S1 accepts: a seal that this node decides, with statements that it has fetched only for that seal.
#[test]
fn a_seal_is_stored_with_replaced_statements() {
    let (a, b, id, clock) = two();
    let hosts = (1..=5).map(|who| presence(&id, who, BEGIN, if who <= 3 { &a } else { &b }));
    a.node.submit(&hosts.collect::<Vec<_>>()).unwrap();
    let mut network = synced(a, b);
    for turn in 1..=6 {
        let [a, b] = [0, 1].map(|n| &network.members[n].home);
        clock.fetch_add(61, Ordering::Relaxed);
        let proposer = a.page(&id).electorate().proposer(0);
        let on = if proposer == Some(a.node.key().raw()) { a } else { b };
        let before = on.page(&id).page().height();
        let first = presence(&id, 1, BEGIN + 2 * turn, a);
        on.node.submit(std::slice::from_ref(&first)).unwrap();
        on.node.submit(&[presence(&id, 1, BEGIN + 2 * turn + 1, a)]).unwrap();
        network.run(5);
        for member in &network.members {
            assert_eq!(member.home.page(&id).page().height(), before + 1);
            assert_eq!(member.home.page(&id).sealed_presence(&key(1).public()), Some(&first));
            check_sound(&member.home, &id);
        }
        clock.fetch_add(61, Ordering::Relaxed);
        network.members.iter().for_each(|member| member.home.node.seal_due());
        network.run(5);
    }
}

/// T3 accepts: a page below its highest height while it is repaired, and its repair from a peer.
/// T3 refuses: votes, attestations and local changes until then.
#[test]
fn a_missing_statement_is_fetched_from_a_peer() {
    let (a, b, id, listed) = pair();
    // Only the damaged log has the last seal and this proposal.
    seal(&a, &id, 5);
    let open = a.pass(&id, 6, &[1]);
    let head = a.page(&id).page().head();
    let journal = a.node.store.vote(&id, &a.node.key().raw());
    let a = restarted_without(&a, &id, &listed[0].id());
    for a in [&a, &a.again()] {
        let view = a.node.view().load();
        assert_eq!(view.trouble(&id), Some(Trouble::Damaged));
        assert!(view.page(&id).is_some_and(|page| !page.meta().fresh && page.meta().serial == 2));
        assert!(a.node.repair_refusal(&id).unwrap().to_string().contains("up to height 5"));
        a.check_records(&id);
        let refused = a.node.submit(&[presence(&id, 5, BEGIN, a)]).unwrap_err();
        assert!(refused.to_string().contains("is being repaired"), "{refused}");
        a.clock.fetch_add(7 * 3600, Ordering::Relaxed);
        a.node.seal_due();
        assert_eq!(a.page(&id).page().height(), 2);
        assert!(a.node.field(&id).statements().is_empty());
        assert_eq!(
            a.node.store.vote(&id, &a.node.key().raw()).ok(),
            journal.as_ref().ok().copied()
        );
    }
    assert!(a.disk.exists(&file(&id, "log.damaged-1")).unwrap());
    let network = synced(a.again(), b);
    network.check_equal(0, 1, &id);
    let a = &network.members[0].home;
    assert_eq!((a.page(&id).page().head(), a.node.repair_refusal(&id)), (head, None));
    assert_eq!(
        a.page(&id).proposal(&open[0].id()).map(|proposal| proposal.cast().count()),
        Some(1)
    );
    assert_eq!(a.node.view().load().trouble(&id), None);
    check_sound(a, &id);
    seal(a, &id, 7);
}

#[test]
fn a_snapshot_repairs_what_no_peer_has() {
    let (a, b, id, listed) = pair();
    let open = presence(&id, 5, BEGIN, &b);
    b.node.submit(std::slice::from_ref(&open)).unwrap();
    (0..=SEALS_REPLAYED_MAX).for_each(|n| seal(&a, &id, 10 + n as u8));
    // This peer has the page from a snapshot.
    let mut network = TestNetwork::new([a, home(13, &b.clock)]);
    network.connect(0, 1);
    network.want(1, id, "club.ct");
    network.run(20);
    let c = network.members.remove(1).home;
    let network = synced(restarted_without(&b, &id, &listed[0].id()), c);
    network.check_equal(0, 1, &id);
    let b = &network.members[0].home;
    assert_eq!(b.page(&id).presence(&key(5).public()), Some(&open));
    check_sound(b, &id);
}

#[test]
fn a_log_without_a_ballot_keeps_its_newest_state() {
    let (a, b, id, listed) = pair();
    let b = restarted_without(&b, &id, &listed[1].id());
    assert_eq!((b.page(&id).page().height(), b.node.repair_refusal(&id)), (4, None));
    assert!(verify_page(&b.node, &b.page(&id), true, &mut |_, _, _| {}).is_err());
    check_sound(&synced(a, b).members[1].home, &id);
}

#[test]
fn a_bundle_repairs_a_page() {
    for lost in [0, 1] {
        let (a, b, id, listed) = pair();
        let b = restarted_without(&b, &id, &listed[lost].id());
        import_and_report(
            Api::offline(&b.node),
            a.node.read_whole(&id).unwrap(),
            &mut |_, _, _| {},
        )
        .unwrap();
        assert_eq!(b.page(&id).page().head(), a.page(&id).page().head());
        check_sound(&b, &id);
    }
}

#[test]
#[ignore = "computes for long: tests/run heavy"]
fn a_flipped_bit_is_repaired_wherever_it_is() {
    let (a, b, id, _) = pair();
    a.node.join(&Name::parse("club.ct").unwrap(), &id).unwrap();
    // A fault in the last change looks like an interrupted write.
    let length = a.disk.bytes(&file(&id, "log")).len();
    let open = a.pass(&id, 9, &[1]);
    let log = a.disk.bytes(&file(&id, "log"));
    let step = if std::env::var_os("DJDNS_FULL").is_some() { 7 } else { 131 };
    for at in (0..length).step_by(step) {
        let disk = a.disk.reboot(KEPT);
        let mut damaged = log.clone();
        damaged[at] ^= 1;
        disk.set_bytes(&file(&id, "log"), &damaged);
        let mut network = TestNetwork::new([Home::on(disk, 11, &a.clock), b.again()]);
        network.connect(0, 1);
        for lacking in network.members[0].home.node.pages_to_refetch() {
            network.want(0, lacking.page, &lacking.name.to_string());
        }
        network.run(20);
        // The node's listener reports the end of a repair.
        network.run(5);
        network.check_no_lies();
        network.check_equal(0, 1, &id);
        let repaired = &network.members[0].home;
        assert!(repaired.page(&id).proposal(&open[0].id()).is_some(), "{at}");
        assert_eq!(repaired.disk.bytes(&file(&id, "log.damaged-1")), damaged, "{at}");
        assert!(repaired.node.damaged().is_empty(), "{at}");
        check_sound(repaired, &id);
    }
}

/// G11: a new proposal could take the slot of a lost one that a peer has.
#[test]
fn a_lost_proposal_is_awaited_from_a_peer() {
    let (a, b, id, _) = pair();
    let lost = b.pass(&id, 8, &[1]);
    a.node.admit(&id, &b.node.key(), bytes(&lost));
    let end = b.disk.bytes(&file(&id, "log")).len();
    b.node.submit(&[ballot(&id, &key(5), BEGIN, Id::hash(&[b"later"]))]).unwrap();
    let mut log = b.disk.bytes(&file(&id, "log"));
    log[end - 400..end - 100].fill(0);
    let disk = b.disk.reboot(KEPT);
    disk.set_bytes(&file(&id, "log"), &log);
    let b = Home::on(disk, 12, &b.clock).again();
    assert!(
        b.node
            .repair_refusal(&id)
            .is_some_and(|refusal| refusal.to_string().contains("supplies what was lost"))
    );
    let network = synced(a, b);
    network.check_equal(0, 1, &id);
    let b = &network.members[1].home;
    check_sound(b, &id);
    // Earlier versions can read the repaired log.
    b.node
        .store
        .read(&id, Cursor::START, &mut |record| assert_ne!(record.kind, replay::REPAIR_RECORD_KIND))
        .unwrap();
}

/// S5 refuses: a vote at a height that the journal has passed, and to overwrite that journal.
#[test]
fn a_node_behind_its_journal_does_not_vote() {
    let (a, b, id, _) = two();
    let voter = b.node.key().raw();
    b.node.store.note_vote(&id, &voter, Vote { height: 3, seal: Id::ZERO }).unwrap();
    let hosts = (1..=5).map(|who| presence(&id, who, BEGIN, if who <= 3 { &a } else { &b }));
    let hosts: Vec<Statement> = hosts.collect();
    a.node.submit(&hosts).unwrap();
    b.node.submit(&hosts).unwrap();
    let network = synced(a, b);
    let b = &network.members[1].home.node;
    assert_eq!([0, 1].map(|n| network.height(n, &id)), [Some(0); 2]);
    assert_eq!(b.store.open_height(&id, &voter).unwrap(), None);
    assert!(b.seal_held_back_problem(&id).unwrap().to_string().contains("has voted at height 3"));
}
