//! The documented methods for the query log.

use super::Client;
#[cfg(doc)]
use crate::client::ErrorKind;
use crate::client::{
    ClientError, QueryFilter, QueryList, QueryLogState, QueryPosition, Result, TopQueries,
};

impl Client {
    /// Whether the query log is on, and this client may read it. The setting `query-log` turns it on.
    ///
    /// # Errors
    /// [`ClientError::NoDaemon`], or if the daemon cannot be reached.
    pub fn query_log_state(&mut self) -> Result<QueryLogState> {
        self.0.query_log_state().map_err(ClientError::into_variant)
    }

    /// Returns the newest `limit` queries that match the filter. The log has the daemon's last 100,000 queries.
    ///
    /// # Errors
    /// As [`Client::query_log_state`], and of kind [`ErrorKind::Refused`] unless the state is [`QueryLogState::Readable`].
    pub fn queries(&mut self, filter: &QueryFilter, limit: usize) -> Result<QueryList> {
        self.0.queries(filter, limit).map_err(ClientError::into_variant)
    }

    /// Waits for a query after the position [`QueryList::next`], and returns all that match the filter.
    ///
    /// The list is empty if none matches, or if no query comes for a while. A position stays usable after a restart of the daemon.
    ///
    /// # Errors
    /// As [`Client::queries`].
    pub fn wait_for_queries(
        &mut self,
        filter: &QueryFilter,
        next: QueryPosition,
    ) -> Result<QueryList> {
        self.0.wait_for_queries(filter, next).map_err(ClientError::into_variant)
    }

    /// Returns the `limit` most frequent names, blocked names and clients of the queries that match the filter.
    ///
    /// # Errors
    /// As [`Client::queries`].
    pub fn top_queries(&mut self, filter: &QueryFilter, limit: usize) -> Result<TopQueries> {
        self.0.top_queries(filter, limit).map_err(ClientError::into_variant)
    }
}
