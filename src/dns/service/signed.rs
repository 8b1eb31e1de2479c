//! Routes messages that have or need a TSIG signature (U3).
//!
//! A message is signed with the transfer key of the secondaries, or with a key that a feature knows. Once its signature is
//! verified, every response to it is signed.

use std::sync::{Arc, OnceLock};

use djdns_os::limits::DNS_UDP_QUERY_BYTES_MAX;
use djdns_page::{credential::Credential, entry::RecordSets, limits::TTL_SECONDS_MAX, name::Owner};
use hickory_proto::rr::RData;
use hickory_server::server::Request;

use super::{MessageDispatch, RequestContext, Service, TransportKind, waiting::PendingWork};
use crate::{
    Answer, Client, Query, Rcode, View,
    answer::{EDE_NOT_SUPPORTED, EDE_PROHIBITED},
    transfer::{
        Transfer, TransferAction, Transfers, tsig,
        tsig::{MalformedTsig, ResponseSigner, TsigMessage},
    },
};

/// The way in which a message is handled.
pub enum MessageRoute {
    /// It is answered like any query.
    Query,
    Answer(Box<Answer<'static>>),
    Transfer(Box<Transfer>),
    Wait(PendingWork),
    /// It is an update whose datagram was cut off.
    TooLong,
}

/// A credential that queries one of its names.
pub struct QueryingCredential {
    pub credential: Arc<Credential>,
    /// The unsealed entries that may answer the query. The view has them only with shortened TTLs (G9).
    pub unsealed: OnceLock<Vec<(Owner, RecordSets)>>,
}

/// A parsed message. `request` is `None` if hickory could not parse all of it.
#[derive(Clone, Copy)]
pub struct ParsedMessage<'m> {
    pub request: Option<&'m Request>,
    pub query: &'m Query<'m>,
    pub via: TransportKind,
    /// Whether the client is on the access list.
    pub is_allowed: bool,
    pub transfers: Option<&'m Transfers>,
}

/// The signature of a message, if it has one.
pub type TsigParseResult = Result<Option<TsigMessage>, MalformedTsig>;

impl Service {
    /// Checks the signature of a message, and notes in `exchange` how the response is signed.
    pub(super) fn verify_and_route(
        &self,
        message: &[u8],
        request: Option<&Request>,
        query: &Query<'_>,
        exchange: &mut RequestContext,
        via: TransportKind,
    ) -> MessageRoute {
        let taken = match request.map(|request| request.signature.as_deref()) {
            Some(Some(record)) => tsig::split_off_parsed_tsig(message, record).map(Some),
            Some(None) if query.is_transfer() || query.is_update() => tsig::take(message),
            Some(None) => return MessageRoute::Query,
            // The FORMERR is signed if the signature can be read.
            None => match tsig::take(message) {
                Ok(Some(signed)) => Ok(Some(signed)),
                _ if query.is_update() && fills_datagram_buffer(message, via) => {
                    return MessageRoute::TooLong;
                }
                _ if query.is_update() => Err(MalformedTsig),
                _ => return MessageRoute::Query,
            },
        };

        let client = exchange.client;
        let transfers = self.0.transfers.as_ref();
        let is_allowed = self.0.access.load().allows(client.address);
        let parsed = ParsedMessage { request, query, via, is_allowed, transfers };
        let transfers =
            transfers.filter(|transfers| self.is_from_secondary(transfers, &taken, query, client));
        match (transfers, &self.0.signed_handler) {
            (Some(transfers), _) => self.route_from_secondary(transfers, taken, parsed, exchange),
            (None, Some(handler)) => handler.clone().handle(taken, parsed, exchange),
            (None, None) => MessageRoute::Query,
        }
    }

    /// Sends the client to TCP. A client that ignores TC must not take the response for a success.
    #[cold]
    pub(super) fn send_client_to_tcp(
        &self,
        query: &Query<'_>,
        exchange: &RequestContext,
    ) -> MessageDispatch {
        let text = "the update is too long for UDP: send it over TCP";
        let answer = Answer::failed(Rcode::REFUSED, EDE_NOT_SUPPORTED, text);
        let response = self.build_and_count_response(query, &answer, exchange);
        let mut bytes = response.to_wire(query);
        if let Some(flags) = bytes.get_mut(2) {
            *flags |= 0x02;
        }
        MessageDispatch::Now(bytes, response.source)
    }

    /// Whether a message has the transfer key, or may come from a secondary whose key is wrong.
    fn is_from_secondary(
        &self,
        transfers: &Transfers,
        taken: &TsigParseResult,
        query: &Query<'_>,
        client: Client,
    ) -> bool {
        let signed = taken.as_ref().ok().and_then(Option::as_ref);
        let handler = self.0.signed_handler.as_ref();
        transfers.rules_satisfy(|rules| match signed {
            Some(signed) if signed.names(rules.key()) => true,
            _ if !query.is_question() => false,
            _ if handler.is_none() => true,
            Some(signed) if handler.is_some_and(|handler| handler.knows_key(signed)) => false,
            _ => query.is_transfer() || rules.allows_address(client.address),
        })
    }

    fn route_from_secondary(
        &self,
        transfers: &Transfers,
        taken: TsigParseResult,
        parsed: ParsedMessage<'_>,
        exchange: &mut RequestContext,
    ) -> MessageRoute {
        let ParsedMessage { request, query, via, .. } = parsed;
        let view = self.0.views.load();
        let serial = request.and_then(ixfr_client_serial);
        match transfers.handle_message(&view, query, taken, serial, exchange.client) {
            TransferAction::Not => MessageRoute::Query,
            TransferAction::Signed(signer) => {
                exchange.signing = ResponseSigner::Signer(signer);
                if !query.is_update() {
                    return MessageRoute::Query;
                }
                let refusal = match &self.0.signed_handler {
                    Some(handler) => handler.refuse_update(parsed, exchange.client),
                    None => Answer::failed(
                        Rcode::REFUSED,
                        EDE_PROHIBITED,
                        "this server takes no updates",
                    ),
                };
                MessageRoute::Answer(Box::new(refusal))
            }
            TransferAction::Answer(answer, signing) => {
                exchange.signing = signing;
                MessageRoute::Answer(answer)
            }
            TransferAction::Transfer(transfer) if via == TransportKind::Stream => {
                MessageRoute::Transfer(transfer)
            }
            TransferAction::Transfer(transfer) => {
                exchange.signing = ResponseSigner::Signer(transfer.into_signer());
                MessageRoute::refuse_transfer_without_tcp()
            }
        }
    }
}

impl MessageRoute {
    /// Refuses a zone transfer on a transport that cannot carry it.
    pub fn refuse_transfer_without_tcp() -> MessageRoute {
        let answer = Answer::failed(Rcode::REFUSED, EDE_NOT_SUPPORTED, "zone transfers need TCP");
        MessageRoute::Answer(Box::new(answer))
    }
}

impl RequestContext {
    /// The view for this query. A credential reads its names as it wrote them: from the page that it changes, also if
    /// this node serves another page under that name, and with their full TTLs.
    #[inline]
    pub(super) fn view_for_query(&self, view: Arc<View>) -> Arc<View> {
        let Some(QueryingCredential { credential, unsealed }) = self.reader.as_deref() else {
            return view;
        };
        if view.page(&credential.page).is_none() {
            return view;
        }
        let entries = unsealed.get().into_iter().flatten();
        let entries = entries.map(|(owner, sets)| (owner, sets, Some(TTL_SECONDS_MAX)));
        let view = view.with_anchor(&credential.zone, credential.page);
        Arc::new(view.with_entries(&credential.page, entries))
    }
}

/// Whether a message has filled the buffer for a datagram.
fn fills_datagram_buffer(message: &[u8], via: TransportKind) -> bool {
    matches!(via, TransportKind::Datagram(_)) && message.len() >= DNS_UDP_QUERY_BYTES_MAX
}

/// The serial that an IXFR client has, from the SOA in the authority section (RFC 1995 section 3).
fn ixfr_client_serial(request: &Request) -> Option<u32> {
    match request.authorities.as_slice() {
        [soa] => match &soa.data {
            RData::SOA(soa) => Some(soa.serial),
            _ => None,
        },
        _ => None,
    }
}

/// Handles the signed messages that do not come from a secondary, such as updates.
pub trait SignedMessageHandler: Send + Sync {
    /// Whether a signature names one of this handler's keys.
    fn knows_key(&self, signed: &TsigMessage) -> bool;

    /// The time for the signatures of responses, in seconds since 1970 (UTC).
    fn signing_time(&self) -> u64;

    /// Routes a message that has or needs a signature.
    fn handle(
        self: Arc<Self>,
        taken: TsigParseResult,
        parsed: ParsedMessage<'_>,
        exchange: &mut RequestContext,
    ) -> MessageRoute;

    /// The answer to an update from a secondary.
    fn refuse_update(&self, parsed: ParsedMessage<'_>, client: Client) -> Answer<'static>;
}
