//! Writes responses with many records, in which repeated owners are pointers (RFC 1035 section 4.1.4).
//!
//! hickory compresses only the first 120 names of a message, because each takes a search. A large record set would then
//! fit into no message. An owner that equals the one before needs no search.
//!
//! Names in the data of later records stay uncompressed, so a response with thousands of PTR records may be truncated even over TCP.

use std::cell::Cell;

use hickory_proto::{
    ProtoError,
    op::EmitAndCount,
    rr::Record,
    serialize::binary::{BinEncodable, BinEncoder},
};

/// Names after the question that hickory compresses.
pub(crate) const COMPRESSED_NAMES_MAX: usize = 119;
/// Most records that hickory surely compresses: each has up to two names, and the one SOA has three.
pub(super) const SHORT_RECORDS_MAX: usize = COMPRESSED_NAMES_MAX / 2;

/// The bits that mark a pointer.
const POINTER_BITS: u16 = 0xc000;

/// A question section as it was received.
pub(super) struct RawQuestionSection<'q>(pub(super) &'q [u8]);

/// The records of a section.
pub(super) struct RecordSection<'r>(pub(super) &'r [Record]);

/// A record in its section.
struct SectionRecord<'r> {
    record: &'r Record,
    repeats_owner: bool,
    /// The pointer to the last owner, if one reaches it.
    pointer: &'r Cell<Option<u16>>,
}

impl EmitAndCount for RawQuestionSection<'_> {
    fn emit(&mut self, encoder: &mut BinEncoder<'_>) -> Result<usize, ProtoError> {
        encoder.emit_vec(self.0)?;
        Ok(usize::from(!self.0.is_empty()))
    }
}

impl RecordSection<'_> {
    /// Writes records until one ends after the offset `limit`, and returns the number of those before it.
    ///
    /// The encoder's own limit would refuse records that fit, because hickory writes a whole name before it compresses it.
    pub(super) fn emit_up_to_limit(&self, encoder: &mut BinEncoder<'_>, limit: usize) -> usize {
        let pointer = &Cell::new(None);
        let mut last_owner = None;
        for (count, record) in self.0.iter().enumerate() {
            let row =
                SectionRecord { record, repeats_owner: last_owner == Some(&record.name), pointer };
            if row.emit(encoder).is_err() || encoder.offset() > limit {
                return count;
            }
            last_owner = Some(&record.name);
        }
        self.0.len()
    }
}

impl EmitAndCount for RecordSection<'_> {
    fn emit(&mut self, encoder: &mut BinEncoder<'_>) -> Result<usize, ProtoError> {
        let count = self.emit_up_to_limit(encoder, u16::MAX.into());
        match count == self.0.len() {
            true => Ok(count),
            false => Err(ProtoError::from("the records do not fit into a message")),
        }
    }
}

impl BinEncodable for SectionRecord<'_> {
    fn emit(&self, encoder: &mut BinEncoder<'_>) -> Result<(), ProtoError> {
        let record = self.record;
        let Some(pointer) = self.pointer.get().filter(|_| self.repeats_owner) else {
            let start = encoder.offset();
            record.emit(encoder)?;
            self.pointer.set(match *encoder.slice_of(start, start + 2) {
                // The root's name is shorter than a pointer.
                [0, _] => None,
                [high @ 0xc0..=0xff, low] => Some(u16::from_be_bytes([high, low])),
                _ => (start <= usize::from(!POINTER_BITS)).then_some(POINTER_BITS | start as u16),
            });
            return Ok(());
        };
        encoder.emit_u16(pointer)?;
        record.record_type().emit(encoder)?;
        record.dns_class.emit(encoder)?;
        encoder.emit_u32(record.ttl)?;
        let place = encoder.place::<u16>()?;
        record.data.emit(encoder)?;
        let len = encoder.len_since_place(&place) as u16;
        place.replace(encoder, len)
    }
}
