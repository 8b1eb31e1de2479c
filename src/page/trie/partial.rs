//! Parts of a trie that a light copy holds (N12).
//!
//! A bucket is all leaves whose keys begin with a [`KeyPrefix`]. It is unrelated to the buckets in which [`Trie`] stores
//! leaves. [`StoredBuckets`] are the stored buckets. A [`PartialTrie`] is what peers have shown of the newest state, and
//! [`StoredBuckets::update`] moves a bucket from there once it is complete.
//!
//! A new bucket is reached two levels at a time, and then all its subtrees are requested together. With the proof of the
//! seal, that is four round trips for up to 23 million names. After a new seal, the descent towards a stored bucket goes one
//! level at a time, and ends at the first unchanged hash.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
};

use djdns_base::{id::Id, time::Timestamp};
use serde::{Deserialize, Serialize};

use super::{Path, Piece, ProofRefusal, Trie, Want, excerpt::PathSample, nibble};
use crate::limits::{BUCKET_BITS_MAX, BUCKET_BYTES_MAX, BUCKET_NAMES_LOG2, PIECE_BYTES_MAX};

/// The size of a piece with two full levels: 17 branches of 16 hashes, each counted as 36 bytes.
const TWO_LEVELS_BYTES: u32 = 17 * 16 * 36;
/// A changed subtree that had more leaves is requested one level at a time (choice: a level costs as much as 8 leaves).
const SMALL_SUBTREE_LEAVES_MAX: usize = 24;
/// Leaves that stored buckets need for a better estimate of the page's size than a [`PathSample`] (choice: 12 % error).
const ESTIMATE_LEAVES_MIN: usize = 64;

/// The first bits of a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct KeyPrefix {
    /// The first 64 bits of the lowest key with this prefix.
    start: u64,
    bits: u8,
}

impl KeyPrefix {
    /// The first `bits` bits of a key, at most [`BUCKET_BITS_MAX`].
    pub fn of(key: &Id, bits: u8) -> KeyPrefix {
        let bits = bits.min(BUCKET_BITS_MAX);
        KeyPrefix { start: top_64_bits(key) & !(u64::MAX >> bits), bits }
    }

    /// The prefix of a key whose bucket has about 256 of this many names.
    pub fn among(key: &Id, names: u64) -> KeyPrefix {
        let names = u128::from(names.clamp(1, 1 << 60));
        let rounded_log2 = (2 * names * names).ilog2() / 2;
        KeyPrefix::of(key, rounded_log2.saturating_sub(BUCKET_NAMES_LOG2) as u8)
    }

    /// A quarter of this prefix that has the key. None if prefixes cannot be longer.
    pub fn narrowed(self, key: &Id) -> Option<KeyPrefix> {
        (self.bits < BUCKET_BITS_MAX).then(|| KeyPrefix::of(key, self.bits + 2))
    }

    pub fn contains(self, key: &Id) -> bool {
        KeyPrefix::of(key, self.bits) == self
    }

    /// The number of 64-bit values with this prefix.
    fn key_range_size(self) -> u128 {
        1 << (64 - self.bits)
    }

    /// The depth of the bucket's subtrees.
    fn depth(self) -> usize {
        usize::from(self.bits.div_ceil(4))
    }

    /// The paths of the 1 to 8 neighbouring subtrees that make up the bucket.
    fn subtree_paths(self) -> impl Iterator<Item = Path> {
        let depth = self.depth();
        let step = (1u128 << (64 - 4 * depth)) as u64;
        let count = 1u64 << (4 * depth - usize::from(self.bits));
        (0..count).map(move |n| Path::of(&lowest_key(self.start + n * step), depth))
    }

    /// The paths of the subtrees above the bucket, from the root down.
    fn ancestor_paths(self) -> impl Iterator<Item = Path> {
        (0..self.depth()).map(move |depth| Path::of(&lowest_key(self.start), depth))
    }
}

/// Hexadecimal digits, a dash and the number of bits: usable as a file name.
impl std::fmt::Display for KeyPrefix {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{:010x}-{}", self.start >> 24, self.bits)
    }
}

fn top_64_bits(key: &Id) -> u64 {
    key.as_bytes().first_chunk().map_or(0, |octets| u64::from_be_bytes(*octets))
}

fn lowest_key(top: u64) -> Id {
    let mut octets = [0; 32];
    octets[..8].copy_from_slice(&top.to_be_bytes());
    Id::from_bytes(octets)
}

/// The parts that peers have sent of the trie with one root. All of it is verified.
pub struct PartialTrie {
    root: Id,
    /// Subtrees of which only the hash is known. Every key is below one of them, among `leaves`, or absent.
    hidden: BTreeMap<Path, Id>,
    /// The hashes of subtrees whose pieces have arrived.
    opened: BTreeMap<Path, Id>,
    leaves: BTreeMap<Id, Vec<u8>>,
}

impl PartialTrie {
    pub fn new(root: Id) -> PartialTrie {
        let opened = Default::default();
        let leaves = Default::default();
        PartialTrie { root, hidden: [(Path::ROOT, root)].into(), opened, leaves }
    }

    pub fn root(&self) -> Id {
        self.root
    }

    /// The approximate bytes of memory that it takes.
    pub fn bytes(&self) -> usize {
        let rows = self.hidden.len() + self.opened.len() + self.leaves.len();
        rows * 3 * size_of::<Id>() + self.leaves.values().map(Vec::len).sum::<usize>()
    }

    /// Whether the subtree with this hash is still missing.
    pub fn lacks(&self, path: &Path, hash: &Id) -> bool {
        self.hidden.get(path) == Some(hash)
    }

    /// Adds a piece of a missing subtree.
    ///
    /// # Errors
    /// A [`ProofRefusal`] if it is not that subtree.
    pub fn take(&mut self, path: &Path, piece: &Piece) -> Result<(), ProofRefusal> {
        let Some(hash) = self.hidden.get(path).copied() else { return Ok(()) };
        let read = piece.read(path, &hash)?;
        self.hidden.remove(path);
        self.opened.insert(path.clone(), hash);
        self.hidden.extend(read.hidden);
        self.leaves.extend(read.leaves);
        Ok(())
    }

    /// Samples the leftmost path, which pieces show first.
    ///
    /// # Errors
    /// The subtree to request for that.
    pub fn sample(&self) -> Result<PathSample, Want> {
        if let Some((path, hash)) = self.hidden.first_key_value()
            && path.leads_to(&Id::ZERO)
        {
            return Err(Want { path: path.clone(), hash: *hash, bytes_max: TWO_LEVELS_BYTES });
        }
        let is_turn = |(_, nibble): &(usize, usize)| *nibble != 0;
        let hidden = self.hidden.keys().filter_map(|path| path.nibbles().enumerate().find(is_turn));
        let turn = |key| (0..super::DEPTH_MAX).map(|at| (at, nibble(key, at))).find(is_turn);
        let turns: BTreeSet<_> = hidden.chain(self.leaves.keys().filter_map(turn)).collect();
        Ok(PathSample { siblings: turns.len() as u64, paths: 1 })
    }

    /// Whether the sample has found all 256 subtrees of depth 4 that it has looked for. Below 200,000 leaves that
    /// happens less than once in 100,000 tries.
    pub fn is_dense(&self) -> bool {
        let start = Path::of(&Id::ZERO, 2);
        self.missing_subtrees_below(&start).filter(|(path, _)| path.len() == 4).count() == 256
    }

    /// The next two levels towards a key, if the request shows no more than the key's first 8 bits.
    pub fn upper_levels(&self, key: &Id) -> Option<Want> {
        let (path, hash) = (0..=2).find_map(|at| self.hidden.get_key_value(&Path::of(key, at)))?;
        Some(Want { path: path.clone(), hash: *hash, bytes_max: TWO_LEVELS_BYTES })
    }

    /// The value of a key, or none if the key is absent.
    ///
    /// # Errors
    /// The next level towards the key, which has to be requested.
    pub fn leaf(&self, key: &Id) -> Result<Option<&[u8]>, Want> {
        let mut paths = (0..=super::DEPTH_MAX).map(|depth| Path::of(key, depth));
        match paths.find_map(|path| self.hidden.get_key_value(&path)) {
            Some((path, hash)) => Err(Want { path: path.clone(), hash: *hash, bytes_max: 0 }),
            None => Ok(self.leaves.get(key).map(Vec::as_slice)),
        }
    }

    fn missing_subtrees_below<'t>(
        &'t self,
        above: &'t Path,
    ) -> impl Iterator<Item = (&'t Path, &'t Id)> {
        let is_below = |path: &Path| path.nibbles().take(above.len()).eq(above.nibbles());
        self.hidden.range(above..).take_while(move |(path, _)| is_below(path))
    }

    fn leaves_with_prefix(&self, prefix: KeyPrefix) -> impl Iterator<Item = (&Id, &Vec<u8>)> {
        let from = self.leaves.range(lowest_key(prefix.start)..);
        from.take_while(move |(key, _)| prefix.contains(key))
    }
}

/// A stored bucket.
#[derive(Clone)]
pub struct StoredBucket {
    /// The root of a trie with only its leaves.
    pub digest: Id,
    /// Bytes of its keys and values.
    pub bytes: usize,
    /// Whether it is verified under the newest root, and not only under an earlier root.
    pub is_current: bool,
    /// When a query last used it.
    pub used: Timestamp,
    /// Whether a query has used it since then. All versions of the bucket share the flag.
    is_queried: Arc<AtomicBool>,
    /// For each depth above it, the hash of a subtree that had these leaves, or zeros. A new root has the same bucket
    /// if it has one of these subtrees.
    ancestors: Arc<[Id]>,
}

/// The result of [`StoredBuckets::update`].
#[derive(Debug, PartialEq, Eq)]
pub enum BucketUpdate {
    /// The bucket is stored and current.
    Done,
    /// These subtrees have to be requested.
    Missing(Vec<Want>),
    /// The bucket is larger than [`BUCKET_BYTES_MAX`].
    TooLarge,
}

/// The stored buckets of a page. No bucket is part of another bucket.
#[derive(Clone, Default)]
pub struct StoredBuckets {
    held: BTreeMap<KeyPrefix, StoredBucket>,
    leaves: Trie,
}

impl StoredBuckets {
    /// The leaves of all buckets.
    pub fn leaves(&self) -> &Trie {
        &self.leaves
    }

    pub fn iter(&self) -> impl ExactSizeIterator<Item = (&KeyPrefix, &StoredBucket)> {
        self.held.iter()
    }

    /// Bytes of all keys and values.
    pub fn bytes(&self) -> usize {
        self.leaves.bytes() + self.leaves.len() * size_of::<Id>()
    }

    /// The leaves of one bucket.
    pub fn leaves_of(&self, prefix: KeyPrefix) -> Vec<(Id, Box<[u8]>)> {
        leaves_with_prefix(&self.leaves, prefix)
    }

    fn bucket_for_key(&self, key: &Id) -> Option<&StoredBucket> {
        let last = KeyPrefix { start: top_64_bits(key), bits: u8::MAX };
        let (prefix, bucket) = self.held.range(..=last).next_back()?;
        prefix.contains(key).then_some(bucket)
    }

    /// Whether the bucket of a key is stored, so that the key is absent unless it is among the leaves.
    pub fn covers(&self, key: &Id) -> bool {
        self.bucket_for_key(key).is_some()
    }

    /// [`StoredBuckets::covers`] for a query. Marks the bucket as used.
    pub fn use_key(&self, key: &Id) -> bool {
        let Some(bucket) = self.bucket_for_key(key) else { return false };
        // Written only if it changes, because other processors read the same cache line.
        if !bucket.is_queried.load(Ordering::Relaxed) {
            bucket.is_queried.store(true, Ordering::Relaxed);
        }
        true
    }

    /// Whether a query has used a bucket since [`StoredBuckets::date_uses`].
    pub fn is_queried(&self, prefix: &KeyPrefix) -> bool {
        self.held.get(prefix).is_some_and(|bucket| bucket.is_queried.load(Ordering::Relaxed))
    }

    /// Dates the buckets that were used since the last call, and buckets whose date is in the future.
    pub fn date_uses(&mut self, now: Timestamp) {
        for bucket in self.held.values_mut() {
            if bucket.is_queried.swap(false, Ordering::Relaxed) || bucket.used > now {
                bucket.used = now;
            }
        }
    }

    /// Whether the buckets are the whole trie.
    pub fn is_complete(&self) -> bool {
        self.covered_key_range_size() == 1 << 64
    }

    fn covered_key_range_size(&self) -> u128 {
        self.held.keys().map(|prefix| prefix.key_range_size()).sum()
    }

    /// The number of leaves of the whole trie, if there are enough buckets to estimate it.
    pub fn estimate(&self) -> Option<u64> {
        let is_enough = self.leaves.len() >= ESTIMATE_LEAVES_MIN || self.is_complete();
        let leaves = is_enough
            .then(|| ((self.leaves.len() as u128) << 64) / self.covered_key_range_size())?;
        leaves.try_into().ok()
    }

    /// The buckets that are not verified under the newest root yet.
    pub fn outdated(&self) -> impl Iterator<Item = KeyPrefix> {
        self.held.iter().filter(|(_, bucket)| !bucket.is_current).map(|(prefix, _)| *prefix)
    }

    /// Notes that there is a new root.
    pub fn outdate_all(&mut self) {
        self.held.values_mut().for_each(|bucket| bucket.is_current = false);
    }

    pub fn remove(&mut self, prefix: KeyPrefix) {
        if self.held.remove(&prefix).is_some() {
            self.leaves_of(prefix).iter().for_each(|(key, _)| _ = self.leaves.remove(key));
        }
    }

    /// Stores a bucket of a whole trie.
    pub fn copy(&mut self, prefix: KeyPrefix, whole: &Trie, now: Timestamp) {
        self.insert(prefix, leaves_with_prefix(whole, prefix), now);
    }

    /// Stores all leaves of a bucket as current, in place of the buckets inside it. The bucket must not be inside a
    /// larger stored bucket.
    pub fn insert(
        &mut self,
        prefix: KeyPrefix,
        leaves: Vec<(Id, Box<[u8]>)>,
        now: Timestamp,
    ) -> &mut StoredBucket {
        let new = Trie::from_pairs(leaves);
        for (key, _) in self.leaves_of(prefix).iter().filter(|(key, _)| new.get(key).is_none()) {
            self.leaves.remove(key);
        }
        self.leaves.add_all(&new);
        let before = self.held.remove(&prefix);
        self.held.retain(|inner, _| !prefix.contains(&lowest_key(inner.start)));
        let (used, is_queried) =
            before.map_or((now, Arc::default()), |bucket| (bucket.used, bucket.is_queried));
        self.held.entry(prefix).or_insert(StoredBucket {
            digest: new.root(),
            bytes: new.bytes() + new.len() * size_of::<Id>(),
            is_current: true,
            used,
            is_queried,
            ancestors: Arc::default(),
        })
    }

    /// Fetches a new bucket, or brings a stored bucket up to date, as far as `trie` shows it.
    ///
    /// The requests depend on the prefix and on the page, and not on the name for which the bucket is wanted.
    pub fn update(
        &mut self,
        prefix: KeyPrefix,
        trie: &mut PartialTrie,
        now: Timestamp,
    ) -> BucketUpdate {
        let mut ancestors = Vec::new();
        for path in prefix.ancestor_paths() {
            let Some(hash) = trie.hidden.get(&path).copied() else {
                ancestors.push(trie.opened.get(&path).copied().unwrap_or(Id::ZERO));
                continue;
            };
            let depth = path.len();
            let bytes_max = match self.held.get_mut(&prefix) {
                Some(bucket) if bucket.ancestors.get(depth) == Some(&hash) => {
                    ancestors.extend(&bucket.ancestors[depth..]);
                    (bucket.ancestors, bucket.is_current) = (ancestors.into(), true);
                    return BucketUpdate::Done;
                }
                // A new bucket saves round trips, and a stored bucket saves bytes.
                None if depth + 2 <= prefix.depth() => TWO_LEVELS_BYTES,
                _ => 0,
            };
            return BucketUpdate::Missing(vec![Want { path, hash, bytes_max }]);
        }
        let subtrees: Vec<Path> = prefix.subtree_paths().collect();
        let mut same = Vec::new();
        let mut missing = Vec::new();
        for (path, hash) in subtrees.iter().flat_map(|path| trie.missing_subtrees_below(path)) {
            if self.leaves.hash_at(path) == Some(*hash) {
                same.push(path.clone());
                continue;
            }
            let had_many = self.held.contains_key(&prefix)
                && self.leaves.leaves_below(path).nth(SMALL_SUBTREE_LEAVES_MAX).is_some();
            let bytes_max = if had_many { 0 } else { PIECE_BYTES_MAX };
            missing.push(Want { path: path.clone(), hash: *hash, bytes_max });
        }
        let kept = same.iter().flat_map(|path| self.leaves.leaves_below(path));
        let fetched = trie.leaves_with_prefix(prefix).map(|(key, value)| (key, &value[..]));
        let leaves: Vec<(&Id, &[u8])> = kept.chain(fetched).collect();
        let bytes: usize = leaves.iter().map(|(_, value)| size_of::<Id>() + value.len()).sum();
        if bytes + missing.len() * 2 * size_of::<Id>() > BUCKET_BYTES_MAX {
            return BucketUpdate::TooLarge;
        }
        if !missing.is_empty() {
            return BucketUpdate::Missing(missing);
        }
        let is_same = trie.leaves_with_prefix(prefix).next().is_none()
            && self.held.get(&prefix).is_some_and(|bucket| bucket.bytes == bytes);
        if !is_same {
            let leaves = leaves.into_iter().map(|(key, value)| (*key, value.into())).collect();
            self.insert(prefix, leaves, now);
        }
        if let Some(bucket) = self.held.get_mut(&prefix) {
            (bucket.ancestors, bucket.is_current) = (ancestors.into(), true);
        }
        // The leaves are kept only once, so the subtrees count as omitted again.
        trie.leaves.retain(|key, _| !prefix.contains(key));
        same.iter().for_each(|path| _ = trie.hidden.remove(path));
        let hashed = |path: Path| self.leaves.hash_at(&path).map(|hash| (path, hash));
        trie.hidden.extend(subtrees.into_iter().filter_map(hashed));
        BucketUpdate::Done
    }
}

fn leaves_with_prefix(trie: &Trie, prefix: KeyPrefix) -> Vec<(Id, Box<[u8]>)> {
    let leaves =
        prefix.subtree_paths().flat_map(|path| trie.leaves_below(&path).collect::<Vec<_>>());
    leaves.map(|(key, value)| (*key, value.into())).collect()
}

#[cfg(test)]
mod tests;
