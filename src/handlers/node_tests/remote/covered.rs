//! Tests of sealed operations that travel with the signature of their batch alone.

use std::assert_matches;

use crate::{Api, pages::resolve_fork_and_report, upload::import_and_report};
use djdns_governance::{
    ballot::Batch,
    covered::{BatchCoverage, is_covered, without_signature},
    operation::SetLink,
    seal::Contents,
};
use djdns_sync::{
    Event, delta_codec, delta_codec::Common, limits::COVERED_OPERATIONS_MIN, message::Request,
};

use super::{
    network::TestNetwork,
    steps::{clock, home, seal, sealer},
    *,
};
use djdns_node::verify::verify_page;

/// A node that seals, and followers at its height. None are connected.
fn network(followers: u8) -> (TestNetwork, Id) {
    let clock = clock();
    let (id, raw) = found("club.ct");
    let mut homes = vec![sealer(11, &clock, &raw, &id, 2)];
    for number in 12..12 + followers {
        let follower = home(number, &clock);
        import(&follower, homes[0].node.read_whole(&id).unwrap()).unwrap();
        homes.push(follower);
    }
    (TestNetwork::new(homes), id)
}

fn import(home: &Home, log: PageLog) -> Result<(), String> {
    import_and_report(Api::offline(&home.node), log, &mut |_, _, _| {})
        .map(drop)
        .map_err(|failure| failure.to_string())
}

fn operation(page: &Governance, slot: u32, change: Change) -> Statement {
    let author = key(2).public().raw();
    let base = page.page().seal();
    let body = Body::Operation(Operation { author, slot, base, change });
    Statement::sign(&page.page().id(), body, &key(2)).unwrap()
}

/// An address for the name with this number, in the slot of that number.
fn address(page: &Governance, number: u8, last: u8) -> Statement {
    let owner = Owner::parse(&format!("n{number}"), page.page().name()).unwrap();
    let parent = page.version(&Register::Entry(owner.clone()));
    let rdata = vec![Rdata([10, 0, number, last].into())];
    let sets = vec![RecordSet { rtype: RecordType::A, ttl: 60, rdata }];
    operation(page, number.into(), Change::SetEntry(SetEntry { owner, parent, sets }))
}

fn batch(page: &Id, base: Id, author: u8, operations: &[Statement]) -> Statement {
    let mut operations: Vec<Id> = operations.iter().map(Statement::id).collect();
    operations.sort_unstable();
    let batch = Batch { author: key(author).public().raw(), slot: 0, base, operations };
    Statement::sign(page, Body::Batch(batch), &key(author)).unwrap()
}

/// Seals a batch of addresses that end in `last`.
fn seal_batch(home: &Home, id: &Id, count: usize, last: u8) {
    home.clock.fetch_add(61, Ordering::Relaxed);
    let page = home.page(id);
    let mut said: Vec<Statement> = (0..count as u8).map(|n| address(&page, n, last)).collect();
    let batch = batch(id, page.page().seal(), 2, &said);
    let ballots = [1, 2].map(|voter| ballot(id, &key(voter), home.node.milliseconds(), batch.id()));
    said.extend([batch].into_iter().chain(ballots));
    home.node.submit(&said).unwrap();
    assert_eq!(home.page(id).page().height(), page.page().height() + 1);
}

/// Connects two nodes until they are equal. Returns the bytes that this took the second one.
#[track_caller]
fn sync(network: &mut TestNetwork, from: usize, to: usize, id: &Id) -> usize {
    network.members[to].bytes = 0;
    network.connect(from, to);
    network.run(60);
    network.check_equal(from, to, id);
    network.check_no_lies();
    network.disconnect(from, to);
    network.members[to].bytes
}

/// Restarts a node and verifies its page in full. Returns its covered operations, and the height of its snapshot.
#[track_caller]
fn verified(home: &Home, id: &Id) -> (usize, u64) {
    let again = home.again();
    assert_eq!(again.page(id).contents(), home.page(id).contents());
    let found = verify_page(&again.node, &again.page(id), true, &mut |_, _, _| {}).unwrap();
    (found.statements + found.seals - found.signatures, found.held_from)
}

/// Makes a requester fetch the statements of a seal by their ids.
fn by_ids(request: &mut Request) {
    if let Request::Seals(next) = request {
        *next = next.above().into();
    }
}

/// S1 accepts: operations that a batch covers, also from a node that has them only so.
#[test]
#[ignore = "computes for long: tests/run heavy"]
fn sealed_batches_are_smaller_than_by_ixfr() {
    // An address that is removed and one that is added.
    const IXFR_BYTES: usize = 50;
    let (mut network, id) = network(2);
    // The second time the names have versions that no hash of them gives, the third time a proposal is open.
    for round in 1..=3 {
        if round == 3 {
            network.members[0].home.clock.fetch_add(1, Ordering::Relaxed);
            network.members[0].home.pass(&id, 9, &[1]);
            sync(&mut network, 0, 1, &id);
        }
        seal_batch(&network.members[0].home, &id, 250, round);
        let bytes = sync(&mut network, 0, 1, &id);
        assert!(bytes < 250 * IXFR_BYTES, "{round}: {bytes}");
    }
    sync(&mut network, 1, 2, &id);
    (1..3).for_each(|n| assert_eq!(verified(&network.members[n].home, &id), (750, 0)));
}

#[test]
fn small_batches_keep_their_signatures() {
    const MIN: usize = COVERED_OPERATIONS_MIN;
    for (count, covered) in [(MIN - 1, 0), (MIN, MIN), (MIN + 1, MIN + 1)] {
        let (mut network, id) = network(1);
        seal_batch(&network.members[0].home, &id, count, 1);
        sync(&mut network, 0, 1, &id);
        assert_eq!(verified(&network.members[1].home, &id), (covered, 0));
    }
}

/// Node 1 has forty covered operations, and the later followers lack their seal.
fn relayed(followers: u8) -> (TestNetwork, Id) {
    let (mut network, id) = network(followers);
    seal_batch(&network.members[0].home, &id, 40, 1);
    sync(&mut network, 0, 1, &id);
    (network, id)
}

#[test]
fn covered_operations_are_fetched_by_id() {
    let (mut network, id) = relayed(2);
    network.members[2].asks = by_ids;
    sync(&mut network, 1, 2, &id);
    assert_eq!(verified(&network.members[2].home, &id), (40, 0));
}

/// N4 accepts: the requests of version 0.1, which gets signed operations or else the state.
#[test]
fn released_nodes_get_no_covered_operation() {
    let (mut network, id) = relayed(3);
    for (from, to, snapshot) in [(0, 2, 0), (1, 3, 3)] {
        network.members[to].asks = |request| match request {
            Request::Seals(next) => next.batches.clear(),
            Request::Statements(named) => named.ids.retain(|id| *id != Id::ZERO),
            _ => {}
        };
        sync(&mut network, from, to, &id);
        assert_eq!(verified(&network.members[to].home, &id), (0, snapshot));
    }
}

fn strip(bytes: &mut Vec<u8>) {
    if let Some(operation) =
        Statement::reopen(bytes).ok().filter(|statement| statement.kind() == Kind::Operation)
    {
        *bytes = without_signature(&operation);
    }
}

/// S1 refuses: an operation without a signature that is open, or that is sealed without a batch.
#[test]
fn an_operation_needs_a_signature_or_a_batch() {
    let (mut network, id) = network(1);
    let [a, b] = [0, 1].map(|n| &network.members[n].home);
    let page = a.page(&id);
    let open = [address(&page, 0, 1)];
    let said = vec![
        batch(&id, page.page().seal(), 2, &open).bytes().to_vec(),
        without_signature(&open[0]),
    ];
    let verdicts = a.again().node.admit(&id, &b.node.key(), said);
    assert_matches!(verdicts[..], [Verdict::New, Verdict::Fault(_)]);
    seal(a, &id, 7);
    let mut sealed = a.sealed(&id);
    sealed.statements.iter_mut().for_each(strip);
    let refused = b.node.follow(&id, &a.node.key(), vec![sealed]);
    assert_matches!(&refused, Err(HistoryRefusal::Fault(why)) if why.contains("no signature"));
    network.members[1].asks = by_ids;
    network.members[0].answers = |request, answer| {
        let Request::Statements(named) = request else { return };
        let common = || Common::page(&named.page);
        let mut items = delta_codec::unpack(answer, common(), usize::MAX, usize::MAX).unwrap();
        items.iter_mut().for_each(strip);
        *answer = delta_codec::pack(items.iter().map(Vec::as_slice), common());
    };
    network.connect(0, 1);
    network.run(60);
    let is_expected =
        |event: &Event| matches!(event, Event::Lied { what, .. } if what.contains("no signature"));
    assert!(network.members[1].events.iter().any(is_expected), "{:?}", network.members[1].events);
    assert_eq!(network.height(1, &id), Some(2));
}

/// S1 refuses: the batch of another author or page, an operation that is not applied, and one of Track 2.
#[test]
fn a_batch_covers_sealed_entries_of_its_author() {
    let (network, id) = network(0);
    let page = network.members[0].home.page(&id);
    let owner = Owner::parse("sub", page.page().name()).unwrap();
    let link = operation(&page, 9, Change::SetLink(SetLink { owner, parent: id, page: vec![] }));
    let all = [address(&page, 0, 1), link, address(&page, 1, 1), address(&page, 2, 1)];
    let contents =
        Contents { operations: [0, 1, 3].map(|n| all[n].id()).into(), ..Contents::default() };
    let proved = |page: &Id, author: u8| {
        let cover = BatchCoverage::new(&contents, [&batch(page, id, author, &all[..3])]);
        all.each_ref().map(|operation| cover.covers_operation(operation))
    };
    assert_eq!(proved(&id, 2), [true, false, false, false]);
    assert_eq!(proved(&id, 3), [false; 4]);
    assert_eq!(proved(&Id::ZERO, 2), [false; 4]);
}

/// N8 accepts: covered operations before their seal.
/// N8 refuses: those without it, with a forged batch, invented ones, and copies.
#[test]
fn bundles_prove_their_covered_operations() {
    let (network, id) = relayed(2);
    let [relay, behind] = [1, 2].map(|n| &network.members[n].home);
    let log = || relay.node.read_whole(&id).unwrap();
    let first = log().said.iter().position(|(_, bytes)| is_covered(bytes)).unwrap();
    let invented = (Kind::Operation, without_signature(&address(&behind.page(&id), 99, 1)));
    for home in [behind, &home(20, &relay.clock)] {
        let check = |change: &dyn Fn(&mut PageLog), expect: &str| {
            let mut log = log();
            change(&mut log);
            let refusal = import(home, log).unwrap_err();
            assert!(refusal.contains(expect), "{refusal}");
        };
        check(&|log| drop(log.said.pop()), "no signature");
        check(&|log| log.said.insert(first, invented.clone()), "no signature");
        check(&|log| log.said[..=first].rotate_right(1), "no signature");
        check(&|log| log.said.insert(first, log.said[first].clone()), "already known");
        let forge = |log: &mut PageLog| {
            let (_, batch) = log.said.iter_mut().find(|(kind, _)| *kind == Kind::Batch).unwrap();
            batch.iter_mut().rev().take(64).for_each(|octet| *octet = 0);
        };
        check(&forge, "signature");
        import(home, log()).unwrap();
        assert_eq!(verified(home, &id), (40, 0));
    }
}

/// G11 refuses: a covered operation as evidence, which peers could not check.
#[test]
fn a_covered_operation_is_no_evidence() {
    let (mut network, id) = network(1);
    let [a, b] = [0, 1].map(|n| &network.members[n].home);
    b.node
        .submit(&[operation(
            &b.page(&id),
            0,
            address(&b.page(&id), 99, 1).as_operation().unwrap().change.clone(),
        )])
        .unwrap();
    seal_batch(a, &id, 40, 1);
    sync(&mut network, 0, 1, &id);
    let b = &network.members[1].home;
    assert_eq!(verified(b, &id), (40, 0));
    assert!(!b.page(&id).open_set().into_iter().any(Statement::is_covered));
}

/// T4 accepts: a decision against a seal with covered operations. They are open again once their signatures come.
#[test]
fn covered_operations_leave_with_their_seal() {
    let (mut network, id) = network(1);
    let twin = network.members[0].home.again();
    seal_batch(&network.members[0].home, &id, 40, 1);
    sync(&mut network, 0, 1, &id);
    seal(&twin, &id, 7);
    for (n, open) in [(0, 40), (1, 0)] {
        let home = &network.members[n].home;
        let log = || twin.node.read_whole(&id).unwrap();
        import(home, log()).unwrap();
        resolve_fork_and_report(
            Api::offline(&home.node),
            &id.to_string(),
            &twin.page(&id).page().seal().to_string(),
        )
        .unwrap();
        import(home, log()).unwrap();
        assert_eq!((home.page(&id).operation_count(), verified(home, &id)), (open, (0, 0)));
    }
    sync(&mut network, 0, 1, &id);
}

/// N8 accepts: a snapshot with the open statements, for a new page and for one that is behind.
#[test]
fn a_snapshot_has_no_covered_operation() {
    let (network, id) = relayed(2);
    let [relay, behind] = [1, 2].map(|n| &network.members[n].home);
    relay.clock.fetch_add(1, Ordering::Relaxed);
    relay.pass(&id, 9, &[1, 2]);
    for home in [behind, &home(20, &relay.clock)] {
        let mut log = PageLog::default();
        let records = relay.node.export_snapshot(&relay.page(&id)).unwrap();
        records.for_each(|record| log.take(record.kind, record.bytes).unwrap());
        import(home, log).unwrap();
        assert_eq!(home.page(&id).contents(), relay.page(&id).contents());
        assert_eq!((home.page(&id).operation_count(), verified(home, &id)), (1, (0, 3)));
    }
}
