//! The answers to `djdns page history` and `djdns audit`.
//!
//! A part of the history usually needs only the end of the log. The whole log is read if the part has a fork, a snapshot, a seal with more
//! than 1000 seats, or changes that were imported from a bundle.

use std::collections::BTreeSet;

use djdns_api::{
    change::{EntryChange, OperationSubject},
    control::calls::{CountOwnStatements, ReadAuditLog, ReadHistory},
    excerpt::{HistoryCursor, HistoryQuery},
    failure::Failure,
    history::{HistoryRow, HistoryRowContents, HistoryRows},
    report::{
        SealChoice,
        history::{AuditRow, Cause, RowKind},
    },
    text::change::diff,
};
use djdns_base::{
    id::Id,
    key::PublicKey,
    util::{people::DisplayNames, plural::to_strings},
};
use djdns_governance::{Governance, forks::Decision};
use djdns_node::{Node, log::versions::EntryVersionLog, sentence};
use djdns_store::Cursor;

use super::{audit_log, registry::Handlers};
use crate::limits::CONTROL_PART_BYTES;

pub(super) fn register(handlers: &mut Handlers) {
    handlers.add(|cx, ReadHistory { page, query }| {
        read_history_part(cx.node, &cx.api.select_or_fetch_page(&page)?, &query)
    });
    handlers.add(|cx, CountOwnStatements { page }| {
        let page = cx.api.select_or_fetch_page(&page)?;
        let rows = audit_log::read_all_rows(cx.node, &page.page().id())?;
        let is_demonstration = page.page().is_demonstration();
        Ok(rows.iter().filter(|row| is_made_here(&row.cause, is_demonstration)).count())
    });
    handlers.add(|cx, ReadAuditLog { page, after }| {
        read_audit_rows(cx.node, &cx.api.select_or_fetch_page(&page)?, after)
    });
}

/// A part of the history, newest first. Reads only that part of the log.
///
/// # Errors
/// [`Failure`] when the log cannot be read, or was replaced since the previous part.
pub(crate) fn read_history_part(
    node: &Node,
    page: &Governance,
    of: &HistoryQuery,
) -> Result<HistoryRows, Failure> {
    let id = page.page().id();
    let log = node.store.log_id(&id).map_err(sentence)?;
    let newest = || HistoryCursor { log, end: node.store.bytes(&id).unwrap_or(0), sent: 0 };
    let from = of.from.unwrap_or_else(newest);
    if from.log != log {
        return Err(Failure::refused(format!(
            "the history of {} was replaced while it was listed. Run the command again",
            page.page().name()
        )));
    }
    let rows =
        read_rows_before(node, &id, from, of.count.clamp(1, CONTROL_PART_BYTES / EVENT_BYTES))?;
    let versions = of.diff.then(|| {
        let ids: BTreeSet<Id> = rows.iter().flat_map(|(row, _)| operations_in(row)).collect();
        EntryVersionLog::read_for_operations(node, page.page(), &Vec::from_iter(ids))
    });
    let versions = versions.transpose()?;
    let contradicting = node.double_voters(&id);
    let mut part = HistoryRows { rows: Vec::new(), next: None };
    let mut bytes = 0;
    for (row, next) in rows {
        let row = add_row_details(row, &contradicting, versions.as_ref());
        bytes += estimate_row_bytes(&row);
        part.rows.push(row);
        part.next = next;
        if bytes >= CONTROL_PART_BYTES {
            break;
        }
    }
    Ok(part)
}

/// Up to `count` rows before a position, newest first, each with the position of the next older row.
fn read_rows_before(
    node: &Node,
    page: &Id,
    from: HistoryCursor,
    count: usize,
) -> Result<Vec<(HistoryRow, Option<HistoryCursor>)>, Failure> {
    let mut rows = Vec::new();
    let mut next = Some(from);
    let mut bytes = count * EVENT_BYTES;
    while let Some(from) = next.filter(|_| rows.len() < count) {
        let (found, start) =
            audit_log::read_rows_before(node, page, Cursor::at(from.end), bytes as u64)?;
        let total = found.len();
        let earlier =
            HistoryCursor { end: start.offset(), sent: from.sent.saturating_sub(total), ..from };
        next = (start != Cursor::START).then_some(earlier);
        let after = |sent| if sent < total { Some(HistoryCursor { sent, ..from }) } else { next };
        let unsent = found.into_iter().rev().zip(1..).skip(from.sent).take(count - rows.len());
        rows.extend(unsent.map(|(row, sent)| (row, after(sent))));
        bytes = (2 * bytes).min(CONTROL_PART_BYTES);
    }
    Ok(rows)
}

/// The operation of a row, or the statements that its seal applied.
fn operations_in(row: &HistoryRow) -> impl Iterator<Item = Id> {
    let applied = row.seal.iter().flat_map(|seal| &seal.applied).map(|(id, _)| *id);
    applied.chain((row.kind == RowKind::Operation).then_some(row.id))
}

/// Adds the nodes that voted twice, and with `versions` the records that an operation removes and adds.
fn add_row_details(
    mut row: HistoryRow,
    contradicting: &[(PublicKey, u64)],
    versions: Option<&EntryVersionLog>,
) -> HistoryRow {
    let changed = |id: &Id| versions?.entry_change(id);
    let with_types = |changed: &EntryChange| HistoryRowContents::Operation {
        subject: OperationSubject::of_entry(changed),
        records: String::new(),
    };
    if let Some(changed) = changed(&row.id) {
        (row.contents, row.diff) =
            (with_types(&changed), diff::diff_records(&changed, false, true));
    }
    if let Some(seal) = &mut row.seal {
        let twice = contradicting.iter().filter(|(_, height)| *height == seal.height);
        seal.voted_twice = twice.map(|(node, _)| *node).collect();
        // The records are with the operations, so a seal only names the operations.
        for (id, contents) in &mut seal.applied {
            changed(id).iter().for_each(|changed| *contents = with_types(changed));
        }
    }
    row
}

/// Bytes of a row in a message (about).
fn estimate_row_bytes(row: &HistoryRow) -> usize {
    let (applied, keys) = row.seal.as_ref().map_or((0, 0), |seal| {
        (seal.applied.len(), seal.signed.signers.len() + seal.signed.nodes.len())
    });
    let votes =
        if let HistoryRowContents::Ballot { rows, .. } = &row.contents { rows.len() } else { 0 };
    let diff: usize = row.diff.iter().map(|line| line.text.len()).sum();
    EVENT_BYTES * (1 + applied) + KEY_BYTES * (keys + votes) + diff
}

/// Bytes of a statement's summary in a message, and of a key or an id (choice: slight overestimates).
const EVENT_BYTES: usize = 300;
const KEY_BYTES: usize = 60;

/// Rows in one audit response (choice: some megabytes).
const AUDIT_ROWS_MAX: usize = 20_000;

/// The audit rows after number `after`, oldest first. Each row contains a hash over the one before.
///
/// # Errors
/// [`Failure`] when the log cannot be read.
pub(crate) fn read_audit_rows(
    node: &Node,
    page: &Governance,
    after: u64,
) -> Result<(Vec<AuditRow>, bool), Failure> {
    let mut rows: Vec<AuditRow> = Vec::new();
    for (number, row) in (1..).zip(audit_log::read_all_rows(node, &page.page().id())?) {
        let by = to_strings(row.signers());
        let what = row.audited(&DisplayNames::unnamed());
        let mut audited = AuditRow {
            number,
            time: row.time.map(|time| time.0),
            cause: row.cause,
            kind: row.kind.as_str().to_owned(),
            id: row.id.to_string(),
            by,
            what,
            chain: String::new(),
        };
        audited.chain = audited.chained_to(rows.last());
        rows.push(audited);
    }
    rows.retain(|row| row.number > after);
    let more = rows.len() > AUDIT_ROWS_MAX;
    rows.truncate(AUDIT_ROWS_MAX);
    Ok((rows, more))
}

/// Converts a decision about a fork for reports.
pub(crate) fn report_fork_decision(decision: &Decision) -> SealChoice {
    SealChoice { height: decision.height, seal: decision.seal }
}

/// Whether a user or the node of this machine has made a record that the log notes with this cause.
fn is_made_here(noted_cause: &str, is_demonstration: bool) -> bool {
    match Cause::parse(noted_cause) {
        // The program itself founds the demonstration.
        Some(Cause::Founded) => !is_demonstration,
        Some(Cause::Submitted | Cause::Sealed) => true,
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_own_records_count_as_made_here() {
        let causes = ["founded", "imported", "carried", "submitted", "sealed", "synced from z6Mk"];
        let own = |is_demonstration| {
            Vec::from_iter(causes.into_iter().filter(|cause| is_made_here(cause, is_demonstration)))
        };
        assert_eq!(own(false), ["founded", "submitted", "sealed"]);
        assert_eq!(own(true), ["submitted", "sealed"]);
    }
}
