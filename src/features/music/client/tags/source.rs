//! Reads parts of a music file, whose offsets and lengths may all be wrong.

use std::{fs::File, io, path::Path};

use djdns_os::file_system;

/// An open music file.
pub(crate) struct AudioFileReader {
    pub file: File,
    pub size: u64,
}

impl AudioFileReader {
    pub(crate) fn open(path: &Path) -> io::Result<AudioFileReader> {
        let file = file_system::open_without_blocking(path)?;
        let meta = file.metadata()?;
        if !meta.is_file() {
            return Err(io::Error::other("it is not a regular file"));
        }
        Ok(AudioFileReader { file, size: meta.len() })
    }

    /// Up to `most` bytes from an offset. Fewer at the end of the file.
    pub(crate) fn read_at(&self, at: u64, most: u64) -> io::Result<Vec<u8>> {
        let mut bytes = vec![0; self.size.saturating_sub(at).min(most) as usize];
        let count = file_system::read_at(&self.file, &mut bytes, at)?;
        bytes.truncate(count);
        Ok(bytes)
    }
}

/// The big-endian number of `length` bytes at an offset; 0 if it is not there.
pub(crate) fn read_big_endian(bytes: &[u8], at: usize, length: usize) -> u64 {
    let bytes = bytes.get(at..at + length).unwrap_or_default();
    bytes.iter().fold(0, |number, byte| number << 8 | u64::from(*byte))
}

/// The little-endian number of `length` bytes at an offset; 0 if it is not there.
pub(crate) fn read_little_endian(bytes: &[u8], at: usize, length: usize) -> u64 {
    let bytes = bytes.get(at..at + length).unwrap_or_default();
    bytes.iter().rfold(0, |number, byte| number << 8 | u64::from(*byte))
}

/// Seconds of so many samples; 0 if the rate is 0.
pub(crate) fn samples_to_seconds(samples: u64, rate: u64) -> f64 {
    if rate == 0 { 0.0 } else { samples as f64 / rate as f64 }
}
