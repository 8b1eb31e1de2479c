//! Compares the versions of djdns programs.

/// Compares two versions by their numbers.
pub(crate) fn is_older(version: &str, than: &str) -> bool {
    let numbers = |version: &str| -> Vec<u64> {
        version.split(['.', '-', '+']).map_while(|part| part.parse().ok()).collect()
    };
    numbers(version) < numbers(than)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn versions_are_compared_by_their_numbers() {
        assert!(is_older("0.5.0", "0.5.1") && is_older("0.9.0", "0.10.0"));
        assert!(!is_older("0.5.0", "0.5.0") && !is_older("1.0.0-rc.1", "0.5.0"));
    }
}
