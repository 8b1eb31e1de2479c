//! Forks: seals that contradict the ones held here, and the operator's decisions about them (T4).
//!
//! A valid seal is evidence of a fork when another seal is held at its height. It stops the page
//! until the operator says which of the two is the page's. That decision is kept: from then on no
//! other seal of that height stops the page. Callers check a seal before they pass it in.
//!
//! Keys that have lost their power can sign a rival of an old seal at any time. Such a rival is
//! kept apart, and stops nothing.

use std::{
    collections::{BTreeMap, HashSet},
    time::Duration,
};

use djdns_base::{id::Id, key::PublicKey, time::Timestamp};
use djdns_page::{codec, codec::CodecRefusal};
use serde::{Deserialize, Serialize};

use super::{
    Governance,
    seal::{SealRecord, quorum},
};
use crate::limits::{DECISION_BYTES_MAX, FORKS_KEPT_MAX};

/// How long any rival of a seal stops its page (choice: the time in which most machines meet).
const RECENT_SEAL_WINDOW: Duration = Duration::from_hours(7 * 24);

/// Whether a seal with this date is so new that any rival counts.
pub(super) fn is_recent(sealed: u64, now: Timestamp) -> bool {
    now < Timestamp(sealed) + RECENT_SEAL_WINDOW
}

/// Whether a rival seal stops a page: the held seal of its height is recent, or its signers can block seals anyway.
pub fn rival_freezes_page(page: &Governance, rival: &SealRecord, now: Timestamp) -> bool {
    if page.seal_at(rival.seal.height).is_some_and(|own| is_recent(own.time, now)) {
        return true;
    }

    let commits = &rival.certificate.commits;
    let has_signed =
        |node: &PublicKey| commits.binary_search_by_key(&node.raw(), |commit| commit.node).is_ok();
    let seats = page.seat_nodes().filter(|(_, nodes)| nodes.iter().flatten().any(has_signed));
    let signed: u64 = seats.map(|(power, _)| power).sum();

    let total = page.page().roster().total();
    total - signed < quorum(page.page().parameters().track2_bp, total)
}

/// The operator's choice of one among several seals of a height. It stays on this machine.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Decision {
    pub height: u64,
    pub seal: Id,
    /// The seal that was held until then, which may be chosen again; [`Id::ZERO`] if there was
    /// none.
    pub against: Id,
    /// The greatest height of the page when seals were dropped for this decision or an earlier one;
    /// 0 if none were.
    pub stood: u64,
}

/// The forks of one page, and the decisions about them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Forks {
    /// Includes a seal that the operator chose, until it is held and afterwards.
    records: Vec<SealRecord>,
    /// The operator's decisions, by height.
    decided: BTreeMap<u64, Decision>,
    /// Rivals that do not stop the page, each with whether the user has dismissed it.
    ignored: Vec<(SealRecord, bool)>,
}

impl Decision {
    pub fn encode(&self) -> Vec<u8> {
        codec::encode(self)
    }

    /// Reads a decision.
    ///
    /// # Errors
    /// [`CodecRefusal`]: the bytes are not a decision.
    pub fn decode(bytes: &[u8]) -> Result<Decision, CodecRefusal> {
        codec::decode(bytes, DECISION_BYTES_MAX)
    }
}

impl Forks {
    /// Keeps a seal as evidence, unless it is kept already. Returns whether it is new. A dishonest
    /// quorum can sign any number of seals, and one is proof enough: so at most [`FORKS_KEPT_MAX`]
    /// undecided ones are kept, and as many of each decided height.
    pub fn keep(&mut self, record: &SealRecord) -> bool {
        let decided = self.decided.get(&record.seal.height);
        let counts_with = |kept: &&SealRecord| match decided {
            Some(_) => kept.seal.height == record.seal.height,
            None => !self.decided.contains_key(&kept.seal.height),
        };
        let is_full = self.records.iter().filter(counts_with).count() >= FORKS_KEPT_MAX;
        if is_full || self.record(&record.seal.id()).is_some() {
            return false;
        }
        self.records.push(record.clone());
        true
    }

    /// Keeps a rival that does not stop the page. Returns whether it is new.
    pub fn record_ignored_rival(&mut self, record: SealRecord, is_dismissed: bool) -> bool {
        let is_new = self.can_ignore_more() && self.record(&record.seal.id()).is_none();
        if is_new {
            self.ignored.push((record, is_dismissed));
        }
        is_new
    }

    pub fn can_ignore_more(&self) -> bool {
        self.ignored.len() < FORKS_KEPT_MAX
    }

    /// The rivals that do not stop the page, each with whether the user has dismissed it.
    pub fn ignored_rivals(&self) -> &[(SealRecord, bool)] {
        &self.ignored
    }

    /// Notes that the user has confirmed the held history up to a height.
    pub fn dismiss_up_to(&mut self, height: u64) {
        for (record, is_dismissed) in &mut self.ignored {
            *is_dismissed |= record.seal.height <= height;
        }
    }

    /// [`Forks::records`] and the ignored rivals.
    pub fn all_rivals(&self) -> impl Iterator<Item = &SealRecord> {
        self.records.iter().chain(self.ignored.iter().map(|(record, _)| record))
    }

    /// Restores a record that was kept before.
    pub fn restore(&mut self, record: SealRecord) {
        if self.record(&record.seal.id()).is_none() {
            self.records.push(record);
        }
    }

    /// Remembers a decision, in place of an earlier one about the same height.
    pub fn decide(&mut self, decision: Decision) {
        self.decided.insert(decision.height, decision);
    }

    /// All kept records, including seals that the operator chose.
    pub fn records(&self) -> &[SealRecord] {
        &self.records
    }

    /// The record of a seal, if it is kept.
    pub fn record(&self, seal: &Id) -> Option<&SealRecord> {
        self.all_rivals().find(|record| record.seal.id() == *seal)
    }

    /// All evidence, including that about heights with a decision.
    pub fn evidence(&self) -> impl Iterator<Item = &SealRecord> {
        let is_other =
            |record: &&SealRecord| self.decided(record.seal.height) != Some(&record.seal.id());
        self.all_rivals().filter(is_other)
    }

    /// The undecided evidence: it stops the page, and is sent to peers.
    pub fn open(&self) -> impl Iterator<Item = &SealRecord> {
        self.records.iter().filter(|record| !self.decided.contains_key(&record.seal.height))
    }

    /// The undecided evidence with the lowest height.
    pub fn lowest(&self) -> Option<&SealRecord> {
        self.open().min_by_key(|record| record.seal.height)
    }

    /// Whether the page is stopped by evidence.
    pub fn is_open(&self) -> bool {
        self.open().next().is_some()
    }

    /// Whether a seal is kept as evidence.
    pub fn has(&self, seal: &Id) -> bool {
        self.evidence().any(|record| record.seal.id() == *seal)
    }

    /// The seal that the operator chose at a height.
    pub fn decided(&self, height: u64) -> Option<&Id> {
        self.decided.get(&height).map(|decision| &decision.seal)
    }

    /// All decisions, from the lowest height on.
    pub fn decisions(&self) -> impl Iterator<Item = Decision> {
        self.decided.values().copied()
    }

    /// A decision about a height after `from` and up to `to` whose chosen seal is not among
    /// `shown`.
    pub fn missing(&self, from: u64, to: u64, shown: &HashSet<Id>) -> Option<Decision> {
        let passed =
            self.decided.values().filter(|decision| (from + 1..=to).contains(&decision.height));
        passed.copied().find(|decision| !shown.contains(&decision.seal))
    }

    /// Whether a seal may be admitted: the operator did not choose another one of its height.
    pub fn allow(&self, height: u64, seal: &Id) -> bool {
        self.decided(height).is_none_or(|decided| decided == seal)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::seal::{Certificate, Contents, Seal};

    /// A seal of a height; `n` tells seals of one height apart.
    fn seal(height: u64, n: u64) -> SealRecord {
        let contents = Contents::default();
        let seal = Seal {
            page: Id::ZERO,
            height,
            previous: Id::ZERO,
            time: n,
            contents: contents.root(),
            state_root: Id::ZERO,
        };
        SealRecord { seal, contents, certificate: Certificate::default() }
    }

    fn decision(height: u64, seal: Id) -> Decision {
        Decision { height, seal, against: Id::ZERO, stood: 0 }
    }

    /// T4 accepts: evidence stops a page until the operator decides, and other evidence of that
    /// height does not stop it again.
    /// T4 refuses: a decision about one height used for another.
    #[test]
    fn a_decision_is_of_its_height_and_lasts() {
        let mut forks = Forks::default();
        let held = seal(4, 0).seal.id();
        let other = seal(4, 1);
        assert!(forks.keep(&other) && !forks.keep(&other));
        assert!(forks.is_open() && forks.allow(4, &held) && forks.allow(4, &other.seal.id()));
        forks.decide(decision(4, held));
        assert!(!forks.is_open());
        assert!(forks.allow(4, &held) && !forks.allow(4, &other.seal.id()));
        assert!(forks.keep(&seal(4, 2)), "it is kept all the same");
        assert!(!forks.is_open());
        assert!(forks.keep(&seal(9, 1)) && forks.keep(&seal(7, 1)));
        assert_eq!(forks.lowest(), Some(&seal(7, 1)));
        assert_eq!(forks.evidence().count(), 4);
        forks.decide(decision(4, other.seal.id()));
        assert!(!forks.allow(4, &held) && forks.allow(4, &other.seal.id()));
        assert!(!forks.has(&other.seal.id()), "it is the page's now");
        assert_eq!(forks.record(&other.seal.id()), Some(&other));
    }

    #[test]
    fn a_chain_past_a_decision_must_contain_its_seal() {
        let mut forks = Forks::default();
        let [ours, other] = [seal(4, 0), seal(4, 1)].map(|record| record.seal.id());
        forks.decide(decision(4, ours));
        let check = |from: u64, to: u64, shown: &[Id], expect: bool| {
            let shown = shown.iter().copied().collect();
            assert_eq!(forks.missing(from, to, &shown).is_none(), expect, "{from} {to}");
        };
        check(3, 9, &[], false);
        check(3, 4, &[other], false);
        check(3, 4, &[other, ours], true);
        check(4, 9, &[other], true);
        check(0, 3, &[], true);
    }

    #[test]
    fn decided_forks_leave_space_for_open_forks() {
        let mut forks = Forks::default();
        let mut fill = |height: u64| {
            (0..20).filter(|n| forks.keep(&seal(height, *n))).count() == FORKS_KEPT_MAX
        };
        assert!(fill(1));
        assert!(!fill(2));
        forks.decide(decision(1, Id::ZERO));
        let kept = (0..20).filter(|n| forks.keep(&seal(1, 100 + n))).count();
        assert_eq!(kept, 0, "as many of a decided height");
        assert!((0..20).filter(|n| forks.keep(&seal(2, *n))).count() == FORKS_KEPT_MAX);
        assert_eq!(forks.open().count(), FORKS_KEPT_MAX);
    }
}
