//! The hickory-server [`RequestHandler`] that answers every question that the fast path leaves.
//!
//! hickory parses and writes messages; [`Answer`](super::Answer) decides the content.

use std::sync::{Arc, OnceLock};

use async_trait::async_trait;
use hickory_proto::{
    op::{Header, HeaderCounts, Metadata},
    rr::{Name, Record},
};
use hickory_server::{
    net::{NetError, runtime::Time, xfer::Protocol},
    server::{Request, RequestHandler, ResponseHandler, ResponseInfo},
    zone_handler::MessageResponse,
};

use super::{
    options::Client, query::Query, response, service::Service, source::Source, wire::Transport,
};

/// Answers hickory's requests from the newest view of a service.
#[derive(Clone)]
pub struct Face {
    service: Service,
    /// The transport of the requests, where hickory has no name for it.
    transport: Option<Transport>,
    /// Whether answers may take time. Otherwise those that would stay pending for ever.
    may_wait: bool,
    /// Where the first answer came from.
    source: OnceLock<Source>,
    /// A long response for a transport of djdns, which hickory did not write.
    long: OnceLock<Vec<u8>>,
}

impl Face {
    /// Makes a handler for this service.
    pub fn new(service: Service) -> Face {
        Face {
            service,
            transport: None,
            may_wait: true,
            source: OnceLock::new(),
            long: OnceLock::new(),
        }
    }

    /// Makes a handler for one request of this transport.
    pub(super) fn of(service: Service, transport: Transport, may_wait: bool) -> Face {
        Face { transport: Some(transport), may_wait, ..Face::new(service) }
    }

    /// The response to its one request, and where the answer came from.
    pub(super) fn finish(self, responder: Responder) -> (Vec<u8>, Source) {
        let bytes = self.long.into_inner().unwrap_or_else(|| responder.take());
        (bytes, self.source.into_inner().unwrap_or_default())
    }

    fn client(&self, request: &Request) -> Client {
        let by_protocol = || match request.protocol() {
            Protocol::Udp => Transport::Udp,
            _ => Transport::Stream,
        };
        let transport = self.transport.unwrap_or_else(by_protocol);
        Client { address: request.src().ip(), transport }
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
        let client = self.client(request);
        let reply = self.service.find(&query, request.as_slice(), client, self.may_wait).await;
        // A handler of hickory's server has many answers.
        let _ = self.source.set(reply.source);
        if reply.is_long && self.transport.is_some() {
            let _ = self.long.set(reply.write(&query));
            return nothing;
        }
        let none = if query.question.is_none() { response::read_queries(&[]) } else { None };
        let queries = none.as_ref().unwrap_or(&request.queries);
        to.send_response(reply.message(queries)).await.unwrap_or_else(|error| {
            tracing::debug!(%error, to = %request.src(), "could not send a response");
            nothing
        })
    }
}

/// Keeps the written response to one request, for a transport of djdns.
#[derive(Clone)]
pub(super) struct Responder(Arc<Sheet>);

struct Sheet {
    /// The queried name in lower case.
    asked: Option<Name>,
    written: OnceLock<Vec<u8>>,
}

impl Responder {
    pub(super) fn new(request: &Request) -> Responder {
        let asked = request.queries.queries().first().map(|query| Name::from(query.name()));
        Responder(Arc::new(Sheet { asked, written: OnceLock::new() }))
    }

    /// The response; empty if there is none.
    fn take(mut self) -> Vec<u8> {
        Arc::get_mut(&mut self.0).and_then(|sheet| sheet.written.take()).unwrap_or_default()
    }
}

#[async_trait]
impl ResponseHandler for Responder {
    async fn send_response<'a>(
        &mut self,
        response: MessageResponse<
            '_,
            'a,
            impl Iterator<Item = &'a Record> + Send + 'a,
            impl Iterator<Item = &'a Record> + Send + 'a,
            impl Iterator<Item = &'a Record> + Send + 'a,
            impl Iterator<Item = &'a Record> + Send + 'a,
        >,
    ) -> Result<ResponseInfo, NetError> {
        let (info, bytes) = response::encode(response, self.0.asked.as_ref())?;
        // A request has one response.
        let _ = self.0.written.set(bytes);
        Ok(info)
    }
}
