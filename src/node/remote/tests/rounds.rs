//! Tests of seals that two nodes decide together, when the clock alone makes them due.

use super::{network::TestNetwork, *};

/// Two connected nodes that have sealed a page once. Neither has a quorum alone.
fn sealing_pair() -> (TestNetwork, Id, Arc<AtomicU64>) {
    let (a, b, id, clock) = two();
    for who in 1..=5 {
        let node = vec![if who <= 3 { &a } else { &b }.node.key().raw()];
        let presence = Presence { node, ..Presence::new(key(who).public().raw(), BEGIN) };
        let said = Statement::sign(&id, Body::Presence(presence), &key(who)).unwrap();
        a.node.submit(&[said]).unwrap();
    }
    let mut network = TestNetwork::new([a, b]);
    network.connect(0, 1);
    network.run(5);
    assert_eq!([0, 1].map(|n| network.height(n, &id)), [Some(1); 2]);
    (network, id, clock)
}

/// Passes a change on both nodes, and waits for the page's interval. Returns the node that proposes the seal.
fn make_due(network: &mut TestNetwork, id: &Id, clock: &AtomicU64, last: u8) -> usize {
    network.members[0].home.pass(id, last, &[1, 2, 3]);
    network.run(1);
    network.check_equal(0, 1, id);
    clock.fetch_add(61, Ordering::Relaxed);
    let first = &network.members[0].home;
    usize::from(first.page(id).electorate().proposer(0) != Some(first.node.key().raw()))
}

/// S3, N4: the proposer may have made the last seal first, and may have as many messages as it had then.
#[test]
fn every_proposal_is_sent_without_a_pause() {
    let (mut network, id, clock) = sealing_pair();
    for height in 2..30 {
        let proposer = make_due(&mut network, &id, &clock, height);
        network.members[proposer].home.node.seal_due();
        network.run(1);
        assert_eq!(network.height(proposer, &id), Some(height.into()));
        network.run(1);
    }
}

/// S3: the sync engine runs the timer that ends the wait for a proposer that is off.
#[test]
fn a_node_that_awaits_a_proposal_wakes_its_engine() {
    let (mut network, id, clock) = sealing_pair();
    let proposer = make_due(&mut network, &id, &clock, 7);
    let node = &network.members[1 - proposer].home.node;
    let changes = Arc::new(AtomicUsize::new(0));
    let counted = changes.clone();
    node.on_change(Box::new(move |_| _ = counted.fetch_add(1, Ordering::Relaxed)));
    node.seal_due();
    assert!(node.run_rounds(&id).is_some_and(|open| open.wake_at < u64::MAX));
    assert_eq!(changes.load(Ordering::Relaxed), 1);
}
