//! Keepers with unequal disks come and go, and each does what [`plan_replication`] decides.

use std::collections::BTreeSet;

use djdns_base::key::SecretKey;
use proptest::{collection::vec, prelude::*};

use super::*;

/// The rounds after which the copies must have settled. They need about five.
const ROUNDS_MAX: usize = 40;

fn keeper(number: usize, copies: usize) -> ReplicaHolder {
    let key = SecretKey::from_seed(&[number as u8; 32]).public();
    ReplicaHolder { is_member: true, ..ReplicaHolder::new(key, copies) }
}

fn files(sizes: &[u64]) -> Vec<ListedFile> {
    let file = |(number, size): (usize, &u64)| ListedFile {
        root: Id::hash(&[&[number as u8]]),
        size: *size,
        is_cover: false,
        is_shared: false,
    };
    sizes.iter().enumerate().map(file).collect()
}

fn claiming(mut keeper: ReplicaHolder, files: &[ListedFile], claim: FileClaim) -> ReplicaHolder {
    keeper.claims.extend(files.iter().map(|file| (file.root, claim)));
    keeper
}

fn capacity(bytes: u64) -> ReplicaCapacity {
    ReplicaCapacity { limit: bytes, disk: bytes, disk_for_rare: bytes }
}

/// A page's files and machines. Machine 0 is the laptop that added all files.
struct Club {
    files: Vec<ListedFile>,
    machines: Vec<ReplicaHolder>,
    limits: Vec<u64>,
    /// The machines as each machine saw them last.
    views: Vec<Vec<ReplicaHolder>>,
}

impl Club {
    fn new(sizes: &[u64], disks: &[u64], copies: usize) -> Club {
        let files = files(sizes);
        let mut machines = vec![claiming(keeper(0, 0), &files, FileClaim::Pinned)];
        for (number, disk) in disks.iter().enumerate() {
            machines.push(ReplicaHolder { room: *disk, ..keeper(number + 1, copies) });
        }
        let limits = machines.iter().map(|machine| machine.room).collect();
        Club { files, views: vec![machines.clone(); machines.len()], machines, limits }
    }

    fn online(&self) -> Vec<usize> {
        (0..self.machines.len()).filter(|number| self.machines[*number].is_online).collect()
    }

    fn copies(&self, root: &Id) -> usize {
        count_known_copies(root, &self.machines)
    }

    fn online_copies(&self, root: &Id) -> usize {
        let online = self.machines.iter().filter(|machine| machine.is_online);
        online.filter(|machine| machine.claim_for(root).is_promise()).count()
    }

    /// Lets a machine ask its peers.
    fn look(&mut self, number: usize) {
        self.views[number] = self.machines.clone();
        self.views[number].retain(|machine| machine.is_online);
    }

    /// Lets a machine act on its last view. Returns what it did.
    fn act(&mut self, number: usize) -> ReplicationPlan {
        let me = self.machines[number].clone();
        let mut peers = self.views[number].clone();
        peers.retain(|peer| peer.key != me.key);
        let share = plan_replication(&me, capacity(self.limits[number]), &self.files, &peers);

        for root in &share.drop {
            assert_eq!(self.machines[number].claims.remove(root), Some(FileClaim::Copy));
            assert!(self.copies(root) > 0, "a last copy was dropped");
        }
        for root in &share.take {
            if self.online_copies(root) > 0 {
                self.machines[number].claims.insert(*root, FileClaim::Copy);
            }
        }

        let kept = self.machines[number].replica_bytes(&self.files);
        assert!(kept <= self.limits[number].max(me.replica_bytes(&self.files)));
        self.machines[number].room = self.limits[number].saturating_sub(kept);
        share
    }

    /// Lets all online machines decide at the same time, until none has work.
    fn settle(&mut self) {
        let mut earlier = BTreeSet::new();
        for _ in 0..ROUNDS_MAX {
            self.online().into_iter().for_each(|number| self.look(number));
            let rooms: Vec<u64> = self.machines.iter().map(|machine| machine.room).collect();

            let mut is_settled = true;
            let mut dropped = BTreeSet::new();
            for number in self.online() {
                let was_within =
                    self.machines[number].replica_bytes(&self.files) <= self.limits[number];
                let share = self.act(number);
                is_settled &= share.drop.is_empty() && share.take.is_empty();
                is_settled &= self.machines[number].room == rooms[number];
                for root in share.drop.into_iter().filter(|_| was_within) {
                    assert!(dropped.insert(root), "two keepers exchanged the same file");
                }
            }
            if is_settled {
                return;
            }
            assert!(earlier.insert(format!("{:?}", self.machines)), "files go round in a loop");
        }
        panic!("the copies do not settle");
    }
}

#[derive(Clone, Debug)]
enum Event {
    Look(usize),
    /// The machine acts on a view that may be old.
    Act(usize),
    ComeOrGo(usize),
    SetLimit(usize, u64),
    /// The laptop's user unpins a file that another machine keeps, and the laptop deletes it.
    Unpin(usize),
    Settle,
}

fn event() -> impl Strategy<Value = Event> {
    prop_oneof![
        3 => (0..7usize).prop_map(Event::Look),
        5 => (0..7usize).prop_map(Event::Act),
        3 => (0..7usize).prop_map(Event::ComeOrGo),
        2 => (0..7usize, 0..60u64).prop_map(|(number, limit)| Event::SetLimit(number, limit)),
        3 => (0..16usize).prop_map(Event::Unpin),
        2 => Just(Event::Settle),
    ]
}

proptest! {
    /// C2: copies settle, nothing moves in a loop, and no last copy is dropped.
    #[test]
    fn copies_settle_while_keepers_come_and_go(
        sizes in vec(1..10u64, 1..16),
        disks in vec(0..60u64, 2..7),
        copies in 1..5usize,
        events in vec(event(), 0..40),
    ) {
        let mut club = Club::new(&sizes, &disks, copies);
        let count = club.machines.len();
        for event in events {
            match event {
                Event::Look(number) => club.look(number % count),
                Event::Act(number) if club.machines[number % count].is_online => {
                    club.act(number % count);
                }
                Event::Act(_) => {}
                Event::ComeOrGo(number) => club.machines[number % count].is_online ^= true,
                Event::SetLimit(number, limit) => club.limits[number % count] = limit,
                Event::Unpin(number) => {
                    let root = club.files[number % sizes.len()].root;
                    if club.copies(&root) > 1 {
                        club.machines[0].claims.remove(&root);
                        // No rule covers a user who deletes a file while a keeper relies on it.
                        (0..count).for_each(|number| club.look(number));
                    }
                }
                Event::Settle => club.settle(),
            }
        }
        club.settle();

        // No free space is left unused while a file lacks a copy.
        for number in club.online() {
            let machine = &club.machines[number];
            for file in &club.files {
                let existing = club.online_copies(&file.root);
                prop_assert!(existing == 0 || !machine.would_take(file, existing));
            }
        }
    }

    /// C2: two keepers protect as many songs as fit, also if they began with the same songs.
    #[test]
    fn second_copies_come_before_third_copies(
        songs in 1..16usize, first in 0..12u64, second in 0..12u64, common in 0..12usize
    ) {
        let mut club = Club::new(&vec![1; songs], &[first, second], 3);
        let common = common.min(songs).min(first.min(second) as usize);
        for number in [1, 2] {
            let machine = club.machines[number].clone();
            club.machines[number] = claiming(machine, &club.files[..common], FileClaim::Copy);
            club.machines[number].room -= common as u64;
        }
        club.settle();

        let protected = club.files.iter().filter(|file| club.copies(&file.root) >= 2).count();
        prop_assert_eq!(protected, songs.min((first + second) as usize));
    }
}

/// C2 refuses: played songs as copies.
#[test]
fn caches_are_sources_but_no_copies() {
    let files = files(&[1]);
    let listeners = [1, 2, 3].map(|number| claiming(keeper(number, 0), &files, FileClaim::Cached));
    assert_eq!(count_known_copies(&files[0].root, &listeners), 0);
    assert_eq!(
        plan_replication(&keeper(0, 1), capacity(9), &files, &listeners).take,
        [files[0].root]
    );
}

/// C2 refuses: to drop a copy for the word of strangers, of nodes without a promise, or of a peer that has left.
#[test]
fn a_copy_gives_way_only_to_a_members_promise() {
    let files = files(&[1, 1]);
    let me = claiming(keeper(0, 3), &files[..1], FileClaim::Copy);
    let dropped = |change: &dyn Fn(ReplicaHolder) -> ReplicaHolder| {
        let laptop = claiming(keeper(1, 0), &files, FileClaim::Pinned);
        let other = claiming(keeper(2, 0), &files[..1], FileClaim::Pinned);
        plan_replication(&me, capacity(1), &files, &[change(laptop), change(other)]).drop
    };

    assert_eq!(dropped(&|peer| peer), [files[0].root]);
    assert!(dropped(&|peer| ReplicaHolder { is_member: false, ..peer }).is_empty());
    assert!(dropped(&|peer| ReplicaHolder { is_online: false, ..peer }).is_empty());
    assert!(dropped(&|peer| claiming(peer, &files[..1], FileClaim::Unspecified)).is_empty());
}

#[test]
fn only_a_rare_file_displaces_released_copies() {
    let files = files(&[1, 1]);
    let peers = [
        claiming(keeper(1, 0), &files, FileClaim::Pinned),
        claiming(keeper(2, 0), &files[..1], FileClaim::Pinned),
    ];
    let share =
        plan_replication(&keeper(0, 3), ReplicaCapacity { disk: 0, ..capacity(9) }, &files, &peers);
    assert_eq!(share.take, [files[1].root]);
    assert!(share.is_full);
}

#[test]
fn a_lower_limit_deletes_last_copies_last() {
    let files = files(&[1, 1, 1]);
    let me = claiming(keeper(0, 3), &files, FileClaim::Copy);
    let peers = [claiming(keeper(1, 0), &files[2..], FileClaim::Pinned)];

    let some = select_excess_copies(&me, 2, &files, &peers);
    assert_eq!((some.replicated, some.last), (vec![files[2].root], vec![]));
    assert_eq!(select_excess_copies(&me, 0, &files, &peers).last.len(), 2);
}

#[test]
fn only_a_members_promise_counts_as_another_copy() {
    let files = files(&[1]);
    let me = claiming(keeper(0, 3), &files, FileClaim::Copy);
    let stranger =
        ReplicaHolder { is_member: false, ..claiming(keeper(1, 3), &files, FileClaim::Pinned) };
    let unspecified = claiming(keeper(2, 3), &files, FileClaim::Unspecified);

    assert_eq!(
        select_excess_copies(&me, 0, &files, &[stranger, unspecified]).last,
        [files[0].root]
    );
}
