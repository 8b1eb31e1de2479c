//! What the DNS server needs from features.

use std::net::IpAddr;

use hickory_server::server::Request;

use super::{Query, View, query_name::QueryName};
use crate::page::record::RecordType;

/// Implemented by [`crate::hooks::Features`].
pub(crate) trait DnsHooks {
    /// The answer to an update from a secondary, on a server that takes no updates.
    fn refuse_update(query: &Query<'_>, request: Option<&Request>) -> super::Answer<'static>;

    /// Whether [`Self::answer_query`] may have an answer, so that the fast path has to leave the query alone. Runs for every query.
    fn may_answer_query(view: &View, name: &QueryName, qtype: RecordType, client: IpAddr) -> bool;

    /// An answer that replaces the answer of the pages to an unsigned query.
    fn answer_query(
        view: &View,
        query: &Query<'_>,
        client: IpAddr,
    ) -> Option<super::Answer<'static>>;
}
