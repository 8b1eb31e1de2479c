//! A type is named by a noun, and not by a bare participle such as `Begun` or `Waiting`.

use super::source::{self, Source};

const TYPE_KEYWORDS: [&str; 5] = ["struct", "enum", "union", "trait", "type"];

/// The participles that end in neither "ed" nor "ing".
const IRREGULAR_PARTICIPLES: &str = "Begun Bound Broken Brought Built Caught Chosen Done Drawn Forgotten Found Frozen Given Gone \
    Grown Heard Held Hidden Kept Known Laid Left Lent Lost Made Meant Met Paid Said Seen Sent Shown Sought Spent Spoken Stolen \
    Stuck Taken Told Torn Undone Unknown Unseen Unsent Withdrawn Won Written";

/// Ordinary nouns that end like a participle.
const NOUNS: &str = "Binding Deed Encoding Feed Finding Greeting Keyring Lending Listing Mapping Seating Seed Setting Sighting Standing \
    Warning";

/// The types that the rustdoc of `djdns::client` shows keep their names.
const PROMISED: [&str; 6] =
    ["Admitted", "Connected", "Forwarding", "Restored", "Reverted", "Submitted"];

/// Refuses the types whose name is a single participle.
pub fn check(sources: &[Source]) -> Vec<String> {
    let mut refusals = Vec::new();
    for source in source::outside_tests(sources) {
        for window in source.tokens_outside_tests().windows(3) {
            let [before, keyword, name] = window else { continue };
            let is_promised = before.text == "pub" && PROMISED.contains(&name.text);

            if TYPE_KEYWORDS.contains(&keyword.text) && !is_promised && is_participle(name.text) {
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

    is_single_word
        && (is_regular || is_irregular)
        && !NOUNS.split_whitespace().any(|noun| noun == name)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn count_refusals(item: &str) -> usize {
        check(&[Source::new("src/x.rs", &format!("use std::fmt;\n{item}"))]).len()
    }

    #[test]
    fn a_participle_is_refused() {
        for item in
            ["struct Begun;", "pub(crate) enum Waiting {}", "type Signed = u8;", "pub struct Told;"]
        {
            assert_eq!(count_refusals(item), 1, "{item}");
        }
    }

    #[test]
    fn nouns_and_promised_types_are_accepted() {
        for item in ["struct SignedBeacon;", "enum Warning {}", "pub struct Submitted;"] {
            assert_eq!(count_refusals(item), 0, "{item}");
        }
    }
}
