//! Draws a meeting at which chosen proposals and votes arrive late, so that the rounds reach their rare states.
//!
//! Random delays hardly ever lock one node while all others move on. So each round gets a pattern that does, and chance picks
//! the nodes, and when the late messages arrive.

use std::time::Duration;

use djdns_base::{key::RawKey, util::sort::CompactSort};
use djdns_governance::{
    ballot::Choice,
    rounds::{Electorate, Vote},
    seal::Step,
};
use djdns_store::fake::{Bytes, Names, Survival};

use super::{CONNECT_TIME, ClubSimulation, RunFailure};
use crate::member::{
    late::{LateMessage, LateMessages},
    watch::states::RareState,
};

/// How long the meeting waits for the first vote (choice: the page's interval between seals, and a round).
const FIRST_VOTE_TIMEOUT: Duration = Duration::from_secs(70);
/// How long it waits for each further vote (choice: longer than the timers of the first rounds).
const VOTE_TIMEOUT: Duration = Duration::from_secs(12);
/// The most rounds that get a pattern (choice: more than a node keeps).
const ROUNDS_MAX: u64 = 6;
/// The meeting ends after so many votes for each member (choice: two in each round, and some rounds without a pattern).
const VOTES_PER_MEMBER_MAX: usize = 20;

impl ClubSimulation<'_> {
    /// All machines are on, and decide a change over several rounds.
    pub(super) fn meet_with_late_votes(&mut self) -> Result<(), RunFailure> {
        let group = self.shuffled_people();
        self.switch_on_only(&group)?;
        self.run_for(CONNECT_TIME)?;
        let Some(page) = self.page_of(group[0]) else { return Ok(()) };

        let electorate = page.electorate();
        let rounds = self.world.chance.next_between(2, ROUNDS_MAX) as u32;
        self.draw_late_messages(&electorate, rounds);
        self.log_story_line(format!("all meet, and messages of {rounds} rounds are late"));

        self.propose_name(group[0])?;
        self.run_for(Duration::from_millis(500))?;
        for person in &group {
            self.follow_advice(*person)?;
            self.vote_on_open_proposals(*person, Choice::Approve)?;
        }

        self.run_late_rounds(electorate.height, rounds)?;
        self.release_late_messages();
        Ok(())
    }

    fn draw_late_messages(&mut self, electorate: &Electorate, rounds: u32) {
        for member in &mut self.world.members {
            member.late = LateMessages::new(electorate.height);
        }

        let mut locked: Vec<RawKey> = Vec::new();
        for round in 0..rounds {
            // Locked nodes refuse a new seal anyway, so they are the first to be left out of its quorum.
            let mut nodes = self.shuffled_nodes(electorate);
            nodes.sort_compact_by_key(|node| !locked.contains(node));
            let (outside, inside) = split_off_quorum(&nodes, electorate, round);

            match self.random_index(10) {
                0..=5 => locked.extend(self.lock_one_node(electorate, round, &inside, &outside)),
                6 => self.hide_quorum(Step::Prevote, round, &inside, &outside),
                7 => self.hide_quorum(Step::Precommit, round, &inside, &outside),
                _ => self.leave_minority_behind(round, &inside, &outside),
            }
        }

        // A node that has forgotten votes relies on complete responses (S5).
        for person in self.people.iter().filter(|person| person.faulty_since.is_some()) {
            self.world.members[person.machine].late.release_all();
        }
    }

    /// A bare quorum prevotes, and only one node sees all of these prevotes. Returns that node.
    fn lock_one_node(
        &mut self,
        electorate: &Electorate,
        round: u32,
        inside: &[RawKey],
        outside: &[RawKey],
    ) -> Option<RawKey> {
        // The next proposer has to make another seal, and a later one has to repeat this seal.
        let mut candidates = inside.to_vec();
        candidates.retain(|node| Some(*node) != electorate.proposer(round + 1));
        let later = electorate.proposer(round + 2).filter(|node| candidates.contains(node));
        let locked = later.or(self.world.chance.choose(&candidates).copied())?;

        self.delay_message(round, LateMessage::Proposal, outside);
        self.delay_message(
            round,
            LateMessage::Vote(Step::Prevote, locked),
            &[inside, outside].concat(),
        );
        Some(locked)
    }

    /// A bare quorum votes for the seal in this step, and no node sees all of these votes.
    fn hide_quorum(&mut self, step: Step, round: u32, inside: &[RawKey], outside: &[RawKey]) {
        let [first, .., last] = *inside else { return };

        self.delay_message(round, LateMessage::Proposal, outside);
        self.delay_message(round, LateMessage::Vote(Step::Prevote, first), outside);
        self.delay_message(round, LateMessage::Vote(step, first), &[inside, outside].concat());
        self.delay_message(round, LateMessage::Vote(step, last), &[first]);
    }

    /// No node gets the proposal, and the nodes outside the quorum do not learn that the round ends.
    fn leave_minority_behind(&mut self, round: u32, inside: &[RawKey], outside: &[RawKey]) {
        self.delay_message(round, LateMessage::Proposal, &[inside, outside].concat());

        for voter in inside {
            self.delay_message(round, LateMessage::Vote(Step::Precommit, *voter), outside);
        }
    }

    fn delay_message(&mut self, round: u32, message: LateMessage, receivers: &[RawKey]) {
        for member in &mut self.world.members {
            let node = member.key.raw();
            let is_own = matches!(message, LateMessage::Vote(_, voter) if voter == node);
            if receivers.contains(&node) && !is_own {
                member.late.delay(round, message);
            }
        }
    }

    fn shuffled_nodes(&mut self, electorate: &Electorate) -> Vec<RawKey> {
        let people = self.shuffled_people().into_iter();
        let nodes = people.map(|person| self.world.members[self.people[person].machine].key.raw());
        nodes.filter(|node| electorate.power.contains_key(node)).collect()
    }

    /// Runs vote by vote, until the height is sealed or nothing happens any more.
    fn run_late_rounds(&mut self, height: u64, rounds: u32) -> Result<(), RunFailure> {
        let mut timeout = FIRST_VOTE_TIMEOUT;
        let mut newest_round = 0;
        let mut is_released = false;

        for _ in 0..VOTES_PER_MEMBER_MAX * self.people.len() {
            let voted = self.run_to_next_vote(timeout)?;
            timeout = VOTE_TIMEOUT;
            if self.newest_height() >= height || (voted.is_none() && is_released) {
                break;
            }

            let Some((person, vote)) = voted else {
                self.release_late_messages();
                is_released = true;
                continue;
            };
            newest_round = vote.round.max(newest_round);
            self.release_some_late_messages(
                newest_round,
                if newest_round < rounds { 2 } else { 10 },
            );
            self.disturb_voter(person, vote)?;
        }
        Ok(())
    }

    /// Returns who has voted next. `None` if no machine has within this time, or a height has ended.
    fn run_to_next_vote(&mut self, timeout: Duration) -> Result<Option<(usize, Vote)>, RunFailure> {
        let before = self.newest_votes();
        self.run_until(timeout, &|life| life.newest_votes() != before)?;

        let mut votes = self.newest_votes().into_iter().enumerate();
        let changed = votes.find(|(person, vote)| before[*person] != *vote);
        Ok(changed.and_then(|(person, vote)| Some((person, vote?))))
    }

    /// Lets the late messages of each earlier round reach each machine, in so many of a hundred cases.
    fn release_some_late_messages(&mut self, current_round: u32, percent: u64) {
        for machine in 0..self.world.members.len() {
            for round in 0..current_round {
                if self.happens_with_percent(percent) {
                    self.world.members[machine].late.release_round(round);
                }
            }
        }
    }

    pub(super) fn release_late_messages(&mut self) {
        for member in &mut self.world.members {
            member.late.release_all();
        }
    }

    /// Sometimes lets something happen to a machine that has just voted, and more often if that vote is a lock.
    fn disturb_voter(&mut self, person: usize, vote: Vote) -> Result<(), RunFailure> {
        let is_lock = vote.step == Step::Precommit && vote.seal.is_some();
        if !self.happens_with_percent(if is_lock { 35 } else { 4 }) {
            return Ok(());
        }

        // The vote may or may not reach a peer.
        let rest = Duration::from_millis(self.world.chance.next_between(0, 150));
        self.run_for(rest)?;

        if self.happens_with_percent(50) {
            self.cut_power(person);
        } else {
            self.inject_fault_for_person(person)?;
        }
        self.switch_on(self.people[person].machine)
    }

    /// Stops a machine, whose disk keeps only what was synced.
    fn cut_power(&mut self, person: usize) {
        let Some(page) = self.page_of(person) else { return };
        self.reached.insert((RareState::CrashAfterVote, page.page().seal()));

        let survival = Survival { bytes: Bytes::Lost, names: Names::Lost };
        self.world.stop_node(self.people[person].machine, Some(survival));
        self.log_story_line(format!("the machine of {} loses power", self.people[person].name));
    }
}

/// Splits the nodes into the first ones that a quorum can do without, and the others. The round's proposer is among the others.
fn split_off_quorum(
    nodes: &[RawKey],
    electorate: &Electorate,
    round: u32,
) -> (Vec<RawKey>, Vec<RawKey>) {
    let mut power: u64 = nodes.iter().map(|node| electorate.power[node]).sum();
    let proposer = electorate.proposer(round);

    nodes.iter().partition(|node| {
        let rest = power - electorate.power[*node];
        let is_spare = Some(**node) != proposer && rest >= electorate.quorum;
        if is_spare {
            power = rest;
        }
        is_spare
    })
}
