//! Finds the operations whose results are news for the members who did not propose them.

use std::collections::HashMap;

use djdns_base::{
    id::{Id, Kind},
    key::PublicKey,
};
use djdns_governance::{
    Governance, operation::Change, owners, petition::citation::RequestCitation,
    statement::Statement,
};
use djdns_node::Node;
use djdns_store::Cursor;

/// The end of the log that is searched (choice: about a thousand decisions of a club, and a few milliseconds).
const SEARCHED_BYTES: u64 = 2 << 20;

/// The recent operations of a page, without the updates that owners have requested for their own names.
///
/// Only ballots say who has asked for an operation, and only the log has the ballots of an ended operation.
pub(super) fn find_notable_operations(node: &Node, page: &Governance) -> HashMap<Id, Statement> {
    let id = page.page().id();
    let end = node.store.bytes(&id).unwrap_or(0);
    let start = node.statements_start(&id).map_or(end, Cursor::offset);

    let mut notable = HashMap::new();
    let mut of_owners = Vec::new();
    let bytes = SEARCHED_BYTES.min(end.saturating_sub(start));
    let read = node.store.read_before(&id, Cursor::at(end), bytes, &mut |record| {
        if !matches!(Kind::from_tag(record.kind), Some(Kind::Operation | Kind::Ballot)) {
            return;
        }
        let Ok(statement) = Statement::reopen(&record.bytes) else { return };
        let Some(ballot) = statement.as_ballot() else {
            notable.insert(statement.id(), statement);
            return;
        };
        if let Some(RequestCitation { from_owner: Some(true), requester, .. }) =
            statement.reason().marks.citation
        {
            of_owners.extend(ballot.rows.iter().map(|(operation, _)| (*operation, requester)));
        }
    });
    if let Err(error) = read {
        tracing::debug!(page = %id, "cannot read the recent decisions: {error}");
    }

    // A citation is only its voter's claim.
    for (operation, requester) in of_owners {
        if notable.get(&operation).and_then(|statement| find_name_owner(page, statement))
            == Some(requester)
        {
            notable.remove(&operation);
        }
    }
    notable
}

/// The owner of the name that an operation changes.
pub(in crate::handlers) fn find_name_owner(
    page: &Governance,
    statement: &Statement,
) -> Option<PublicKey> {
    let Change::SetEntry(set) = &statement.as_operation()?.change else { return None };
    let name = owners::owned_name_for_record(&set.owner).unwrap_or_else(|| set.owner.clone());
    Some(owners::nearest_record(page, &name)?.key)
}
