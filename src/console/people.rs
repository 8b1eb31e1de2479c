//! The names by which the console shows keys.

use std::collections::HashMap;

use crate::{control::people, key::PublicKey};

/// Names by key.
#[derive(Clone, Debug, Default)]
pub struct People {
    names: HashMap<String, String>,
    /// The same by the first letters of the keys, as sentences have them.
    stubs: HashMap<String, String>,
}

impl People {
    /// The names of keys, each `did:key:…`. Of several names of a key the first counts.
    pub fn new(names: impl IntoIterator<Item = (String, String)>) -> People {
        let mut people = People::default();
        for (key, name) in names {
            people.stubs.entry(stub(&key)).or_insert_with(|| name.clone());
            people.names.entry(key).or_insert(name);
        }
        people
    }

    /// The name of a key, or its first letters.
    pub fn name(&self, key: &str) -> String {
        self.names.get(key).cloned().unwrap_or_else(|| stub(key))
    }

    /// The name of a key, if it has one.
    pub fn known(&self, key: &str) -> Option<&str> {
        self.names.get(key).map(String::as_str)
    }

    /// Names in a line.
    pub fn names(&self, keys: &[String]) -> String {
        keys.iter().map(|key| self.name(key)).collect::<Vec<_>>().join(", ")
    }

    /// A sentence with names in place of its keys.
    pub fn named(&self, sentence: &str) -> String {
        people::named(sentence, |word| match word.ends_with('…') {
            true => self.stubs.get(word).cloned(),
            false => word.starts_with("did:key:").then(|| self.name(word)),
        })
    }
}

fn stub(key: &str) -> String {
    PublicKey::parse(key).map_or_else(|_| key.to_owned(), |key| key.stub())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::key::SecretKey;

    #[test]
    fn sentences_have_names_in_place_of_keys() {
        let [ann, ben] = [1, 2].map(|n| SecretKey::from_seed(&[n; 32]).public());
        let people = People::new([(ann.to_string(), "ann".to_owned())]);
        let said = people.named(&format!("add {ann}, {}; ask {ben}", ann.stub()));
        assert_eq!(said, format!("add ann, ann; ask {}", ben.stub()));
        assert_eq!(
            people.names(&[ann.to_string(), ben.to_string()]),
            format!("ann, {}", ben.stub())
        );
    }
}
