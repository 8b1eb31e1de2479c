//! A keeper's share of a page's files: which copies it takes, and which it drops (C2).
//!
//! Two rules make this safe without coordination, also when the keepers' views are out of date:
//!
//! - A keeper drops a copy only if a member has pinned the file, or keeps it and ranks before the keeper. So the first holder in
//!   the ranking never drops a file.
//! - A copy gives way only to a file that ends up with no more copies than the dropped file has left. So the rarest files only
//!   gain, and the exchanges come to an end.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, VecDeque},
};

use djdns_base::{id::Id, key::PublicKey};

use crate::claims::FileClaim;

/// The files that are fetched before the peers are asked again (choice: a few albums).
pub const COPIES_PER_CHECK: usize = 64;
/// A file with fewer copies is rare: the loss of one machine would lose the file.
const RARE_COPIES_THRESHOLD: usize = 2;

/// A file that the page lists.
#[derive(Clone, Copy, Debug)]
pub struct ListedFile {
    pub root: Id,
    pub size: u64,
    pub is_cover: bool,
    /// Whether this node keeps the file for another page too. It is then never dropped, since that page would fetch it again.
    pub is_shared: bool,
}

/// This node or a peer, with its claims about the page's files.
#[derive(Clone, Debug)]
pub struct ReplicaHolder {
    pub key: PublicKey,
    /// The number of copies that it aims at. 0 if it keeps none.
    pub copies: usize,
    /// The bytes that it has free for further copies.
    pub room: u64,
    /// Whether it responded just now. The copies of a peer that restarts are not replaced, but nothing is dropped for them.
    pub is_online: bool,
    /// Whether the page names it. A stranger's false claim must not delete a last copy.
    pub is_member: bool,
    /// By root. Absent files may be left out.
    pub claims: BTreeMap<Id, FileClaim>,
}

/// How many bytes this node's copies of the page may take in all.
#[derive(Clone, Copy, Debug)]
pub struct ReplicaCapacity {
    /// The user's limit.
    pub limit: u64,
    /// What the disk allows if caches give way.
    pub disk: u64,
    /// What the disk allows if released copies give way too. Only a rare file is worth that.
    pub disk_for_rare: u64,
}

/// What a keeper does next. Files are named by their roots.
#[derive(Debug, Default)]
pub struct ReplicationPlan {
    /// The copies to delete, before any file is taken.
    pub drop: Vec<Id>,
    /// The files to keep from now on, with the rarest first.
    pub take: Vec<Id>,
    /// The copies that can be fetched again from a member.
    pub spare: Vec<Id>,
    /// The bytes that are free before the files are taken.
    pub room: u64,
    /// Whether a part of the share does not fit.
    pub is_full: bool,
}

/// The copies that exceed a limit which the user has just lowered.
#[derive(Debug, Default)]
pub struct ExcessCopies {
    /// The copies of files that a member keeps too.
    pub replicated: Vec<Id>,
    /// The copies that may be the last.
    pub last: Vec<Id>,
}

/// A file of which this node should keep a copy.
struct WantedCopy {
    file: ListedFile,
    /// The copies that exist, or that keepers with a better rank are about to make.
    copies: usize,
    /// The same with all keepers that have free space, whatever their rank.
    copies_without_exchange: usize,
    /// The peers that have the file without a promise.
    other_holders: usize,
}

/// A copy on this node that can be fetched again from a member.
#[derive(Clone, Copy)]
struct SpareCopy {
    file: ListedFile,
    /// The promised copies on online peers.
    others: usize,
    /// Whether this node ranks last among the keepers of the file.
    is_last_in_rank: bool,
}

impl ReplicaHolder {
    /// An online node without files and without free space.
    pub fn new(key: PublicKey, copies: usize) -> ReplicaHolder {
        ReplicaHolder {
            key,
            copies,
            room: 0,
            is_online: true,
            is_member: false,
            claims: BTreeMap::new(),
        }
    }

    pub fn claim_for(&self, root: &Id) -> FileClaim {
        self.claims.get(root).copied().unwrap_or(FileClaim::Absent)
    }

    /// The bytes of its copies. Pinned files do not count.
    pub fn replica_bytes(&self, files: &[ListedFile]) -> u64 {
        let kept = files.iter().filter(|file| self.claim_for(&file.root) == FileClaim::Copy);
        kept.fold(0, |sum, file| sum.saturating_add(file.size))
    }

    /// Whether it would take a file that has this many copies, if it were its turn.
    fn would_take(&self, file: &ListedFile, copies: usize) -> bool {
        self.is_online
            && copies < self.copies
            && file.size <= self.room
            && matches!(self.claim_for(&file.root), FileClaim::Absent | FileClaim::Cached)
    }
}

/// The copies of a file on these nodes, as users are told.
pub fn count_known_copies(root: &Id, nodes: &[ReplicaHolder]) -> usize {
    let claims = nodes.iter().map(|node| node.claim_for(root));
    claims.filter(|claim| claim.is_promise()).count()
}

/// The copies of a file that members have promised to keep. Only these allow a deletion without a question.
pub fn count_member_copies(root: &Id, peers: &[ReplicaHolder]) -> usize {
    peers.iter().filter(|peer| peer.is_member && peer.claim_for(root).is_promise()).count()
}

/// Decides what this node does next.
pub fn plan_replication(
    me: &ReplicaHolder,
    capacity: ReplicaCapacity,
    files: &[ListedFile],
    peers: &[ReplicaHolder],
) -> ReplicationPlan {
    let mut share = ReplicationPlan::default();
    let mut kept = me.replica_bytes(files);

    // The most common files give way first.
    let mut spares: Vec<SpareCopy> =
        files.iter().filter_map(|file| find_spare_copy(me, file, peers)).collect();
    spares.sort_by_key(|spare| Reverse(spare.others));

    let mut exchangeable = VecDeque::new();
    for spare in spares {
        if kept > capacity.limit {
            kept = kept.saturating_sub(spare.file.size);
            share.drop.push(spare.file.root);
            continue;
        }
        share.spare.push(spare.file.root);
        if spare.is_last_in_rank && spare.others >= RARE_COPIES_THRESHOLD {
            exchangeable.push_back(spare);
        }
    }
    share.room = capacity.limit.min(capacity.disk).saturating_sub(kept);

    let mut queue: Vec<WantedCopy> = Vec::new();
    for file in files {
        let is_only_here = me.claim_for(&file.root) == FileClaim::Cached
            && !peers.iter().any(|peer| peer.claim_for(&file.root).has_file());
        if is_only_here && me.copies > 0 {
            // The last known copy stays, also beyond the limit.
            kept = kept.saturating_add(file.size);
            share.take.push(file.root);
        } else {
            queue.extend(find_wanted_copy(me, file, peers));
        }
    }
    // Keepers that start together break ties differently, so they take different files.
    queue.sort_by_cached_key(|wanted| {
        (
            wanted.copies,
            !wanted.file.is_cover,
            wanted.other_holders,
            rendezvous_hash(me, &wanted.file),
        )
    });

    for wanted in queue {
        let disk = if wanted.copies < RARE_COPIES_THRESHOLD {
            capacity.disk_for_rare
        } else {
            capacity.disk
        };
        let size = wanted.file.size;
        let lacking = kept.saturating_add(size).saturating_sub(capacity.limit.min(disk));
        if lacking > 0 {
            // The source may leave, so no copy is dropped long before its space is used.
            let count = count_to_drop(&exchangeable, &wanted, lacking);
            let Some(count) = count.filter(|_| share.take.len() < COPIES_PER_CHECK) else {
                share.is_full = true;
                continue;
            };
            for spare in exchangeable.drain(..count) {
                kept = kept.saturating_sub(spare.file.size);
                share.drop.push(spare.file.root);
            }
        }
        kept = kept.saturating_add(size);
        share.take.push(wanted.file.root);
    }
    share
}

/// Selects the copies to delete so that the rest fits in `limit` bytes. The most common files go first.
pub fn select_excess_copies(
    me: &ReplicaHolder,
    limit: u64,
    files: &[ListedFile],
    peers: &[ReplicaHolder],
) -> ExcessCopies {
    let mut copies = Vec::new();
    for file in
        files.iter().filter(|file| me.claim_for(&file.root) == FileClaim::Copy && !file.is_shared)
    {
        copies.push((count_member_copies(&file.root, peers), file));
    }
    copies.sort_by_key(|(others, file)| (Reverse(*others), file.is_cover));

    let mut excess = ExcessCopies::default();
    let mut kept = me.replica_bytes(files);
    for (others, file) in copies {
        if kept <= limit {
            break;
        }
        kept = kept.saturating_sub(file.size);
        match others {
            0 => excess.last.push(file.root),
            _ => excess.replicated.push(file.root),
        }
    }
    excess
}

/// `None` if this node has promised the file, cannot get it, or leaves it to other keepers.
fn find_wanted_copy(
    me: &ReplicaHolder,
    file: &ListedFile,
    peers: &[ReplicaHolder],
) -> Option<WantedCopy> {
    let has_source = match me.claim_for(&file.root) {
        FileClaim::Cached => true,
        FileClaim::Absent => {
            peers.iter().any(|peer| peer.is_online && peer.claim_for(&file.root).has_file())
        }
        _ => false,
    };
    let promised = peers.iter().filter(|peer| peer.claim_for(&file.root).is_promise()).count();
    if !has_source || promised >= me.copies {
        return None;
    }

    let own_rank = rendezvous_hash(me, file);
    let takers = || peers.iter().filter(|peer| peer.would_take(file, promised));
    let copies = promised + takers().filter(|peer| rendezvous_hash(peer, file) < own_rank).count();
    if copies >= me.copies {
        return None;
    }

    let holders = peers.iter().filter(|peer| peer.claim_for(&file.root).has_file()).count();
    Some(WantedCopy {
        file: *file,
        copies,
        copies_without_exchange: promised + takers().count(),
        other_holders: holders - promised,
    })
}

/// `None` unless this node has a copy of the file, and may drop it.
fn find_spare_copy(
    me: &ReplicaHolder,
    file: &ListedFile,
    peers: &[ReplicaHolder],
) -> Option<SpareCopy> {
    if me.claim_for(&file.root) != FileClaim::Copy || file.is_shared {
        return None;
    }

    let own_rank = rendezvous_hash(me, file);
    let mut spare = SpareCopy { file: *file, others: 0, is_last_in_rank: true };
    let mut stays_with_member = false;
    for peer in peers {
        let claim = peer.claim_for(&file.root);
        if !peer.is_online || !claim.is_promise() {
            continue;
        }
        let stays_longer = claim == FileClaim::Pinned || rendezvous_hash(peer, file) < own_rank;
        spare.others += 1;
        spare.is_last_in_rank &= stays_longer;
        stays_with_member |= stays_longer && peer.is_member;
    }
    stays_with_member.then_some(spare)
}

/// How many of the first copies give way to free `lacking` bytes for a file. `None` if that is not possible, or gains nothing.
fn count_to_drop(spares: &VecDeque<SpareCopy>, wanted: &WantedCopy, lacking: u64) -> Option<usize> {
    let mut freed: u64 = 0;
    for (position, spare) in spares.iter().enumerate() {
        if spare.others <= wanted.copies_without_exchange {
            return None;
        }
        freed = freed.saturating_add(spare.file.size);
        if freed >= lacking {
            return Some(position + 1);
        }
    }
    None
}

/// The lower hash comes first.
fn rendezvous_hash(keeper: &ReplicaHolder, file: &ListedFile) -> Id {
    Id::hash(&[b"djdns/1/copy/", file.root.as_bytes(), keeper.key.as_bytes()])
}

#[cfg(test)]
mod tests;
