//! File operations that Linux and macOS share.

use std::{
    ffi::OsString,
    fs::{File, Metadata, OpenOptions, TryLockError},
    io,
    os::unix::{
        ffi::OsStringExt,
        fs::{FileExt, MetadataExt, OpenOptionsExt, symlink},
    },
    path::{Path, PathBuf},
};

use rustix::fs::{OFlags, statvfs};

/// An open file prevents no operation.
pub(super) fn is_busy(_: &io::Error, _: &Path) -> bool {
    false
}

/// Syncs a directory, so that its new names survive a power failure. FAT, SMB and FUSE file systems may not support this.
pub fn sync_dir(path: &Path) -> io::Result<()> {
    super::sync(&File::open(path)?)
}

/// Opens an existing file in order to sync it or to set its times.
pub fn open_to_sync(path: &Path) -> io::Result<File> {
    File::open(path)
}

/// Opens a file for reading. If it is a pipe or a terminal, this neither blocks nor changes the controlling terminal.
pub fn open_without_blocking(path: &Path) -> io::Result<File> {
    let flags = OFlags::NONBLOCK | OFlags::NOCTTY;
    OpenOptions::new().read(true).custom_flags(flags.bits() as i32).open(path)
}

/// Takes an exclusive `flock` until the file is closed. Other processes can still read the file.
pub fn try_lock(file: &File) -> Result<(), TryLockError> {
    file.try_lock()
}

/// Ends the lock of [`try_lock`]. Closing the file may not: a child that another thread starts shares it until its `exec`.
pub fn unlock_before_closing(file: &File) {
    let _ = file.unlock();
}

/// Takes the exclusive lock of a directory until the result is closed. It needs no write access.
pub fn try_lock_dir(path: &Path) -> Result<File, TryLockError> {
    let dir = File::open(path).map_err(TryLockError::Error)?;
    dir.try_lock()?;
    Ok(dir)
}

/// Whether a file has hard links.
pub(crate) fn has_other_names(file: &Metadata) -> bool {
    file.nlink() > 1
}

pub(super) fn read_some_at(file: &File, buffer: &mut [u8], offset: u64) -> io::Result<usize> {
    file.read_at(buffer, offset)
}

/// Writes all bytes at `offset`.
pub fn write_all_at(file: &File, bytes: &[u8], offset: u64) -> io::Result<()> {
    file.write_all_at(bytes, offset)
}

/// The bytes that this user may still write to the file system of a path.
pub fn free_bytes(path: &Path) -> io::Result<u64> {
    let counts = statvfs(path)?;
    // File systems without a size, such as ramfs, report no blocks at all.
    if counts.f_blocks == 0 {
        return Ok(u64::MAX);
    }
    Ok(counts.f_bavail.saturating_mul(counts.f_frsize))
}

/// Creates a symbolic link.
pub fn create_link(target: &Path, link: &Path) -> io::Result<()> {
    symlink(target, link)
}

/// The path with these bytes, which need not be UTF-8. The inverse of `OsStr::as_encoded_bytes`.
pub fn path_from_bytes(bytes: Vec<u8>) -> PathBuf {
    OsString::from_vec(bytes).into()
}

/// Identifies one version of one file. It changes when the file is written or replaced.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FileVersion {
    device: u64,
    inode: u64,
    length: u64,
    modified: (i64, i64),
}

impl FileVersion {
    pub fn from_metadata(file: &Metadata) -> FileVersion {
        let modified = (file.mtime(), file.mtime_nsec());
        FileVersion { device: file.dev(), inode: file.ino(), length: file.len(), modified }
    }
}

/// The version of an open file, and its [`changed_at`].
pub fn stamp(file: &File) -> io::Result<(FileVersion, (i64, i64))> {
    file.metadata()
        .map(|file| (FileVersion::from_metadata(&file), (file.ctime(), file.ctime_nsec())))
}

/// When the content or the metadata of a file last changed, in seconds and nanoseconds since 1970. Unlike the modification
/// time, a copy cannot preserve it.
pub fn changed_at(path: &Path) -> io::Result<(i64, i64)> {
    path.metadata().map(|file| (file.ctime(), file.ctime_nsec()))
}

/// The number of a file in its file system.
pub fn file_number(file: &Metadata) -> u64 {
    file.ino()
}

/// Whether both are the metadata of one file.
pub fn is_same_file(left: &Metadata, right: &Metadata) -> bool {
    (left.dev(), left.ino()) == (right.dev(), right.ino())
}

/// The modification time of a file, in seconds since 1970.
pub fn modified_at(file: &Metadata) -> i64 {
    file.mtime()
}
