//! Draws the loss of a machine that signs for 2q - T or more, and so is in both of any two quorums, possibly alone (S2, S5).
//!
//! The machine dies after a seal, or at any step of it. Its replacement then meets only members who know nothing of that seal.

use std::time::Duration;

use djdns_governance::{Governance, ballot::Choice, seal::Step};

use super::{CONNECT_TIME, ClubSimulation, FOUNDING_TIMEOUT, RunFailure};
use crate::member::{
    late::{LateMessage, LateMessages},
    watch::states::RareState,
};

/// How long a meeting waits for a vote or a seal (choice: the page's interval between seals, and some rounds).
const SEAL_TIMEOUT: Duration = Duration::from_secs(80);
/// How often the members who are behind look at their machines, and the time between two looks (choice: some rounds).
const STATUS_CHECKS: usize = 4;
const STATUS_CHECK_INTERVAL: Duration = Duration::from_secs(10);

/// The parts that the members play.
struct MemberRoles {
    delegate: usize,
    lenders: Vec<usize>,
    /// They hold a bare quorum together with the delegate.
    witnesses: Vec<usize>,
    /// They are off while the others seal.
    absent: Vec<usize>,
}

impl ClubSimulation<'_> {
    /// Call this while all members are on, and each signs for her own seat.
    pub(super) fn simulate_large_share_loss(&mut self) -> Result<(), RunFailure> {
        let Some(cast) = self.draw_member_roles() else { return Ok(()) };
        self.lend_seats(&cast)?;
        self.seal_without_absent(&cast)?;

        if let Some(page) = self.page_of(cast.delegate) {
            self.reached.insert((RareState::LargeShareLost, page.page().seal()));
        }
        self.switch_on_only(&[])?;

        let mut group = [&cast.absent[..], &[cast.delegate]].concat();
        if self.happens_with_percent(50) {
            self.restore_same_node(cast.delegate)?;
        } else {
            self.replace_machine(cast.delegate, true)?;
            self.take_seats_back(&cast.lenders)?;
            group.extend(&cast.lenders);
        }

        // A witness who lacks the seal does not make the replacement catch up, but shows it a lock.
        if self.happens_with_percent(25) {
            group.push(cast.witnesses[0]);
        }
        self.seal_with_replacement_node(&group)
    }

    /// `None` in a club of three, where such a share seals alone.
    fn draw_member_roles(&mut self) -> Option<MemberRoles> {
        let total = self.people.len() as u64;
        let quorum = self.page_of(0)?.seal_quorum();
        if quorum == total {
            return None;
        }
        let share = self.world.chance.next_between(2 * quorum - total, quorum - 1);

        let mut lenders = self.shuffled_people();
        let absent = lenders.split_off(quorum as usize);
        let witnesses = lenders.split_off(share as usize);
        Some(MemberRoles { delegate: lenders.pop()?, lenders, witnesses, absent })
    }

    fn lend_seats(&mut self, cast: &MemberRoles) -> Result<(), RunFailure> {
        let machine = self.people[cast.delegate].machine;
        for lender in &cast.lenders {
            self.lend_seat(*lender, cast.delegate)?;
            self.people[*lender].lent_to = Some(machine);
        }

        let node = self.world.members[machine].key;
        let has_moved = |page: Governance| {
            page.speakers().filter(|speaker| speaker.node == node).count() > cast.lenders.len()
        };
        let is_sealed = |life: &ClubSimulation<'_>| {
            (0..life.people.len()).all(|person| life.page_of(person).is_some_and(has_moved))
        };
        if !self.run_until(FOUNDING_TIMEOUT, &is_sealed)? {
            return Err("the loans are not sealed".to_owned());
        }

        self.back_up(cast.delegate);
        let name = self.people[cast.delegate].name;
        self.log_story_line(format!(
            "{name} signs for {} too, and makes a backup",
            self.format_names(&cast.lenders)
        ));
        Ok(())
    }

    /// The delegate and the witnesses decide a change. Its seal is complete, or the meeting ends at any step.
    fn seal_without_absent(&mut self, cast: &MemberRoles) -> Result<(), RunFailure> {
        let mut group = [&cast.witnesses[..], &[cast.delegate]].concat();
        // A lender's machine has no seat, and passes votes on as a mailbox does.
        if self.happens_with_percent(30) {
            group.push(cast.lenders[0]);
        }
        self.switch_on_only(&group)?;
        self.log_story_line(format!("{} meet", self.format_names(&group)));

        let height = self.newest_height() + 1;
        self.delay_precommits(cast, height);
        self.propose_name(cast.delegate)?;
        self.run_for(CONNECT_TIME)?;
        for person in &group {
            self.vote_on_open_proposals(*person, Choice::Approve)?;
        }

        if self.happens_with_percent(60) {
            self.run_until(SEAL_TIMEOUT, &|life| life.newest_height() >= height)?;
        } else {
            let steps = self.world.chance.next_between(1, 2 * group.len() as u64);
            self.run_for_seal_votes(steps, SEAL_TIMEOUT)?;
        }
        let rest = Duration::from_millis(self.world.chance.next_between(0, 150));
        self.run_for(rest)?;

        self.release_late_messages();
        Ok(())
    }

    /// Keeps the delegate's precommits from some of the witnesses.
    fn delay_precommits(&mut self, cast: &MemberRoles, height: u64) {
        let node = self.world.members[self.people[cast.delegate].machine].key.raw();

        for witness in &cast.witnesses {
            let mut late = LateMessages::new(height);
            // The first proposers may be absent.
            for round in 0..self.people.len() as u32 {
                late.delay(round, LateMessage::Vote(Step::Precommit, node));
            }
            if self.happens_with_percent(50) {
                self.world.members[self.people[*witness].machine].late = late;
            }
        }
    }

    /// Each lender names her own machine, because the machine that had her seat is lost.
    fn take_seats_back(&mut self, lenders: &[usize]) -> Result<(), RunFailure> {
        for lender in lenders {
            self.switch_on(self.people[*lender].machine)?;
            if self.run_host_command(*lender, true)? {
                self.people[*lender].lent_to = None;
                self.log_story_line(format!(
                    "{} runs `host --old-node-lost`",
                    self.people[*lender].name
                ));
            }
        }
        Ok(())
    }

    /// These people hold a quorum with the replacement, and try to seal another change.
    fn seal_with_replacement_node(&mut self, group: &[usize]) -> Result<(), RunFailure> {
        self.switch_on_only(group)?;
        self.log_story_line(format!("{} meet", self.format_names(group)));
        self.run_for(CONNECT_TIME)?;
        self.propose_name(group[0])?;

        for _ in 0..STATUS_CHECKS {
            for person in group {
                self.follow_advice(*person)?;
                self.vote_on_open_proposals(*person, Choice::Approve)?;
            }
            self.run_for(STATUS_CHECK_INTERVAL)?;
        }
        Ok(())
    }
}
