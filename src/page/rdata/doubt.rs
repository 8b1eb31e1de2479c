//! Finds record data that is valid, and that people rarely mean.

use std::net::IpAddr;

use super::{Token, schema, schema::RdataFieldKind};
use crate::{icann, name::Name, record::RecordType};

/// Says what the data of a record means where its text suggests something else. `origin` completes relative names.
pub fn doubt(rtype: RecordType, data: &[Token<'_>], origin: &Name) -> Option<String> {
    match rtype {
        // Most records of a large file.
        RecordType::A | RecordType::AAAA => None,
        RecordType::TXT | RecordType::SPF => warn_about_joined_strings(data),
        _ => {
            let fields = schema::fields_for_type(rtype)?.iter().zip(data);
            let names = fields.filter(|(field, _)| matches!(field.kind, RdataFieldKind::Name));
            names.filter_map(|(_, token)| of_target(str::from_utf8(token.raw).ok()?, origin)).next()
        }
    }
}

/// Says what a relative name means if it looks like an absolute one, since it ends in the origin itself, or like a typing
/// error.
pub fn of_owner(text: &str, origin: &Name) -> Option<String> {
    // Reverse zones have slashes (RFC 2317).
    let odd = text.bytes().find(|octet| {
        matches!(octet, b',' | b';' | b':' | b'"' | b'\'' | b'`' | b'@' | b'(' | b')' | b'<' | b'>')
    });
    if let Some(odd) = odd.filter(|_| text != "@" && !text.contains('\\')) {
        let odd = char::from(odd);
        return Some(format!("`{text}` contains `{odd}`, which is not valid in a host name"));
    }
    // A large file has millions of names, of which few end in the letter of the origin.
    let [.., last, 0] = origin.wire() else { return None };
    if !text.as_bytes().last()?.eq_ignore_ascii_case(last) {
        return None;
    }
    let own = origin.to_string();
    let own = own.strip_suffix('.').filter(|own| !own.is_empty())?;
    let at = text.len().checked_sub(own.len())?;
    let is_below = at == 0 || text.as_bytes()[at - 1] == b'.';
    let is_its = is_below && text.as_bytes()[at..].eq_ignore_ascii_case(own.as_bytes());
    is_its.then(|| warn_about_relative_name(text, origin))
}

/// Says what the name of a server, or of an origin, means if its text suggests something else.
pub(crate) fn of_target(text: &str, origin: &Name) -> Option<String> {
    let bare = text.strip_suffix('.').unwrap_or(text);
    if text.contains("://") {
        return Some(format!("`{text}` is a web address, but a server name is expected"));
    }
    if bare.parse::<IpAddr>().is_ok() {
        return Some(format!("`{bare}` is an IP address, but a server name is expected"));
    }
    if bare != text || origin.is_root() {
        return None;
    }
    // Names of subdomains end in a label like `com` less often than dots are forgotten.
    let is_public = text
        .rsplit_once('.')
        .is_some_and(|(_, last)| icann::is_delegated(last.to_ascii_lowercase().as_bytes()));
    is_public.then(|| warn_about_relative_name(text, origin)).or_else(|| of_owner(text, origin))
}

fn warn_about_relative_name(text: &str, origin: &Name) -> String {
    format!(
        "`{text}` has no final dot, so it means `{text}.{origin}`. For the absolute name write `{text}.`"
    )
}

/// Words that become strings of their own, although one text was meant: the strings are joined without blanks.
fn warn_about_joined_strings(data: &[Token<'_>]) -> Option<String> {
    let is_word = |token: &Token<'_>| {
        !token.quoted
            && token.raw.len() < WORD_BYTES_MAX
            && !token.raw.contains(&b' ')
            && token.raw != b"\\#"
    };
    if data.len() < 2 || !data.iter().all(is_word) {
        return None;
    }
    let strings: Vec<Vec<u8>> = data.iter().map(|token| token.raw.to_vec()).collect();
    Some(joining_hint(&strings))
}

/// Shows the text that readers make of several strings.
pub fn joining_hint(strings: &[Vec<u8>]) -> String {
    let text = String::from_utf8_lossy_owned(strings.concat());
    let short: String = text.chars().take(WORD_BYTES_MAX).collect();
    let more = if short == text { "" } else { "…" };
    let count = strings.len();
    format!(
        "these {count} strings are joined without spaces, as `{short}{more}`: put the text in quotes"
    )
}

/// Octets that a word of a text has at most; keys in several strings are longer (choice).
pub const WORD_BYTES_MAX: usize = 64;

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rdata::token;

    fn check(page: &str, record: &str, expect: Option<&str>) {
        let (rtype, data) = record.split_once(' ').unwrap();
        let tokens = token::tokenize_line(data).unwrap();
        let said = doubt(rtype.parse().unwrap(), &tokens, &Name::parse(page).unwrap());
        assert_eq!(said.is_some(), expect.is_some(), "{record}: {said:?}");
        let said = said.unwrap_or_default();
        assert!(said.contains(expect.unwrap_or_default()), "{record}: {said}");
    }

    #[test]
    fn targets_that_look_absolute_are_doubted() {
        check("club.lab", "CNAME shops.example.org", Some("means `shops.example.org.club.lab.`"));
        check("club.lab", "CNAME shops.example.org.", None);
        check("club.lab", "MX 10 mail.Club.lab", Some("means `mail.Club.lab.club.lab.`"));
        check("club.lab", "SRV 0 0 5060 club.lab", Some("means `club.lab.club.lab.`"));
        check("club.lab", "CNAME web.eu-west", None);
        check("club.lab", "CNAME myclub.lab", None);
        check("club.lab", "CNAME web", None);
        check(".", "CNAME shops.example.org", None);
    }

    #[test]
    fn addresses_are_no_names() {
        check("ct", "MX 10 192.0.2.1", Some("`192.0.2.1` is an IP address"));
        check("ct", "CNAME 192.0.2.1.", Some("is an IP address"));
        check("ct", "CNAME 2001:db8::1", Some("is an IP address"));
        check("ct", "CNAME https://example.org", Some("is a web address"));
        check("ct", "A 192.0.2.1", None);
        check("2.0.192.in-addr.arpa", "CNAME 1.0/25", None);
    }

    #[test]
    fn odd_owners_are_doubted() {
        let said = |text: &str| of_owner(text, &Name::parse("ct").unwrap());
        for odd in ["www:80", "www,", "admin@example", "'www'"] {
            assert!(
                said(odd).is_some_and(|said| said.contains("not valid in a host name")),
                "{odd}"
            );
        }
        for fine in ["@", "www", "*.www", "_sip._tcp", "0/25", "a\\.b", "a\\@b"] {
            assert_eq!(said(fine), None, "{fine}");
        }
    }

    #[test]
    fn a_text_without_quotes_is_doubted() {
        check(
            "ct",
            "TXT v=spf1 mx ~all",
            Some("these 3 strings are joined without spaces, as `v=spf1mx~all`"),
        );
        check("ct", "TXT \"v=spf1 mx\" ~all", None);
        check("ct", "TXT v=spf1", None);
        check("ct", &format!("TXT {} {}", "a".repeat(200), "b".repeat(200)), None);
        check("ct", "TXT \\# 2 0161", None);
    }
}
