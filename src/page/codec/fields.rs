//! Fields without markers, for caches that only the program that wrote them reads.
//!
//! They are read several times faster than strict MessagePack. Numbers have 8 bytes and are little-endian. A list or a string
//! of bytes begins with its length.

use crate::{
    id::Id,
    key::{PublicKey, RawKey},
};

/// Appends fields.
#[derive(Default)]
pub(crate) struct Writer(pub Vec<u8>);

impl Writer {
    pub(crate) fn number(&mut self, number: u64) {
        self.0.extend_from_slice(&number.to_le_bytes());
    }

    /// The length of a list.
    pub(crate) fn count(&mut self, count: usize) {
        self.number(count as u64);
    }

    pub(crate) fn byte(&mut self, byte: u8) {
        self.0.push(byte);
    }

    pub(crate) fn flag(&mut self, flag: bool) {
        self.byte(flag.into());
    }

    pub(crate) fn id(&mut self, id: &Id) {
        self.0.extend_from_slice(id.as_bytes());
    }

    pub(crate) fn optional_id(&mut self, id: Option<&Id>) {
        self.flag(id.is_some());
        if let Some(id) = id {
            self.id(id);
        }
    }

    pub(crate) fn key(&mut self, key: &PublicKey) {
        self.0.extend_from_slice(key.as_bytes());
    }

    pub(crate) fn bytes(&mut self, bytes: &[u8]) {
        self.count(bytes.len());
        self.0.extend_from_slice(bytes);
    }
}

/// Takes fields from the front. Each method returns `None` if the bytes are too few or malformed.
pub(crate) struct Reader<'a>(pub &'a [u8]);

impl<'a> Reader<'a> {
    pub(crate) fn number(&mut self) -> Option<u64> {
        let (bytes, rest) = self.0.split_first_chunk()?;
        self.0 = rest;
        Some(u64::from_le_bytes(*bytes))
    }

    pub(crate) fn small_number(&mut self) -> Option<u32> {
        self.number()?.try_into().ok()
    }

    pub(crate) fn byte(&mut self) -> Option<u8> {
        self.0.split_off_first().copied()
    }

    pub(crate) fn flag(&mut self) -> Option<bool> {
        Some(self.byte()? != 0)
    }

    pub(crate) fn id(&mut self) -> Option<Id> {
        let (bytes, rest) = self.0.split_first_chunk()?;
        self.0 = rest;
        Some(Id::from_bytes(*bytes))
    }

    pub(crate) fn optional_id(&mut self) -> Option<Option<Id>> {
        if self.flag()? { self.id().map(Some) } else { Some(None) }
    }

    /// A key that was checked before it was written.
    pub(crate) fn key(&mut self) -> Option<PublicKey> {
        Some(PublicKey::admitted_before(RawKey(*self.id()?.as_bytes())))
    }

    pub(crate) fn bytes(&mut self) -> Option<&'a [u8]> {
        let length = usize::try_from(self.number()?).ok()?;
        self.0.split_off(..length)
    }
}
