//! Routes messages that have or need a TSIG signature (U3).
//!
//! A message is signed with the transfer key of the secondaries, or with a credential for updates. Once its signature is
//! verified, every response to it is signed.

use std::sync::Arc;

use hickory_proto::rr::RData;
use hickory_server::server::Request;

use super::{
    Exchange, Service, Via,
    waiting::{PendingTransfer, Work},
};
use crate::{
    dns::{
        Answer, Client, Query, Rcode,
        answer::{CLASS_IN, EDE_NOT_SUPPORTED},
        transfer::{
            Handled, Transfer, Transfers,
            tsig::{self, Malformed, Signed, Signing},
        },
    },
    features::updates::{
        self,
        dns::{Holder, Rejection, SignedUpdate, UpdateService},
    },
};

/// The way in which a message is handled.
pub(super) enum Route {
    /// It is answered like any query.
    Query,
    Answer(Box<Answer<'static>>),
    Transfer(Box<Transfer>),
    Wait(Work),
}

/// A parsed message. `request` is `None` if hickory could not parse all of it.
#[derive(Clone, Copy)]
struct Parsed<'m> {
    request: Option<&'m Request>,
    query: &'m Query<'m>,
    via: Via,
}

/// The signature of a message, if it has one.
type Taken = Result<Option<Signed>, Malformed>;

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
                _ if query.is_update() => Err(Malformed),
                _ => return Route::Query,
            },
        };
        let parsed = Parsed { request, query, via };
        let transfers = self.0.transfers.as_ref();
        let transfers = transfers.filter(|it| self.is_for(it, &taken, query, exchange.client));
        match (transfers, &self.0.updates) {
            (Some(transfers), _) => self.of_secondary(transfers, taken, parsed, exchange),
            (None, Some(updates)) => self.of_holder(updates, taken, parsed, exchange),
            (None, None) => Route::Query,
        }
    }

    /// Whether a message has the transfer key, or may come from a secondary whose key is wrong.
    fn is_for(
        &self,
        transfers: &Transfers,
        taken: &Taken,
        query: &Query<'_>,
        client: Client,
    ) -> bool {
        let signed = taken.as_ref().ok().and_then(Option::as_ref);
        transfers.has_rules(|rules| match (signed, &self.0.updates) {
            (Some(signed), _) if signed.names(rules.key()) => true,
            _ if !query.is_question() => false,
            (_, None) => true,
            (Some(signed), Some(updates)) if updates.knows(signed) => false,
            _ => query.is_transfer() || rules.allows(client.address),
        })
    }

    fn of_secondary(
        &self,
        transfers: &Transfers,
        taken: Taken,
        Parsed { request, query, via }: Parsed<'_>,
        exchange: &mut Exchange,
    ) -> Route {
        let (view, serial) = (self.0.views.load(), request.and_then(serial));
        match transfers.handle(&view, query, taken, serial, exchange.client) {
            Handled::Not => Route::Query,
            Handled::Signed(signer) => {
                exchange.signing = Signing::Signer(signer);
                if !query.is_update() {
                    return Route::Query;
                }
                let rejection = updates::dns::read(query, request).err();
                self.rejected(query, exchange, &rejection.unwrap_or(Rejection::TransferKey))
            }
            Handled::Answer(answer, signing) => {
                exchange.signing = signing;
                Route::Answer(answer)
            }
            Handled::Transfer(transfer) if via == Via::Stream => Route::Transfer(transfer),
            Handled::Transfer(transfer) => {
                exchange.signing = Signing::Signer(transfer.into_signer());
                needs_tcp()
            }
        }
    }

    fn of_holder(
        &self,
        updates: &Arc<UpdateService>,
        taken: Taken,
        parsed: Parsed<'_>,
        exchange: &mut Exchange,
    ) -> Route {
        let query = parsed.query;
        let is_allowed = self.0.access.load().allows(exchange.client.address);
        let verified = match taken {
            Ok(None) if !query.is_update() => return Route::Query,
            Ok(None) => Err(Box::new((Rejection::Unsigned, Signing::None))),
            Err(Malformed) => Err(Box::new((Rejection::Malformed, Signing::None))),
            Ok(Some(signed)) => updates.verify(signed),
        };
        let holder = match verified {
            Ok(holder) => holder,
            // It is refused like any query from that address, and learns nothing about keys.
            Err(_) if !is_allowed => return Route::Query,
            Err(refused) => {
                let (rejection, signing) = *refused;
                exchange.signing = signing;
                return self.rejected(query, exchange, &rejection);
            }
        };
        exchange.signing = Signing::Signer(holder.signer());
        if !is_allowed {
            return self.rejected(query, exchange, &Rejection::NotAllowed);
        }
        self.authorized(updates, holder, parsed, exchange)
    }

    /// Routes a message that a credential has signed.
    fn authorized(
        &self,
        updates: &Arc<UpdateService>,
        holder: Holder,
        Parsed { request, query, via }: Parsed<'_>,
        exchange: &mut Exchange,
    ) -> Route {
        if query.is_update() {
            let port = if let Via::Datagram(port) = via { Some(port) } else { None };
            let source = (exchange.client.address, port);
            return match updates::dns::read(query, request) {
                Ok(update) => {
                    let update = Box::new(SignedUpdate { holder, update, source });
                    Route::Wait(Work::Update(updates.clone(), update))
                }
                Err(rejection) => self.rejected(query, exchange, &rejection),
            };
        }
        let is_transfer = query.is_transfer()
            && query.fault.is_none()
            && query.question.as_ref().is_some_and(|question| question.class == CLASS_IN);
        let Some(transfers) = self.0.transfers.clone().filter(|_| is_transfer) else {
            exchange.credential = Some(holder.credential);
            return Route::Query;
        };
        if via != Via::Stream {
            return needs_tcp();
        }
        match transfers.reserve(query, exchange.client) {
            Ok(course) => {
                let (updates, signer) = (updates.clone(), holder.signer());
                let credential = holder.credential;
                let pending = PendingTransfer { updates, transfers, credential, signer, course };
                Route::Wait(Work::Transfer(Box::new(pending)))
            }
            Err(answer) => Route::Answer(answer),
        }
    }

    fn rejected(&self, query: &Query<'_>, exchange: &Exchange, rejection: &Rejection) -> Route {
        Route::Answer(Box::new(match &self.0.updates {
            Some(updates) => updates.reject(query, exchange.client, rejection),
            None => rejection.answer(),
        }))
    }
}

fn needs_tcp() -> Route {
    let answer = Answer::failed(Rcode::REFUSED, EDE_NOT_SUPPORTED, "zone transfers need TCP");
    Route::Answer(Box::new(answer))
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
