//! The page of problems, from the messages of samples.

use std::collections::{BTreeMap, BTreeSet};

use djdns_api::{
    problem::{Problem, ProblemArea, Severity},
    testing::sample_problems,
    text::plain_text::join_lines,
};
use djdns_base::util::{message::Message, people::DisplayNames};

use super::markdown::{escape_text, render_paragraph, wrap_text};

const INTRODUCTION: &str = "\
# Problems

This page lists every problem that `djdns status`, the console and `/health` can report, with examples of its message. In the examples,
a word in capitals stands for a path, a name or an error. [Status, logs and metrics](observing.md) says how to watch for problems.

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

/// What an example cannot say: the meaning of a message that is another layer's error, and the remedy of a message without a step.
#[rustfmt::skip]
const NOTES: &[(&str, &str)] = &[
    ("addresses-overridden", "Remove these addresses, or change the names in the page."),
    ("claim", "This machine cannot change the page of a claimed name. `djdns name release` gives the name up."),
    ("daemon-certificate-not-renewed", "Fix the error, and run `djdns config reload`."),
    ("daemon-domain-held-back", "Connect to a peer of the page before the secondaries' copies expire."),
    ("daemon-not-reloaded", "Correct the file, and run `djdns config reload`."),
    ("https-label-refused", "A label can no longer have a root certificate, for example because ICANN has delegated it."),
    ("key-unusable", "One of the user's key files cannot be used. The message names the file and the error."),
    ("light-copy-stale", "Wait for a peer. At a fork, fetch the whole page with `djdns page follow PAGE --whole`."),
    ("page-missing", "Keep djdns running until a peer supplies the page, or import a bundle with `djdns page carry FILE`."),
    ("page-refetching", "Keep djdns running until a peer supplies the page."),
    ("participants-away", "The message has the command that proposes to remove them, or that renews the page if too few are left."),
    ("peers-discovery-failed", "A way to find nodes on the local network does not work. The message has the error."),
    ("public-names-no-valid-answers", "Name another resolver in `upstreams`."),
    ("rule-down", "Check the network or VPN of these resolvers, and their addresses in `[rules]`."),
    ("seal-pending", "Wait until the machines that the message names are on."),
    ("setting-broken-link", "Correct the link, or remove it."),
    ("setting-file-misnamed", "Rename the file."),
    ("setting-file-unreadable", "Let the user of djdns read the file."),
    ("setting-file-untrusted", "Let only administrators change the file."),
    ("setting-in-file", "The configuration is invalid, or a line of it has no effect. `djdns config check` prints the same error."),
    ("setting-public-page-missing", "Correct the name, or join the page."),
    ("setting-rule-unused", "Remove the rule from `[rules]`."),
    ("storage-copies-damaged", "That file lists the light copies. Fix the error, and restart djdns."),
    ("storage-follow-settings-damaged", "Check `djdns page list`, and repeat `djdns page follow` for a page that has lost its options."),
    ("storage-join-request-not-sent", "Fix the cause, and run `djdns join` again."),
    ("storage-logs", "A page's log or the index of pages had a fault."),
    ("storage-mail-unreadable", "If it is still needed, have its sender send it again."),
    ("storage-outbox-failed", "Fix the error, and check `djdns request status`."),
    ("storage-petition-unreadable", "If the request is still needed, have its author send it again."),
    ("update-secrets-unreadable", "The file of secrets for updates cannot be read, so all updates are refused."),
    ("upstreams-dropped", "All of them send queries back to djdns. Name another resolver in `upstreams`."),
];

/// Messages count as one example if their facts begin with this many equal words (choice: what follows is mostly data).
const OPENING_WORDS: usize = 8;

/// The samples of one code.
#[derive(Default)]
struct Section {
    severities: BTreeSet<Severity>,
    /// By the opening of their facts.
    examples: BTreeMap<String, Message>,
}

impl Section {
    fn add(&mut self, problem: &Problem) {
        self.severities.insert(problem.severity);

        let message = problem.message(&DisplayNames::default());
        // A fact that is only another layer's error shows nothing.
        if !message.to_text().contains(' ') {
            return;
        }
        let opening: Vec<&str> = message.fact.split(' ').take(OPENING_WORDS).collect();
        let example = self.examples.entry(opening.join(" ")).or_default();
        if message.to_text().len() > example.to_text().len() {
            *example = message;
        }
    }

    fn render(&self, code: &str) -> String {
        let severities: Vec<&str> = self.severities.iter().rev().map(|it| it.as_str()).collect();
        let note = NOTES.iter().find(|(of, _)| *of == code).map_or("", |(_, note)| note);
        assert!(!note.is_empty() || !self.examples.is_empty(), "{code} needs a row in NOTES");

        let lead = format!("Severity: {}. {note}", severities.join(" or "));
        let mut text = format!("### `{code}`\n\n{}", render_paragraph(lead.trim_end()));
        for example in self.examples.values() {
            text += &wrap_text(&format!("- {}", escape_text(&join_lines(&example.to_text()))));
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
    for (code, _) in NOTES {
        assert!(codes.contains(code), "no problem has the code {code}");
    }

    let mut page = INTRODUCTION.to_owned();
    for (area, sections) in &areas {
        page += &format!("## Area `{}`\n\n{}\n\n", area.as_str(), describe_area(*area));
        page.extend(sections.iter().map(|(code, section)| section.render(code)));
    }
    page
}
