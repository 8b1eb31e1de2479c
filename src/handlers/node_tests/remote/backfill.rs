//! The seals that a snapshot has skipped are fetched and replayed (N18).

use djdns_api::trust::HistoryGap;
use djdns_sync::{
    SharedPeerData, answer, proofs,
    proofs::{
        PeerRequestFn,
        history::{CollectError, HistoryCollector},
    },
};

use super::*;
use djdns_node::{
    history::backfill::Backfill, history::backfill::find_false_seal,
    history::backfill::read_genesis_entries, history::holes::LogHoles, import::import_bundle,
    verify::verify_page,
};

/// Responds as the daemon of this node would.
pub(super) fn source_of(home: &Home) -> impl FnMut(Vec<u8>, usize) -> Option<Vec<u8>> {
    let founding = |page: &Id, position| read_genesis_entries(&home.node, page, position);
    let peer = key(99).public();
    let address = SocketAddr::from((Ipv4Addr::LOCALHOST, 1));
    move |request, _| {
        proofs::respond(&peer, &request, &*home.node, &founding)
            .or_else(|| answer(&peer, address, &request, &*home.node, &SharedPeerData::default()))
    }
}

/// Carries a whole bundle or a snapshot from one node to another.
pub(super) fn import(to: &Home, from: &Home, id: &Id, is_whole: bool) -> Result<(), String> {
    let mut log = PageLog::default();
    if is_whole {
        log = from.node.read_whole(id).unwrap();
    } else {
        for record in from.node.export_snapshot(&from.page(id)).unwrap() {
            log.take(record.kind, record.bytes).unwrap();
        }
    }
    import_bundle(&to.node, log, &mut |_, _, _| {}).map(drop).map_err(|failure| failure.to_string())
}

fn seal_names(home: &Home, id: &Id, count: u8) {
    for _ in 0..count {
        home.clock.fetch_add(61, Ordering::Relaxed);
        home.pass(id, home.page(id).page().height() as u8, &[1, 2, 3]);
    }
}

/// A sealer, and a member who has joined at height 4, followed one seal, and jumped to height 9. One proposal is open.
fn with_two_holes() -> (Home, Home, Id) {
    let (sealer, _, id, clock) = two();
    let member = Home::on(FakeDisk::new(), 13, &clock);
    sealer.host(&id);
    seal_names(&sealer, &id, 3);
    import(&member, &sealer, &id, false).unwrap();

    seal_names(&sealer, &id, 1);
    member.node.follow(&id, &sealer.node.key(), vec![sealer.sealed(&id)]).unwrap();
    member.check_records(&id);

    seal_names(&sealer, &id, 4);
    import(&member, &sealer, &id, false).unwrap();
    member.pass(&id, 50, &[1]);

    assert_eq!(holes(&member, &id), [1..=4, 6..=9]);
    member.check_records(&id);
    (sealer, member, id)
}

fn holes(home: &Home, id: &Id) -> Vec<std::ops::RangeInclusive<u64>> {
    LogHoles::read(&home.node, id).unwrap().list.iter().map(HistoryGap::heights).collect()
}

fn fill(home: &Home, id: &Id, source: PeerRequestFn) {
    Backfill::new(&home.node, home.page(id)).unwrap().fill_from_peer(source);
}

#[track_caller]
fn check_whole(member: &Home, id: &Id) {
    for home in [member, &member.again()] {
        let verified = verify_page(&home.node, &home.page(id), true, &mut |_, _, _| {}).unwrap();
        assert_eq!((holes(home, id), verified.seals), (vec![], 9));
        assert_eq!(home.page(id).open_statements().len(), 2);
        home.check_records(id);
    }
}

/// N18 accepts: the skipped seals from a peer.
#[test]
fn holes_fill_from_a_peer() {
    let (sealer, member, id) = with_two_holes();
    fill(&member, &id, &mut source_of(&sealer));
    check_whole(&member, &id);
}

#[test]
fn holes_fill_from_a_bundle() {
    let (sealer, member, id) = with_two_holes();
    import(&member, &sealer, &id, true).unwrap();
    check_whole(&member, &id);
}

#[test]
fn a_seal_during_the_fetch_is_kept() {
    let (sealer, member, id) = with_two_holes();
    fill(&member, &id, &mut |request, bytes_max| {
        seal_names(&sealer, &id, 1);
        member.node.follow(&id, &sealer.node.key(), vec![sealer.sealed(&id)]).unwrap();
        source_of(&sealer)(request, bytes_max)
    });

    assert_eq!(holes(&member, &id), []);
    assert_eq!(member.again().page(&id).page().head(), sealer.page(&id).page().head());
}

/// N18 refuses: a changed seal, certificate or statement. The page's signers are not blamed for it.
#[test]
fn a_changed_response_raises_no_alarm() {
    let (sealer, member, id) = with_two_holes();
    for changed in 1..=2 {
        for share in 1..40 {
            let home = member.again();
            let mut requests = 0;
            fill(&home, &id, &mut |request, bytes_max| {
                let mut response = source_of(&sealer)(request, bytes_max)?;
                requests += 1;
                let position = response.len() * share / 40;
                response[position] ^= u8::from(requests == changed);
                Some(response)
            });

            assert!(find_false_seal(&home.node, &id).is_none(), "{changed} {share}");

            // Some bits of the packing do not change the items.
            if !holes(&home, &id).contains(&(6..=9)) {
                check_whole(&home, &id);
            }
        }
    }
}

/// N18 refuses: to go on with a peer that withholds the history, or repeats a response without end.
#[test]
fn a_useless_peer_gets_few_requests() {
    let (sealer, member, id) = with_two_holes();
    for true_responses in 0..2 {
        let mut requests = 0;
        let mut last = None;
        fill(&member, &id, &mut |request, bytes_max| {
            requests += 1;
            if requests <= true_responses {
                last = source_of(&sealer)(request, bytes_max);
            }
            last.clone()
        });

        assert!(requests <= 4, "{requests}");
        assert_eq!(holes(&member, &id).len(), 2);
    }
}

/// N18 refuses: more history than the size limit allows.
#[test]
fn a_history_has_a_size_limit() {
    let (sealer, _, id) = with_two_holes();
    let page = sealer.page(&id);
    let mut collector = HistoryCollector {
        genesis: page.page().genesis(),
        local: &|_| None,
        source: &mut source_of(&sealer),
        free_bytes: 5000,
        free_space: u64::MAX,
    };

    let top = KnownSeal { height: 9, id: page.page().seal() };
    assert_eq!(collector.collect_segment(0, top).err(), Some(CollectError::TooLarge));

    collector.free_bytes = u64::MAX;
    collector.free_space = 5000;
    assert_eq!(collector.collect_segment(0, top).err(), Some(CollectError::NoSpace));
}

#[test]
fn a_kill_while_filling_loses_nothing() {
    let (sealer, member, id) = with_two_holes();
    for step in 0.. {
        let crashing = member.again();
        crashing.disk.crash_at(step, 100);
        fill(&crashing, &id, &mut source_of(&sealer));

        for survival in Survival::all() {
            let after = Home::on(crashing.disk.reboot(survival), 13, &member.clock).page(&id);
            assert_eq!((after.page().height(), after.open_statements().len()), (9, 2), "{step}");
        }
        if !crashing.disk.has_crashed() {
            assert!(step > 2);
            break;
        }
    }
}
