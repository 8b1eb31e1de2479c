//! The vote journal: the highest seal of each page that each node key has signed (S5).
//!
//! There is one small file per page, and one per page and key for the height that is being decided with other
//! nodes. They are outside the page's directory, so that they survive the removal of the
//! page and a truncated log. A vote binds only the key that gave it, even if other keys were used in between.
//! A copied data directory with a new key may therefore sign heights at which the old key has signed already.
//! Seals are opaque here.

use djdns_base::{id::Id, key::RawKey, util::mutex::lock};

use super::{
    Store,
    atomic_file::{self, Magic},
    report::{StoreError, io_error_context},
};
use crate::limits::JOURNAL_KEYS_MAX;

const VOTES_DIR: &str = "votes";
const MAGIC: Magic = *b"djdnsvo2";
/// The votes of a key at the height that it votes on. The content is opaque.
const MAGIC_OPEN_HEIGHT: Magic = *b"djdnshe1";
/// A single vote without a key, which counts as a vote of the key that asks.
const MAGIC_KEYLESS: Magic = *b"djdnsvo1";

/// The highest seal that a node key has signed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Vote {
    pub height: u64,
    pub seal: Id,
}

impl Store {
    /// The last seal of a page that this key has signed, if any.
    ///
    /// # Errors
    /// [`StoreError::JournalDamaged`], or a disk error.
    pub fn vote(&self, page: &Id, key: &RawKey) -> Result<Option<Vote>, StoreError> {
        let votes = self.read_last_votes(page, key)?;
        Ok(votes.into_iter().find(|(signer, _)| signer == key).map(|(_, vote)| vote))
    }

    /// A key's stored state of the height of a page on which it voted last, if there is any.
    ///
    /// # Errors
    /// [`StoreError::JournalDamaged`], or a disk error.
    pub fn open_height(&self, page: &Id, key: &RawKey) -> Result<Option<Vec<u8>>, StoreError> {
        let path = self.open_height_path(page, key);
        if !self.disk.exists(&path).map_err(io_error_context("look for", &path))? {
            return Ok(None);
        }
        let content = atomic_file::read(&*self.disk, &path, &MAGIC_OPEN_HEIGHT)?;
        content.map(Some).ok_or(StoreError::JournalDamaged(path))
    }

    /// The file of [`Store::open_height`].
    pub fn open_height_path(&self, page: &Id, key: &RawKey) -> std::path::PathBuf {
        self.dir.join(VOTES_DIR).join(open_height_file_name(page, key))
    }

    /// Replaces what a key has stored about the height on which it votes, durably.
    ///
    /// # Errors
    /// [`StoreError`]. The earlier content remains.
    pub fn note_open_height(
        &self,
        page: &Id,
        key: &RawKey,
        content: &[u8],
    ) -> Result<(), StoreError> {
        let _one_at_a_time = lock(&self.require_writer()?.structure);
        let dir = self.ensure_dir(VOTES_DIR)?;
        atomic_file::write(
            &*self.disk,
            &dir,
            &open_height_file_name(page, key),
            &MAGIC_OPEN_HEIGHT,
            content,
        )
    }

    /// Records the last seal that this key has signed, durably. Beyond [`JOURNAL_KEYS_MAX`] keys, those that
    /// have not signed for longest are dropped.
    ///
    /// # Errors
    /// [`StoreError`]. The previous votes remain. A damaged journal is left unchanged, because its votes are
    /// unknown.
    pub fn note_vote(&self, page: &Id, key: &RawKey, vote: Vote) -> Result<(), StoreError> {
        let _one_at_a_time = lock(&self.require_writer()?.structure);
        let mut votes = self.read_last_votes(page, key)?;
        votes.retain(|(signer, _)| signer != key);
        votes.insert(0, (*key, vote));
        votes.truncate(JOURNAL_KEYS_MAX);
        let dir = self.ensure_dir(VOTES_DIR)?;
        atomic_file::write(&*self.disk, &dir, &page.to_string(), &MAGIC, &encode(&votes))
    }

    /// The last vote of every key, newest first.
    fn read_last_votes(&self, page: &Id, key: &RawKey) -> Result<Vec<(RawKey, Vote)>, StoreError> {
        let path = self.dir.join(VOTES_DIR).join(page.to_string());
        if !self.disk.exists(&path).map_err(io_error_context("look for", &path))? {
            return Ok(Vec::new());
        }
        let votes = match atomic_file::read(&*self.disk, &path, &MAGIC)? {
            Some(content) => decode(&content),
            None => {
                let keyless = atomic_file::read(&*self.disk, &path, &MAGIC_KEYLESS)?;
                keyless.and_then(|content| Some(vec![(*key, decode_vote(&content)?)]))
            }
        };
        votes.ok_or(StoreError::JournalDamaged(path))
    }
}

/// Whether the bytes of a file in `votes` are intact.
pub(super) fn is_intact_file(bytes: &[u8]) -> bool {
    let magics = [MAGIC, MAGIC_OPEN_HEIGHT, MAGIC_KEYLESS];
    magics.iter().any(|magic| atomic_file::verify_and_strip_header(bytes, magic).is_some())
}

fn open_height_file_name(page: &Id, key: &RawKey) -> String {
    format!("{page}-{}", Id::from_bytes(key.0))
}

fn encode(votes: &[(RawKey, Vote)]) -> Vec<u8> {
    let row = |(key, vote): &(RawKey, Vote)| {
        [&key.0[..], &vote.height.to_be_bytes(), vote.seal.as_bytes()].concat()
    };
    votes.iter().flat_map(row).collect()
}

/// Decodes rows of key, height and seal. There have to be 1 to [`JOURNAL_KEYS_MAX`] rows with different keys.
fn decode(content: &[u8]) -> Option<Vec<(RawKey, Vote)>> {
    const ROW_BYTES: usize = 32 + 8 + 32;
    let row = |row: &[u8]| {
        let (key, vote) = row.split_first_chunk::<32>()?;
        Some((RawKey(*key), decode_vote(vote)?))
    };
    let votes: Vec<(RawKey, Vote)> = content.chunks(ROW_BYTES).map(row).collect::<Option<_>>()?;
    let is_new = |n: usize| votes[..n].iter().all(|(key, _)| *key != votes[n].0);
    let is_sound = (1..=JOURNAL_KEYS_MAX).contains(&votes.len()) && (0..votes.len()).all(is_new);
    is_sound.then_some(votes)
}

fn decode_vote(bytes: &[u8]) -> Option<Vote> {
    let (height, seal) = bytes.split_first_chunk::<8>()?;
    let seal = Id::from_bytes(seal.try_into().ok()?);
    Some(Vote { height: u64::from_be_bytes(*height), seal })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn journal_round_trip() {
        let votes = |keys: usize| -> Vec<(RawKey, Vote)> {
            let vote = |n| Vote { height: n, seal: Id::from_bytes([9; 32]) };
            (0..keys).map(|n| (RawKey([n as u8; 32]), vote(n as u64))).collect()
        };
        let check = |keys: usize, is_read: bool| {
            let votes = votes(keys);
            assert_eq!(decode(&encode(&votes)), is_read.then_some(votes), "{keys}");
        };
        check(0, false);
        check(1, true);
        check(JOURNAL_KEYS_MAX, true);
        check(JOURNAL_KEYS_MAX + 1, false);
        let bytes = encode(&votes(2));
        assert_eq!(bytes[..72], [[0; 32].as_slice(), &[0; 8], &[9; 32]].concat());
        for length in 1..bytes.len() {
            assert_eq!(decode(&bytes[..length]).is_some(), length == 72, "{length}");
        }
        assert_eq!(decode(&[&bytes[..72], &bytes[..72]].concat()), None, "one key twice");
    }
}
