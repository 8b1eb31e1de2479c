//! Finds the row of the timeline that has the last final change of a name.

use djdns_api::{
    change::{ChangeDetails, ChangeTense},
    failure::Failure,
    limits::REVIEW_PARTS_MAX,
    review::FinalChange,
    timeline::LastChange,
};
use djdns_base::id::{Id, Kind};
use djdns_governance::{Governance, operation, seal::SealRecord};
use djdns_node::{Node, sentence};
use djdns_page::{name::Owner, origin_version};
use djdns_store::{Cursor, Record};

use super::{ChangeDescriber, KnownOperation, LogTail, build_final_change, build_timeline_row};
use crate::{handlers::Api, limits::REVIEW_HISTORY_READS_MAX};

/// `None` if the name is as the page was founded.
pub(in crate::handlers::review) fn find_last_change(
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
    let node = api.node;
    let page_id = page.page().id();
    let Some(statement) = node.stored_statement(&page_id, &operation) else { return Ok(None) };

    // The votes lie between the operation and its seal, however long ago that was.
    let start = node.store.find_change_position(&page_id, &operation).unwrap_or(Cursor::START);
    let Some(end) = find_position_after_seal(node, &page_id, start, &operation)? else {
        return Ok(None);
    };
    let mut tail = LogTail::read_ending_at(node, &page_id, end)?;
    for _ in 0..REVIEW_HISTORY_READS_MAX {
        if tail.start > start {
            tail.read_further_back(node, &page_id)?;
        }
    }
    tail.seals.retain(|seal| seal.operations.contains(&operation));
    tail.load_supporting_ballots(node, &page_id, 0..1);

    let Some(seal) = tail.seals.first() else { return Ok(None) };
    let group =
        tail.group_operations_by_batch(seal).into_iter().find(|(_, ids)| ids.contains(&operation));
    let Some((id, ids)) = group else { return Ok(None) };

    let mut reviewer = ChangeDescriber::new(api, page);
    if ids.len() <= REVIEW_PARTS_MAX {
        reviewer.load_ended_operations(ids.clone())?;
        return Ok(build_final_change(&reviewer, &tail, seal, id, &ids));
    }

    // The sentence about a large batch may leave this name out. Undoing would cover more than the row shows.
    reviewer.load_ended_operations(vec![operation])?;
    if matches!(reviewer.find_operation(&operation), KnownOperation::Unknown) {
        return Ok(None);
    }
    let author = statement.author();
    let mut review = reviewer.describe_operations(id, author, ChangeTense::Done, &[operation]);
    tail.add_votes(page, &mut review, &[]);
    review.requests = reviewer.find_cited_requests(
        &[operation],
        &tail.find_approvals(&[operation], &author),
        ChangeTense::Done,
    );
    review.more_in_seal = ids.len() - 1;
    Ok(Some(build_timeline_row(&reviewer, seal, review)))
}

/// The position after the seal that applied an operation, searched from `start` on.
fn find_position_after_seal(
    node: &Node,
    page: &Id,
    start: Cursor,
    operation: &Id,
) -> Result<Option<Cursor>, Failure> {
    let applies = |record: &Record| {
        Kind::from_tag(record.kind) == Some(Kind::Seal)
            && SealRecord::decode(&record.bytes)
                .is_ok_and(|seal| seal.contents.operations.contains(operation))
    };

    let mut position = start;
    while let Some((records, next)) = node.store.read_change(page, position).map_err(sentence)? {
        if records.iter().any(applies) {
            return Ok(Some(next));
        }
        position = next;
    }
    Ok(None)
}
