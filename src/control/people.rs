//! Shows people by name where sentences of the daemon have their keys, and notifies them of their removal.

use serde::{Deserialize, Serialize};

/// A page in which a key no longer takes part.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Removed {
    pub page: String,
    /// The operation, its author, and when it became final.
    pub id: String,
    pub by: String,
    pub time: u64,
    /// The reason that the author gave; may be empty.
    pub reason: String,
    /// The key that took its place, if the operation replaced it.
    #[serde(default)]
    pub replaced_by: Option<String>,
}

/// A sentence with its keys replaced, as far as `name` knows them. It gets each word without the punctuation after it.
///
/// Commands between backticks stay as they are, because they need a key that works.
pub fn named(sentence: &str, name: impl Fn(&str) -> Option<String>) -> String {
    let word = |word: &str| {
        let bare = word.trim_end_matches([',', ';', ':']);
        name(bare).map_or_else(|| word.to_owned(), |name| name + &word[bare.len()..])
    };
    let part = |(n, part): (usize, &str)| match n % 2 {
        0 => part.split(' ').map(word).collect::<Vec<_>>().join(" "),
        _ => part.to_owned(),
    };
    sentence.split('`').enumerate().map(part).collect::<Vec<_>>().join("`")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_known_words_are_replaced() {
        let name = |word: &str| (word == "did:key:z1").then(|| "cleo (z1…)".to_owned());
        assert_eq!(named("start did:key:z1, did:key:z2;", name), "start cleo (z1…), did:key:z2;");
        let command = "`remove did:key:z1 --as ann`: did:key:z1";
        assert_eq!(named(command, name), "`remove did:key:z1 --as ann`: cleo (z1…)");
    }
}
