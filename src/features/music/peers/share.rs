//! Applies the rule of [`share`] to the stored files of a page (C2).

use std::collections::{BTreeMap, BTreeSet};

use djdns_base::{id::Id, util::mutex::lock};
use djdns_content::{
    budget::RetentionPriority,
    claims,
    claims::FileClaim,
    replicas::{
        share,
        share::{ReplicaCapacity, ReplicaHolder},
    },
};
use djdns_node::Node;
use djdns_page::rdata::Track;
use djdns_store::content::{ContentStore, Pin};

use crate::{
    library::is_audio,
    node::copies::{PageMusicReplicas, ReplicaCoverage, replication_offer, replication_state},
};

/// The work that needs the peers.
pub(super) struct PlannedDownloads {
    /// The files to fetch: damaged files first, and then the rarest.
    pub files: Vec<Track>,
    /// The number of copies of all files on all nodes.
    pub copies: usize,
}

/// Drops the copies that give way, keeps the played songs that belong to the share, and notes the page's coverage. Waits for the disk.
pub(super) fn apply_replication_rule(
    node: &Node,
    music: &PageMusicReplicas,
    mut peers: Vec<ReplicaHolder>,
) -> Option<PlannedDownloads> {
    let store = node.content().ok()?;
    let page = node.page(&music.page)?;
    for peer in &mut peers {
        peer.is_member = page.is_named(&peer.key);
    }

    // A damaged file is mended whatever this node's rank is, so it is left out of the share.
    let mut me = own_copy_claims(node, store, music);
    let mut downloads = Vec::new();
    let mut mended_bytes: u64 = 0;
    for file in &music.files {
        let Some(pin) = store.pin_before_damage(&file.content) else { continue };
        let has_source =
            peers.iter().any(|peer| peer.is_online && peer.claim_for(&file.root).has_file());
        if has_source && (pin == Pin::Person || music.keep.copies > 0) {
            me.claims.insert(file.root, FileClaim::Declined);
            mended_bytes += if pin == Pin::Copy { file.size } else { 0 };
            downloads.push(file.clone());
        }
    }

    let files = music.planned_files();
    let kept = me.replica_bytes(&files);
    let disk = |highest: RetentionPriority| {
        let bytes = store.available_bytes(highest, kept).min(node.space_for_copies(highest, kept));
        bytes.saturating_sub(mended_bytes)
    };
    let capacity = ReplicaCapacity {
        limit: music.keep.bytes_max.saturating_sub(mended_bytes),
        disk: disk(RetentionPriority::Cached),
        disk_for_rare: disk(Pin::Copy.evictable_priority()),
    };
    let decided = share::plan_replication(&me, capacity, &files, &peers);

    let spare: BTreeSet<Id> = decided.spare.iter().copied().collect();
    for file in &music.files {
        store.set_refetchable(file.content, spare.contains(&file.root));
    }
    for root in &decided.drop {
        if let Err(error) = store.drop_copy(root) {
            tracing::warn!(%error, "a spare copy could not be removed");
        }
    }
    let by_root: BTreeMap<Id, &Track> = music.files.iter().map(|file| (file.root, file)).collect();
    for file in decided.take.iter().filter_map(|root| by_root.get(root).copied()) {
        match store.get(&file.content).map(|stored| stored.pin) {
            None => downloads.push(file.clone()),
            Some(Pin::Person) => {}
            // The next check repeats a failed write.
            Some(_) => drop(store.pin(&file.content, Pin::Copy)),
        }
    }

    let mut coverage = ReplicaCoverage {
        name: music.name.clone(),
        without_copy: 0,
        single_copies: 0,
        room: decided.room,
        is_full: decided.is_full,
    };
    let mut copies = 0;
    peers.push(own_copy_claims(node, store, music));
    for file in &music.files {
        let count = share::count_known_copies(&file.root, &peers);
        copies += count;
        if is_audio(&file.media_type) {
            coverage.without_copy += usize::from(count == 0);
            coverage.single_copies += usize::from(count == 1);
        }
    }
    lock(&replication_state(node).coverage).insert(music.page, coverage);
    Some(PlannedDownloads { files: downloads, copies })
}

/// This node, as its peers see it.
fn own_copy_claims(node: &Node, store: &ContentStore, music: &PageMusicReplicas) -> ReplicaHolder {
    let offer = replication_offer(node, &music.page);
    let stored = offer.add_declined_claims(store.claims_for_peers());

    let mut me = ReplicaHolder::new(node.key(), offer.copies);
    for file in &music.files {
        if let Some(claim) = stored.get(&claims::root_prefix(&file.root)) {
            me.claims.insert(file.root, *claim);
        }
    }
    me
}
