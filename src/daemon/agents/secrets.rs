//! Finds the keys and data of djdns on this machine, which no task may reach (A7).

use std::{
    collections::VecDeque,
    env,
    ffi::OsString,
    fs::{self, File},
    io::Read,
    path::{self, Path, PathBuf},
};

use crate::{
    config,
    limits::{JOB_SEARCHED_ENTRIES_MAX, JOB_STRAY_SECRETS_MAX},
    os::users,
};

/// The service's data and configuration, and the keys of `djdns system https` with its helper.
const OF_MACHINE: [&str; 4] =
    ["/var/lib/djdns", "/etc/djdns", "/var/lib/djdns-system", "/run/djdns-https"];
/// Below each user's home.
const OF_USER: [&str; 2] = [".config/djdns", ".local/share/djdns"];
/// How a key file begins, and the name with which a backup begins.
const SIGNATURES: [&[u8]; 2] = [b"djdns-key ", b"djdns-backup\0"];

/// The data directory, and the default places of this process, of all users and of the service.
pub(crate) fn known(data_dir: &Path) -> Vec<PathBuf> {
    let environment = |name: &str| -> Option<OsString> { env::var_os(name) };
    let own_config = config::own_file(&environment).ok();
    let own = [
        Some(data_dir.to_owned()),
        config::default_data_dir(&environment).ok(),
        config::key_dir(&environment).ok(),
        own_config.and_then(|file| Some(file.parent()?.to_owned())),
    ];
    let mut paths: Vec<PathBuf> =
        own.into_iter().flatten().filter_map(|path| path::absolute(path).ok()).collect();
    paths.extend(OF_MACHINE.map(PathBuf::from));
    for user in users::all() {
        let is_own = user.id == users::effective_id();
        let places = OF_USER.iter().map(|place| user.home.join(place));
        paths.extend(places.filter(|place| place.is_absolute() && (is_own || place.exists())));
    }
    paths
}

/// The symbolic links in these directories and in their `keys`. Hiding a link also hides its target.
pub(super) fn linked(directories: &[PathBuf]) -> Vec<PathBuf> {
    let directories = directories.iter().flat_map(|path| [path.clone(), path.join("keys")]);
    let entries = directories.flat_map(|path| fs::read_dir(path).into_iter().flatten().flatten());
    let links = entries.filter(|entry| entry.file_type().is_ok_and(|kind| kind.is_symlink()));
    links.map(|link| link.path()).take(JOB_STRAY_SECRETS_MAX).collect()
}

/// Searches a folder for data directories of other nodes, exported keys and backups. The upper levels come first.
pub(super) fn stray(folder: &Path, known: &[PathBuf]) -> Vec<PathBuf> {
    let (mut found, mut folders) = (Vec::new(), VecDeque::from([folder.to_owned()]));
    let mut budget = JOB_SEARCHED_ENTRIES_MAX;
    while let Some(folder) = folders.pop_front() {
        if known.contains(&folder) {
            continue;
        }
        if folder.join("node.key").exists() && folder.join("pages").is_dir() {
            found.push(folder);
            continue;
        }
        for entry in fs::read_dir(&folder).into_iter().flatten().flatten().take(budget) {
            budget -= 1;
            match entry.file_type() {
                Ok(kind) if kind.is_dir() => folders.push_back(entry.path()),
                Ok(kind) if kind.is_file() && is_secret(&entry.path()) => found.push(entry.path()),
                _ => {}
            }
        }
    }
    found.truncate(JOB_STRAY_SECRETS_MAX);
    found
}

/// Opens only the files whose names suggest a key or a backup.
fn is_secret(file: &Path) -> bool {
    let name = file.file_name().unwrap_or_default().to_string_lossy().to_lowercase();
    let is_likely = ["key", "backup", "djdns", ".tar"].iter().any(|part| name.contains(part));
    let mut head = Vec::new();
    is_likely
        && File::open(file).and_then(|file| file.take(16).read_to_end(&mut head)).is_ok()
        && SIGNATURES.iter().any(|signature| head.starts_with(signature))
}
