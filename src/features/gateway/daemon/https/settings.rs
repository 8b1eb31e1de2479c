//! The files in which `djdns system https` tells the daemon what to serve (W3).
//!
//! They describe what this machine trusts, so they belong to root and are not in a data directory. Only each key belongs
//! to the daemon's user.

use std::{
    io,
    net::Ipv4Addr,
    path::{Path, PathBuf},
};

use djdns_api::limits::TEXT_FILE_BYTES_MAX;
use djdns_config::file;
use djdns_os::platform::Platform;
use serde::{Deserialize, Serialize};

use super::{authority::LabelAuthority, endpoint::GatewayEndpoint};

/// The directory of the files on Linux, and its name in the folder of the service on Windows and macOS.
const LINUX_DIR: &str = "/var/lib/djdns-system/https";
pub const DIR_NAME: &str = "https";

/// The file of the [`HttpsSettings`]: its name, and its path on Linux.
pub const SETTINGS_NAME: &str = "gateway.json";
pub const SETTINGS_FILE: &str = "/var/lib/djdns-system/https/gateway.json";

/// The socket of the port helper.
pub const HELPER_SOCKET: &str = match Platform::CURRENT {
    Platform::MacOs => "/var/run/djdns-https/ports.sock",
    Platform::Linux | Platform::Windows => "/run/djdns-https/ports.sock",
};

/// The directory of the files on this machine.
pub fn settings_dir() -> io::Result<PathBuf> {
    let home = Platform::CURRENT.service_home()?;
    Ok(home.map_or(LINUX_DIR.into(), |home| Path::new(&home).join(DIR_NAME)))
}

/// The gateway of this machine.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HttpsSettings {
    pub address: Ipv4Addr,
    /// Whether an nftables rule leads ports 80 and 443 of the address to other ports, so that a web server can have them.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_redirected: bool,
    /// Whether web names that have addresses keep them, because another DNS server passes the answers on to the household (W5).
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub keeps_addresses: bool,
    /// The data directory of the daemon that serves the gateway, without symbolic links.
    pub data_dir: PathBuf,
    /// The ids of that daemon's user and group.
    pub owner: (u32, u32),
    /// One for each label, sorted by label.
    pub authorities: Vec<LabelAuthority>,
}

impl HttpsSettings {
    /// Reads the settings. `None` if https is not set up.
    pub fn load(path: &Path) -> io::Result<Option<HttpsSettings>> {
        match file::read(path, TEXT_FILE_BYTES_MAX) {
            Ok(bytes) => Ok(Some(serde_json::from_slice(&bytes)?)),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            Err(error) => Err(error),
        }
    }

    pub fn endpoint(&self) -> GatewayEndpoint {
        GatewayEndpoint { address: self.address, is_redirected: self.is_redirected }
    }

    pub fn labels(&self) -> Vec<String> {
        self.authorities.iter().map(|authority| authority.label.clone()).collect()
    }
}

/// The file of an intermediate's key on Linux, by [`LabelAuthority::file_stem`].
pub fn key_file(name: &str) -> String {
    format!("{LINUX_DIR}/{name}.key")
}
