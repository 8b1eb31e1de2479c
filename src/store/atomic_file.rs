//! Small files that are replaced atomically.
//!
//! The new content is written to a temporary file, synced and renamed. A hash protects it. The content is
//! opaque.

use std::{io::ErrorKind, path::Path};

use djdns_base::id::Id;
use djdns_os::pending_file::parse_partial_name;

use super::{
    disk::{Access, Disk},
    report::{StoreError, io_error_context},
};

/// The first bytes of a file, which identify its kind.
pub(crate) type Magic = [u8; 8];

/// Bytes before the content: the magic and the hash.
pub const HEAD_BYTES: usize = 8 + 32;

/// Suffix of temporary files.
pub const NEW_SUFFIX: &str = ".new";

/// The name that a temporary file in the data directory was to get. `None` for any other file.
pub fn strip_temp_suffix(name: &str) -> Option<&str> {
    name.strip_suffix(NEW_SUFFIX).or_else(|| parse_partial_name(name))
}

/// Reads the content of an existing file. Returns `None` if it is damaged.
///
/// # Errors
/// A disk error.
pub fn read(disk: &dyn Disk, path: &Path, magic: &Magic) -> Result<Option<Vec<u8>>, StoreError> {
    let io = io_error_context("read", path);
    let file = disk.open(path, Access::Read).map_err(&io)?;
    let length = file.length().map_err(&io)?;
    if length > crate::limits::ATOMIC_FILE_BYTES_MAX {
        return Ok(None);
    }
    let mut bytes = vec![0; length as usize];
    let count = file.read_at(0, &mut bytes).map_err(&io)?;
    bytes.truncate(count);
    Ok(verify_and_strip_header(&bytes, magic).map(<[u8]>::to_vec))
}

/// Replaces the content durably.
///
/// # Errors
/// [`StoreError`]. The old content remains, unless only the last sync failed.
pub fn write(
    disk: &dyn Disk,
    dir: &Path,
    name: &str,
    magic: &Magic,
    content: &[u8],
) -> Result<(), StoreError> {
    replace(disk, &dir.join(name), &add_header(magic, content))
}

/// Replaces all bytes of a file durably.
///
/// # Errors
/// As for [`write()`].
pub fn replace(disk: &dyn Disk, path: &Path, bytes: &[u8]) -> Result<(), StoreError> {
    let dir = path.parent().unwrap_or(path);
    let new = path.with_added_extension(&NEW_SUFFIX[1..]);
    let file = disk.open(&new, Access::Create).map_err(io_error_context("create", &new))?;
    let written = file.write_at(0, bytes).and_then(|()| file.sync());
    drop(file);
    if let Err(error) = written {
        // Frees the space on a full disk. Leftovers are removed at the next opening.
        let _ = disk.remove(&new);
        return Err(io_error_context("write to", &new)(error));
    }
    disk.rename(&new, path).map_err(io_error_context("replace", path))?;
    disk.sync_dir(dir).map_err(io_error_context("sync", dir))
}

/// Removes a file if it exists. The removal is not synced.
///
/// # Errors
/// A disk error.
pub fn remove_if_exists(disk: &dyn Disk, path: &Path) -> Result<(), StoreError> {
    if disk.exists(path).map_err(io_error_context("look for", path))? {
        disk.remove(path).map_err(io_error_context("remove", path))?;
    }
    Ok(())
}

/// The result of removing what an interrupted change left. A file that is in use can stay until the next opening.
pub(crate) fn ignore_busy_error(removal: Result<(), StoreError>) -> Result<(), StoreError> {
    match removal {
        Err(error) if is_busy(&error) => Ok(()),
        removal => removal,
    }
}

/// Whether an operation failed because a file is in use.
pub(crate) fn is_busy(error: &StoreError) -> bool {
    matches!(error, StoreError::Io { source, .. } if source.kind() == ErrorKind::ResourceBusy)
}

/// The bytes of a file with this content.
pub fn add_header(magic: &Magic, content: &[u8]) -> Vec<u8> {
    [&magic[..], Id::hash(&[content]).as_bytes(), content].concat()
}

/// The content in the bytes of a file. `None` if they are damaged.
pub(crate) fn verify_and_strip_header<'b>(bytes: &'b [u8], magic: &Magic) -> Option<&'b [u8]> {
    let rest = bytes.strip_prefix(magic)?;
    let (digest, content) = rest.split_first_chunk::<32>()?;
    (Id::hash(&[content]).as_bytes() == digest).then_some(content)
}
