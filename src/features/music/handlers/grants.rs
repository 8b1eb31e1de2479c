//! Reports the password for music players as a grant.

use djdns_api::grants::{GrantHolder, GrantedRight};
use djdns_handlers::{Api, grants::GrantSearch};
use djdns_store::files::PLAYER_PASSWORD;

pub(crate) fn collect_local_grants(api: Api<'_>, search: &mut GrantSearch<'_>) {
    if api.node.data_dir().join(PLAYER_PASSWORD.name).exists() {
        search.add_local(None, GrantedRight::PlayerPassword, GrantHolder::Anyone, None);
    }
}
