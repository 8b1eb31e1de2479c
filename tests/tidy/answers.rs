//! Each variant in the daemon's answers has a version, and a reason why older clients never get it.
//!
//! A client that was built with a released library cannot decode a later variant. The rule finds all types that a reply can
//! contain, and compares their variants with `answers.txt`, whose header explains its lines.

use std::collections::{BTreeMap, BTreeSet};

use super::source::{self, Module, Source, Token};

pub const TABLE: &str = "tests/tidy/answers.txt";

/// The type of all that the daemon sends.
const ROOT: &str = "Reply";
/// The file with the version of each converted variant.
const VERSIONS: &str = "src/compat/versions.rs";
const GUARDS: [&str; 5] = ["first", "converted", "asked", "hidden", "unsent"];

/// The name of an enum, and the name of one of its variants.
type Variant = (String, String);

/// A serializable struct or enum, or an alias.
struct Definition<'s> {
    source: &'s Source,
    variants: Vec<&'static str>,
    /// The names of the types that it contains.
    parts: BTreeSet<&'static str>,
}

/// Refuses the differences between the table, the types and the conversions.
pub fn check(sources: &[Source], table: &str) -> Vec<String> {
    let mut unlisted = variants_in_answers(sources);
    let arms = sources.iter().find(|source| source.path == VERSIONS).map(versions_of_arms);
    let arms = arms.unwrap_or_default();

    let mut refusals = Vec::new();
    let mut listed_enums = BTreeSet::new();
    // An indented line continues the line above it.
    for line in table.replace("\n ", " ").lines() {
        let mut refuse = |why: String| refusals.push(format!("{TABLE}: {why}"));
        if line.is_empty() || line.starts_with('#') {
            continue;
        }

        let words: Vec<&str> = line.split_whitespace().collect();
        let [name, version, guard, ref variants @ ..] = words[..] else {
            refuse(format!("`{line}` needs an enum, a version, a guard and variants"));
            continue;
        };
        if !GUARDS.contains(&guard) || listed_enums.insert(name) != (guard == "first") {
            refuse(format!(
                "the first line of {name} has `first`, and later lines one of {:?}",
                &GUARDS[1..]
            ));
        }

        for variant in variants {
            let key = (name.to_owned(), (*variant).to_owned());
            if !unlisted.remove(&key) {
                refuse(format!("no answer has {name}::{variant}, or it is listed twice"));
            } else if guard == "converted" && arms.get(&key) != Some(&format!("{version}.0")) {
                refuse(format!(
                    "{VERSIONS} needs an arm that gives {name}::{variant} the version {version}.0"
                ));
            }
        }
    }

    for (name, variant) in unlisted {
        refusals.push(format!(
            "{name}::{variant} has no version, and released clients cannot decode it. Read the header of {TABLE}"
        ));
    }
    refusals
}

fn variants_in_answers(sources: &[Source]) -> BTreeSet<Variant> {
    let modules: BTreeSet<Module> = sources.iter().map(Source::module).collect();
    let mut definitions: BTreeMap<&str, Vec<Definition<'_>>> = BTreeMap::new();
    // The daemon cannot name the client's types, whatever namesakes they have.
    for source in
        source::outside_tests(sources).filter(|source| !source.path.starts_with("src/client/"))
    {
        for (name, definition) in definitions_in(source) {
            definitions.entry(name).or_default().push(definition);
        }
    }

    let roots = definitions[ROOT].iter().filter(|root| root.source.path == "src/control.rs");
    let mut pending: Vec<_> = roots.map(|root| (ROOT, root)).collect();
    let mut seen = BTreeSet::new();
    let mut variants = BTreeSet::new();
    while let Some((name, definition)) = pending.pop() {
        if !seen.insert((name, &definition.source.path)) {
            continue;
        }

        for variant in &definition.variants {
            variants.insert((name.to_owned(), (*variant).to_owned()));
        }
        for part in &definition.parts {
            let Some(namesakes) = definitions.get(part) else { continue };
            for meant in resolve(part, namesakes, definition.source, &modules) {
                pending.push((*part, meant));
            }
        }
    }
    variants
}

/// The definitions that a file can mean by a name. If its paths do not tell, all of them count.
fn resolve<'d, 's>(
    name: &str,
    namesakes: &'d [Definition<'s>],
    user: &Source,
    modules: &BTreeSet<Module>,
) -> Vec<&'d Definition<'s>> {
    if let [only] = namesakes {
        return vec![only];
    }

    let mut paths = source::named(&user.tokens_outside_tests(), &user.module(), modules);
    paths.retain(|path| {
        path.segments.len() > 2 && path.segments.last().is_some_and(|last| last == name)
    });

    let mut meant = Vec::new();
    for namesake in namesakes {
        // A module may offer the types of its children.
        let module = namesake.source.module();
        let is_named =
            paths.iter().any(|path| module.starts_with(&path.segments[1..path.segments.len() - 1]));
        if is_named || namesake.source.path == user.path {
            meant.push(namesake);
        }
    }
    if meant.is_empty() { namesakes.iter().collect() } else { meant }
}

fn definitions_in(source: &Source) -> Vec<(&'static str, Definition<'_>)> {
    let tokens = source.tokens_outside_tests();
    let is_type = |word: &str| word.starts_with(char::is_uppercase);

    let mut definitions = Vec::new();
    for (at, pair) in tokens.windows(2).enumerate() {
        let (keyword, name) = (pair[0].text, pair[1].text);
        let is_data = matches!(keyword, "enum" | "struct") && is_serializable(&tokens, at);
        if !is_type(name) || !(is_data || keyword == "type") {
            continue;
        }

        let mut definition = Definition { source, variants: Vec::new(), parts: BTreeSet::new() };
        let mut depth = 0;
        for token in &tokens[at + 2..source::item_end(&tokens, at)] {
            match token.text {
                "{" | "(" | "[" => depth += 1,
                "}" | ")" | "]" => depth -= 1,
                word if !is_type(word) => {}
                word if keyword == "enum" && depth == 1 => definition.variants.push(word),
                word => drop(definition.parts.insert(word)),
            }
        }
        definitions.push((name, definition));
    }
    definitions
}

/// Whether the type whose keyword stands at `at` derives or implements `Serialize`.
fn is_serializable(tokens: &[Token<'_>], at: usize) -> bool {
    let mut attributes =
        tokens[..at].iter().rev().take_while(|token| !matches!(token.text, ";" | "}"));
    let implementation = ["Serialize", "for", tokens[at + 1].text];

    attributes.any(|token| token.text == "Serialize")
        || (0..tokens.len()).any(|start| source::is_at(tokens, start, &implementation))
}

/// For each `Enum::Variant` in a file, the first version in quotes that follows it.
fn versions_of_arms(source: &Source) -> BTreeMap<Variant, String> {
    let literals: Vec<&str> = source.literals.lines().collect();
    let tokens = source.tokens_outside_tests();

    let mut versions = BTreeMap::new();
    for path in tokens.windows(3).filter(|path| path[1].text == "::") {
        let mut following = literals[path[2].line - 1..].iter().map(|line| line.trim());
        let Some(version) = following.find(|line| !line.is_empty()) else { continue };

        let variant = (path[0].text.to_owned(), path[2].text.to_owned());
        versions.entry(variant).or_insert_with(|| version.trim_matches('"').to_owned());
    }
    versions
}

#[cfg(test)]
mod tests {
    use super::*;

    const LISTED: &str = "Reply 0.4 first Done\nFault 0.4 first Old\n";

    /// The refusals if a status can have a new fault.
    fn refusals(lines: &str, arms: &str) -> Vec<String> {
        let sources = [
            Source::new("src/control.rs", "#[derive(Serialize)] enum Reply { Done(Box<Status>) }"),
            Source::new(
                "src/api.rs",
                "use crate::a::Fault; #[derive(Serialize)] struct Status { all: Vec<Fault> }",
            ),
            Source::new("src/a.rs", "#[derive(Serialize)] enum Fault { Old, New { page: Name } }"),
            Source::new("src/b.rs", "#[derive(Serialize)] enum Fault { InNoAnswer }"),
            Source::new(VERSIONS, arms),
        ];
        check(&sources, &format!("{LISTED}{lines}"))
    }

    #[test]
    fn a_nested_variant_needs_its_version() {
        let found = refusals("", "");
        assert!(found.len() == 1 && found[0].starts_with("Fault::New has no version"), "{found:?}");
        assert!(refusals("Fault 0.9 unsent New", "").is_empty());
        assert_eq!(refusals("Fault 0.9 first New", "").len(), 1);
        assert_eq!(refusals("Fault 0.9 unsent New Gone", "").len(), 1);
    }

    #[test]
    fn a_converted_variant_needs_its_arm() {
        let line = "Fault 0.9 converted New";
        assert_eq!(refusals(line, "").len(), 1);
        assert_eq!(refusals(line, "Fault::New { .. } => \"0.8.0\",").len(), 1);
        assert!(refusals(line, "Fault::New { .. } => \"0.9.0\",").is_empty());
    }
}
