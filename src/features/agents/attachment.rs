//! Inputs and results of tasks: short ones travel in the message, long ones are content (A4).
//!
//! Content is encrypted, because every node that learns its hash could fetch it. Each chunk is sealed with
//! ChaCha20-Poly1305 under a key that only the message names; the nonce has its number, and whether it is the last one.

use chacha20poly1305::{
    ChaCha20Poly1305,
    aead::{Aead, KeyInit},
};
use djdns_base::id::Id;
use djdns_page::{codec::tagged, entry::Rdata};
use serde::{Deserialize, Serialize};

use super::limits::{ATTACHMENT_BYTES_MAX, ATTACHMENT_CHUNK_BYTES, ATTACHMENT_INLINE_BYTES_MAX};

/// Bytes that the encryption adds to each chunk.
const TAG_BYTES: usize = 16;
/// The longest file that is within [`ATTACHMENT_BYTES_MAX`] when it is encrypted.
pub(crate) const PLAIN_BYTES_MAX: u64 = ATTACHMENT_BYTES_MAX
    - ATTACHMENT_BYTES_MAX.div_ceil((ATTACHMENT_CHUNK_BYTES + TAG_BYTES) as u64) * TAG_BYTES as u64;

tagged! {
    /// An input or a result.
    #[derive(Clone, Debug, PartialEq, Eq)]
    pub enum Attachment {
        /// The bytes.
        1 => Inline(Rdata),
        /// Where they are, encrypted.
        2 => Content(SealedContent),
    }
}

/// Encrypted content, and its key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SealedContent {
    /// The SHA-256 of the encrypted bytes.
    pub content: Id,
    /// Their number.
    pub size: u64,
    /// Their hash tree's root (C1).
    pub root: Id,
    pub key: Rdata,
}

/// Encrypts or decrypts a stream of bytes, one chunk after the other.
pub(crate) struct Chunks {
    cipher: ChaCha20Poly1305,
    number: u64,
    rest: Vec<u8>,
    /// Bytes of a chunk as it comes in.
    length: usize,
    is_sealing: bool,
}

/// The bytes are not those that were encrypted with this key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the file is damaged, or its key is wrong")]
pub(crate) struct Unreadable;

impl Attachment {
    /// Whether the limits hold.
    pub(crate) fn is_valid(&self) -> bool {
        match self {
            Attachment::Inline(bytes) => bytes.0.len() <= ATTACHMENT_INLINE_BYTES_MAX,
            Attachment::Content(content) => {
                content.key.0.len() == 32 && (1..=ATTACHMENT_BYTES_MAX).contains(&content.size)
            }
        }
    }

    /// Bytes before the encryption.
    pub fn length(&self) -> u64 {
        match self {
            Attachment::Inline(bytes) => bytes.0.len() as u64,
            Attachment::Content(content) => {
                let chunk = (ATTACHMENT_CHUNK_BYTES + TAG_BYTES) as u64;
                content.size.saturating_sub(content.size.div_ceil(chunk) * TAG_BYTES as u64)
            }
        }
    }

    /// The content, if it is one.
    pub fn content(&self) -> Option<&SealedContent> {
        match self {
            Attachment::Inline(_) => None,
            Attachment::Content(content) => Some(content),
        }
    }
}

impl Chunks {
    /// Encrypts with a key that was never used before.
    pub(crate) fn seal(key: &[u8; 32]) -> Chunks {
        Chunks::new(key, ATTACHMENT_CHUNK_BYTES, true)
    }

    /// Decrypts.
    pub(crate) fn open(key: &[u8; 32]) -> Chunks {
        Chunks::new(key, ATTACHMENT_CHUNK_BYTES + TAG_BYTES, false)
    }

    fn new(key: &[u8; 32], length: usize, is_sealing: bool) -> Chunks {
        let cipher = ChaCha20Poly1305::new(&(*key).into());
        Chunks { cipher, number: 0, rest: Vec::new(), length, is_sealing }
    }

    /// Takes bytes, and returns those that are ready.
    ///
    /// # Errors
    /// [`Unreadable`].
    pub(crate) fn push(&mut self, bytes: &[u8]) -> Result<Vec<u8>, Unreadable> {
        self.rest.extend(bytes);
        let mut ready = Vec::new();
        // The last chunk is not known before the end.
        while self.rest.len() > self.length {
            let later = self.rest.split_off(self.length);
            let chunk = std::mem::replace(&mut self.rest, later);
            ready.extend(self.encrypt_or_decrypt(&chunk, false)?);
        }
        Ok(ready)
    }

    /// Returns the last bytes.
    ///
    /// # Errors
    /// [`Unreadable`], also when the end is missing.
    pub(crate) fn finish(mut self) -> Result<Vec<u8>, Unreadable> {
        let rest = std::mem::take(&mut self.rest);
        self.encrypt_or_decrypt(&rest, true)
    }

    fn encrypt_or_decrypt(&mut self, chunk: &[u8], is_last: bool) -> Result<Vec<u8>, Unreadable> {
        let mut nonce = [0; 12];
        nonce[..8].copy_from_slice(&self.number.to_be_bytes());
        nonce[8] = is_last.into();
        self.number += 1;
        let converted = match self.is_sealing {
            true => self.cipher.encrypt(&nonce.into(), chunk),
            false => self.cipher.decrypt(&nonce.into(), chunk),
        };
        converted.map_err(|_| Unreadable)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const KEY: [u8; 32] = [7; 32];

    fn convert(mut chunks: Chunks, bytes: &[u8]) -> Result<Vec<u8>, Unreadable> {
        let mut all = Vec::new();
        for part in bytes.chunks(50_000) {
            all.extend(chunks.push(part)?);
        }
        all.extend(chunks.finish()?);
        Ok(all)
    }

    /// A4 accepts: encrypted content of any length.
    #[test]
    fn what_is_sealed_opens() {
        for length in [0, 1, ATTACHMENT_CHUNK_BYTES, ATTACHMENT_CHUNK_BYTES + 1, 300_000] {
            let bytes: Vec<u8> = (0..length).map(|n| n as u8).collect();
            let sealed = convert(Chunks::seal(&KEY), &bytes).unwrap();
            let chunks = length.div_ceil(ATTACHMENT_CHUNK_BYTES).max(1);
            assert_eq!(sealed.len(), length + chunks * TAG_BYTES);
            assert_eq!(convert(Chunks::open(&KEY), &sealed), Ok(bytes));
        }
    }

    /// A4 refuses: content that was changed, cut at a chunk's end, or reordered.
    #[test]
    fn changed_content_does_not_open() {
        let sealed = convert(Chunks::seal(&KEY), &[5; 200_000]).unwrap();
        let open = |bytes: &[u8]| convert(Chunks::open(&KEY), bytes);
        let whole = ATTACHMENT_CHUNK_BYTES + TAG_BYTES;
        assert_eq!(open(&sealed[..whole]), Err(Unreadable));
        assert_eq!(open(&sealed[whole..]), Err(Unreadable));
        let mut changed = sealed.clone();
        changed[100_000] ^= 1;
        assert_eq!(open(&changed), Err(Unreadable));
        assert_eq!(convert(Chunks::open(&[8; 32]), &sealed), Err(Unreadable));
    }
}
