//! Begins a ZIP archive in memory, without compression.

use std::{collections::TryReserveError, io::Cursor};

use djdns_base::time;
use zip::{CompressionMethod, DateTime, System, ZipWriter, write::SimpleFileOptions};

/// A file's local header and its header in the directory, without its path (PKWARE's APPNOTE.TXT, section 4.3).
const HEADERS_BYTES: usize = 30 + 46;
/// Bytes for the end of the archive and for a note.
const SPARE_BYTES: usize = 1 << 20;

/// Reserves the memory for files with these lengths of their paths and these sizes, so that a lack of it is an error and no abort.
pub(crate) fn reserve_archive(
    files: impl Iterator<Item = (usize, u64)>,
) -> Result<ZipWriter<Cursor<Vec<u8>>>, TryReserveError> {
    let total: u64 = files.map(|(path, size)| (HEADERS_BYTES + 2 * path) as u64 + size).sum();
    let total = usize::try_from(total).unwrap_or(usize::MAX);
    let mut bytes = Vec::new();
    bytes.try_reserve_exact(total.saturating_add(SPARE_BYTES))?;
    Ok(ZipWriter::new(Cursor::new(bytes)))
}

/// A file that everyone may read. `now` is in seconds since 1970.
pub(crate) fn file_options(now: u64) -> SimpleFileOptions {
    SimpleFileOptions::default()
        .compression_method(CompressionMethod::Stored)
        // Otherwise some programs read the names in a code page of MS-DOS.
        .system(System::Unix)
        .unix_permissions(0o644)
        .last_modified_time(DateTime::try_from(time::to_calendar(now)).unwrap_or_default())
}
