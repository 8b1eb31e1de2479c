//! Reads the files and pipes that a command is given, up to a limit.
//!
//! A regular file is refused by its length, before memory is reserved. A pipe has no length, so it is read until it
//! exceeds the limit. Running out of memory is a refusal too, not an abort.

use std::{
    fs::File,
    io::{self, Read, Seek},
    path::Path,
};

use djdns_base::util::{
    message::{Step, message, step},
    plural::format_exact_byte_size,
};
use djdns_os::{path_error, platform::Platform};

use super::{ClientError, Result};

/// The size limit for one kind of input.
#[derive(Clone, Copy)]
pub struct InputLimit<'a> {
    pub bytes: u64,
    /// The kind of input, as in "the limit for a message".
    pub of: &'a str,
    /// The remedy, as a sentence.
    pub remedy: fn() -> Step,
}

/// An open file or pipe.
pub struct InputSource {
    file: File,
    /// Its name in messages.
    name: String,
    /// The bytes that a regular file had left when it was opened.
    length: Option<u64>,
}

impl InputSource {
    /// Opens a file.
    ///
    /// # Errors
    /// If the file cannot be opened.
    pub fn open_file(path: &Path) -> Result<InputSource> {
        let file = File::open(path).map_err(|error| path_error::explained(path, error));
        InputSource::from_open_result(file, path.display().to_string())
    }

    /// Wraps the result of opening a file or pipe. `name` stands for the input in messages.
    ///
    /// # Errors
    /// The error in `file`, with that name.
    pub fn from_open_result(file: io::Result<File>, name: String) -> Result<InputSource> {
        let mut file = file.map_err(|error| read_error(&name, &error))?;
        let regular = file.metadata().ok().filter(std::fs::Metadata::is_file);
        // Windows describes a pipe as a file whose length is the bytes that wait in it. `finish` reads on after any length.
        let length =
            regular.map(|meta| meta.len().saturating_sub(file.stream_position().unwrap_or(0)));
        Ok(InputSource { file, name, length })
    }

    /// Refuses a regular file that is longer than the limit, and any input of which more has been read.
    ///
    /// # Errors
    /// The limit and its remedy.
    pub fn check_size(&self, bytes_read: u64, limit: InputLimit<'_>) -> Result<()> {
        if self.length.unwrap_or(0).max(bytes_read) <= limit.bytes {
            return Ok(());
        }
        let InputLimit { bytes, of, remedy } = limit;
        let name = &self.name;
        let size = format_exact_byte_size(bytes);
        Err(ClientError::refused(
            message!("{name} is too large"; "The limit for {of} is {size}.").step(remedy()),
        ))
    }

    /// Appends the next `count` bytes, or fewer at the end. Returns their number.
    ///
    /// # Errors
    /// When they cannot be read, or do not fit in memory.
    pub fn read_next(&mut self, bytes: &mut Vec<u8>, count: u64) -> Result<u64> {
        if !try_reserve(bytes, count) {
            return Err(out_of_memory_error(&self.name));
        }
        let read = (&mut self.file).take(count).read_to_end(bytes);
        read.map(|count| count as u64).map_err(|error| read_error(&self.name, &error))
    }

    /// Reads everything after `bytes`, which were read from this input before, and returns the whole.
    ///
    /// # Errors
    /// As [`InputSource::check_size`] and [`InputSource::read_next`].
    pub fn read_to_end(mut self, mut bytes: Vec<u8>, limit: InputLimit<'_>) -> Result<Vec<u8>> {
        loop {
            let read = bytes.len() as u64;
            self.check_size(read, limit)?;
            // A regular file needs one allocation. Reaching one byte beyond the limit shows that it is exceeded.
            let count = match self.length.filter(|length| *length >= read) {
                Some(length) => length - read + 1,
                None => grow_buffer(&mut bytes, limit.bytes - read + 1),
            };
            if self.read_next(&mut bytes, count)? < count {
                if self.length.is_none() {
                    bytes.shrink_to_fit();
                }
                return Ok(bytes);
            }
        }
    }
}

/// Reserves memory for the next part of an input of unknown length, and returns the part's size, at most `most`.
///
/// Each step copies the buffer, and unused capacity costs only address space. So the buffer grows eightfold if it can,
/// and at least twofold.
fn grow_buffer(bytes: &mut Vec<u8>, most: u64) -> u64 {
    let read = bytes.len() as u64;
    let count = |times: u64| ((times * read).max(INITIAL_BUFFER_BYTES) - read).min(most);
    [8, 4].map(count).into_iter().find(|count| try_reserve(bytes, *count)).unwrap_or(count(2))
}

fn try_reserve(bytes: &mut Vec<u8>, count: u64) -> bool {
    usize::try_from(count).is_ok_and(|count| bytes.try_reserve_exact(count).is_ok())
}

/// The first buffer for a pipe (choice: twice the default capacity of a pipe).
const INITIAL_BUFFER_BYTES: u64 = 128 * 1024;

/// Reads a whole file.
///
/// # Errors
/// If the file cannot be read, exceeds the limit, or does not fit in memory.
pub(crate) fn read_file(path: &Path, limit: InputLimit<'_>) -> Result<Vec<u8>> {
    InputSource::open_file(path)?.read_to_end(Vec::new(), limit)
}

/// The refusal of an input for which this process cannot reserve memory.
pub(crate) fn out_of_memory_error(name: &str) -> ClientError {
    let raise = match Platform::CURRENT {
        Platform::Linux => step!(" or raise the limit (" ["ulimit -v"] ")"),
        Platform::MacOs | Platform::Windows => Step::default(),
    };
    ClientError::refused(
        message!("{name} is too large")
            .cause("It does not fit in the memory that this process may use.")
            .step("Check that it is the right input")
            .step(step!("If it is, free memory").and(raise))
            .joined(". "),
    )
}

fn read_error(name: &str, error: &io::Error) -> ClientError {
    ClientError::refused(format!("{name} cannot be read: {error}"))
}

#[cfg(test)]
mod tests {
    use std::{fs, io::Write, thread};

    use super::*;

    fn limit(bytes: u64) -> InputLimit<'static> {
        InputLimit { bytes, of: "a test", remedy: || "Shorten it".into() }
    }

    fn read_pipe(bytes: Vec<u8>, limit: InputLimit<'_>) -> Result<Vec<u8>> {
        let (reader, mut writer) = io::pipe().unwrap();
        thread::spawn(move || writer.write_all(&bytes));
        #[cfg(unix)]
        let pipe = std::os::fd::OwnedFd::from(reader);
        #[cfg(windows)]
        let pipe = std::os::windows::io::OwnedHandle::from(reader);
        InputSource::from_open_result(Ok(pipe.into()), "a pipe".to_owned())?
            .read_to_end(Vec::new(), limit)
    }

    #[test]
    fn files_and_pipes_are_read_up_to_the_limit() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("file");
        for most in
            [0, 10, INITIAL_BUFFER_BYTES, 2 * INITIAL_BUFFER_BYTES, 3 * INITIAL_BUFFER_BYTES + 7]
        {
            for length in [0, most / 2, most, most + 1, 2 * most + 2] {
                let bytes: Vec<u8> = (0..length).map(|n| (n % 251) as u8).collect();
                fs::write(&path, &bytes).unwrap();
                let expect = (length <= most).then(|| bytes.clone());
                assert!(read_file(&path, limit(most)).ok() == expect, "{length} of {most}");
                assert!(read_pipe(bytes, limit(most)).ok() == expect, "{length} of {most}");
            }
        }
    }

    #[test]
    #[cfg(unix)]
    fn an_endless_input_is_refused_with_its_limit() {
        let said = read_file(Path::new("/dev/zero"), limit(16 * 1024)).unwrap_err().to_string();
        assert_eq!(said, "/dev/zero is too large\nThe limit for a test is 16 KiB.\nShorten it");
    }

    /// Files of /proc have the length 0.
    #[test]
    #[cfg(target_os = "linux")]
    fn a_file_may_be_longer_than_its_length() {
        let path = Path::new("/proc/version");
        assert_eq!(read_file(path, limit(4096)).unwrap(), fs::read(path).unwrap());
        assert!(read_file(path, limit(4)).is_err());
    }
}
