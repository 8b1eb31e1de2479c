//! Only the faces and `text` spell a `djdns …` command. All other code returns data.
//!
//! The crates that do not depend on `api` are exempt, because only the crate of an error can implement its `Display`.

use std::collections::BTreeSet;

use super::{
    layers::{as_core, reaches},
    source::{Source, crate_of, outside_tests},
};

/// The modules that may spell a command, in the core and in a feature's folder.
const SPELLERS: [&str; 4] = ["cli", "console", "mcp", "text"];

/// Other files that may, each with the reason.
pub const EXCEPTIONS: &[(&str, &str)] = &[
    ("src/features/system/client/https/ports.rs", "the header of a systemd unit"),
    ("src/features/system/client/plan.rs", "the header of the resolver's files"),
    ("src/features/system/client/resolved.rs", "the header of a file for systemd-resolved"),
    ("src/features/system/client/service/route_table.rs", "the header of a file in /etc/resolver"),
];

/// Refuses a command in the string literals of any other file, and an exception that is not needed.
pub fn check(sources: &[Source], exceptions: &[(&str, &str)]) -> Vec<String> {
    // The subcommands are the words that follow "`djdns" anywhere in the source.
    let mentions = sources.iter().flat_map(|source| source.text.split("`djdns ").skip(1));
    let known = mentions.filter_map(|rest| rest.split([' ', '`']).next()).collect();
    let mut refusals = Vec::new();
    for source in outside_tests(sources) {
        let (here, path) = (&source.module, &source.path);
        let knows_api = crate_of(here).last().is_some_and(|name| reaches(name, "api"));
        let lines = if !knows_api || SPELLERS.contains(&as_core(here)[0]) {
            Vec::new()
        } else {
            commands(&source.literals_outside_tests(), &known)
        };
        if !exceptions.iter().any(|(file, _)| file == path) {
            let advice = "spells a command: return a variant, and write its sentence in `text`";
            refusals.extend(lines.iter().map(|line| format!("{path}:{line}: {advice}")));
        } else if lines.is_empty() {
            refusals.push(format!("{path}: remove it from EXCEPTIONS"));
        }
    }
    refusals
}

/// The lines on which "djdns" begins a command: after a backtick or "sudo", or before an option or a subcommand.
fn commands(literals: &str, subcommands: &BTreeSet<&str>) -> Vec<usize> {
    let is_gap = |letter: char| letter.is_whitespace() || letter == '\\';
    let is_command = |at: &usize| {
        let (before, after) = (literals[..*at].trim_end_matches(is_gap), &literals[at + 6..]);
        let next = after.split(|c| is_gap(c) || "\"`".contains(c)).find(|word| !word.is_empty());
        let is_known = |word: &str| word.starts_with("--") || subcommands.contains(word);
        before.ends_with('`') || before.ends_with("sudo") || next.is_some_and(is_known)
    };
    let starts = literals.match_indices("djdns ").map(|(at, _)| at).filter(is_command);
    starts.map(|at| literals[..at].matches('\n').count() + 1).collect()
}

#[test]
fn a_command_below_the_faces_is_refused() {
    let known = || Source::new("src/djdns/lib.rs", "//! `djdns page list` and `djdns serve`");
    let count = |path, text: &str| check(&[Source::new(path, text), known()], &[]).len();
    for text in ["\"see `djdns {verb}`\"", "\"djdns page list\"", "\"run djdns \\\n  serve\""] {
        let paths = [
            "src/node/a.rs",
            "src/features/sites/client.rs",
            "src/cli/a.rs",
            "src/features/sites/text.rs",
        ];
        assert_eq!(paths.map(|path| count(path, text)), [1, 1, 0, 0], "{text}");
        assert_eq!(count("src/node/a.rs", &format!("#[cfg(test)]\nconst A: &str = {text};")), 0);
    }
    assert_eq!(count("src/node/a.rs", "\"djdns is running, as `djdns`\" // `djdns serve`"), 0);
    assert_eq!(check(&[Source::new("src/a.rs", "")], &[("src/a.rs", "a reason")]).len(), 1);
}
