//! Chooses the people for one vote when a command means "all": as many as the author has free slots (G4, P5).
//!
//! The size of a batch is also limited because each seal counts the votes on the rest of the batch again.

use djdns_api::{control::calls, problem::InternalProblem, text::member_batch};
use djdns_base::{key::PublicKey, util::message::Message};
use djdns_governance::{limits::ROSTER_BATCH_MAX, operation::RosterChange};

use super::members::{roster_fingerprint, slots_for_batch};
use crate::{
    Client, ClientError, ProposalState, Result, keys::ring::Keyring, participant, signing,
};

/// How many people one vote covers.
pub struct BatchSize {
    /// The people whose change is proposed already, and only gets the author's vote.
    pub open: usize,
    /// The people who take a slot each.
    pub new: usize,
    /// Says how many people have to wait, if any.
    pub waiting: Option<Message>,
    /// The seconds from one change to the next.
    pub seal_interval: u32,
}

/// The vanished members whom the next vote removes.
pub struct PruningPlan {
    /// Empty if the author has approved the removal of all of them, or of as many as she has slots.
    pub members: Vec<PublicKey>,
    pub size: BatchSize,
}

impl Client {
    /// Chooses among the vanished members, without the user's keys and the `spared`. `None` if no member has vanished.
    pub fn plan_pruning(
        &mut self,
        page: &str,
        key: Option<&str>,
        spared: &[PublicKey],
    ) -> Result<Option<PruningPlan>> {
        let (own, _) = Keyring::open(self)?.load_all()?;
        let is_other = |member: &PublicKey| own.iter().all(|key| key.file.public() != *member);

        // This answer needs no key.
        let first_vanished =
            self.call(calls::seats::ListVanishedMembers { page: page.to_owned(), author: None })?;
        if !first_vanished.iter().any(is_other) {
            self.warn_if_awaiting_news(page)?;
            return Ok(None);
        }

        let author = participant::identity(self, page, key)?;
        let mut vanished = self.call(calls::seats::ListVanishedMembers {
            page: page.to_owned(),
            author: Some(author),
        })?;
        let has_approved_some = first_vanished.iter().any(|member| !vanished.contains(member));
        vanished.retain(|member| is_other(member) && !spared.contains(member));

        // Another member's removals get her vote, so that her own removals build on them and are no rivals.
        let removals =
            vanished.iter().map(|key| roster_fingerprint(RosterChange::Remove(key.raw())));
        let found = self.call(calls::FindEqualOperations {
            page: page.to_owned(),
            changes: removals.collect(),
        })?;
        let mut members = Vec::new();
        let mut new = Vec::new();
        for (member, operation) in vanished.into_iter().zip(found.operations) {
            match operation {
                Some(_) => members.push(member),
                None => new.push(member),
            }
        }

        let size = match self.size_batch(page, &author, members.len(), new.len()) {
            // A script may repeat the command while its batch is open.
            Err(error)
                if has_approved_some
                    && matches!(error.variant(), ClientError::NoFreeSlot { .. }) =>
            {
                let waiting = Some(member_batch::waiting_for_slots(new.len()));
                BatchSize { open: 0, new: 0, waiting, seal_interval: 0 }
            }
            size => size?,
        };
        members.truncate(size.open);
        members.extend(new.into_iter().take(size.new));
        Ok(Some(PruningPlan { members, size }))
    }

    /// A node that has just started takes no member for vanished, so "none" may not be its last word.
    fn warn_if_awaiting_news(&mut self, page: &str) -> Result<()> {
        let Some(status) = self.call_if_possible(calls::ReadStatus) else { return Ok(()) };

        for problem in &status.problems {
            if let Some(InternalProblem::AwaitingNews { page: name }) = problem.as_internal()
                && self.page_summary(page)?.name == *name
            {
                self.warn_of_problem(problem);
            }
        }
        Ok(())
    }

    /// Fits `open` proposed changes and `new` changes into one vote.
    ///
    /// The author keeps her last slot, because she needs it to propose more slots or an urgent change.
    ///
    /// # Errors
    /// [`ClientError::NoFreeSlot`] if no change fits.
    pub(crate) fn size_batch(
        &mut self,
        page: &str,
        author: &PublicKey,
        open: usize,
        new: usize,
    ) -> Result<BatchSize> {
        let all = open + new;
        let open = open.min(ROSTER_BATCH_MAX);
        let wanted = new.min(ROSTER_BATCH_MAX - open);

        let draft = signing::fetch_draft_unchecked(self, page, author, Vec::new(), wanted + 1)?;
        signing::require_participant(self, page, author, &draft)?;
        let mut room = signing::count_usable_slots(&draft);

        // The proposer causes the seal that frees the slots of withdrawn operations. Her vote may reopen some of them.
        let withdrawn = draft.occupied.iter().find(|(state, _)| *state == ProposalState::Withdrawn);
        if let Some((_, withdrawn)) = withdrawn
            && self
                .call(calls::plan::AssessNextSeal { page: draft.page, author: *author })?
                .frees_slots
        {
            room = (draft.slots.len() + withdrawn.saturating_sub(open)).saturating_sub(1).max(room);
        }

        let new = wanted.min(room);
        if all > 0 && open + new == 0 {
            return Err(signing::no_free_slot_error(self, page, &draft)?);
        }

        let more_slots = (new < wanted).then(|| slots_for_batch(page, &draft, wanted));
        let left = all - open - new;
        Ok(BatchSize {
            open,
            new,
            waiting: (left > 0).then(|| member_batch::waiting(left, more_slots.as_ref())),
            seal_interval: draft.parameters.seal_interval,
        })
    }
}
