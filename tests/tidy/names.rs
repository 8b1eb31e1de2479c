//! A type that other crates cannot see is named by a noun, and not by a bare participle such as `Begun` or `Waiting`.
//!
//! Public types are promised, and keep their names.

use super::source::{self, Source};

const TYPE_KEYWORDS: [&str; 5] = ["struct", "enum", "union", "trait", "type"];

/// The participles that end in neither "ed" nor "ing".
const IRREGULAR_PARTICIPLES: &str = "Begun Bound Broken Brought Built Caught Chosen Done Drawn Forgotten Found Frozen Given Gone \
    Grown Heard Held Hidden Kept Known Laid Left Lent Lost Made Meant Met Paid Said Seen Sent Shown Sought Spent Spoken Stolen \
    Stuck Taken Told Torn Undone Unknown Unseen Unsent Withdrawn Won Written";

/// Ordinary nouns that end like a participle.
const NOUNS: [&str; 9] =
    ["Binding", "Encoding", "Feed", "Finding", "Keyring", "Listing", "Seed", "Setting", "Warning"];

/// Refuses the private types whose name is a single participle.
pub fn check(sources: &[Source]) -> Vec<String> {
    let mut refusals = Vec::new();
    for source in source::outside_tests(sources) {
        for window in source.tokens_outside_tests().windows(3) {
            let [before, keyword, name] = window else { continue };
            let is_private_type = TYPE_KEYWORDS.contains(&keyword.text) && before.text != "pub";

            if is_private_type && is_participle(name.text) {
                let place = format!("{}:{}", source.path, name.line);
                refusals.push(format!("{place}: name the type {} by a noun", name.text));
            }
        }
    }
    refusals
}

fn is_participle(name: &str) -> bool {
    let is_single_word = name.chars().filter(char::is_ascii_uppercase).count() == 1;
    let is_regular = name.ends_with("ed") || name.ends_with("ing");
    let is_irregular = IRREGULAR_PARTICIPLES.split_whitespace().any(|word| word == name);

    is_single_word && (is_regular || is_irregular) && !NOUNS.contains(&name)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn count_refusals(item: &str) -> usize {
        check(&[Source::new("src/x.rs", &format!("use std::fmt;\n{item}"))]).len()
    }

    #[test]
    fn a_private_participle_is_refused() {
        for item in ["struct Begun;", "pub(crate) enum Waiting {}", "type Signed = u8;"] {
            assert_eq!(count_refusals(item), 1, "{item}");
        }
    }

    #[test]
    fn nouns_and_public_types_are_accepted() {
        for item in ["struct SignedBeacon;", "enum Warning {}", "pub struct Told;"] {
            assert_eq!(count_refusals(item), 0, "{item}");
        }
    }
}
