//! Operations that build on each other: where a new change of the roster belongs, and what holds an operation up (G4, G10).

use super::{
    operation::{Change, RosterChange},
    seal_date::AgeBy,
    *,
};

/// Another operation that keeps an operation from taking effect.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Hindrance {
    /// It has its votes, replaces the same version, and takes precedence.
    Rival(Id),
    /// The operation builds on it, and it will not take effect.
    FailedParent(Id),
    /// The operation builds on it, and it still needs votes, or the nodes of earlier newcomers.
    OpenParent(Id),
}

impl Outcome {
    /// The height at which the operation ended.
    pub(crate) fn height(self) -> u64 {
        match self {
            Outcome::Sealed(height)
            | Outcome::Superseded { height, .. }
            | Outcome::Expired(height)
            | Outcome::AuthorGone(height)
            | Outcome::Impossible(height) => height,
        }
    }
}

impl Proposal {
    /// The change, if it is a change of the roster.
    pub(crate) fn roster_change(&self) -> Option<&RosterChange> {
        match &self.operation().change {
            Change::SetRoster(set) => Some(&set.change),
            _ => None,
        }
    }

    pub(crate) fn is_addition(&self) -> bool {
        matches!(self.roster_change(), Some(RosterChange::Add(_)))
    }
}

impl Governance {
    /// The operations on a register that have not ended.
    pub(crate) fn proposals_on(
        &self,
        register: &Register,
    ) -> impl Iterator<Item = &Proposal> + use<'_> {
        let ids =
            self.registers.get(register).into_iter().flat_map(|standing| &standing.operations);
        ids.filter_map(|id| self.operations.get(id))
    }

    /// The operations that are expected to take effect in order: the operations that have their votes, and the open
    /// operations that `is_expected` selects.
    fn expected(
        &self,
        register: &Register,
        is_expected: &dyn Fn(&Proposal) -> bool,
    ) -> Vec<&Proposal> {
        let (mut path, mut version) = (Vec::new(), self.sealed_version(register));
        while path.len() < SOFT_CHAIN_MAX {
            let next = self
                .proposals_on(register)
                .filter(|one| one.operation().change.parent() == version);
            // A handover can wait for ever, and the remedy is another change of the roster (G14).
            let next = next.filter_map(|one| match self.state(one) {
                State::Ratified | State::Passed if !self.awaits_nodes(one) => Some((true, one)),
                // An addition that is held back counts like an open addition.
                State::Open | State::Passed if !self.is_handover(one) && !one.is_taken_back() => {
                    (self.has_founders_approval(one) && is_expected(one)).then_some((false, one))
                }
                _ => None,
            });
            let Some((_, best)) = next.max_by_key(|(has_votes, one)| (*has_votes, preference(one)))
            else {
                break;
            };
            version = best.statement.id();
            path.push(best);
        }
        path
    }

    /// The version on which a participant is added: the last change that has its votes or is an open addition, so that
    /// both can become final (G4).
    pub fn version_for_newcomer(&self) -> Id {
        let path = self.expected(&Register::Roster, &Proposal::is_addition);
        path.last().map_or(self.page.roster_version(), |last| last.statement.id())
    }

    /// The version on which a new change of the roster builds, so that it is no rival of earlier changes (G4).
    ///
    /// It follows the changes that have their votes. Unless it `is_independent`, a change of people also follows the open
    /// changes of people that its author approves, and an addition follows any open addition. It never follows a change
    /// that would make it impossible.
    pub(crate) fn roster_parent(
        &self,
        author: &PublicKey,
        change: &RosterChange,
        is_independent: bool,
    ) -> Id {
        let is_of_rules = |change: &RosterChange| matches!(change, RosterChange::SetParameters(_));
        let follows = |open: &Proposal| {
            let is_approved =
                open.cast_of(author).is_some_and(|cast| cast.choice == Choice::Approve);
            // An addition can be held back for ever, and the remedy is a removal.
            !is_independent
                && (matches!(change, RosterChange::Add(_)) || !self.would_stall(open))
                && !is_of_rules(change)
                && !open.roster_change().is_some_and(is_of_rules)
                && (is_approved || open.is_addition() && matches!(change, RosterChange::Add(_)))
        };
        let (mut version, mut reached) = (self.page.roster_version(), None);
        // On the sealed version an impossible change is refused, with the reason.
        if self.roster_after(change).is_err() {
            return version;
        }
        for earlier in self.expected(&Register::Roster, &follows) {
            // New rules are made from the sealed rules, and would undo an earlier change of them.
            let first = earlier
                .roster_change()
                .filter(|first| !(is_of_rules(first) && is_of_rules(change)));
            let after = first.and_then(|first| match &reached {
                Some((people, rules)) => roster::apply(people, rules, first).ok(),
                None => self.roster_after(first).ok(),
            });
            reached = after.filter(|(people, rules)| {
                people.power(author).is_some() && roster::check(people, rules, change).is_ok()
            });
            if reached.is_none() {
                break;
            }
            version = earlier.statement.id();
        }
        version
    }

    /// The other operation that keeps this operation from taking effect, whatever its own votes.
    pub(crate) fn hindrance(&self, proposal: &Proposal) -> Option<Hindrance> {
        let accepted = self.expected(&proposal.register(), &|_| false);
        let rival = |of: &Proposal| {
            let parent = of.operation().change.parent();
            let winner = accepted.iter().find(|one| one.operation().change.parent() == parent)?;
            Some(winner.statement.id()).filter(|winner| *winner != of.statement.id())
        };
        if let Some(rival) = rival(proposal) {
            return Some(Hindrance::Rival(rival));
        }
        let parent = |one: &Proposal| self.operations.get(&one.operation().change.parent());
        let mut open = None;
        for earlier in
            std::iter::successors(parent(proposal), |one| parent(one)).take(SOFT_CHAIN_MAX)
        {
            let id = earlier.statement.id();
            match self.state(earlier) {
                _ if rival(earlier).is_some() || self.is_abandoned(earlier) => {
                    return Some(Hindrance::FailedParent(id));
                }
                State::Open => open = Some(Hindrance::OpenParent(id)),
                State::Passed if !proposal.is_addition() && self.would_stall(earlier) => {
                    open = Some(Hindrance::OpenParent(id));
                }
                State::Ratified | State::Passed | State::Waiting => {}
                _ => return Some(Hindrance::FailedParent(id)),
            }
        }
        open
    }

    /// Whether votes on an operation are in vain, because it builds on an operation that will not take effect.
    pub(crate) fn has_failed_parent(&self, proposal: &Proposal) -> bool {
        self.operations.contains_key(&proposal.operation().change.parent())
            && matches!(self.hindrance(proposal), Some(Hindrance::FailedParent(_)))
    }

    /// The time by the clock from which a seal ends this operation (G10, S6).
    pub(crate) fn expiry(&self, proposal: &Proposal) -> u64 {
        let (base, life) = (proposal.base_time, OPERATION_LIFE.as_secs());
        let id = proposal.statement.id();

        let is_spared = self.is_recent(&(base, id), base + life, AgeBy::Arrival);
        let proposed_at = self.proposed_at(&id, base + life, AgeBy::Arrival);
        proposed_at.filter(|_| is_spared).unwrap_or(base).saturating_add(life)
    }
}
