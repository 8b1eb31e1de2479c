//! A deterministic simulation of many nodes in virtual time.
//!
//! It uses no real clock, disk or socket, and no feature.
//!
//! It runs real nodes with their sync engines on in-memory disks, and scripted participants. The seed
//! determines latency, message loss, crashes and the behaviour of byzantine nodes, so a failed run can be
//! repeated. Invariants are checked after every event, and convergence of the honest nodes at the end. Then
//! every node verifies its logs in full, and restarts. A [`scenario::Scenario`] defines nodes and events. In the module
//! `life`, the seed draws them.

#![warn(clippy::unwrap_used, unreachable_pub)]

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
};

use djdns_api::text::simulation::scenario_replay_command;
use djdns_base::{id::Id, key::PublicKey};
use djdns_beacon::PeerSource;
use djdns_governance::Governance;
use djdns_node::log::replay::PageLog;
use djdns_sync::{AskFailed, Input, Replica, RequestId};
use schemars::JsonSchema;
use serde::Serialize;

use self::member::invariant_nothing_acknowledged_is_lost;

mod actions;
mod asking;
mod byzantine;
mod invariants;
pub mod laptops;
pub mod life;
mod lines;
mod member;
mod network;
mod people;
mod replacing;
mod reports;
mod rng;
pub mod scale;
pub mod scenario;

use invariants::{
    SealsByHeight, check_page_invariants, invariant_a_restart_changes_nothing,
    invariant_honest_nodes_converge, invariant_what_is_served_was_signed,
};
use lines::SlowLinks;
use member::SimulatedNode;
use network::Connectivity;
pub use people::Crowd;
use reports::{ConnectionObservations, ReportDelivery};
use rng::SeededRng;
use scenario::{Deed, Expectation, Scenario, When};

/// Interval at which nodes check for due seals, in ms.
const SEAL_CHECK_INTERVAL_MS: u64 = 1_000;
/// Idle timeout of connections, in ms (choice, as in QUIC).
const IDLE_TIMEOUT_MS: u64 = 30_000;
/// Timeout for connecting, in ms (choice).
const CONNECT_TIMEOUT_MS: u64 = 3_000;
/// Maximum number of events in a run (choice). More mean an endless loop.
const EVENTS_MAX: u64 = 20_000_000;

/// The result of a run.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct Outcome {
    pub scenario: String,
    pub seed: u64,
    pub ok: bool,
    /// The first failure.
    pub failure: Option<String>,
    /// Virtual seconds.
    pub seconds: u64,
    pub events: u64,
    pub messages: u64,
    pub seals: u64,
    /// Sealed changes, counted on the node that knows most of them.
    pub changes: u64,
    /// DNS queries to nodes, and those that were answered with records.
    pub questions: u64,
    pub answered: u64,
    /// How often honest nodes fetched a page by state transfer (N5).
    pub taken_over: u64,
    /// Number of nodes that were found to lie.
    pub lied: u64,
    /// The command that repeats the run.
    pub again: String,
}

/// Runs a scenario with a seed. `crowd` only caches signatures and does not affect the result.
pub fn run(name: &str, scenario: &Scenario, seed: u64, crowd: &mut Crowd) -> Outcome {
    let mut world = ScenarioWorld::new(scenario, seed, std::mem::take(crowd));
    let result = world.run_scenario();
    *crowd = std::mem::take(&mut world.crowd);
    world.build_outcome(name, seed, result)
}

/// A scheduled event.
enum ScheduledEvent {
    Deed(Deed),
    /// Input for a node, unless the node has restarted since.
    Input {
        to: usize,
        life: u32,
        input: Box<Input>,
    },
    Request {
        from: usize,
        life: u32,
        to: usize,
        ask: RequestId,
        request: Vec<u8>,
    },
    /// A report arrives, unless it is lost.
    Report(ReportDelivery),
    /// The request has timed out.
    Late {
        to: usize,
        life: u32,
        ask: RequestId,
    },
    Wake {
        to: usize,
        life: u32,
        at: u64,
    },
    Restart {
        node: usize,
    },
    /// Checks an expectation, given by its index in the scenario.
    Expected(usize),
    Tick,
    /// The engines learn what their drivers see of the network.
    Observation,
    /// Moves bytes on the slow lines.
    LineStep,
    /// Closes connections that have reached their idle timeout.
    Fade,
}

struct ScenarioWorld<'s> {
    scenario: &'s Scenario,
    chance: SeededRng,
    ticks: Arc<AtomicU64>,
    members: Vec<SimulatedNode>,
    keys: BTreeMap<PublicKey, usize>,
    pages: BTreeMap<String, Id>,
    queue: BTreeMap<(u64, u64), ScheduledEvent>,
    sequence: u64,
    connectivity: Connectivity,
    lines: SlowLinks,
    observations: ConnectionObservations,
    /// Arrival time of the last notice from one node to another, which keeps notices in order.
    ordered: BTreeMap<(usize, usize), u64>,
    /// Unanswered requests.
    asked: BTreeSet<(usize, RequestId)>,
    seals: SealsByHeight,
    /// Pairs of a node and the liar that it detected.
    liars_found: BTreeSet<(usize, usize)>,
    /// Provably false answers in transit: the receiver and request, with the sender.
    false_responses: BTreeMap<(usize, RequestId), usize>,
    /// Pairs of a node and the sender of a provably false answer that it received.
    liars_heard: BTreeSet<(usize, usize)>,
    /// Pages that nodes want until they have them.
    wanted: BTreeSet<(usize, String)>,
    /// Sealed changes, as far as nodes with a complete log know them.
    changes: u64,
    /// DNS queries, and those that were answered with records.
    questions: u64,
    answered: u64,
    crowd: Crowd,
    events: u64,
    messages: u64,
    failure: Option<String>,
}

impl<'s> ScenarioWorld<'s> {
    fn new(scenario: &'s Scenario, seed: u64, crowd: Crowd) -> ScenarioWorld<'s> {
        let ticks = Arc::new(AtomicU64::new(0));
        let members = create_nodes(scenario, &ticks, seed);
        let keys = members.iter().enumerate().map(|(n, member)| (member.key, n)).collect();
        ScenarioWorld {
            scenario,
            chance: SeededRng::new(seed),
            ticks,
            keys,
            pages: BTreeMap::new(),
            queue: BTreeMap::new(),
            sequence: 0,
            connectivity: Connectivity::new(members.len()),
            lines: SlowLinks::default(),
            observations: ConnectionObservations::default(),
            members,
            ordered: BTreeMap::new(),
            asked: BTreeSet::new(),
            seals: BTreeMap::new(),
            liars_found: BTreeSet::new(),
            false_responses: BTreeMap::new(),
            liars_heard: BTreeSet::new(),
            wanted: BTreeSet::new(),
            changes: 0,
            questions: 0,
            answered: 0,
            crowd,
            events: 0,
            messages: 0,
            failure: None,
        }
    }

    /// Milliseconds since the start of the simulation.
    fn now(&self) -> u64 {
        self.ticks.load(Ordering::Relaxed)
    }

    fn build_outcome(&self, name: &str, seed: u64, result: Result<(), String>) -> Outcome {
        let liars: BTreeSet<usize> = self.liars_found.iter().map(|(_, liar)| *liar).collect();
        Outcome {
            scenario: name.to_owned(),
            seed,
            ok: result.is_ok(),
            failure: result.err(),
            seconds: self.now() / 1000,
            events: self.events,
            messages: self.messages,
            seals: self.seals.keys().filter(|(_, height)| *height > 0).count() as u64,
            changes: self.changes,
            questions: self.questions,
            answered: self.answered,
            taken_over: self.count_state_transfers(),
            lied: liars.len() as u64,
            again: scenario_replay_command(name, seed),
        }
    }

    fn run_scenario(&mut self) -> Result<(), String> {
        self.set_up_scenario()?;
        while self.run_next_event(self.scenario.seconds * 1000)? {}
        self.check_final_state()
    }

    /// Runs the next event, unless it comes after `end`. Returns whether there was such an event.
    fn run_next_event(&mut self, end: u64) -> Result<bool, String> {
        let Some(next) = self.queue.first_entry().filter(|next| next.key().0 <= end) else {
            return Ok(false);
        };
        let ((at, _), happening) = next.remove_entry();

        // Long actions may have advanced the time already.
        self.ticks.fetch_max(at, Ordering::Relaxed);
        self.events += 1;
        if self.events > EVENTS_MAX {
            return Err(format!("the run did not end after {EVENTS_MAX} events"));
        }

        self.handle_event(happening)?;
        self.failure.take().map_or(Ok(true), Err)
    }

    fn set_up_scenario(&mut self) -> Result<(), String> {
        let mut founded: BTreeMap<&String, PageLog> = BTreeMap::new();
        for (name, plan) in self.scenario.pages.iter().filter(|(_, plan)| !plan.later) {
            let (page, whole) = people::found_page(plan, people::SIMULATION_START_TIME)?;
            self.pages.insert(name.clone(), page.id());
            founded.insert(name, whole);
        }
        for n in 0..self.members.len() {
            self.members[n].start()?;
            let plan = &self.scenario.nodes[&self.members[n].plan];
            for (page, whole) in &founded {
                let is_held = plan.holds.as_ref().is_none_or(|holds| holds.contains(page));
                if let Some(node) = self.members[n].node.as_ref().filter(|_| is_held) {
                    let whole = PageLog { raw: whole.raw.clone(), ..PageLog::default() };
                    let admitted = node.admit_page(whole, &mut |_, _, _| {});
                    admitted.map_err(|failure| failure.to_string())?;
                    node.view();
                }
            }
            self.members[n].take_changed_pages();
            self.give_known_beacons(n);
        }
        let scenario = self.scenario;
        for (name, plan) in scenario.pages.iter().filter(|(_, plan)| !plan.later) {
            self.assign_sealing_node(name, plan);
        }
        for event in &self.scenario.events {
            let at = match event.at {
                When::At(at) => at * 1000,
                When::Between([from, to]) => self.chance.next_between(from * 1000, to * 1000),
            };
            for time in 0..u64::from(event.times) {
                self.schedule_event(
                    at + time * event.every * 1000,
                    ScheduledEvent::Deed(event.deed.clone()),
                );
            }
        }
        for (n, expected) in self.scenario.expect.iter().enumerate() {
            expected
                .at
                .into_iter()
                .for_each(|at| self.schedule_event(at * 1000, ScheduledEvent::Expected(n)));
        }
        self.schedule_event(SEAL_CHECK_INTERVAL_MS, ScheduledEvent::Tick);
        self.schedule_event(IDLE_TIMEOUT_MS, ScheduledEvent::Fade);
        self.observe_connections();
        Ok(())
    }

    /// Gives a node the beacons of the nodes that it knows.
    fn give_known_beacons(&mut self, n: usize) {
        let plan = &self.scenario.nodes[&self.members[n].plan];
        let is_known = |other: &&SimulatedNode| {
            plan.knows.as_ref().is_none_or(|knows| knows.contains(&other.plan))
        };
        let others = self.members.iter().enumerate().filter(|(other, _)| *other != n);
        let known = others.map(|(_, other)| other).filter(is_known);
        let beacons: Vec<_> = known.filter_map(SimulatedNode::beacon).collect();
        for beacon in beacons {
            self.deliver_input(n, Input::Found { beacon, how: PeerSource::Told });
        }
        self.schedule_wakeup(n);
    }

    /// Schedules an event after `wait` milliseconds.
    fn schedule_event(&mut self, wait: u64, happening: ScheduledEvent) {
        self.sequence += 1;
        self.queue.insert((self.now() + wait, self.sequence), happening);
    }

    fn handle_event(&mut self, happening: ScheduledEvent) -> Result<(), String> {
        match happening {
            ScheduledEvent::Deed(deed) => self.execute_action(deed)?,
            ScheduledEvent::Input { to, life, input } => {
                if self.members[to].life == life {
                    if let Input::Answered { ask, .. } = &*input {
                        self.record_provable_lie(to, *ask);
                    }
                    self.deliver_input(to, *input);
                }
            }
            ScheduledEvent::Request { from, life, to, ask, request } => {
                self.handle_request(from, life, to, ask, &request);
            }
            ScheduledEvent::Report(delivery) => self.deliver_report(delivery)?,
            ScheduledEvent::Late { to, life, ask } => {
                if self.asked.remove(&(to, ask)) && self.members[to].life == life {
                    let answer = Err(AskFailed::TimedOut);
                    self.deliver_input(to, Input::Answered { ask, answer });
                }
            }
            ScheduledEvent::Wake { to, life, at } => {
                // Only the earliest of several pending wake-ups counts.
                if self.members[to].life == life && self.members[to].waking == Some(at) {
                    self.members[to].waking = None;
                    self.deliver_input(to, Input::Wake);
                }
            }
            ScheduledEvent::Restart { node } => self.restart_node(node)?,
            ScheduledEvent::Expected(n) => self.check_expectation(&self.scenario.expect[n])?,
            ScheduledEvent::Tick => {
                for n in 0..self.members.len() {
                    if let Some(node) = self.members[n].node.clone() {
                        node.seal_due();
                        self.report_changes_and_check(n);
                    }
                }
                self.replace_statements();
                self.schedule_event(SEAL_CHECK_INTERVAL_MS, ScheduledEvent::Tick);
            }
            ScheduledEvent::Observation => self.observe_connections(),
            ScheduledEvent::LineStep => self.advance_slow_links(),
            ScheduledEvent::Fade => {
                self.close_broken_connections();
                self.schedule_event(IDLE_TIMEOUT_MS, ScheduledEvent::Fade);
            }
        }
        Ok(())
    }

    /// Passes input to a node's sync engine and executes the output.
    fn deliver_input(&mut self, n: usize, input: Input) {
        let now = self.now();
        let outputs = self.members[n].handle_input(now, input);
        outputs.into_iter().for_each(|output| self.execute_output(n, output));
        self.report_changes_and_check(n);
        self.schedule_wakeup(n);
    }

    fn schedule_wakeup(&mut self, n: usize) {
        let Some(at) = self.members[n].machine.wake_at() else { return };
        let member = &mut self.members[n];
        if member.node.is_none() || member.waking.is_some_and(|waking| waking <= at) {
            return;
        }
        member.waking = Some(at);
        let life = member.life;
        let wait = at.saturating_sub(self.now()).max(1);
        self.schedule_event(wait, ScheduledEvent::Wake { to: n, life, at });
    }

    /// Reports changed pages to the node's sync engine and checks the invariants.
    fn report_changes_and_check(&mut self, n: usize) {
        let changed = self.members[n].take_changed_pages();
        for page in changed {
            if self.members[n].is_honest
                && let Err(failure) =
                    check_page_invariants(&mut self.members[n], &page, &mut self.seals)
            {
                self.failure.get_or_insert(failure);
                return;
            }
            let now = self.now();
            let outputs = self.members[n].handle_input(now, Input::Changed { page });
            outputs.into_iter().for_each(|output| self.execute_output(n, output));
        }
        if self.members[n].disk.has_crashed() && self.members[n].node.is_some() {
            self.crash_node(n);
        }
    }

    /// Stops a node whose disk has crashed.
    fn crash_node(&mut self, n: usize) {
        if let Err(failure) = self.members[n].check_crash_recovery() {
            self.failure.get_or_insert(failure);
        }
        let survivals: Vec<_> = djdns_store::fake::Survival::all().collect();
        let chosen = self.scenario.survival.and_then(|chosen| survivals.get(chosen));
        let survival = chosen.or(self.chance.choose(&survivals)).copied();
        self.stop_node(n, survival);
    }

    fn stop_node(&mut self, n: usize, survival: Option<djdns_store::fake::Survival>) {
        self.members[n].stop(survival);
        self.asked.retain(|(asker, _)| *asker != n);
        let key = self.members[n].key;
        for other in 0..self.members.len() {
            if self.members[other].connected.contains(&key) {
                self.disconnect(other, n);
            }
        }
    }

    fn restart_node(&mut self, n: usize) -> Result<(), String> {
        if self.members[n].node.is_some() {
            // The node wrote nothing, so the crash never happened.
            self.stop_node(n, None);
            self.members[n].disk = self.members[n].disk.reboot(djdns_store::fake::Survival {
                bytes: djdns_store::fake::Bytes::Kept,
                names: djdns_store::fake::Names::Kept,
            });
        }
        if self.scenario.nodes[&self.members[n].plan].forgets {
            self.members[n].clear_address_book();
            self.liars_found.retain(|(finder, _)| *finder != n);
            self.liars_heard.retain(|(deceived, _)| *deceived != n);
        }
        self.members[n].start()?;
        if let Some(node) = self.members[n].node.clone() {
            node.view();
            invariant_nothing_acknowledged_is_lost(&self.members[n], &node)?;
        }
        self.members[n].take_changed_pages();
        match self.scenario.nodes[&self.members[n].plan].forgets {
            true => self.schedule_wakeup(n),
            false => self.give_known_beacons(n),
        }
        self.repeat_page_requests(n);
        Ok(())
    }

    /// Counts sealed changes in the logs of honest nodes that have complete logs.
    fn count_sealed_changes(&self) -> u64 {
        let mut most: BTreeMap<Id, u64> = BTreeMap::new();
        for member in self.members.iter().filter(|member| member.is_honest) {
            for page in member.node.iter().flat_map(|node| Replica::pages(&**node)) {
                let count = member
                    .node
                    .as_ref()
                    .map_or(0, |node| invariants::count_sealed_changes(node, &page));
                let most = most.entry(page).or_default();
                *most = count.max(*most);
            }
        }
        most.values().sum()
    }

    fn count_state_transfers(&self) -> u64 {
        let honest = self.members.iter().filter(|member| member.is_honest);
        let nodes = honest.filter_map(|member| member.node.as_deref());
        nodes.map(invariants::count_state_transfers).sum()
    }

    /// Compares the records of each running node with its logs.
    fn check_records(&self) -> Result<(), String> {
        for member in &self.members {
            if let Some(node) = &member.node {
                invariants::invariant_records_match_a_replay(&member.name, node)?;
            }
        }
        Ok(())
    }

    /// Checks what has to hold at the end.
    fn check_final_state(&mut self) -> Result<(), String> {
        let honest: Vec<&SimulatedNode> =
            self.members.iter().filter(|member| member.is_honest).collect();
        for member in &honest {
            if let Some(node) = &member.node {
                invariant_nothing_acknowledged_is_lost(member, node)?;
            }
        }
        for member in &self.members {
            invariant_what_is_served_was_signed(member)?;
            invariant_a_restart_changes_nothing(member)?;
        }
        self.check_records()?;
        self.changes = self.count_sealed_changes();
        let groups: BTreeSet<usize> = self.connectivity.group.iter().copied().collect();
        for group in groups {
            let here = self.members.iter().enumerate();
            let here =
                here.filter(|(n, member)| self.connectivity.group[*n] == group && member.is_honest);
            let here: Vec<&SimulatedNode> = here.map(|(_, member)| member).collect();
            invariant_honest_nodes_converge(&here)?;
        }
        self.check_liars_are_shut_out()?;
        self.scenario
            .expect
            .iter()
            .filter(|expectation| expectation.at.is_none())
            .try_for_each(|expectation| self.check_expectation(expectation))
    }

    /// Checks an expectation on every honest node.
    fn check_expectation(&self, expected: &Expectation) -> Result<(), String> {
        let mut honest = self.members.iter().filter(|member| member.is_honest);
        let is_so = honest.try_for_each(|member| self.check_expectation_on_node(member, expected));
        is_so.map_err(|why| match expected.at {
            Some(at) => format!("{why}, {at} seconds in"),
            None => why,
        })
    }

    /// Checks that nodes detected every provable lie, and do not keep a detected liar as a peer (T5).
    fn check_liars_are_shut_out(&self) -> Result<(), String> {
        if let Some((n, liar)) = self.liars_heard.difference(&self.liars_found).next() {
            let name = &self.members[*n].name;
            let liar = &self.members[*liar].name;
            return Err(format!("{name} did not detect false data from {liar}"));
        }
        for (n, liar) in &self.liars_found {
            let member = &self.members[*n];
            let liar = &self.members[*liar];
            let is_kept = member.machine.peers().iter().any(|peer| peer.key == liar.key);
            if is_kept || member.machine.refuses(&liar.key).is_none() {
                return Err(format!(
                    "{} keeps {} as a peer after finding it dishonest",
                    member.name, liar.name
                ));
            }
        }
        Ok(())
    }

    /// A peer of this node that an honest node has found to lie.
    fn find_connected_liar(&self, member: &SimulatedNode) -> Option<&SimulatedNode> {
        let peers = member.machine.peers();
        let mut liars = self.liars_found.iter().map(|(_, liar)| &self.members[*liar]);
        liars.find(|liar| peers.iter().any(|peer| peer.key == liar.key))
    }

    fn check_expectation_on_node(
        &self,
        member: &SimulatedNode,
        expected: &Expectation,
    ) -> Result<(), String> {
        let name = &member.name;
        if expected.nodes.as_ref().is_some_and(|nodes| !nodes.contains(&member.plan)) {
            return Ok(());
        }
        if let Some(liar) = self.find_connected_liar(member).filter(|_| expected.alone) {
            return Err(format!(
                "{name} keeps {} as a peer after another node found it dishonest",
                liar.name
            ));
        }
        let page = self.pages.get(&expected.page).and_then(|id| member.node.as_ref()?.page(id));
        let Some(page) = page else { return Err(format!("{name} is missing {}", expected.page)) };
        let height = page.page().height();
        if expected.height.is_some_and(|least| height < least) {
            return Err(format!(
                "node {name} sealed less than the scenario expects: it ends at height {height}"
            ));
        }
        if expected.height_max.is_some_and(|most| height > most) {
            return Err(format!(
                "node {name} sealed more than the scenario expects: it is at height {height}"
            ));
        }
        if let Some(word) = &expected.owner {
            let owner = people::parse_owner(&page, word)?;
            let sets = page.ratified(&owner).0;
            let is_so = match expected.address {
                Some(address) => people::has_address(&sets, address),
                None => sets.is_empty(),
            };
            if !is_so {
                let address = expected.address.map_or("nothing".to_owned(), |a| a.to_string());
                return Err(format!("{name} does not serve {address} for {word}"));
            }
        }
        Ok(())
    }

    /// The page as a node has it.
    fn page_on_node(&self, n: usize, page: &str) -> Option<Governance> {
        self.members[n].node.as_ref()?.page(self.pages.get(page)?)
    }
}

fn create_nodes(scenario: &Scenario, ticks: &Arc<AtomicU64>, seed: u64) -> Vec<SimulatedNode> {
    let mut members = Vec::new();
    for (name, plan) in &scenario.nodes {
        for n in 1..=plan.count.unwrap_or(1) {
            let own = match plan.count {
                Some(_) => format!("{name}{n}"),
                None => name.clone(),
            };
            let number = members.len() as u32 + 1;
            let mut member = SimulatedNode::new(&own, number, ticks, plan.skew, seed);
            member.plan.clone_from(name);
            // Participants use only the first of several equal nodes.
            member.people = if n == 1 { plan.people.clone() } else { Vec::new() };
            member.is_reachable = !plan.unreachable;
            member.is_honest = plan.lies.is_empty();
            member.deception.lies.clone_from(&plan.lies);
            members.push(member);
        }
    }
    members
}
