//! Friends on machines of their own run a page together, as tests/cli/friends.md tells it (G4, G12, G13).

use super::{
    node::Node,
    story::{self, Story},
};
use crate::support::lan::Lan;

/// The most commands of a friend until all five are participants.
const COMMANDS_MAX: usize = 9;

const FOUNDER: &str = "ann";

/// Something that happens between commands.
fn happens(story: &mut Story, who: &str, what: &str) {
    match (what, who.parse::<i64>()) {
        ("days pass", Ok(days)) => story.passes(days * 86_400),
        ("loses the laptop", _) => {
            let mut lost = story.nodes.remove(who).expect("a machine of the story");
            let beacon = lost.types(&["beacon", "--json"]);
            let key = beacon.split('"').find(|word| word.starts_with("did:key:"));
            lost.daemon.take().expect("it runs").terminate();
            let key = key.expect("the node has a key");
            for node in story.nodes.values() {
                node.types_until_without(&["peers", "--json"], key);
            }
        }
        _ => panic!("the story has an event that this test does not know: {who} {what}"),
    }
}

/// G4 accepts: new participants who joined with one line, and whom the participants admit.
/// G12 accepts: a page that continues without a lost participant, and a new page without two.
#[test]
#[ignore = "needs namespaces: tests/run namespaces"]
fn friends_run_a_page_as_the_document_describes() {
    let lan = Lan::new(6);
    let (mut story, mut machines) = (Story::default(), lan.machines.iter());
    for (steps, after) in story::blocks(&story::document("tests/cli/friends.md")) {
        for step in steps {
            if !step.is_command {
                happens(&mut story, step.who, step.text);
                continue;
            }
            story.nodes.entry(step.who.to_owned()).or_insert_with(|| {
                let machine = machines.next().expect("a machine for each person");
                Node::start_ahead(machine, "port-mapping = false\ndht = \"off\"", story.ahead)
            });
            story.runs(&step);
        }
        if after.contains("All five take part") {
            let friends = story.typed.iter().filter(|(who, _)| *who != FOUNDER);
            assert!(friends.clone().all(|(_, typed)| *typed <= COMMANDS_MAX), "{:?}", story.typed);
            assert_eq!(friends.count(), 4);
        }
    }
    assert_eq!(story.typed.len(), 6, "the whole story was told");
}
