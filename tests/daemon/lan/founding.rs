//! Five friends found a page with default settings, as tests/cli/five-homes.md tells it (G14).

use std::{
    collections::BTreeMap,
    process::{Child, Stdio},
    time::Duration,
};

use djdns_os::clock;
use serde_json::Value;

use super::{
    node::Node,
    story::{self, Step, Story},
};
use crate::support::{
    homes::{Internet, Router},
    public_dht::PublicDht,
};

const PEOPLE: [&str; 5] = ["ann", "ben", "cleo", "dan", "eve"];

/// Two closed homes meet within a minute (D8).
const MEETING: Duration = Duration::from_secs(60);

/// Waits for an event of the story. The commands that check for it are not typed by the people.
#[track_caller]
fn until(event: &Step<'_>, mut has_happened: impl FnMut() -> bool) {
    let begun = clock::ticks();
    while !has_happened() {
        let waited = Duration::from_millis(clock::ticks() - begun);
        assert!(waited < MEETING, "it does not happen that {} {}", event.who, event.text);
        clock::pause(Duration::from_millis(250));
    }
}

fn roster(node: &Node) -> Vec<Value> {
    node.json(&["page", "show", "ourclub"])["roster"].as_array().expect("participants").clone()
}

fn hosts(node: &Node) -> usize {
    roster(node).iter().filter(|seat| !seat["node"].is_null()).count()
}

/// G14 accepts: a founding with two commands for the founder, and at most two for each friend.
#[test]
#[ignore = "needs namespaces: tests/run namespaces"]
fn five_friends_found_a_page_as_documented() {
    let mut internet = Internet::new();
    let dht = PublicDht::start(&mut internet);
    let homes: BTreeMap<&str, _> = PEOPLE.map(|name| (name, internet.home(1, Router::Cone))).into();
    let mut story = Story::default();
    for (name, home) in &homes {
        let mut node = Node::with_clock(&home.machines[0]);
        node.hides_keys_from_daemon = *name == "dan";
        node.run_with_resolver(&home.machines[0], &dht, &[]);
        story.nodes.insert((*name).to_owned(), node);
    }
    let mut waiting: BTreeMap<&str, Child> = BTreeMap::new();
    let (document, mut has_ended) = (story::document("tests/cli/five-homes.md"), false);
    for step in story::blocks(&document).flat_map(|(steps, _)| steps) {
        let ann = &story.nodes["ann"];
        match (step.who, step.text) {
            (who, command) if step.is_command && command.ends_with(" &") => {
                let words = story.types(who, command.trim_end_matches(" &"));
                let words: Vec<&str> = words.iter().map(String::as_str).collect();
                let child = story.nodes[who].command(&words).stdout(Stdio::piped()).spawn();
                waiting.insert(who, child.expect("the program starts"));
            }
            _ if step.is_command => story.runs(&step),
            (who, "sees the command end") => {
                let mut child = waiting.remove(who).expect("a command that waits");
                until(&step, || child.try_wait().expect("it was started").is_some());
                let output = child.wait_with_output().expect("it has ended");
                story.checks(
                    &step,
                    &String::from_utf8_lossy(&[output.stdout, output.stderr].concat()),
                );
            }
            (_, "receives 4 requests") => {
                until(&step, || {
                    ann.json(&["admit", "ourclub"])["waiting"].as_array().map(Vec::len) == Some(4)
                });
            }
            (who, "closes the laptop") => {
                until(&step, || hosts(ann) >= hosts(&story.nodes[who]));
                story.nodes.get_mut(who).expect("a person of the story").kill();
            }
            (who, "opens the laptop") => {
                let node = story.nodes.get_mut(who).expect("a person of the story");
                node.run_with_resolver(&homes[who].machines[0], &dht, &[]);
                let height =
                    |node: &Node| node.json(&["page", "show", "ourclub"])["height"].as_u64();
                // Four additions and the parameters.
                until(&step, || roster(node).len() == 5 && height(node) > Some(5));
                // Without --json, this command would finish the admission.
                until(&step, || {
                    node.types(&["proposals", "ourclub", "--json"]).contains("set the power")
                });
            }
            ("a", "minute passes") => story.passes(60),
            ("the", "founding ends") => {
                let is_equal = |node: &Node| {
                    roster(node).iter().all(|seat| seat["power"] == 1 && !seat["node"].is_null())
                };
                until(&step, || story.nodes.values().all(is_equal));
                let parameters = |page| ann.json(&["page", "show", page])["parameters"].clone();
                let default =
                    ann.types(&["page", "create", "default", "--participant", "ann", "-q"]);
                assert_eq!(parameters("ourclub"), parameters(default.trim()));
                assert_eq!(story.typed.values().collect::<Vec<_>>(), [&2, &1, &1, &2, &2]);
                assert!(!ann.says(&["status"]).contains("being founded"));
                has_ended = true;
            }
            (who, what) => {
                panic!("the story has an event that this test does not know: {who} {what}")
            }
        }
    }
    assert!(has_ended, "the whole story was told");
    internet.expect_no_strays();
}
