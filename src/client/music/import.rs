//! Sends files to the node's content store.

use std::{fs::File, io::Read, path::Path};

use super::requests::{content, done};
use crate::{
    client::{Client, ClientError, Result},
    content::tree::Digester,
    control::content::{ContentAnswer, ContentRequest, Stored},
    limits::{CONTENT_BYTES_MAX, CONTENT_PIECE_BYTES},
    page::entry::Rdata,
};

/// Bytes that are sent to the node in one request.
const PART_BYTES: usize = 4 * CONTENT_PIECE_BYTES;

/// Stores many files. They are on disk when [`Import::finish`] returns.
pub struct Import {
    dry_run: bool,
}

impl Import {
    /// With `dry_run`, files are only hashed.
    pub fn new(dry_run: bool) -> Import {
        Import { dry_run }
    }

    /// Stores a file, and reports the progress of a large one.
    pub fn file(&mut self, client: &mut Client, path: &Path) -> Result<Stored> {
        store_file(client, path, self.dry_run)
    }

    /// Stores bytes, such as a picture.
    pub fn bytes(&mut self, client: &mut Client, bytes: &[u8]) -> Result<Stored> {
        store(client, bytes, &mut |_| {}, bytes.len() as u64, self.dry_run)
    }

    /// Waits until all files are on disk.
    pub fn finish(self, _client: &mut Client) -> Result<()> {
        Ok(())
    }
}

fn store_file(client: &mut Client, path: &Path, dry_run: bool) -> Result<Stored> {
    let failed = |error: std::io::Error| ClientError::file("read", path, &error);
    let file = File::open(path).map_err(failed)?;
    let size = file.metadata().map_err(failed)?.len();
    if size > CONTENT_BYTES_MAX {
        let (path, most) = (path.display(), CONTENT_BYTES_MAX >> 30);
        return Err(ClientError::refused(format!(
            "{path} is too large\nThe limit for a track is {most} GiB"
        )));
    }
    let mut progress = client.progress();
    let label = if dry_run { "hashing" } else { "storing" };
    store(client, file, &mut |done| progress.tell(label, done, size), size, dry_run)
}

/// Sends bytes to the node, or only hashes them.
fn store(
    client: &mut Client,
    mut from: impl Read,
    tell: &mut dyn FnMut(u64),
    size: u64,
    dry_run: bool,
) -> Result<Stored> {
    let mut digester = Digester::default();
    if !dry_run {
        done(client, ContentRequest::Add)?;
    }
    let mut at = 0;
    loop {
        let mut part = Vec::with_capacity(PART_BYTES.min(size as usize + 1));
        let read = from.by_ref().take(PART_BYTES as u64).read_to_end(&mut part);
        read.map_err(|error| {
            ClientError::refused(format!("reading the music file failed after {at} bytes: {error}"))
        })?;
        if part.is_empty() {
            break;
        }
        at += part.len() as u64;
        match dry_run {
            true => digester.update(&part),
            false => done(client, ContentRequest::Part(Rdata(part.into())))?,
        }
        tell(at);
    }
    if at != size {
        return Err(ClientError::refused(format!(
            "a file changed from {size} to {at} bytes while it was read. Nothing was proposed"
        )));
    }
    if dry_run {
        let digested =
            digester.finish().ok_or_else(|| ClientError::refused("the file is empty"))?;
        let (size, root) = (digested.tree.size(), digested.tree.root());
        return Ok(Stored { content: digested.content, size, root });
    }
    match content(client, ContentRequest::Finish)? {
        ContentAnswer::Stored(stored) => Ok(stored),
        _ => Err(ClientError::UnexpectedResponse),
    }
}
