//! Measures how long a seal takes among laptops that are each on for two random hours a day (S3, S9).
//!
//! Every laptop runs the shipped `Rounds`, and is shut down after its two hours. Signatures, pages and the network
//! are left out, so that ten thousand seeds take minutes: all machines that are on exchange what they have without
//! delay. A run begins when two participants have ratified a change, and ends when every honest laptop has the seal.

use std::{collections::BTreeSet, thread};

use djdns_base::{id::Id, key::RawKey, util::sort::CompactSort};
use djdns_governance::{
    rounds::{Electorate, waiting::OnlineNodes},
    seal::quorum,
};
use schemars::JsonSchema;
use serde::Serialize;

use super::rng::SeededRng;

mod machine;

use machine::{ConsensusMessage, SimulatedLaptop};

/// The numbers of participants that can be simulated.
pub const PARTICIPANTS_MIN: u32 = 2;
pub const PARTICIPANTS_MAX: u32 = 100;
/// Days after which a run without a seal is given up.
pub const DAYS_MAX: u64 = 365;

const HOUR: u64 = 3_600_000;
const DAY: u64 = 24 * HOUR;

/// The setting of the simulation.
#[derive(Clone, Copy, Debug, Serialize, JsonSchema)]
pub struct LaptopSimConfig {
    pub participants: u32,
    /// Whether a follower without power is always on.
    pub mailbox: bool,
    /// Participants whose nodes send each peer something else, and pass nothing on.
    pub liars: u32,
    /// Participants whose laptops are never on.
    pub lost: u32,
}

/// The results of all seeds of one setting.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct LaptopSimReport {
    #[serde(flatten)]
    pub setting: LaptopSimConfig,
    pub seeds: u64,
    /// The seeds that led to two seals.
    pub forks: Vec<u64>,
    /// The number of seeds without a seal after [`DAYS_MAX`].
    pub undecided: u64,
    /// Days until the first honest node has the seal. None: more than [`DAYS_MAX`].
    pub median_days: Option<f64>,
    pub worst_days: Option<f64>,
}

/// The settings that are compared for a number of participants. A fifth of them lie or are lost.
pub fn configs_to_compare(participants: u32) -> Vec<LaptopSimConfig> {
    let fifth = participants / 5;
    let troubles: &[(u32, u32)] =
        if fifth == 0 { &[(0, 0)] } else { &[(0, 0), (fifth, 0), (0, fifth)] };
    let mut settings = Vec::new();
    for mailbox in [false, true] {
        for &(liars, lost) in troubles {
            settings.push(LaptopSimConfig { participants, mailbox, liars, lost });
        }
    }
    settings
}

/// Runs consecutive seeds on all cores.
pub fn run_seeds(setting: LaptopSimConfig, first: u64, seeds: u64) -> LaptopSimReport {
    let cores = thread::available_parallelism().map_or(1, usize::from);
    let mut runs: Vec<(Option<u64>, bool, u64)> = thread::scope(|scope| {
        let share = |core: usize| {
            scope.spawn(move || {
                let seeds = (0..seeds).skip(core).step_by(cores).map(|n| first.wrapping_add(n));
                seeds
                    .map(|seed| LaptopWorld::new(setting, seed).run_until_sealed())
                    .collect::<Vec<_>>()
            })
        };
        let threads: Vec<_> = (0..cores).map(share).collect();
        let join = |thread: thread::ScopedJoinHandle<'_, Vec<_>>| {
            thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))
        };
        threads.into_iter().flat_map(join).collect()
    });
    runs.sort_compact_by_key(|(sealed_at, _, seed)| (sealed_at.unwrap_or(u64::MAX), *seed));
    let days = |run: Option<&(Option<u64>, bool, u64)>| Some(run?.0? as f64 / DAY as f64);
    LaptopSimReport {
        setting,
        seeds,
        forks: runs.iter().filter(|(_, is_fork, _)| *is_fork).map(|(.., seed)| *seed).collect(),
        undecided: runs.iter().filter(|(sealed_at, ..)| sealed_at.is_none()).count() as u64,
        median_days: days(runs.get(runs.len() / 2)),
        worst_days: days(runs.last()),
    }
}

/// One run. Honest laptops come first, then liars and lost laptops. The mailbox is last.
struct LaptopWorld {
    setting: LaptopSimConfig,
    seed: u64,
    electorate: Electorate,
    machines: Vec<SimulatedLaptop>,
    /// The machines that are on.
    on: BTreeSet<usize>,
    /// Every seal that an honest node has decided, and when the first was decided.
    seals: BTreeSet<Id>,
    sealed_at: Option<u64>,
}

fn machine_key(n: usize) -> RawKey {
    RawKey([n as u8; 32])
}

impl LaptopWorld {
    fn new(setting: LaptopSimConfig, seed: u64) -> LaptopWorld {
        let count = setting.participants as usize;
        let total = u64::from(setting.participants);
        let electorate = Electorate {
            page: Id::hash(&[&seed.to_be_bytes()]),
            height: 1,
            power: (0..count).map(|n| (machine_key(n), 1)).collect(),
            total,
            quorum: quorum(7000, total),
            turns: (1..).zip((0..count).map(|n| Some(machine_key(n)))).collect(),
        };
        let machines = (0..=count).map(|n| SimulatedLaptop::new(machine_key(n), n < 2)).collect();
        let on = setting.mailbox.then_some(count).into_iter().collect();
        LaptopWorld {
            setting,
            seed,
            electorate,
            machines,
            on,
            seals: BTreeSet::new(),
            sealed_at: None,
        }
    }

    fn honest_count(&self) -> usize {
        (self.setting.participants - self.setting.liars - self.setting.lost) as usize
    }

    /// Returns when the seal was decided, whether there are two, and the seed.
    fn run_until_sealed(mut self) -> (Option<u64>, bool, u64) {
        let mut chance = SeededRng::new(self.seed);
        let mut events: BTreeSet<(u64, usize, bool)> = BTreeSet::new();
        let mut off_at = vec![0; (self.setting.participants - self.setting.lost) as usize];
        let mut now = 0;
        for day in 0..DAYS_MAX {
            for (n, off_at) in off_at.iter_mut().enumerate() {
                let begin = (day * DAY + chance.next_below(DAY)).max(*off_at + 1);
                *off_at = begin + 2 * HOUR;
                events.extend([(begin, n, true), (*off_at, n, false)]);
            }
            while let Some(&(at, n, is_on)) =
                events.first().filter(|(at, ..)| *at < (day + 1) * DAY)
            {
                events.pop_first();
                self.run_meeting(now, at);
                now = now.max(at);
                if is_on {
                    self.on.insert(n);
                } else {
                    self.on.remove(&n);
                    self.machines[n].shut_down();
                }
            }
            if self.machines[..self.honest_count()].iter().all(|machine| machine.has_seal) {
                break;
            }
        }
        (self.sealed_at, self.seals.len() > 1, self.seed)
    }

    /// Lets the machines that are on talk from `now` until `end`.
    fn run_meeting(&mut self, mut now: u64, end: u64) {
        if self.on.len() < 2 {
            return;
        }
        let is_liar =
            |n: &usize| (self.honest_count()..self.setting.participants as usize).contains(n);
        let (liars, honest): (Vec<usize>, Vec<usize>) = self.on.iter().copied().partition(is_liar);
        let has_seal = honest.iter().any(|n| self.machines[*n].has_seal);
        let has_change = honest.iter().any(|n| self.machines[*n].has_change);
        for n in &honest {
            self.machines[*n].start(has_change, has_seal, &self.electorate);
        }
        if has_seal {
            return;
        }
        let mut online = OnlineNodes {
            nodes: self.on.iter().copied().map(machine_key).collect(),
            ..OnlineNodes::default()
        };
        self.exchange_messages(&honest, &liars, &online, now);
        online.is_settled = true;
        while now < end && !honest.iter().any(|n| self.machines[*n].has_seal) {
            self.exchange_messages(&honest, &liars, &online, now);
            let due = honest.iter().filter_map(|n| self.machines[*n].wake_at()).min();
            now = due.map_or(end, |due| due.max(now + 1));
        }
    }

    /// Exchanges messages until no machine has news.
    fn exchange_messages(
        &mut self,
        honest: &[usize],
        liars: &[usize],
        online: &OnlineNodes,
        now: u64,
    ) {
        let mut has_news = true;
        while std::mem::take(&mut has_news) {
            let all: BTreeSet<ConsensusMessage> =
                honest.iter().flat_map(|n| self.machines[*n].messages()).collect();
            for &n in honest {
                let lies = self.build_liar_messages(liars, n);
                let machine = &mut self.machines[n];
                let (is_changed, decided) = machine.process_messages(
                    all.iter().chain(&lies),
                    online,
                    now,
                    &self.electorate,
                );
                has_news |= is_changed;
                if let Some(seal) = decided {
                    self.seals.insert(seal);
                    self.sealed_at.get_or_insert(now);
                }
            }
        }
    }

    /// The messages that the liars send to one machine in its round: they agree with it, vote for no seal, or say nothing.
    fn build_liar_messages(&self, liars: &[usize], to: usize) -> Vec<ConsensusMessage> {
        let (round, proposed) = self.machines[to].round_and_proposal();
        let mut chance = SeededRng::new(self.seed ^ ((to as u64) << 32) ^ (u64::from(round) << 40));
        let tactic = chance.next_below(3);
        let own = Id::from_bytes([200 + chance.next_below(2) as u8; 32]);
        let mut lies = Vec::new();
        for liar in liars.iter().copied().map(machine_key).filter(|_| tactic < 2) {
            if self.electorate.proposer(round) == Some(liar) {
                lies.push(ConsensusMessage::Proposal {
                    node: liar,
                    round,
                    valid_round: None,
                    seal: own,
                });
            }
            match tactic {
                0 => lies.extend(proposed.into_iter().flat_map(|seal| {
                    ConsensusMessage::prevote_and_precommit(liar, round, Some(seal))
                })),
                _ => lies.extend(ConsensusMessage::prevote_and_precommit(liar, round, None)),
            }
        }
        lies
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// S9 accepts: a seal among laptops that are seldom on together, also with liars and lost laptops.
    /// S9 refuses: two seals. `DJDNS_FULL=1` runs 10,000 seeds.
    #[test]
    #[ignore = "takes minutes: tests/run slow"]
    fn laptops_decide_every_height_once() {
        let is_full = std::env::var_os("DJDNS_FULL").is_some();
        for (participants, seeds) in [(5, 40), (20, 3)] {
            for setting in configs_to_compare(participants) {
                let report = run_seeds(setting, 1, if is_full { 10_000 } else { seeds });
                assert!(report.forks.is_empty() && report.undecided == 0, "{report:?}");
            }
        }
    }

    #[test]
    #[ignore = "takes minutes: tests/run slow"]
    fn too_many_liars_cause_a_fork() {
        let setting = LaptopSimConfig { participants: 5, mailbox: false, liars: 3, lost: 0 };
        assert!(!run_seeds(setting, 1, 500).forks.is_empty());
    }
}
