//! Reports the passes that this machine's public gateway accepts.

use crate::{
    api::{
        grants::{GrantHolder, GrantProblem, GrantedRight},
        problem::{InternalProblem, Problem},
    },
    daemon::handlers::{Api, grants::GrantSearch},
};

pub(crate) fn collect_local_grants(api: Api<'_>, search: &mut GrantSearch<'_>) {
    let Some(scope) = api.node.gateway_scope() else { return };

    for bearer in api.node.valid_pass_bearers(&scope) {
        for page in bearer.pages {
            let right = GrantedRight::Pass { domain: scope.domain.clone() };
            search.add_local(Some(page), right, GrantHolder::Key(bearer.key), Some(bearer.key));
        }
    }
}

/// The problem of a public gateway whose node has a new key. Only the machines with the services know whom they admit.
pub(crate) fn changed_node_key_problem(api: Api<'_>) -> Option<Problem> {
    let domain = api.node.public_settings()?.domain.clone();
    Some(
        InternalProblem::Grants(GrantProblem::GatewayMoved { domain, node: api.node.key() }).into(),
    )
}
