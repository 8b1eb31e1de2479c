//! The answers to `djdns page history` and `djdns audit`.

use std::collections::BTreeSet;

use super::audit_log::{self, Row};
use crate::{
    control::{
        excerpt::{HistoryOf, HistoryPart, Position},
        history::{AuditRow, Contradicted, Decided, Event, RowKind, SealEvent},
        request::{Answer, Failure},
    },
    governance::{Governance, forks::Decision},
    id::Id,
    key::PublicKey,
    limits::CONTROL_PART_BYTES,
    node::{Node, log::versions::Versions, sentence},
    store::Cursor,
    text::change::{diff, summary},
};

/// The history of a page, newest first.
///
/// # Errors
/// [`Failure`] when the log cannot be read.
pub fn of(node: &Node, page: &Governance) -> Result<Vec<Event>, Failure> {
    let id = page.page().id();
    let rows = audit_log::of(node, &id)?;
    let contradicting = node.contradicting_at(&id);
    Ok(rows.into_iter().rev().map(|row| event(row, &contradicting)).collect())
}

/// A part of the history, oldest first, with the records that each operation removes and adds.
///
/// # Errors
/// [`Failure`] when the log cannot be read.
pub fn with_diff(node: &Node, page: &Governance, after: usize) -> Result<Answer, Failure> {
    let id = page.page().id();
    let versions = Versions::read(node, page.page())?;
    let contradicting = node.contradicting_at(&id);
    let mut rows = audit_log::of(node, &id)?.into_iter().skip(after).peekable();
    let (mut events, mut bytes) = (Vec::new(), 0);
    while bytes < CONTROL_PART_BYTES
        && let Some(row) = rows.next()
    {
        let event = event_with_diff(row, &contradicting, &versions);
        bytes += size(&event);
        events.push(event);
    }
    Ok(Answer::HistoryDiff { events, more: rows.peek().is_some() })
}

/// A part of the history, newest first. Reads only that part of the log.
///
/// # Errors
/// [`Failure`] when the log cannot be read, or was replaced since the previous part.
pub fn part(node: &Node, page: &Governance, of: &HistoryOf) -> Result<HistoryPart, Failure> {
    let id = page.page().id();
    let log = node.store.log_id(&id).map_err(sentence)?;
    let newest = || Position { log, end: node.store.bytes(&id).unwrap_or(0), sent: 0 };
    let from = of.from.unwrap_or_else(newest);
    if from.log != log {
        return Err(Failure::refused(format!(
            "the history of {} was replaced while it was listed. Run the command again",
            page.page().name()
        )));
    }
    let rows = rows_from(node, &id, from, of.count.clamp(1, CONTROL_PART_BYTES / EVENT_BYTES))?;
    let versions = of.diff.then(|| {
        let ids: BTreeSet<Id> = rows.iter().flat_map(|(row, _)| operations_in(row)).collect();
        Versions::of(node, page.page(), &Vec::from_iter(ids))
    });
    let versions = versions.transpose()?;
    let contradicting = node.contradicting_at(&id);
    let (mut part, mut bytes) = (HistoryPart { events: Vec::new(), next: None }, 0);
    for (row, next) in rows {
        let event = match &versions {
            Some(versions) => event_with_diff(row, &contradicting, versions),
            None => event(row, &contradicting),
        };
        bytes += size(&event);
        part.events.push(event);
        part.next = next;
        if bytes >= CONTROL_PART_BYTES {
            break;
        }
    }
    Ok(part)
}

/// Up to `count` rows before a position, newest first, each with the position of the next older row.
fn rows_from(
    node: &Node,
    page: &Id,
    from: Position,
    count: usize,
) -> Result<Vec<(Row, Option<Position>)>, Failure> {
    let (mut rows, mut next, mut bytes) = (Vec::new(), Some(from), count * EVENT_BYTES);
    while let Some(from) = next.filter(|_| rows.len() < count) {
        let (found, start) = audit_log::before(node, page, Cursor::at(from.end), bytes as u64)?;
        let total = found.len();
        let earlier =
            Position { end: start.offset(), sent: from.sent.saturating_sub(total), ..from };
        next = (start != Cursor::START).then_some(earlier);
        let after = |sent| if sent < total { Some(Position { sent, ..from }) } else { next };
        let unsent = found.into_iter().rev().zip(1..).skip(from.sent).take(count - rows.len());
        rows.extend(unsent.map(|(row, sent)| (row, after(sent))));
        bytes = (2 * bytes).min(CONTROL_PART_BYTES);
    }
    Ok(rows)
}

/// The operation of a row, or the statements that its seal applied.
fn operations_in(row: &Row) -> impl Iterator<Item = Id> {
    let applied = row.seal.iter().flat_map(|seal| &seal.applied).map(|(id, _)| *id);
    applied.chain((row.kind == RowKind::Operation).then_some(row.id))
}

/// An event with the records that its operation removes and adds.
fn event_with_diff(row: Row, contradicting: &[(PublicKey, u64)], versions: &Versions) -> Event {
    let changed = versions.changed(&row.id);
    let mut event = event(row, contradicting);
    if let Some(changed) = changed {
        event.what = summary::entry(&changed);
        event.diff = diff::strings(diff::records(&changed, false, true));
    }
    // The records are with the operations, so a seal only names these.
    for (id, what) in event.seal.iter_mut().flat_map(|seal| &mut seal.applied) {
        let changed = Id::from_hex(id).and_then(|id| versions.changed(&id));
        changed.iter().for_each(|changed| *what = summary::entry(changed));
    }
    event
}

/// Bytes of an event in a message (about).
fn size(event: &Event) -> usize {
    let seal = event.seal.iter().flat_map(|seal| {
        let applied = seal.applied.iter().flat_map(|(id, what)| [id, what]);
        applied.chain(&seal.signers).chain(&seal.nodes)
    });
    EVENT_BYTES + seal.chain(&event.diff).chain([&event.what]).map(String::len).sum::<usize>()
}

/// Bytes of an event in a message, excluding its texts (choice: a slight overestimate).
const EVENT_BYTES: usize = 300;

fn event(row: Row, contradicting: &[(PublicKey, u64)]) -> Event {
    let at = |height: u64| contradicting.iter().filter(move |(_, at)| *at == height);
    Event {
        kind: row.kind.into(),
        id: row.id.to_string(),
        author: row.author.map(|key| key.to_string()),
        what: row.corrected.unwrap_or(row.what),
        time: row.time,
        diff: Vec::new(),
        seal: row.seal.map(|seal| SealEvent {
            height: seal.height,
            time: seal.time,
            signers: words(&seal.signed.signers),
            nodes: words(&seal.signed.nodes),
            applied: seal.applied.into_iter().map(|(id, what)| (id.to_string(), what)).collect(),
            contradicts: seal.contradicts.map(|(seal, signed)| Contradicted {
                seal: seal.to_string(),
                signers: words(&signed.signers),
                nodes: words(&signed.nodes),
            }),
            voted_twice: at(seal.height).map(|(key, _)| key.to_string()).collect(),
        }),
    }
}

/// Rows in one audit response (choice: some megabytes).
const AUDIT_PART: usize = 20_000;

/// The audit rows after number `after`, oldest first. Each row contains a hash over the one before.
///
/// # Errors
/// [`Failure`] when the log cannot be read.
pub fn audit(node: &Node, page: &Governance, after: u64) -> Result<Answer, Failure> {
    let mut rows: Vec<AuditRow> = Vec::new();
    for (number, row) in (1..).zip(audit_log::of(node, &page.page().id())?) {
        let seats = row.seal.iter().flat_map(|seal| &seal.signed.signers);
        let by: Vec<String> = row.author.iter().chain(seats).map(ToString::to_string).collect();
        let mut audited = AuditRow {
            number,
            time: row.time,
            cause: row.cause,
            kind: row.kind.into(),
            id: row.id.to_string(),
            by,
            what: row.what,
            chain: String::new(),
        };
        audited.chain = audited.chained_to(rows.last());
        rows.push(audited);
    }
    rows.retain(|row| row.number > after);
    let more = rows.len() > AUDIT_PART;
    rows.truncate(AUDIT_PART);
    Ok(Answer::Audit { rows, more })
}

/// Converts a decision about a fork for reports.
pub fn decided(decision: &Decision) -> Decided {
    Decided { height: decision.height, seal: decision.seal.to_string() }
}

fn words(keys: &[PublicKey]) -> Vec<String> {
    keys.iter().map(ToString::to_string).collect()
}
