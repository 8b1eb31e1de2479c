//! The answer to `djdns open NAME`: the gateway's address, if the name leads somewhere (W2). Also lists these names.

pub(crate) mod grants;
pub(crate) mod public;
pub(super) mod votes;

use super::{
    api::{GatewayReport, WebLink},
    notice::OpenError,
};
use crate::{
    api::{
        request::Failure,
        trace::{WebTarget, WebTargetKind},
    },
    daemon::handlers::Api,
    features::{
        services::{self, Target},
        sites::{self, Part},
        web::{Destination, Lookup, WebName, host},
    },
    page::name::Name,
};

/// Fails if the gateway has nothing to show for `name`. A missing page is fetched when the browser asks.
pub(crate) fn report(api: Api<'_>, name: Option<&Name>) -> Result<GatewayReport, Failure> {
    if let Some(name) = name {
        match crate::features::web::dns::look_up(&api.node.view().load(), name) {
            Lookup::Found(_) | Lookup::PageMissing { .. } => {}
            Lookup::NoSuchName => {
                return Err(Failure::not_found(OpenError::NoSuchName(name.clone())));
            }
            Lookup::NotAWebName => {
                return Err(Failure::not_found(OpenError::NotAWebName(name.clone())));
            }
        }
    }
    Ok(GatewayReport { address: api.daemon.and_then(crate::daemon::handle::DaemonHandle::web) })
}

/// The sites and services of the stored pages. A long list is cut.
pub(crate) fn links(api: Api<'_>) -> Vec<WebLink> {
    let address = api.daemon.and_then(crate::daemon::handle::DaemonHandle::web);
    let link = |found: WebName| {
        let is_service = match found.destination {
            Destination::Site(_) => false,
            Destination::Service(_) => true,
            Destination::Origin(_) => return None,
        };
        let url = address.and_then(|address| host::name_url(&found.name, address.port()));
        Some(WebLink { host: found.name.to_host(), page: found.page.to_string(), is_service, url })
    };
    super::dns::list(&api.node.view().load_full()).into_iter().filter_map(link).collect()
}

/// The site or the service that a name leads to.
pub(crate) fn web_of(api: Api<'_>, name: &Name) -> Option<WebTarget> {
    let Lookup::Found(found) = crate::features::web::dns::look_up(&api.node.view().load(), name)
    else {
        return None;
    };
    let kind = match found.destination {
        Destination::Site(record) => WebTargetKind::Site {
            files: record.files,
            bytes: record.bytes,
            is_complete: sites::handlers::versions::is_complete(api.node, &record),
            is_invalid: Part::manifest(&record).is_err()
                || api.daemon.and_then(|daemon| daemon.sites()?.refusal(&record)).is_some(),
        },
        Destination::Service(record) => {
            let target = Target { node: record.node, page: found.page, name: found.name };
            WebTargetKind::Service(services::handlers::machine::of(api, &target)?)
        }
        Destination::Origin(_) => return None,
    };
    let url = api.daemon.and_then(|daemon| host::name_url(name, daemon.web()?.port()));
    Some(WebTarget { url, kind })
}
