//! Fields without markers, for caches that only the program that wrote them reads.
//!
//! They are read several times faster than strict MessagePack. Numbers have 8 bytes and are little-endian. A list or a string
//! of bytes begins with its length.

use djdns_base::{
    id::Id,
    key::{PublicKey, RawKey},
};

/// Appends fields.
#[derive(Default)]
pub struct FieldWriter(pub Vec<u8>);

impl FieldWriter {
    pub fn write_u64(&mut self, number: u64) {
        self.0.extend_from_slice(&number.to_le_bytes());
    }

    /// The length of a list.
    pub fn write_list_len(&mut self, count: usize) {
        self.write_u64(count as u64);
    }

    pub fn write_byte(&mut self, byte: u8) {
        self.0.push(byte);
    }

    pub fn write_bool(&mut self, flag: bool) {
        self.write_byte(flag.into());
    }

    pub fn write_id(&mut self, id: &Id) {
        self.0.extend_from_slice(id.as_bytes());
    }

    pub fn write_optional_id(&mut self, id: Option<&Id>) {
        self.write_bool(id.is_some());
        if let Some(id) = id {
            self.write_id(id);
        }
    }

    pub fn write_key(&mut self, key: &PublicKey) {
        self.0.extend_from_slice(key.as_bytes());
    }

    pub fn write_bytes(&mut self, bytes: &[u8]) {
        self.write_list_len(bytes.len());
        self.0.extend_from_slice(bytes);
    }
}

/// Takes fields from the front. Each method returns `None` if the bytes are too few or malformed.
pub struct FieldReader<'a>(pub &'a [u8]);

impl<'a> FieldReader<'a> {
    pub fn read_u64(&mut self) -> Option<u64> {
        let (bytes, rest) = self.0.split_first_chunk()?;
        self.0 = rest;
        Some(u64::from_le_bytes(*bytes))
    }

    pub fn read_u32(&mut self) -> Option<u32> {
        self.read_u64()?.try_into().ok()
    }

    pub fn read_byte(&mut self) -> Option<u8> {
        self.0.split_off_first().copied()
    }

    pub fn read_bool(&mut self) -> Option<bool> {
        Some(self.read_byte()? != 0)
    }

    pub fn read_id(&mut self) -> Option<Id> {
        let (bytes, rest) = self.0.split_first_chunk()?;
        self.0 = rest;
        Some(Id::from_bytes(*bytes))
    }

    pub fn read_optional_id(&mut self) -> Option<Option<Id>> {
        if self.read_bool()? { self.read_id().map(Some) } else { Some(None) }
    }

    /// A key that was checked before it was written.
    pub fn read_key(&mut self) -> Option<PublicKey> {
        Some(PublicKey::from_prevalidated(RawKey(*self.read_id()?.as_bytes())))
    }

    pub fn read_bytes(&mut self) -> Option<&'a [u8]> {
        let length = usize::try_from(self.read_u64()?).ok()?;
        self.0.split_off(..length)
    }
}
