//! Finds the change that a received petition requests, from its words or from the history of its entry (G13).

use std::cell::Cell;

use djdns_api::{error::proposal::ProposalError, failure::Failure};
use djdns_base::id::Id;
use djdns_governance::{
    Governance,
    operation::Register,
    petition::{
        edit::{Edit, EntryVersion},
        inbox::Row,
    },
};
use djdns_page::{entry::RecordSet, origin_version};

use crate::Node;

/// The versions of an entry that are compared with a petition (choice: more changes than a name gets while a petition waits).
pub(super) const VERSIONS_MAX: usize = 16;

/// The requested change. `None` if the entry has changed so that the petition's meaning is unknown.
pub fn find_requested_edit(node: &Node, page: &Governance, row: &Row) -> Option<Edit> {
    let asking = row.petition.asking();
    if let Some(edit) = row.petition.message().edit {
        return Some(edit);
    }
    let id = page.page().id();
    let owner = &asking.owner;
    let version = page.version(&Register::Entry(owner.clone()));
    let mut present = Some((version, page.ratified(owner).0.into_vec()));
    let mut newer = None;
    let is_complete = Cell::new(false);
    // Most petitions fit the present version, so each earlier version is read only when it is needed.
    let versions = std::iter::from_fn(|| {
        let (version, sets) =
            present.take().or_else(|| find_replaced_version(node, page, &newer?))?;
        newer = Some(version);
        if version == origin_version(&id, owner) {
            is_complete.set(true);
            return Some(EntryVersion { sets, is_later: false });
        }
        let is_later =
            statement_stored_at(node, &id, &version).is_some_and(|time| time > row.received);
        Some(EntryVersion { sets, is_later })
    });
    Edit::infer(&asking.sets, versions.take(VERSIONS_MAX), || is_complete.get())
}

/// The present entry with the requested change.
pub(crate) fn apply_requested_edit(
    node: &Node,
    page: &Governance,
    row: &Row,
) -> Option<Vec<RecordSet>> {
    let asking = row.petition.asking();
    Some(
        find_requested_edit(node, page, row)?
            .apply(&asking.sets, &page.ratified(&asking.owner).0.into_vec()),
    )
}

/// The refusal to take up a petition without an [`find_requested_edit`].
pub fn ambiguous_petition_error(row: &Row) -> Failure {
    let owner = row.petition.asking().owner.to_string();
    let page = row.petition.page();
    ProposalError::PetitionOutdated { page, owner, petition: row.petition.id() }.into()
}

/// The version that an operation replaced, with its records.
pub(super) fn find_replaced_version(
    node: &Node,
    page: &Governance,
    operation: &Id,
) -> Option<(Id, Vec<RecordSet>)> {
    let statement = node.stored_statement(&page.page().id(), operation)?;
    let changed = node.find_entry_changes(page.page(), &[*operation]).ok()?.pop()??;
    Some((statement.as_operation()?.change.parent(), changed.before?.into_vec()))
}

/// When this node stored a statement, in seconds since 1970.
pub fn statement_stored_at(node: &Node, page: &Id, statement: &Id) -> Option<u64> {
    node.inboxes.stored_changes.get(&node.store, page, statement)?.time
}
