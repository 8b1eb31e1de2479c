//! Reports the passes that this machine's public gateway accepts.

use djdns_api::{
    grants::{GrantHolder, GrantProblem, GrantedRight},
    problem::{InternalProblem, Problem},
};
use djdns_handlers::{Api, grants::GrantSearch};

use crate::node::{
    passes::{gateway_scope, valid_pass_bearers},
    public_settings,
};

pub(crate) fn collect_local_grants(api: Api<'_>, search: &mut GrantSearch<'_>) {
    let Some(scope) = gateway_scope(api.node) else { return };

    for bearer in valid_pass_bearers(api.node, &scope) {
        for page in bearer.pages {
            let right = GrantedRight::Pass { domain: scope.domain.clone() };
            search.add_local(Some(page), right, GrantHolder::Key(bearer.key), Some(bearer.key));
        }
    }
}

/// The problem of a public gateway whose node has a new key. Only the machines with the services know whom they admit.
pub(crate) fn changed_node_key_problem(api: Api<'_>) -> Option<Problem> {
    let domain = public_settings(api.node)?.domain.clone();
    Some(
        InternalProblem::Grants(GrantProblem::GatewayMoved { domain, node: api.node.key() }).into(),
    )
}
