//! Admits many people in a row without stalling the page (G4).
//!
//! Each addition raises the power that a seal needs, and the power that the next addition needs. So an addition waits for the
//! nodes of earlier newcomers, and a newcomer approves the rest of the batch that has admitted her.

use super::{
    operation::{RosterChange, Track},
    seal::quorum,
    tally::{Tally, voters_needed},
    *,
};

impl Proposal {
    /// The power of the new participant, if this is an addition.
    fn added_power(&self) -> Option<u32> {
        match self.roster_change()? {
            RosterChange::Add(new) => Some(new.power),
            _ => None,
        }
    }
}

impl Governance {
    /// The participants that were added to the page, and have not chosen a node yet. A member who has withdrawn her node is no
    /// newcomer, but a loan of only the vote is no such choice.
    pub fn newcomers_without_node(&self) -> impl Iterator<Item = &PublicKey> {
        let is_newcomer = move |key: &&PublicKey| {
            let presence = self.presence(key).and_then(Statement::as_presence);
            self.joined_by(key).is_some()
                && presence
                    .is_none_or(|presence| presence.node.is_empty() && !presence.away.is_empty())
        };

        self.page.roster().iter().map(|(key, _)| key).filter(is_newcomer)
    }

    /// Whether this is the next addition, and would take the quorum from the nodes while an earlier newcomer has no node.
    pub(super) fn would_addition_stall_sealing(&self, proposal: &Proposal) -> bool {
        let Some(power) = proposal.added_power() else { return false };
        if proposal.operation().change.parent() != self.page.roster_version() {
            return false;
        }

        let share = self.page.parameters().track2_bp;
        let total = self.page.roster().total();
        let too_little_afterwards = quorum(share, total)..quorum(share, total + u64::from(power));

        too_little_afterwards.contains(&self.seating().power())
            && self.newcomers_without_node().next().is_some()
    }

    /// Whether an addition has its votes, and no change of the roster is sealed because that addition waits for nodes.
    pub fn holds_back_addition(&self) -> bool {
        let next = self.find_chain_for_replay(&Register::Roster);
        let next = next.first().and_then(|id| self.operations.get(id));

        next.is_some_and(|next| self.would_addition_stall_sealing(next))
            && self.find_sealable_chain(&Register::Roster).is_empty()
    }

    /// The batch that has admitted a participant, if its remaining additions need her approval.
    ///
    /// The participants from before the batch have to approve each of them with Track 2's power. So this vote decides nothing
    /// that they have not decided.
    pub fn batch_to_approve(&self, newcomer: &PublicKey) -> Option<Id> {
        let own = self.joined_by(newcomer)?;

        let is_due = |statement: &&Statement| {
            statement.as_batch().is_some_and(|batch| {
                batch.operations.binary_search(&own).is_ok()
                    && self.needs_newcomer_vote(&batch.operations, newcomer)
            })
        };
        self.batches().find(is_due).map(Statement::id)
    }

    /// Whether the unsealed operations of a sorted batch are additions that only lack the votes of its newcomers.
    fn needs_newcomer_vote(&self, batch: &[Id], newcomer: &PublicKey) -> bool {
        let mut admitted = Vec::new();
        let mut sealed = OrdSet::<Id>::new();
        for (key, power) in self.page.roster().iter() {
            if let Some(id) = self.joined_by(key).filter(|id| batch.binary_search(id).is_ok()) {
                admitted.push((*key, power));
                sealed.insert(id);
            }
        }

        let mut rest = Vec::new();
        let mut added_power = 0;
        for id in batch.iter().filter(|id| !sealed.contains(*id) && self.outcome(id).is_none()) {
            // A vote on the batch would also count for an operation that has not arrived.
            let Some(proposal) = self.operations.get(id) else { return false };
            let Some(power) = proposal.added_power() else { return false };
            if proposal.vote_by(newcomer).is_some() || !self.has_passed_without(proposal, &admitted)
            {
                return false;
            }

            rest.push(proposal.tally());
            added_power += u128::from(power) * POWER_UNITS;
        }

        let parameters = self.page.parameters();
        let participants = self.page.roster().len() + rest.len();
        rest.iter().any(|tally| {
            let at_the_end = Tally { total: tally.total + added_power, ..*tally };
            tally.approve < at_the_end.needed(Track::Two, parameters)
                || (tally.approvers as usize) < voters_needed(parameters, participants)
        })
    }

    /// Whether an operation would have its votes if these participants had not joined.
    fn has_passed_without(&self, proposal: &Proposal, newcomers: &[(PublicKey, u32)]) -> bool {
        let mut tally = proposal.tally();

        for (key, power) in newcomers {
            let units = u128::from(*power) * POWER_UNITS;
            let choice = proposal.vote_by(key).map(|cast| cast.choice);
            let has_approved = choice == Some(Choice::Approve);

            tally.total = tally.total.saturating_sub(units);
            tally.approvers = tally.approvers.saturating_sub(u32::from(has_approved));
            // Lent power may have reached a delegate who has approved.
            if has_approved || self.is_away(key) {
                tally.approve = tally.approve.saturating_sub(units);
            }
        }

        let participants = self.page.roster().len().saturating_sub(newcomers.len());
        tally.is_eligible(Track::Two, self.page.parameters(), participants)
    }
}
