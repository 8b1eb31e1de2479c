//! Upstreams over TLS (RFC 7858) and HTTPS (RFC 8484).
//!
//! Queries share a connection, which is opened on demand and closed when it is idle. The retry policy says when another is opened
//! beside it. A query that a closed connection left unanswered is repeated at once. An upstream that is written as `tls://` or
//! `https://` is never asked in plain text. Its certificate authenticates the answers, so ids and letter case need not be random.

use std::sync::Arc;

use tokio::net::TcpStream;
use tokio_rustls::client::TlsStream;

use super::{Ambient, exchange::Question, reply::KeptResponse, signals::ResendSignals};
use crate::{
    limits::TIME_SERVER_TTL_MAX,
    query_name::QueryName,
    upstream::{Transport, Upstream, Upstreams},
};

mod activity;
mod bootstrap;
mod channel;
mod connection;
mod doh;
pub mod dot;
mod http1;
mod tls;
mod trouble;
mod undated;

pub(crate) use activity::Activity;
use bootstrap::HostnameConnector;
use channel::UpstreamConnectionPool;
pub use tls::Roots;
pub use tls::{CertificateDateCheck, UpstreamTlsClient};
pub(crate) use trouble::Trouble;

/// An upstream with its connections.
pub(crate) struct Line {
    checked: UpstreamConnectionPool,
    /// For the names of time servers while the clock is wrong: see `undated`.
    undated: UpstreamConnectionPool,
    roots: Roots,
}

/// How to connect to an upstream.
struct Connector {
    upstream: Upstream,
    meeting: UpstreamTlsClient,
    /// Set if the upstream is written without an address.
    bootstrap: Option<Arc<HostnameConnector>>,
    ambient: Ambient,
}

impl Connector {
    async fn connect(&self) -> Result<TlsStream<TcpStream>, Trouble> {
        match &self.bootstrap {
            Some(bootstrap) => Box::pin(bootstrap.connect(&self.meeting)).await,
            None => self.meeting.connect(self.upstream.address).await,
        }
    }
}

impl Line {
    /// Creates the client of an encrypted upstream, without connecting. Returns `None` for a plain one.
    /// `upstreams` has the sources for the address of a host name.
    pub(super) fn with_upstreams(
        upstream: &Upstream,
        upstreams: &Upstreams,
        roots: &Roots,
        ambient: Ambient,
    ) -> Option<Line> {
        let (name, protocols): (_, &[&[u8]]) = match &upstream.transport {
            Transport::Plain => return None,
            Transport::Tls { name } => (name, &[b"dot"]),
            Transport::Https { host, .. } => (host, &[ALPN_HTTP2, b"http/1.1"]),
        };
        let bootstrap = HostnameConnector::new(upstream, upstreams, ambient).map(Arc::new);
        let channel = |dates| {
            let meeting = UpstreamTlsClient::new(name, protocols, roots, dates);
            let bootstrap = bootstrap.clone();
            UpstreamConnectionPool::new(Connector {
                upstream: upstream.clone(),
                meeting,
                bootstrap,
                ambient,
            })
        };
        let checked = channel(CertificateDateCheck::Checked);
        let undated = channel(CertificateDateCheck::Ignored);
        Some(Line { checked, undated, roots: roots.clone() })
    }

    /// Takes over the address that the same upstream had in the previous network.
    pub(super) fn inherit_address(&self, old: &Line) {
        if let Some(bootstrap) = &self.checked.connector.bootstrap
            && let Some(old) = &old.checked.connector.bootstrap
        {
            bootstrap.inherit_address(old);
        }
    }

    /// Asks, and resends when `signals` says so.
    pub(super) async fn query_with_resends(
        &self,
        question: &Question,
        signals: &ResendSignals,
    ) -> Result<KeptResponse, Trouble> {
        match self.checked.query_until_answered(question, signals).await {
            Err(Trouble::Connect(_)) if self.may_ignore_dates(question) => {
                Box::pin(self.undated.query_until_answered(question, signals))
                    .await
                    .map(limit_ttl_and_trust)
            }
            result => result,
        }
    }

    /// Why queries are unanswered, as far as that is known.
    pub(super) fn no_response_reason(&self) -> Trouble {
        self.checked.no_response_reason()
    }

    /// Whether the query is for a time server, and the certificate was rejected for its dates.
    fn may_ignore_dates(&self, question: &Question) -> bool {
        self.checked.connector.meeting.has_wrong_dates()
            && QueryName::read(&question.raw).is_some_and(|name| self.roots.is_time_server(&name))
    }
}

/// Limits the trust in an answer whose signatures, or whose server's certificate, may have expired.
pub(super) fn limit_ttl_and_trust(mut kept: KeptResponse) -> KeptResponse {
    for record in kept.answer.iter_mut().chain(&mut kept.authority) {
        record.ttl = record.ttl.min(TIME_SERVER_TTL_MAX);
    }
    KeptResponse { authentic: false, ..kept }
}

/// The protocol id of HTTP/2 (RFC 9113 section 3.1). Servers that choose no protocol get HTTP/1.1.
const ALPN_HTTP2: &[u8] = b"h2";

const CONNECT_TIMEOUT_MESSAGE: &str = "the connection was not established in time";
