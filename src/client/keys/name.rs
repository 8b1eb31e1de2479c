//! The names that keys can have.

use djdns_base::key::PublicKey;

/// The longest name of a key, in characters (choice).
pub(super) const NAME_CHARS_MAX: usize = 64;

/// Whether a name is a valid file name and does not look like a key.
pub(super) fn is_valid_key_name(name: &str) -> bool {
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"._-".contains(&byte);

    (1..=NAME_CHARS_MAX).contains(&name.len())
        && !name.starts_with(['.', '-'])
        && name.bytes().all(is_plain)
        && PublicKey::parse(name).is_err()
}
