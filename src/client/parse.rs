//! Parses names, ids, durations and vote power as users type them.

use std::time::Duration;

use djdns_api::draft::PageSelector;
use djdns_base::{time, util::pasted};
use djdns_governance::limits::BASIS_POINTS;
use djdns_page::{
    limits::TOTAL_POWER_MAX,
    name::{Name, NameRefusal, to_ascii},
};
use percent_encoding::percent_decode_str;
use url::Url;

/// The fewest digits that may stand for a whole id.
pub const PREFIX_DIGITS_MIN: usize = 6;

/// Reads an absolute domain name, in any script.
///
/// # Errors
/// Any [`NameRefusal`].
pub fn parse_name(text: &str) -> Result<Name, NameRefusal> {
    Name::parse(&to_ascii(text)?)
}

/// [`parse_name`], also from a URL in a browser's address bar.
pub fn parse_name_or_url(text: &str) -> Result<Name, NameRefusal> {
    let url = Url::parse(text).ok();
    let Some(host) = url.as_ref().and_then(Url::host_str) else { return parse_name(text) };
    // The host of a scheme such as ssh comes percent-encoded.
    let host = percent_decode_str(host).decode_utf8_lossy();
    parse_name(host.strip_suffix(".localhost").unwrap_or(&host))
}

/// The name of a person or a machine, without what keyboards and spreadsheets add: quotes, other spaces and apostrophes, NFD.
pub fn normalize_typed_name(text: &str) -> String {
    let text = text.trim().trim_end_matches([',', ';']).trim_matches(['"', '“', '”', '„']);
    let plain = text.trim().replace(['’', '‘'], "'").replace(['\u{a0}', '\u{202f}'], " ");
    unicode_normalization::UnicodeNormalization::nfc(plain.as_str()).collect()
}

/// Reads a page selector: a name, or digits of a page id. The node decides whether the page exists.
///
/// # Errors
/// Any [`NameRefusal`].
pub fn parse_page_selector(text: &str) -> Result<PageSelector, NameRefusal> {
    // Short ids look like names, in which a final dot and `_` count.
    let is_name = text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"._-".contains(&byte));
    if let Some(id) = parse_id_prefix(text).ok().filter(|id| !is_name || id.len() == 64) {
        return Ok(id);
    }
    let text = to_ascii(text)?;
    Name::parse(&text)?;
    Ok(text)
}

/// Reads the first digits of an id.
///
/// # Errors
/// A message for the user.
pub fn parse_id_prefix(text: &str) -> Result<String, String> {
    let code = pasted::code(text);
    // Only a whole id is wrapped. Otherwise these may be two ids.
    let is_one = code.len() == 64 || text.contains(&code) || text.split_whitespace().count() == 1;
    let digits = is_one && code.bytes().all(|byte| byte.is_ascii_hexdigit());
    match code.len() {
        0 => Err(invalid_id_message(text)),
        1..PREFIX_DIGITS_MIN if digits => {
            Err(format!("`{text}` is too short: give at least {PREFIX_DIGITS_MIN} digits"))
        }
        PREFIX_DIGITS_MIN..=64 if digits => Ok(code.to_ascii_lowercase()),
        _ => Err(invalid_id_message(text)),
    }
}

fn invalid_id_message(text: &str) -> String {
    format!("`{text}` is not an id: expected {PREFIX_DIGITS_MIN} to 64 digits 0-9 a-f")
}

/// Splits `KEY[=POWER]`; the power is 1 unless it is given.
///
/// # Errors
/// A message for the user.
pub fn parse_key_and_power(text: &str) -> Result<(String, u32), String> {
    let Some((key, power)) = text.rsplit_once('=') else { return Ok((text.to_owned(), 1)) };
    Ok((key.to_owned(), parse_power(power)?))
}

/// Reads the power of a participant.
pub(crate) fn parse_power(power: &str) -> Result<u32, String> {
    match power.parse::<u32>() {
        Ok(power) if (1..=TOTAL_POWER_MAX).contains(&u64::from(power)) => Ok(power),
        _ => Err(format!(
            "`{power}` is not a power: expected a whole number from 1 to {TOTAL_POWER_MAX}, the limit for \
             all participants of a page together"
        )),
    }
}

/// Reads a percentage with up to two decimals, such as `33.3` or `60%`, and returns it in basis points.
///
/// # Errors
/// A message for the user.
pub fn parse_percentage(text: &str) -> Result<u16, String> {
    let digits = text.strip_suffix('%').map_or(text, str::trim_end);
    let (whole, decimals) = digits.split_once('.').unwrap_or((digits, ""));
    let points = format!("{whole}{decimals:0<2}");
    let is_number = !whole.is_empty()
        && decimals.len() <= 2
        && points.bytes().all(|byte| byte.is_ascii_digit());
    match points.parse::<u32>().ok().filter(|points| is_number && *points > 0) {
        Some(points) => u16::try_from(points)
            .ok()
            .filter(|points| *points <= BASIS_POINTS)
            .ok_or_else(|| format!("{digits} % is more than your whole vote")),
        None => Err(format!(
            "`{text}` is not a share: expected a percentage above 0 with up to two decimals, such as 33.3"
        )),
    }
}

/// Reads a duration: `90s`, `30m`, `6h`, `1d`.
///
/// # Errors
/// A message for the user.
pub fn parse_duration(text: &str) -> Result<Duration, String> {
    time::span(text).filter(|seconds| *seconds > 0).map(Duration::from_secs).ok_or_else(|| {
        format!(
            "`{text}` is not a duration: expected a number with its unit, such as 90s, 30m, 6h or 1d"
        )
    })
}

/// Writes a duration in the largest unit that needs no fraction.
pub fn format_duration(seconds: u64) -> String {
    djdns_base::util::plural::format_in_whole_unit(
        seconds,
        &[("d", 86_400), ("h", 3600), ("m", 60)],
        "s",
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ids_may_be_shortened_to_six_digits_and_no_further() {
        let check = |text: &str, expect: Option<&str>| {
            assert_eq!(parse_id_prefix(text).ok().as_deref(), expect, "{text}");
        };
        check("abcde", None);
        check("ABCDEF", Some("abcdef"));
        check("abcdefg", None);
        check(&"a".repeat(64), Some(&"a".repeat(64)));
        check(&"a".repeat(65), None);
        check("", None);
    }

    #[test]
    fn pasted_ids_are_cleaned_and_names_are_not() {
        let id = "0123456789abcdef".repeat(4);
        for text in crate::pasted_forms::list_forms(&id) {
            assert_eq!(
                (parse_id_prefix(&text), parse_page_selector(&text)),
                (Ok(id.clone()), Ok(id.clone())),
                "{text}"
            );
        }
        assert_eq!(parse_id_prefix("“abcdef12”.").as_deref(), Ok("abcdef12"));
        assert_eq!(parse_page_selector("“abc\u{200b}def12”").as_deref(), Ok("abcdef12"));
        assert!(parse_id_prefix("abcdef 123456").is_err());
        for name in ["facade.", "_facade"] {
            assert_eq!(parse_page_selector(name).as_deref(), Ok(name));
        }
    }

    #[test]
    fn names_in_any_script_become_a_labels() {
        assert_eq!(parse_name("Bücher.ct").unwrap().to_string(), "xn--bcher-kva.ct.");
        assert_eq!(parse_page_selector(".").as_deref(), Ok("."));
        assert!(
            parse_page_selector(&"a".repeat(64)).is_ok(),
            "a whole page id is no name and names a page"
        );
        assert!(parse_page_selector("a..b").is_err());
    }

    #[test]
    fn a_url_stands_for_its_host() {
        for text in [
            "bücher.ct",
            "http://Bücher.ct.LOCALHOST:8055/a?b",
            "https://ann:secret@bücher.ct",
            "ssh://ann@bücher.ct",
        ] {
            assert_eq!(parse_name_or_url(text), Name::parse("xn--bcher-kva.ct"), "{text}");
        }
        assert!(parse_name_or_url("https://").is_err());
    }
}
