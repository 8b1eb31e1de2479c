//! Draws the loss of a machine that signs for 2q - T or more, and so is in both of any two quorums, possibly alone (S2, S5).
//!
//! The machine dies after a seal, or at any step of it. Its replacement then meets only members who know nothing of that seal.

use std::time::Duration;

use super::{CONNECT_TIME, FOUNDING_TIME, Failure, Life};
use crate::{
    governance::{Governance, ballot::Choice, seal::Step},
    simulation::member::{
        late::{LateMessage, LateMessages},
        watch::states::RareState,
    },
};

/// How long a meeting waits for a vote or a seal (choice: the page's interval between seals, and some rounds).
const SEAL_TIME: Duration = Duration::from_secs(80);
/// How often the members who are behind look at their machines, and the time between two looks (choice: some rounds).
const LOOKS: usize = 4;
const LOOK_INTERVAL: Duration = Duration::from_secs(10);

/// The parts that the members play.
struct Cast {
    delegate: usize,
    lenders: Vec<usize>,
    /// They hold a bare quorum together with the delegate.
    witnesses: Vec<usize>,
    /// They are off while the others seal.
    absent: Vec<usize>,
}

impl Life<'_> {
    /// Call this while all members are on, and each signs for her own seat.
    pub(super) fn lose_large_share(&mut self) -> Result<(), Failure> {
        let Some(cast) = self.draw_cast() else { return Ok(()) };
        self.lend_seats(&cast)?;
        self.seal_without_absent(&cast)?;

        if let Some(page) = self.page_of(cast.delegate) {
            self.reached.insert((RareState::LargeShareLost, page.page().seal()));
        }
        self.switch_on_only(&[])?;

        let mut group = [&cast.absent[..], &[cast.delegate]].concat();
        if self.happens(50) {
            self.restore_same_node(cast.delegate)?;
        } else {
            self.replace_machine(cast.delegate, true)?;
            self.take_seats_back(&cast.lenders)?;
            group.extend(&cast.lenders);
        }

        // A witness who lacks the seal does not make the replacement catch up, but shows it a lock.
        if self.happens(25) {
            group.push(cast.witnesses[0]);
        }
        self.meet_replacement(&group)
    }

    /// `None` in a club of three, where such a share seals alone.
    fn draw_cast(&mut self) -> Option<Cast> {
        let total = self.people.len() as u64;
        let quorum = self.page_of(0)?.seal_quorum();
        if quorum == total {
            return None;
        }
        let share = self.world.chance.between(2 * quorum - total, quorum - 1);

        let mut lenders = self.shuffled();
        let absent = lenders.split_off(quorum as usize);
        let witnesses = lenders.split_off(share as usize);
        Some(Cast { delegate: lenders.pop()?, lenders, witnesses, absent })
    }

    fn lend_seats(&mut self, cast: &Cast) -> Result<(), Failure> {
        let machine = self.people[cast.delegate].machine;
        for lender in &cast.lenders {
            self.lend_seat(*lender, cast.delegate)?;
            self.people[*lender].lent_to = Some(machine);
        }

        let node = self.world.members[machine].key;
        let has_moved = |page: Governance| {
            page.speakers().filter(|speaker| speaker.node == node).count() > cast.lenders.len()
        };
        let is_sealed = |life: &Life<'_>| {
            (0..life.people.len()).all(|person| life.page_of(person).is_some_and(has_moved))
        };
        if !self.run_until(FOUNDING_TIME, &is_sealed)? {
            return Err("the loans are not sealed".to_owned());
        }

        self.back_up(cast.delegate);
        let name = self.people[cast.delegate].name;
        self.tell(format!(
            "{name} signs for {} too, and makes a backup",
            self.names(&cast.lenders)
        ));
        Ok(())
    }

    /// The delegate and the witnesses decide a change. Its seal is complete, or the meeting ends at any step.
    fn seal_without_absent(&mut self, cast: &Cast) -> Result<(), Failure> {
        let mut group = [&cast.witnesses[..], &[cast.delegate]].concat();
        // A lender's machine has no seat, and passes votes on as a mailbox does.
        if self.happens(30) {
            group.push(cast.lenders[0]);
        }
        self.switch_on_only(&group)?;
        self.tell(format!("{} meet", self.names(&group)));

        let height = self.newest_height() + 1;
        self.delay_precommits(cast, height);
        self.propose_name(cast.delegate)?;
        self.run_for(CONNECT_TIME)?;
        for person in &group {
            self.vote(*person, Choice::Approve)?;
        }

        if self.happens(60) {
            self.run_until(SEAL_TIME, &|life| life.newest_height() >= height)?;
        } else {
            let steps = self.world.chance.between(1, 2 * group.len() as u64);
            self.run_steps(steps, SEAL_TIME)?;
        }
        let rest = Duration::from_millis(self.world.chance.between(0, 150));
        self.run_for(rest)?;

        self.release_late_messages();
        Ok(())
    }

    /// Keeps the delegate's precommits from some of the witnesses.
    fn delay_precommits(&mut self, cast: &Cast, height: u64) {
        let node = self.world.members[self.people[cast.delegate].machine].key.raw();

        for witness in &cast.witnesses {
            let mut late = LateMessages::new(height);
            // The first proposers may be absent.
            for round in 0..self.people.len() as u32 {
                late.delay(round, LateMessage::Vote(Step::Precommit, node));
            }
            if self.happens(50) {
                self.world.members[self.people[*witness].machine].late = late;
            }
        }
    }

    /// Each lender names her own machine, because the machine that had her seat is lost.
    fn take_seats_back(&mut self, lenders: &[usize]) -> Result<(), Failure> {
        for lender in lenders {
            self.switch_on(self.people[*lender].machine)?;
            if self.host(*lender, true)? {
                self.people[*lender].lent_to = None;
                self.tell(format!("{} runs `host --old-node-lost`", self.people[*lender].name));
            }
        }
        Ok(())
    }

    /// These people hold a quorum with the replacement, and try to seal another change.
    fn meet_replacement(&mut self, group: &[usize]) -> Result<(), Failure> {
        self.switch_on_only(group)?;
        self.tell(format!("{} meet", self.names(group)));
        self.run_for(CONNECT_TIME)?;
        self.propose_name(group[0])?;

        for _ in 0..LOOKS {
            for person in group {
                self.follow_advice(*person)?;
                self.vote(*person, Choice::Approve)?;
            }
            self.run_for(LOOK_INTERVAL)?;
        }
        Ok(())
    }
}
