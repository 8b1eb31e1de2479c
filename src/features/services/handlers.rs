//! Handles requests about shared services (W4).

pub(crate) mod grants;
pub mod machine;
mod program_state;
pub(crate) mod shares;
pub(crate) mod trials;

use djdns_api::{
    failure::Failure,
    features::services::{share::Share, visit::ServiceFault},
    problem::{InternalProblem, Problem, ProblemKind, Remedy, RestoreStep},
};
use djdns_governance::Governance;
use djdns_handlers::{Api, registry::Handlers, resolve};
use djdns_node::select;
use djdns_os::clock;
use djdns_page::{name::Name, record::RecordType};
use djdns_web::{WebDestination, WebLookupResult, WebName};

use self::shares::{is_removal_proposed, last_fault, look_up_name, report_share};
use super::{
    ServiceTarget,
    api::{NamedService, ShareError, ShareReport, reject_djdns_port},
    calls,
    limits::{SERVICE_GATEWAYS_MAX, SERVICE_ORIGINS_MAX},
    peers::connector::ShareConnector,
    visit::Visit,
};
use crate::node::{shared_services, unconfirmed::confirm_repeated_share};

pub(crate) fn register(handlers: &mut Handlers) {
    handlers.add(|cx, calls::PrepareShare { share }| {
        // `validate_share` reports a page that does not arrive, with its own exit code.
        let _ = cx.api.fetch_linked_pages(&share.name.to_string());
        let share = validate_share(cx.api, share)?;

        let connector = ShareConnector::new(cx.node);
        let pinning = trials::check_url_and_pin_key(cx.node, &connector, share);
        let share = trials::block_on(cx.api, Box::pin(pinning))??;
        let visit =
            trials::block_on(cx.api, Box::pin(trials::try_share(cx.node, &connector, &share)))?;
        // Only the trial recognises the console of another account. Without a daemon, a program may share a port of its own.
        if let Some(Visit::Fails(ServiceFault::OwnPort(port))) = visit
            && cx.api.daemon.is_some()
        {
            return Err(ShareError::OwnPort(port).into());
        }
        Ok(ShareReport { visit, ..report_share(cx.node, share) })
    });
    handlers.add(|cx, calls::StartShare { share, proposer, visit }| {
        if validate_share(cx.api, share.clone())? != share {
            return Err(ShareError::Moved(share.name).into());
        }

        let services = shared_services(cx.node);
        let previous = services.set_share(cx.node, &share.name, Some(share.clone()), proposer)?;
        confirm_repeated_share(cx.node, previous.as_ref(), &share)?;
        if let Some(visit) = visit {
            services.record_visit(&share, visit, clock::monotonic_now());
        }
        let visit = services.visits.for_share(&share);
        Ok(ShareReport { visit, ..report_share(cx.node, share) })
    });
    handlers.add(|cx, calls::EndShare { name }| {
        let removed = shared_services(cx.node).set_share(cx.node, &name, None, None)?;
        Ok(report_share(cx.node, removed.ok_or(ShareError::NotShared(name))?))
    });
    handlers.add(|cx, calls::ListShares| {
        let shares = shared_services(cx.node).list().into_iter();
        Ok(shares.map(|share| report_share(cx.node, share)).collect())
    });
    handlers.add(|cx, calls::ListServices| Ok(list_services(cx.api)));
    handlers.add(|cx, calls::TryShares { name }| try_shares(cx.api, name));
    handlers.add(|cx, calls::OpenPipe { name }| {
        let daemon = cx.api.require_daemon()?;
        let service = resolve_service(cx.api, &name)?;
        cx.session.takeover = Some(super::daemon::open_pipe(cx.node, daemon, &service)?);
        Ok(())
    });
}

/// The services that the stored pages name, without those of the demonstration.
fn list_services(api: Api<'_>) -> Vec<NamedService> {
    let view = api.node.view().load_full();
    let mut services = Vec::new();
    for WebName { name, page, destination } in djdns_web::dns::listing::list_web_names(&view) {
        let WebDestination::Service(record) = destination else { continue };
        if api.node.page(&page).is_none_or(|page| page.page().is_demonstration()) {
            continue;
        }
        let target = ServiceTarget { node: record.node, page, name };
        if let Some(machine) = machine::find_service_machine(api, &target) {
            services.push(NamedService { name: target.name, page, machine });
        }
    }
    services
}

fn try_shares(api: Api<'_>, name: Option<Name>) -> Result<Vec<ShareReport>, Failure> {
    let node = api.node;
    let services = shared_services(api.node);
    let shares = match name {
        Some(name) => vec![services.get(&name).ok_or(ShareError::NotShared(name))?],
        None => services.list(),
    };
    let connector = ShareConnector::new(node);
    trials::block_on(api, Box::pin(trials::try_shares(node, &connector, shares.clone())))?;
    let tried = |share| ShareReport {
        visit: services.visits.for_share(&share),
        ..report_share(node, share)
    };
    Ok(shares.into_iter().map(tried).collect())
}

/// Checks a share, and fills in the page that answers for its name.
fn validate_share(api: Api<'_>, share: Share) -> Result<Share, ShareError> {
    let node = api.node;
    let name = share.name.clone();
    if node.nameable_key().is_none() {
        return Err(ShareError::NoNodeKey);
    }
    if name.is_root() || name.labels().any(|label| label == b"*") {
        return Err(ShareError::UnusableName(name));
    }
    if let WebLookupResult::PageMissing { name: page, .. } = look_up_name(node, &name) {
        return Err(ShareError::PageMissing(page));
    }
    let Some((page, _)) = select::find_answering_page(node, &node.view().load(), &name) else {
        return Err(ShareError::NoPage(name));
    };
    if page.page().is_demonstration() && !share.is_public {
        return Err(ShareError::Demonstration { name, page: page.page().name().clone() });
    }
    let is_above = |club: &Governance| {
        !club.page().is_demonstration() && name.is_at_or_below(club.page().name())
    };
    if share.club.is_some_and(|club| !node.page(&club).is_some_and(|club| is_above(&club))) {
        return Err(ShareError::NoClub(name));
    }
    if share.allowed_origins.len() > SERVICE_ORIGINS_MAX {
        return Err(ShareError::TooManyOrigins);
    }
    if share.gateways.len() > SERVICE_GATEWAYS_MAX {
        return Err(ShareError::TooManyGateways);
    }
    if !share
        .gateways
        .iter()
        .all(|gateway| djdns_page::web_host::is_valid_gateway_domain(&gateway.domain))
    {
        return Err(ShareError::InvalidGateway);
    }
    let is_foreign = |origin: &&Name| {
        let found = select::find_answering_page(node, &node.view().load(), origin);
        origin.labels().any(|label| label == b"*")
            || found.is_none_or(|(other, _)| other.page().id() != page.page().id())
    };
    if let Some(origin) = share.allowed_origins.iter().find(is_foreign).cloned() {
        return Err(ShareError::ForeignOrigin { origin, page: page.page().name().clone() });
    }
    match &share.proxy {
        None if share.port == 0 => return Err(ShareError::PortZero),
        Some(_) if share.port != 0 => return Err(ShareError::PortAndUrl),
        Some(proxy) if !proxy.has_valid_host() => return Err(ShareError::InvalidHost),
        Some(proxy) if !proxy.has_valid_pin() => return Err(ShareError::InvalidPin),
        _ => {}
    }
    // Without a daemon this process may be a program that shares a port of its own.
    if api.daemon.is_some() {
        reject_djdns_port(&share)?;
    }
    Ok(Share { page: page.page().id(), ..share })
}

/// The shared services whose programs do not run, or whose last visit has failed. Old visits are repeated afterwards.
pub(crate) fn collect_problems(api: Api<'_>) -> Vec<Problem> {
    let services = shared_services(api.node);
    // Without a daemon nothing is shared.
    let shares = api.daemon.map_or_default(|_| services.list());
    if !shares.is_empty() {
        services.visits.wanted.notify_one();
    }
    let problem = |ShareReport { share, is_listening, .. }| {
        if share.proxy.is_none() && !is_listening {
            let kind =
                ProblemKind::ServiceNotListening { service: share.name.clone(), port: share.port };
            return Some(Problem::new(kind));
        }
        let fault = last_fault(api.node, &share)?;
        Some(Problem::new(ProblemKind::ServiceFails { share: Box::new(share), fault }))
    };
    let reports = shares.into_iter().map(|share| report_share(api.node, share));
    reports.filter(|report| report.is_named).filter_map(problem).collect()
}

/// The names that lead to this node, although their shares have ended.
pub(crate) fn ended_share_problems(api: Api<'_>) -> Vec<Problem> {
    let mut problems = Vec::new();
    for (share, cause) in shared_services(api.node).list_ended() {
        let report = report_share(api.node, share);
        if report.is_named && !is_removal_proposed(api.node, &report.share) {
            let service = report.share.name.clone();
            let problem = Problem::from(InternalProblem::ShareEnded { service, cause });
            problems.push(problem.with_remedy(Remedy::Share(Box::new(report.share))));
        }
    }
    problems
}

/// A step for each share whose name does not lead to this node after a restore.
pub(crate) fn restore_steps(api: Api<'_>) -> impl Iterator<Item = (RestoreStep, Remedy)> {
    let reports =
        shared_services(api.node).list().into_iter().map(|share| report_share(api.node, share));
    reports.filter(|report| !report.is_named).map(|ShareReport { share, .. }| {
        (
            RestoreStep::ServiceElsewhere { service: share.name.clone() },
            Remedy::Share(Box::new(share)),
        )
    })
}

/// The service that a name leads to.
fn resolve_service(api: Api<'_>, name: &Name) -> Result<ServiceTarget, ShareError> {
    if matches!(look_up_name(api.node, name), WebLookupResult::PageMissing { .. }) {
        // A query fetches the page.
        resolve::resolve_name(api, name, RecordType::SERVICE, false);
    }
    match look_up_name(api.node, name) {
        WebLookupResult::Found(WebName {
            name,
            page,
            destination: WebDestination::Service(record),
        }) => Ok(ServiceTarget { node: record.node, page, name }),
        WebLookupResult::PageMissing { name: page, .. } => Err(ShareError::PageMissing(page)),
        WebLookupResult::NoSuchName => Err(ShareError::NoSuchName(name.clone())),
        WebLookupResult::Found(_) | WebLookupResult::NotAWebName => {
            Err(ShareError::NotAService(name.clone()))
        }
    }
}
