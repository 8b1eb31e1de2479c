//! Routes the messages of clients that have a credential: updates, zone transfers and queries (U3).
//!
//! A record that is not sealed yet is served with a short TTL, which Terraform would take for a difference. So a signed query gets the
//! TTL as it was written. After a truncated response, Terraform's provider repeats the query without its signature, and so needs TCP
//! from the start. A signed query for a delegated name gets the referral, so that Ansible can read back a delegation whose servers do
//! not run yet.

use std::sync::{Arc, OnceLock};

use djdns_dns::{
    Answer, Client, Query, Source,
    answer::CLASS_IN,
    service::{
        JobResult, MessageRoute, ParsedMessage, PendingWork, QueryingCredential, RequestContext,
        SignedMessageHandler, SignedMessageJob, TransportKind, TsigParseResult,
    },
    transfer::{
        Transfers,
        metrics::RunningTransfer,
        tsig::{MalformedTsig, ResponseSigner, TsigMessage},
    },
};
use djdns_page::name::Name;
use futures_util::future::BoxFuture;
use hickory_server::server::Request;
use tokio::task::spawn_blocking;

use super::{
    AuthenticatedClient, UpdateRejection, UpdateService, parse_update, replays::SenderAddress,
};
use crate::{DnsUpdate, UpdateBackend};

/// An update with a valid signature.
struct SignedUpdate {
    updates: Arc<UpdateService>,
    holder: AuthenticatedClient,
    update: DnsUpdate,
    source: SenderAddress,
}

/// A transfer with a credential, which waits for the current state of its page.
struct SignedTransfer {
    updates: Arc<UpdateService>,
    holder: AuthenticatedClient,
    transfers: Transfers,
    running: RunningTransfer,
}

/// A query of a credential for one of its names, which waits for the name's unsealed records.
struct SignedQuery {
    updates: Arc<dyn UpdateBackend>,
    reader: Arc<QueryingCredential>,
    name: Name,
}

impl UpdateService {
    /// Verifies the signature of a message, and notes in `exchange` how the response is signed.
    pub(crate) fn verify_and_route(
        self: &Arc<Self>,
        taken: TsigParseResult,
        parsed: ParsedMessage<'_>,
        exchange: &mut RequestContext,
    ) -> MessageRoute {
        let ParsedMessage { query, is_allowed, .. } = parsed;
        let verified = match taken {
            Ok(None) if !query.is_update() => return MessageRoute::Query,
            Ok(None) => Err(Box::new((UpdateRejection::Unsigned, ResponseSigner::None))),
            Err(MalformedTsig) => Err(Box::new((UpdateRejection::Malformed, ResponseSigner::None))),
            Ok(Some(signed)) => self.verify_signature(signed),
        };
        let routed = match verified {
            Ok(holder) => {
                exchange.signing = ResponseSigner::Signer(holder.response_signer());
                self.route_verified(holder, parsed, exchange)
            }
            // It is refused like any query from that address, and learns nothing about keys.
            Err(_) if !is_allowed => Ok(MessageRoute::Query),
            Err(refused) => {
                let (rejection, signing) = *refused;
                exchange.signing = signing;
                Err(rejection)
            }
        };
        routed.unwrap_or_else(|rejection| {
            MessageRoute::Answer(Box::new(self.reject(query, exchange.client, &rejection)))
        })
    }

    fn route_verified(
        self: &Arc<Self>,
        holder: AuthenticatedClient,
        ParsedMessage { request, query, via, is_allowed, transfers }: ParsedMessage<'_>,
        exchange: &mut RequestContext,
    ) -> Result<MessageRoute, UpdateRejection> {
        if !is_allowed {
            return Err(UpdateRejection::NotAllowed);
        }
        let updates = self.clone();
        if query.is_update() {
            let port = if let TransportKind::Datagram(port) = via { Some(port) } else { None };
            let update = parse_update(query, request)?;
            let source = (exchange.client.address, port);
            let job = SignedUpdate { updates, holder, update, source };
            return Ok(MessageRoute::Wait(PendingWork::Job(Box::new(job))));
        }
        let is_transfer = query.is_transfer()
            && query.fault.is_none()
            && query.question.as_ref().is_some_and(|question| question.class == CLASS_IN);
        let Some(transfers) = transfers.filter(|_| is_transfer).cloned() else {
            let name = query.question.as_ref().map(|question| question.path.to_name());
            let Some(name) = name.filter(|name| name.is_at_or_below(&holder.credential.name))
            else {
                return Ok(MessageRoute::Query);
            };
            let reader = Arc::new(QueryingCredential {
                credential: holder.credential,
                unsealed: OnceLock::new(),
            });
            exchange.reader = Some(reader.clone());
            let job = SignedQuery { updates: self.updates.clone(), reader, name };
            return Ok(MessageRoute::Wait(PendingWork::Job(Box::new(job))));
        };
        if via != TransportKind::Stream {
            return Ok(MessageRoute::refuse_transfer_without_tcp());
        }
        Ok(match transfers.reserve_slot(query, exchange.client) {
            Ok(running) => {
                let job = SignedTransfer { updates, holder, transfers, running };
                MessageRoute::Wait(PendingWork::Job(Box::new(job)))
            }
            Err(answer) => MessageRoute::Answer(answer),
        })
    }
}

fn transfer_key_rejection(query: &Query<'_>, request: Option<&Request>) -> UpdateRejection {
    parse_update(query, request).err().unwrap_or(UpdateRejection::TransferKey)
}

impl SignedMessageHandler for UpdateService {
    fn knows_key(&self, signed: &TsigMessage) -> bool {
        self.has_credential_for(signed)
    }

    fn signing_time(&self) -> u64 {
        self.now()
    }

    fn handle(
        self: Arc<Self>,
        taken: TsigParseResult,
        parsed: ParsedMessage<'_>,
        exchange: &mut RequestContext,
    ) -> MessageRoute {
        self.verify_and_route(taken, parsed, exchange)
    }

    fn refuse_update(&self, parsed: ParsedMessage<'_>, client: Client) -> Answer<'static> {
        let rejection = transfer_key_rejection(parsed.query, parsed.request);
        self.reject(parsed.query, client, &rejection)
    }
}

impl SignedMessageJob for SignedUpdate {
    fn run<'q>(self: Box<Self>, query: &'q Query<'_>, client: Client) -> BoxFuture<'q, JobResult> {
        let SignedUpdate { updates, holder, update, source } = *self;
        Box::pin(async move {
            let (answer, signing) =
                match updates.apply_unless_replayed(&holder, update, source).await {
                    Ok(()) => (Answer { source: Source::Page, ..Answer::default() }, None),
                    Err(rejection) => (
                        updates.reject(query, client, &rejection),
                        matches!(rejection, UpdateRejection::Replayed)
                            .then(|| holder.bad_time_signing()),
                    ),
                };
            JobResult::Answer(Box::new(answer), signing)
        })
    }
}

impl SignedMessageJob for SignedQuery {
    fn run<'q>(self: Box<Self>, _: &'q Query<'_>, _: Client) -> BoxFuture<'q, JobResult> {
        let SignedQuery { updates, reader, name } = *self;
        let read = move || {
            reader.unsealed.get_or_init(|| updates.unsealed_entries(&reader.credential, &name));
        };
        Box::pin(async move {
            // Without these records the answer has shorter TTLs.
            let _ = spawn_blocking(read).await;
            JobResult::Query
        })
    }
}

impl SignedMessageJob for SignedTransfer {
    fn run<'q>(self: Box<Self>, query: &'q Query<'_>, client: Client) -> BoxFuture<'q, JobResult> {
        let SignedTransfer { updates, holder, transfers, running } = *self;
        Box::pin(async move {
            match updates.page_for_transfer(holder.credential.clone(), query).await {
                Ok(page) => {
                    let signer = holder.response_signer();
                    let credential = holder.credential;
                    let transfer =
                        transfers.start_for_credential(query, &page, credential, signer, running);
                    JobResult::Transfer(Box::new(transfer))
                }
                Err(rejection) => {
                    JobResult::Answer(Box::new(updates.reject(query, client, &rejection)), None)
                }
            }
        })
    }
}
