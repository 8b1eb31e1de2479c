//! The directories of this machine that have keys or data of djdns, which no task may reach (A7) and no site may have (W1).

use std::{
    env,
    ffi::OsString,
    path::{self, Path, PathBuf},
};

use djdns_os::users;

use crate::{default_data_dir, key_dir, own_file};

/// The service's data and configuration, and the keys of `djdns system https` with its helper.
const SYSTEM_SECRET_PATHS: [&str; 4] =
    ["/var/lib/djdns", "/etc/djdns", "/var/lib/djdns-system", "/run/djdns-https"];
/// Below each user's home.
const HOME_SECRET_PATHS: [&str; 2] = [".config/djdns", ".local/share/djdns"];

/// The data directory, and the default places of this process, of all users and of the service.
pub fn known_secret_paths(data_dir: &Path) -> Vec<PathBuf> {
    let environment = |name: &str| -> Option<OsString> { env::var_os(name) };
    let own_config = own_file(&environment).ok();
    let own = [
        Some(data_dir.to_owned()),
        default_data_dir(&environment).ok(),
        key_dir(&environment).ok(),
        own_config.and_then(|file| Some(file.parent()?.to_owned())),
    ];
    let mut paths: Vec<PathBuf> =
        own.into_iter().flatten().filter_map(|path| path::absolute(path).ok()).collect();
    paths.extend(SYSTEM_SECRET_PATHS.map(PathBuf::from));
    for user in users::all() {
        let is_own = user.id == users::effective_id();
        let places = HOME_SECRET_PATHS.iter().map(|place| user.home.join(place));
        paths.extend(places.filter(|place| place.is_absolute() && (is_own || place.exists())));
    }
    paths
}

/// Whether a folder is the data directory of a node, or a copy of it.
pub fn is_data_dir(folder: &Path) -> bool {
    folder.join("node.key").exists() && folder.join("pages").is_dir()
}
