//! Draws the episodes of a club's life: who meets, what they decide, and when the meeting ends.

use std::{net::Ipv4Addr, sync::atomic::Ordering, time::Duration};

use djdns_base::time::to_millis;
use djdns_governance::{
    ballot::Choice,
    operation,
    operation::{NewParticipant, RosterChange},
};

use super::{CONNECT_TIME, ClubSimulation, FOUNDERS_MIN, PERSON_NAMES, RunFailure};
use crate::people;

const DAY: Duration = Duration::from_hours(24);
/// How long a meeting waits for the next vote on a seal (choice: longer than the timers of the first rounds).
const STEP_TIMEOUT: Duration = Duration::from_secs(8);

impl ClubSimulation<'_> {
    /// A change, and some meetings that each end at any step of its seal.
    pub(super) fn run_episode(&mut self) -> Result<(), RunFailure> {
        let pause = match self.random_index(8) {
            0 => DAY * self.world.chance.next_between(8, 45) as u32,
            _ => Duration::from_secs(self.world.chance.next_between(60, 7200)),
        };
        self.pass_time_offline(pause);

        for meeting in 0..self.world.chance.next_between(1, 4) {
            match self.random_index(8) {
                0 => self.sync_by_usb_stick()?,
                1 => self.meet_with_late_votes()?,
                _ => self.run_meeting(meeting == 0)?,
            }
            self.world.check_records()?;
            if self.happens_with_percent(45) {
                self.inject_random_fault()?;
            }
        }
        Ok(())
    }

    /// Lets time pass while all machines are off.
    fn pass_time_offline(&mut self, time: Duration) {
        for machine in 0..self.world.members.len() {
            self.switch_off(machine);
        }
        self.world.ticks.fetch_add(to_millis(time), Ordering::Relaxed);
        self.log_story_line("all machines have been off".to_owned());
    }

    /// Some machines are on, and their people decide.
    fn run_meeting(&mut self, has_change: bool) -> Result<(), RunFailure> {
        let mut group = self.shuffled_people();
        let count = match self.random_index(3) {
            0 => 2,
            1 => 2 + self.random_index(group.len() - 1),
            _ => group.len(),
        };
        for absent in group.split_off(count) {
            self.switch_off(self.people[absent].machine);
        }
        self.log_story_line(format!("{} meet", self.format_names(&group)));

        for person in &group {
            self.switch_on(self.people[*person].machine)?;
        }
        // Some people act before their machine has a peer.
        if self.happens_with_percent(80) {
            self.run_for(CONNECT_TIME)?;
        }
        if has_change || self.happens_with_percent(25) {
            self.propose_change(group[0], group[1])?;
        }
        self.run_for(Duration::from_millis(500))?;

        for person in &group {
            self.act_as_online_member(*person)?;
        }
        let steps = self.world.chance.next_between(0, 2 * count as u64 + 2);
        self.run_for_seal_votes(steps, STEP_TIMEOUT)?;

        // The last vote may or may not reach a peer.
        let rest = Duration::from_millis(self.world.chance.next_between(0, 150));
        self.run_for(rest)
    }

    /// What a member does whenever her machine is on.
    fn act_as_online_member(&mut self, person: usize) -> Result<(), RunFailure> {
        self.follow_advice(person)?;

        let choice = if self.happens_with_percent(12) { Choice::Reject } else { Choice::Approve };
        if self.happens_with_percent(85)
            && self.vote_on_open_proposals(person, choice)?
            && choice == Choice::Reject
        {
            self.log_story_line(format!("{} rejects what is open", self.people[person].name));
        }

        if self.happens_with_percent(15) {
            self.back_up(person);
            self.log_story_line(format!("{} makes a backup", self.people[person].name));
        }
        Ok(())
    }

    fn propose_change(&mut self, author: usize, friend: usize) -> Result<(), RunFailure> {
        let changing = self.people.iter().filter(|person| person.is_changing).count();
        let may_change_members = changing < 2 && self.count_faulty_seats() == 0;

        match self.random_index(10) {
            0 if may_change_members && self.people.len() < PERSON_NAMES.len() => {
                self.propose_newcomer(author)
            }
            1 if may_change_members && self.people.len() - changing > FOUNDERS_MIN => {
                self.propose_removal(author)
            }
            2 if self.count_faulty_seats() == 0 => self.lend_vote(author, friend),
            _ => self.propose_name(author),
        }
    }

    pub(super) fn propose_name(&mut self, author: usize) -> Result<(), RunFailure> {
        // Few names, so that proposals compete.
        let name = format!("name{}", self.random_index(3));
        let address = Ipv4Addr::new(192, 0, 2, self.random_index(250) as u8);

        if self.run_set_command(author, &name, address)? {
            self.log_story_line(format!("{} proposes {name}", self.people[author].name));
        }
        Ok(())
    }

    /// Proposes a newcomer, whose machine gets the page from her sponsor.
    fn propose_newcomer(&mut self, sponsor: usize) -> Result<(), RunFailure> {
        let name = PERSON_NAMES[self.people.len()];
        let key = people::participant_secret_key(name);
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
            node.admit_page(history, &mut |_, _, _| {}).map_err(|failure| failure.to_string())?;
        }
        self.world.report_changes_and_check(machine);

        self.back_up(newcomer);
        self.log_story_line(format!("{} proposes to admit {name}", self.people[sponsor].name));
        Ok(())
    }

    fn propose_removal(&mut self, author: usize) -> Result<(), RunFailure> {
        let removed = self.random_index(self.people.len());
        let name = self.people[removed].name;
        let change = RosterChange::Remove(people::participant_secret_key(name).public().raw());

        if removed != author && self.change_members(author, &change)? {
            self.people[removed].is_changing = true;
            self.log_story_line(format!("{} proposes to remove {name}", self.people[author].name));
        }
        Ok(())
    }

    fn lend_vote(&mut self, lender: usize, delegate: usize) -> Result<(), RunFailure> {
        let has_loan = self.people.iter().any(|person| person.lent_to.is_some());
        let is_changing = self.people[lender].is_changing || self.people[delegate].is_changing;

        if !has_loan && !is_changing && self.lend_seat(lender, delegate)? {
            self.people[lender].lent_to = Some(self.people[delegate].machine);
            self.log_story_line(format!(
                "the first lends her seat: {}",
                self.format_names(&[lender, delegate])
            ));
        }
        Ok(())
    }

    /// Carries a file through some machines, of which only one is on at a time (S10).
    fn sync_by_usb_stick(&mut self) -> Result<(), RunFailure> {
        self.pass_time_offline(Duration::from_secs(600));
        let mut route = self.shuffled_people();
        route.extend(self.shuffled_people());
        let visits = 2 + self.random_index(route.len() - 1);
        route.truncate(visits);
        self.log_story_line(format!("a stick visits {}", self.format_names(&route)));

        let mut stick: Option<Vec<u8>> = None;
        for person in route {
            let machine = self.people[person].machine;
            self.switch_on(machine)?;

            // A machine that refuses the file, or cannot write it, leaves the stick as it is.
            let is_read =
                stick.as_ref().is_none_or(|file| self.world.members[machine].import_bundle(file));
            self.act_as_online_member(person)?;
            if is_read && let Some(file) = self.world.members[machine].export_bundle(self.page) {
                stick = Some(file);
            }

            self.world.report_changes_and_check(machine);
            self.switch_off(machine);
            self.run_for(Duration::from_secs(2))?;
        }
        Ok(())
    }
}
