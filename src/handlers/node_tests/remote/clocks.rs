//! Tests of nodes whose clocks leap (S6).

use crate::{Api, session::NodeSession};
use djdns_api::{control::calls, problem::ProblemArea};
use djdns_governance::attest::Attestation;

use super::{
    network::TestNetwork,
    steps::{clock, home, seal, sealer},
    *,
};

const DAY: u64 = 86_400;
const LEAP: u64 = 43 * 365 * DAY;

/// A node that seals a page alone, at height 2.
fn host() -> (Home, Id, RawPage) {
    let (id, raw) = found("club.ct");
    (sealer(11, &clock(), &raw, &id, 2), id, raw)
}

/// The node after it was off for so many seconds.
fn after(home: &Home, seconds: u64) -> Home {
    home.clock.fetch_add(seconds, Ordering::Relaxed);
    home.again()
}

/// The node after a restart, with a monotonic clock that stands still while its clock is set.
fn without_ticks(home: &Home) -> Home {
    let disk = home.disk.reboot(KEPT);
    let env = Environment {
        disk: Arc::new(disk.clone()),
        ticks: Arc::new(|| 0),
        ..home.node.env.clone()
    };
    let node = Node::open_in(env, Path::new("/data"), "a test", &mut |_, _, _| {}).unwrap();
    Home { node, disk, number: home.number, clock: home.clock.clone() }
}

/// Makes a change final, and returns the time of its seal.
#[track_caller]
fn next_seal_time(home: &Home, id: &Id) -> u64 {
    let height = home.page(id).page().height();
    seal(home, id, height as u8 + 1);
    assert_eq!(home.page(id).page().height(), height + 1, "{:?}", home.node.held());
    home.page(id).page().head().time
}

fn asks_for_confirmation(home: &Home) -> bool {
    Api::offline(&home.node)
        .describe_problems(&[ProblemArea::Storage, ProblemArea::General])
        .iter()
        .any(|notice| notice.contains("`djdns clock confirm`"))
}

/// S6 refuses: to date a seal by a clock that leapt between two starts.
#[test]
fn a_start_in_2069_costs_no_page() {
    let (home, id, raw) = host();
    let right = home.node.now();
    let wrong = after(&home, LEAP);
    assert!(next_seal_time(&wrong, &id) <= right + 61 && asks_for_confirmation(&wrong));
    wrong.clock.store(right + 100, Ordering::Relaxed);
    let home = wrong.again();
    assert_eq!((next_seal_time(&home, &id), asks_for_confirmation(&home)), (right + 161, false));
    let peer = steps::home(12, &home.clock);
    peer.hold(&raw);
    let mut network = TestNetwork::new([home, peer]);
    network.connect(0, 1);
    network.run(10);
    network.check_equal(0, 1, &id);
}

/// S6 accepts: the clock of a node that ran while its page was quiet for months.
#[test]
fn a_quiet_page_has_no_gap() {
    let (home, id, _) = host();
    home.clock.fetch_add(200 * DAY, Ordering::Relaxed);
    home.node.seal_due();
    let home = after(&home, 3600);
    assert_eq!(
        (next_seal_time(&home, &id), asks_for_confirmation(&home)),
        (home.node.now(), false)
    );
}

/// S6 accepts: a leap that the user confirms.
#[test]
fn the_user_confirms_a_leap() {
    let (home, id, _) = host();
    let home = after(&home, 20 * DAY);
    assert!(next_seal_time(&home, &id) < BEGIN + 600);
    NodeSession::offline(home.node.clone()).call(calls::ConfirmClock, &mut |_, _, _| {}).unwrap();
    let home = after(&home, 5);
    assert_eq!(
        (next_seal_time(&home, &id), asks_for_confirmation(&home)),
        (home.node.now(), false)
    );
}

/// The time of the next seal after a leap, with peers whose clocks are so far ahead and that connect in this order.
/// `true`: the host made the connection.
fn seal_time_with_peers(peers: &[(u64, bool)]) -> u64 {
    let (home, id, _) = host();
    let right = home.node.now();
    let peer = |(n, (ahead, _)): (usize, &(u64, bool))| {
        steps::home(20 + n as u8, &Arc::new(AtomicU64::new(right + ahead)))
    };
    let homes = [after(&home, LEAP)].into_iter().chain(peers.iter().enumerate().map(peer));
    let mut network = TestNetwork::new(homes);
    for (n, (_, is_outbound)) in (1..).zip(peers) {
        match is_outbound {
            true => network.connect(0, n),
            false => network.connect(n, 0),
        }
    }
    next_seal_time(&network.members[0].home, &id) - right - 61
}

/// S6 accepts: a leap that a peer confirms.
/// S6 refuses: the confirmation of a stranger against a known peer, and that of a minority.
#[test]
fn a_peer_confirms_a_leap() {
    assert_eq!(seal_time_with_peers(&[(LEAP, true)]), LEAP);
    assert_eq!(seal_time_with_peers(&[(LEAP, false)]), LEAP);
    assert_eq!(seal_time_with_peers(&[(3 * DAY, true)]), 3 * DAY);
    assert_eq!(seal_time_with_peers(&[(0, true), (LEAP, false), (LEAP, false)]), 0);
    assert_eq!(seal_time_with_peers(&[(0, true), (0, true), (LEAP, true)]), 0);
}

/// A data directory of an older version or from a backup has no stored seal clock either.
#[test]
fn a_page_that_is_new_here_counts_from_its_seal() {
    let (id, raw) = found("club.ct");
    let home = home(11, &Arc::new(AtomicU64::new(BEGIN + LEAP)));
    home.hold(&raw);
    home.host(&id);
    let head = home.page(&id).page().head();
    assert_eq!((head.height, head.time), (1, BEGIN + 60));
}

#[test]
fn a_leap_expires_no_open_operation() {
    let (home, id, _) = host();
    let open = home.pass(&id, 77, &[])[0].id();
    let home = after(&home, LEAP);
    home.clock.fetch_add(3600, Ordering::Relaxed);
    home.node.seal_due();
    assert!(home.page(&id).proposal(&open).is_some());
}

#[test]
fn sequences_do_not_follow_a_leap() {
    let (home, id, _) = host();
    let right = home.node.now();
    let home = after(&home, LEAP);
    let author = key(5).public().raw();
    let call = calls::PrepareDraft { page: id.to_string(), author, owners: vec![], slots: 0 };
    let draft = NodeSession::offline(home.node.clone()).call(call, &mut |_, _, _| {}).unwrap();
    assert_eq!([draft.sequence, draft.presence_sequence], [(right + 60) * 1000; 2]);
}

/// S6 refuses: to date a seal by a clock that leaps while the node runs.
#[test]
fn seals_and_attestations_resume_after_a_leap() {
    let (home, id, _) = host();
    let (home, right) = (without_ticks(&home), home.node.now());
    home.clock.fetch_add(LEAP, Ordering::Relaxed);
    assert!(next_seal_time(&home, &id) <= right + 61);
    // The seal for this change is scheduled under the wrong date.
    home.pass(&id, 77, &[1, 2, 3]);
    home.node.seal_due();
    assert_eq!(home.page(&id).page().height(), 3);
    home.clock.store(right + 200, Ordering::Relaxed);
    home.node.seal_due();
    let head = home.page(&id).page().head();
    assert_eq!((head.height, head.time), (4, right + 200));
    let later = home.clock.fetch_add(7 * 3600, Ordering::Relaxed) + 7 * 3600;
    home.node.seal_due();
    let attested: Vec<u64> = home.node.field(&id).attestations().map(Attestation::time).collect();
    assert_eq!(attested, [later]);
}

#[test]
fn a_damaged_clock_file_is_reported() {
    let (home, id, _) = host();
    home.disk.set_bytes(Path::new("/data/clock"), b"nonsense");
    let home = after(&home, LEAP);
    assert!(home.node.notices().concat().contains("the file `clock` is damaged"));
    assert!(next_seal_time(&home, &id) < BEGIN + 600);
}
