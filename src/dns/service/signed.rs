//! Routes messages that have or need a TSIG signature (U3).
//!
//! A message is signed with the transfer key of the secondaries, or with a key that a feature knows. Once its signature is
//! verified, every response to it is signed.

use std::sync::{Arc, OnceLock};

use hickory_proto::rr::RData;
use hickory_server::server::Request;

use super::{Begun, Exchange, Service, Via, waiting::Work};
use crate::{
    dns::{
        Answer, Client, Query, Rcode, View,
        answer::EDE_NOT_SUPPORTED,
        hooks::DnsHooks,
        transfer::{
            Handled, Transfer, Transfers,
            tsig::{self, Malformed, Signed, Signing},
        },
    },
    hooks::Features,
    limits::{DNS_UDP_QUERY_BYTES_MAX, TTL_SECONDS_MAX},
    page::{credential::Credential, entry::RecordSets, name::Owner},
};

/// The way in which a message is handled.
pub(crate) enum Route {
    /// It is answered like any query.
    Query,
    Answer(Box<Answer<'static>>),
    Transfer(Box<Transfer>),
    Wait(Work),
    /// It is an update whose datagram was cut off.
    TooLong,
}

/// A credential that queries one of its names.
pub(crate) struct Reader {
    pub credential: Arc<Credential>,
    /// The unsealed entries that may answer the query. The view has them only with shortened TTLs (G9).
    pub unsealed: OnceLock<Vec<(Owner, RecordSets)>>,
}

/// A parsed message. `request` is `None` if hickory could not parse all of it.
#[derive(Clone, Copy)]
pub(crate) struct Parsed<'m> {
    pub request: Option<&'m Request>,
    pub query: &'m Query<'m>,
    pub via: Via,
    /// Whether the client is on the access list.
    pub is_allowed: bool,
    pub transfers: Option<&'m Transfers>,
}

/// The signature of a message, if it has one.
pub(crate) type Taken = Result<Option<Signed>, Malformed>;

impl Service {
    /// Checks the signature of a message, and notes in `exchange` how the response is signed.
    pub(super) fn route(
        &self,
        message: &[u8],
        request: Option<&Request>,
        query: &Query<'_>,
        exchange: &mut Exchange,
        via: Via,
    ) -> Route {
        let taken = match request.map(|request| request.signature.as_deref()) {
            Some(Some(record)) => tsig::take_parsed(message, record).map(Some),
            Some(None) if query.is_transfer() || query.is_update() => tsig::take(message),
            Some(None) => return Route::Query,
            // The FORMERR is signed if the signature can be read.
            None => match tsig::take(message) {
                Ok(Some(signed)) => Ok(Some(signed)),
                _ if query.is_update() && is_cut_off(message, via) => return Route::TooLong,
                _ if query.is_update() => Err(Malformed),
                _ => return Route::Query,
            },
        };

        let client = exchange.client;
        let transfers = self.0.transfers.as_ref();
        let is_allowed = self.0.access.load().allows(client.address);
        let parsed = Parsed { request, query, via, is_allowed, transfers };
        let transfers =
            transfers.filter(|transfers| self.is_from_secondary(transfers, &taken, query, client));
        match (transfers, &self.0.signed_handler) {
            (Some(transfers), _) => self.route_secondary(transfers, taken, parsed, exchange),
            (None, Some(handler)) => handler.handle(taken, parsed, exchange),
            (None, None) => Route::Query,
        }
    }

    /// Sends the client to TCP. A client that ignores TC must not take the response for a success.
    #[cold]
    pub(super) fn too_long(&self, query: &Query<'_>, exchange: &Exchange) -> Begun {
        let text = "the update is too long for UDP: send it over TCP";
        let answer = Answer::failed(Rcode::REFUSED, EDE_NOT_SUPPORTED, text);
        let response = self.respond(query, &answer, exchange);
        let mut bytes = response.write(query);
        if let Some(flags) = bytes.get_mut(2) {
            *flags |= 0x02;
        }
        Begun::Now(bytes, response.source)
    }

    /// Whether a message has the transfer key, or may come from a secondary whose key is wrong.
    fn is_from_secondary(
        &self,
        transfers: &Transfers,
        taken: &Taken,
        query: &Query<'_>,
        client: Client,
    ) -> bool {
        let signed = taken.as_ref().ok().and_then(Option::as_ref);
        let handler = self.0.signed_handler.as_ref();
        transfers.has_rules(|rules| match signed {
            Some(signed) if signed.names(rules.key()) => true,
            _ if !query.is_question() => false,
            _ if handler.is_none() => true,
            Some(signed) if handler.is_some_and(|handler| handler.knows_key(signed)) => false,
            _ => query.is_transfer() || rules.allows(client.address),
        })
    }

    fn route_secondary(
        &self,
        transfers: &Transfers,
        taken: Taken,
        parsed: Parsed<'_>,
        exchange: &mut Exchange,
    ) -> Route {
        let Parsed { request, query, via, .. } = parsed;
        let view = self.0.views.load();
        let serial = request.and_then(serial);
        match transfers.handle(&view, query, taken, serial, exchange.client) {
            Handled::Not => Route::Query,
            Handled::Signed(signer) => {
                exchange.signing = Signing::Signer(signer);
                if !query.is_update() {
                    return Route::Query;
                }
                let refusal = match &self.0.signed_handler {
                    Some(handler) => handler.refuse_update(parsed, exchange.client),
                    None => Features::refuse_update(query, request),
                };
                Route::Answer(Box::new(refusal))
            }
            Handled::Answer(answer, signing) => {
                exchange.signing = signing;
                Route::Answer(answer)
            }
            Handled::Transfer(transfer) if via == Via::Stream => Route::Transfer(transfer),
            Handled::Transfer(transfer) => {
                exchange.signing = Signing::Signer(transfer.into_signer());
                Route::needs_tcp()
            }
        }
    }
}

impl Route {
    /// Refuses a zone transfer on a transport that cannot carry it.
    pub(crate) fn needs_tcp() -> Route {
        let answer = Answer::failed(Rcode::REFUSED, EDE_NOT_SUPPORTED, "zone transfers need TCP");
        Route::Answer(Box::new(answer))
    }
}

impl Exchange {
    /// The view for this query. A credential reads its names as it wrote them: from the page that it changes, also if
    /// this node serves another page under that name, and with their full TTLs.
    #[inline]
    pub(super) fn view_of(&self, view: Arc<View>) -> Arc<View> {
        let Some(Reader { credential, unsealed }) = self.reader.as_deref() else { return view };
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
fn is_cut_off(message: &[u8], via: Via) -> bool {
    matches!(via, Via::Datagram(_)) && message.len() >= DNS_UDP_QUERY_BYTES_MAX
}

/// The serial that an IXFR client has, from the SOA in the authority section (RFC 1995 section 3).
fn serial(request: &Request) -> Option<u32> {
    match request.authorities.as_slice() {
        [soa] => match &soa.data {
            RData::SOA(soa) => Some(soa.serial),
            _ => None,
        },
        _ => None,
    }
}

#[cfg(test)]
mod tests;

/// Handles the signed messages that do not come from a secondary, such as updates.
pub(crate) trait SignedHandler: Send + Sync {
    /// Whether a signature names one of this handler's keys.
    fn knows_key(&self, signed: &Signed) -> bool;

    /// The time for the signatures of responses, in seconds since 1970 (UTC).
    fn time(&self) -> u64;

    /// Routes a message that has or needs a signature.
    fn handle(&self, taken: Taken, parsed: Parsed<'_>, exchange: &mut Exchange) -> Route;

    /// The answer to an update from a secondary.
    fn refuse_update(&self, parsed: Parsed<'_>, client: Client) -> Answer<'static>;
}
