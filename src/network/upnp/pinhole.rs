//! Requests for a pinhole in the router's IPv6 firewall by UPnP (WANIPv6FirewallControl).
//!
//! A router opens a pinhole only for the sender of the request, and the system would send from a temporary address.
//! So this file gives `igd_next` an HTTP client that binds its socket.

use std::{
    collections::HashMap,
    io,
    net::{SocketAddr, SocketAddrV6},
};

use bytes::Bytes;
use http_body_util::{BodyExt, Full, Limited};
use hyper::{Request, client::conn::http1, header};
use hyper_util::rt::TokioIo;
use igd_next::{
    IPV6_SSDP_LINK_LOCAL, PinholeError,
    PortMappingProtocol::UDP,
    RequestError,
    aio::{Gateway, Provider, tokio::search_ipv6_firewall_gateway},
};
use tokio::net::TcpSocket;

use super::{
    NoMapping, Routers, SSDP_PORT,
    igd::{from_request_error, lease_seconds, search_options, with_timeout},
};
use crate::limits::PINHOLE_RESPONSE_BYTES_MAX;

tokio::task_local! {
    /// The address from which [`BoundHttpClient`] connects. A [`Provider`] has no state.
    static SOURCE: SocketAddr;
}

/// A router with an IPv6 firewall, and the socket for which it is asked.
#[derive(Clone)]
pub(super) struct RouterFirewall {
    gateway: Gateway<BoundHttpClient>,
    inside: SocketAddrV6,
}

impl RouterFirewall {
    /// Searches on the link of the router at this address.
    pub(crate) async fn discover(
        inside: SocketAddrV6,
        router: SocketAddrV6,
        routers: &Routers,
    ) -> Result<RouterFirewall, NoMapping> {
        let mut options = search_options((*inside.ip()).into(), routers);
        options.broadcast_address =
            SocketAddrV6::new(IPV6_SSDP_LINK_LOCAL, SSDP_PORT, 0, router.scope_id()).into();
        options.allowed_gateway_ips.push((*router.ip()).into());
        let found = Box::pin(search_ipv6_firewall_gateway(options)).await;
        let found = found.map_err(|_| NoMapping::NoRouter)?;
        let gateway = Gateway {
            addr: found.addr,
            root_url: found.root_url,
            ipv6_firewall_control_url: Some(found.control_url),
            // The service for IPv4 is not used.
            control_url: String::new(),
            control_schema_url: String::new(),
            control_schema: HashMap::new(),
            service_type: String::new(),
            provider: BoundHttpClient,
        };
        Ok(RouterFirewall { gateway, inside })
    }

    /// Opens the pinhole, or extends its lease. Returns its id.
    pub(crate) async fn open_pinhole(&self, routers: &Routers) -> Result<u16, NoMapping> {
        let request = self.gateway.add_pinhole(UDP, self.inside, lease_seconds());
        match with_timeout(routers.step_time, SOURCE.scope(self.source_address(), request)).await? {
            Ok(id) => Ok(id),
            Err(PinholeError::RequestError(error)) => Err(from_request_error(&error)),
            Err(PinholeError::PinholeSpaceExhausted) => Err(NoMapping::no_free_port()),
            Err(_) => Err(NoMapping::forbidden()),
        }
    }

    /// Closes a pinhole. After a failure it expires by its lease.
    pub(crate) async fn close_pinhole(&self, id: u16) {
        let _ = SOURCE.scope(self.source_address(), self.gateway.remove_pinhole(id)).await;
    }

    fn source_address(&self) -> SocketAddr {
        SocketAddr::new((*self.inside.ip()).into(), 0)
    }
}

#[derive(Clone)]
struct BoundHttpClient;

impl Provider for BoundHttpClient {
    async fn send_async(url: &str, action: &str, body: &str) -> Result<String, RequestError> {
        let invalid = || RequestError::InvalidResponse(String::new());
        let target = url.strip_prefix("http://").ok_or_else(invalid)?;
        let (server, path) = target.split_at(target.find('/').ok_or_else(invalid)?);
        let server: SocketAddr = server.parse().map_err(|_| invalid())?;
        let socket = TcpSocket::new_v6()?;
        socket.bind(SOURCE.get())?;
        let stream = TokioIo::new(socket.connect(server).await?);
        let (mut sender, connection) = http1::handshake(stream).await?;
        let request = Request::post(path)
            .header(header::HOST, SocketAddr::new(server.ip(), server.port()).to_string())
            .header(header::CONNECTION, "close")
            .header(header::CONTENT_TYPE, "text/xml")
            .header("SOAPAction", action)
            .body(Full::new(Bytes::from(body.to_owned())))?;
        let response = async move {
            let body = sender.send_request(request).await?.into_body();
            let body = Limited::new(body, PINHOLE_RESPONSE_BYTES_MAX).collect().await;
            Ok(String::from_utf8(body.map_err(io::Error::other)?.to_bytes().to_vec())?)
        };
        // An error of the connection also fails the response.
        tokio::join!(response, connection).0
    }
}
