//! File operations on Windows.
//!
//! The standard library opens every file with `FILE_SHARE_DELETE`, so an open file can be renamed and removed. It also
//! replaces and removes files with POSIX semantics where NTFS has them. A directory that holds an open file is never renamed.
//!
//! Other programs can keep a file in use. A change is rejected if that lasts for 2 s, and `djdns page forget` fails while a backup
//! program reads the page.

use std::{
    fs::{self, File, Metadata, OpenOptions, TryLockError},
    io::{self, ErrorKind, IsTerminal},
    os::windows::{
        fs::{FileExt, MetadataExt, OpenOptionsExt, symlink_dir, symlink_file},
        io::AsRawHandle,
    },
    path::{self, Path, PathBuf},
    ptr::{null, null_mut},
};

use windows_sys::Win32::{
    Foundation::{
        ERROR_ACCESS_DENIED, ERROR_DELETE_PENDING, ERROR_DIR_NOT_EMPTY, ERROR_INVALID_FUNCTION,
        ERROR_INVALID_PARAMETER, ERROR_LOCK_VIOLATION, ERROR_NOT_SUPPORTED,
        ERROR_SHARING_VIOLATION, ERROR_USER_MAPPED_FILE,
    },
    Storage::FileSystem::{
        FILE_ADD_FILE, FILE_ADD_SUBDIRECTORY, FILE_BASIC_INFO, FILE_FLAG_BACKUP_SEMANTICS,
        FILE_FLAG_DELETE_ON_CLOSE, FILE_READ_ATTRIBUTES, FILE_TYPE_PIPE, FileBasicInfo,
        GetDiskFreeSpaceExW, GetFileInformationByHandleEx, GetFileType, LockFile, MoveFileExW,
        SECURITY_IDENTIFICATION,
    },
    System::{IO::DeviceIoControl, Ioctl::FSCTL_SET_SPARSE},
};

use crate::windows::{check, wide};

/// The byte that [`try_lock`] locks. Other handles cannot read a locked range, so it lies far behind the end of a lock file.
const LOCKED_BYTE: u32 = 1 << 30;
/// The length from which [`allocate`] makes a file sparse (choice: a disk writes this many zeros in about a second).
const SPARSE_BYTES_MIN: u64 = 128 << 20;
/// File times count 100 ns since 1601.
const TICKS_PER_SECOND: i64 = 10_000_000;
const SECONDS_BEFORE_1970: i64 = 11_644_473_600;

fn code(error: &io::Error) -> Option<u32> {
    error.raw_os_error().map(i32::cast_unsigned)
}

/// Whether an operation on `path` may have failed because a file is open.
pub(super) fn is_busy(error: &io::Error, path: &Path) -> bool {
    match code(error) {
        Some(
            ERROR_SHARING_VIOLATION
            | ERROR_LOCK_VIOLATION
            | ERROR_USER_MAPPED_FILE
            | ERROR_DELETE_PENDING
            // A removed file keeps its name until its last handle is closed.
            | ERROR_DIR_NOT_EMPTY,
        ) => true,
        // An open target, an open file in a directory and a removed name all give this error too.
        Some(ERROR_ACCESS_DENIED) => {
            let path = path::absolute(path).unwrap_or_default();
            let may_add = |dir| open_any(dir, FILE_ADD_FILE).is_ok();
            !path.is_dir() && path.parent().is_some_and(may_add)
        }
        _ => false,
    }
}

/// Opens a file or a directory with these access rights.
fn open_any(path: &Path, access: u32) -> io::Result<File> {
    OpenOptions::new().access_mode(access).custom_flags(FILE_FLAG_BACKUP_SEMANTICS).open(path)
}

#[expect(unsafe_code, reason = "the standard library always replaces the target")]
pub(super) fn rename_without_replacing(from: &Path, to: &Path) -> io::Result<()> {
    let old = wide(from)?;
    let new = wide(to)?;
    // SAFETY: both strings end with a NUL.
    super::retry_while_busy(to, || check(unsafe { MoveFileExW(old.as_ptr(), new.as_ptr(), 0) }))
}

/// Syncs the bytes and the metadata of a file that is open for writing.
pub fn sync_all(file: &File) -> io::Result<()> {
    file.sync_all().map_err(|error| match code(&error) {
        Some(ERROR_INVALID_FUNCTION | ERROR_NOT_SUPPORTED | ERROR_INVALID_PARAMETER) => {
            io::Error::new(ErrorKind::Unsupported, error)
        }
        _ => error,
    })
}

/// Syncs the bytes and the length of a file that is open for writing.
pub fn sync_data(file: &File) -> io::Result<()> {
    sync_all(file)
}

/// Syncs a directory, so that its new names survive a power failure. FAT and network shares may not support this.
///
/// NTFS persists the directory structure when a directory is flushed (MS-FSA, "Server Requests Flushing Cached Data").
pub fn sync_dir(path: &Path) -> io::Result<()> {
    // Flushing needs one of the two rights. Users have only the second right in the root of a drive.
    let open = || open_any(path, FILE_ADD_FILE).or_else(|_| open_any(path, FILE_ADD_SUBDIRECTORY));
    match super::retry_while_busy(path, open).and_then(|dir| super::sync(&dir)) {
        // This process cannot have added a name there, or the file system does not flush directories.
        Err(error) if code(&error) == Some(ERROR_ACCESS_DENIED) => Ok(()),
        result => result,
    }
}

/// Syncs everything below a directory, file by file. Only an administrator may flush a whole volume.
pub fn sync_tree(path: &Path) -> io::Result<()> {
    super::tree::visit(path, &|file| super::sync(&open_to_sync(file)?), &sync_dir)
}

/// Opens an existing file in order to sync it or to set its times. Both need write access.
pub fn open_to_sync(path: &Path) -> io::Result<File> {
    super::retry_while_busy(path, || OpenOptions::new().write(true).open(path))
}

/// Opens a file or a directory for reading. Refuses a pipe and the console, because reading them may block.
#[expect(unsafe_code, reason = "the metadata of a pipe looks like the metadata of a file")]
pub fn open_without_blocking(path: &Path) -> io::Result<File> {
    let mut options = OpenOptions::new();
    // The server of a pipe could otherwise act as this user.
    options.security_qos_flags(SECURITY_IDENTIFICATION);
    let file = options.read(true).custom_flags(FILE_FLAG_BACKUP_SEMANTICS).open(path)?;
    // SAFETY: the handle is open.
    if unsafe { GetFileType(file.as_raw_handle()) } == FILE_TYPE_PIPE || file.is_terminal() {
        return Err(io::Error::other("it is not a regular file"));
    }
    Ok(file)
}

/// Takes an exclusive lock until the file is closed. Other processes can still read the file.
#[expect(unsafe_code, reason = "the standard library locks the whole file against reading")]
pub fn try_lock(file: &File) -> Result<(), TryLockError> {
    // SAFETY: the handle is open.
    let locked = check(unsafe { LockFile(file.as_raw_handle(), LOCKED_BYTE, 0, 1, 0) });
    locked.map_err(|error| match code(&error) {
        Some(ERROR_LOCK_VIOLATION) => TryLockError::WouldBlock,
        _ => TryLockError::Error(error),
    })
}

/// Closing the file ends the lock of [`try_lock`], because no child inherits the handle.
pub fn unlock_before_closing(_: &File) {}

/// Takes the exclusive lock of a directory until the result is closed. The lock is a file that exists only meanwhile.
pub fn try_lock_dir(path: &Path) -> Result<File, TryLockError> {
    let path = path.join(".djdns-lock");
    let mut options = OpenOptions::new();
    options.write(true).create(true).truncate(false);
    options.share_mode(0).custom_flags(FILE_FLAG_DELETE_ON_CLOSE);

    options.open(&path).map_err(|error| match is_busy(&error, &path) {
        true => TryLockError::WouldBlock,
        false => TryLockError::Error(error),
    })
}

/// Whether a file has hard links. The standard library does not count them on Windows.
pub(crate) fn has_other_names(_file: &Metadata) -> bool {
    false
}

pub(super) fn read_some_at(file: &File, buffer: &mut [u8], offset: u64) -> io::Result<usize> {
    file.seek_read(buffer, offset)
}

/// Writes all bytes at `offset`. This moves the file's cursor.
pub fn write_all_at(file: &File, bytes: &[u8], offset: u64) -> io::Result<()> {
    let mut written = 0;
    while written < bytes.len() {
        match file.seek_write(&bytes[written..], offset + written as u64)? {
            0 => return Err(ErrorKind::WriteZero.into()),
            count => written += count,
        }
    }
    Ok(())
}

/// Sets the length of a file whose bytes are then written in any order.
///
/// Unless a file is sparse, a write waits until all unwritten bytes before it are filled with zeros.
#[expect(unsafe_code, reason = "the standard library creates no sparse files")]
pub fn allocate(file: &File, bytes: u64) -> io::Result<()> {
    if bytes >= SPARSE_BYTES_MIN {
        let handle = file.as_raw_handle();
        let mut count = 0;
        // FAT has no sparse files. Writing is only slower then.
        // SAFETY: the handle is open and synchronous, and this request takes no buffers.
        unsafe {
            let request = FSCTL_SET_SPARSE;
            DeviceIoControl(handle, request, null(), 0, null_mut(), 0, &raw mut count, null_mut());
        }
    }
    file.set_len(bytes)
}

/// The bytes that this user may still write to the file system of a path.
#[expect(unsafe_code, reason = "the standard library does not report free space")]
pub fn free_bytes(path: &Path) -> io::Result<u64> {
    // A canonical path may be longer than `MAX_PATH`. Some RAM disks have none.
    let mut dir = fs::canonicalize(path).or_else(|_| path::absolute(path))?;
    if dir.is_file() {
        dir.pop();
    }
    // The name of a network share has to end with a backslash.
    let dir = wide(dir.join(""))?;
    let mut free = 0;
    // SAFETY: the string ends with a NUL, and the other two results are optional.
    check(unsafe { GetDiskFreeSpaceExW(dir.as_ptr(), &raw mut free, null_mut(), null_mut()) })?;
    Ok(free)
}

/// Creates a symbolic link. That needs an administrator or Developer Mode.
pub fn create_link(target: &Path, link: &Path) -> io::Result<()> {
    match link.parent().unwrap_or(link).join(target).is_dir() {
        true => symlink_dir(target, link),
        false => symlink_file(target, link),
    }
}

/// The path with these bytes. Bytes that are not UTF-8 are replaced.
pub fn path_from_bytes(bytes: Vec<u8>) -> PathBuf {
    String::from_utf8_lossy_owned(bytes).into()
}

/// Identifies one version of one file. It changes when the file is written or replaced.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FileVersion {
    created: u64,
    length: u64,
    modified: u64,
}

impl FileVersion {
    pub fn from_metadata(file: &Metadata) -> FileVersion {
        let created = file.creation_time();
        let modified = file.last_write_time();
        FileVersion { created, length: file.len(), modified }
    }
}

/// The version of an open file, and its [`changed_at`].
pub fn stamp(file: &File) -> io::Result<(FileVersion, (i64, i64))> {
    Ok((FileVersion::from_metadata(&file.metadata()?), last_change(file)?))
}

/// When a file was created, or its content or metadata last changed, in seconds and nanoseconds since 1970.
///
/// A copy may inherit the change time, and FAT has none, so the creation time counts too. A program can preserve both.
pub fn changed_at(path: &Path) -> io::Result<(i64, i64)> {
    last_change(&open_any(path, FILE_READ_ATTRIBUTES)?)
}

#[expect(unsafe_code, reason = "the standard library has no stable change time")]
fn last_change(file: &File) -> io::Result<(i64, i64)> {
    let mut times = FILE_BASIC_INFO::default();
    let size = size_of::<FILE_BASIC_INFO>() as u32;
    let buffer = (&raw mut times).cast();
    // SAFETY: the handle is open, and the buffer has the type and the size of this class.
    check(unsafe {
        GetFileInformationByHandleEx(file.as_raw_handle(), FileBasicInfo, buffer, size)
    })?;
    Ok(since_1970(times.ChangeTime.max(times.CreationTime)))
}

/// Always 0, because the standard library has no stable number of a file.
pub fn file_number(_: &Metadata) -> u64 {
    0
}

/// Always true, for the same reason. Windows neither moves nor covers a directory with open files.
pub fn is_same_file(_: &Metadata, _: &Metadata) -> bool {
    true
}

/// The modification time of a file, in seconds since 1970.
pub fn modified_at(file: &Metadata) -> i64 {
    since_1970(file.last_write_time().cast_signed()).0
}

fn since_1970(ticks: i64) -> (i64, i64) {
    (ticks / TICKS_PER_SECOND - SECONDS_BEFORE_1970, ticks % TICKS_PER_SECOND * 100)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_that_a_scanner_holds_is_busy() {
        let dir = tempfile::tempdir().unwrap();
        let [from, to] = ["from", "to"].map(|name| dir.path().join(name));
        for path in [&from, &to] {
            fs::write(path, "").unwrap();
        }
        for path in [&from, &to] {
            let _held = OpenOptions::new().read(true).share_mode(0).open(path).unwrap();
            assert!(is_busy(&fs::rename(&from, &to).unwrap_err(), &to));
            assert!(is_busy(&fs::remove_file(path).unwrap_err(), path));
        }
        assert!(!is_busy(&File::open(dir.path()).unwrap_err(), dir.path()));
        super::super::rename(&from, &to).unwrap();
    }
}
