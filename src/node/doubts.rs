//! What a node may have forgotten about its pages, after a restore, a copy or a loss in a log (S5).
//!
//! [`DataLossDoubts`] is pure. A doubt about a page has two parts, which different evidence ends:
//!
//! - The vote journal may lack votes of this node's key. Peers show these votes when they are asked: see `votes`.
//! - The log may lack seals and statements. A peer that is in sync shows that it does not: see `log`.
//!
//! The module `stored` has the files.

mod log;
pub(crate) mod migration;
mod stored;
mod votes;

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use djdns_base::{
    id::Id,
    key::{PublicKey, RawKey},
    time::Timestamp,
};
use djdns_governance::limits::SEAL_AHEAD;
use djdns_os::platform::Platform;
use djdns_page::Head;
use serde::{Deserialize, Serialize};

use crate::limits::{BEHIND_NEWCOMERS_MAX, SEAL_HEARING};

/// When the file of the node key last changed, in seconds and nanoseconds. Only on Windows can a copy keep that time.
type KeyFileChangeTime = (u64, u64);

/// Stands for the pages that a restored or copied directory lacked. This node may have voted on them too.
const LATER_PAGES_PLACEHOLDER: Id = Id::ZERO;

/// The pages of which this node may have forgotten something.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct DataLossDoubts {
    stamp: KeyFileChangeTime,
    pages: BTreeMap<Id, PageDoubt>,
    /// False only if this node is known never to have had a peer. A restored node cannot know that.
    has_had_peer: bool,
}

/// The doubt about one page. At least one part is present.
#[derive(Debug, Default, PartialEq, Eq)]
struct PageDoubt {
    votes: Option<VoteDoubt>,
    /// The peers that have fetched the page from this node meanwhile. Such a peer knows nothing more.
    log: Option<BTreeSet<PublicKey>>,
}

/// Why the journal of a page may be outdated, and what peers have shown since.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct VoteDoubt {
    /// True after `djdns restore`. Otherwise the directory only looks copied: it may have moved to
    /// another disk, or changed its owner.
    is_restored: bool,
    /// When that was noticed.
    since: Timestamp,
    /// The open height about which peers last answered, or 0, and these peers.
    height: u64,
    answered: Vec<RawKey>,
}

impl VoteDoubt {
    fn new(is_restored: bool, since: Timestamp) -> VoteDoubt {
        VoteDoubt { is_restored, since, height: 0, answered: Vec::new() }
    }

    /// Whether the height above this seal began after the restore, so that no vote on it is lost.
    fn is_obsolete_at(&self, head: &Head) -> bool {
        let has_passed_height = self.height > 0 && head.height >= self.height;
        // A seal may be dated ahead (S4).
        let margin = if has_passed_height { Duration::ZERO } else { SEAL_AHEAD };
        Timestamp(head.time) > self.since + margin
    }

    /// Whether the answer of one peer is enough, after the node has run for this long.
    fn trusts_one_peer(&self, uptime: Duration) -> bool {
        !self.is_restored && uptime >= SEAL_HEARING
    }
}

impl DataLossDoubts {
    /// Whether this node may have forgotten what it has signed on a page.
    pub(crate) fn is_page_doubted(&self, page: &Id) -> bool {
        self.pages.contains_key(page)
    }

    /// Whether this node may lack votes of its key on a page.
    pub(crate) fn are_votes_doubted(&self, page: &Id) -> bool {
        self.vote_doubt(page).is_some()
    }

    /// Whether it may lack these votes because of `djdns restore`.
    pub fn is_restored(&self, page: &Id) -> bool {
        self.restored_at(page).is_some()
    }

    /// When that restore was noticed.
    pub(crate) fn restored_at(&self, page: &Id) -> Option<Timestamp> {
        self.vote_doubt(page).filter(|doubt| doubt.is_restored).map(|doubt| doubt.since)
    }

    /// Whether the log of a page has not been compared with a peer since a restore or a loss.
    pub(crate) fn is_log_doubted(&self, page: &Id) -> bool {
        self.peers_that_fetched(page).is_some()
    }

    fn vote_doubt(&self, page: &Id) -> Option<&VoteDoubt> {
        self.pages.get(page)?.votes.as_ref()
    }

    fn peers_that_fetched(&self, page: &Id) -> Option<&BTreeSet<PublicKey>> {
        self.pages.get(page)?.log.as_ref()
    }

    /// Changes the doubt about a page, and drops a doubt of which nothing is left.
    fn update(&mut self, page: Id, change: &mut dyn FnMut(&mut PageDoubt)) {
        let doubt = self.pages.entry(page).or_default();
        change(doubt);

        if *doubt == PageDoubt::default() {
            self.pages.remove(&page);
        }
    }

    fn set_vote_doubt(&mut self, page: Id, mut votes: Option<VoteDoubt>) {
        self.update(page, &mut |doubt| doubt.votes = votes.take());
    }

    fn set_log_doubt(&mut self, page: Id, mut newcomers: Option<BTreeSet<PublicKey>>) {
        self.update(page, &mut |doubt| doubt.log = newcomers.take());
    }

    /// Doubts the log of a page. Returns whether that is new.
    fn doubt_log(&mut self, page: Id) -> bool {
        let is_new = !self.is_log_doubted(&page);
        if is_new {
            self.set_log_doubt(page, Some(BTreeSet::new()));
        }
        is_new
    }

    /// Doubts all journals of a directory that was restored or copied. A copy of a restored directory stays restored.
    fn doubt_all_votes(&mut self, pages: &[Id], is_restored: bool, now: Timestamp) {
        for page in pages.iter().chain([&LATER_PAGES_PLACEHOLDER]) {
            let is_restored = is_restored || self.is_restored(page);
            self.set_vote_doubt(*page, Some(VoteDoubt::new(is_restored, now)));
        }
    }

    /// Doubts the journal of a page whose files were put back from a copy.
    fn on_page_files_copied(&mut self, page: Id, now: Timestamp) {
        if !self.are_votes_doubted(&page) {
            self.set_vote_doubt(page, Some(VoteDoubt::new(false, now)));
        }
    }

    /// Doubts the journal of a page that names this node unexpectedly, if the directory was ever restored or copied. Returns whether
    /// it was.
    fn doubt_later_page(&mut self, page: Id) -> bool {
        let Some(doubt) = self.vote_doubt(&LATER_PAGES_PLACEHOLDER).cloned() else { return false };
        if !self.are_votes_doubted(&page) {
            self.set_vote_doubt(page, Some(doubt));
        }
        true
    }

    /// Doubts every journal on Windows, where old files can be copied back with all their timestamps. An earlier doubt
    /// may be part of such a copy, so it starts again.
    fn doubt_all_votes_on_windows(&mut self, platform: Platform, pages: &[Id], now: Timestamp) {
        if platform != Platform::Windows {
            return;
        }

        for page in self.pages.keys().copied().collect::<Vec<Id>>() {
            if !self.is_restored(&page) {
                self.set_vote_doubt(page, None);
            }
        }
        for page in pages {
            self.on_page_files_copied(*page, now);
        }
    }

    /// Notes a peer that fetches a doubted page from this node. Returns whether that is new.
    fn record_fetching_peer(&mut self, page: &Id, peer: PublicKey) -> bool {
        let known = self.pages.get_mut(page).and_then(|doubt| doubt.log.as_mut());
        known.is_some_and(|known| known.len() < BEHIND_NEWCOMERS_MAX && known.insert(peer))
    }

    /// Whether a peer that is in sync ends the doubt about a page's log, because it has a copy of its own.
    fn is_independent_witness(&self, page: &Id, peer: &PublicKey, has_seat: bool) -> bool {
        let Some(newcomers) = self.peers_that_fetched(page) else { return false };

        // A full list may lack this peer.
        !newcomers.contains(peer) && (newcomers.len() < BEHIND_NEWCOMERS_MAX || has_seat)
    }
}

#[cfg(test)]
mod tests;
