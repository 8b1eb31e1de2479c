//! Finds the proposals that events of a page's history are about, so that the history can show each proposal once.

use std::collections::{HashMap, HashSet};

use djdns_api::{
    change::ChangeDetails, failure::Failure, proposal::ProposalState, sentence::ChangeReview,
    timeline::EventCards,
};
use djdns_base::id::Id;
use djdns_governance::{Governance, history::Outcome, statement::Statement};
use djdns_node::{Node, sentence};
use djdns_store::Cursor;

use super::{ChangeDescriber, LogTail, list_final_changes_of_seal, replaced_keys};
use crate::{
    handlers::{Api, operations::closed_state},
    limits::REVIEW_ENDED_OPERATIONS_MAX,
};

/// The proposals of these seals, ballots, batches and operations, which are in the order of the history: newest first.
pub(in crate::handlers::review) fn build_proposal_cards(
    api: Api<'_>,
    page: &Governance,
    events: &[Id],
) -> Result<EventCards, Failure> {
    let tail = read_tail_containing(api.node, &page.page().id(), events)?;
    let mut reviewer = ChangeDescriber::new(api, page);

    let mut changes = list_final_changes(&mut reviewer, &tail)?;
    let mut shown = HashSet::<Id>::from_iter(changes.iter().map(|(_, change)| change.id));

    // Every other proposal stands at its newest event.
    let batches = BatchCardGrouping::new(page, &tail, &shown);
    let mut ids = Vec::new();
    let mut newest_events = HashMap::new();
    for event in events {
        for id in
            event_targets(&reviewer, event).into_iter().flat_map(|id| batches.card_ids_for(id))
        {
            if shown.insert(id) {
                ids.push(id);
                newest_events.insert(id, *event);
            }
        }
    }
    let mut failures = Vec::new();
    for mut change in reviewer.describe_with_details(&ids, &[])? {
        if change.votes.is_none() {
            tail.add_votes(page, &mut change, &[]);
            failures.extend(find_failure_state(&reviewer, &change).map(|state| (change.id, state)));
        }
        changes.extend(newest_events.get(&change.id).map(|event| (*event, change)));
    }

    Ok(EventCards {
        cards: changes
            .into_iter()
            .map(|(event, change)| (event, ChangeReview::of(change)))
            .collect(),
        failures,
        replaced_keys: replaced_keys::list_for_page(api.node, page),
    })
}

/// The part of the log that has these events, without other seals.
fn read_tail_containing(node: &Node, page: &Id, events: &[Id]) -> Result<LogTail, Failure> {
    let position = |id: &Id| node.store.find_change_position(page, id);

    let mut end = Cursor::at(node.store.bytes(page).unwrap_or(0));
    if let Some(newest) = events.first().and_then(position)
        && let Some((_, after)) = node.store.read_change(page, newest).map_err(sentence)?
    {
        end = after;
    }

    let oldest = events.last().and_then(position).unwrap_or(Cursor::START);
    let mut tail = LogTail::read_ending_at(node, page, end)?;
    while tail.start > oldest && !tail.covers_entire_log() {
        tail.read_further_back(node, page)?;
    }

    tail.seals.retain(|seal| events.contains(&seal.id));
    tail.load_supporting_ballots(node, page, 0..events.len());
    Ok(tail)
}

/// The changes that the seals of a tail have made final, each after its seal.
fn list_final_changes(
    reviewer: &mut ChangeDescriber<'_>,
    tail: &LogTail,
) -> Result<Vec<(Id, ChangeDetails)>, Failure> {
    let seals =
        Vec::from_iter(tail.seals.iter().map(|seal| (seal, tail.group_operations_by_batch(seal))));

    let groups =
        seals.iter().flat_map(|(_, groups)| groups.iter().take(REVIEW_ENDED_OPERATIONS_MAX));
    let small = groups.filter(|(_, ids)| tail.is_small_enough_to_describe(ids));
    reviewer.load_ended_operations(small.flat_map(|(_, ids)| ids.iter().copied()).collect())?;

    let mut changes = Vec::new();
    for (seal, groups) in &seals {
        for change in list_final_changes_of_seal(reviewer, tail, seal, groups) {
            changes.push((seal.id, change.review));
        }
    }
    Ok(changes)
}

/// How an ended proposal has failed, unless its author has taken it back or the page has forgotten that.
fn find_failure_state(
    reviewer: &ChangeDescriber<'_>,
    change: &ChangeDetails,
) -> Option<ProposalState> {
    let statement = reviewer.find_statement(&change.id).filter(|_| change.withdrawal.is_none())?;
    let first = statement.as_batch().map_or(Some(&change.id), |batch| batch.operations.first())?;
    Some(closed_state(reviewer.page.outcome(first)?)).filter(|state| state.has_failed())
}

/// Decides whether a batch has one card, or its operations have their own cards.
#[derive(Default)]
struct BatchCardGrouping {
    /// The newest batch of each operation.
    of_operation: HashMap<Id, Id>,
    /// The batches that have become final in parts, each with its operations that are not final.
    split: HashMap<Id, Vec<Id>>,
}

impl BatchCardGrouping {
    /// `final_cards` has the operations and batches that have a card at their seal.
    fn new(page: &Governance, tail: &LogTail, final_cards: &HashSet<Id>) -> BatchCardGrouping {
        let is_final = |id: &Id| {
            final_cards.contains(id) || matches!(page.outcome(id), Some(Outcome::Sealed(_)))
        };

        let mut batches = BatchCardGrouping::default();
        for statement in tail.batches.iter().chain(page.batches()) {
            let Some(batch) = statement.as_batch() else { continue };
            let is_foreign = |id: &Id| {
                page.proposal(id)
                    .is_some_and(|proposal| proposal.statement().author() != statement.author())
            };
            let mut own = batch.operations.clone();
            own.retain(|id| !batches.of_operation.contains_key(id) && !is_foreign(id));
            batches.of_operation.extend(own.iter().map(|id| (*id, statement.id())));

            let (done, rest): (Vec<Id>, Vec<Id>) = own.into_iter().partition(is_final);
            let has_own_cards = done.iter().any(|id| final_cards.contains(id));
            if has_own_cards || !done.is_empty() && !rest.is_empty() {
                batches.split.insert(statement.id(), rest);
            }
        }
        batches
    }

    /// The proposals whose cards show an operation or a batch.
    fn card_ids_for(&self, id: Id) -> Vec<Id> {
        let batch = self.of_operation.get(&id).copied().unwrap_or(id);
        match self.split.get(&batch) {
            Some(rest) if batch == id => rest.clone(),
            // Its batch is an event too.
            Some(_) => Vec::new(),
            None => vec![batch],
        }
    }
}

/// The operations and batches that a ballot votes on, or the operation or batch itself. Empty for a seal.
fn event_targets(reviewer: &ChangeDescriber<'_>, event: &Id) -> Vec<Id> {
    let statement = reviewer.find_statement(event);
    match statement.as_ref().map(Statement::as_ballot) {
        Some(Some(ballot)) => ballot.rows.iter().map(|(id, _)| *id).collect(),
        Some(None) => vec![*event],
        None => Vec::new(),
    }
}
