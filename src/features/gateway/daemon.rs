//! Connects the web gateway with the pages, the sites and the peers of this node (W2).

use std::{
    io,
    net::{IpAddr, Ipv6Addr, SocketAddr, TcpListener},
    sync::Arc,
};

use crate::http::{NameAbsence, ReadAheadGuard};
use anyhow::bail;
use arc_swap::ArcSwap;
use async_trait::async_trait;
use bytes::Bytes;
use djdns_api::{
    features::sites::SiteError,
    problem::{BindFailure, Problem, ProblemKind},
};
use djdns_base::id::Id;
use djdns_daemon::handle::DaemonHandle;
use djdns_dns::{Access, Fetch, MissingPage};
use djdns_governance::{State, operation::Register};
use djdns_handlers::Api;
use djdns_http::RunningServer;
use djdns_node::{Node, select};
use djdns_os::{runtime::spawn_blocking, sockets::is_address_missing};
use djdns_page::{
    name::Name,
    rdata::{ServiceRecord, SiteRecord},
};
use djdns_services::{
    CallerKind, GatewayVisitor, ServiceTarget,
    visitor_address::{address_at_gateway, visitor_address},
};
use djdns_sites::{
    SiteFile, SiteIndex, SitePart,
    daemon::{OpenSite, find_site_manager},
    node::{is_site_hidden, site_settings},
    representation::{FileFormat, Representation},
    rules::SiteRules,
};
use djdns_store::files::VISITED;
use djdns_web::{WebDestination, WebLookupResult, WebName};
use hyper::{Response, StatusCode};

use super::{
    http::{
        AsyncStream, Body, Gateway, GatewayBackend, HostOwners, RequestRoute, SiteFailure,
        SiteFiles, Visitor, error_page,
    },
    notice::GatewayNotice,
};

mod guesses;
pub mod https;
pub(crate) mod passes;
mod players;
pub(crate) mod public;
mod start_page;

/// Binds the gateway's own port. If that fails, adds a problem, and the daemon runs without that port.
///
/// # Errors
/// An address is reachable from other machines and no access list covers it.
pub(crate) fn bind_listeners(
    addresses: &[SocketAddr],
    access: &Access,
    problems: &mut Vec<Problem>,
) -> anyhow::Result<Vec<TcpListener>> {
    let mut listeners = Vec::new();
    for &address in addresses {
        if !access.covers(address) {
            bail!(
                "other machines can reach sites on {address}\n\
                 List the allowed clients in the configuration, as in `allow = [\"192.0.2.0/24\"]`, or choose \
                 127.0.0.1 or [::1] with --web"
            );
        }
        match super::http::bind(address) {
            Ok(listener) => listeners.push(listener),
            // Without IPv6 on this machine, IPv4 is enough.
            Err(error) if !listeners.is_empty() && is_address_missing(&error) => {}
            // A browser may choose either address, so it would reach the other program.
            Err(error) => {
                problems.push(Problem::new(ProblemKind::NoGateway(BindFailure::for_tcp(
                    address, &error,
                ))));
                return Ok(Vec::new());
            }
        }
    }
    Ok(listeners)
}

/// Starts the gateway, for the clients that may also query DNS. Each listener is served until its [`RunningServer`] is dropped.
///
/// # Errors
/// If a socket cannot be registered with the runtime.
pub(crate) fn start_gateway(
    node: &Arc<Node>,
    daemon: &Arc<DaemonHandle>,
    listeners: Vec<TcpListener>,
    access: Arc<ArcSwap<Access>>,
) -> io::Result<(Gateway, Vec<RunningServer>)> {
    let backend = NodeBackend { node: node.clone(), daemon: daemon.clone() };
    let gateway = Gateway::new(daemon.runtime(), Arc::new(backend), load_host_owners(node));
    let admits = Arc::new(move |client: IpAddr| access.load().allows(client));
    if let Some(first) = listeners.first() {
        daemon.set_web_address(first.local_addr()?);
    }
    let serving = listeners.into_iter().map(|listener| gateway.listen(listener, admits.clone()));
    let serving = serving.collect::<io::Result<_>>()?;
    Ok((gateway, serving))
}

fn load_host_owners(node: &Node) -> HostOwners {
    HostOwners::decode(&node.store.load(VISITED))
}

struct NodeBackend {
    node: Arc<Node>,
    daemon: Arc<DaemonHandle>,
}

impl NodeBackend {
    fn visitor_to_caller(&self, visitor: &Visitor) -> CallerKind {
        match &visitor.via {
            RequestRoute::Direct => {
                djdns_services::daemon::classify_caller(&self.node, visitor.peer, visitor.local)
            }
            RequestRoute::Proxy => CallerKind::Proxied,
            RequestRoute::Internet { holder: Ok(holder), .. } => {
                CallerKind::Gateway(GatewayVisitor::Member(holder.key.raw()))
            }
            RequestRoute::Internet { .. } => CallerKind::Gateway(GatewayVisitor::Guest),
        }
    }
}

fn service_target(record: &ServiceRecord, name: &WebName) -> ServiceTarget {
    ServiceTarget { node: record.node, page: name.page, name: name.name.clone() }
}

#[async_trait]
impl GatewayBackend for NodeBackend {
    fn look_up_name(&self, name: &Name) -> WebLookupResult {
        djdns_web::dns::look_up_web_name(&self.node.view().load(), name)
    }

    fn explain_absence(&self, name: &Name) -> NameAbsence {
        let found = select::find_answering_page(&self.node, &self.node.view().load(), name);
        let Some((page, owner)) = found.filter(|(page, _)| !page.page().name().is_root()) else {
            return NameAbsence::NoPage;
        };
        let is_proposed = page
            .proposals_on(&Register::Entry(owner))
            .any(|proposal| page.state(proposal) == State::Open && !page.is_abandoned(proposal));
        if is_proposed { NameAbsence::Proposed } else { NameAbsence::NotInPage }
    }

    async fn fetch_page(&self, page: Id, name: Name) -> bool {
        let peers = self.daemon.peers_handle();
        let missing = MissingPage { page, name };
        peers.is_worth_waiting(&missing) && peers.wait(missing).await
    }

    fn is_https_enabled(&self, name: &Name) -> bool {
        let view = self.node.view().load();
        view.gateway()
            .is_some_and(|(_, labels)| labels.iter().any(|label| name.is_at_or_below(label)))
    }

    fn list_web_names(&self) -> Vec<WebName> {
        let mut names = djdns_web::dns::listing::list_web_names(&self.node.view().load_full());
        names.retain(|found| match &found.destination {
            WebDestination::Site(record) => !is_site_hidden(&self.node, &found.page, record),
            WebDestination::Service(_) | WebDestination::Origin(_) => true,
        });
        names
    }

    fn find_previewed_site(&self, label: &str) -> Option<SiteRecord> {
        find_site_manager(&self.daemon)?.find_by_preview_label(label)
    }

    fn allows_other_hosts(&self) -> bool {
        site_settings(&self.node).allows_other_hosts()
    }

    async fn open_site(&self, record: &SiteRecord) -> Result<Arc<dyn SiteFiles>, SiteFailure> {
        let Some(sites) = find_site_manager(&self.daemon) else {
            return Err(SiteFailure {
                status: StatusCode::SERVICE_UNAVAILABLE,
                reason: "djdns is still starting".to_owned(),
                advice: GatewayNotice::Starting.to_string(),
            });
        };
        let site: Arc<dyn SiteFiles> = sites.open_version(record).await.map_err(to_site_failure)?;
        Ok(site)
    }

    async fn open_service(
        &self,
        record: &ServiceRecord,
        name: &WebName,
        visitor: &Visitor,
    ) -> Result<Box<dyn AsyncStream>, Box<Response<Body>>> {
        let target = service_target(record, name);
        let caller = self.visitor_to_caller(visitor);
        let node = self.node.clone();
        let daemon = self.daemon.clone();
        let shared = target.clone();
        let find = move || {
            djdns_services::handlers::machine::find_service_machine(
                Api::new(&node, &daemon),
                &shared,
            )
        };
        let machine = async { spawn_blocking(find).await.ok().flatten() };
        match djdns_services::daemon::open_stream(&self.node, &self.daemon, target, caller, machine)
            .await
        {
            Ok(stream) => Ok(Box::new(stream)),
            Err(failure) if matches!(caller, CallerKind::Gateway(_)) => Err(Box::new(
                public::service_refusal_page(&self.node, &name.name, failure.error, visitor),
            )),
            Err(failure) => {
                let status = StatusCode::from_u16(failure.error.http_status());
                let message = failure.message();
                let text = format!(
                    "{}\n{}",
                    super::http::format_as_sentence(&message.fact),
                    message.remedy_text()
                );
                let title = format!("{} cannot be opened", name.name.to_host());
                Err(Box::new(error_page(status.unwrap_or(StatusCode::BAD_GATEWAY), &title, &text)))
            }
        }
    }

    async fn allowed_origins(
        &self,
        record: &ServiceRecord,
        name: &WebName,
        visitor: &Visitor,
    ) -> Vec<Name> {
        let target = service_target(record, name);
        let caller = self.visitor_to_caller(visitor);
        let names =
            djdns_services::daemon::fetch_allowed_origins(&self.node, &self.daemon, target, caller);
        names.await.unwrap_or_default()
    }

    async fn allowed_origins_for_members(
        &self,
        record: &ServiceRecord,
        name: &WebName,
    ) -> Vec<Name> {
        let caller = CallerKind::Gateway(GatewayVisitor::AnyMember);
        let target = service_target(record, name);
        let names =
            djdns_services::daemon::fetch_allowed_origins(&self.node, &self.daemon, target, caller);
        names.await.unwrap_or_default()
    }

    fn visitor_address(&self, visitor: &Visitor) -> Ipv6Addr {
        let RequestRoute::Internet { address, .. } = &visitor.via else {
            return visitor_address(&self.node.key().raw());
        };

        // A mobile network gives one address to many phones, so a member is known by her key.
        match visitor.member_key() {
            Some(member) => address_at_gateway(&self.node.key, member.as_bytes()),
            None => address_at_gateway(&self.node.key, address.to_string().as_bytes()),
        }
    }

    fn is_successor(&self, old: &Id, new: &Id) -> bool {
        self.node.has_migrated(old, new)
    }

    fn save_host_owners(&self, owners: &HostOwners) {
        let content = owners.encode();
        if let Err(error) = self.node.store.save(VISITED, &content) {
            // The file is a problem until it is saved.
            self.node.store.save_later(VISITED, &content);
            tracing::warn!(%error, "the list of visited sites was not saved");
        }
    }
}

#[async_trait]
impl SiteFiles for OpenSite {
    fn index(&self) -> &SiteIndex {
        OpenSite::index(self)
    }

    fn cached_rules(&self) -> Option<&SiteRules> {
        OpenSite::cached_rules(self)
    }

    async fn load_rules(&self) -> Result<&SiteRules, SiteFailure> {
        OpenSite::load_rules(self).await.map_err(to_site_failure)
    }

    async fn inspect(&self, stored: Representation) -> Result<Option<FileFormat>, SiteFailure> {
        OpenSite::inspect(self, stored).await.map_err(to_site_failure)
    }

    async fn open_stored_part(&self, part: SitePart) -> Option<std::fs::File> {
        OpenSite::open_stored_part(self, part).await
    }

    async fn read_stored(
        &self,
        file: &SiteFile,
        offset: u64,
        max: usize,
    ) -> Result<Option<Bytes>, SiteFailure> {
        self.read_stored_range(file, offset, max).await.map_err(to_site_failure)
    }

    async fn fetch(
        &self,
        file: &SiteFile,
        offset: u64,
        max: usize,
        has_begun: bool,
    ) -> Result<Bytes, SiteFailure> {
        self.fetch_range(file, offset, max, has_begun).await.map_err(to_site_failure)
    }

    fn read_ahead(&self, part: SitePart, range: &std::ops::Range<usize>) -> Option<ReadAheadGuard> {
        Some(Box::new(OpenSite::read_ahead(self, part, range)?))
    }
}

fn to_site_failure(error: SiteError) -> SiteFailure {
    let status = StatusCode::from_u16(error.http_status()).unwrap_or(StatusCode::BAD_GATEWAY);
    SiteFailure { status, reason: error.to_string(), advice: error.advice().to_owned() }
}
