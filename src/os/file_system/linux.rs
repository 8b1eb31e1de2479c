//! File operations that use system calls of Linux.

use std::{fs::File, io, os::fd::AsRawFd, path::Path};

use rustix::fs::{CWD, FallocateFlags, RenameFlags, fallocate, renameat_with, syncfs};

pub(super) fn rename_without_replacing(from: &Path, to: &Path) -> io::Result<()> {
    Ok(renameat_with(CWD, from, CWD, to, RenameFlags::NOREPLACE)?)
}

/// Syncs the bytes and the metadata of a file.
pub fn sync_all(file: &File) -> io::Result<()> {
    file.sync_all()
}

/// Syncs the bytes and the length of a file.
pub fn sync_data(file: &File) -> io::Result<()> {
    file.sync_data()
}

/// Starts to write all changed bytes of a file, and does not wait for them. The next sync reports any error.
#[expect(unsafe_code, reason = "no library has sync_file_range(2)")]
pub(super) fn begin_sync(file: &File) {
    // SAFETY: the call takes no pointer, and the descriptor is open.
    unsafe { libc::sync_file_range(file.as_raw_fd(), 0, 0, libc::SYNC_FILE_RANGE_WRITE) };
}

/// Syncs everything below a directory, by syncing its whole file system.
pub fn sync_tree(path: &Path) -> io::Result<()> {
    Ok(syncfs(File::open(path)?)?)
}

/// Sets the length of a file whose bytes are then written in any order.
pub fn allocate(file: &File, bytes: u64) -> io::Result<()> {
    file.set_len(bytes)?;
    // Bytes that come into reserved space are written in two thirds of the time. Not every file system reserves it.
    let _ = fallocate(file, FallocateFlags::KEEP_SIZE, 0, bytes);
    Ok(())
}
