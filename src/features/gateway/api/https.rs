//! Requests about the gateway's ports 80 and 443, and the daemon's report on them (W3).

use std::net::Ipv4Addr;

use serde::{Deserialize, Serialize};

/// A request about https. The response is an [`HttpsReport`].
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub enum HttpsRequest {
    Report,
    /// Reads the files of `djdns system https` again, and requests the ports if they are missing.
    Reload,
}

/// The daemon's listeners on the gateway's address.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct HttpsReport {
    /// The address on whose ports 80 and 443 the daemon listens.
    pub address: Option<Ipv4Addr>,
    /// The top-level labels whose web names open there.
    pub labels: Vec<String>,
    /// Problems and their remedies, as sentences.
    pub problems: Vec<String>,
}

/// Why https is off, or soon will be. A `label` is the last label of the names that a root is for.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum HttpsProblem {
    /// The file of settings cannot be read.
    SettingsUnreadable { file: String, cause: String },
    /// The label can no longer have a root, for example because ICANN has delegated it.
    LabelRefused { label: String, cause: String },
    /// The key of a root cannot be read (with a `cause`), or does not match its certificate.
    KeyUnusable { label: String, file: String, cause: Option<String> },
    /// The helper that opens the ports 80 and 443 does not respond.
    HelperSilent { label: String, cause: String },
    /// The helper cannot open the ports.
    PortsUnavailable { label: String, cause: String },
    /// The ports cannot be served.
    NotServed { cause: String },
    /// The root expires soon, or is not valid by this machine's clock.
    RootExpiring { label: String, expires: u64 },
}
