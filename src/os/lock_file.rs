//! A lock file, which allows only one process at a time, such as one daemon for each data directory.
//!
//! The lock itself belongs to the system, and ends with the process. The text in the file names the holder for the
//! error message of the next opener.

use std::{
    fs::{File, TryLockError},
    io::{self, Read, Seek, Write},
    path::Path,
};

use crate::{file_system, permissions};

/// A held lock, released when dropped. The file stays, because two processes could otherwise lock two files
/// of the same name.
#[derive(Debug)]
pub struct LockFile {
    file: File,
    /// The first line of the file, which names the holder.
    line: String,
}

/// What the holder of a lock has written into its file.
#[derive(Debug, PartialEq, Eq)]
pub struct LockHolder {
    pub process: Option<u32>,
    /// The line of [`LockFile::publish_state`].
    pub state: Option<String>,
}

/// Precedes the process id in the first line.
const PROCESS_ID_PREFIX: &str = " (process ";
/// The most bytes of the file that [`LockFile::read_holder`] reads (choice: a state has a few sentences).
const TEXT_BYTES_MAX: u64 = 16 << 10;

/// Why the lock was not acquired.
#[derive(Debug)]
pub enum LockError {
    /// Another process holds it, with this description.
    Held(String),
    Io(io::Error),
}

impl LockFile {
    /// Acquires the lock at `path` and writes the description of the holder.
    ///
    /// # Errors
    /// [`LockError`].
    pub fn acquire(path: &Path, holder: &str) -> Result<LockFile, LockError> {
        let mut options = permissions::private_options();
        options.read(true).write(true).create(true).truncate(false);
        let opened = file_system::retry_while_busy(path, || options.open(path));
        let opened = opened.or_else(|error| match error.kind() {
            // The file system may become writable again, or be so at another mount point.
            io::ErrorKind::ReadOnlyFilesystem => File::open(path),
            _ => Err(error),
        });
        let mut file = opened.map_err(LockError::Io)?;
        match file_system::try_lock(&file) {
            Ok(()) => {}
            Err(TryLockError::WouldBlock) => {
                return Err(LockError::Held(read_holder_text(&mut file)));
            }
            Err(TryLockError::Error(error)) => return Err(LockError::Io(error)),
        }
        let line = format!("{holder}{PROCESS_ID_PREFIX}{})\n", std::process::id());
        // The lock works without the text, for example on a full disk.
        let _ = write_holder_text(&mut file, &line);
        Ok(LockFile { file, line })
    }

    /// Writes one line for [`LockFile::read_holder`]. It is valid exactly as long as the lock.
    pub fn publish_state(&mut self, state: &str) -> io::Result<()> {
        let text = format!("{}{state}\n", self.line);

        // The file is cut last, so that a reader never finds it empty.
        file_system::write_all_at(&self.file, text.as_bytes(), 0)?;
        self.file.set_len(text.len() as u64)
    }

    /// The holder of the lock at `path`. `None` if it is free. A free lock is held for a moment.
    pub fn read_holder(path: &Path) -> io::Result<Option<LockHolder>> {
        let file = match File::open(path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            opened => opened?,
        };
        match file_system::try_lock(&file) {
            Ok(()) => return Ok(None),
            Err(TryLockError::WouldBlock) => {}
            Err(TryLockError::Error(error)) => return Err(error),
        }

        let mut bytes = Vec::new();
        file.take(TEXT_BYTES_MAX).read_to_end(&mut bytes)?;
        let text = String::from_utf8_lossy(&bytes);
        let mut lines = text.lines();
        let process = lines.next().and_then(|line| {
            line.rsplit_once(PROCESS_ID_PREFIX)?.1.strip_suffix(')')?.parse().ok()
        });

        Ok(Some(LockHolder { process, state: lines.next().map(str::to_owned) }))
    }
}

impl Drop for LockFile {
    fn drop(&mut self) {
        file_system::unlock_before_closing(&self.file);
    }
}

fn write_holder_text(file: &mut File, line: &str) -> io::Result<()> {
    file.rewind()?;
    file.set_len(0)?;
    file.write_all(line.as_bytes())
}

fn read_holder_text(file: &mut File) -> String {
    let mut text = String::new();
    match file.take(1000).read_to_string(&mut text) {
        Ok(_) if !text.trim().is_empty() => text.trim().to_owned(),
        // The holder has not written its description yet.
        _ => "another process".to_owned(),
    }
}

#[cfg(test)]
#[cfg(unix)]
mod tests {
    use super::*;

    #[test]
    fn a_dropped_lock_is_free_despite_an_inherited_file() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("lock");
        let lock = LockFile::acquire(&path, "the first").unwrap();
        let _inherited = lock.file.try_clone().unwrap();

        drop(lock);

        LockFile::acquire(&path, "the second").unwrap();
    }
}
