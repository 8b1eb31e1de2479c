//! Lists a page's operations and batches, or finds one by the start of its id.

use std::collections::HashSet;

use djdns_api::{
    error::proposal::ProposalError,
    failure::Failure,
    proposal::{Proposal, ProposalList},
};
use djdns_base::id::Id;
use djdns_governance::{
    Governance, Proposal as Open, State, agenda, agenda::AgendaItem, operation::Register,
    owners::owned_name_for_record,
};
use djdns_page::name::Owner;

use super::{
    Api, batch,
    operations::{
        add_seal_delay, report_ended_operation, report_open_operation, report_open_or_ended,
    },
    quorum::{NodeAttendance, SeatAvailability},
};

/// Operations in one response (choice: a few megabytes), and in the response for a batch that is not
/// requested in full.
const REPORTED_MAX: usize = 5000;

const REPORTED_OF_BATCH_MAX: usize = 20;

/// The response to `djdns proposals`: open operations (G10), and with `all` also closed operations.
/// Operations that can still take effect come first.
///
/// Batches appear as one entry each. A response has at most [`REPORTED_MAX`] operations, starting
/// after the first `after`. Batches come with the first answer.
pub fn list_proposals(api: Api<'_>, page: &Governance, all: bool, after: usize) -> ProposalList {
    let attendance = NodeAttendance::collect(api);
    let seats = SeatAvailability::new(page, &attendance);

    let mut batches = Vec::new();
    let mut batched = HashSet::new();
    let mut alone: Vec<&Open> = Vec::new();
    if all {
        (batches, batched) = batch::report_all_batches(api.node, page, &seats);
        alone.extend(
            page.proposals().filter(|proposal| !batched.contains(&proposal.statement().id())),
        );
    } else {
        for item in agenda::list_items(page) {
            let Some(batch) = item.statement.as_batch() else {
                alone.extend(&item.operations);
                continue;
            };
            let mut report =
                batch::report_batch(api.node, page, &seats, item.statement, &batch.operations);
            report.names = names_awaiting_votes(&item);
            batches.push(report);
        }
    }
    if after > 0 {
        batches.clear();
    }

    let concerns = |proposal: &&Open| {
        let state = page.state(proposal);
        matches!(state, State::Open | State::Ratified | State::Passed | State::Waiting)
    };
    let (mut open, lost): (Vec<&Open>, Vec<&Open>) = alone.into_iter().partition(concerns);
    open.extend(lost);
    let mut ended_ids: Vec<&Id> = Vec::new();
    if all {
        ended_ids.extend(page.closed().map(|(id, _)| id).filter(|id| !batched.contains(*id)));
    }
    let mut operations: Vec<Proposal> = open
        .iter()
        .skip(after)
        .take(REPORTED_MAX)
        .map(|p| report_open_operation(page, &seats, p))
        .collect();
    let remaining = REPORTED_MAX - operations.len();
    let ended_ones = ended_ids.iter().skip(after.saturating_sub(open.len())).take(remaining);
    operations.extend(ended_ones.filter_map(|id| report_ended_operation(api.node, page, id)));
    add_seal_delay(api, page, &seats, &mut operations);
    let more = (open.len() + ended_ids.len()).saturating_sub(after.saturating_add(REPORTED_MAX));
    let page = page.page().name().to_string();
    ProposalList { page, batches, proposals: operations, more }
}

/// The first names whose changes in a batch wait for votes.
fn names_awaiting_votes(item: &AgendaItem<'_>) -> Vec<Owner> {
    let mut names = Vec::new();
    for operation in
        item.votable_operations().filter(|proposal| proposal.sets().is_some()).take(REPORTED_MAX)
    {
        // The record of an owner only accompanies the change of her name (G15).
        if let Register::Entry(owner) = operation.register()
            && owned_name_for_record(&owner).is_none()
        {
            names.push(owner);
        }
    }
    names
}

/// The operation, or the batch with its first operations, whose id starts with `prefix`.
///
/// # Errors
/// [`Failure`] when none or several match.
pub(crate) fn find_proposal_by_prefix(
    api: Api<'_>,
    page: &Governance,
    prefix: &str,
) -> Result<ProposalList, Failure> {
    report_by_prefix(api, page, prefix, REPORTED_OF_BATCH_MAX)
}

/// The batch whose id starts with `prefix`, with all of its operations.
///
/// # Errors
/// [`Failure`] when no batch or several match.
pub(crate) fn find_full_batch_by_prefix(
    api: Api<'_>,
    page: &Governance,
    prefix: &str,
) -> Result<ProposalList, Failure> {
    match report_by_prefix(api, page, prefix, REPORTED_MAX)? {
        list if list.batches.is_empty() => Err(ProposalError::NoBatch {
            page: page.page().name().clone(),
            prefix: prefix.to_owned(),
        }
        .into()),
        batch => Ok(batch),
    }
}

fn report_by_prefix(
    api: Api<'_>,
    page: &Governance,
    prefix: &str,
    reported_max: usize,
) -> Result<ProposalList, Failure> {
    let node = api.node;
    let found = page.with_prefix(prefix);
    let id = match found.as_slice() {
        [id] => *id,
        [] => {
            return Err(ProposalError::NoOperation {
                page: page.page().name().clone(),
                prefix: prefix.to_owned(),
            }
            .into());
        }
        several => {
            let ids: Vec<String> = several.iter().take(5).map(Id::to_string).collect();
            return Err(Failure::refused(format!(
                "`{prefix}` matches {} operations, including {}: give more digits",
                several.len(),
                ids.join(", ")
            )));
        }
    };
    let statement = batch::find_statement(node, page, &id);
    let attendance = NodeAttendance::collect(api);
    let seats = SeatAvailability::new(page, &attendance);
    let members =
        statement.as_ref().and_then(|said| Some((said, &said.as_batch()?.operations[..])));
    let batches = Vec::from_iter(
        members.map(|(said, ids)| batch::report_batch(node, page, &seats, said, ids)),
    );
    let ids = members.map_or(std::slice::from_ref(&id), |(_, ids)| ids);
    let mut proposals: Vec<Proposal> = ids
        .iter()
        .take(reported_max)
        .filter_map(|id| report_open_or_ended(node, page, &seats, id))
        .collect();
    add_seal_delay(api, page, &seats, &mut proposals);
    let more = members.map_or(0, |_| ids.len() - proposals.len());
    Ok(ProposalList { page: page.page().name().to_string(), batches, proposals, more })
}
