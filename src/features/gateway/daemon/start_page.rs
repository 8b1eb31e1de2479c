//! Answers the requests for the public gateway's bare domain.

use std::{net::IpAddr, sync::Arc};

use hyper::{Request, Response, StatusCode, body::Incoming};

use super::passes::Passes;
use crate::features::gateway::{
    http::{Body, error_page},
    public::PublicSettings,
};

/// `client` is the visitor's IPv4 address or IPv6 /64.
pub(super) async fn answer(
    _passes: &Arc<Passes>,
    _settings: Arc<PublicSettings>,
    _request: Request<Incoming>,
    _client: IpAddr,
) -> Response<Body> {
    error_page(StatusCode::NOT_FOUND, "No such page", "")
}
