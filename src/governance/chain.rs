//! Chain proofs: check a later seal from an earlier one, without the seals in between (T1).
//!
//! The signers of the later seal must be trusted already. They hold `track2_bp` among the
//! participants of the known seal, and among those of the seal right below, which decide about the
//! later one (S2). Excerpts of the states that those two seals name show both sets. When too few of
//! the signers took part at the known seal, a seal half way is checked first. Nothing is replayed
//! here. Proofs may come from a page's own log or from a peer that lies.
//!
//! The prover only claims the state below. So the check believes nothing in it but what a
//! participant signed itself: that this node seals for it, in a presence no older than the one
//! sealed before.

use std::collections::{BTreeMap, BTreeSet};

use djdns_base::{id::Id, key::PublicKey, limits::CHAIN_PROOF_BYTES_MAX};
use djdns_page::{
    Head, Page, Roll, RollRefusal, codec,
    codec::CodecRefusal,
    genesis::{Genesis, ParameterRefusal},
    trie::Excerpt,
};
use serde::{Deserialize, Serialize};

use super::{
    seal::{Certificate, CertificateRefusal, PresenceNode, Seal, SealRecord, Seats, quorum},
    statement::{Statement, StatementRefusal},
};
use crate::limits::LISTED_ID_BYTES;

pub mod certificate_chain;
pub mod compact;

/// A trusted seal, or the genesis, and the state that it names.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TrustedSeal {
    pub page: Id,
    pub head: Head,
    pub state_root: Id,
}

/// Proves a seal to a node that knows an earlier one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChainProof {
    pub seal: Seal,
    pub certificate: Certificate,
    /// The signers, under the state of the known seal.
    pub known: Excerpt,
    /// The seal right below, and the signers under its state. Empty when that is the known seal.
    pub below: Vec<(Seal, Excerpt)>,
}

/// Why a proof does not show its seal.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ChainRefusal {
    #[error("invalid proof encoding: {0}")]
    Codec(#[from] CodecRefusal),
    #[error("no source provides the seal at height {0}")]
    Missing(u64),
    #[error("the seal is for page {0}, not this one")]
    OtherPage(Id),
    #[error("the seal has height {found}, but height {wanted} was requested")]
    OtherHeight { found: u64, wanted: u64 },
    #[error("the seal follows seal {named}, but the proof shows {shown} as its predecessor")]
    OtherPrevious { named: Id, shown: Id },
    #[error("the seal has height {height}, but its predecessor has height {below}")]
    Height { height: u64, below: u64 },
    #[error("the seal's time {time} is not after {below}, the time of the previous seal")]
    NotAfter { time: u64, below: u64 },
    #[error("the proof of the participants at height {height} is not valid: {why}")]
    Roll { height: u64, why: RollRefusal },
    #[error("invalid parameters at height {height}: {why}")]
    Parameters { height: u64, why: ParameterRefusal },
    #[error("invalid sealed presence of {participant}: {why}")]
    Presence { participant: PublicKey, why: StatementRefusal },
    #[error(
        "the node settings (presence) stored for {0} are by another participant or for another page"
    )]
    NoPresence(PublicKey),
    #[error("invalid certificate: {0}")]
    Certificate(#[from] CertificateRefusal),
    #[error(
        "too few known participants signed: signers known at height {height} hold {signed} of {total} power; a seal needs {quorum}"
    )]
    TooFewKnown { height: u64, signed: u64, quorum: u64, total: u64 },
}

/// A chain of certificates that was checked.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Chain {
    /// The newest seal.
    pub newest: TrustedSeal,
    /// Certificates that held: the newest seal's, and those on the way to it.
    pub certificates: usize,
    /// Proofs that were examined, also for seals that were too far away.
    pub proofs: usize,
}

/// Returns the proof of the seal at a height for a node that knows an earlier one; `None` if there
/// is none.
pub(crate) type Source<'a> = &'a mut dyn FnMut(&TrustedSeal, u64) -> Option<ChainProof>;

impl TrustedSeal {
    /// The genesis, whose id is the page id: what an anchor trusts (T2).
    pub fn genesis(genesis: &Genesis) -> TrustedSeal {
        let page = genesis.id();
        let raw = genesis.raw();
        let head = Head { height: 0, seal: page, time: raw.created };
        TrustedSeal { page, head, state_root: raw.state_root }
    }

    /// A seal that was checked before.
    pub fn seal(seal: &Seal) -> TrustedSeal {
        TrustedSeal { page: seal.page, head: seal.head(), state_root: seal.state_root }
    }
}

impl ChainProof {
    /// Proves a sealed record to a node that knows the page as of `known`. `below` is the page
    /// under the seal right below the record's, with that seal; `None` when that is the known page.
    pub fn new(record: &SealRecord, known: &Page, below: Option<(&Seal, &Page)>) -> ChainProof {
        let signers = record.certificate.seats();
        let roll = |page: &Page| page.roll(&signers);
        ChainProof {
            seal: record.seal.clone(),
            certificate: record.certificate.clone(),
            known: roll(known),
            below: below.into_iter().map(|(seal, page)| (seal.clone(), roll(page))).collect(),
        }
    }

    /// The proof's bytes, as sent to peers.
    pub fn encode(&self) -> Vec<u8> {
        codec::encode(self)
    }

    /// About the length of [`ChainProof::encode`].
    pub fn estimated_bytes(&self) -> usize {
        let Certificate { commits, presences, .. } = &self.certificate;
        let seats: usize = commits.iter().map(|commit| commit.seats.len()).sum();
        let enclosed: usize = presences.iter().map(|presence| presence.0.len()).sum();
        let below: usize =
            self.below.iter().map(|(_, excerpt)| excerpt.approximate_encoded_size()).sum();

        seats * LISTED_ID_BYTES + enclosed + self.known.approximate_encoded_size() + below
    }

    /// Reads a proof in its one encoding, of at most [`CHAIN_PROOF_BYTES_MAX`]. This proves nothing
    /// yet.
    ///
    /// # Errors
    /// [`CodecRefusal`].
    pub fn decode(bytes: &[u8]) -> Result<ChainProof, CodecRefusal> {
        codec::decode(bytes, CHAIN_PROOF_BYTES_MAX)
    }

    /// Checks that the seal follows from the known one. Takes time in proportion to the proof's
    /// bytes, and one signature for each presence and each node.
    ///
    /// # Errors
    /// [`ChainRefusal::TooFewKnown`] when the known seal is too far away; any other refusal means
    /// that the proof's maker lied or failed.
    pub fn check(&self, known: &TrustedSeal) -> Result<TrustedSeal, ChainRefusal> {
        let below = self.below.first().map(|(seal, excerpt)| (seal, excerpt));
        self.verify_from_known(known, below, || read_seal_roster(&self.known, known))
    }

    /// Checks that the seal follows from the known one, whose participants are `stood`. `below` is
    /// the seal right below with the signers under it; none when that is the known one.
    fn verify_from_known(
        &self,
        known: &TrustedSeal,
        below: Option<(&Seal, &Excerpt)>,
        stood: impl FnOnce() -> Result<SealRoster, ChainRefusal>,
    ) -> Result<TrustedSeal, ChainRefusal> {
        let seal = &self.seal;
        if seal.page != known.page {
            return Err(ChainRefusal::OtherPage(seal.page));
        }
        let place = self.resolve_previous_seal(known, below.map(|(seal, _)| seal))?;
        let before = stood()?;
        let Some((_, excerpt)) = below else {
            self.verify_signers(&before)?;
            return Ok(TrustedSeal::seal(seal));
        };
        let deciding = read_seal_roster(excerpt, &place)?;
        let signers = self.verify_signers(&deciding)?;
        let trusted = signers.iter().filter(|key| before.is_continuing_participant(&deciding, key));
        let signed = before.roll.sum_power(trusted);
        let quorum = roll_quorum(&before.roll);
        let total = before.roll.total;
        if signed < quorum {
            let height = known.head.height;
            return Err(ChainRefusal::TooFewKnown { height, signed, quorum, total });
        }
        Ok(TrustedSeal::seal(seal))
    }

    /// The seal right below: one from the proof, above the known one, or the known one itself.
    fn resolve_previous_seal(
        &self,
        known: &TrustedSeal,
        below: Option<&Seal>,
    ) -> Result<TrustedSeal, ChainRefusal> {
        let seal = &self.seal;
        let below = match below {
            None => *known,
            Some(below) if below.page != known.page => {
                return Err(ChainRefusal::OtherPage(below.page));
            }
            Some(below) => {
                check_seal_order(below.height, below.time, &known.head)?;
                TrustedSeal::seal(below)
            }
        };
        if seal.previous != below.head.seal {
            let named = seal.previous;
            let shown = below.head.seal;
            return Err(ChainRefusal::OtherPrevious { named, shown });
        }
        if Some(seal.height) != below.head.height.checked_add(1) {
            return Err(ChainRefusal::Height { height: seal.height, below: below.head.height });
        }
        check_seal_order(seal.height, seal.time, &below.head)?;
        Ok(below)
    }

    /// The participants whose seats signed. They must hold a quorum among the `deciding` ones.
    fn verify_signers(&self, deciding: &SealRoster) -> Result<BTreeSet<PublicKey>, ChainRefusal> {
        let sealed = |key: &PublicKey| deciding.presences.get(key).copied();
        let seats = Seats::with_nodes(|key| deciding.admitting_operation(key), sealed);
        let seats = seats.enclose(&self.seal.page, &self.certificate.presences)?;
        let signers = self.certificate.signers(&self.seal, &seats)?;
        let signed = deciding.roll.sum_power(&signers);
        let quorum = roll_quorum(&deciding.roll);
        let total = deciding.roll.total;
        if signed < quorum {
            return Err(CertificateRefusal::NoQuorum { signed, quorum, total }.into());
        }
        Ok(signers)
    }
}

/// Checks the seal at height `newest` from a known one, with as few certificates as the changes of
/// participants allow: a seal that is too far away is checked from half way. Each valid proof
/// brings the known seal nearer; between two valid ones at most 64 are examined in vain.
///
/// # Errors
/// [`ChainRefusal`]: the fault of a proof that the source gave.
pub fn verify_chain(
    known: TrustedSeal,
    newest: u64,
    source: Source,
) -> Result<Chain, ChainRefusal> {
    let mut chain = Chain { newest: known, certificates: 0, proofs: 0 };
    let mut wanted: Vec<u64> = Vec::new();
    if newest > known.head.height {
        wanted.push(newest);
    }
    while let Some(height) = wanted.last().copied() {
        let from = chain.newest.head.height;
        let proof = source(&chain.newest, height).ok_or(ChainRefusal::Missing(height))?;
        if proof.seal.height != height {
            let found = proof.seal.height;
            return Err(ChainRefusal::OtherHeight { found, wanted: height });
        }
        chain.proofs += 1;
        match proof.check(&chain.newest) {
            Ok(next) => {
                chain.newest = next;
                chain.certificates += 1;
                wanted.pop();
            }
            // Of two consecutive seals the lower one's participants decide: too few of them mean a
            // certificate without a quorum, which is refused below.
            Err(ChainRefusal::TooFewKnown { .. }) if height - from > 1 => {
                wanted.push(from + (height - from) / 2);
            }
            Err(refusal) => return Err(refusal),
        }
    }
    Ok(chain)
}

/// The participants of one seal, as far as a proof shows them.
struct SealRoster {
    /// Its seats are without their presences.
    roll: Roll,
    presences: BTreeMap<PublicKey, PresenceNode>,
}

impl SealRoster {
    /// Checks the presences of a roll.
    fn new(page: &Id, mut roll: Roll) -> Result<SealRoster, ChainRefusal> {
        let mut presences = BTreeMap::new();
        for (key, seat) in &mut roll.seats {
            if let Some(bytes) = seat.presence.take() {
                presences.insert(*key, check_presence(page, *key, &bytes)?);
            }
        }
        Ok(SealRoster { roll, presences })
    }

    /// Whether a participant took part here already, and its later presence is no older. With an
    /// old presence, a node that the participant replaced long ago could sign for it. A participant
    /// that left and joined again counts as new and does not count.
    fn is_continuing_participant(&self, later: &SealRoster, key: &PublicKey) -> bool {
        let joined_by = self.admitting_operation(key);
        joined_by.is_some()
            && joined_by == later.admitting_operation(key)
            && later.presence_sequence(key) >= self.presence_sequence(key)
    }

    /// The operation that added a participant, none for a founder. `None` for a key that does not
    /// take part.
    fn admitting_operation(&self, key: &PublicKey) -> Option<Option<Id>> {
        self.roll.seats.get(key).map(|seat| seat.joined_by)
    }

    fn presence_sequence(&self, key: &PublicKey) -> Option<u64> {
        Some(self.presences.get(key)?.sequence)
    }
}

fn read_seal_roster(excerpt: &Excerpt, under: &TrustedSeal) -> Result<SealRoster, ChainRefusal> {
    let height = under.head.height;
    let roll = Roll::read(excerpt, &under.state_root);
    let roll = roll.map_err(|why| ChainRefusal::Roll { height, why })?;
    roll.parameters.check().map_err(|why| ChainRefusal::Parameters { height, why })?;
    SealRoster::new(&under.page, roll)
}

/// Checks that a participant has signed the presence of her seat, for this page.
fn check_presence(page: &Id, key: PublicKey, bytes: &[u8]) -> Result<PresenceNode, ChainRefusal> {
    let statement = Statement::admit(bytes);
    let statement = statement.map_err(|why| ChainRefusal::Presence { participant: key, why })?;

    let is_own = statement.author() == key && statement.page() == *page;
    PresenceNode::from_statement(&statement).filter(|_| is_own).ok_or(ChainRefusal::NoPresence(key))
}

/// Whether a seal can come after another: it must be higher, and later.
fn check_seal_order(height: u64, time: u64, below: &Head) -> Result<(), ChainRefusal> {
    if height <= below.height {
        return Err(ChainRefusal::Height { height, below: below.height });
    }
    if time <= below.time {
        return Err(ChainRefusal::NotAfter { time, below: below.time });
    }
    Ok(())
}

/// The power that commits a seal.
fn roll_quorum(roll: &Roll) -> u64 {
    quorum(roll.parameters.track2_bp, roll.total)
}

pub mod testing;
#[cfg(test)]
mod tests;
