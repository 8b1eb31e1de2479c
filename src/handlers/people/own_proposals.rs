//! Finds the proposals of a participant that have failed or are held up, and the reasons (G10).
//!
//! A setback is reported until its author retries or withdraws her vote, and for at most eight days after the proposal has ended.

mod batches;
mod settled;
pub(crate) mod superseded;

use std::{
    cell::{OnceCell, RefCell},
    collections::{BTreeMap, BTreeSet},
};

use djdns_api::{
    change::ChangeDetails,
    failure::Failure,
    people::{ProposalSetback, ProposalWithSetback},
};
use djdns_base::{id::Id, key::PublicKey, util::sort::CompactSort};
use djdns_governance::{
    Governance, Proposal, State, agenda,
    agenda::AgendaItem,
    ballot::Choice,
    history::Outcome,
    operation::{Register, Track},
    statement::Statement,
    tally::Tally,
};
use djdns_history::Records;
use djdns_node::{Node, log::roster_changes::SealedRosterChange};

use self::batches::{GroupedSetback, contains_operation};
use super::{intent::IntentReader, more_votes, reported::ReportedHeights};
use crate::{
    Api, batch, fates,
    limits::{INBOX_OPERATIONS_MAX, SUPERSEDED_TOLD_MAX},
    review, survey,
};

/// An operation or a batch, before it is described.
#[derive(Clone, Copy)]
struct SetbackRow {
    id: Id,
    setback: ProposalSetback,
    cause: Option<Id>,
    /// Whether the author has nothing to do about it, because the change was proposed again.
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
pub(crate) fn list_setbacks(
    api: Api<'_>,
    authors: &[PublicKey],
) -> Result<Vec<ProposalWithSetback>, Failure> {
    let node = api.node;
    let mut all = Vec::new();
    for page in survey::in_order(node) {
        let id = page.page().id();
        if authors.is_empty() || !node.page_role(page.page()).is_user_asked_to_vote() {
            continue;
        }
        let reported = ReportedHeights::read(node, &id);
        let history = ProposalHistory::new(node, &page, &reported)?;

        let mut rows = Vec::new();
        let mut newest = None;
        for author in authors {
            let failure = history.records.failures_of(author, history.old_height).next();
            let outcome = failure.transpose()?.and_then(|record| record.outcome);
            if outcome.is_none() && page.page().roster().power(author).is_none() {
                continue;
            }
            newest = newest.max(outcome.map(Outcome::height));

            for GroupedSetback { row, parts } in history.list_setbacks(author)? {
                rows.push((row, parts, author.raw()));
            }
        }
        if let Some(newest) = newest {
            reported.record_and_save(node, &id, newest);
        }
        if rows.is_empty() {
            continue;
        }
        let ids: BTreeSet<Id> =
            rows.iter().flat_map(|(row, ..)| row.cause.into_iter().chain([row.id])).collect();
        let changes = review::describe_changes(api, &page, ids.into_iter().collect(), &[])?;
        let change = |id: Id| changes.iter().find(|change| change.id == id).cloned();
        let mut intents = IntentReader::new(node, &page)?;
        for (SetbackRow { id: own, setback, cause, .. }, parts, author) in rows {
            let cause_rename = cause.map(|id| intents.find_rename(&id)).transpose()?.flatten();
            let cause = cause.and_then(change);
            // A co-author reads and retries the proposal as her own.
            let Some(change) = change(own).map(|own| ChangeDetails { author, ..own }) else {
                continue;
            };
            all.push(ProposalWithSetback { page: id, change, setback, cause, cause_rename, parts });
        }
    }
    Ok(all)
}

/// The proposals of one page.
struct ProposalHistory<'a> {
    node: &'a Node,
    page: &'a Governance,
    records: Records<'a>,
    /// Proposals that failed up to this height are no longer reported.
    old_height: u64,
    /// The sealed changes of the roster, read at the first use.
    roster: OnceCell<Vec<SealedRosterChange>>,
    /// The changes of the roster that are on their way, by their fingerprints.
    pending_roster_changes: OnceCell<BTreeMap<Id, Vec<Id>>>,
    /// The last result of [`more_votes::find_causing_roster_change`]. It holds for the like operations of a batch.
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
    ) -> Result<ProposalHistory<'a>, Failure> {
        Ok(ProposalHistory {
            node,
            page,
            records: node.records(&page.page().id())?,
            old_height: reported.long_reported_height(node.timestamp()).unwrap_or(0),
            roster: OnceCell::new(),
            pending_roster_changes: OnceCell::new(),
            last_vote_count: RefCell::new(None),
        })
    }

    fn list_setbacks(&self, author: &PublicKey) -> Result<Vec<GroupedSetback>, Failure> {
        let mut joined = self.group_by_batch(author, &self.list_rows(author)?)?;

        // A failure is easier to understand before its consequences.
        joined.sort_compact_by_key(|group| group.row.setback == ProposalSetback::ParentFailed);
        joined.truncate(SUPERSEDED_TOLD_MAX);
        Ok(joined)
    }

    /// The setback of each operation that its author has not taken back, also if it is settled.
    fn list_rows(&self, author: &PublicKey) -> Result<Vec<SetbackRow>, Failure> {
        let mut rows = self.list_open_setbacks(author);
        rows.extend(self.list_failures(author)?);
        self.mark_settled_rows(author, &mut rows)?;
        Ok(rows)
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

    /// The setbacks of the recently failed operations of which this key is the author or a co-author.
    fn list_failures(&self, author: &PublicKey) -> Result<Vec<SetbackRow>, Failure> {
        let mut rows = Vec::new();
        for record in self.records.failures_of(author, self.old_height).take(INBOX_OPERATIONS_MAX) {
            let record = record?;
            let id = record.id();
            let (Some(operation), Some(outcome)) =
                (record.statement.as_operation(), record.outcome)
            else {
                continue;
            };

            // Her withdrawal on another machine can arrive after the end.
            let is_withdrawn = record.author() == *author
                && record.author_vote.as_ref().is_some_and(|vote| vote.choice != Choice::Approve);
            if is_withdrawn {
                continue;
            }

            let (setback, cause) =
                fates::explain_failure(&self.records, self.page, &id, operation, outcome)?;
            rows.push(SetbackRow::new(id, setback, cause));
        }
        Ok(rows)
    }

    fn find_statement(&self, id: &Id) -> Option<Statement> {
        batch::find_statement(self.node, self.page, id)
    }

    /// `None` if the proposal has no setback, or its author has taken it back.
    fn setback_for_open(
        &self,
        item: &AgendaItem<'_>,
        is_partial: bool,
        proposal: &Proposal,
        author: &PublicKey,
    ) -> Option<SetbackRow> {
        if proposal.last_vote(author).is_some_and(|vote| vote.choice != Choice::Approve) {
            return None;
        }

        let row = |setback, cause| SetbackRow::new(proposal.statement().id(), setback, cause);
        let is_stranded = item.is_operation_stranded(proposal);
        match (fates::find_open_setback(self.page, proposal), self.page.state(proposal)) {
            (Some((ProposalSetback::Blocked, _)), _) | (None, State::Open | State::Waiting)
                if is_stranded =>
            {
                Some(row(ProposalSetback::Incomplete, None))
            }
            (Some((setback, cause)), _) => Some(row(setback, cause)),
            (None, State::Open) if is_partial => Some(row(ProposalSetback::PartlyInEffect, None)),
            (None, State::Open | State::Waiting) => self.setback_for_undecided(item, proposal),
            (None, _) => None,
        }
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
            &self.records,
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
        let is_batched = |batch: &Statement| contains_operation(batch, &id);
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
}
