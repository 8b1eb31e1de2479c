//! Opens the height above the newest seal of a page, checks this node's own proposals, and writes decided seals (S3, S5).

use djdns_api::{error::seal::SealError, problem::HeldBack, report::history::Cause};
use djdns_base::{id::Id, time::Timestamp};
use djdns_governance::{
    Governance,
    height::{Clocks, OpenHeight},
    seal::SealRecord,
    sealing::SealProposal,
};
use djdns_store::Vote;

use super::{SealingState, decision::SealSituation};
use crate::{
    Node, NodeState,
    append_seal::SealOrigin,
    limits::{SEAL_CLOCK_WAIT, SEAL_LEAP, SEAL_LEAP_WAIT, SEAL_LOOK_INTERVAL},
    log::replay::Note,
    sentence,
};

/// Works on the next seal of one page of a locked node, with the node's key, store and clocks.
pub struct Sealer<'a> {
    pub(super) node: &'a Node,
    pub(super) state: &'a mut NodeState,
    pub(super) id: Id,
}

impl<'a> Sealer<'a> {
    pub fn new(node: &'a Node, state: &'a mut NodeState, id: Id) -> Sealer<'a> {
        Sealer { node, state, id }
    }

    /// Seals the page alone before its `seal_interval` has passed (U2).
    ///
    /// # Errors
    /// Why this node cannot seal the page now.
    pub fn seal_early(&mut self, now: Timestamp) -> Result<(), String> {
        let page = self.page().ok_or("the page is not here")?;
        if let Some(problem) = self.node.copy_problem(self.state, &page) {
            return Err(problem.to_string());
        }
        if self.open_height_of_replacement().is_some_and(|height| height.is_voting_restricted()) {
            return Err(
                "this node has taken over the seats of a lost node, which is not sealed yet"
                    .to_owned(),
            );
        }

        let time = self.node.seal_time(&page, now);
        let (record, proposal) =
            page.seal_alone_early(&self.node.key, time.0).map_err(|why| why.to_string())?;
        check_may_sign_proposal(self.node, &page, &proposal, true, now)
            .map_err(|reason| reason.into_problem(page.page().name()).to_string())?;

        if !self.write_seal(&record, &proposal, now) {
            return Err(SealError::NotWritten.to_string());
        }
        self.sealing_state_mut().height = None;
        Ok(())
    }

    pub(super) fn page(&self) -> Option<Governance> {
        self.state.page(&self.id).cloned()
    }

    pub(super) fn sealing_state_mut(&mut self) -> &mut SealingState {
        &mut self.state.entry_or_default(&self.id).sealing
    }

    /// The facts about forks and damage of the page (T3, T4), and about a copy that could fork it (S5).
    pub(super) fn recovery_situation(&self, page: &Governance) -> SealSituation {
        let next = page.page().height() + 1;
        SealSituation {
            is_forked: self.state.is_forked(&self.id),
            awaits_chosen_seal: self.state.forks_of(&self.id).decided(next).is_some(),
            is_in_repair: self.state.is_in_repair(&self.id),
            is_stopped_copy: self.node.is_stopped_as_copy(self.state, page),
            ..SealSituation::default()
        }
    }

    /// The height above the newest seal: as it was left, as stored before a restart, or a new one. None if this node
    /// must not vote there.
    pub(super) fn open_height(&mut self, page: &Governance) -> Option<&mut OpenHeight> {
        let situation = self.recovery_situation(page);
        let restored_at = self.state.doubts.restored_at(&self.id);
        let sealing = &mut self.state.entry_or_default(&self.id).sealing;
        if sealing.check_and_record_wait(&situation) {
            sealing.height = None;
            return None;
        }

        let is_changed = std::mem::take(&mut sealing.is_page_changed);
        sealing.height.take_if(|height| !height.is_above(page));
        match &mut sealing.height {
            Some(height) if is_changed => height.page_changed(page),
            Some(_) => {}
            None => match restore_height(self.node, page) {
                Ok(restored) => {
                    let height = sealing.height.insert(restored);
                    sealing.carried.load(&self.node.store, &self.id, height);
                    if let Some(stored) = sealing.replacement.content(&self.node.store, &self.id) {
                        height.resume_replacement(stored);
                    }
                }
                Err(fault) => {
                    sealing.check_and_record_wait(&SealSituation {
                        journal_fault: Some(fault),
                        ..situation
                    });
                }
            },
        }

        let height = sealing.height.as_mut()?;
        height.update_replacement(page, restored_at);
        Some(height)
    }

    /// Writes a decided seal, and shows the page under it. Returns whether it is written.
    pub(super) fn write_seal(
        &mut self,
        record: &SealRecord,
        proposal: &SealProposal,
        now: Timestamp,
    ) -> bool {
        let node = self.node;
        let id = self.id;

        let note = Note::new(now.0, Cause::Sealed);
        let origin = SealOrigin::Decided(proposal);
        if let Err(error) = node.append_seal(self.state, &id, record, origin, &note) {
            tracing::error!(page = %id, "a seal could not be written: {error}");
            self.sealing_state_mut().next_seal = Some(now + SEAL_LOOK_INTERVAL);
            return false;
        }

        // Log before journal: a seal that this node makes alone was seen by no peer if it is in neither, and one in the
        // log is found there.
        let vote = Vote { height: record.seal.height, seal: record.seal.id() };
        if let Err(error) = node.store.note_vote(&id, &node.key().raw(), vote) {
            tracing::error!(page = %id, "a vote could not be recorded: {error}");
        }
        true
    }
}

impl Drop for Sealer<'_> {
    /// The node's state outlives a panic, which may come between a vote and its journal. No peer may see that vote.
    fn drop(&mut self) {
        if std::thread::panicking() {
            self.state.update_page(&self.id, |entry| entry.sealing.discard_height());
        }
    }
}

/// The machine's clock and the monotonic clock.
pub(super) fn read_clocks(node: &Node) -> Clocks {
    Clocks { unix: node.now(), ticks: node.tick().0 }
}

/// The height above the newest seal as the journal has it, or a new one.
///
/// # Errors
/// The journal is damaged, or it is ahead of the page: this node has voted there before (S5).
fn restore_height(node: &Node, page: &Governance) -> Result<OpenHeight, HeldBack> {
    let id = page.page().id();
    let key = node.key();
    let next = page.page().height() + 1;

    let unreadable = |error| HeldBack::JournalUnreadable { cause: sentence(error).to_string() };
    let journal = node.store.open_height(&id, &key.raw());
    let journal = journal.map_err(unreadable)?;
    let restored = journal.as_ref().map(|journal| OpenHeight::restore(page, &key, journal));
    let restored = restored
        .transpose()
        .map_err(|refusal| HeldBack::JournalDamaged { cause: refusal.to_string() })?
        .flatten();
    let height = restored.unwrap_or_else(|| OpenHeight::new(page, &key));

    let electorate = height.electorate();
    // A node that seals alone checks each of its seals against the journal.
    if electorate.power.get(&key.raw()).is_none_or(|power| *power >= electorate.quorum) {
        return Ok(height);
    }

    let sealed = node.store.vote(&id, &key.raw()).map_err(unreadable)?;
    let open =
        journal.as_deref().and_then(OpenHeight::read_journal_height).filter(|open| *open > next);
    match open.max(sealed.map(|vote| vote.height)).filter(|voted| *voted >= next) {
        None => Ok(height),
        Some(voted) => Err(HeldBack::VotedAlready { voted, height: next - 1 }),
    }
}

/// Refuses a proposal of this node if its clock may be wrong, or if it signed another seal at
/// this height. The journal still has that seal when the page was removed or lost the end of
/// its log (S5).
pub(super) fn check_may_sign_proposal(
    node: &Node,
    page: &Governance,
    proposal: &SealProposal,
    is_alone: bool,
    now: Timestamp,
) -> Result<(), HeldBack> {
    let time = node.seal_clock().confirmed_time().unwrap_or(now.0).max(proposal.seal.time);
    let leap = time.saturating_sub(page.page().head().time);
    // Other nodes check the date by their own clocks (S4).
    if is_alone
        && leap >= SEAL_LEAP.as_secs()
        && node.clock_steady_for() < SEAL_LEAP_WAIT
        && page.would_end(proposal, time)
    {
        return Err(HeldBack::LongPause { days: leap / (24 * 3600) });
    }
    let is_news = node.clock_ahead_since().is_some_and(|since| now.since(since) < SEAL_CLOCK_WAIT);
    if node.clock_lag(page).is_zero() && is_news {
        return Err(HeldBack::ClockAhead);
    }
    let height = proposal.seal.height;
    match node.store.vote(&page.page().id(), &node.key().raw()) {
        Ok(Some(vote)) if vote.height >= height && vote.seal != proposal.seal.id() => {
            Err(HeldBack::SignedAlready { signed: vote.height, height: height - 1 })
        }
        Ok(_) => Ok(()),
        Err(error) => Err(HeldBack::JournalUnreadable { cause: error.to_string() }),
    }
}
