//! The service as a [`RequestHandler`], which answers with hickory-server's response builder.
//!
//! It has two callers. The listeners of djdns pass it the unsigned queries that leave the fast path, and other programs
//! can give it to hickory's own server. It answers queries only: zone transfers, updates and TSIG need the listeners.

use std::sync::{Arc, Mutex};

use async_trait::async_trait;
use djdns_base::util::mutex::lock;
use futures_util::FutureExt;
use hickory_proto::{
    op::{Header, HeaderCounts, Metadata},
    rr::{Name, Record},
};
use hickory_server::{
    net::{
        NetError,
        runtime::{Time, TokioTime},
        xfer::Protocol,
    },
    server::{Request, RequestHandler, ResponseHandler, ResponseInfo},
    zone_handler::MessageResponse,
};

use super::Service;
use crate::{Client, Query, Source, Transport, response};

/// Answers hickory's requests from the newest view of a service.
#[derive(Clone)]
pub struct Face {
    service: Service,
    /// `None` in hickory's own server.
    call: Option<ListenerRequest>,
}

/// One request of a listener of djdns, and the [`ResponseHandler`] that keeps its response.
#[derive(Clone)]
struct ListenerRequest(Arc<ListenerRequestState>);

struct ListenerRequestState {
    /// hickory's request cannot tell the encrypted transports apart.
    transport: Transport,
    /// The queried name, against which the response is compressed.
    name: Option<Name>,
    response: Mutex<(Option<Vec<u8>>, Source)>,
}

impl Face {
    /// Makes a handler for this service.
    pub fn new(service: Service) -> Face {
        Face { service, call: None }
    }

    /// The response to a listener's request, and its source. `None`: the query has to wait, which its listener decides on.
    pub(super) fn answer_now(
        service: &Service,
        request: &Request,
        transport: Transport,
    ) -> Option<(Vec<u8>, Source)> {
        let name = request.queries.queries().first().map(|query| Name::clone(query.name()));
        let call = ListenerRequest(Arc::new(ListenerRequestState {
            transport,
            name,
            response: Mutex::default(),
        }));
        let face = Face { service: service.clone(), call: Some(call.clone()) };

        // With a call, the handler never waits, so it needs no task.
        face.handle_request::<ListenerRequest, TokioTime>(request, call.clone()).now_or_never()?;

        let (bytes, source) = &mut *lock(&call.0.response);
        Some((bytes.take()?, *source))
    }

    fn client_for_request(&self, request: &Request) -> Client {
        let transport = match (&self.call, request.protocol()) {
            (Some(call), _) => call.0.transport,
            (None, Protocol::Udp) => Transport::Udp,
            (None, _) => Transport::Stream,
        };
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
        // Both callers drop responses themselves, so this branch is never taken.
        let Some(query) = Query::from_request(request.as_slice(), Some(request)) else {
            return nothing;
        };
        let exchange =
            self.service.new_request_context(request.as_slice(), self.client_for_request(request));

        let found = match &self.call {
            Some(_) => self.service.try_respond_now(&query, &exchange),
            // The box keeps this large future out of the listeners' calls.
            None => Some(Box::pin(self.service.resolve_query(&query, &exchange)).await),
        };
        let Some(response) = found else { return nothing };

        if let Some(call) = &self.call {
            // The builder would compress such a response less, and it might no longer fit.
            let bytes = response.has_many_names().then(|| response.to_wire(&query));
            *lock(&call.0.response) = (bytes, response.source);
            if response.has_many_names() {
                return nothing;
            }
        }

        let none = if query.question.is_none() { response::empty_question_section() } else { None };
        let queries = none.as_ref().unwrap_or(&request.queries);
        to.send_response(response.build_hickory_message(queries)).await.unwrap_or_else(|error| {
            tracing::debug!(%error, to = %request.src(), "could not send a response");
            nothing
        })
    }
}

#[async_trait]
impl ResponseHandler for ListenerRequest {
    async fn send_response<'a>(
        &mut self,
        message: MessageResponse<
            '_,
            'a,
            impl Iterator<Item = &'a Record> + Send + 'a,
            impl Iterator<Item = &'a Record> + Send + 'a,
            impl Iterator<Item = &'a Record> + Send + 'a,
            impl Iterator<Item = &'a Record> + Send + 'a,
        >,
    ) -> Result<ResponseInfo, NetError> {
        let name = self.0.name.as_ref();
        let edns = message.edns();
        let (info, bytes) =
            response::encode_and_pad(name, edns, |encoder| message.destructive_emit(encoder))?;

        lock(&self.0.response).0 = Some(bytes);
        Ok(info)
    }
}
