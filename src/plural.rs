//! Writes counts and sizes in messages, in the singular or the plural.

use std::fmt::Display;

/// The form of a word or phrase that agrees with a count.
pub(crate) fn agree<'a>(count: impl TryInto<u8>, singular: &'a str, plural: &'a str) -> &'a str {
    if matches!(count.try_into(), Ok(1)) { singular } else { plural }
}

/// Formats a count with a noun that takes `s` in the plural: `1 page`, `2 pages`.
pub(crate) fn counted<N: TryInto<u8> + Display + Copy>(count: N, noun: &str) -> String {
    format!("{count} {noun}{}", agree(count, "", "s"))
}

/// A number of bytes, in a unit that people can compare.
pub(crate) fn size(bytes: u64) -> String {
    match bytes {
        bytes if bytes < 10 * 1024 => counted(bytes, "byte"),
        bytes if bytes < 10 * 1024 * 1024 => format!("{} KiB", bytes / 1024),
        bytes if bytes < 10 << 30 => format!("{} MiB", bytes >> 20),
        bytes => format!("{} GiB", bytes >> 30),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_count_of_one_is_singular() {
        assert_eq!(
            [0, 1, 2, 257].map(|n: u64| counted(n, "page")),
            ["0 pages", "1 page", "2 pages", "257 pages"]
        );
        assert_eq!((agree(1_usize, "is", "are"), agree(-1, "is", "are")), ("is", "are"));
    }
}
