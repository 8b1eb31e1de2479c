//! Finds proposals, presences and seals in the rows of a log.

mod seals;
mod votes;

use djdns_base::{id::Id, key::PublicKey};
use djdns_governance::{
    ballot::Choice, history::Outcome, operation::Register, reason::Purpose, statement::Statement,
};
use djdns_page::name::Owner;

use crate::{
    keys::{Key, Section, first_id, last_id, last_number},
    record::{Arrival, PresenceRecord, ProposalRecord},
    rows::{Field, ProposalRow},
    table::{ReadError, Row, Rows, Scan, Table, load_statement},
};

/// The operations of a replaced batch, and the later operations on each name, among which a correction is sought (choice: it is
/// made in the same command as the withdrawal).
const CORRECTION_CANDIDATES_MAX: usize = 64;

/// The past of one page. Each list has the newest first, unless it says otherwise.
pub struct Records<'t> {
    table: Box<dyn Table + 't>,
}

impl<'t> Records<'t> {
    /// The records in a table that a [`Fold`](crate::Fold) has filled.
    pub fn new(table: Box<dyn Table + 't>) -> Records<'t> {
        Records { table }
    }

    /// The record of an operation or a batch, if the log has it.
    pub fn proposal(&self, id: &Id) -> Result<Option<ProposalRecord>, ReadError> {
        let row = self.load_row(id)?;
        let Some((author, arrival)) = row.origin else { return Ok(None) };
        let statement = self.load_statement(id)?;

        let batches: Vec<Id> = row.own_batches().collect();
        let mut retried_by = row.retried_by.clone();
        for batch in &batches {
            retried_by.extend(self.load_row(batch)?.retried_by);
        }

        let operations = statement.as_batch().map_or(&[][..], |batch| &batch.operations);
        let author_vote = self.find_vote(id, &row, operations, &author)?;
        let targets = [id].into_iter().chain(&batches).chain(operations.first());
        let request = self.find_citation(&Vec::from_iter(targets.copied()), &author)?;
        Ok(Some(ProposalRecord {
            statement,
            arrival,
            batches,
            author_vote,
            request,
            retried_by,
            outcome: row.outcome,
        }))
    }

    /// [`ProposalRecord::outcome`], without a lookup in the log.
    pub fn outcome(&self, id: &Id) -> Result<Option<Outcome>, ReadError> {
        Ok(self.load_row(id)?.outcome)
    }

    /// [`ProposalRecord::arrival`], without a lookup in the log.
    pub fn arrival(&self, id: &Id) -> Result<Option<Arrival>, ReadError> {
        Ok(self.load_row(id)?.origin.map(|(_, arrival)| arrival))
    }

    /// The operations and batches whose ids begin with these hexadecimal digits, in the order of their ids.
    pub fn ids_with_prefix(&self, digits: &str) -> Rows<'_, Id> {
        let rows = self.forwards(Key::new(Section::Proposal).range_with_digits(digits));
        convert_rows(rows, |(key, value)| {
            let has_arrived = ProposalRow::decode(&value)?.origin.is_some();
            Ok(has_arrived.then_some(first_id(&key)?))
        })
    }

    /// The batches, and the operations outside batches.
    pub fn proposals(&self) -> Rows<'_, ProposalRecord> {
        self.list_by_value(Key::new(Section::ByArrival))
    }

    /// [`Records::proposals`] of one author.
    pub fn proposals_by(&self, author: &PublicKey) -> Rows<'_, ProposalRecord> {
        self.list_by_value(Key::new(Section::ByAuthor).member(author))
    }

    /// The operations on one name, or on the roster.
    pub fn on_register(&self, register: &Register) -> Rows<'_, ProposalRecord> {
        self.list_by_value(Key::register(register))
    }

    /// The operations on a name and on the names below it, each with its [`Arrival::number`], in the order of the names.
    pub fn at_or_below(&self, owner: &Owner) -> Rows<'_, (Id, u64)> {
        let rows = self.forwards(Key::at_or_below(owner).range());
        convert_rows(rows, |(key, value)| Ok(Some((last_id(&value)?, last_number(&key)?))))
    }

    /// The operations that add, remove or replace a key, or set its power.
    pub fn about_member(&self, key: &PublicKey) -> Rows<'_, ProposalRecord> {
        self.list_by_value(Key::new(Section::ByMember).member(key))
    }

    /// The proposals whose approvals cite a request, in the order of their ids.
    pub fn for_request(&self, request: &Id) -> Rows<'_, ProposalRecord> {
        let rows = self.forwards(Key::new(Section::ByRequest).id(request).range());
        convert_rows(rows, move |(key, _)| self.proposal(&last_id(&key)?))
    }

    /// The cited requests whose ids begin with these hexadecimal digits, in order, once for each of their proposals.
    pub fn requests_with_prefix(&self, digits: &str) -> Rows<'_, Id> {
        let rows = self.forwards(Key::new(Section::ByRequest).range_with_digits(digits));
        convert_rows(rows, |(key, _)| first_id(&key).map(Some))
    }

    /// The versions of sites whose roots begin with these hexadecimal digits, in order, each with an operation that sets it.
    pub fn with_site_root(&self, digits: &str) -> Rows<'_, (Id, Id)> {
        let rows = self.forwards(Key::new(Section::BySite).range_with_digits(digits));
        convert_rows(rows, |(key, _)| Ok(Some((first_id(&key)?, last_id(&key)?))))
    }

    /// The presences of a member or a former member.
    pub fn presences_of(&self, key: &PublicKey) -> Rows<'_, PresenceRecord> {
        let rows = self.backwards(Key::new(Section::Presence).member(key).range());
        convert_rows(rows, move |(_, value)| {
            let (id, arrival) = <(Id, Arrival)>::decode(&value)?;
            Ok(Some(PresenceRecord { statement: self.load_statement(&id)?, arrival }))
        })
    }

    /// The operations that a key still wanted, as author or co-author, when they failed above a height.
    pub fn failures_of(&self, key: &PublicKey, above: u64) -> Rows<'_, ProposalRecord> {
        let proposer = *key;
        let rows = self.backwards(Key::new(Section::Failure).member(key).range_above(above));
        convert_rows(rows, move |(key, _)| {
            let Some(record) = self.proposal(&last_id(&key)?)? else { return Ok(None) };
            let is_own = record.author() == proposer
                || self.vote(&record.id(), &proposer)?.is_some_and(|vote| vote.is_coauthor());
            Ok(is_own.then_some(record))
        })
    }

    /// What has taken the place of a proposal: the correction for which its author has withdrawn it, or else the sealed rival.
    pub fn replacement(&self, record: &ProposalRecord) -> Result<Option<Id>, ReadError> {
        if let Some(vote) = &record.author_vote
            && vote.choice == Choice::Withdraw
            && vote.reason.has_purpose(Purpose::Replacement)
        {
            for id in record.operations().iter().take(CORRECTION_CANDIDATES_MAX) {
                if let Some(correction) = self.find_correction(id, vote.sequence)? {
                    return Ok(Some(correction));
                }
            }
        }

        match record.outcome {
            Some(Outcome::Superseded { by, .. }) => Ok(Some(by)),
            _ => Ok(None),
        }
    }

    /// The first proposal on the name of an operation for which its author has voted after `sequence`. No statement names a correction.
    fn find_correction(&self, operation: &Id, sequence: u64) -> Result<Option<Id>, ReadError> {
        let Some(old) = self.proposal(operation)? else { return Ok(None) };
        let Some(change) = old.change() else { return Ok(None) };

        // The search begins with the operation itself, which a later batch may have kept.
        let name = Key::register(&change.register());
        let range = (name.clone().number(old.arrival.number).0, name.range().1);
        for row in self.forwards(range).take(CORRECTION_CANDIDATES_MAX) {
            let Some(other) = self.proposal(&last_id(&row?.1)?)? else { continue };

            // What she has approved for a request is the requester's change.
            if other.author() == old.author()
                && other.requester() == old.requester()
                && let Some(vote) = other.author_vote.filter(|vote| vote.sequence > sequence)
            {
                return Ok(Some(vote.target));
            }
        }
        Ok(None)
    }

    /// The proposals whose ids are the values of the rows with this beginning.
    fn list_by_value(&self, beginning: Key) -> Rows<'_, ProposalRecord> {
        let rows = self.backwards(beginning.range());
        convert_rows(rows, move |(_, value)| self.proposal(&last_id(&value)?))
    }

    fn forwards(&self, range: (Vec<u8>, Vec<u8>)) -> Scan<'_> {
        Scan::forwards(&*self.table, range)
    }

    fn backwards(&self, range: (Vec<u8>, Vec<u8>)) -> Scan<'_> {
        Scan::backwards(&*self.table, range)
    }

    fn load<T: Field>(&self, key: &Key) -> Result<Option<T>, ReadError> {
        T::load(&|key| self.table.get(key), key)
    }

    fn load_row(&self, id: &Id) -> Result<ProposalRow, ReadError> {
        Ok(self.load(&Key::proposal(id))?.unwrap_or_default())
    }

    fn load_statement(&self, id: &Id) -> Result<Statement, ReadError> {
        load_statement(&*self.table, id)
    }
}

/// The results of `convert` for the rows of a scan. It leaves a row out by returning `None`.
fn convert_rows<'r, T: 'r>(
    rows: Scan<'r>,
    convert: impl Fn(Row) -> Result<Option<T>, ReadError> + 'r,
) -> Rows<'r, T> {
    Box::new(rows.filter_map(move |row| row.and_then(&convert).transpose()))
}
