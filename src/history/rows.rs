//! The values of the rows, and their encoding. A row repeats nothing that a lookup of its statement gives, unless the fold needs it.

use std::cmp::Reverse;

use djdns_base::{id::Id, key::PublicKey, time::Timestamp};
use djdns_governance::{ballot::Choice, history::Outcome, reason::Reason};
use djdns_page::codec::fields::{FieldReader, FieldWriter};

use crate::{
    keys::Key,
    record::{Arrival, SealEntry, SnapshotEntry, Vote},
    table::ReadError,
};

/// Rows of another format are dropped. Raise it when a key, a value or the meaning of either changes.
const FORMAT_VERSION: u8 = 1;

/// Reads the value of a key.
pub(crate) type RowLookup<'a> = &'a dyn Fn(&[u8]) -> Result<Option<Vec<u8>>, ReadError>;

/// A value, or a part of one.
pub(crate) trait Field: Sized {
    fn write(&self, to: &mut FieldWriter);

    fn read(from: &mut FieldReader) -> Option<Self>;

    fn encode(&self) -> Vec<u8> {
        let mut to = FieldWriter::default();
        self.write(&mut to);
        to.0
    }

    fn decode(bytes: &[u8]) -> Result<Self, ReadError> {
        Self::read(&mut FieldReader(bytes)).ok_or(ReadError::Malformed)
    }

    fn load(lookup: RowLookup, key: &Key) -> Result<Option<Self>, ReadError> {
        lookup(&key.0)?.map(|bytes| Self::decode(&bytes)).transpose()
    }
}

/// How far a log is folded, and what the fold has to know to continue.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Progress {
    /// The place in the log, in the terms of its owner.
    pub(crate) mark: Vec<u8>,
    /// The arrival of the next record, except for its position.
    pub(crate) next: Arrival,
    /// The newest seal, if the height is above 0.
    pub(crate) seal: Id,
    /// The position of the first part of an unfinished snapshot.
    pub(crate) snapshot_start: Option<u64>,
    /// The height up to which the outcomes are recorded.
    pub(crate) settled_height: u64,
    /// The proposal that had ended last at that time, or [`Id::ZERO`]. `None` if the page was not at the end of the log.
    pub(crate) settled_at: Option<Id>,
}

/// What is known about an id. A batch or a ballot can name it before its statement arrives.
#[derive(Default)]
pub(crate) struct ProposalRow {
    /// Its author and its place, once the statement has arrived.
    pub(crate) origin: Option<(PublicKey, Arrival)>,
    pub(crate) is_batch: bool,
    /// The batches that list it, with their authors, oldest first.
    pub(crate) batches: Vec<(Id, PublicKey)>,
    /// The voters who have at any time approved it as co-authors.
    pub(crate) coauthors: Vec<PublicKey>,
    pub(crate) retried_by: Vec<PublicKey>,
    pub(crate) outcome: Option<Outcome>,
}

impl ProposalRow {
    /// The batches through which a vote counts on it, newest first: only its author's (G5b).
    pub(crate) fn own_batches(&self) -> impl Iterator<Item = Id> {
        let author = self.origin.map(|(author, _)| author);
        self.batches.iter().rev().filter(move |(_, by)| Some(*by) == author).map(|(id, _)| *id)
    }

    /// The last vote of a voter on the proposal `id` itself, or on one of its batches.
    pub(crate) fn find_last_vote(
        &self,
        lookup: RowLookup,
        id: &Id,
        voter: &PublicKey,
    ) -> Result<Option<(Id, VoteRow)>, ReadError> {
        let mut last: Option<(Id, VoteRow)> = None;
        for target in [*id].into_iter().chain(self.own_batches()) {
            if let Some(vote) = VoteRow::load(lookup, &Key::vote(&target, voter))? {
                VoteRow::keep_last(&mut last, (target, vote));
            }
        }
        Ok(last)
    }
}

/// A voter's last vote that names one operation or batch.
#[derive(Clone)]
pub(crate) struct VoteRow {
    pub(crate) choice: Choice,
    pub(crate) sequence: u64,
    pub(crate) ballot: Id,
    /// As it was signed.
    pub(crate) reason: String,
    /// The sequence and the reason of her last approval of it that cites a request.
    pub(crate) citation: Option<(u64, String)>,
}

impl VoteRow {
    /// Whether it counts in place of another vote of its voter: by the higher sequence, then by the smaller ballot id (G5).
    pub(crate) fn outranks(&self, other: &VoteRow) -> bool {
        (self.sequence, Reverse(self.ballot)) > (other.sequence, Reverse(other.ballot))
    }

    /// Keeps the later of two votes with their targets. Of two rows of one ballot, the first stays.
    pub(crate) fn keep_last(last: &mut Option<(Id, VoteRow)>, other: (Id, VoteRow)) {
        if last.as_ref().is_none_or(|(_, last)| other.1.outranks(last)) {
            *last = Some(other);
        }
    }

    pub(crate) fn to_vote(&self, target: Id, voter: PublicKey) -> Vote {
        let VoteRow { choice, sequence, ballot, .. } = *self;
        Vote { voter, target, choice, sequence, ballot, reason: Reason::read(&self.reason) }
    }
}

/// Implements [`Field`] for a struct, whose fields are written in this order.
macro_rules! struct_field {
    ($type:ident: $($field:ident),+) => {
        impl Field for $type {
            fn write(&self, to: &mut FieldWriter) {
                $(self.$field.write(to);)+
            }

            fn read(from: &mut FieldReader) -> Option<Self> {
                Some($type { $($field: Field::read(from)?),+ })
            }
        }
    };
}

struct_field!(Arrival: number, position, height, time, is_local);
struct_field!(Progress: mark, next, seal, snapshot_start, settled_height, settled_at);
struct_field!(ProposalRow: origin, is_batch, batches, coauthors, retried_by, outcome);
struct_field!(VoteRow: choice, sequence, ballot, reason, citation);
struct_field!(SealEntry: id, height, time, arrival, is_empty);
struct_field!(SnapshotEntry: seal, height, start, arrival);

impl Progress {
    pub(crate) fn encode_with_format(&self) -> Vec<u8> {
        [&[FORMAT_VERSION][..], &self.encode()[..]].concat()
    }

    /// `None` for another format.
    pub(crate) fn decode_with_format(bytes: &[u8]) -> Option<Progress> {
        Progress::decode(bytes.strip_prefix(&[FORMAT_VERSION])?).ok()
    }
}

impl Field for u8 {
    fn write(&self, to: &mut FieldWriter) {
        to.write_byte(*self);
    }

    fn read(from: &mut FieldReader) -> Option<Self> {
        from.read_byte()
    }
}

impl Field for bool {
    fn write(&self, to: &mut FieldWriter) {
        to.write_bool(*self);
    }

    fn read(from: &mut FieldReader) -> Option<Self> {
        from.read_bool()
    }
}

/// Seven bits in each byte, because most numbers are small and a page has many rows.
impl Field for u64 {
    fn write(&self, to: &mut FieldWriter) {
        let mut rest = *self;
        while rest >= 0x80 {
            to.write_byte(rest as u8 | 0x80);
            rest >>= 7;
        }
        to.write_byte(rest as u8);
    }

    fn read(from: &mut FieldReader) -> Option<Self> {
        let mut number = 0;
        for shift in (0..u64::BITS).step_by(7) {
            let byte = from.read_byte()?;
            number |= u64::from(byte & 0x7f) << shift;
            if byte < 0x80 {
                return Some(number);
            }
        }
        None
    }
}

impl Field for Timestamp {
    fn write(&self, to: &mut FieldWriter) {
        self.0.write(to);
    }

    fn read(from: &mut FieldReader) -> Option<Self> {
        u64::read(from).map(Timestamp)
    }
}

impl Field for Id {
    fn write(&self, to: &mut FieldWriter) {
        to.write_id(self);
    }

    fn read(from: &mut FieldReader) -> Option<Self> {
        from.read_id()
    }
}

impl Field for PublicKey {
    fn write(&self, to: &mut FieldWriter) {
        to.write_key(self);
    }

    fn read(from: &mut FieldReader) -> Option<Self> {
        from.read_key()
    }
}

impl Field for String {
    fn write(&self, to: &mut FieldWriter) {
        (self.len() as u64).write(to);
        to.0.extend_from_slice(self.as_bytes());
    }

    fn read(from: &mut FieldReader) -> Option<Self> {
        let length = usize::try_from(u64::read(from)?).ok()?;
        Some(str::from_utf8(from.0.split_off(..length)?).ok()?.to_owned())
    }
}

impl Field for Choice {
    fn write(&self, to: &mut FieldWriter) {
        to.write_byte(*self as u8);
    }

    fn read(from: &mut FieldReader) -> Option<Self> {
        let tag = from.read_byte()?;
        [Choice::Approve, Choice::Reject, Choice::Withdraw]
            .into_iter()
            .find(|choice| *choice as u8 == tag)
    }
}

impl Field for Outcome {
    fn write(&self, to: &mut FieldWriter) {
        self.write_fields(to);
    }

    fn read(from: &mut FieldReader) -> Option<Self> {
        Outcome::read_fields(from)
    }
}

impl<T: Field> Field for Option<T> {
    fn write(&self, to: &mut FieldWriter) {
        to.write_bool(self.is_some());
        if let Some(value) = self {
            value.write(to);
        }
    }

    fn read(from: &mut FieldReader) -> Option<Self> {
        if from.read_bool()? { T::read(from).map(Some) } else { Some(None) }
    }
}

impl<T: Field> Field for Vec<T> {
    fn write(&self, to: &mut FieldWriter) {
        (self.len() as u64).write(to);
        for item in self {
            item.write(to);
        }
    }

    fn read(from: &mut FieldReader) -> Option<Self> {
        let mut items = Vec::new();
        for _ in 0..u64::read(from)? {
            items.push(T::read(from)?);
        }
        Some(items)
    }
}

impl<A: Field, B: Field> Field for (A, B) {
    fn write(&self, to: &mut FieldWriter) {
        self.0.write(to);
        self.1.write(to);
    }

    fn read(from: &mut FieldReader) -> Option<Self> {
        Some((A::read(from)?, B::read(from)?))
    }
}
