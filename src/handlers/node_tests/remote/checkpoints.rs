//! Starts from a checkpoint lead to the same node as a replay of the whole log.

use std::{collections::BTreeMap, path::PathBuf, sync::LazyLock};

use djdns_store::{Cursor, disk::Disk};

use super::{forks::snapshot, *};
use djdns_node::{limits::CHECKPOINT_RECORDS_MIN, log::read_ahead::CheckpointPrefetcher};

/// A host whose log is long enough for a checkpoint, and the time of its newest seal. It has not restarted yet.
static GROWN: LazyLock<(FakeDisk, Id, u64)> = LazyLock::new(|| {
    let (home, _, id, clock) = two();
    home.host(&id);
    grow(&home, &id, CHECKPOINT_RECORDS_MIN / 7 + 5);
    (home.disk.reboot(KEPT), id, clock.load(Ordering::Relaxed))
});

/// Adds seals of seven records each.
fn grow(home: &Home, id: &Id, seals: usize) {
    for n in 0..seals {
        home.clock.fetch_add(61, Ordering::Relaxed);
        home.pass(id, n as u8, &[1, 2, 3, 4, 5]);
    }
}

fn file(id: &Id, name: &str) -> PathBuf {
    Path::new("/data/pages").join(id.to_string()).join(name)
}

/// That host after a restart, which has written a checkpoint.
fn restarted() -> (Home, Id) {
    let (disk, id, time) = &*GROWN;
    let home = Home::on(disk.reboot(KEPT), 11, &Arc::new(AtomicU64::new(*time)));
    assert!(home.disk.exists(&file(id, "checkpoint")).unwrap());
    (home, *id)
}

/// Starts a node on a copy of the disk after a change of it. Also returns how many records were replayed.
fn start(home: &Home, change: impl FnOnce(&FakeDisk)) -> (Home, usize) {
    let disk = home.disk.reboot(KEPT);
    let mut replayed = 0;
    change(&disk);
    let env = Environment { disk: Arc::new(disk.clone()), ..home.node.env.clone() };
    let mut progress = |what: &str, done, total| {
        replayed += if what == "replaying" && done == total { total as usize } else { 0 };
    };
    let node = Node::open_with_mode(
        env,
        Path::new("/data"),
        "a test",
        LoadMode::Whole,
        None,
        &mut progress,
    );
    (Home { node: node.unwrap(), disk, number: home.number, clock: home.clock.clone() }, replayed)
}

fn picture(home: &Home, id: &Id) -> impl PartialEq + std::fmt::Debug + use<> {
    let page = home.page(id);
    let attested = home.node.picture(&home.page(id));
    let state = home.node.lock_state();
    let held = &state.pages[id];
    let closed: Vec<_> = page.closed().map(|(id, ended)| (*id, ended)).collect();
    let sequences = [1, 2, 5].map(|who| page.next_sequence(&key(who).public()));
    (
        (page.page().head(), page.contents(), page.open_statements(), closed, sequences),
        (state.certificates(&page).above(0), held.window.clone(), state.forks_of(id)),
        (held.recovery.missing_statements(), held.is_fetched, held.is_used, attested),
    )
}

/// Checks that a start gives the same as a replay of the whole log. Returns how many records it replayed.
fn check_start(home: &Home, id: &Id) -> usize {
    let (quick, replayed) = start(home, |_| {});
    let (whole, _) = start(home, |disk| disk.remove(&file(id, "checkpoint")).unwrap());
    assert_eq!(picture(&quick, id), picture(&whole, id));
    replayed
}

#[test]
fn a_start_replays_only_what_follows_a_checkpoint() {
    let (home, id) = restarted();
    assert_eq!(check_start(&home, &id), 0);
    grow(&home, &id, 2);
    home.pass(&id, 200, &[1]);
    assert_eq!(check_start(&home, &id), 2 * 7 + 2);
}

#[test]
#[ignore = "computes for long: tests/run heavy"]
fn a_checkpoint_keeps_votes_forks_and_snapshots() {
    let (disk, id, time) = &*GROWN;
    let clock = Arc::new(AtomicU64::new(*time));
    let [home, twin] = [(); 2].map(|()| Home::on(disk.reboot(KEPT), 11, &clock));
    let rewrite = |home: &Home| start(home, |disk| disk.remove(&file(id, "checkpoint")).unwrap()).0;
    // A seal after the checkpoint applies an operation and a ballot from before it.
    let said = home.pass(id, 200, &[1]);
    let home = rewrite(&home);
    clock.fetch_add(61, Ordering::Relaxed);
    home.node.submit(&[ballot(id, &key(2), home.node.milliseconds(), said[0].id())]).unwrap();
    assert_eq!(check_start(&home, id), 2);
    // The twin signs a different seal at that height, and continues sealing.
    grow(&twin, id, 1);
    let evidence = SealRecord::decode(&twin.sealed(id).record).unwrap();
    assert_eq!(home.node.forks(id, &twin.node.key(), vec![evidence]), [Verdict::New]);
    assert_eq!(check_start(&rewrite(&home), id), 0);
    // Another node takes a snapshot after its checkpoint, and then has it in a new checkpoint.
    let follower = Home::on(disk.reboot(KEPT), 11, &clock);
    Replica::adopt(&*follower.node, snapshot(&twin, id)).unwrap();
    assert_eq!(check_start(&follower, id), 0);
    assert_eq!(check_start(&rewrite(&follower), id), 0);
}

#[test]
fn a_checkpoint_that_was_read_ahead_is_used() {
    let (home, id) = restarted();
    let read_ahead =
        CheckpointPrefetcher::begin(Arc::new(home.disk.clone()), Path::new("/data"), true);
    let read = read_ahead.unwrap().finish();
    assert_eq!(read.keys().collect::<Vec<_>>(), [&id]);
    let expect = picture(&home, &id);
    let mut is_replayed = false;
    *home.node.checkpoints.lock().unwrap() = read;
    home.node.store.remove_checkpoint(&id).unwrap();
    home.node.load_page(&id, &mut |_, _, _| is_replayed = true);
    assert_eq!((is_replayed, picture(&home, &id)), (false, expect));
}

#[test]
fn an_unusable_checkpoint_is_replaced() {
    let (home, id) = restarted();
    let path = file(&id, "checkpoint");
    let expect = picture(&home, &id);
    let sound = home.disk.bytes(&path);
    let check = |change: &dyn Fn(&FakeDisk)| {
        let (started, replayed) = start(&home, change);
        assert!(replayed > CHECKPOINT_RECORDS_MIN && started.node.notices().is_empty());
        assert_eq!(picture(&started, &id), expect);
        assert_eq!(start(&started, |_| {}).1, 0);
    };
    let mut flipped = sound.clone();
    flipped[sound.len() / 2] ^= 1;
    check(&|disk| disk.set_bytes(&path, &flipped));
    // The checksum is right, but the version or a leaf of the state is another.
    let (mark, content) = home.node.store.read_checkpoint(&id, u64::MAX).unwrap();
    let address = [4, 192, 0, 2];
    for at in [8, content.windows(4).position(|bytes| bytes == address).unwrap() + 3] {
        let mut changed = content.to_vec();
        changed[at] ^= 1;
        home.node.store.set_checkpoint(&id, &mark, &changed).unwrap();
        check(&|_| {});
    }
    // The same records in another log.
    let mut records = Vec::new();
    home.node.store.read(&id, Cursor::START, &mut |record| records.push(record)).unwrap();
    home.node.store.replace(&id, [9; 8], records).unwrap();
    check(&|disk| disk.set_bytes(&path, &sound));
}

/// T3: damage before the checkpoint is found at the start.
#[test]
fn a_checkpoint_hides_no_damage_of_the_log() {
    let (home, id) = restarted();
    let mut log = home.disk.bytes(&file(&id, "log"));
    let at = log.len() / 20;
    log[at] ^= 1;
    let (started, _) = start(&home, |disk| disk.set_bytes(&file(&id, "log"), &log));
    assert!(started.disk.exists(&file(&id, "log.damaged-1")).unwrap());
}

#[test]
fn a_running_node_renews_checkpoints_safely() {
    let (home, id) = restarted();
    let path = file(&id, "checkpoint");
    let expect = picture(&home, &id);
    home.node.store.remove_checkpoint(&id).unwrap();
    home.node.renew_checkpoints(&mut home.node.log_sizes());
    assert!(!home.disk.exists(&path).unwrap(), "the log has not grown");
    // The write of the content is the second change.
    let crashing = start(&home, |_| {}).0;
    crashing.node.store.remove_checkpoint(&id).unwrap();
    crashing.disk.crash_at(1, 100);
    crashing.node.renew_checkpoints(&mut BTreeMap::new());
    assert!(crashing.disk.has_crashed());
    assert_eq!(picture(&crashing.again(), &id), expect);
    home.node.renew_checkpoints(&mut BTreeMap::new());
    assert_eq!(start(&home, |_| {}).1, 0);
}

#[test]
fn a_renewal_without_memory_keeps_the_checkpoint() {
    let (home, id) = restarted();
    let path = file(&id, "checkpoint");
    let log_bytes = home.node.store.bytes(&id).unwrap();
    let mut tried = 0;
    // From a limit that the page hardly fits in, to a limit that it fits in twice.
    for limit in (4..16).map(|halves| halves * log_bytes / 2) {
        let disk = Arc::new(home.disk.reboot(KEPT));
        let env = Environment { disk: disk.clone(), ..home.node.env.clone() };
        let dir = Path::new("/data");
        let progress = &mut |_: &str, _, _| {};
        let node = Node::open_with_mode(env, dir, "a test", LoadMode::Whole, Some(limit), progress)
            .unwrap();
        if node.page(&id).is_some() && disk.exists(&path).unwrap() {
            node.renew_checkpoints(&mut BTreeMap::new());
            assert!(disk.exists(&path).unwrap(), "with {limit} bytes");
            tried += 1;
        }
    }
    assert!(tried > 1);
}
