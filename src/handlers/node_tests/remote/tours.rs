//! Tests of seals among five laptops, of which only two are on at a time. Both are shut down after each meeting.

use std::assert_matches;

use djdns_governance::{
    attest::Attestation,
    history::Outcome,
    limits::ROUND_NO_QUORUM_TIMEOUT,
    operation::{NewParticipant, RosterChange, SetRoster, accept},
    rounds::progress::AwaitedEvent,
};
use djdns_page::codec;
use djdns_store::page_files::PageFile;

use super::{network::TestNetwork, *};

const DAY: u64 = 24 * 3600;
/// The place of a follower without power, after the five laptops.
const MAILBOX: usize = 5;

struct Friends {
    homes: Vec<Home>,
    id: Id,
    clock: Arc<AtomicU64>,
}

impl Friends {
    /// A page that was sealed once with all laptops on, and whose next seal may follow immediately.
    fn new() -> Friends {
        let clock = Arc::new(AtomicU64::new(BEGIN + 100));
        let (id, raw) = found("club.ct");
        let homes: Vec<Home> = (11..=16).map(|n| Home::on(FakeDisk::new(), n, &clock)).collect();
        homes.iter().for_each(|home| home.hold(&raw));
        for who in 1..=5 {
            let node = vec![homes[usize::from(who) - 1].node.key().raw()];
            let presence = Presence { node, ..Presence::new(key(who).public().raw(), BEGIN) };
            let said = Statement::sign(&id, Body::Presence(presence), &key(who)).unwrap();
            homes.iter().for_each(|home| home.node.submit(std::slice::from_ref(&said)).unwrap());
        }
        let mut friends = Friends { homes, id, clock };
        friends.meet(&[0, 1, 2, 3, 4, MAILBOX]);
        assert_eq!(friends.heights(), [1; 5]);
        friends.wait(1000);
        friends
    }

    fn wait(&self, seconds: u64) {
        self.clock.fetch_add(seconds, Ordering::Relaxed);
    }

    /// Starts these machines, and connects each with each for five seconds.
    fn meet(&mut self, who: &[usize]) {
        let links = (0..who.len()).flat_map(|a| (0..a).map(move |b| (a, b)));
        self.meet_over(who, &links.collect::<Vec<_>>(), 5);
    }

    fn meet_over(&mut self, who: &[usize], links: &[(usize, usize)], seconds: u64) {
        let mut network = TestNetwork::new(who.iter().map(|n| self.homes[*n].again()));
        links.iter().for_each(|(a, b)| network.connect(*a, *b));
        for _ in 0..seconds {
            network.members.iter().for_each(|member| member.home.node.seal_due());
            network.run(1);
            self.wait(1);
        }
        network.check_no_lies();
        for (n, member) in who.iter().zip(network.members) {
            member.home.node.flush_round_messages();
            self.homes[*n] = member.home;
        }
    }

    /// Holds the meetings AB, BC, CD, DE, EA, … from laptop `first` on, until all laptops agree with `is_final`.
    fn tour(&mut self, first: usize, pause: u64, is_final: impl Fn(&Governance) -> bool) {
        for meeting in first..first + 15 {
            self.meet(&[meeting % 5, (meeting + 1) % 5]);
            if self.homes[..5].iter().all(|home| is_final(&home.page(&self.id))) {
                return;
            }
            self.wait(pause);
        }
        let open =
            |home: &Home| home.node.lock_state().open_height(&self.id).map(ToString::to_string);
        let open: Vec<Option<String>> = self.homes.iter().map(open).collect();
        panic!("not final after three tours from laptop {first}: {open:#?}");
    }

    fn heights(&self) -> Vec<u64> {
        self.homes[..5].iter().map(|home| home.page(&self.id).page().height()).collect()
    }

    fn proposer(&self, round: u32) -> usize {
        let node = self.homes[0].page(&self.id).electorate().proposer(round);
        self.homes.iter().position(|home| Some(home.node.key().raw()) == node).unwrap()
    }

    /// Ratifies a new address on one laptop. Returns whether a page has sealed that operation.
    fn change(&self, at: usize, last: u8) -> impl Fn(&Governance) -> bool + use<> {
        let operation = self.homes[at].pass(&self.id, last, &[1, 2])[0].id();
        move |page| {
            page.closed()
                .any(|(id, ended)| *id == operation && matches!(ended.outcome, Outcome::Sealed(_)))
        }
    }
}

/// S9 accepts: votes that are carried from meeting to meeting, with any proposer and with pauses of days.
#[test]
#[ignore = "computes for long: tests/run heavy"]
fn a_change_is_final_after_three_tours() {
    for (first, pause) in [(0, 0), (1, 5 * 3600), (2, DAY + 1), (3, 3 * DAY), (4, 6 * DAY)] {
        let mut friends = Friends::new();
        let is_final = friends.change(first, 7);
        friends.tour(first, pause, is_final);
        friends.meet(&[0, 1]);
        assert_eq!(
            friends.homes[0].node.store.read_page_file(&friends.id, PageFile::Carried),
            None
        );
    }
}

#[test]
fn a_new_participant_is_final_after_three_tours() {
    let mut friends = Friends::new();
    let id = friends.id;
    let page = friends.homes[0].page(&friends.id);
    let parent = page.page().roster_version();
    let new =
        NewParticipant { key: key(6).public().raw(), power: 1, acceptance: accept(&id, &key(6)) };
    let change = Change::SetRoster(SetRoster { parent, change: RosterChange::Add(new) });
    let operation =
        Operation { author: key(1).public().raw(), slot: 0, base: page.page().seal(), change };
    let operation = Statement::sign(&id, Body::Operation(operation), &key(1)).unwrap();
    let ballots = (1..=4).map(|who| ballot(&id, &key(who), BEGIN * 1000, operation.id()));
    let said: Vec<Statement> = [operation.clone()].into_iter().chain(ballots).collect();
    friends.homes[0].node.submit(&said).unwrap();
    friends.tour(0, DAY, |page| page.page().roster().len() == 6);
}

/// S4 accepts: a seal whose changes are a prefix of the changes that a node knows.
/// S6 accepts: an early date, by which changes made during the tour of a long quiet page do not expire.
#[test]
fn names_may_change_during_a_tour() {
    for quiet in [0, 40 * DAY] {
        let mut friends = Friends::new();
        friends.wait(quiet);
        let mut changes = Vec::new();
        for meeting in 0..20 {
            if meeting < 6 {
                changes.push(friends.change(meeting % 5, meeting as u8));
            }
            friends.meet(&[meeting % 5, (meeting + 1) % 5]);
            friends.wait(3600);
            if let Some(is_final) = meeting.checked_sub(14).map(|made| &changes[made]) {
                let mut pages = friends.homes[..5].iter().map(|home| home.page(&friends.id));
                assert!(
                    pages.any(|page| is_final(&page)),
                    "{quiet}, {meeting}: {:?}",
                    friends.heights()
                );
            }
        }
    }
}

/// S6 accepts: an early date that keeps a new proposal open on a page that was quiet for months.
#[test]
fn a_proposal_outlives_the_seals_of_a_quiet_page() {
    let mut friends = Friends::new();
    friends.wait(100 * DAY);
    let open = friends.homes[0].pass(&friends.id, 200, &[1])[0].id();
    for last in 1..=4_u8 {
        friends.meet(&[0, 1, 2, 3]);
        assert_eq!(friends.heights()[0], u64::from(last), "its expiry is no reason for a seal");
        assert!(friends.homes[0].page(&friends.id).proposal(&open).is_some(), "{last}");
        let node = vec![friends.homes[0].node.key().raw()];
        let sequence = BEGIN + u64::from(last);
        let presence = Presence { node, ..Presence::new(key(1).public().raw(), sequence) };
        let said = Statement::sign(&friends.id, Body::Presence(presence), &key(1)).unwrap();
        friends.homes[0].node.submit(&[said]).unwrap();
        friends.meet_over(&[0, 1, 2, 3, 4], &[(0, 1), (0, 2), (0, 3), (0, 4)], 8);
    }
}

/// S6 accepts: a seal that expires an old proposal, once no recent proposal would end with it.
/// S6 refuses: that seal while a recent proposal is open.
#[test]
fn an_expiry_spares_a_recent_proposal() {
    let mut friends = Friends::new();
    let all = [0, 1, 2, 3, 4];
    let old = friends.homes[0].pass(&friends.id, 200, &[1])[0].id();
    friends.meet(&all);
    friends.wait(100 * DAY);
    let recent = friends.homes[1].pass(&friends.id, 201, &[2])[0].id();
    let is_open = |friends: &Friends, id| friends.homes[0].page(&friends.id).proposal(id).is_some();
    friends.meet_over(&all, &[(0, 1), (0, 2), (0, 3), (0, 4)], 20);
    assert!(is_open(&friends, &recent));
    friends.wait(31 * DAY);
    friends.meet_over(&all, &[(0, 1), (0, 2), (0, 3), (0, 4)], 20);
    assert!(!is_open(&friends, &old) && !is_open(&friends, &recent));
}

/// S9 accepts: a follower without power as the only peer of each laptop, also if it is restarted.
#[test]
fn a_mailbox_carries_all_votes() {
    let mut friends = Friends::new();
    let first = (friends.proposer(0) + 1) % 5;
    let is_final = friends.change(first, 7);
    for visit in first..first + 15 {
        friends.meet(&[visit % 5, MAILBOX]);
        friends.wait(DAY / 2);
    }
    assert!(is_final(&friends.homes[MAILBOX].page(&friends.id)), "{:?}", friends.heights());
}

/// S3 accepts: the next round, a week after the wait for a proposal began.
/// S3 refuses: a vote for no seal before that, while no quorum is online.
#[test]
fn a_lost_proposer_costs_a_week() {
    let mut friends = Friends::new();
    let lost = friends.proposer(0);
    let left: Vec<usize> = (0..5).filter(|n| *n != lost).collect();
    let is_final = friends.change(left[0], 7);
    let tours = |friends: &mut Friends, count: usize| {
        (0..4 * count).for_each(|n| friends.meet(&[left[n % 4], left[(n + 1) % 4]]));
    };
    tours(&mut friends, 1);
    friends.wait(ROUND_NO_QUORUM_TIMEOUT.as_secs() - 3600);
    tours(&mut friends, 1);
    let awaited = friends.homes[left[0]].again().node.seal_progress(&friends.id).unwrap().awaited;
    let node = Some(friends.homes[lost].node.key().raw());
    assert_matches!(awaited, AwaitedEvent::Proposal { node: awaited, .. } if awaited == node);
    friends.wait(3600);
    tours(&mut friends, 4);
    assert!(
        left.iter().all(|n| is_final(&friends.homes[*n].page(&friends.id))),
        "{:?}",
        friends.heights()
    );
}

/// S3 accepts: short timers among nodes that are connected only through a follower.
#[test]
fn a_star_skips_a_proposer_within_seconds() {
    let mut friends = Friends::new();
    let off = friends.proposer(0);
    let who: Vec<usize> = (0..=MAILBOX).filter(|n| *n != off).collect();
    let is_final = friends.change(who[0], 7);
    friends.meet_over(&who, &[(0, 4), (1, 4), (2, 4), (3, 4)], 15);
    assert!(is_final(&friends.homes[who[0]].page(&friends.id)));
}

/// S5 refuses: a second seal after a laptop is restored from a backup at any point of a tour.
#[test]
#[ignore = "computes for long: tests/run heavy"]
fn a_restore_during_a_tour_forks_nothing() {
    for restored_at in 1..9 {
        let mut friends = Friends::new();
        let first = friends.proposer(0);
        let id = friends.id;
        let restored = (first + restored_at) % 5;
        let backup = friends.homes[restored].again();
        backup.node.store.save(djdns_store::files::RECALL, &[]).unwrap();
        let is_final = friends.change(first, 7);
        (first..first + restored_at).for_each(|n| friends.meet(&[n % 5, (n + 1) % 5]));
        friends.homes[restored] = backup;
        // It next meets a laptop that may not have its lost votes.
        friends.tour(restored, 3600, is_final);
        let heads: Vec<_> =
            friends.homes[..5].iter().map(|home| home.page(&id).page().head()).collect();
        assert!(heads.iter().all(|head| *head == heads[0]), "{restored_at}: {heads:?}");
        assert!(friends.homes.iter().all(|home| home.node.fork_problems().is_empty()));
    }
}

/// S8 accepts: the last attestation of a node from a peer that has kept it for days.
/// S8 refuses: an attestation of a node that no seat names.
#[test]
fn a_silent_node_is_heard_of_through_a_peer() {
    let mut friends = Friends::new();
    friends.wait(10 * DAY);
    friends.meet(&[1, 2]);
    let met = friends.clock.load(Ordering::Relaxed);
    friends.wait(3 * DAY);
    let [asking, peer] = [0, 1].map(|n| friends.homes[n].again().node);
    let id = friends.id;
    let silent = friends.homes[2].node.key();
    let heard =
        |node: &PublicKey| asking.last_seen_times(&id).unwrap().last_seen(node).map(|at| at.0);
    assert!(heard(&silent) < Some(met - 10 * DAY));
    let request = asking.build_last_seen_request(&id, &peer.key()).unwrap();
    asking.on_last_seen_response(&id, &peer.serve_last_seen_request(&request.encode()).unwrap());
    assert!(heard(&silent) > Some(met - 60));
    let stranger = Attestation::sign(&key(99), &id, &asking.page(&id).unwrap().page().head(), met);
    asking.on_last_seen_response(&id, &codec::encode(&vec![Rdata(stranger.bytes().into())]));
    assert_eq!(heard(&key(99).public()), None);
}
