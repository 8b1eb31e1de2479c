//! Decides when a node stops waiting in a step of a round (S3).
//!
//! While a quorum is online, a wait takes seconds. Otherwise votes travel from meeting to meeting, and a wait takes
//! days of the wall clock. Timers affect only progress: a vote for no seal is always safe.
//!
//! The time for the last votes runs only once a quorum has voted. So a round whose proposal gets a quorum of prevotes and no
//! other vote never expires. A proposer that never returns costs one long wait per height, because its later turns are cut
//! short.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use djdns_base::{
    key::RawKey,
    time::{Tick, Timestamp},
};

use super::{
    Electorate, Judgement, RoundPhase, Rounds, sum_power_for_value,
    waiting::{OnlineNodes, StepWait},
};
use crate::{limits::*, seal::Step};

impl Rounds {
    /// Notes who is online, and the time in seconds since 1970 (UTC).
    ///
    /// Without this call a node assumes that all nodes are online, and has only the short timers.
    pub fn record_online_nodes(
        &mut self,
        online: &OnlineNodes,
        unix: u64,
        electorate: &Electorate,
    ) {
        if self.online.as_ref() != Some(online) {
            self.online = Some(online.clone());
        }
        self.unix = Timestamp(unix);

        if self.short_timeout(electorate).is_none() {
            self.timer_started = None;
            self.deadline = None;
        }
    }

    /// Notes about how many statements the proposer has to replay. A round that ends before she is done wastes her work.
    pub(crate) fn set_open_statement_count(&mut self, count: usize) {
        let count = u32::try_from(count.min(SEAL_IDS_MAX)).unwrap_or(u32::MAX);
        self.replay_time = ROUND_TIMEOUT_PER_STATEMENT * count;
    }

    /// The wait to store, if one has begun.
    pub fn current_wait(&self) -> Option<StepWait> {
        self.wait
    }

    /// Continues in a stored round and wait. The caller recalls the node's own votes first.
    pub fn resume(&mut self, round: u32, wait: Option<StepWait>) {
        if round > self.round {
            self.round = round;
            self.phase = RoundPhase::Idle;
        }
        self.wait = wait;
    }

    /// Whether the nodes that are online hold a quorum.
    ///
    /// Nodes that have given up on this round count too. They need no more time.
    pub fn has_quorum_online(&self, electorate: &Electorate) -> bool {
        let Some(online) = &self.online else { return true };

        let voted_nil = [Step::Prevote, Step::Precommit]
            .into_iter()
            .filter_map(|step| self.votes.get(&(self.round, step)))
            .flatten()
            .filter(|(_, seals)| seals.contains(&None))
            .map(|(node, _)| node);
        let ahead = self.nodes_ahead();

        let nodes: BTreeSet<&RawKey> =
            voted_nil.chain(ahead).chain(&online.nodes).chain([&self.me]).collect();
        electorate.sum_power(nodes) >= electorate.quorum
    }

    /// Whether the node knows enough about its peers to propose.
    pub(super) fn may_propose(&self, electorate: &Electorate) -> bool {
        self.is_online_view_settled() || self.has_quorum_online(electorate)
    }

    /// Whether the node waits for days, and would wait for seconds if it knew that a quorum is online.
    pub fn is_stalled(&self, electorate: &Electorate) -> bool {
        self.can_step_time_out(electorate) && !self.has_quorum_online(electorate)
    }

    /// The earliest end of the current wait, while no quorum is online.
    pub(super) fn wait_deadline(&self) -> Option<Timestamp> {
        let wait = self.wait.filter(|wait| self.is_current_wait(wait))?;
        let timeout =
            ROUND_NO_QUORUM_TIMEOUT + ROUND_NO_QUORUM_INCREMENT.saturating_mul(self.round);
        Some(wait.since + timeout.min(ROUND_NO_QUORUM_TIMEOUT_MAX))
    }

    /// Starts, stops and checks the timers of the current step.
    pub(super) fn run_timers(&mut self, now: Tick, electorate: &Electorate) {
        if self.is_late || !self.is_open() {
            return;
        }

        let is_waiting = self.can_step_time_out(electorate);
        match self.short_timeout(electorate) {
            Some(timeout) if is_waiting => {
                let started = *self.timer_started.get_or_insert(now);
                self.deadline = Some(started + timeout);
            }
            _ => {
                self.timer_started = None;
                self.deadline = None;
            }
        }

        let mut is_late = self.deadline.is_some_and(|at| at <= now);
        if self.online.is_some() {
            is_late |= is_waiting && self.run_long_timer();
            is_late |= self.is_quorum_impossible(Step::Prevote, electorate)
                || self.is_quorum_impossible(Step::Precommit, electorate);
        }

        if is_late {
            self.stop_timers();
            self.is_late = true;
        }
    }

    /// Starts the short timer of a round that has just begun.
    pub(super) fn start_timer(&mut self, now: Tick) {
        self.stop_timers();
        if self.online.is_none() {
            self.timer_started = Some(now);
            self.deadline = Some(now + round_timeout(ROUND_PROPOSE_TIME, self.round));
        }
    }

    /// Stops the short timer, because its step has ended.
    pub(super) fn stop_timers(&mut self) {
        self.timer_started = None;
        self.deadline = None;
        self.is_late = false;
    }

    /// Whether no seal can get a quorum in this step of the current round any more.
    pub(super) fn is_quorum_impossible(&self, step: Step, electorate: &Electorate) -> bool {
        let Some(slot) = self.votes.get(&(self.round, step)) else { return false };

        let seals: BTreeSet<_> = slot.values().flatten().filter(|seal| seal.is_some()).collect();
        let best = seals
            .into_iter()
            .map(|seal| sum_power_for_value(slot, seal, electorate))
            .max()
            .unwrap_or(0);
        let voted = electorate.sum_power(slot.keys());

        // Seats without a node are not awaited once all other seats have voted.
        let is_complete = self.online.is_some()
            && voted >= electorate.quorum
            && electorate.power.keys().all(|node| slot.contains_key(node));
        voted - best >= electorate.skip() || (is_complete && best < electorate.quorum)
    }

    /// Returns whether the wait by the wall clock is over.
    fn run_long_timer(&mut self) -> bool {
        let since = match self.wait.filter(|wait| self.is_current_wait(wait)) {
            // The clock may have been set back. Until the node has met a peer, the clock may not be set at all.
            Some(wait) if self.is_online_view_settled() => wait.since.min(self.unix),
            Some(wait) => wait.since,
            None => self.unix,
        };
        self.wait = Some(StepWait { round: self.round, phase: self.phase as u8, since });

        // A peer may bring what the node waits for.
        self.is_online_view_settled()
            && self.wait_deadline().is_some_and(|until| until <= self.unix)
    }

    fn is_current_wait(&self, wait: &StepWait) -> bool {
        (wait.round, wait.phase) == (self.round, self.phase as u8)
    }

    fn is_online_view_settled(&self) -> bool {
        self.online.as_ref().is_none_or(|online| online.is_settled)
    }

    /// Whether the current step can time out. Votes are awaited without a limit until a quorum has voted or moved on.
    fn can_step_time_out(&self, electorate: &Electorate) -> bool {
        let step = match self.phase {
            RoundPhase::Idle | RoundPhase::Decided => return false,
            RoundPhase::Propose => return true,
            RoundPhase::Prevote => Step::Prevote,
            RoundPhase::Precommit => Step::Precommit,
        };

        // A node in a later round casts no more votes in this round. The nodes that took it there may be lost since.
        let voters = self.votes.get(&(self.round, step)).into_iter().flat_map(BTreeMap::keys);
        let nodes: BTreeSet<&RawKey> = voters.chain(self.nodes_ahead()).collect();
        electorate.sum_power(nodes) >= electorate.quorum
    }

    /// The nodes that have voted in a later round.
    fn nodes_ahead(&self) -> impl Iterator<Item = &RawKey> {
        self.newest.iter().filter(|(_, round)| **round > self.round).map(|(node, _)| node)
    }

    /// The timeout of the current step, if a short timer runs.
    fn short_timeout(&self, electorate: &Electorate) -> Option<Duration> {
        if !self.has_quorum_online(electorate) {
            return self.short_timeout_without_quorum(electorate);
        }
        if self.phase != RoundPhase::Propose {
            return Some(round_timeout(ROUND_VOTE_TIME, self.round));
        }
        if self.online.is_some() && self.round > 0 && self.is_proposer_silent(electorate) {
            return Some(ROUND_ABSENT_PROPOSER_TIMEOUT);
        }
        Some(round_timeout(ROUND_PROPOSE_TIME, self.round) + self.replay_time)
    }

    /// Without a quorum online, only a disputed proposal and a proposer that has missed a turn time out soon.
    fn short_timeout_without_quorum(&self, electorate: &Electorate) -> Option<Duration> {
        if self.phase != RoundPhase::Propose || !self.is_online_view_settled() {
            return None;
        }

        let proposed = self.proposed.get(&self.round);
        let timeout = match proposed.and_then(|proposed| self.judged.get(&proposed.seal)) {
            Some(Judgement::Replays) => ROUND_DISPUTE_TIMEOUT,
            _ if self.has_missed_turn(electorate) => ROUND_ABSENT_PROPOSER_TIMEOUT,
            _ => return None,
        };

        // Both timers wait for messages in transit, and a file has brought all of its messages (S10).
        let is_by_file = self.online.as_ref().is_some_and(|online| online.is_by_file);
        if is_by_file && self.round < ROUNDS_ENDED_BY_FILE_MAX {
            return Some(Duration::ZERO);
        }
        Some(timeout)
    }

    /// Whether this round's proposer has sent nothing at this height, while the proposer of another round has.
    /// Without the second condition, skipping would never end.
    fn is_proposer_silent(&self, electorate: &Electorate) -> bool {
        let is_active = |node: RawKey| node == self.me || self.newest.contains_key(&node);
        !self.proposed.contains_key(&self.round)
            && !electorate.proposer(self.round).is_some_and(is_active)
            && electorate.turns.iter().any(|(_, node)| node.is_some_and(is_active))
    }

    /// Whether the proposer is silent, and had the turn in an earlier round as well.
    fn has_missed_turn(&self, electorate: &Electorate) -> bool {
        let mut earlier = self.round.saturating_sub(ROUNDS_MISSED_CHECKED)..self.round;
        if earlier.is_empty() || !self.is_proposer_silent(electorate) {
            return false;
        }

        let proposer = electorate.proposer(self.round);
        earlier.any(|round| electorate.proposer(round) == proposer)
    }
}

/// The timeout of a step. Later rounds take longer, so that some round is long enough for a slow network.
fn round_timeout(first: Duration, round: u32) -> Duration {
    (first + ROUND_EXTRA.saturating_mul(round)).min(ROUND_TIME_MAX)
}
