//! The file system calls of the store, behind a trait that tests can replace.
//!
//! [`RealDisk`] uses the operating system. [`FakeDisk`](super::fake::FakeDisk) loses unsynced data and
//! crashes on request.

pub mod pending;

use std::{
    fs::{self, File},
    io,
    path::{Path, PathBuf},
};

use djdns_os::{file_system, permissions};

use self::pending::DISK_CALLS;

/// Directories and files with absolute paths.
///
/// A change survives a crash of the machine only after the matching fsync: that of the file for its bytes and
/// length, that of the directory for its names.
///
/// Close a file before it or its directory is renamed, replaced or removed. Windows may refuse that while the file is open.
pub trait Disk: Send + Sync {
    /// Opens a file.
    fn open(&self, path: &Path, access: Access) -> io::Result<Box<dyn DiskFile>>;
    /// Creates a directory that only its owner can read. It must not exist.
    fn create_dir(&self, path: &Path) -> io::Result<()>;
    /// Syncs the names in a directory.
    fn sync_dir(&self, path: &Path) -> io::Result<()>;
    /// Renames a file over another, or a directory to a free name, atomically.
    fn rename(&self, from: &Path, to: &Path) -> io::Result<()>;
    /// Removes a file, or a directory with its content. The latter is not atomic.
    fn remove(&self, path: &Path) -> io::Result<()>;
    /// The names in a directory, sorted. Names that are not UTF-8 and the files of file managers are left out.
    fn list(&self, path: &Path) -> io::Result<Vec<String>>;
    /// Free bytes on the file system of this path.
    fn free(&self, path: &Path) -> io::Result<u64>;
    /// Whether the path exists.
    fn exists(&self, path: &Path) -> io::Result<bool>;
    /// The path for the operating system, or `None` if only this trait can reach it. There is then no lock,
    /// and the index is kept in memory.
    fn on_host(&self, path: &Path) -> Option<PathBuf>;
}

/// How a file is opened.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Access {
    /// For reading an existing file.
    Read,
    /// For reading and writing an existing file.
    Write,
    /// For writing a new file. An existing one is emptied.
    Create,
}

/// An open file.
pub trait DiskFile: Send {
    /// Length in bytes.
    fn length(&self) -> io::Result<u64>;
    /// Reads from `offset` until `buffer` is full or the file ends. Returns the number of bytes.
    fn read_at(&self, offset: u64, buffer: &mut [u8]) -> io::Result<usize>;
    /// Writes `bytes` at `offset`. After an error any part of them may be written.
    fn write_at(&self, offset: u64, bytes: &[u8]) -> io::Result<()>;
    /// Truncates the file to `length` bytes.
    fn truncate(&self, length: u64) -> io::Result<()>;
    /// Syncs bytes and length. After an error it is unknown which of them are durable.
    fn sync(&self) -> io::Result<()>;
    /// Hints that a [`DiskFile::sync`] follows after further writes. It makes nothing durable.
    fn begin_sync(&self) {}
}

/// The file system of the operating system. Files and directories are private to their owner.
#[derive(Clone, Copy, Debug, Default)]
pub struct RealDisk;

impl Disk for RealDisk {
    fn open(&self, path: &Path, access: Access) -> io::Result<Box<dyn DiskFile>> {
        let _call = DISK_CALLS.begin();
        let mut options = permissions::private_options();
        options.read(true);
        match access {
            Access::Read => &mut options,
            Access::Write => options.write(true),
            Access::Create => options.write(true).create(true).truncate(true),
        };
        Ok(Box::new(file_system::retry_while_busy(path, || options.open(path))?))
    }

    fn create_dir(&self, path: &Path) -> io::Result<()> {
        let _call = DISK_CALLS.begin();
        permissions::create_private_dir(path)
    }

    fn sync_dir(&self, path: &Path) -> io::Result<()> {
        sync_dir(path)
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        let _call = DISK_CALLS.begin();
        file_system::rename(from, to)
    }

    fn remove(&self, path: &Path) -> io::Result<()> {
        let _call = DISK_CALLS.begin();
        file_system::remove(path)
    }

    fn list(&self, path: &Path) -> io::Result<Vec<String>> {
        let _call = DISK_CALLS.begin();
        let names = fs::read_dir(path)?.map(|entry| Ok(entry?.file_name().into_string().ok()));
        let mut names: Vec<String> =
            names.filter_map(Result::transpose).collect::<io::Result<_>>()?;
        names.retain(|name| !file_system::is_file_manager_file(name));
        names.sort();
        Ok(names)
    }

    fn free(&self, path: &Path) -> io::Result<u64> {
        let _call = DISK_CALLS.begin();
        file_system::free_bytes(path)
    }

    fn exists(&self, path: &Path) -> io::Result<bool> {
        let _call = DISK_CALLS.begin();
        file_system::retry_while_busy(path, || path.try_exists())
    }

    fn on_host(&self, path: &Path) -> Option<PathBuf> {
        Some(path.to_owned())
    }
}

impl DiskFile for File {
    fn length(&self) -> io::Result<u64> {
        let _call = DISK_CALLS.begin();
        Ok(self.metadata()?.len())
    }

    fn read_at(&self, offset: u64, buffer: &mut [u8]) -> io::Result<usize> {
        let _call = DISK_CALLS.begin();
        file_system::read_at(self, buffer, offset)
    }

    fn write_at(&self, offset: u64, bytes: &[u8]) -> io::Result<()> {
        let _call = DISK_CALLS.begin();
        file_system::write_all_at(self, bytes, offset)
    }

    fn truncate(&self, length: u64) -> io::Result<()> {
        let _call = DISK_CALLS.begin();
        self.set_len(length)
    }

    fn sync(&self) -> io::Result<()> {
        let _call = DISK_CALLS.begin();
        file_system::sync_all(self)
    }

    fn begin_sync(&self) {
        let _call = DISK_CALLS.begin();
        file_system::begin_sync(self);
    }
}

/// Syncs a directory, so that its new names survive a power failure. FAT, SMB and FUSE file systems may not support this.
/// They write names immediately, or at a time of their choice.
///
/// # Errors
/// The system's error, unless it says that syncing is not supported.
pub fn sync_dir(path: &Path) -> io::Result<()> {
    let _call = DISK_CALLS.begin();
    file_system::sync_dir(path)
}
