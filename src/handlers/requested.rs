//! Finds the proposal that carries out a request, so that one id serves from the request to the history (G13).
//!
//! A citation is only a voter's claim. A node that holds the request therefore goes by its inbox, and can check the proposal.

use std::collections::BTreeSet;

use djdns_api::{failure::Failure, timeline::ProposalPlace};
use djdns_base::id::Id;
use djdns_governance::{
    Governance, history::Outcome, operation::Register, owners::owned_name_for_record,
};
use djdns_history::Records;
use djdns_node::Node;

use super::{petitions, survey};
use crate::limits::REQUEST_OPERATIONS_MAX;

/// The operations whose approvals cite a request. Failed operations count only if no change of a name is left.
fn list_operations(records: &Records<'_>, request: &Id) -> Result<BTreeSet<Id>, Failure> {
    let mut live = BTreeSet::new();
    let mut failed = BTreeSet::new();
    for record in records.for_request(request).take(REQUEST_OPERATIONS_MAX) {
        let record = record?;
        match record.outcome {
            None | Some(Outcome::Sealed(_)) => live.extend(record.operations()),
            Some(_) => failed.extend(record.operations()),
        }
    }
    if failed.is_empty() {
        return Ok(live);
    }

    // The record of an owner stays open when the change of its name fails, and belongs to that failure.
    if live.is_empty() || !has_name_change(records, &live)? && has_name_change(records, &failed)? {
        live.append(&mut failed);
    }
    Ok(live)
}

fn has_name_change(records: &Records<'_>, operations: &BTreeSet<Id>) -> Result<bool, Failure> {
    for id in operations {
        if !is_owner_record(records, id)? {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Whether an operation writes the record of a name's owner.
fn is_owner_record(records: &Records<'_>, id: &Id) -> Result<bool, Failure> {
    let register = records.proposal(id)?.and_then(|record| Some(record.change()?.register()));
    Ok(matches!(register, Some(Register::Entry(name)) if owned_name_for_record(&name).is_some()))
}

/// The change of a name, if the only other operation writes the record of its owner. A vote on it covers both (G15).
fn find_sole_change(
    records: &Records<'_>,
    operations: &BTreeSet<Id>,
) -> Result<Option<Id>, Failure> {
    if operations.len() != 2 {
        return Ok(operations.first().copied().filter(|_| operations.len() == 1));
    }

    let mut changes = Vec::new();
    for id in operations {
        if !is_owner_record(records, id)? {
            changes.push(*id);
        }
    }
    Ok(changes.pop().filter(|_| changes.is_empty()))
}

/// Whether these operations are all that was proposed for a request.
pub(crate) fn is_whole_request(
    records: &Records<'_>,
    request: &Id,
    ids: &[Id],
) -> Result<bool, Failure> {
    let operations = list_operations(records, request)?;
    if operations == BTreeSet::from_iter(ids.iter().copied()) {
        return Ok(true);
    }
    Ok(find_sole_change(records, &operations)?.is_some_and(|change| ids == [change]))
}

/// The batch or operation of the one cited request whose id begins with these digits.
pub(crate) fn find_proposal(
    node: &Node,
    page: &Governance,
    digits: &str,
) -> Result<Option<Id>, Failure> {
    let records = node.records(&page.page().id())?;
    let mut requests = BTreeSet::new();
    for request in records.requests_with_prefix(digits).take(REQUEST_OPERATIONS_MAX) {
        requests.insert(request?);
    }
    let Some(request) = requests.first().filter(|_| requests.len() == 1) else { return Ok(None) };

    let operations = list_operations(&records, request)?;
    let Some(first) = operations.first() else { return Ok(None) };
    for batch in records.proposal(first)?.into_iter().flat_map(|record| record.batches) {
        let listed = records.proposal(&batch)?.map(|record| record.operations());
        if listed.is_some_and(|listed| BTreeSet::from_iter(listed) == operations) {
            return Ok(Some(batch));
        }
    }
    find_sole_change(&records, &operations)
}

/// [`find_proposal`] in one page, or by default in the user's pages. `None` if this node holds such a request.
pub(crate) fn locate_proposal(
    node: &Node,
    page: Option<&Governance>,
    digits: &str,
) -> Result<Option<ProposalPlace>, Failure> {
    let mut places = Vec::new();
    for page in survey::list_searched_pages(node, page) {
        if let Some(id) = find_proposal(node, &page, digits)? {
            let selector = node.name_selector(page.page());
            places.push(ProposalPlace { page: page.page().id(), selector, id });
        }
    }

    let is_held = || petitions::find_by_prefix(node, digits, node.timestamp()).is_ok();
    Ok(places.pop().filter(|_| places.is_empty() && !is_held()))
}
