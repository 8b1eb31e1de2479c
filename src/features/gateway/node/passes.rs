//! Checks passes against the node's pages and its list of used passes (W7). Every function may wait for the node or the disk.

use djdns_api::grants::StoredAccess;
use djdns_base::{
    id::Id,
    key::{PublicKey, RawKey},
    time::Timestamp,
    util::mutex::lock,
};
use djdns_governance::Governance;
use djdns_node::{Node, hooks::AccessFile};
use djdns_store::files::PASSES;

use crate::{
    dns,
    node::{gateway_state, public_settings},
    pass,
    pass::{GatewayScope, Pass, PassBearer, PassRefusal, UsedPassRegister},
};

/// What this node serves as a public gateway, if it is one.
pub(crate) fn gateway_scope(node: &Node) -> Option<GatewayScope> {
    let settings = public_settings(node)?;
    let pages = dns::public::served_page_ids(&node.view().load(), &settings);
    Some(GatewayScope { domain: settings.domain.clone(), pages })
}

/// Decides on the passes of a request. The use of a new pass is on disk when this returns.
pub(crate) fn admit_passes(
    node: &Node,
    scope: &GatewayScope,
    passes: &[Pass],
) -> Result<PassBearer, PassRefusal> {
    let now = node.timestamp();
    let pages_of = |key: &PublicKey| pages_of_member(node, scope, key);
    let bearer = load_pass_register(node)?.admit_passes(passes, &scope.domain, &pages_of, now)?;
    let _writing = lock(&gateway_state(node).writing_passes);
    let mut register = load_pass_register(node)?;
    if register.record_use(&bearer, now)?
        && let Err(failure) = node.save_restrictive_change(PASSES, &register.encode())
    {
        tracing::warn!(%failure, "a member has used a new pass");
    }
    Ok(bearer)
}

/// The bearer's rights now.
pub(crate) fn recheck_pass_bearer(
    node: &Node,
    scope: &GatewayScope,
    key: PublicKey,
    issued: Timestamp,
) -> Result<PassBearer, PassRefusal> {
    let pages_of = |key: &PublicKey| pages_of_member(node, scope, key);
    load_pass_register(node)?.check_verified_pass(key, issued, &pages_of, node.timestamp())
}

/// The members whose newest used pass is valid.
pub(crate) fn valid_pass_bearers(node: &Node, scope: &GatewayScope) -> Vec<PassBearer> {
    let register = load_pass_register(node).unwrap_or_default();
    let pages_of = |key: &PublicKey| pages_of_member(node, scope, key);

    let bearer = |(key, issued)| {
        register
            .check_verified_pass(PublicKey::admit(key).ok()?, issued, &pages_of, node.timestamp())
            .ok()
    };
    register.rows().filter_map(bearer).collect()
}

/// The bearer whose password `is_given` accepts, among the keys that are tried.
pub(crate) fn find_bearer_by_password(
    node: &Node,
    scope: &GatewayScope,
    is_tried: &dyn Fn(&RawKey) -> bool,
    is_given: &dyn Fn(&str) -> bool,
) -> Option<PassBearer> {
    let register = load_pass_register(node).ok()?;
    let (key, issued) = register.rows().find(|(key, issued)| {
        is_tried(key)
            && is_given(&pass::derive_player_password(&node.key, &scope.domain, key, *issued))
    })?;
    recheck_pass_bearer(node, scope, PublicKey::admit(key).ok()?, issued).ok()
}

pub(crate) fn list_pass_access(node: &Node) -> AccessFile {
    let entries = Vec::from_iter(node.store.has_file(PASSES).then_some(StoredAccess::Passes));
    AccessFile { file: PASSES, entries: Some(entries) }
}

fn load_pass_register(node: &Node) -> Result<UsedPassRegister, PassRefusal> {
    let bytes = node.store.load_secret(PASSES).ok();
    let bytes = bytes.filter(|_| !node.store.is_file_lost(PASSES));
    let bytes = bytes.filter(|_| !node.is_unconfirmed(PASSES, &StoredAccess::Passes));
    bytes.map(|bytes| UsedPassRegister::decode(&bytes)).ok_or(PassRefusal::Unavailable)
}

/// The keys of a demonstration are public, and prove nothing.
fn pages_of_member(node: &Node, scope: &GatewayScope, key: &PublicKey) -> Vec<Id> {
    let state = node.lock_state();
    let takes_part = |id: &Id| {
        let page = state.page(id).map(Governance::page);
        page.is_some_and(|page| !page.is_demonstration() && page.roster().power(key).is_some())
    };
    scope.pages.iter().copied().filter(takes_part).collect()
}
