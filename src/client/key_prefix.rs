//! Public keys that are named by their first letters, as tables show them.
//!
//! Only known keys are found: those of this user, of the demonstration, and of the node. Any other key
//! has to be typed in full.
//!
//! A name such as `alice` means the user's own key with that name, and the demonstration's key only if she has none.

use djdns_api::{control::calls, error::action::ActionError};
use djdns_base::{
    key::{PublicKey, STUB_CHARS},
    util::{message::message, plural::join_displayed, sort::CompactSort},
};

use super::{
    Client, ClientError, Result,
    keys::ring::{Keyring, StoredKey},
};

/// Keys that an ambiguous prefix lists in its refusal (choice: a line).
const AMBIGUOUS_KEYS_LISTED_MAX: usize = 5;

/// The typed text as a prefix of a key's short form, if it is one.
///
/// A prefix has at least as many letters as tables show: a few letters can be chosen when a key is made,
/// so that a shorter prefix could name a forged key.
pub fn parse_key_prefix(text: &str) -> Option<&str> {
    let text = text.strip_prefix("did:key:").unwrap_or(text);
    let text = text.strip_suffix('…').unwrap_or(text);
    let is_word = text.bytes().all(|byte| byte.is_ascii_alphanumeric());
    (is_word && text.starts_with("z6Mk") && text.len() >= STUB_CHARS).then_some(text)
}

/// The refusal of a key prefix with too few letters; `None` for any other text.
pub(crate) fn prefix_too_short_error(text: &str) -> Option<ClientError> {
    let letters = text.strip_prefix("did:key:").unwrap_or(text);
    let letters = letters.strip_suffix('…').unwrap_or(letters);
    let is_word = letters.bytes().all(|byte| byte.is_ascii_alphanumeric());
    let is_short = is_word && letters.starts_with("z6Mk") && letters.len() < STUB_CHARS;
    is_short.then(|| {
        ClientError::invalid(
            message!("`{text}` has {} letters, too few to identify a key", letters.len())
                .step(format!("Give at least {STUB_CHARS} letters, as shown in tables")),
        )
    })
}

/// The one known key with the typed prefix. `None` when the text is no prefix of a key.
///
/// # Errors
/// When no known key has the prefix, or several have it.
pub(crate) fn find_known_key(client: &mut Client, text: &str) -> Result<Option<PublicKey>> {
    let Some(prefix) = parse_key_prefix(text) else { return Ok(None) };
    let node = client.call(calls::FindKeys { prefix: prefix.to_owned() })?;
    let own = Keyring::open(client)?.load_all()?.0.into_iter().map(|stored| stored.file.public());
    let demo = djdns_demo::participants().map(|(_, key)| key);
    let known = node.into_iter().chain(own).chain(demo);
    let mut known: Vec<PublicKey> =
        known.filter(|key| key.short_form().starts_with(prefix)).collect();
    known.sort_compact();
    known.dedup();
    match &known[..] {
        [] => Err(ActionError::UnknownKeyPrefix { prefix: prefix.to_owned() }.into()),
        [one] => {
            client.show_note(format!("`{prefix}` is {one}"));
            Ok(Some(*one))
        }
        several => Err(ClientError::refused(
            message!("`{prefix}` matches {} keys", several.len())
                .cause(format!(
                    "They include {}",
                    join_displayed(several.iter().take(AMBIGUOUS_KEYS_LISTED_MAX), ", ")
                ))
                .step("Give more letters"),
        )),
    }
}

/// The one key of this user with the typed prefix.
///
/// # Errors
/// As [`Keyring::load_all`].
pub(crate) fn find_own_key(ring: &Keyring, text: &str) -> Result<Option<StoredKey>> {
    let Some(prefix) = parse_key_prefix(text) else { return Ok(None) };
    let mut keys = ring.load_all()?.0;
    keys.retain(|stored| stored.file.public().short_form().starts_with(prefix));
    Ok(keys.pop().filter(|_| keys.is_empty()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_prefix_has_as_many_letters_as_tables_show() {
        let key = djdns_base::key::SecretKey::from_seed(&[9; 32]).public();
        let whole = key.short_form();
        let check = |text: &str, expect: Option<usize>| {
            assert_eq!(parse_key_prefix(text), expect.map(|chars| &whole[..chars]), "{text}");
        };
        check(&key.stub(), Some(STUB_CHARS));
        check(&format!("did:key:{}", key.stub()), Some(STUB_CHARS));
        check(&whole[..STUB_CHARS - 1], None);
        check(&whole[..STUB_CHARS], Some(STUB_CHARS));
        check(&whole[..20], Some(20));
        check("alice", None);
        check("z6Mk.ff.ct.page", None);
        check("", None);
    }

    #[test]
    fn a_prefix_with_too_few_letters_is_refused() {
        let check = |text: &str, expect: bool| {
            let said = prefix_too_short_error(text).map(|error| error.to_string());
            assert_eq!(said.is_some(), expect, "{text}");
            assert!(said.is_none_or(|said| said.contains("Give at least 12")), "{text}");
        };
        check("z6MkpmkP", true);
        check("z6MkpmkP…", true);
        check("did:key:z6MkpmkP", true);
        check("z6MkpmkPabcd", false);
        check("z6Mk.ff.ct", false);
        check("alice", false);
    }
}
