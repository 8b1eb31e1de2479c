//! Writes counts, lists, sizes and percentages in messages.

use std::fmt::Display;

/// The form of a word or phrase that agrees with a count.
pub fn singular_or_plural<'a>(
    count: impl TryInto<u8>,
    singular: &'a str,
    plural: &'a str,
) -> &'a str {
    if matches!(count.try_into(), Ok(1)) { singular } else { plural }
}

/// Formats a count with a noun that takes `s` in the plural: `1 page`, `2 pages`.
pub fn format_count<N: TryInto<u8> + Display + Copy>(count: N, noun: &str) -> String {
    format!("{count} {noun}{}", singular_or_plural(count, "", "s"))
}

/// The items with a separator between them.
pub fn join_displayed(items: impl IntoIterator<Item: Display>, separator: &str) -> String {
    to_strings(items).join(separator)
}

/// The text of each item.
pub fn to_strings(items: impl IntoIterator<Item: Display>) -> Vec<String> {
    items.into_iter().map(|item| item.to_string()).collect()
}

/// A number of bytes, in a unit that people can compare.
pub fn size(bytes: u64) -> String {
    match bytes {
        bytes if bytes < 10 * 1024 => format_count(bytes, "byte"),
        bytes if bytes < 10 * 1024 * 1024 => format!("{} KiB", bytes / 1024),
        bytes if bytes < 10 << 30 => format!("{} MiB", bytes >> 20),
        bytes => format!("{} GiB", bytes >> 30),
    }
}

/// A number in the largest of these units that needs no fraction, or else with the ending `smallest`.
pub fn format_in_whole_unit(number: u64, units: &[(&str, u64)], smallest: &str) -> String {
    let unit = units.iter().find(|(_, unit)| number > 0 && number.is_multiple_of(*unit));
    let (ending, unit) = unit.copied().unwrap_or((smallest, 1));
    format!("{}{ending}", number / unit)
}

/// A limit of bytes, without a fraction.
pub fn format_exact_byte_size(bytes: u64) -> String {
    format_in_whole_unit(
        bytes,
        &[(" GiB", 1 << 30), (" MiB", 1 << 20), (" KiB", 1 << 10)],
        " bytes",
    )
}

/// Basis points without trailing zeros: `70 %`, `12.5 %`.
pub fn format_percent(basis_points: impl Into<u32>) -> String {
    format!("{} %", f64::from(basis_points.into()) / 100.0)
}

/// Progress in thousandths, rounded down to a whole percentage.
pub fn format_progress_percent(thousandths: u32) -> String {
    format_percent(thousandths / 10 * 100)
}

/// Basis points with two decimals, for columns: `70.00 %`, `12.50 %`.
pub fn format_padded_percent(basis_points: impl Into<u32>) -> String {
    format!("{:.2} %", f64::from(basis_points.into()) / 100.0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sizes_have_a_fitting_unit() {
        assert_eq!([999, 20_000, 11 << 20].map(size), ["999 bytes", "19 KiB", "11 MiB"]);
        assert_eq!(
            [1000, 1 << 20, 3 << 30].map(format_exact_byte_size),
            ["1000 bytes", "1 MiB", "3 GiB"]
        );
    }

    #[test]
    fn percentages_keep_every_basis_point() {
        let shares = [7000_u16, 1250, 5];
        assert_eq!(shares.map(format_percent), ["70 %", "12.5 %", "0.05 %"]);
        assert_eq!(shares.map(format_padded_percent), ["70.00 %", "12.50 %", "0.05 %"]);
    }

    #[test]
    fn only_a_count_of_one_is_singular() {
        assert_eq!(
            [0, 1, 2, 257].map(|n: u64| format_count(n, "page")),
            ["0 pages", "1 page", "2 pages", "257 pages"]
        );
        assert_eq!(
            (singular_or_plural(1_usize, "is", "are"), singular_or_plural(-1, "is", "are")),
            ("is", "are")
        );
    }
}
