//! Petitions that this node sends to the hosts of pages, and the answers (G13).
//!
//! Each host of a page has its own inbox. So each one gets the petition, and is asked for its state until that is
//! final. Answers are not signed, except for a refusal, which a participant signs. Times are arguments, by this
//! node's clock. Storage and transport are elsewhere.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use djdns_base::{
    id::Id,
    key::{PublicKey, RawKey},
    time::Timestamp,
    util::{
        backoff::Backoff,
        message::{Message, display_message, message, step},
        retries::HostRetrySchedule,
        sort::CompactSort,
    },
};
use djdns_governance::{
    limits::*,
    petition::{Petition, PetitionRefusal, Refusal},
};
use djdns_page::{codec, codec::CodecRefusal, entry::Rdata};
use serde::{Deserialize, Serialize};

use super::{
    message::{PetitionAnswer, PetitionStateRequest, Request},
    petition_stages::PetitionStage,
};
use crate::limits::*;

/// The pauses between questions to a host that does not answer.
const RETRY_PAUSES: Backoff = Backoff { first: PETITION_RETRY, max: PETITION_RETRY_MAX };

/// The petitions that were sent to one page.
#[derive(Clone, Debug, Default)]
pub struct Outbox {
    rows: BTreeMap<Id, SentPetition>,
}

/// A petition, with the answers of the hosts of its page.
#[derive(Clone, Debug)]
pub struct SentPetition {
    pub petition: Petition,
    /// When it was submitted to this node, in seconds since 1970.
    pub kept: u64,
    words: BTreeMap<PublicKey, Word>,
    /// When each host is asked next. Not stored: after a restart all are asked again.
    tries: HostRetrySchedule,
    /// How far its proposal is, as hosts claim. Not stored.
    stage: Option<PetitionStage>,
    /// The host that has claimed `stage`. It can take its claim back, as when a rival displaces a ratified change.
    stage_host: Option<PublicKey>,
    withdrawal: Option<Withdrawal>,
}

/// A refusal by the petition's own author. It goes to the hosts in place of the petition.
#[derive(Clone, Debug)]
struct Withdrawal {
    signed: Refusal,
    at: u64,
    /// The hosts that have responded to it. Not stored: after a restart, the hosts that still hold the petition get it again.
    informed: BTreeSet<PublicKey>,
}

/// The last answer of a host.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Word {
    /// When it arrived, in seconds since 1970 by this node's clock.
    pub at: u64,
    pub answer: PetitionAnswer,
}

/// A request to a host.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Errand {
    pub page: Id,
    pub petition: Id,
    pub host: PublicKey,
    pub request: Request,
}

/// The state of a sent petition, according to the hosts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SentFate {
    /// No host has answered yet.
    OnItsWay,
    /// No host accepts it, for this reason of one of them.
    NotTaken(String),
    Waiting,
    TakenUp(Id),
    Refused(Refusal),
    Expired,
}

/// Why a petition is not added to an outbox.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum OutboxRefusal {
    Known(&'static str),
    Full,
}

/// Why a stored row is refused.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SentRefusal {
    #[error("invalid encoding: {0}")]
    Codec(#[from] CodecRefusal),
    #[error("invalid petition: {0}")]
    Petition(#[from] PetitionRefusal),
    #[error("invalid host key: {0}")]
    Host(#[from] djdns_base::key::KeyRefusal),
    #[error("the stored petition has responses from {0} hosts. The limit is {PETITION_HOSTS_MAX}")]
    ManyHosts(usize),
    #[error("the stored withdrawal is not the author's withdrawal of this petition")]
    Withdrawal,
}

impl SentFate {
    /// Its name in tables and JSON.
    pub fn word(&self) -> &'static str {
        match self {
            SentFate::OnItsWay => "on its way",
            SentFate::NotTaken(_) => "not taken",
            SentFate::Waiting => "waiting",
            SentFate::TakenUp(_) => "taken up",
            SentFate::Refused(_) => "refused",
            SentFate::Expired => "expired",
        }
    }
}

impl Outbox {
    /// Adds a petition for the hosts of its page. If the outbox is full, the oldest petition that is decided or expired
    /// is dropped, and returned.
    ///
    /// # Errors
    /// [`OutboxRefusal`]. Then nothing has changed.
    pub fn keep(&mut self, petition: Petition, now: u64) -> Result<Option<Id>, OutboxRefusal> {
        if let Some(row) = self.rows.get(&petition.id()) {
            return Err(OutboxRefusal::Known(row.fate(now).word()));
        }
        let mut dropped = None;
        if self.rows.len() >= PETITIONS_SENT_MAX {
            let over = self.rows.iter().filter(|(_, row)| row.is_final(Timestamp(now)));
            let oldest = over.min_by_key(|(id, row)| (row.kept, **id)).map(|(id, _)| *id);
            dropped = Some(oldest.ok_or(OutboxRefusal::Full)?);
        }
        dropped.iter().for_each(|id| _ = self.rows.remove(id));
        let words = Default::default();
        let tries = Default::default();
        self.restore(SentPetition {
            petition,
            kept: now,
            words,
            tries,
            stage: None,
            stage_host: None,
            withdrawal: None,
        });
        Ok(dropped)
    }

    /// Withdraws a petition. Returns whether the row has changed and is to be stored.
    pub fn withdraw(&mut self, signed: &Refusal, now: u64) -> bool {
        let Some(row) = self.rows.get_mut(&signed.petition()) else { return false };
        if !signed.withdraws(&row.petition) || row.withdrawal.is_some() {
            return false;
        }

        row.withdrawal =
            Some(Withdrawal { signed: signed.clone(), at: now, informed: BTreeSet::new() });
        row.tries.clear();
        true
    }

    /// Drops a row.
    pub fn remove(&mut self, petition: &Id) {
        self.rows.remove(petition);
    }

    /// Adds a row from storage.
    pub fn restore(&mut self, row: SentPetition) {
        self.rows.insert(row.petition.id(), row);
    }

    /// The row of a petition.
    pub fn row(&self, petition: &Id) -> Option<&SentPetition> {
        self.rows.get(petition)
    }

    /// All rows, ordered by id.
    pub fn rows(&self) -> impl Iterator<Item = &SentPetition> {
        self.rows.values()
    }

    /// The requests to these hosts that are due now, which count as sent. Hosts with the most seats come first.
    /// Pauses grow while a host does not answer. Requests to `busy` hosts, with an earlier one under way, stay due.
    /// So do the requests about older petitions, if a host would get many.
    pub fn due(&mut self, hosts: &[PublicKey], busy: &[PublicKey], now: u64) -> Vec<Errand> {
        let now = Timestamp(now);
        let mut errands = Vec::new();
        let mut counts = [0; PETITION_HOSTS_MAX];
        let mut rows: Vec<&mut SentPetition> =
            self.rows.values_mut().filter(|row| row.needs_delivery(now)).collect();
        rows.sort_compact_by_key(|row| Reverse(row.kept));
        for row in rows {
            for (host, count) in hosts.iter().zip(&mut counts) {
                if *count == PETITION_REQUESTS_IN_ROW_MAX
                    || busy.contains(host)
                    || !row.tries.is_due(host, now)
                {
                    continue;
                }
                let Some(request) = row.next_request(host) else { continue };
                *count += 1;
                row.tries.asked(host, RETRY_PAUSES, now);
                let page = row.petition.page();
                let petition = row.petition.id();
                errands.push(Errand { page, petition, host: *host, request });
            }
            row.tries.retain(hosts);
        }
        errands
    }

    /// When the next request to these hosts is due.
    pub fn next(&self, hosts: &[PublicKey], now: u64) -> Option<u64> {
        let now = Timestamp(now);
        let rows = self.rows.values().filter(|row| row.needs_delivery(now));
        let open = |row: &SentPetition| {
            let hosts = hosts.iter().take(PETITION_HOSTS_MAX);
            let hosts = hosts.filter(|host| row.next_request(host).is_some());
            hosts.map(|host| row.tries.next(host, now).0).min()
        };
        rows.filter_map(open).min()
    }

    /// Makes the requests to all hosts due at once, because the user wants the current state.
    pub fn hurry(&mut self, petition: &Id) {
        self.rows.get_mut(petition).into_iter().for_each(|row| row.tries.clear());
    }

    /// Makes the unanswered requests to a host due, because it has connected. Returns whether there are any.
    pub fn met(&mut self, host: &PublicKey) -> bool {
        let unheard = self
            .rows
            .values_mut()
            .filter(|row| !row.words.contains_key(host) || row.withdrawal_for(host).is_some());
        unheard.map(|row| row.tries.reset_host(host)).filter(|was_late| *was_late).count() > 0
    }

    /// Takes the stage that a host claims for a petition. Returns whether the host has a new answer to request 12.
    pub fn record_host_stage(
        &mut self,
        petition: &Id,
        host: &PublicKey,
        stage: PetitionStage,
        now: u64,
    ) -> bool {
        let Some(row) = self.rows.get_mut(petition) else { return false };
        let is_retracted = row.stage_host == Some(*host)
            && row.stage == Some(PetitionStage::Accepted)
            && stage < PetitionStage::Accepted;
        let has_moved = stage.is_proposed() && (row.stage < Some(stage) || is_retracted);
        if has_moved {
            row.stage = Some(stage);
            row.stage_host = Some(*host);
        }
        let Some(word) = row.words.get_mut(host) else { return stage != PetitionStage::Unknown };
        let is_same = match word.answer {
            PetitionAnswer::Waiting(_) => stage == PetitionStage::Waiting,
            // Another operation may have taken the place of the first.
            PetitionAnswer::TakenUp(_) => stage.is_proposed() && !has_moved,
            // A participant who had not seen the refusal may have proposed it.
            PetitionAnswer::Refused(_) => !stage.is_proposed(),
            PetitionAnswer::Expired(_) => stage == PetitionStage::Expired,
            PetitionAnswer::Unknown(_) | PetitionAnswer::NotTaken(_) => {
                return stage > PetitionStage::Waiting;
            }
        };
        if is_same {
            word.at = now;
        }
        !is_same
    }

    /// Takes the answer of a host; `None`: there is no valid one. `may_refuse` checks the author of a refusal.
    ///
    /// Returns whether the row has changed and is to be stored.
    pub fn record_answer(
        &mut self,
        errand: &Errand,
        answer: Option<PetitionAnswer>,
        may_refuse: impl Fn(&Refusal) -> bool,
        now: u64,
    ) -> bool {
        let Some(row) = self.rows.get_mut(&errand.petition) else { return false };
        let is_proved = |answer: &PetitionAnswer| match answer {
            PetitionAnswer::Refused(bytes) => Refusal::admit(&bytes.0).is_ok_and(|refusal| {
                refusal.withdraws(&row.petition)
                    || refusal.petition() == errand.petition && may_refuse(&refusal)
            }),
            _ => true,
        };
        let Some(answer) = answer.filter(is_proved) else { return false };

        let is_withdrawal = row.withdrawal().is_some_and(|signed| {
            matches!(&errand.request, Request::Petition(sent) if *sent.0 == *signed.bytes())
        });
        if let Some(withdrawal) = &mut row.withdrawal
            && is_withdrawal
            && !matches!(answer, PetitionAnswer::Waiting(_))
        {
            withdrawal.informed.insert(errand.host);
            // The host has not taken the withdrawal, so its earlier response stays true.
            if matches!(answer, PetitionAnswer::NotTaken(_) | PetitionAnswer::Unknown(_)) {
                return false;
            }
        }

        let has_capacity =
            row.words.len() < PETITION_HOSTS_MAX || row.words.contains_key(&errand.host);
        if !has_capacity {
            return false;
        }
        let pause = match answer {
            // The host has lost the petition, and gets it again later.
            PetitionAnswer::Unknown(_) => PETITION_RETRY,
            // Places become free as moderators decide.
            PetitionAnswer::NotTaken(_) => Duration::from_secs(now.saturating_sub(row.kept))
                .clamp(PETITION_RETRY, PETITION_RETRY_MAX),
            _ => PETITION_FATE_INTERVAL,
        };
        // The response to a request from before the withdrawal must not delay the withdrawal.
        if is_withdrawal || row.withdrawal_for(&errand.host).is_none() {
            row.tries.record_response(&errand.host, pause, RETRY_PAUSES, Timestamp(now));
        }
        let is_refusal = matches!(answer, PetitionAnswer::Refused(_));
        row.words.insert(errand.host, Word { at: now, answer });
        if is_refusal && !row.is_proposed() {
            row.stage = None;
        }
        true
    }
}

impl SentPetition {
    /// Its state, by the most conclusive answer of any host.
    pub fn fate(&self, now: u64) -> SentFate {
        let answers = || self.words.values().map(|word| &word.answer);
        let refusal = |answer: &PetitionAnswer| match answer {
            PetitionAnswer::Refused(bytes) => Refusal::reopen(&bytes.0).ok(),
            _ => None,
        };
        let taken = self.words.values().filter_map(|word| match word.answer {
            PetitionAnswer::TakenUp(operation) => Some((word.at, operation)),
            _ => None,
        });
        let taken = taken.max().map(|(_, operation)| SentFate::TakenUp(operation));
        let waits = |answer: &PetitionAnswer| match answer {
            PetitionAnswer::Waiting(received) => !has_expired(*received, now),
            _ => false,
        };
        let refused = || {
            self.withdrawal()
                .cloned()
                .or_else(|| answers().find_map(refusal))
                .map(SentFate::Refused)
        };
        let waiting = || answers().any(waits).then_some(SentFate::Waiting);
        let expired = || {
            let by_host = answers().any(|answer| {
                matches!(answer, PetitionAnswer::Expired(_) | PetitionAnswer::Waiting(_))
            });
            (by_host || has_expired(self.kept, now)).then_some(SentFate::Expired)
        };
        let not_taken = || {
            answers().find_map(|answer| match answer {
                PetitionAnswer::NotTaken(why) => Some(SentFate::NotTaken(why.clone())),
                _ => None,
            })
        };
        let known = taken.or_else(refused).or_else(waiting).or_else(expired).or_else(not_taken);
        known.unwrap_or(SentFate::OnItsWay)
    }

    /// The last answer of each host.
    pub fn words(&self) -> impl Iterator<Item = (&PublicKey, &Word)> {
        self.words.iter()
    }

    /// When it expires without a decision, in seconds since 1970, at the host that received it last.
    pub fn expires(&self) -> u64 {
        let received = self.words.values().filter_map(|word| match word.answer {
            PetitionAnswer::Waiting(received) | PetitionAnswer::Expired(received) => Some(received),
            _ => None,
        });
        received.max().unwrap_or(self.kept).saturating_add(PETITION_LIFE.as_secs())
    }

    /// Whether its state is final.
    pub fn is_final(&self, now: Timestamp) -> bool {
        self.has_answer(|answer| {
            matches!(answer, PetitionAnswer::TakenUp(_) | PetitionAnswer::Refused(_))
        }) || self.withdrawal.is_some()
            || self.fate(now.0) == SentFate::Expired
    }

    /// Whether hosts still get it. While the vote is open, a machine that approves by a rule needs the petition itself.
    fn needs_delivery(&self, now: Timestamp) -> bool {
        let has_more = self.withdrawal.is_some() || self.stage == Some(PetitionStage::Proposed);
        !self.is_final(now) || has_more && now.0 < self.expires()
    }

    /// Whether the decision, or the result of the vote, is still to come.
    pub fn awaits_outcome(&self, now: Timestamp) -> bool {
        let is_open = if self.is_proposed() {
            !matches!(self.stage, Some(PetitionStage::Rejected | PetitionStage::Final))
        } else {
            // Also after a refusal: a host that has not heard of it can still take the petition up.
            self.has_answer(|answer| matches!(answer, PetitionAnswer::Waiting(_)))
        };

        is_open && now.0 < self.expires()
    }

    /// Its author's refusal.
    pub fn withdrawal(&self) -> Option<&Refusal> {
        self.withdrawal.as_ref().map(|withdrawal| &withdrawal.signed)
    }

    /// The withdrawal, if a host has yet to get it.
    fn withdrawal_for(&self, host: &PublicKey) -> Option<&Refusal> {
        let withdrawal =
            self.withdrawal.as_ref().filter(|withdrawal| !withdrawal.informed.contains(host))?;

        match self.words.get(host).map(|word| &word.answer) {
            Some(PetitionAnswer::Refused(_) | PetitionAnswer::Expired(_)) => None,
            _ => Some(&withdrawal.signed),
        }
    }

    fn is_proposed(&self) -> bool {
        self.has_answer(|answer| matches!(answer, PetitionAnswer::TakenUp(_)))
    }

    /// Whether a host has it, and so can report its state.
    pub fn is_stored_at_host(&self, host: &PublicKey) -> bool {
        let answer = self.words.get(host).map(|word| &word.answer);
        matches!(
            answer,
            Some(
                PetitionAnswer::Waiting(_)
                    | PetitionAnswer::TakenUp(_)
                    | PetitionAnswer::Refused(_)
            )
        )
    }

    /// How far its proposal is, as hosts claim.
    pub fn stage(&self) -> Option<PetitionStage> {
        self.stage
    }

    fn has_answer(&self, is_meant: impl Fn(&PetitionAnswer) -> bool) -> bool {
        self.words.values().any(|word| is_meant(&word.answer))
    }

    /// The next request to a host; none once its answer is final.
    fn next_request(&self, host: &PublicKey) -> Option<Request> {
        if self.withdrawal.is_some() {
            let signed = self.withdrawal_for(host)?;
            return Some(Request::Petition(Rdata(signed.bytes().into())));
        }

        let page = self.petition.page();
        let petition = self.petition.id();
        match self.words.get(host).map(|word| &word.answer) {
            None | Some(PetitionAnswer::Unknown(_) | PetitionAnswer::NotTaken(_)) => {
                Some(Request::Petition(Rdata(self.petition.bytes().into())))
            }
            Some(PetitionAnswer::Waiting(_)) => {
                Some(Request::Fate(PetitionStateRequest { page, petition }))
            }
            Some(_) => None,
        }
    }

    /// Encodes the row for storage.
    pub fn encode(&self) -> Vec<u8> {
        let words = self.words.iter().map(|(host, word)| RawHostResponse {
            host: host.raw(),
            at: word.at,
            answer: word.answer.clone(),
        });
        let withdrawal = self.withdrawal.as_ref().map(|withdrawal| RawWithdrawal {
            at: withdrawal.at,
            signed: Rdata(withdrawal.signed.bytes().into()),
        });
        let mut words: Vec<RawHostResponse> = words.collect();
        words.sort_compact_by_key(|word| word.host);

        codec::encode(&RawSentPetition {
            kept: self.kept,
            petition: Rdata(self.petition.bytes().into()),
            words,
            withdrawal,
        })
    }

    /// Decodes a stored row. The checksum of its file has been verified.
    ///
    /// # Errors
    /// [`SentRefusal`].
    pub fn decode(bytes: &[u8]) -> Result<SentPetition, SentRefusal> {
        let RawSentPetition { kept, petition, words, withdrawal } =
            codec::decode(bytes, SENT_BYTES_MAX)?;
        if words.len() > PETITION_HOSTS_MAX {
            return Err(SentRefusal::ManyHosts(words.len()));
        }
        let word = |raw: RawHostResponse| {
            Ok((PublicKey::admit(raw.host)?, Word { at: raw.at, answer: raw.answer }))
        };
        let words: BTreeMap<PublicKey, Word> =
            words.into_iter().map(word).collect::<Result<_, SentRefusal>>()?;
        let petition = Petition::reopen(&petition.0)?;

        let reopen = |raw: RawWithdrawal| {
            let signed = Refusal::reopen(&raw.signed.0).ok();
            let signed = signed.filter(|refusal| refusal.withdraws(&petition));
            let signed = signed.ok_or(SentRefusal::Withdrawal)?;
            Ok::<_, SentRefusal>(Withdrawal { signed, at: raw.at, informed: BTreeSet::new() })
        };
        let withdrawal = withdrawal.map(reopen).transpose()?;

        Ok(SentPetition {
            petition,
            kept,
            words,
            tries: HostRetrySchedule::default(),
            stage: None,
            stage_host: None,
            withdrawal,
        })
    }
}

/// Whether a petition received at this time has expired.
fn has_expired(received: u64, now: u64) -> bool {
    now >= received.saturating_add(PETITION_LIFE.as_secs())
}

/// The maximum size of a row: a petition in its envelope, the answers of all hosts, and a withdrawal.
const SENT_BYTES_MAX: usize = PETITION_BYTES_MAX
    + ENVELOPE_BYTES
    + (PETITION_HOSTS_MAX + 1) * (PETITION_ANSWER_BYTES_MAX + 64)
    + 128;

/// A stored row.
#[derive(Serialize, Deserialize)]
struct RawSentPetition {
    kept: u64,
    petition: Rdata,
    /// Sorted by host.
    words: Vec<RawHostResponse>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    withdrawal: Option<RawWithdrawal>,
}

#[derive(Serialize, Deserialize)]
struct RawWithdrawal {
    at: u64,
    signed: Rdata,
}

#[derive(Serialize, Deserialize)]
struct RawHostResponse {
    host: RawKey,
    at: u64,
    answer: PetitionAnswer,
}

display_message!(OutboxRefusal);

impl OutboxRefusal {
    pub fn message(&self) -> Message {
        let message = match self {
            OutboxRefusal::Known(state) => message!("this request was sent before, and is {state}")
                .step(step!("See "["djdns request status"])),
            OutboxRefusal::Full => {
                message!("{PETITIONS_SENT_MAX} requests to this page are waiting for a decision")
                    .step("Wait until some are decided")
            }
        };
        message.joined(". ")
    }
}

#[cfg(test)]
mod tests;
