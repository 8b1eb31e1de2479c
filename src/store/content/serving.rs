//! Reads pieces for peers, and notices when the disk has changed them (C2).
//!
//! A piece is hashed when it is first sent. After that a CRC-32 shows that it is unchanged, at a fraction of the cost.

use std::{
    fs::File,
    io::{self, Read, Seek, SeekFrom},
};

use djdns_base::id::Id;
use djdns_content::{
    limits::CONTENT_PIECE_BYTES,
    tree::{Tree, length},
};

use super::ContentStore;

/// A stored content was found damaged, and now waits for its repair.
#[derive(Debug)]
pub struct DamagedContent;

impl ContentStore {
    /// Some pieces of the whole content with this root, as far as it has them. A damaged content is demoted.
    pub fn read_verified_pieces(
        &self,
        root: &Id,
        first: u32,
        count: u32,
    ) -> Result<Option<Vec<u8>>, DamagedContent> {
        let Some((content, stored)) = self.by_root(root) else { return Ok(None) };
        let pieces = first..first.saturating_add(count);
        let wanted: usize = pieces.clone().map(|piece| length(stored.tree.size(), piece)).sum();
        if wanted == 0 {
            return Ok(None);
        }

        let bytes = match File::open(self.path(&content)) {
            Ok(file) => read_from_piece(file, first, wanted).ok(),
            Err(error) if error.kind() == io::ErrorKind::NotFound => None,
            // The file may be intact: the process may have too many open files.
            Err(_) => return Ok(None),
        };
        if let Some(bytes) = bytes.filter(|bytes| bytes.len() == wanted)
            && pieces
                .zip(bytes.chunks(CONTENT_PIECE_BYTES))
                .all(|(piece, bytes)| self.is_intact(content, &stored.tree, piece, bytes))
        {
            return Ok(Some(bytes));
        }

        tracing::warn!(content = %content.short(), "a stored file is damaged or missing");
        if let Err(error) = self.demote(&content) {
            tracing::warn!(%error, "a damaged file could not be set aside");
        }
        Err(DamagedContent)
    }

    fn is_intact(&self, content: Id, tree: &Tree, piece: u32, bytes: &[u8]) -> bool {
        let checksum = crc32fast::hash(bytes);
        let known = self.lock().checksums.get(&content).and_then(|all| all.get(&piece).copied());
        if known == Some(checksum) {
            return true;
        }
        if !tree.proves(piece, bytes) {
            return false;
        }

        let mut contents = self.lock();
        // The content may have been removed meanwhile.
        if contents.by_hash.contains_key(&content) {
            contents.checksums.entry(content).or_default().insert(piece, checksum);
        }
        true
    }
}

/// Reads at most `wanted` bytes from the start of a piece.
fn read_from_piece(mut file: File, piece: u32, wanted: usize) -> io::Result<Vec<u8>> {
    file.seek(SeekFrom::Start(u64::from(piece) * CONTENT_PIECE_BYTES as u64))?;
    // The kind of the answer is added to it.
    let mut bytes = Vec::with_capacity(wanted + 1);
    file.take(wanted as u64).read_to_end(&mut bytes)?;
    Ok(bytes)
}
