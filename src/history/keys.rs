//! The keys of the rows. Numbers are big-endian, so that rows sort by them.

use djdns_base::{id::Id, key::PublicKey};
use djdns_governance::operation::Register;
use djdns_page::name::Owner;

use crate::table::ReadError;

/// The first byte of a key, which is below 0x80. "Number" is [`Arrival::number`](crate::Arrival::number).
///
/// Rows are written in the order of their keys. So a row comes before the rows that refer to it.
#[derive(Clone, Copy)]
#[repr(u8)]
pub(crate) enum Section {
    /// How far the log is folded.
    Progress,
    /// Id: an operation or a batch.
    Proposal,
    /// Target, voter: her last vote that names this operation or batch.
    Vote,
    /// Height: a seal.
    Seal,
    /// Number: a snapshot.
    Snapshot,
    /// Member, number: a presence.
    Presence,
    /// Id: a proposal without an outcome.
    Open,
    /// Number: the id of a batch, or of an operation outside batches.
    ByArrival,
    /// Author, number: the same.
    ByAuthor,
    /// Labels from the top, 0, number: the id of an operation.
    ByName,
    /// Number: the id of a change of the roster.
    Roster,
    /// Member, number: the id of a change of the roster.
    ByMember,
    /// Root of a site, id of an operation.
    BySite,
    /// Request, target of an approval that cites it.
    ByRequest,
    /// Voter, sequence, target.
    ByVoter,
    /// Voter, sequence, target of a vote that is no approval.
    Dissent,
    /// Author or co-author, height, id of an operation that has failed while she wanted it.
    Failure,
}

/// A key, or the beginning of keys.
#[derive(Clone)]
pub(crate) struct Key(pub(crate) Vec<u8>);

impl Key {
    pub(crate) fn new(section: Section) -> Key {
        Key(vec![section as u8])
    }

    pub(crate) fn proposal(id: &Id) -> Key {
        Key::new(Section::Proposal).id(id)
    }

    pub(crate) fn vote(target: &Id, voter: &PublicKey) -> Key {
        Key::new(Section::Vote).id(target).member(voter)
    }

    /// The beginning of the keys of all operations on a name, and on the names below it.
    pub(crate) fn at_or_below(owner: &Owner) -> Key {
        let mut key = Key::new(Section::ByName);
        for label in owner.labels().rev() {
            key.0.push(label.len() as u8);
            key.0.extend_from_slice(label);
        }
        key
    }

    /// The beginning of the keys of all operations on a register.
    pub(crate) fn register(register: &Register) -> Key {
        match register {
            Register::Entry(owner) => Key::at_or_below(owner).bytes(&[0]),
            Register::Roster => Key::new(Section::Roster),
        }
    }

    pub(crate) fn bytes(mut self, bytes: &[u8]) -> Key {
        self.0.extend_from_slice(bytes);
        self
    }

    pub(crate) fn id(self, id: &Id) -> Key {
        self.bytes(id.as_bytes())
    }

    pub(crate) fn member(self, key: &PublicKey) -> Key {
        self.bytes(key.as_bytes())
    }

    pub(crate) fn number(self, number: u64) -> Key {
        self.bytes(&number.to_be_bytes())
    }

    /// The range of all keys that begin with this one.
    pub(crate) fn range(self) -> (Vec<u8>, Vec<u8>) {
        let mut end = self.0.clone();
        while end.pop_if(|byte| *byte == u8::MAX).is_some() {}
        if let Some(last) = end.last_mut() {
            *last += 1;
        }
        (self.0, end)
    }

    /// The part of [`Key::range`] in which a number above this one comes next.
    pub(crate) fn range_above(self, number: u64) -> (Vec<u8>, Vec<u8>) {
        (self.clone().number(number).range().1, self.range().1)
    }

    /// The part of [`Key::range`] in which an id with these first digits comes next.
    pub(crate) fn range_with_digits(self, digits: &str) -> (Vec<u8>, Vec<u8>) {
        match Id::range_for_hex_prefix(digits) {
            Some(ids) => (self.clone().id(ids.start()).0, self.id(ids.end()).range().1),
            None => (Vec::new(), Vec::new()),
        }
    }
}

/// The id that follows the section of a key.
pub(crate) fn first_id(key: &[u8]) -> Result<Id, ReadError> {
    let bytes = key.get(1..).and_then(<[u8]>::first_chunk).ok_or(ReadError::Malformed)?;
    Ok(Id::from_bytes(*bytes))
}

/// The id with which a key or a value ends.
pub(crate) fn last_id(bytes: &[u8]) -> Result<Id, ReadError> {
    Ok(Id::from_bytes(*bytes.last_chunk().ok_or(ReadError::Malformed)?))
}

/// The number with which a key ends.
pub(crate) fn last_number(key: &[u8]) -> Result<u64, ReadError> {
    Ok(u64::from_be_bytes(*key.last_chunk().ok_or(ReadError::Malformed)?))
}
