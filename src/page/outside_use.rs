//! Decides whether a name has a meaning outside the pages, so that no page takes it over unnoticed (T2).

use super::{icann, name::Name};

/// Top-level labels that belong to this machine, to local networks or to other naming systems (RFC 6761, 6762, 7686,
/// 9476, and ICANN's reservation of `internal`).
pub(crate) const RESERVED: [&str; 12] = [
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
pub(crate) enum OutsideUse {
    /// It is at or below a top-level domain of the public DNS.
    Public,
    /// It is at or below a label of [`RESERVED`], or `arpa.`, which has `home.arpa.` and the reverse zones.
    Special,
}

impl OutsideUse {
    /// `None` for the root, and for a name that only pages have.
    pub(crate) fn of(name: &Name) -> Option<OutsideUse> {
        let top = name.labels().next_back()?;
        if top == b"arpa" || RESERVED.iter().any(|label| label.as_bytes() == top) {
            return Some(OutsideUse::Special);
        }
        icann::is_delegated(top).then_some(OutsideUse::Public)
    }

    /// [`OutsideUse::of`] for a name in a report.
    pub(crate) fn of_text(name: &str) -> Option<OutsideUse> {
        OutsideUse::of(&Name::parse(name).ok()?)
    }

    /// The rest of a sentence that begins with the name.
    pub(crate) fn fact(self) -> &'static str {
        match self {
            OutsideUse::Public => "also exists in the public DNS",
            OutsideUse::Special => "is a special name of local networks or the public DNS",
        }
    }

    /// The names that a page replaces.
    pub(crate) fn names(self) -> &'static str {
        match self {
            OutsideUse::Public => "public names",
            OutsideUse::Special => "local and public names",
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn public_and_special_names_are_recognized() {
        for name in ["org", "example.org", "WWW.Example.CO.UK.", "club", "xn--p1ai"] {
            assert_eq!(OutsideUse::of_text(name), Some(OutsideUse::Public), "{name}");
        }
        let reverse = ["1.168.192.in-addr.arpa", "8.8.in-addr.arpa", "d.f.ip6.arpa"];
        for name in ["lan", "nas.lan", "home.arpa", "local", "djdns.alt"].into_iter().chain(reverse)
        {
            assert_eq!(OutsideUse::of_text(name), Some(OutsideUse::Special), "{name}");
        }
        for name in [".", "ourclub", "ff.ct", "org.ct", "lan.ourclub"] {
            assert_eq!(OutsideUse::of_text(name), None, "{name}");
        }
    }
}
