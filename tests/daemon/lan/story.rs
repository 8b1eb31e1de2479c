//! Runs a document in which people on several machines type commands.
//!
//! A `machines` block has steps, separated by empty lines. A step is `NAME$ djdns COMMAND` or an event, followed by lines that
//! the output must have.

use std::{collections::BTreeMap, fs, path::Path, time::Duration};

use djdns_os::clock;

use super::node::{Node, PATIENCE};

/// Commands that only read. They are repeated until they print what the document shows.
const READS: [&str; 7] =
    ["inbox", "proposals", "resolve", "explain", "status", "page participants", "request status"];

/// The people of a document, and what their commands printed.
#[derive(Default)]
pub struct Story {
    pub nodes: BTreeMap<String, Node>,
    /// The number of commands that each person has typed.
    pub typed: BTreeMap<String, usize>,
    /// Seconds that all clocks are ahead.
    pub ahead: i64,
    /// Words that were printed where the document has `<a name>`.
    words: BTreeMap<String, String>,
}

/// One step of a document.
pub struct Step<'a> {
    pub who: &'a str,
    /// The command after `djdns`, or the rest of the event's sentence.
    pub text: &'a str,
    pub is_command: bool,
    pub expect: Vec<&'a str>,
}

/// Reads a document of the repository.
pub fn document(path: &str) -> String {
    fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join(path))
        .expect("the document is there")
}

/// The steps of each block, with the text after the block.
pub fn blocks(document: &str) -> impl Iterator<Item = (Vec<Step<'_>>, &str)> {
    document.split("```machines\n").skip(1).map(|block| {
        let (block, after) = block.split_once("\n```").expect("a block ends");
        (block.split("\n\n").map(step).collect(), after)
    })
}

fn step(step: &str) -> Step<'_> {
    let (first, expect) = step.split_once('\n').unwrap_or((step, ""));
    let command = first.split_once("$ djdns ");
    let (who, text) = command.or(first.split_once(' ')).expect("a subject and what happens");
    Step { who, text, is_command: command.is_some(), expect: expect.lines().collect() }
}

impl Story {
    /// Counts a command, and returns its words with the placeholders filled in.
    pub fn types(&mut self, who: &str, command: &str) -> Vec<String> {
        *self.typed.entry(who.to_owned()).or_default() += 1;
        let fill = |command: String, (name, word): (&String, &String)| {
            command.replace(&format!("<{name}>"), word)
        };
        self.words.iter().fold(command.to_owned(), fill).split(' ').map(str::to_owned).collect()
    }

    /// Runs a command, and checks its output.
    pub fn runs(&mut self, step: &Step<'_>) {
        let words = self.types(step.who, step.text);
        let words: Vec<&str> = words.iter().map(String::as_str).collect();
        let begun = clock::ticks();
        let only_reads = READS.iter().any(|read| step.text.starts_with(read));
        loop {
            let said = self.nodes[step.who].says(&words);
            let is_late = clock::ticks() - begun > PATIENCE.as_millis() as u64;
            if !only_reads || is_late || found(&step.expect, &said).is_some() {
                return self.checks(step, &said);
            }
            clock::pause(Duration::from_millis(100));
        }
    }

    /// Checks the output of a step.
    pub fn checks(&mut self, step: &Step<'_>, said: &str) {
        let Some(found) = found(&step.expect, said) else {
            panic!(
                "{}: {}\n{said}\n--- expected:\n{}\n--- the nodes say:\n{}",
                step.who,
                step.text,
                step.expect.join("\n"),
                self.nodes.values().map(Node::complaints).collect::<String>()
            );
        };
        self.words.extend(found);
    }

    /// Sets all clocks forward.
    pub fn passes(&mut self, seconds: i64) {
        self.ahead += seconds;
        self.nodes.values().for_each(|node| node.set_clock(self.ahead));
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
            // An invitation has several words.
            let end =
                line.find([' ', '`', ';', ',']).filter(|_| name != "line").unwrap_or(line.len());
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
