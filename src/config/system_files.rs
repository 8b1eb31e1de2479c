//! Reads the system's files below a root, which is `/` or the directory of a test.

use std::{
    borrow::Cow,
    collections::VecDeque,
    fs,
    path::{Component, Path, PathBuf},
};

use djdns_base::util::{sort::CompactSort, text_file};
use djdns_os::{platform::Platform, resolver_settings};

use super::file;
use crate::limits::CONFIG_BYTES_MAX;

/// The hosts file (hosts(5)).
pub(super) const HOSTS_FILE: &str = "/etc/hosts";

/// The most symbolic links in a path, as in Linux (path_resolution(7)).
const SYMLINKS_MAX: usize = 40;

/// Whether `root` stands for this machine, and this machine runs Windows.
pub(super) fn is_windows(root: &Path) -> bool {
    Platform::CURRENT == Platform::Windows && root == Path::new("/")
}

/// The path of this machine's hosts file.
pub fn hosts_file() -> PathBuf {
    match Platform::CURRENT {
        Platform::Windows => resolver_settings::windows_hosts_file(),
        _ => HOSTS_FILE.into(),
    }
}

/// The text of a file below the root. Bytes that are not valid UTF-8 are replaced.
pub fn read(root: &Path, path: &Path) -> Option<String> {
    let bytes = file::read(&place(root, path)?, CONFIG_BYTES_MAX).ok()?;
    let text = text_file::decode(&bytes).unwrap_or(Cow::Borrowed(&bytes));
    Some(String::from_utf8_lossy(&text).into_owned())
}

/// The sorted names in a directory below the root. Empty if it cannot be read.
pub(super) fn list_file_names(root: &Path, directory: &Path) -> Vec<String> {
    let mut names = Vec::new();
    if let Some(Ok(entries)) = place(root, directory).map(fs::read_dir) {
        for entry in entries.flatten() {
            names.push(entry.file_name().to_string_lossy().into_owned());
        }
    }
    names.sort_compact();
    names
}

/// The texts of these files of a directory, one after the other.
pub(super) fn concatenate_files(root: &Path, directory: &Path, names: &[String]) -> String {
    let mut text = String::new();
    for name in names {
        text += &read(root, &directory.join(name)).unwrap_or_default();
        text.push('\n');
    }
    text
}

/// Resolves an absolute path below `root`, including its symbolic links, which never lead out of `root`.
pub(crate) fn place(root: &Path, path: &Path) -> Option<PathBuf> {
    // Of these files, Windows has only the hosts file. Every user could create the rest, such as `C:\etc\resolv.conf`.
    if is_windows(root) {
        return (path == Path::new(HOSTS_FILE)).then(hosts_file);
    }
    let mut rest: VecDeque<PathBuf> = path_components(path).collect();
    let mut done = PathBuf::new();
    let mut links = 0;
    while let Some(part) = rest.pop_front() {
        if part.as_os_str() == ".." {
            done.pop();
            continue;
        }
        let next = done.join(&part);
        match fs::read_link(root.join(&next)) {
            Ok(target) => {
                links += 1;
                if links > SYMLINKS_MAX {
                    return None;
                }
                if target.is_absolute() {
                    done = PathBuf::new();
                }
                for part in path_components(&target).collect::<Vec<_>>().into_iter().rev() {
                    rest.push_front(part);
                }
            }
            Err(_) => done = next,
        }
    }
    Some(root.join(done))
}

/// The components of a path, including `..`.
fn path_components(path: &Path) -> impl Iterator<Item = PathBuf> {
    path.components().filter_map(|part| match part {
        Component::Normal(name) => Some(PathBuf::from(name)),
        Component::ParentDir => Some(PathBuf::from("..")),
        _ => None,
    })
}
