//! The rows of one name: its operations and their seals, as the records of proposals have them.

use std::{
    cmp::Reverse,
    collections::{BTreeSet, HashMap, HashSet},
};

use djdns_api::{failure::Failure, history::HistoryRow};
use djdns_base::{id::Id, util::sort::CompactSort};
use djdns_governance::history::Outcome;
use djdns_history::SealEntry;
use djdns_page::name::Owner;

use super::{
    LogSource,
    rows::{build_seal_row, build_statement_row, list_signatures},
};
use crate::Node;

enum NameEvent {
    Operation(Id),
    Seal(SealEntry),
}

/// The newest `count` rows below the number `before` that are about a name or the names below it, oldest first.
///
/// A seal lists only the operations on these names. The numbers of the rows have gaps, and are not the audit log's.
///
/// # Errors
/// [`Failure`] when the records cannot be read.
pub fn read_name_rows(
    node: &Node,
    page: Id,
    owner: &Owner,
    before: u64,
    count: usize,
) -> Result<Vec<HistoryRow>, Failure> {
    let records = node.records(&page)?;
    let mut operations = HashSet::new();
    let mut heights = BTreeSet::new();
    let mut events = Vec::new();
    for row in records.at_or_below(owner) {
        let (id, number) = row?;
        if number >= before {
            continue;
        }
        operations.insert(id);
        events.push((number, NameEvent::Operation(id)));
        if let Some(Outcome::Sealed(height)) = records.outcome(&id)? {
            heights.insert(height);
        }
    }

    let enough = events.len().saturating_add(count);
    for height in heights.into_iter().rev() {
        if events.len() == enough {
            break;
        }
        let entry = records.seal(height)?.filter(|entry| entry.arrival.number < before);
        events.extend(entry.map(|entry| (entry.arrival.number, NameEvent::Seal(entry))));
    }
    events.sort_compact_by_key(|(number, _)| Reverse(*number));
    events.truncate(count);

    let mut rows = Vec::new();
    let mut lacks_signers = false;
    for (number, event) in events.into_iter().rev() {
        let (row, arrival) = match event {
            NameEvent::Operation(id) => {
                let Some(record) = records.proposal(&id)? else { continue };
                (build_statement_row(&record.statement), record.arrival)
            }
            NameEvent::Seal(entry) => {
                let Some(record) = node.stored_seal(&page, &entry.id) else { continue };
                lacks_signers |= record.certificate.is_short();
                let signed = list_signatures(&record.certificate, record.certificate.seats());
                (build_seal_row(&record, signed, None), entry.arrival)
            }
        };
        rows.push(HistoryRow { number, time: arrival.time, ..row });
    }

    let source = LogSource { node, page, bytes: node.store.bytes(&page).unwrap_or(0) };
    if lacks_signers {
        complete_signers(&source, &mut rows)?;
    }
    for seal in rows.iter_mut().filter_map(|row| row.seal.as_mut()) {
        seal.applied.retain(|(id, _)| operations.contains(id));
    }
    source.describe_applied(&mut rows);
    Ok(rows)
}

/// Takes the signers of these seals from the whole log, because their certificates leave them out (S1).
fn complete_signers(source: &LogSource<'_>, rows: &mut [HistoryRow]) -> Result<(), Failure> {
    let all = source.build_rows_from_start(u64::MAX)?;
    let mut seals: HashMap<Id, _> = all.into_iter().map(|row| (row.id, row.seal)).collect();

    for row in rows {
        if let (Some(seal), Some(whole)) = (&mut row.seal, seals.remove(&row.id).flatten()) {
            seal.signed = whole.signed;
        }
    }
    Ok(())
}
