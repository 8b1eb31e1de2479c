//! Keeps the seals that have changed the roster or a seat's node, so that they can serve as known seals (T9).
//!
//! The ladder drops most of these seals. A milestone has the ladder as it was at its seal, and all seats under that seal. Each
//! later rung convinces a peer at any height below it, so these seats are enough to prove that rung from the milestone.
//!
//! Milestones share their unchanged seats. A milestone that was dropped is made again from the log when a peer asks for it.

use std::{collections::BTreeSet, ops::Range, sync::Arc};

use djdns_base::{key::RawKey, limits::MIB, util::sort::CompactSort};
use djdns_page::{
    Page, Roll, Seat,
    codec::fields::{FieldReader, FieldWriter},
    parameters_key,
    trie::Excerpt,
};
use imbl::Vector;

use super::CertificateChain;
use crate::{
    chain::{
        ChainProof, TrustedSeal,
        compact::{CompactProof, ExcerptsByDigest, read_proof, write_proof},
    },
    known_seal::{KeptShares, KnownSeal},
    seal::{Seal, presence_node},
    statement::Statement,
};

/// The milestones of a page (choice: a change of people or machines every week for twenty years).
const MILESTONES_MAX: usize = 1024;
/// The memory that they need besides the seats of the oldest milestone (choice). The newest milestone is always kept.
const MEMORY_MAX: usize = 48 * MIB;
/// The dropped milestones that are kept after peers have asked for them (choice: a link, and a few invitations).
const REBUILT_MILESTONES_MAX: usize = 4;
/// The seats of the milestones in a snapshot (choice: some 50 MB of proofs, which its reader has to verify).
const EXPORTED_SEATS_MAX: usize = 32_768;

/// The milestones of one page.
#[derive(Clone, Default)]
pub(super) struct Milestones {
    /// Oldest first.
    kept: Vector<Arc<Milestone>>,
    /// The heights from the first dropped milestone to the last.
    dropped: Range<u64>,
    /// Milestones among these heights that were made again, in the order of the requests.
    recalled: Vector<Arc<Milestone>>,
    /// The seal since which the seats are unchanged. After a snapshot it can be a rung that is no milestone.
    newest: Option<KnownSeal>,
}

struct Milestone {
    seal: KnownSeal,
    /// From the genesis to the seal. The lower rungs are shared with the previous milestone.
    ladder: Vec<Arc<CompactProof>>,
    /// The parameters and all seats under the seal.
    roll: Excerpt,
    /// The memory that it needs besides the previous milestone.
    memory: usize,
    /// The power under the previous milestone of the seats that have changed since.
    moved_power: u64,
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
    presence_node(&Statement::reopen(presence?).ok()?)
}

/// Whether a seat of an earlier seal has the same power and the same node on this page.
fn is_seat_unchanged(then: &Seat, now: Option<Seat>) -> bool {
    now.is_some_and(|now| {
        (then.power, then.joined_by) == (now.power, now.joined_by)
            && (then.presence == now.presence
                || named_node(then.presence.as_deref()) == named_node(now.presence.as_deref()))
    })
}

/// Whether the seats that an excerpt shows under a seal are the seats of this page.
fn shows_present_seats(excerpt: &Excerpt, under: &Seal, page: &Page) -> bool {
    let Ok(roll) = Roll::read(excerpt, &under.state_root) else { return false };

    roll.version == page.stored_roster_version()
        && roll.seats.iter().all(|(key, seat)| is_seat_unchanged(seat, page.seat(key)))
}

/// The parameters of the roll `then`, and its seats that the roll `now` lacks or has otherwise.
fn changed_seats(then: &Excerpt, now: &Excerpt) -> Option<Roll> {
    let key = parameters_key();
    let leaves = then.leaves_not_in(now).into_iter().chain([(&key, then.get(&key)?)]);
    Roll::from_leaves(leaves.map(|(key, value)| (*key, value)).collect()).ok()
}

/// The power in the roll `then` of the seats that have changed since. `now` is the roll of `page`.
fn changed_seat_power(then: &Excerpt, now: &Excerpt, page: &Page) -> u64 {
    let seats = changed_seats(then, now).map_or_default(|roll| roll.seats);
    let moved = seats.iter().filter(|(key, seat)| !is_seat_unchanged(seat, page.seat(key)));
    moved.map(|(_, seat)| u64::from(seat.power)).sum()
}

/// Appends the rungs that are above both the milestone and the height `above`. They are proved from the milestone.
fn append_rungs(
    ladder: &mut Vec<CompactProof>,
    mut from: Option<&Milestone>,
    rungs: &mut dyn Iterator<Item = &Arc<CompactProof>>,
    above: u64,
) {
    let start = from.map_or(0, |milestone| milestone.seal.height);
    for proof in rungs.filter(|proof| proof.seal.height > start) {
        match from.take() {
            _ if proof.seal.height <= above => {}
            Some(milestone) => ladder.push(proof.rebase_on(start, &milestone.roll)),
            None => ladder.push(CompactProof::clone(proof)),
        }
    }
}

impl CertificateChain {
    /// The seal that this node names in invitations and links. `None` before the first seal.
    pub fn known_seal(&self) -> Option<KnownSeal> {
        self.milestones.newest
    }

    /// Whether this chain can prove the seal, and the newest seal from it.
    pub fn can_prove_seal(&self, known: KnownSeal) -> bool {
        self.milestones.all().iter().any(|milestone| milestone.seal == known)
            || self.rungs.iter().any(|rung| KnownSeal::of(&rung.seal) == known)
    }

    /// The seal of the milestone at a height, and all seats under it.
    pub fn milestone_at(&self, height: u64) -> Option<(&Seal, &Excerpt)> {
        let milestone =
            self.milestones.all().into_iter().find(|milestone| milestone.seal.height == height)?;
        Some((&milestone.ladder.last()?.seal, &milestone.roll))
    }

    /// Whether the seal at this height may have been a milestone, and has to be made again before it can be proved.
    pub fn may_have_dropped_milestone(&self, height: u64) -> bool {
        self.milestones.dropped.contains(&height) && self.milestone_at(height).is_none()
    }

    /// The chain with a further milestone. `earlier` is the same chain as it was at an earlier seal, and `page` is the page there.
    #[must_use]
    pub fn with_rebuilt_milestone(
        &self,
        earlier: &CertificateChain,
        page: &Page,
    ) -> CertificateChain {
        let like = self.milestones.kept.front().map_or_default(|milestone| milestone.roll.clone());
        let ladder =
            earlier.rungs.iter().map(|rung| Arc::new(rung.proof().share_memory_with(&like)));
        let milestone = Milestone {
            seal: KnownSeal { height: page.height(), id: page.seal() },
            ladder: ladder.collect(),
            roll: page.full_roll_excerpt(&like),
            memory: 0,
            moved_power: 0,
        };

        let mut chain = self.clone();
        let recalled = &mut chain.milestones.recalled;
        recalled.push_back(Arc::new(milestone));
        if recalled.len() > REBUILT_MILESTONES_MAX {
            recalled.pop_front();
        }
        chain
    }

    /// The seats of `page`, which is the page under the newest seal. Their presences may be older, with the same nodes.
    fn current_roll(&self, page: &Page) -> Excerpt {
        match self.milestones.kept.last().filter(|last| Some(last.seal) == self.known_seal()) {
            Some(milestone) => milestone.roll.clone(),
            None => page.full_roll_excerpt(&self.recent_roll()),
        }
    }

    /// The seats of an earlier roll that may have changed on `page`, which is the page under the newest seal.
    pub fn seats_changed_since(&self, roll: &Excerpt, page: &Page) -> Option<Roll> {
        changed_seats(roll, &self.current_roll(page))
    }

    /// [`CertificateChain::seats_changed_since`] for each milestone from a height on, if its seats may have lost a quorum.
    pub fn outdated_rolls(&self, from: u64, page: &Page) -> impl Iterator<Item = Roll> {
        let present = self.current_roll(page);
        let kept = &self.milestones.kept;
        let mut moved =
            kept.last().map_or(0, |last| changed_seat_power(&last.roll, &present, page));

        let mut outdated = Vec::new();
        for milestone in kept.iter().rev().take_while(|milestone| milestone.seal.height >= from) {
            let then = changed_seats(&milestone.roll, &milestone.roll);
            let may_be_outdated = then.is_some_and(|then| {
                let mut shares = KeptShares::new(&then, page.roster().total());
                shares.keep_unchanged(then.total.saturating_sub(moved));
                shares.is_quorum_lost()
            });
            if may_be_outdated {
                outdated.push(&milestone.roll);
            }
            moved += milestone.moved_power;
        }
        outdated.into_iter().rev().filter_map(move |roll| changed_seats(roll, &present))
    }

    /// The ladder for a peer at the height `above`. It passes through the milestones at `heights`, and through the newest
    /// milestone, so that the peer can name that seal too.
    pub fn build_ladder_for_peer(&self, above: u64, heights: &[u64]) -> Vec<CompactProof> {
        self.build_ladder_via_milestones(above, &|seal| {
            seal.height == above
                || heights.contains(&seal.height)
                || Some(seal) == self.known_seal()
        })
    }

    /// The ladder through the newest milestones, for a snapshot that replaces the history.
    pub fn build_snapshot_ladder(&self) -> Vec<ChainProof> {
        let mut from = u64::MAX;
        let mut seats = 0;
        for milestone in self.milestones.kept.iter().rev() {
            seats += milestone.roll.leaf_count().saturating_sub(1);
            if seats > EXPORTED_SEATS_MAX && from != u64::MAX {
                break;
            }
            from = milestone.seal.height;
        }

        self.build_ladder_via_milestones(0, &|seal| seal.height >= from)
            .iter()
            .map(CompactProof::to_signers_only_proof)
            .collect()
    }

    fn build_ladder_via_milestones(
        &self,
        above: u64,
        is_wanted: &dyn Fn(KnownSeal) -> bool,
    ) -> Vec<CompactProof> {
        let mut ladder = Vec::new();
        let mut from = None;
        for milestone in
            self.milestones.all().into_iter().filter(|milestone| is_wanted(milestone.seal))
        {
            append_rungs(&mut ladder, from, &mut milestone.ladder.iter(), above);
            from = Some(milestone);
        }

        append_rungs(&mut ladder, from, &mut self.rungs.iter().map(|rung| rung.proof()), above);
        ladder
    }

    /// The excerpts of all milestones and rungs, the oldest first. Some come several times.
    pub fn excerpts(&self) -> Vec<Excerpt> {
        let mut seen = BTreeSet::new();
        let mut excerpts = Vec::new();
        let mut add = |proof: &Arc<CompactProof>, excerpts: &mut Vec<Excerpt>| {
            if seen.insert(Arc::as_ptr(proof)) {
                excerpts.extend(proof.excerpts().cloned());
            }
        };

        for milestone in self.milestones.all() {
            milestone.ladder.iter().for_each(|proof| add(proof, &mut excerpts));
            excerpts.push(milestone.roll.clone());
        }
        self.rungs.iter().for_each(|rung| add(rung.proof(), &mut excerpts));
        excerpts
    }

    /// Whether the newest seal is proved from a lower seal. `roll` has to be verified, and to show all seats under that seal.
    pub fn is_proved_from(&self, seal: &Seal, roll: &Excerpt) -> bool {
        let Some(rung) = self.rungs.iter().find(|rung| rung.seal.height > seal.height) else {
            return false;
        };
        rung.proof()
            .rebase_on(seal.height, roll)
            .to_full_proof()
            .check(&TrustedSeal::seal(seal))
            .is_ok()
    }

    /// Makes the newest seal a milestone. `page` is the page under that seal.
    pub(super) fn add_milestone(&mut self, page: &Page) {
        let ladder: Vec<Arc<CompactProof>> =
            self.rungs.iter().map(|rung| rung.proof().clone()).collect();
        let Some(top) = ladder.last() else { return };
        let roll = page.full_roll_excerpt(top.newest_seats());

        let Milestones { kept, dropped, newest, .. } = &mut self.milestones;
        let (memory, moved_power) = kept.last().map_or((0, 0), |previous| {
            let below = top.newest_seats();
            let seats = below.unshared_memory(&previous.roll) + roll.unshared_memory(below);
            (seats + top.head_bytes(), changed_seat_power(&previous.roll, &roll, page))
        });

        let seal = KnownSeal { height: page.height(), id: page.seal() };
        kept.push_back(Arc::new(Milestone { seal, ladder, roll, memory, moved_power }));
        *newest = Some(seal);

        while kept.len() > MILESTONES_MAX
            || kept.iter().skip(1).map(|milestone| milestone.memory).sum::<usize>() > MEMORY_MAX
        {
            let Some(oldest) = kept.pop_front() else { break };
            let first = if dropped.is_empty() { oldest.seal.height } else { dropped.start };
            *dropped = first..oldest.seal.height + 1;
        }
    }

    /// Finds the known seal after a snapshot with these new rungs: the lowest rung that has the present seats.
    ///
    /// The ladder never drops the lower rungs of a snapshot, so only the top rung needs a milestone.
    pub(super) fn set_milestone_from_snapshot(&mut self, proofs: &[ChainProof], page: &Page) {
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
    /// The recalled and the kept milestones, oldest first.
    fn all(&self) -> Vec<&Milestone> {
        let mut all: Vec<&Milestone> = self.recalled.iter().map(Arc::as_ref).collect();
        all.sort_compact_by_key(|milestone| milestone.seal.height);
        all.extend(self.kept.iter().map(Arc::as_ref));
        all
    }

    /// The height and the seats of the newest milestone.
    pub(super) fn newest_roll(&self) -> Option<(u64, &Excerpt)> {
        self.kept.last().map(|milestone| (milestone.seal.height, &milestone.roll))
    }

    /// Writes the kept milestones into a checkpoint, with each shared rung once.
    pub(super) fn write_checkpoint(&self, to: &mut FieldWriter) {
        to.write_u64(self.newest.map_or(0, |known| known.height));
        to.write_optional_id(self.newest.as_ref().map(|known| &known.id));
        to.write_u64(self.dropped.start);
        to.write_u64(self.dropped.end);

        to.write_list_len(self.kept.len());
        let mut earlier: &[Arc<CompactProof>] = &[];
        for milestone in &self.kept {
            to.write_list_len(milestone.memory);
            to.write_u64(milestone.moved_power);
            to.write_id(&milestone.roll.digest());
            to.write_list_len(milestone.ladder.len());
            for (position, proof) in milestone.ladder.iter().enumerate() {
                let is_shared = earlier.get(position).is_some_and(|other| other.seal == proof.seal);
                to.write_bool(is_shared);
                if !is_shared {
                    write_proof(proof, to);
                }
            }
            earlier = &milestone.ladder;
        }
    }

    pub(super) fn read_checkpoint(
        excerpts: &ExcerptsByDigest,
        from: &mut FieldReader,
    ) -> Option<Milestones> {
        let height = from.read_u64()?;
        let newest = from.read_optional_id()?.map(|id| KnownSeal { height, id });
        let dropped = from.read_u64()?..from.read_u64()?;

        let mut kept: Vector<Arc<Milestone>> = Vector::new();
        for _ in 0..from.read_u64()? {
            let memory = usize::try_from(from.read_u64()?).ok()?;
            let moved_power = from.read_u64()?;
            let roll = excerpts.get(&from.read_id()?)?.clone();

            let mut ladder: Vec<Arc<CompactProof>> = Vec::new();
            for _ in 0..from.read_u64()? {
                let proof = if from.read_bool()? {
                    kept.last()?.ladder.get(ladder.len())?.clone()
                } else {
                    read_proof(excerpts, from)?
                };
                ladder.push(proof);
            }

            let seal = KnownSeal::of(&ladder.last()?.seal);
            kept.push_back(Arc::new(Milestone { seal, ladder, roll, memory, moved_power }));
        }
        Some(Milestones { kept, dropped, recalled: Vector::new(), newest })
    }
}
