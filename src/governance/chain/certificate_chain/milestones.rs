//! Keeps the seals that have changed the roster or a seat's node, so that they can serve as known seals (T9).
//!
//! The ladder drops most of these seals. A milestone has the ladder as it was at its seal, and all seats under that seal. Each
//! later rung convinces a peer at any height below it, so these seats are enough to prove that rung from the milestone.

use std::sync::Arc;

use imbl::Vector;

use super::{CertificateChain, Foot};
use crate::{
    governance::{
        chain::{ChainProof, Known},
        known_seal::KnownSeal,
        seal::{Seal, node_in},
        statement::Statement,
    },
    key::RawKey,
    page::{
        Page, Roll,
        codec::{
            self,
            fields::{Reader, Writer},
        },
        parameters_key, participant_key,
        trie::Excerpt,
    },
};

/// The milestones of a page (choice: a change of people or machines every week for twenty years).
const MILESTONES_MAX: usize = 1024;
/// The seats of all its milestones (choice: some 50 MB with their proofs). The newest milestone is always kept.
const SEATS_MAX: u64 = 32_768;

/// The milestones of one page, oldest first.
#[derive(Clone, Default)]
pub(super) struct Milestones {
    kept: Vector<Arc<Milestone>>,
    /// The seal since which the seats are unchanged. After a snapshot it can be a rung that is no milestone.
    newest: Option<KnownSeal>,
}

struct Milestone {
    seal: KnownSeal,
    /// From the genesis to the seal. The lower rungs are shared with the previous milestone.
    ladder: Vec<Arc<ChainProof>>,
    /// The parameters and all seats under the seal.
    roll: Arc<Excerpt>,
    seats: u64,
}

/// Whether the roster, or the node of a seat, differs between two states of a page.
pub(super) fn have_seats_changed(before: &Page, after: &Page) -> bool {
    if before.stored_roster_version() != after.stored_roster_version() {
        return true;
    }

    let node = |leaf: Option<&[u8]>| named_node(leaf.and_then(Page::presence_in).as_deref());
    let mut has_changed = false;
    before.state().diff(after.state(), &mut |difference| {
        has_changed = has_changed || node(difference.left) != node(difference.right);
    });
    has_changed
}

fn named_node(presence: Option<&[u8]>) -> Option<RawKey> {
    node_in(&Statement::reopen(presence?).ok()?)
}

/// Whether the seats that an excerpt shows under a seal are the seats of this page.
fn shows_present_seats(excerpt: &Excerpt, under: &Seal, page: &Page) -> bool {
    let Ok(roll) = Roll::read(excerpt, &under.state_root) else { return false };

    roll.version == page.stored_roster_version()
        && roll.seats.iter().all(|(key, seat)| {
            named_node(seat.presence.as_deref()) == named_node(page.presence(key).as_deref())
        })
}

/// The same rung, proved from the seal at `height`, whose seats `roll` shows.
fn rebased(proof: &ChainProof, height: u64, roll: &Excerpt) -> ChainProof {
    let signers = proof.certificate.checked_seats();
    let mut proof = proof.clone();
    proof.known = roll.narrowed(signers.iter().map(participant_key).chain([parameters_key()]));
    proof.below.retain(|(seal, _)| seal.height > height);
    proof
}

/// Appends the rungs that are above both the milestone and the height `above`. They are proved from the milestone.
fn append_rungs(
    ladder: &mut Vec<ChainProof>,
    mut from: Option<&Milestone>,
    rungs: &mut dyn Iterator<Item = &ChainProof>,
    above: u64,
) {
    let start = from.map_or(0, |milestone| milestone.seal.height);
    for proof in rungs.filter(|proof| proof.seal.height > start) {
        match from.take() {
            _ if proof.seal.height <= above => {}
            Some(milestone) => ladder.push(rebased(proof, start, &milestone.roll)),
            None => ladder.push(proof.clone()),
        }
    }
}

impl CertificateChain {
    /// The seal that this node names in invitations and links. `None` before the first seal.
    pub(crate) fn known_seal(&self) -> Option<KnownSeal> {
        self.milestones.newest
    }

    /// Whether this chain can prove the seal, and the newest seal from it.
    pub(crate) fn has_seal(&self, known: KnownSeal) -> bool {
        self.milestones.kept.iter().any(|milestone| milestone.seal == known)
            || self.rungs.iter().any(|rung| KnownSeal::of(&rung.seal) == known)
    }

    /// The seal of the milestone at a height, and all seats under it.
    pub(crate) fn milestone(&self, height: u64) -> Option<(&Seal, &Excerpt)> {
        let mut kept = self.milestones.kept.iter();
        let milestone = kept.find(|milestone| milestone.seal.height == height)?;
        Some((&milestone.ladder.last()?.seal, &milestone.roll))
    }

    /// The seats under the milestones from a height on, except under the known seal.
    pub(crate) fn earlier_rolls(&self, from: u64) -> impl Iterator<Item = Roll> {
        let heights = from..self.known_seal().map_or(0, |known| known.height);
        let earlier =
            self.milestones.kept.iter().filter(move |it| heights.contains(&it.seal.height));
        earlier.filter_map(|it| Roll::read(&it.roll, &it.ladder.last()?.seal.state_root).ok())
    }

    /// The ladder for a peer at the height `above`. It passes through the milestones at `heights`, and through the newest
    /// milestone, so that the peer can name that seal too.
    pub(crate) fn for_peer(&self, above: u64, heights: &[u64]) -> Vec<ChainProof> {
        self.through(above, &|seal| {
            seal.height == above
                || heights.contains(&seal.height)
                || Some(seal) == self.known_seal()
        })
    }

    /// The ladder through all milestones, for a snapshot that replaces the history.
    pub(crate) fn with_all_milestones(&self) -> Vec<ChainProof> {
        self.through(0, &|_| true)
    }

    fn through(&self, above: u64, is_wanted: &dyn Fn(KnownSeal) -> bool) -> Vec<ChainProof> {
        let mut ladder = Vec::new();
        let mut from = None;
        for milestone in self.milestones.kept.iter().filter(|milestone| is_wanted(milestone.seal)) {
            append_rungs(&mut ladder, from, &mut milestone.ladder.iter().map(Arc::as_ref), above);
            from = Some(milestone.as_ref());
        }

        append_rungs(&mut ladder, from, &mut self.rungs.iter().map(|rung| rung.proof()), above);
        ladder
    }

    /// Whether the newest seal is proved from a lower seal. `roll` has to be verified, and to show all seats under that seal.
    pub(crate) fn follows_from(&self, seal: &Seal, roll: &Excerpt) -> bool {
        let Some(rung) = self.rungs.iter().find(|rung| rung.seal.height > seal.height) else {
            return false;
        };
        rebased(rung.proof(), seal.height, roll).check(&Known::seal(seal)).is_ok()
    }

    /// Makes the newest seal a milestone. `page` is the page under that seal.
    pub(super) fn add_milestone(&mut self, page: &Page) {
        let Milestones { kept, newest } = &mut self.milestones;
        let earlier = kept.last().map_or(&[][..], |milestone| &milestone.ladder);

        let mut ladder = Vec::new();
        for (position, rung) in self.rungs.iter().enumerate() {
            let shared = earlier.get(position).filter(|proof| proof.seal == rung.seal);
            ladder.push(shared.cloned().unwrap_or_else(|| Arc::new(rung.proof().clone())));
        }

        let seal = KnownSeal { height: page.height(), id: page.seal() };
        let seats = page.roster().len() as u64;
        kept.push_back(Arc::new(Milestone { seal, ladder, roll: Foot::of(page).excerpt, seats }));
        *newest = Some(seal);

        let mut all_seats: u64 = kept.iter().map(|milestone| milestone.seats).sum();
        while kept.len() > MILESTONES_MAX || (kept.len() > 1 && all_seats > SEATS_MAX) {
            all_seats -= kept.pop_front().map_or(0, |oldest| oldest.seats);
        }
    }

    /// Finds the known seal after a snapshot with these new rungs: the lowest rung that has the present seats.
    ///
    /// The ladder never drops the lower rungs of a snapshot, so only the top rung needs a milestone.
    pub(super) fn note_snapshot(&mut self, proofs: &[ChainProof], page: &Page) {
        let is_present =
            |pair: &&[ChainProof]| shows_present_seats(&pair[1].known, &pair[0].seal, page);

        match proofs.windows(2).rev().take_while(is_present).last() {
            Some(pair) => self.milestones.newest = Some(KnownSeal::of(&pair[0].seal)),
            None if proofs.is_empty() => {}
            None => self.add_milestone(page),
        }
    }
}

impl Milestones {
    /// Writes the milestones into a checkpoint, with each shared rung once.
    pub(super) fn write(&self, to: &mut Writer) {
        to.number(self.newest.map_or(0, |known| known.height));
        to.optional_id(self.newest.as_ref().map(|known| &known.id));

        to.count(self.kept.len());
        let mut earlier: &[Arc<ChainProof>] = &[];
        for milestone in &self.kept {
            to.number(milestone.seats);
            to.bytes(&codec::encode(&*milestone.roll));
            to.count(milestone.ladder.len());
            for (position, proof) in milestone.ladder.iter().enumerate() {
                let is_shared =
                    earlier.get(position).is_some_and(|other| Arc::ptr_eq(other, proof));
                to.flag(is_shared);
                if !is_shared {
                    to.bytes(&proof.encode());
                }
            }
            earlier = &milestone.ladder;
        }
    }

    pub(super) fn read(from: &mut Reader) -> Option<Milestones> {
        let height = from.number()?;
        let newest = from.optional_id()?.map(|id| KnownSeal { height, id });

        let mut kept: Vector<Arc<Milestone>> = Vector::new();
        for _ in 0..from.number()? {
            let seats = from.number()?;
            let roll = Arc::new(codec::decode(from.bytes()?, usize::MAX).ok()?);
            let mut ladder: Vec<Arc<ChainProof>> = Vec::new();
            for _ in 0..from.number()? {
                let proof = if from.flag()? {
                    kept.last()?.ladder.get(ladder.len())?.clone()
                } else {
                    Arc::new(codec::decode(from.bytes()?, usize::MAX).ok()?)
                };
                ladder.push(proof);
            }

            let seal = KnownSeal::of(&ladder.last()?.seal);
            kept.push_back(Arc::new(Milestone { seal, ladder, roll, seats }));
        }
        Some(Milestones { kept, newest })
    }
}
