//! Reads the query log of the running daemon.

use djdns_api::{
    control::calls,
    queries::{QueryFilter, QueryList, QueryLogState, QueryPosition, TopQueries},
};

use super::{error::Result, session::Client};

impl Client {
    /// Whether the query log is on, and this client may read it.
    pub fn query_log_state(&mut self) -> Result<QueryLogState> {
        self.call_daemon(calls::ReadQueryLogState)
    }

    /// The newest `limit` queries that match the filter.
    pub fn queries(&mut self, filter: &QueryFilter, limit: usize) -> Result<QueryList> {
        self.call_daemon(calls::ListQueries { filter: filter.clone(), limit })
    }

    /// Waits a while for a query after the position [`QueryList::next`], and returns all that match the filter.
    pub fn wait_for_queries(
        &mut self,
        filter: &QueryFilter,
        next: QueryPosition,
    ) -> Result<QueryList> {
        self.call_daemon(calls::FollowQueries { filter: filter.clone(), next })
    }

    /// The `limit` most frequent names, blocked names and clients of the queries that match the filter.
    pub fn top_queries(&mut self, filter: &QueryFilter, limit: usize) -> Result<TopQueries> {
        self.call_daemon(calls::RankQueries { filter: filter.clone(), limit })
    }
}
