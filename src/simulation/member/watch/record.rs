//! What one honest node has seen and signed at one height, and the rules that each of its steps has to keep (S3 to S5).
//!
//! The rules of safety forbid a vote. The rules of progress demand a step whose conditions hold: a later round or a restart
//! mostly makes up for a missed step, so that the seal still comes.

use std::collections::BTreeSet;

use djdns_base::{id::Id, key::RawKey};
use djdns_governance::{
    Governance,
    rounds::{
        Electorate, RoundProposal, Vote,
        messages::{RoundMessages, SignedProposal, SignedVote},
    },
    seal::Step,
};

use super::{
    states::RareState,
    votes::{HeightVoteTally, SeatRegistry},
};

/// What a node has done wrong, as the words that follow its name.
pub(crate) type RuleViolation = String;

/// A node's open height after a step.
pub(crate) struct HeightObservation<'a> {
    pub page: &'a Governance,
    pub electorate: &'a Electorate,
    /// The messages that it would pass on.
    pub messages: &'a RoundMessages,
    /// Whether it has the contents of a seal, and the statements that they list.
    pub can_replay: &'a dyn Fn(&Id) -> bool,
    /// Whether the rules of progress apply to this step.
    pub owes_progress: bool,
    /// Whether it takes part in the rounds, and has no reason to wait.
    pub is_active: bool,
    /// Whether a quorum is online, and yet no timer runs.
    pub lacks_timer: bool,
}

/// The record of one node at one height.
pub(crate) struct HeightRecord {
    me: RawKey,
    electorate: Electorate,
    seats: SeatRegistry,
    /// All votes that have reached the node, or that it has cast.
    seen: HeightVoteTally,
    /// The votes of its key, from any of its disks.
    signed: BTreeSet<Vote>,
    /// The votes that it has to remember, and the votes that a peer has shown since it last stored its journal.
    remembered: BTreeSet<Vote>,
    shown: BTreeSet<Vote>,
    /// Its new votes that have not left it yet.
    unsent: BTreeSet<Vote>,
    proposed: BTreeSet<u32>,
    /// The newest quorum of prevotes that it had when it voted.
    valid: Option<Vote>,
    /// Whether its disk has been replaced, so that its lock is not known here.
    has_forgotten: bool,
    /// The number of votes that it had at the last observation.
    held: usize,
    pub reached: BTreeSet<RareState>,
}

impl HeightRecord {
    pub(crate) fn new(me: RawKey) -> HeightRecord {
        HeightRecord {
            me,
            electorate: Electorate::default(),
            seats: SeatRegistry::default(),
            seen: HeightVoteTally::default(),
            signed: BTreeSet::new(),
            remembered: BTreeSet::new(),
            shown: BTreeSet::new(),
            unsent: BTreeSet::new(),
            proposed: BTreeSet::new(),
            valid: None,
            has_forgotten: false,
            held: 0,
            reached: BTreeSet::new(),
        }
    }

    /// Excuses the node for its votes, until its journal or a peer shows them.
    pub(crate) fn excuse_earlier_votes(&mut self) {
        self.remembered.clear();
        self.unsent.clear();
        self.valid = None;
        self.has_forgotten = true;
    }

    /// Notes that the node has lost what was only in memory.
    pub(crate) fn on_restart(&mut self) {
        self.shown.clear();
        self.held = 0;
    }

    /// Notes the votes that the node has found in its journal.
    pub(crate) fn record_journal_votes(&mut self, journal: &RoundMessages) {
        let own_votes = HeightVoteTally::new(journal).cast_by(&self.me);
        self.signed.extend(&own_votes);
        self.remembered.extend(own_votes);
        self.seen.add(journal);
    }

    /// Notes messages that have reached the node, before it acts on them.
    pub(crate) fn on_messages_arrived(&mut self, messages: &RoundMessages) {
        self.seen.add(messages);

        let round = self.newest_vote().map_or(0, |vote| vote.round);
        let commits = self.seen.votes_with_quorum(Step::Precommit, &self.electorate);
        self.record_rare_state_if(
            RareState::LateCommit,
            commits.iter().any(|commit| commit.round < round),
        );
    }

    /// Binds the node by its own votes among the messages that it has taken.
    pub(crate) fn record_own_votes_received(&mut self, messages: &RoundMessages) {
        for vote in HeightVoteTally::new(messages).cast_by(&self.me) {
            if self.signed.contains(&vote) && !self.remembered.contains(&vote) {
                self.shown.insert(vote);
                self.reached.insert(RareState::VoteRecalled);
            }
        }
    }

    /// Checks what the node has done since the last observation. Returns whether it has voted.
    pub(crate) fn check_step(
        &mut self,
        now: &HeightObservation<'_>,
    ) -> Result<bool, RuleViolation> {
        if self.electorate != *now.electorate {
            self.electorate.clone_from(now.electorate);
            self.seats.add_current_speakers(now.page);
        }
        self.seen.add(now.messages);
        let held = HeightVoteTally::new(now.messages);

        let me = self.me;
        for proposal in now.messages.proposals.iter().filter(|proposal| proposal.node == me) {
            if self.proposed.insert(proposal.round) {
                self.check_proposal(proposal.proposed())?;
            }
        }

        let mut has_voted = false;
        for vote in held.cast_by(&me) {
            if self.signed.insert(vote) {
                self.check_vote(vote, &held, now)?;
                has_voted = true;
            }
        }
        self.record_rare_states(&held);

        // Each vote stores the journal.
        if has_voted {
            self.remembered.append(&mut self.shown);
        }
        if has_voted && now.owes_progress {
            self.valid = self.valid.max(replayable_quorum(&held, Step::Prevote, now));
        }

        // A node steps whenever it gets a vote.
        let held_before = std::mem::replace(&mut self.held, now.messages.votes.len());
        if now.is_active && now.owes_progress && held_before > 0 && self.held > held_before {
            self.check_wait(&held, now)?;
        }
        Ok(has_voted)
    }

    /// Checks a new vote, and remembers it.
    fn check_vote(
        &mut self,
        vote: Vote,
        held: &HeightVoteTally,
        now: &HeightObservation<'_>,
    ) -> Result<(), RuleViolation> {
        if let Some(newest) = self.newest_vote()
            && (newest.round, newest.step) >= (vote.round, vote.step)
        {
            return Err(format!("casts {} after {}", describe_vote(vote), describe_vote(newest)));
        }

        let prevote = Vote { step: Step::Prevote, ..vote };
        match (vote.step, vote.seal) {
            (Step::Prevote, Some(_)) => self.check_lock(vote)?,
            (Step::Prevote, None) if now.owes_progress => {
                self.check_prevote_refusal(vote, held, now)?;
            }
            (Step::Precommit, Some(_)) if !self.seats.has_quorum_for(&prevote, &self.seen) => {
                return Err(format!("casts {} without a quorum of prevotes", describe_vote(vote)));
            }
            _ => {}
        }

        // Nodes with T - q + 1 take every node to their round.
        let ahead =
            held.power_of_others(&self.me, now.electorate, &|other| other.round > vote.round);
        if now.owes_progress && ahead >= now.electorate.skip() {
            return Err(format!("casts {} instead of following later rounds", describe_vote(vote)));
        }

        self.remembered.insert(vote);
        self.unsent.insert(vote);
        Ok(())
    }

    /// S5: only a quorum of prevotes that is no older than a lock ends it.
    fn check_lock(&mut self, prevote: Vote) -> Result<(), RuleViolation> {
        let Some(lock) = self.locked_vote() else { return Ok(()) };

        // A node that has forgotten a precommit may have two in that round.
        let same_seal = Vote { seal: prevote.seal, ..lock };
        if self.binding_votes().any(|vote| vote == same_seal) {
            return Ok(());
        }

        let is_shown = |round| self.seats.has_quorum_for(&Vote { round, ..prevote }, &self.seen);
        if !(lock.round..=prevote.round).any(is_shown) {
            return Err(format!(
                "casts {} against {}",
                describe_vote(prevote),
                describe_vote(lock)
            ));
        }
        self.reached.insert(RareState::LockEnded);
        Ok(())
    }

    /// S4: a node prevotes the seal of its lock, and a seal whose cited quorum ends its lock.
    fn check_prevote_refusal(
        &mut self,
        prevote: Vote,
        held: &HeightVoteTally,
        now: &HeightObservation<'_>,
    ) -> Result<(), RuleViolation> {
        let proposal = now.messages.proposals.iter().find(|signed| signed.round == prevote.round);
        let Some(RoundProposal { valid_round, seal, .. }) = proposal.map(SignedProposal::proposed)
        else {
            return Ok(());
        };

        let lock = self.locked_vote();
        let cited = valid_round.map(|round| Vote { round, step: Step::Prevote, seal: Some(seal) });
        let is_vouched =
            held.votes_with_quorum(Step::Prevote, now.electorate).into_iter().any(|quorum| {
                Some(quorum) == cited && lock.is_none_or(|lock| lock.round <= quorum.round)
            });
        if !is_vouched && lock.is_none_or(|lock| lock.seal != Some(seal)) {
            self.record_rare_state_if(RareState::LockKept, lock.is_some());
            return Ok(());
        }

        // Other nodes may have ended the round already.
        let is_against = |vote: &Vote| vote.round == prevote.round && vote.seal != Some(seal);
        let against = held.power_of_others(&self.me, now.electorate, &is_against);
        let is_ended = against >= now.electorate.skip();
        if is_ended || self.has_forgotten || !(now.can_replay)(&seal) {
            return Ok(());
        }
        Err(format!("casts {}, although it has to accept {}", describe_vote(prevote), seal.short()))
    }

    /// S3: a proposer repeats the newest seal with a quorum of prevotes, because locked nodes accept no other.
    fn check_proposal(&self, proposed: RoundProposal) -> Result<(), RuleViolation> {
        let Some(valid) = self.valid else { return Ok(()) };

        if valid.round < proposed.round && proposed.valid_round < Some(valid.round) {
            let RoundProposal { round, seal, .. } = proposed;
            return Err(format!(
                "proposes {} in round {round}, and ignores the quorum of {}",
                seal.short(),
                describe_vote(valid)
            ));
        }
        Ok(())
    }

    /// S3: a node waits only while no rule holds, and by a timer once a quorum has voted.
    fn check_wait(
        &self,
        held: &HeightVoteTally,
        now: &HeightObservation<'_>,
    ) -> Result<(), RuleViolation> {
        if let Some(commit) = replayable_quorum(held, Step::Precommit, now) {
            return Err(format!("does not seal, but has the quorum of {}", describe_vote(commit)));
        }
        let Some(own) = held.cast_by(&self.me).pop() else { return Ok(()) };
        let electorate = now.electorate;

        let has_passed = |vote: &Vote| {
            vote.round > own.round || (vote.round, vote.step) == (own.round, own.step)
        };
        if now.lacks_timer && held.power_of_matching(electorate, &has_passed) >= electorate.quorum {
            return Err(format!("waits without a timer after {}", describe_vote(own)));
        }

        // With votes of later rounds, the node may be waiting for a proposal there.
        if own.step == Step::Precommit || held.iter().any(|vote| vote.round > own.round) {
            return Ok(());
        }
        let quorum = replayable_quorum(held, Step::Prevote, now);
        let nil = Vote { seal: None, ..own };
        let is_hopeless =
            held.power_of_matching(electorate, &|vote| *vote == nil) >= electorate.skip();
        if is_hopeless || quorum.is_some_and(|quorum| quorum.round == own.round) {
            return Err(format!("does not precommit, but round {} is settled", own.round));
        }
        Ok(())
    }

    /// Whether any of these messages is a new vote of the node.
    pub(crate) fn has_unsent_vote(&self, messages: &RoundMessages) -> bool {
        let own_votes = messages.votes.iter().filter(|signed| signed.node == self.me);
        own_votes.filter_map(SignedVote::vote).any(|vote| self.unsent.contains(&vote))
    }

    /// S5: the journal has the node's new votes, and the newest seal with a quorum of prevotes, with these prevotes.
    pub(crate) fn check_journal(&mut self, journal: &RoundMessages) -> Result<(), RuleViolation> {
        let stored = HeightVoteTally::new(journal);
        let own_votes = stored.cast_by(&self.me);

        // Old rounds are dropped from the journal, because a later vote forbids voting there.
        let newest = std::mem::take(&mut self.unsent).pop_last();
        if let Some(vote) = newest.filter(|vote| !own_votes.contains(vote)) {
            return Err(format!("sends {}, which a crash would lose", describe_vote(vote)));
        }

        let Some(valid) = self.valid else { return Ok(()) };
        let is_kept = |vote: Vote| {
            vote.step == Step::Prevote
                && vote.round >= valid.round
                && self.seats.has_quorum_for(&vote, &stored)
                && journal.values.iter().any(|value| Some(value.seal.id()) == vote.seal)
        };
        if !stored.iter().any(is_kept) {
            return Err(format!("would lose the quorum or the seal of {}", describe_vote(valid)));
        }
        Ok(())
    }

    fn record_rare_states(&mut self, held: &HeightVoteTally) {
        let prevotes: Vec<Vote> = held.iter().filter(|vote| vote.step == Step::Prevote).collect();
        let is_split = prevotes.windows(2).any(|pair| pair[0].round == pair[1].round);
        self.record_rare_state_if(RareState::SplitPrevotes, is_split);

        let locks: Vec<Vote> = self.seen.iter().filter(is_lock).collect();
        let differ = |pair: &[Vote]| pair[0].round != pair[1].round && pair[0].seal != pair[1].seal;
        self.record_rare_state_if(RareState::TwoLocks, locks.windows(2).any(differ));

        let round = self.newest_vote().map_or(0, |vote| vote.round);
        let quorum = held.votes_with_quorum(Step::Prevote, &self.electorate).first().copied();
        let is_late = quorum > self.valid && quorum.is_some_and(|quorum| quorum.round < round);
        self.record_rare_state_if(RareState::LateQuorum, is_late);
    }

    fn record_rare_state_if(&mut self, state: RareState, is_reached: bool) {
        if is_reached {
            self.reached.insert(state);
        }
    }

    fn binding_votes(&self) -> impl Iterator<Item = Vote> {
        self.remembered.union(&self.shown).copied()
    }

    fn newest_vote(&self) -> Option<Vote> {
        self.binding_votes().max()
    }

    /// The node's newest precommit for a seal.
    fn locked_vote(&self) -> Option<Vote> {
        self.binding_votes().filter(is_lock).max()
    }
}

fn is_lock(vote: &Vote) -> bool {
    vote.step == Step::Precommit && vote.seal.is_some()
}

/// The newest vote with a quorum in this step, for a seal that the node can check.
fn replayable_quorum(
    held: &HeightVoteTally,
    step: Step,
    now: &HeightObservation<'_>,
) -> Option<Vote> {
    let mut quorums = held.votes_with_quorum(step, now.electorate).into_iter();
    quorums.find(|quorum| quorum.seal.is_some_and(|seal| (now.can_replay)(&seal)))
}

fn describe_vote(vote: Vote) -> String {
    let step = match vote.step {
        Step::Prevote => "prevote",
        Step::Precommit => "precommit",
    };
    let seal = vote.seal.map_or("no seal".to_owned(), |seal| seal.short());
    format!("the {step} for {seal} in round {}", vote.round)
}
