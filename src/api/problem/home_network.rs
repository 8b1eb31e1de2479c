//! The problems of the network's own resolver.

use serde::{Deserialize, Serialize};

/// Why the network's resolvers do not do their part.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum HomeNetworkProblem {
    /// The network's resolver may know a name, but is not asked, because the upstreams are encrypted.
    NameNeedsConsent { resolvers: Vec<String> },
    /// The network has no IPv4, and its resolver is not asked for the DNS64 prefix, because the upstreams are encrypted.
    Dns64NeedsConsent { resolvers: Vec<String> },
    /// The network's resolver does not respond, so the home's names do not resolve.
    Silent { resolvers: Vec<String> },
}
