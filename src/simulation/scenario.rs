//! Scenarios of the simulation, written in TOML: nodes, pages, events and expectations.
//!
//! In every written scenario, participants replace their presences and ballots while a seal is being decided and a node is off. At
//! the end each node verifies its logs and restarts, and a log that needs a repair fails the run.

use std::{collections::BTreeMap, net::Ipv4Addr};

use djdns_api::text::simulation::describe_unknown_scenario;
use serde::Deserialize;

/// The embedded scenarios: names and texts.
pub const EMBEDDED: [(&str, &str); 25] = [
    ("in-step", include_str!("scenario/in-step.toml")),
    ("lossy", include_str!("scenario/lossy.toml")),
    ("partition", include_str!("scenario/partition.toml")),
    ("crashes", include_str!("scenario/crashes.toml")),
    ("clocks", include_str!("scenario/clocks.toml")),
    ("hundred", include_str!("scenario/hundred.toml")),
    ("byzantine", include_str!("scenario/byzantine.toml")),
    ("uncounted", include_str!("scenario/uncounted.toml")),
    ("two-liars", include_str!("scenario/two-liars.toml")),
    ("colluding", include_str!("scenario/colluding.toml")),
    ("one-way", include_str!("scenario/one-way.toml")),
    ("ahead", include_str!("scenario/ahead.toml")),
    ("jumps", include_str!("scenario/jumps.toml")),
    ("withheld", include_str!("scenario/withheld.toml")),
    ("stubborn", include_str!("scenario/stubborn.toml")),
    ("fetching", include_str!("scenario/fetching.toml")),
    ("aged", include_str!("scenario/aged.toml")),
    ("friends", include_str!("scenario/friends.toml")),
    ("council", include_str!("scenario/council.toml")),
    ("two-faced", include_str!("scenario/two-faced.toml")),
    ("assembly", include_str!("scenario/assembly.toml")),
    ("replaced", include_str!("scenario/replaced.toml")),
    ("seats", include_str!("scenario/seats.toml")),
    ("slow-line", include_str!("scenario/slow-line.toml")),
    ("trickle", include_str!("scenario/trickle.toml")),
];

/// A scenario.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Scenario {
    /// Its purpose, in one line.
    pub about: String,
    /// Virtual duration in seconds.
    pub seconds: u64,
    #[serde(default)]
    pub network: Weather,
    pub pages: BTreeMap<String, PagePlan>,
    pub nodes: BTreeMap<String, NodePlan>,
    #[serde(default)]
    pub events: Vec<Event>,
    /// The disk state after each crash, as an index into all possible ones (from 0). Random if it is left
    /// out.
    pub survival: Option<usize>,
    /// Expectations at the end, in addition to the invariants.
    #[serde(default)]
    pub expect: Vec<Expectation>,
}

/// Properties of the network.
#[derive(Clone, Copy, Debug, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Weather {
    /// Minimum and maximum latency in milliseconds.
    pub latency: (u64, u64),
    /// Lost messages out of ten thousand.
    pub lost: u64,
}

impl Default for Weather {
    fn default() -> Weather {
        Weather { latency: (5, 60), lost: 0 }
    }
}

/// A page that exists at the start or is created by an event.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PagePlan {
    pub name: String,
    /// The participants and their power.
    pub power: BTreeMap<String, u32>,
    /// Additional keys of a participant, each with power 1.
    #[serde(default)]
    pub keys_of: BTreeMap<String, u32>,
    /// The node that all seats name, and which then seals the page.
    pub sealed_by: Option<String>,
    /// Whether each participant names their own node instead.
    #[serde(default)]
    pub sealed_by_all: bool,
    /// Number of names at the start.
    #[serde(default)]
    pub names: u32,
    /// Whether an event creates it.
    #[serde(default)]
    pub later: bool,
    /// The page that will link to it. Without one, it is trusted by its id.
    pub above: Option<String>,
}

/// A node, or several equal ones.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct NodePlan {
    /// The number of nodes, numbered from 1. Left out, it is one node without a number.
    pub count: Option<u32>,
    /// The participants who use this node.
    pub people: Vec<String>,
    /// Initial error of its clock in seconds. Positive is ahead.
    pub skew: i64,
    /// The pages that it has at the start. All, if left out.
    pub holds: Option<Vec<String>>,
    /// The nodes whose addresses it knows. All, if left out.
    pub knows: Option<Vec<String>>,
    /// Whether other nodes cannot connect to it.
    pub unreachable: bool,
    /// Whether it loses its address book at a restart, and knows only the beacons in its pages.
    pub forgets: bool,
    /// How it lies. A node that lies is not honest, and no expectation applies to it.
    pub lies: Vec<Lie>,
}

/// A kind of byzantine behaviour.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Lie {
    /// A bit of each statement and of each piece of a state is flipped.
    Corrupt,
    /// Statements carry the signature of another key.
    Forged,
    /// Statements come from another page.
    OtherPage,
    /// Answers are truncated or changed in transit.
    Garbled,
    /// The node always reports its initial state.
    Old,
    /// The node sends every notice twice.
    Repeats,
    /// The node reports its state, but withholds most statements and pieces of it.
    Withholds,
    /// The node sends half of the other nodes the contrary of its votes on seals.
    TwoFaced,
}

/// A scheduled action.
#[derive(Clone, Debug, Deserialize)]
pub struct Event {
    /// Seconds since the start. Two numbers mean a random time between them.
    pub at: When,
    /// How often the action is repeated.
    #[serde(default = "default_count_of_one")]
    pub times: u32,
    /// Seconds between repetitions.
    #[serde(default)]
    pub every: u64,
    #[serde(flatten)]
    pub deed: Deed,
}

fn default_count_of_one() -> u32 {
    1
}

/// A time, or a range for a random time.
#[derive(Clone, Copy, Debug, Deserialize)]
#[serde(untagged)]
pub enum When {
    At(u64),
    Between([u64; 2]),
}

/// An action of participants or a fault.
#[derive(Clone, Debug, Deserialize)]
#[serde(tag = "do", rename_all = "kebab-case", deny_unknown_fields)]
pub enum Deed {
    /// A participant proposes an address and approves it.
    Propose { by: String, page: String, owner: String, address: Ipv4Addr },
    /// A participant approves or rejects the proposal for an owner, and waits until it has arrived.
    Vote {
        by: String,
        page: String,
        owner: String,
        address: Ipv4Addr,
        #[serde(default)]
        reject: bool,
    },
    /// A participant names a node for its seat.
    Host { by: String, page: String, node: String },
    /// A participant lends all of its power.
    Lend { by: String, page: String, to: String },
    /// A participant signs contradicting statements, and a node hands them out: two addresses for one owner,
    /// approved and rejected at once, also by `keys` additional keys.
    Contradict {
        by: String,
        page: String,
        owner: String,
        address: Ipv4Addr,
        node: String,
        #[serde(default)]
        keys: u32,
    },
    /// Makes consecutive seals, each with a change.
    Age { by: String, page: String, seals: u64 },
    /// Makes consecutive changes that have to travel between nodes. The participants take turns to propose,
    /// and the others approve each proposal when it has arrived.
    Rounds { by: Vec<String>, page: String, owner: String, count: u32, seconds: u64 },
    /// A participant creates a page at its node.
    Found { by: String, page: String },
    /// A participant proposes a link to a page from the page above, and approves it.
    Link { by: String, page: String, to: String },
    /// The operator of a node requests a page until it is there.
    Fetch { node: String, page: String },
    /// Splits the network. Nodes that are in no group form the last one.
    Part { groups: Vec<Vec<String>> },
    /// Drops messages from `nodes` to `towards`, but not in the other direction.
    Mute { nodes: Vec<String>, towards: Vec<String> },
    /// Keeps `from` from opening connections to `nodes`, as a router does. The other direction works.
    Shield { nodes: Vec<String>, from: Vec<String> },
    /// Removes all network faults.
    Heal {},
    /// Moves the clock of a node. Negative values move it back.
    Clock { node: String, seconds: i64 },
    /// A node withholds ballots from all nodes, or from these.
    Withhold {
        node: String,
        #[serde(default)]
        from: Vec<String>,
    },
    /// The node stops withholding ballots.
    Reveal { node: String },
    /// The disk of a node crashes at one of its next writes. The node restarts after `again` seconds from
    /// what is left.
    Crash { node: String, again: u64 },
    /// A node is stopped in order, and restarts after `again` seconds.
    Stop { node: String, again: u64 },
    /// Queries every node for a name in a page. Answers have to follow from signed statements, and missing
    /// pages are fetched.
    Ask { page: String, owner: String },
    /// Limits the line of each of these nodes, in each direction.
    Throttle { nodes: Vec<String>, bytes_per_second: u64 },
    /// The first participant proposes a batch: an address, and names with random texts. All of them approve it at her node.
    Import {
        by: Vec<String>,
        page: String,
        owner: String,
        address: Ipv4Addr,
        texts: u32,
        text_bytes: u16,
    },
}

/// An expectation at the end or at an earlier time.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Expectation {
    pub page: String,
    /// Seconds since the start. At the end, if left out.
    pub at: Option<u64>,
    /// The owner has this address on every honest node, or no address if `address` is left out.
    pub owner: Option<String>,
    pub address: Option<Ipv4Addr>,
    /// Minimum height on every honest node.
    pub height: Option<u64>,
    /// Maximum height on every honest node.
    pub height_max: Option<u64>,
    /// The nodes to check. All, if left out.
    pub nodes: Option<Vec<String>>,
    /// Whether no honest node may have a peer that another honest node has found to lie.
    #[serde(default)]
    pub alone: bool,
}

/// Why a scenario is invalid.
#[derive(Debug, thiserror::Error)]
pub enum ScenarioRefusal {
    #[error("the scenario {name}: {error}")]
    Toml { name: String, error: Box<toml::de::Error> },
    #[error("the scenario {name}: there is no {what} `{word}`")]
    Unknown { name: String, what: &'static str, word: String },
    #[error("{}", describe_unknown_scenario(.0))]
    NoSuch(String),
}

impl Scenario {
    /// Reads an embedded scenario.
    ///
    /// # Errors
    /// [`ScenarioRefusal`].
    pub fn embedded(name: &str) -> Result<Scenario, ScenarioRefusal> {
        let found = EMBEDDED.iter().find(|(known, _)| *known == name);
        let (name, text) = found.ok_or_else(|| ScenarioRefusal::NoSuch(name.to_owned()))?;
        Scenario::read(name, text)
    }

    /// Reads a scenario.
    ///
    /// # Errors
    /// [`ScenarioRefusal`] with the line or the unknown name.
    pub fn read(name: &str, text: &str) -> Result<Scenario, ScenarioRefusal> {
        let scenario: Scenario = toml::from_str(text).map_err(|error| ScenarioRefusal::Toml {
            name: name.to_owned(),
            error: Box::new(error),
        })?;
        match scenario.find_unknown_name() {
            Some((what, word)) => {
                Err(ScenarioRefusal::Unknown { name: name.to_owned(), what, word })
            }
            None => Ok(scenario),
        }
    }

    /// The first unknown name, and what it should refer to.
    fn find_unknown_name(&self) -> Option<(&'static str, String)> {
        let pages = self.events.iter().flat_map(|event| event.deed.referenced_pages());
        let pages = pages.chain(self.expect.iter().map(|expect| &expect.page));
        let pages = pages.chain(self.pages.values().filter_map(|plan| plan.above.as_ref()));
        let held = self.nodes.values().filter_map(|node| node.holds.as_ref()).flatten();
        let mut pages = pages.chain(held);
        let nodes = self.events.iter().flat_map(|event| event.deed.referenced_nodes());
        let meant = self.expect.iter().filter_map(|expect| expect.nodes.as_ref()).flatten();
        let mut nodes = nodes.chain(meant);
        let people: Vec<&String> = self.nodes.values().flat_map(|node| &node.people).collect();
        let mut speakers = self.events.iter().flat_map(|event| event.deed.referenced_people());
        let page = pages.find(|page| !self.pages.contains_key(*page));
        let node = nodes.find(|node| !self.nodes.contains_key(*node));
        let person = speakers.find(|person| !people.contains(person));
        let named = |what, word: Option<&String>| word.map(|word| (what, word.clone()));
        named("page", page).or(named("node", node)).or(named("person with a node", person))
    }
}

impl Deed {
    fn referenced_pages(&self) -> Vec<&String> {
        match self {
            Deed::Propose { page, .. }
            | Deed::Vote { page, .. }
            | Deed::Host { page, .. }
            | Deed::Lend { page, .. }
            | Deed::Contradict { page, .. }
            | Deed::Age { page, .. }
            | Deed::Rounds { page, .. }
            | Deed::Import { page, .. }
            | Deed::Found { page, .. }
            | Deed::Fetch { page, .. }
            | Deed::Ask { page, .. } => vec![page],
            Deed::Link { page, to, .. } => vec![page, to],
            _ => Vec::new(),
        }
    }

    fn referenced_nodes(&self) -> Vec<&String> {
        match self {
            Deed::Host { node, .. }
            | Deed::Contradict { node, .. }
            | Deed::Fetch { node, .. }
            | Deed::Clock { node, .. }
            | Deed::Reveal { node }
            | Deed::Crash { node, .. }
            | Deed::Stop { node, .. } => vec![node],
            Deed::Withhold { node, from } => [node].into_iter().chain(from).collect(),
            Deed::Mute { nodes, towards: others } | Deed::Shield { nodes, from: others } => {
                nodes.iter().chain(others).collect()
            }
            Deed::Throttle { nodes, .. } => nodes.iter().collect(),
            Deed::Part { groups } => groups.iter().flatten().collect(),
            _ => Vec::new(),
        }
    }

    fn referenced_people(&self) -> Vec<&String> {
        match self {
            Deed::Propose { by, .. }
            | Deed::Vote { by, .. }
            | Deed::Host { by, .. }
            | Deed::Lend { by, .. }
            | Deed::Found { by, .. }
            | Deed::Link { by, .. }
            | Deed::Age { by, .. } => vec![by],
            Deed::Rounds { by, .. } | Deed::Import { by, .. } => by.iter().collect(),
            _ => Vec::new(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn embedded_scenarios_are_valid() {
        for (name, text) in EMBEDDED {
            if let Err(refusal) = Scenario::read(name, text) {
                panic!("{refusal}");
            }
        }
        let missing = Scenario::embedded("x").unwrap_err().to_string();
        assert!(missing.contains("--list"), "{missing}");
    }

    #[test]
    fn errors_name_the_line_or_word() {
        let good = "about = \"a\"\nseconds = 1\n[pages.p]\nname = \"p.ct\"\npower = { a = 1 }\n\
            [nodes.n]\npeople = [\"a\"]\n";
        let check = |more: &str, expect: &str| {
            let found = match Scenario::read("s", &format!("{good}{more}")) {
                Ok(_) => String::new(),
                Err(refusal) => refusal.to_string(),
            };
            assert!(found.contains(expect) && found.is_empty() == expect.is_empty(), "{found}");
        };
        check("", "");
        check("colour = 1\n", "line 8");
        check("[[events]]\nat = 1\ndo = \"dance\"\n", "dance");
        check("[[events]]\nat = [1, 2]\ndo = \"stop\"\nnode = \"m\"\nagain = 1\n", "no node `m`");
        check("[[expect]]\npage = \"q\"\n", "no page `q`");
        let by = "[[events]]\nat = 1\ndo = \"age\"\nby = \"b\"\npage = \"p\"\nseals = 1\n";
        check(by, "no person with a node `b`");
    }
}
