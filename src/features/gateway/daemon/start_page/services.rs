//! Asks the machines that share the start page's services whether they admit this gateway (W7).

use djdns_services::{CallerKind, GatewayVisitor, ServiceError};
use djdns_web::{WebDestination, WebName};
use futures_util::future::join_all;
use tokio::time::timeout;

use crate::{
    daemon::{passes::PassService, service_target},
    limits::passes::{START_PAGE_CHECK_TIMEOUT, START_PAGE_CHECKS_MAX},
};

/// Whether a member can open a service at this gateway.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Availability {
    /// Also for a service that was not checked.
    Open,
    /// Its machine has not responded in time.
    Offline,
    /// Its sharer does not admit this gateway.
    Closed,
}

/// The availability of each service, in the same order. No request reaches an application.
pub(super) async fn check_services(passes: &PassService, listed: &[WebName]) -> Vec<Availability> {
    let mut checks = Vec::new();
    for service in listed.iter().take(START_PAGE_CHECKS_MAX) {
        checks.push(Box::pin(check_service(passes, service)));
    }

    let mut results = join_all(checks).await;
    results.resize(listed.len(), Availability::Open);
    results
}

async fn check_service(passes: &PassService, service: &WebName) -> Availability {
    let WebDestination::Service(record) = &service.destination else { return Availability::Open };
    let caller = CallerKind::Gateway(GatewayVisitor::AnyMember);
    let shared = service_target(record, service);
    let request =
        djdns_services::daemon::fetch_allowed_origins(&passes.node, &passes.daemon, shared, caller);

    match timeout(START_PAGE_CHECK_TIMEOUT, request).await {
        Ok(Ok(_) | Err(ServiceError::Busy)) => Availability::Open,
        Ok(Err(
            ServiceError::NoGateway
            | ServiceError::OldNode
            | ServiceError::InvalidKey
            | ServiceError::FormerMember,
        )) => Availability::Closed,
        Ok(Err(_)) | Err(_) => Availability::Offline,
    }
}
