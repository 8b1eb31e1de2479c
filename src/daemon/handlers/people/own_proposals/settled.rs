//! Finds the failed operations about which their author has nothing to do.

use std::collections::{BTreeMap, BTreeSet};

use djdns_api::report::effect::fingerprint;
use djdns_base::{id::Id, key::PublicKey};
use djdns_governance::{
    BlockingOperation, Proposal, State,
    ballot::Choice,
    corrections::LastVote,
    history::Outcome,
    limits::SOFT_CHAIN_MAX,
    operation::{Change, Operation, Register, RosterChange},
    reason::Reason,
    statement::Statement,
};
use djdns_node::{
    limits::REVIEW_ROSTER_STEPS_MAX, log::versions::EntryVersionLog, petitions::inbox::objections,
};
use djdns_page::delta::EntryDelta;

use super::{ProposalHistory, SetbackRow};
use crate::handlers::{
    entry_version::find_records_at_version,
    last_votes::{read_last_choices, read_last_votes},
};

impl ProposalHistory<'_> {
    /// Marks the failed operations that were withdrawn or made again. Of equal operations only the first stays.
    pub(super) fn mark_settled_rows(&self, author: &PublicKey, rows: &mut [SetbackRow]) {
        // Only the log has the ballots and the earlier records of ended operations.
        let read_choices = |ids: &BTreeSet<Id>| {
            let ended = ids.iter().copied().filter(|id| self.page.proposal(id).is_none());
            read_last_choices(self.node, &self.page.page().id(), author, &ended.collect())
        };
        let failed = rows.iter().filter(|row| row.has_failed()).map(|row| row.id);
        let own_choices = read_choices(&failed.collect());

        let outdated = self.find_outdated_grants(author, &own_choices);

        let mut failures = Vec::new();
        let mut ended = BTreeSet::new();
        for row in rows.iter_mut().filter(|row| row.has_failed()) {
            // Each correction withdraws an operation, so these are the most. Their successors would take long to find.
            if outdated.contains(&row.id)
                || own_choices.get(&row.id).is_some_and(|vote| vote.choice != Choice::Approve)
            {
                row.is_settled = true;
                continue;
            }

            let Some(statement) = self.find_statement(&row.id) else { continue };
            let Some(operation) = statement.as_operation() else { continue };
            let successors = match &operation.change {
                Change::SetRoster(_) => Vec::new(),
                _ => self.find_later_operations(row.id, operation),
            };

            ended.insert(row.id);
            ended.extend(successors.iter().map(Statement::id));
            failures.push((row, operation.clone(), successors));
        }

        ended.retain(|id| self.page.proposal(id).is_none());
        let is_known = ended.iter().all(|id| own_choices.contains_key(id));
        let choices = if is_known { own_choices } else { read_choices(&ended) };
        let vote = |id: &Id| match self.page.proposal(id) {
            Some(open) => open.last_vote(author),
            None => choices.get(id).copied(),
        };
        let versions = std::cell::LazyCell::new(|| {
            EntryVersionLog::read_for_operations(
                self.node,
                self.page.page(),
                &Vec::from_iter(ended),
            )
            .ok()
        });
        let delta = |id: &Id| self.open_delta(id).or_else(|| ended_delta(versions.as_ref()?, id));

        let mut seen = BTreeSet::new();
        for (row, failed, successors) in failures {
            let own_vote = vote(&row.id);
            let change = fingerprint(&failed.change);
            let mut operations = successors.iter().filter_map(Statement::as_operation);
            row.is_settled = own_vote.is_some_and(|vote| vote.choice != Choice::Approve)
                || !seen.insert(change)
                || operations.any(|other| fingerprint(&other.change) == change)
                || self.is_roster_change_repeated(row.id, &failed.change);
            if row.is_settled {
                continue;
            }

            // An earlier change of hers that has won is no replacement.
            let since = own_vote.map_or(0, |vote| vote.sequence);
            let is_for_request = own_vote.is_some_and(|vote| vote.cites_request);
            let mut later = Vec::new();
            for other in &successors {
                let Some(vote) = vote(&other.id()) else { continue };

                // A request that she has approved is the requester's change, and does not replace her own.
                if vote.cites_request && !is_for_request {
                    continue;
                }

                let is_own = other.author() == *author || vote.is_coauthor;
                if is_own && vote.choice == Choice::Approve && vote.sequence > since {
                    later.push(other.id());
                }
            }

            row.is_settled = match &failed.change {
                _ if successors.is_empty() => false,
                Change::SetRoster(_) => false,
                Change::SetLink(_) => !later.is_empty(),
                Change::SetEntry(set) => {
                    let served = self.page.ratified(&set.owner).0;
                    let later: Vec<EntryDelta> = later.iter().filter_map(delta).collect();
                    delta(&row.id)
                        .is_some_and(|failed| failed.is_settled(served.as_slice(), &later))
                }
            };
        }
    }

    /// Those of these operations that were for a request which its author has replaced. A retry would bring its outdated records back.
    fn find_outdated_grants(
        &self,
        author: &PublicKey,
        votes: &BTreeMap<Id, LastVote>,
    ) -> BTreeSet<Id> {
        let page = self.page.page().id();
        let grants = votes.iter().filter(|(_, vote)| vote.cites_request).map(|(id, _)| *id);
        let citations =
            read_last_votes(self.node, &page, author, &grants.collect(), |ballot, _| {
                Reason::read(&ballot.reason).marks.citation
            });

        let is_replaced = |citation| objections::is_replaced(self.node, &page, &citation);
        citations
            .into_iter()
            .filter_map(|(id, citation)| citation.is_some_and(is_replaced).then_some(id))
            .collect()
    }

    /// Whether a failed change of the roster is on its way again, or was sealed since it ended.
    ///
    /// This lists no successors, because each operation of a long batch would have thousands.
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

    fn open_delta(&self, id: &Id) -> Option<EntryDelta> {
        let Change::SetEntry(set) = &self.page.proposal(id)?.operation().change else {
            return None;
        };
        Some(EntryDelta::new(
            find_records_at_version(self.page, &set.owner, set.parent).as_slice(),
            &set.sets,
        ))
    }
}

fn ended_delta(versions: &EntryVersionLog, id: &Id) -> Option<EntryDelta> {
    let change = versions.entry_change(id)?;
    Some(EntryDelta::new(change.known_before().as_slice(), change.after.as_slice()))
}
