//! Takes part in deciding the next seal of each page, together with the other nodes of its seats (S3, S5).
//!
//! [`SealingState`] is the state of one page, and only this folder can change its fields. A [`Sealer`] works on that state while
//! the node is locked. [`OpenHeight`] decides what to say. The sealer gives it the page, the clocks and a journal, and stores
//! what it says before a peer can see it.
//!
//! `schedule` finds the seals that are due, and `exchange` serves the sync engine. Both lead to `step`, which asks `decision`
//! whether this node takes part, or why it waits.

mod carrying;
pub mod decision;
mod exchange;
mod overdue;
mod page_peers;
mod replacement;
mod reports;
mod schedule;
mod sealer;
pub(super) mod startup_delay;
mod step;
mod sync_wait;
mod watch;

use std::{collections::BTreeMap, time::Duration};

use djdns_base::{
    id::Id,
    key::PublicKey,
    time::{Tick, Timestamp},
};
use djdns_governance::{height::OpenHeight, rounds::waiting::OnlineNodes, statement::Statement};

pub(super) use self::reports::wait_problem;
pub use self::sealer::Sealer;
use self::{
    carrying::RoundMessageFile,
    decision::{SealSituation, SealWaitReason, decide_next_action},
    page_peers::PagePeers,
    replacement::ReplacementFile,
    sync_wait::SyncWait,
    watch::OverdueSealTimer,
};
use super::flow;

/// A node's part in the next seal of one page.
#[derive(Default)]
pub struct SealingState {
    /// When to try to seal the page. None if this node has no seat there.
    next_seal: Option<Timestamp>,
    /// Why this node did nothing at the last step. Only [`decide`] chooses a reason.
    wait: Option<SealWaitReason>,
    /// For how long the seal has been due with a quorum online (S8).
    watch: OverdueSealTimer,
    /// The description that was last logged.
    logged_step: String,
    /// The votes of the nodes of the page's seats (S3). Peers may see all of it as soon as the node is unlocked.
    height: Option<OpenHeight>,
    /// Whether the page has changed since `height` was last told.
    is_page_changed: bool,
    /// The stored part of `height` (S9).
    carried: RoundMessageFile,
    /// When `height` may be stored again.
    carried_pause: Tick,
    /// The stored state of this node as the replacement of a lost node (S5).
    replacement: ReplacementFile,
    /// The connected peers that hold the page.
    peers: PagePeers,
    /// The peers whose open statements the seal waits for (S4).
    sync_wait: SyncWait,
    /// The nodes that were online at the last step.
    online: OnlineNodes,
    /// Whether this node was allowed to vote on the page since it started, or since it discarded a height (S5).
    has_recalled: bool,
    /// The highest seal that the vote journal knew of when the page first named this node (S5).
    voted: Option<u64>,
    /// Nodes that voted for two seals, with the last height of that.
    contradicting: BTreeMap<PublicKey, u64>,
}

impl SealingState {
    /// The height that was last opened. A seal of a peer may have ended it since.
    pub fn open_height(&self) -> Option<&OpenHeight> {
        self.height.as_ref()
    }

    /// The step of the next seal, and why this node waits. `None` while nothing happens.
    pub fn describe_next_seal(&self) -> Option<String> {
        let height = self.height.as_ref().filter(|height| height.is_open());
        match (height, &self.wait) {
            (Some(height), Some(reason)) => Some(format!("{height}; this node waits: {reason}")),
            (Some(height), None) => Some(height.to_string()),
            (None, reason) => reason.as_ref().map(|reason| format!("this node waits: {reason}")),
        }
    }

    /// For how long the page has had a peer without a break.
    pub(super) fn connected_for(&self, now: Timestamp) -> Duration {
        self.peers.connected_for(now)
    }

    /// Whether this node was allowed to vote on the page since it started (S5).
    pub(super) fn was_cleared_to_vote(&self) -> bool {
        self.has_recalled
    }

    /// The highest seal that the vote journal knew of when the page first named this node (S5).
    pub(super) fn voted_height(&self) -> Option<u64> {
        self.voted
    }

    pub(super) fn record_voted_height(&mut self, height: u64) {
        self.voted = Some(height);
    }

    /// Notes a new version of the page. `is_named`: a seat names this node, so a seal may be due.
    pub(super) fn on_page_changed(&mut self, is_named: bool) {
        self.is_page_changed = true;
        if is_named {
            self.next_seal = Some(Timestamp::EPOCH);
        }

        // A fork or a repair ends with a new version. No step would clear its reason before a seal is due.
        self.wait.take_if(|reason| reason.is_for_recovery());
    }

    /// Notes that the page has new seals above this height.
    pub(super) fn on_new_seals_above(&mut self, height: Option<u64>) {
        // They may be seals that the log had lost (S5).
        if self.voted > height {
            self.clear_wait();
        }
    }

    /// Forgets why this node waits, because that may have ended. The next step decides again.
    pub(super) fn clear_wait(&mut self) {
        self.wait = None;
    }

    /// Sets when to try to seal the page. Nothing that this node knows holds it back until then.
    pub(super) fn schedule_seal(&mut self, time: Option<Timestamp>) {
        self.next_seal = time;
        self.clear_wait();
    }

    /// Keeps a statement that does not count, if the next seal may apply it all the same (S4). Returns whether it is kept.
    pub(super) fn keep_if_listed(&mut self, statement: &Statement) -> bool {
        let is_listed = self.height.as_mut().is_some_and(|height| height.take_listed(statement));
        if is_listed {
            // The proposed seal can be judged now.
            self.next_seal = self.next_seal.and(Some(Timestamp::EPOCH));
        }
        is_listed
    }

    /// Drops an open height that could not be stored. The next step begins again with the journal.
    fn discard_height(&mut self) {
        self.height = None;
        // The journal may lack own votes that peers had shown, so they have to show them again (S5).
        self.has_recalled = false;
    }

    /// Returns whether these facts make the node wait, and notes why. Otherwise an earlier reason stays, since other facts
    /// may have caused it.
    fn check_and_record_wait(&mut self, situation: &SealSituation) -> bool {
        let Some(reason) = decide_next_action(situation).wait else { return false };
        self.wait = Some(reason);
        true
    }

    /// Logs the state of the next seal and whom it waits for, whenever that has changed.
    fn log_step(&mut self, id: &Id) {
        if !tracing::enabled!(target: flow::LOG_TARGET, tracing::Level::DEBUG) {
            return;
        }
        let Some(description) = self.describe_next_seal() else { return };

        if description != self.logged_step {
            let _page = flow::page_span(id).entered();
            tracing::debug!(target: flow::LOG_TARGET, "next seal: {description}");
            self.logged_step = description;
        }
    }
}
