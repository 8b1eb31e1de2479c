//! The answers that features give.

use std::net::IpAddr;

use hickory_server::server::Request;

use crate::{
    dns::{self, Query, View, hooks::DnsHooks, query_name::QueryName},
    features::{gateway, updates},
    hooks::Features,
    page::record::RecordType,
};

impl DnsHooks for Features {
    fn refuse_update(query: &Query<'_>, request: Option<&Request>) -> dns::Answer<'static> {
        updates::dns::route::refuse_transfer_key(query, request)
    }

    #[inline]
    fn may_answer_query(view: &View, name: &QueryName, qtype: RecordType, client: IpAddr) -> bool {
        gateway::dns::may_need_gateway_answer(view, name, qtype, client)
    }

    fn answer_query(
        view: &View,
        query: &Query<'_>,
        client: IpAddr,
    ) -> Option<dns::Answer<'static>> {
        gateway::dns::gateway_answer(view, query, client)
    }
}
