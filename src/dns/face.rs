//! The service as a [`RequestHandler`], for programs that run hickory's own server.
//!
//! It answers queries only: zone transfers, updates and TSIG need the [`Listeners`](super::Listeners) of djdns.

use async_trait::async_trait;
use hickory_proto::op::{Header, HeaderCounts, Metadata};
use hickory_server::{
    net::{runtime::Time, xfer::Protocol},
    server::{Request, RequestHandler, ResponseHandler, ResponseInfo},
};

use super::{options::Client, query::Query, response, service::Service, wire::Transport};

/// Answers hickory's requests from the newest view of a service.
#[derive(Clone)]
pub struct Face {
    service: Service,
}

impl Face {
    /// Makes a handler for this service.
    pub fn new(service: Service) -> Face {
        Face { service }
    }
}

#[async_trait]
impl RequestHandler for Face {
    async fn handle_request<R: ResponseHandler, T: Time>(
        &self,
        request: &Request,
        mut to: R,
    ) -> ResponseInfo {
        let metadata = Metadata::response_from_request(&request.metadata);
        let nothing = ResponseInfo::from(Header { metadata, counts: HeaderCounts::default() });
        // hickory drops responses itself, so this branch is never taken.
        let Some(query) = Query::of(request.as_slice(), Some(request)) else { return nothing };
        let transport = match request.protocol() {
            Protocol::Udp => Transport::Udp,
            _ => Transport::Stream,
        };
        let client = Client { address: request.src().ip(), transport };
        let exchange = self.service.exchange(request.as_slice(), client);
        let reply = self.service.find(&query, &exchange).await;
        let none = if query.question.is_none() { response::no_queries() } else { None };
        let queries = none.as_ref().unwrap_or(&request.queries);
        to.send_response(reply.message(queries)).await.unwrap_or_else(|error| {
            tracing::debug!(%error, to = %request.src(), "could not send a response");
            nothing
        })
    }
}
