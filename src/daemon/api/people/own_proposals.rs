//! Finds what became of a participant's proposals, and why (G10).

use std::{
    cell::OnceCell,
    collections::{BTreeMap, BTreeSet},
};

use super::{more_votes, reported::Reported};
use crate::{
    api::people::{OwnProposal, Setback, Standing},
    control::{
        effect::fingerprint,
        request::Failure,
        review::{ReviewAnswer, ReviewRequest},
    },
    daemon::api::{Api, operations::read_statement, review, superseded::last_choices, survey},
    governance::{
        Fault, Governance, Proposal, State,
        ballot::Choice,
        history::{Ended, Outcome},
        lineage::Hindrance,
        operation::{Operation, Register},
        statement::Statement,
    },
    id::Id,
    key::PublicKey,
    limits::{INBOX_OPERATIONS_MAX, SOFT_CHAIN_MAX, SUPERSEDED_TOLD_MAX},
    node::{Node, log::roster_changes::SealedChange},
};

/// An operation or a batch, before it is described.
#[derive(Clone, Copy)]
struct Row {
    id: Id,
    standing: Standing,
    cause: Option<Id>,
    expires: Option<u64>,
    /// Whether the author has nothing to do about a setback, because the change was proposed again.
    is_settled: bool,
}

impl Row {
    fn new(id: Id, standing: Standing) -> Row {
        Row { id, standing, cause: None, expires: None, is_settled: false }
    }

    fn setback(id: Id, setback: Setback, cause: Option<Id>) -> Row {
        Row { cause, ..Row::new(id, Standing::Setback(setback)) }
    }

    fn is_setback(&self) -> bool {
        matches!(self.standing, Standing::Setback(_))
    }

    fn has_failed(&self) -> bool {
        matches!(self.standing, Standing::Setback(setback) if !setback.awaits_votes())
    }
}

/// The proposals of these keys: for each page and key the newest setbacks, and then the newest other proposals.
///
/// Proposals that their author has taken back are left out, and so are failed proposals that were made again.
pub(in crate::daemon::api) fn of(
    api: Api<'_>,
    authors: &[PublicKey],
    only_setbacks: bool,
) -> Result<Vec<OwnProposal>, Failure> {
    let (node, mut all) = (api.node, Vec::new());
    for page in survey::in_order(node) {
        let id = page.page().id();
        let is_known = |key: &PublicKey| {
            page.page().roster().power(key).is_some()
                || page.closed().any(|(_, ended)| ended.author == Some(*key))
        };
        if !authors.iter().any(is_known) || node.successor_page(page.page()).is_some() {
            continue;
        }
        let reported = Reported::read(node, &id);
        let history = History {
            node,
            page: &page,
            old_height: reported.old_height(node.now()),
            roster: OnceCell::new(),
        };
        let rows: Vec<Row> =
            authors.iter().flat_map(|author| history.rows(author, only_setbacks)).collect();
        let failed =
            rows.iter().filter(|row| row.is_setback()).filter_map(|row| page.outcome(&row.id));
        if let Some(newest) = failed.map(height).max() {
            reported.save(node, &id, newest);
        }
        let rows: Vec<Row> = rows.into_iter().filter(|row| !row.is_settled).collect();
        if rows.is_empty() {
            continue;
        }
        let ids: BTreeSet<Id> =
            rows.iter().flat_map(|row| row.cause.into_iter().chain([row.id])).collect();
        let request = ReviewRequest::Describe {
            page: id.to_string(),
            ids: ids.into_iter().collect(),
            viewers: Vec::new(),
            accepts_data: true,
        };
        let ReviewAnswer::Reviews(changes) = review::handle(api, request)? else { continue };
        let change = |id: Id| changes.iter().find(|change| change.id == id).cloned();
        all.extend(rows.iter().filter_map(|row| {
            let Row { standing, expires, .. } = *row;
            Some(OwnProposal {
                page: id,
                change: change(row.id)?,
                standing,
                cause: row.cause.and_then(change),
                expires,
            })
        }));
    }
    Ok(all)
}

pub(in crate::daemon::api) fn height(outcome: Outcome) -> u64 {
    match outcome {
        Outcome::Sealed(height)
        | Outcome::Superseded { height, .. }
        | Outcome::Expired(height)
        | Outcome::AuthorGone(height)
        | Outcome::Impossible(height) => height,
    }
}

/// The proposals of one page.
struct History<'a> {
    node: &'a Node,
    page: &'a Governance,
    /// Proposals that failed up to this height are no longer reported.
    old_height: Option<u64>,
    /// The sealed changes of the roster, read at the first use.
    roster: OnceCell<Vec<SealedChange>>,
}

impl History<'_> {
    fn rows(&self, author: &PublicKey, only_setbacks: bool) -> Vec<Row> {
        let page = self.page;
        let open = page.proposals().filter(|one| one.statement().author() == *author);
        let mut rows: Vec<Row> =
            open.take(INBOX_OPERATIONS_MAX).filter_map(|one| self.of_open(one)).collect();
        let oldest_known = page.known_seals().map(|head| head.height).min();
        let is_recent = |outcome: Outcome| match outcome {
            Outcome::Sealed(height) => !only_setbacks && Some(height) >= oldest_known,
            failed => Some(height(failed)) > self.old_height,
        };
        let recent = || page.closed().filter(|(_, ended)| is_recent(ended.outcome));
        let ended =
            recent().filter(|(_, ended)| ended.author == Some(*author)).take(INBOX_OPERATIONS_MAX);
        rows.extend(ended.filter_map(|(id, ended)| self.of_ended(*id, ended)));
        if only_setbacks {
            rows.retain(Row::is_setback);
        }
        if rows.is_empty() {
            return rows;
        }
        self.settle(author, &mut rows);
        let ended_batches =
            recent().filter(|(_, ended)| ended.author.is_none()).take(INBOX_OPERATIONS_MAX);
        let batches =
            page.batches().cloned().chain(ended_batches.filter_map(|(id, _)| self.statement(id)));
        batches
            .filter(|batch| batch.author() == *author)
            .for_each(|batch| group(&mut rows, &batch));
        let (settled, rows): (Vec<Row>, Vec<Row>) =
            rows.into_iter().partition(|row| row.is_settled);
        let (setbacks, others): (Vec<Row>, Vec<Row>) = rows.into_iter().partition(Row::is_setback);
        [setbacks, others, settled]
            .into_iter()
            .flat_map(|rows| rows.into_iter().take(SUPERSEDED_TOLD_MAX))
            .collect()
    }

    fn statement(&self, id: &Id) -> Option<Statement> {
        let open = self.page.proposal(id).map(|open| open.statement().clone());
        open.or_else(|| read_statement(self.node, id))
    }

    /// `None` if the author has taken the proposal back.
    fn of_open(&self, proposal: &Proposal) -> Option<Row> {
        let (page, id, author) =
            (self.page, proposal.statement().id(), proposal.statement().author());
        let own_choice =
            proposal.cast().find(|(voter, _)| **voter == author).map(|(_, cast)| cast.choice);
        let (state, hindrance) = (page.state(proposal), page.hindrance(proposal));
        let setback = |setback, cause| Row::setback(id, setback, cause);
        Some(match (&state, hindrance) {
            (State::Ratified, _) | (State::Passed, None) => Row::new(id, Standing::Accepted),
            _ if own_choice.is_some_and(|choice| choice != Choice::Approve) => return None,
            (State::Defeated, _) => setback(Setback::Rejected, None),
            (State::Displaced(by), _) => setback(Setback::Displaced, Some(*by)),
            (State::Faulty(Fault::ChainFull), _) => Row::new(id, Standing::Accepted),
            (State::Faulty(_), _) => setback(Setback::Impossible, None),
            (_, Some(Hindrance::Rival(by))) => setback(Setback::Outranked, Some(by)),
            (State::Outvoted(by), _) => setback(Setback::Outranked, Some(*by)),
            (_, Some(Hindrance::FailedParent(parent))) => {
                setback(Setback::ParentFailed, Some(parent))
            }
            (State::Passed | State::Waiting, Some(Hindrance::OpenParent(parent))) => {
                setback(Setback::Blocked, Some(parent))
            }
            (State::Open | State::Waiting, _) => {
                Row { expires: Some(page.expiry(proposal)), ..self.of_undecided(proposal) }
            }
        })
    }

    fn of_undecided(&self, proposal: &Proposal) -> Row {
        let id = proposal.statement().id();
        let changes = self.roster.get_or_init(|| self.node.roster_changes(self.page).collect());
        // The votes on the steps of a founding are cast without a person (G14).
        let is_founding = self.page.founder().is_some() && proposal.register() == Register::Roster;
        let cause = if is_founding {
            None
        } else {
            more_votes::cause(self.node, self.page, changes, proposal)
        };
        if cause.is_some() {
            Row::setback(id, Setback::NeedsMoreVotes, cause)
        } else if proposal.cast().any(|(_, cast)| cast.choice == Choice::Withdraw) {
            Row::setback(id, Setback::VoteWithdrawn, None)
        } else {
            Row::new(id, Standing::Open)
        }
    }

    fn of_ended(&self, id: Id, ended: Ended) -> Option<Row> {
        if let Outcome::Sealed(_) = ended.outcome {
            return Some(Row::new(id, Standing::Final));
        }
        let statement = self.statement(&id)?;
        let (operation, sealed) = (statement.as_operation()?, self.page.page());
        let (track, rules, parent) =
            (operation.change.track(), sealed.parameters(), operation.change.parent());
        let is_rejected =
            ended.tally.is_some_and(|tally| tally.reject > 0 && tally.is_defeated(track, rules));
        let had_votes =
            ended.tally.is_some_and(|tally| tally.is_eligible(track, rules, sealed.roster().len()));
        let base = |id: &Id| Some(self.statement(id)?.as_operation()?.base);
        let has_parent_failed = match self.page.outcome(&parent) {
            None | Some(Outcome::Sealed(_)) => false,
            // With the same base, both have expired at once.
            Some(Outcome::Expired(_)) => had_votes || base(&parent) != Some(operation.base),
            Some(_) => true,
        };
        let (setback, cause) = match ended.outcome {
            Outcome::AuthorGone(_) if !has_parent_failed => (Setback::AuthorLeft, None),
            _ if is_rejected => (Setback::Rejected, None),
            _ if has_parent_failed => (Setback::ParentFailed, Some(parent)),
            Outcome::Superseded { by, .. } => (Setback::Superseded, Some(by)),
            Outcome::Expired(_) if had_votes => (Setback::NotSealedInTime, None),
            Outcome::Expired(_) => (Setback::Expired, None),
            _ => (Setback::Impossible, None),
        };
        Some(Row::setback(id, setback, cause))
    }

    /// Marks the failed operations that were taken back or made again. Of equal operations only the first stays.
    fn settle(&self, author: &PublicKey, rows: &mut [Row]) {
        let is_unapproved = |id: &Id| {
            self.page.ended(id).and_then(|ended| ended.tally).is_some_and(|it| it.approvers == 0)
        };
        let unapproved = rows
            .iter()
            .filter(|row| row.has_failed())
            .map(|row| row.id)
            .filter(is_unapproved)
            .collect();
        let choices = last_choices(self.node, &self.page.page().id(), author, &unapproved);
        let mut seen = BTreeSet::new();
        for row in rows.iter_mut().filter(|row| row.has_failed()) {
            let Some(statement) = self.statement(&row.id) else { continue };
            let Some(operation) = statement.as_operation() else { continue };
            row.is_settled = !seen.insert(fingerprint(&operation.change))
                || choices.get(&row.id).is_some_and(|choice| *choice != Choice::Approve)
                || self.is_made_again(row.id, operation);
        }
    }

    /// Whether an operation that is on its way, or that was sealed since, takes the place of a failed operation.
    fn is_made_again(&self, id: Id, failed: &Operation) -> bool {
        let (page, register) = (self.page, failed.change.register());
        // A change of records is made again from the present records, so the two operations can differ.
        let takes_its_place = |other: &Operation| {
            fingerprint(&other.change) == fingerprint(&failed.change)
                || register != Register::Roster && other.author == failed.author
        };
        let is_on_its_way = |other: &Proposal| {
            takes_its_place(other.operation())
                && matches!(page.state(other), State::Open | State::Passed | State::Ratified)
                && !other.is_taken_back()
                && !matches!(
                    page.hindrance(other),
                    Some(Hindrance::Rival(_) | Hindrance::FailedParent(_))
                )
        };
        if let Some(open) = page.proposal(&id) {
            return page.rivals(open).any(is_on_its_way);
        }
        let ended_at = page.outcome(&id).map(height);
        let is_since = |version: &Id| {
            *version != failed.change.parent()
                && page.outcome(version).is_none_or(|it| Some(height(it)) >= ended_at)
        };
        let read = |version: Id| {
            Some(version)
                .filter(is_since)
                .and_then(|id| self.statement(&id)?.as_operation().cloned())
        };
        let since =
            std::iter::successors(read(page.version(&register)), |one| read(one.change.parent()));
        page.proposals_on(&register).any(is_on_its_way)
            || since.take(SOFT_CHAIN_MAX).any(|other| takes_its_place(&other))
    }
}

/// Replaces the rows of a batch's operations with one row, if they all have the same standing.
fn group(rows: &mut Vec<Row>, statement: &Statement) {
    let Some(batch) = statement.as_batch() else { return };
    let is_member = |row: &Row| batch.operations.binary_search(&row.id).is_ok();
    let members: BTreeMap<usize, Row> =
        rows.iter().copied().enumerate().filter(|(_, row)| is_member(row)).collect();
    let Some((&at, &first)) = members.first_key_value() else { return };
    if members.len() == batch.operations.len()
        && members.values().all(|row| row.standing == first.standing)
    {
        rows[at] = Row {
            id: statement.id(),
            is_settled: members.values().all(|row| row.is_settled),
            ..first
        };
        rows.retain(|row| !is_member(row));
    }
}
