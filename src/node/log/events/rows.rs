//! Turns the records of a log into rows: a statement, a seal, a fork, a decision or a snapshot, with the time at which this node stored it.

use std::collections::BTreeMap;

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
    seal::{Certificate, SealRecord},
    statement::{Body, Statement},
};
use djdns_page::{
    bundle,
    entry::{Rdata, RecordSet},
    genesis::Genesis,
};
use djdns_store::Record;
use serde::{Deserialize, Serialize};

use super::sealed_nodes::SealedNodeTracker;
use crate::log::{replay, replay::Note, snapshot::decode_leaves};

/// The longest text of records in a summary, in characters (choice: enough to recognize a long record).
const RECORDS_CHARS_MAX: usize = 200;

/// What the next rows depend on. It is small enough to store, so that reading can begin in the middle of a log.
#[derive(Clone, Default, Serialize, Deserialize)]
pub(super) struct RowContext {
    /// The number of rows so far.
    pub count: u64,
    note: Option<Note>,
    /// The height of the last seal.
    height: u64,
    /// The number of state entries since the last snapshot.
    leaves: usize,
}

/// Who has signed the seals of a log. Certificates of large pages leave that out (S1), so it follows only from all earlier records.
#[derive(Default)]
struct SignerHistory {
    nodes: SealedNodeTracker,
    seals: BTreeMap<u64, (Id, SealSignatures)>,
}

/// Returns the log's seal of a height.
pub(super) type SealLookup<'a> = &'a dyn Fn(u64) -> Result<Option<SealRecord>, Failure>;

/// Takes the records of a log in order, and collects their rows.
pub(super) struct RowBuilder<'a> {
    pub context: RowContext,
    pub rows: Vec<HistoryRow>,
    /// Whether a row lacks signers, which only [`RowBuilder::with_all_signers`] finds.
    pub lacks_signers: bool,
    signers: Option<SignerHistory>,
    find_seal: SealLookup<'a>,
}

impl<'a> RowBuilder<'a> {
    pub(super) fn new(context: RowContext, find_seal: SealLookup<'a>) -> RowBuilder<'a> {
        RowBuilder { context, rows: Vec::new(), lacks_signers: false, signers: None, find_seal }
    }

    /// A builder that has to take the log from its start.
    pub(super) fn with_all_signers(find_seal: SealLookup<'a>) -> RowBuilder<'a> {
        let signers = Some(SignerHistory::default());
        RowBuilder { signers, ..RowBuilder::new(RowContext::default(), find_seal) }
    }

    /// Whether no later record changes a row. The founding takes its cause from the note that follows it.
    pub(super) fn is_settled(&self) -> bool {
        self.context.note.is_some() || self.context.count > 1
    }

    pub(super) fn add_record(
        &mut self,
        Record { kind, bytes, .. }: &Record,
    ) -> Result<(), Failure> {
        match (*kind, Kind::from_tag(*kind)) {
            (replay::NOTE, _) => self.add_note(bytes),
            (replay::FORK, _) => self.add_fork(bytes)?,
            (replay::DECISION, _) => self.add_fork_decision(bytes),
            (bundle::LEAVES | bundle::PART, _) => self.add_leaves(*kind, bytes),
            (bundle::JUMP, _) => self.add_snapshot(bytes),
            (_, Some(Kind::Genesis)) => self.add_genesis(bytes),
            (_, Some(Kind::Seal)) => self.add_seal(bytes),
            (_, Some(kind)) if kind.is_said() => self.add_statement(bytes),
            _ => {}
        }
        Ok(())
    }

    fn add_note(&mut self, bytes: &[u8]) {
        let note = Note::read(bytes);
        if !self.is_settled()
            && let ([founding], Some(note)) = (&mut self.rows[..], &note)
        {
            founding.cause.clone_from(&note.what);
        }
        self.context.note = note;
    }

    fn add_genesis(&mut self, bytes: &[u8]) {
        let Ok(genesis) = Genesis::decode(bytes) else { return };
        let raw = genesis.raw();
        let contents =
            HistoryRowContents::Founding { name: raw.name.clone(), participants: raw.roster.len() };

        self.context.count += 1;
        self.rows.push(HistoryRow {
            number: self.context.count,
            time: Some(Timestamp(raw.created)),
            cause: Cause::Founded.word().to_owned(),
            ..build_row(RowKind::Founded, genesis.id(), contents)
        });
    }

    fn add_leaves(&mut self, kind: u8, bytes: &[u8]) {
        let leaves = decode_leaves(kind, bytes);
        self.context.leaves += leaves.len();
        if let Some(signers) = &mut self.signers {
            leaves.iter().for_each(|(_, value)| signers.nodes.on_snapshot_leaf(&value.0));
        }
    }

    /// Adds a row for a snapshot. The log does not contain the history before it.
    fn add_snapshot(&mut self, bytes: &[u8]) {
        let leaves = std::mem::take(&mut self.context.leaves);
        let Ok(landing) = bundle::read_landing(bytes) else { return };
        if landing.height > 0 {
            let contents = HistoryRowContents::Snapshot { height: landing.height, leaves };
            self.push(build_row(RowKind::Jump, landing.seal, contents));
        }
    }

    fn add_fork_decision(&mut self, bytes: &[u8]) {
        let Ok(Decision { height, seal, .. }) = Decision::decode(bytes) else { return };
        self.push(build_row(RowKind::Decision, seal, HistoryRowContents::Decision { height }));
    }

    fn add_statement(&mut self, bytes: &[u8]) {
        let Ok(statement) = Statement::reopen(bytes) else { return };
        if let Some(signers) = &mut self.signers {
            signers.nodes.on_statement(&statement);
        }
        self.push(build_statement_row(&statement));
    }

    fn add_seal(&mut self, bytes: &[u8]) {
        let Ok(record) = SealRecord::decode(bytes) else { return };
        let signed = self.find_signatures(&record.certificate);

        self.context.height = record.seal.height;
        if let Some(signers) = &mut self.signers {
            signers.seals.insert(record.seal.height, (record.seal.id(), signed.clone()));
            signers.nodes.on_seal(&record.contents);
        }
        self.push(build_seal_row(&record, signed, None));
    }

    /// Adds a row for a seal that contradicts a seal of this page (T4).
    fn add_fork(&mut self, bytes: &[u8]) -> Result<(), Failure> {
        let Ok(record) = SealRecord::decode(bytes) else { return Ok(()) };
        let height = record.seal.height;

        // A seal that was stored later must not change the row, which the audit log has hashed.
        let held = match &self.signers {
            Some(signers) => signers.seals.get(&height).cloned(),
            None if height > self.context.height => None,
            None => (self.find_seal)(height)?
                .map(|held| (held.seal.id(), self.find_signatures(&held.certificate))),
        };

        let signed = self.find_signatures(&record.certificate);
        self.push(HistoryRow { kind: RowKind::Fork, ..build_seal_row(&record, signed, held) });
        Ok(())
    }

    fn find_signatures(&mut self, certificate: &Certificate) -> SealSignatures {
        let signers = match &self.signers {
            Some(signers) => signers.nodes.signers(certificate),
            None => {
                self.lacks_signers |= certificate.is_short();
                certificate.seats()
            }
        };
        list_signatures(certificate, signers)
    }

    fn push(&mut self, mut row: HistoryRow) {
        self.context.count += 1;
        row.number = self.context.count;
        if let Some(note) = &self.context.note {
            row.time = Some(Timestamp(note.time));
            row.cause.clone_from(&note.what);
        }
        self.rows.push(row);
    }
}

/// A row without its place in the log.
fn build_row(kind: RowKind, id: Id, contents: HistoryRowContents) -> HistoryRow {
    HistoryRow {
        number: 0,
        time: None,
        cause: String::new(),
        kind,
        id,
        author: None,
        request: None,
        contents,
        seal: None,
        diff: Vec::new(),
    }
}

pub(super) fn build_statement_row(statement: &Statement) -> HistoryRow {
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
    HistoryRow { author: Some(statement.author()), ..build_row(kind, statement.id(), contents) }
}

/// The row lists the statements that the seal applied as [`HistoryRowContents::Unknown`].
pub(super) fn build_seal_row(
    SealRecord { seal, contents, .. }: &SealRecord,
    signed: SealSignatures,
    contradicts: Option<(Id, SealSignatures)>,
) -> HistoryRow {
    let applied = contents.presences.iter().chain(&contents.operations);
    let effect = SealEffect {
        height: seal.height,
        time: Timestamp(seal.time),
        signed,
        applied: applied.map(|id| (*id, HistoryRowContents::Unknown)).collect(),
        contradicts,
        voted_twice: Vec::new(),
    };
    let counts = HistoryRowContents::Seal {
        operations: contents.operations.len(),
        presences: contents.presences.len(),
    };
    HistoryRow { seal: Some(Box::new(effect)), ..build_row(RowKind::Seal, seal.id(), counts) }
}

pub(super) fn list_signatures(
    certificate: &Certificate,
    signers: Vec<PublicKey>,
) -> SealSignatures {
    let nodes = certificate.commits.iter().filter_map(|commit| PublicKey::admit(commit.node).ok());
    SealSignatures { signers, nodes: nodes.collect() }
}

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
