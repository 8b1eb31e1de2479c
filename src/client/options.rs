//! Where a client finds its data, configuration and keys.

use std::path::PathBuf;

/// The locations that a [`Client`](super::Client) uses. The defaults are the defaults of the `djdns` command.
#[derive(Clone, Debug, Default)]
pub struct Options {
    /// The data directory. Default: `$DJDNS_DATA_DIR`, the configuration, or on Linux `~/.local/share/djdns`.
    pub data_dir: Option<PathBuf>,
    /// The configuration file. Default on Linux: `~/.config/djdns/djdns.toml` or `/etc/djdns/djdns.toml`, if it exists.
    pub config_file: Option<PathBuf>,
    /// The directory of identity keys. Default: `$DJDNS_KEYS`, or on Linux `~/.config/djdns/keys`.
    pub key_dir: Option<PathBuf>,
    /// The name that other processes report while this client has the data directory locked.
    pub program: Option<String>,
}

impl Options {
    /// Sets the data directory.
    #[must_use]
    pub fn data_dir(self, dir: impl Into<PathBuf>) -> Options {
        Options { data_dir: Some(dir.into()), ..self }
    }

    /// Sets the configuration file.
    #[must_use]
    pub fn config_file(self, file: impl Into<PathBuf>) -> Options {
        Options { config_file: Some(file.into()), ..self }
    }

    /// Sets the directory of identity keys, which must be outside the data directory.
    #[must_use]
    pub fn key_dir(self, dir: impl Into<PathBuf>) -> Options {
        Options { key_dir: Some(dir.into()), ..self }
    }
}

/// Options of every action on the machine's nameserver.
#[derive(Clone, Debug, Default)]
pub struct SystemOptions {
    /// Also overwrite files that were edited since djdns wrote them.
    pub force: bool,
    /// For tests: a directory to use instead of `/`. No queries are sent, and no programs outside it are run.
    pub root: Option<PathBuf>,
    /// The `djdns` executable that ends a pause. Default: `djdns` in `$PATH`. The service is a copy of it, and has no default:
    /// without this option, Windows and macOS refuse, and Linux gets no service.
    pub program: Option<PathBuf>,
}
