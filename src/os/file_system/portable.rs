//! File operations with POSIX calls only, for macOS.
//!
//! `fsync` leaves the data in the drive's cache there. The standard library syncs with `F_FULLFSYNC` instead, which empties
//! that cache (fcntl(2)), but which network shares and some other file systems refuse.

use std::{
    fs::File,
    io::{self, ErrorKind},
    path::Path,
};

use rustix::{fs::fsync, io::Errno};

/// POSIX has no such call. The caller has other ways.
pub(super) fn rename_without_replacing(_: &Path, _: &Path) -> io::Result<()> {
    Err(ErrorKind::Unsupported.into())
}

/// Syncs the bytes and the metadata of a file, through the drive's cache if the file system can.
pub fn sync_all(file: &File) -> io::Result<()> {
    file.sync_all().or_else(|error| match Errno::from_io_error(&error) {
        Some(code) if is_unsupported(code) => sync_to_drive(file),
        _ => Err(error),
    })
}

/// Syncs the bytes and the length of a file.
pub fn sync_data(file: &File) -> io::Result<()> {
    sync_all(file)
}

/// `ENOTSUP` and `EOPNOTSUPP` differ on macOS.
fn is_unsupported(code: Errno) -> bool {
    [Errno::NOTSUP, Errno::OPNOTSUPP, Errno::INVAL, Errno::NOTTY].contains(&code)
}

fn sync_to_drive(file: &File) -> io::Result<()> {
    fsync(file).map_err(|code| match is_unsupported(code) {
        true => io::Error::new(ErrorKind::Unsupported, code),
        false => code.into(),
    })
}

/// Syncs everything below a directory. The drive's cache is emptied only once, at the end.
pub fn sync_tree(path: &Path) -> io::Result<()> {
    let sync = |path: &Path| match sync_to_drive(&File::open(path)?) {
        Err(error) if error.kind() == ErrorKind::Unsupported => Ok(()),
        result => result,
    };
    super::tree::visit(path, &sync, &sync)?;
    super::sync_dir(path)
}

/// Sets the length of a file whose bytes are then written in any order.
pub fn allocate(file: &File, bytes: u64) -> io::Result<()> {
    file.set_len(bytes)
}
