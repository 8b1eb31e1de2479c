//! Finds the row of the timeline that has the last final change of a name.

use djdns_api::{
    change::ChangeDetails, failure::Failure, limits::REVIEW_PARTS_MAX, review::FinalChange,
    timeline::LastChange,
};
use djdns_base::id::Id;
use djdns_governance::{Governance, history::Outcome, operation};
use djdns_page::{name::Owner, origin_version};

use super::{ChangeDescriber, FinalGroup, FinalSeal, build_final_change};
use crate::Api;

/// `None` if the name is as the page was founded.
pub(in crate::review) fn find_last_change(
    api: Api<'_>,
    page: &Governance,
    owner: &Owner,
) -> Result<Option<LastChange<ChangeDetails>>, Failure> {
    let Some(operation) =
        last_operation(page, owner).or_else(|| find_wildcard_or_link_removal(api, page, owner))
    else {
        return Ok(None);
    };
    Ok(Some(LastChange { operation, row: build_operation_row(api, page, operation)? }))
}

/// The operation that wrote the sealed version of an entry. A removed entry keeps its version.
fn last_operation(page: &Governance, owner: &Owner) -> Option<Id> {
    let version = page.page().version(owner);
    (version != origin_version(&page.page().id(), owner)).then_some(version)
}

/// For a name that never had an entry, the removal of the wildcard or the link that has answered for it.
fn find_wildcard_or_link_removal(api: Api<'_>, page: &Governance, owner: &Owner) -> Option<Id> {
    let is_absent = |owner: &Owner| page.ratified(owner).0.is_empty();
    if !is_absent(owner) {
        return None;
    }

    for above in std::iter::successors(owner.parent(), Owner::parent) {
        let wildcard = Owner::from_wire(&[&b"\x01*"[..], above.wire()].concat()).ok();
        if let Some(removal) =
            wildcard.filter(is_absent).and_then(|wildcard| last_operation(page, &wildcard))
        {
            return Some(removal);
        }
        if !is_absent(&above) {
            return None;
        }

        let Some(removal) = last_operation(page, &above) else { continue };
        let statement = api.node.stored_statement(&page.page().id(), &removal)?;
        if matches!(statement.as_operation()?.change, operation::Change::SetLink(_)) {
            return Some(removal);
        }
    }
    None
}

/// The row of a sealed operation. `None` if the log lacks the operation or its seal.
fn build_operation_row(
    api: Api<'_>,
    page: &Governance,
    operation: Id,
) -> Result<Option<FinalChange<ChangeDetails>>, Failure> {
    let records = api.node.records(&page.page().id())?;
    let Some(Outcome::Sealed(height)) = records.outcome(&operation)? else { return Ok(None) };
    let Some(entry) = records.seal(height)? else { return Ok(None) };
    let mut groups = FinalSeal::read(&records, &entry)?.groups.into_iter();
    let Some(mut group) = groups.find(|group| group.operations.contains(&operation)) else {
        return Ok(None);
    };

    // The sentence about a large batch may leave this name out. Undoing would cover more than the row shows.
    let size = group.operations.len();
    if size > REVIEW_PARTS_MAX {
        group = FinalGroup { operations: vec![operation], ..group };
    }

    let mut reviewer = ChangeDescriber::new(api, page);
    reviewer.load_ended_operations(group.operations.clone())?;
    let mut row = build_final_change(&reviewer, &records, &group)?;
    if let Some(row) = row.as_mut().filter(|_| size > REVIEW_PARTS_MAX) {
        row.can_undo = false;
        row.review.more_in_seal = size - 1;
    }
    Ok(row)
}
