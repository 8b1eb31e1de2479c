//! Words that leave a sentence without a subject, and test names that are whole paragraphs.
//!
//! A sentence names its subject: a client, a peer, a participant, the operator. A test name says subject,
//! condition and result.

use super::source::Text;

/// The longest name of a test, in letters.
pub const TEST_NAME_MAX: usize = 50;

/// The files and folders that the rule reads.
pub const PLACES: [&str; 9] =
    [".ci", "CHANGELOG.md", "README.md", "benches", "docs", "pages", "src", "systemd", "tests"];

/// In two halves each, so that this file has none of them.
const WORDS: [&[&str]; 6] = [
    &[concat!("who", "ever")],
    &[concat!("some", "body")],
    &[concat!("any", "body")],
    &[concat!("no", "body")],
    &[concat!("th", "ose"), "who"],
    &[concat!("wh", "at"), "is", "said"],
];

/// Names and data rather than prose: the mailbox of the zones that RFC 6303 section 3 defines, two texts of
/// the demonstration's pages, whose ids follow from their contents, and a public field of `Settings`.
const DATA: [&str; 6] = [
    concat!("settings.no", "body"),
    concat!("pub no", "body:"),
    concat!("no", "body: nothing"),
    concat!("no", "body.invalid"),
    concat!("who", "ever you are, welcome"),
    concat!("some", "body plays here tonight"),
];

/// Refuses [`WORDS`] and long test names.
pub fn check(texts: &[Text]) -> Vec<String> {
    let words = texts.iter().flat_map(words).map(|found| found + ": name the subject instead");
    let too_long = |found| format!("{found}: a test name has at most {TEST_NAME_MAX} letters");
    words.chain(texts.iter().flat_map(long_names).map(too_long)).collect()
}

/// Each of [`WORDS`] in a text, with its place. Words may stand on two lines, or be parts of a name.
fn words(text: &Text) -> Vec<String> {
    let mut lower = text.text.to_lowercase();
    for data in DATA {
        lower = lower.replace(data, "");
    }
    let numbered = lower.lines().zip(1..);
    let all: Vec<(&str, usize)> = numbered
        .flat_map(|(line, number)| {
            line.split(|c: char| !c.is_alphanumeric()).map(move |word| (word, number))
        })
        .filter(|(word, _)| !word.is_empty())
        .collect();
    let found = (0..all.len()).flat_map(|at| {
        let all = &all[at..];
        WORDS
            .iter()
            .filter(move |words| {
                words.len() <= all.len() && words.iter().zip(all).all(|(word, (is, _))| word == is)
            })
            .map(move |words| format!("{}:{}: {}", text.path, all[0].1, words.join(" ")))
    });
    found.collect()
}

/// The test names over [`TEST_NAME_MAX`] in a Rust file, with their places.
fn long_names(text: &Text) -> Vec<String> {
    let mut is_test = false;
    let mut found = Vec::new();
    for (line, number) in text.text.lines().map(str::trim_start).zip(1..) {
        is_test |= line.starts_with("#[test]") || line.starts_with("#[tokio::test");
        let name = line.strip_prefix("async ").unwrap_or(line).strip_prefix("fn ");
        if let Some(name) = name.and_then(|rest| rest.split(['(', '<']).next())
            && std::mem::take(&mut is_test)
            && name.len() > TEST_NAME_MAX
        {
            found.push(format!("{}:{number}: {name}", text.path));
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn check_one(text: &str, expect: &[&str]) {
        let text = Text { path: "src/x.rs".to_owned(), text: text.to_owned() };
        assert_eq!([words(&text), long_names(&text)].concat(), expect);
    }

    #[test]
    fn words_are_found_in_any_case_and_over_lines() {
        let word = WORDS[0][0];
        check_one(&format!("a\n{} b", word.to_uppercase()), &[&format!("src/x.rs:2: {word}")]);
        check_one(&format!("fn {word}_calls()"), &[&format!("src/x.rs:1: {word}")]);
        let [first, second] = WORDS[4] else { unreachable!() };
        let expect = format!("src/x.rs:1: {first} {second}");
        check_one(&format!("// of {first}\n    // {second} call"), &[&expect]);
        check_one(&format!("{word}s; those whom; {}", DATA[0]), &[]);
    }

    #[test]
    fn only_names_of_tests_are_measured() {
        let long = "a".repeat(TEST_NAME_MAX + 1);
        check_one(&format!("#[test]\nfn {long}() {{}}"), &[&format!("src/x.rs:2: {long}")]);
        check_one(&format!("#[test]\nfn {}() {{}}\nfn {long}() {{}}", &long[1..]), &[]);
        let test = format!("#[tokio::test(x = 1)]\nasync fn {long}() {{}}");
        check_one(&test, &[&format!("src/x.rs:2: {long}")]);
    }
}
