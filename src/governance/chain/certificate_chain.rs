//! The fewest certificates that lead from the genesis to the newest seal (T1).
//!
//! A peer that has fallen behind checks these certificates, the rungs of a ladder, from its own
//! height on. Each rung must convince every peer whose newest seal lies anywhere from the rung
//! below up to it. So a rung is left out only when the next one convinces all of those peers too.
//! The participants at every height in between decide that, not those of the two ends: otherwise a
//! peer that stopped in the middle of a change of participants could not go on.

mod checkpoint;
mod milestones;
mod steady;

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, OnceLock},
};

use djdns_base::{id::Id, key::PublicKey};
use djdns_page::{Page, Roll, Seat, participant_key, trie::Excerpt};
use imbl::Vector;

use self::{
    milestones::{Milestones, have_seats_changed},
    steady::{ContinuousRoster, merge_rosters},
};
use super::{
    ChainProof, ChainRefusal, Genesis, SealRoster, TrustedSeal, compact::CompactProof, quorum,
};
use crate::{
    limits::{LADDER_OPEN_RUNGS, LADDER_RUNGS_MAX},
    seal::{Certificate, Seal, SealRecord},
};

/// The rungs of one page. Cheap to clone.
#[derive(Clone)]
pub struct CertificateChain {
    rungs: Vector<Arc<Rung>>,
    /// The participants at the newest seal.
    here: ContinuousRoster,
    /// The newest seal; none at the genesis.
    newest: Option<Seal>,
    /// The participants whose seats signed it, sorted. They are found on demand if the top rung was not made here.
    signers: Arc<OnceLock<Vec<PublicKey>>>,
    milestones: Milestones,
}

/// A seal, and the data that proves it from the rung below.
struct Rung {
    seal: Seal,
    /// The rung below, with as many of its participants as are known here.
    foot: RungBaseSeats,
    /// The participants at the heights from the rung below on, one entry per roster, if known.
    between: Option<Vec<ContinuousRoster>>,
    proof: RungProof,
    plain: OnceLock<ChainProof>,
}

enum RungProof {
    /// The next seal usually replaces the top rung, so its proof is made only on demand.
    Draft(Box<RungProofDraft>),
    Ready(Arc<CompactProof>),
}

struct RungProofDraft {
    certificate: Certificate,
    /// The seal right below with the page under it, unless that is the rung below.
    below: Option<(Seal, Page)>,
    /// A recent roll of the page.
    like: Excerpt,
    proof: OnceLock<Arc<CompactProof>>,
}

/// The seats under a rung.
#[derive(Clone)]
struct RungBaseSeats {
    height: u64,
    excerpt: Excerpt,
    /// Whether the excerpt is known to show all participants.
    is_whole: bool,
}

impl CertificateChain {
    /// The chain that ends at this page: for the genesis, or when no proof from below is known.
    pub fn new(page: &Page) -> CertificateChain {
        CertificateChain {
            rungs: Vector::new(),
            here: ContinuousRoster::from_page(page),
            newest: None,
            signers: Arc::default(),
            milestones: Milestones::default(),
        }
    }

    /// The chain one seal higher. `below` is the page under the newest seal so far, `page` the one
    /// under the seal of `record`. Checks nothing.
    #[must_use]
    pub fn climbed(&self, record: &SealRecord, below: &Page, page: &Page) -> CertificateChain {
        self.with_next_seal(record, &record.certificate, below, page)
    }

    /// [`CertificateChain::climbed`] for a record that may leave out seats (S1). `whole` is its certificate with all seats.
    #[must_use]
    pub fn with_next_seal(
        &self,
        record: &SealRecord,
        whole: &Certificate,
        below: &Page,
        page: &Page,
    ) -> CertificateChain {
        // The new rung replaces each top rung whose peers it convinces too.
        let signers = whole.checked_seats();
        let mut rungs = self.rungs.clone();
        let mut between = vec![self.here.clone()];
        let mut foot = None;
        while let Some(top) = rungs.last() {
            let Some(lower) = &top.between else { break };
            let wider = merge_rosters(lower, &between);
            let shown: Vec<PublicKey> =
                signers.iter().copied().filter(|key| top.foot.contains_seat(key)).collect();
            if !self.here.has_quorum_in_all(&shown, &wider) {
                break;
            }
            between = wider;
            foot = Some(top.foot.clone());
            rungs.pop_back();
        }

        let like = self.recent_roll();
        let foot = foot.unwrap_or_else(|| RungBaseSeats::from_page(below, &like));
        let under = self.newest.clone().filter(|_| foot.height != below.height());
        let draft = RungProofDraft {
            certificate: record.certificate.clone(),
            below: under.map(|seal| (seal, below.clone())),
            like,
            proof: OnceLock::new(),
        };
        let proof = RungProof::Draft(Box::new(draft));
        push_rung(&mut rungs, Rung::new(record.seal.clone(), foot, Some(between), proof));

        let mut chain = CertificateChain {
            rungs,
            here: self.here.advance_to_page(below, page),
            newest: Some(record.seal.clone()),
            signers: Arc::new(signers.into()),
            milestones: self.milestones.clone(),
        };
        let may_differ =
            !record.contents.presences.is_empty() || self.here.version != chain.here.version;
        if may_differ && have_seats_changed(below, page) {
            chain.add_milestone(page);
        }
        chain
    }

    /// The chain of `own` after it took over the snapshot `page`, which these proofs show from
    /// `own`.
    ///
    /// # Errors
    /// As [`climb`].
    pub fn jumped(
        &self,
        own: &Page,
        proofs: &[ChainProof],
        page: &Page,
    ) -> Result<CertificateChain, ChainRefusal> {
        let first = first_retained_proof_index(own, proofs)?;

        // The first proof is kept as a proof from this node's own seal.
        let mut kept = proofs[first..].to_vec();
        if let Some(proof) = kept.first_mut() {
            let rung = first.checked_sub(1).map(|n| (proofs[n].seal.clone(), proof.known.clone()));
            if proof.below.is_empty() {
                proof.below.extend(rung);
            }
            proof.below.retain(|(seal, _)| seal.height > own.height());
            proof.known = own.full_roll_excerpt(&self.recent_roll());
        }

        // The participants in between are unknown, unless nothing changed.
        let is_same = own.stored_roster_version() == page.stored_roster_version();
        let between = (kept.len() == 1 && is_same).then(|| ContinuousRoster::from_page(own));
        let mut rungs = self.rungs.clone();
        push_proof_only_rungs(&mut rungs, &kept, own.height(), between);

        let newest = proofs.last().map(|proof| proof.seal.clone());
        let mut chain = CertificateChain {
            rungs,
            here: ContinuousRoster::from_page(page),
            newest: newest.or_else(|| self.newest.clone()),
            signers: Arc::default(),
            milestones: self.milestones.clone(),
        };

        if have_seats_changed(own, page) {
            chain.set_milestone_from_snapshot(&proofs[first..], page);
        }
        Ok(chain)
    }

    /// The chain of a page that starts from a snapshot: its genesis and these proofs, each of which
    /// was checked from the one before.
    pub fn of_snapshot(genesis: &Genesis, proofs: &[ChainProof], page: &Page) -> CertificateChain {
        let mut rungs = Vector::new();
        let here = ContinuousRoster::from_page(page);
        let is_same = proofs.len() == 1 && here.version == Some(Id::ZERO);
        push_proof_only_rungs(
            &mut rungs,
            proofs,
            0,
            is_same.then(|| ContinuousRoster::from_genesis(genesis)),
        );

        let newest = proofs.last().map(|proof| proof.seal.clone());
        let mut chain = CertificateChain {
            rungs,
            here,
            newest,
            signers: Arc::default(),
            milestones: Milestones::default(),
        };
        chain.set_milestone_from_snapshot(proofs, page);
        chain
    }

    /// The proofs of the newest seal for a peer at this height: the rungs above it.
    pub fn compact_proofs_above(&self, height: u64) -> Vec<CompactProof> {
        let above = self.rungs.iter().filter(|rung| rung.seal.height > height);
        above.map(|rung| CompactProof::clone(rung.proof())).collect()
    }

    /// The proof of the newest seal, if the top rung is that seal.
    pub fn newest(&self) -> Option<&ChainProof> {
        self.rungs
            .last()
            .map(|rung| rung.plain.get_or_init(|| rung.proof().to_signers_only_proof()))
    }

    /// The newest seal that is proved here, and the participants whose seats signed it.
    pub fn newest_seal_signers(&self) -> Option<(&Seal, &[PublicKey])> {
        let top = self.rungs.last()?;
        let signers =
            self.signers.get_or_init(|| top.proof().to_full_proof().certificate.checked_seats());
        Some((&top.seal, signers))
    }

    /// The seats under a recent seal, as far as they are known. Newer rolls share most of their memory with it.
    pub fn recent_roll(&self) -> Excerpt {
        let foot = self.rungs.last().map(|rung| (rung.foot.height, &rung.foot.excerpt));
        let newest = self
            .milestones
            .newest_roll()
            .into_iter()
            .chain(foot)
            .max_by_key(|candidate| candidate.0);
        newest.map_or_default(|(_, roll)| roll.clone())
    }

    /// How many rungs there are.
    pub fn len(&self) -> usize {
        self.rungs.len()
    }

    /// Whether there are no proofs: the newest seal is the genesis, or no proof of it is known.
    pub fn is_empty(&self) -> bool {
        self.rungs.is_empty()
    }
}

impl CertificateChain {
    /// The newest seal; none at the genesis.
    pub fn newest_seal(&self) -> Option<&Seal> {
        self.newest.as_ref()
    }
}

/// Adds a rung on top. Lower rungs keep only their proofs, not the data that could make them
/// unnecessary.
fn push_rung(rungs: &mut Vector<Arc<Rung>>, rung: Rung) {
    rungs.push_back(Arc::new(rung));
    if let Some(at) = rungs.len().checked_sub(2) {
        let settled = rungs[at].without_base_page(true);
        rungs.set(at, Arc::new(settled));
    }
    if let Some(at) = rungs.len().checked_sub(LADDER_OPEN_RUNGS + 1) {
        let settled = rungs[at].without_base_page(false);
        rungs.set(at, Arc::new(settled));
    }
    if rungs.len() > LADDER_RUNGS_MAX {
        rungs.pop_front();
    }
}

/// Adds rungs of which only the proofs are known, above a rung at `height`. `between` is for a single proof.
fn push_proof_only_rungs(
    rungs: &mut Vector<Arc<Rung>>,
    proofs: &[ChainProof],
    mut height: u64,
    between: Option<ContinuousRoster>,
) {
    for proof in CompactProof::from_ladder(proofs) {
        let excerpt = proof.known_seal_seats().clone();
        // The excerpt also has the leaf of the parameters.
        let is_whole = between.as_ref().is_some_and(|roster| excerpt.leaf_count() > roster.len());
        let foot = RungBaseSeats { height, excerpt, is_whole };

        height = proof.seal.height;
        let between = between.clone().map(|steady| vec![steady]);
        push_rung(
            rungs,
            Rung::new(proof.seal.clone(), foot, between, RungProof::Ready(Arc::new(proof))),
        );
    }
}

impl Rung {
    fn new(
        seal: Seal,
        foot: RungBaseSeats,
        between: Option<Vec<ContinuousRoster>>,
        proof: RungProof,
    ) -> Rung {
        Rung { seal, foot, between, proof, plain: OnceLock::new() }
    }

    fn proof(&self) -> &Arc<CompactProof> {
        match &self.proof {
            RungProof::Ready(proof) => proof,
            RungProof::Draft(draft) => draft.proof.get_or_init(|| {
                let below = draft.below.as_ref();
                let below =
                    below.map(|(seal, page)| (seal.clone(), page.full_roll_excerpt(&draft.like)));
                let known = self.foot.excerpt.clone();
                Arc::new(CompactProof::new(self.seal.clone(), &draft.certificate, known, below))
            }),
        }
    }

    /// The rung without the page below it. With `is_open` it can still be left out later.
    fn without_base_page(&self, is_open: bool) -> Rung {
        let between = self.between.clone().filter(|_| is_open);
        let proof = RungProof::Ready(self.proof().clone());
        Rung::new(self.seal.clone(), self.foot.clone(), between, proof)
    }
}

impl RungBaseSeats {
    fn from_page(page: &Page, like: &Excerpt) -> RungBaseSeats {
        RungBaseSeats {
            height: page.height(),
            excerpt: page.full_roll_excerpt(like),
            is_whole: true,
        }
    }

    fn contains_seat(&self, key: &PublicKey) -> bool {
        self.is_whole || self.excerpt.get(&participant_key(key)).is_some()
    }
}

/// Checks the newest seal of `proofs` from a known standpoint. The first proof is checked by the
/// participants known there, not by its own excerpt, and each other one from the proof before it.
/// The farthest proof that can be the first is used. Without proofs the known seal is the result.
///
/// # Errors
/// A [`ChainRefusal`]: a fault of the proofs, which all come from one peer.
/// [`ChainRefusal::TooFewKnown`] when none of them starts from this page.
pub fn climb(from: &Page, proofs: &[ChainProof]) -> Result<TrustedSeal, ChainRefusal> {
    verify_ladder_from(from, proofs).map(|(known, _)| known)
}

/// Verifies the proofs of a page that is new here. Unlike [`climb`], it skips no proof and no excerpt, because the node
/// passes them on unchanged.
pub fn verify_from_genesis(
    genesis: &Genesis,
    proofs: &[ChainProof],
) -> Result<TrustedSeal, ChainRefusal> {
    proofs.iter().try_fold(TrustedSeal::genesis(genesis), |known, proof| proof.check(&known))
}

/// The index of the first proof that a page keeps as a rung. It keeps all that it can verify, since any may be a known seal (T9).
fn first_retained_proof_index(own: &Page, proofs: &[ChainProof]) -> Result<usize, ChainRefusal> {
    if let Some(lowest) = proofs.iter().position(|proof| proof.seal.height > own.height())
        && let Ok(known) = verify_proof_from(own, proofs, lowest)
        && proofs[lowest + 1..].iter().try_fold(known, |known, proof| proof.check(&known)).is_ok()
    {
        return Ok(lowest);
    }
    Ok(verify_ladder_from(own, proofs)?.1)
}

/// [`climb`], and the index of the first proof used.
fn verify_ladder_from(
    from: &Page,
    proofs: &[ChainProof],
) -> Result<(TrustedSeal, usize), ChainRefusal> {
    let mut known = newest_seal(from);
    let mut first = 0;
    for n in (0..proofs.len()).rev() {
        // Before any signature is checked: the seats that a certificate lists must be enough.
        if n > 0 && !would_reach_quorum(from, &proofs[n].certificate) {
            continue;
        }
        match verify_proof_from(from, proofs, n) {
            Err(ChainRefusal::TooFewKnown { .. }) if n > 0 => {}
            judged => {
                (known, first) = (judged?, n);
                break;
            }
        }
    }
    let mut above = proofs.iter().skip(first + 1);
    let known = above.try_fold(known, |known, proof| proof.check(&known))?;
    Ok((known, first))
}

/// Checks one of the proofs by the participants of the page `from`.
fn verify_proof_from(
    from: &Page,
    proofs: &[ChainProof],
    n: usize,
) -> Result<TrustedSeal, ChainRefusal> {
    let proof = &proofs[n];
    let known = newest_seal(from);
    // When the rung below is the seal right below, the proof shows it there.
    let rung = n.checked_sub(1).map(|n| (&proofs[n].seal, &proof.known));
    let rung = rung.filter(|(seal, _)| seal.height > known.head.height);
    let below = proof.below.first().map(|(seal, excerpt)| (seal, excerpt)).or(rung);
    // A node at the seal right below knows that seal; the proof shows it for nodes that do not.
    let below = below.filter(|(seal, _)| seal.height > known.head.height);
    proof.verify_from_known(&known, below, || signer_roster(from, &proof.certificate))
}

fn newest_seal(page: &Page) -> TrustedSeal {
    TrustedSeal { page: page.id(), head: page.head(), state_root: page.state_root() }
}

/// Whether the seats that a certificate lists would be enough here, if they all signed.
fn would_reach_quorum(page: &Page, certificate: &Certificate) -> bool {
    let roster = page.roster();
    let signed: BTreeSet<PublicKey> = certificate.seats().into_iter().collect();
    let signed = signed.iter().filter_map(|key| roster.power(key)).map(u64::from);
    signed.sum::<u64>() >= quorum(page.parameters().track2_bp, roster.total())
}

/// The signers that take part here.
fn signer_roster(page: &Page, certificate: &Certificate) -> Result<SealRoster, ChainRefusal> {
    let roster = page.roster();
    let seats = certificate.seats().into_iter();
    let seats: BTreeMap<PublicKey, Seat> =
        seats.filter_map(|key| Some((key, page.seat(&key)?))).collect();

    let parameters = page.parameters().clone();
    let total = roster.total();
    SealRoster::new(&page.id(), Roll { seats, parameters, total, version: Id::ZERO })
}
