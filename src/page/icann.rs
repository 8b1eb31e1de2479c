//! List of the top-level domains in the public DNS, so that no page replaces one unnoticed.
//!
//! The list is a copy from the day that its first line gives. Later changes of the root zone are not in it.
//! `djdns_dns::View` decides what follows for a name.

use std::{collections::HashSet, sync::LazyLock};

use foldhash::quality::RandomState;

/// Whether ICANN delegates this top-level label (lower case, without its length octet).
pub fn is_delegated(label: &[u8]) -> bool {
    DELEGATED_TLDS.contains(label)
}

static DELEGATED_TLDS: LazyLock<HashSet<&[u8], RandomState>> =
    LazyLock::new(|| delegated_tlds().map(str::as_bytes).collect());

/// All delegated top-level labels, sorted.
pub fn delegated_tlds() -> impl Iterator<Item = &'static str> {
    include_str!("icann.txt").lines().filter(|line| !line.starts_with('#'))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_list_is_sorted_and_has_only_labels() {
        assert!(delegated_tlds().is_sorted_by(|a, b| a < b));
        let is_label = |text: &&str| {
            let fine = |b: u8| b.is_ascii_lowercase() || b.is_ascii_digit() || b == b'-';
            (2..=63).contains(&text.len()) && text.bytes().all(fine)
        };
        assert!(delegated_tlds().all(|text| is_label(&text)));
        assert!(DELEGATED_TLDS.len() > 1400, "{}", DELEGATED_TLDS.len());
    }

    #[test]
    fn delegated_labels_are_listed_and_reserved_ones_not() {
        for label in ["com", "org", "de", "arpa", "ck", "music", "xn--p1ai", "zw", "aaa"] {
            assert!(is_delegated(label.as_bytes()), "{label}");
        }
        for label in ["ct", "onion", "local", "alt", "test", "invalid", "localhost", "", "co.uk"] {
            assert!(!is_delegated(label.as_bytes()), "{label}");
        }
    }
}
