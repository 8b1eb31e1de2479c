//! The answer to `djdns open NAME`: the gateway's address, if the name leads somewhere (W2). Also lists these names.

pub(crate) mod grants;
pub(crate) mod public;
pub(super) mod votes;

use djdns_api::{
    failure::Failure,
    trace::{WebTarget, WebTargetKind},
};
use djdns_daemon::handle::DaemonHandle;
use djdns_handlers::{Api, registry::Handlers};
use djdns_page::name::Name;
use djdns_services::ServiceTarget;
use djdns_sites::SitePart;
use djdns_web::{WebDestination, WebLookupResult, WebName, host};

use super::{
    api::{GatewayReport, WebLink},
    calls,
    daemon::https::{HttpsServer, find_https_server},
    notice::OpenNameError,
};
use crate::node::passes::gateway_scope;

pub(crate) fn register(handlers: &mut Handlers) {
    handlers.add(|cx, calls::LocateGateway { name }| report_gateway_address(cx.api, name.as_ref()));
    handlers.add(|cx, calls::ListWebLinks| Ok(list_web_links(cx.api)));
    handlers.add(|cx, calls::ReadPublicGateway| Ok(public::report_public_gateway(cx.api)));
    handlers.add(|cx, calls::ReadGatewayScope| Ok(gateway_scope(cx.node)));
    handlers.add(|cx, calls::ReadHttps| {
        Ok(find_https_server(cx.api.require_daemon()?).map_or_default(HttpsServer::report))
    });
    handlers.add(|cx, calls::ReloadHttps| {
        let Some(https) = find_https_server(cx.api.require_daemon()?) else {
            return Ok(Default::default());
        };
        https.reload(cx.node);
        Ok(https.report())
    });
}

/// Fails if the gateway has nothing to show for `name`. A missing page is fetched when the browser asks.
pub(crate) fn report_gateway_address(
    api: Api<'_>,
    name: Option<&Name>,
) -> Result<GatewayReport, Failure> {
    if let Some(name) = name {
        match djdns_web::dns::look_up_web_name(&api.node.view().load(), name) {
            WebLookupResult::Found(_) | WebLookupResult::PageMissing { .. } => {}
            WebLookupResult::NoSuchName => {
                return Err(Failure::not_found(OpenNameError::NoSuchName(name.clone())));
            }
            WebLookupResult::NotAWebName => {
                return Err(Failure::not_found(OpenNameError::NotAWebName(name.clone())));
            }
        }
    }
    Ok(GatewayReport { address: api.daemon.and_then(DaemonHandle::web_address) })
}

/// The sites and services of the stored pages. A long list is cut.
pub(crate) fn list_web_links(api: Api<'_>) -> Vec<WebLink> {
    let address = api.daemon.and_then(DaemonHandle::web_address);
    let link = |found: WebName| {
        let is_service = match found.destination {
            WebDestination::Site(_) => false,
            WebDestination::Service(_) => true,
            WebDestination::Origin(_) => return None,
        };
        let url = address.and_then(|address| host::name_url(&found.name, address.port()));
        Some(WebLink { name: found.name, page: found.page, is_service, url })
    };
    djdns_web::dns::listing::list_web_names(&api.node.view().load_full())
        .into_iter()
        .filter_map(link)
        .collect()
}

/// The site or the service that a name leads to.
pub(crate) fn look_up_site_or_service(api: Api<'_>, name: &Name) -> Option<WebTarget> {
    let WebLookupResult::Found(found) =
        djdns_web::dns::look_up_web_name(&api.node.view().load(), name)
    else {
        return None;
    };
    let kind = match found.destination {
        WebDestination::Site(record) => WebTargetKind::Site {
            files: record.files,
            bytes: record.bytes,
            is_complete: djdns_sites::handlers::versions::has_all_parts(api.node, &record),
            is_invalid: SitePart::for_manifest(&record).is_err()
                || api
                    .daemon
                    .and_then(|daemon| {
                        djdns_sites::daemon::find_site_manager(daemon)?.cached_refusal(&record)
                    })
                    .is_some(),
        },
        WebDestination::Service(record) => {
            let target = ServiceTarget { node: record.node, page: found.page, name: found.name };
            WebTargetKind::Service(djdns_services::handlers::machine::find_service_machine(
                api, &target,
            )?)
        }
        WebDestination::Origin(_) => return None,
    };
    let url = api.daemon.and_then(|daemon| host::name_url(name, daemon.web_address()?.port()));
    Some(WebTarget { url, kind })
}
