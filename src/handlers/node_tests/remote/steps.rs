//! Tests of every way to receive a seal: followed, imported, or by a snapshot.

use std::assert_matches;

use crate::{Api, attestations, proposal_list, upload::import_and_report};
use djdns_api::{page::ImportOutcome, problem::ProblemArea};
use djdns_base::time::date;
use djdns_governance::chain::certificate_chain::verify_from_genesis;
use djdns_sync::Event;

use super::{network::TestNetwork, *};
use djdns_node::limits::SUPERSEDED_TOLD;

pub(crate) fn home(number: u8, clock: &Arc<AtomicU64>) -> Home {
    Home::on(FakeDisk::new(), number, clock)
}

pub(crate) fn clock() -> Arc<AtomicU64> {
    Arc::new(AtomicU64::new(BEGIN + 100))
}

/// A node that seals the page, up to this height.
pub(crate) fn sealer(
    number: u8,
    clock: &Arc<AtomicU64>,
    raw: &RawPage,
    id: &Id,
    height: u8,
) -> Home {
    let home = home(number, clock);
    home.hold(raw);
    home.host(id);
    (1..height).for_each(|n| seal(&home, id, n));
    assert_eq!(home.page(id).page().height(), u64::from(height));
    home
}

/// Adds a seal, with an address that ends in `last`.
pub(crate) fn seal(home: &Home, id: &Id, last: u8) {
    home.clock.fetch_add(61, Ordering::Relaxed);
    home.pass(id, last, &[1, 2, 3]);
}

/// Checks that the certificates lead from the genesis to the newest seal.
#[track_caller]
fn check_certificates(home: &Home, id: &Id) {
    let page = home.page(id);
    let proofs = home.node.ladder(id).unwrap().above(0);
    let known = verify_from_genesis(page.page().genesis(), &proofs).unwrap();
    assert_eq!(known.head, page.page().head());
}

/// N5 accepts: a snapshot from a node that has the page from a snapshot itself, with the seals that
/// operations may name.
#[test]
fn a_snapshot_can_be_taken_from_a_snapshot() {
    let clock = clock();
    let (id, raw) = found("club.ct");
    let a = sealer(11, &clock, &raw, &id, 5);
    let mut network = TestNetwork::new([a, home(12, &clock), home(13, &clock)]);
    network.connect(0, 1);
    network.want(1, id, "club.ct");
    network.run(60);
    network.check_equal(0, 1, &id);
    // It adds a seal of its own above the snapshot.
    seal(&network.members[0].home, &id, 77);
    clock.fetch_add(1, Ordering::Relaxed);
    network.members[0].home.pass(&id, 78, &[1]);
    network.run(60);
    network.check_equal(0, 1, &id);
    network.disconnect(0, 1);
    network.connect(1, 2);
    network.want(2, id, "club.ct");
    network.run(60);
    network.check_equal(0, 2, &id);
    let window = |n: usize| network.members[n].home.node.window(&id).unwrap();
    assert_eq!(window(1), window(0));
    assert_eq!(window(2), window(0));
    assert_eq!(window(2).seals.len(), 6);
    network.check_no_lies();
    (0..3).for_each(|n| check_certificates(&network.members[n].home, &id));
}

/// T1 accepts: the certificates of the newest seal, whichever way it came.
#[test]
fn every_new_seal_extends_the_certificates() {
    let clock = clock();
    let (id, raw) = found("club.ct");
    let a = sealer(11, &clock, &raw, &id, 3);
    check_certificates(&a, &id);
    let [followed, carried] = [12, 13].map(|number| home(number, &clock));
    followed.hold(&raw);
    carried.hold(&raw);
    let page_log = |home: &Home| home.node.read_whole(&id).unwrap();
    import_and_report(Api::offline(&carried.node), page_log(&a), &mut |_, _, _| {}).unwrap();
    let mut network = TestNetwork::new([a, followed, home(14, &clock)]);
    network.connect(0, 1);
    network.connect(0, 2);
    network.want(2, id, "club.ct");
    network.run(60);
    for _ in 0..2 {
        for n in 0..3 {
            network.check_equal(0, n, &id);
            check_certificates(&network.members[n].home, &id);
            check_certificates(&network.members[n].home.again(), &id);
        }
        for carried in [&carried, &carried.again()] {
            assert_eq!(
                carried.page(&id).page().head(),
                network.members[0].home.page(&id).page().head()
            );
            check_certificates(carried, &id);
        }
        seal(&network.members[0].home, &id, 90);
        network.run(60);
        import_and_report(
            Api::offline(&carried.node),
            page_log(&network.members[0].home),
            &mut |_, _, _| {},
        )
        .unwrap();
    }
    // A held page that is behind takes a snapshot.
    let behind = home(15, &clock);
    behind.hold(&raw);
    let last = &network.members[0].home;
    let snapshot = Snapshot {
        genesis: raw.genesis.clone(),
        proofs: last.node.ladder(&id).unwrap().above(0),
        state: last.page(&id).page().state().clone(),
        window: last.node.window(&id).unwrap(),
    };
    Replica::adopt(&*behind.node, snapshot).unwrap();
    check_certificates(&behind, &id);
    check_certificates(&behind.again(), &id);
}

/// N8 accepts: a bundle of a synced page, which adds only the skipped seals, whichever way the page was synced.
#[test]
fn a_bundle_of_a_synced_page_adds_only_history() {
    let clock = clock();
    let (id, raw) = found("club.ct");
    let a = sealer(11, &clock, &raw, &id, 2);
    let from = key(99).public();
    // Three operations in one slot, of which the one with the largest id loses it, and ballots on
    // each.
    let mut three = [201, 202, 203].map(|last| in_slot(&a, &id, last));
    three.sort_by_key(|said| std::cmp::Reverse(said.id()));
    let time = a.node.milliseconds();
    let votes = |n: u64| {
        let who = 2 + n as u8;
        [ballot(&id, &key(who), time + n, three[n as usize].id())]
    };
    for said in three.iter().cloned().chain((0..3).flat_map(votes)) {
        assert_eq!(a.node.admit(&id, &from, bytes(&[said])), [Verdict::New]);
    }
    let mut network = TestNetwork::new([a, home(12, &clock), home(13, &clock)]);
    network.connect(0, 1);
    network.want(1, id, "club.ct");
    network.run(60);
    for n in 0..3 {
        seal(&network.members[0].home, &id, 50 + n);
        network.run(60);
    }
    network.members[0].home.node.admit(
        &id,
        &from,
        bytes(&[ballot(&id, &key(5), time + 9, three[0].id())]),
    );
    network.connect(0, 2);
    network.want(2, id, "club.ct");
    network.run(100);
    let page_log = || network.members[0].home.node.read_whole(&id).unwrap();
    for n in [1, 2] {
        network.check_equal(0, n, &id);
        let home = &network.members[n].home;
        for home in [home, &home.again()] {
            for outcome in [ImportOutcome::Newer, ImportOutcome::Nothing] {
                let carried =
                    import_and_report(Api::offline(&home.node), page_log(), &mut |_, _, _| {})
                        .unwrap();
                assert_eq!((carried.outcome, carried.statements), (outcome, 0), "{n}");
            }
        }
    }
}

/// A change by the fourth participant, in its first slot.
fn in_slot(home: &Home, id: &Id, last: u8) -> Statement {
    let page = home.page(id);
    let owner = Owner::parse("slot", page.page().name()).unwrap();
    let parent = page.version(&Register::Entry(owner.clone()));
    let rdata = vec![Rdata(Ipv4Addr::new(192, 0, 2, last).octets().into())];
    let sets = vec![RecordSet { rtype: RecordType::A, ttl: 60, rdata }];
    let change = Change::SetEntry(SetEntry { owner, parent, sets });
    let author = key(4).public().raw();
    let base = page.page().seal();
    let operation = Operation { author, slot: 0, base, change };
    Statement::sign(id, Body::Operation(operation), &key(4)).unwrap()
}

/// T4 refuses: a seal at a height that was jumped over, which cannot be judged here.
#[test]
fn a_skipped_height_has_no_fork() {
    let clock = clock();
    let (id, raw) = found("club.ct");
    let a = sealer(11, &clock, &raw, &id, 4);
    let old = Home::on(a.disk.reboot(KEPT), 11, &clock);
    let low = old.sealed(&id);
    seal(&a, &id, 50);
    let mut network = TestNetwork::new([a, home(12, &clock)]);
    network.connect(0, 1);
    network.want(1, id, "club.ct");
    network.run(60);
    assert_eq!(network.height(1, &id), Some(5));
    let node = &network.members[1].home.node;
    let record = SealRecord::decode(&low.record).unwrap();
    let from = key(99).public();
    assert_eq!(node.forks(&id, &from, vec![record.clone()]), [Verdict::Known]);
    let mut forged = record;
    forged.seal.time += 1;
    forged.certificate.commits.clear();
    assert_matches!(node.forks(&id, &from, vec![forged])[..], [Verdict::NotNow(_)]);
    assert_eq!(node.forked_at(&id), None);
    // A peer at a height that was jumped over has no other history.
    let mut network = TestNetwork::new(
        network.members.into_iter().map(|member| member.home).skip(1).chain([old]),
    );
    network.connect(0, 1);
    network.run(600);
    assert_eq!(network.members[0].home.node.forked_at(&id), None);
    assert_eq!(network.members[0].events.iter().find(|e| matches!(e, Event::Stuck { .. })), None);
    network.check_no_lies();
}

/// T4 accepts: a peer at the seal of this node's snapshot as the same history, however long the
/// page is.
#[test]
fn a_peer_at_the_snapshots_seal_is_no_fork() {
    let clock = clock();
    let (id, raw) = found("club.ct");
    let a = sealer(11, &clock, &raw, &id, djdns_governance::limits::SEALS_REPLAYED_MAX as u8 + 3);
    let old = Home::on(a.disk.reboot(KEPT), 11, &clock);
    let mut network = TestNetwork::new([a, home(12, &clock), home(13, &clock)]);
    network.connect(0, 1);
    network.connect(0, 2);
    for n in [1, 2] {
        network.want(n, id, "club.ct");
    }
    network.run(60);
    network.disconnect(0, 2);
    seal(&network.members[0].home, &id, 200);
    network.run(60);
    let heights = [1, 2].map(|n| network.height(n, &id).unwrap());
    assert_eq!(heights[0], heights[1] + 1);
    let [b, behind] = network
        .members
        .into_iter()
        .skip(1)
        .map(|member| member.home)
        .collect::<Vec<_>>()
        .try_into()
        .ok()
        .unwrap();
    // One peer has a snapshot as well, and one sealed all of it.
    let mut network = TestNetwork::new([b.again(), behind, old]);
    network.connect(0, 1);
    network.connect(0, 2);
    network.run(600);
    for n in [1, 2] {
        network.check_equal(0, n, &id);
    }
    let is_wrong = |event: &&Event| matches!(event, Event::Stuck { .. });
    assert_eq!(network.members[0].events.iter().find(is_wrong), None);
    let peers = network.members[0].sync.peers();
    assert!(peers.iter().all(|peer| peer.faults.is_empty()), "{peers:?}");
    network.check_no_lies();
}

/// T6 accepts: after a restart the attestations of peers, which come with the open set.
/// T6 refuses: to serve a page as fresh before that.
#[test]
fn a_restarted_node_is_fresh_once_it_meets_a_peer() {
    let clock = clock();
    let (id, raw) = found("club.ct");
    let a = sealer(11, &clock, &raw, &id, 2);
    let mut network = TestNetwork::new([a, home(12, &clock)]);
    network.connect(0, 1);
    network.want(1, id, "club.ct");
    network.run(60);
    clock.fetch_add(25 * 3600, Ordering::Relaxed);
    let [a, b] = network.members.try_into().ok().unwrap();
    a.home.node.seal_due();
    let b = b.home.again();
    let is_fresh = |home: &Home| home.node.picture(&home.page(&id)).is_fresh();
    assert!(is_fresh(&a.home) && !is_fresh(&b));
    b.node.view();
    let mut network = TestNetwork::new([a.home, b]);
    network.connect(0, 1);
    network.run(2);
    network.check_equal(0, 1, &id);
    assert!(is_fresh(&network.members[1].home));
    assert!(network.members[1].home.node.view().load().page(&id).unwrap().meta().fresh);
    network.check_no_lies();
}

/// T7 accepts: a seal of a peer whose clock is ahead, once it is due.
/// T7 refuses: the seal before that, without blaming the peer.
#[test]
fn a_seal_ahead_of_the_clock_is_taken_when_it_is_due() {
    let slow = clock();
    let fast = Arc::new(AtomicU64::new(BEGIN + 3700));
    let (id, raw) = found("club.ct");
    let a = sealer(11, &fast, &raw, &id, 1);
    let b = home(12, &slow);
    let new = home(13, &slow);
    b.hold(&raw);
    let mut network = TestNetwork::new([a, b, new]);
    network.connect(0, 1);
    network.connect(0, 2);
    network.want(2, id, "club.ct");
    network.run(600);
    assert_eq!((network.height(1, &id), network.height(2, &id)), (Some(0), None));
    slow.fetch_add(3600, Ordering::Relaxed);
    network.run(900);
    network.check_equal(0, 1, &id);
    network.check_equal(0, 2, &id);
    network.check_no_lies();
}

/// G10: an author sees which operation superseded theirs, before it is sealed and for some days
/// after.
#[test]
fn authors_see_that_an_operation_was_superseded() {
    let clock = clock();
    let (id, raw) = found("club.ct");
    let home = sealer(11, &clock, &raw, &id, 2);
    let inbox_of = |home: &Home, who: u8| {
        let raw = key(who).public().raw();
        let inbox = Api::offline(&home.node).list_inbox(raw, home.node.timestamp()).unwrap();
        let pages = inbox.pages.into_iter();
        pages.flat_map(|page| page.superseded).collect::<Vec<_>>()
    };
    let lost = home.pass(&id, 201, &[])[0].id();
    clock.fetch_add(1, Ordering::Relaxed);
    let won = home.pass(&id, 202, &[2, 3])[0].id();
    let check = |home: &Home, height: Option<u64>| {
        let rows = inbox_of(home, 1);
        assert_eq!(rows.iter().map(|row| (&row.id, &row.by)).collect::<Vec<_>>(), [(&lost, &won)]);
        assert_eq!(
            (rows[0].sealed.map(|(height, _)| height), rows[0].by_author),
            (height, Some(key(1).public()))
        );
        assert!(inbox_of(home, 2).is_empty());
    };
    check(&home, None);
    clock.fetch_add(61, Ordering::Relaxed);
    home.node.seal_due();
    check(&home, Some(3));
    check(&home.again(), Some(3));
    clock.fetch_add(SUPERSEDED_TOLD.as_secs() + 1, Ordering::Relaxed);
    assert!(inbox_of(&home, 1).is_empty());
}

/// T6, T7: the node's own newest seal is dated ahead, and no other node can attest it before that
/// time.
#[test]
fn a_host_reports_its_seal_dated_ahead() {
    let clock = clock();
    let (id, raw) = found("club.ct");
    let home = sealer(11, &clock, &raw, &id, 2);
    clock.fetch_sub(7200, Ordering::Relaxed);
    let page = home.page(&id);
    let expect = format!(
        "at height 2, is dated {}, and peers will not accept it before then",
        date(page.page().head().time)
    );
    let said = Api::offline(&home.node).describe_problems(&[ProblemArea::Freshness]);
    assert!(said.len() == 1 && said[0].contains(&expect), "{said:?}");
    assert!(said[0].contains("is served as stale") && !said[0].contains("out of date"), "{said:?}");
    assert!(
        attestations::build_report(Api::offline(&home.node), &page)
            .freshness
            .to_string()
            .contains(&expect)
    );
}

/// A clock ahead of those of peers stops seals for an hour, however often they report the
/// difference.
#[test]
fn a_shifting_clock_difference_stops_seals_once() {
    let clock = clock();
    let (id, raw) = found("club.ct");
    let home = sealer(11, &clock, &raw, &id, 2);
    home.node.record_peer_clock_offset(-7200);
    seal(&home, &id, 1);
    assert_eq!((home.page(&id).page().height(), home.node.held().len()), (2, 1));
    let page = home.page(&id);
    let passed = page.proposals().next().unwrap().statement().id().to_string();
    let found =
        proposal_list::find_proposal_by_prefix(Api::offline(&home.node), &page, &passed).unwrap();
    let why = found.proposals[0].delay.as_ref().unwrap().to_string();
    assert!(why.contains("clock is ahead"), "{why}");
    clock.fetch_add(1800, Ordering::Relaxed);
    home.node.record_peer_clock_offset(-7300);
    home.node.seal_due();
    assert_eq!((home.page(&id).page().height(), home.node.held().len()), (2, 1));
    clock.fetch_add(1800, Ordering::Relaxed);
    home.node.record_peer_clock_offset(-7400);
    home.node.seal_due();
    assert_eq!((home.page(&id).page().height(), home.node.held().len()), (3, 0));
    // The clock was right in between, so that the hour begins again.
    home.node.record_peer_clock_offset(0);
    home.node.record_peer_clock_offset(-7200);
    seal(&home, &id, 2);
    assert_eq!((home.page(&id).page().height(), home.node.held().len()), (3, 1));
}

#[test]
fn the_newest_change_is_shown_without_the_log() {
    let (id, raw) = found("club.ct");
    let a = sealer(11, &clock(), &raw, &id, 3);
    let applied = SealRecord::decode(&a.sealed(&id).record).unwrap().contents.operations;
    let shown = |home: &Home| {
        let changed =
            home.node.find_entry_changes(home.page(&id).page(), &applied).ok()?.pop()??;
        Some((changed.owner, changed.before?, changed.after))
    };
    let from_log = shown(&a.again()).unwrap();
    assert!(!from_log.1.is_empty() && from_log.1 != from_log.2);
    // Damages the first change of the log.
    let path = Path::new("/data/pages").join(id.to_string()).join("log");
    let mut log = a.disk.bytes(&path);
    log[100] ^= 1;
    a.disk.set_bytes(&path, &log);
    assert!(a.node.read_whole(&id).is_err());
    assert_eq!(shown(&a), Some(from_log));
}
