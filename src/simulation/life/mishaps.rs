//! Draws what happens to a member's machine, within the assumption of S2: seats that forget their votes, or vote through two
//! nodes, hold less than 40 % at any height. The module `large_share` goes beyond that.

use std::time::Duration;

use super::{Failure, Life, Person, disks};
use crate::{
    governance::{Governance, speakers::Speaker},
    simulation::people,
    store::fake::FakeDisk,
};

/// The share of faulty seats from which a page may fork (S2).
const FAULTY_PERCENT: usize = 40;

impl Life<'_> {
    /// Lets something happen to one machine, mostly to a machine that is on.
    pub(super) fn mishap(&mut self) -> Result<(), Failure> {
        let present = self.present();
        let person = match self.world.chance.one_of(&present) {
            Some(person) if self.happens(85) => *person,
            _ => self.pick(self.people.len()),
        };
        self.mishap_of(person)
    }

    pub(super) fn mishap_of(&mut self, person: usize) -> Result<(), Failure> {
        self.clear_faults();
        match self.pick(10) {
            0 => self.crash(person),
            1 => self.fill_disk(person),
            _ if !self.may_become_faulty(person) => Ok(()),
            _ if self.people[person].twin.is_some() => self.use_twin(person),
            2..=5 => {
                let is_lost = self.happens(80);
                self.replace_machine(person, is_lost)
            }
            6 | 7 => self.restore_same_node(person),
            8 => self.roll_back(person),
            _ => self.copy_directory(person),
        }
    }

    fn crash(&mut self, person: usize) -> Result<(), Failure> {
        if self.node_of(person).is_none() {
            return Ok(());
        }
        let write = self.pick(12);
        let bytes = self.pick(400);
        let machine = self.people[person].machine;
        self.world.members[machine].disk.crash_at(write, bytes);

        self.tell(format!("the machine of {} crashes", self.people[person].name));
        self.run_for(Duration::from_secs(3))?;
        self.switch_off(machine);
        Ok(())
    }

    fn fill_disk(&mut self, person: usize) -> Result<(), Failure> {
        if self.node_of(person).is_none() {
            return Ok(());
        }
        let free = self.pick(600);
        let disk = &self.world.members[self.people[person].machine].disk;
        disk.set_space(Some(disk.used() + free));

        self.tell(format!("the disk of {} is full", self.people[person].name));
        self.run_for(Duration::from_secs(5))
    }

    /// Restores a backup on a new machine, with a new node key. The old machine is lost, or runs until the next pause.
    pub(super) fn replace_machine(&mut self, person: usize, is_lost: bool) -> Result<(), Failure> {
        let name = self.people[person].name;
        let old = self.people[person].machine;
        let disk =
            disks::restored(&self.people[person].backup, self.world.members[old].key, false)?;
        self.note_faulty(person);

        if is_lost {
            self.switch_off(old);
            self.tell(format!(
                "{name} loses her machine, and restores her backup on a new machine"
            ));
        } else {
            self.tell(format!(
                "{name} restores her backup on a new machine, while the old one stays"
            ));
        }

        let new = self.add_machine(name);
        self.world.members[new].disk = disk;
        self.world.members[new].watch.get_mut().note_other_disk(None);
        self.people[person].machine = new;

        // Her friends may be off while she names the new node.
        if self.happens(50) {
            for friend in self.present() {
                self.switch_off(self.people[friend].machine);
            }
        }
        self.switch_on(new)?;
        if self.happens(80) {
            self.follow_advice(person)?;
        }
        self.back_up(person);
        Ok(())
    }

    pub(super) fn restore_same_node(&mut self, person: usize) -> Result<(), Failure> {
        let key = self.world.members[self.people[person].machine].key;
        let disk = disks::restored(&self.people[person].backup, key, true)?;

        self.tell(format!("{} restores her backup with --same-node", self.people[person].name));
        let now = people::BEGIN + self.world.now() / 1000;
        self.change_disk(person, disk, Some(now)).map(drop)
    }

    /// Puts an older data directory back, in a way that the node cannot notice.
    fn roll_back(&mut self, person: usize) -> Result<(), Failure> {
        let disk = self.people[person].backup.reboot(crate::simulation::actions::kept());

        self.tell(format!("the machine of {} is rolled back", self.people[person].name));
        self.change_disk(person, disk, None).map(drop)
    }

    fn copy_directory(&mut self, person: usize) -> Result<(), Failure> {
        let machine = self.people[person].machine;
        self.switch_off(machine);
        let copy = disks::copied(&self.world.members[machine].disk)?;

        self.tell(format!("{} works with a copy of her data directory", self.people[person].name));
        self.people[person].twin = Some(self.change_disk(person, copy, None)?);
        Ok(())
    }

    fn use_twin(&mut self, person: usize) -> Result<(), Failure> {
        let Some(twin) = self.people[person].twin.take() else { return Ok(()) };

        self.tell(format!("{} works with her other data directory", self.people[person].name));
        let other = self.change_disk(person, twin, None)?;
        self.people[person].twin = Some(other).filter(|_| self.happens(50));
        Ok(())
    }

    /// Starts a person's node from another disk, and returns the previous disk. `restored_at`: the time of a restore.
    fn change_disk(
        &mut self,
        person: usize,
        disk: FakeDisk,
        restored_at: Option<u64>,
    ) -> Result<FakeDisk, Failure> {
        let machine = self.people[person].machine;
        self.note_faulty(person);
        self.switch_off(machine);

        let member = &mut self.world.members[machine];
        member.acknowledged.clear();
        member.highest.clear();
        member.late.release_all();
        member.watch.get_mut().note_other_disk(restored_at);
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

    fn note_faulty(&mut self, person: usize) {
        let height = self.newest_height();
        for seat in self.seats_on_machine_of(person) {
            self.people[seat].faulty_since = Some(height);
        }
    }

    pub(super) fn faulty_seats(&self) -> usize {
        self.people.iter().filter(|person| person.faulty_since.is_some()).count()
    }

    fn may_become_faulty(&self, person: usize) -> bool {
        let seats = self.seats_on_machine_of(person);
        let new = seats.iter().filter(|seat| self.people[**seat].faulty_since.is_none()).count();
        let members = self.people.iter().filter(|person| !person.is_changing).count();

        // A lent seat stays on a lost machine, and a lender's new machine has no seat.
        let has_loan = seats.iter().any(|seat| self.people[*seat].lent_to.is_some());
        let stranded: &[usize] = if has_loan { &seats } else { &[] };

        (self.faulty_seats() + new) * 100 < members * FAULTY_PERCENT
            && self.keeps_quorum_without(stranded)
    }

    /// Ends the fault of each seat whose machine has seen two later seals, and is the only node that can vote for the seat.
    fn clear_faults(&mut self) {
        for person in 0..self.people.len() {
            if self.page_of(person).is_some_and(|page| self.is_sound(&self.people[person], &page)) {
                self.people[person].faulty_since = None;
            }
        }
    }

    fn is_sound(&self, person: &Person, page: &Governance) -> bool {
        let own_node = self.world.members[person.machine].key;
        let is_sealed =
            |speaker: Speaker<'_>| speaker.node == own_node && speaker.unsealed.is_none();

        person.twin.is_none()
            && person.faulty_since.is_some_and(|height| page.page().height() >= height + 2)
            && page.speaker(&people::key(person.name).public()).is_some_and(is_sealed)
    }
}
