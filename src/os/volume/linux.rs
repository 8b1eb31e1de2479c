//! The file systems of Linux, from statfs(2), the links of udev and the table of mounts.

use std::{
    fs,
    os::{fd::AsRawFd, unix::fs::MetadataExt},
    path::{Path, PathBuf},
};

use rustix::fs::{Mode, OFlags, open, statfs, statvfs};

use crate::file_system::MOUNT_TABLE;

/// The types whose `f_fsid` comes from a UUID. Most others report their device's number, which the next disk can get.
const TYPES_WITH_ID: [u32; 6] = [
    // ext2, ext3 and ext4.
    0xef53,
    // btrfs, where each subvolume has an id of its own.
    0x9123_683e,
    // ZFS.
    0x2fc1_2fc1,
    // bcachefs.
    0xca45_1a4e,
    // tmpfs, which gets a new id at each mount.
    0x0102_1994,
    // overlayfs.
    0x794c_7630,
];
const FUSE: u32 = 0x6573_5546;

/// udev links the UUID of each file system to its block device.
const DEVICES_BY_UUID: &str = "/dev/disk/by-uuid";

pub(super) fn identity(dir: &Path) -> Option<String> {
    let kind = statfs(dir).ok()?.f_type as u32;
    if kind == FUSE {
        return None;
    }
    if !TYPES_WITH_ID.contains(&kind) {
        return device_uuid(dir);
    }

    // Old kernels report no id for tmpfs.
    let id = statvfs(dir).ok()?.f_fsid;
    (id != 0).then(|| format!("{id:016x}"))
}

/// The UUID of a file system on a block device, such as XFS or exFAT.
fn device_uuid(dir: &Path) -> Option<String> {
    let device = dir.metadata().ok()?.dev();

    for link in fs::read_dir(DEVICES_BY_UUID).ok()?.flatten() {
        if link.path().metadata().is_ok_and(|target| target.rdev() == device) {
            return link.file_name().into_string().ok();
        }
    }
    None
}

pub(super) fn inner_path(dir: &Path) -> Option<PathBuf> {
    // Mounts can cover each other, so the paths in the table do not tell which one has the directory.
    let handle = open(dir, OFlags::PATH | OFlags::CLOEXEC, Mode::empty()).ok()?;
    let details = fs::read_to_string(format!("/proc/self/fdinfo/{}", handle.as_raw_fd())).ok()?;
    let mount_id = details.lines().find_map(|line| line.strip_prefix("mnt_id:"))?.trim();

    let table = fs::read(MOUNT_TABLE).ok()?;
    path_in_mount(&String::from_utf8_lossy(&table), mount_id, dir)
}

/// Replaces the mount point at the start of `dir` with the directory that is mounted there.
fn path_in_mount(table: &str, mount_id: &str, dir: &Path) -> Option<PathBuf> {
    let line = table.lines().find(|line| line.split(' ').next() == Some(mount_id))?;
    let mut paths = line.split(' ').skip(3).map(unescape);
    let source = paths.next()?;
    let mount_point = paths.next()?;

    Some(source.join(dir.strip_prefix(mount_point).ok()?))
}

/// A path in the table of mounts, which has octal numbers for four characters.
fn unescape(field: &str) -> PathBuf {
    let text = field.replace(r"\040", " ").replace(r"\011", "\t").replace(r"\012", "\n");
    text.replace(r"\134", r"\").into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_bind_mount_does_not_change_the_inner_path() {
        let table = "2 1 8:1 / /my\\040disk rw - ext4 /dev/sda1 rw\n\
                     21 1 8:1 /club /srv rw - ext4 /dev/sda1 rw\n";
        let inner = |mount_id, dir| path_in_mount(table, mount_id, Path::new(dir));

        assert_eq!(inner("2", "/my disk/club/data"), Some("/club/data".into()));
        assert_eq!(inner("21", "/srv/data"), Some("/club/data".into()));
        assert_eq!(inner("3", "/srv/data"), None);
    }
}
