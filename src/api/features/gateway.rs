//! The data of the gateway that reports contain.

use std::net::Ipv4Addr;

use djdns_page::name::Name;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::problem::BindFailure;

/// The daemon's listeners on the gateway's address.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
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
    /// The file with the settings of https cannot be read.
    SettingsUnreadable { file: String, cause: String },
    /// A label can no longer have a root certificate, for example because ICANN has delegated it.
    LabelRefused { label: String, cause: String },
    /// The key of a root certificate cannot be read, or does not match the certificate. The first case has a `cause`.
    KeyUnusable { label: String, file: String, cause: Option<String> },
    /// The helper that opens the ports 80 and 443 does not respond.
    HelperSilent { label: String, cause: String },
    /// The helper cannot open the ports 80 and 443.
    PortsUnavailable { label: String, cause: String },
    /// The daemon cannot serve the ports 80 and 443.
    NotServed { cause: String },
    /// A root certificate expires soon, or is not valid by this machine's clock.
    RootExpiring { label: String, expires: u64 },
}

/// Why the public gateway does not work.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum GatewayProblem {
    /// The address for the reverse proxy cannot be bound.
    NotBound(BindFailure),
    /// This machine does not have the whole of a page that the gateway should serve.
    PageMissing(Name),
}

/// A host of the public gateway for which no public authority issues a certificate.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct UncertifiableHost(pub String);
