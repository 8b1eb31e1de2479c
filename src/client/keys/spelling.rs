//! Keys have plain file names, such as `cleo-2`. People are shown by the name that they typed, such as `Cléo`.

use djdns_base::{key::PublicKey, util::folding::fold};

use super::ring::StoredKey;

/// The name of a first key, if the user's name gives none.
pub(crate) const DEFAULT_KEY_NAME: &str = "me";

/// The name for a person's key: lower case, without accents, and with hyphens. It may be empty.
pub(crate) fn key_name_for(person: &str) -> String {
    let unaccented = |letter: char| match fold(letter.encode_utf8(&mut [0; 4])) {
        folded if folded.is_empty() => letter.to_string(),
        folded => folded,
    };
    hyphenate(&person.chars().map(unaccented).collect::<String>())
}

fn hyphenate(text: &str) -> String {
    let plain = |letter: char| if letter.is_ascii_alphanumeric() { letter } else { '-' };
    let name: String = text.to_lowercase().chars().map(plain).collect();
    name.trim_matches('-').to_owned()
}

/// Whether djdns would give this name to a key of this person. Version 0.4 wrote a hyphen for a letter with an accent.
pub(crate) fn is_named_after(key_name: &str, person: &str) -> bool {
    let is_number = |text: &str| text.bytes().all(|byte| byte.is_ascii_digit());
    let numbered = key_name.rsplit_once('-').filter(|(_, end)| is_number(end));

    [key_name_for(person), hyphenate(person)].iter().any(|derived| {
        let derived = if derived.is_empty() { DEFAULT_KEY_NAME } else { derived };
        key_name == derived || numbered.is_some_and(|(stem, _)| stem == derived)
    })
}

/// The names by which the user's own keys are shown. `chosen` are the names that members give themselves, by key.
///
/// A user with one key in her pages is shown by her chosen name, as on the machines of her friends. Among several such keys, a
/// key that the user has named otherwise keeps that name. No two keys get the same name.
pub(crate) fn own_key_display_names(
    keys: &[StoredKey],
    chosen: &[(PublicKey, String)],
) -> Vec<(PublicKey, String)> {
    let chosen_by = |key: &StoredKey| -> Vec<&String> {
        let key = key.file.public();
        chosen.iter().filter(|(other, _)| *other == key).map(|(_, name)| name).collect()
    };
    let is_one_person = keys.iter().filter(|key| !chosen_by(key).is_empty()).count() == 1;

    let mut names: Vec<(PublicKey, String)> = Vec::new();
    for key in keys {
        let public = key.file.public();
        let mut spelt = find_chosen_spelling(&public, &key.name, chosen);
        if spelt.is_none() && is_one_person {
            let own = chosen_by(key);
            let is_key_name = |name: &&String| keys.iter().any(|key| key.name == **name);
            spelt =
                own.first().filter(|_| !own.iter().any(is_key_name)).map(|name| (*name).clone());
        }
        let free = spelt.filter(|name| names.iter().all(|(_, taken)| taken != name));
        names.push((public, free.unwrap_or_else(|| key.name.clone())));
    }
    names
}

/// The name that a key's person has chosen, if the key is named after it.
pub(crate) fn find_chosen_spelling(
    key: &PublicKey,
    key_name: &str,
    chosen: &[(PublicKey, String)],
) -> Option<String> {
    let mut names = chosen.iter().filter(|(other, _)| other == key).map(|(_, name)| name);
    names.find(|name| *name != key_name && is_named_after(key_name, name)).cloned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_is_named_after_its_person() {
        assert_eq!(["Cléo", "Ben B.", "李雷"].map(key_name_for), ["cleo", "ben-b", ""]);

        for key_name in ["cleo", "cleo-2", "cl-o", "cl-o-2"] {
            assert!(is_named_after(key_name, "Cléo"), "{key_name}");
        }
        assert!(is_named_after("me", "李雷"));
        assert!(!is_named_after("work", "Cléo") && !is_named_after("ann", "Annie"));
    }
}
