//! Compares a page's music with the peers' inventories, and finds this node's share (C2).

use std::collections::{BTreeMap, BTreeSet};

use super::{Had, Track};
use crate::{
    content::replicas::{self, Item, Keep},
    features::music::{
        library::is_audio,
        node::copies::{Coverage, KeptMusic},
    },
    id::Id,
    key::PublicKey,
    node::Node,
    store::content::Pin,
    util::{collect::CollectTree as _, mutex::lock},
};

pub(super) struct Share {
    /// The files to fetch, with the covers first.
    pub missing: Vec<Track>,
    /// The number of copies of all files on all nodes.
    pub copies: usize,
}

/// Also protects the played songs that belong to the share, and notes the page's coverage. Waits for the disk.
pub(super) fn compute(
    node: &Node,
    music: &KeptMusic,
    peers: &BTreeMap<PublicKey, Had>,
) -> Option<Share> {
    let store = node.content().ok()?;
    let keepers: BTreeSet<PublicKey> =
        peers.iter().filter(|(_, had)| had.keeps).map(|(key, _)| *key).collect_tree();

    let mut copies = 0;
    let mut single_copies = 0;
    let mut kept_bytes = 0u64;
    let mut absent = Vec::new();
    for file in &music.files {
        let holders = peers.iter().filter(|(_, had)| had.roots.contains(&file.root));
        let holders: BTreeSet<PublicKey> = holders.map(|(key, _)| *key).collect_tree();
        let pin = store.get(&file.content).map(|stored| stored.pin);

        let count = holders.len() + usize::from(pin.is_some());
        copies += count;
        single_copies += usize::from(count <= 1 && is_audio(&file.media_type));

        match pin {
            Some(Pin::Copy) => kept_bytes += file.size,
            Some(Pin::Person) => {}
            Some(_) if holders.is_empty() && music.keep.copies > 0 => {
                // The last known copy stays, also beyond the limit. The next check repeats a failed write.
                let _ = store.pin(&file.content, Pin::Copy);
            }
            _ => absent.push(Item { root: file.root, size: file.size, holders, is_here: false }),
        }
    }

    let within = |bytes_max: u64| -> BTreeSet<Id> {
        let keep = Keep { bytes_max, ..music.keep };
        replicas::missing(&node.key(), keep, &absent, &keepers)
            .iter()
            .map(|item| item.root)
            .collect_tree()
    };
    let allowed = music.keep.bytes_max.saturating_sub(kept_bytes);
    let fitting = within(allowed.min(store.available_bytes()).min(node.space_for_copies()));
    let is_full = fitting.len() < within(u64::MAX).len();
    lock(&node.copy_state().coverage)
        .insert(music.page, Coverage { name: music.name.clone(), single_copies, is_full });

    let mut missing = Vec::new();
    for file in music.files.iter().filter(|file| fitting.contains(&file.root)) {
        match store.get(&file.content).map(|stored| stored.pin) {
            None => missing.push(file.clone()),
            Some(Pin::Person) => {}
            Some(_) => drop(store.pin(&file.content, Pin::Copy)),
        }
    }
    Some(Share { missing, copies })
}
