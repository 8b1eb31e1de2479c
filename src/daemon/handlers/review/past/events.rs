//! Finds the proposals that events of a page's history are about, so that the history can show each proposal once.

use std::collections::{HashMap, HashSet};

use super::{Reviewer, Tail, of_seal, replaced_keys};
use crate::{
    api::{
        change::Change, proposal::ProposalState, request::Failure, sentence::Review,
        timeline::EventCards,
    },
    daemon::handlers::{Api, operations::closed_state},
    governance::{Governance, history::Outcome, statement::Statement},
    id::Id,
    limits::REVIEW_ENDED_MAX,
    node::{Node, sentence},
    store::Cursor,
};

/// The proposals of these seals, ballots, batches and operations, which are in the order of the history: newest first.
pub(in crate::daemon::handlers::review) fn cards(
    api: Api<'_>,
    page: &Governance,
    events: &[Id],
) -> Result<EventCards, Failure> {
    let tail = tail_with(api.node, &page.page().id(), events)?;
    let mut reviewer = Reviewer::new(api, page);

    let mut changes = final_changes(&mut reviewer, &tail)?;
    let mut shown = HashSet::<Id>::from_iter(changes.iter().map(|(_, change)| change.id));

    // Every other proposal stands at its newest event.
    let batches = Batches::find(page, &tail, &shown);
    let mut ids = Vec::new();
    let mut newest_events = HashMap::new();
    for event in events {
        for id in targets(&reviewer, event).into_iter().flat_map(|id| batches.cards_of(id)) {
            if shown.insert(id) {
                ids.push(id);
                newest_events.insert(id, *event);
            }
        }
    }
    let mut failures = Vec::new();
    for mut change in reviewer.complete(&ids, &[])? {
        if change.votes.is_none() {
            tail.add_votes(page, &mut change, &[]);
            failures.extend(failure(&reviewer, &change).map(|state| (change.id, state)));
        }
        changes.extend(newest_events.get(&change.id).map(|event| (*event, change)));
    }

    Ok(EventCards {
        cards: changes.into_iter().map(|(event, change)| (event, Review::of(change))).collect(),
        failures,
        replaced_keys: replaced_keys::of_page(api.node, page),
    })
}

/// The part of the log that has these events, without other seals.
fn tail_with(node: &Node, page: &Id, events: &[Id]) -> Result<Tail, Failure> {
    let position = |id: &Id| node.store.position_in(page, id);

    let mut end = Cursor::at(node.store.bytes(page).unwrap_or(0));
    if let Some(newest) = events.first().and_then(position)
        && let Some((_, after)) = node.store.read_change(page, newest).map_err(sentence)?
    {
        end = after;
    }

    let oldest = events.last().and_then(position).unwrap_or(Cursor::START);
    let mut tail = Tail::ending_at(node, page, end)?;
    while tail.start > oldest && !tail.is_whole() {
        tail.extend(node, page)?;
    }

    tail.seals.retain(|seal| events.contains(&seal.id));
    tail.add_support(node, page, 0..events.len());
    Ok(tail)
}

/// The changes that the seals of a tail have made final, each after its seal.
fn final_changes(reviewer: &mut Reviewer<'_>, tail: &Tail) -> Result<Vec<(Id, Change)>, Failure> {
    let seals = Vec::from_iter(tail.seals.iter().map(|seal| (seal, tail.groups(seal))));

    let groups = seals.iter().flat_map(|(_, groups)| groups.iter().take(REVIEW_ENDED_MAX));
    let small = groups.filter(|(_, ids)| tail.is_read(ids));
    reviewer.load(small.flat_map(|(_, ids)| ids.iter().copied()).collect())?;

    let mut changes = Vec::new();
    for (seal, groups) in &seals {
        for change in of_seal(reviewer, tail, seal, groups) {
            changes.push((seal.id, change.review));
        }
    }
    Ok(changes)
}

/// How an ended proposal has failed, unless its author has taken it back or the page has forgotten that.
fn failure(reviewer: &Reviewer<'_>, change: &Change) -> Option<ProposalState> {
    let statement = reviewer.statement(&change.id).filter(|_| change.withdrawal.is_none())?;
    let first = statement.as_batch().map_or(Some(&change.id), |batch| batch.operations.first())?;
    Some(closed_state(reviewer.page.outcome(first)?)).filter(|state| state.has_failed())
}

/// Decides whether a batch has one card, or its operations have their own cards.
#[derive(Default)]
struct Batches {
    /// The newest batch of each operation.
    of_operation: HashMap<Id, Id>,
    /// The batches that have become final in parts, each with its operations that are not final.
    split: HashMap<Id, Vec<Id>>,
}

impl Batches {
    /// `final_cards` has the operations and batches that have a card at their seal.
    fn find(page: &Governance, tail: &Tail, final_cards: &HashSet<Id>) -> Batches {
        let is_final = |id: &Id| {
            final_cards.contains(id) || matches!(page.outcome(id), Some(Outcome::Sealed(_)))
        };

        let mut batches = Batches::default();
        for statement in tail.batches.iter().chain(page.batches()) {
            let Some(batch) = statement.as_batch() else { continue };
            let is_foreign = |id: &Id| {
                page.proposal(id).is_some_and(|proposal| proposal.statement().author() != statement.author())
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
    fn cards_of(&self, id: Id) -> Vec<Id> {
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
fn targets(reviewer: &Reviewer<'_>, event: &Id) -> Vec<Id> {
    let statement = reviewer.statement(event);
    match statement.as_ref().map(Statement::as_ballot) {
        Some(Some(ballot)) => ballot.rows.iter().map(|(id, _)| *id).collect(),
        Some(None) => vec![*event],
        None => Vec::new(),
    }
}
