//! A connection to the gateway, and the client at its other end.

use std::{
    net::{IpAddr, SocketAddr},
    sync::Arc,
};

use djdns_base::key::PublicKey;
use djdns_http::departure;
use djdns_page::name::Name;
use futures_util::future::BoxFuture;

use crate::{limits::WEB_VISITOR_CHECK_INTERVAL, pass::PassRefusal};

/// The scheme in the visitor's address.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Scheme {
    Http,
    Https,
}

impl Scheme {
    pub(crate) fn as_str(self) -> &'static str {
        match self {
            Scheme::Http => "http",
            Scheme::Https => "https",
        }
    }
}

/// A member whose phone has a valid pass.
#[derive(Clone)]
pub(crate) struct PassHolder {
    pub key: PublicKey,
    /// Whether the request has no pass of another key. A site's script can add its author's pass to the browser's cookies.
    pub is_sole: bool,
    /// Makes a future that returns when the pass is no longer valid.
    pub ended: Arc<dyn Fn() -> BoxFuture<'static, ()> + Send + Sync>,
}

/// The way on which the current request has come.
#[derive(Clone)]
pub(crate) enum RequestRoute {
    Direct,
    /// A reverse proxy in front of this machine's own gateway.
    Proxy,
    /// The public gateway.
    Internet {
        holder: Result<PassHolder, PassRefusal>,
        /// The visitor's IPv4 address or IPv6 /64.
        address: IpAddr,
    },
}

/// The client of one connection.
#[derive(Clone)]
pub(crate) struct Visitor {
    pub scheme: Scheme,
    /// The visitor's end of the TCP connection.
    pub peer: SocketAddr,
    /// The gateway's end of the TCP connection.
    pub local: SocketAddr,
    /// The server name of the TLS handshake. Requests for another name are refused.
    pub tls_name: Option<Name>,
    pub via: RequestRoute,
}

impl Visitor {
    /// The holder of the current request's pass.
    pub(crate) fn pass_holder(&self) -> Option<&PassHolder> {
        match &self.via {
            RequestRoute::Internet { holder, .. } => holder.as_ref().ok(),
            RequestRoute::Direct | RequestRoute::Proxy => None,
        }
    }

    /// The member who has sent the current request, if its passes leave no doubt.
    pub(crate) fn member_key(&self) -> Option<PublicKey> {
        self.pass_holder().filter(|holder| holder.is_sole).map(|holder| holder.key)
    }

    /// Whether the current request comes from the internet, without a valid pass.
    pub(crate) fn lacks_pass(&self) -> bool {
        matches!(self.via, RequestRoute::Internet { holder: Err(_), .. })
    }

    /// Returns soon after a program of this machine has closed the connection, also if its data is still unread.
    pub(crate) async fn wait_until_disconnected(&self) {
        departure::wait_for_client_close(self.peer, self.local, WEB_VISITOR_CHECK_INTERVAL).await;
    }
}
