//! Bundle files: a whole page as one file, to copy by hand (N8).
//!
//! A magic line, records with a kind and bytes, and SHA-256 of everything before it. The hash
//! detects damage and proves no origin: callers check the records like those from any other source.
//!
//! ```text
//! "djdns bundle 1\n"  ( kind: u8  length: u32 big-endian  bytes )*  0xff  SHA-256: 32 bytes
//! ```

use djdns_base::id::{Id, sha256::Hasher};
use serde::{Deserialize, Serialize};

use super::{
    codec::{self, CodecRefusal},
    entry::{
        Rdata,
        encoded::{StrictCursor, write_list_len, write_octets},
    },
};
use crate::limits::BUNDLE_RECORD_BYTES_MAX;

/// The kind of a record that is a P1-encoded list of encoded entries. All other kinds are those of
/// [`djdns_base::id::Kind`].
pub const ENTRIES: u8 = 0;
/// The kind of a record with leaves of a page's state, as a P1-encoded list of keys and values
/// (N5). Of several with one key the last one counts.
pub const LEAVES: u8 = 0x20;
/// The kind of a record with a part of the proofs for a seal and its past: the number of bytes
/// before it, 8 octets big-endian, and the bytes (T1, N5).
pub const PASSAGE: u8 = 0x21;
/// The kind of a record that completes a snapshot: the page is at this seal, with its earlier state
/// and the leaves since (N5). Leaves without such a record belong to an unfinished download.
pub const JUMP: u8 = 0x22;
/// The kind of a log record with a part of a page's state as a peer sent it ([`super::trie_codec`]). Bundles have
/// [`LEAVES`] instead.
pub const PART: u8 = 0x23;

/// The first bytes of every bundle.
const MAGIC: &[u8] = b"djdns bundle 1\n";
/// Marks the end, in place of a record's kind.
const END_MARKER: u8 = 0xff;
const HASH_BYTES: usize = 32;

/// Why bytes are not a bundle.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum BundleRefusal {
    #[error("not a djdns bundle: it does not begin with `djdns bundle 1`")]
    NotABundle,
    #[error("the bundle is cut off at byte {0}: copy the whole file again")]
    Truncated(usize),
    #[error("the bundle is damaged: the hash at its end does not match; copy it again")]
    Damaged,
    #[error("byte {at}: a record of {len} bytes is larger than {BUNDLE_RECORD_BYTES_MAX}")]
    RecordTooLarge { at: usize, len: usize },
    #[error("{0} extra bytes follow the end of the bundle")]
    TrailingBytes(usize),
}

/// Writes a bundle piece by piece.
pub struct Writer(Hasher);

/// One record: its kind and its bytes.
pub type Record<'b> = (u8, &'b [u8]);

impl Writer {
    /// Begins a bundle, appending to `out`.
    pub fn begin(out: &mut Vec<u8>) -> Writer {
        out.extend_from_slice(MAGIC);
        let mut hasher = Hasher::default();
        hasher.update(MAGIC);
        Writer(hasher)
    }

    /// Appends one record.
    ///
    /// # Errors
    /// [`BundleRefusal::RecordTooLarge`]; nothing is appended then.
    pub fn record(
        &mut self,
        kind: u8,
        bytes: &[u8],
        out: &mut Vec<u8>,
    ) -> Result<(), BundleRefusal> {
        let len = bytes.len();
        if len > BUNDLE_RECORD_BYTES_MAX {
            return Err(BundleRefusal::RecordTooLarge { at: out.len(), len });
        }
        let start = out.len();
        out.push(kind);
        out.extend_from_slice(&(len as u32).to_be_bytes());
        out.extend_from_slice(bytes);
        self.0.update(&out[start..]);
        Ok(())
    }

    /// Ends the bundle.
    pub fn end(mut self, out: &mut Vec<u8>) {
        self.0.update(&[END_MARKER]);
        out.push(END_MARKER);
        out.extend_from_slice(self.0.finish().as_bytes());
    }
}

/// Writes a whole bundle.
///
/// # Errors
/// [`BundleRefusal::RecordTooLarge`].
pub fn write<'b>(records: impl IntoIterator<Item = Record<'b>>) -> Result<Vec<u8>, BundleRefusal> {
    let mut out = Vec::new();
    let mut writer = Writer::begin(&mut out);
    for (kind, bytes) in records {
        writer.record(kind, bytes, &mut out)?;
    }
    writer.end(&mut out);
    Ok(out)
}

/// Whether a file claims to be a bundle.
pub fn is_bundle(bytes: &[u8]) -> bool {
    bytes.starts_with(MAGIC)
}

/// The kind of a bundle's first record, without any check of the rest.
pub fn first_record_kind(bytes: &[u8]) -> Option<u8> {
    bytes.strip_prefix(MAGIC)?.first().copied()
}

/// Reads a whole bundle.
///
/// # Errors
/// Any [`BundleRefusal`].
pub fn read(bytes: &[u8]) -> Result<Vec<Record<'_>>, BundleRefusal> {
    Ok(verify_and_iter_records(bytes)?.collect())
}

/// Checks a whole bundle without allocating, then iterates over its records.
///
/// # Errors
/// Any [`BundleRefusal`].
pub fn verify_and_iter_records(
    bytes: &[u8],
) -> Result<impl Iterator<Item = Record<'_>>, BundleRefusal> {
    if !is_bundle(bytes) {
        return Err(BundleRefusal::NotABundle);
    }
    let truncated = || BundleRefusal::Truncated(bytes.len());
    let mut at = MAGIC.len();
    while next_record(bytes, &mut at)?.is_some() {}
    let (body, trailer) = bytes.split_at(at + 1);
    let (hash, rest) = trailer.split_at_checked(HASH_BYTES).ok_or_else(truncated)?;
    if Id::hash(&[body]).as_bytes()[..] != *hash {
        return Err(BundleRefusal::Damaged);
    }
    if !rest.is_empty() {
        return Err(BundleRefusal::TrailingBytes(rest.len()));
    }
    let mut at = MAGIC.len();
    Ok(std::iter::from_fn(move || next_record(bytes, &mut at).ok().flatten()))
}

/// Splits the first bundle from a file of several bundles, without checking its hash.
pub fn split_first_bundle(bytes: &[u8]) -> Option<(&[u8], &[u8])> {
    let mut at = is_bundle(bytes).then_some(MAGIC.len())?;
    while next_record(bytes, &mut at).ok()?.is_some() {}
    bytes.split_at_checked(at + 1 + HASH_BYTES)
}

/// Reads the record at `at`, and moves `at` behind it. Returns `None` at the end mark.
fn next_record<'b>(bytes: &'b [u8], at: &mut usize) -> Result<Option<Record<'b>>, BundleRefusal> {
    let truncated = || BundleRefusal::Truncated(bytes.len());
    if *bytes.get(*at).ok_or_else(truncated)? == END_MARKER {
        return Ok(None);
    }
    let (head, rest) = bytes[*at..].split_first_chunk::<5>().ok_or_else(truncated)?;
    let [kind, len @ ..] = *head;
    let len = u32::from_be_bytes(len) as usize;
    if len > BUNDLE_RECORD_BYTES_MAX {
        return Err(BundleRefusal::RecordTooLarge { at: *at, len });
    }
    let record = rest.get(..len).ok_or_else(truncated)?;
    *at += head.len() + len;
    Ok(Some((kind, record)))
}

/// Reads a record of the kind [`ENTRIES`].
///
/// # Errors
/// [`CodecRefusal`].
pub fn read_entries(bytes: &[u8]) -> Result<Vec<Rdata>, CodecRefusal> {
    codec::decode(bytes, BUNDLE_RECORD_BYTES_MAX)
}

/// Calls `take` for each encoded entry in a record of the kind [`ENTRIES`], without copying it.
///
/// # Errors
/// [`CodecRefusal`]; some entries may have been taken then.
pub fn visit_entries(bytes: &[u8], take: &mut dyn FnMut(&[u8])) -> Result<(), CodecRefusal> {
    for_each_entry(bytes, take)
}

/// The encoded entries in a record of the kind [`ENTRIES`], without copying them.
///
/// # Errors
/// [`CodecRefusal`].
pub fn borrow_entries(bytes: &[u8]) -> Result<Vec<&[u8]>, CodecRefusal> {
    let mut entries = Vec::new();
    for_each_entry(bytes, |entry| entries.push(entry))?;
    Ok(entries)
}

fn for_each_entry<'b>(bytes: &'b [u8], mut take: impl FnMut(&'b [u8])) -> Result<(), CodecRefusal> {
    let mut rest = StrictCursor(bytes);
    let read = rest.read_list_len().and_then(|count| {
        (0..count).try_for_each(|_| rest.read_bytes().map(&mut take))?;
        rest.0.is_empty().then_some(())
    });
    // The full reader names the fault.
    read.map_or_else(|| read_entries(bytes).map(drop), Ok)
}

/// Whether records of this kind are part of a snapshot.
pub fn is_of_jump(kind: u8) -> bool {
    [LEAVES, PASSAGE, JUMP].contains(&kind)
}

/// A key of a page's state and its value.
pub type StateLeaf = (Id, Rdata);

/// Completes a snapshot.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SnapshotLanding {
    pub height: u64,
    pub seal: Id,
    /// SHA-256 of the passage.
    pub passage: Id,
    /// Keys of the earlier state, or of leaves fetched on the way, that the new state does not
    /// have; sorted.
    pub gone: Vec<Id>,
}

/// Reads a record of the kind [`LEAVES`].
///
/// # Errors
/// [`CodecRefusal`].
pub fn read_leaves(bytes: &[u8]) -> Result<Vec<StateLeaf>, CodecRefusal> {
    codec::decode(bytes, BUNDLE_RECORD_BYTES_MAX)
}

/// The bytes of a record of the kind [`LEAVES`].
pub fn write_leaves(leaves: &[StateLeaf]) -> Vec<u8> {
    let rows: Vec<_> = leaves.iter().map(|(key, value)| (key, &*value.0)).collect();
    write_rows(&rows)
}

/// [`write_leaves`] of borrowed leaves.
pub fn write_rows(rows: &[(&Id, &[u8])]) -> Vec<u8> {
    let bytes: usize = rows.iter().map(|(key, value)| 8 + key.as_bytes().len() + value.len()).sum();
    let mut out = Vec::with_capacity(8 + bytes);
    write_list_len(rows.len(), &mut out);
    for (key, value) in rows {
        write_list_len(2, &mut out);
        write_octets(key.as_bytes(), &mut out);
        write_octets(value, &mut out);
    }
    out
}

/// Reads a record of the kind [`JUMP`].
///
/// # Errors
/// [`CodecRefusal`].
pub fn read_landing(bytes: &[u8]) -> Result<SnapshotLanding, CodecRefusal> {
    codec::decode(bytes, BUNDLE_RECORD_BYTES_MAX)
}

/// The bytes of a record of the kind [`JUMP`].
pub fn write_landing(landing: &SnapshotLanding) -> Vec<u8> {
    codec::encode(landing)
}

/// The bytes of a record of the kind [`ENTRIES`].
pub fn write_entries(entries: &[Rdata]) -> Vec<u8> {
    let octets: usize = entries.iter().map(|entry| entry.0.len() + 5).sum();
    let mut out = Vec::with_capacity(octets + 5);
    write_list_len(entries.len(), &mut out);
    entries.iter().for_each(|entry| write_octets(&entry.0, &mut out));
    out
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn what_was_written_is_read_back(
            records in prop::collection::vec((0u8..END_MARKER, prop::collection::vec(any::<u8>(), 0..99)), 0..9),
        ) {
            let records: Vec<Record> = records.iter().map(|(k, b)| (*k, &b[..])).collect();
            let bytes = write(records.clone()).unwrap();
            prop_assert_eq!(read(&bytes), Ok(records));
        }

        #[test]
        fn no_bytes_panic(bytes in prop::collection::vec(any::<u8>(), 0..99)) {
            let _ = read(&[MAGIC, &bytes].concat());
        }
    }

    #[test]
    fn every_flipped_bit_and_every_cut_is_noticed() {
        let bytes = write([(1, &b"genesis"[..]), (ENTRIES, b""), (2, b"operation")]).unwrap();
        for at in 0..bytes.len() {
            let mut flipped = bytes.clone();
            flipped[at] ^= 1;
            assert!(read(&flipped).is_err(), "byte {at}");
            assert!(read(&bytes[..at]).is_err(), "cut at {at}");
        }
    }

    #[test]
    fn what_is_no_bundle_is_refused_by_name() {
        let bytes = write([(1, &b"genesis"[..])]).unwrap();
        let check = |bytes: &[u8], expect: BundleRefusal| assert_eq!(read(bytes), Err(expect));
        check(b"$ORIGIN ct.", BundleRefusal::NotABundle);
        check(b"", BundleRefusal::NotABundle);
        check(&bytes[..20], BundleRefusal::Truncated(20));
        check(&bytes[..bytes.len() - 1], BundleRefusal::Truncated(bytes.len() - 1));
        check(&[&bytes[..], b"!"].concat(), BundleRefusal::TrailingBytes(1));
        let mut damaged = bytes.clone();
        damaged[21] ^= 1;
        check(&damaged, BundleRefusal::Damaged);
        let mut large = bytes;
        large[16] = 0xfe;
        let expect = BundleRefusal::RecordTooLarge { at: 15, len: 0xfe00_0007 };
        check(&large, expect);
    }

    #[test]
    fn a_record_has_at_most_the_limit_of_bytes() {
        let bytes = vec![0; BUNDLE_RECORD_BYTES_MAX + 1];
        let check = |len: usize, expect: bool| {
            let mut out = Vec::new();
            let mut writer = Writer::begin(&mut out);
            assert_eq!(writer.record(ENTRIES, &bytes[..len], &mut out).is_ok(), expect, "{len}");
            // The header of a record of this length, without its bytes.
            let head = [&[ENTRIES][..], &(len as u32).to_be_bytes()].concat();
            let cut = [MAGIC, &head].concat();
            let is_large = matches!(read(&cut), Err(BundleRefusal::RecordTooLarge { .. }));
            assert_eq!(is_large, !expect, "{len}");
        };
        check(BUNDLE_RECORD_BYTES_MAX - 1, true);
        check(BUNDLE_RECORD_BYTES_MAX, true);
        check(BUNDLE_RECORD_BYTES_MAX + 1, false);
    }

    #[test]
    fn entries_are_read_back() {
        let entries = vec![Rdata((*b"one").into()), Rdata((*b"").into())];
        assert_eq!(read_entries(&write_entries(&entries)), Ok(entries));
        assert!(read_entries(b"\x91").is_err());
    }
}
