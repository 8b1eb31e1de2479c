//! The newest seal of a light copy, and how a later seal is verified without the roster (N12, T1, T3, T6).
//!
//! A state cannot list its participants, so a light copy knows only the founders and the signers of seals that it has
//! seen. It checks each proof by the proof's own excerpt, from the genesis or from a seal that it has verified. That
//! alone would trust participants who have left long ago. Therefore the next seal must also have a quorum at the held
//! seal, as for a whole copy. Only seats that the light copy does not know are taken to have signed.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
};

use djdns_base::{
    id::Id,
    key::{PublicKey, RawKey},
    time::Timestamp,
};
use djdns_page::{
    Head, Roll, Seat,
    genesis::{Genesis, Parameters},
    parameters_key, participant_key,
    trie::Excerpt,
};
use serde::{Deserialize, Serialize};

use super::{
    attest::Attestation,
    chain::{ChainProof, ChainRefusal, TrustedSeal},
    forks::is_recent,
    known_seal::KnownSeal,
    seal::{Seal, quorum},
    statement::Statement,
};
use crate::limits::{ATTESTATION_LIFE, LIGHT_SEATS_MAX, SEALS_REPLAYED_MAX};

/// A verified seal, or the genesis.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct VerifiedSealHead {
    pub height: u64,
    pub id: Id,
    /// Seconds since 1970 (UTC).
    pub time: u64,
    pub state_root: Id,
}

/// A participant under one seal.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct KnownSeat {
    key: RawKey,
    power: u32,
    /// The operation that added the participant; none for a founder.
    joined_by: Vec<Id>,
    /// The sequence number of its sealed presence, if it has one.
    sequence: Vec<u64>,
}

/// The known part of the roster under one seal.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct KnownRoster {
    quorum: u64,
    /// The power of all participants, known or not.
    total: u64,
    /// Sorted by key.
    seats: Vec<KnownSeat>,
}

/// The newest seal of a light copy.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LightSealState {
    pub newest: VerifiedSealHead,
    /// The seal from which `newest` was proved. The next proof usually starts there too.
    foot: VerifiedSealHead,
    genesis: VerifiedSealHead,
    /// The parameters under which the seal was decided.
    pub parameters: Parameters,
    /// The seats that signed, under the seal below.
    signers: KnownRoster,
    /// The node that signed for each of these seats.
    nodes: Vec<RawKey>,
    /// The seats of `signers` and `others` under the seal itself, once they were fetched. At most one item.
    fetched: Vec<KnownRoster>,
    /// Founders and signers of earlier seals, who may still be participants. The most recent signers come first.
    others: Vec<RawKey>,
    /// Heights and ids of the newest seals of this history, as far as they were seen. Sorted.
    history: Vec<(u64, Id)>,
}

/// Why proofs do not lead to a later seal.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum LightProofError {
    /// The peer's fault, if the proofs were requested from the genesis.
    #[error("invalid certificates: {0}")]
    Chain(Box<ChainRefusal>),
    /// The other history may have been signed by nodes that were replaced long ago.
    #[error("a peer has another seal at height {0}, so the page has two histories")]
    OtherHistory(u64),
    /// The seats that decided the held seal have also signed the other history (T4).
    #[error("the page is forked at height {0}")]
    Forked(u64),
    #[error(
        "a peer's seal at height {height} has too few known signers: they hold {signed} power, and {needed} is needed"
    )]
    TooFewKnown { height: u64, signed: u64, needed: u64 },
    #[error("a peer's seal at height {0} is not proved from the known seal")]
    NotFromKnownSeal(u64),
}

impl From<ChainRefusal> for LightProofError {
    fn from(refusal: ChainRefusal) -> LightProofError {
        LightProofError::Chain(Box::new(refusal))
    }
}

impl VerifiedSealHead {
    fn from_known(known: &TrustedSeal) -> VerifiedSealHead {
        let Head { height, seal, time } = known.head;
        VerifiedSealHead { height, id: seal, time, state_root: known.state_root }
    }

    fn known_on_page(&self, page: Id) -> TrustedSeal {
        let head = Head { height: self.height, seal: self.id, time: self.time };
        TrustedSeal { page, head, state_root: self.state_root }
    }
}

/// The excerpt that shows the signers of a proof's seal, under the seal right below it.
pub fn deciding_excerpt(proof: &ChainProof) -> &Excerpt {
    proof.below.first().map_or(&proof.known, |(_, excerpt)| excerpt)
}

impl KnownSeat {
    fn from_seat(key: &PublicKey, seat: &Seat) -> KnownSeat {
        let presence = seat.presence.as_deref().and_then(|bytes| Statement::reopen(bytes).ok());
        let sequence =
            presence.as_ref().and_then(Statement::as_presence).map(|presence| presence.sequence);
        KnownSeat {
            key: key.raw(),
            power: seat.power,
            joined_by: seat.joined_by.into_iter().collect(),
            sequence: sequence.into_iter().collect(),
        }
    }
}

impl KnownRoster {
    fn from_roll(roll: &Roll) -> KnownRoster {
        let mut seats: Vec<KnownSeat> =
            roll.seats.iter().map(|(key, seat)| KnownSeat::from_seat(key, seat)).collect();
        seats.sort_unstable_by_key(|seat| seat.key);
        let quorum = quorum(roll.parameters.track2_bp, roll.total);
        KnownRoster { quorum, total: roll.total, seats }
    }

    fn power(&self) -> u64 {
        self.seats.iter().map(|seat| u64::from(seat.power)).sum()
    }

    fn seat(&self, key: &RawKey) -> Option<&KnownSeat> {
        self.seats.binary_search_by_key(key, |seat| seat.key).ok().map(|at| &self.seats[at])
    }

    /// Checks that the signers of another seal have a quorum here (T1), if all unknown seats are among them.
    fn check_quorum(&self, signers: &KnownRoster, height: u64) -> Result<(), LightProofError> {
        let has_signed = |seat: &&KnownSeat| {
            signers.seat(&seat.key).is_some_and(|signer| {
                signer.joined_by == seat.joined_by && signer.sequence >= seat.sequence
            })
        };
        let signed = self.seats.iter().filter(has_signed).map(|seat| u64::from(seat.power)).sum();
        let unknown = self.total.saturating_sub(self.power());
        let needed = self.quorum.saturating_sub(unknown);
        if signed < needed {
            return Err(LightProofError::TooFewKnown { height, signed, needed });
        }
        Ok(())
    }
}

/// The heights and ids of a proof's seal, and of the seals below it that follow from its hash.
fn seal_ids_in_proof(proof: &ChainProof) -> Vec<(u64, Id)> {
    let previous = |seal: &Seal| (seal.height.saturating_sub(1), seal.previous);
    let below = proof.below.first().map(|(seal, _)| previous(seal));
    below.into_iter().chain([previous(&proof.seal), (proof.seal.height, proof.seal.id())]).collect()
}

impl LightSealState {
    /// The page as it was founded.
    pub fn genesis(genesis: &Genesis) -> LightSealState {
        let start = VerifiedSealHead::from_known(&TrustedSeal::genesis(genesis));
        let parameters = genesis.raw().parameters.clone();
        let total = genesis.roster().total();
        let quorum = quorum(parameters.track2_bp, total);
        let founders = genesis.roster().iter().map(|(key, _)| key.raw());
        LightSealState {
            newest: start,
            foot: start,
            genesis: start,
            parameters,
            signers: KnownRoster { quorum, total, seats: Vec::new() },
            nodes: Vec::new(),
            fetched: Vec::new(),
            others: founders.take(LIGHT_SEATS_MAX).collect(),
            history: Vec::new(),
        }
    }

    pub fn page(&self) -> Id {
        self.genesis.id
    }

    pub fn known_genesis(&self) -> TrustedSeal {
        self.genesis.known_on_page(self.page())
    }

    /// Whether the newest seal is this seal, or was proved directly from it.
    pub fn is_proved_from(&self, known: KnownSeal) -> bool {
        [self.newest, self.foot]
            .iter()
            .any(|seal| (seal.height, seal.id) == (known.height, known.id))
    }

    /// The height from which the newest seal is proved.
    pub fn proof_base_height(&self) -> u64 {
        self.foot.height
    }

    /// Whether the proof of the newest seal spans this height.
    pub fn proof_spans_height(&self, height: u64) -> bool {
        (self.foot.height..self.newest.height).contains(&height)
    }

    /// Whether the signers of the newest seal can still block seals (T4). `None` until their seats are fetched.
    fn can_signers_block(&self) -> Option<bool> {
        let now = self.fetched.first()?;
        let has_signed = |seat: &&KnownSeat| {
            self.signers.seat(&seat.key).is_some_and(|then| then.joined_by == seat.joined_by)
        };

        let kept: u64 = now.seats.iter().filter(has_signed).map(|seat| u64::from(seat.power)).sum();
        Some(now.total.saturating_sub(kept) < now.quorum)
    }

    /// Whether the signers of the newest seal have a quorum among the seats of an earlier seal.
    pub fn has_quorum_in(&self, roll: &Roll) -> bool {
        KnownRoster::from_roll(roll).check_quorum(&self.signers, self.newest.height).is_ok()
    }

    /// The power that signed, and the total power.
    pub fn signed(&self) -> (u64, u64) {
        (self.signers.power(), self.signers.total)
    }

    /// Whether this history has another seal at that height.
    pub fn contradicts(&self, height: u64, seal: &Id) -> bool {
        self.history.iter().any(|(at, id)| *at == height && id != seal)
    }

    /// The keys of the leaves that [`LightSealState::with_seats`] needs. Empty if there is nothing to fetch.
    pub fn missing_seats(&self) -> Vec<Id> {
        // A seal with more signers than the limit gets no seats at all, and is checked by its signers under the seal below.
        let signers = &self.signers.seats;
        if self.newest.height == 0 || !self.fetched.is_empty() || signers.len() > LIGHT_SEATS_MAX {
            return Vec::new();
        }
        let keys = signers.iter().map(|seat| &seat.key).chain(&self.others).take(LIGHT_SEATS_MAX);
        let leaves = keys.map(|key| participant_key(&PublicKey::from_prevalidated(*key)));
        leaves.chain([parameters_key()]).collect()
    }

    /// The participants that have signed seals or founded the page, the most recent signers first. Some may have left.
    pub fn known_participants(&self) -> impl Iterator<Item = PublicKey> {
        let keys = self.signers.seats.iter().map(|seat| &seat.key).chain(&self.others);
        keys.map(|key| PublicKey::from_prevalidated(*key))
    }

    /// The nodes that have signed the seal.
    pub fn signing_nodes(&self) -> impl Iterator<Item = PublicKey> {
        self.nodes.iter().filter_map(|key| PublicKey::admit(*key).ok())
    }

    /// The seal with the seats in these verified leaves of its own state. None if the state is malformed.
    pub fn with_seats(&self, leaves: BTreeMap<Id, &[u8]>) -> Option<LightSealState> {
        let roster = KnownRoster::from_roll(&Roll::from_leaves(leaves).ok()?);
        let others = self.others.iter().copied().filter(|key| roster.seat(key).is_some()).collect();
        Some(LightSealState { fetched: vec![roster], others, ..self.clone() })
    }

    /// Verifies a ladder of proofs. Returns its last seal, if that is higher than this seal.
    ///
    /// # Errors
    /// Any [`LightProofError`].
    pub fn follow(&self, proofs: &[ChainProof]) -> Result<Option<LightSealState>, LightProofError> {
        let Some(first) = proofs.first() else { return Ok(None) };
        let mut way = self.resolve_proof_base(first)?;
        for proof in &proofs[1..] {
            way.push(proof.check(&way[way.len() - 1])?);
        }
        let held = self.newest;
        let mut other_history = None;
        for (proof, foot) in proofs.iter().zip(&way) {
            let mut shown = seal_ids_in_proof(proof).into_iter();
            let Some((height, _)) = shown.find(|(at, id)| self.contradicts(*at, id)) else {
                continue;
            };
            if self
                .signers
                .check_quorum(&self.seal_of_verified_proof(proof, foot)?.signers, height)
                .is_ok()
            {
                return Err(LightProofError::Forked(height));
            }
            other_history.get_or_insert(height);
        }
        if let Some(height) = other_history {
            return Err(LightProofError::OtherHistory(height));
        }
        let Some(next) = proofs.iter().position(|proof| proof.seal.height > held.height) else {
            return Ok(None);
        };
        let seal = self.seal_of_verified_proof(&proofs[next], &way[next])?;
        // In these two cases the proof has shown the participants of the held seal themselves.
        if way[next].head.seal != held.id && proofs[next].seal.previous != held.id {
            let known = self.fetched.first().unwrap_or(&self.signers);
            known.check_quorum(&seal.signers, seal.newest.height)?;
        }
        match proofs.len() - 1 {
            last if last == next => Ok(Some(seal)),
            last => Ok(Some(seal.seal_of_verified_proof(&proofs[last], &way[last])?)),
        }
    }

    /// [`LightSealState::follow`] that guards against keys without power (T4, T9).
    ///
    /// The signers of the known seal may have lost their power by that very seal. So they cannot vouch for the next seal, which
    /// has to be proved from the known seal itself.
    pub fn verify_ladder_from_known_seal(
        &self,
        known: Option<KnownSeal>,
        proofs: &[ChainProof],
        now: Timestamp,
    ) -> Result<Option<LightSealState>, LightProofError> {
        let held = self.newest;
        let is_at_known = known.is_some_and(|known| known.id == held.id);
        let freezes = is_recent(held.time, now) || self.can_signers_block().unwrap_or(!is_at_known);

        let is_proved = |next: &ChainProof| {
            next.seal.previous == held.id || next.check(&held.known_on_page(self.page())).is_ok()
        };
        let next = proofs.iter().find(|proof| proof.seal.height > held.height);
        match self.follow(proofs) {
            Ok(Some(seal)) if is_at_known && !next.is_some_and(is_proved) => {
                Err(LightProofError::NotFromKnownSeal(seal.newest.height))
            }
            Err(LightProofError::Forked(height)) if !freezes => {
                Err(LightProofError::OtherHistory(height))
            }
            followed => followed,
        }
    }

    /// The verified seal from which the first proof starts, and the seal of that proof.
    fn resolve_proof_base(&self, first: &ChainProof) -> Result<Vec<TrustedSeal>, ChainRefusal> {
        let from = |start: &VerifiedSealHead| {
            let known = start.known_on_page(self.page());
            Ok(vec![known, first.check(&known)?])
        };
        let later = [&self.newest, &self.foot].into_iter().filter(|start| start.height > 0);
        later.map(from).find(Result::is_ok).unwrap_or_else(|| from(&self.genesis))
    }

    /// The seal of a proof that was checked from `foot`.
    fn seal_of_verified_proof(
        &self,
        proof: &ChainProof,
        foot: &TrustedSeal,
    ) -> Result<LightSealState, ChainRefusal> {
        let below = proof.below.first().map_or(*foot, |(seal, _)| TrustedSeal::seal(seal));
        let roll = Roll::read(deciding_excerpt(proof), &below.state_root);
        let roll = roll.map_err(|why| ChainRefusal::Roll { height: below.head.height, why })?;
        let commits = proof.certificate.commits.iter();
        let nodes: BTreeMap<&RawKey, RawKey> =
            commits.flat_map(|commit| commit.seats.iter().map(|key| (key, commit.node))).collect();
        let mut signers = KnownRoster::from_roll(&roll);
        signers.seats.retain(|seat| nodes.contains_key(&seat.key));
        let earlier = self.signers.seats.iter().map(|seat| &seat.key).chain(&self.others);
        let others = earlier.filter(|key| !nodes.contains_key(key)).take(LIGHT_SEATS_MAX);
        let history: BTreeSet<(u64, Id)> =
            self.history.iter().copied().chain(seal_ids_in_proof(proof)).collect();
        let forgotten = history.len().saturating_sub(SEALS_REPLAYED_MAX);
        Ok(LightSealState {
            newest: VerifiedSealHead::from_known(&TrustedSeal::seal(&proof.seal)),
            foot: VerifiedSealHead::from_known(foot),
            genesis: self.genesis,
            parameters: roll.parameters,
            nodes: signers.seats.iter().filter_map(|seat| nodes.get(&seat.key).copied()).collect(),
            signers,
            fetched: Vec::new(),
            others: others.copied().collect(),
            history: history.into_iter().skip(forgotten).collect(),
        })
    }

    /// Until when the seal is fresh by its commits and by these attestations of the nodes that signed it (T6).
    /// A page that was never sealed has no seal to attest, and stays fresh.
    pub fn attested_until(&self, attestations: &[Attestation], now: Timestamp) -> Timestamp {
        if self.newest.height == 0 {
            return Timestamp::NEVER;
        }
        let mut newest: BTreeMap<RawKey, u64> = BTreeMap::new();
        for attestation in attestations {
            let is_about_seal =
                attestation.page() == self.page() && attestation.seal() == self.newest.id;
            if is_about_seal && Timestamp(attestation.time()) <= now {
                let time = newest.entry(attestation.node().raw()).or_default();
                *time = attestation.time().max(*time);
            }
        }
        let seats = self.signers.seats.iter().zip(&self.nodes);
        let mut times: Vec<(Reverse<u64>, u32)> = seats
            .filter_map(|(seat, node)| Some((Reverse(*newest.get(node)?), seat.power)))
            .collect();
        times.sort_unstable();
        let needed = quorum(self.parameters.track1_bp, self.signers.total);
        let mut power = 0;
        let reached = times.into_iter().find(|(_, more)| {
            power += u64::from(*more);
            power >= needed
        });
        let time = reached.map_or(0, |(Reverse(time), _)| time).max(self.newest.time);
        Timestamp(time) + ATTESTATION_LIFE
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// These seats of ten, each with the power 1 and a presence with this sequence number.
    fn roster(keys: std::ops::Range<u8>, sequence: u64) -> KnownRoster {
        let seat = |n| KnownSeat {
            key: RawKey([n; 32]),
            power: 1,
            joined_by: Vec::new(),
            sequence: vec![sequence],
        };
        KnownRoster { quorum: 7, total: 10, seats: keys.map(seat).collect() }
    }

    /// N12 refuses: a seal that cannot have a quorum at the held seal.
    #[test]
    fn only_unknown_seats_lower_the_quorum() {
        let is_followed =
            |known, signers| roster(known, 2).check_quorum(&roster(signers, 2), 9).is_ok();
        assert!(is_followed(0..10, 3..10) && !is_followed(0..10, 4..20));
        assert!(is_followed(0..9, 3..10) && !is_followed(0..9, 4..20));
        assert!(is_followed(0..7, 3..10) && !is_followed(0..7, 4..20));
        assert!(roster(0..10, 2).check_quorum(&roster(0..10, 1), 9).is_err());
        let mut rejoined = roster(0..7, 2);
        rejoined.seats[0].joined_by.push(Id::ZERO);
        assert!(roster(0..10, 2).check_quorum(&rejoined, 9).is_err());
    }
}
