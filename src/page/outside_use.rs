//! Decides whether a name has a meaning outside the pages, so that no page takes it over unnoticed (T2).
//!
//! Such a page hides the real names on this machine, and on every device that uses it as a nameserver. So that needs
//! consent, unless a page is already trusted for such a name above it.
//! `connect` and `mcp` never make a machine trust a page. `status` marks these pages, in JSON with
//! `replaced_names`.
//!
//! Sites below such a name can never have https, and renaming a page needs every member. So `found` and the console say that before they
//! found the page.

use super::{icann, name::Name};

/// Top-level labels that belong to this machine, to local networks or to other naming systems (RFC 6761, 6762, 7686,
/// 9476, and ICANN's reservation of `internal`).
pub const RESERVED_TLDS: [&str; 12] = [
    "alt",
    "corp",
    "example",
    "home",
    "internal",
    "invalid",
    "lan",
    "local",
    "localdomain",
    "localhost",
    "onion",
    "test",
];

/// The use of a name outside the pages.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OutsideUse {
    /// It is at or below a top-level domain of the public DNS.
    Public,
    /// It is at or below a label of [`RESERVED_TLDS`], or `arpa.`, which has `home.arpa.` and the reverse zones.
    Special,
}

impl OutsideUse {
    /// `None` for the root, and for a name that only pages have.
    pub fn for_name(name: &Name) -> Option<OutsideUse> {
        let top = name.labels().next_back()?;
        if top == b"arpa" || RESERVED_TLDS.iter().any(|label| label.as_bytes() == top) {
            return Some(OutsideUse::Special);
        }
        icann::is_delegated(top).then_some(OutsideUse::Public)
    }

    /// The rest of a sentence that begins with the name.
    pub fn describe_use(self) -> &'static str {
        match self {
            OutsideUse::Public => "also exists in the public DNS",
            OutsideUse::Special => "is a special name of local networks or the public DNS",
        }
    }

    /// The names that a page replaces.
    pub fn describe_replaced_names(self) -> &'static str {
        match self {
            OutsideUse::Public => "public names",
            OutsideUse::Special => "local and public names",
        }
    }
}

/// Whether a name is in the tree of reverse lookups.
pub fn is_reverse_zone(name: &Name) -> bool {
    name.labels().next_back().is_some_and(|top| top == b"arpa")
        && name.labels().all(|label| label != b"home")
}

/// Whether djdns can make certificates for the names below a name. Without them, only `djdns open` leads to a site.
pub fn allows_https(name: &Name) -> bool {
    let Some(top) = name.labels().next_back() else { return true };
    OutsideUse::for_name(name).is_none()
        && str::from_utf8(top).is_ok_and(is_tld_accepted_by_browsers)
}

/// Whether browsers accept a host name that ends in this label, which is in lower case.
pub fn is_tld_accepted_by_browsers(label: &str) -> bool {
    let is_host_character = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-';
    let is_host_label = (1..=63).contains(&label.len())
        && label.chars().all(is_host_character)
        && !label.starts_with('-')
        && !label.ends_with('-');
    // The URL Standard reads a host that ends in a number as an IPv4 address.
    let is_number = match label.strip_prefix("0x") {
        Some(digits) => digits.chars().all(|c| c.is_ascii_hexdigit()),
        None => label.chars().all(|c| c.is_ascii_digit()),
    };
    is_host_label && !is_number
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_name_of_its_own_allows_https() {
        let allows = |name| allows_https(&Name::parse(name).unwrap());
        assert!([".", "ourclub", "home.ct"].into_iter().all(allows));
        assert!(!["home", "lan", "family", "our.club", "1984", "a_b"].into_iter().any(allows));
    }

    #[test]
    fn public_and_special_names_are_recognized() {
        for name in ["org", "example.org", "WWW.Example.CO.UK.", "club", "xn--p1ai"] {
            assert_eq!(
                OutsideUse::for_name(&Name::parse(name).unwrap()),
                Some(OutsideUse::Public),
                "{name}"
            );
        }
        let reverse = ["1.168.192.in-addr.arpa", "8.8.in-addr.arpa", "d.f.ip6.arpa"];
        for name in ["lan", "nas.lan", "home.arpa", "local", "djdns.alt"].into_iter().chain(reverse)
        {
            assert_eq!(
                OutsideUse::for_name(&Name::parse(name).unwrap()),
                Some(OutsideUse::Special),
                "{name}"
            );
        }
        for name in [".", "ourclub", "ff.ct", "org.ct", "lan.ourclub"] {
            assert_eq!(OutsideUse::for_name(&Name::parse(name).unwrap()), None, "{name}");
        }
    }
}
