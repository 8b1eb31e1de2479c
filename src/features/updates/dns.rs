//! Dynamic updates (RFC 2136) on the DNS port: verifies their signatures, and applies each message once (U3).
//!
//! hickory parses the message, and the daemon's [`Updates`] decides what it changes. Whatever may wait for the disk or
//! the node's lock runs on a blocking thread.

use std::{
    io,
    sync::{Arc, Mutex},
};

use hickory_proto::rr::{RData, Record};
use hickory_server::server::Request;
use tokio::{sync::Notify, task::spawn_blocking, time::timeout};

use super::{
    Outcome, Rejection, Update, UpdateRefusal, Updates, WireRecord, limits::UPDATE_RETRANSMISSION,
    store::SignatureTimes,
};
use crate::{
    dns::{
        Answer, Client, Query,
        answer::CLASS_IN,
        convert,
        transfer::{
            refusal::RecentRefusals,
            tsig::{Fault, Key, Signed, Signer, ResponseSigner},
        },
    },
    limits::TSIG_FUDGE,
    page::{Page, credential::Credential, record::RecordType},
    time::Timestamp,
    util::mutex::lock,
};

mod rejection;
mod replays;
pub(crate) mod route;

use replays::{Admission, Origin, Replays, Signature};

/// Takes the messages of clients that have a credential.
pub(crate) struct UpdateService {
    updates: Arc<dyn Updates>,
    /// Seconds since 1970 (UTC).
    clock: fn() -> u64,
    replays: Mutex<Replays>,
    times: SignatureTimes,
    /// Held from before the time of an update is written until the update is queued. It is fair, so updates keep their
    /// order.
    turn: Arc<tokio::sync::Mutex<()>>,
    /// Wakes retransmissions when an update has its result.
    decided: Notify,
    logged: Mutex<RecentRefusals>,
}

/// A client that has proved a credential.
struct Holder {
    credential: Arc<Credential>,
    key: Arc<Key>,
    /// The TSIG record, without its message.
    signed: Signed,
}

impl Holder {
    /// The signer of the response.
    fn signer(&self) -> Signer {
        self.signed.signer(self.key.clone())
    }

    /// Signs a response with the TSIG error BADTIME.
    fn bad_time(&self) -> ResponseSigner {
        ResponseSigner::Fault(Box::new(self.signed.clone()), Fault::BadTime, Some(self.key.clone()))
    }
}

impl UpdateService {
    /// `times` has the newest signature time of each credential before this start.
    pub(crate) fn new(
        updates: Arc<dyn Updates>,
        times: SignatureTimes,
        clock: fn() -> u64,
    ) -> UpdateService {
        let replays = Mutex::new(Replays::new(times.at_start()));
        let turn = Default::default();
        let decided = Default::default();
        let logged = Default::default();
        UpdateService { updates, clock, replays, times, turn, decided, logged }
    }

    pub(crate) fn now(&self) -> u64 {
        (self.clock)()
    }

    /// Whether the signature names a credential.
    pub(crate) fn knows(&self, signed: &Signed) -> bool {
        self.updates.credential(signed.key_name()).is_some()
    }

    /// Checks a signature. A credential is valid with each supported algorithm.
    ///
    /// # Errors
    /// The reason, and the TSIG error for the response.
    fn verify(&self, mut signed: Signed) -> Result<Holder, Box<(Rejection, ResponseSigner)>> {
        let fail = |rejection, signed, fault, key| {
            Err(Box::new((rejection, ResponseSigner::Fault(Box::new(signed), fault, key))))
        };
        let Some(credential) = self.updates.credential(signed.key_name()) else {
            return fail(Rejection::UnknownKey(signed.key()), signed, Fault::BadKey, None);
        };
        let key = |algorithm| Key::new(credential.id.clone(), algorithm, &credential.secret).ok();
        let Some(key) = signed.supported_algorithm().and_then(key).map(Arc::new) else {
            return fail(Rejection::Algorithm(signed.algorithm()), signed, Fault::BadKey, None);
        };
        let now = self.now();
        // The client chooses the fudge. A longer one would let it use up signature times of the future.
        let checked = match signed.check(&key, &[], now) {
            Ok(()) if signed.time_signed().abs_diff(now) > TSIG_FUDGE.as_secs() => Err(Fault::BadTime),
            checked => checked,
        };
        signed.message = Vec::new();
        let Err(fault) = checked else { return Ok(Holder { credential, key, signed }) };
        let rejection = match fault {
            Fault::Form => Rejection::Malformed,
            Fault::BadKey => Rejection::UnknownKey(signed.key()),
            Fault::BadSignature => Rejection::WrongSecret(signed.key()),
            Fault::BadTime => Rejection::Clock(signed.ahead(now)),
            Fault::BadTruncation => Rejection::TruncatedMac,
        };
        fail(rejection, signed, fault, Some(key))
    }

    /// Applies an update, unless its signature was seen before.
    ///
    /// # Errors
    /// Why nothing was changed.
    async fn apply(
        self: &Arc<Self>,
        holder: &Holder,
        update: Update,
        source: Origin,
    ) -> Result<(), Rejection> {
        let Holder { credential, signed, .. } = holder;
        let signature = Signature::new(&credential.id, Timestamp(signed.time_signed()), signed.mac());
        let admission = lock(&self.replays).admit(&signature, source, Timestamp(self.now()));
        let result = match admission {
            Admission::New => self.apply_new(credential.clone(), update, &signature).await,
            Admission::Retransmission => return self.first_result(&signature).await,
            Admission::Replay => return Err(Rejection::Replayed),
            Admission::Full => return Err(UpdateRefusal::Busy.into()),
        };
        lock(&self.replays).decide(&signature, &result);
        self.decided.notify_waiters();
        Ok(result?)
    }

    /// Writes the signature's time before the update is applied, so that a restart does not forget it. The time is synced
    /// only after a change: a client that repeats its address costs no sync.
    async fn apply_new(
        self: &Arc<Self>,
        credential: Arc<Credential>,
        update: Update,
        signature: &Signature,
    ) -> Result<(), UpdateRefusal> {
        let mut turn = self.turn.clone().lock_owned().await;
        let unwritten = lock(&self.replays).unwritten(signature);
        if let Some(mark) = unwritten {
            let service = self.clone();
            // The thread holds the turn, also if this future is dropped: an older time never overwrites a newer one.
            let write = move || service.times.write(&mark).map(|()| turn);
            let written = blocking(write).await;
            self.updates.record_time_error(written.as_ref().err().map(ToString::to_string));
            turn = written.map_err(|error| {
                UpdateRefusal::Failed(format!("cannot store the time of the signature: {error}"))
            })?;
            lock(&self.replays).note_written(&mark);
        }
        let applying = self.updates.apply(credential, update);
        drop(turn);
        if applying.await? == Outcome::Unchanged {
            return Ok(());
        }
        let unsynced = lock(&self.replays).unsynced(signature);
        if let Some(mark) = unsynced {
            let service = self.clone();
            match blocking(move || service.times.sync()).await {
                Ok(()) => lock(&self.replays).note_synced(&mark),
                // The change itself is on disk.
                Err(error) => tracing::warn!(%error, "could not sync the time of a signed update"),
            }
        }
        Ok(())
    }

    /// The result of the first transmission, which may still be in progress.
    async fn first_result(&self, signature: &Signature) -> Result<(), Rejection> {
        let wait = async {
            loop {
                let decided = self.decided.notified();
                let result = lock(&self.replays).result(signature);
                match result {
                    Some(result) => return result,
                    None => decided.await,
                }
            }
        };
        let result = timeout(UPDATE_RETRANSMISSION, wait).await;
        Ok(result.unwrap_or(Err(UpdateRefusal::Busy))?)
    }

    /// The page that a transfer asks for, with its changes that are not sealed yet.
    ///
    /// # Errors
    /// The credential is not for this page.
    async fn current(
        &self,
        credential: Arc<Credential>,
        query: &Query<'_>,
    ) -> Result<Page, Rejection> {
        let zone = query.question.as_ref().ok_or(Rejection::Malformed)?.path.to_name();
        let updates = self.updates.clone();
        let page = spawn_blocking(move || updates.current(&credential, &zone)).await;
        Ok(page.map_err(|error| UpdateRefusal::Failed(error.to_string()))??)
    }

    /// The answer to a rejected message. The reason is logged once a minute for each address.
    fn reject(&self, query: &Query<'_>, client: Client, rejection: &Rejection) -> Answer<'static> {
        let from = client.address.to_canonical();
        if lock(&self.logged).should_log_reason(from, rejection.kind(), self.now()) {
            let what = match (query.is_update(), query.is_transfer()) {
                (true, _) => "an update",
                (_, true) => "a transfer",
                _ => "a signed query",
            };
            let name = query.question.as_ref().map(|question| question.path.to_name());
            let name = name.map(|name| format!(" for {name}")).unwrap_or_default();
            match rejection.is_prerequisite() {
                true => tracing::info!("refused {what}{name} from {from}: {rejection}"),
                false => tracing::warn!("refused {what}{name} from {from}: {rejection}"),
            }
        }
        rejection.answer()
    }
}

async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> io::Result<T> + Send + 'static,
) -> io::Result<T> {
    spawn_blocking(work).await.map_err(io::Error::other)?
}

/// Reads an UPDATE message (RFC 2136 section 3.1). `request` is `None` if hickory could not parse it.
///
/// # Errors
/// The message is malformed, or is not for class IN.
fn read(query: &Query<'_>, request: Option<&Request>) -> Result<Update, Rejection> {
    let request = request.ok_or(Rejection::Malformed)?;
    let zone = query.question.as_ref().filter(|zone| zone.qtype == RecordType::SOA);
    let zone = zone.ok_or(UpdateRefusal::Malformed("it needs exactly one zone, of type SOA"))?;
    if request.version() != 0 {
        return Err(Rejection::EdnsVersion);
    }
    if zone.class != CLASS_IN {
        return Err(Rejection::Class);
    }
    let records = |section: &[Record]| {
        section.iter().map(wire_record).collect::<Option<Vec<_>>>().ok_or(Rejection::Malformed)
    };
    let prerequisites = records(&request.answers)?;
    let changes = records(&request.authorities)?;
    Ok(Update::read(zone.path.to_name(), prerequisites, changes)?)
}

fn wire_record(record: &Record) -> Option<WireRecord> {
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
