//! The text of a search in names and their records.

use std::net::IpAddr;

/// What `--find` looks for. Upper and lower case are the same, and a whole address finds no longer address.
pub struct SearchText {
    /// In lower case. An address has its usual spelling.
    text: String,
    address: Option<IpAddr>,
}

impl SearchText {
    pub fn new(typed: &str) -> SearchText {
        // `fd00::` is an address too, but people mean the addresses that begin with it.
        let address = typed.parse::<IpAddr>().ok().filter(|_| !typed.ends_with(':'));
        let text = address.map_or_else(|| typed.to_lowercase(), |address| address.to_string());
        SearchText { text, address }
    }

    pub fn as_str(&self) -> &str {
        &self.text
    }

    /// Whether a text in lower case has a match.
    pub fn is_in(&self, text: &str) -> bool {
        let Some(address) = self.address else { return text.contains(&self.text) };

        let continues = |letter: char| match address {
            IpAddr::V4(_) => letter.is_ascii_digit(),
            IpAddr::V6(_) => letter.is_ascii_hexdigit(),
        };
        text.match_indices(&self.text).any(|(start, found)| {
            let after = &text[start + found.len()..];
            let has_further_group = address.is_ipv6() && after.starts_with(':');
            !text[..start].ends_with(continues)
                && !after.starts_with(continues)
                && !has_further_group
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_whole_address_finds_no_longer_address() {
        for (typed, text, expect) in [
            ("100.64.0.2", "100.64.0.2", true),
            ("100.64.0.2", "100.64.0.21", false),
            ("10.0.0.2", "110.0.0.2", false),
            ("10.0.0.2", "v=spf1 ip4:10.0.0.21 ip4:10.0.0.2 -all", true),
            ("100.64.0.", "100.64.0.21", true),
            ("FD00:0::2", "fd00::2", true),
            ("fd00::2", "fd00::2a", false),
            ("fd00::2", "fd00::2:1", false),
            ("fd00::", "fd00::2", true),
            ("NAS", "my-nas.lan.", true),
        ] {
            assert_eq!(SearchText::new(typed).is_in(text), expect, "{typed} in {text}");
        }
    }
}
