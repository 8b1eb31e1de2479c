//! Describes the problems of the network's own resolver.

use djdns_base::util::message::{message, step};

use super::description::{Description, notice};
use crate::problem::{ProblemArea, home_network::HomeNetworkProblem, steps::RemedyStep};

impl HomeNetworkProblem {
    pub(super) fn describe(&self) -> Description {
        let allow = step!(
            "To allow that, set `network-resolver = true` in the configuration, and run "["djdns config reload"]
        );
        let description = match self {
            HomeNetworkProblem::NameNeedsConsent { resolvers } => notice(
                "home-network-name-needs-consent",
                message!(
                    "this network's resolver may know the name, but is not asked";
                    "Your upstreams are encrypted, and {} would get the home's names without encryption", resolvers.join(", ")
                ),
            )
            .step(allow),
            HomeNetworkProblem::Dns64NeedsConsent { resolvers } => notice(
                "home-network-dns64-needs-consent",
                message!(
                    "this network has no IPv4 route, so sites without IPv6 need DNS64, which is off";
                    "Your upstreams are encrypted, so {} is not asked for the prefix or the home's names", resolvers.join(", ")
                ),
            )
            .step(allow)
            .step("`network-resolver = false` ends this warning"),
            HomeNetworkProblem::Silent { resolvers } => notice(
                "home-network-silent",
                message!("the home's names do not resolve, because this network's resolver does not respond"),
            )
            .step(format!("Check {}, or set `network-resolver = false` in the configuration", resolvers.join(", "))),
        };
        description.button(RemedyStep::ReloadSettings).area(ProblemArea::Upstreams)
    }
}
