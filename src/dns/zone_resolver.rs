//! Interface for one step below an NS delegation: one question to the servers of one zone.
//!
//! The module is private. Its items are `pub` only because a hidden method of [`super::Resolver`] names them.

use std::{
    net::SocketAddr,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
};

use djdns_base::id::Id;
use futures_util::future::BoxFuture;

use super::{
    answer::{Answer, ExtendedError},
    query_name::QueryName,
    resolver::OutsideQuery,
};

/// A delegated zone.
#[derive(Clone)]
pub struct DelegatedZone {
    pub name: QueryName,
    /// A hash of the delegations that lead to the zone. Responses are cached under it, so they end when one of these
    /// delegations changes.
    pub scope: Id,
    /// The data of its DS records, from a page or from a validated referral. They are its trust anchor.
    pub digests: Vec<Vec<u8>>,
}

/// Queries the servers of delegated zones. A response is an answer, or a referral to a zone further down, which has NS
/// records and glue in its authority section.
pub trait ZoneResolver: Sync {
    /// Whether a forwarding rule replaces the delegation for this name.
    fn has_forwarding_rule(&self, name: &QueryName) -> bool;

    /// The cached response, which may be stale.
    fn cached_response(
        &self,
        wanted: &OutsideQuery,
        zone: &DelegatedZone,
    ) -> Option<Answer<'static>>;

    /// Queries these servers, and spends one of `queries` on each attempt.
    fn query_servers<'a>(
        &'a self,
        wanted: &'a OutsideQuery,
        zone: &'a DelegatedZone,
        servers: &'a [SocketAddr],
        queries: &'a AttemptBudget,
    ) -> BoxFuture<'a, Result<Answer<'static>, ZoneError>>;
}

/// Why the servers of a zone gave no response.
#[derive(Debug, thiserror::Error)]
pub enum ZoneError {
    /// With the last error of the first servers, as it prints.
    #[error("no name server answers: {0}")]
    Servers(String),
    #[error("it takes too many queries")]
    OverBudget,
    /// Their responses fail validation.
    #[error("{}", .0.text)]
    Bogus(ExtendedError),
}

/// How often something may still be done for one query. Clones share the count.
#[derive(Clone)]
pub struct AttemptBudget(Arc<AtomicUsize>);

impl AttemptBudget {
    pub fn new(count: usize) -> AttemptBudget {
        AttemptBudget(Arc::new(AtomicUsize::new(count)))
    }

    /// Takes one. Returns false if none is left.
    pub(crate) fn spend(&self) -> bool {
        self.0.try_update(Ordering::Relaxed, Ordering::Relaxed, |left| left.checked_sub(1)).is_ok()
    }

    pub(crate) fn is_spent(&self) -> bool {
        self.0.load(Ordering::Relaxed) == 0
    }
}
