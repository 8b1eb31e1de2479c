//! The state of one peer on one page: its standing, and what it was of no use for (N3, T4, T7).

use std::{collections::BTreeSet, sync::Arc};

use djdns_base::{id::Id, time::Tick, util::backoff::Backoff};
use djdns_governance::{forks::Forks, limits::*};
use djdns_page::trie::Trie;

use super::{
    LocalPage, message::Standing, peer_manager::PeerManager, response_meter::ResponseWait,
};
use crate::limits::*;

/// One peer on one page. Times are in ticks.
#[derive(Default)]
pub(crate) struct PeerState {
    pub standing: Standing,
    /// Whether it asked to be notified of news.
    pub live: bool,
    /// Whether it sent a `follow` for the page, and got this node's standing in return.
    pub follows: bool,
    /// Nothing about this page is requested from it before this.
    pub not_before: Tick,
    /// The response that has to end before it gets the next request.
    pub(super) wait: Option<ResponseWait>,
    /// Consecutive useless answers, and consecutive requests without any answer.
    failures: u32,
    timeouts: u32,
    /// When its open set is compared, if it still differs then.
    pub compare_at: Tick,
    /// The root of its open set that was last compared in full.
    pub compared: Option<Id>,
    /// Whether its open set has been here in full since it connected.
    pub has_matched: bool,
    /// Whether the replica was last told that its open statements are here (S4).
    pub is_synced: bool,
    /// Whether it has failed to prove the known seal of a missing page (T9).
    pub lacks_proof: bool,
    /// The height above which it had no seals to give.
    pub no_seals: Option<u64>,
    /// Its seal for which it was asked for evidence of a fork (T4).
    pub evidence: Option<Id>,
    /// Why the evidence so far proves nothing, while more is requested.
    pub unproved: Option<String>,
    /// It showed another history: no seals or certificates are requested from it before this.
    pub avoided_until: Tick,
    avoided: u32,
    /// Its seal, if that is an ancestor of the newest one here.
    pub below: Option<Id>,
    /// Since when it stands at its seal.
    since: Tick,
    /// Its next seals, if the first of them is not due yet.
    pub future_seal: Option<FutureSeal>,
    /// The exchange of votes on the next seal.
    pub rounds: RoundsExchange,
    /// The hash of the missing statements for which it was last asked (T3).
    pub asked_for_missing: Option<Id>,
    /// News that it gets after a moment, unless it has them by then.
    pub news: Option<DelayedAnnouncement>,
    /// Announced statements that it did not deliver, at most [`DENIED_MAX`].
    denied: BTreeSet<Id>,
}

/// Seals of a peer that are held back until the first of them is due (T7).
#[derive(Clone, Copy)]
pub(crate) struct FutureSeal {
    /// Height of the first one.
    pub height: u64,
    /// Time of the first one, in seconds since 1970 (UTC).
    pub time: u64,
    /// The last one whose contents are known.
    pub looked: Option<(u64, Id)>,
    /// Whether a request for those above is under way.
    pub is_asked: bool,
    /// The next request is sent no earlier than this.
    pub again_at: Tick,
}

/// The exchange of votes on the next seal with one peer on one page. Times are in ticks.
#[derive(Default)]
pub(crate) struct RoundsExchange {
    pub is_asked: bool,
    /// When the last request was sent.
    pub asked_at: Tick,
    /// The newest seal at that time, and the version of the messages about the next one.
    pub version: Option<(Id, u64)>,
    /// Requests since that changed.
    pub idle: u32,
}

/// Where this node stands on a page that it holds.
pub(crate) struct LocalPageState {
    pub standing: Standing,
    /// Time of the newest seal, in seconds since 1970 (UTC).
    pub time: u64,
    pub open: Arc<Trie>,
    pub is_forked: bool,
    /// Evidence of other histories, and the operator's decisions on them (T4).
    pub forks: Arc<Forks>,
}

impl LocalPageState {
    pub(crate) fn from_page(held: &LocalPage) -> LocalPageState {
        LocalPageState {
            standing: Standing::of(held),
            time: held.governance.page().head().time,
            open: held.open.clone(),
            is_forked: held.forks.is_open(),
            forks: held.forks.clone(),
        }
    }
}

impl Standing {
    /// The standing of a node that holds this.
    pub fn of(held: &LocalPage) -> Standing {
        let page = held.governance.page();
        let head = page.head();
        Standing { page: page.id(), height: head.height, seal: head.seal, open: held.open.root() }
    }
}

/// Whether a seal of this time is due by a clock (S4).
pub fn is_seal_due(time: u64, unix: u64) -> bool {
    time <= unix.saturating_add(SEAL_AHEAD.as_secs())
}

impl PeerState {
    pub(crate) fn new(standing: Standing, live: bool, now: Tick) -> PeerState {
        PeerState { standing, live, compare_at: now, since: now, ..PeerState::default() }
    }

    /// When it may get the next request.
    pub(crate) fn ready_at(&self) -> Tick {
        if self.wait.is_some() { Tick::NEVER } else { self.not_before }
    }

    /// Records a new standing. Returns whether the peer has moved to a higher seal.
    pub(crate) fn update_standing(
        &mut self,
        standing: Standing,
        manager: &mut PeerManager,
    ) -> bool {
        let before = std::mem::replace(&mut self.standing, standing);
        if before == standing {
            return false;
        }
        let now = manager.now.tick();
        if (before.seal, before.height) != (standing.seal, standing.height) {
            (self.no_seals, self.compared, self.since) = (None, None, now);
            self.denied.clear();
        }
        // News may be under way in both directions: the open sets may match soon.
        if self.compare_at <= now {
            self.compare_at = manager.jittered_deadline(SETTLE_TIME);
        }
        standing.height > before.height
    }

    /// Whether it has the same seal as this node, and no further ids in its open set.
    pub(crate) fn has_nothing_beyond(&self, ours: &Standing) -> bool {
        let theirs = &self.standing;
        theirs.seal == ours.seal && (theirs.open == ours.open || self.compared == Some(theirs.open))
    }

    /// Records statements that the peer announced and did not deliver. Returns whether that is a fault:
    /// one of them was denied before, or there are too many for a race between news and requests.
    pub(crate) fn record_undelivered(&mut self, ids: &[Id]) -> bool {
        let is_again = ids.iter().any(|id| self.denied.contains(id));
        let is_much = self.denied.len() + ids.len() > DENIED_MAX;
        let capacity = DENIED_MAX.saturating_sub(self.denied.len());
        self.denied.extend(ids.iter().take(capacity));
        is_again || is_much
    }

    /// Forgets all failures: the operator decided on a fork, so the peer may be of use now (T4).
    pub(crate) fn reset(&mut self) {
        self.on_useful_response();
        (self.compared, self.no_seals, self.evidence, self.below) = (None, None, None, None);
        (self.avoided, self.avoided_until) = (0, Tick::START);
    }

    /// Gave a useful answer.
    pub(crate) fn on_useful_response(&mut self) {
        (self.failures, self.not_before) = (0, Tick::START);
    }

    /// Gave some answer.
    pub(crate) fn on_response(&mut self) {
        self.timeouts = 0;
    }

    /// Pauses requests after a useless answer, twice as long each time. Returns the end of the pause.
    pub(crate) fn back_off(&mut self, manager: &mut PeerManager) -> Tick {
        let span = Backoff::new(PAUSE_FIRST, PAUSE_MAX).nth_delay(self.failures);
        self.failures += 1;
        self.not_before = manager.jittered_deadline(span);
        self.not_before
    }

    /// Pauses requests after a timeout. The limit is lower than after useless answers, because the answer may
    /// have been lost on the way. Returns the end of the pause.
    pub(crate) fn on_timeout(&mut self, manager: &mut PeerManager) -> Tick {
        let span = Backoff::new(PAUSE_FIRST, PAUSE_SILENT_MAX).nth_delay(self.timeouts);
        self.timeouts += 1;
        self.not_before = self.not_before.max(manager.jittered_deadline(span));
        self.not_before
    }

    /// Pauses requests for seals and certificates, because the peer follows another history. Returns the end
    /// of the pause.
    pub(crate) fn back_off_for_fork(&mut self, manager: &mut PeerManager) -> Tick {
        let span = Backoff::new(PAUSE_FIRST, PAUSE_MAX).nth_delay(self.avoided);
        self.avoided += 1;
        self.avoided_until = manager.jittered_deadline(span);
        self.avoided_until
    }

    /// When the peer counts as behind for long, if it does not move (N3).
    pub(crate) fn counts_as_behind_at(&self) -> Tick {
        self.since + BEHIND_TIME
    }

    /// Whether its next seal is held back here, because it is not due (T7).
    pub(crate) fn has_future_seal(&self, unix: u64) -> bool {
        self.future_seal.is_some_and(|seal| !is_seal_due(seal.time, unix))
    }

    /// Whether it stands at an ancestor of the newest seal here.
    pub(crate) fn is_at_ancestor_seal(&self, local: &LocalPageState, page: &Id) -> bool {
        let seal = self.standing.seal;
        self.standing.height < local.standing.height && (self.below == Some(seal) || seal == *page)
    }
}

/// A delayed announcement.
pub(crate) struct DelayedAnnouncement {
    /// When it is sent.
    pub(super) at: Tick,
    /// The seal and the open set of this node at the last announcement.
    pub(super) seal: Id,
    pub(super) open: Arc<Trie>,
}
