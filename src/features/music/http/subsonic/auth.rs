//! Signs players in: by a salted hash, a password, or an API key.

use data_encoding::{HEXLOWER, HEXLOWER_PERMISSIVE};
use md5::{Digest, Md5};

use super::query::{Query, SubsonicError, SubsonicResult};

/// The user that players sign in as.
pub const USER: &str = "djdns";

pub(super) fn sign_in(query: &Query, password: Option<&str>) -> SubsonicResult {
    let password =
        password.ok_or_else(|| SubsonicError::other("This node has no password for players"))?;
    if let Some(key) = query.get("apiKey") {
        if ["u", "p", "t", "s"].iter().any(|name| query.get(name).is_some()) {
            let words = "Multiple conflicting authentication mechanisms provided";
            return Err(SubsonicError(43, words.to_owned()));
        }
        return constant_time_eq(key, password)
            .then_some(())
            .ok_or(SubsonicError(44, "Invalid API key".into()));
    }
    let user = query.get("u").ok_or_else(|| SubsonicError::missing_parameter("u"))?;
    let is_right = match (query.get("t"), query.get("s"), query.get("p")) {
        (Some(token), Some(salt), _) => {
            let hash = Md5::digest([password.as_bytes(), salt.as_bytes()].concat());
            constant_time_eq(&token.to_ascii_lowercase(), &HEXLOWER.encode(&hash))
        }
        (_, _, Some(given)) => {
            let decoded = given.strip_prefix("enc:").map(|hex| {
                let bytes = HEXLOWER_PERMISSIVE.decode(hex.as_bytes());
                String::from_utf8(bytes.unwrap_or_default()).unwrap_or_default()
            });
            constant_time_eq(decoded.as_deref().unwrap_or(given), password)
        }
        _ => return Err(SubsonicError::missing_parameter("t and s, p, or apiKey")),
    };
    match is_right && user == USER {
        true => Ok(()),
        false => Err(SubsonicError(40, "Wrong username or password".to_owned())),
    }
}

/// Whether the parameters of a request sign it in.
pub(crate) fn has_password(query: &Query, password: &str) -> bool {
    sign_in(query, Some(password)).is_ok()
}

/// Compares in a time that does not depend on where the texts differ.
pub(crate) fn constant_time_eq(one: &str, other: &str) -> bool {
    let differing = one.bytes().zip(other.bytes()).fold(0, |sum, (a, b)| sum | (a ^ b));
    one.len() == other.len() && differing == 0
}
