//! Remembers which pages a background task has to look at, so that its cost does not grow with the pages at rest.

use std::{collections::BTreeSet, sync::Mutex};

use djdns_base::{id::Id, util::mutex::lock};

use super::NodeState;

/// The pages for the next pass of one task. Lock nothing else while this is locked.
///
/// It is `None` before the first pass, so that it does not grow on a node without that task.
#[derive(Default)]
pub(super) struct Watchlist(Mutex<Option<BTreeSet<Id>>>);

impl Watchlist {
    pub(crate) fn add(&self, page: Id) {
        if let Some(pages) = &mut *lock(&self.0) {
            pages.insert(page);
        }
    }

    /// Whether the next pass has anything to do.
    pub(crate) fn has_pending_pages(&self) -> bool {
        lock(&self.0).as_ref().is_none_or(|pages| !pages.is_empty())
    }

    /// Begins a pass. The first has all pages, and later passes have the pages that were added since, which may be gone.
    /// The task adds each page again that it has to see even without a change.
    pub(crate) fn take_pending_pages(&self, state: &NodeState) -> BTreeSet<Id> {
        let added = lock(&self.0).replace(BTreeSet::new());
        added.unwrap_or_else(|| state.stored_pages().map(|(id, _)| *id).collect())
    }
}

/// The watchlist of each task.
#[derive(Default)]
pub(super) struct Watchlists {
    pub own_nodes: Watchlist,
    pub petitions: Watchlist,
    pub proofs: Watchlist,
    pub records: Watchlist,
    pub subpages: Watchlist,
    pub successors: Watchlist,
}

impl Watchlists {
    /// Notes that a page was added, changed or removed, or that the user's choice of it has changed.
    pub(crate) fn add(&self, page: Id) {
        let Watchlists { own_nodes, petitions, proofs, records, subpages, successors } = self;
        for list in [own_nodes, petitions, proofs, records, subpages, successors] {
            list.add(page);
        }
    }
}
