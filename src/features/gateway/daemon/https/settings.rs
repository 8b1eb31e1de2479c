//! The files in which `djdns system https` tells the daemon what to serve (W3).
//!
//! They describe what this machine trusts, so they belong to root and are not in a data directory. Only each key belongs
//! to the daemon's user.

use std::{
    io,
    net::Ipv4Addr,
    path::{Path, PathBuf},
};

use serde::{Deserialize, Serialize};

use super::authority::Authority;
use crate::{config::file, limits::TEXT_FILE_BYTES_MAX};

/// The file of the [`Settings`].
pub(crate) const SETTINGS_FILE: &str = "/var/lib/djdns-system/https/gateway.json";

/// The socket of the port helper.
pub(crate) const HELPER_SOCKET: &str = "/run/djdns-https/ports.sock";

/// The gateway of this machine.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Settings {
    pub address: Ipv4Addr,
    /// The data directory of the daemon that serves the gateway, without symbolic links.
    pub data_dir: PathBuf,
    /// The ids of that daemon's user and group.
    pub owner: (u32, u32),
    /// One for each label, sorted by label.
    pub authorities: Vec<Authority>,
}

impl Settings {
    /// Reads the settings. `None` if https is not set up.
    pub fn load(path: &Path) -> io::Result<Option<Settings>> {
        match file::read(path, TEXT_FILE_BYTES_MAX) {
            Ok(bytes) => Ok(Some(serde_json::from_slice(&bytes)?)),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            Err(error) => Err(error),
        }
    }

    pub fn labels(&self) -> Vec<String> {
        self.authorities.iter().map(|authority| authority.label.clone()).collect()
    }
}

/// The file of an intermediate's key. Its name has the id, so that a key is never taken for another certificate's.
pub(crate) fn key_file(authority: &Authority) -> String {
    format!("/var/lib/djdns-system/https/{}-{}.key", authority.label, authority.id)
}
