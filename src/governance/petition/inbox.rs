//! The inbox of one page: its waiting petitions, decided ones, and quotas (G13).
//!
//! Callers pass the time, by the node's own clock: petitions are no part of the page's state, so no
//! two nodes need agree on them. Callers also store the inbox.

use std::collections::{BTreeMap, BTreeSet};

pub use djdns_base::util::quota::Source;
use djdns_base::{
    id::Id,
    key::{PublicKey, RawKey},
    util::{quota::SenderQuotas, sort::CompactSort},
};
use djdns_page::{
    codec,
    codec::{CodecRefusal, tagged},
    entry::{Rdata, RecordSet},
};
use serde::{Deserialize, Serialize};

use super::{Petition, PetitionRefusal, Refusal, request::RequestKey};
use crate::{limits::*, operation::Change, statement::Statement};

/// The petitions to one page.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Inbox {
    rows: BTreeMap<Id, Row>,
    /// The petitions in the places that are kept for owners.
    of_owners: BTreeSet<Id>,
    /// The version of its entry with which each petition was last compared.
    examined: BTreeMap<Id, Id>,
    by_author: BTreeSet<(RawKey, Id)>,
    /// The refusals of petitions that are taken up all the same, until their operations are final or have lost.
    objections: BTreeMap<Id, Refusal>,
}

/// One petition and its outcome.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Row {
    pub petition: Petition,
    pub source: Source,
    /// When it arrived, in seconds since 1970 by this node's clock.
    pub received: u64,
    pub verdict: Option<Verdict>,
}

/// The decision about a petition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// A participant proposed this operation for it.
    TakenUp(Id),
    Refused(Refusal),
}

/// The state of a petition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Fate {
    Waiting,
    TakenUp(Id),
    Refused(Refusal),
    /// No participant decided in time.
    Expired,
}

/// Why a petition or a decision is not added to the inbox.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum InboxRefusal {
    Known(&'static str),
    KeyQuota,
    AddressQuota,
    Full,
    TooOld(u64),
    FromTheFuture(u64),
    Unknown(Id),
    Decided(&'static str),
    OtherThanAsked,
}

/// Why bytes are not a row of an inbox.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RowRefusal {
    #[error("invalid encoding: {0}")]
    Codec(#[from] CodecRefusal),
    #[error("invalid petition or refusal: {0}")]
    Petition(#[from] PetitionRefusal),
    #[error("the stored IP address of a petition's sender has an invalid length of {0} bytes")]
    Source(usize),
    #[error("a stored petition has {0} decisions, but can have only one")]
    ManyVerdicts(usize),
}

impl Fate {
    /// The state as one word, in tables and JSON.
    pub fn word(&self) -> &'static str {
        match self {
            Fate::Waiting => "waiting",
            Fate::TakenUp(_) => "taken up",
            Fate::Refused(_) => "refused",
            Fate::Expired => "expired",
        }
    }
}

impl Inbox {
    /// Adds a petition that [`Petition::judge`] accepted for the page, at `now`. When the inbox is
    /// full it drops the oldest expired petitions, then the oldest decided ones, and returns them;
    /// a waiting petition is never dropped. If its author owns the name, the petition takes a place that strangers cannot take.
    ///
    /// # Errors
    /// [`InboxRefusal`]; nothing has changed then.
    pub fn admit(
        &mut self,
        petition: Petition,
        source: Source,
        is_owners: bool,
        now: u64,
    ) -> Result<Vec<Id>, InboxRefusal> {
        self.admit_counting(petition, source, source, is_owners, now)
    }

    /// [`Inbox::admit`] for a zone file by the job whose zone file was granted last. Like the control socket, it has no quota per
    /// address, which a few corrected commits would use up.
    ///
    /// # Errors
    /// As [`Inbox::admit`].
    pub fn admit_from_job(
        &mut self,
        petition: Petition,
        source: Source,
        now: u64,
    ) -> Result<Vec<Id>, InboxRefusal> {
        self.admit_counting(petition, source, Source::Local, false, now)
    }

    fn admit_counting(
        &mut self,
        petition: Petition,
        source: Source,
        counted: Source,
        is_owners: bool,
        now: u64,
    ) -> Result<Vec<Id>, InboxRefusal> {
        if let Some(row) = self.rows.get(&petition.id()) {
            return Err(InboxRefusal::Known(row.fate(now).word()));
        }
        check_date(petition.asking().created, now)?;
        self.check_quotas(&petition, counted, is_owners, now)?;
        let dropped = self.choose_evictions(is_owners, now).ok_or(InboxRefusal::Full)?;
        for id in &dropped {
            self.remove(id);
        }
        self.restore_with_ownership(
            Row { petition, source, received: now, verdict: None },
            is_owners,
        );
        Ok(dropped)
    }

    /// Notes that `operation` proposes the change that the petition asks for. `sets` is the present entry with that change.
    ///
    /// # Errors
    /// [`InboxRefusal`]; nothing has changed then.
    pub fn record_proposal(
        &mut self,
        petition: &Id,
        operation: &Statement,
        sets: &[RecordSet],
        now: u64,
    ) -> Result<(), InboxRefusal> {
        let row = self.waiting_row_mut(petition, now)?;
        let asking = row.petition.asking();
        let change = operation.as_operation().map(|operation| &operation.change);
        let is_asked = match (row.petition.joining(), change) {
            (None, Some(Change::SetEntry(set))) => set.owner == asking.owner && set.sets == sets,
            (Some(_), Some(Change::SetRoster(set))) => row.petition.is_granted_by(&set.change),
            _ => false,
        };
        if !is_asked {
            return Err(InboxRefusal::OtherThanAsked);
        }
        row.verdict = Some(Verdict::TakenUp(operation.id()));
        Ok(())
    }

    /// Lets a petition be taken up again, because the operation that proposed it ended without becoming final.
    pub fn reopen(&mut self, petition: &Id) {
        if let Some(row) = self.rows.get_mut(petition)
            && matches!(row.verdict, Some(Verdict::TakenUp(_)))
        {
            row.verdict = None;
        }
    }

    /// Notes a participant's refusal, which [`Refusal::judge`] accepted for the page.
    ///
    /// # Errors
    /// [`InboxRefusal`]; nothing has changed then.
    pub fn refuse(&mut self, refusal: Refusal, now: u64) -> Result<(), InboxRefusal> {
        let row = self.waiting_row_mut(&refusal.petition(), now)?;
        row.verdict = Some(Verdict::Refused(refusal));
        Ok(())
    }

    /// Restores a stored row; its quotas were checked when it arrived.
    pub fn restore(&mut self, row: Row) {
        self.by_author.insert((row.petition.author().raw(), row.petition.id()));
        self.rows.insert(row.petition.id(), row);
    }

    /// [`Inbox::restore`] for a row whose author may own the name.
    pub fn restore_with_ownership(&mut self, row: Row, is_owners: bool) {
        self.of_owners.extend(is_owners.then(|| row.petition.id()));
        self.restore(row);
    }

    /// Drops a row.
    pub fn remove(&mut self, petition: &Id) {
        if let Some(row) = self.rows.remove(petition) {
            self.by_author.remove(&(row.petition.author().raw(), *petition));
        }
        self.objections.remove(petition);
        self.of_owners.remove(petition);
        self.examined.remove(petition);
    }

    /// Notes that a petition is compared with this version of its entry. Returns whether that is the first time.
    pub fn mark_compared_with_version(&mut self, petition: &Id, version: Id) -> bool {
        self.examined.insert(*petition, version) != Some(version)
    }

    /// All rows, in no meaningful order.
    pub fn iter(&self) -> impl Iterator<Item = &Row> {
        self.rows.values()
    }

    /// The rows of one author, ordered by id.
    pub fn rows_by_author(&self, author: PublicKey) -> impl Iterator<Item = &Row> {
        let ids = (author.raw(), Id::ZERO)..=(author.raw(), Id::from_bytes([u8::MAX; 32]));
        self.by_author.range(ids).filter_map(|(_, id)| self.rows.get(id))
    }

    /// The rows whose ids start with these hexadecimal digits, ordered by id.
    pub fn rows_with_id_prefix(&self, prefix: &str) -> impl Iterator<Item = &Row> {
        let rows = Id::range_for_hex_prefix(prefix).map(|ids| self.rows.range(ids));
        rows.into_iter().flatten().map(|(_, row)| row)
    }

    /// Notes that a petition is taken up by an operation, although it was refused or withdrawn.
    pub fn overrule_refusal(&mut self, refusal: Refusal, operation: Id) {
        if let Some(row) = self.rows.get_mut(&refusal.petition()) {
            row.verdict = Some(Verdict::TakenUp(operation));
            self.objections.insert(refusal.petition(), refusal);
        }
    }

    /// The refusal that an operation has overruled.
    pub fn overruled_refusal(&self, petition: &Id) -> Option<&Refusal> {
        self.objections.get(petition)
    }

    /// Each overruled refusal, with its row and the operation.
    pub fn overruled_refusals(&self) -> impl Iterator<Item = (&Refusal, &Row, Id)> {
        self.objections.iter().filter_map(|(id, refusal)| {
            let row = self.rows.get(id)?;
            let Some(Verdict::TakenUp(operation)) = row.verdict else { return None };
            Some((refusal, row, operation))
        })
    }

    /// Replaces a row that had an objection by the row with its lasting verdict.
    pub fn resolve_overruled_refusal(&mut self, row: Row) {
        self.objections.remove(&row.petition.id());
        self.restore(row);
    }

    /// A value that changes whenever a petition is decided.
    pub fn decisions_fingerprint(&self) -> Id {
        let decided = self.rows.iter().filter(|(_, row)| row.verdict.is_some());
        Id::hash(&decided.map(|(id, _)| &id.as_bytes()[..]).collect::<Vec<&[u8]>>())
    }

    /// The row of a petition.
    pub fn row(&self, petition: &Id) -> Option<&Row> {
        self.rows.get(petition)
    }

    /// All rows, in order of arrival.
    pub fn rows(&self) -> Vec<&Row> {
        let mut rows: Vec<&Row> = self.rows.values().collect();
        rows.sort_compact_by_key(|row| (row.received, row.petition.id()));
        rows
    }

    fn waiting_row_mut(&mut self, petition: &Id, now: u64) -> Result<&mut Row, InboxRefusal> {
        let row = self.rows.get_mut(petition).ok_or(InboxRefusal::Unknown(*petition))?;
        match row.fate(now) {
            Fate::Waiting => Ok(row),
            other => Err(InboxRefusal::Decided(other.word())),
        }
    }

    /// The rows of owners, or of strangers.
    fn rows_by_ownership(&self, is_owners: bool) -> impl Iterator<Item = (&Id, &Row)> {
        self.rows.iter().filter(move |(id, _)| self.of_owners.contains(*id) == is_owners)
    }

    fn check_quotas(
        &self,
        petition: &Petition,
        source: Source,
        is_owners: bool,
        now: u64,
    ) -> Result<(), InboxRefusal> {
        let author = petition.author();
        let group = source.group();
        let mut taken = 0;
        let mut of_address = 0;
        let mut of_key = Vec::new();
        // A withdrawn row counts for its address, or for its owner. Otherwise sending and withdrawing would push out all decided rows.
        let is_withdrawn = |row: &Row| {
            !row.has_expired(now)
                && row.refusal().is_some_and(|refusal| refusal.withdraws(&row.petition))
        };
        for (_, row) in self
            .rows_by_ownership(is_owners)
            .filter(|(_, row)| row.is_waiting(now) || is_withdrawn(row))
        {
            if row.is_waiting(now) {
                taken += quota_cost(&row.petition);
            }
            // The control socket has no address to count by, and a user who may write to it could also remove the inbox.
            if group.is_some() && row.source.group() == group {
                of_address += quota_cost(&row.petition);
            }
            if row.petition.author() == author && (is_owners || row.is_waiting(now)) {
                of_key.push(&row.petition);
            }
        }
        // A large request gets all its places, or none.
        let request = RequestKey::from_petition(petition);
        let is_first =
            |_: &usize| of_key.iter().all(|other| RequestKey::from_petition(other) != request);
        let following =
            petition.asking().large_request_size().filter(is_first).map_or(0, |count| count - 1);
        of_address += if group.is_some() { following } else { 0 };

        let free = rows_max(is_owners).saturating_sub(taken + following);
        let is_over_key_quota = if is_owners {
            // A share of the free places, so that a few owners cannot shut out the others.
            let share = (free / 8).clamp(1, PETITIONS_PER_OWNER_MAX);
            of_key.iter().map(|other| quota_cost(other)).sum::<usize>() >= share
        } else {
            exceeds_request_limits(petition, &of_key)
        };
        let per_address =
            SenderQuotas::from_free_slots(free).per_address.max(PETITIONS_PER_ADDRESS_MAX);
        if is_over_key_quota {
            Err(InboxRefusal::KeyQuota)
        } else if !is_owners && of_address >= per_address {
            Err(InboxRefusal::AddressQuota)
        } else if quota_cost(petition) > free {
            Err(InboxRefusal::Full)
        } else {
            Ok(())
        }
    }

    /// The petitions to drop so that one more fits; `None` when all of them still wait. Strangers never push out the decided
    /// petitions of owners, which could then be sent again.
    fn choose_evictions(&self, is_owners: bool, now: u64) -> Option<Vec<Id>> {
        let of_owners = self.of_owners.len();
        let count = if is_owners { of_owners } else { self.rows.len() - of_owners };
        let missing = (count + 1).saturating_sub(rows_max(is_owners));
        if missing == 0 {
            return Some(Vec::new());
        }
        let mut over: Vec<(bool, u64, Id)> = self
            .rows_by_ownership(is_owners)
            .filter(|(_, row)| !row.is_waiting(now))
            .map(|(id, row)| (!row.has_expired(now), row.received, *id))
            .collect();
        over.sort_compact();
        let dropped = over.get(..missing)?;
        Some(dropped.iter().map(|(.., id)| *id).collect())
    }
}

fn rows_max(is_owners: bool) -> usize {
    if is_owners { OWNERS_PETITIONS_MAX } else { PETITIONS_MAX }
}

fn quota_cost(petition: &Petition) -> usize {
    petition.bytes().len().div_ceil(PETITION_SLOT_BYTES)
}

/// Whether a petition begins one request too many, or is one part too many. `waiting` are the petitions of its author.
fn exceeds_request_limits(petition: &Petition, waiting: &[&Petition]) -> bool {
    let mut requests: BTreeMap<RequestKey, usize> = BTreeMap::new();
    for other in waiting {
        *requests.entry(RequestKey::from_petition(other)).or_default() += 1;
    }
    match requests.get(&RequestKey::from_petition(petition)) {
        Some(parts) => petition.message().part.is_none_or(|part| *parts >= part.count),
        None => requests.len() >= PETITIONS_PER_KEY_MAX,
    }
}

impl Row {
    pub fn is_waiting(&self, now: u64) -> bool {
        self.verdict.is_none() && !self.has_expired(now)
    }

    pub fn refusal(&self) -> Option<&Refusal> {
        match &self.verdict {
            Some(Verdict::Refused(refusal)) => Some(refusal),
            _ => None,
        }
    }

    /// The petition's state at `now`.
    pub fn fate(&self, now: u64) -> Fate {
        match &self.verdict {
            Some(Verdict::TakenUp(operation)) => Fate::TakenUp(*operation),
            Some(Verdict::Refused(refusal)) => Fate::Refused(refusal.clone()),
            None if self.has_expired(now) => Fate::Expired,
            None => Fate::Waiting,
        }
    }

    /// When it expires without a decision, in seconds since 1970.
    pub fn expires(&self) -> u64 {
        self.received.saturating_add(PETITION_LIFE.as_secs())
    }

    /// Whether its time is over, decided or not.
    fn has_expired(&self, now: u64) -> bool {
        now >= self.expires()
    }

    /// The row as stored.
    pub fn encode(&self) -> Vec<u8> {
        let verdict = self.verdict.iter().map(|verdict| match verdict {
            Verdict::TakenUp(operation) => RawVerdict::TakenUp(*operation),
            Verdict::Refused(refusal) => RawVerdict::Refused(Rdata(refusal.bytes().into())),
        });
        codec::encode(&RawRow {
            received: self.received,
            source: Rdata(self.source.octets().into()),
            petition: Rdata(self.petition.bytes().into()),
            verdict: verdict.collect(),
        })
    }

    /// Reads a stored row, from a file whose checksum proves it unchanged.
    ///
    /// # Errors
    /// [`RowRefusal`].
    pub fn decode(bytes: &[u8]) -> Result<Row, RowRefusal> {
        let RawRow { received, source, petition, verdict } = codec::decode(bytes, ROW_BYTES_MAX)?;
        let petition = Petition::reopen(&petition.0)?;
        let verdict = match &verdict[..] {
            [] => None,
            [RawVerdict::TakenUp(operation)] => Some(Verdict::TakenUp(*operation)),
            [RawVerdict::Refused(refusal)] => Some(Verdict::Refused(Refusal::reopen(&refusal.0)?)),
            several => return Err(RowRefusal::ManyVerdicts(several.len())),
        };
        let source = Source::read(&source.0).ok_or(RowRefusal::Source(source.0.len()))?;
        Ok(Row { petition, source, received, verdict })
    }
}

/// Bytes of a row: a petition and a refusal in their envelopes, and a little more.
const ROW_BYTES_MAX: usize = PETITION_BYTES_MAX + REFUSAL_BYTES_MAX + 2 * ENVELOPE_BYTES + 128;

/// A row as stored.
#[derive(Serialize, Deserialize)]
struct RawRow {
    received: u64,
    /// The octets of an address; empty for the control socket.
    source: Rdata,
    petition: Rdata,
    /// One verdict or none.
    verdict: Vec<RawVerdict>,
}

tagged! {
    /// A verdict as stored.
    pub(crate) enum RawVerdict {
        1 => TakenUp(Id),
        2 => Refused(Rdata),
    }
}

/// Checks the author's date. The author's clock may be wrong, but an old petition must not return
/// after its outcome was forgotten.
fn check_date(created: u64, now: u64) -> Result<(), InboxRefusal> {
    let age = now.saturating_sub(created);
    let ahead = created.saturating_sub(now);
    if age >= PETITION_LIFE.as_secs() {
        return Err(InboxRefusal::TooOld(age));
    }
    if ahead > PETITION_AHEAD_MAX.as_secs() {
        return Err(InboxRefusal::FromTheFuture(ahead));
    }
    Ok(())
}

#[cfg(test)]
mod tests;
