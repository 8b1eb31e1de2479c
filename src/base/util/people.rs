//! The names by which all faces show keys.
//!
//! A person is shown by the name that she has chosen, unless the user has given her key a name. The first letters of the key are added
//! where keys have to be compared, and if the name is missing, is not in Latin letters, or looks like another name. If several keys on
//! this machine are members, each has the name of its key file.

use std::{
    borrow::Cow,
    collections::HashMap,
    fmt::{self, Formatter},
};

use crate::{
    key::{PublicKey, RawKey},
    limits::PEOPLE_TOLD_MAX,
    util::folding::fold_lookalikes,
};
use serde::{Deserialize, Serialize};

/// `Display` for data that has keys of people or machines.
pub trait DisplayWithNames {
    fn fmt_with_names(&self, f: &mut Formatter<'_>, people: &DisplayNames) -> fmt::Result;

    /// The text, with the reader's names for the keys.
    fn to_string_with_names(&self, people: &DisplayNames) -> String {
        fmt::from_fn(|f| self.fmt_with_names(f, people)).to_string()
    }
}

/// Implements `Display` as [`DisplayWithNames`] without names.
#[macro_export]
macro_rules! display_unnamed {
    ($($type:ty),+) => {$(
        impl std::fmt::Display for $type {
            fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                self.fmt_with_names(f, &$crate::util::people::DisplayNames::unnamed())
            }
        }
    )+};
}
pub use display_unnamed;

/// Names by key.
#[derive(Clone, Debug, Default)]
pub struct DisplayNames {
    names: HashMap<PublicKey, String>,
    /// Whether a key without a name is shown in full.
    has_whole_keys: bool,
}

/// A key that a member had, and her newest key.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct ReplacedKey {
    pub old: PublicKey,
    pub newest: PublicKey,
}

impl DisplayNames {
    /// The names of keys. Of several names of a key the first counts.
    pub fn new(names: impl IntoIterator<Item = (PublicKey, String)>) -> DisplayNames {
        let names = names.into_iter();
        let mut people = DisplayNames::default();
        people.names.reserve(names.size_hint().1.unwrap_or(0));

        for (key, name) in names {
            people.names.entry(key).or_insert(name);
        }
        people
    }

    /// For logs and JSON, which have no names.
    pub fn unnamed() -> DisplayNames {
        DisplayNames::default().with_full_keys()
    }

    /// Shows each key without a name in full.
    pub fn with_full_keys(self) -> DisplayNames {
        DisplayNames { has_whole_keys: true, ..self }
    }

    /// For a reader who knows only the names that people give themselves.
    pub fn from_chosen_names(names: impl Iterator<Item = (PublicKey, String)>) -> DisplayNames {
        let with_key = |(key, name): (PublicKey, String)| {
            let name = format!("{name} ({})", key.stub());
            (key, name)
        };
        DisplayNames::new(names.map(with_key)).shortened()
    }

    /// Removes the first letters of the key from each name that cannot be mistaken for another name.
    ///
    /// A name that a person has chosen comes as `ben (z6MkAbcd…)`, because several people can choose the same name.
    #[must_use]
    pub fn shortened(mut self) -> DisplayNames {
        // Among thousands, a reader cannot know every namesake.
        if self.names.len() >= PEOPLE_TOLD_MAX {
            return self;
        }
        let chosen =
            |stub: &str, name: &str| name.strip_suffix(&format!(" ({stub})")).map(str::to_owned);
        let mut uses: HashMap<String, usize> = HashMap::new();
        for (key, name) in &self.names {
            *uses
                .entry(fold_lookalikes(&chosen(&key.stub(), name).unwrap_or_else(|| name.clone())))
                .or_default() += 1;
        }
        // "ann and ben agreed" must not be the vote of one person.
        let has_other_name =
            |name: &str| name.split(' ').any(|word| word != name && uses.contains_key(word));
        for (key, name) in &mut self.names {
            let stub = key.stub();
            // Letters of other scripts can look like Latin letters. "You" stands for the user in sentences.
            let is_clear = |short: &String| {
                short.chars().all(|letter| letter < '\u{180}')
                    && !fold_lookalikes(short).split(' ').any(|word| word == "you")
                    && !has_other_name(&fold_lookalikes(short))
                    && uses.get(&fold_lookalikes(short)) == Some(&1)
            };
            if let Some(short) = chosen(&stub, name).filter(is_clear) {
                *name = short;
            }
        }
        self
    }

    /// Adds names for replaced keys. Such a name is marked, because a thief may have signed with that key.
    pub fn with_replaced_keys(&self, replaced: &[ReplacedKey]) -> Cow<'_, DisplayNames> {
        let mut people = Cow::Borrowed(self);
        for key in replaced {
            if self.known(&key.old).is_none()
                && let Some(name) = self.known(&key.newest)
            {
                people.to_mut().names.insert(key.old, format!("{name} (old key)"));
            }
        }
        people
    }

    /// [`DisplayNames::person`] of an unchecked key, or why the key is invalid.
    pub fn name_for_raw_key(&self, key: RawKey) -> String {
        PublicKey::admit(key).map_or_else(|refusal| refusal.to_string(), |key| self.person(&key))
    }

    /// The name of a key, for a sentence that never has a whole key.
    pub fn brief_name(&self, key: &PublicKey) -> String {
        self.known(key).map_or_else(|| key.stub(), str::to_owned)
    }

    /// The name of a key, or its first letters.
    pub fn person(&self, key: &PublicKey) -> String {
        match self.known(key) {
            Some(name) => name.to_owned(),
            None if self.has_whole_keys => key.to_string(),
            None => key.stub(),
        }
    }

    /// The name of a key, if it has one.
    pub fn known(&self, key: &PublicKey) -> Option<&str> {
        self.names.get(key).map(String::as_str)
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
        let rows =
            keys.iter().zip(names).map(|(key, name)| (*key, format!("{name} ({})", key.stub())));
        let people = DisplayNames::new(rows).shortened();
        assert_eq!(people.person(&keys[0]), "ben");
        for key in &keys[1..] {
            assert!(people.person(key).contains(&key.stub()));
        }
    }

    #[test]
    fn a_key_without_a_name_is_cut_or_whole() {
        let [ann, ben] = [1, 2].map(|n| SecretKey::from_seed(&[n; 32]).public());
        let people = DisplayNames::new([(ann, "ann".to_owned())]);
        let whole = people.clone().with_full_keys();
        assert_eq!([whole.person(&ann), whole.person(&ben)], ["ann".to_owned(), ben.to_string()]);
        assert_eq!(whole.brief_name(&ben), ben.stub());
        assert_eq!(people.person(&ben), ben.stub());
    }
}
