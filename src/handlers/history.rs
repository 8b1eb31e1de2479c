//! The answers to `djdns page history` and `djdns audit`, in parts.

use std::{collections::BTreeSet, ops::Range};

use djdns_api::{
    change::{EntryChange, OperationSubject},
    control::calls::{CountOwnStatements, ReadAuditLog, ReadHistory},
    excerpt::{HistoryCursor, HistoryFilter, HistoryQuery},
    failure::Failure,
    history::{GrantedRequest, HistoryRow, HistoryRowContents, HistoryRows},
    report::{
        SealChoice,
        history::{AuditRow, RowKind},
    },
    text::change::diff,
};
use djdns_base::{id::Id, key::PublicKey};
use djdns_governance::{Governance, forks::Decision};
use djdns_node::{
    Node,
    log::{
        events::{EventLog, read_name_rows},
        versions::EntryVersionLog,
    },
};

use super::registry::Handlers;
use crate::limits::CONTROL_PART_BYTES;

pub(crate) fn register(handlers: &mut Handlers) {
    handlers.add(|cx, ReadHistory { page, query }| {
        read_history_part(cx.node, &cx.api.select_or_fetch_page(&page)?, &query)
    });
    handlers.add(|cx, CountOwnStatements { page }| {
        let page = cx.api.select_or_fetch_page(&page)?;
        let log = EventLog::open(cx.node, page.page().id())?;
        Ok(log.count_own_rows(page.page().is_demonstration()))
    });
    handlers.add(|cx, ReadAuditLog { page, first, times }| {
        let page = cx.api.select_or_fetch_page(&page)?;
        read_audit_part(&EventLog::open(cx.node, page.page().id())?, first, &times)
    });
}

/// A part of the history, newest first. Fails if the log was replaced since the previous part.
fn read_history_part(
    node: &Node,
    page: &Governance,
    query: &HistoryQuery,
) -> Result<HistoryRows, Failure> {
    let id = page.page().id();
    let log = node.log_id(&id)?;
    let from = query.from.unwrap_or(HistoryCursor { log, before: u64::MAX });
    if from.log != log {
        return Err(Failure::refused(format!(
            "the history of {} was replaced while it was listed. Run the command again",
            page.page().name()
        )));
    }

    let count = query.count.clamp(1, CONTROL_PART_BYTES / EVENT_BYTES);
    let (rows, mut rest) = read_rows_before(node, id, &query.filter, from.before, count)?;
    let versions = query.diff.then(|| {
        let ids: BTreeSet<Id> = rows.iter().flat_map(operations_in).collect();
        EntryVersionLog::read_for_operations(node, page.page(), &Vec::from_iter(ids))
    });
    let versions = versions.transpose()?;
    let records = node.records(&id)?;
    let contradicting = node.double_voters(&id);

    let mut part = Vec::new();
    let mut bytes = 0;
    for mut row in rows.into_iter().rev() {
        if bytes >= CONTROL_PART_BYTES {
            rest = Some(row.number + 1);
            break;
        }
        if row.kind == RowKind::Operation {
            let cited = records.proposal(&row.id)?.and_then(|record| record.request);
            row.request =
                cited.map(|cited| GrantedRequest { id: cited.request, requester: cited.requester });
        }
        let row = add_row_details(row, &contradicting, versions.as_ref());
        bytes += estimate_row_bytes(&row);
        part.push(row);
    }
    Ok(HistoryRows { rows: part, next: rest.map(|before| HistoryCursor { log, before }) })
}

/// Up to `count` rows below the number `before`, oldest first, and the number below which more rows remain.
fn read_rows_before(
    node: &Node,
    page: Id,
    filter: &HistoryFilter,
    before: u64,
    count: usize,
) -> Result<(Vec<HistoryRow>, Option<u64>), Failure> {
    if let HistoryFilter::Name(owner) = filter {
        // One further row shows whether more remain.
        let mut rows = read_name_rows(node, page, owner, before, count + 1)?;
        let rest = (rows.len() > count).then(|| rows.remove(0).number + 1);
        return Ok((rows, rest));
    }

    let log = EventLog::open(node, page)?;
    if let HistoryFilter::Forks = filter {
        let mut numbers = log.fork_numbers().iter().rev().filter(|number| **number < before);
        let mut rows = Vec::new();
        for number in numbers.by_ref().take(count) {
            rows.extend(log.read_rows(*number..number + 1)?);
        }
        rows.reverse();
        return Ok((rows, numbers.next().map(|number| number + 1)));
    }

    let numbers = match filter {
        HistoryFilter::During(times) => log.find_numbers_during(times)?,
        _ => log.numbers(),
    };
    let end = numbers.end.min(before);
    let start = numbers.start.max(end.saturating_sub(count as u64));
    let mut rows = log.read_rows(start..end)?;
    if let HistoryFilter::During(times) = filter {
        rows.retain(|row| times.contains(&row.seconds()));
    }
    Ok((rows, (start > numbers.start).then_some(start)))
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
const AUDIT_ROWS_MAX: u64 = 20_000;

/// The audit rows of these times from the number `first` on, and the number with which the next part begins.
fn read_audit_part(
    log: &EventLog<'_>,
    first: u64,
    times: &Range<u64>,
) -> Result<(Vec<AuditRow>, Option<u64>), Failure> {
    let numbers = log.find_numbers_during(times)?;
    let start = numbers.start.max(first);
    let end = numbers.end.min(start.saturating_add(AUDIT_ROWS_MAX));

    let mut rows = log.read_audit_rows(start..end)?;
    rows.retain(|row| times.contains(&row.time.unwrap_or(0)));
    Ok((rows, (end < numbers.end).then_some(end)))
}

/// Converts a decision about a fork for reports.
pub(crate) fn report_fork_decision(decision: &Decision) -> SealChoice {
    SealChoice { height: decision.height, seal: decision.seal }
}
