//! Runs the public gateway's listener, and connects it with the pages and the passes (W6).

use std::{
    io,
    net::{IpAddr, TcpListener},
    sync::Arc,
};

use anyhow::bail;
use arc_swap::ArcSwap;
use async_trait::async_trait;
use djdns_api::problem::BindFailure;
use djdns_base::{id::Id, key::PublicKey};
use djdns_config::gateway::public::PublicSettings;
use djdns_daemon::handle::DaemonHandle;
use djdns_dns::Access;
use djdns_http::RunningServer;
use djdns_network::Network;
use djdns_node::Node;
use djdns_page::name::Name;
use djdns_services::ServiceError;
use djdns_web::WebName;
use hyper::{HeaderMap, Request, Response, StatusCode, body::Incoming};

use super::{passes::PassService, start_page};
use crate::{
    dns::public,
    handlers::public::public_listener,
    http,
    http::{
        Body, Gateway, PassHolder, PublicBackend, RequestRoute, Visitor, error_page,
        format_as_sentence,
    },
    node::public_settings,
    notice::GatewayNotice,
    pass::PassRefusal,
};

/// The socket of the public gateway, or why the daemon runs without it.
pub(crate) type PublicBindResult = Result<TcpListener, BindFailure>;

/// # Errors
/// The address is reachable from other machines and no access list covers it.
pub(crate) fn bind_listener(
    settings: &PublicSettings,
    access: &Access,
) -> anyhow::Result<PublicBindResult> {
    let address = settings.listen;
    if !access.covers(address) {
        bail!(
            "other machines can reach the public gateway on {address}, past the reverse proxy\n\
             List the proxy's address in the configuration, as in `allow = [\"192.0.2.7\"]`, or choose 127.0.0.1 for `listen` in [gateway]"
        );
    }
    Ok(http::bind(address).map_err(|error| BindFailure::for_tcp(address, &error)))
}

/// Serves the socket until the result is dropped.
///
/// # Errors
/// If the socket cannot be registered with the runtime.
pub(crate) fn start_listener(
    node: &Arc<Node>,
    daemon: &Arc<DaemonHandle>,
    gateway: &Gateway,
    socket: PublicBindResult,
    access: Arc<ArcSwap<Access>>,
) -> io::Result<Option<RunningServer>> {
    let address = match &socket {
        Ok(listener) => Ok(listener.local_addr()?),
        Err(failure) => Err(failure.clone()),
    };
    let _ = public_listener(daemon).set(address);
    let Ok(listener) = socket else { return Ok(None) };
    let backend =
        NodePublicBackend { node: node.clone(), passes: Arc::new(PassService::new(node, daemon)) };
    let admits = Arc::new(move |proxy: IpAddr| access.load().allows(proxy));
    gateway.listen_public(listener, admits, Arc::new(backend)).map(Some)
}

/// The page for a visitor from the internet who does not get a service. It names no machine and no member.
pub(super) fn service_refusal_page(
    node: &Node,
    name: &Name,
    error: ServiceError,
    visitor: &Visitor,
) -> Response<Body> {
    let status = StatusCode::from_u16(error.http_status()).unwrap_or(StatusCode::BAD_GATEWAY);
    let mut text = format_as_sentence(&error.to_string());
    if let RequestRoute::Internet { holder: Err(refusal), .. } = &visitor.via
        && error == ServiceError::NoPass
        && *refusal != PassRefusal::Absent
    {
        text += &format!("\n{refusal}");
    }
    if let Some(settings) = public_settings(node) {
        text += &format!("\n{}", GatewayNotice::ServiceAtGateway(error, &settings));
        text += &format!("\nThe club's start page is `{}`.", settings.start_page_url());
    }
    error_page(status, &format!("{} cannot be opened", name.to_host()), &text)
}

struct NodePublicBackend {
    node: Arc<Node>,
    passes: Arc<PassService>,
}

#[async_trait]
impl PublicBackend for NodePublicBackend {
    fn settings(&self) -> Option<Arc<PublicSettings>> {
        public_settings(&self.node)
    }

    fn node_key(&self) -> PublicKey {
        self.node.key()
    }

    fn network(&self) -> Option<&Network> {
        self.passes.daemon.peers()?.network_if_streams_enabled()
    }

    fn look_up_served_name(&self, settings: &PublicSettings, name: &Name) -> Option<WebName> {
        public::look_up_served_name(&self.node.view().load(), settings, name)
    }

    async fn find_pass_holder(
        &self,
        settings: &PublicSettings,
        headers: &HeaderMap,
        page: Id,
    ) -> Result<PassHolder, PassRefusal> {
        self.passes.find_pass_holder(settings, headers, page).await
    }

    async fn serve_domain_request(
        &self,
        settings: Arc<PublicSettings>,
        request: Request<Incoming>,
        client: IpAddr,
    ) -> Response<Body> {
        start_page::serve_domain_request(&self.passes, settings, request, client).await
    }
}
