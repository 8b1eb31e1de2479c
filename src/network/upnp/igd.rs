//! Requests for an IPv4 mapping by UPnP IGD.
//!
//! No text of the router is shown: it may be a whole SOAP document.

use std::{
    net::{IpAddr, Ipv4Addr, SocketAddr, UdpSocket},
    time::Duration,
};

use igd_next::{
    AddAnyPortError, AddPortError, GetExternalIpError,
    PortMappingProtocol::UDP,
    RequestError, SearchOptions,
    aio::tokio::{Tokio, search_gateway},
};
use tokio::time::timeout;

use super::{NoMapping, Routers, check_external_address};
use crate::limits::MAPPING_LEASE;

/// The description that the router shows in its list of mappings.
const MAPPING_DESCRIPTION: &str = "djdns";

/// A router that responded to a search.
#[derive(Clone)]
pub(super) struct IgdRouter(igd_next::aio::Gateway<Tokio>);

/// The options of a search from this address.
pub(super) fn search_options(from: IpAddr, routers: &Routers) -> SearchOptions {
    let mut options = SearchOptions::default();
    options.bind_addr = SocketAddr::new(from, 0);
    options.broadcast_address = routers.search_at;
    options.timeout = Some(routers.step_time);
    options.single_search_timeout = Some(routers.step_time);
    options.allowed_gateway_ips = routers.trusted.clone();
    options
}

impl IgdRouter {
    pub(crate) async fn discover(
        socket: SocketAddr,
        routers: &Routers,
    ) -> Result<IgdRouter, NoMapping> {
        let from = if socket.is_ipv4() { socket.ip() } else { Ipv4Addr::UNSPECIFIED.into() };
        let found = Box::pin(search_gateway(search_options(from, routers))).await;
        found.map(IgdRouter).map_err(|_| NoMapping::NoRouter)
    }

    /// Creates or renews a mapping, at the external port `preferred` if it is free. `step` is the timeout of each
    /// request. Returns the external address.
    pub(crate) async fn map_port(
        &self,
        socket: SocketAddr,
        preferred: u16,
        step: Duration,
    ) -> Result<SocketAddr, NoMapping> {
        let inside = self.internal_address(socket)?;
        let ip =
            with_timeout(step, self.0.get_external_ip()).await?.map_err(from_external_ip_error)?;
        check_external_address(ip)?;
        for port in [preferred].into_iter().chain(Some(socket.port()).filter(|p| *p != preferred)) {
            match with_timeout(step, self.add_mapping(inside, port)).await? {
                Ok(()) => return Ok(SocketAddr::new(ip, port)),
                Err(AddPortError::RequestError(error)) if !is_soap_fault(&error) => {
                    return Err(from_request_error(&error));
                }
                // Routers report a port that is taken with various codes.
                Err(_) => {}
            }
        }
        let any = self.0.add_any_port(UDP, inside, lease_seconds(), MAPPING_DESCRIPTION);
        match with_timeout(step, any).await? {
            Ok(0) => Err(NoMapping::no_free_port()),
            Ok(port) => Ok(SocketAddr::new(ip, port)),
            Err(AddAnyPortError::ActionNotAuthorized) => Err(NoMapping::forbidden()),
            Err(AddAnyPortError::RequestError(error)) => Err(from_request_error(&error)),
            Err(_) => Err(NoMapping::no_free_port()),
        }
    }

    /// Deletes a mapping. After a failure it expires by its lease.
    pub(crate) async fn delete_mapping(&self, port: u16) {
        let _ = self.0.remove_port(UDP, port).await;
    }

    async fn add_mapping(&self, inside: SocketAddr, port: u16) -> Result<(), AddPortError> {
        match self.0.add_port(UDP, port, inside, lease_seconds(), MAPPING_DESCRIPTION).await {
            Err(AddPortError::OnlyPermanentLeasesSupported) => {
                self.0.add_port(UDP, port, inside, 0, MAPPING_DESCRIPTION).await
            }
            added => added,
        }
    }

    /// The address of the socket towards the router. Connecting a UDP socket sends nothing.
    fn internal_address(&self, socket: SocketAddr) -> Result<SocketAddr, NoMapping> {
        if !socket.ip().is_unspecified() {
            return Ok(socket);
        }
        let towards = || {
            let any = UdpSocket::bind((Ipv4Addr::UNSPECIFIED, 0))?;
            any.connect(self.0.addr)?;
            any.local_addr()
        };
        let here = towards().map_err(|_| NoMapping::NoAddress)?;
        Ok(SocketAddr::new(here.ip(), socket.port()))
    }
}

pub(super) fn lease_seconds() -> u32 {
    MAPPING_LEASE.as_secs() as u32
}

pub(super) async fn with_timeout<T>(
    step: Duration,
    request: impl Future<Output = T>,
) -> Result<T, NoMapping> {
    timeout(step, Box::pin(request)).await.map_err(|_| NoMapping::Slow)
}

fn is_soap_fault(error: &RequestError) -> bool {
    matches!(error, RequestError::ErrorCode(..))
}

/// Why the router names no external address. Without a public one, miniupnpd responds with an empty element, and
/// other routers with "action failed".
fn from_external_ip_error(error: GetExternalIpError) -> NoMapping {
    match error {
        GetExternalIpError::ActionNotAuthorized => NoMapping::forbidden(),
        GetExternalIpError::RequestError(RequestError::ErrorCode(501, _)) => {
            NoMapping::no_external_address()
        }
        GetExternalIpError::RequestError(RequestError::InvalidResponse(text))
            if text.contains("GetExternalIPAddressResponse") =>
        {
            NoMapping::no_external_address()
        }
        GetExternalIpError::RequestError(error) => from_request_error(&error),
    }
}

pub(super) fn from_request_error(error: &RequestError) -> NoMapping {
    match error {
        RequestError::ErrorCode(code, _) => NoMapping::Refused(format!("UPnP error {code}")),
        RequestError::UnsupportedAction(_) => NoMapping::forbidden(),
        RequestError::InvalidResponse(_) | RequestError::Utf8Error(_) => {
            NoMapping::malformed_response()
        }
        _ => NoMapping::NoRouter,
    }
}
