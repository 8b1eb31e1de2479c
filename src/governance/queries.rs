//! Read access to a page's contents, operations and ballots.

use std::collections::BTreeSet;

use djdns_base::util::sort::CompactSort;
use djdns_page::{
    EncodedEntry,
    genesis::{Parameters, Roster},
    record::RecordType,
};

use super::{
    operation::{Operation, RosterChange},
    tally::Tally,
    *,
};

/// The record sets of an entry as ratified.
pub enum RatifiedSets {
    Sealed(EncodedEntry),
    Soft(RecordSets),
}

impl RatifiedSets {
    /// The record sets.
    pub fn sets(&self) -> RecordSets {
        match self {
            RatifiedSets::Sealed(entry) => entry.sets(),
            RatifiedSets::Soft(sets) => sets.clone(),
        }
    }
}

impl Governance {
    /// The record sets at `owner` as ratified, and whether they are soft (not yet sealed).
    pub fn ratified(&self, owner: &Owner) -> (RecordSets, bool) {
        let chain = self.chain(&Register::Entry(owner.clone()));
        match chain.last().and_then(|id| self.operations.get(id)?.sets.clone()) {
            Some(sets) => (sets, true),
            None => (self.page.entry(owner).map_or_default(|entry| entry.sets), false),
        }
    }

    /// The version that a new change of `register` must name as its parent.
    pub fn version(&self, register: &Register) -> Id {
        self.chain(register).last().copied().unwrap_or_else(|| self.sealed_version(register))
    }

    /// The seal on which a new operation of this author is based (G3). Normally the newest one.
    /// When its time is ahead of this clock, other nodes still hold it back (T7), and an operation
    /// based on it would count nowhere else: then it is the newest seal that they have.
    pub fn base(&self, author: &PublicKey, clock: u64) -> Id {
        let newest = self.page.seal();
        match self.check_clock(clock) {
            Ok(()) => newest,
            Err(_) => {
                let due = clock.saturating_add(SEAL_AHEAD.as_secs());
                self.past.due(author, due).unwrap_or(newest)
            }
        }
    }

    /// The ratified operations of a register that wait for a seal, oldest first (G9).
    pub fn chain(&self, register: &Register) -> &[Id] {
        self.registers.get(register).map_or(&[], |standing| &standing.chain)
    }

    /// Names with a ratified value that is not sealed yet.
    pub fn soft_owners(&self) -> impl Iterator<Item = &Owner> {
        self.registers.iter().filter(|(_, standing)| !standing.chain.is_empty()).filter_map(
            |(register, _)| match register {
                Register::Entry(owner) => Some(owner),
                Register::Roster => None,
            },
        )
    }

    /// All record sets of the page as ratified, sorted by owner.
    pub fn contents(&self) -> Vec<(Owner, RecordSets)> {
        let soft: BTreeSet<&Owner> = self.soft_owners().collect();
        let sealed = self.page.entries().map(|entry| (entry.owner, entry.sets));
        let sealed = sealed.filter(|(owner, _)| !soft.contains(owner));
        let changed = soft.iter().map(|owner| ((*owner).clone(), self.ratified(owner).0));
        let present = sealed.chain(changed).filter(|(_, sets)| !sets.is_empty());
        let mut contents: Vec<(Owner, RecordSets)> = present.collect();
        contents.sort_compact_by(|(first, _), (other, _)| first.cmp(other));
        contents
    }

    /// All entries as ratified, in no meaningful order: owner, record types, and the record sets.
    pub fn outline(&self) -> impl Iterator<Item = (Owner, Vec<RecordType>, RatifiedSets)> {
        let soft: BTreeSet<&Owner> = self.soft_owners().collect();
        let changed: Vec<(Owner, Vec<RecordType>, RatifiedSets)> = soft
            .iter()
            .map(|owner| ((*owner).clone(), self.ratified(owner).0))
            .filter(|(_, sets)| !sets.is_empty())
            .map(|(owner, sets)| {
                (owner, sets.iter().map(|set| set.rtype).collect(), RatifiedSets::Soft(sets))
            })
            .collect();
        let sealed = self.page.outline().filter(move |(owner, ..)| !soft.contains(owner));
        sealed
            .map(|(owner, types, entry)| (owner, types, RatifiedSets::Sealed(entry)))
            .chain(changed)
    }

    /// All operations, in the order of their ids.
    pub fn proposals(&self) -> impl Iterator<Item = &Proposal> {
        self.operations.values()
    }

    /// The operation with this id.
    pub fn proposal(&self, id: &Id) -> Option<&Proposal> {
        self.operations.get(id)
    }

    /// Other operations that a seal can apply only in place of this one: they propose the same
    /// change, and neither builds on the other (G9).
    pub fn rivals<'a>(&'a self, proposal: &'a Proposal) -> impl Iterator<Item = &'a Proposal> {
        let register = proposal.register();
        let track = proposal.operation().change.track();
        let is_rival = move |other: &&Proposal| {
            other.operation().change.track() == track
                && !self.is_ancestor_or_same(proposal, other)
                && !self.is_ancestor_or_same(other, proposal)
        };

        let ids: Box<dyn Iterator<Item = &'a Id> + 'a> = match register {
            Register::Roster => {
                Box::new(self.roster_tree().other_branches(&proposal.statement.id()))
            }
            Register::Entry(_) => {
                let standing = self.registers.get(&register);
                let ids = standing.into_iter().flat_map(|standing| &standing.operations);
                Box::new(ids.filter(move |id| self.operations.get(*id).filter(is_rival).is_some()))
            }
        };
        ids.filter_map(|id| self.operations.get(id))
    }

    /// Whether `upper` is `lower`, or builds on it within the longest possible chain of an entry.
    fn is_ancestor_or_same(&self, lower: &Proposal, upper: &Proposal) -> bool {
        let low = lower.statement.id();
        let up = upper.statement.id();
        let versions = std::iter::successors(Some(up), |id| self.parent_version(id));
        versions.take(SOFT_CHAIN_MAX + 1).any(|version| version == low)
    }

    /// The batch with this id.
    pub fn batch(&self, id: &Id) -> Option<&Statement> {
        self.batches.get(id)
    }

    /// How many operations are open.
    pub fn operation_count(&self) -> usize {
        self.operations.len()
    }

    /// The open batches.
    pub fn batches(&self) -> impl Iterator<Item = &Statement> {
        self.batches.values()
    }

    /// Operations and batches, open or ended, whose id starts with these hexadecimal digits.
    pub fn with_prefix(&self, prefix: &str) -> Vec<Id> {
        let Some(range) = Id::range_for_hex_prefix(prefix) else { return Vec::new() };
        let operations = self.operations.range(range.clone()).map(|(id, _)| id);
        let batches = self.batches.range(range.clone()).map(|(id, _)| id);
        operations.chain(batches).chain(self.past.ended_in_id_range(range)).copied().collect()
    }

    /// The sequence that the next ballot of `voter` must have.
    pub fn next_sequence(&self, voter: &PublicKey) -> u64 {
        let newest = self.newest_ballot.get(voter).and_then(|newest| newest.as_ballot());
        newest.map_or(1, |ballot| ballot.sequence.saturating_add(1))
    }

    /// Whether an operation or a batch occupies this slot of `author`. An ended one still does when
    /// it is based on a seal older than the newest: nodes without a newer seal still have it open
    /// (T7). A withdrawn operation leaves its slot to an operation with a newer base.
    pub fn is_taken(&self, author: &PublicKey, kind: Kind, slot: u32, base: &Id) -> bool {
        let is_older = *base != self.page.seal();
        let is_reusable = |contenders| {
            self.past.time(base).is_some_and(|time| self.can_reuse_slot(contenders, time))
        };
        self.slots.get(&(*author, kind, slot)).is_some_and(|contenders| !is_reusable(contenders))
            || is_older && self.past.is_used(*base, *author, kind, slot)
    }

    /// Free slots of `author` for operations and for batches under this base, at most so many of each.
    ///
    /// Each machine of the author starts at its own lane, so machines that are apart do not fill one slot twice (P5). A
    /// machine that is not listed starts at a hash of its key. A demonstration is on one node only.
    pub fn free_slots_at(
        &self,
        node: &PublicKey,
        author: &PublicKey,
        base: &Id,
        [operations, batches]: [usize; 2],
    ) -> [Vec<u32>; 2] {
        let hash = Id::hash(&[&node.raw().0, &author.raw().0, self.page.id().as_bytes()]);
        let chance = match self.page.is_demonstration() {
            true => 0,
            false => hash.as_bytes().first_chunk().map_or(0, |bytes| u32::from_be_bytes(*bytes)),
        };
        let presence = self.presence(author).and_then(Statement::as_presence);
        let list = presence
            .filter(|_| !self.page.is_demonstration())
            .map(machines::MachineList::from_presence);
        let lane = list.and_then(|list| Some(list.get(&node.raw())?.lane));
        let from = |kind, slots, count| {
            let first = lane.map_or(chance, |lane| lane.first_slot(slots));
            self.free_slots_from(author, kind, base, first).take(count).collect()
        };
        let slots = self.page.parameters().open_operations_max;
        [from(Kind::Operation, slots, operations), from(Kind::Batch, BATCH_SLOTS, batches)]
    }

    /// The free slots of this kind, counted round from a place on.
    pub fn free_slots_from(
        &self,
        author: &PublicKey,
        kind: Kind,
        base: &Id,
        place: u32,
    ) -> impl Iterator<Item = u32> {
        let max = match kind {
            Kind::Batch => BATCH_SLOTS,
            _ => self.page.parameters().open_operations_max,
        };
        let round = (0..max).map(move |n| (place % max + n) % max);
        let is_empty = move |slot: &u32| !self.slots.contains_key(&(*author, kind, *slot));

        // Empty slots come first, so that a withdrawn operation can be approved again for as long as possible.
        let ordered =
            round.clone().filter(is_empty).chain(round.filter(move |slot| !is_empty(slot)));
        ordered.filter(move |slot| !self.is_taken(author, kind, *slot, base))
    }

    /// The lowest free slots of `author` for operations, at most `count`.
    #[cfg(test)]
    pub(crate) fn free_slots(&self, author: &PublicKey, count: usize) -> Vec<u32> {
        self.free_slots_from(author, Kind::Operation, &self.page.seal(), 0).take(count).collect()
    }

    /// The lowest free slots of `author` for batches, at most `count`.
    #[cfg(test)]
    pub(crate) fn free_batch_slots(&self, author: &PublicKey, count: usize) -> Vec<u32> {
        self.free_slots_from(author, Kind::Batch, &self.page.seal(), 0).take(count).collect()
    }

    /// The power of a caster's ballot on an operation, lent power included (G7).
    pub fn absorbed(&self, proposal: &Proposal, voter: &PublicKey) -> Option<lending::CasterPower> {
        proposal.flow.absorbed(&self.lending, self.roster_position(voter)?)
    }

    /// The tally that an operation would have if these participants approved it (G7).
    pub fn tally_with_approvals(
        &self,
        proposal: &Proposal,
        voters: &mut dyn Iterator<Item = &PublicKey>,
    ) -> Tally {
        let mut flow = proposal.flow.clone();
        for position in voters.filter_map(|voter| self.roster_position(voter)) {
            flow.cast(&self.lending, position, Some(Choice::Approve));
        }
        flow.tally()
    }

    /// Whether a participant who lends power has not voted on an operation.
    pub fn has_non_voting_lender(&self, proposal: &Proposal) -> bool {
        let mut lenders = self.lending.lenders();
        lenders.any(|(position, _)| proposal.flow.absorbed(&self.lending, position).is_none())
    }

    /// The newest presence of a participant, sealed or not (G6).
    pub fn presence(&self, key: &PublicKey) -> Option<&Statement> {
        self.presences.get(key).or_else(|| self.sealed_presences.get(key))
    }

    /// The presence of a participant in the sealed state.
    pub fn sealed_presence(&self, key: &PublicKey) -> Option<&Statement> {
        self.sealed_presences.get(key)
    }

    /// The newest presence of each participant, sealed or not (G6).
    pub fn presences(&self) -> impl Iterator<Item = &Statement> {
        let is_newest = |(key, _): &(&PublicKey, &Statement)| !self.presences.contains_key(*key);
        let sealed = self.sealed_presences.iter().filter(is_newest);
        self.presences.iter().chain(sealed).map(|(_, presence)| presence)
    }

    /// Participants with the node that each names in its newest presence (S2).
    pub fn hosted(&self) -> impl Iterator<Item = (PublicKey, PublicKey)> {
        self.presences()
            .filter_map(|presence| Some((presence.author(), presence.as_presence()?.node()?)))
    }

    /// Participants with the nodes that may sign for them: the one in the sealed presence of each,
    /// and the one in a newer (S2).
    pub fn seats(&self) -> impl Iterator<Item = (PublicKey, PublicKey)> {
        let all = self.sealed_presences.iter().chain(self.presences.iter());
        let all = all.filter(|(key, _)| self.page.roster().power(key).is_some());
        all.filter_map(|(key, presence)| Some((*key, presence.as_presence()?.node()?)))
    }

    /// The power for which each node may sign.
    pub fn seating(&self) -> &SeatsByNode {
        &self.seating
    }

    /// Whether any seat names this node, in its sealed presence or a newer (S2).
    pub fn is_named(&self, node: &PublicKey) -> bool {
        self.seating.names(node)
    }

    /// The power of each seat, with the nodes that may sign for it.
    pub(super) fn seat_nodes(&self) -> impl Iterator<Item = (u64, [Option<PublicKey>; 2])> {
        let roster = self.page.roster().iter();
        roster.map(|(key, power)| (u64::from(power), self.signing_nodes_for(key)))
    }

    /// The nodes that may sign for the seat of a participant: the one in its sealed presence, and
    /// the one in a newer (S2).
    pub(super) fn signing_nodes_for(&self, key: &PublicKey) -> [Option<PublicKey>; 2] {
        let presences = [self.sealed_presences.get(key), self.presences.get(key)];
        presences.map(|presence| presence?.as_presence()?.node())
    }

    /// The newest seal or one before it, as far back as that is remembered.
    pub fn known_seal(&self, seal: &Id) -> Option<djdns_page::Head> {
        self.past.head(seal)
    }

    /// The seal at a height, if it is one of these seals.
    pub fn seal_at(&self, height: u64) -> Option<djdns_page::Head> {
        self.past.heads().find(|head| head.height == height)
    }

    /// All of these seals.
    pub fn known_seals(&self) -> impl Iterator<Item = djdns_page::Head> {
        self.past.heads()
    }

    /// The oldest of these seals whose time is at least `time`.
    pub fn first_seal_since(&self, time: u64) -> Option<djdns_page::Head> {
        self.past.first_head_since(time)
    }

    /// Whether a key became a participant at this time or later, also if it has left since.
    pub fn has_joined_since(&self, key: &PublicKey, time: u64) -> bool {
        // A seal's date can be up to one interval before its signing.
        let interval = u64::from(self.page().parameters().seal_interval);
        self.past.joined_at(key).is_some_and(|joined| joined.saturating_add(interval) > time)
    }

    /// The roster and the parameters after a change of the sealed ones (G4).
    ///
    /// # Errors
    /// Why the change is impossible.
    pub fn roster_after(
        &self,
        change: &RosterChange,
    ) -> Result<(Roster, Parameters), RosterChangeRefusal> {
        roster::apply_change(self.page.roster(), self.page.parameters(), change)
    }

    /// Whether a participant's power is lent under the newest seal (G10).
    pub fn is_away(&self, key: &PublicKey) -> bool {
        let presence = self.presence(key).and_then(Statement::as_presence);
        presence.is_some_and(|presence| presence.lends_at(self.page.head().time))
    }

    /// The sequence that the next presence of a participant must have.
    pub fn next_presence(&self, key: &PublicKey) -> u64 {
        let presence = self.presence(key).and_then(Statement::as_presence);
        presence.map_or(1, |presence| presence.sequence.saturating_add(1))
    }

    /// The outcome of an operation or batch, if that is remembered.
    pub fn outcome(&self, id: &Id) -> Option<Outcome> {
        self.past.outcome(id)
    }

    /// The outcome of an operation or batch, with its last tally.
    pub fn ended(&self, id: &Id) -> Option<history::EndedOperation> {
        self.past.ended(id)
    }

    /// Whether the participants had rejected an operation on this track. It then ends as superseded or expired all the same.
    pub fn was_rejected(&self, id: &Id, track: operation::Track) -> bool {
        let tally = self.ended(id).and_then(|ended| ended.tally);
        tally.is_some_and(|it| it.reject > 0 && it.is_defeated(track, self.page.parameters()))
    }

    /// Whether [`Governance::outcome`] still knows everything that has ended above this height.
    pub fn remembers_outcomes_above(&self, height: u64) -> bool {
        self.past.remembers_outcomes_above(height)
    }

    /// Ended operations and batches, newest first, as far as that is remembered.
    pub fn closed(&self) -> impl Iterator<Item = (&Id, history::EndedOperation)> {
        self.past.closed()
    }

    /// The open set (N3): the statements that two copies of a page under one seal both have, once
    /// they are in sync. A ballot that waits for an unknown operation is no part of it: it counts
    /// on nothing, and each copy keeps only so many. Some statements may appear twice.
    pub fn open_set(&self) -> Vec<&Statement> {
        let operations = self.operations.values().map(|proposal| &proposal.statement);
        let rows = self.rows.iter().filter(|(target, _)| self.knows_vote_target(target));
        let ballots = rows.flat_map(|(_, rows)| rows.values());
        let takes_part = |key: &PublicKey| self.page.roster().power(key).is_some();
        let evidence = self.evidence.iter().filter(|(key, _)| takes_part(key));
        let evidence = evidence.flat_map(|(_, (first, other))| [first, other]);
        let all = operations.chain(self.batches.values()).chain(self.presences.values());
        all.chain(ballots).chain(evidence).collect()
    }

    /// Two statements of this key that contradict each other, if such are known (G11).
    pub fn contradiction_of(&self, key: &PublicKey) -> Option<&(Statement, Statement)> {
        self.evidence.get(key)
    }

    /// Two statements that contradict each other, for each key that signed such (G11).
    pub fn evidence(&self) -> impl Iterator<Item = (&PublicKey, &(Statement, Statement))> {
        self.evidence.iter()
    }
}

impl Proposal {
    /// The operation.
    ///
    /// # Panics
    /// Never: only operations become proposals.
    pub fn operation(&self) -> &Operation {
        // Only operations become proposals: see `admit_operation`.
        self.statement.as_operation().expect("a proposal is an operation")
    }

    /// Its outcome, with its last tally.
    pub(super) fn to_ended(&self, outcome: Outcome) -> history::EndedOperation {
        let author = Some(self.statement.author());
        let tally = Some(self.flow.tally());
        history::EndedOperation { outcome, author, tally }
    }

    /// The value that it replaces.
    pub fn register(&self) -> Register {
        self.operation().change.register()
    }

    /// The signed operation.
    pub fn statement(&self) -> &Statement {
        &self.statement
    }

    /// The record sets of a Track 1 change.
    pub fn sets(&self) -> Option<&RecordSets> {
        self.sets.as_ref()
    }

    /// The sums.
    pub fn tally(&self) -> Tally {
        self.flow.tally()
    }

    /// The time of the seal that it is based on; it expires [`OPERATION_LIFE`] later, in seal time
    /// (G10).
    pub fn base_time(&self) -> u64 {
        self.base_time
    }

    /// Whether its author withdrew their own vote, and no other participant approves.
    pub fn is_taken_back(&self) -> bool {
        self.tally().approve == 0
            && self.author_vote().is_some_and(|cast| cast.choice == Choice::Withdraw)
    }

    /// A participant's approval or rejection.
    pub fn vote_by(&self, voter: &PublicKey) -> Option<&Cast> {
        self.cast.get(voter).filter(|cast| cast.choice != Choice::Withdraw)
    }

    /// The ballots that count on it.
    pub fn cast(&self) -> impl Iterator<Item = (&PublicKey, &Cast)> {
        self.cast.iter()
    }
}
