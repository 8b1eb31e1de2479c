//! Errors of the configuration, and settings that have no effect.

mod sentences;

use std::net::SocketAddr;

use djdns_page::name::Name;
use serde::{Deserialize, Serialize};

pub use self::sentences::explain_unusable_host_name;

/// A path whose `~` or variable is not expanded.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum LiteralPath {
    /// The variable or the user is unknown.
    Unknown { path: String, cause: String },
    /// The path exists as it is written, at `literal`. It was meant to be at `expanded`.
    Exists { path: String, literal: String, expanded: String },
}

/// An error of the configuration.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum ConfigFault {
    /// The file cannot be read.
    Unreadable { file: String, cause: String },
    /// A line is invalid, or has no effect. `message` is the error of the parser.
    Wrong { file: String, line: usize, message: String },
    /// Neither of these variables is set, so the option has to name a directory.
    NoHome { home: String, variable: String, option: String },
    /// The daemon cannot use a certificate, a secret or an address that the configuration names.
    Unusable { cause: String },
}

/// A setting or a file of this machine that has no effect.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum SettingProblem {
    /// The configuration is invalid, or a line of it has no effect. `djdns config check` prints the same error.
    InFile(ConfigFault),
    /// A value of `--peer` is neither an address nor a host name.
    PeerArgument { name: Name },
    /// The path of the data directory or the key directory has a `~` or a variable that is taken literally.
    LiteralDirectory { is_for_keys: bool, path: LiteralPath },
    /// Settings have changed that a reload does not apply.
    RestartNeeded { settings: Vec<String> },
    /// `allow` is set, but djdns listens only on localhost.
    AllowUnused,
    /// `allow` has so wide a prefix that much of the internet may send queries to djdns.
    OpenResolver { prefix: String, address: SocketAddr },
    /// `tls-cert` is set, but encrypted DNS is off.
    CertificateUnused,
    /// A rule has no effect, because a page answers its domain.
    RuleUnused { domain: Name },
    /// A name in `[public]` has no effect, because no page has that name.
    PublicPageMissing { page: Name },
    /// A file that djdns would use, such as the hosts file, cannot be read.
    FileUnreadable { file: String, cause: String },
    /// The system's configuration file is not read, because a user who is not an administrator can change it.
    FileUntrusted { file: String },
    /// The configuration file is a link to nothing.
    BrokenLink { file: String, target: String },
    /// No configuration exists, but a file with a similar name does.
    FileMisnamed { file: String, expected: String },
}
