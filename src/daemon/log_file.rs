//! The log of a service on Windows and macOS, where no journal collects standard error.

use std::{
    fs::{self, OpenOptions},
    io::{self, Write},
    path::Path,
};

/// Appends lines. If they do not fit into `bytes_max`, the file first replaces the older log, `NAME.old`.
///
/// The file does not stay open, so Windows lets other programs move and delete it.
pub(super) fn append_with_rotation(path: &Path, lines: &[u8], bytes_max: u64) -> io::Result<()> {
    let length = path.metadata().map_or(0, |file| file.len());
    let is_full = length > 0 && length + lines.len() as u64 > bytes_max;
    // Windows does not rename a file that some viewers have open.
    if is_full && fs::rename(path, path.with_extension("old")).is_err() {
        return fs::write(path, lines);
    }
    OpenOptions::new().append(true).create(true).open(path)?.write_all(lines)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_newest_two_files_are_kept() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("djdns.log");
        for number in 0..7 {
            append_with_rotation(&path, format!("{number}\n").as_bytes(), 4).unwrap();
        }
        assert_eq!(fs::read_to_string(&path).unwrap(), "6\n");
        assert_eq!(fs::read_to_string(dir.path().join("djdns.old")).unwrap(), "4\n5\n");
        assert_eq!(fs::read_dir(dir.path()).unwrap().count(), 2);
    }
}
