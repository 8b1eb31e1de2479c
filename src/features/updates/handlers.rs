//! Creates, lists and revokes the secrets for dynamic updates (U2).

use std::sync::Arc;

use djdns_api::{
    failure::Failure,
    grants::{GrantHolder, GrantedRight},
};
use djdns_daemon::handle::DaemonHandle;
use djdns_handlers::{Api, grants::GrantSearch, registry::Handlers};
use djdns_page::{credential::Credential, name::Name, record::RecordType};

use super::{
    api::{NewSecret, SecretError, UpdateSecret},
    calls,
};
use crate::node::credentials::{create_credential, credentials, revoke_credential};

pub(crate) fn register(handlers: &mut Handlers) {
    handlers.add(|cx, calls::CreateSecret { name, types }| create_secret(cx.api, name, types));
    handlers.add(|cx, calls::ListSecrets| {
        Ok(credentials(cx.node)?.iter().map(to_update_secret).collect())
    });
    handlers.add(|cx, calls::RevokeSecret { id }| {
        Ok(to_update_secret(&revoke_credential(cx.node, &id)?))
    });
}

/// Reports the secrets as grants. A file that cannot be read is a problem of its own.
pub(crate) fn collect_grants(api: Api<'_>, search: &mut GrantSearch<'_>) {
    for credential in credentials(api.node).unwrap_or_default() {
        let UpdateSecret { id, name, page, .. } = to_update_secret(&credential);
        search.add_local(Some(page), GrantedRight::Secret { id, name }, GrantHolder::Anyone, None);
    }
}

fn create_secret(api: Api<'_>, name: Name, types: Vec<RecordType>) -> Result<NewSecret, Failure> {
    let Some(key) = api.node.name_key_covering(&name)? else {
        return Err(SecretError::NotClaimed { name }.into());
    };
    let credential = create_credential(api.node, &key, name, types)?;
    let page = api.node.page(&key.page());
    Ok(NewSecret {
        grant: to_update_secret(&credential),
        secret: credential.password().to_string(),
        is_served: page.is_some_and(|page| api.node.is_linked(page.page())),
        dns: api.daemon.map_or_default(|daemon| daemon.dns.clone()),
        http: api.daemon.and_then(DaemonHandle::http),
    })
}

fn to_update_secret(credential: &Arc<Credential>) -> UpdateSecret {
    UpdateSecret {
        id: credential.id.to_string().trim_end_matches('.').to_owned(),
        name: credential.name.clone(),
        zone: credential.zone.clone(),
        page: credential.page,
        types: credential.types.clone(),
        created: credential.created,
    }
}
