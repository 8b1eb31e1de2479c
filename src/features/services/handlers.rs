//! Handles requests about shared services (W4).

pub(crate) mod machine;

use super::{
    Target,
    api::{ServiceRequest, Share, ShareReport, refuse_own_port},
};
use crate::{
    api::problem::{Problem, ProblemKind, Remedy, RestoreStep},
    control::{request::Failure, server::Takeover},
    daemon::api::{Api, resolve},
    features::gateway::{self, Destination, Lookup, WebName},
    node::{Node, select},
    os::tcp_owner,
    page::{name::Name, record::RecordType},
};

/// Handles a request. A pipe leaves its work in `takeover`.
pub(crate) fn handle(
    api: Api<'_>,
    request: ServiceRequest,
    takeover: &mut Option<Takeover>,
) -> Result<Vec<ShareReport>, Failure> {
    let node = api.node;
    let shares = match request {
        ServiceRequest::Check { name, port, is_public } => {
            vec![check(api, name, port, is_public)?]
        }
        ServiceRequest::Share(share) => {
            if check(api, share.name.clone(), share.port, share.is_public)? != share {
                return Err(Failure::refused(format!(
                    "{} has just moved to another page. Run the command again",
                    share.name
                )));
            }
            node.features.services.set(node, &share.name, Some(share.clone()))?;
            vec![share]
        }
        ServiceRequest::Unshare { name } => {
            let removed = node.features.services.set(node, &name, None)?;
            vec![removed.ok_or_else(|| {
                Failure::not_found(format!(
                    "this machine shares nothing as {name}\n`djdns share list` shows what it shares"
                ))
            })?]
        }
        ServiceRequest::List => node.features.services.list(),
        ServiceRequest::Pipe { name } => {
            let daemon = api.daemon.ok_or_else(|| Failure::unreachable("no daemon runs"))?;
            *takeover = Some(super::daemon::open_pipe(node, daemon, &target(api, &name)?)?);
            Vec::new()
        }
    };
    Ok(shares.into_iter().map(|share| report(node, share)).collect())
}

fn look_up(node: &Node, name: &Name) -> Lookup {
    gateway::dns::look_up(&node.view().load(), name)
}

fn page_missing(page: &Name) -> Failure {
    Failure::unreachable(format!(
        "the page {page} is not on this machine yet\n`djdns status` shows why it is missing"
    ))
}

/// The share for a name, on the page that answers for the name.
fn check(api: Api<'_>, name: Name, port: u16, is_public: bool) -> Result<Share, Failure> {
    let node = api.node;
    if node.nameable_key().is_none() {
        return Err(Failure::refused(
            "this machine has no usable node key, so it cannot share a service\n`djdns status` shows why",
        ));
    }
    if name.is_root() || name.labels().any(|label| label == b"*") {
        return Err(Failure::refused(format!(
            "a service cannot be shared as {name}\nChoose a single name, such as films.ourclub"
        )));
    }
    if let Lookup::PageMissing { name: page, .. } = look_up(node, &name) {
        return Err(page_missing(&page));
    }
    let (page, _) = select::locate(node, &node.view().load(), &name).ok_or_else(|| {
        Failure::not_found(format!(
            "no page on this machine answers for {name}\n`djdns page list` shows all pages"
        ))
    })?;
    if page.page().is_demonstration() && !is_public {
        return Err(Failure::refused(format!(
            "{name} belongs to the demonstration page {}, whose keys are public\n\
             Everybody can act as its participant. Choose a name of your own page, or add --public",
            page.page().name()
        )));
    }
    if port == 0 {
        return Err(Failure::refused("0 is not a port. Give the TCP port of the service"));
    }
    // Without a daemon this process may be a program that shares a port of its own.
    if api.daemon.is_some() {
        refuse_own_port(port).map_err(Failure::refused)?;
    }
    Ok(Share { name, page: page.page().id(), port, is_public })
}

pub(crate) fn report(node: &Node, share: Share) -> ShareReport {
    let key = node.key().raw();
    let is_named = match look_up(node, &share.name) {
        Lookup::Found(WebName { name, page, destination: Destination::Service(record) }) => {
            name == share.name && page == share.page && record.node == key
        }
        _ => false,
    };
    ShareReport {
        page_name: node.page(&share.page).map(|page| page.page().name().clone()),
        node: key,
        is_named,
        is_listening: tcp_owner::loopback_listeners(share.port).next().is_some(),
        share,
    }
}

/// The shared services whose visitors are refused, because their programs do not run.
pub(crate) fn problems(api: Api<'_>) -> Vec<Problem> {
    // Without a daemon nothing is shared.
    let shares = api.daemon.map(|_| api.node.features.services.list()).unwrap_or_default();
    let reports = shares.into_iter().map(|share| report(api.node, share));
    let problem = |ShareReport { share, .. }| {
        let kind =
            ProblemKind::ServiceNotListening { service: share.name.clone(), port: share.port };
        Problem::new(kind).with(Remedy::Unshare { service: share.name })
    };
    reports.filter(|report| report.is_named && !report.is_listening).map(problem).collect()
}

/// A step for each share whose name does not lead to this node after a restore.
pub(crate) fn restore_steps(api: Api<'_>) -> impl Iterator<Item = (RestoreStep, Remedy)> {
    let reports =
        api.node.features.services.list().into_iter().map(|share| report(api.node, share));
    reports.filter(|report| !report.is_named).map(|ShareReport { share, .. }| {
        let Share { name: service, port, is_public, .. } = share;
        let step = RestoreStep::ServiceElsewhere { service: service.clone() };
        (step, Remedy::Share { service, port, is_public })
    })
}

/// The service that a name leads to.
fn target(api: Api<'_>, name: &Name) -> Result<Target, Failure> {
    if matches!(look_up(api.node, name), Lookup::PageMissing { .. }) {
        // A query fetches the page.
        resolve::resolve(api, name, RecordType::SERVICE, false);
    }
    match look_up(api.node, name) {
        Lookup::Found(WebName { name, page, destination: Destination::Service(record) }) => {
            Ok(Target { node: record.node, page, name })
        }
        Lookup::PageMissing { name: page, .. } => Err(page_missing(&page)),
        Lookup::NoSuchName => Err(Failure::not_found(format!(
            "no page has the name {name}\nIf it was just shared, its proposal may still need votes: see `djdns inbox`"
        ))),
        Lookup::Found(_) | Lookup::NotAWebName => Err(Failure::not_found(format!(
            "{name} is not a shared service\n`djdns share PORT --at NAME` on the machine with the service proposes it"
        ))),
    }
}
