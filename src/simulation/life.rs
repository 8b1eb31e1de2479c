//! The life of a club, drawn by a seed, and the check that the club can go on afterwards.
//!
//! Members change names and members, while their machines meet in small groups, crash, or are lost, restored or copied. Then
//! machines with a quorum stay connected, and the other machines stay off. A new change has to become final on the same page.
//! The invariants of all scenarios hold throughout.
//!
//! A club has three to seven members. At any step of a seal a machine may crash, fill its disk, or be lost, restored, rolled back or copied.
//! Seats that forget votes or have two nodes stay below 40 % (S2). In the end people follow the remedies of their problems, and the new
//! change has an hour. A failure prints the story, and what each machine waits for.
//!
//! Some lives begin with the loss of a machine that signs for 2q - T or more, short of a quorum.
//! It is restored with its node key, or its seats are taken over, and then it meets members who are behind.
//! In the end a person accepts the risk of a fork only if every awaited member stays away.
//!
//! Lives draw the rare states on purpose. At some meetings chosen proposals and votes arrive late, and machines lose power right after a vote.
//! `djdns simulate life` ends with the number of heights that have reached each state, and `--json` has them in `reached`.
//! `tests/simulation.rs` fails if its seeds never reach one.

mod disks;
mod events;
mod judge;
mod large_share;
mod late_votes;
mod members;
mod mishaps;

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use djdns_api::problem::Problem;
use djdns_base::{id::Id, time::to_millis};
use djdns_governance::{Governance, height::OpenHeight, rounds::Vote};
use djdns_node::Node;
use djdns_store::fake::FakeDisk;
use schemars::JsonSchema;
use serde::Serialize;

use super::{
    Crowd, Outcome, ScenarioWorld,
    actions::clean_shutdown_disk_state,
    member::{
        invariant_steps_keep_the_rules,
        watch::{read_open_height, states::RareState},
    },
    scenario::{NodePlan, PagePlan, Scenario, Weather},
};

/// The scenario's name in `djdns simulate`.
pub const SCENARIO_NAME: &str = "life";
pub const SCENARIO_DESCRIPTION: &str =
    "a club's machines are lost, restored and copied at random: a quorum still makes changes final";

const PAGE_NAME: &str = "club";
/// The plan of all machines, which know each other's addresses.
const NODE_PLAN_NAME: &str = "laptop";
/// The founders of the largest club, and one newcomer.
const PERSON_NAMES: [&str; 8] = ["ann", "ben", "cleo", "dan", "eve", "finn", "gus", "hana"];
const FOUNDERS_MIN: usize = 3;
/// How long the first seal may take (choice: the page's interval, and some rounds).
const FOUNDING_TIMEOUT: Duration = Duration::from_secs(180);
/// The time in which machines that have just started connect and sync (choice).
const CONNECT_TIME: Duration = Duration::from_secs(4);

/// At how many heights a run has reached each rare state, by the state's name.
pub type RareStateCounts = BTreeMap<&'static str, u64>;

/// The result of a life.
#[derive(Serialize, JsonSchema)]
pub struct LifeOutcome {
    #[serde(flatten)]
    pub outcome: Outcome,
    pub reached: RareStateCounts,
}

/// Finds the problems that keep the changes of a node from becoming final. The members follow their remedies.
pub type ProblemFinder = fn(&Node) -> Vec<Problem>;

/// Why a run has failed, as [`Outcome::failure`] reports it.
type RunFailure = String;

/// A member, a former member, or a newcomer.
struct SimulatedPerson {
    name: &'static str,
    /// The machine that she uses, as an index into the world's members.
    machine: usize,
    /// Her data directory at her last backup.
    backup: FakeDisk,
    /// A second data directory with her node key. She uses both in turn.
    twin: Option<FakeDisk>,
    /// The machine to which she has lent her seat at any time.
    lent_to: Option<usize>,
    /// Whether she is being admitted or removed, so that a quorum must not depend on her.
    is_changing: bool,
    /// The height of the newest seal when her seat last forgot votes, or got a second node (S2).
    faulty_since: Option<u64>,
}

struct ClubSimulation<'s> {
    world: ScenarioWorld<'s>,
    seed: u64,
    find_problems: ProblemFinder,
    page: Id,
    people: Vec<SimulatedPerson>,
    /// What has happened, for the report of a failure.
    story: Vec<String>,
    /// The rare states that no watch sees, each with the seal below its height.
    reached: BTreeSet<(RareState, Id)>,
}

/// Runs the life that a seed draws.
pub fn run_seed(seed: u64, find_problems: ProblemFinder) -> LifeOutcome {
    let founders = FOUNDERS_MIN + (seed % (PERSON_NAMES.len() - FOUNDERS_MIN) as u64) as usize;
    let scenario = empty_scenario(&PERSON_NAMES[..founders]);
    let world = ScenarioWorld::new(&scenario, seed, Crowd::default());

    let mut life = ClubSimulation {
        world,
        seed,
        find_problems,
        page: Id::ZERO,
        people: Vec::new(),
        story: Vec::new(),
        reached: BTreeSet::new(),
    };
    let result =
        life.run_club_life(founders).map_err(|failure| life.build_failure_report(&failure));
    LifeOutcome {
        outcome: life.world.build_outcome(SCENARIO_NAME, seed, result),
        reached: life.count_rare_states(),
    }
}

/// A scenario with the club's page, and neither machines nor events.
fn empty_scenario(founders: &[&str]) -> Scenario {
    let mut power = BTreeMap::new();
    for founder in founders {
        power.insert((*founder).to_owned(), 1);
    }
    let page = PagePlan {
        name: PAGE_NAME.to_owned(),
        power,
        keys_of: BTreeMap::new(),
        sealed_by: None,
        sealed_by_all: false,
        names: 0,
        later: false,
        above: None,
    };

    let laptops = NodePlan { count: Some(0), ..NodePlan::default() };
    let mut scenario = Scenario {
        about: SCENARIO_DESCRIPTION.to_owned(),
        seconds: 0,
        network: Weather::default(),
        pages: BTreeMap::new(),
        nodes: BTreeMap::new(),
        events: Vec::new(),
        survival: None,
        expect: Vec::new(),
    };
    scenario.pages.insert(PAGE_NAME.to_owned(), page);
    scenario.nodes.insert(NODE_PLAN_NAME.to_owned(), laptops);
    scenario
}

impl ClubSimulation<'_> {
    fn run_club_life(&mut self, founders: usize) -> Result<(), RunFailure> {
        self.found_club(founders)?;
        if self.happens_with_percent(30) {
            self.simulate_large_share_loss()?;
        }
        for _ in 0..self.world.chance.next_between(2, 7) {
            self.run_episode()?;
        }
        self.check_progress()
    }

    fn count_rare_states(&self) -> RareStateCounts {
        let mut reached = self.reached.clone();
        for member in &self.world.members {
            reached.extend(member.watch.borrow().reached_rare_states());
        }

        let mut counts = RareStateCounts::new();
        for state in RareState::ALL {
            let heights = reached.iter().filter(|(other, _)| *other == state);
            counts.insert(state.name(), heights.count() as u64);
        }
        counts
    }

    /// Founds the club, and waits for the seal that names each founder's machine.
    fn found_club(&mut self, founders: usize) -> Result<(), RunFailure> {
        for name in &PERSON_NAMES[..founders] {
            self.add_person(name);
        }
        self.world.set_up_scenario()?;
        self.page = self.world.pages[PAGE_NAME];

        for person in 0..founders {
            self.run_host_command(person, false)?;
        }
        let is_sealed = |life: &ClubSimulation<'_>| {
            let is_sealed =
                |page: Governance| page.speakers().all(|speaker| speaker.unsealed.is_none());
            (0..founders).all(|person| life.page_of(person).is_some_and(is_sealed))
        };
        if !self.run_until(FOUNDING_TIMEOUT, &is_sealed)? {
            return Err("the founding is not sealed".to_owned());
        }

        for person in 0..founders {
            self.back_up(person);
        }
        self.log_story_line(format!("{founders} members found the club, and make backups"));
        Ok(())
    }

    fn add_person(&mut self, name: &'static str) -> usize {
        let machine = self.add_machine(name);
        self.people.push(SimulatedPerson {
            name,
            machine,
            backup: FakeDisk::new(),
            twin: None,
            lent_to: None,
            is_changing: false,
            faulty_since: None,
        });
        self.people.len() - 1
    }

    /// Adds a machine that is off, with a node key of its own.
    fn add_machine(&mut self, owner: &str) -> usize {
        let index = self.world.members.len();
        let name = format!("{owner}-{index}");
        let mut member =
            super::SimulatedNode::new(&name, index as u32 + 1, &self.world.ticks, 0, self.seed);
        NODE_PLAN_NAME.clone_into(&mut member.plan);

        self.world.keys.insert(member.key, index);
        self.world.connectivity.group.push(0);
        self.world.members.push(member);
        index
    }

    fn log_story_line(&mut self, line: String) {
        self.story.push(format!("{:>8} s  {line}", self.world.now() / 1000));
    }

    fn random_index(&mut self, count: usize) -> usize {
        self.world.chance.next_below(count as u64) as usize
    }

    /// Returns true in so many of a hundred cases.
    fn happens_with_percent(&mut self, percent: u64) -> bool {
        self.world.chance.happens_with_basis_points(percent * 100)
    }

    /// All people, in a random order.
    fn shuffled_people(&mut self) -> Vec<usize> {
        let mut people: Vec<usize> = (0..self.people.len()).collect();
        for last in 1..people.len() {
            let other = self.random_index(last + 1);
            people.swap(last, other);
        }
        people
    }

    fn format_names(&self, people: &[usize]) -> String {
        let names: Vec<&str> = people.iter().map(|person| self.people[*person].name).collect();
        names.join(", ")
    }

    /// The node on a person's machine, if it is on.
    fn node_of(&self, person: usize) -> Option<Arc<Node>> {
        self.world.members[self.people[person].machine].node.clone()
    }

    fn page_of(&self, person: usize) -> Option<Governance> {
        self.node_of(person)?.page(&self.page)
    }

    /// The people whose machines are on.
    fn online_people(&self) -> Vec<usize> {
        (0..self.people.len()).filter(|person| self.node_of(*person).is_some()).collect()
    }

    /// The height of the newest seal that any machine has had.
    fn newest_height(&self) -> u64 {
        self.world.seals.keys().next_back().map_or(0, |(_, height)| *height)
    }

    fn switch_on(&mut self, machine: usize) -> Result<(), RunFailure> {
        if self.world.members[machine].node.is_none() {
            self.world.restart_node(machine)?;
        }
        Ok(())
    }

    /// Switches on the machines of these people, and switches off all other machines.
    fn switch_on_only(&mut self, people: &[usize]) -> Result<(), RunFailure> {
        for machine in 0..self.world.members.len() {
            if people.iter().any(|person| self.people[*person].machine == machine) {
                self.switch_on(machine)?;
            } else {
                self.switch_off(machine);
            }
        }
        Ok(())
    }

    /// Stops a machine as its daemon would. That also ends the faults of its disk.
    fn switch_off(&mut self, machine: usize) {
        if let Some(node) = self.world.members[machine].node.clone() {
            node.flush_round_messages();
            self.world.stop_node(machine, Some(clean_shutdown_disk_state()));
        }
    }

    /// Runs until a condition holds after an event, or the time is over. Returns whether the condition holds.
    fn run_until(
        &mut self,
        time: Duration,
        is_done: &dyn Fn(&ClubSimulation<'_>) -> bool,
    ) -> Result<bool, RunFailure> {
        let end = self.world.now() + to_millis(time);
        while self.world.run_next_event(end)? {
            self.world.members.iter().try_for_each(invariant_steps_keep_the_rules)?;
            if is_done(self) {
                return Ok(true);
            }
        }
        self.world.ticks.fetch_max(end, std::sync::atomic::Ordering::Relaxed);
        Ok(false)
    }

    fn run_for(&mut self, time: Duration) -> Result<(), RunFailure> {
        self.run_until(time, &|_| false).map(drop)
    }

    /// Runs until the machines have cast so many votes on seals, or have been quiet for `timeout`.
    fn run_for_seal_votes(&mut self, steps: u64, timeout: Duration) -> Result<(), RunFailure> {
        for _ in 0..steps {
            let before = self.newest_votes();
            if !self.run_until(timeout, &|life| life.newest_votes() != before)? {
                break;
            }
        }
        Ok(())
    }

    /// The newest vote of each person's machine at its open height.
    fn newest_votes(&self) -> Vec<Option<Vote>> {
        let newest_vote = |person: usize| {
            read_open_height(&*self.node_of(person)?, &self.page, &OpenHeight::last_own_vote)
                .flatten()
        };
        (0..self.people.len()).map(newest_vote).collect()
    }
}
