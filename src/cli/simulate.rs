//! `djdns simulate`: runs many nodes in one process, in virtual time, with random faults.

use crate::json::contract::prints;
use clap::Args;
use djdns_api::limits::TEXT_FILE_BYTES_MAX;
use djdns_base::util::{
    message::{message, step},
    text_file,
};
use djdns_client::{ClientError, Result, input::InputLimit, session::read_env_var};
use djdns_config::paths;
use djdns_handlers::problems::collect_sealing_problems;
use djdns_simulation::{
    Crowd, Outcome,
    laptops::{LaptopSimReport, PARTICIPANTS_MAX, PARTICIPANTS_MIN},
    life,
    life::{LifeOutcome, RareStateCounts},
    scale::{NODES_MAX, NODES_MIN, Report},
    scenario::{EMBEDDED, Scenario},
};
use schemars::JsonSchema;
use serde::Serialize;

use super::{
    context::CommandContext,
    input, output,
    table::{TextTable, number_cell, text_cell},
};

mod laptops;
mod measure;

/// Simulate many nodes in one process, with random faults.
///
/// The nodes run the code of `djdns serve`, with disks, network and time simulated. A seed decides what
/// fails and when: messages are lost, disks stop during a write, clocks are wrong, and peers send false data. The
/// same seed gives the same run.
///
/// Each event is followed by checks: a node serves only signed data, never reverts to an older state,
/// and loses nothing that it acknowledged. At the end all honest nodes must agree. Nothing is written
/// to disk or sent over the network.
///
/// In the scenario `life`, the seed draws the events too: a club's machines crash, or are lost, restored or copied.
/// Then machines with a quorum stay connected, and have to make a new change final. The run counts the rare states that it reaches.
///
/// `--nodes` runs only the sync engines, of up to 20,000 nodes. It measures how fast a change reaches all
/// of them, what that costs each node, and what attackers with many keys achieve.
///
/// `--laptops` runs only the consensus on one seal, among laptops that are each on for two random hours a
/// day. It measures the days until a change is final, with and without a machine that is always on.
#[derive(Args)]
#[command(
    after_help = "EXAMPLE\n  djdns simulate in-step --seed 7\n  djdns simulate --list\n  djdns simulate --nodes 100\n  djdns simulate --laptops 5 --seeds 100"
)]
#[command(add = prints::<Vec<Outcome>>().or::<Vec<ScenarioRow>>("for the list of scenarios").or::<Vec<LifeOutcome>>("for whole lives of clubs").or::<Vec<LaptopSimReport>>("for laptops").or::<Vec<Report>>("for many nodes"))]
pub(crate) struct SimulateCommand {
    /// Name of a scenario, or a TOML file [default: list the scenarios]
    #[arg(value_name = "SCENARIO")]
    scenario: Option<String>,
    /// First seed
    #[arg(long, value_name = "N", default_value_t = 1)]
    seed: u64,
    /// Number of seeds to run, one after the other
    #[arg(long, value_name = "COUNT", default_value_t = 1)]
    seeds: u64,
    /// List the scenarios
    #[arg(long, conflicts_with = "scenario")]
    list: bool,
    /// Measure networks with these numbers of nodes, 20 to 20000 each
    #[arg(
        long,
        value_name = "N,…",
        value_delimiter = ',',
        value_parser = clap::value_parser!(u32).range(NODES_MIN as i64..=NODES_MAX as i64),
        conflicts_with_all = ["scenario", "list", "seeds"]
    )]
    nodes: Vec<u32>,
    /// Measure seals among these numbers of laptops, 2 to 100 each
    #[arg(
        long,
        value_name = "N,…",
        value_delimiter = ',',
        value_parser = clap::value_parser!(u32).range(i64::from(PARTICIPANTS_MIN)..=i64::from(PARTICIPANTS_MAX)),
        conflicts_with_all = ["scenario", "list", "nodes"]
    )]
    laptops: Vec<u32>,
}

/// A scenario in a list.
#[derive(Serialize, JsonSchema)]
pub(crate) struct ScenarioRow {
    name: String,
    about: String,
}

impl SimulateCommand {
    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        if !self.nodes.is_empty() {
            return measure::run(&self.nodes, self.seed, context);
        }
        if !self.laptops.is_empty() {
            return laptops::run(&self.laptops, self.seed, self.seeds, context);
        }
        match &self.scenario {
            Some(name) if name == life::SCENARIO_NAME => self.simulate_lives(context),
            Some(name) => self.run_scenario(context, name),
            None => list_scenarios(context),
        }
    }

    fn seeds(&self) -> impl Iterator<Item = u64> {
        (self.seed..).take(usize::try_from(self.seeds).unwrap_or(usize::MAX))
    }

    fn run_scenario(&self, context: &mut CommandContext, name: &str) -> Result<()> {
        let scenario = parse_scenario(name)?;

        let mut crowd = Crowd::default();
        let mut outcomes = Vec::new();
        for seed in self.seeds() {
            let outcome = djdns_simulation::run(name, &scenario, seed, &mut crowd);
            if !context.json {
                output::print(&format_outcome(&outcome))?;
            }
            outcomes.push(outcome);
        }

        if context.json {
            output::print_json(&outcomes)?;
        }
        outcomes.iter().try_for_each(check_outcome)
    }

    fn simulate_lives(&self, context: &mut CommandContext) -> Result<()> {
        let mut lives = Vec::new();
        for seed in self.seeds() {
            let life = life::run_seed(seed, collect_sealing_problems);
            if !context.json {
                output::print(&format_outcome(&life.outcome))?;
            }
            lives.push(life);
        }

        if context.json {
            output::print_json(&lives)?;
        } else if !lives.is_empty() {
            output::print(&format!("\n{}", build_rare_state_table(&lives).render(context.style)))?;
        }
        lives.iter().try_for_each(|life| check_outcome(&life.outcome))
    }
}

fn check_outcome(outcome: &Outcome) -> Result<()> {
    let Some(failure) = &outcome.failure else { return Ok(()) };
    Err(ClientError::refused(
        message!("{failure}").step(format!("To repeat it: {}", outcome.again)).joined(". "),
    ))
}

/// At how many heights these lives have reached each rare state.
fn build_rare_state_table(lives: &[LifeOutcome]) -> TextTable {
    let mut sums = RareStateCounts::new();
    for (state, heights) in lives.iter().flat_map(|life| &life.reached) {
        *sums.entry(state).or_default() += heights;
    }

    let mut table = TextTable::new(["rare state", "heights"]);
    for (state, heights) in sums {
        table.add_row([text_cell(state), number_cell(heights)]);
    }
    table
}

fn parse_scenario(name: &str) -> Result<Scenario> {
    if !name.to_ascii_lowercase().ends_with(".toml") {
        return Scenario::embedded(name).map_err(ClientError::refused);
    }
    let remedy = || step!("Check that it is the right file");
    let limit = InputLimit { bytes: TEXT_FILE_BYTES_MAX, of: "a scenario", remedy };
    let path = paths::resolve("".as_ref(), name.as_ref(), &read_env_var);
    let text = text_file::read(&input::read(&path, limit)?)
        .map_err(|fault| ClientError::refused(format!("{name}: {fault}")))?;
    Scenario::read(name, &text).map_err(ClientError::refused)
}

fn list_scenarios(context: &mut CommandContext) -> Result<()> {
    let mut listed = Vec::new();
    for (name, _) in EMBEDDED {
        let about = Scenario::embedded(name).map_err(ClientError::refused)?.about;
        listed.push(ScenarioRow { name: name.to_owned(), about });
    }
    listed.push(ScenarioRow {
        name: life::SCENARIO_NAME.to_owned(),
        about: life::SCENARIO_DESCRIPTION.to_owned(),
    });
    if context.json {
        return output::print_json(&listed);
    }
    let mut table = TextTable::new(["scenario", "what it shows"]);
    for ScenarioRow { name, about } in listed {
        table.add_row([text_cell(name), text_cell(about)]);
    }
    context.print_paged(&table.render(context.style))
}

fn format_outcome(outcome: &Outcome) -> String {
    let Outcome { scenario, seed, seconds, events, messages, seals, .. } = outcome;
    let Outcome { changes, questions, answered, lied, .. } = outcome;
    let word = if outcome.ok { "ok" } else { "failed" };
    format!(
        "{scenario}, seed {seed}: {word}; {seconds} s, {events} events, {messages} messages, {seals} \
         seals, {changes} changes, {answered} of {questions} queries answered, {lied} faulty peers found\n"
    )
}
