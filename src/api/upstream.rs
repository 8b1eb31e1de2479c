//! Upstream resolvers that are configured and not used, and what their settings ask of the machine.

use std::{
    net::{Ipv4Addr, SocketAddr},
    path::PathBuf,
};

use serde::{Deserialize, Serialize};

/// A server that is not used.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LeftOut {
    pub address: SocketAddr,
    pub reason: Reason,
    #[serde(serialize_with = "djdns_store::serialize_path_lossy")]
    pub file: PathBuf,
}

/// The containers' nameserver, which passes queries back to this machine's nameserver. No network uses 198.18.0.0/15 (RFC 2544),
/// and proxies take their stand-in addresses from its first half.
pub const CONTAINER_NAMESERVER: Ipv4Addr = Ipv4Addr::new(198, 19, 0, 53);

/// Why a server is not used.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Reason {
    /// The address of djdns.
    Itself,
    /// The stub of systemd-resolved, which may query djdns. Its servers are read from its own files.
    Stub,
    /// The interface in the address does not exist.
    NoInterface,
}

/// What a daemon's settings ask of the machine's set-up.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ResolverRequirements {
    /// Whether any upstream is encrypted, or answers are validated.
    pub is_protected: bool,
    /// Whether a default upstream is encrypted.
    pub is_encrypted: bool,
    /// Whether the pages' domains are not enough.
    pub wants_all_names: bool,
}
