//! Operations that build on each other: where a new change of the roster belongs, and what holds an operation up (G4, G10).

use std::{
    collections::BTreeMap,
    sync::{Mutex, OnceLock},
};

use djdns_base::{key::RawKey, util::mutex::lock};

use super::{
    operation::{Change, RosterChange},
    operation_tree::{OperationTree, chain_max},
    *,
};

/// What follows from the open changes of the roster. Each part is computed at its first use after a change of the page.
#[derive(Default)]
pub(super) struct LineageCache {
    tree: OnceLock<OperationTree>,
    hindrances: OnceLock<BTreeMap<Id, BlockingOperation>>,
    /// The same for each name with several open operations.
    entry_hindrances: Mutex<BTreeMap<Register, BTreeMap<Id, BlockingOperation>>>,
    /// The operations that would bring each key into the roster.
    admissions: OnceLock<BTreeMap<RawKey, Vec<Id>>>,
}

/// What a chain of operations means for the operations that build on it.
#[derive(Clone, Copy, Default)]
struct Ancestry {
    /// The last operation that will not take effect.
    failed: Option<Id>,
    /// The first operation that still needs votes.
    open: Option<Id>,
    /// The addition that begins the chain, if it waits for nodes.
    stalled: Option<Id>,
}

impl Ancestry {
    fn hindrance(self, child: &Proposal) -> Option<BlockingOperation> {
        let awaited = self.stalled.filter(|_| !child.is_addition()).or(self.open);
        self.failed
            .map(BlockingOperation::FailedParent)
            .or(awaited.map(BlockingOperation::OpenParent))
    }
}

/// Another operation that keeps an operation from taking effect.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BlockingOperation {
    /// It has its votes, replaces the same version, and takes precedence.
    Rival(Id),
    /// The operation builds on it, and it will not take effect.
    FailedParent(Id),
    /// The operation builds on it, and it still needs votes, or the nodes of earlier newcomers.
    OpenParent(Id),
}

impl Outcome {
    /// The height at which the operation ended.
    pub fn height(self) -> u64 {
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
    pub fn roster_change(&self) -> Option<&RosterChange> {
        match &self.operation().change {
            Change::SetRoster(set) => Some(&set.change),
            _ => None,
        }
    }

    pub fn is_addition(&self) -> bool {
        matches!(self.roster_change(), Some(RosterChange::Add(_)))
    }
}

impl Governance {
    /// The operations on a register that have not ended.
    pub fn proposals_on(&self, register: &Register) -> impl Iterator<Item = &Proposal> + use<'_> {
        let ids =
            self.registers.get(register).into_iter().flat_map(|standing| &standing.operations);
        ids.filter_map(|id| self.operations.get(id))
    }

    /// The open changes of the roster.
    pub(super) fn roster_tree(&self) -> &OperationTree {
        self.lineage_cache.tree.get_or_init(|| OperationTree::new(self, &Register::Roster))
    }

    /// The open operations that add a key, or put it in the place of another key.
    pub fn admissions_of(&self, key: &RawKey) -> impl Iterator<Item = &Proposal> + use<'_> {
        let admissions = self.lineage_cache.admissions.get_or_init(|| {
            let mut admissions: BTreeMap<RawKey, Vec<Id>> = BTreeMap::new();
            for proposal in self.proposals_on(&Register::Roster) {
                let new_key = match proposal.roster_change() {
                    Some(RosterChange::Add(new)) => new.key,
                    Some(RosterChange::Replace(keys)) => keys.new,
                    _ => continue,
                };
                admissions.entry(new_key).or_default().push(proposal.statement.id());
            }
            admissions
        });

        admissions.get(key).into_iter().flatten().filter_map(|id| self.operations.get(id))
    }

    /// The removals that can still take effect, each with its member.
    pub fn pending_removals(&self) -> impl Iterator<Item = (RawKey, &Proposal)> {
        self.proposals_on(&Register::Roster).filter_map(move |proposal| {
            let RosterChange::Remove(member) = proposal.roster_change()? else { return None };

            let is_pending = matches!(self.state(proposal), State::Open | State::Passed)
                && !self.is_abandoned(proposal)
                && matches!(
                    self.find_blocking_operation(proposal),
                    None | Some(BlockingOperation::OpenParent(_))
                );
            is_pending.then_some((*member, proposal))
        })
    }

    /// The operations that are expected to take effect in order: the operations that have their votes, and the open
    /// operations that `is_expected` selects.
    fn expected_operations(
        &self,
        register: &Register,
        tree: &OperationTree,
        is_expected: &dyn Fn(&Proposal) -> bool,
    ) -> Vec<&Proposal> {
        let mut path = Vec::new();
        let mut version = self.sealed_version(register);
        while path.len() < chain_max(register) {
            let next = tree.children(&version).iter().filter_map(|id| self.operations.get(id));
            // A handover can wait for ever, and the remedy is another change of the roster (G14).
            let next = next.filter_map(|proposal| match self.state(proposal) {
                State::Ratified | State::Passed if !self.awaits_nodes(proposal) => {
                    Some((true, proposal))
                }
                // An addition that is held back counts like an open addition.
                State::Open | State::Passed
                    if !self.is_founder_handover(proposal) && !proposal.is_taken_back() =>
                {
                    (self.has_founders_approval(proposal) && is_expected(proposal))
                        .then_some((false, proposal))
                }
                _ => None,
            });
            let Some((_, best)) =
                next.max_by_key(|(has_votes, proposal)| (*has_votes, preference_key(proposal)))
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
        let path =
            self.expected_operations(&Register::Roster, self.roster_tree(), &Proposal::is_addition);
        path.last().map_or(self.page.roster_version(), |last| last.statement.id())
    }

    /// The version on which a new change of the roster builds, so that it is no rival of earlier changes (G4).
    ///
    /// It follows the changes that have their votes. Unless it `is_independent`, a change of people also follows the open
    /// changes of people that its author approves, and an addition follows any open addition. It never follows a change
    /// that would make it impossible.
    pub fn choose_roster_parent(
        &self,
        author: &PublicKey,
        change: &RosterChange,
        is_independent: bool,
    ) -> Id {
        let is_of_rules = |change: &RosterChange| matches!(change, RosterChange::SetParameters(_));
        let follows = |open: &Proposal| {
            let is_approved =
                open.vote_by(author).is_some_and(|cast| cast.choice == Choice::Approve);
            // An addition can be held back for ever, and the remedy is a removal.
            !is_independent
                && (matches!(change, RosterChange::Add(_))
                    || !self.would_addition_stall_sealing(open))
                && !is_of_rules(change)
                && !open.roster_change().is_some_and(is_of_rules)
                && (is_approved || open.is_addition() && matches!(change, RosterChange::Add(_)))
        };
        let mut version = self.page.roster_version();
        let mut reached = None;
        // On the sealed version an impossible change is refused, with the reason.
        if self.roster_after(change).is_err() {
            return version;
        }
        for earlier in self.expected_operations(&Register::Roster, self.roster_tree(), &follows) {
            // New rules are made from the sealed rules, and would undo an earlier change of them.
            let first = earlier
                .roster_change()
                .filter(|first| !(is_of_rules(first) && is_of_rules(change)));
            let after = first.and_then(|first| match &reached {
                Some((people, rules)) => roster::apply_change(people, rules, first).ok(),
                None => self.roster_after(first).ok(),
            });
            reached = after.filter(|(people, rules)| {
                people.power(author).is_some()
                    && roster::check_change(people, rules, change).is_ok()
            });
            if reached.is_none() {
                break;
            }
            version = earlier.statement.id();
        }
        version
    }

    /// The other operation that keeps this operation from taking effect, whatever its own votes.
    pub fn find_blocking_operation(&self, proposal: &Proposal) -> Option<BlockingOperation> {
        let id = proposal.statement.id();
        let register = proposal.register();

        if register == Register::Roster {
            let find = || self.hindrances(&register, self.roster_tree());
            return self.lineage_cache.hindrances.get_or_init(find).get(&id).copied();
        }

        // Most names have one open operation, and an import has many thousand names.
        self.proposals_on(&register).nth(1)?;

        if let Some(hindrances) = lock(&self.lineage_cache.entry_hindrances).get(&register) {
            return hindrances.get(&id).copied();
        }
        let hindrances = self.hindrances(&register, &OperationTree::new(self, &register));
        let hindrance = hindrances.get(&id).copied();
        lock(&self.lineage_cache.entry_hindrances).insert(register, hindrances);
        hindrance
    }

    /// The hindrances of all operations on a register.
    fn hindrances(
        &self,
        register: &Register,
        tree: &OperationTree,
    ) -> BTreeMap<Id, BlockingOperation> {
        let mut winners = BTreeMap::new();
        for accepted in self.expected_operations(register, tree, &|_| false) {
            winners.insert(accepted.operation().change.parent(), accepted.statement.id());
        }

        let mut hindrances = BTreeMap::new();
        let mut ancestries: BTreeMap<Id, Ancestry> = BTreeMap::new();
        for proposal in tree.parents_first().iter().filter_map(|id| self.operations.get(id)) {
            let id = proposal.statement.id();
            let parent = proposal.operation().change.parent();
            let rival = winners.get(&parent).copied().filter(|winner| *winner != id);
            let mut ancestry = ancestries.get(&parent).copied().unwrap_or_default();

            if let Some(hindrance) =
                rival.map(BlockingOperation::Rival).or(ancestry.hindrance(proposal))
            {
                hindrances.insert(id, hindrance);
            }
            if tree.children(&id).is_empty() {
                continue;
            }

            match self.state(proposal) {
                _ if rival.is_some() || self.is_abandoned(proposal) => ancestry.failed = Some(id),
                State::Open => ancestry.open = ancestry.open.or(Some(id)),
                State::Passed if self.would_addition_stall_sealing(proposal) => {
                    ancestry.stalled = Some(id);
                }
                State::Ratified | State::Passed | State::Waiting => {}
                _ => ancestry.failed = Some(id),
            }
            ancestries.insert(id, ancestry);
        }
        hindrances
    }

    /// Whether votes on an operation are in vain, because it builds on an operation that will not take effect.
    pub fn has_failed_parent(&self, proposal: &Proposal) -> bool {
        self.operations.contains_key(&proposal.operation().change.parent())
            && matches!(
                self.find_blocking_operation(proposal),
                Some(BlockingOperation::FailedParent(_))
            )
    }
}
