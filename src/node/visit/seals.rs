//! Reads the newest seals of a page from its log, for an incremental bundle and for the report of a visit (S10).

use std::collections::BTreeSet;

use djdns_api::{error::increment::IncrementError, failure::Failure, increment::SealedChanges};
use djdns_governance::{Governance, operation::Register, seal::SealRecord, statement::Statement};

use crate::Node;

/// The changed names that a report lists (choice: one line).
const NAMES_MAX: usize = 3;

/// The seals above the height `since`, each with the statements that it lists.
pub(super) fn read_seals_above(
    node: &Node,
    page: &Governance,
    since: u64,
) -> Result<Vec<(SealRecord, Vec<Statement>)>, Failure> {
    let height = page.page().height();
    if since >= height {
        return Ok(Vec::new());
    }

    // A snapshot leaves a hole in the log. Only the seals above the last hole are of use.
    let id = page.page().id();
    let history = node.records(&id)?;
    let mut records = Vec::new();
    let mut lowest = height;
    while lowest > since
        && let Some(entry) = history.seal(lowest)?
        && let Some(record) = node.stored_seal(&id, &entry.id)
    {
        records.push(record);
        lowest -= 1;
    }
    if lowest > since {
        let name = page.page().name().clone();
        return Err(IncrementError::HistoryMissing { name, lowest }.into());
    }

    // A reader has to have a statement that the log lacks, or it refuses the seal.
    let logged = node.statement_lookup(page);
    let mut seals = Vec::new();
    for record in records.into_iter().rev() {
        let listed: Vec<Statement> = record.contents.ids().filter_map(&logged).collect();
        seals.push((record, listed));
    }
    Ok(seals)
}

/// What these seals have changed.
pub(super) fn summarize_changes(
    page: &Governance,
    seals: &[(SealRecord, Vec<Statement>)],
) -> SealedChanges {
    let listed = seals.iter().flat_map(|(_, listed)| listed);

    let mut changes = SealedChanges::default();
    let mut owners = BTreeSet::new();
    for operation in listed.filter_map(Statement::as_operation) {
        match operation.change.register() {
            Register::Roster => changes.has_roster_change = true,
            Register::Entry(owner) => {
                owners.insert(owner);
            }
        }
    }

    let names = owners.iter().filter_map(|owner| owner.at(page.page().name()).ok());
    changes.names = names.take(NAMES_MAX).collect();
    changes.more_names = owners.len() - changes.names.len();
    changes
}
