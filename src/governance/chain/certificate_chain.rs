//! The fewest certificates that lead from the genesis to the newest seal (T1).
//!
//! A peer that has fallen behind checks these certificates, the rungs of a ladder, from its own
//! height on. Each rung must convince every peer whose newest seal lies anywhere from the rung
//! below up to it. So a rung is left out only when the next one convinces all of those peers too.
//! The participants at every height in between decide that, not those of the two ends: otherwise a
//! peer that stopped in the middle of a change of participants could not go on.

mod milestones;

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, OnceLock},
};

use imbl::{OrdMap, Vector};

use self::milestones::{Milestones, have_seats_changed};
use super::{ChainProof, ChainRefusal, Genesis, Known, Standing, presence, quorum};
use crate::{
    governance::seal::{Certificate, Seal, SealRecord},
    id::Id,
    key::PublicKey,
    limits::{LADDER_OPEN_RUNGS, LADDER_ORDERS_MAX, LADDER_RUNGS_MAX},
    page::{
        Page, Roll, Seat,
        codec::{
            self,
            fields::{Reader, Writer},
        },
        genesis::{Parameters, Roster},
        parameters_key, participant_key,
        trie::Excerpt,
    },
    util::collect::CollectTree as _,
};

/// The rungs of one page. Cheap to clone.
#[derive(Clone)]
pub struct CertificateChain {
    rungs: Vector<Arc<Rung>>,
    /// The participants at the newest seal.
    here: Steady,
    /// The newest seal; none at the genesis.
    newest: Option<Seal>,
    milestones: Milestones,
}

#[doc(hidden)]
#[deprecated(note = "renamed to `CertificateChain`")]
pub type Ladder = CertificateChain;

/// A seal, and the data that proves it from the rung below.
struct Rung {
    seal: Seal,
    certificate: Certificate,
    /// The rung below, with as many of its participants as are known here.
    foot: Foot,
    /// The seal right below with the page under it, unless that is the rung below.
    below: Option<(Seal, Page)>,
    /// The participants at the heights from the rung below on, one entry per roster, if known.
    between: Option<Vec<Steady>>,
    proof: OnceLock<ChainProof>,
}

/// The state of a rung, of which a proof shows only the deciding participants.
#[derive(Clone)]
struct Foot {
    height: u64,
    excerpt: Arc<Excerpt>,
    /// The participants to show; `None` for all.
    shown: Option<Arc<BTreeSet<PublicKey>>>,
}

/// The participants that took part under each of several seals without a break, with their least
/// power.
#[derive(Clone)]
struct Steady {
    power: OrdMap<PublicKey, (u32, Option<Id>)>,
    /// The greatest quorum.
    quorum: u64,
    /// The version of roster and parameters, if it is the same under all of these seals.
    version: Option<Id>,
}

/// The state that a peer knows before it checks the chain: a proof need not show it.
#[derive(Clone, Copy)]
pub enum Standpoint<'a> {
    Genesis(&'a Genesis),
    Page(&'a Page),
}

impl CertificateChain {
    /// The chain that ends at this page: for the genesis, or when no proof from below is known.
    pub fn new(page: &Page) -> CertificateChain {
        CertificateChain {
            rungs: Vector::new(),
            here: Steady::of(page),
            newest: None,
            milestones: Milestones::default(),
        }
    }

    /// The chain one seal higher. `below` is the page under the newest seal so far, `page` the one
    /// under the seal of `record`. Checks nothing.
    #[must_use]
    pub fn climbed(&self, record: &SealRecord, below: &Page, page: &Page) -> CertificateChain {
        let signers = record.certificate.checked_seats();
        let mut rungs = self.rungs.clone();
        let mut between = vec![self.here.clone()];
        let mut foot = None;
        while let Some(top) = rungs.last() {
            let Some(lower) = &top.between else { break };
            let wider = joined(lower, &between);
            let shown: Vec<&PublicKey> = signers.iter().filter(|key| top.foot.shows(key)).collect();
            if !wider.iter().all(|steady| steady.reaches(&shown, &self.here)) {
                break;
            }
            between = wider;
            foot = Some(top.foot.clone());
            rungs.pop_back();
        }
        let foot = foot.unwrap_or_else(|| Foot::of(below));
        let is_next = foot.height == below.height();
        let under = self.newest.clone().filter(|_| !is_next);
        let (seal, certificate) = (record.seal.clone(), record.certificate.clone());
        let before = below;
        let below = under.map(|seal| (seal, before.clone()));
        let between = Some(between);
        push(&mut rungs, Rung { seal, certificate, foot, below, between, proof: OnceLock::new() });

        let mut chain = CertificateChain {
            rungs,
            here: self.here.at(page),
            newest: Some(record.seal.clone()),
            milestones: self.milestones.clone(),
        };
        let may_differ =
            !record.contents.presences.is_empty() || self.here.version != chain.here.version;
        if may_differ && have_seats_changed(before, page) {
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
        let first = first_kept(own, proofs)?;
        let mut rungs = self.rungs.clone();
        for (n, proof) in proofs.iter().enumerate().skip(first) {
            let mut proof = proof.clone();
            let below = match n.checked_sub(1).filter(|_| n > first) {
                Some(below) => proofs[below].seal.height,
                None => {
                    let rung = n.checked_sub(1).map(|n| (proofs[n].seal.clone(), proof.known));
                    let rung = rung.filter(|(seal, _)| seal.height > own.height());
                    if proof.below.is_empty() {
                        proof.below.extend(rung);
                    }
                    proof.below.retain(|(seal, _)| seal.height > own.height());
                    proof.known = own.roll(&proof.certificate.seats());
                    own.height()
                }
            };
            // The participants in between are unknown, unless nothing changed.
            let is_same = own.stored_roster_version() == page.stored_roster_version();
            let between = (first + 1 == proofs.len() && is_same).then(|| vec![Steady::of(own)]);
            push(&mut rungs, Rung::shown(proof, below, between));
        }
        let newest = proofs.last().map(|proof| proof.seal.clone());
        let mut chain = CertificateChain {
            rungs,
            here: Steady::of(page),
            newest: newest.or_else(|| self.newest.clone()),
            milestones: self.milestones.clone(),
        };

        if have_seats_changed(own, page) {
            chain.note_snapshot(&proofs[first..], page);
        }
        Ok(chain)
    }

    /// The chain of a page that starts from a snapshot: its genesis and these proofs, each of which
    /// was checked from the one before.
    pub fn of_snapshot(genesis: &Genesis, proofs: &[ChainProof], page: &Page) -> CertificateChain {
        let mut rungs = Vector::new();
        let here = Steady::of(page);
        for (n, proof) in proofs.iter().enumerate() {
            let is_whole = proofs.len() == 1 && here.version == Some(Id::ZERO);
            let steady = is_whole.then(|| vec![Steady::of_genesis(genesis)]);
            let below = if n == 0 { 0 } else { proofs[n - 1].seal.height };
            push(&mut rungs, Rung::shown(proof.clone(), below, steady));
        }

        let newest = proofs.last().map(|proof| proof.seal.clone());
        let mut chain = CertificateChain { rungs, here, newest, milestones: Milestones::default() };
        chain.note_snapshot(proofs, page);
        chain
    }

    /// The proofs of the newest seal for a peer at this height: the rungs above it.
    pub fn above(&self, height: u64) -> Vec<ChainProof> {
        let above = self.rungs.iter().filter(|rung| rung.seal.height > height);
        above.map(|rung| rung.proof().clone()).collect()
    }

    /// The proof of the newest seal, if the top rung is that seal.
    pub fn newest(&self) -> Option<&ChainProof> {
        self.rungs.last().map(|rung| rung.proof())
    }

    /// The newest seal that is proved here, with its certificate.
    pub(crate) fn top(&self) -> Option<(&Seal, &Certificate)> {
        self.rungs.last().map(|rung| (&rung.seal, &rung.certificate))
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
    pub(crate) fn newest_seal(&self) -> Option<&Seal> {
        self.newest.as_ref()
    }

    /// Writes the rungs into a checkpoint.
    pub(crate) fn write(&self, to: &mut Writer) {
        to.count(self.rungs.len());
        for rung in &self.rungs {
            let Foot { height, excerpt, shown } = &rung.foot;
            to.bytes(&codec::encode(rung.proof()));
            to.number(*height);
            to.bytes(&codec::encode(&**excerpt));
            to.flag(shown.is_some());
            if let Some(shown) = shown {
                to.count(shown.len());
                shown.iter().for_each(|key| to.key(key));
            }
            to.flag(rung.between.is_some());
            if let Some(between) = &rung.between {
                to.count(between.len());
                between.iter().for_each(|steady| steady.write(to));
            }
        }
        self.milestones.write(to);
    }

    /// Reads the rungs that [`CertificateChain::write`] wrote for this page and its newest seal.
    pub(crate) fn read(page: &Page, newest: Seal, from: &mut Reader) -> Option<CertificateChain> {
        let mut rungs = Vector::new();
        for _ in 0..from.number()? {
            let proof: ChainProof = codec::decode(from.bytes()?, usize::MAX).ok()?;
            let height = from.number()?;
            let excerpt = Arc::new(codec::decode(from.bytes()?, usize::MAX).ok()?);
            let (mut shown, mut between) = (None, None);
            if from.flag()? {
                let keys: Option<BTreeSet<_>> = (0..from.number()?).map(|_| from.key()).collect();
                shown = Some(Arc::new(keys?));
            }
            if from.flag()? {
                let all: Option<Vec<_>> = (0..from.number()?).map(|_| Steady::read(from)).collect();
                between = Some(all?);
            }
            let (seal, certificate) = (proof.seal.clone(), proof.certificate.clone());
            let (foot, proof) = (Foot { height, excerpt, shown }, OnceLock::from(proof));
            rungs.push_back(Arc::new(Rung {
                seal,
                certificate,
                foot,
                below: None,
                between,
                proof,
            }));
        }
        let milestones = Milestones::read(from)?;
        Some(CertificateChain { rungs, here: Steady::of(page), newest: Some(newest), milestones })
    }
}

/// Adds a rung on top. Lower rungs keep only their proofs, not the data that could make them
/// unnecessary.
fn push(rungs: &mut Vector<Arc<Rung>>, rung: Rung) {
    rungs.push_back(Arc::new(rung));
    if let Some(at) = rungs.len().checked_sub(2) {
        let settled = rungs[at].settled(true);
        rungs.set(at, Arc::new(settled));
    }
    if let Some(at) = rungs.len().checked_sub(LADDER_OPEN_RUNGS + 1) {
        let settled = rungs[at].settled(false);
        rungs.set(at, Arc::new(settled));
    }
    if rungs.len() > LADDER_RUNGS_MAX {
        rungs.pop_front();
    }
}

impl Rung {
    /// A rung of which only the proof is known, above one at the height `below`.
    fn shown(proof: ChainProof, below: u64, between: Option<Vec<Steady>>) -> Rung {
        let shown = proof.certificate.seats().into_iter().collect_tree();
        let excerpt = Arc::new(proof.known.clone());
        let foot = Foot { height: below, excerpt, shown: Some(Arc::new(shown)) };
        let (seal, certificate) = (proof.seal.clone(), proof.certificate.clone());
        Rung { seal, certificate, foot, below: None, between, proof: OnceLock::from(proof) }
    }

    fn proof(&self) -> &ChainProof {
        self.proof.get_or_init(|| {
            let signers = self.certificate.checked_seats();
            let keys = signers.iter().map(participant_key).chain([parameters_key()]);
            let below = self.below.iter().map(|(seal, page)| (seal.clone(), page.roll(&signers)));
            ChainProof {
                seal: self.seal.clone(),
                certificate: self.certificate.clone(),
                known: self.foot.excerpt.narrowed(keys),
                below: below.collect(),
            }
        })
    }

    /// The rung without the page below it. With `is_open` it can still be left out later.
    fn settled(&self, is_open: bool) -> Rung {
        let proof = self.proof().clone();
        let empty = || Foot { excerpt: Arc::default(), ..self.foot.clone() };
        Rung {
            seal: proof.seal.clone(),
            certificate: proof.certificate.clone(),
            foot: if is_open { self.foot.clone() } else { empty() },
            below: None,
            between: self.between.clone().filter(|_| is_open),
            proof: OnceLock::from(proof),
        }
    }
}

/// The participants at the heights of both, lower heights first. When there are many rosters, the
/// lowest are merged into one, in which each participant has its least power.
fn joined(lower: &[Steady], upper: &[Steady]) -> Vec<Steady> {
    let mut all = lower.to_vec();
    for steady in upper {
        if all.last().is_none_or(|last| last.version.is_none() || last.version != steady.version) {
            all.push(steady.clone());
        }
    }
    while all.len() > LADDER_ORDERS_MAX {
        let lowest = all[0].and(&all[1]);
        all.splice(..2, [lowest]);
    }
    all
}

impl Foot {
    fn of(page: &Page) -> Foot {
        let all = page.roster().iter().map(|(key, _)| key);
        Foot { height: page.height(), excerpt: Arc::new(page.roll(all)), shown: None }
    }

    fn shows(&self, key: &PublicKey) -> bool {
        self.shown.as_ref().is_none_or(|shown| shown.contains(key))
    }
}

impl Steady {
    fn of(page: &Page) -> Steady {
        let row = |(key, power): (&PublicKey, u32)| {
            (*key, (power, page.seat(key).and_then(|seat| seat.joined_by)))
        };
        let quorum = quorum(page.parameters().track2_bp, page.roster().total());
        let version = Some(page.stored_roster_version());
        Steady { power: page.roster().iter().map(row).collect(), quorum, version }
    }

    fn of_genesis(genesis: &Genesis) -> Steady {
        let roster = genesis.roster();
        let power = roster.iter().map(|(key, power)| (*key, (power, None))).collect();
        let quorum = quorum(genesis.raw().parameters.track2_bp, roster.total());
        Steady { power, quorum, version: Some(Id::ZERO) }
    }

    fn write(&self, to: &mut Writer) {
        to.number(self.quorum);
        to.optional_id(self.version.as_ref());
        to.count(self.power.len());
        for (key, (power, joined_by)) in &self.power {
            to.key(key);
            to.number((*power).into());
            to.optional_id(joined_by.as_ref());
        }
    }

    fn read(from: &mut Reader) -> Option<Steady> {
        let (quorum, version, mut power) = (from.number()?, from.optional_id()?, OrdMap::new());
        for _ in 0..from.number()? {
            power.insert(from.key()?, (from.small_number()?, from.optional_id()?));
        }
        Some(Steady { power, quorum, version })
    }

    /// The participants of this page, one seal after those of `self`.
    fn at(&self, page: &Page) -> Steady {
        let is_same = self.version == Some(page.stored_roster_version());
        if is_same { self.clone() } else { Steady::of(page) }
    }

    /// The participants under all seals of both.
    fn and(&self, other: &Steady) -> Steady {
        if self.version.is_some() && self.version == other.version {
            return self.clone();
        }
        let both = self.power.iter().filter_map(|(key, (power, joined))| {
            let (others, since) = other.power.get(key)?;
            (since == joined).then(|| (*key, (*power.min(others), *joined)))
        });
        let quorum = self.quorum.max(other.quorum);
        Steady { power: both.collect(), quorum, version: None }
    }

    /// Whether the signers, with their power at the seal right below, are enough here.
    fn reaches(&self, signers: &[&PublicKey], below: &Steady) -> bool {
        let power = signers.iter().filter_map(|key| {
            let (power, joined) = self.power.get(*key)?;
            let (_, joined_below) = below.power.get(*key)?;
            (joined == joined_below).then_some(u64::from(*power))
        });
        power.sum::<u64>() >= self.quorum
    }
}

/// Checks the newest seal of `proofs` from a known standpoint. The first proof is checked by the
/// participants known there, not by its own excerpt, and each other one from the proof before it.
/// The farthest proof that can be the first is used. Without proofs the known seal is the result.
///
/// # Errors
/// A [`ChainRefusal`]: a fault of the proofs, which all come from one peer.
/// [`ChainRefusal::TooFewKnown`] when none of them starts from this standpoint.
pub fn climb(from: Standpoint, proofs: &[ChainProof]) -> Result<Known, ChainRefusal> {
    climb_at(from, proofs).map(|(known, _)| known)
}

/// Verifies the proofs of a page that is new here. Unlike [`climb`], it skips no proof and no excerpt, because the node
/// passes them on unchanged.
pub(crate) fn verify_from_genesis(
    genesis: &Genesis,
    proofs: &[ChainProof],
) -> Result<Known, ChainRefusal> {
    proofs.iter().try_fold(Known::genesis(genesis), |known, proof| proof.check(&known))
}

/// The index of the first proof that a page keeps as a rung. It keeps all that it can verify, since any may be a known seal (T9).
fn first_kept(own: &Page, proofs: &[ChainProof]) -> Result<usize, ChainRefusal> {
    let from = Standpoint::Page(own);
    if let Some(lowest) = proofs.iter().position(|proof| proof.seal.height > own.height())
        && let Ok(known) = judge_at(from, proofs, lowest)
        && proofs[lowest + 1..].iter().try_fold(known, |known, proof| proof.check(&known)).is_ok()
    {
        return Ok(lowest);
    }
    Ok(climb_at(from, proofs)?.1)
}

/// [`climb`], and the index of the first proof used.
fn climb_at(from: Standpoint, proofs: &[ChainProof]) -> Result<(Known, usize), ChainRefusal> {
    let (mut known, mut first) = (from.known(), 0);
    for n in (0..proofs.len()).rev() {
        // Before any signature is checked: the seats that a certificate lists must be enough.
        if n > 0 && !from.reaches(&proofs[n].certificate) {
            continue;
        }
        match judge_at(from, proofs, n) {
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

/// Checks one of the proofs by the participants known at the standpoint.
fn judge_at(from: Standpoint, proofs: &[ChainProof], n: usize) -> Result<Known, ChainRefusal> {
    let (proof, known) = (&proofs[n], from.known());
    // When the rung below is the seal right below, the proof shows it there.
    let rung = n.checked_sub(1).map(|n| (&proofs[n].seal, &proof.known));
    let rung = rung.filter(|(seal, _)| seal.height > known.head.height);
    let below = proof.below.first().map(|(seal, excerpt)| (seal, excerpt)).or(rung);
    // A node at the seal right below knows that seal; the proof shows it for nodes that do not.
    let below = below.filter(|(seal, _)| seal.height > known.head.height);
    proof.judge(&known, below, || from.standing(&proof.certificate))
}

impl Standpoint<'_> {
    fn known(&self) -> Known {
        match self {
            Standpoint::Genesis(genesis) => Known::genesis(genesis),
            Standpoint::Page(page) => {
                let (head, state_root) = (page.head(), page.state_root());
                Known { page: page.id(), head, state_root }
            }
        }
    }

    fn roster(&self) -> (&Roster, &Parameters) {
        match self {
            Standpoint::Genesis(genesis) => (genesis.roster(), &genesis.raw().parameters),
            Standpoint::Page(page) => (page.roster(), page.parameters()),
        }
    }

    fn seat(&self, key: &PublicKey) -> Option<Seat> {
        match self {
            Standpoint::Genesis(genesis) => {
                let power = genesis.roster().power(key)?;
                Some(Seat { power, joined_by: None, presence: None })
            }
            Standpoint::Page(page) => page.seat(key),
        }
    }

    /// Whether the seats that a certificate lists would be enough here, if they all signed.
    fn reaches(&self, certificate: &Certificate) -> bool {
        let (roster, parameters) = self.roster();
        let signed: BTreeSet<PublicKey> = certificate.seats().into_iter().collect_tree();
        let signed = signed.iter().filter_map(|key| roster.power(key)).map(u64::from);
        signed.sum::<u64>() >= quorum(parameters.track2_bp, roster.total())
    }

    /// The signers that take part here.
    fn standing(&self, certificate: &Certificate) -> Result<Standing, ChainRefusal> {
        let (roster, parameters) = self.roster();
        let seats = certificate.seats().into_iter();
        let seats: BTreeMap<PublicKey, Seat> =
            seats.filter_map(|key| Some((key, self.seat(&key)?))).collect_tree();
        let page = self.known().page;
        let presences = seats.iter().filter_map(|(key, seat)| presence(&page, *key, seat));
        let presences = presences.collect::<Result<_, ChainRefusal>>()?;
        let (parameters, total) = (parameters.clone(), roster.total());
        Ok(Standing { roll: Roll { seats, parameters, total, version: Id::ZERO }, presences })
    }
}
