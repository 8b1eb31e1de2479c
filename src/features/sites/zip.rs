//! Writes a ZIP archive without compression (PKWARE's APPNOTE.TXT, section 4.3).
//!
//! A site has fewer than 65,535 files and less than 4 GiB, so the archive needs no ZIP64 records.

use std::collections::TryReserveError;

use crate::time;

/// The flag for names in UTF-8.
const UTF8_FLAG: u16 = 1 << 11;
/// Version 2.0 of the format.
const FORMAT_VERSION: u16 = 20;
/// Made on Unix. Otherwise some programs read the names in a code page of MS-DOS.
const VERSION_MADE_BY: u16 = 3 << 8 | FORMAT_VERSION;
/// A regular file that everyone may read.
const FILE_MODE: u32 = 0o100_644 << 16;
const LOCAL_HEADER_BYTES: usize = 30;
const DIRECTORY_HEADER_BYTES: usize = 46;
/// Bytes for the end of the archive and for a note.
const SPARE_BYTES: usize = 1 << 20;

/// An archive in memory.
pub(crate) struct ZipWriter {
    bytes: Vec<u8>,
    directory: Vec<u8>,
    files: u16,
    /// The time and the date of all files, in the format of MS-DOS.
    modified: [u16; 2],
}

impl ZipWriter {
    /// Reserves the memory for files with these lengths of their paths and these sizes. `now` is in seconds since 1970.
    pub(crate) fn new(
        files: impl Iterator<Item = (usize, u64)>,
        now: u64,
    ) -> Result<ZipWriter, TryReserveError> {
        let headers = |path| (LOCAL_HEADER_BYTES + DIRECTORY_HEADER_BYTES + 2 * path) as u64;
        let total: u64 = files.map(|(path, size)| headers(path) + size).sum();
        let mut bytes = Vec::new();
        let total = usize::try_from(total).unwrap_or(usize::MAX);
        bytes.try_reserve_exact(total.saturating_add(SPARE_BYTES))?;
        let at = time::to_calendar(now);
        let (year, month, day) = (at.year(), at.month(), at.day());
        let date = ((year.clamp(1980, 2107) - 1980) as u16) << 9 | (month as u16) << 5 | day as u16;
        let time = ((now / 3600 % 24) << 11 | (now / 60 % 60) << 5) as u16;
        Ok(ZipWriter { bytes, directory: Vec::new(), files: 0, modified: [time, date] })
    }

    /// Adds a file, whose bytes `append` appends. If `append` returns false, the file is left out. Returns that result.
    pub(crate) fn add_file<E>(
        &mut self,
        path: &str,
        append: impl FnOnce(&mut Vec<u8>) -> Result<bool, E>,
    ) -> Result<bool, E> {
        let start = self.bytes.len();
        let data = start + LOCAL_HEADER_BYTES + path.len();
        self.bytes.resize(data, 0);
        if !append(&mut self.bytes)? {
            self.bytes.truncate(start);
            return Ok(false);
        }
        let crc = crc32fast::hash(&self.bytes[data..]);
        let size = (self.bytes.len() - data) as u32;
        let shared = [
            encode_u16s(&[FORMAT_VERSION, UTF8_FLAG, 0, self.modified[0], self.modified[1]]),
            encode_u32s(&[crc, size, size]),
            encode_u16s(&[path.len() as u16, 0]),
        ]
        .concat();
        let header = [b"PK\x03\x04", &shared[..], path.as_bytes()].concat();
        self.bytes[start..data].copy_from_slice(&header);
        let place = [encode_u16s(&[0, 0, 0]), encode_u32s(&[FILE_MODE, start as u32])].concat();
        let entry =
            [b"PK\x01\x02", &encode_u16s(&[VERSION_MADE_BY])[..], &shared, &place, path.as_bytes()];
        self.directory.extend(entry.concat());
        self.files += 1;
        Ok(true)
    }

    /// The bytes of the whole archive.
    pub(crate) fn finish(self) -> Vec<u8> {
        let ZipWriter { mut bytes, directory, files, .. } = self;
        let place = encode_u32s(&[directory.len() as u32, bytes.len() as u32]);
        bytes.extend(directory);
        bytes.extend(
            [b"PK\x05\x06", &encode_u16s(&[0, 0, files, files])[..], &place, &[0, 0]].concat(),
        );
        bytes
    }
}

fn encode_u16s(numbers: &[u16]) -> Vec<u8> {
    numbers.iter().flat_map(|number| number.to_le_bytes()).collect()
}

fn encode_u32s(numbers: &[u32]) -> Vec<u8> {
    numbers.iter().flat_map(|number| number.to_le_bytes()).collect()
}
