//! The newest seal of a light copy, and how a later seal is verified without the roster (N12, T1, T3, T6).
//!
//! A light copy knows only the participants that signed its seal. So it checks each proof by the proof's own excerpt,
//! from the genesis or from a seal that it has verified. That alone would trust participants who have left long ago.
//! Therefore the signers of the next seal must also overlap with the signers of the held seal.

use std::{cmp::Reverse, collections::BTreeMap};

use serde::{Deserialize, Serialize};

use super::{
    attest::Attestation,
    chain::{ChainProof, ChainRefusal, Known},
    seal::{Seal, quorum},
    statement::Statement,
};
use crate::{
    id::Id,
    key::{PublicKey, RawKey},
    limits::ATTESTATION_LIFE,
    page::{
        Head, Roll, Seat,
        genesis::{Genesis, Parameters},
        trie::Excerpt,
    },
};

/// A verified seal, or the genesis.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Checkpoint {
    pub height: u64,
    pub id: Id,
    /// Seconds since 1970 (UTC).
    pub time: u64,
    pub state_root: Id,
}

/// A seat that signed a seal.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Signer {
    key: RawKey,
    node: RawKey,
    power: u32,
    /// The operation that added the participant; none for a founder.
    joined_by: Vec<Id>,
    /// The sequence number of its sealed presence, if it has one.
    sequence: Vec<u64>,
}

/// The newest seal of a light copy.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LightSeal {
    pub newest: Checkpoint,
    /// The seal from which `newest` was proved. The next proof usually starts there too.
    foot: Checkpoint,
    genesis: Checkpoint,
    /// The parameters and the total power under which the seal was decided.
    pub parameters: Parameters,
    pub total: u64,
    /// Sorted by key.
    signers: Vec<Signer>,
}

/// Why proofs do not lead to a later seal.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum LightRefusal {
    /// The peer's fault, if the proofs were requested from the genesis.
    #[error("invalid certificates: {0}")]
    Chain(Box<ChainRefusal>),
    #[error("a peer has another seal at height {0}, so the page has two histories")]
    OtherHistory(u64),
    #[error(
        "a peer's seal at height {height} has too few known signers: they hold {signed} power, and {needed} is needed"
    )]
    TooFewKnown { height: u64, signed: u64, needed: u64 },
}

impl From<ChainRefusal> for LightRefusal {
    fn from(refusal: ChainRefusal) -> LightRefusal {
        LightRefusal::Chain(Box::new(refusal))
    }
}

impl Checkpoint {
    fn of(known: &Known) -> Checkpoint {
        let Head { height, seal, time } = known.head;
        Checkpoint { height, id: seal, time, state_root: known.state_root }
    }

    fn known(&self, page: Id) -> Known {
        let head = Head { height: self.height, seal: self.id, time: self.time };
        Known { page, head, state_root: self.state_root }
    }
}

/// The excerpt that shows the signers of a proof's seal, under the seal right below it.
pub fn deciding_excerpt(proof: &ChainProof) -> &Excerpt {
    proof.below.first().map_or(&proof.known, |(_, excerpt)| excerpt)
}

impl LightSeal {
    /// The page as it was founded.
    pub fn genesis(genesis: &Genesis) -> LightSeal {
        let start = Checkpoint::of(&Known::genesis(genesis));
        LightSeal {
            newest: start,
            foot: start,
            genesis: start,
            parameters: genesis.raw().parameters.clone(),
            total: genesis.roster().total(),
            signers: Vec::new(),
        }
    }

    pub fn page(&self) -> Id {
        self.genesis.id
    }

    /// The number of seats that signed, and their power.
    pub fn signed(&self) -> (usize, u64) {
        (self.signers.len(), self.signers.iter().map(|signer| u64::from(signer.power)).sum())
    }

    /// Verifies a ladder of proofs. Returns its last seal, if that is higher than this seal.
    ///
    /// # Errors
    /// Any [`LightRefusal`].
    pub fn follow(&self, proofs: &[ChainProof]) -> Result<Option<LightSeal>, LightRefusal> {
        let Some(first) = proofs.first() else { return Ok(None) };
        let mut way = self.start(first)?;
        for proof in &proofs[1..] {
            way.push(proof.check(&way[way.len() - 1])?);
        }
        let held = self.newest;
        let below = proofs.iter().flat_map(|proof| proof.below.first()).map(|(seal, _)| seal);
        let contradicts = |seal: &Seal| {
            seal.height == held.height && seal.id() != held.id
                || seal.height.checked_sub(1) == Some(held.height) && seal.previous != held.id
        };
        if proofs.iter().map(|proof| &proof.seal).chain(below).any(contradicts) {
            return Err(LightRefusal::OtherHistory(held.height));
        }
        let Some(next) = proofs.iter().position(|proof| proof.seal.height > held.height) else {
            return Ok(None);
        };
        let seal = self.at(&proofs[next], &way[next])?;
        // In these two cases the proof has shown the participants of the held seal themselves.
        if way[next].head.seal != held.id && proofs[next].seal.previous != held.id {
            self.check_overlap(&seal)?;
        }
        match proofs.len() - 1 {
            last if last == next => Ok(Some(seal)),
            last => Ok(Some(self.at(&proofs[last], &way[last])?)),
        }
    }

    /// The verified seal from which the first proof starts, and the seal of that proof.
    fn start(&self, first: &ChainProof) -> Result<Vec<Known>, ChainRefusal> {
        let from = |start: &Checkpoint| {
            let known = start.known(self.page());
            Ok(vec![known, first.check(&known)?])
        };
        let later = [&self.newest, &self.foot].into_iter().filter(|start| start.height > 0);
        later.map(from).find(Result::is_ok).unwrap_or_else(|| from(&self.genesis))
    }

    /// The seal of a proof that was checked from `foot`.
    fn at(&self, proof: &ChainProof, foot: &Known) -> Result<LightSeal, ChainRefusal> {
        let below = proof.below.first().map_or(*foot, |(seal, _)| Known::seal(seal));
        let roll = Roll::read(deciding_excerpt(proof), &below.state_root);
        let roll = roll.map_err(|why| ChainRefusal::Roll { height: below.head.height, why })?;
        let commits = proof.certificate.commits.iter();
        let nodes: BTreeMap<&RawKey, RawKey> =
            commits.flat_map(|commit| commit.seats.iter().map(|key| (key, commit.node))).collect();
        let signer = |(key, seat): (&PublicKey, &Seat)| {
            let presence = seat.presence.as_deref().and_then(|bytes| Statement::reopen(bytes).ok());
            let sequence = presence.as_ref().and_then(Statement::as_presence).map(|it| it.sequence);
            Some(Signer {
                key: key.raw(),
                node: *nodes.get(&key.raw())?,
                power: seat.power,
                joined_by: seat.joined_by.into_iter().collect(),
                sequence: sequence.into_iter().collect(),
            })
        };
        let mut signers: Vec<Signer> = roll.seats.iter().filter_map(signer).collect();
        signers.sort_unstable_by_key(|signer| signer.key);
        Ok(LightSeal {
            newest: Checkpoint::of(&Known::seal(&proof.seal)),
            foot: Checkpoint::of(foot),
            genesis: self.genesis,
            parameters: roll.parameters,
            total: roll.total,
            signers,
        })
    }

    /// Checks that the seats that signed both seals hold as much power as any two quorums have in common (S2).
    fn check_overlap(&self, later: &LightSeal) -> Result<(), LightRefusal> {
        let signs_again = |signer: &&Signer| {
            let at = later.signers.binary_search_by_key(&signer.key, |other| other.key);
            at.is_ok_and(|at| {
                let again = &later.signers[at];
                again.joined_by == signer.joined_by && again.sequence >= signer.sequence
            })
        };
        let signed = self.signers.iter().filter(signs_again).map(|it| u64::from(it.power)).sum();
        let quorum = quorum(self.parameters.track2_bp, self.total);
        let needed = (2 * quorum).saturating_sub(self.total).max(1);
        if signed < needed {
            return Err(LightRefusal::TooFewKnown { height: later.newest.height, signed, needed });
        }
        Ok(())
    }

    /// Until when the seal is fresh by its commits and by these attestations of the nodes that signed it, in seconds
    /// since 1970 (T6). A page that was never sealed has no seal to attest, and stays fresh.
    pub fn attested_until(&self, attestations: &[Attestation], now: u64) -> u64 {
        if self.newest.height == 0 {
            return u64::MAX;
        }
        let mut newest: BTreeMap<RawKey, u64> = BTreeMap::new();
        for attestation in attestations {
            let is_about_seal =
                attestation.page() == self.page() && attestation.seal() == self.newest.id;
            if is_about_seal && attestation.time() <= now {
                let time = newest.entry(attestation.node().raw()).or_default();
                *time = attestation.time().max(*time);
            }
        }
        let seats = self.signers.iter();
        let mut times: Vec<(Reverse<u64>, u32)> = seats
            .filter_map(|seat| Some((Reverse(*newest.get(&seat.node)?), seat.power)))
            .collect();
        times.sort_unstable();
        let (needed, mut power) = (quorum(self.parameters.track1_bp, self.total), 0);
        let reached = times.into_iter().find(|(_, more)| {
            power += u64::from(*more);
            power >= needed
        });
        let time = reached.map_or(0, |(Reverse(time), _)| time).max(self.newest.time);
        time.saturating_add(ATTESTATION_LIFE.as_secs())
    }
}
