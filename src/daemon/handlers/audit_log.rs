//! Reads the log of a page as rows, for `djdns page history` and `djdns audit`.
//!
//! A row is a statement, a seal, a fork, a decision or a snapshot, with the time at which this node
//! stored it.

use std::collections::{BTreeMap, HashMap};

use djdns_api::{
    change::OperationSubject,
    failure::Failure,
    history::{HistoryRow, HistoryRowContents, SealEffect, SealSignatures},
    report::history::{Cause, RowKind},
    text::{change::diff::format_rdata, truncate_with_length},
};
use djdns_base::{
    id::{Id, Kind},
    key::PublicKey,
    time::Timestamp,
};
use djdns_governance::{
    forks::Decision,
    operation::{Change, Operation},
    seal::SealRecord,
    statement::{Body, Statement},
};
use djdns_node::{
    Node,
    limits::LOG_LOOKUP_BYTES,
    log::{replay, replay::Note, snapshot::decode_leaves},
    sentence,
};
use djdns_page::{
    bundle,
    entry::{Rdata, RecordSet},
    genesis::Genesis,
};
use djdns_store::Cursor;

use super::sealed_nodes::SealedNodeTracker;

/// All rows of a page's log, oldest first.
///
/// # Errors
/// [`Failure`] when the log cannot be read.
pub(crate) fn read_all_rows(node: &Node, page: &Id) -> Result<Vec<HistoryRow>, Failure> {
    let mut reader = RowBuilder::default();
    let read = node.store.read(page, Cursor::START, &mut |record| {
        reader.add_record(record.kind, &record.bytes);
    });
    read.map_err(sentence)?;
    Ok(reader.rows)
}

/// The rows of about the last `bytes` of a page's log before `end`, oldest first, and where they begin.
///
/// Forks, snapshots and certificates that leave out their seats (S1) depend on all earlier records. If the range has
/// such a record, the rows begin at the start of the log.
///
/// # Errors
/// [`Failure`] when the log cannot be read.
pub(crate) fn read_rows_before(
    node: &Node,
    page: &Id,
    end: Cursor,
    bytes: u64,
) -> Result<(Vec<HistoryRow>, Cursor), Failure> {
    let mut reader = RowBuilder::default();
    let read = node.store.read_before(page, end, bytes, &mut |record| {
        reader.add_record(record.kind, &record.bytes);
    });
    let start = read.map_err(sentence)?;
    let RowBuilder { mut rows, needs_earlier, .. } = reader;
    if start == Cursor::START {
        return Ok((rows, start));
    }
    // The statements of a seal may be older than the range.
    let listed = rows.iter_mut().flat_map(|row| &mut row.seal).flat_map(|seal| &mut seal.applied);
    let missing: Vec<_> =
        listed.filter(|(_, contents)| matches!(contents, HistoryRowContents::Unknown)).collect();
    if needs_earlier || missing.len() as u64 * LOG_LOOKUP_BYTES > start.offset() {
        return read_rows_before(node, page, end, u64::MAX);
    }
    for (id, contents) in missing {
        let statement = node.stored_statement(page, id);
        *contents = statement
            .and_then(|statement| summarize_applied(&statement))
            .unwrap_or(HistoryRowContents::Unknown);
    }
    // One note dates all records of an import, which fill many frames.
    if rows.first().is_some_and(|row| row.time.is_none())
        && let Some(note) = find_note_before(node, page, start)?
    {
        for row in rows.iter_mut().take_while(|row| row.time.is_none()) {
            row.time = Some(Timestamp(note.time));
            row.cause.clone_from(&note.what);
        }
    }
    Ok((rows, start))
}

/// The last note before a position in a log.
fn find_note_before(node: &Node, page: &Id, mut end: Cursor) -> Result<Option<Note>, Failure> {
    let mut note = None;
    let mut bytes = LOG_LOOKUP_BYTES;
    while note.is_none() && end != Cursor::START {
        let read = node.store.read_before(page, end, bytes, &mut |record| {
            if record.kind == replay::NOTE {
                note = Note::read(&record.bytes);
            }
        });
        (end, bytes) = (read.map_err(sentence)?, bytes.saturating_mul(2));
    }
    Ok(note)
}

#[derive(Default)]
struct RowBuilder {
    /// Whether a row is correct only if the reader has processed all earlier records.
    needs_earlier: bool,
    note: Option<Note>,
    /// The operations and presences, for the seals that apply them.
    applied: HashMap<Id, HistoryRowContents>,
    /// The seals so far, by height, with their signatures.
    seals: BTreeMap<u64, (Id, SealSignatures)>,
    /// The nodes of the participants under the last seal.
    nodes: SealedNodeTracker,
    /// The number of state entries since the last snapshot.
    leaves: usize,
    rows: Vec<HistoryRow>,
}

impl RowBuilder {
    fn add_record(&mut self, kind: u8, bytes: &[u8]) {
        match (kind, Kind::from_tag(kind)) {
            (replay::NOTE, _) => self.add_note(bytes),
            (replay::FORK, _) => self.add_seal(bytes, true),
            (replay::DECISION, _) => self.add_fork_decision(bytes),
            (bundle::LEAVES | bundle::PART, _) => {
                let leaves = decode_leaves(kind, bytes);
                self.leaves += leaves.len();
                leaves.iter().for_each(|(_, value)| self.nodes.on_snapshot_leaf(&value.0));
            }
            (bundle::JUMP, _) => self.add_snapshot(bytes),
            (_, Some(Kind::Genesis)) => self.add_genesis(bytes),
            (_, Some(Kind::Seal)) => self.add_seal(bytes, false),
            (_, Some(kind)) if kind.is_said() => self.add_statement(bytes),
            _ => {}
        }
    }

    fn add_note(&mut self, bytes: &[u8]) {
        let note = Note::read(bytes);
        // The first note follows the genesis, and says how the page came here.
        if let (None, [founding], Some(note)) = (&self.note, &mut self.rows[..], &note) {
            founding.cause.clone_from(&note.what);
        }
        self.note = note;
    }

    fn add_genesis(&mut self, bytes: &[u8]) {
        let Ok(genesis) = Genesis::decode(bytes) else { return };
        let raw = genesis.raw();
        self.rows.push(HistoryRow {
            time: Some(Timestamp(raw.created)),
            cause: Cause::Founded.word().to_owned(),
            kind: RowKind::Founded,
            id: genesis.id(),
            author: None,
            contents: HistoryRowContents::Founding {
                name: raw.name.clone(),
                participants: raw.roster.len(),
            },
            seal: None,
            diff: Vec::new(),
        });
    }

    /// Adds a row for a snapshot. The log does not contain the history before it.
    fn add_snapshot(&mut self, bytes: &[u8]) {
        let leaves = std::mem::take(&mut self.leaves);
        self.needs_earlier = true;
        let Ok(landing) = bundle::read_landing(bytes) else { return };
        if landing.height == 0 {
            return;
        }
        let contents = HistoryRowContents::Snapshot { height: landing.height, leaves };
        self.push_row(RowKind::Jump, landing.seal, None, contents, None);
    }

    fn add_fork_decision(&mut self, bytes: &[u8]) {
        let Ok(Decision { height, seal, .. }) = Decision::decode(bytes) else { return };
        self.push_row(RowKind::Decision, seal, None, HistoryRowContents::Decision { height }, None);
    }

    fn add_statement(&mut self, bytes: &[u8]) {
        let Ok(statement) = Statement::reopen(bytes) else { return };
        self.nodes.on_statement(&statement);
        let (kind, contents) = match statement.body() {
            Body::Operation(operation) => (RowKind::Operation, summarize_with_records(operation)),
            Body::Ballot(ballot) => {
                let rows = ballot.rows.clone();
                let reason = ballot.reason.clone();
                (RowKind::Ballot, HistoryRowContents::Ballot { rows, reason })
            }
            Body::Batch(batch) => {
                (RowKind::Batch, HistoryRowContents::Batch { operations: batch.operations.len() })
            }
            Body::Presence(presence) => {
                (RowKind::Presence, HistoryRowContents::Presence(Box::new(presence.clone())))
            }
        };
        let id = statement.id();
        self.applied.extend(summarize_applied(&statement).map(|contents| (id, contents)));
        self.push_row(kind, id, Some(statement.author()), contents, None);
    }

    /// Adds a row for a seal. With `is_fork` it contradicts a seal of this page (T4).
    fn add_seal(&mut self, bytes: &[u8], is_fork: bool) {
        let Ok(record) = SealRecord::decode(bytes) else { return };
        let seal = &record.seal;
        let contents = &record.contents;
        self.needs_earlier |= is_fork || record.certificate.is_short();
        let ids = contents.presences.iter().chain(&contents.operations);
        let line =
            |id: &Id| (*id, self.applied.get(id).cloned().unwrap_or(HistoryRowContents::Unknown));
        let applied: Vec<(Id, HistoryRowContents)> = ids.map(line).collect();
        let nodes = record.certificate.commits.iter().filter_map(|c| PublicKey::admit(c.node).ok());
        let signers = self.nodes.signers(&record.certificate);
        let signed = SealSignatures { signers, nodes: nodes.collect() };
        let height = seal.height;
        let time = Timestamp(seal.time);
        let mut contradicts = None;
        if is_fork {
            contradicts = self.seals.get(&height).cloned();
        } else {
            self.seals.insert(height, (seal.id(), signed.clone()));
            self.nodes.on_seal(contents);
        }
        let sealed =
            SealEffect { height, time, signed, applied, contradicts, voted_twice: Vec::new() };
        let operations = contents.operations.len();
        let presences = contents.presences.len();
        self.push_row(
            if is_fork { RowKind::Fork } else { RowKind::Seal },
            seal.id(),
            None,
            HistoryRowContents::Seal { operations, presences },
            Some(Box::new(sealed)),
        );
    }

    fn push_row(
        &mut self,
        kind: RowKind,
        id: Id,
        author: Option<PublicKey>,
        contents: HistoryRowContents,
        seal: Option<Box<SealEffect>>,
    ) {
        let time = self.note.as_ref().map(|note| Timestamp(note.time));
        let cause = self.note.as_ref().map_or(String::new(), |note| note.what.clone());
        self.rows.push(HistoryRow {
            time,
            cause,
            kind,
            id,
            author,
            contents,
            seal,
            diff: Vec::new(),
        });
    }
}

/// An operation or a presence, for the seal that applies it.
fn summarize_applied(statement: &Statement) -> Option<HistoryRowContents> {
    match statement.body() {
        Body::Operation(operation) => Some(summarize_with_records(operation)),
        Body::Presence(presence) => {
            Some(HistoryRowContents::SealedPresence(Box::new(presence.clone())))
        }
        _ => None,
    }
}

/// The longest text of records in a summary, in characters (choice: enough to recognize a long
/// record).
const RECORDS_CHARS_MAX: usize = 200;

/// An operation with the records that it sets. The audit log hashes their text, so it must not change.
fn summarize_with_records(operation: &Operation) -> HistoryRowContents {
    let of_set = |set: &RecordSet| {
        let rtype = set.rtype;
        let line = move |rdata: &Rdata| format!("{rtype} {}", format_rdata(rtype, &rdata.0));
        set.rdata.iter().map(line).collect::<Vec<_>>()
    };
    let records: Vec<String> = match &operation.change {
        Change::SetEntry(set) => set.sets.iter().flat_map(of_set).collect(),
        _ => Vec::new(),
    };
    let records = truncate_with_length(records.join(", "), RECORDS_CHARS_MAX);
    HistoryRowContents::Operation {
        subject: OperationSubject::of(&operation.change, None),
        records,
    }
}
