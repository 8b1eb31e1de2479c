//! Records of a jump to a later seal: leaves, passage and landing (N5).
//!
//! The leaves are parts of the state. The passage shows the seal by its certificates and window.
//! The landing ends the jump, and has the passage's hash. [`Snapshot`] is checked elsewhere.

use djdns_base::{id::Id, util::sort::CompactSort};
use djdns_governance::{limits::PASSAGE_BYTES_MAX, seal::Seal, snapshot::Snapshot};
use djdns_page::{
    Page, bundle,
    bundle::{SnapshotLanding, StateLeaf},
    codec::CodecRefusal,
    entry::Rdata,
    trie::Trie,
    trie_codec,
    trie_codec::PartsRefusal,
};
use djdns_store::Record;
use djdns_sync::limits::PIECE_SHOWN_BYTES_MAX;

use crate::limits::LOG_ENTRIES_CHUNK_BYTES;

/// A jump without its landing yet: an unfinished download.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PartialSnapshot {
    pub leaves: Vec<StateLeaf>,
    pub passage: Vec<u8>,
}

/// A jump, and its place among the statements.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SnapshotRecord {
    /// The number of statements and seals before it.
    pub at: usize,
    pub arrived: PartialSnapshot,
    pub landing: SnapshotLanding,
}

/// Why records are no valid jump.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SnapshotRecordError {
    #[error("its encoding: {0}")]
    Codec(#[from] CodecRefusal),
    #[error("a part of the page's data is invalid: {0}")]
    Part(#[from] PartsRefusal),
    #[error("a part of the snapshot's proof is missing")]
    Gap,
    #[error("the snapshot's proof of {0} bytes is longer than {PASSAGE_BYTES_MAX}")]
    TooLong(usize),
    #[error("the proof of the snapshot at height {0} does not match its hash")]
    OtherPassage(u64),
}

impl PartialSnapshot {
    /// Whether nothing was fetched yet.
    pub fn is_empty(&self) -> bool {
        self.leaves.is_empty() && self.passage.is_empty()
    }

    /// The leaves so far. Of several with one key the last counts.
    pub(crate) fn into_trie(self) -> Trie {
        Trie::from_pairs(self.leaves.into_iter().map(|(key, value)| (key, value.0)))
    }

    /// Adds a record of the kind [`bundle::LEAVES`].
    ///
    /// # Errors
    /// Any [`SnapshotRecordError`].
    pub(crate) fn take_leaves(&mut self, bytes: &[u8]) -> Result<(), SnapshotRecordError> {
        self.leaves.extend(bundle::read_leaves(bytes)?);
        Ok(())
    }

    /// Adds a record of the kind [`bundle::PART`].
    ///
    /// # Errors
    /// Any [`SnapshotRecordError`].
    pub(crate) fn take_part(&mut self, bytes: &[u8]) -> Result<(), SnapshotRecordError> {
        self.leaves.extend(trie_codec::read_leaves(bytes, PIECE_SHOWN_BYTES_MAX)?);
        Ok(())
    }

    /// Adds a record of the kind [`bundle::PASSAGE`]. The first part of a passage replaces an
    /// earlier one.
    ///
    /// # Errors
    /// Any [`SnapshotRecordError`].
    pub(crate) fn take_passage(&mut self, bytes: &[u8]) -> Result<(), SnapshotRecordError> {
        let (at, part) = bytes.split_first_chunk::<8>().ok_or(SnapshotRecordError::Gap)?;
        let at = u64::from_be_bytes(*at);
        if at == 0 {
            self.passage.clear();
        }
        if at != self.passage.len() as u64 {
            return Err(SnapshotRecordError::Gap);
        }
        let len = self.passage.len() + part.len();
        if len > PASSAGE_BYTES_MAX {
            return Err(SnapshotRecordError::TooLong(len));
        }
        self.passage.extend_from_slice(part);
        Ok(())
    }

    /// Ends the jump with a record of the kind [`bundle::JUMP`].
    ///
    /// # Errors
    /// Any [`SnapshotRecordError`].
    pub fn finish(
        &mut self,
        at: usize,
        bytes: &[u8],
    ) -> Result<SnapshotRecord, SnapshotRecordError> {
        let landing = bundle::read_landing(bytes)?;
        let arrived = std::mem::take(self);
        if Id::hash(&[&arrived.passage]) != landing.passage {
            return Err(SnapshotRecordError::OtherPassage(landing.height));
        }
        Ok(SnapshotRecord { at, arrived, landing })
    }
}

impl SnapshotRecord {
    /// The snapshot that the jump leads to from the state `before`.
    ///
    /// # Errors
    /// When the passage is invalid.
    pub fn snapshot(&self, genesis: &[u8], before: &Trie) -> Result<Snapshot, SnapshotRecordError> {
        let mut state = insert_leaves(before, &self.arrived.leaves);
        for key in &self.landing.gone {
            state.remove(key);
        }
        Ok(Snapshot::from_passage(genesis.to_vec(), &self.arrived.passage, state)?)
    }

    /// The initial entries of a page, from a jump to height 0.
    pub fn entries(self) -> Vec<Box<[u8]>> {
        let mut leaves = self.arrived.leaves;
        sort_leaves(&mut leaves);
        leaves.retain(|(key, _)| self.landing.gone.binary_search(key).is_err());
        leaves.iter().filter_map(|(_, value)| Page::entry_of(&value.0)).map(Box::from).collect()
    }

    /// The seal that the passage shows, unchecked.
    pub fn newest(&self) -> Option<Seal> {
        let snapshot = self.snapshot(&[], &Trie::default()).ok()?;
        snapshot.proofs.last().map(|proof| proof.seal.clone())
    }

    /// Drops the padding in the checked proofs (S1). Returns whether they had any.
    pub(crate) fn drop_padding(&mut self) -> bool {
        let proofs = Snapshot::from_passage(Vec::new(), &self.arrived.passage, Trie::default());
        let Some(unpadded) = proofs.ok().and_then(|snapshot| snapshot.without_padding()) else {
            return false;
        };

        self.arrived.passage = unpadded.passage();
        self.landing.passage = Id::hash(&[&self.arrived.passage]);
        true
    }

    /// The records of the jump, in order.
    pub fn records(self) -> impl Iterator<Item = Record> {
        let SnapshotRecord { arrived: PartialSnapshot { leaves, passage }, landing, .. } = self;
        let rows = leaves.iter().map(|(key, value)| (key, &*value.0));
        let leaves: Vec<Record> = encode_leaf_records(rows).collect();
        let parts = passage_records(&passage);
        leaves.into_iter().chain(parts).chain([landing_record(&landing)])
    }
}

/// The state `before` with these leaves added or replaced.
fn insert_leaves(before: &Trie, leaves: &[StateLeaf]) -> Trie {
    let leaves = leaves.iter().map(|(key, value)| (*key, value.0.clone()));
    if before.is_empty() {
        return Trie::from_pairs(leaves);
    }
    let mut state = before.clone();
    leaves.for_each(|(key, value)| state.insert(key, value));
    state
}

/// Leaves in records of moderate size.
pub(crate) fn encode_leaf_records<'l>(
    leaves: impl Iterator<Item = (&'l Id, &'l [u8])>,
) -> impl Iterator<Item = Record> {
    let mut leaves = leaves.peekable();
    std::iter::from_fn(move || {
        leaves.peek()?;
        let mut part = Vec::new();
        let mut bytes = 0;
        while bytes < LOG_ENTRIES_CHUNK_BYTES
            && let Some((key, value)) = leaves.next()
        {
            bytes += value.len();
            part.push((key, value));
        }
        Some(Record::unnamed(bundle::LEAVES, bundle::write_rows(&part)))
    })
}

/// The leaves in a record of a log: none if it has another kind, or is damaged.
pub fn decode_leaves(kind: u8, bytes: &[u8]) -> Vec<StateLeaf> {
    match kind {
        bundle::LEAVES => bundle::read_leaves(bytes).unwrap_or_default(),
        bundle::PART => trie_codec::read_leaves(bytes, PIECE_SHOWN_BYTES_MAX).unwrap_or_default(),
        _ => Vec::new(),
    }
}

/// The record with a part of the state that a peer sent.
pub(crate) fn part_record(Rdata(part): Rdata) -> Record {
    Record::unnamed(bundle::PART, part.into())
}

/// A record of a log as a bundle has it.
pub fn to_bundle_record(record: Record) -> Record {
    match record.kind {
        bundle::PART => {
            let leaves = decode_leaves(record.kind, &record.bytes);
            Record::unnamed(bundle::LEAVES, bundle::write_leaves(&leaves))
        }
        _ => record,
    }
}

/// A passage in records of moderate size.
pub(crate) fn passage_records(passage: &[u8]) -> Vec<Record> {
    let part = |(n, part): (usize, &[u8])| {
        let at = (n * LOG_ENTRIES_CHUNK_BYTES) as u64;
        Record::unnamed(bundle::PASSAGE, [&at.to_be_bytes(), part].concat())
    };
    passage.chunks(LOG_ENTRIES_CHUNK_BYTES).enumerate().map(part).collect()
}

/// The end of a jump to this snapshot, with its encoded passage and the keys that it removes.
pub(crate) fn build_landing(snapshot: &Snapshot, passage: &[u8], gone: Vec<Id>) -> SnapshotLanding {
    let newest = snapshot.proofs.last().map(|proof| &proof.seal);
    SnapshotLanding {
        height: newest.map_or(0, |seal| seal.height),
        seal: newest.map_or(Id::ZERO, Seal::id),
        passage: Id::hash(&[passage]),
        gone,
    }
}

/// The record that ends a jump.
pub(crate) fn landing_record(landing: &SnapshotLanding) -> Record {
    Record::unnamed(bundle::JUMP, bundle::write_landing(landing))
}

/// Sorts leaves by key, and keeps the last of each key.
pub(crate) fn sort_leaves(kept: &mut Vec<StateLeaf>) {
    kept.sort_compact_by_key(|(key, _)| *key);
    kept.dedup_by(|later, earlier| {
        let is_same = later.0 == earlier.0;
        if is_same {
            std::mem::swap(later, earlier);
        }
        is_same
    });
}

#[cfg(test)]
mod tests {
    use djdns_page::trie::Path;

    use super::*;

    /// N5 accepts: a part as a peer sent it. Bundles have its leaves, which version 0.1 can read.
    #[test]
    fn fetched_parts_are_bundled_as_leaves() {
        let entry = |n: u8| Page::entry_leaf(&[1, n], &Id::ZERO, &[0x90]).unwrap();
        let state = Trie::from_pairs((0..99).map(entry));
        let part = trie_codec::write_piece(&state, &Path::ROOT, usize::MAX).unwrap();
        let record = part_record(Rdata(part.into()));
        let mut download = PartialSnapshot::default();
        download.take_part(&record.bytes).unwrap();
        assert_eq!(insert_leaves(&Trie::default(), &download.leaves).root(), state.root());
        let bundled = to_bundle_record(record);
        assert_eq!(bundled.kind, bundle::LEAVES);
        assert_eq!(decode_leaves(bundled.kind, &bundled.bytes), download.leaves);
        assert!(PartialSnapshot::default().take_part(&bundled.bytes).is_err());
    }
}
