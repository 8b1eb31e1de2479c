//! Permissions as Unix modes and owners.
//!
//! Only its owner can use a private file (mode 0600) or directory (0700). Every user can read a public one (0644, 0755).
//!
//! The access control lists of macOS are not checked.

use std::{
    fs::{self, DirBuilder, File, Metadata, OpenOptions, Permissions},
    io,
    os::unix::fs::{DirBuilderExt, MetadataExt, OpenOptionsExt, PermissionsExt, lchown},
    path::Path,
};

use rustix::{
    fs::{Access, access, statfs},
    io::Errno,
};

use crate::users;

/// Options with which a new file is private. The caller adds the kind of access.
pub fn private_options() -> OpenOptions {
    let mut options = OpenOptions::new();
    options.mode(0o600);
    options
}

/// Creates a private file for writing. It must not exist.
pub fn create_private(path: &Path) -> io::Result<File> {
    private_options().write(true).create_new(true).open(path)
}

/// As [`create_private`], for a file that the daemon has no use for.
pub fn create_personal(path: &Path) -> io::Result<File> {
    create_private(path)
}

/// Creates a public file for writing. It must not exist.
pub fn create_public(path: &Path) -> io::Result<File> {
    OpenOptions::new().write(true).create_new(true).mode(0o644).open(path)
}

/// Creates a private directory. It must not exist.
pub fn create_private_dir(path: &Path) -> io::Result<()> {
    DirBuilder::new().mode(0o700).create(path)
}

/// Creates a private directory and its parents, as far as they are missing.
pub fn create_private_dirs(path: &Path) -> io::Result<()> {
    DirBuilder::new().recursive(true).mode(0o700).create(path)
}

/// Creates a public directory and its parents, as far as they are missing.
pub fn create_public_dirs(path: &Path) -> io::Result<()> {
    DirBuilder::new().recursive(true).mode(0o755).create(path)
}

/// Gives the owner full access to a directory, and all other users none.
pub fn make_dir_private(path: &Path) -> io::Result<()> {
    fs::set_permissions(path, Permissions::from_mode(0o700))
}

/// Lets every user enter and list a directory.
pub fn make_dir_public(path: &Path) -> io::Result<()> {
    fs::set_permissions(path, Permissions::from_mode(0o755))
}

/// Lets every user read a file.
pub fn make_public(path: &Path) -> io::Result<()> {
    fs::set_permissions(path, Permissions::from_mode(0o644))
}

/// The permissions of a file as `chmod` takes them, for messages and for [`set_mode`].
pub fn mode(file: &Metadata) -> u32 {
    file.mode() & 0o7777
}

/// Restores permissions that [`mode`] returned.
pub fn set_mode(file: &File, mode: u32) -> io::Result<()> {
    file.set_permissions(Permissions::from_mode(mode))
}

/// The ids of the user and the group that own a file.
pub fn owner(file: &Metadata) -> (u32, u32) {
    (file.uid(), file.gid())
}

/// Gives a file to an [`owner`]. Does not follow a symbolic link.
pub fn set_owner(path: &Path, (user, group): (u32, u32)) -> io::Result<()> {
    lchown(path, Some(user), Some(group))
}

/// Whether its permissions forbid this process to read a path.
pub(crate) fn is_read_denied(path: &Path) -> bool {
    access(path, Access::READ_OK) == Err(Errno::ACCESS)
}

/// Whether its permissions forbid this process to write to a path.
pub fn is_write_denied(path: &Path) -> bool {
    access(path, Access::WRITE_OK) == Err(Errno::ACCESS)
}

/// Whether this process may run a file.
pub fn is_executable(path: &Path) -> bool {
    access(path, Access::EXEC_OK).is_ok()
}

/// Whether this process may write an existing file or directory, which also needs a writable file system.
pub fn is_writable(path: &Path) -> bool {
    access(path, Access::WRITE_OK).is_ok()
}

/// Whether a file is marked so that not even root can change it (chattr(1)).
#[cfg(target_os = "linux")]
pub fn is_immutable(file: &File) -> bool {
    use rustix::fs::{IFlags, ioctl_getflags};
    ioctl_getflags(file).is_ok_and(|flags| flags.contains(IFlags::IMMUTABLE))
}

/// Whether a file is marked so that not even root can change it (chflags(1)).
#[cfg(target_os = "macos")]
pub fn is_immutable(file: &File) -> bool {
    let immutable = libc::UF_IMMUTABLE | libc::SF_IMMUTABLE;
    rustix::fs::fstat(file).is_ok_and(|found| found.st_flags & immutable != 0)
}

/// Whether every user may change a file.
pub fn is_world_writable(path: &Path) -> bool {
    path.metadata().is_ok_and(|file| file.mode() & 0o002 != 0)
}

/// Whether only its owner can use a file.
pub fn is_private(path: &Path) -> bool {
    path.metadata().is_ok_and(|file| file.mode() & 0o077 == 0)
}

/// Whether a file in a directory of the whole machine can be trusted. Only administrators can create files there.
pub fn is_from_administrator(_path: &Path) -> bool {
    true
}

/// The owner and the permissions of a file, as they follow "belongs to" in a message.
pub(crate) fn ownership(path: &Path) -> Option<String> {
    let file = path.metadata().ok()?;
    Some(format!("{} and has mode {:04o}", users::name(file.uid()), mode(&file)))
}

/// The command that makes a file private.
pub(super) fn private_commands(path: &Path) -> Vec<String> {
    let path = path.display().to_string();
    if path.contains([' ', '\'']) {
        vec![format!("chmod 600 '{}'", path.replace('\'', r"'\''"))]
    } else {
        vec![format!("chmod 600 {path}")]
    }
}

/// The [`mode`] of a secret file, if other users can use the file and `chmod` can change that.
pub fn exposed_mode(path: &Path) -> io::Result<Option<u32>> {
    Ok(Some(mode(&path.metadata()?)).filter(|mode| is_exposed(path, *mode)))
}

/// Whether the mode of a secret file lets other users use it, and `chmod` can change that.
fn is_exposed(path: &Path, mode: u32) -> bool {
    mode & 0o077 != 0 && (has_modes(path) || keeps_modes(path))
}

/// Whether a new private file next to `path` stays private. Only some FUSE file systems keep modes.
fn keeps_modes(path: &Path) -> bool {
    let probe = path.with_file_name(format!(".djdns-mode-{}", std::process::id()));
    let Ok(file) = create_private(&probe) else {
        return false;
    };
    let is_kept = is_private(&probe);
    drop(file);
    // An empty file is all that a failure leaves.
    let _ = fs::remove_file(&probe);
    is_kept
}

/// Whether the file system keeps permissions. FAT, exFAT, NTFS and network shares of Windows show the same mode for every
/// file (statfs(2)).
#[cfg(target_os = "linux")]
pub fn has_modes(path: &Path) -> bool {
    const WITHOUT: [u32; 9] = [
        0x4d44,
        0x2011_bab0,
        0x5346_544e,
        0x7366_746e,
        // FUSE, and shared folders of VirtualBox.
        0x6573_5546,
        0x786f_4256,
        0x517b,
        0xff53_4d42,
        0xfe53_4d42,
    ];
    !statfs(path).is_ok_and(|found| WITHOUT.contains(&(found.f_type as u32)))
}

/// Whether the file system keeps permissions. FAT, exFAT, NTFS and network shares of Windows show the same mode for every
/// file (statfs(2)).
#[cfg(target_os = "macos")]
pub fn has_modes(path: &Path) -> bool {
    const WITHOUT: [&str; 7] = ["msdos", "exfat", "ntfs", "smbfs", "webdav", "macfuse", "osxfuse"];
    !statfs(path).is_ok_and(|found| {
        let name = found.f_fstypename.map(i8::cast_unsigned);
        WITHOUT.iter().any(|without| name.starts_with(without.as_bytes()))
    })
}
