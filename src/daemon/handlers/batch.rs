//! Reports batches, each as one entry with the state of its operations (G5b).

use std::collections::{BTreeMap, HashSet};

use super::{operations, quorum::Seats};
use crate::{
    api::{
        proposal::{Batch, ProposalState},
        report::Power,
    },
    governance::{Governance, Proposal, statement::Statement, tally::Tally},
    id::Id,
    limits::OPERATION_LIFE,
    node::Node,
    time::Timestamp,
};

/// The number of operations that are listed with a batch (choice: a few lines).
pub(super) const FIRST: usize = 3;

/// The open batches of a page, and with `all` the closed ones. The set contains their ids and those
/// of their operations.
pub fn of(node: &Node, page: &Governance, seats: &Seats, all: bool) -> (Vec<Batch>, HashSet<Id>) {
    let mut reports = Vec::new();
    let mut batched = HashSet::new();
    let closed = page.closed().filter(|(_, ended)| all && ended.tally.is_none());
    let closed: Vec<Statement> = closed.filter_map(|(id, _)| statement(node, page, id)).collect();
    for batch in open(page).chain(&closed) {
        let Some(ids) = batch.as_batch().map(|batch| &batch.operations) else { continue };
        if all || !page.is_batch_replaced(batch) && ids.iter().any(|id| page.is_wanted(id)) {
            reports.push(report(node, page, seats, batch, ids));
            batched.insert(batch.id());
            batched.extend(ids.iter().copied());
        }
    }
    (reports, batched)
}

/// The batches with an operation for which `awaits` holds, and all operations in them.
pub fn awaiting(
    node: &Node,
    page: &Governance,
    seats: &Seats,
    awaits: impl Fn(&Proposal) -> bool,
) -> (Vec<Batch>, HashSet<Id>) {
    let mut reports = Vec::new();
    let mut batched = HashSet::new();
    for batch in open(page).filter(|batch| !page.is_batch_replaced(batch)) {
        let Some(ids) = batch.as_batch().map(|batch| &batch.operations) else { continue };
        if ids.iter().any(|id| page.proposal(id).is_some_and(&awaits)) {
            reports.push(report(node, page, seats, batch, ids));
            batched.extend(ids.iter().copied());
        }
    }
    (reports, batched)
}

/// The open batches of a page, in the order of their ids.
fn open(page: &Governance) -> impl Iterator<Item = &Statement> {
    // The empty prefix matches every id.
    page.with_prefix("").into_iter().filter_map(|id| page.batch(&id))
}

/// The signed statement with this id, open or closed.
pub fn statement(node: &Node, page: &Governance, id: &Id) -> Option<Statement> {
    page.batch(id).cloned().or_else(|| operations::read_statement(node, id))
}

/// The state of a batch's operations, with the range of their votes.
pub fn report(
    node: &Node,
    page: &Governance,
    seats: &Seats,
    batch: &Statement,
    ids: &[Id],
) -> Batch {
    let mut states: BTreeMap<&str, (ProposalState, usize)> = BTreeMap::new();
    for id in ids {
        let state = operations::state(page, id).unwrap_or(ProposalState::Unknown);
        states.entry(state.word()).or_insert((state, 0)).1 += 1;
    }
    let tallies: Vec<Tally> = ids.iter().filter_map(|id| tally(page, id)).collect();
    let range = |of: fn(&Tally) -> u128| {
        [tallies.iter().map(of).min(), tallies.iter().map(of).max()]
            .map(|end| Power(end.unwrap_or(0)))
    };
    let open = || ids.iter().filter_map(|id| page.proposal(id));
    let expires = open().map(|p| Timestamp(p.base_time()) + OPERATION_LIFE).min();
    let first =
        ids.iter().take(FIRST).filter_map(|id| operations::open_or_ended(node, page, seats, id));
    Batch {
        id: batch.id(),
        author: batch.author(),
        states: states.into_values().collect(),
        approving: range(|tally| tally.approve),
        rejecting: range(|tally| tally.reject),
        // The one with the least power needs most votes, and each vote on the batch counts for all.
        votes_needed: open()
            .min_by_key(|proposal| proposal.tally().approve)
            .and_then(|proposal| operations::least_votes(page, proposal)),
        expires_at: expires,
        expires_in: expires.map(|at| at.since(Timestamp(page.page().head().time))),
        first: first.collect(),
    }
}

fn tally(page: &Governance, id: &Id) -> Option<Tally> {
    match page.proposal(id) {
        Some(proposal) => Some(proposal.tally()),
        None => page.ended(id)?.tally,
    }
}
