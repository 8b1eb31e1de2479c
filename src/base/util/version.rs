//! Compares the versions of djdns programs.

use std::cmp::Ordering;

/// Compares two versions by their major and minor numbers.
pub fn compare_minor_versions(version: &str, other: &str) -> Ordering {
    let numbers = |version: &str| -> Vec<u64> {
        version.split('.').take(2).map_while(|part| part.parse().ok()).collect()
    };
    numbers(version).cmp(&numbers(other))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn versions_are_compared_by_their_numbers() {
        assert!(compare_minor_versions("0.9.0", "0.10.0").is_lt());
        assert!(compare_minor_versions("0.10.0", "0.10.1").is_eq());
        assert!(compare_minor_versions("1.0.0-rc.1", "0.10.0").is_gt());
    }
}
