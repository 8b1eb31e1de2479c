//! The names by which all faces show keys.

use std::collections::HashMap;

use super::sentence::Reader;
use crate::{
    control::{connections::stub, people},
    key::PublicKey,
    limits::PEOPLE_TOLD_MAX,
    util::folding::lookalike,
};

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

    /// For a reader who knows only the names that people give themselves.
    pub(crate) fn chosen(names: impl Iterator<Item = (String, String)>) -> People {
        let with_key = |(key, name): (String, String)| {
            let name = format!("{name} ({})", stub(&key));
            (key, name)
        };
        People::new(names.map(with_key)).shortened()
    }

    /// Removes the first letters of the key from each name that cannot be mistaken for another name.
    ///
    /// A name that a person has chosen comes as `ben (z6MkAbcd…)`, because several people can choose the same name.
    #[must_use]
    pub fn shortened(mut self) -> People {
        // The daemon's list of names may be cut.
        if self.names.len() >= PEOPLE_TOLD_MAX {
            return self;
        }
        let chosen =
            |stub: &str, name: &str| name.strip_suffix(&format!(" ({stub})")).map(str::to_owned);
        let mut uses: HashMap<String, usize> = HashMap::new();
        for (key, name) in &self.names {
            *uses
                .entry(lookalike(&chosen(&stub(key), name).unwrap_or_else(|| name.clone())))
                .or_default() += 1;
        }
        // "ann and ben agreed" must not be the vote of one person.
        let has_other_name =
            |name: &str| name.split(' ').any(|word| word != name && uses.contains_key(word));
        for (key, name) in &mut self.names {
            let stub = stub(key);
            // Letters of other scripts can look like Latin letters. "You" stands for the user in sentences.
            let is_clear = |short: &String| {
                short.chars().all(|letter| letter < '\u{180}')
                    && !lookalike(short).split(' ').any(|word| word == "you")
                    && !has_other_name(&lookalike(short))
                    && uses.get(&lookalike(short)) == Some(&1)
            };
            if let Some(short) = chosen(&stub, name).filter(is_clear) {
                self.stubs.entry(stub).and_modify(|known| {
                    if known == name {
                        known.clone_from(&short);
                    }
                });
                *name = short;
            }
        }
        self
    }

    /// The name of a key, or its first letters.
    pub fn name(&self, key: &str) -> String {
        self.names.get(key).cloned().unwrap_or_else(|| stub(key))
    }

    /// A reader who knows these names, and whom sentences do not address.
    pub fn reader(&self) -> Reader<'_> {
        Reader { people: self, own: None }
    }

    /// [`People::name`] of a checked key.
    pub fn person(&self, key: &PublicKey) -> String {
        self.name(&key.to_string())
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::key::SecretKey;

    #[test]
    fn only_a_clear_name_loses_its_key() {
        let names = ["ben", "Cleo", "cIeo", "\u{430}nn", "you", "dan and ben", "eve and you"];
        let keys = [1, 2, 3, 4, 5, 6, 7].map(|n| SecretKey::from_seed(&[n; 32]).public());
        let rows = keys
            .iter()
            .zip(names)
            .map(|(key, name)| (key.to_string(), format!("{name} ({})", key.stub())));
        let people = People::new(rows).shortened();
        assert_eq!(people.named(&format!("{} {}", keys[0], keys[0].stub())), "ben ben");
        for key in &keys[1..] {
            assert!(people.name(&key.to_string()).contains(&key.stub()));
        }
    }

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
