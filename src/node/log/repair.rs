//! The state of a repair, and its records in the log that replaces a damaged log (T3).
//!
//! The new log ends at the last whole seal. Everything readable after that seal follows as records
//! of the kind [`REPAIR_RECORD_KIND`], so that a repair continues after a restart and from a backup. They are
//! removed when the repair ends.

use std::collections::{BTreeMap, HashMap};

use djdns_base::id::{Id, Kind};
use djdns_governance::{seal::SealRecord, statement::Statement};
use djdns_store::Record;

use super::replay::{FORK, REPAIR_RECORD_KIND};

/// The first byte of a [`REPAIR_RECORD_KIND`] record. The height follows in 8 bytes, then the fault as text.
const BEGIN_TAG: u8 = 0;
/// The kind of a record of the damaged log follows, then its bytes.
const SALVAGED_TAG: u8 = 1;
/// See [`RepairState::is_incomplete`].
const INCOMPLETE_TAG: u8 = 2;

/// The data that a page has to regain after its log was damaged.
#[derive(Clone, Default)]
pub struct RepairState {
    /// The highest height in the damaged log.
    pub height: u64,
    /// The fault and its place, in a few words.
    pub fault: String,
    /// Whether a frame was damaged, and the page was not compared with a peer or a bundle since. A
    /// statement or a seal may be lost of which nothing here has a trace.
    pub is_incomplete: bool,
    /// The seals of the damaged log that were not applied yet, by height and id.
    pub seals: BTreeMap<(u64, Id), SealRecord>,
    /// Its evidence of forks (T4).
    pub evidence: Vec<SealRecord>,
    /// Statements that its next seal lists and that peers are asked for.
    pub missing: Vec<Id>,
    /// Its statements in their order, and the position of each.
    statements: Vec<Statement>,
    positions: HashMap<Id, usize>,
}

impl RepairState {
    /// Applies a [`REPAIR_RECORD_KIND`] record to the repair that a log describes so far.
    pub fn apply_record(repair: &mut Option<RepairState>, record: &[u8]) {
        match record {
            [BEGIN_TAG, rest @ ..] => {
                let Some((height, fault)) = rest.split_first_chunk() else { return };
                let repair = repair.get_or_insert_default();
                repair.height = u64::from_be_bytes(*height);
                repair.fault = String::from_utf8_lossy(fault).into_owned();
            }
            [SALVAGED_TAG, kind, bytes @ ..] => {
                repair.get_or_insert_default().salvage_record(*kind, bytes);
            }
            [INCOMPLETE_TAG] => repair.get_or_insert_default().is_incomplete = true,
            _ => {}
        }
    }

    /// Keeps a record of the damaged log, if it is a statement, a seal or evidence of a fork.
    pub(crate) fn salvage_record(&mut self, kind: u8, bytes: &[u8]) {
        match Kind::from_tag(kind) {
            Some(Kind::Seal) => {
                let record = SealRecord::decode(bytes).ok();
                let row = |record: SealRecord| ((record.seal.height, record.seal.id()), record);
                self.seals.extend(record.map(row));
            }
            Some(kind) if kind.is_said() => {
                Statement::reopen(bytes)
                    .into_iter()
                    .for_each(|found| self.salvage_statement(found));
            }
            None if kind == FORK => self.evidence.extend(SealRecord::decode(bytes).ok()),
            _ => {}
        }
    }

    /// Keeps a statement until a seal lists it or the repair ends.
    pub(crate) fn salvage_statement(&mut self, statement: Statement) {
        self.positions.entry(statement.id()).or_insert_with(|| {
            self.statements.push(statement);
            self.statements.len() - 1
        });
    }

    /// Adds an earlier repair of the same page that was not complete.
    pub fn merge(&mut self, earlier: RepairState) {
        self.height = self.height.max(earlier.height);
        self.is_incomplete |= earlier.is_incomplete;
        self.seals.extend(earlier.seals);
        self.evidence.extend(earlier.evidence);
        earlier.statements.into_iter().for_each(|statement| self.salvage_statement(statement));
    }

    /// A kept statement.
    pub fn statement(&self, id: &Id) -> Option<&Statement> {
        self.statements.get(*self.positions.get(id)?)
    }

    /// All kept statements, in the order of the damaged log.
    pub fn statements(&self) -> &[Statement] {
        &self.statements
    }

    /// The records from which [`RepairState::apply_record`] restores this repair.
    pub(crate) fn to_records(&self) -> impl Iterator<Item = Record> {
        let record = |parts: &[&[u8]]| Record::unnamed(REPAIR_RECORD_KIND, parts.concat());
        let salvaged = move |kind: u8, bytes: &[u8]| record(&[&[SALVAGED_TAG, kind], bytes]);
        let begin = record(&[&[BEGIN_TAG], &self.height.to_be_bytes(), self.fault.as_bytes()]);
        let statements = self
            .statements
            .iter()
            .map(move |statement| salvaged(statement.kind() as u8, statement.bytes()));
        let seals = self.seals.values().map(move |seal| salvaged(Kind::Seal as u8, &seal.encode()));
        let evidence = self.evidence.iter().map(move |seal| salvaged(FORK, &seal.encode()));
        let incomplete = self.is_incomplete.then(|| record(&[&[INCOMPLETE_TAG]]));
        [begin].into_iter().chain(incomplete).chain(statements).chain(seals).chain(evidence)
    }
}
