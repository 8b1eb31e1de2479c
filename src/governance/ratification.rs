//! Ratification: finds the ratified operations of each register, and the state of every operation
//! (G8, G9).

use super::operation::{Change, Track};
use super::*;

/// Why an operation can never count, whatever the ballots (G3, G4).
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize, thiserror::Error)]
pub enum Fault {
    #[error("it would unlink or relink subpage {0}, which requires a Track 2 operation")]
    ChangesPage(Id),
    #[error("there is no subpage to relink")]
    NoPage,
    #[error("{0}")]
    Roster(RosterChangeRefusal),
    #[error("{SOFT_CHAIN_MAX} changes of this entry are already waiting to become final")]
    ChainFull,
}

/// The state of an operation. None is dropped silently (G10).
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub enum State {
    /// Ballots can still decide it either way.
    Open,
    /// Track 1: enough ballots. Served, but not sealed yet.
    Ratified,
    /// Track 2: enough ballots; it counts when sealed.
    Passed,
    /// Enough ballots, but another operation on the same version has more power.
    Outvoted(Id),
    /// It can no longer pass.
    Defeated,
    /// The version that it replaces is not known here (yet).
    Waiting,
    /// Its author put another operation into the same slot.
    Displaced(Id),
    /// It can never count.
    Faulty(Fault),
}

impl Governance {
    /// The state of this operation.
    pub fn state(&self, proposal: &Proposal) -> State {
        let id = proposal.statement.id();
        let change = &proposal.operation().change;
        let register = change.register();
        let track = change.track();

        if let Some(winner) = self.winner_of_slot(proposal)
            && winner != id
        {
            return State::Displaced(winner);
        }
        if self.chain(&register).contains(&id) {
            return State::Ratified;
        }
        if !self.has_live_parent(proposal) {
            return State::Waiting;
        }
        if let Some(fault) = self.find_operation_fault(proposal) {
            return State::Faulty(fault);
        }

        if !self.has_enough_votes(proposal) {
            let is_defeated = proposal.flow.tally().is_defeated(track, self.page.parameters());
            return if is_defeated { State::Defeated } else { State::Open };
        }
        if track == Track::Two {
            return State::Passed;
        }

        // It has enough votes, but is not in the chain of ratified operations.
        let parent = change.parent();
        let chain = self.chain(&register);
        match chain.iter().find(|rival| self.parent_version(rival) == Some(parent)) {
            Some(rival) => State::Outvoted(*rival),
            None if chain.len() >= SOFT_CHAIN_MAX => State::Faulty(Fault::ChainFull),
            None => State::Waiting,
        }
    }

    /// Recomputes the ratified operations of these registers. Returns the owners whose ratified value changed.
    pub(super) fn reratify_registers(&mut self, registers: OrdSet<Register>) -> Vec<Owner> {
        // Every change of a page ends here.
        self.lineage_cache = Default::default();

        registers.into_iter().filter_map(|register| self.reratify_register(register)).collect()
    }

    /// Recomputes the ratified operations of a register. Returns its owner if the ratified value changed.
    fn reratify_register(&mut self, register: Register) -> Option<Owner> {
        let chain = self.find_ratified_chain(&register);
        let standing = self.registers.get_mut(&register)?;
        let has_changed = standing.chain.last() != chain.last();
        standing.chain = chain;

        if standing.operations.is_empty() {
            self.registers.remove(&register);
        }

        match register {
            Register::Entry(owner) if has_changed => Some(owner),
            _ => None,
        }
    }

    /// The ratified operations of a register (G9). The walk starts at the sealed version. Each step
    /// takes the eligible operation on the current version that has the most approving power.
    pub(super) fn find_ratified_chain(&self, register: &Register) -> Vec<Id> {
        match register {
            Register::Entry(_) => self.find_chain_on_tracks(register, &[Track::One], |_| true),
            // Each operation of a long batch would search the operations before it in vain.
            Register::Roster => Vec::new(),
        }
    }

    /// The operations that a seal would apply to a register: the same walk over both tracks, in
    /// which a change of the roster is the last (G4, S4).
    pub(super) fn find_sealable_chain(&self, register: &Register) -> Vec<Id> {
        self.find_chain_on_both_tracks(register, |proposal| {
            !self.awaits_nodes(proposal) && !self.is_too_large_to_seal(proposal)
        })
    }

    /// [`Governance::find_sealable_chain`] of a proposer that holds back no addition. That rule binds no voter.
    pub(super) fn find_chain_with_additions(&self, register: &Register) -> Vec<Id> {
        self.find_chain_on_both_tracks(register, |proposal| !self.is_early_handover(proposal))
    }

    /// [`Governance::find_sealable_chain`] for the replay of a seal, which the proposer's rule G14 does not bind.
    pub(super) fn find_chain_for_replay(&self, register: &Register) -> Vec<Id> {
        self.find_chain_on_both_tracks(register, |_| true)
    }

    fn find_chain_on_both_tracks(
        &self,
        register: &Register,
        is_ready: impl Fn(&Proposal) -> bool,
    ) -> Vec<Id> {
        self.find_chain_on_tracks(register, &[Track::One, Track::Two], is_ready)
    }

    /// Walks a register, taking only the operations of these tracks that `is_ready` accepts.
    fn find_chain_on_tracks(
        &self,
        register: &Register,
        tracks: &[Track],
        is_ready: impl Fn(&Proposal) -> bool,
    ) -> Vec<Id> {
        let mut chain = Vec::new();
        let mut current = self.sealed_version(register);
        let Some(standing) = self.registers.get(register) else { return chain };

        let by_parent: Vec<(Id, &Proposal)> = standing
            .operations
            .iter()
            .filter_map(|id| self.operations.get(id))
            .map(|proposal| (proposal.operation().change.parent(), proposal))
            .collect();
        let is_eligible = |proposal: &Proposal| {
            tracks.contains(&proposal.operation().change.track())
                && self.holds_slot(proposal)
                && self.has_enough_votes(proposal)
                && self.find_operation_fault(proposal).is_none()
                && is_ready(proposal)
        };

        let length_max = if *register == Register::Roster { 1 } else { SOFT_CHAIN_MAX };
        while chain.len() < length_max {
            let best = by_parent
                .iter()
                .filter(|(parent, _)| *parent == current)
                .map(|(_, proposal)| *proposal)
                .filter(|proposal| is_eligible(proposal))
                .max_by_key(|proposal| preference_key(proposal));
            let Some(best) = best else { break };

            current = best.statement.id();
            chain.push(current);
        }
        chain
    }

    /// The version of a register under the newest seal.
    pub(super) fn sealed_version(&self, register: &Register) -> Id {
        match register {
            Register::Entry(owner) => self.page.version(owner),
            Register::Roster => self.page.roster_version(),
        }
    }

    pub(super) fn parent_version(&self, id: &Id) -> Option<Id> {
        Some(self.operations.get(id)?.operation().change.parent())
    }

    /// The operation that counts in this proposal's slot.
    fn winner_of_slot(&self, proposal: &Proposal) -> Option<Id> {
        self.slot_winner(&proposal.statement, proposal.operation().slot)
    }

    pub(super) fn holds_slot(&self, proposal: &Proposal) -> bool {
        self.winner_of_slot(proposal) == Some(proposal.statement.id())
    }

    pub(super) fn has_enough_votes(&self, proposal: &Proposal) -> bool {
        let track = proposal.operation().change.track();
        let participants = self.page.roster().len();
        proposal.flow.tally().is_eligible(track, self.page.parameters(), participants)
    }

    /// Whether a version of a register was replaced under the newest seal, or before.
    pub(super) fn is_replaced_version(&self, register: &Register, version: &Id) -> bool {
        if *version == self.sealed_version(register) {
            return false;
        }
        self.past.outcome(version).is_some() || *version == self.initial_version(register)
    }

    /// The version of a register before its first operation.
    fn initial_version(&self, register: &Register) -> Id {
        match register {
            Register::Entry(owner) => origin_version(&self.page.id(), owner),
            Register::Roster => origin_roster_version(&self.page.id()),
        }
    }

    /// Whether its parent is the sealed version, or an open operation on the same register (G10).
    fn has_live_parent(&self, proposal: &Proposal) -> bool {
        match proposal.register() {
            Register::Roster => self.roster_tree().is_rooted(&proposal.statement.id()),
            entry => self.chain_base_version(proposal) == self.sealed_version(&entry),
        }
    }

    /// The version that the chain of open operations leading to this change of an entry starts from.
    fn chain_base_version(&self, proposal: &Proposal) -> Id {
        let register = proposal.register();
        let mut version = proposal.operation().change.parent();

        for _ in 0..=SOFT_CHAIN_MAX {
            let Some(parent) = self.operations.get(&version) else { break };
            if parent.register() != register || !self.holds_slot(parent) {
                break;
            }
            version = parent.operation().change.parent();
        }
        version
    }

    /// Why an operation can never count (G3, G4), given the version that it replaces.
    fn find_operation_fault(&self, proposal: &Proposal) -> Option<Fault> {
        match &proposal.operation().change {
            Change::SetEntry(set) => {
                let before = self.subpage_at_version(&set.owner, set.parent)?;
                let after = proposal.sets.as_ref().and_then(linked_subpage);
                if after == Some(before) { None } else { Some(Fault::ChangesPage(before)) }
            }
            Change::SetLink(link) => match self.subpage_at_version(&link.owner, link.parent) {
                Some(_) => None,
                None => Some(Fault::NoPage),
            },
            Change::SetRoster(set) => {
                let checked =
                    roster::check_change(self.page.roster(), self.page.parameters(), &set.change);
                checked.err().map(Fault::Roster)
            }
        }
    }

    /// The subpage that a version of an entry links to. The version may be sealed, proposed or a relink.
    fn subpage_at_version(&self, owner: &Owner, version: Id) -> Option<Id> {
        if version == self.page.version(owner) {
            return linked_subpage(&self.page.entry(owner)?.sets);
        }

        let proposal = self.operations.get(&version)?;
        match &proposal.operation().change {
            Change::SetLink(link) => link.page.first().copied(),
            _ => linked_subpage(proposal.sets.as_ref()?),
        }
    }
}

fn linked_subpage(sets: &RecordSets) -> Option<Id> {
    sets.page_link().map(|link| link.page)
}
