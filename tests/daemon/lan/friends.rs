//! Friends on machines of their own run a page together, as tests/cli/friends.md tells it (G4, G12, G13).

use std::{collections::BTreeMap, fs, path::Path, time::Duration};

use djdns::system;

use super::node::{Node, PATIENCE};
use crate::support::lan::{Lan, Machine};

/// Commands that only look. They are repeated until they print what the document shows.
const LOOKS: [&str; 6] =
    ["inbox", "proposals", "resolve", "status", "page participants", "request status"];
/// The most commands of a friend until all five take part, which the issue of this story asks for.
const COMMANDS_MAX: usize = 9;

const FOUNDER: &str = "ann";

/// The machines of a document, and what its commands printed.
struct Story<'a> {
    machines: std::slice::Iter<'a, Machine>,
    nodes: BTreeMap<String, Node>,
    /// Words that were printed where the document has `<a name>`.
    words: BTreeMap<String, String>,
    typed: BTreeMap<String, usize>,
    ahead: i64,
}

impl Story<'_> {
    /// Runs one command with the lines that follow it.
    fn runs(&mut self, who: &str, command: &str, expect: &[&str]) {
        let words = self.words.iter();
        let command = words.fold(command.to_owned(), |command, (name, word)| {
            command.replace(&format!("<{name}>"), word)
        });
        let words: Vec<&str> = command.split(' ').collect();
        if !self.nodes.contains_key(who) {
            let machine = self.machines.next().expect("a machine for each person");
            let node =
                Node::start_ahead(machine, "port-mapping = false\ndht = \"off\"", self.ahead);
            self.nodes.insert(who.to_owned(), node);
        }
        *self.typed.entry(who.to_owned()).or_default() += 1;
        let node = &self.nodes[who];
        let begun = system::ticks();
        let looks = LOOKS.iter().any(|look| command.starts_with(look));
        loop {
            let said = node.says(&words);
            if let Some(found) = found(expect, &said) {
                return self.words.extend(found);
            }
            let is_late = system::ticks() - begun > PATIENCE.as_millis() as u64;
            assert!(
                looks && !is_late,
                "{who}$ djdns {command}\n{said}\n--- expected:\n{}\n--- the nodes say:\n{}",
                expect.join("\n"),
                self.nodes.values().map(Node::complaints).collect::<String>()
            );
            system::pause(Duration::from_millis(100));
        }
    }

    /// Something that happens between commands.
    fn happens(&mut self, event: &str) {
        let (who, what) = event.split_once(' ').expect("a subject and what happens");
        match (what, who.parse::<i64>()) {
            ("days pass", Ok(days)) => {
                self.ahead += days * 86_400;
                self.nodes.values().for_each(|node| node.set_clock(self.ahead));
            }
            ("loses the laptop", _) => {
                let mut lost = self.nodes.remove(who).expect("a machine of the story");
                let beacon = lost.types(&["beacon", "--json"]);
                let key = beacon.split('"').find(|word| word.starts_with("did:key:"));
                lost.daemon.take().expect("it runs").terminate();
                let key = key.expect("the node has a key");
                for node in self.nodes.values() {
                    node.types_until_without(&["peers", "--json"], key);
                }
            }
            _ => panic!("the story has an event that this test does not know: {event}"),
        }
    }
}

/// The words for `<a name>`, if all lines are printed in this order. `[..]` stands for anything.
fn found(expect: &[&str], said: &str) -> Option<Vec<(String, String)>> {
    let (mut lines, mut words) = (said.lines(), Vec::new());
    for expected in expect {
        let found = lines.find_map(|line| matched(expected, line))?;
        words.extend(found);
    }
    Some(words)
}

fn matched(mut pattern: &str, mut line: &str) -> Option<Vec<(String, String)>> {
    let (mut words, mut skips) = (Vec::new(), false);
    while !pattern.is_empty() {
        if let Some(after) = pattern.strip_prefix("[..]") {
            (pattern, skips) = (after, true);
        } else if let Some((name, after)) =
            pattern.strip_prefix('<').and_then(|p| p.split_once('>'))
        {
            let end = line.find([' ', '`', ';', ',']).unwrap_or(line.len());
            words.push((name.to_owned(), line[..end].to_owned()));
            (pattern, line, skips) = (after, &line[end..], false);
        } else {
            let end = pattern.find("[..]").into_iter().chain(pattern.find('<')).min();
            let (text, after) = pattern.split_at(end.unwrap_or(pattern.len()));
            let at = line.find(text).filter(|at| skips || *at == 0)?;
            (pattern, line, skips) = (after, &line[at + text.len()..], false);
        }
    }
    (skips || line.is_empty()).then_some(words)
}

/// G4 accepts: new participants who joined with one line, and whom the others let in.
/// G12 accepts: a page that goes on without a lost participant, and a new one without two.
#[test]
fn friends_run_a_page_as_the_document_tells() {
    let file = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/cli/friends.md");
    let text = fs::read_to_string(file).expect("the document is there");
    let lan = Lan::new(6);
    let (nodes, words, typed) = Default::default();
    let mut story = Story { machines: lan.machines.iter(), nodes, words, typed, ahead: 0 };
    for block in text.split("```machines\n").skip(1) {
        let (block, after) = block.split_once("\n```").expect("a block ends");
        for step in block.split("\n\n") {
            let (first, expect) = step.split_once('\n').unwrap_or((step, ""));
            match first.split_once("$ djdns ") {
                Some((who, command)) => {
                    story.runs(who, command, &expect.lines().collect::<Vec<_>>());
                }
                None => story.happens(first),
            }
        }
        if after.contains("All five take part") {
            let friends = story.typed.iter().filter(|(who, _)| *who != FOUNDER);
            assert!(friends.clone().all(|(_, typed)| *typed <= COMMANDS_MAX), "{:?}", story.typed);
            assert_eq!(friends.count(), 4);
        }
    }
    assert_eq!(story.typed.len(), 6, "the whole story was told");
}
