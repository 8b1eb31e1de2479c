//! The addresses of the control socket on Linux (unix(7)).

use std::{
    fs, io,
    os::{
        fd::AsRawFd,
        linux::net::SocketAddrExt,
        unix::{
            fs::MetadataExt,
            net::{SocketAddr, UnixListener},
        },
    },
    path::{Path, PathBuf},
};

use rustix::fs::{Mode, OFlags};

use super::directory_of;
use crate::users;

/// The longest path in the address of a socket.
const PATH_BYTES_MAX: usize = 107;

/// A public address, in words for the log.
pub(super) const PUBLIC_KIND: &str = "an abstract socket";

/// The public address for a data directory.
pub(super) fn public(dir: &fs::Metadata) -> PathBuf {
    format!("\0{}", abstract_name(dir)).into()
}

pub(super) fn bind_public(dir: &fs::Metadata) -> io::Result<UnixListener> {
    UnixListener::bind_addr(&SocketAddr::from_abstract_name(abstract_name(dir))?)
}

/// Whether a socket file is a public address.
pub(super) fn is_public(_: &Path) -> bool {
    false
}

/// The same for every path to a directory. Even on FAT its inode number stays while the daemon has files open in it.
fn abstract_name(dir: &fs::Metadata) -> String {
    format!("djdns/control/{}/{}", dir.dev(), dir.ino())
}

/// Calls `action` with a path to the socket file that fits into an address.
pub(super) fn with_short_path<T>(
    path: &Path,
    action: impl Fn(&Path) -> io::Result<T>,
) -> io::Result<T> {
    if path.as_os_str().len() <= PATH_BYTES_MAX {
        return action(path);
    }
    let dir = rustix::fs::open(directory_of(path), OFlags::PATH | OFlags::CLOEXEC, Mode::empty())?;
    let short = format!("/proc/self/fd/{}", dir.as_raw_fd());
    action(&Path::new(&short).join(path.file_name().unwrap_or_default()))
}

/// Whether the modes of a socket file and its directories let a user connect.
pub(super) fn modes_admit(path: &Path, user: u32) -> bool {
    const WRITE: u32 = 2;
    const SEARCH: u32 = 1;
    let Ok(path) = path.canonicalize() else { return false };
    let groups = users::groups(user);
    let permits = |path: &Path, access: u32| {
        path.metadata().is_ok_and(|file| {
            let of_group = if groups.contains(&file.gid()) { 3 } else { 0 };
            let shift = if file.uid() == user { 6 } else { of_group };
            (file.mode() >> shift) & access != 0
        })
    };
    permits(&path, WRITE) && path.ancestors().skip(1).all(|dir| permits(dir, SEARCH))
}
