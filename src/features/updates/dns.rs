//! Dynamic updates (RFC 2136) on the DNS port: verifies their signatures, and applies each message once (U3).
//!
//! hickory parses the message, and the daemon's [`UpdateBackend`] decides what it changes. Whatever may wait for the disk or
//! the node's lock runs on a blocking thread.
//!
//! Updates work over every DNS transport, with at most 2,048 bytes over HTTPS and QUIC, and 4,096 over UDP. A larger UDP update gets
//! REFUSED with the flag TC, so that the client uses TCP.

use std::{
    io,
    sync::{Arc, Mutex},
};

use djdns_base::{time::Timestamp, util::mutex::lock};
use djdns_dns::{
    Answer, Client, Query,
    answer::CLASS_IN,
    convert,
    limits::TSIG_FUDGE,
    transfer::{
        refusal::RecentRefusals,
        tsig::{Fault, Key, ResponseSigner, Signer, TsigMessage},
    },
};
use djdns_page::{Page, credential::Credential, record::RecordType};
use hickory_proto::rr::{RData, Record};
use hickory_server::server::Request;
use tokio::{sync::Notify, task::spawn_blocking, time::timeout};

use super::{
    DnsUpdate, UpdateBackend, UpdateOutcome, UpdateRefusal, UpdateRejection, WireRecord,
    limits::UPDATE_RETRANSMISSION_WINDOW, store::SignatureTimeFile,
};

mod rejection;
mod replays;
mod route;
#[cfg(test)]
mod tests;

use replays::{ReplayGuard, ReplayVerdict, SenderAddress, UpdateSignature};

/// Takes the messages of clients that have a credential.
pub(crate) struct UpdateService {
    updates: Arc<dyn UpdateBackend>,
    /// Seconds since 1970 (UTC).
    clock: fn() -> u64,
    replays: Mutex<ReplayGuard>,
    times: SignatureTimeFile,
    /// Held from before the time of an update is written until the update is queued. It is fair, so updates keep their
    /// order.
    turn: Arc<tokio::sync::Mutex<()>>,
    /// Wakes retransmissions when an update has its result.
    decided: Notify,
    logged: Mutex<RecentRefusals>,
}

/// A client that has proved a credential.
struct AuthenticatedClient {
    credential: Arc<Credential>,
    key: Arc<Key>,
    /// The TSIG record, without its message.
    signed: TsigMessage,
}

impl AuthenticatedClient {
    /// The signer of the response.
    fn response_signer(&self) -> Signer {
        self.signed.signer(self.key.clone())
    }

    /// Signs a response with the TSIG error BADTIME.
    fn bad_time_signing(&self) -> ResponseSigner {
        ResponseSigner::Fault(Box::new(self.signed.clone()), Fault::BadTime, Some(self.key.clone()))
    }
}

impl UpdateService {
    /// `times` has the newest signature time of each credential before this start.
    pub(crate) fn new(
        updates: Arc<dyn UpdateBackend>,
        times: SignatureTimeFile,
        clock: fn() -> u64,
    ) -> UpdateService {
        let replays = Mutex::new(ReplayGuard::new(times.initial_marks()));
        let turn = Default::default();
        let decided = Default::default();
        let logged = Default::default();
        UpdateService { updates, clock, replays, times, turn, decided, logged }
    }

    pub(crate) fn now(&self) -> u64 {
        (self.clock)()
    }

    /// Whether the signature names a credential.
    pub(crate) fn has_credential_for(&self, signed: &TsigMessage) -> bool {
        self.updates.find_credential(signed.key_name()).is_some()
    }

    /// Checks a signature. A credential is valid with each supported algorithm.
    ///
    /// # Errors
    /// The reason, and the TSIG error for the response.
    fn verify_signature(
        &self,
        mut signed: TsigMessage,
    ) -> Result<AuthenticatedClient, Box<(UpdateRejection, ResponseSigner)>> {
        let fail = |rejection, signed, fault, key| {
            Err(Box::new((rejection, ResponseSigner::Fault(Box::new(signed), fault, key))))
        };
        let Some(credential) = self.updates.find_credential(signed.key_name()) else {
            return fail(UpdateRejection::UnknownKey(signed.key()), signed, Fault::BadKey, None);
        };
        let key = |algorithm| Key::new(credential.id.clone(), algorithm, &credential.secret).ok();
        let Some(key) = signed.supported_algorithm().and_then(key).map(Arc::new) else {
            return fail(
                UpdateRejection::Algorithm(signed.algorithm()),
                signed,
                Fault::BadKey,
                None,
            );
        };
        let now = self.now();
        // The client chooses the fudge. A longer one would let it use up signature times of the future.
        let checked = match signed.check(&key, &[], now) {
            Ok(()) if signed.time_signed().abs_diff(now) > TSIG_FUDGE.as_secs() => {
                Err(Fault::BadTime)
            }
            checked => checked,
        };
        signed.message = Vec::new();
        let Err(fault) = checked else {
            return Ok(AuthenticatedClient { credential, key, signed });
        };
        let rejection = match fault {
            Fault::Form => UpdateRejection::Malformed,
            Fault::BadKey => UpdateRejection::UnknownKey(signed.key()),
            Fault::BadSignature => UpdateRejection::WrongSecret(signed.key()),
            Fault::BadTime => UpdateRejection::Clock(signed.ahead(now)),
            Fault::BadTruncation => UpdateRejection::TruncatedMac,
        };
        fail(rejection, signed, fault, Some(key))
    }

    /// Applies an update, unless its signature was seen before.
    ///
    /// # Errors
    /// Why nothing was changed.
    async fn apply_unless_replayed(
        self: &Arc<Self>,
        holder: &AuthenticatedClient,
        update: DnsUpdate,
        source: SenderAddress,
    ) -> Result<(), UpdateRejection> {
        let AuthenticatedClient { credential, signed, .. } = holder;
        let signature =
            UpdateSignature::new(&credential.id, Timestamp(signed.time_signed()), signed.mac());
        let admission =
            lock(&self.replays).classify_and_record(&signature, source, Timestamp(self.now()));
        let result = match admission {
            ReplayVerdict::New => {
                self.record_and_apply(credential.clone(), update, &signature).await
            }
            ReplayVerdict::Retransmission => return self.await_original_result(&signature).await,
            ReplayVerdict::Replay => return Err(UpdateRejection::Replayed),
            ReplayVerdict::Full => return Err(UpdateRefusal::Busy.into()),
        };
        lock(&self.replays).record_result(&signature, &result);
        self.decided.notify_waiters();
        Ok(result?)
    }

    /// Writes the signature's time before the update is applied, so that a restart does not forget it. The time is synced
    /// only after a change: a client that repeats its address costs no sync.
    async fn record_and_apply(
        self: &Arc<Self>,
        credential: Arc<Credential>,
        update: DnsUpdate,
        signature: &UpdateSignature,
    ) -> Result<(), UpdateRefusal> {
        let mut turn = self.turn.clone().lock_owned().await;
        let unwritten = lock(&self.replays).mark_to_write(signature);
        if let Some(mark) = unwritten {
            let service = self.clone();
            // The thread holds the turn, also if this future is dropped: an older time never overwrites a newer one.
            let write = move || service.times.write(&mark).map(|()| turn);
            let written = run_blocking(write).await;
            self.updates.record_time_error(written.as_ref().err().map(ToString::to_string));
            turn = written.map_err(|error| {
                UpdateRefusal::Failed(format!("cannot store the time of the signature: {error}"))
            })?;
            lock(&self.replays).on_mark_written(&mark);
        }
        let applying = self.updates.apply(credential, update);
        drop(turn);
        if applying.await? == UpdateOutcome::Unchanged {
            return Ok(());
        }
        let unsynced = lock(&self.replays).mark_to_sync(signature);
        if let Some(mark) = unsynced {
            let service = self.clone();
            match run_blocking(move || service.times.sync()).await {
                Ok(()) => lock(&self.replays).on_mark_synced(&mark),
                // The change itself is on disk.
                Err(error) => tracing::warn!(%error, "could not sync the time of a signed update"),
            }
        }
        Ok(())
    }

    /// The result of the first transmission, which may still be in progress.
    async fn await_original_result(
        &self,
        signature: &UpdateSignature,
    ) -> Result<(), UpdateRejection> {
        let wait = async {
            loop {
                let decided = self.decided.notified();
                let result = lock(&self.replays).cached_result(signature);
                match result {
                    Some(result) => return result,
                    None => decided.await,
                }
            }
        };
        let result = timeout(UPDATE_RETRANSMISSION_WINDOW, wait).await;
        Ok(result.unwrap_or(Err(UpdateRefusal::Busy))?)
    }

    /// The page that a transfer asks for, with its changes that are not sealed yet.
    ///
    /// # Errors
    /// The credential is not for this page.
    async fn page_for_transfer(
        &self,
        credential: Arc<Credential>,
        query: &Query<'_>,
    ) -> Result<Page, UpdateRejection> {
        let zone = query.question.as_ref().ok_or(UpdateRejection::Malformed)?.path.to_name();
        let updates = self.updates.clone();
        let page =
            spawn_blocking(move || updates.page_with_unsealed_changes(&credential, &zone)).await;
        Ok(page.map_err(|error| UpdateRefusal::Failed(error.to_string()))??)
    }

    /// The answer to a rejected message. The reason is logged once a minute for each address.
    fn reject(
        &self,
        query: &Query<'_>,
        client: Client,
        rejection: &UpdateRejection,
    ) -> Answer<'static> {
        let from = client.address.to_canonical();
        if lock(&self.logged).should_log_reason(from, rejection.kind_index(), self.now()) {
            let what = match (query.is_update(), query.is_transfer()) {
                (true, _) => "an update",
                (_, true) => "a transfer",
                _ => "a signed query",
            };
            let name = query.question.as_ref().map(|question| question.path.to_name());
            let name = name.map_or_default(|name| format!(" for {name}"));
            match rejection.is_prerequisite_failure() {
                true => tracing::info!("refused {what}{name} from {from}: {rejection}"),
                false => tracing::warn!("refused {what}{name} from {from}: {rejection}"),
            }
        }
        rejection.to_answer()
    }
}

async fn run_blocking<T: Send + 'static>(
    work: impl FnOnce() -> io::Result<T> + Send + 'static,
) -> io::Result<T> {
    spawn_blocking(work).await.map_err(io::Error::other)?
}

/// Reads an UPDATE message (RFC 2136 section 3.1). `request` is `None` if hickory could not parse it.
///
/// # Errors
/// The message is malformed, or is not for class IN.
fn parse_update(
    query: &Query<'_>,
    request: Option<&Request>,
) -> Result<DnsUpdate, UpdateRejection> {
    let request = request.ok_or(UpdateRejection::Malformed)?;
    let zone = query.question.as_ref().filter(|zone| zone.qtype == RecordType::SOA);
    let zone = zone.ok_or(UpdateRefusal::Malformed("it needs exactly one zone, of type SOA"))?;
    if request.version() != 0 {
        return Err(UpdateRejection::EdnsVersion);
    }
    if zone.class != CLASS_IN {
        return Err(UpdateRejection::Class);
    }
    let records = |section: &[Record]| {
        section
            .iter()
            .map(to_wire_record)
            .collect::<Option<Vec<_>>>()
            .ok_or(UpdateRejection::Malformed)
    };
    let prerequisites = records(&request.answers)?;
    let changes = records(&request.authorities)?;
    Ok(DnsUpdate::from_sections(zone.path.to_name(), prerequisites, changes)?)
}

fn to_wire_record(record: &Record) -> Option<WireRecord> {
    Some(WireRecord {
        name: convert::from_hickory_name(&record.name)?,
        class: record.dns_class.into(),
        rtype: RecordType(record.record_type().into()),
        ttl: record.ttl,
        rdata: match &record.data {
            RData::Update0(_) => Vec::new(),
            data => convert::encode_uncompressed(data)?,
        },
    })
}
