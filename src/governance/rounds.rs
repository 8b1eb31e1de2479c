//! Consensus on the next seal of a page, among the nodes that speak for its seats (S2, S3).
//!
//! [`Rounds`] is Tendermint (arXiv 1807.04938) for one height, as a state machine without clock, disk, network and
//! signatures. Messages are recorded in any order; [`Rounds::step`] then applies every rule that holds, and returns the
//! messages to send. A caller has to store [`Rounds`] durably before it sends any of them (S5).
//!
//! It differs from the paper in four places. A quorum of prevotes needs no proposal, only the seal itself. Votes of
//! one node for several seals count for each of them, since otherwise the order of arrival would decide which vote of a
//! dishonest node counts. A round in which no seal can get a quorum any more ends immediately. A seat can change its
//! node during a height, which the module `cited` allows for. The module `timers` has the timeouts, and `restricted`
//! the rules of a node that has forgotten its votes.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

mod cited;
pub mod messages;
pub(crate) mod moved;
pub(crate) mod objections;
pub(crate) mod permit;
pub mod place;
pub mod progress;
mod restricted;
mod timers;
pub mod waiting;
pub(crate) mod witnesses;

use djdns_base::{
    id::Id,
    key::RawKey,
    time::{Tick, Timestamp},
    util::sort::CompactSort,
};

use self::{
    moved::{CitedQuorum, MovedSeat},
    permit::VotingPermit,
    waiting::{OnlineNodes, StepWait},
};
use super::seal::Step;
use crate::limits::{ROUND_VOTES_MAX, ROUNDS_KEPT};

/// The nodes that speak for the seats of a page at one height (S2).
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Electorate {
    pub page: Id,
    pub height: u64,
    /// The power of the seats that each node speaks for.
    pub power: BTreeMap<RawKey, u64>,
    /// The power of all seats, with or without a node.
    pub total: u64,
    /// The power that commits a seal.
    pub quorum: u64,
    /// The seats that take turns to propose: the node of each, and the sum of powers up to it.
    pub turns: Vec<(u64, Option<RawKey>)>,
}

/// A vote of a node. A vote without a seal is Tendermint's nil vote.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Vote {
    pub round: u32,
    pub step: Step,
    pub seal: Option<Id>,
}

/// The seal that a node proposes in its round.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct RoundProposal {
    pub round: u32,
    /// The newest round in which the seal had a quorum of prevotes, if it had one.
    pub valid_round: Option<u32>,
    pub seal: Id,
}

/// This node's judgement of a proposed seal (S4).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Judgement {
    /// It can never be applied.
    Invalid,
    /// It can be applied. This never changes.
    Replays,
    /// Its time and its changes are also those that this node would choose.
    Fresh,
}

/// A message that this node sends.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Action {
    Vote(Vote),
    Propose(RoundProposal),
    /// The seal has a quorum of precommits in this round.
    Decide {
        round: u32,
        seal: Id,
    },
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
enum RoundPhase {
    /// Nothing to seal is known.
    #[default]
    Idle,
    Propose,
    Prevote,
    Precommit,
    Decided,
}

/// The state that a node must keep for as long as the height is open, besides its own votes (S5).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Memory {
    pub round: u32,
    /// The seal that the node last precommitted, and its round.
    pub locked: Option<(u32, Id)>,
    /// The seal that last had a quorum of prevotes, and its round.
    pub valid: Option<(u32, Id)>,
}

/// The votes of each node in one step of one round, at most [`ROUND_VOTES_MAX`] of each.
type StepVotes = BTreeMap<RawKey, Vec<Option<Id>>>;

/// The state of a node in the consensus on one height.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Rounds {
    me: RawKey,
    round: u32,
    phase: RoundPhase,
    /// The newest round and step in which this node voted.
    voted: Option<(u32, Step)>,
    /// As in [`Memory`].
    locked: Option<(u32, Id)>,
    valid: Option<(u32, Id)>,
    votes: BTreeMap<(u32, Step), StepVotes>,
    /// The newest round of each other node.
    newest: BTreeMap<RawKey, u32>,
    proposed: BTreeMap<u32, RoundProposal>,
    judged: BTreeMap<Id, Judgement>,
    /// When the phase ends without a quorum, in milliseconds of a monotonic clock.
    deadline: Option<Tick>,
    /// When the timer of that deadline started.
    timer_started: Option<Tick>,
    /// Whether the phase has timed out.
    is_late: bool,
    /// Set by [`Rounds::record_online_nodes`].
    online: Option<OnlineNodes>,
    unix: Timestamp,
    wait: Option<StepWait>,
    /// Set by [`Rounds::set_moved_seats`].
    moved_seats: Vec<MovedSeat>,
    /// The judged seals that are dated ahead of this node's clock.
    dated_ahead: BTreeSet<Id>,
    /// Set by [`Rounds::set_open_statement_count`].
    replay_time: Duration,
    /// Set by [`Rounds::set_permit`].
    permit: Option<VotingPermit>,
    /// Whether this permit has kept the node from voting for a proposal.
    has_refused: bool,
}

impl Electorate {
    /// The power of these nodes together.
    fn sum_power<'k>(&self, nodes: impl IntoIterator<Item = &'k RawKey>) -> u64 {
        nodes.into_iter().filter_map(|node| self.power.get(node)).sum()
    }

    /// The least power that is sure to include an honest node: `T - q + 1` (S3).
    pub fn skip(&self) -> u64 {
        self.total - self.quorum + 1
    }

    /// The node whose turn it is to propose. Seats with more power have more turns; a node that holds a quorum alone
    /// needs no others.
    pub fn proposer(&self, round: u32) -> Option<RawKey> {
        if let Some((node, _)) = self.power.iter().find(|(_, power)| **power >= self.quorum) {
            return Some(*node);
        }

        let (total_power, _) = self.turns.last()?;
        let height = self.height.to_be_bytes();
        let round = round.to_be_bytes();
        let hash = Id::hash(&[b"djdns/1/proposer/", self.page.as_bytes(), &height, &round]);
        let number = u64::from_be_bytes(*hash.as_bytes().first_chunk()?) % total_power;

        let seat = self.turns.partition_point(|(up_to, _)| *up_to <= number);
        self.turns.get(seat)?.1
    }
}

impl Rounds {
    /// A node that has sent nothing at this height.
    pub fn new(me: RawKey) -> Rounds {
        Rounds {
            me,
            round: 0,
            phase: RoundPhase::Idle,
            voted: None,
            locked: None,
            valid: None,
            votes: BTreeMap::new(),
            newest: BTreeMap::new(),
            proposed: BTreeMap::new(),
            judged: BTreeMap::new(),
            deadline: None,
            timer_started: None,
            is_late: false,
            online: None,
            unix: Timestamp::EPOCH,
            wait: None,
            moved_seats: Vec::new(),
            dated_ahead: BTreeSet::new(),
            replay_time: Duration::ZERO,
            permit: None,
            has_refused: false,
        }
    }

    /// Continues after a restart. The caller then has to [recall](Rounds::recall) the node's own votes.
    pub fn restore(me: RawKey, memory: Memory) -> Rounds {
        let Memory { round, locked, valid } = memory;
        Rounds { round, locked, valid, ..Rounds::new(me) }
    }

    /// The state to store before anything is sent.
    pub fn memory(&self) -> Memory {
        Memory { round: self.round, locked: self.locked, valid: self.valid }
    }

    /// The node itself.
    pub fn me(&self) -> RawKey {
        self.me
    }

    /// The round that the node is in.
    pub fn round(&self) -> u32 {
        self.round
    }

    /// Whether the node takes part, because something is to be sealed.
    pub fn is_open(&self) -> bool {
        !matches!(self.phase, RoundPhase::Idle | RoundPhase::Decided)
    }

    /// When [`Rounds::step`] is due without any message.
    pub fn wake_at(&self) -> Option<u64> {
        self.deadline.map(|at| at.0)
    }

    /// The seal that this node must be able to show to others, while it is locked on it or may propose it again.
    pub fn kept(&self) -> impl Iterator<Item = Id> {
        [self.locked, self.valid].into_iter().flatten().map(|(_, seal)| seal)
    }

    /// Whether messages of this round are still needed.
    pub fn keeps(&self, round: u32) -> bool {
        let proposed = self.proposed.get(&self.round).and_then(|proposed| proposed.valid_round);
        round.saturating_add(ROUNDS_KEPT) >= self.round
            || [self.locked, self.valid].iter().flatten().any(|(kept, _)| *kept == round)
            || proposed == Some(round)
    }

    /// Starts the first round: something is to be sealed, by this node's own state and clock.
    pub fn start(&mut self, now: u64) {
        if self.phase == RoundPhase::Idle {
            self.enter_round(self.round, Tick(now));
        }
    }

    /// Records a vote of another node, whose signature was checked. Returns whether it is new and needed.
    ///
    /// Of the rounds above its own, this node keeps only each other node's newest round. That is enough to follow them.
    pub fn vote(&mut self, node: RawKey, vote: Vote) -> bool {
        if node == self.me || !self.keeps(vote.round) {
            return false;
        }

        let newest = self.newest.get(&node).copied();
        if vote.round > self.round && newest.is_some_and(|newest| vote.round < newest) {
            return false;
        }
        if let Some(newest) = newest
            && self.round < newest
            && newest < vote.round
        {
            self.drop_votes(&node, newest);
        }

        self.newest.insert(node, newest.unwrap_or_default().max(vote.round));
        self.insert_vote(node, vote)
    }

    fn drop_votes(&mut self, node: &RawKey, round: u32) {
        for step in [Step::Prevote, Step::Precommit] {
            if let Some(slot) = self.votes.get_mut(&(round, step)) {
                slot.remove(node);
            }
        }
        self.votes.retain(|_, slot| !slot.is_empty());
    }

    fn insert_vote(&mut self, node: RawKey, vote: Vote) -> bool {
        let slot = self.votes.entry((vote.round, vote.step)).or_default();
        let is_shared =
            slot.iter().any(|(other, seals)| *other != node && seals.contains(&vote.seal));
        let seals = slot.entry(node).or_default();

        // A vote for a seal that other nodes also vote for always counts. Otherwise a dishonest node could use up its
        // limit first.
        let is_new = !seals.contains(&vote.seal) && (seals.len() < ROUND_VOTES_MAX || is_shared);
        if is_new {
            seals.push(vote.seal);
        }
        is_new
    }

    /// Records the proposal of another node. Returns whether it is new and needed.
    pub fn proposal(
        &mut self,
        node: RawKey,
        proposed: RoundProposal,
        electorate: &Electorate,
    ) -> bool {
        let is_well_formed = proposed.valid_round.is_none_or(|valid| valid < proposed.round);
        let near_rounds = self.round..=self.round.saturating_add(ROUNDS_KEPT);
        if !is_well_formed || !near_rounds.contains(&proposed.round) {
            return false;
        }
        if self.proposed.contains_key(&proposed.round) {
            return false;
        }
        if electorate.proposer(proposed.round) != Some(node) {
            return false;
        }

        self.proposed.insert(proposed.round, proposed);
        true
    }

    /// Re-enters the current round: this node speaks for a seat from now on, and has not voted in it.
    pub(crate) fn take_seat(&mut self) {
        if self.is_open() && self.voted < Some((self.round, Step::Prevote)) {
            self.become_idle();
        }
    }

    /// Records what this node found about a seal. A better judgement replaces an earlier one.
    pub fn judge(&mut self, seal: Id, judgement: Judgement) {
        let known = self.judged.entry(seal).or_insert(judgement);
        *known = judgement.max(*known);
    }

    /// Forgets which seals are fresh, because the ballots have changed. Whether a seal replays never changes.
    pub(crate) fn reset_seal_freshness(&mut self) {
        for judgement in self.judged.values_mut() {
            *judgement = Judgement::Replays.min(*judgement);
        }
    }

    /// Restores an earlier vote of this node, from its storage or from a peer that remembers more (S5).
    pub fn recall(&mut self, vote: Vote) {
        self.voted = self.voted.max(Some((vote.round, vote.step)));
        self.insert_vote(self.me, vote);

        if vote.step == Step::Precommit
            && let Some(seal) = vote.seal
            && self.locked.is_none_or(|(round, _)| round < vote.round)
        {
            self.locked = Some((vote.round, seal));
        }

        if self.voted >= Some((self.round, Step::Prevote)) {
            self.round = vote.round.max(self.round);
            self.stop_timers();
            self.phase = match self.voted {
                Some((_, Step::Precommit)) => RoundPhase::Precommit,
                _ => RoundPhase::Prevote,
            };
        }
    }

    /// Stops taking part until there is something to seal again, unless a seal may already be decided elsewhere.
    pub fn rest(&mut self) {
        if self.is_open() && self.locked.is_none() && self.valid.is_none() {
            self.become_idle();
        }
    }

    fn become_idle(&mut self) {
        self.phase = RoundPhase::Idle;
        self.wait = None;
        self.stop_timers();
    }

    /// Whether it is this node's turn to make and [propose](Rounds::propose) a seal.
    pub fn is_to_propose(&self, electorate: &Electorate) -> bool {
        self.phase == RoundPhase::Propose
            && self.valid.is_none()
            && !self.proposed.contains_key(&self.round)
            && electorate.proposer(self.round) == Some(self.me)
            && self.may_propose(electorate)
    }

    /// Proposes a seal that this node has just made.
    pub fn propose(&mut self, seal: Id) -> RoundProposal {
        let proposed = RoundProposal { round: self.round, valid_round: None, seal };
        self.judge(seal, Judgement::Fresh);
        self.proposed.insert(self.round, proposed);
        proposed
    }

    /// The seals that this node has to judge, or judge again, before it can continue.
    pub fn wanted(&self, electorate: &Electorate) -> Vec<Id> {
        let mut wanted = Vec::new();

        if matches!(self.phase, RoundPhase::Idle | RoundPhase::Propose)
            && let Some(RoundProposal { seal, .. }) = self.proposed.get(&self.round)
            && !matches!(self.judged.get(seal), Some(Judgement::Invalid | Judgement::Fresh))
        {
            wanted.push(*seal);
        }

        for (round, step) in self.votes.keys() {
            if let Some(Some(seal)) = self.find_quorum_value(*round, *step, electorate)
                && !self.judged.contains_key(&seal)
            {
                wanted.push(seal);
            }
        }

        wanted.sort_compact();
        wanted.dedup();
        wanted
    }

    /// Applies every rule that holds, and returns this node's actions in order.
    pub fn step(&mut self, now: u64, electorate: &Electorate) -> Vec<Action> {
        let now = Tick(now);
        let mut actions = Vec::new();
        while self.phase != RoundPhase::Decided
            && self.apply_next_rule(now, electorate, &mut actions)
        {}
        actions
    }

    /// Applies the first rule that changes something. Returns whether there was such a rule.
    fn apply_next_rule(
        &mut self,
        now: Tick,
        electorate: &Electorate,
        actions: &mut Vec<Action>,
    ) -> bool {
        // A quorum of precommits in any round decides the seal.
        if let Some((round, seal)) = self.find_committed_seal(electorate) {
            self.phase = RoundPhase::Decided;
            self.deadline = None;
            actions.push(Action::Decide { round, seal });
            return true;
        }

        if let Some(round) = self.round_to_skip_to(electorate) {
            self.enter_round(round, now);
            return true;
        }

        if let Some((round, seal)) = self.find_earlier_prevote_quorum(electorate)
            && self.valid.is_none_or(|(valid, _)| valid < round)
        {
            self.valid = Some((round, seal));
        }

        // A quorum of prevotes in this round makes the seal valid, and this node votes for it.
        if self.phase != RoundPhase::Idle
            && let Some(Some(seal)) = self.find_quorum_value(self.round, Step::Prevote, electorate)
            && self.is_known_to_replay(&seal)
        {
            self.valid = Some((self.round, seal));
            match self.phase {
                _ if !self.may_sign(seal) => self.has_refused = true,
                RoundPhase::Propose => {
                    self.cast_vote(Step::Prevote, Some(seal), electorate, actions);
                    return true;
                }
                RoundPhase::Prevote => {
                    self.locked = Some((self.round, seal));
                    self.cast_vote(Step::Precommit, Some(seal), electorate, actions);
                    return true;
                }
                _ => {}
            }
        }

        self.run_timers(now, electorate);
        match self.phase {
            RoundPhase::Idle => self.try_join_round(now),
            RoundPhase::Propose if self.has_nil_quorum(electorate) => {
                self.cast_vote(Step::Prevote, None, electorate, actions);
                true
            }
            RoundPhase::Propose => self.propose_or_prevote(electorate, actions),
            RoundPhase::Prevote if self.has_nil_quorum(electorate) || self.is_late => {
                self.cast_vote(Step::Precommit, None, electorate, actions);
                true
            }
            RoundPhase::Precommit
                if self.is_late || self.is_quorum_impossible(Step::Precommit, electorate) =>
            {
                self.enter_round(self.round.saturating_add(1), now);
                true
            }
            RoundPhase::Prevote | RoundPhase::Precommit | RoundPhase::Decided => false,
        }
    }

    /// Whether a quorum has prevoted for no seal in this round.
    fn has_nil_quorum(&self, electorate: &Electorate) -> bool {
        self.find_quorum_value(self.round, Step::Prevote, electorate) == Some(None)
    }

    /// Begins a round.
    fn enter_round(&mut self, round: u32, now: Tick) {
        self.round = round;
        self.phase = RoundPhase::Propose;
        self.start_timer(now);

        self.proposed.retain(|proposed_in, _| *proposed_in >= round);
        let kept: Vec<(u32, Step)> =
            self.votes.keys().filter(|(voted_in, _)| self.keeps(*voted_in)).copied().collect();
        self.votes.retain(|slot, _| kept.contains(slot));
    }

    /// Takes part if another node has proposed a seal that this node would make as well. Returns whether it does.
    ///
    /// The node starts in its own round, whatever the round of the proposal. Otherwise one dishonest node could draw it
    /// away from the nodes that need its votes, and none of them would ever continue.
    fn try_join_round(&mut self, now: Tick) -> bool {
        let is_fresh =
            |proposed: &RoundProposal| self.judged.get(&proposed.seal) == Some(&Judgement::Fresh);
        if !self.proposed.values().any(is_fresh) {
            return false;
        }

        self.enter_round(self.round, now);
        true
    }

    /// Proposes the valid seal again if it is this node's turn, and otherwise prevotes. Returns false if it has to wait.
    fn propose_or_prevote(&mut self, electorate: &Electorate, actions: &mut Vec<Action>) -> bool {
        if let Some((valid_round, seal)) = self.valid
            && !self.proposed.contains_key(&self.round)
            && electorate.proposer(self.round) == Some(self.me)
        {
            let proposed =
                RoundProposal { round: self.round, valid_round: Some(valid_round), seal };
            self.proposed.insert(self.round, proposed);
            actions.push(Action::Propose(proposed));
            return true;
        }

        // A node that has rested since its prevote has nothing to choose, and `cast_vote` sends no second prevote.
        let has_prevoted = self.voted >= Some((self.round, Step::Prevote));

        // A refusal waits for the timeout. Otherwise rounds would follow each other without a pause for as long as it lasts.
        let proposed = self.proposed.get(&self.round);
        let is_refused = proposed.is_some_and(|proposed| !self.may_sign(proposed.seal));
        self.has_refused |= is_refused;

        let seal = match self.choose_prevote(electorate).filter(|_| !is_refused) {
            Some(seal) => seal,
            None if has_prevoted => None,
            None if self.is_late => None,
            None => return false,
        };
        self.cast_vote(Step::Prevote, seal, electorate, actions);
        true
    }

    /// The prevote on this round's proposal. `Some(None)` is a nil vote, and `None` means that it is too early to choose.
    fn choose_prevote(&self, electorate: &Electorate) -> Option<Option<Id>> {
        let RoundProposal { valid_round, seal, .. } = *self.proposed.get(&self.round)?;
        let judgement = *self.judged.get(&seal)?;
        let is_locked_on_it = self.locked.is_some_and(|(_, locked)| locked == seal);

        if judgement == Judgement::Invalid {
            return Some(None);
        }
        if is_locked_on_it {
            return Some(Some(seal));
        }

        let cited = valid_round.map(|round| self.check_cited_quorum(round, seal, electorate));
        if let Some((locked_round, _)) = self.locked {
            // Only a shown quorum of a later round ends a lock.
            // One round has two quorums only if seats have voted through two nodes. The quorum of the present nodes then wins.
            let is_shown_by_replaced_nodes = valid_round == Some(locked_round)
                && self.find_quorum_value(locked_round, Step::Prevote, electorate)
                    != Some(Some(seal));
            return match cited {
                _ if valid_round < Some(locked_round) => Some(None),
                _ if is_shown_by_replaced_nodes => None,
                Some(CitedQuorum::Shown) => Some(Some(seal)),
                _ => None,
            };
        }

        // Without its quorum, a repeated seal is judged like a new seal. Messages in transit may still change the judgement.
        let has_had_quorum = cited.is_some_and(|cited| cited != CitedQuorum::Missing);
        (has_had_quorum || judgement == Judgement::Fresh).then_some(Some(seal))
    }

    /// Enters the phase of this step, and votes unless this node has already voted in it.
    fn cast_vote(
        &mut self,
        step: Step,
        seal: Option<Id>,
        electorate: &Electorate,
        actions: &mut Vec<Action>,
    ) {
        self.phase = match step {
            Step::Prevote => RoundPhase::Prevote,
            Step::Precommit => RoundPhase::Precommit,
        };
        self.stop_timers();

        // A node without a seat follows the rounds without voting, because it may get a seat and then has to vote.
        if electorate.power.contains_key(&self.me) && self.voted < Some((self.round, step)) {
            let vote = Vote { round: self.round, step, seal };
            self.voted = Some((self.round, step));
            self.insert_vote(self.me, vote);
            actions.push(Action::Vote(vote));
        }
    }

    /// The highest round that an honest node has reached, if it is above this node's round. An idle node also joins
    /// its own round.
    fn round_to_skip_to(&self, electorate: &Electorate) -> Option<u32> {
        let mut newest: Vec<(u32, &RawKey)> =
            self.newest.iter().map(|(node, round)| (*round, node)).collect();
        newest.sort_compact_by(|a, b| b.cmp(a));

        let mut power = 0;
        for (round, node) in newest {
            power += electorate.sum_power([node]);
            if power >= electorate.skip() {
                let is_ahead =
                    round > self.round || (self.phase == RoundPhase::Idle && round == self.round);
                return is_ahead.then_some(round);
            }
        }
        None
    }

    /// A seal with a quorum of precommits in one round, if it is known to replay.
    fn find_committed_seal(&self, electorate: &Electorate) -> Option<(u32, Id)> {
        self.votes
            .keys()
            .filter(|(_, step)| *step == Step::Precommit)
            .find_map(|(round, step)| self.find_valid_seal_with_quorum(*round, *step, electorate))
    }

    /// The newest seal that got a quorum of prevotes in an earlier round, even if the last prevote arrived after that round.
    ///
    /// A node may be locked on this seal. That node accepts no other seal, so the other nodes have to propose it too.
    fn find_earlier_prevote_quorum(&self, electorate: &Electorate) -> Option<(u32, Id)> {
        self.votes
            .keys()
            .rev()
            .filter(|(round, step)| *step == Step::Prevote && *round < self.round)
            .find_map(|(round, step)| self.find_valid_seal_with_quorum(*round, *step, electorate))
    }

    /// The round and the seal that has a quorum in this step, if that seal is known to replay.
    fn find_valid_seal_with_quorum(
        &self,
        round: u32,
        step: Step,
        electorate: &Electorate,
    ) -> Option<(u32, Id)> {
        match self.find_quorum_value(round, step, electorate) {
            Some(Some(seal)) if self.is_known_to_replay(&seal) => Some((round, seal)),
            _ => None,
        }
    }

    fn is_known_to_replay(&self, seal: &Id) -> bool {
        self.judged.get(seal).is_some_and(|judged| *judged >= Judgement::Replays)
    }

    /// The value that a quorum has voted for in a step, if any. `Some(None)` is a quorum of nil votes.
    fn find_quorum_value(
        &self,
        round: u32,
        step: Step,
        electorate: &Electorate,
    ) -> Option<Option<Id>> {
        let slot = self.votes.get(&(round, step))?;
        if electorate.sum_power(slot.keys()) < electorate.quorum {
            return None;
        }

        let has_quorum =
            |seal: &&Option<Id>| sum_power_for_value(slot, seal, electorate) >= electorate.quorum;
        slot.values().flatten().find(has_quorum).copied()
    }
}

/// The power of the nodes that voted for this seal, or nil.
fn sum_power_for_value(slot: &StepVotes, seal: &Option<Id>, electorate: &Electorate) -> u64 {
    let voters = slot.iter().filter(|(_, seals)| seals.contains(seal)).map(|(node, _)| node);
    electorate.sum_power(voters)
}

#[cfg(test)]
mod model;
#[cfg(test)]
mod tests;
