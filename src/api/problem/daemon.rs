//! Problems of the daemon's listeners, certificate and settings.

use std::{io, net::SocketAddr};

use serde::{Deserialize, Serialize};

pub use crate::dns::transfer::secondary::{SecondaryFault, SecondaryProblem};
use crate::{
    os::port_owner::{self, Holder},
    page::name::Name,
    time::Timestamp,
};

/// A part of the daemon that does not work.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum DaemonProblem {
    /// The address for the console, `/health` and metrics cannot be bound.
    NoHttp(BindFailure),
    /// An address for peers cannot be bound.
    NoPeerSocket(BindFailure),
    /// The connections to peers could not be started.
    NoPeers { cause: String },
    /// A rule of Windows Firewall with this name blocks the datagrams of peers.
    FirewallBlocks { rule: String, is_outbound: bool },
    /// The configuration was refused at this date, so the previous configuration stays in force.
    NotReloaded { at: Timestamp, cause: ConfigFault },
    /// The certificate of encrypted DNS could not be renewed at this date.
    CertificateNotRenewed { at: Timestamp, cause: String },
    /// The certificate of encrypted DNS is not valid yet.
    CertificateEarly { file: String, begins: Timestamp },
    /// The certificate of encrypted DNS expires soon, or has expired.
    CertificateExpiring { file: String, ends: Timestamp, is_expired: bool },
    /// A secondary does not accept NOTIFY or the newest serial, or its request was refused.
    Secondary(SecondaryProblem),
    /// Pages with the name of a public domain are stored, but the user has not chosen exactly one of them.
    DomainAmbiguous { domain: Name },
    /// The page of a public domain is missing or may be out of date, so secondaries get no changes.
    DomainHeldBack { domain: Name },
    /// Secondaries get no changes of `subpage` and of `more` other subpages of a public domain.
    SubpageNotTransferred { subpage: Name, more: usize, is_too_large: bool },
}

/// An address that cannot be bound.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct BindFailure {
    /// The address.
    pub address: SocketAddr,
    /// Whether the socket is for UDP, and not for TCP.
    pub is_udp: bool,
    /// Why it cannot be bound.
    pub reason: BindReason,
    /// The error of the system.
    pub cause: String,
}

/// Why an address cannot be bound.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum BindReason {
    /// A program has it, which is named if the system shows it.
    Taken(Option<Holder>),
    /// The port needs a permission.
    NotAllowed,
    /// This machine does not have the address.
    NoAddress,
    /// Only the error of the system says why.
    Other,
}

impl BindFailure {
    pub(crate) fn for_tcp(address: SocketAddr, error: &io::Error) -> BindFailure {
        BindFailure::new(address, false, error)
    }

    pub(crate) fn for_udp(address: SocketAddr, error: &io::Error) -> BindFailure {
        BindFailure::new(address, true, error)
    }

    fn new(address: SocketAddr, is_udp: bool, error: &io::Error) -> BindFailure {
        let transport = if is_udp { "udp" } else { "tcp" };
        let reason = match error.kind() {
            io::ErrorKind::AddrInUse => BindReason::Taken(port_owner::of(transport, address)),
            io::ErrorKind::PermissionDenied => BindReason::NotAllowed,
            io::ErrorKind::AddrNotAvailable => BindReason::NoAddress,
            _ => BindReason::Other,
        };
        BindFailure { address, is_udp, reason, cause: error.to_string() }
    }
}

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
    /// The argument `--peer` has this name, which is no host name.
    PeerArgument { name: Name },
    /// The data directory, or the key directory if `is_for_keys`, has a `~` or a variable that is taken literally.
    LiteralDirectory { is_for_keys: bool, path: LiteralPath },
    /// These settings have changed, and a reload does not apply them.
    RestartNeeded { settings: Vec<String> },
    /// `allow` is set, but djdns listens only on localhost.
    AllowUnused,
    /// `allow` has this prefix, so much of the internet may send queries to this address.
    OpenResolver { prefix: String, address: SocketAddr },
    /// `tls-cert` is set, but encrypted DNS is off.
    CertificateUnused,
    /// A page answers the domain of a rule.
    RuleUnused { domain: Name },
    /// No page has a name of the section `[public]`.
    PublicPageMissing { page: Name },
    /// A file of this machine would count, and cannot be read.
    FileUnreadable { file: String, cause: String },
    /// A user who is not an administrator can change the system's configuration file.
    FileUntrusted { file: String },
    /// The configuration file is a link to nothing.
    BrokenLink { file: String, target: String },
    /// No configuration exists, but a file with a similar name does.
    FileMisnamed { file: String, expected: String },
}
