//! Tells the file systems of a machine apart. Each function takes the real path of a directory that exists.
//!
//! A file system's identity is its id on Linux, or the UUID in `/dev/disk/by-uuid` for XFS, F2FS and FAT. It is the volume's UUID on
//! macOS, and its serial number on Windows.

cfg_select! {
    target_os = "linux" => {
        mod linux;
        use self::linux as system;
    }
    target_os = "macos" => {
        mod macos;
        use self::macos as system;
    }
    windows => {
        mod windows;
        use self::windows as system;
    }
}

use std::path::{Path, PathBuf};

/// Whether two directories are on one file system now.
pub fn is_same(left: &Path, right: &Path) -> bool {
    device(left).is_some_and(|left| device(right) == Some(left))
}

/// A word that a local file system keeps after a boot, and that no other file system has.
///
/// FUSE and network file systems have none: they can look the same while their content is absent.
pub fn identity(dir: &Path) -> Option<String> {
    system::identity(dir)
}

/// The path of a directory as no bind mount changes it. On Linux it begins at the root of the directory's file system.
pub fn inner_path(dir: &Path) -> PathBuf {
    #[cfg(target_os = "linux")]
    if let Some(path) = linux::inner_path(dir) {
        return path;
    }
    dir.to_owned()
}

#[cfg(unix)]
fn device(dir: &Path) -> Option<u64> {
    use std::os::unix::fs::MetadataExt;

    Some(dir.metadata().ok()?.dev())
}

#[cfg(windows)]
fn device(dir: &Path) -> Option<u32> {
    windows::serial_number(dir)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_folder_is_on_the_volume_of_its_parent() {
        let top = tempfile::tempdir().unwrap();
        let parent = top.path().canonicalize().unwrap();
        let folder = parent.join("folder");
        assert!(!is_same(&folder, &folder));

        std::fs::create_dir(&folder).unwrap();
        assert!(is_same(&parent, &folder));
        assert_eq!(identity(&folder), identity(&parent));
        assert_eq!(inner_path(&folder), inner_path(&parent).join("folder"));
    }
}
