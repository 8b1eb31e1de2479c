//! The addresses of the control socket with only POSIX, which has neither abstract addresses nor paths for descriptors.

use std::{
    fs::{self, DirBuilder},
    hash::{BuildHasher, RandomState},
    io,
    os::unix::{
        fs::{DirBuilderExt, MetadataExt, PermissionsExt, symlink},
        net::UnixListener,
    },
    path::{self, Path, PathBuf},
};

use super::directory_of;

/// The longest path in the address of a socket on macOS.
const PATH_BYTES_MAX: usize = 103;

/// How public addresses begin. `$TMPDIR` would differ between the daemon and its clients.
const PUBLIC_PREFIX: &str = "/tmp/djdns-control-";

/// A public address, in words for the log.
pub(super) const PUBLIC_KIND: &str = "a socket in /tmp";

/// The public address for a data directory. It is the same for every path to the directory.
pub(super) fn public(dir: &fs::Metadata) -> PathBuf {
    format!("{PUBLIC_PREFIX}{}-{}.socket", dir.dev(), dir.ino()).into()
}

pub(super) fn bind_public(dir: &fs::Metadata) -> io::Result<UnixListener> {
    let path = public(dir);
    // A socket of a process that died. If it belongs to another user, binding fails.
    let _ = fs::remove_file(&path);
    let listener = UnixListener::bind(&path)?;
    // Other users connect, and learn why they are rejected.
    fs::set_permissions(&path, fs::Permissions::from_mode(0o666)).map(|()| listener)
}

/// Whether a socket file is a public address.
pub(super) fn is_public(path: &Path) -> bool {
    path.to_string_lossy().starts_with(PUBLIC_PREFIX) && path.parent() == Some(Path::new("/tmp"))
}

/// Calls `action` with a path to the socket file that fits into an address. It leads through a temporary link.
pub(super) fn with_short_path<T>(
    path: &Path,
    action: impl Fn(&Path) -> io::Result<T>,
) -> io::Result<T> {
    if path.as_os_str().len() <= PATH_BYTES_MAX {
        return action(path);
    }
    let target = path::absolute(directory_of(path))?;
    // The hasher's random keys keep other users from taking the name first.
    let private = PathBuf::from(format!("/tmp/djdns-{:016x}", RandomState::new().hash_one(path)));
    DirBuilder::new().mode(0o700).create(&private)?;
    let link = private.join("data");
    let short = link.join(path.file_name().unwrap_or_default());
    let result = symlink(target, &link).and_then(|()| action(&short));
    let _ = fs::remove_file(link);
    let _ = fs::remove_dir(private);
    result
}

/// Whether the modes of a socket file are known to let another user connect. The groups of other users are not looked up.
pub(super) fn modes_admit(_: &Path, _user: u32) -> bool {
    false
}
