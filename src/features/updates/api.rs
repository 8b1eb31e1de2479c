//! Reports about the secrets for dynamic updates (U2).

pub(crate) mod error;

use std::net::SocketAddr;

use djdns_base::id::Id;
use djdns_page::{name::Name, record::RecordType};
use serde::{Deserialize, Serialize};

pub(crate) use self::error::SecretError;

/// The changes that the holder of a secret may make. The secret itself is returned only when it is created.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct UpdateSecret {
    /// The TSIG key name, and the user name for dyndns2.
    pub id: String,
    /// This name and the names below it may be changed.
    pub name: Name,
    /// The name of the page that has `name`: the zone of an update.
    pub zone: Name,
    /// The id of that page.
    pub page: Id,
    /// The record types that may be changed. Empty: all types.
    pub types: Vec<RecordType>,
    /// When the secret was created, in seconds since 1970 (UTC).
    pub created: u64,
}

/// A new secret, and where the daemon takes updates.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct NewSecret {
    /// The changes that the secret allows.
    pub grant: UpdateSecret,
    /// The TSIG secret in base64, and the password for dyndns2.
    pub secret: String,
    /// Whether the name leads to its page. Updates are refused until a claim is granted.
    pub is_served: bool,
    /// The daemon's addresses for RFC 2136. Empty if no daemon runs.
    pub dns: Vec<SocketAddr>,
    /// The daemon's address for dyndns2. `None` if no daemon runs, or HTTP is off.
    pub http: Option<SocketAddr>,
}
