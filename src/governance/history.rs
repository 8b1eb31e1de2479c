//! The past of a page: seals that operations may be based on, and outcomes of ended operations.
//!
//! Windows are measured in seal time (G10). This module does not decide which operations are open;
//! it only reports how each ended, so that none disappears silently.

use std::ops::RangeInclusive;

use djdns_base::{
    id::{Id, Kind},
    key::PublicKey,
};
use djdns_page::{
    Head, Page,
    codec::fields::{FieldReader, FieldWriter},
};
use imbl::{OrdMap, OrdSet, Vector};
use serde::{Deserialize, Serialize};

use super::tally::Tally;
use crate::limits::{CLOSED_KEPT_MAX, OPERATION_LIFE, USED_SLOTS_KEPT_MAX};

/// How an operation ended (G10).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
pub enum Outcome {
    #[error("it was sealed at height {0}")]
    Sealed(u64),
    #[error("it was superseded at height {height}: {by} was sealed in its place")]
    Superseded { height: u64, by: Id },
    #[error(
        "it expired at height {0}: 30 days of seal time had passed since the seal it is based on"
    )]
    Expired(u64),
    #[error("its author left the page by height {0}")]
    AuthorGone(u64),
    #[error("it is no longer valid with the participants and parameters of height {0}")]
    Impossible(u64),
}

/// A slot of an author, for an operation or a batch, with the seal on which its occupant is based.
type UsedSlot = (Id, PublicKey, Kind, u32);

/// How an operation ended, with its last tally.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct EndedOperation {
    pub outcome: Outcome,
    /// The operation's author, if known here; none for a batch.
    pub author: Option<PublicKey>,
    /// None for a batch: each of its operations has its own.
    pub tally: Option<Tally>,
}

/// The past of a page, as far as it still matters.
#[derive(Clone, Debug, Default)]
#[cfg_attr(test, derive(PartialEq))]
pub(crate) struct Past {
    /// The newest seal, and those that an operation may still be based on.
    seals: OrdMap<Id, Head>,
    by_time: OrdSet<(u64, Id)>,
    /// The participants that joined under one of these seals, with its time.
    joined: OrdMap<PublicKey, u64>,
    /// Earlier values of `open_operations_max`, by the time of the seal that replaced each.
    slots_until: OrdMap<u64, u32>,
    /// The slots that authors used under these seals, the newest [`USED_SLOTS_KEPT_MAX`], in order.
    used: OrdSet<UsedSlot>,
    used_order: Vector<UsedSlot>,
    /// How operations and batches ended, the newest [`CLOSED_KEPT_MAX`].
    closed: OrdMap<Id, EndedOperation>,
    order: Vector<Id>,
}

impl Past {
    /// The past of a page with only this seal.
    pub(crate) fn new(head: Head) -> Past {
        let mut past = Past::default();
        past.seal(head);
        past
    }

    /// Remembers a new seal, and forgets those that no open operation can be based on.
    pub(crate) fn seal(&mut self, head: Head) {
        self.seals.insert(head.seal, head);
        self.by_time.insert((head.time, head.seal));
        while let Some((time, seal)) = self.by_time.get_min().copied() {
            if !has_expired(time, head.time) {
                break;
            }
            self.by_time.remove(&(time, seal));
            self.seals.remove(&seal);
        }
    }

    /// The part of the past that follows from the seals. Which operations have ended is known only to nodes that had them.
    pub(super) fn without_outcomes(&self) -> Past {
        Past { closed: OrdMap::new(), order: Vector::new(), ..self.clone() }
    }

    /// Remembers how a seal changed the participants and parameters.
    pub(crate) fn note_order(&mut self, before: &Page, after: &Page) {
        let time = after.head().time;
        let mut new = before.roster().differing_keys(after.roster());
        new.retain(|key| before.roster().power(key).is_none());
        let known = self.joined.iter().filter(|(_, joined)| !has_expired(**joined, time));
        self.joined = known.map(|(key, joined)| (*key, *joined)).collect();
        self.joined.extend(new.into_iter().map(|key| (key, time)));
        let [max, now] = [before, after].map(|page| page.parameters().open_operations_max);
        if max != now {
            let known = self.slots_until.iter().filter(|(until, _)| !has_expired(**until, time));
            self.slots_until = known.map(|(until, max)| (*until, *max)).collect();
            self.slots_until.insert(time, max);
        }
    }

    /// Remembers that a participant joined under the seal of this time.
    pub(crate) fn note_joined(&mut self, key: PublicKey, time: u64) {
        self.joined.insert(key, time);
    }

    /// Remembers the value that `open_operations_max` had until the seal of this time.
    pub(crate) fn note_slots(&mut self, until: u64, max: u32) {
        self.slots_until.insert(until, max);
    }

    /// Adds the used slots and outcomes that an earlier past knew, as older than all that are known
    /// here.
    pub(crate) fn remember(&mut self, earlier: &Past) {
        for (base, author, kind, slot) in &earlier.used_order {
            self.note_used(*base, *author, *kind, *slot);
        }
        let mut newer = Vector::new();
        let mut closed = OrdMap::new();
        std::mem::swap(&mut self.order, &mut newer);
        std::mem::swap(&mut self.closed, &mut closed);
        for (past, order) in [(&earlier.closed, &earlier.order), (&closed, &newer)] {
            for id in order {
                if let Some(ended) = past.get(id) {
                    let known = self.closed.get(id).copied();
                    self.note(*id, known.unwrap_or(*ended));
                }
            }
        }
    }

    /// Whether this participant took part under every seal from that of `base_time` on. Statements
    /// that an author signed before it left have ended, also for a copy that receives them after
    /// the author joined again (G10).
    pub(crate) fn takes_part_since(&self, author: &PublicKey, base_time: u64) -> bool {
        self.joined.get(author).is_none_or(|joined| *joined <= base_time)
    }

    /// The time of the seal under which a key last joined, also if it has left since. Known for 30 days of seal time.
    pub(crate) fn joined_at(&self, key: &PublicKey) -> Option<u64> {
        self.joined.get(key).copied()
    }

    /// The least `open_operations_max` under every seal from that of `base_time` on; `now` is that
    /// of the newest (G10).
    pub(crate) fn slots_since(&self, base_time: u64, now: u32) -> u32 {
        let past = self.slots_until.iter().filter(|(until, _)| **until > base_time);
        past.map(|(_, max)| *max).fold(now, u32::min)
    }

    /// The time of the oldest of the `count` newest seals, or 0 if operations may be based on fewer.
    pub(super) fn oldest_time_of(&self, count: usize) -> u64 {
        self.by_time.iter().nth_back(count - 1).map_or(0, |(time, _)| *time)
    }

    /// The time of a seal, if an operation may still be based on it.
    pub(crate) fn time(&self, seal: &Id) -> Option<u64> {
        Some(self.seals.get(seal)?.time)
    }

    /// The newest seal with a time of at most `due`, if this author's statements based on it count
    /// as well as those based on the newest.
    pub(crate) fn due(&self, author: &PublicKey, due: u64) -> Option<Id> {
        let (time, seal) = self.by_time.range(..=(due, Id::from_bytes([0xff; 32]))).next_back()?;
        let is_same = self.slots_until.keys().all(|until| until <= time);
        (is_same && self.takes_part_since(author, *time)).then_some(*seal)
    }

    /// A seal of this page, as far back as an operation may still be based on it.
    pub(crate) fn head(&self, seal: &Id) -> Option<Head> {
        self.seals.get(seal).copied()
    }

    /// The oldest of these seals whose time is at least `time`.
    pub(crate) fn first_head_since(&self, time: u64) -> Option<Head> {
        let (_, seal) = self.by_time.range((time, Id::ZERO)..).next()?;
        self.head(seal)
    }

    /// All of these seals, in no meaningful order.
    pub(crate) fn heads(&self) -> impl Iterator<Item = Head> {
        self.seals.values().copied()
    }

    /// Remembers that this author used a slot under this seal.
    pub(crate) fn note_used(&mut self, base: Id, author: PublicKey, kind: Kind, slot: u32) {
        let used = (base, author, kind, slot);
        if self.used.insert(used).is_some() {
            return;
        }
        self.used_order.push_back(used);
        while self.used_order.len() > USED_SLOTS_KEPT_MAX {
            if let Some(oldest) = self.used_order.pop_front() {
                self.used.remove(&oldest);
            }
        }
    }

    /// Whether a slot was used, by an open or an ended statement, as far as that is remembered.
    pub(crate) fn is_used(&self, base: Id, author: PublicKey, kind: Kind, slot: u32) -> bool {
        self.used.contains(&(base, author, kind, slot))
    }

    /// Remembers the outcome of a batch, or of an operation of which nothing else is known.
    pub(crate) fn close(&mut self, id: Id, outcome: Outcome) {
        self.note(id, EndedOperation { outcome, author: None, tally: None });
    }

    /// Remembers the outcome of an operation, with its author and tally.
    pub(crate) fn note(&mut self, id: Id, ended: EndedOperation) {
        if self.closed.insert(id, ended).is_none() {
            self.order.push_back(id);
        }
        while self.order.len() > CLOSED_KEPT_MAX {
            if let Some(oldest) = self.order.pop_front() {
                self.closed.remove(&oldest);
            }
        }
    }

    /// The outcome of an operation or batch, if it ended and that is still remembered.
    pub(crate) fn outcome(&self, id: &Id) -> Option<Outcome> {
        Some(self.closed.get(id)?.outcome)
    }

    /// The outcome of an operation or batch, with its last tally.
    pub(crate) fn ended(&self, id: &Id) -> Option<EndedOperation> {
        self.closed.get(id).copied()
    }

    /// The ended operations and batches in a range of ids, newest first.
    pub(crate) fn ended_in_id_range(&self, range: RangeInclusive<Id>) -> Vec<&Id> {
        let found: Vec<&Id> = self.closed.range(range.clone()).map(|(id, _)| id).take(2).collect();
        match found.len() {
            // Only several need the order, which takes a pass over all.
            2 => self.order.iter().rev().filter(|id| range.contains(id)).collect(),
            _ => found,
        }
    }

    /// Whether no outcome was forgotten that is newer than the seal of this height.
    pub(crate) fn remembers_outcomes_above(&self, height: u64) -> bool {
        // A batch, and an operation that builds on a late one, can end with the height of an earlier seal.
        let is_older = |ended: EndedOperation| {
            ended.tally.is_some() && matches!(ended.outcome, Outcome::Sealed(at) if at <= height)
        };
        self.order.len() < CLOSED_KEPT_MAX || self.closed().any(|(_, ended)| is_older(ended))
    }

    /// Ended operations and batches, newest first.
    pub(crate) fn closed(&self) -> impl Iterator<Item = (&Id, EndedOperation)> {
        self.order.iter().rev().filter_map(|id| Some((id, self.ended(id)?)))
    }
}

impl Past {
    /// Writes the past into a checkpoint.
    pub(super) fn write_checkpoint(&self, to: &mut FieldWriter) {
        let Past { seals, by_time: _, joined, slots_until, used: _, used_order, closed, order } =
            self;
        to.write_list_len(seals.len());
        for head in seals.values() {
            to.write_u64(head.height);
            to.write_id(&head.seal);
            to.write_u64(head.time);
        }
        to.write_list_len(joined.len());
        for (key, time) in joined {
            to.write_key(key);
            to.write_u64(*time);
        }
        to.write_list_len(slots_until.len());
        for (until, max) in slots_until {
            to.write_u64(*until);
            to.write_u64((*max).into());
        }
        to.write_list_len(used_order.len());
        for (base, author, kind, slot) in used_order {
            to.write_id(base);
            to.write_key(author);
            to.write_byte(*kind as u8);
            to.write_u64((*slot).into());
        }
        to.write_list_len(order.len());
        for (id, ended) in order.iter().filter_map(|id| closed.get_key_value(id)) {
            to.write_id(id);
            ended.write_checkpoint(to);
        }
    }

    /// Reads what [`Past::write_checkpoint`] wrote.
    pub(super) fn read_checkpoint(from: &mut FieldReader) -> Option<Past> {
        let mut past = Past::default();
        for _ in 0..from.read_u64()? {
            let head =
                Head { height: from.read_u64()?, seal: from.read_id()?, time: from.read_u64()? };
            past.seals.insert(head.seal, head);
            past.by_time.insert((head.time, head.seal));
        }
        for _ in 0..from.read_u64()? {
            past.note_joined(from.read_key()?, from.read_u64()?);
        }
        for _ in 0..from.read_u64()? {
            past.note_slots(from.read_u64()?, from.read_u32()?);
        }
        for _ in 0..from.read_u64()? {
            let base = from.read_id()?;
            let author = from.read_key()?;
            let kind = Kind::from_tag(from.read_byte()?)?;
            past.note_used(base, author, kind, from.read_u32()?);
        }
        for _ in 0..from.read_u64()? {
            past.note(from.read_id()?, EndedOperation::read_checkpoint(from)?);
        }
        Some(past)
    }
}

impl Outcome {
    /// Writes it into a cache.
    pub fn write_fields(&self, to: &mut FieldWriter) {
        let (tag, height, by) = match self {
            Outcome::Sealed(height) => (0, height, None),
            Outcome::Superseded { height, by } => (1, height, Some(by)),
            Outcome::Expired(height) => (2, height, None),
            Outcome::AuthorGone(height) => (3, height, None),
            Outcome::Impossible(height) => (4, height, None),
        };
        to.write_byte(tag);
        to.write_u64(*height);
        to.write_optional_id(by);
    }

    /// Reads what [`Outcome::write_fields`] wrote.
    pub fn read_fields(from: &mut FieldReader) -> Option<Outcome> {
        Some(match (from.read_byte()?, from.read_u64()?, from.read_optional_id()?) {
            (0, height, None) => Outcome::Sealed(height),
            (1, height, Some(by)) => Outcome::Superseded { height, by },
            (2, height, None) => Outcome::Expired(height),
            (3, height, None) => Outcome::AuthorGone(height),
            (4, height, None) => Outcome::Impossible(height),
            _ => return None,
        })
    }
}

impl EndedOperation {
    fn write_checkpoint(&self, to: &mut FieldWriter) {
        self.outcome.write_fields(to);
        to.write_bool(self.author.is_some());
        self.author.iter().for_each(|author| to.write_key(author));
        to.write_bool(self.tally.is_some());
        if let Some(Tally { approve, reject, total, approvers }) = self.tally {
            for sum in [approve, reject, total] {
                to.write_u64(sum as u64);
                to.write_u64((sum >> 64) as u64);
            }
            to.write_u64(approvers.into());
        }
    }

    fn read_checkpoint(from: &mut FieldReader) -> Option<EndedOperation> {
        let outcome = Outcome::read_fields(from)?;
        let author = if from.read_bool()? { Some(from.read_key()?) } else { None };
        if !from.read_bool()? {
            return Some(EndedOperation { outcome, author, tally: None });
        }
        let mut sum = || Some(u128::from(from.read_u64()?) | u128::from(from.read_u64()?) << 64);
        let approve = sum()?;
        let reject = sum()?;
        let total = sum()?;
        let tally = Some(Tally { approve, reject, total, approvers: from.read_u32()? });
        Some(EndedOperation { outcome, author, tally })
    }
}

/// Whether a statement based on a seal of `base_time` has expired at `seal_time` (G10).
pub fn has_expired(base_time: u64, seal_time: u64) -> bool {
    seal_time.saturating_sub(base_time) >= OPERATION_LIFE.as_secs()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn head(height: u64, time: u64) -> Head {
        Head { height, seal: Id::hash(&[&height.to_be_bytes()]), time }
    }

    #[test]
    fn a_seal_may_be_named_for_thirty_days_of_seal_time() {
        let life = OPERATION_LIFE.as_secs();
        let mut past = Past::new(head(0, 100));
        past.seal(head(1, 100 + life - 1));
        assert_eq!(past.time(&head(0, 0).seal), Some(100));
        past.seal(head(2, 100 + life));
        assert_eq!(past.time(&head(0, 0).seal), None);
        assert_eq!(past.time(&head(1, 0).seal), Some(99 + life));
        assert_eq!([99, 100, 101].map(|now| has_expired(100, now + life)), [false, true, true]);
    }

    #[test]
    fn what_ended_is_remembered_up_to_a_limit() {
        let id = |n: usize| Id::hash(&[&n.to_be_bytes()]);
        let mut past = Past::new(head(0, 0));
        for n in 0..=CLOSED_KEPT_MAX {
            assert_eq!(past.outcome(&id(0)).is_some(), n > 0, "{n}");
            past.close(id(n), Outcome::Sealed(n as u64));
        }
        assert_eq!(past.outcome(&id(0)), None);
        assert_eq!(past.outcome(&id(1)), Some(Outcome::Sealed(1)));
        assert_eq!(past.closed().next().map(|(id, _)| *id), Some(id(CLOSED_KEPT_MAX)));
        assert_eq!(past.closed().count(), CLOSED_KEPT_MAX);
        assert!(!past.remembers_outcomes_above(0));
    }
}
