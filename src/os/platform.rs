//! The system that this program was built for.
//!
//! Code outside `src/os` branches on [`Platform`] instead of `#[cfg]`, so that Linux compiles and tests it for every system.

use std::{fmt, io};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Platform {
    Linux,
    MacOs,
    Windows,
}

impl Platform {
    /// The feature `portable` does not change it.
    pub const CURRENT: Platform = if cfg!(windows) {
        Platform::Windows
    } else if cfg!(target_os = "macos") {
        Platform::MacOs
    } else {
        Platform::Linux
    };

    /// The folder of the services of `djdns system enable`, which only administrators can write. Linux has none.
    pub fn service_home(self) -> io::Result<Option<String>> {
        Ok(match self {
            Platform::Linux => None,
            Platform::MacOs => Some("/Library/djdns-service".to_owned()),
            Platform::Windows => {
                Some(format!(r"{}\djdns-service", super::windows_services::program_files()?))
            }
        })
    }
}

impl fmt::Display for Platform {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Platform::Linux => "Linux",
            Platform::MacOs => "macOS",
            Platform::Windows => "Windows",
        })
    }
}
