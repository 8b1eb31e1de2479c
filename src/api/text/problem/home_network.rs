//! The sentences about the network's own resolver.

use djdns_base::util::advice::{Advice, advice};

use crate::problem::home_network::HomeNetworkProblem;

const CONSENT_HINT: &str = "To allow that, set `network-resolver = true` in the configuration, and run `djdns config reload`";

impl HomeNetworkProblem {
    pub fn advice(&self) -> Advice {
        match self {
            HomeNetworkProblem::NameNeedsConsent { resolvers } => advice!(
                "this network's resolver may know the name, but is not asked";
                "Your upstreams are encrypted, and {} would get the home's names without encryption\n{CONSENT_HINT}",
                resolvers.join(", ")
            ),
            HomeNetworkProblem::Dns64NeedsConsent { resolvers } => advice!(
                "this network has no IPv4 route, so sites without IPv6 need DNS64, which is off";
                "Your upstreams are encrypted, so {} is not asked for the prefix or the home's names\n{CONSENT_HINT}\n\
                 `network-resolver = false` ends this warning",
                resolvers.join(", ")
            ),
            HomeNetworkProblem::Silent { resolvers } => advice!(
                "the home's names do not resolve, because this network's resolver does not respond";
                "Check {}, or set `network-resolver = false` in the configuration",
                resolvers.join(", ")
            ),
        }
    }
}
