//! Draws what happens to a member's machine, within the assumption of S2: seats that forget their votes, or vote through two
//! nodes, hold less than 40 % at any height. The module `large_share` goes beyond that.

use std::time::Duration;

use djdns_governance::{Governance, speakers::Speaker};
use djdns_store::fake::FakeDisk;

use super::{ClubSimulation, RunFailure, SimulatedPerson, disks};
use crate::people;

/// The share of faulty seats from which a page may fork (S2).
const FAULTY_PERCENT: usize = 40;

impl ClubSimulation<'_> {
    /// Lets something happen to one machine, mostly to a machine that is on.
    pub(super) fn inject_random_fault(&mut self) -> Result<(), RunFailure> {
        let present = self.online_people();
        let person = match self.world.chance.choose(&present) {
            Some(person) if self.happens_with_percent(85) => *person,
            _ => self.random_index(self.people.len()),
        };
        self.inject_fault_for_person(person)
    }

    pub(super) fn inject_fault_for_person(&mut self, person: usize) -> Result<(), RunFailure> {
        self.clear_faults();
        match self.random_index(10) {
            0 => self.crash_machine(person),
            1 => self.fill_disk(person),
            _ if !self.may_become_faulty(person) => Ok(()),
            _ if self.people[person].twin.is_some() => self.switch_to_copied_directory(person),
            2..=5 => {
                let is_lost = self.happens_with_percent(80);
                self.replace_machine(person, is_lost)
            }
            6 | 7 => self.restore_same_node(person),
            8 => self.roll_back_data_directory(person),
            _ => self.copy_directory(person),
        }
    }

    fn crash_machine(&mut self, person: usize) -> Result<(), RunFailure> {
        if self.node_of(person).is_none() {
            return Ok(());
        }
        let write = self.random_index(12);
        let bytes = self.random_index(400);
        let machine = self.people[person].machine;
        self.world.members[machine].disk.crash_at(write, bytes);

        self.log_story_line(format!("the machine of {} crashes", self.people[person].name));
        self.run_for(Duration::from_secs(3))?;
        self.switch_off(machine);
        Ok(())
    }

    fn fill_disk(&mut self, person: usize) -> Result<(), RunFailure> {
        if self.node_of(person).is_none() {
            return Ok(());
        }
        let free = self.random_index(600);
        let disk = &self.world.members[self.people[person].machine].disk;
        disk.set_space(Some(disk.used() + free));

        self.log_story_line(format!("the disk of {} is full", self.people[person].name));
        self.run_for(Duration::from_secs(5))
    }

    /// Restores a backup on a new machine, with a new node key. The old machine is lost, or runs until the next pause.
    pub(super) fn replace_machine(
        &mut self,
        person: usize,
        is_lost: bool,
    ) -> Result<(), RunFailure> {
        let name = self.people[person].name;
        let old = self.people[person].machine;
        let disk = disks::restore_from_backup(
            &self.people[person].backup,
            self.world.members[old].key,
            false,
        )?;
        self.mark_seats_faulty(person);

        if is_lost {
            self.switch_off(old);
            self.log_story_line(format!(
                "{name} loses her machine, and restores her backup on a new machine"
            ));
        } else {
            self.log_story_line(format!(
                "{name} restores her backup on a new machine, while the old one stays"
            ));
        }

        let new = self.add_machine(name);
        self.world.members[new].disk = disk;
        self.world.members[new].watch.get_mut().on_disk_replaced(None);
        self.people[person].machine = new;

        // Her friends may be off while she names the new node.
        if self.happens_with_percent(50) {
            for friend in self.online_people() {
                self.switch_off(self.people[friend].machine);
            }
        }
        self.switch_on(new)?;
        if self.happens_with_percent(80) {
            self.follow_advice(person)?;
        }
        self.back_up(person);
        Ok(())
    }

    pub(super) fn restore_same_node(&mut self, person: usize) -> Result<(), RunFailure> {
        let key = self.world.members[self.people[person].machine].key;
        let disk = disks::restore_from_backup(&self.people[person].backup, key, true)?;

        self.log_story_line(format!(
            "{} restores her backup with --same-node",
            self.people[person].name
        ));
        let now = people::SIMULATION_START_TIME + self.world.now() / 1000;
        self.swap_disk(person, disk, Some(now)).map(drop)
    }

    /// Puts an older data directory back, in a way that the node cannot notice.
    fn roll_back_data_directory(&mut self, person: usize) -> Result<(), RunFailure> {
        let disk = self.people[person].backup.reboot(crate::actions::clean_shutdown_disk_state());

        self.log_story_line(format!("the machine of {} is rolled back", self.people[person].name));
        self.swap_disk(person, disk, None).map(drop)
    }

    fn copy_directory(&mut self, person: usize) -> Result<(), RunFailure> {
        let machine = self.people[person].machine;
        self.switch_off(machine);
        let copy = disks::copy_disk(&self.world.members[machine].disk)?;

        self.log_story_line(format!(
            "{} works with a copy of her data directory",
            self.people[person].name
        ));
        self.people[person].twin = Some(self.swap_disk(person, copy, None)?);
        Ok(())
    }

    fn switch_to_copied_directory(&mut self, person: usize) -> Result<(), RunFailure> {
        let Some(twin) = self.people[person].twin.take() else { return Ok(()) };

        self.log_story_line(format!(
            "{} works with her other data directory",
            self.people[person].name
        ));
        let other = self.swap_disk(person, twin, None)?;
        self.people[person].twin = self.happens_with_percent(50).then_some(other);
        Ok(())
    }

    /// Starts a person's node from another disk, and returns the previous disk. `restored_at`: the time of a restore.
    fn swap_disk(
        &mut self,
        person: usize,
        disk: FakeDisk,
        restored_at: Option<u64>,
    ) -> Result<FakeDisk, RunFailure> {
        let machine = self.people[person].machine;
        self.mark_seats_faulty(person);
        self.switch_off(machine);

        let member = &mut self.world.members[machine];
        member.acknowledged.clear();
        member.highest.clear();
        member.late.release_all();
        member.watch.get_mut().on_disk_replaced(restored_at);
        let previous = std::mem::replace(&mut member.disk, disk);

        self.switch_on(machine)?;
        Ok(previous)
    }

    /// The people whose seats may vote through a person's machine.
    fn seats_on_machine_of(&self, person: usize) -> Vec<usize> {
        let machine = Some(self.people[person].machine);
        let is_there = |other: &usize| *other == person || self.people[*other].lent_to == machine;
        (0..self.people.len()).filter(is_there).collect()
    }

    fn mark_seats_faulty(&mut self, person: usize) {
        let height = self.newest_height();
        for seat in self.seats_on_machine_of(person) {
            self.people[seat].faulty_since = Some(height);
        }
    }

    pub(super) fn count_faulty_seats(&self) -> usize {
        self.people.iter().filter(|person| person.faulty_since.is_some()).count()
    }

    fn may_become_faulty(&self, person: usize) -> bool {
        let seats = self.seats_on_machine_of(person);
        let new = seats.iter().filter(|seat| self.people[**seat].faulty_since.is_none()).count();
        let members = self.people.iter().filter(|person| !person.is_changing).count();

        // A lent seat stays on a lost machine, and a lender's new machine has no seat.
        let has_loan = seats.iter().any(|seat| self.people[*seat].lent_to.is_some());
        let stranded: &[usize] = if has_loan { &seats } else { &[] };

        (self.count_faulty_seats() + new) * 100 < members * FAULTY_PERCENT
            && self.keeps_quorum_without(stranded)
    }

    /// Ends the fault of each seat whose machine has seen two later seals, and is the only node that can vote for the seat.
    fn clear_faults(&mut self) {
        for person in 0..self.people.len() {
            if self
                .page_of(person)
                .is_some_and(|page| self.has_recovered_from_fault(&self.people[person], &page))
            {
                self.people[person].faulty_since = None;
            }
        }
    }

    fn has_recovered_from_fault(&self, person: &SimulatedPerson, page: &Governance) -> bool {
        let own_node = self.world.members[person.machine].key;
        let is_sealed =
            |speaker: Speaker<'_>| speaker.node == own_node && speaker.unsealed.is_none();

        person.twin.is_none()
            && person.faulty_since.is_some_and(|height| page.page().height() >= height + 2)
            && page
                .speaker(&people::participant_secret_key(person.name).public())
                .is_some_and(is_sealed)
    }
}
