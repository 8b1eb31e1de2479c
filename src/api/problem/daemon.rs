//! Problems of the daemon's listeners, certificate and secondaries.

use std::{io, net::SocketAddr};

use djdns_base::time::Timestamp;
use djdns_diagnostics::{secondary::SecondaryProblem, settings::ConfigFault};
use djdns_os::{port_owner, port_owner::Holder};
use djdns_page::name::Name;
use serde::{Deserialize, Serialize};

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
    /// A rule of Windows Firewall blocks the packets of peers.
    FirewallBlocks { rule: String, is_outbound: bool },
    /// A reload has refused the configuration, so the previous configuration stays in force.
    NotReloaded { at: Timestamp, cause: ConfigFault },
    /// The certificate of encrypted DNS could not be renewed.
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
    /// Secondaries get no changes of a subpage of a public domain. `more` counts further such subpages.
    SubpageNotTransferred { subpage: Name, more: usize, is_too_large: bool },
}

/// An address that cannot be bound.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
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
    #[doc(hidden)]
    pub fn for_tcp(address: SocketAddr, error: &io::Error) -> BindFailure {
        BindFailure::new(address, false, error)
    }

    #[doc(hidden)]
    pub fn for_udp(address: SocketAddr, error: &io::Error) -> BindFailure {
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
