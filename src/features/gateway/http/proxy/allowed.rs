//! Lets two names of one page use each other in a browser, where the owner of a service has allowed that (W5).
//!
//! The sharing node is asked each time, so a change takes effect at the next request. It is asked only for a window, and for
//! a request that another name of the same page has caused.
//!
//! As on the web, the application's CORS headers decide what a script may read. These restrictions remain:
//!
//! - `Origin` or `Referer` tells where a request comes from. So the service's `Referrer-Policy` is loosened, and the hosts that it
//!   links to learn its name. The forms of a document that suppresses these headers with `<meta name="referrer">` are refused.
//! - Over https, a cookie that a `fetch` should send to the other name needs `SameSite=None`, and the browser may still block it.
//! - Below `.localhost`, one name cannot embed the other's frames, pictures or scripts, and a popup cannot talk to the window that
//!   opened it.
//! - An allowed name that is a site, and not a service, can send requests only when it is opened with https.
//! - The permission ends if the allowed name becomes an alias, or is linked to another page.

use std::pin::pin;

use djdns_page::name::Name;
use djdns_web::{WebDestination, WebLookupResult, http::body::Body};
use hyper::{
    HeaderMap, Method, Response, Uri,
    header::{self, HeaderValue},
};
use tokio::time::timeout;

use super::{ProxyRoute, headers::RequestAddresses, preflight};
use crate::limits::origins::PROXY_ORIGINS_TIMEOUT;

/// The origins that a page of a service may reach besides its own. It is an extension of the response.
#[derive(Clone)]
pub(crate) struct AllowedOrigins(pub Vec<String>);

impl ProxyRoute<'_> {
    /// Whether another origin has caused a request, and the service allows that origin.
    pub(crate) async fn is_allowed_cross_origin(&self, uri: &Uri, headers: &HeaderMap) -> bool {
        let initiator = cross_origin_initiator(&self.request_addresses(uri, headers), headers);
        let Some(name) = initiator.filter(|name| self.is_on_same_page(name)) else { return false };
        let allowed = self.allowed_names().await;
        // A visit to a login returns by redirects, and the browser still names the page at which it began.
        allowed.contains(&name) || name == self.name.name && !allowed.is_empty()
    }

    /// The response to a preflight from the internet, if a members' service allows its origin.
    pub(crate) async fn answer_preflight(
        &self,
        method: &Method,
        uri: &Uri,
        headers: &HeaderMap,
    ) -> Option<Response<Body>> {
        let WebDestination::Service(record) = &self.name.destination else { return None };
        if !self.visitor.lacks_pass() || !preflight::is_preflight(method, headers) {
            return None;
        }

        let initiator = cross_origin_initiator(&self.request_addresses(uri, headers), headers);
        let name = initiator.filter(|name| self.is_on_same_page(name))?;
        let allowed = self.backend.allowed_origins_for_members(record, self.name).await;
        if !allowed.contains(&name) {
            return None;
        }
        Some(preflight::build_allow_response(headers))
    }

    /// Waits for the response to a window, and prepares it for the names that the service allows.
    pub(super) async fn with_allowed_origins(
        &self,
        addresses: &RequestAddresses,
        mut responding: impl Future<Output = Response<Body>> + Unpin,
    ) -> Response<Body> {
        let mut asking = pin!(self.allowed_names());
        let (mut response, names) = tokio::select! {
            names = &mut asking => (responding.await, names),
            response = &mut responding => {
                (response, timeout(PROXY_ORIGINS_TIMEOUT, asking).await.unwrap_or_default())
            }
        };
        if !names.is_empty() {
            adjust_referrer_policy(response.headers_mut());
            let origins = names.iter().map(|name| addresses.visitor_origin(&name.to_host()));
            response.extensions_mut().insert(AllowedOrigins(origins.collect()));
        }
        response
    }

    async fn allowed_names(&self) -> Vec<Name> {
        let WebDestination::Service(record) = &self.name.destination else { return Vec::new() };
        let mut names = self.backend.allowed_origins(record, self.name, self.visitor).await;
        // The names become part of a header, so each has to be a host.
        names.retain(|name| {
            Name::from_host(&name.to_host()).is_some() && self.is_on_same_page(name)
        });
        names
    }

    /// A vote may have given the name to another page, or have made it an alias of a stranger's site.
    fn is_on_same_page(&self, name: &Name) -> bool {
        matches!(self.backend.look_up_name(name), WebLookupResult::Found(it) if it.page == self.name.page && it.name == *name)
    }
}

/// Whether a response becomes a document or a worker, whose requests follow the headers of that response.
pub(super) fn is_document_or_worker(headers: &HeaderMap) -> bool {
    let kinds = ["document", "frame", "iframe", "sharedworker", "worker"];
    headers.get("sec-fetch-dest").is_some_and(|kind| kinds.iter().any(|expected| kind == expected))
}

/// The name whose page has caused a request to a service, unless the browser vouches that it is the service's own request.
/// That page has to be open under the same address of the gateway.
fn cross_origin_initiator(addresses: &RequestAddresses, headers: &HeaderMap) -> Option<Name> {
    let text = |name: &str| headers.get(name).and_then(|value| value.to_str().ok());
    let is_secure = addresses.scheme == "https" || addresses.is_below_localhost();
    let own = addresses.visitor_origin(&addresses.host);
    let is_own = match text("sec-fetch-site") {
        Some(site) => site == "same-origin" || site == "none",
        None => text("origin").is_none_or(|origin| origin == own),
    };
    if is_own || !is_secure || !addresses.is_service {
        return None;
    }
    // A link has no `Origin`. A request with the origin `null` has come by way of an unknown site.
    let url = text("origin").or(text("referer"))?;
    let authority = url.strip_prefix(addresses.scheme)?.strip_prefix("://")?.split('/').next()?;
    Name::from_host(authority.strip_suffix(addresses.suffix.as_str())?)
}

/// Makes the browser name this service's origin to other origins. Its paths stay as secret as the application wants them.
fn adjust_referrer_policy(headers: &mut HeaderMap) {
    let policy = match headers.get(header::REFERRER_POLICY).map(HeaderValue::as_bytes) {
        None | Some(b"same-origin") => "strict-origin-when-cross-origin",
        Some(b"no-referrer") => "strict-origin",
        Some(_) => return,
    };
    headers.insert(header::REFERRER_POLICY, HeaderValue::from_static(policy));
}

#[cfg(test)]
mod tests {
    use std::net::Ipv6Addr;

    use super::*;

    fn initiator_of(fields: &[(&'static str, &'static str)]) -> Option<String> {
        let host = "wiki.club".to_owned();
        let suffix = ".localhost:1".to_owned();
        let client = Ipv6Addr::UNSPECIFIED;
        let addresses = RequestAddresses {
            scheme: "http",
            host,
            suffix,
            is_service: true,
            client,
            member: None,
        };
        let mut headers = HeaderMap::new();
        for (name, value) in fields {
            headers.insert(*name, HeaderValue::from_static(value));
        }
        cross_origin_initiator(&addresses, &headers).map(|name| name.to_host())
    }

    /// W5 refuses: an origin at another port or scheme, and a hidden origin whatever the referrer is.
    #[test]
    fn only_a_page_at_the_gateway_is_an_initiator() {
        let site = ("sec-fetch-site", "same-site");
        let link = ("referer", "http://id.club.localhost:1/");
        assert_eq!(initiator_of(&[site, link]).unwrap(), "id.club");
        assert_eq!(initiator_of(&[("origin", "http://id.club.localhost:1")]).unwrap(), "id.club");
        for origin in ["null", "http://id.club.localhost:11", "https://id.club.localhost:1"] {
            assert_eq!(initiator_of(&[site, link, ("origin", origin)]), None, "{origin}");
        }
    }
}
