//! Reports batches, each as one entry with the state of its operations (G5b).

use std::collections::{BTreeMap, HashSet};

use djdns_api::{
    proposal::{Batch, Proposal, ProposalState, RivalProposal},
    report::Power,
};
use djdns_base::{id::Id, time::Timestamp};
use djdns_governance::{
    Governance, Proposal as Open, agenda::AgendaItem, limits::OPERATION_LIFE, statement::Statement,
    tally::Tally,
};
use djdns_node::Node;

use super::{fates, operations, quorum::SeatAvailability};

/// The number of operations that are listed with a batch (choice: a few lines).
pub(crate) const LISTED_OPERATIONS_MAX: usize = 3;

/// The reports of some proposals: the batches, and the other operations.
pub(crate) fn report_proposals<'s>(
    node: &Node,
    page: &Governance,
    seats: &SeatAvailability,
    statements: impl Iterator<Item = &'s Statement>,
) -> (Vec<Batch>, Vec<Proposal>) {
    let mut batches = Vec::new();
    let mut proposals = Vec::new();
    for statement in statements {
        match statement.as_batch() {
            Some(batch) => {
                batches.push(report_batch(node, page, seats, statement, &batch.operations));
            }
            None => {
                proposals.extend(operations::report_open_or_ended(
                    node,
                    page,
                    seats,
                    &statement.id(),
                ));
            }
        }
    }
    (batches, proposals)
}

/// All batches that a page remembers, also the withdrawn and the closed. The set has their ids, and the ids of their operations.
pub(crate) fn report_all_batches(
    node: &Node,
    page: &Governance,
    seats: &SeatAvailability,
) -> (Vec<Batch>, HashSet<Id>) {
    let mut reports = Vec::new();
    let mut batched = HashSet::new();
    let closed = page.closed().filter(|(_, ended)| ended.tally.is_none());
    let closed: Vec<Statement> =
        closed.filter_map(|(id, _)| find_statement(node, page, id)).collect();
    for batch in page.batches().chain(&closed) {
        let Some(ids) = batch.as_batch().map(|batch| &batch.operations) else { continue };
        reports.push(report_batch(node, page, seats, batch, ids));
        batched.insert(batch.id());
        batched.extend(ids.iter().copied());
    }
    (reports, batched)
}

/// The signed statement with this id, open or closed.
pub(crate) fn find_statement(node: &Node, page: &Governance, id: &Id) -> Option<Statement> {
    let open = page.proposal(id).map(Open::statement).or_else(|| page.batch(id));
    open.cloned().or_else(|| node.stored_statement(&page.page().id(), id))
}

/// The state of a batch's operations, with the range of their votes.
pub(crate) fn report_batch(
    node: &Node,
    page: &Governance,
    seats: &SeatAvailability,
    batch: &Statement,
    ids: &[Id],
) -> Batch {
    let mut states: BTreeMap<&str, (ProposalState, usize)> = BTreeMap::new();
    for id in ids {
        let state = fates::find_state(node, page, id).unwrap_or(ProposalState::Unknown);
        states.entry(state.as_str()).or_insert((state, 0)).1 += 1;
    }
    let tallies: Vec<Tally> = ids.iter().filter_map(|id| find_tally(page, id)).collect();
    let range = |of: fn(&Tally) -> u128| {
        [tallies.iter().map(of).min(), tallies.iter().map(of).max()]
            .map(|end| Power(end.unwrap_or(0)))
    };
    let open = || ids.iter().filter_map(|id| page.proposal(id));
    let expires = open().map(|p| Timestamp(p.base_time()) + OPERATION_LIFE).min();
    let first = ids
        .iter()
        .take(LISTED_OPERATIONS_MAX)
        .filter_map(|id| operations::report_open_or_ended(node, page, seats, id));
    let item = AgendaItem::find(page, &batch.id());
    let is_stranded = item.as_ref().is_some_and(AgendaItem::is_stranded);
    Batch {
        id: batch.id(),
        author: batch.author(),
        request: None,
        requester: None,
        states: states.into_values().collect(),
        approving: range(|tally| tally.approve),
        rejecting: range(|tally| tally.reject),
        // The one with the least power needs most votes, and each vote on the batch counts for all.
        votes_needed: open()
            .filter(|_| !is_stranded)
            .min_by_key(|proposal| proposal.tally().approve)
            .and_then(|proposal| operations::min_votes_needed(page, proposal)),
        expires_at: expires,
        expires_in: expires.map(|at| at.since(Timestamp(page.page().head().time))),
        first: first.collect(),
        rivals: item.map_or_default(|item| find_rivals(page, &item)),
        is_stranded,
        side_effects: Vec::new(),
        names: Vec::new(),
    }
}

/// The first proposals that compete with a batch for a name. Another batch is named once.
fn find_rivals(page: &Governance, item: &AgendaItem<'_>) -> Vec<RivalProposal> {
    let mut rivals: Vec<RivalProposal> = Vec::new();
    for operation in item.votable_operations() {
        for rival in operations::find_rivals(page, operation, &page.state(operation)) {
            let id = rival.listed_id();
            if id != item.id() && rivals.iter().all(|known| known.listed_id() != id) {
                rivals.push(rival);
            }
            if rivals.len() == operations::RIVALS_MAX {
                return rivals;
            }
        }
    }
    rivals
}

fn find_tally(page: &Governance, id: &Id) -> Option<Tally> {
    match page.proposal(id) {
        Some(proposal) => Some(proposal.tally()),
        None => page.ended(id)?.tally,
    }
}
