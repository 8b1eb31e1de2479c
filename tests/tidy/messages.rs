//! A message names a command or an option only as such a piece of a step, and the manual has each code.
//!
//! The console shows facts and causes to people who have no terminal, and JSON gives the commands of steps as data.

use super::source::{Source, is_word, outside_tests};

/// The macros and functions whose text becomes a fact, a cause or the words of a step.
const MESSAGE_MAKERS: [&str; 10] = [
    "message!",
    "step!",
    ".step",
    ".cause",
    "refused",
    "not_found",
    "unreachable",
    "invalid",
    ".warn",
    ".show_hint",
];

/// A string literal outside tests.
struct Literal {
    text: String,
    line: usize,
    /// The open brackets around it, the outermost first, each with the word before it.
    brackets: Vec<(String, char)>,
}

/// Refuses a command in a fact, a cause or the words of a step. An option may only be the subject of a fact, or stand in a
/// usage error, because then the user has typed it.
pub fn check_commands(sources: &[Source]) -> Vec<String> {
    let mut refusals = Vec::new();
    for source in outside_tests(sources) {
        for Literal { text, line, brackets } in find_literals(source) {
            let is_inside = |name: &str| brackets.iter().any(|(word, _)| word == name);
            let is_piece = brackets
                .array_windows()
                .any(|[(outer, _), (_, bracket)]| outer == "step!" && matches!(bracket, '[' | '{'));
            if is_piece || !MESSAGE_MAKERS.into_iter().any(is_inside) {
                continue;
            }

            let has_command = text.contains("`djdns ") || text.contains("`sudo ");
            // The arguments of any other function are not words yet.
            let is_words = brackets.last().is_some_and(|(word, _)| {
                word.is_empty() || word == "format!" || MESSAGE_MAKERS.contains(&word.as_str())
            });
            let is_typed = is_inside("invalid") || is_about_option(&text) && !is_inside(".step");
            if has_command || is_words && has_option(&text) && !is_typed {
                let remedy = "make the command or the option a piece of `step!`";
                refusals.push(format!("{}:{line}: {remedy}", source.path));
            }
        }
    }
    refusals
}

/// Refuses a code that none of these pages of the manual has.
pub fn check_codes(sources: &[Source], manual: &str) -> Vec<String> {
    let mut refusals = Vec::new();
    for source in outside_tests(sources) {
        for Literal { text, line, brackets } in find_literals(source) {
            let is_code = brackets.last().is_some_and(|(word, _)| word == ".with_code");
            if is_code && !manual.contains(&text.replace('"', "`")) {
                let path = &source.path;
                refusals.push(format!("{path}:{line}: add {text} to docs/reference/scripts.md"));
            }
        }
    }
    refusals
}

fn is_about_option(text: &str) -> bool {
    text.trim_start_matches(['"', '`']).trim_start_matches("the value of ").starts_with("--")
}

fn has_option(text: &str) -> bool {
    let mut words = text.split([' ', '`', '"', '(']).filter_map(|word| word.strip_prefix("--"));
    words.any(|name| name.starts_with(|first: char| first.is_ascii_lowercase()))
}

fn find_literals(source: &Source) -> Vec<Literal> {
    let wanted = source.literals_outside_tests();
    let wanted: Vec<&str> = wanted.lines().collect();
    let mut found: Vec<Literal> = Vec::new();
    let mut brackets = Vec::new();
    let mut word = String::new();
    let mut line = 1;
    let mut is_in_literal = false;

    // The three texts have the same characters in the same places, apart from the blanked ones.
    let letters = source.text.chars().zip(source.literals.chars()).zip(source.comments.chars());
    for ((letter, in_literals), in_comments) in letters {
        line += usize::from(letter == '\n');
        if letter.is_whitespace() || letter == in_comments {
            word.clear();
            if let Some(literal) = found.last_mut().filter(|_| is_in_literal) {
                literal.text.push(' ');
            }
        } else if letter == in_literals {
            if !is_in_literal {
                found.push(Literal { text: String::new(), line, brackets: brackets.clone() });
            }
            found.last_mut().expect("one was just added").text.push(letter);
            is_in_literal = true;
        } else {
            is_in_literal = false;
            match letter {
                '(' | '[' | '{' => brackets.push((word.clone(), letter)),
                ')' | ']' | '}' => drop(brackets.pop()),
                _ => {}
            }
            if is_word(letter) || letter == '!' && !word.is_empty() {
                word.push(letter);
            } else {
                word.clear();
                word.extend((letter == '.').then_some('.'));
            }
        }
    }

    found.retain(|literal| wanted.get(literal.line - 1).is_some_and(|line| !line.is_empty()));
    for literal in &mut found {
        literal.text.truncate(literal.text.trim_end().len());
    }
    found
}

#[test]
fn a_command_outside_the_pieces_of_a_step_is_refused() {
    let count = |code: &str| check_commands(&[Source::new("src/cli/a.rs", code)]).len();
    for wrong in [
        r#"message!("it is off: see `djdns status`")"#,
        r#"message!("it is off"; "Add --yes")"#,
        r#"m.cause(format!("run `sudo {}`", line))"#,
        r#"m.step("Run `djdns serve`")"#,
        r#"step!("Run `djdns serve` or " ["djdns open"])"#,
        r#"Failure::refused(format!("choose one with --as"))"#,
    ] {
        assert_eq!(count(wrong), 1, "{wrong}");
    }
    for right in [
        r#"message!("it is off").step(step!("Run " ["djdns serve --restart"] " or add " {"--yes"}))"#,
        r#"ClientError::invalid("--peer needs an address")"#,
        r#"client.warn("--ending has no effect on a zone file")"#,
        r#"tracing::warn!("see `djdns status`") // message!("`djdns status`")"#,
        "#[cfg(test)]\nconst A: Message = message!(\"see `djdns status`\");",
    ] {
        assert_eq!(count(right), 0, "{right}");
    }
}

#[test]
fn a_code_that_the_manual_lacks_is_refused() {
    let sources = [Source::new("src/a.rs", r#"m.with_code("no-key")"#)];
    assert_eq!(check_codes(&sources, "| `no-key` |").len(), 0);
    assert_eq!(check_codes(&sources, "| `no-keys` |").len(), 1);
}
