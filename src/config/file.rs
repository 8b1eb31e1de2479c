//! Reads configuration files: only regular ones, and only up to a limit.
//!
//! A named pipe could block forever, and a device could be read without end.
//!
//! A text file may be in UTF-8 or UTF-16. On Windows, the machine's file has to belong to Administrators, SYSTEM or the user.

use std::{
    io::{self, Read},
    path::Path,
};

use djdns_base::util::text_file;
use djdns_os::{file_system, path_error};

use crate::limits::CONFIG_BYTES_MAX;

/// Reads a regular file of at most `bytes_max` bytes.
///
/// # Errors
/// The system's error; or when it is not a regular file, or too long.
pub fn read(path: &Path, bytes_max: u64) -> io::Result<Vec<u8>> {
    read_open_file(open(path)?, bytes_max).map_err(|error| path_error::explained(path, error))
}

/// Opens a regular file.
///
/// # Errors
/// The system's error; or when it is not a regular file.
pub fn open(path: &Path) -> io::Result<std::fs::File> {
    open_regular_file(path).map_err(|error| path_error::explained(path, error))
}

fn open_regular_file(path: &Path) -> io::Result<std::fs::File> {
    // Opening a device may already have an effect.
    if !path.metadata()?.is_file() {
        return Err(not_regular_file_error());
    }
    file_system::open_without_blocking(path)
}

/// As [`read`], but refuses a symbolic link, by which another account could make root read any file.
pub fn read_refusing_symlink(path: &Path, bytes_max: u64) -> io::Result<Vec<u8>> {
    read_open_file(file_system::open_unless_link(path)?, bytes_max)
}

fn read_open_file(file: std::fs::File, bytes_max: u64) -> io::Result<Vec<u8>> {
    // The path may have been replaced in the meantime.
    let metadata = file.metadata()?;
    if !metadata.is_file() {
        return Err(not_regular_file_error());
    }
    let too_long = || io::Error::other(format!("it is longer than {} KiB", bytes_max / 1024));
    if metadata.len() > bytes_max {
        return Err(too_long());
    }
    let mut bytes = Vec::new();
    file.take(bytes_max + 1).read_to_end(&mut bytes)?;
    match bytes.len() as u64 > bytes_max {
        true => Err(too_long()),
        false => Ok(bytes),
    }
}

/// Reads a text file of at most [`CONFIG_BYTES_MAX`].
///
/// # Errors
/// As [`read`]; or any [`TextFault`](text_file::TextFault).
pub fn read_text(path: &Path) -> io::Result<String> {
    text_file::read(&read(path, CONFIG_BYTES_MAX)?)
        .map_err(|fault| io::Error::new(io::ErrorKind::InvalidData, fault))
}

fn not_regular_file_error() -> io::Error {
    io::Error::other("it is not a regular file")
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn only_regular_files_up_to_a_limit_are_read() {
        let dir = tempfile::tempdir().unwrap();
        let check = |path: &Path, expect: Result<usize, &str>| {
            let found = read(path, CONFIG_BYTES_MAX)
                .map(|bytes| bytes.len())
                .map_err(|error| error.to_string());
            match (&found, expect) {
                (Err(said), Err(words)) => assert!(said.contains(words), "{said}"),
                (found, expect) => {
                    assert_eq!(found.as_ref().ok(), expect.as_ref().ok(), "{path:?}");
                }
            }
        };
        #[cfg(unix)]
        {
            let pipe = dir.path().join("pipe");
            assert!(std::process::Command::new("mkfifo").arg(&pipe).status().unwrap().success());
            check(&pipe, Err("not a regular file"));
            check(Path::new("/dev/zero"), Err("not a regular file"));
        }
        check(dir.path(), Err("not a regular file"));
        check(&dir.path().join("absent"), Err("(os error 2)"));
        let file = dir.path().join("file");
        fs::write(&file, vec![b'#'; CONFIG_BYTES_MAX as usize]).unwrap();
        check(&file, Ok(CONFIG_BYTES_MAX as usize));
        fs::write(&file, vec![b'#'; CONFIG_BYTES_MAX as usize + 1]).unwrap();
        check(&file, Err("longer than 1024 KiB"));
        fs::write(&file, b"# \xff").unwrap();
        assert!(read_text(&file).is_err_and(|error| error.to_string().contains("UTF-8")));
    }
}
