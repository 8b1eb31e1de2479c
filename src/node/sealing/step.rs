//! Gathers the facts for a [`Decision`](super::decision::Decision) about the next seal, and carries it out (S3, S5).

use super::{
    decision::{Role, RoundsChange, SealWait, Situation, decide},
    sealer::{Sealer, may_sign},
};
use crate::{
    api::problem::HeldBack,
    governance::{
        Governance,
        height::{Clocks, OpenHeight, Stepped},
        sealing::SealProposal,
    },
    node::Node,
    time::{Tick, Timestamp},
};

/// What stays the same during one step for the next seal of a page.
struct Step {
    page: Governance,
    role: Role,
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
    pub(super) fn advance(&mut self, is_due: bool, now: Timestamp) -> bool {
        let is_sealed = self.take_step(is_due, now).unwrap_or(false);

        let id = self.id;
        self.sealing().log_step(&id);
        is_sealed
    }

    /// Returns whether there is a new seal. `None` if this node has no part in the next seal.
    fn take_step(&mut self, is_due: bool, now: Timestamp) -> Option<bool> {
        let step = self.begin_step(now)?;
        let situation = self.situation(&step, is_due)?;
        let decision = decide(&situation);

        let sealing = self.sealing();
        let height = sealing.height.as_mut()?;
        match decision.rounds {
            RoundsChange::Start => height.start(step.clocks.ticks),
            RoundsChange::Rest => height.rest(),
            RoundsChange::Keep => {}
        }
        sealing.wait = decision.wait;

        let is_sealed = if sealing.wait.is_some() {
            self.wait(&step, is_due);
            false
        } else {
            self.take_part(&step, situation)
        };

        // The check once a minute keeps the watch running.
        if is_due && !step.was_open {
            self.watch_seal(now);
        }
        Some(is_sealed)
    }

    /// Opens the height, and tells it who has responded and who is online.
    fn begin_step(&mut self, now: Timestamp) -> Option<Step> {
        let node = self.node;
        let page = self.page()?;

        let is_renewed = node.has_stopped_signing(self.state, &page);
        if self.sealing().must_wait(&Situation { is_renewed, ..Situation::default() }) {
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
            Ok(()) => node.recall_votes(&mut self.state.doubts, &page, height),
            Err(error) => tracing::debug!(page = %self.id, "cannot store the witnesses: {error}"),
        }

        let clocks = Clocks { unix: node.seal_time(&page, now).0, ticks: node.tick().0 };
        sealing.online =
            sealing.peers.online(&entry.attestations, Clocks { unix: now.0, ..clocks });
        if sealing.peers.is_tracked {
            height.record_online_nodes(&sealing.online, clocks.unix);
        }

        let electorate = height.electorate();
        let role = Role::new(height.own_power(), electorate.quorum, electorate.total);
        Some(Step { page, role, was_open: height.is_open(), now, clocks })
    }

    /// The facts at a height that this node has opened.
    fn situation(&self, step: &Step, is_due: bool) -> Option<Situation> {
        let Step { page, role, clocks, .. } = step;
        let sealing = self.state.sealing(&self.id)?;
        let height = sealing.height.as_ref()?;

        let is_alone = *role == Role::Alone;
        let is_behind = is_alone && self.node.behind_problem(self.state, page).is_some();
        let is_by_file = sealing.online.is_by_file;

        Some(Situation {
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
            ..Situation::default()
        })
    }

    /// Tries again in a second, if a seal is due.
    fn wait(&mut self, step: &Step, is_due: bool) {
        if !is_due {
            return;
        }

        let sealing = self.sealing();
        sealing.next_seal = Some(step.now.next());
        // The sync engine then asks the other nodes for their votes.
        if step.role == Role::Voter || sealing.wait == Some(SealWait::AwaitsWitnesses) {
            self.node.notify_change(&self.id);
        }
    }

    /// Takes every step that the rounds allow. Returns whether there is a new seal.
    fn take_part(&mut self, step: &Step, situation: Situation) -> bool {
        let node = self.node;
        let id = self.id;
        let sealing = self.sealing();
        let Some(height) = &mut sealing.height else { return false };

        let tick = Tick(step.clocks.ticks);
        let is_voter = step.role == Role::Voter;
        sealing.has_recalled |= is_voter;

        // A node that seals alone takes no proposal from a peer, and syncs after its start (S5).
        height.set_syncing(is_voter && sealing.sync_wait.applies(&step.page, tick));

        let proposed = height.last_proposed_round();
        let (Stepped { has_spoken, decided }, refused_proposal) = step.run_rounds(node, height);
        let has_begun_waiting = height.awaits_sync() && sealing.sync_wait.begin(tick);
        sealing.wait = decide(&Situation { refused_proposal, ..situation }).wait;

        if let Some((record, proposal)) = decided {
            // The statements that only the open height has are written with the seal.
            if !self.write_seal(&record, &proposal, step.now) {
                self.sealing().discard_height();
                return false;
            }
            self.sealing().height = None;
            return true;
        }

        // Only a restriction keeps a node that seals alone from deciding in the step in which it votes.
        if has_spoken && (step.role != Role::Alone || height.is_voting_restricted()) {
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

impl Step {
    /// Runs the rounds. Also returns why this node has held back a proposal of its own.
    fn run_rounds(&self, node: &Node, height: &mut OpenHeight) -> (Stepped, Option<HeldBack>) {
        let is_alone = self.role == Role::Alone;

        let mut held_back = None;
        let mut may_propose = |proposal: &SealProposal| {
            held_back = may_sign(node, &self.page, proposal, is_alone, self.now).err();
            held_back.is_none()
        };

        let find = node.logged_statements(&self.page);
        let stepped = height.step(&self.page, &node.key, self.clocks, &find, &mut may_propose);
        (stepped, held_back)
    }
}
