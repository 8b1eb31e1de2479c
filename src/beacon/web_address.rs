//! The https address at which a node accepts QUIC in a WebSocket (N17).

use std::{fmt, str::FromStr};

use http::Uri;
use serde::{Deserialize, Serialize};

use crate::limits::WEB_ADDRESS_BYTES_MAX;

/// The path of an address that names none.
pub const DEFAULT_PATH: &str = "/.well-known/djdns";
/// Begins the word in an invitation. Another link in the pasted text is not taken for it.
const WORD_PREFIX: &str = "WEB:";

/// Has no credentials, no query, and no character that a shell or a terminal interprets.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct WebAddress(Uri);

impl WebAddress {
    /// Whether a text is meant as a URL, valid or not.
    pub fn looks_like_url(text: &str) -> bool {
        text.split_once("://")
            .is_some_and(|(scheme, _)| scheme.trim().bytes().all(|c| c.is_ascii_alphabetic()))
    }

    /// With the port and the path.
    pub fn uri(&self) -> &Uri {
        &self.0
    }

    pub fn host(&self) -> &str {
        self.0.host().unwrap_or_default().trim_matches(['[', ']'])
    }

    pub fn port(&self) -> u16 {
        self.0.port_u16().unwrap_or(443)
    }

    /// The host, and the port unless it is the default.
    pub fn authority(&self) -> String {
        let host = self.0.host().unwrap_or_default();
        if self.port() == 443 { host.to_owned() } else { format!("{host}:{}", self.port()) }
    }

    /// Its word in an invitation.
    pub fn to_invitation_word(&self) -> String {
        self.to_string().replacen("https://", WORD_PREFIX, 1)
    }

    /// Finds the address in a text with an invitation.
    pub fn find_in_text(text: &str) -> Option<WebAddress> {
        let is_word = |word: &&str| {
            word.get(..WORD_PREFIX.len()).is_some_and(|head| head.eq_ignore_ascii_case(WORD_PREFIX))
        };
        let word = text.split(|c| !is_allowed_char(c)).find(is_word)?;
        format!("https://{}", word[WORD_PREFIX.len()..].trim_end_matches('.')).parse().ok()
    }
}

fn is_allowed_char(c: char) -> bool {
    c.is_ascii_alphanumeric() || "-._/:[]".contains(c)
}

/// Signed beacons hold this text, so all nodes must read it alike. The crate `url` would refuse the host `a.1`, turn `127.1` into
/// `127.0.0.1`, and resolve `..` in a path.
impl FromStr for WebAddress {
    type Err = String;

    fn from_str(text: &str) -> Result<WebAddress, String> {
        // The text may have a password, so the error does not repeat it.
        let invalid = || {
            "this is not the web address of a node\nWrite https://club.example, if needed with a port and a path".to_owned()
        };
        let (scheme, rest) = text.trim().split_once("://").ok_or_else(invalid)?;
        let is_secure = ["https", "wss"].contains(&scheme.to_ascii_lowercase().as_str());
        if !is_secure || text.len() > WEB_ADDRESS_BYTES_MAX || !rest.chars().all(is_allowed_char) {
            return Err(invalid());
        }

        let (authority, path) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
        let has_port = authority.contains(':') && !authority.ends_with(']');
        let port = if has_port { "" } else { ":443" };
        let path = if path.len() > 1 { path } else { DEFAULT_PATH };
        let uri: Uri = format!("https://{}{port}{path}", authority.to_ascii_lowercase())
            .parse()
            .map_err(|_| invalid())?;

        let is_whole = uri.port_u16() > Some(0) && uri.host().is_some_and(|host| !host.is_empty());
        is_whole.then_some(WebAddress(uri)).ok_or_else(invalid)
    }
}

impl fmt::Display for WebAddress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "https://{}", self.authority())?;
        if self.0.path() != DEFAULT_PATH {
            f.write_str(self.0.path())?;
        }
        Ok(())
    }
}

impl TryFrom<String> for WebAddress {
    type Error = String;

    fn try_from(text: String) -> Result<WebAddress, String> {
        text.parse()
    }
}

impl From<WebAddress> for String {
    fn from(address: WebAddress) -> String {
        address.to_string()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// N17 accepts: a web address in an invitation.
    #[test]
    fn an_address_survives_an_invitation() {
        for text in [
            "https://club.example",
            "https://club.example:8443/Peers",
            "https://[2001:db8::1]",
            "https://a.1",
            "https://127.1/a/../b",
        ] {
            let address: WebAddress = text.parse().unwrap();
            assert_eq!(address.to_string(), text);
            let mail = format!(
                "See https://other.example and run `djdns join DJDNS:X {}`.",
                address.to_invitation_word()
            );
            assert_eq!(WebAddress::find_in_text(&mail), Some(address));
        }
    }

    /// N17 refuses: other URLs.
    #[test]
    fn only_plain_https_is_an_address() {
        for text in [
            "http://a",
            "https://",
            "https://u:p@a",
            "https://a:0",
            "https://a:x",
            "https://a/$(x)",
            "https://a?b",
        ] {
            assert!(text.parse::<WebAddress>().is_err(), "{text}");
        }
    }
}
