//! The state of the running searches for hosts (D11).

use std::collections::{BTreeMap, BTreeSet};

use djdns_base::{id::Id, key::PublicKey, time::Tick};

/// The running searches.
#[derive(Default)]
pub(crate) struct HostSearches {
    pub(super) pages: BTreeMap<Id, HostSearchState>,
    /// Whether there may be a peer to ask before the next round.
    pub has_news: bool,
}

#[derive(Default)]
pub(super) struct HostSearchState {
    /// Whether the page is missing. The search then ends with its lookup.
    pub(super) is_for_lookup: bool,
    pub(super) rounds: u32,
    pub(super) next_round: Tick,
    /// The peers that this round has asked.
    pub(super) asked: BTreeSet<PublicKey>,
    /// The nodes that this round has called.
    pub(super) called: BTreeSet<PublicKey>,
}

impl HostSearches {
    /// When the next round is due.
    pub(crate) fn next_wakeup(&self) -> Option<Tick> {
        self.pages.values().map(|search| search.next_round).min()
    }
}
