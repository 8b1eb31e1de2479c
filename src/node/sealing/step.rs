//! Gathers the facts for a [`Decision`](super::decision::SealDecision) about the next seal, and carries it out (S3, S5).

use djdns_api::problem::HeldBack;
use djdns_base::time::{Tick, Timestamp};
use djdns_governance::{
    Governance,
    height::{Clocks, OpenHeight, StepResult},
    sealing::SealProposal,
};

use super::{
    decision::{RoundsChange, SealRole, SealSituation, SealWaitReason, decide_next_action},
    sealer::{Sealer, check_may_sign_proposal},
};
use crate::Node;

/// What stays the same during one step for the next seal of a page.
struct SealStepContext {
    page: Governance,
    role: SealRole,
    /// Whether the rounds ran before this step.
    was_open: bool,
    /// The machine's time.
    now: Timestamp,
    /// The seal clock (S6), and the monotonic clock.
    clocks: Clocks,
}

impl Sealer<'_> {
    /// Does what this node can do now for the next seal. Returns whether there is a new seal.
    ///
    /// `is_due`: by this node's own state and clock, something is to be sealed.
    pub(super) fn advance_next_seal(&mut self, is_due: bool, now: Timestamp) -> bool {
        let is_sealed = self.try_run_step(is_due, now).unwrap_or(false);

        let id = self.id;
        self.sealing_state_mut().log_step(&id);
        is_sealed
    }

    /// Returns whether there is a new seal. `None` if this node has no part in the next seal.
    fn try_run_step(&mut self, is_due: bool, now: Timestamp) -> Option<bool> {
        let step = self.begin_step(now)?;
        let situation = self.gather_situation(&step, is_due)?;
        let decision = decide_next_action(&situation);

        let sealing = self.sealing_state_mut();
        let height = sealing.height.as_mut()?;
        match decision.rounds {
            RoundsChange::Start => height.start(step.clocks.ticks),
            RoundsChange::Rest => height.rest(),
            RoundsChange::Keep => {}
        }
        sealing.wait = decision.wait;

        let is_sealed = if sealing.wait.is_some() {
            self.schedule_retry(&step, is_due);
            false
        } else {
            self.run_allowed_steps(&step, situation)
        };

        // The check once a minute keeps the watch running.
        if is_due && !step.was_open {
            self.update_overdue_timer(now);
        }
        Some(is_sealed)
    }

    /// Opens the height, and tells it who has responded and who is online.
    fn begin_step(&mut self, now: Timestamp) -> Option<SealStepContext> {
        let node = self.node;
        let page = self.page()?;

        let is_renewed = node.has_stopped_signing(self.state, &page);
        if self
            .sealing_state_mut()
            .check_and_record_wait(&SealSituation { is_renewed, ..SealSituation::default() })
        {
            return None;
        }
        self.open_height(&page)?;

        let entry = self.state.pages.get_mut(&self.id)?;
        let sealing = &mut entry.sealing;
        let height = sealing.height.as_mut()?;
        if sealing.has_recalled {
            height.note_recalled();
        }
        // The doubt about a restore may end only once the added wait of a replacement would outlast a restart.
        match sealing.replacement.store(&node.store, &self.id, height) {
            Ok(()) => node.require_peer_vote_check(&mut self.state.doubts, &page, height),
            Err(error) => tracing::debug!(page = %self.id, "cannot store the witnesses: {error}"),
        }

        let clocks = Clocks { unix: node.seal_time(&page, now).0, ticks: node.tick().0 };
        sealing.online =
            sealing.peers.online_nodes(&entry.attestations, Clocks { unix: now.0, ..clocks });
        if sealing.peers.is_tracked {
            height.record_online_nodes(&sealing.online, clocks.unix);
        }

        let electorate = height.electorate();
        let role = SealRole::new(height.own_power(), electorate.quorum, electorate.total);
        Some(SealStepContext { page, role, was_open: height.is_open(), now, clocks })
    }

    /// The facts at a height that this node has opened.
    fn gather_situation(&self, step: &SealStepContext, is_due: bool) -> Option<SealSituation> {
        let SealStepContext { page, role, clocks, .. } = step;
        let sealing = self.state.sealing_state(&self.id)?;
        let height = sealing.height.as_ref()?;

        let is_alone = *role == SealRole::Alone;
        let is_behind = is_alone && self.node.behind_problem(self.state, page).is_some();
        let is_by_file = sealing.online.is_by_file;

        Some(SealSituation {
            role: *role,
            is_due,
            unready: page.check_ready(clocks.unix).err(),
            only_expires_by_file: is_by_file && !page.has_changes_to_seal(clocks.unix),
            is_behind,
            is_starting: is_alone && !is_behind && self.node.must_wait_to_seal(&self.id),
            has_responses: height.may_vote(),
            is_restored: self.state.doubts.is_restored(&self.id),
            lacks_witnesses: height.lacks_witnesses(),
            may_fork: height.may_fork(),
            ..SealSituation::default()
        })
    }

    /// Tries again in a second, if a seal is due.
    fn schedule_retry(&mut self, step: &SealStepContext, is_due: bool) {
        if !is_due {
            return;
        }

        let sealing = self.sealing_state_mut();
        sealing.next_seal = Some(step.now.next());
        // The sync engine then asks the other nodes for their votes.
        if step.role == SealRole::Voter || sealing.wait == Some(SealWaitReason::AwaitsWitnesses) {
            self.node.notify_change(&self.id);
        }
    }

    /// Takes every step that the rounds allow. Returns whether there is a new seal.
    fn run_allowed_steps(&mut self, step: &SealStepContext, situation: SealSituation) -> bool {
        let node = self.node;
        let id = self.id;
        let sealing = self.sealing_state_mut();
        let Some(height) = &mut sealing.height else { return false };

        let tick = Tick(step.clocks.ticks);
        let is_voter = step.role == SealRole::Voter;
        sealing.has_recalled |= is_voter;

        // A node that seals alone takes no proposal from a peer, and syncs after its start (S5).
        height.set_syncing(is_voter && sealing.sync_wait.must_wait(&step.page, tick));

        let proposed = height.last_proposed_round();
        let (StepResult { has_spoken, decided }, refused_proposal) = step.run_rounds(node, height);
        let has_begun_waiting = height.awaits_sync() && sealing.sync_wait.begin(tick);
        sealing.wait = decide_next_action(&SealSituation { refused_proposal, ..situation }).wait;

        if let Some((record, proposal)) = decided {
            // The statements that only the open height has are written with the seal.
            if !self.write_seal(&record, &proposal, step.now) {
                self.sealing_state_mut().discard_height();
                return false;
            }
            self.sealing_state_mut().height = None;
            return true;
        }

        // Only a restriction keeps a node that seals alone from deciding in the step in which it votes.
        if has_spoken && (step.role != SealRole::Alone || height.is_voting_restricted()) {
            // A proposal that no peer has yet would be lost in a crash, and its round could only time out.
            if height.last_proposed_round() != proposed {
                sealing.carried.store(&node.store, &id, Some(height));
            }
            if let Err(error) = node.store_journal(&id, height) {
                // No peer may see what is not stored.
                sealing.discard_height();
                tracing::error!(page = %id, "a vote could not be recorded: {error}");
                return false;
            }
        }

        // The sync engine runs all timers, including the wait for the first proposal.
        let has_opened = !step.was_open && height.is_open();
        if has_spoken || has_opened || has_begun_waiting {
            node.notify_change(&id);
        }
        false
    }
}

impl SealStepContext {
    /// Runs the rounds. Also returns why this node has held back a proposal of its own.
    fn run_rounds(&self, node: &Node, height: &mut OpenHeight) -> (StepResult, Option<HeldBack>) {
        let is_alone = self.role == SealRole::Alone;

        let mut held_back = None;
        let mut may_propose = |proposal: &SealProposal| {
            held_back =
                check_may_sign_proposal(node, &self.page, proposal, is_alone, self.now).err();
            held_back.is_none()
        };

        let find = node.statement_lookup(&self.page);
        let stepped = height.step(&self.page, &node.key, self.clocks, &find, &mut may_propose);
        (stepped, held_back)
    }
}
