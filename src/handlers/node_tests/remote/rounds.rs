//! Tests of seals that two nodes decide together, when the clock alone makes them due.

use djdns_governance::{height::OpenHeight, history::Outcome};

use super::{network::TestNetwork, *};
use djdns_node::sealing::decision::SealWaitReason;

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

/// S5 refuses: to show a peer a vote that the journal lacks, and to vote before a peer has shown the votes that were dropped.
#[test]
fn a_vote_that_cannot_be_stored_is_not_sent() {
    let (mut network, id, clock) = sealing_pair();
    let proposer = make_due(&mut network, &id, &clock, 7);
    let home = &network.members[proposer].home;
    let peer = network.members[1 - proposer].home.node.key();
    let sent_votes = || home.node.round_request(&id, &peer).map_or(0, |sent| sent.votes.len());

    // The journal stays readable, or the node would not even propose.
    home.disk.set_space(Some(0));
    home.node.seal_due();
    assert_eq!((sent_votes(), home.node.seal_wait_reason(&id)), (0, None));

    home.disk.set_space(None);
    clock.fetch_add(61, Ordering::Relaxed);
    home.node.seal_due();
    assert_eq!(
        (sent_votes(), home.node.seal_wait_reason(&id)),
        (0, Some(SealWaitReason::AwaitsResponses))
    );

    pass_time(&mut network, &clock, 2);
    assert_eq!(network.height(proposer, &id), Some(2));
}

/// S5: a power cut takes back no vote that was sent.
#[test]
fn a_sent_vote_outlasts_a_power_cut() {
    let (mut network, id, clock) = sealing_pair();
    let proposer = make_due(&mut network, &id, &clock, 7);
    let home = &network.members[proposer].home;
    let peer = network.members[1 - proposer].home.node.key();

    home.node.seal_due();
    let sent = home.node.round_request(&id, &peer).unwrap().votes;
    assert_eq!(sent.len(), 1);

    let disk = home.disk.reboot(Survival { bytes: Bytes::Lost, names: Names::Lost });
    let restarted = Home::on(disk, home.number, &clock);
    restarted.node.seal_progress(&id);
    assert_eq!(restarted.node.round_request(&id, &peer).unwrap().votes, sent);
}

/// Three nodes, of which the last is needed for a seal. While it is away, the others pass a change and prevote its seal.
/// Also returns the page and the change.
fn prevoted_while_one_is_away() -> (TestNetwork, Id, Id, Arc<AtomicU64>) {
    let (id, raw) = found("club.ct");
    let clock = Arc::new(AtomicU64::new(BEGIN + 100));
    let homes = [101, 102, 103].map(|number| Home::on(FakeDisk::new(), number, &clock));
    for home in &homes {
        home.hold(&raw);
    }
    for (who, home) in (1..=5).zip([0, 0, 1, 2, 2]) {
        let node = vec![homes[home].node.key().raw()];
        let presence = Presence { node, ..Presence::new(key(who).public().raw(), BEGIN) };
        let said = Statement::sign(&id, Body::Presence(presence), &key(who)).unwrap();
        homes[0].node.submit(&[said]).unwrap();
    }

    let mut network = TestNetwork::new(homes);
    network.connect(0, 1);
    network.connect(0, 2);
    pass_time(&mut network, &clock, 10);

    // A seal can only wait for the last node if another node proposes it.
    let away = network.members[2].home.node.key().raw();
    let mut last = 1;
    while network.members[0].home.page(&id).electorate().proposer(0) == Some(away) {
        network.members[0].home.pass(&id, last, &[1, 2, 3]);
        pass_time(&mut network, &clock, 70);
        last += 1;
    }

    network.disconnect(0, 2);
    let change = network.members[0].home.pass(&id, 66, &[1, 2, 3])[0].id();
    pass_time(&mut network, &clock, 70);

    let first = &network.members[0].home;
    assert!(first.node.lock_state().open_height(&id).is_some_and(OpenHeight::has_messages));
    (network, id, change, clock)
}

fn withdraw(home: &Home, id: &Id, change: Id, who: u8) {
    let voter = key(who).public();
    let sequence = home.page(id).next_sequence(&voter);
    let rows = vec![(change, Choice::Withdraw)];
    let ballot = Ballot { voter: voter.raw(), sequence, rows, reason: String::new() };
    home.node.submit(&[Statement::sign(id, Body::Ballot(ballot), &key(who)).unwrap()]).unwrap();
}

fn pass_time(network: &mut TestNetwork, clock: &AtomicU64, seconds: u64) {
    for _ in 0..seconds {
        clock.fetch_add(1, Ordering::Relaxed);
        for member in &network.members {
            member.home.node.seal_due();
        }
        network.run(1);
    }
}

/// S4 refuses: a prevote for a fresh seal, while the open statements of a peer are on their way.
#[test]
fn a_returning_node_awaits_the_ballots_of_its_peer() {
    let (mut network, id, mistake, clock) = prevoted_while_one_is_away();
    let height = network.height(0, &id);
    for who in 1..=3 {
        withdraw(&network.members[0].home, &id, mistake, who);
    }
    // Nodes send the waiting seal only while they want a seal.
    let correction = network.members[0].home.pass(&id, 7, &[1, 2, 3])[0].id();
    pass_time(&mut network, &clock, 2);

    network.hold_open_sets();
    network.connect(2, 0);
    pass_time(&mut network, &clock, 2);
    let returned = &network.members[2].home.node;
    assert!(returned.lock_state().open_height(&id).is_some_and(OpenHeight::awaits_sync));

    network.release_open_sets();
    pass_time(&mut network, &clock, 50);
    assert!(network.height(2, &id) > height);

    let page = network.members[2].home.page(&id);
    let is_sealed = |change: Id| matches!(page.outcome(&change), Some(Outcome::Sealed(_)));
    assert!(is_sealed(correction) && !is_sealed(mistake));
    network.check_no_lies();
}

/// S4 accepts: a prevote without the open statements of a peer that has not delivered them in time.
#[test]
fn a_silent_peer_delays_a_seal_only_briefly() {
    let (mut network, id, _, clock) = prevoted_while_one_is_away();
    let height = network.height(0, &id);
    // The seal does not list this proposal, so the open sets stay different.
    network.members[0].home.pass(&id, 8, &[1]);
    pass_time(&mut network, &clock, 2);

    network.hold_open_sets();
    network.connect(2, 0);
    pass_time(&mut network, &clock, 2);
    assert_eq!(network.height(2, &id), height);
    pass_time(&mut network, &clock, 20);
    assert!(network.height(2, &id) > height);
}
