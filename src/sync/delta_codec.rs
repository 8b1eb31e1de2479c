//! Delta compression of lists of statements and seals.
//!
//! Statements of one page repeat the page id, the keys of their authors, and the seals that they refer to. Each item is
//! encoded as steps: new bytes, a copy from the history, or the version of the last owner (G3), which the reader
//! computes. The history has all earlier bytes, the ids of earlier operations as a batch lists them, and a context that
//! both sides know. The result is identical byte for byte, so ids and signatures stay valid.
//!
//! ```text
//! item   (length << 1 | ids) step*          ids: first append the ids of the items before to the history
//! step   (count << 2 | 0) bytes             new
//!        (count << 2 | 1) distance          copied from this distance back in the history
//!        (count << 2 | 2)                   the version of the owner of `count` octets before it
//! ```
//! Numbers are encoded like the lengths in [`trie_codec`](djdns_page::trie_codec).

use std::collections::HashMap;

use djdns_base::{
    id::{Id, Kind},
    key::PublicKey,
};
use djdns_governance::{envelope::Envelope, limits::BATCH_BYTES_MAX, seal::SealRecord};
use djdns_page::{
    Page, codec,
    name::Owner,
    origin_version,
    trie_codec::{PartsRefusal, read_length, take_bytes, write_length},
};

/// Why packed items are refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum PackRefusal {
    #[error(transparent)]
    Numbers(#[from] PartsRefusal),
    #[error("the peer's update is larger than {0} bytes when unpacked")]
    TooLarge(usize),
    #[error("the peer's update has more than {0} items")]
    TooMany(usize),
    #[error("the peer's compressed update is malformed: it copies bytes that are out of range")]
    NoCopy,
    #[error("the peer's update is malformed: it refers to a new name without giving the name")]
    NoOwner,
    #[error("the peer's compressed update is malformed: an instruction is empty or unknown")]
    NoStep,
}

/// The context that both sides know: the page, and bytes that items may copy.
pub struct Common {
    versions: SharedEntryVersions,
    history: Vec<u8>,
}

/// The versions of entries that both sides know (G3).
pub(super) enum SharedEntryVersions {
    /// The origin versions of the page with this id.
    Origin(Id),
    /// Those under the reader's newest seal.
    Sealed(Box<Page>),
    /// Some of the same, for the writer, which has that state no longer.
    Replaced(HashMap<Owner, Id>),
}

/// The minimum length of a copy. Fewer bytes are shorter as new ones.
const COPY_BYTES_MIN: usize = 5;
/// The minimum and maximum slots of the match table, as powers of two (choice: 2 KiB to 2 MiB).
const MATCH_TABLE_SLOTS_MIN: usize = 1 << 8;
const MATCH_TABLE_SLOTS_MAX: usize = 1 << 18;
/// The encoding of an id in a list begins with this.
const ID_PREFIX: [u8; 2] = [0xc4, 32];

const LITERAL_TAG: usize = 0;
const COPY_TAG: usize = 1;
const VERSION_TAG: usize = 2;

impl Common {
    /// The context of a page: its id.
    pub fn page(page: &Id) -> Common {
        Common { versions: SharedEntryVersions::Origin(*page), history: codec::encode(page) }
    }

    /// Adds the reader's newest seal with the versions under it, and the writer's node key.
    pub(super) fn with_base(
        mut self,
        seal: &Id,
        versions: SharedEntryVersions,
        writer: &PublicKey,
    ) -> Common {
        self.history.extend(codec::encode(seal));
        self.history.extend(codec::encode(&writer.raw()));
        Common { versions, ..self }
    }

    /// Adds the lists of operations of these batches, which both sides hold.
    #[must_use]
    pub(crate) fn with_batches<'i>(
        mut self,
        batches: impl IntoIterator<Item = (&'i Id, &'i [Id])>,
    ) -> Common {
        for (id, operations) in batches {
            self.history.extend(codec::encode(id));
            self.history.extend(codec::encode(operations));
        }
        self
    }
}

/// The bytes so far, and the ids of items that are not appended yet.
struct CompressionHistory {
    versions: SharedEntryVersions,
    bytes: Vec<u8>,
    ids: Vec<u8>,
}

impl CompressionHistory {
    fn new(common: Common) -> CompressionHistory {
        CompressionHistory { versions: common.versions, bytes: common.history, ids: Vec::new() }
    }

    fn queue_item_id(&mut self, from: usize) {
        if let Some(id) = statement_id(&self.bytes[from..]) {
            self.ids.extend(ID_PREFIX);
            self.ids.extend(id.as_bytes());
        }
    }

    fn append_queued_ids(&mut self) {
        self.bytes.append(&mut self.ids);
    }

    /// The version of the owner at the end of the history, before the head of an id.
    fn version_for_last_owner(&self, owner_bytes: usize) -> Option<Id> {
        let before = self.bytes.strip_suffix(&ID_PREFIX)?;
        let owner = &before[before.len().checked_sub(owner_bytes)?..];
        let owner = Owner::from_wire(owner).ok()?;
        match &self.versions {
            SharedEntryVersions::Origin(page) => Some(origin_version(page, &owner)),
            SharedEntryVersions::Sealed(page) => Some(page.version(&owner)),
            SharedEntryVersions::Replaced(versions) => versions.get(&owner).copied(),
        }
    }
}

/// Packs items.
pub fn pack<'i>(items: impl IntoIterator<Item = &'i [u8]>, common: Common) -> Vec<u8> {
    let items: Vec<&[u8]> = items.into_iter().collect();
    let history = CompressionHistory::new(common);
    let bytes = history.bytes.len() + items.iter().map(|item| item.len()).sum::<usize>();
    let mut packer =
        DeltaEncoder { history, places: MatchTable::for_bytes(bytes), seen: 0, out: Vec::new() };
    items.into_iter().for_each(|item| packer.encode_item(item));
    packer.out
}

struct DeltaEncoder {
    history: CompressionHistory,
    places: MatchTable,
    /// The end of the indexed part of the history.
    seen: usize,
    out: Vec<u8>,
}

/// The match table: the last places of each short sequence of bytes.
///
/// If more than two places share a slot, the oldest is dropped. Then a copy may be missed, which only makes the result
/// longer. A peer that causes collisions on purpose makes its own data longer.
struct MatchTable {
    /// The last two places, the newer first, each plus one; 0: none.
    slots: Vec<[u32; 2]>,
}

impl MatchTable {
    /// Creates at least two slots for each byte of data, within the limits.
    fn for_bytes(bytes: usize) -> MatchTable {
        let slots =
            bytes.saturating_mul(2).checked_next_power_of_two().unwrap_or(MATCH_TABLE_SLOTS_MAX);
        MatchTable {
            slots: vec![[0; 2]; slots.clamp(MATCH_TABLE_SLOTS_MIN, MATCH_TABLE_SLOTS_MAX)],
        }
    }

    fn slot(&self, head: [u8; COPY_BYTES_MIN]) -> usize {
        let [a, b, c, d, e] = head;
        let word = u64::from_le_bytes([a, b, c, d, e, 0, 0, 0]);
        // Multiplicative hashing (Knuth, TAOCP 6.4): the upper bits depend on all of the word.
        let hash = word.wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 32;
        hash as usize & (self.slots.len() - 1)
    }

    /// The last place of these bytes in the history.
    fn find_match(&self, head: [u8; COPY_BYTES_MIN], history: &[u8]) -> Option<usize> {
        let places = self.slots[self.slot(head)].iter();
        let mut places = places.filter_map(|place| (*place as usize).checked_sub(1));
        places.find(|place| history[*place..].starts_with(&head))
    }

    fn insert(&mut self, head: [u8; COPY_BYTES_MIN], place: usize) {
        let slot = self.slot(head);
        self.slots[slot] = [u32::try_from(place + 1).unwrap_or(0), self.slots[slot][0]];
    }
}

impl DeltaEncoder {
    fn encode_item(&mut self, item: &[u8]) {
        let lists_ids = item.get(1) != Some(&(Kind::Operation as u8));
        if lists_ids {
            self.history.append_queued_ids();
        }
        write_length(item.len() << 1 | usize::from(lists_ids), &mut self.out);
        let start = self.history.bytes.len();
        let mut at = 0;
        let mut new = 0;
        while at < item.len() {
            self.update_match_table();
            let (kind, count, distance) = self.find_best_match(&item[at..]);
            if kind == LITERAL_TAG {
                self.history.bytes.push(item[at]);
                at += 1;
                continue;
            }
            self.write_literal(&item[new..at]);
            let bytes = if kind == VERSION_TAG { 32 } else { count };
            write_length(count << 2 | kind, &mut self.out);
            if kind == COPY_TAG {
                write_length(distance, &mut self.out);
            }
            self.history.bytes.extend(&item[at..at + bytes]);
            at += bytes;
            new = at;
        }
        self.write_literal(&item[new..]);
        self.history.queue_item_id(start);
    }

    fn write_literal(&mut self, bytes: &[u8]) {
        if !bytes.is_empty() {
            write_length(bytes.len() << 2 | LITERAL_TAG, &mut self.out);
            self.out.extend(bytes);
        }
    }

    /// The best step for the rest of an item.
    fn find_best_match(&self, rest: &[u8]) -> (usize, usize, usize) {
        let history = &self.history.bytes;
        if let Some(owner) = self.trailing_owner_len(rest) {
            return (VERSION_TAG, owner, 0);
        }
        let found = rest.first_chunk().and_then(|head| self.places.find_match(*head, history));
        let Some(from) = found else { return (LITERAL_TAG, 0, 0) };
        let equal = history[from..].iter().zip(rest).take_while(|(a, b)| a == b).count();
        (COPY_TAG, equal, history.len() - from)
    }

    /// The length of the owner at the end of the history, if its version follows.
    fn trailing_owner_len(&self, rest: &[u8]) -> Option<usize> {
        let before = self.history.bytes.strip_suffix(&ID_PREFIX)?;
        // An owner is encoded as `bin 8`, with at most 254 octets.
        let is_head = |n: &usize| {
            let head = before.len().checked_sub(n + 2).map(|at| &before[at..at + 2]);
            head == Some(&[0xc4, *n as u8])
        };
        let is_version = |n: &usize| {
            self.history
                .version_for_last_owner(*n)
                .is_some_and(|version| rest.starts_with(version.as_bytes()))
        };
        (1..=254).filter(is_head).find(is_version)
    }

    /// Adds the new part of the history to the match table.
    fn update_match_table(&mut self) {
        let history = &self.history.bytes;
        while let Some(head) = history[self.seen..].first_chunk() {
            self.places.insert(*head, self.seen);
            self.seen += 1;
        }
    }
}

/// Unpacks items with `bytes_max` bytes at most in total.
///
/// # Errors
/// Any [`PackRefusal`].
pub fn unpack(
    mut packed: &[u8],
    common: Common,
    bytes_max: usize,
    items_max: usize,
) -> Result<Vec<Vec<u8>>, PackRefusal> {
    let mut history = CompressionHistory::new(common);
    let mut items = Vec::new();
    let mut free_bytes = bytes_max;
    while !packed.is_empty() {
        if items.len() == items_max {
            return Err(PackRefusal::TooMany(items_max));
        }
        let head = read_length(&mut packed)?;
        let length = head >> 1;
        free_bytes = free_bytes.checked_sub(length).ok_or(PackRefusal::TooLarge(bytes_max))?;
        if head & 1 == 1 {
            history.append_queued_ids();
        }
        let start = history.bytes.len();
        while history.bytes.len() < start + length {
            decode_step(&mut packed, &mut history, start + length)?;
        }
        items.push(history.bytes[start..].to_vec());
        history.queue_item_id(start);
    }
    Ok(items)
}

/// Reads one step of an item that ends at `end`.
fn decode_step(
    packed: &mut &[u8],
    history: &mut CompressionHistory,
    end: usize,
) -> Result<(), PackRefusal> {
    let head = read_length(packed)?;
    let kind = head & 3;
    let count = head >> 2;
    let bytes = if kind == VERSION_TAG { 32 } else { count };
    if count == 0 {
        return Err(PackRefusal::NoStep);
    }
    if bytes > end - history.bytes.len() {
        return Err(PackRefusal::NoCopy);
    }
    match kind {
        LITERAL_TAG => history.bytes.extend(take_bytes(packed, count)?),
        COPY_TAG => {
            let distance = read_length(packed)?;
            let from = history.bytes.len().checked_sub(distance);
            let from = from.filter(|_| count <= distance).ok_or(PackRefusal::NoCopy)?;
            history.bytes.extend_from_within(from..from + count);
        }
        VERSION_TAG => {
            let version = history.version_for_last_owner(count).ok_or(PackRefusal::NoOwner)?;
            history.bytes.extend(version.as_bytes());
        }
        _ => return Err(PackRefusal::NoStep),
    }
    Ok(())
}

/// The id of an encoded statement or seal record. Nothing else is checked.
pub fn statement_id(bytes: &[u8]) -> Option<Id> {
    if let Ok(envelope) = Envelope::decode(bytes, BATCH_BYTES_MAX) {
        return Some(envelope.id(Kind::from_tag(envelope.kind)?));
    }
    SealRecord::decode(bytes).ok().map(|record| record.seal.id())
}

#[cfg(test)]
mod tests;
