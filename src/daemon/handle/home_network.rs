//! Reports the part of the network's own resolver and of DNS64, for `status` and `explain`.

use djdns_api::{
    lookup::AnswerReason,
    problem::{InternalProblem, Problem, home_network::HomeNetworkProblem},
    text::answer_source,
};
use djdns_base::util::plural::to_strings;
use djdns_dns::{forward::dns64::Dns64Use, query_name::QueryName};

use super::DaemonHandle;

impl DaemonHandle {
    pub(super) fn home_network_problems(&self) -> Vec<Problem> {
        let mut problems = Vec::new();

        let resolvers = to_strings(self.forward.dns64_resolvers_needing_consent());
        if !resolvers.is_empty() {
            problems.push(to_problem(HomeNetworkProblem::Dns64NeedsConsent { resolvers }));
        }

        let resolvers = to_strings(self.forward.unresponsive_home_resolvers());
        if !resolvers.is_empty() {
            problems.push(to_problem(HomeNetworkProblem::Silent { resolvers }));
        }
        problems
    }

    /// Says which resolvers get a name of the home. `None` if the name goes to the upstreams.
    pub fn explain_home_name(&self, name: &QueryName) -> Option<AnswerReason> {
        let resolvers = to_strings(self.forward.home_resolvers(name));
        if resolvers.is_empty() {
            return None;
        }
        Some(AnswerReason::Extended(answer_source::describe_home_resolvers(&resolvers)))
    }

    /// Says how to give consent, if the network's resolver would then get this name.
    pub fn explain_missing_consent(&self, name: &QueryName) -> Option<AnswerReason> {
        let resolvers = to_strings(self.forward.resolvers_needing_consent_for(name));
        if resolvers.is_empty() {
            return None;
        }
        Some(AnswerReason::Problem(to_problem(HomeNetworkProblem::NameNeedsConsent { resolvers })))
    }

    /// Says whether DNS64 makes the IPv6 addresses of a name. Blocks as [`DaemonHandle::follow`] does.
    pub fn explain_dns64(&self, name: &QueryName) -> Option<AnswerReason> {
        Some(match self.dns_runtime.block_on(self.forward.check_dns64_use(name))? {
            Dns64Use::Synthesized(nat64) => {
                let prefixes = to_strings(&nat64.prefixes);
                AnswerReason::Extended(answer_source::describe_dns64(
                    &prefixes,
                    nat64.from.as_deref(),
                ))
            }
            Dns64Use::AwaitingConsent(resolvers) => {
                let resolvers = to_strings(resolvers);
                AnswerReason::Problem(to_problem(HomeNetworkProblem::Dns64NeedsConsent {
                    resolvers,
                }))
            }
        })
    }
}

fn to_problem(problem: HomeNetworkProblem) -> Problem {
    InternalProblem::HomeNetwork(problem).into()
}
