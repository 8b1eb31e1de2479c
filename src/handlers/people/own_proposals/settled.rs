//! Finds the failed operations about which their author has nothing to do.

use std::collections::{BTreeMap, BTreeSet};

use djdns_api::{failure::Failure, report::effect::fingerprint};
use djdns_base::{id::Id, key::PublicKey};
use djdns_governance::{
    BlockingOperation, Proposal, State,
    ballot::Choice,
    history::Outcome,
    limits::SOFT_CHAIN_MAX,
    operation::{Change, Operation, Register, RosterChange},
    statement::Statement,
};
use djdns_history::{ProposalRecord, Vote};
use djdns_node::{limits::REVIEW_ROSTER_STEPS_MAX, petitions::inbox::objections};
use djdns_page::delta::EntryDelta;

use super::{ProposalHistory, SetbackRow};
use crate::{entry_version::find_records_at_version, people::intent::IntentReader};

impl ProposalHistory<'_> {
    /// Marks the failed operations that were made again. Of equal operations only the first stays.
    pub(super) fn mark_settled_rows(
        &self,
        author: &PublicKey,
        rows: &mut [SetbackRow],
    ) -> Result<(), Failure> {
        let mut seen = BTreeSet::new();
        let mut intents = IntentReader::new(self.node, self.page)?;
        // The rows that only their records decide, each with her later operations on the name.
        let mut undecided = Vec::new();
        for row in rows.iter_mut().filter(|row| row.has_failed()) {
            let Some(record) = self.records.proposal(&row.id)? else { continue };
            let Some(failed) = record.statement.as_operation() else { continue };
            if record.retried_by.contains(author) || self.is_granted_again(&record)? {
                row.is_settled = true;
                continue;
            }

            let own_vote = self.records.vote(&row.id, author)?;
            let change = fingerprint(&failed.change);
            let successors = self.find_later_operations(row.id, failed);

            // A rename removes the old name too, but the records are still there.
            let renamed = intents.find_present_name(&record)?;
            let is_removal = matches!(&failed.change, Change::SetEntry(set) if set.sets.is_empty());
            let is_comparable = renamed.is_none() || !is_removal;

            let mut operations = successors.iter().filter_map(Statement::as_operation);
            let is_outdated = own_vote.as_ref().is_some_and(|vote| self.is_outdated_grant(vote));
            row.is_settled = is_outdated && record.outcome.is_some()
                || !seen.insert(change)
                || is_comparable && operations.any(|other| fingerprint(&other.change) == change)
                || self.is_roster_change_repeated(row.id, &failed.change);
            if row.is_settled || successors.is_empty() {
                continue;
            }

            let later = self.select_own_later(author, own_vote.as_ref(), &successors)?;
            match &failed.change {
                Change::SetEntry(set) => undecided.push((row, set.owner.clone(), renamed, later)),
                _ => row.is_settled = !later.is_empty(),
            }
        }

        let compared =
            undecided.iter().flat_map(|(row, .., later)| later.iter().copied().chain([row.id]));
        let deltas = self.read_deltas(compared.collect())?;
        for (row, owner, renamed, later) in undecided {
            let Some(delta) = deltas.get(&row.id) else { continue };
            let present = renamed.filter(|_| !delta.before.is_empty()).unwrap_or(owner);
            let served = self.page.ratified(&present).0;
            let later: Vec<_> = later.iter().filter_map(|id| deltas.get(id).cloned()).collect();
            row.is_settled = delta.is_settled(served.as_slice(), &later);
        }
        Ok(())
    }

    /// Whether an operation was for a request that has a later proposal.
    fn is_granted_again(&self, failed: &ProposalRecord) -> Result<bool, Failure> {
        let Some(citation) = &failed.request else { return Ok(false) };
        for other in self.records.for_request(&citation.request) {
            let other = other?;
            let is_sibling = |batch: &Id| other.id() == *batch || other.batches.contains(batch);
            if other.arrival.number > failed.arrival.number
                && !failed.batches.iter().any(is_sibling)
            {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Whether a vote was for a request that its author has replaced. A retry would bring its outdated records back.
    fn is_outdated_grant(&self, vote: &Vote) -> bool {
        let cited = vote.reason.marks.citation.as_ref();
        cited.is_some_and(|it| objections::is_replaced(self.node, &self.page.page().id(), it))
    }

    /// The successors that she has proposed after her vote on the failed operation. An earlier change that has won is no replacement.
    fn select_own_later(
        &self,
        author: &PublicKey,
        own_vote: Option<&Vote>,
        successors: &[Statement],
    ) -> Result<Vec<Id>, Failure> {
        let since = own_vote.map_or(0, |vote| vote.sequence);
        let is_for_request = |vote: &Vote| vote.reason.marks.citation.is_some();

        let mut later = Vec::new();
        for other in successors {
            let Some(vote) = self.records.vote(&other.id(), author)? else { continue };

            // A request that she has approved is the requester's change, and does not replace her own.
            if is_for_request(&vote) && !own_vote.is_some_and(is_for_request) {
                continue;
            }
            let is_own = other.author() == *author || vote.is_coauthor();
            if is_own && vote.choice == Choice::Approve && vote.sequence > since {
                later.push(other.id());
            }
        }
        Ok(later)
    }

    /// What these operations add to their entries, and remove from them.
    fn read_deltas(&self, ids: BTreeSet<Id>) -> Result<BTreeMap<Id, EntryDelta>, Failure> {
        let mut deltas = BTreeMap::new();
        let mut ended = Vec::new();
        for id in ids {
            match self.page.proposal(&id).map(|open| &open.operation().change) {
                Some(Change::SetEntry(set)) => {
                    let before = find_records_at_version(self.page, &set.owner, set.parent);
                    deltas.insert(id, EntryDelta::new(before.as_slice(), &set.sets));
                }
                Some(_) => {}
                None => ended.push(id),
            }
        }

        for (id, change) in
            ended.iter().zip(self.node.find_entry_changes(self.page.page(), &ended)?)
        {
            let Some(change) = change else { continue };
            let delta = EntryDelta::new(change.known_before().as_slice(), change.after.as_slice());
            deltas.insert(*id, delta);
        }
        Ok(deltas)
    }

    /// Whether a failed change of the roster is on its way again, or was sealed since it ended.
    fn is_roster_change_repeated(&self, id: Id, failed: &Change) -> bool {
        let Change::SetRoster(set) = failed else { return false };
        let page = self.page;

        let pending = self.pending_roster_changes.get_or_init(|| {
            let mut pending: BTreeMap<Id, Vec<Id>> = BTreeMap::new();
            for open in page.proposals_on(&Register::Roster).filter(|open| self.is_pending(open)) {
                let change = fingerprint(&open.operation().change);
                pending.entry(change).or_default().push(open.statement().id());
            }
            pending
        });
        if pending.get(&fingerprint(failed)).into_iter().flatten().any(|other| *other != id) {
            return true;
        }

        let Some(ended_at) = page.outcome(&id).map(Outcome::height) else { return false };
        let sealed = self.sealed_roster_changes();
        for later in sealed {
            if later.id == set.parent || later.height.is_some_and(|height| height < ended_at) {
                return false;
            }
            if later.change == set.change {
                return true;
            }
        }

        // More changes have followed than were read, so only the roster can tell.
        let is_member =
            |key| PublicKey::admit(key).is_ok_and(|key| page.page().roster().power(&key).is_some());
        match &set.change {
            _ if sealed.len() < REVIEW_ROSTER_STEPS_MAX => false,
            RosterChange::Add(new) => is_member(new.key),
            RosterChange::Remove(key) => !is_member(*key),
            _ => false,
        }
    }

    /// Whether an open operation can still take effect.
    fn is_pending(&self, open: &Proposal) -> bool {
        matches!(self.page.state(open), State::Open | State::Passed | State::Ratified)
            && !self.page.is_abandoned(open)
            && matches!(
                self.page.find_blocking_operation(open),
                None | Some(BlockingOperation::OpenParent(_))
            )
    }

    /// The other operations on the entry of a failed operation that are on their way, or were sealed since it ended.
    fn find_later_operations(&self, id: Id, failed: &Operation) -> Vec<Statement> {
        let page = self.page;
        let register = failed.change.register();

        // Each change in a long batch of members would have thousands.
        if register == Register::Roster {
            return Vec::new();
        }

        let open: Vec<_> = match page.proposal(&id) {
            Some(failed) => page.rivals(failed).collect(),
            None => page.proposals_on(&register).collect(),
        };
        let pending = open.into_iter().filter(|other| self.is_pending(other));
        let mut successors: Vec<Statement> =
            pending.map(|other| other.statement().clone()).collect();

        let Some(ended_at) = page.outcome(&id).map(Outcome::height) else { return successors };
        let mut version = page.version(&register);
        for _ in 0..SOFT_CHAIN_MAX {
            let is_older =
                page.outcome(&version).is_some_and(|outcome| outcome.height() < ended_at);
            if is_older || version == failed.change.parent() {
                break;
            }

            let Some(statement) = self.find_statement(&version) else { break };
            let Some(operation) = statement.as_operation() else { break };
            version = operation.change.parent();
            successors.push(statement);
        }
        successors
    }
}
