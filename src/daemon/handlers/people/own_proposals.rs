//! Finds the proposals of a participant that have failed or are held up, and the reasons (G10).
//!
//! A setback is reported until its author retries or withdraws her vote, and for at most eight days after the proposal has ended.

mod batches;
mod settled;
pub(in crate::handlers) mod superseded;

use std::{
    cell::{LazyCell, OnceCell, RefCell},
    collections::{BTreeMap, BTreeSet, HashSet},
};

use djdns_api::{
    change::ChangeDetails,
    failure::Failure,
    people::{ProposalSetback, ProposalWithSetback},
};
use djdns_base::{id::Id, key::PublicKey, util::sort::CompactSort};
use djdns_governance::{
    BlockingOperation, Fault, Governance, Proposal, State, agenda,
    agenda::AgendaItem,
    ballot::Choice,
    history::{EndedOperation, Outcome},
    operation::{Register, Track},
    statement::Statement,
    tally::Tally,
};
use djdns_node::{Node, log::roster_changes::SealedRosterChange};

use self::batches::GroupedSetback;
use super::{more_votes, reported::ReportedHeights};
use crate::{
    handlers::{Api, last_votes::read_last_choices, operations::read_statement, review, survey},
    limits::{INBOX_OPERATIONS_MAX, SUPERSEDED_TOLD_MAX},
};

/// An operation or a batch, before it is described.
#[derive(Clone, Copy)]
struct SetbackRow {
    id: Id,
    setback: ProposalSetback,
    cause: Option<Id>,
    /// Whether the author has nothing to do about it, because the change was taken back or proposed again.
    is_settled: bool,
}

impl SetbackRow {
    fn new(id: Id, setback: ProposalSetback, cause: Option<Id>) -> SetbackRow {
        SetbackRow { id, setback, cause, is_settled: false }
    }

    fn has_failed(&self) -> bool {
        !self.setback.awaits_votes()
    }
}

/// The setbacks of these keys. For each page and key, open proposals come first, and then the newest ended proposals.
pub(in crate::handlers) fn list_setbacks(
    api: Api<'_>,
    authors: &[PublicKey],
) -> Result<Vec<ProposalWithSetback>, Failure> {
    let node = api.node;
    let mut all = Vec::new();
    for page in survey::in_order(node) {
        let id = page.page().id();
        let former = LazyCell::new(|| {
            HashSet::<PublicKey>::from_iter(page.closed().filter_map(|(_, ended)| ended.author))
        });
        let is_known =
            |key: &&PublicKey| page.page().roster().power(key).is_some() || former.contains(key);
        let authors = Vec::from_iter(authors.iter().filter(is_known));
        if authors.is_empty() || !node.page_role(page.page()).is_user_asked_to_vote() {
            continue;
        }
        let reported = ReportedHeights::read(node, &id);
        let history = ProposalHistory::new(node, &page, &reported);
        let failed = history.recently_ended().filter(|(_, ended)| has_failed(ended));
        if let Some(newest) = failed.map(|(_, ended)| ended.outcome.height()).max() {
            reported.record_and_save(node, &id, newest);
        }

        let mut rows = Vec::new();
        for author in authors {
            for GroupedSetback { row, parts } in history.list_setbacks(author) {
                rows.push((row, parts, author.raw()));
            }
        }
        if rows.is_empty() {
            continue;
        }
        let ids: BTreeSet<Id> =
            rows.iter().flat_map(|(row, ..)| row.cause.into_iter().chain([row.id])).collect();
        let changes = review::describe_changes(api, &page, ids.into_iter().collect(), &[])?;
        let change = |id: Id| changes.iter().find(|change| change.id == id).cloned();
        all.extend(rows.into_iter().filter_map(|(row, parts, author)| {
            let cause = row.cause.and_then(change);
            // A co-author reads and retries the proposal as her own.
            let change = ChangeDetails { author, ..change(row.id)? };
            Some(ProposalWithSetback { page: id, change, setback: row.setback, cause, parts })
        }));
    }
    Ok(all)
}

/// Whether this is the end of an operation that has not taken effect.
fn has_failed(ended: &EndedOperation) -> bool {
    ended.author.is_some() && !matches!(ended.outcome, Outcome::Sealed(_))
}

/// The proposals of one page.
struct ProposalHistory<'a> {
    node: &'a Node,
    page: &'a Governance,
    /// Proposals that failed up to this height are no longer reported.
    old_height: Option<u64>,
    /// The sealed changes of the roster, read at the first use.
    roster: OnceCell<Vec<SealedRosterChange>>,
    /// The changes of the roster that are on their way, by their fingerprints.
    pending_roster_changes: OnceCell<BTreeMap<Id, Vec<Id>>>,
    /// The last result of [`more_votes::find_causing_roster_change`], which may read the log. It holds for the like operations of a batch.
    last_vote_count: RefCell<Option<(VoteCount, Option<Id>)>>,
}

/// The votes on an operation of an item.
#[derive(Clone, Copy, PartialEq, Eq)]
struct VoteCount {
    item: Id,
    base: Id,
    track: Track,
    tally: Tally,
}

impl<'a> ProposalHistory<'a> {
    fn new(
        node: &'a Node,
        page: &'a Governance,
        reported: &ReportedHeights,
    ) -> ProposalHistory<'a> {
        ProposalHistory {
            node,
            page,
            old_height: reported.long_reported_height(node.timestamp()),
            roster: OnceCell::new(),
            pending_roster_changes: OnceCell::new(),
            last_vote_count: RefCell::new(None),
        }
    }

    fn list_setbacks(&self, author: &PublicKey) -> Vec<GroupedSetback> {
        let mut joined = self.group_by_batch(author, &self.list_rows(author));

        // A failure is easier to understand before its consequences.
        joined.sort_compact_by_key(|group| group.row.setback == ProposalSetback::ParentFailed);
        joined.truncate(SUPERSEDED_TOLD_MAX);
        joined
    }

    /// The setback of each operation, also if it is settled.
    fn list_rows(&self, author: &PublicKey) -> Vec<SetbackRow> {
        let mut rows = self.list_open_setbacks(author);
        let mut failed = self.list_failed_operations(author);

        // Withdrawn operations have no approval. Many of them must not crowd out a real loss.
        if failed.len() > INBOX_OPERATIONS_MAX {
            failed.sort_compact_by_key(|(_, ended)| {
                ended.tally.is_some_and(|tally| tally.approvers == 0)
            });
            failed.truncate(INBOX_OPERATIONS_MAX);
        }
        rows.extend(
            failed.into_iter().filter_map(|(id, ended)| self.setback_for_failed(*id, ended)),
        );
        if rows.is_empty() {
            return Vec::new();
        }
        self.mark_settled_rows(author, &mut rows);
        rows
    }

    /// The setbacks of the open operations of which this key is the author or a co-author.
    fn list_open_setbacks(&self, author: &PublicKey) -> Vec<SetbackRow> {
        let mut items = agenda::list_items(self.page);
        for item in &mut items {
            item.operations.retain(|operation| operation.is_proposed_by(author));
        }
        items.retain(|item| !item.operations.is_empty());

        let mut rows = Vec::new();
        let mut seen = BTreeSet::new();
        for item in items.iter().take(INBOX_OPERATIONS_MAX) {
            let is_partial = item.statement.author() == *author && item.is_partly_in_effect();
            for operation in item.operations.iter().take(INBOX_OPERATIONS_MAX) {
                if seen.insert(operation.statement().id()) {
                    rows.extend(self.setback_for_open(item, is_partial, operation, author));
                }
            }
        }
        rows
    }

    /// The operations and batches whose end has not been reported for long.
    fn recently_ended(&self) -> impl Iterator<Item = (&Id, EndedOperation)> {
        self.page.closed().filter(|(_, ended)| Some(ended.outcome.height()) > self.old_height)
    }

    /// The recent operations that have ended without effect, of which this key is the author or a co-author.
    fn list_failed_operations(&self, author: &PublicKey) -> Vec<(&Id, EndedOperation)> {
        let mut failed = Vec::new();
        let mut foreign = BTreeSet::new();
        for (id, ended) in self.recently_ended().filter(|(_, ended)| has_failed(ended)) {
            if ended.author == Some(*author) {
                failed.push((id, ended));
            } else if ended.tally.is_some_and(|tally| tally.approvers > 0) {
                failed.push((id, ended));
                foreign.insert(*id);
            }
        }

        let votes = read_last_choices(self.node, &self.page.page().id(), author, &foreign);
        failed.retain(|(id, _)| {
            !foreign.contains(id) || votes.get(id).is_some_and(|vote| vote.is_coauthor)
        });
        failed
    }

    fn find_statement(&self, id: &Id) -> Option<Statement> {
        let open = self.page.proposal(id).map(|open| open.statement().clone());
        open.or_else(|| read_statement(self.node, id))
    }

    /// `None` if the proposal has no setback, or its author has taken it back.
    fn setback_for_open(
        &self,
        item: &AgendaItem<'_>,
        is_partial: bool,
        proposal: &Proposal,
        author: &PublicKey,
    ) -> Option<SetbackRow> {
        let page = self.page;
        let id = proposal.statement().id();
        let own_choice = proposal.last_vote(author).map(|vote| vote.choice);
        let state = page.state(proposal);
        let hindrance = page.find_blocking_operation(proposal);
        let setback = |setback, cause| SetbackRow::new(id, setback, cause);
        Some(match (&state, hindrance) {
            (State::Ratified | State::Faulty(Fault::ChainFull), _) | (State::Passed, None) => {
                return None;
            }
            _ if own_choice.is_some_and(|choice| choice != Choice::Approve) => return None,
            (State::Defeated, _) => setback(ProposalSetback::Rejected, None),
            (State::Displaced(by), _) => setback(ProposalSetback::Displaced, Some(*by)),
            (State::Faulty(_), _) => setback(ProposalSetback::Impossible, None),
            (_, Some(BlockingOperation::Rival(by))) => {
                setback(ProposalSetback::Outranked, Some(by))
            }
            (State::Outvoted(by), _) => setback(ProposalSetback::Outranked, Some(*by)),
            (_, Some(BlockingOperation::FailedParent(parent))) => {
                setback(ProposalSetback::ParentFailed, Some(parent))
            }
            _ if item.is_operation_stranded(proposal) => setback(ProposalSetback::Incomplete, None),
            (State::Open, _) if is_partial => setback(ProposalSetback::PartlyInEffect, None),
            (State::Passed | State::Waiting, Some(BlockingOperation::OpenParent(parent))) => {
                setback(ProposalSetback::Blocked, Some(parent))
            }
            (State::Open | State::Waiting, _) => self.setback_for_undecided(item, proposal)?,
        })
    }

    /// The newest sealed changes of the roster, newest first.
    fn sealed_roster_changes(&self) -> &[SealedRosterChange] {
        self.roster.get_or_init(|| self.node.roster_changes(self.page).collect())
    }

    /// The change of the roster because of which an operation needs more votes.
    fn cause_of_more_votes(&self, item: &AgendaItem<'_>, proposal: &Proposal) -> Option<Id> {
        let count = VoteCount {
            item: item.id(),
            base: proposal.operation().base,
            track: proposal.operation().change.track(),
            tally: proposal.tally(),
        };
        let last = *self.last_vote_count.borrow();
        if let Some((_, cause)) = last.filter(|(last, _)| *last == count) {
            return cause;
        }

        let cause = more_votes::find_causing_roster_change(
            self.node,
            self.page,
            self.sealed_roster_changes(),
            proposal,
        );
        self.last_vote_count.replace(Some((count, cause)));
        cause
    }

    fn setback_for_undecided(
        &self,
        item: &AgendaItem<'_>,
        proposal: &Proposal,
    ) -> Option<SetbackRow> {
        let id = proposal.statement().id();
        // The votes on the steps of a founding are cast without a person (G14).
        let is_founding = self.page.founder().is_some() && proposal.register() == Register::Roster;
        // The newcomers of a batch approve its remaining additions as they finish joining (G4).
        let is_batched = |batch: &Statement| {
            batch.as_batch().is_some_and(|batch| batch.operations.binary_search(&id).is_ok())
        };
        let awaits_newcomers = proposal.is_addition() && self.page.batches().any(is_batched);
        let cause = if is_founding || awaits_newcomers {
            None
        } else {
            self.cause_of_more_votes(item, proposal)
        };
        if cause.is_some() {
            return Some(SetbackRow::new(id, ProposalSetback::NeedsMoreVotes, cause));
        }
        let has_lost_a_vote = proposal.cast().any(|(_, cast)| cast.choice == Choice::Withdraw);
        has_lost_a_vote.then(|| SetbackRow::new(id, ProposalSetback::VoteWithdrawn, None))
    }

    fn setback_for_failed(&self, id: Id, ended: EndedOperation) -> Option<SetbackRow> {
        let statement = self.find_statement(&id)?;
        let operation = statement.as_operation()?;
        let sealed = self.page.page();
        let track = operation.change.track();
        let rules = sealed.parameters();
        let parent = operation.change.parent();
        let is_rejected =
            ended.tally.is_some_and(|tally| tally.reject > 0 && tally.is_defeated(track, rules));
        let had_votes =
            ended.tally.is_some_and(|tally| tally.is_eligible(track, rules, sealed.roster().len()));
        let base = |id: &Id| Some(self.find_statement(id)?.as_operation()?.base);
        let has_parent_failed = match self.page.outcome(&parent) {
            None | Some(Outcome::Sealed(_)) => false,
            // With the same base, both have expired at once.
            Some(Outcome::Expired(_)) => had_votes || base(&parent) != Some(operation.base),
            Some(_) => true,
        };
        let (setback, cause) = match ended.outcome {
            Outcome::AuthorGone(_) if !has_parent_failed => (ProposalSetback::AuthorLeft, None),
            _ if is_rejected => (ProposalSetback::Rejected, None),
            _ if has_parent_failed => (ProposalSetback::ParentFailed, Some(parent)),
            Outcome::Superseded { by, .. } => (ProposalSetback::Superseded, Some(by)),
            Outcome::Expired(_) if had_votes => (ProposalSetback::NotSealedInTime, None),
            Outcome::Expired(_) => (ProposalSetback::Expired, None),
            _ => (ProposalSetback::Impossible, None),
        };
        Some(SetbackRow::new(id, setback, cause))
    }
}
