//! Finds the keys and data of djdns on this machine, which no task may reach (A7).
//!
//! These paths are hidden from a task, even inside a folder that its owner has allowed:
//!
//! - the data directory, the configuration file, and the files that the settings `tls-key` and `secret-file` name;
//! - the key directories of the daemon and of the agent's creator, and the default directories of every user and of the system service;
//! - other data directories, exported keys and backups among the first 20,000 entries of an allowed folder. A file is examined only if
//!   its name contains `key`, `backup`, `djdns` or `.tar`.

use std::{
    collections::VecDeque,
    fs::{self, File},
    io::Read,
    path::{Path, PathBuf},
};

use djdns_config::secret_paths::is_data_dir;
use flate2::read::GzDecoder;

use crate::limits::{JOB_SEARCHED_ENTRIES_MAX, JOB_STRAY_SECRETS_MAX};

/// How a key file begins, the name with which a backup begins, and the files of name keys, update secrets, agents and the
/// players' password.
const SECRET_FILE_PREFIXES: [&[u8]; 6] =
    [b"djdns-key ", b"djdns-backup\0", b"djdnsnk1", b"djdnsus1", b"djdnsag1", b"djdnspl1"];
/// Keys without a signature.
const KEY_FILE_NAMES: [&str; 2] = ["node.key", "dns-key.pem"];

/// The symbolic links in these directories and in their `keys`. Hiding a link also hides its target.
pub(super) fn find_symlinks(directories: &[PathBuf]) -> Vec<PathBuf> {
    let directories = directories.iter().flat_map(|path| [path.clone(), path.join("keys")]);
    let entries = directories.flat_map(|path| fs::read_dir(path).into_iter().flatten().flatten());
    let links = entries.filter(|entry| entry.file_type().is_ok_and(|kind| kind.is_symlink()));
    links.map(|link| link.path()).take(JOB_STRAY_SECRETS_MAX).collect()
}

/// Searches a folder for data directories of other nodes, exported keys and backups. The upper levels come first.
pub(super) fn find_stray_secrets(folder: &Path, known: &[PathBuf]) -> Vec<PathBuf> {
    let mut found = Vec::new();
    let mut folders = VecDeque::from([folder.to_owned()]);
    let mut budget = JOB_SEARCHED_ENTRIES_MAX;
    while let Some(folder) = folders.pop_front() {
        if known.contains(&folder) {
            continue;
        }
        if is_data_dir(&folder) {
            found.push(folder);
            continue;
        }
        for entry in fs::read_dir(&folder).into_iter().flatten().flatten().take(budget) {
            budget -= 1;
            match entry.file_type() {
                Ok(kind) if kind.is_dir() => folders.push_back(entry.path()),
                Ok(kind) if kind.is_file() && is_secret_by_name_and_content(&entry.path()) => {
                    found.push(entry.path());
                }
                _ => {}
            }
        }
    }
    found.truncate(JOB_STRAY_SECRETS_MAX);
    found
}

/// Opens only the files whose names suggest a key or a backup.
fn is_secret_by_name_and_content(file: &Path) -> bool {
    let name = file.file_name().unwrap_or_default().to_string_lossy().to_lowercase();
    ["key", "backup", "djdns", ".tar"].iter().any(|part| name.contains(part))
        && has_secret_content(file)
}

/// Whether a regular file is a key, a backup, or a file of secrets from a data directory. It may be compressed with gzip.
fn has_secret_content(file: &Path) -> bool {
    let head = |from: &mut dyn Read| {
        let mut head = Vec::new();
        // After an error the bytes so far still count.
        let _ = from.take(16).read_to_end(&mut head);
        head
    };
    let Ok(mut opened) = File::open(file) else { return false };
    let mut start = head(&mut opened);
    if start.starts_with(&[0x1f, 0x8b]) {
        start = head(&mut GzDecoder::new(start.as_slice().chain(opened)));
    }
    SECRET_FILE_PREFIXES.iter().any(|signature| start.starts_with(signature))
        || file.file_name().is_some_and(|name| KEY_FILE_NAMES.iter().any(|key| name == *key))
}
