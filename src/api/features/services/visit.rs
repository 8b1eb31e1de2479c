//! The result of trying a shared service as a visitor would, and the rules that judge its responses (W4).

use std::net::IpAddr;

use serde::{Deserialize, Serialize};

use crate::features::services::{
    share::{Proxy, Share},
    url::ServiceUrl,
};

/// Why visitors do not get the front page of a service.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ServiceFault {
    /// No program listens on the shared port.
    NotListening,
    /// The connection to the URL failed, with this error of the system.
    Unreachable(String),
    /// The URL's host name has no address.
    NoAddress,
    /// A page answers for the URL's host name, or for the target of its alias.
    NameInPage,
    /// The URL leads to a link-local, multicast or unspecified address.
    ForbiddenAddress(IpAddr),
    /// This port belongs to djdns itself.
    OwnPort(u16),
    /// The system does not show which program has the port.
    UnknownOwner,
    /// The TLS handshake failed, with this error.
    Handshake(String),
    /// The server's key has this hash. It is not the pinned key, or has no trusted certificate.
    OtherKey(String),
    /// The server at the URL sends no HTTP response.
    NoResponse,
    /// The server wants TLS, at this URL.
    NeedsTls(ServiceUrl),
    /// The front page redirects to itself.
    RedirectLoop,
    /// The application takes visitors for local users, who need no login, and the owner has not consented. No visitor is admitted.
    SkipsLogin,
    /// The application responds with an error.
    Rejected(Rejection),
    /// The application responds with an error only under the host of an admitted public gateway.
    RefusesGateway {
        /// That host.
        host: String,
        /// The HTTP status.
        status: u16,
    },
}

/// An error response to a visit, and its cause.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Rejection {
    /// The HTTP status.
    pub status: u16,
    /// Whether the visit fails below `.localhost`.
    pub below_localhost: bool,
    /// Whether the visit fails with https.
    pub with_https: bool,
    /// Whether the application accepts the visit only with its own address in `Host`.
    pub checks_host: bool,
    /// Whether the application accepts the visit only without forwarding headers.
    pub refuses_forwarding: bool,
    /// The application, if its responses show it.
    pub application: Option<KnownApplication>,
}

/// An application whose settings djdns can name.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
#[expect(missing_docs, reason = "the variants are the applications' names")]
pub enum KnownApplication {
    Django,
    HomeAssistant,
    Jupyter,
    Syncthing,
    Vite,
}

impl KnownApplication {
    /// The application whose error page or front page begins with these bytes.
    #[doc(hidden)]
    pub fn detect(body: &[u8]) -> Option<KnownApplication> {
        use KnownApplication::*;
        let marks = [
            ("<title>DisallowedHost", Django),
            ("<h1>Bad Request (400)</h1>", Django),
            ("<title>Home Assistant</title>", HomeAssistant),
            ("<title>Jupyter", Jupyter),
            ("Host check error", Syncthing),
            ("server.allowedHosts", Vite),
        ];
        let has = |mark: &str| memchr::memmem::find(body, mark.as_bytes()).is_some();
        marks.into_iter().find(|(mark, _)| has(mark)).map(|(_, application)| application)
    }
}

impl ServiceFault {
    /// The share whose options mend this fault, if options can.
    #[doc(hidden)]
    pub fn suggest_fixed_share(&self, share: &Share) -> Option<Share> {
        let mut proxy = share.proxy.clone().unwrap_or_else(|| Proxy::to(share.url()));
        match self {
            ServiceFault::OtherKey(hash) => proxy.pin = Some(hash.clone()),
            ServiceFault::NeedsTls(url) => proxy.url = url.clone(),
            ServiceFault::Rejected(it) if it.checks_host || it.refuses_forwarding => {
                proxy = proxy.with_header_options(it.checks_host, it.refuses_forwarding);
            }
            _ => return None,
        }
        Some(Share { port: 0, proxy: Some(proxy), ..share.clone() })
    }

    /// Whether no connection was made.
    #[doc(hidden)]
    pub fn is_connection_failure(&self) -> bool {
        use ServiceFault::*;
        !matches!(
            self,
            NoResponse
                | NeedsTls(_)
                | RedirectLoop
                | SkipsLogin
                | Rejected(_)
                | RefusesGateway { .. }
        )
    }
}
