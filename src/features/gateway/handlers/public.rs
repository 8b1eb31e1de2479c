//! Reports the state of the public gateway, and its problems (W6).

use std::{net::SocketAddr, sync::OnceLock};

use djdns_api::{
    features::gateway::{GatewayProblem, UncertifiableHost},
    problem::{BindFailure, InternalProblem, Problem},
};
use djdns_daemon::handle::DaemonHandle;
use djdns_handlers::Api;
use djdns_page::name::Name;
use djdns_web::WebDestination;

use crate::{
    api::public::{PublicGatewayReport, PublicPageStatus},
    dns::public,
    node::public_settings,
};

/// `None` unless this machine is a public gateway.
pub(crate) fn report_public_gateway(api: Api<'_>) -> Option<Box<PublicGatewayReport>> {
    let settings = public_settings(api.node)?;
    let view = api.node.view().load_full();
    let node = api.node.key();
    let all = public::list_served_names(&view, &settings);
    let page = |name: &Name| {
        let id = public::find_trusted_page(&view, name).map(|page| page.meta().id);
        let names = |is_site: bool| -> Vec<Name> {
            let own = all.iter().filter(|found| Some(found.page) == id);
            let kind =
                own.filter(|found| matches!(found.destination, WebDestination::Site(_)) == is_site);
            kind.map(|found| found.name.clone()).collect()
        };
        PublicPageStatus {
            name: name.clone(),
            is_served: id.is_some(),
            sites: names(true),
            services: names(false),
        }
    };
    let listener = api.daemon.and_then(|daemon| public_listener(daemon).get().cloned());
    let pages = settings.pages.iter().map(page).collect();
    Some(Box::new(PublicGatewayReport { settings: (*settings).clone(), node, listener, pages }))
}

pub(crate) fn collect_problems(api: Api<'_>) -> Vec<Problem> {
    let Some(settings) = public_settings(api.node) else { return Vec::new() };
    let unbound = api.daemon.and_then(|daemon| public_listener(daemon).get()?.clone().err());
    let view = api.node.view().load();
    let is_missing =
        |name: &&Name| public::find_trusted_page(&view, name).is_none() && !api.node.is_loading();
    let missing =
        settings.pages.iter().filter(is_missing).cloned().map(GatewayProblem::PageMissing);
    let problems = unbound.map(GatewayProblem::NotBound).into_iter().chain(missing);

    let hosts = settings.pages.iter().filter_map(|page| settings.uncertifiable_host(page));
    let uncertifiable = hosts.map(UncertifiableHost).map(InternalProblem::Uncertifiable);
    problems.map(Problem::from).chain(uncertifiable.map(Problem::from)).collect()
}

/// The address of the public gateway, if the daemon was started with one.
#[derive(Default)]
struct PublicListenerAddress(OnceLock<Result<SocketAddr, BindFailure>>);

pub(crate) fn public_listener(daemon: &DaemonHandle) -> &OnceLock<Result<SocketAddr, BindFailure>> {
    &daemon.extensions.get_or_default::<PublicListenerAddress>().0
}
