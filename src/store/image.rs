//! The image of a page: a snapshot of the state that its log leads to.
//!
//! It lets a page be used while its log is still being read. It may be removed at any time, and is ignored if
//! it is damaged or does not match the log.
//!
//! ```text
//! "djdnsim1" | page id 32 | end of the log: bytes u64, sequence u64, chain digest 32 | content |
//! SHA-256 of all before
//! ```
//! Integers are little-endian. The file is replaced atomically. The content is opaque.

use std::{
    io,
    path::{Path, PathBuf},
};

use bytes::Bytes;
use djdns_base::{
    id::{Id, sha256::Hasher},
    limits::PAGES_MEMORY_MAX,
    util::mutex::lock,
};

use super::{
    IMAGE_FILE, LOG_FILE, Store,
    atomic_file::{Magic, NEW_SUFFIX, remove_if_exists},
    disk::{Access, Disk, DiskFile},
    frame::{DIGEST_BYTES, LogPosition},
    report::{StoreError, io_error_context},
};
use crate::limits::{IMAGE_BYTES_MAX, IMAGE_SPARES, IMAGE_WRITE_BYTES};

const MAGIC: Magic = *b"djdnsim1";
const HEAD_BYTES: usize = MAGIC.len() + 32 + 8 + 8 + DIGEST_BYTES;

/// Identifies a state of a page's log. Every change leads to a new one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Mark(pub(super) LogPosition);

impl Mark {
    /// The bytes of the log in that state.
    pub fn offset(self) -> u64 {
        self.0.offset
    }

    pub fn to_bytes(self) -> Vec<u8> {
        self.0.encode().to_vec()
    }

    pub fn from_bytes(bytes: &[u8]) -> Option<Mark> {
        LogPosition::decode(bytes).map(Mark)
    }
}

impl Store {
    /// The current state of a page's log.
    ///
    /// # Errors
    /// [`StoreError::NoSuchPage`], [`StoreError::NotRead`] or [`StoreError::Damaged`].
    pub fn mark(&self, page: &Id) -> Result<Mark, StoreError> {
        Ok(Mark(self.require_writer()?.page(page)?.lock_log()?.end()))
    }

    /// The log state that the image of a page belongs to, if there is an image.
    pub fn image_mark(&self, page: &Id) -> Option<Mark> {
        let file = self.disk.open(&self.page_dir(page).join(IMAGE_FILE), Access::Read).ok()?;
        read_log_position(&*file, &MAGIC, page).map(Mark)
    }

    /// Replaces the image of a page with `content`, unless there is one for this log state. At the next
    /// opening the image is used only if the log is still in this state.
    ///
    /// # Errors
    /// [`StoreError::NoSuchPage`], [`StoreError::ImageTooLarge`], [`StoreError::LittleSpace`] or a disk
    /// error. The old image remains.
    pub fn set_image<'c>(
        &self,
        page: &Id,
        mark: &Mark,
        mut content: impl Iterator<Item = &'c [u8]>,
    ) -> Result<(), StoreError> {
        let owner = self.require_writer()?;
        let _one_at_a_time = lock(&owner.images);
        owner.page(page)?;
        if self.image_mark(page) == Some(*mark) {
            return Ok(());
        }
        replace(
            &*self.disk,
            &self.page_dir(page),
            IMAGE_FILE,
            encode_header(&MAGIC, page, &mark.0),
            &mut content,
        )
    }

    /// Removes the image of a page, if there is one.
    ///
    /// # Errors
    /// A disk error.
    pub fn remove_image(&self, page: &Id) -> Result<(), StoreError> {
        let _one_at_a_time = lock(&self.require_writer()?.images);
        remove(&*self.disk, &self.page_dir(page))
    }
}

/// The end of the log in a page's directory, and the image that belongs to it. Returns `None` without a
/// matching image, or if the index knows a longer log.
pub(crate) fn load_matching_image(
    disk: &dyn Disk,
    dir: &Path,
    page: &Id,
    known: Option<LogPosition>,
) -> Option<(LogPosition, Bytes)> {
    let path = dir.join(IMAGE_FILE);
    if !disk.exists(&path).ok()? {
        return None;
    }
    let file = disk.open(&path, Access::Read).ok()?;
    // The page of such an image cannot be loaded, since it needs its bytes several times.
    if PAGES_MEMORY_MAX.is_some_and(|max| file.length().is_ok_and(|length| length > max / 4)) {
        return None;
    }
    let fits = |place: &LogPosition| {
        // The index may lag behind the log, but contains acknowledged changes only.
        known.is_none_or(|known| known.offset <= place.offset)
            && log_ends_at(disk, &dir.join(LOG_FILE), place)
    };
    let Some(end) = read_log_position(&*file, &MAGIC, page).filter(fits) else {
        tracing::debug!(%page, "the page's startup cache does not match its log, and is ignored");
        return None;
    };
    let content = read_content(&*file).ok().flatten();
    if content.is_none() {
        tracing::info!(%page, "the page's startup cache is damaged and is ignored");
        // A new image can then be written.
        let _ = remove(disk, dir);
    }
    Some((end, content?))
}

/// Removes the image in a page's directory, and its temporary file.
///
/// # Errors
/// A disk error.
pub(crate) fn remove(disk: &dyn Disk, dir: &Path) -> Result<(), StoreError> {
    remove_if_exists(disk, &dir.join(IMAGE_FILE))?;
    remove_temp_file(disk, dir)?;
    disk.sync_dir(dir).map_err(io_error_context("sync", dir))
}

/// Removes the temporary file of an interrupted write.
///
/// # Errors
/// A disk error.
pub(crate) fn remove_temp_file(disk: &dyn Disk, dir: &Path) -> Result<(), StoreError> {
    remove_if_exists(disk, &temp_path(dir, IMAGE_FILE))
}

pub(super) fn temp_path(dir: &Path, name: &str) -> PathBuf {
    dir.join(format!("{name}{NEW_SUFFIX}"))
}

/// Replaces a file of this format atomically.
pub(super) fn replace(
    disk: &dyn Disk,
    dir: &Path,
    name: &str,
    head: Vec<u8>,
    content: &mut dyn Iterator<Item = &[u8]>,
) -> Result<(), StoreError> {
    let path = dir.join(name);
    let new = temp_path(dir, name);
    let written = write(disk, &new, head, content).and_then(|()| {
        disk.rename(&new, &path).map_err(io_error_context("replace", &path))?;
        disk.sync_dir(dir).map_err(io_error_context("sync", dir))
    });
    if written.is_err() {
        // Frees the space on a full disk.
        let _ = disk.remove(&new);
    }
    written
}

pub(super) fn encode_header(magic: &Magic, page: &Id, place: &LogPosition) -> Vec<u8> {
    let LogPosition { offset, sequence, digest } = place;
    let numbers = [*offset, *sequence].map(u64::to_le_bytes);
    [magic, &page.as_bytes()[..], numbers.as_flattened(), digest].concat()
}

/// Reads the end of the log that the image belongs to.
pub(super) fn read_log_position(
    file: &dyn DiskFile,
    magic: &Magic,
    page: &Id,
) -> Option<LogPosition> {
    let mut bytes = [0; HEAD_BYTES];
    let count = file.read_at(0, &mut bytes).ok()?;
    let mut rest = bytes.get(..count)?.strip_prefix(magic)?.strip_prefix(page.as_bytes())?;
    let mut number = || {
        let (number, after) = rest.split_first_chunk()?;
        rest = after;
        Some(u64::from_le_bytes(*number))
    };
    let offset = number()?;
    let sequence = number()?;
    Some(LogPosition { offset, sequence, digest: *rest.first_chunk()? })
}

/// Reads the content, or returns `None` if it is damaged.
pub(super) fn read_content(file: &dyn DiskFile) -> io::Result<Option<Bytes>> {
    let length = file.length()?;
    let Some(length) = usize::try_from(length).ok().filter(|length| *length <= IMAGE_BYTES_MAX)
    else {
        return Ok(None);
    };
    let mut bytes = vec![0; length];
    let count = file.read_at(0, &mut bytes)?;
    bytes.truncate(count);
    let Some((content, digest)) = bytes.split_last_chunk::<32>() else { return Ok(None) };
    if content.len() < HEAD_BYTES || Id::hash(&[content]).as_bytes() != digest {
        return Ok(None);
    }
    let end = content.len();
    Ok(Some(Bytes::from(bytes).slice(HEAD_BYTES..end)))
}

/// Whether a log ends at this position. The chain digest at its end covers all bytes before it, so no other
/// log matches.
fn log_ends_at(disk: &dyn Disk, log: &Path, place: &LogPosition) -> bool {
    let mut digest = [0; DIGEST_BYTES];
    let found = disk.open(log, Access::Read).and_then(|file| {
        let length = file.length()?;
        let start = length.saturating_sub(DIGEST_BYTES as u64);
        Ok((length, file.read_at(start, &mut digest)?))
    });
    found.is_ok_and(|found| found == (place.offset, DIGEST_BYTES)) && digest == place.digest
}

fn write(
    disk: &dyn Disk,
    new: &Path,
    head: Vec<u8>,
    content: &mut dyn Iterator<Item = &[u8]>,
) -> Result<(), StoreError> {
    let io = io_error_context("write to", new);
    let file = disk.open(new, Access::Create).map_err(io_error_context("create", new))?;
    let mut hash = Hasher::default();
    let mut offset = 0;
    let mut piece = head;
    let mut flush = |piece: &mut Vec<u8>, hash: Option<&mut Hasher>| {
        hash.into_iter().for_each(|hash| hash.update(piece));
        let end = offset + piece.len();
        if end > IMAGE_BYTES_MAX {
            return Err(StoreError::ImageTooLarge);
        }
        if disk.free(new).map_err(&io)? < IMAGE_SPARES + piece.len() as u64 {
            return Err(StoreError::LittleSpace);
        }
        file.write_at(offset as u64, piece).map_err(&io)?;
        offset = end;
        piece.clear();
        Ok(())
    };
    for part in content {
        piece.extend_from_slice(part);
        if piece.len() >= IMAGE_WRITE_BYTES {
            flush(&mut piece, Some(&mut hash))?;
        }
    }
    flush(&mut piece, Some(&mut hash))?;
    piece.extend_from_slice(hash.finish().as_bytes());
    flush(&mut piece, None)?;
    file.sync().map_err(&io)
}
