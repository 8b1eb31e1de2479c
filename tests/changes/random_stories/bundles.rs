//! Machines without daemons. People who are online share the machine that seals, so that most steps need no bundle.
//! A member who leaves takes a copy along on her own machine.

use std::{collections::BTreeSet, process::Output, time::Duration};

use super::{
    comparison,
    machines::{JOB, Machines, ZOE, key_name},
};
use crate::changes::club::{Club, DAY};

pub struct Bundles {
    club: Club,
    /// The people without a vote who have no key yet.
    keyless: BTreeSet<usize>,
    /// The members who have a machine of their own.
    owners: BTreeSet<usize>,
    /// The members who use that machine now.
    away: BTreeSet<usize>,
}

impl Bundles {
    fn machine_of(&self, person: usize) -> &'static str {
        if self.away.contains(&person) { key_name(person) } else { "host" }
    }
}

impl Machines for Bundles {
    fn found(members: usize, voters: usize, zone: &str) -> Bundles {
        Bundles {
            club: Club::new(members, zone, &format!("--param min_voters={voters}")),
            keyless: [ZOE, JOB].into(),
            owners: BTreeSet::new(),
            away: BTreeSet::new(),
        }
    }

    fn members_max() -> usize {
        5
    }

    fn attempt(&mut self, person: usize, line: &str) -> Output {
        if line.contains("--as") && self.keyless.remove(&person) {
            self.club.run(&format!("key new {}", key_name(person)));
        }

        self.club.attempt_on(self.machine_of(person), line)
    }

    fn write(&mut self, file: &str, text: &str) {
        self.club.write(file, text);
    }

    fn remark(&mut self, text: &str) {
        self.club.remark(text);
    }

    fn sync(&mut self) {}

    fn deliver(&mut self, _: &str) {}

    fn leave(&mut self, member: usize) {
        if self.owners.insert(member) {
            self.club.add_machine(key_name(member));
        } else {
            self.club.carry("host", key_name(member));
        }
        self.away.insert(member);
    }

    fn come_back(&mut self, member: usize) {
        self.club.carry(key_name(member), "host");
        self.club.carry("host", key_name(member));
    }

    fn rejoin(&mut self, member: usize) {
        self.away.remove(&member);
    }

    fn begin_seal(&mut self) {}

    fn seal(&mut self) {
        self.club.seal();
    }

    fn has_clock(&self) -> bool {
        true
    }

    fn let_days_pass(&mut self, days: i64) {
        let mut machines = vec!["host"];
        machines.extend(self.owners.iter().map(|member| key_name(*member)));
        self.club.wait(days * DAY, &machines);
    }

    fn find_differences(&self, person: usize, lines: &[String]) -> Vec<String> {
        comparison::find_differences(&self.club, self.machine_of(person), lines)
    }

    fn news_delay(&self) -> Duration {
        Duration::ZERO
    }
}
