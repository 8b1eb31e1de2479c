//! SHA-256 by the fastest code for this processor, chosen at run time.
//!
//! | processor | one message | independent messages |
//! |---|---|---|
//! | with SHA instructions | the crate sha2 | the same, one by one. With AVX-512, 16 at once |
//! | without them | ring's assembly | 16 at once, in the [`lanes`] of vectors |
//!
//! An unoptimised build has no vector code, so it hashes messages one by one.
//!
//! The vector code is a plain loop that the compiler vectorises, with AVX-512, AVX2, SSE2 or NEON. Its users are the keys of entries, the
//! levels of a trie, and the blocks of sites and songs. Logs, images, bundles and whole files are single messages. To avoid a second hash,
//! a start compares a CRC-32 for the part of a log that was hashed before (`store::verified`). A site's part is hashed again when its file
//! changes, and when it is read more than a minute after its last hash.

use std::{fmt, sync::LazyLock};

use ring::digest::{Context, SHA256};
use sha2::{Digest, Sha256, block_api::compress256};

use super::Id;
use crate::util::octets;

mod lanes;

use lanes::{LANES, LaneStates, SimdSupport};

/// The unit in which SHA-256 reads a message.
pub type Block = [u8; 64];

/// Blocks of the longest message that is padded in place (choice: a node of a trie fits).
const SHORT_MESSAGE_BLOCKS_MAX: usize = 9;
/// Octets that padding adds at least.
const PADDING_BYTES_MIN: usize = 9;

/// The code that computes hashes.
#[derive(Clone, Copy, Debug)]
pub struct HashEngine {
    uses_ring: bool,
    vectors: Option<SimdSupport>,
}

static FASTEST_ENGINE: LazyLock<HashEngine> = LazyLock::new(|| {
    let vectors = SimdSupport::detect().next().filter(|_| !cfg!(unoptimised));
    if has_sha_instructions() {
        return HashEngine {
            uses_ring: false,
            vectors: vectors.filter(|vectors| vectors.beats_sha_instructions()),
        };
    }
    HashEngine {
        // ring has no assembly for other architectures.
        uses_ring: cfg!(any(target_arch = "x86_64", target_arch = "aarch64", target_arch = "arm")),
        vectors,
    }
});

fn has_sha_instructions() -> bool {
    cfg_select! {
        any(target_arch = "x86", target_arch = "x86_64") => is_x86_feature_detected!("sha"),
        target_arch = "aarch64" => std::arch::is_aarch64_feature_detected!("sha2"),
        _ => false,
    }
}

impl Id {
    /// SHA-256 over the concatenation of `parts`. The caller separates domains.
    pub fn hash(parts: &[&[u8]]) -> Id {
        HashEngine::fastest().hash(parts)
    }
}

impl HashEngine {
    /// The fastest engine for this processor.
    #[inline(always)]
    pub fn fastest() -> HashEngine {
        *FASTEST_ENGINE
    }

    /// Every engine that this processor can run.
    pub fn all() -> Vec<HashEngine> {
        let vectors = SimdSupport::detect().map(Some).chain([None]);
        vectors
            .flat_map(|vectors| [false, true].map(|uses_ring| HashEngine { uses_ring, vectors }))
            .collect()
    }

    /// Whether a [`BatchHasher`] is faster than hashing its messages one by one.
    pub fn has_lanes(self) -> bool {
        self.vectors.is_some()
    }

    /// The hash of the concatenation of `parts`.
    #[inline(always)]
    pub fn hash(self, parts: &[&[u8]]) -> Id {
        if !self.uses_ring {
            match parts.iter().map(|part| part.len()).sum::<usize>() {
                0..=119 => return Midstate::INITIAL.finish(pad(&mut [[0; 64]; 2], parts)),
                120..=567 => {
                    return Midstate::INITIAL
                        .finish(pad(&mut [[0; 64]; SHORT_MESSAGE_BLOCKS_MAX], parts));
                }
                _ => {}
            }
        }
        self.hash_streaming(parts)
    }

    fn hash_streaming(self, parts: &[&[u8]]) -> Id {
        let mut hasher = self.new_hasher();
        for part in parts {
            hasher.update(part);
        }
        hasher.finish()
    }

    /// The hash of a [padded](pad) message of `len` octets. `known` is the state after its first `skipped` blocks.
    #[inline(always)]
    pub fn hash_padded(self, blocks: &[Block], len: usize, known: Midstate, skipped: usize) -> Id {
        if self.uses_ring {
            // ring cannot continue from a state, and is faster nevertheless.
            return self.hash_streaming(&[&blocks.as_flattened()[..len]]);
        }
        known.finish(&blocks[skipped..])
    }

    /// The hash of each `size` octets, and of the rest. `size` is a multiple of 64.
    pub fn hash_chunks(self, bytes: &[u8], size: usize) -> Vec<Id> {
        assert!(size.is_multiple_of(64), "a chunk consists of whole blocks");
        let mut hashes = Vec::with_capacity(bytes.len().div_ceil(size));
        let mut padding = [[0; 64]];
        padding[0][0] = 0x80;
        padding[0][56..].copy_from_slice(&(8 * size as u64).to_be_bytes());

        let mut rest = bytes;
        while let Some(vectors) = self.vectors
            && rest.len() / size >= vectors.messages_min(self.uses_ring)
        {
            let count = LANES.min(rest.len() / size);
            let (chunks, after) = rest.split_at(count * size);
            let mut states = LaneStates::new();
            states.update(vectors, &split_into_lanes(chunks.as_chunks().0, count));
            states.update(vectors, &[&padding[..]; LANES]);
            hashes.extend((0..count).map(|lane| states.lane_state(lane).id()));
            rest = after;
        }

        hashes.extend(rest.chunks(size).map(|chunk| self.hash_streaming(&[chunk])));
        hashes
    }

    fn new_hasher(self) -> Hasher {
        match self.uses_ring {
            true => Hasher(HasherBackend::Ring(Context::new(&SHA256))),
            false => Hasher(HasherBackend::Sha2(Sha256::new())),
        }
    }

    /// An empty batch.
    pub fn new_batch(self) -> BatchHasher {
        BatchHasher { engine: self, hashes: Vec::new(), groups: Default::default() }
    }
}

/// Splits blocks into `count` messages of one length. Unused lanes repeat the first message.
fn split_into_lanes(blocks: &[Block], count: usize) -> [&[Block]; LANES] {
    let len = blocks.len() / count;
    let mut messages = [&blocks[..len]; LANES];
    for (lane, message) in messages[..count].iter_mut().enumerate() {
        *message = &blocks[lane * len..][..len];
    }
    messages
}

/// Hashes one message that arrives in parts.
#[derive(Clone)]
pub struct Hasher(HasherBackend);

#[derive(Clone)]
enum HasherBackend {
    Sha2(Sha256),
    Ring(Context),
}

impl Default for Hasher {
    fn default() -> Hasher {
        HashEngine::fastest().new_hasher()
    }
}

impl fmt::Debug for Hasher {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Hasher").finish_non_exhaustive()
    }
}

impl Hasher {
    pub fn update(&mut self, part: &[u8]) {
        match &mut self.0 {
            HasherBackend::Sha2(hasher) => hasher.update(part),
            HasherBackend::Ring(context) => context.update(part),
        }
    }

    pub fn finish(self) -> Id {
        match self.0 {
            HasherBackend::Sha2(hasher) => Id(hasher.finalize().into()),
            HasherBackend::Ring(context) => {
                let mut hash = [0; 32];
                hash.copy_from_slice(context.finish().as_ref());
                Id(hash)
            }
        }
    }
}

/// Hashes independent messages, several at once if the engine has lanes.
pub struct BatchHasher {
    engine: HashEngine,
    /// A hash for each message, or zeros while the message waits in its group.
    hashes: Vec<Id>,
    /// The waiting messages, by their number of blocks.
    groups: [EqualLengthMessages; SHORT_MESSAGE_BLOCKS_MAX],
}

/// At most [`LANES`] padded messages with the same number of blocks.
#[derive(Default)]
struct EqualLengthMessages {
    /// Space for all lanes, with zeros after the messages. Empty until the first message.
    blocks: Vec<Block>,
    /// The index of each message in its batch, and its octets without padding.
    messages: Vec<(usize, usize)>,
}

impl Default for BatchHasher {
    fn default() -> BatchHasher {
        HashEngine::fastest().new_batch()
    }
}

impl BatchHasher {
    /// Adds the concatenation of `parts` as one message.
    #[inline(always)]
    pub fn push(&mut self, parts: &[&[u8]]) {
        let Some(vectors) = self.engine.vectors else {
            return self.hashes.push(self.engine.hash(parts));
        };
        let len: usize = parts.iter().map(|part| part.len()).sum();
        let blocks = (len + PADDING_BYTES_MIN).div_ceil(64);
        let Some(group) = self.groups.get_mut(blocks - 1) else {
            return self.hashes.push(self.engine.hash_streaming(parts));
        };

        if group.blocks.is_empty() {
            group.blocks = vec![[0; 64]; LANES * blocks];
        }
        pad(&mut group.blocks[group.messages.len() * blocks..], parts);
        group.messages.push((self.hashes.len(), len));
        self.hashes.push(Id::ZERO);

        if group.messages.len() == LANES {
            group.hash(self.engine, vectors, &mut self.hashes);
        }
    }

    /// Replaces `hashes` with the hashes of all messages, in order. The batch is empty afterwards.
    pub fn finish_into(&mut self, hashes: &mut Vec<Id>) {
        if let Some(vectors) = self.engine.vectors {
            for group in self.groups.iter_mut().filter(|group| !group.messages.is_empty()) {
                group.hash(self.engine, vectors, &mut self.hashes);
            }
        }
        hashes.clear();
        std::mem::swap(hashes, &mut self.hashes);
    }
}

impl EqualLengthMessages {
    /// Hashes and removes the messages. There is at least one.
    fn hash(&mut self, engine: HashEngine, vectors: SimdSupport, hashes: &mut [Id]) {
        let count = self.messages.len();
        let used = count * self.blocks.len() / LANES;
        let padded = split_into_lanes(&self.blocks[..used], count);
        if count >= vectors.messages_min(engine.uses_ring) {
            let mut states = LaneStates::new();
            states.update(vectors, &padded);
            for (lane, (index, _)) in self.messages.iter().enumerate() {
                hashes[*index] = states.lane_state(lane).id();
            }
        } else {
            for ((index, len), blocks) in self.messages.iter().zip(padded) {
                hashes[*index] = engine.hash_padded(blocks, *len, Midstate::INITIAL, 0);
            }
        }

        self.blocks[..used].as_flattened_mut().fill(0);
        self.messages.clear();
    }
}

/// The state of SHA-256 after whole blocks. A page has millions of short hashes, and the general hasher takes half as long
/// again for each.
#[derive(Clone, Copy)]
pub struct Midstate([u32; 8]);

impl Midstate {
    /// The state before the first block (FIPS 180-4 section 5.3.3).
    pub const INITIAL: Midstate = Midstate([
        0x6a09_e667,
        0xbb67_ae85,
        0x3c6e_f372,
        0xa54f_f53a,
        0x510e_527f,
        0x9b05_688c,
        0x1f83_d9ab,
        0x5be0_cd19,
    ]);

    /// The state after these further blocks.
    #[inline(always)]
    pub fn absorb_blocks(mut self, blocks: &[Block]) -> Midstate {
        compress256(&mut self.0, blocks);
        self
    }

    /// The hash of a message that ends with these blocks, the last of which is padded.
    #[inline(always)]
    fn finish(self, blocks: &[Block]) -> Id {
        self.absorb_blocks(blocks).id()
    }

    /// The hash, if this is the state after the padding.
    #[inline(always)]
    fn id(self) -> Id {
        let mut hash = [0; 32];
        for (n, place) in hash.as_chunks_mut().0.iter_mut().enumerate() {
            *place = self.0[n].to_be_bytes();
        }
        Id(hash)
    }
}

/// Writes parts and their padding into zeroed blocks (FIPS 180-4 section 5.1.1). Returns the blocks that they take.
#[inline(always)]
pub fn pad<'b>(blocks: &'b mut [Block], parts: &[&[u8]]) -> &'b [Block] {
    let octets = blocks.as_flattened_mut();
    let mut len = 0;
    for part in parts {
        octets::copy(&mut octets[len..len + part.len()], part);
        len += part.len();
    }
    octets[len] = 0x80;
    let end = (len + PADDING_BYTES_MIN).next_multiple_of(64);
    octets::copy(&mut octets[end - 8..end], &(8 * len as u64).to_be_bytes());
    &blocks[..end / 64]
}

#[cfg(test)]
mod tests {
    use proptest::{collection::vec, prelude::*};

    use super::*;

    fn plain(message: &[u8]) -> Id {
        Id(Sha256::digest(message).into())
    }

    fn sample(len: usize, seed: usize) -> Vec<u8> {
        (seed..seed + len).map(|n| (n * 7 + n / 251) as u8).collect()
    }

    #[test]
    fn every_engine_hashes_every_length() {
        for len in 0..700 {
            let message = sample(len, len);
            let (first, second) = message.split_at(len / 3);
            for engine in HashEngine::all() {
                assert_eq!(engine.hash(&[first, second]), plain(&message), "{engine:?}, {len}");
            }
        }
    }

    #[test]
    fn every_lane_is_right_at_the_ends_of_blocks() {
        for len in [0, 55, 56, 64, 119, 120, 513, 567, 568] {
            let messages: Vec<Vec<u8>> = (0..=LANES).map(|seed| sample(len, seed)).collect();
            let expected: Vec<Id> = messages.iter().map(|message| plain(message)).collect();
            for engine in HashEngine::all() {
                let mut batch = engine.new_batch();
                let mut hashes = Vec::new();
                messages.iter().for_each(|message| batch.push(&[message]));
                batch.finish_into(&mut hashes);
                assert_eq!(hashes, expected, "{engine:?}, {len}");
            }
        }
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(24))]

        #[test]
        fn a_batch_has_the_plain_hashes_in_order(
            rounds in vec(vec(prop_oneof![4 => 0..130usize, 1 => 0..700usize], 0..80), 2),
            seed in 0..1000usize,
        ) {
            for engine in HashEngine::all() {
                let mut batch = engine.new_batch();
                let mut hashes = Vec::new();
                for lengths in &rounds {
                    let mut expected = Vec::new();
                    for (n, len) in lengths.iter().enumerate() {
                        let message = sample(*len, seed + n);
                        batch.push(&[&message[..len / 2], &message[len / 2..]]);
                        expected.push(plain(&message));
                    }
                    batch.finish_into(&mut hashes);
                    prop_assert_eq!(&hashes, &expected, "{:?}", engine);
                }
            }
        }

        #[test]
        fn chunks_have_the_plain_hashes(bytes in vec(any::<u8>(), 0..5000), blocks in 1..4usize) {
            let size = 64 * blocks;
            let expected: Vec<Id> = bytes.chunks(size).map(plain).collect();
            for engine in HashEngine::all() {
                prop_assert_eq!(&engine.hash_chunks(&bytes, size), &expected, "{:?}", engine);
            }
        }
    }
}
