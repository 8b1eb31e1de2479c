//! Checks passes against the node's pages and its list of used passes (W7). Every function may wait for the node or the disk.

use djdns_base::{
    id::Id,
    key::{PublicKey, RawKey},
    time::Timestamp,
    util::mutex::lock,
};
use djdns_governance::Governance;
use djdns_store::files::PASSES;

use crate::{
    api::grants::StoredAccess,
    features::gateway::{
        dns, pass,
        pass::{GatewayScope, Pass, PassBearer, PassRefusal, UsedPassRegister},
    },
    node::{Node, hooks::AccessFile},
};

impl Node {
    /// What this node serves as a public gateway, if it is one.
    pub(crate) fn gateway_scope(&self) -> Option<GatewayScope> {
        let settings = self.public_settings()?;
        let pages = dns::public::served_page_ids(&self.view().load(), &settings);
        Some(GatewayScope { domain: settings.domain.clone(), pages })
    }

    /// Decides on the passes of a request. The use of a new pass is on disk when this returns.
    pub(crate) fn admit_passes(
        &self,
        scope: &GatewayScope,
        passes: &[Pass],
    ) -> Result<PassBearer, PassRefusal> {
        let now = self.timestamp();
        let pages_of = |key: &PublicKey| self.pages_of_member(scope, key);
        let bearer =
            self.load_pass_register()?.admit_passes(passes, &scope.domain, &pages_of, now)?;
        let _writing = lock(&self.gateway_state().writing_passes);
        let mut register = self.load_pass_register()?;
        if register.record_use(&bearer, now)?
            && let Err(failure) = self.save_restrictive_change(PASSES, &register.encode())
        {
            tracing::warn!(failure = %failure.message, "a member has used a new pass");
        }
        Ok(bearer)
    }

    /// The bearer's rights now.
    pub(crate) fn recheck_pass_bearer(
        &self,
        scope: &GatewayScope,
        key: PublicKey,
        issued: Timestamp,
    ) -> Result<PassBearer, PassRefusal> {
        let pages_of = |key: &PublicKey| self.pages_of_member(scope, key);
        self.load_pass_register()?.check_verified_pass(key, issued, &pages_of, self.timestamp())
    }

    /// The members whose newest used pass is valid.
    pub(crate) fn valid_pass_bearers(&self, scope: &GatewayScope) -> Vec<PassBearer> {
        let register = self.load_pass_register().unwrap_or_default();
        let pages_of = |key: &PublicKey| self.pages_of_member(scope, key);

        let bearer = |(key, issued)| {
            register
                .check_verified_pass(
                    PublicKey::admit(key).ok()?,
                    issued,
                    &pages_of,
                    self.timestamp(),
                )
                .ok()
        };
        register.rows().filter_map(bearer).collect()
    }

    /// The bearer whose password `is_given` accepts, among the keys that are tried.
    pub(crate) fn find_bearer_by_password(
        &self,
        scope: &GatewayScope,
        is_tried: &dyn Fn(&RawKey) -> bool,
        is_given: &dyn Fn(&str) -> bool,
    ) -> Option<PassBearer> {
        let register = self.load_pass_register().ok()?;
        let (key, issued) = register.rows().find(|(key, issued)| {
            is_tried(key)
                && is_given(&pass::derive_player_password(&self.key, &scope.domain, key, *issued))
        })?;
        self.recheck_pass_bearer(scope, PublicKey::admit(key).ok()?, issued).ok()
    }

    pub(crate) fn list_pass_access(&self) -> AccessFile {
        let entries = Vec::from_iter(self.store.has_file(PASSES).then_some(StoredAccess::Passes));
        AccessFile { file: PASSES, entries: Some(entries) }
    }

    fn load_pass_register(&self) -> Result<UsedPassRegister, PassRefusal> {
        let bytes = self.store.load_secret(PASSES).ok();
        let bytes = bytes.filter(|_| !self.store.is_file_lost(PASSES));
        let bytes = bytes.filter(|_| !self.is_unconfirmed(PASSES, &StoredAccess::Passes));
        bytes.map(|bytes| UsedPassRegister::decode(&bytes)).ok_or(PassRefusal::Unavailable)
    }

    /// The keys of a demonstration are public, and prove nothing.
    fn pages_of_member(&self, scope: &GatewayScope, key: &PublicKey) -> Vec<Id> {
        let state = self.lock_state();
        let takes_part = |id: &Id| {
            let page = state.page(id).map(Governance::page);
            page.is_some_and(|page| !page.is_demonstration() && page.roster().power(key).is_some())
        };
        scope.pages.iter().copied().filter(takes_part).collect()
    }
}
