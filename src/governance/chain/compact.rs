//! A proof as nodes keep and exchange it: each presence once (T1, N20).
//!
//! Its excerpts may show all seats, so that the excerpts of all proofs share their nodes. Its certificate leaves out the seats
//! and the presences that follow from the excerpts. A compact proof is expanded to a [`ChainProof`] before it is checked.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use djdns_base::{
    id::Id,
    key::{PublicKey, RawKey},
    util::sort::CompactSort,
};
use djdns_page::{
    Page, Seat, codec,
    codec::fields::{FieldReader, FieldWriter},
    encode_participant_leaf,
    entry::Rdata,
    excerpt_parts, parameters_key, participant_key, read_seat,
    trie::Excerpt,
};
use serde::{Deserialize, Serialize};

use super::ChainProof;
use crate::{
    limits::{LADDER_SEATS_MAX, LISTED_ID_BYTES, PLAIN_LADDER_BYTES_MAX, SEAL_BYTES_MAX},
    seal::{Certificate, Seal, nodes_from_presences, presence_node},
    statement::Statement,
};

/// The seats, and the presences, that a certificate keeps as they are (choice: leaving them out would save little).
const LISTED_MAX: usize = 16;
/// The bytes of an excerpt for each usual seat: its share of the nodes, and its value.
const SEAT_NODE_BYTES: usize = 48;
const SEAT_VALUE_BYTES: usize = 1024;

/// A proof whose excerpts are `E`: the excerpts themselves, or their digests.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct GenericProof<E> {
    pub seal: Seal,
    /// A commit without seats is for each shown seat whose presence names its node.
    certificate: Certificate,
    known: E,
    /// None or one.
    below: Vec<(Seal, E)>,
    /// None or one: the deciding excerpt, with the enclosed presences in their seats.
    enclosed: Vec<E>,
}

pub type CompactProof = GenericProof<Excerpt>;
pub type ProofHead = GenericProof<Id>;

impl<E> GenericProof<E> {
    /// Its excerpts, each similar to the previous excerpt.
    pub fn excerpts(&self) -> impl Iterator<Item = &E> {
        let below = self.below.iter().map(|(_, excerpt)| excerpt);
        [&self.known].into_iter().chain(below).chain(&self.enclosed)
    }

    /// The seats under the seal that it is proved from.
    pub fn known_seal_seats(&self) -> &E {
        &self.known
    }

    /// The seats under the seal right below.
    fn previous_seal_seats(&self) -> &E {
        self.below.first().map_or(&self.known, |(_, excerpt)| excerpt)
    }

    /// The seats with the newest presences that the proof has.
    pub(crate) fn newest_seats(&self) -> &E {
        self.enclosed.first().unwrap_or(self.previous_seal_seats())
    }

    fn map_excerpts<T>(&self, convert: &dyn Fn(&E) -> Option<T>) -> Option<GenericProof<T>> {
        let mut below = Vec::new();
        if let Some((seal, excerpt)) = self.below.first() {
            below.push((seal.clone(), convert(excerpt)?));
        }

        Some(GenericProof {
            seal: self.seal.clone(),
            certificate: self.certificate.clone(),
            known: convert(&self.known)?,
            below,
            enclosed: self.enclosed.first().map(convert).into_iter().collect::<Option<_>>()?,
        })
    }
}

impl CompactProof {
    /// If `certificate` leaves out seats (S1), the deciding excerpt has to show all seats.
    pub fn new(
        seal: Seal,
        certificate: &Certificate,
        known: Excerpt,
        below: Option<(Seal, Excerpt)>,
    ) -> CompactProof {
        let deciding = below.as_ref().map_or(&known, |(_, excerpt)| excerpt);
        let enclosed = with_presences(deciding, &certificate.presences);
        let presences = if enclosed.is_some() { Vec::new() } else { certificate.presences.clone() };

        let Certificate { round, commits, .. } = certificate;
        let mut proof = GenericProof {
            seal,
            certificate: Certificate { round: *round, commits: commits.clone(), presences },
            known,
            below: below.into_iter().collect(),
            enclosed: enclosed.into_iter().collect(),
        };

        if commits.iter().map(|commit| commit.seats.len()).sum::<usize>() > LISTED_MAX {
            let found = proof.seats_by_node();
            for commit in &mut proof.certificate.commits {
                if found.get(&commit.node) == Some(&commit.seats) {
                    commit.seats = Vec::new();
                }
            }
        }
        proof
    }

    /// The proofs of a ladder.
    pub fn from_ladder(proofs: &[ChainProof]) -> Vec<CompactProof> {
        let mut ladder = Vec::new();
        for (position, proof) in proofs.iter().enumerate() {
            let ChainProof { seal, certificate, known, below } = proof;
            let mut compact =
                CompactProof::new(seal.clone(), certificate, known.clone(), below.first().cloned());

            // The seal has usually made the enclosed presences final.
            if let Some((enclosed, next)) =
                compact.enclosed.first_mut().zip(proofs.get(position + 1))
            {
                *enclosed = enclosed.share_memory_with(&next.known);
            }
            ladder.push(compact);
        }
        ladder
    }

    /// The shown seats by the node that may sign for them, each list sorted.
    fn seats_by_node(&self) -> BTreeMap<RawKey, Vec<RawKey>> {
        let enclosed = nodes_from_presences(&self.certificate.presences);

        let mut seats: BTreeMap<RawKey, Vec<RawKey>> = BTreeMap::new();
        for (_, value) in self.newest_seats().leaves() {
            let Ok((key, seat)) = read_seat(value) else { continue };
            let node = match enclosed.get(&PublicKey::from_prevalidated(key)) {
                Some(named) => named.node,
                None => {
                    seat.presence.and_then(|bytes| presence_node(&Statement::reopen(&bytes).ok()?))
                }
            };
            if let Some(node) = node {
                seats.entry(node).or_default().push(key);
            }
        }

        seats.values_mut().for_each(|seats| seats.sort_compact());
        seats
    }

    /// The proof with all seats and presences in its certificate.
    pub fn to_full_proof(&self) -> ChainProof {
        let mut certificate = self.certificate.clone();
        if certificate.is_short() {
            let mut found = self.seats_by_node();
            for commit in certificate.commits.iter_mut().filter(|commit| commit.seats.is_empty()) {
                commit.seats = found.remove(&commit.node).unwrap_or_default();
            }
        }
        if let Some(enclosed) = self.enclosed.first() {
            certificate.presences = extra_presences(self.previous_seal_seats(), enclosed);
        }

        let known = self.known.clone();
        let below = self.below.clone();
        ChainProof { seal: self.seal.clone(), certificate, known, below }
    }

    /// [`CompactProof::to_full_proof`] whose excerpts show only the signers. All versions exchange this form.
    pub fn to_signers_only_proof(&self) -> ChainProof {
        let mut proof = self.to_full_proof();
        let signers = proof.certificate.checked_seats();
        let keys: Vec<Id> = signers.iter().map(participant_key).chain([parameters_key()]).collect();

        let below = proof.below.iter_mut().map(|(_, excerpt)| excerpt);
        for excerpt in below.chain([&mut proof.known]) {
            *excerpt = excerpt.narrowed(keys.iter().copied());
        }
        proof
    }

    /// About the bytes of [`CompactProof::to_full_proof`].
    pub fn full_proof_bytes(&self) -> usize {
        let excerpts: usize = self.excerpts().map(Excerpt::approximate_encoded_size).sum();
        excerpts + self.head_bytes() + self.previous_seal_seats().leaf_count() * LISTED_ID_BYTES
    }

    /// The bytes of the proof without its excerpts.
    pub(crate) fn head_bytes(&self) -> usize {
        codec::encode(&self.map_excerpts(&|_| Some(Id::ZERO)).into_iter().collect::<Vec<_>>()).len()
    }

    /// The same proof from the seal at `height`, whose seats `roll` shows. That seal is below the proved seal.
    pub(crate) fn rebase_on(&self, height: u64, roll: &Excerpt) -> CompactProof {
        // The deciding excerpt stays, because the seats of the certificate follow from it.
        let mut proof = self.clone();
        match self.below.first() {
            Some((seal, _)) if seal.height > height => proof.known = roll.clone(),
            Some((_, deciding)) => (proof.known, proof.below) = (deciding.clone(), Vec::new()),
            None => {}
        }
        proof
    }

    /// The same proof, which shares its memory with `like`.
    pub(crate) fn share_memory_with(&self, like: &Excerpt) -> CompactProof {
        self.map_excerpts(&|excerpt| Some(excerpt.share_memory_with(like)))
            .unwrap_or_else(|| self.clone())
    }

    pub fn to_head(&self) -> ProofHead {
        let below = self.below.iter().map(|(seal, excerpt)| (seal.clone(), excerpt.digest()));
        GenericProof {
            seal: self.seal.clone(),
            certificate: self.certificate.clone(),
            known: self.known.digest(),
            below: below.collect(),
            enclosed: self.enclosed.iter().map(Excerpt::digest).collect(),
        }
    }
}

/// Excerpts by their digests.
pub struct ExcerptsByDigest(BTreeMap<Id, Excerpt>);

impl ExcerptsByDigest {
    pub fn new(excerpts: Vec<Excerpt>) -> ExcerptsByDigest {
        ExcerptsByDigest(excerpts.into_iter().map(|excerpt| (excerpt.digest(), excerpt)).collect())
    }

    pub fn get(&self, digest: &Id) -> Option<&Excerpt> {
        self.0.get(digest)
    }

    /// The proof that a head describes. `None` if one of its excerpts is missing.
    pub(crate) fn resolve_proof(&self, head: &ProofHead) -> Option<CompactProof> {
        head.map_excerpts(&|digest| self.get(digest).cloned())
    }

    /// The expanded proofs of a ladder. `None` if an excerpt is missing, or if the proofs would be too large.
    pub fn expand_proofs(&self, heads: &[ProofHead]) -> Option<Vec<ChainProof>> {
        let ladder: Vec<CompactProof> =
            heads.iter().map(|head| self.resolve_proof(head)).collect::<Option<_>>()?;

        // Many small heads can name the same large excerpts.
        let excerpts = ladder.iter().flat_map(GenericProof::excerpts);
        if excerpts.map(size_in_seats).sum::<u64>() > LADDER_SEATS_MAX as u64 {
            return None;
        }

        let mut proofs = Vec::new();
        let mut free_bytes = 2 * SEAL_BYTES_MAX;
        for compact in ladder {
            let proof = compact.to_full_proof();
            let enclosed = proof.certificate.presences.iter().map(|bytes| bytes.0.len());
            free_bytes = free_bytes.checked_sub(enclosed.sum())?;
            proofs.push(proof);
        }
        Some(proofs)
    }
}

/// The seats of an excerpt, or more if its other nodes or its values take as long to read as more seats.
fn size_in_seats(excerpt: &Excerpt) -> u64 {
    let by_nodes = (excerpt.approximate_encoded_size() - excerpt.value_bytes()) / SEAT_NODE_BYTES;
    let by_values = excerpt.value_bytes() / SEAT_VALUE_BYTES;
    excerpt.leaf_count().max(by_nodes).max(by_values) as u64
}

/// Writes a proof into a checkpoint, without its excerpts.
pub(super) fn write_proof(proof: &CompactProof, to: &mut FieldWriter) {
    to.write_bytes(&codec::encode(&proof.to_head()));
}

pub(super) fn read_proof(
    excerpts: &ExcerptsByDigest,
    from: &mut FieldReader,
) -> Option<Arc<CompactProof>> {
    let head: ProofHead = codec::decode(from.read_bytes()?, usize::MAX).ok()?;
    Some(Arc::new(excerpts.resolve_proof(&head)?))
}

/// Encodes excerpts for the disk, each different excerpt once. Similar excerpts should be adjacent.
pub(crate) fn store_excerpts(excerpts: &mut dyn Iterator<Item = &Excerpt>) -> Vec<u8> {
    let mut seen = BTreeSet::new();
    let different: Vec<Excerpt> =
        excerpts.filter(|excerpt| seen.insert(excerpt.digest())).cloned().collect();
    excerpt_parts::encode_excerpts(&different)
}

/// The excerpts of a verified proof that later proofs and states share much with, the newest last. Empty on a small page.
pub fn reusable_seats(proof: &ChainProof) -> Vec<Excerpt> {
    let mut seats = vec![proof.known.clone()];
    seats.extend(proof.below.first().map(|(_, excerpt)| excerpt.clone()));

    let enclosed =
        seats.last().and_then(|excerpt| with_presences(excerpt, &proof.certificate.presences));
    seats.extend(enclosed);

    if seats.iter().map(Excerpt::approximate_encoded_size).sum::<usize>() <= PLAIN_LADDER_BYTES_MAX
    {
        seats.clear();
    }
    seats
}

/// The excerpt with these presences in their seats. `None` for few presences, or if they could not be read back exactly.
fn with_presences(deciding: &Excerpt, presences: &[Rdata]) -> Option<Excerpt> {
    if presences.len() <= LISTED_MAX {
        return None;
    }

    let mut by_leaf: BTreeMap<Id, &[u8]> = BTreeMap::new();
    for Rdata(bytes) in presences {
        by_leaf.insert(participant_key(&Statement::reopen(bytes).ok()?.author()), bytes);
    }

    let enclosed = deciding.with_values(|leaf, value| {
        let presence = Some(Box::from(*by_leaf.get(leaf)?));
        let (key, seat) = read_seat(value).ok()?;
        Some(encode_participant_leaf(
            &PublicKey::from_prevalidated(key),
            &Seat { presence, ..seat },
        ))
    });
    (extra_presences(deciding, &enclosed) == presences).then_some(enclosed)
}

/// The presences in the seats of `enclosed` that `deciding` lacks, sorted.
fn extra_presences(deciding: &Excerpt, enclosed: &Excerpt) -> Vec<Rdata> {
    let leaves = enclosed.leaves_not_in(deciding).into_iter();
    let mut presences: Vec<Rdata> =
        leaves.filter_map(|(_, value)| Page::presence_in(value).map(Rdata)).collect();
    presences.sort_compact();
    presences
}
