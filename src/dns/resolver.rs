//! Interface for resolving names outside the pages.

use std::{
    future::{Future, ready},
    net::SocketAddr,
    pin::Pin,
};

pub use super::wanted::OutsideQuery;
use super::{
    answer::{Answer, EDE_NOT_SUPPORTED, Rcode},
    query_name::QueryName,
    zone_resolver::ZoneResolver,
};

/// A pending answer.
pub type LookupFuture<'a> = Pin<Box<dyn Future<Output = Answer<'static>> + Send + 'a>>;

/// Resolves names outside the pages.
pub trait Resolver: Send + Sync {
    /// The answer, if it is available without waiting.
    fn at_once(&self, _wanted: &OutsideQuery) -> Option<Answer<'static>> {
        None
    }

    /// A number that changes whenever earlier answers may be invalid, for example after a reload.
    fn epoch(&self) -> u64 {
        0
    }

    /// Whether other servers are asked for this name than for the one whose alias leads to it.
    fn has_other_servers(&self, _name: &QueryName, _target: &QueryName) -> bool {
        false
    }

    /// Counts answers that were repeated from a worker's response cache.
    fn note_given(&self, _count: u64) {}

    /// Resolves the query. There is always an answer, within
    /// [`FORWARD_DEADLINE`](crate::limits::FORWARD_DEADLINE).
    fn resolve(&self, wanted: OutsideQuery) -> LookupFuture<'_>;

    /// The part that caches the responses of delegated servers. Without it, [`Resolver::resolve_at`] gets their queries.
    fn zones(&self) -> Option<&dyn ZoneResolver> {
        None
    }

    /// Resolves a name below a zone cut in a page by the servers of that zone, or by those of a rule.
    fn resolve_at(&self, _wanted: OutsideQuery, _servers: Vec<SocketAddr>) -> LookupFuture<'_> {
        let text =
            "the page delegates this name to other servers, and this server does not query them";
        Box::pin(ready(Answer::failed(Rcode::SERVFAIL, EDE_NOT_SUPPORTED, text)))
    }
}
