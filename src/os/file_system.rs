//! File operations that differ between systems or between file systems.
//!
//! Renaming and syncing also work on file systems with few features: FAT, exFAT, network shares and FUSE.
//!
//! Windows refuses to rename, replace or remove some open files, and virus scanners and indexers open every new file for a
//! moment. So close a file before renaming it, and use [`rename`] and [`remove`], which wait for other programs.

#[cfg(any(not(target_os = "linux"), feature = "portable"))]
mod tree;

cfg_select! {
    all(target_os = "linux", not(feature = "portable")) => {
        mod linux;
        mod unix;
        use self::{linux as system, unix as family};
    }
    unix => {
        mod portable;
        mod unix;
        use self::{portable as system, unix as family};
    }
    windows => {
        mod windows;
        use self::{windows as family, windows as system};
    }
}

use std::{
    fs::{self, File},
    io::{self, ErrorKind},
    path::{Path, PathBuf},
    thread,
    time::Duration,
};

pub(crate) use self::family::has_other_names;
pub use self::{
    family::{
        FileVersion, changed_at, create_link, file_number, free_bytes, is_same_file, modified_at,
        open_to_sync, open_without_blocking, path_from_bytes, stamp, sync_dir, try_lock,
        try_lock_dir, unlock_before_closing, write_all_at,
    },
    system::{allocate, sync_all, sync_data, sync_tree},
};
use super::permissions::create_private;
use crate::limits::{BUSY_FILE_PAUSE_MAX, BUSY_FILE_TIMEOUT};

/// The file in which Linux lists the mounts that this process sees (proc_pid_mountinfo(5)).
pub const MOUNT_TABLE: &str = "/proc/self/mountinfo";

/// Opens a file for reading, unless it is a symbolic link. Root reads the files of another account in this way.
pub fn open_unless_link(path: &Path) -> io::Result<File> {
    let mut options = File::options();
    #[cfg(unix)]
    std::os::unix::fs::OpenOptionsExt::custom_flags(
        &mut options,
        libc::O_NOFOLLOW | libc::O_NONBLOCK | libc::O_NOCTTY,
    );
    options.read(true).open(path)
}

/// Creates a private file in a folder, which has no name and vanishes when it is closed. Returns it with the path by which this process
/// reaches it. Only Linux can do that, and not on FAT or network shares (`O_TMPFILE` in open(2)).
pub(crate) fn create_unnamed(folder: &Path) -> io::Result<(File, PathBuf)> {
    #[cfg(target_os = "linux")]
    {
        use std::os::{fd::AsRawFd, unix::fs::OpenOptionsExt};

        let mut options = super::permissions::private_options();
        let file = options.write(true).custom_flags(libc::O_TMPFILE).open(folder)?;
        let path = PathBuf::from(format!("/proc/self/fd/{}", file.as_raw_fd()));
        // Without /proc, the file could never get a name.
        path.metadata()?;
        Ok((file, path))
    }
    #[cfg(not(target_os = "linux"))]
    {
        let _ = folder;
        Err(ErrorKind::Unsupported.into())
    }
}

/// Gives a file of [`create_unnamed`] a name that nothing has yet.
pub(crate) fn link_unnamed(unnamed: &Path, to: &Path) -> io::Result<()> {
    #[cfg(target_os = "linux")]
    {
        use rustix::fs::{AtFlags, CWD, linkat};

        Ok(linkat(CWD, unnamed, CWD, to, AtFlags::SYMLINK_FOLLOW)?)
    }
    #[cfg(not(target_os = "linux"))]
    {
        let _ = (unnamed, to);
        Err(ErrorKind::Unsupported.into())
    }
}

/// Gives a file the SELinux label of the file that it is to replace. Most machines have no labels.
pub fn copy_selinux_label(from: &Path, to: &Path) {
    #[cfg(target_os = "linux")]
    {
        use rustix::fs::{XattrFlags, getxattr, lsetxattr};
        const LABEL: &str = "security.selinux";

        let mut label = [0; 256];
        if let Ok(length) = getxattr(from, LABEL, &mut label)
            && let Err(error) = lsetxattr(to, LABEL, &label[..length], XattrFlags::empty())
        {
            tracing::debug!("{} keeps its default label: {error}", to.display());
        }
    }
    #[cfg(not(target_os = "linux"))]
    let _ = (from, to);
}

/// Gives a file the access control list of the file that it is to replace (acl(5)). Only Linux can do that.
pub(crate) fn copy_access_list(from: &Path, to: &Path) -> io::Result<()> {
    #[cfg(target_os = "linux")]
    {
        use rustix::fs::{XattrFlags, getxattr, lremovexattr, lsetxattr};

        const LIST: &str = "system.posix_acl_access";
        // The largest value of an attribute (xattr(7)).
        let mut list = vec![0_u8; 1 << 16];
        if let Ok(length) = getxattr(from, LIST, &mut list[..]) {
            lsetxattr(to, LIST, &list[..length], XattrFlags::empty())?;
        } else {
            // The new file may have inherited a list from its folder.
            let _ = lremovexattr(to, LIST);
        }
    }
    #[cfg(not(target_os = "linux"))]
    let _ = (from, to);
    Ok(())
}

/// Runs an operation on the file at `path`, and repeats it for up to [`BUSY_FILE_TIMEOUT`] while the file is in use.
///
/// # Errors
/// `ResourceBusy` if the file stays in use, which happens only on Windows, or the operation's error.
pub fn retry_while_busy<T>(path: &Path, operation: impl FnMut() -> io::Result<T>) -> io::Result<T> {
    retry(operation, |error| family::is_busy(error, path), thread::park_timeout)
}

fn retry<T>(
    mut operation: impl FnMut() -> io::Result<T>,
    is_busy: impl Fn(&io::Error) -> bool,
    mut wait: impl FnMut(Duration),
) -> io::Result<T> {
    let mut waited = Duration::ZERO;
    let mut pause = Duration::from_millis(1);
    loop {
        match operation() {
            Err(error) if is_busy(&error) => {
                if waited >= BUSY_FILE_TIMEOUT {
                    let text = format!("it is in use or protected: {error}");
                    return Err(io::Error::new(ErrorKind::ResourceBusy, text));
                }
            }
            result => return result,
        }
        wait(pause);
        waited += pause;
        pause = (2 * pause).min(BUSY_FILE_PAUSE_MAX);
    }
}

/// Renames a file over another file, or a directory to a free name, atomically.
pub fn rename(from: &Path, to: &Path) -> io::Result<()> {
    retry_while_busy(to, || fs::rename(from, to))
}

/// Removes a file.
pub fn remove_file(path: &Path) -> io::Result<()> {
    retry_while_busy(path, || fs::remove_file(path))
}

/// Removes a file, a link, or a directory with its content.
pub fn remove(path: &Path) -> io::Result<()> {
    retry_while_busy(path, || match fs::symlink_metadata(path)?.is_dir() {
        true => fs::remove_dir_all(path),
        false => fs::remove_file(path),
    })
}

/// Whether a file manager creates files of this name in the folders that it shows or copies.
pub fn is_file_manager_file(name: &str) -> bool {
    name.starts_with("._")
        || [".DS_Store", "desktop.ini", "Thumbs.db"]
            .iter()
            .any(|known_name| known_name.eq_ignore_ascii_case(name))
}

/// Renames a file, unless another file has the new name. The old name may remain as a hard link.
///
/// # Errors
/// `AlreadyExists`, or the system's error.
pub fn rename_new(from: &Path, to: &Path) -> io::Result<()> {
    // File systems report a missing feature with many different errors.
    let or = |result: io::Result<()>, next: &dyn Fn() -> io::Result<()>| match result {
        Err(error) if error.kind() != ErrorKind::AlreadyExists => next(),
        result => result,
    };
    let renamed = or(fs::hard_link(from, to), &|| system::rename_without_replacing(from, to));
    or(renamed, &|| reserve_and_rename(from, to))
}

/// Takes the new name with an empty file, and then replaces that file.
fn reserve_and_rename(from: &Path, to: &Path) -> io::Result<()> {
    drop(create_private(to)?);
    rename(from, to).or_else(|_| {
        // SFTP and MTP do not rename onto an existing file.
        remove_file(to)?;
        rename(from, to)
    })
}

/// Syncs a file, if its file system can. The file is open for writing, or comes from [`open_to_sync`].
///
/// # Errors
/// The system's error.
pub fn sync(file: &File) -> io::Result<()> {
    sync_all(file).or_else(|error| match error.kind() {
        ErrorKind::InvalidInput | ErrorKind::Unsupported => Ok(()),
        _ => Err(error),
    })
}

/// [`sync`] for an output that may be a pipe, a terminal or another device, which needs none.
pub fn sync_if_stored(file: &File) -> io::Result<()> {
    let Ok(found) = file.metadata() else { return Ok(()) };
    #[cfg(unix)]
    if std::os::unix::fs::FileTypeExt::is_block_device(&found.file_type()) {
        return sync(file);
    }
    if found.is_file() { sync(file) } else { Ok(()) }
}

/// Lets the disk begin to store what was written, so that a later sync waits less. Only Linux can do that.
pub fn begin_sync(file: &File) {
    #[cfg(all(target_os = "linux", not(feature = "portable")))]
    linux::begin_sync(file);
    #[cfg(not(all(target_os = "linux", not(feature = "portable"))))]
    let _ = file;
}

/// Reads from `offset` until `buffer` is full or the file ends. Returns the number of bytes.
///
/// Threads may share the file. On Windows this moves its cursor, so do not mix it with `Read` or `Write`.
pub fn read_at(file: &File, buffer: &mut [u8], offset: u64) -> io::Result<usize> {
    let mut filled = 0;
    while filled < buffer.len() {
        match family::read_some_at(file, &mut buffer[filled..], offset + filled as u64) {
            Ok(0) => break,
            Ok(count) => filled += count,
            Err(error) if error.kind() == ErrorKind::Interrupted => {}
            Err(error) => return Err(error),
        }
    }
    Ok(filled)
}

/// Fills `buffer` from `offset`, like [`read_at`]. It is an error if the file ends before that.
pub fn read_exact_at(file: &File, buffer: &mut [u8], offset: u64) -> io::Result<()> {
    match read_at(file, buffer, offset)? == buffer.len() {
        true => Ok(()),
        false => Err(ErrorKind::UnexpectedEof.into()),
    }
}

#[cfg(test)]
mod tests;
