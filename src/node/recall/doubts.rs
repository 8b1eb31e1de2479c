//! The pages whose vote journal may be outdated, and the file that lists them (S5).

use std::{collections::BTreeMap, time::Duration};

use serde::{Deserialize, Serialize};

use crate::{
    id::Id,
    key::RawKey,
    limits::{SEAL_AHEAD, SEAL_HEARING},
    os::platform::Platform,
    page::{Head, codec},
    store::{Store, files},
    time::Timestamp,
    util::collect::CollectTree as _,
};

/// When the file of the node key last changed, in seconds and nanoseconds. Only on Windows can a copy keep that time.
pub(super) type KeyStamp = (u64, u64);

/// Stands for the pages that a restored or copied directory lacked. This node may have voted on them too.
const LATER_PAGES: Id = Id::ZERO;

/// The pages on which the vote journal may be outdated.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Recall {
    pub(super) stamp: KeyStamp,
    pub(super) pages: BTreeMap<Id, Doubt>,
}

/// Why the journal of a page may be outdated, and what peers have shown since.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Doubt {
    /// True after `djdns restore`. Otherwise the directory only looks copied: it may have moved to
    /// another disk, or changed its owner.
    pub(super) is_restored: bool,
    /// When that was noticed.
    pub(super) since: Timestamp,
    /// The open height about which peers last answered, or 0, and these peers.
    pub(super) height: u64,
    pub(super) answered: Vec<RawKey>,
}

impl Doubt {
    /// Whether the height above this seal began after the restore, so that no vote on it is lost.
    pub(super) fn is_over(&self, head: &Head) -> bool {
        let has_passed_height = self.height > 0 && head.height >= self.height;
        // A seal may be dated ahead (S4).
        let margin = if has_passed_height { Duration::ZERO } else { SEAL_AHEAD };
        Timestamp(head.time) > self.since + margin
    }

    /// Whether the answer of one peer is enough, after the node has run for this long.
    pub(super) fn trusts_one_peer(&self, uptime: Duration) -> bool {
        !self.is_restored && uptime >= SEAL_HEARING
    }
}

impl Recall {
    /// The state at a start. `stored` is none in a directory that never had this file, and empty
    /// after `djdns restore`.
    pub(super) fn at_start(
        stored: Option<&[u8]>,
        stamp: KeyStamp,
        pages: &[Id],
        now: Timestamp,
    ) -> Recall {
        let Some(stored) = stored else { return Recall { stamp, ..Recall::default() } };
        let known = decode(stored);
        let is_unchanged = known.as_ref().is_some_and(|(known, _)| *known == stamp);
        let mut doubts: BTreeMap<Id, Doubt> =
            known.into_iter().flat_map(|(_, it)| it).collect_tree();
        for page in pages.iter().chain([&LATER_PAGES]).filter(|_| !is_unchanged) {
            let is_restored =
                stored.is_empty() || doubts.get(page).is_some_and(|it| it.is_restored);
            doubts
                .insert(*page, Doubt { is_restored, since: now, height: 0, answered: Vec::new() });
        }
        Recall { stamp, pages: doubts }
    }

    /// Doubts the journal of a page whose files were put back from a copy.
    pub(super) fn note_copied(&mut self, page: Id, now: Timestamp) {
        let doubt = Doubt { is_restored: false, since: now, height: 0, answered: Vec::new() };
        self.pages.entry(page).or_insert(doubt);
    }

    /// Doubts the journal of a page that names this node unexpectedly, if the directory was ever restored or copied. Returns whether
    /// it was.
    pub(super) fn note_later_page(&mut self, page: Id) -> bool {
        let Some(doubt) = self.pages.get(&LATER_PAGES).cloned() else { return false };
        self.pages.entry(page).or_insert(doubt);
        true
    }

    /// Doubts every journal on Windows, where old files can be copied back with all their timestamps. An earlier doubt
    /// may be part of such a copy, so it starts again.
    pub(super) fn note_undetectable_copy(
        &mut self,
        platform: Platform,
        pages: &[Id],
        now: Timestamp,
    ) {
        if platform == Platform::Windows {
            self.pages.retain(|_, doubt| doubt.is_restored);
            for page in pages {
                self.note_copied(*page, now);
            }
        }
    }

    pub(super) fn encode(&self) -> Vec<u8> {
        let pages: Vec<(&Id, &Doubt)> = self.pages.iter().collect();
        codec::encode(&(self.stamp, pages))
    }

    pub(super) fn save(&self, store: &Store) {
        // The node only waits longer for peers if this is lost.
        if let Err(error) = store.save(files::RECALL, &self.encode()) {
            tracing::info!(
                "cannot save whether this node's record of its own votes is complete: {error}"
            );
        }
    }
}

pub(super) fn decode(stored: &[u8]) -> Option<(KeyStamp, Vec<(Id, Doubt)>)> {
    codec::decode(stored, usize::MAX).ok()
}
