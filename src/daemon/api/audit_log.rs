//! Reads the log of a page as rows, for `djdns page history` and `djdns audit`.
//!
//! A row is a statement, a seal, a fork, a decision or a snapshot, with the time at which this node
//! stored it.
//!
//! **The texts of rows are a format.** The hash chain of `djdns audit` covers them, so rewording one makes `audit --check`
//! reject every earlier export.

use std::collections::{BTreeMap, HashMap};

use super::sealed_nodes::SealedNodes;
use crate::{
    control::{history::RowKind, request::Failure},
    governance::{
        ballot::Ballot,
        forks::Decision,
        operation::{Change, Operation},
        presence::Presence,
        seal::SealRecord,
        statement::{Body, Statement},
    },
    id::{Id, Kind},
    key::{PublicKey, RawKey},
    limits::LOG_LOOKUP_BYTES,
    node::{
        Node,
        log::{
            replay::{self, Cause, Note},
            snapshot::leaves_of,
        },
        sentence,
    },
    page::{
        bundle,
        entry::{Rdata, RecordSet},
        genesis::Genesis,
    },
    store::Cursor,
    text::{
        self,
        change::{diff::data_text, summary},
        shortened,
    },
    time,
    util::plural::{counted, percent},
};

/// A record in the log of a page.
pub struct Row {
    /// When this node stored it. `None` in the log of an older version.
    pub time: Option<u64>,
    /// Why it was stored: `founded`, `submitted`, `sealed`, …
    pub cause: String,
    pub kind: RowKind,
    pub id: Id,
    /// The key that signed it. `None` for a seal.
    pub author: Option<PublicKey>,
    /// A summary in one line.
    pub what: String,
    /// The summary for the history, where `what` has a mistake that the audit's format has to keep.
    pub corrected: Option<String>,
    /// Set for seals and forks.
    pub seal: Option<Sealed>,
}

/// The contents of a seal.
pub struct Sealed {
    pub height: u64,
    pub time: u64,
    pub signed: Signed,
    /// The operations and presences that it applied, each in one line.
    pub applied: Vec<(Id, String)>,
    /// For a fork: the seal of the same height that is served here (T4).
    pub contradicts: Option<(Id, Signed)>,
}

/// The signatures under a seal.
#[derive(Clone)]
pub struct Signed {
    /// The participants that the signing nodes stand for.
    pub signers: Vec<PublicKey>,
    /// The nodes that signed.
    pub nodes: Vec<PublicKey>,
}

/// All rows of a page's log, oldest first.
///
/// # Errors
/// [`Failure`] when the log cannot be read.
pub fn of(node: &Node, page: &Id) -> Result<Vec<Row>, Failure> {
    let mut reader = Reader::default();
    let read = node.store.read(page, Cursor::START, &mut |record| {
        reader.take(record.kind, &record.bytes);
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
pub fn before(
    node: &Node,
    page: &Id,
    end: Cursor,
    bytes: u64,
) -> Result<(Vec<Row>, Cursor), Failure> {
    let mut reader = Reader::default();
    let read = node.store.read_before(page, end, bytes, &mut |record| {
        reader.take(record.kind, &record.bytes);
    });
    let start = read.map_err(sentence)?;
    let Reader { mut rows, needs_earlier, .. } = reader;
    if start == Cursor::START {
        return Ok((rows, start));
    }
    // The statements of a seal may be older than the range.
    let applied = rows.iter_mut().flat_map(|row| &mut row.seal).flat_map(|seal| &mut seal.applied);
    let missing: Vec<_> = applied.filter(|(_, what)| what.is_empty()).collect();
    if needs_earlier || missing.len() as u64 * LOG_LOOKUP_BYTES > start.offset() {
        return before(node, page, end, u64::MAX);
    }
    for (id, what) in missing {
        let statement = node.stored_statement(page, id);
        *what = statement.and_then(|statement| summary(&statement)).unwrap_or_default();
    }
    // One note dates all records of an import, which fill many frames.
    if rows.first().is_some_and(|row| row.time.is_none())
        && let Some(note) = note_before(node, page, start)?
    {
        for row in rows.iter_mut().take_while(|row| row.time.is_none()) {
            row.time = Some(note.time);
            row.cause.clone_from(&note.what);
        }
    }
    Ok((rows, start))
}

/// The last note before a position in a log.
fn note_before(node: &Node, page: &Id, mut end: Cursor) -> Result<Option<Note>, Failure> {
    let (mut note, mut bytes) = (None, LOG_LOOKUP_BYTES);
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
struct Reader {
    /// Whether a row is correct only if the reader has processed all earlier records.
    needs_earlier: bool,
    note: Option<Note>,
    /// Summaries of operations and presences, for the seals that apply them.
    summaries: HashMap<Id, String>,
    /// The seals so far, by height, with their signatures.
    seals: BTreeMap<u64, (Id, Signed)>,
    /// The nodes of the participants under the last seal.
    nodes: SealedNodes,
    /// The number of state entries since the last snapshot.
    leaves: usize,
    rows: Vec<Row>,
}

impl Reader {
    fn take(&mut self, kind: u8, bytes: &[u8]) {
        match (kind, Kind::from_tag(kind)) {
            (replay::NOTE, _) => self.note(bytes),
            (replay::FORK, _) => self.seal(bytes, true),
            (replay::DECISION, _) => self.decision(bytes),
            (bundle::LEAVES | bundle::PART, _) => {
                let leaves = leaves_of(kind, bytes);
                self.leaves += leaves.len();
                leaves.iter().for_each(|(_, value)| self.nodes.leaf(&value.0));
            }
            (bundle::JUMP, _) => self.jump(bytes),
            (_, Some(Kind::Genesis)) => self.genesis(bytes),
            (_, Some(Kind::Seal)) => self.seal(bytes, false),
            (_, Some(kind)) if replay::is_said(kind) => self.statement(bytes),
            _ => {}
        }
    }

    fn note(&mut self, bytes: &[u8]) {
        let note = Note::read(bytes);
        // The first note follows the genesis, and says how the page came here.
        if let (None, [founding], Some(note)) = (&self.note, &mut self.rows[..], &note) {
            founding.cause.clone_from(&note.what);
        }
        self.note = note;
    }

    fn genesis(&mut self, bytes: &[u8]) {
        let Ok(genesis) = Genesis::decode(bytes) else { return };
        let raw = genesis.raw();
        let what = format!("height 0: {} with {} participants", raw.name, raw.roster.len());
        let founders = counted(raw.roster.len(), "participant");
        let corrected = Some(format!("height 0: {} with {founders}", raw.name));
        let cause = Cause::Founded.into();
        let (id, time) = (genesis.id(), Some(raw.created));
        self.rows.push(Row {
            time,
            cause,
            kind: RowKind::Founded,
            id,
            author: None,
            what,
            corrected,
            seal: None,
        });
    }

    /// Adds a row for a snapshot. The log does not contain the history before it.
    fn jump(&mut self, bytes: &[u8]) {
        let leaves = std::mem::take(&mut self.leaves);
        self.needs_earlier = true;
        let Ok(landing) = bundle::read_landing(bytes) else { return };
        if landing.height == 0 {
            return;
        }
        let what = format!(
            "height {}: snapshot installed, {leaves} parts of it new. Earlier history is not stored here",
            landing.height
        );
        self.push(RowKind::Jump, landing.seal, None, what, None);
    }

    fn decision(&mut self, bytes: &[u8]) {
        let Ok(Decision { height, seal, .. }) = Decision::decode(bytes) else { return };
        let what = format!("height {height}: the operator chose this seal");
        self.push(RowKind::Decision, seal, None, what, None);
    }

    fn statement(&mut self, bytes: &[u8]) {
        let Ok(statement) = Statement::reopen(bytes) else { return };
        self.nodes.statement(&statement);
        let (kind, what) = match statement.body() {
            Body::Operation(operation) => (RowKind::Operation, describe_records(operation)),
            Body::Ballot(ballot) => (RowKind::Ballot, describe_ballot(ballot)),
            Body::Batch(batch) => {
                (RowKind::Batch, format!("{} operations", batch.operations.len()))
            }
            Body::Presence(presence) => (RowKind::Presence, describe_presence(presence)),
        };
        let id = statement.id();
        self.summaries.extend(summary(&statement).map(|summary| (id, summary)));
        self.push(kind, id, Some(statement.author()), what, None);
    }

    /// Adds a row for a seal. With `is_fork` it contradicts a seal of this page (T4).
    fn seal(&mut self, bytes: &[u8], is_fork: bool) {
        let Ok(record) = SealRecord::decode(bytes) else { return };
        let (seal, contents) = (&record.seal, &record.contents);
        self.needs_earlier |= is_fork || record.certificate.is_short();
        let ids = contents.presences.iter().chain(&contents.operations);
        let line = |id: &Id| (*id, self.summaries.get(id).cloned().unwrap_or_default());
        let applied: Vec<(Id, String)> = ids.map(line).collect();
        let nodes = record.certificate.commits.iter().filter_map(|c| PublicKey::admit(c.node).ok());
        let signers = self.nodes.signers(&record.certificate);
        let signed = Signed { signers, nodes: nodes.collect() };
        let (height, time) = (seal.height, seal.time);
        let mut what = describe_seal(&record, signed.signers.len());
        let mut contradicts = None;
        if is_fork {
            contradicts = self.seals.get(&height).cloned();
            what.push_str(&compare_with(&signed, contradicts.as_ref()));
        } else {
            self.seals.insert(height, (seal.id(), signed.clone()));
            self.nodes.sealed(contents);
        }
        let sealed = Sealed { height, time, signed, applied, contradicts };
        self.push(
            if is_fork { RowKind::Fork } else { RowKind::Seal },
            seal.id(),
            None,
            what,
            Some(sealed),
        );
    }

    fn push(
        &mut self,
        kind: RowKind,
        id: Id,
        author: Option<PublicKey>,
        what: String,
        seal: Option<Sealed>,
    ) {
        let time = self.note.as_ref().map(|note| note.time);
        let cause = self.note.as_ref().map_or(String::new(), |note| note.what.clone());
        self.rows.push(Row { time, cause, kind, id, author, what, corrected: None, seal });
    }
}

/// An operation or a presence in one line, for the seal that applies it.
fn summary(statement: &Statement) -> Option<String> {
    match statement.body() {
        Body::Operation(operation) => Some(describe_records(operation)),
        // A seal lists presences without their authors, so the summary names them.
        Body::Presence(presence) => {
            Some(format!("{}: {}", statement.author(), describe_presence(presence)))
        }
        _ => None,
    }
}

fn describe_seal(record: &SealRecord, seats: usize) -> String {
    let contents = &record.contents;
    let mut parts = Vec::new();
    if !contents.operations.is_empty() {
        parts.push(counted(contents.operations.len(), "operation"));
    }
    if !contents.presences.is_empty() {
        parts.push(counted(contents.presences.len(), "presence"));
    }
    if parts.is_empty() {
        parts.push("no changes".to_owned());
    }
    let (parts, seats) = (parts.join(", "), counted(seats, "seat"));
    format!("height {}: {parts}; signed for {seats}", record.seal.height)
}

/// Compares a contradicting seal with the one that is served.
fn compare_with(signed: &Signed, held: Option<&(Id, Signed)>) -> String {
    let Some((seal, others)) = held else { return String::new() };
    let both = signed.signers.iter().filter(|key| others.signers.contains(key)).count();
    let nodes: Vec<String> = signed
        .nodes
        .iter()
        .filter(|node| others.nodes.contains(node))
        .map(PublicKey::stub)
        .collect();
    let by = match &nodes[..] {
        [] => String::new(),
        [node] => format!(", by the node key {node}"),
        nodes => format!(", by the node keys {}", nodes.join(", ")),
    };
    let (seal, seats) = (seal.short(), others.signers.len());
    format!("; contradicts {seal}, sealed here for {seats}; {both} signed both{by}")
}

fn describe_ballot(ballot: &Ballot) -> String {
    let votes = ballot
        .rows
        .iter()
        .map(|(id, choice)| format!("{} {}", text::proposal::choice(*choice), id.short()));
    let mut text = votes.collect::<Vec<_>>().join(", ");
    if !ballot.reason.is_empty() {
        text.push_str(&format!(": {:?}", ballot.reason));
    }
    text
}

/// The longest text of records in a summary, in characters (choice: enough to recognize a long
/// record).
const RECORDS_CHARS: usize = 200;

/// An operation in one line, with the records that it sets.
fn describe_records(operation: &Operation) -> String {
    let text = summary::operation(operation);
    let Change::SetEntry(set) = &operation.change else { return text };
    let of_set = |set: &RecordSet| {
        let rtype = set.rtype;
        let line = move |rdata: &Rdata| format!("{rtype} {}", data_text(rtype, &rdata.0));
        set.rdata.iter().map(line).collect::<Vec<_>>()
    };
    let records: Vec<String> = set.sets.iter().flat_map(of_set).collect();
    match records.is_empty() {
        true => text,
        false => format!("{text}: {}", shortened(records.join(", "), RECORDS_CHARS)),
    }
}

fn describe_presence(presence: &Presence) -> String {
    let word = |key: RawKey| match PublicKey::admit(key) {
        Ok(key) => key.to_string(),
        Err(refusal) => refusal.to_string(),
    };
    let node = match presence.node.first() {
        Some(node) if presence.replaces_lost_node() => {
            format!("sealing node {}, at once in place of a lost one", word(*node))
        }
        Some(node) => format!("sealing node {}", word(*node)),
        None => "no sealing node".to_owned(),
    };
    let lent: Vec<String> = presence
        .away
        .iter()
        .map(|(key, bp)| format!("{} to {}", percent(*bp), word(*key)))
        .collect();
    let until = match presence.until {
        0 => String::new(),
        until => format!(" until {}", time::date(until)),
    };
    match lent.is_empty() {
        true => node,
        false => format!("{node}; lends {}{until}", lent.join(", ")),
    }
}
