//! Draws the episodes of a club's life: who meets, what they decide, and when the meeting ends.

use std::{net::Ipv4Addr, sync::atomic::Ordering, time::Duration};

use super::{CONNECT_TIME, FOUNDERS_MIN, Failure, Life, NAMES};
use crate::{
    governance::{
        ballot::Choice,
        operation::{self, NewParticipant, RosterChange},
    },
    simulation::people,
    time::millis,
};

const DAY: Duration = Duration::from_secs(24 * 3600);
/// How long a meeting waits for the next vote on a seal (choice: longer than the timers of the first rounds).
const STEP_TIMEOUT: Duration = Duration::from_secs(8);

impl Life<'_> {
    /// A change, and some meetings that each end at any step of its seal.
    pub(super) fn episode(&mut self) -> Result<(), Failure> {
        let pause = match self.pick(8) {
            0 => DAY * self.world.chance.between(8, 45) as u32,
            _ => Duration::from_secs(self.world.chance.between(60, 7200)),
        };
        self.pause(pause);

        for meeting in 0..self.world.chance.between(1, 4) {
            match self.pick(8) {
                0 => self.carry_stick()?,
                1 => self.meet_with_late_votes()?,
                _ => self.meet(meeting == 0)?,
            }
            if self.happens(45) {
                self.mishap()?;
            }
        }
        Ok(())
    }

    /// Lets time pass while all machines are off.
    fn pause(&mut self, time: Duration) {
        for machine in 0..self.world.members.len() {
            self.switch_off(machine);
        }
        self.world.ticks.fetch_add(millis(time), Ordering::Relaxed);
        self.tell("all machines have been off".to_owned());
    }

    /// Some machines are on, and their people decide.
    fn meet(&mut self, has_change: bool) -> Result<(), Failure> {
        let mut group = self.shuffled();
        let count = match self.pick(3) {
            0 => 2,
            1 => 2 + self.pick(group.len() - 1),
            _ => group.len(),
        };
        for absent in group.split_off(count) {
            self.switch_off(self.people[absent].machine);
        }
        self.tell(format!("{} meet", self.names(&group)));

        for person in &group {
            self.switch_on(self.people[*person].machine)?;
        }
        // Some people act before their machine has a peer.
        if self.happens(80) {
            self.run_for(CONNECT_TIME)?;
        }
        if has_change || self.happens(25) {
            self.propose_change(group[0], group[1])?;
        }
        self.run_for(Duration::from_millis(500))?;

        for person in &group {
            self.use_machine(*person)?;
        }
        let steps = self.world.chance.between(0, 2 * count as u64 + 2);
        self.run_steps(steps, STEP_TIMEOUT)?;

        // The last vote may or may not reach a peer.
        let rest = Duration::from_millis(self.world.chance.between(0, 150));
        self.run_for(rest)
    }

    /// What a member does whenever her machine is on.
    fn use_machine(&mut self, person: usize) -> Result<(), Failure> {
        self.follow_advice(person)?;

        let choice = if self.happens(12) { Choice::Reject } else { Choice::Approve };
        if self.happens(85) && self.vote(person, choice)? && choice == Choice::Reject {
            self.tell(format!("{} rejects what is open", self.people[person].name));
        }

        if self.happens(15) {
            self.back_up(person);
            self.tell(format!("{} makes a backup", self.people[person].name));
        }
        Ok(())
    }

    fn propose_change(&mut self, author: usize, friend: usize) -> Result<(), Failure> {
        let changing = self.people.iter().filter(|person| person.is_changing).count();
        let may_change_members = changing < 2 && self.faulty_seats() == 0;

        match self.pick(10) {
            0 if may_change_members && self.people.len() < NAMES.len() => self.admit(author),
            1 if may_change_members && self.people.len() - changing > FOUNDERS_MIN => {
                self.remove(author)
            }
            2 if self.faulty_seats() == 0 => self.lend(author, friend),
            _ => self.propose_name(author),
        }
    }

    pub(super) fn propose_name(&mut self, author: usize) -> Result<(), Failure> {
        // Few names, so that proposals compete.
        let name = format!("name{}", self.pick(3));
        let address = Ipv4Addr::new(192, 0, 2, self.pick(250) as u8);

        if self.set(author, &name, address)? {
            self.tell(format!("{} proposes {name}", self.people[author].name));
        }
        Ok(())
    }

    /// Proposes a newcomer, whose machine gets the page from her sponsor.
    fn admit(&mut self, sponsor: usize) -> Result<(), Failure> {
        let name = NAMES[self.people.len()];
        let key = people::key(name);
        let acceptance = operation::accept(&self.page, &key);
        let new = NewParticipant { key: key.public().raw(), power: 1, acceptance };
        if !self.change_members(sponsor, &RosterChange::Add(new))? {
            return Ok(());
        }
        let Some(source) = self.node_of(sponsor) else { return Ok(()) };
        let history = source.read_whole(&self.page).map_err(|error| error.to_string())?;

        let newcomer = self.add_person(name);
        let machine = self.people[newcomer].machine;
        self.people[newcomer].is_changing = true;
        self.switch_on(machine)?;
        if let Some(node) = self.node_of(newcomer) {
            node.admit_page(history, &mut |_, _, _| {}).map_err(|failure| failure.message)?;
        }
        self.world.settle(machine);

        self.back_up(newcomer);
        self.tell(format!("{} proposes to admit {name}", self.people[sponsor].name));
        Ok(())
    }

    fn remove(&mut self, author: usize) -> Result<(), Failure> {
        let removed = self.pick(self.people.len());
        let name = self.people[removed].name;
        let change = RosterChange::Remove(people::key(name).public().raw());

        if removed != author && self.change_members(author, &change)? {
            self.people[removed].is_changing = true;
            self.tell(format!("{} proposes to remove {name}", self.people[author].name));
        }
        Ok(())
    }

    fn lend(&mut self, lender: usize, delegate: usize) -> Result<(), Failure> {
        let has_loan = self.people.iter().any(|person| person.lent_to.is_some());
        let is_changing = self.people[lender].is_changing || self.people[delegate].is_changing;

        if !has_loan && !is_changing && self.lend_seat(lender, delegate)? {
            self.people[lender].lent_to = Some(self.people[delegate].machine);
            self.tell(format!("the first lends her seat: {}", self.names(&[lender, delegate])));
        }
        Ok(())
    }

    /// Carries a file through some machines, of which only one is on at a time (S10).
    fn carry_stick(&mut self) -> Result<(), Failure> {
        self.pause(Duration::from_secs(600));
        let mut route = self.shuffled();
        route.extend(self.shuffled());
        let visits = 2 + self.pick(route.len() - 1);
        route.truncate(visits);
        self.tell(format!("a stick visits {}", self.names(&route)));

        let mut stick: Option<Vec<u8>> = None;
        for person in route {
            let machine = self.people[person].machine;
            self.switch_on(machine)?;

            // A machine that refuses the file, or cannot write it, leaves the stick as it is.
            let is_read =
                stick.as_ref().is_none_or(|file| self.world.members[machine].import(file));
            self.use_machine(person)?;
            if is_read && let Some(file) = self.world.members[machine].export(self.page) {
                stick = Some(file);
            }

            self.world.settle(machine);
            self.switch_off(machine);
            self.run_for(Duration::from_secs(2))?;
        }
        Ok(())
    }
}
