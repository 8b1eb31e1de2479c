//! Gathers the facts for a [`Decision`](super::decision::Decision) about the next seal, and carries it out (S3, S5).

use super::decision::{Role, RoundsChange, SealWait, Situation, decide};
use crate::{
    api::problem::{HeldBack, Problem},
    governance::{
        Governance,
        height::{Clocks, OpenHeight, Stepped},
        sealing::SealProposal,
    },
    id::Id,
    node::{Node, State, flow, state::PageState},
    time::{Tick, Timestamp},
};

/// One step for the next seal of a page.
struct Step<'a> {
    node: &'a Node,
    id: Id,
    page: Governance,
    height: OpenHeight,
    role: Role,
    /// The machine's time.
    now: Timestamp,
    /// The seal clock (S6), and the monotonic clock.
    clocks: Clocks,
}

impl Node {
    /// Does what this node can do now for the next seal of a page. Returns whether there is a new seal.
    ///
    /// `is_due`: by this node's own state and clock, something is to be sealed.
    pub(in crate::node) fn advance_seal(
        &self,
        state: &mut State,
        id: &Id,
        is_due: bool,
        now: Timestamp,
    ) -> bool {
        let Some(mut step) = Step::begin(self, state, id, now) else {
            log_step(state.of(id), id);
            return false;
        };
        let was_open = step.height.is_open();

        let decision = decide(&step.situation(state, is_due));
        match decision.rounds {
            RoundsChange::Start => step.height.start(step.clocks.ticks),
            RoundsChange::Rest => step.height.rest(),
            RoundsChange::Keep => {}
        }

        let is_sealed = match decision.wait {
            Some(reason) => {
                step.wait(state, reason, is_due);
                false
            }
            None => step.take_part(state, was_open),
        };

        // The check once a minute keeps the watch running.
        if is_due && !was_open {
            self.watch_seal(state.of(id), now);
        }
        log_step(state.of(id), id);
        is_sealed
    }

    /// Why this node does nothing for the next seal of a page.
    pub(crate) fn seal_wait(&self, id: &Id) -> Option<SealWait> {
        self.state().pages.get(id)?.seal_wait.clone()
    }

    /// That reason, unless the wait ends by itself within moments or is the members' wish.
    pub(in crate::node) fn wait_problem(&self, state: &State, id: &Id) -> Option<Problem> {
        let page = state.page(id)?;
        match state.pages.get(id)?.seal_wait.clone()? {
            SealWait::HeldBack(reason) => Some(reason.into_problem(page)),
            SealWait::Behind => self.behind_problem(state, page),
            SealWait::Renewed | SealWait::Starting | SealWait::AwaitsResponses => None,
        }
    }
}

impl<'a> Step<'a> {
    /// Takes the open height out of the state. `None` if this node has no part in the next seal.
    fn begin(node: &'a Node, state: &mut State, id: &Id, now: Timestamp) -> Option<Step<'a>> {
        let page = state.page(id)?.clone();
        if node.has_stopped_signing(state, &page) {
            state.of(id).seal_wait = Some(SealWait::Renewed);
            return None;
        }

        let mut height = node.take_height(state, &page)?;
        node.recall_votes(state, &page, &mut height);

        let clocks = Clocks { unix: node.seal_time(&page, now).0, ticks: node.tick().0 };
        let entry = state.of(id);
        entry.online = entry.online_now(Clocks { unix: now.0, ..clocks });
        if entry.peers.is_tracked {
            height.note_online(&entry.online, clocks.unix);
        }

        let electorate = height.electorate();
        let role = Role::new(height.own_power(), electorate.quorum, electorate.total);
        Some(Step { node, id: *id, page, height, role, now, clocks })
    }

    fn situation(&self, state: &mut State, is_due: bool) -> Situation {
        let is_alone = self.role == Role::Alone;
        let is_behind = is_alone && self.node.behind_problem(state, &self.page).is_some();
        let is_by_file = state.of(&self.id).online.is_by_file;

        Situation {
            role: self.role,
            is_due,
            unready: self.page.check_ready(self.clocks.unix).err(),
            only_expires_by_file: is_by_file && !self.page.has_changes_to_seal(self.clocks.unix),
            is_behind,
            is_starting: is_alone && !is_behind && self.node.must_wait_to_seal(&self.id),
            has_responses: self.height.may_vote(),
            is_restored: state.doubts.is_restored(&self.id),
            may_fork: self.height.may_fork(),
        }
    }

    fn wait(self, state: &mut State, reason: SealWait, is_due: bool) {
        let entry = state.of(&self.id);
        entry.seal_wait = Some(reason);
        entry.height = Some(self.height);
        if !is_due {
            return;
        }

        entry.next_seal = Some(self.now.next());
        // The sync engine then asks the other nodes for their votes.
        if self.role == Role::Voter {
            self.node.notify_change(&self.id);
        }
    }

    /// Takes every step that the rounds allow. Returns whether there is a new seal.
    fn take_part(mut self, state: &mut State, was_open: bool) -> bool {
        let entry = state.of(&self.id);
        let tick = Tick(self.clocks.ticks);
        let is_voter = self.role == Role::Voter;
        entry.has_recalled |= is_voter;

        // A node that seals alone takes no proposal from a peer, and syncs after its start (S5).
        self.height.note_syncing(is_voter && entry.sync_wait.applies(&self.page, tick));

        let proposed = self.height.own_proposal();
        let (Stepped { has_spoken, decided }, held_back) = self.run_rounds();
        let has_begun_waiting = self.height.awaits_sync() && entry.sync_wait.begin(tick);
        entry.seal_wait = held_back.map(SealWait::HeldBack);

        if let Some((record, proposal)) = decided {
            // The statements that only the open height has are written with the seal.
            entry.height = Some(self.height);
            let is_written = self.node.write_seal(state, &record, &proposal, self.now);
            state.of(&self.id).height = None;
            return is_written;
        }

        if has_spoken && self.role != Role::Alone {
            // A proposal that no peer has yet would be lost in a crash, and its round could only time out.
            if self.height.own_proposal() != proposed {
                self.node.store_carried(&mut entry.carried, &self.id, Some(&self.height));
            }
            if let Err(error) = self.node.store_journal(&self.id, &self.height) {
                // No peer may see what is not stored. The node begins again with what it stored before.
                tracing::error!(page = %self.id, "a vote could not be recorded: {error}");
                return false;
            }
        }

        // The sync engine runs all timers, including the wait for the first proposal.
        let has_opened = !was_open && self.height.is_open();
        entry.height = Some(self.height);
        if has_spoken || has_opened || has_begun_waiting {
            self.node.notify_change(&self.id);
        }
        false
    }

    /// Runs the rounds. Also returns why this node has held back a proposal of its own.
    fn run_rounds(&mut self) -> (Stepped, Option<HeldBack>) {
        let is_alone = self.role == Role::Alone;

        let mut held_back = None;
        let mut may_propose = |proposal: &SealProposal| {
            held_back = self.node.may_sign(&self.page, proposal, is_alone, self.now).err();
            held_back.is_none()
        };

        let find = self.node.logged_statements(&self.page);
        let stepped =
            self.height.step(&self.page, &self.node.key, self.clocks, &find, &mut may_propose);
        (stepped, held_back)
    }
}

/// Logs the state of the next seal and whom it waits for, whenever that has changed.
fn log_step(entry: &mut PageState, id: &Id) {
    if !tracing::enabled!(target: flow::TARGET, tracing::Level::DEBUG) {
        return;
    }
    let Some(description) = entry.describe_next_seal() else { return };

    if description != entry.logged_step {
        let _page = flow::page_span(id).entered();
        tracing::debug!(target: flow::TARGET, "next seal: {description}");
        entry.logged_step = description;
    }
}

impl PageState {
    /// The step of the next seal, and why this node waits. `None` while nothing happens.
    pub(crate) fn describe_next_seal(&self) -> Option<String> {
        let height = self.height.as_ref().filter(|height| height.is_open());
        match (height, &self.seal_wait) {
            (Some(height), Some(reason)) => Some(format!("{height}; this node waits: {reason}")),
            (Some(height), None) => Some(height.to_string()),
            (None, reason) => reason.as_ref().map(|reason| format!("this node waits: {reason}")),
        }
    }
}
