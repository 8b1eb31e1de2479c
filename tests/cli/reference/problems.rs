//! The page of problems, from the comments of `ProblemKind` and from the functions that give a problem its severity and its area.
//!
//! The header of src/api/problem.rs says how to write such a comment.

use std::collections::BTreeSet;

use djdns_api::problem::code::build_code;

use super::{
    find_between,
    markdown::{render_paragraph, render_table},
    read_source, repository_path,
};
use crate::cli::links::files;

const INTRODUCTION: &str = "\
# Problems

This page lists every problem that `djdns status`, the console and `/health` can report. The message of a problem has more details than
this list, such as the page, the cause and the exact command. [Status, logs and metrics](observing.md) says how to watch for problems.

Each heading is the problem's `code` in `djdns status --json`, which stays the same in later versions. Messages change. The metric
`djdns_problems` counts problems by two labels: the `severity`, and the `area`.

";

const ROOT_ENUM: &str = "ProblemKind";

/// The variants that programs may match, but that this version never reports.
const UNREPORTED_VARIANTS: [&str; 2] = ["OlderDaemon", "Foreign"];

#[derive(Clone)]
struct Variant {
    enum_name: String,
    name: String,
    /// The first sentence of its comment.
    meaning: String,
    remedy: Option<String>,
    /// The type in its parentheses, without its path and its `Box`.
    wrapped_type: Option<String>,
}

struct Problem {
    code: String,
    severity: String,
    area: String,
    meaning: String,
    remedy: String,
}

/// An arm of a `match` that returns a severity or an area.
struct MatchArm {
    /// With its guard.
    pattern: String,
    value: String,
}

struct Sources {
    files: Vec<String>,
    severity_arms: Vec<MatchArm>,
    area_arms: Vec<MatchArm>,
}

pub fn render_page() -> String {
    let sources = Sources::read();
    let problems = sources.list_problems(ROOT_ENUM, &[]);
    let mut page = INTRODUCTION.to_owned();

    let severities = sources.parse_enum("Severity").into_iter().rev();
    let rows = severities.map(|severity| [severity.name.to_lowercase(), severity.meaning]);
    page += &render_table(["severity", "meaning"], rows);

    let mut listed = 0;
    for area in sources.parse_enum("ProblemArea") {
        let name = area.name.to_lowercase();
        let mut of_area = Vec::from_iter(problems.iter().filter(|problem| problem.area == name));
        of_area.sort_by_key(|problem| &problem.code);
        listed += of_area.len();

        page += &format!("## Area `{name}`\n\n{}\n\n", area.meaning);
        page.extend(of_area.into_iter().map(render_problem));
    }

    assert_eq!(listed, problems.len(), "a problem has an unknown area");
    let codes = BTreeSet::from_iter(problems.iter().map(|problem| &problem.code));
    assert_eq!(
        codes.len(),
        problems.len(),
        "two problems have one code, or TOPICS lacks a variant"
    );
    page
}

fn render_problem(Problem { code, severity, meaning, remedy, .. }: &Problem) -> String {
    let text = render_paragraph(&format!("{meaning} Severity: {severity}."));
    format!(
        "### `{code}`

{text}{}",
        render_paragraph(remedy)
    )
}

impl Sources {
    fn read() -> Sources {
        let mut paths = files(&repository_path("src"));
        paths.retain(|path| path.extension().is_some_and(|ending| ending == "rs"));
        let problem_file = read_source(&repository_path("src/api/problem.rs"));

        Sources {
            files: paths.iter().map(|path| read_source(path)).collect(),
            severity_arms: parse_arms(&problem_file, "fn severity(&self)", "Severity::"),
            area_arms: parse_arms(&problem_file, "fn area(&self)", "ProblemArea::"),
        }
    }

    fn list_problems(&self, enum_name: &str, parents: &[Variant]) -> Vec<Problem> {
        let parent = parents.last();
        let mut problems = Vec::new();

        for variant in self.parse_enum(enum_name) {
            if enum_name == ROOT_ENUM && UNREPORTED_VARIANTS.contains(&variant.name.as_str()) {
                continue;
            }

            let Some(remedy) = variant.remedy.clone() else {
                let wrapped = variant.wrapped_type.as_ref();
                let wrapped = wrapped.unwrap_or_else(|| panic!("{} has no remedy", variant.name));
                let wrapped = wrapped.replace("OtherProblem", "InternalProblem");
                problems.extend(self.list_problems(&wrapped, &[parents, &[variant]].concat()));
                continue;
            };

            problems.push(Problem {
                code: build_code(
                    parents.iter().chain([&variant]).map(|variant| variant.name.as_str()),
                ),
                severity: self.evaluate_match(&self.severity_arms, &variant, parent),
                area: self.evaluate_match(&self.area_arms, &variant, parent),
                meaning: variant.meaning,
                remedy,
            });
        }

        problems
    }

    fn find_enum_file(&self, name: &str) -> &str {
        let declaration = format!("enum {name} {{\n");
        let mut found = self.files.iter().filter(|file| file.contains(&declaration));
        let file = found.next().unwrap_or_else(|| panic!("a variant with {name} has no remedy"));

        assert!(found.next().is_none(), "two enums are called {name}");
        file
    }

    fn parse_enum(&self, enum_name: &str) -> Vec<Variant> {
        let declaration = format!("enum {enum_name} {{\n");
        let body = find_between(self.find_enum_file(enum_name), &declaration, "\n}");
        let mut variants = Vec::new();
        let mut comment = Vec::new();

        for line in body.expect("an enum ends").lines().filter_map(|line| line.strip_prefix("    "))
        {
            if let Some(text) = line.strip_prefix("///") {
                comment.push(text.trim());
            } else if line.starts_with(char::is_uppercase) {
                variants.push(parse_variant(enum_name, line, &comment));
                comment.clear();
            }
        }

        variants
    }

    /// The value of the arm that a problem takes, or both values if that depends on its data.
    fn evaluate_match(
        &self,
        arms: &[MatchArm],
        variant: &Variant,
        parent: Option<&Variant>,
    ) -> String {
        let Some((arm, later_arms)) = arms.split_first() else { panic!("no arm is the default") };
        let otherwise = || self.evaluate_match(later_arms, variant, parent);
        let guard = find_between(&arm.pattern, " if problem.", "()");

        if arm.pattern == "_" {
            return arm.value.clone();
        }
        if find_after_name(&arm.pattern, variant).is_some() {
            return match guard {
                Some(_) => format!("{} or {}", arm.value, otherwise()),
                None => arm.value.clone(),
            };
        }

        let takes_all =
            match (parent.and_then(|parent| find_after_name(&arm.pattern, parent)), guard) {
                (Some(rest), None) => rest.starts_with("(_)"),
                (Some(rest), Some(method)) if rest.starts_with("(problem)") => {
                    let file = self.find_enum_file(&variant.enum_name);
                    let body = find_between(file, &format!("fn {method}("), "\n    }");
                    let mut words =
                        body.expect("a guard is beside its enum").split(is_outside_word);
                    words.any(|word| word == variant.name)
                }
                _ => false,
            };
        if takes_all { arm.value.clone() } else { otherwise() }
    }
}

fn is_outside_word(letter: char) -> bool {
    !letter.is_alphanumeric() && letter != '_'
}

fn parse_variant(enum_name: &str, line: &str, comment: &[&str]) -> Variant {
    let name = line.split(is_outside_word).next().unwrap_or_default();
    let paragraphs =
        Vec::from_iter(comment.split(|line| line.is_empty()).map(|lines| lines.join(" ")));
    assert!(!paragraphs[0].is_empty(), "{enum_name}::{name} has no comment");

    let sentence = paragraphs[0].split(". ").next().unwrap_or_default().trim_end_matches('.');
    let remedy = paragraphs.iter().find_map(|paragraph| paragraph.strip_prefix("Remedy: "));
    let fields = line[name.len()..].strip_prefix('(').unwrap_or_default();
    let wrapped_type = fields.split(is_outside_word).rfind(|word| !word.is_empty());

    Variant {
        enum_name: enum_name.to_owned(),
        name: name.to_owned(),
        meaning: format!("{}.", strip_rule_citation(sentence)),
        remedy: remedy.map(str::to_owned),
        wrapped_type: wrapped_type.map(str::to_owned),
    }
}

/// Removes rules of the protocol from the end of a sentence, where they stand in parentheses.
fn strip_rule_citation(sentence: &str) -> &str {
    match sentence.rsplit_once(" (") {
        Some((text, rules)) if !rules.contains(char::is_lowercase) => text,
        _ => sentence,
    }
}

/// The arms of the `match` in a method. The arms of an inner `match` count as its own, and arms that return a field are left out.
fn parse_arms(source: &str, method: &str, value_prefix: &str) -> Vec<MatchArm> {
    let body = find_between(source, method, "\n    }").expect("the method exists");
    let body = body.split_whitespace().collect::<Vec<_>>().join(" ");
    let mut rest = body.as_str();
    let mut arms = Vec::new();

    while let Some((before, after)) = rest.split_once(value_prefix) {
        let pattern = before.rsplit("=>").nth(1).expect("a value follows a pattern");
        let pattern = pattern.trim_start_matches([' ', ',', '}']).trim_end();
        let (value, later) = after.split_at(after.find(is_outside_word).unwrap_or(after.len()));
        arms.push(MatchArm { pattern: pattern.to_owned(), value: value.to_lowercase() });
        rest = later;
    }

    arms
}

/// The rest of a pattern after it has named a variant. Only the variants of [`ROOT_ENUM`] are written without their enum.
fn find_after_name<'a>(pattern: &'a str, variant: &Variant) -> Option<&'a str> {
    let is_root = variant.enum_name == ROOT_ENUM;
    let name = match is_root {
        true => variant.name.clone(),
        false => format!("{}::{}", variant.enum_name, variant.name),
    };

    let candidates = pattern.match_indices(&name).filter_map(|(at, _)| {
        let before = &pattern[..at];
        let rest = &pattern[at + name.len()..];
        let is_start = !is_root || before.is_empty() || before.ends_with(' ');
        (is_start && rest.chars().next().is_none_or(is_outside_word)).then_some(rest)
    });
    // An arm may name a variant several times, of which only one takes all of its values.
    candidates.max_by_key(|rest| rest.starts_with("(_)"))
}
