//! The page of problems, from the messages of samples.

use std::collections::{BTreeMap, BTreeSet};

use djdns_api::{
    problem::{Problem, ProblemArea, Severity},
    testing::sample_problems,
    text::plain_text::join_lines,
};
use djdns_base::util::{
    message::{Message, Step},
    people::DisplayNames,
};

use super::markdown::{escape_text, render_paragraph, wrap_text};

const INTRODUCTION: &str = "\
# Problems

This page lists every problem that `djdns status`, the console and `/health` can report, with examples of its message. In the examples,
numbers are arbitrary, and a word in capitals stands for a path, a name or an error.
[Status, logs and metrics](observing.md) says how to watch for problems.

Each heading is the problem's `code` in `djdns status --json`, which stays the same in later versions. Messages change. The JSON also has
a message's `fact`, `cause` and `steps`. The metric `djdns_problems` counts problems by two labels: the `severity`, and the `area`.

| severity | meaning |
|---|---|
| error | Some names do not resolve, or changes are refused. |
| warning | Names resolve, but something needs attention. |
| info | The node works, and has something to tell, such as news for members. |

";

/// The codes that programs may match, but that this version never reports.
const UNREPORTED_CODES: [&str; 2] = ["older-daemon", "foreign"];

/// What each code means, in lines of "CODE: TEXT". The text has a remedy only if no message of that code has a step.
const MEANINGS: &str = include_str!("problems.txt");

/// The examples of one code (choice: a code with many causes would fill a screen).
const EXAMPLES_MAX: usize = 2;

/// The samples of one code.
#[derive(Default)]
struct Section {
    severities: BTreeSet<Severity>,
    examples: Vec<Message>,
}

impl Section {
    fn add(&mut self, problem: &Problem) {
        self.severities.insert(problem.severity);

        let message = problem.message(&DisplayNames::default());
        // A fact that is only another layer's error shows nothing.
        if message.to_text().contains(' ') {
            self.examples.push(message);
        }
    }

    /// The shortest messages that have different steps. One without a step is shown only if there is no other.
    fn choose_examples(&self) -> Vec<String> {
        let list_steps =
            |message: &Message| -> String { message.steps().map(Step::to_text).collect() };
        let mut examples = Vec::from_iter(&self.examples);
        if examples.iter().any(|message| !list_steps(message).is_empty()) {
            examples.retain(|message| !list_steps(message).is_empty());
        }
        examples.sort_by_key(|message| message.to_text().len());

        let mut seen = BTreeSet::new();
        examples.retain(|message| seen.insert(list_steps(message)));
        examples.into_iter().take(EXAMPLES_MAX).map(Message::to_text).collect()
    }

    fn render(&self, code: &str, meaning: &str) -> String {
        let severities: Vec<&str> = self.severities.iter().rev().map(|it| it.as_str()).collect();
        let lead = format!("{meaning} Severity: {}.", severities.join(" or "));

        let mut text = format!("### `{code}`\n\n{}", render_paragraph(&lead));
        for example in self.choose_examples() {
            text += &wrap_text(&format!("- {}", escape_text(&join_lines(&example))));
        }
        if self.examples.is_empty() { text } else { text + "\n" }
    }
}

fn describe_area(area: ProblemArea) -> &'static str {
    match area {
        ProblemArea::Sealing => "Making changes final.",
        ProblemArea::Freshness => "Keeping pages up to date.",
        ProblemArea::Storage => "The data directory.",
        ProblemArea::General => "Pages, keys, settings and features.",
        ProblemArea::Upstreams => "Resolvers for names outside the pages.",
        ProblemArea::Peers => "Connections to other nodes.",
        ProblemArea::Daemon => "The daemon's listeners, certificates, secondaries and log.",
        other => panic!("{other:?} needs a sentence"),
    }
}

pub fn render_page() -> String {
    let mut areas: BTreeMap<ProblemArea, BTreeMap<String, Section>> = BTreeMap::new();
    for problem in sample_problems("ourclub.") {
        let code = problem.code();
        if !UNREPORTED_CODES.contains(&code.as_str()) {
            areas.entry(problem.area()).or_default().entry(code).or_default().add(&problem);
        }
    }

    let codes: Vec<&str> = areas.values().flat_map(BTreeMap::keys).map(String::as_str).collect();
    assert_eq!(BTreeSet::from_iter(&codes).len(), codes.len(), "a code is in two areas");
    let meanings: BTreeMap<&str, &str> =
        MEANINGS.lines().filter_map(|line| line.split_once(": ")).collect();
    assert_eq!(
        BTreeSet::from_iter(&codes),
        meanings.keys().collect(),
        "problems.txt needs a line for each code"
    );

    let mut page = INTRODUCTION.to_owned();
    for (area, sections) in &areas {
        page += &format!("## Area `{}`\n\n{}\n\n", area.as_str(), describe_area(*area));
        page.extend(
            sections.iter().map(|(code, section)| section.render(code, meanings[code.as_str()])),
        );
    }
    page
}
