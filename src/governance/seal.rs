//! Seals: the numbered records of a page's state, with their certificates (S1, S2).
//!
//! Defines the records, the exact quorum, and the check of a certificate. [`super::sealing`]
//! decides what a seal may contain; the consensus engine decides which node proposes when.

use std::{
    borrow::Cow,
    collections::{BTreeMap, BTreeSet},
};

use djdns_base::{
    id,
    id::{Id, Kind},
    key::{KeyRefusal, PublicKey, RawKey, SecretKey, Signature},
};
use djdns_page::{Head, Page, codec, codec::CodecRefusal, entry::Rdata};
use serde::{Deserialize, Serialize};

use super::{
    presence::Presence,
    statement::{Statement, StatementRefusal},
};
use crate::limits::{BASIS_POINTS, SEAL_BYTES_MAX};

/// A seal; its id is the hash of these fields.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Seal {
    pub page: Id,
    pub height: u64,
    /// The id of the seal below; at height 1 the page id.
    pub previous: Id,
    /// Seconds since 1970 (UTC).
    pub time: u64,
    /// The root of the state after it (P9).
    pub state_root: Id,
    /// The hash of [`Contents`].
    pub contents: Id,
}

/// The statements that a seal applies, by their ids (S4).
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Contents {
    /// Sorted.
    pub presences: Vec<Id>,
    /// In the order in which they apply.
    pub operations: Vec<Id>,
    /// The statements that the operations rest on: batches and ballots, sorted.
    pub batches: Vec<Id>,
    pub ballots: Vec<Id>,
}

/// A node's commit to a seal, for the seats that it signs for.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Commit {
    pub node: RawKey,
    /// The participants whose seats these are, sorted. None: all that [`Certificate::with_seats`] finds.
    pub seats: Vec<RawKey>,
    pub signature: Signature,
}

/// The commits to a seal (S1).
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Certificate {
    /// The round of consensus in which it was committed.
    pub round: u32,
    /// Sorted by node.
    pub commits: Vec<Commit>,
    /// Signed presences that the commits rely on and that the seal below does not contain, sorted.
    pub presences: Vec<Rdata>,
}

/// A seal with everything that proves it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SealRecord {
    pub seal: Seal,
    pub contents: Contents,
    pub certificate: Certificate,
}

/// The steps in which nodes vote (S3).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[repr(u8)]
pub enum Step {
    Prevote = 1,
    Precommit = 2,
}

/// Why a certificate does not prove its seal.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CertificateRefusal {
    #[error("invalid key: {0}")]
    Key(#[from] KeyRefusal),
    #[error(
        "the seal's signatures, or the participants that one is for, are not sorted or have duplicates"
    )]
    NotSorted,
    #[error("participant {0} is counted twice among the seal's signers")]
    SeatTwice(PublicKey),
    #[error("{0} is counted among the seal's signers, but is not a participant")]
    NoSeat(PublicKey),
    #[error(
        "node {node} signed the seal for {participant}, but is not that participant's sealing node"
    )]
    OtherNode { node: PublicKey, participant: PublicKey },
    #[error("the seal has a wrong signature from node {0}")]
    Signature(PublicKey),
    #[error("invalid enclosed presence: {0}")]
    Presence(#[from] StatementRefusal),
    #[error(
        "a statement attached to the seal is not a participant's node settings (presence) for this page"
    )]
    NoPresence,
    #[error(
        "the seal comes with node settings that {0} signed before leaving and rejoining the page"
    )]
    BeforeJoining(PublicKey),
    #[error(
        "the seal comes with outdated node settings of {0}: they are not newer than those on the page"
    )]
    OldPresence(PublicKey),
    #[error(
        "too few participants signed: the seats that signed hold {signed} of {total} power; a seal needs {quorum}"
    )]
    NoQuorum { signed: u64, quorum: u64, total: u64 },
}

/// The least power that commits a seal: `ceil(track2_bp * T / 10000)` (S3).
pub fn quorum(track2_bp: u16, total: u64) -> u64 {
    // T < 2^31 and bp <= 10000 leave the product far below 2^64.
    (u64::from(track2_bp) * total).div_ceil(u64::from(BASIS_POINTS))
}

impl Seal {
    /// The seal's id.
    pub fn id(&self) -> Id {
        Id::of(Kind::Seal, &codec::encode(self))
    }

    /// The seal's place in the chain.
    pub fn head(&self) -> Head {
        Head { height: self.height, seal: self.id(), time: self.time }
    }

    /// A node's vote on it.
    pub fn sign(&self, node: &SecretKey, round: u32, step: Step) -> Signature {
        node.sign(Kind::Vote, &self.page, &self.encode_vote_body(round, step))
    }

    fn encode_vote_body(&self, round: u32, step: Step) -> Vec<u8> {
        codec::encode(&(self.height, round, step as u8, self.id()))
    }
}

impl Contents {
    /// The hash that the seal names.
    pub fn root(&self) -> Id {
        Id::hash(&[b"djdns/1/contents/", &codec::encode(self)])
    }

    /// The ids of all statements that the seal lists.
    pub fn ids(&self) -> impl Iterator<Item = &Id> {
        [&self.presences, &self.operations, &self.batches, &self.ballots].into_iter().flatten()
    }

    /// Whether the seal lists a statement. In lists that are not sorted, which no valid seal has, it may be missed.
    pub(crate) fn lists_statement(&self, id: &Id) -> bool {
        let sorted = [&self.presences, &self.batches, &self.ballots];
        sorted.iter().any(|ids| ids.binary_search(id).is_ok()) || self.operations.contains(id)
    }

    /// Whether the seal applies no statement: then it only advances the time.
    pub fn is_empty(&self) -> bool {
        self.presences.is_empty() && self.operations.is_empty()
    }
}

impl SealRecord {
    /// The bytes as stored and sent.
    pub fn encode(&self) -> Vec<u8> {
        codec::encode(self)
    }

    /// Reads a record in its one encoding. This proves nothing yet.
    ///
    /// # Errors
    /// [`CodecRefusal`].
    pub fn decode(bytes: &[u8]) -> Result<SealRecord, CodecRefusal> {
        codec::decode(bytes, SEAL_BYTES_MAX)
    }
}

/// Returns the operation that added a participant, none for a founder. `None` for a key that does
/// not take part.
type AdmissionLookup<'a> = dyn Fn(&PublicKey) -> Option<Option<Id>> + 'a;

/// Returns the node in a participant's sealed presence. It is called in the order of the roster.
pub(super) type OrderedSeatNodeLookup<'a> = &'a mut dyn FnMut(&PublicKey) -> Option<RawKey>;

/// The node that a presence names.
pub(super) fn presence_node(presence: &Statement) -> Option<RawKey> {
    presence.as_presence()?.node.first().copied()
}

/// What the check of a certificate needs of a presence. A whole statement takes thirty times the memory.
#[derive(Clone, Copy)]
pub(super) struct PresenceNode {
    pub sequence: u64,
    pub node: Option<RawKey>,
}

impl PresenceNode {
    /// `None` if the statement is no presence.
    pub(super) fn from_statement(statement: &Statement) -> Option<PresenceNode> {
        Some(PresenceNode {
            sequence: statement.as_presence()?.sequence,
            node: presence_node(statement),
        })
    }
}

/// Returns the node in a participant's sealed presence, in any order.
type SeatNodeLookup<'a> = dyn Fn(&PublicKey) -> Option<PresenceNode> + 'a;

/// The nodes that presences name, by participant. Checks nothing.
pub(super) fn nodes_from_presences(presences: &[Rdata]) -> BTreeMap<PublicKey, PresenceNode> {
    let statements = presences.iter().filter_map(|bytes| Statement::reopen(&bytes.0).ok());
    statements
        .filter_map(|statement| {
            Some((statement.author(), PresenceNode::from_statement(&statement)?))
        })
        .collect()
}

/// The nodes that may sign for each participant at one height (S2).
pub struct Seats<'a> {
    joined_by: Box<AdmissionLookup<'a>>,
    sealed: Box<SeatNodeLookup<'a>>,
    enclosed: BTreeMap<PublicKey, PresenceNode>,
}

impl<'a> Seats<'a> {
    /// Seats with their sealed presences, from a roster or from an excerpt of a state.
    pub fn new(
        joined_by: impl Fn(&PublicKey) -> Option<Option<Id>> + 'a,
        sealed: &'a dyn Fn(&PublicKey) -> Option<Statement>,
    ) -> Seats<'a> {
        Seats::with_nodes(joined_by, move |key| PresenceNode::from_statement(&sealed(key)?))
    }

    pub(super) fn with_nodes(
        joined_by: impl Fn(&PublicKey) -> Option<Option<Id>> + 'a,
        sealed: impl Fn(&PublicKey) -> Option<PresenceNode> + 'a,
    ) -> Seats<'a> {
        Seats {
            joined_by: Box::new(joined_by),
            sealed: Box::new(sealed),
            enclosed: BTreeMap::new(),
        }
    }

    /// Adds presences that are not sealed yet. Until a newer one is sealed, both are valid.
    ///
    /// # Errors
    /// The first statement that is not a newer presence of this page.
    pub(crate) fn enclose(
        mut self,
        page: &Id,
        presences: &[Rdata],
    ) -> Result<Self, CertificateRefusal> {
        if !presences.is_sorted_by(|a, b| a < b) {
            return Err(CertificateRefusal::NotSorted);
        }
        for bytes in presences {
            let statement = Statement::admit(&bytes.0)?;
            let Some(presence) = statement.as_presence().filter(|_| statement.page() == *page)
            else {
                return Err(CertificateRefusal::NoPresence);
            };
            let author = statement.author();
            let joined_by = presence.joined_by.first().copied();
            if (self.joined_by)(&author).is_some_and(|joined| joined != joined_by) {
                return Err(CertificateRefusal::BeforeJoining(author));
            }
            if (self.sealed)(&author).is_some_and(|sealed| sealed.sequence >= presence.sequence) {
                return Err(CertificateRefusal::OldPresence(author));
            }
            self.enclosed
                .extend(PresenceNode::from_statement(&statement).map(|named| (author, named)));
        }
        Ok(self)
    }

    /// Whether `node` may sign for the seat of `participant`.
    pub fn holds(&self, node: &PublicKey, participant: &PublicKey) -> bool {
        let names = |named: PresenceNode| named.node == Some(node.raw());
        self.enclosed.get(participant).copied().is_some_and(names)
            || (self.sealed)(participant).is_some_and(names)
    }
}

impl Certificate {
    /// The participants whose seats the certificate lists, sorted. Checks nothing.
    pub fn seats(&self) -> Vec<PublicKey> {
        let seats = self.commits.iter().flat_map(|commit| &commit.seats);
        let mut seats: Vec<PublicKey> =
            seats.filter_map(|seat| PublicKey::admit(*seat).ok()).collect();
        seats.sort_unstable();
        seats
    }

    /// [`Certificate::seats`] of a certificate that was checked. It does not decompress each key again.
    pub(super) fn checked_seats(&self) -> Vec<PublicKey> {
        let seats = self.commits.iter().flat_map(|commit| &commit.seats);
        let mut seats: Vec<PublicKey> = seats.copied().map(PublicKey::from_prevalidated).collect();
        seats.sort_unstable();
        seats
    }

    /// Whether a commit leaves out its seats.
    pub fn is_short(&self) -> bool {
        self.commits.iter().any(|commit| commit.seats.is_empty())
    }

    /// The certificate with the seats that commits leave out. `page` is the page as sealed below; `sealed` gives its
    /// sealed presences. Such a commit is for each participant whose enclosed presence names the node, or whose sealed
    /// one does if none is enclosed.
    pub fn with_seats(
        &self,
        page: &Page,
        sealed: &dyn Fn(&PublicKey) -> Option<Statement>,
    ) -> Cow<'_, Certificate> {
        if !self.is_short() {
            return Cow::Borrowed(self);
        }
        let enclosed = nodes_from_presences(&self.presences);
        let mut whole = self.clone();
        self.for_each_unlisted_seat(
            page,
            &enclosed,
            &mut |key| presence_node(&sealed(key)?),
            &mut |at, _, key| {
                whole.commits[at].seats.push(key.raw());
            },
        );
        whole.commits.iter_mut().for_each(|commit| commit.seats.sort_unstable());
        Cow::Owned(whole)
    }

    /// Visits the seats that commits leave out: the index of the commit, the position in the roster, and the participant.
    fn for_each_unlisted_seat(
        &self,
        page: &Page,
        enclosed: &BTreeMap<PublicKey, PresenceNode>,
        sealed_node: OrderedSeatNodeLookup,
        visit: &mut dyn FnMut(usize, usize, &PublicKey),
    ) {
        for (position, (participant, _)) in page.roster().iter().enumerate() {
            let enclosed = enclosed.get(participant);
            let node = enclosed.map_or_else(|| sealed_node(participant), |named| named.node);
            let Some(node) = node else { continue };
            let order = |commit: &Commit| id::compare(&commit.node.0, &node.0);
            if let Ok(at) = self.commits.binary_search_by(order)
                && self.commits[at].seats.is_empty()
            {
                visit(at, position, participant);
            }
        }
    }

    /// The certificate without the seats that [`Certificate::with_seats`] finds again, if it lists more than
    /// `listed_max`.
    #[must_use]
    pub fn shortened(
        self,
        listed_max: usize,
        page: &Page,
        sealed: &dyn Fn(&PublicKey) -> Option<Statement>,
    ) -> Certificate {
        let listed: usize = self.commits.iter().map(|commit| commit.seats.len()).sum();
        if listed <= listed_max {
            return self;
        }
        let mut short = self.clone();
        short.commits.iter_mut().for_each(|commit| commit.seats.clear());
        let found = short.with_seats(page, sealed).into_owned();
        let mut whole = self;
        for (commit, found) in whole.commits.iter_mut().zip(found.commits) {
            if commit.seats == found.seats {
                commit.seats.clear();
            }
        }
        whole
    }

    /// Checks that seats with enough power committed to `seal`, each once, through their nodes.
    /// `page` is the page as sealed below; `sealed` gives its sealed presences. Returns the
    /// participants whose seats signed.
    ///
    /// # Errors
    /// The first [`CertificateRefusal`] found.
    pub fn check(
        &self,
        seal: &Seal,
        page: &Page,
        sealed: &dyn Fn(&PublicKey) -> Option<Statement>,
    ) -> Result<BTreeSet<PublicKey>, CertificateRefusal> {
        let has_signed =
            self.verify_signed_seats(seal, page, sealed, &mut |key| presence_node(&sealed(key)?))?;
        let seats = page.roster().iter().zip(has_signed);
        Ok(seats.filter_map(|((key, _), has_signed)| has_signed.then_some(*key)).collect())
    }

    /// [`Certificate::check`], which returns for each row of the roster whether it has signed.
    ///
    /// It accepts and refuses as [`Certificate::signers`] does after [`Certificate::with_seats`]. But the roster's keys were
    /// checked before, and a seat that was found by its presence is known to be held by the node.
    pub(super) fn verify_signed_seats(
        &self,
        seal: &Seal,
        page: &Page,
        sealed: &dyn Fn(&PublicKey) -> Option<Statement>,
        sealed_node: OrderedSeatNodeLookup,
    ) -> Result<Vec<bool>, CertificateRefusal> {
        let roster = page.roster();
        let joined_by = |key: &PublicKey| page.seat(key).map(|seat| seat.joined_by);
        let seats = Seats::new(joined_by, sealed).enclose(&seal.page, &self.presences)?;
        if !self.commits.is_sorted_by(|a, b| a.node < b.node) {
            return Err(CertificateRefusal::NotSorted);
        }
        let mut unlisted = vec![Vec::new(); self.commits.len()];
        if self.is_short() {
            self.for_each_unlisted_seat(
                page,
                &seats.enclosed,
                sealed_node,
                &mut |at, position, _| {
                    unlisted[at].push(position);
                },
            );
        }
        let vote = seal.encode_vote_body(self.round, Step::Precommit);
        let mut has_signed = vec![false; roster.len()];
        let mut count = |position: usize| {
            let is_twice = std::mem::replace(&mut has_signed[position], true);
            let twice = is_twice.then(|| roster.iter().nth(position)).flatten();
            twice.map_or(Ok(()), |(key, _)| Err(CertificateRefusal::SeatTwice(*key)))
        };
        for (commit, unlisted) in self.commits.iter().zip(unlisted) {
            let node = PublicKey::admit(commit.node)?;
            let is_empty = commit.seats.is_empty() && unlisted.is_empty();
            if is_empty || !commit.seats.is_sorted_by(|a, b| a < b) {
                return Err(CertificateRefusal::NotSorted);
            }
            unlisted.into_iter().try_for_each(&mut count)?;
            for seat in &commit.seats {
                let participant = PublicKey::from_prevalidated(*seat);
                let Some(position) = roster.position(&participant) else {
                    return Err(CertificateRefusal::NoSeat(PublicKey::admit(*seat)?));
                };
                if !seats.holds(&node, &participant) {
                    return Err(CertificateRefusal::OtherNode { node, participant });
                }
                count(position)?;
            }
            node.verify(Kind::Vote, &seal.page, &vote, &commit.signature)
                .map_err(|_| CertificateRefusal::Signature(node))?;
        }
        let signers = roster.iter().zip(&has_signed).filter(|(_, has_signed)| **has_signed);
        let signed = signers.map(|((_, power), _)| u64::from(power)).sum();
        let total = roster.total();
        let quorum = quorum(page.parameters().track2_bp, total);
        if signed < quorum {
            return Err(CertificateRefusal::NoQuorum { signed, quorum, total });
        }
        Ok(has_signed)
    }

    /// The participants whose seats signed, each through a node that may sign for it. Does not
    /// check that they hold a quorum.
    ///
    /// # Errors
    /// The first [`CertificateRefusal`] found.
    pub fn signers(
        &self,
        seal: &Seal,
        seats: &Seats,
    ) -> Result<BTreeSet<PublicKey>, CertificateRefusal> {
        if !self.commits.is_sorted_by(|a, b| a.node < b.node) {
            return Err(CertificateRefusal::NotSorted);
        }
        let vote = seal.encode_vote_body(self.round, Step::Precommit);
        let mut signers = BTreeSet::new();
        for commit in &self.commits {
            let node = PublicKey::admit(commit.node)?;
            if commit.seats.is_empty() || !commit.seats.is_sorted_by(|a, b| a < b) {
                return Err(CertificateRefusal::NotSorted);
            }
            for seat in &commit.seats {
                let participant = PublicKey::admit(*seat)?;
                if (seats.joined_by)(&participant).is_none() {
                    return Err(CertificateRefusal::NoSeat(participant));
                }
                if !seats.holds(&node, &participant) {
                    return Err(CertificateRefusal::OtherNode { node, participant });
                }
                if !signers.insert(participant) {
                    return Err(CertificateRefusal::SeatTwice(participant));
                }
            }
            node.verify(Kind::Vote, &seal.page, &vote, &commit.signature)
                .map_err(|_| CertificateRefusal::Signature(node))?;
        }
        Ok(signers)
    }
}

impl Presence {
    /// The node that seals for this seat. Its key was checked with the presence: decompressing it
    /// again for each of a hundred thousand seats would take a second.
    pub fn node(&self) -> Option<PublicKey> {
        Some(PublicKey::from_prevalidated(*self.node.first()?))
    }
}

#[cfg(test)]
mod tests {
    use djdns_page::genesis::reaches;

    use super::*;

    /// S3 accepts: exactly the quorum, at every total up to a thousand and every allowed threshold
    /// of interest.
    /// S3 refuses: one less.
    #[test]
    fn the_quorum_is_exact_at_every_total() {
        for bp in [6666, 6667, 7000, 7001, 9999, 10_000] {
            for total in 1..=1000u64 {
                let q = quorum(bp, total);
                assert!(reaches(q.into(), bp, total.into()), "{bp} {total}");
                assert!(!reaches(u128::from(q) - 1, bp, total.into()), "{bp} {total}");
                assert!(q <= total);
                // Two quorums overlap in at least 2q - T: this much must lie for a fork.
                assert!(2 * q - total >= 1, "{bp} {total}");
            }
        }
        assert_eq!(quorum(7000, 5), 4);
        assert_eq!(quorum(7000, 10), 7);
        assert_eq!(quorum(6666, 3), 2);
        assert_eq!(quorum(10_000, (1 << 31) - 1), (1 << 31) - 1);
    }
}
