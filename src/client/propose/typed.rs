//! Reads the records that people type, in the terminal and in the console.
//!
//! Every command reads them in the same way, with or without a terminal. Only zone files keep RFC 1035. In the page `mylab`:
//!
//! | typed target | means |
//! |---|---|
//! | `nas` or `nas.mylab` | `nas.mylab.` |
//! | `www.example.com` | `www.example.com.` |
//! | a URL, or an IP address | an error |
//!
//! A target with other letters than ASCII is stored in its `xn--` form.
//!
//! A record that could never be answered is refused: a record below a link, a record that a delegation (NS), a DNAME or the public DNS
//! hides, and an alias that points to itself. Addresses below a delegation are accepted, because resolvers need them as glue.

pub mod text;

use std::net::IpAddr;

use djdns_api::links::NewLink;
use djdns_base::util::{
    message::message,
    text_file::{LookAlike, look_alike},
};
use djdns_page::{
    entry::{Rdata, RecordSet},
    name::{Name, NameRefusal, Owner, to_ascii},
    rdata,
    rdata::Token,
    record::RecordType,
};

use self::text::TypedText;
use super::{entry, plan::EditPlan};
use crate::{Client, ClientError, Result, pages::file_format::is_reverse_zone};

/// Reads a record for `owner`, and checks that it can answer.
pub(crate) fn parse_checked_record(
    client: &mut Client,
    plan: &EditPlan,
    owner: &Owner,
    rtype: RecordType,
    words: &[String],
) -> Result<Rdata> {
    let data = parse_rdata_with_hints(client, rtype, words, &plan.page.name)?;
    check_record_can_answer(client, plan, owner, rtype, &data)?;
    Ok(data)
}

/// Reads the data of a record, and notes likely mistakes.
pub(crate) fn parse_rdata_with_hints(
    client: &Client,
    rtype: RecordType,
    words: &[String],
    page: &Name,
) -> Result<Rdata> {
    let words = qualify_targets(rtype, words, page)
        .map_err(|cause| ClientError::invalid(format!("invalid {rtype} data: {cause}")))?;
    if is_text(rtype, &words) {
        return noted_text(client, rtype, &words);
    }
    let data = entry::parse_rdata(rtype, &words, page)?;

    warn_of_lost_backslash(client, rtype, &words);
    if let Some(doubt) =
        rdata::tokens_of(&words).ok().and_then(|tokens| rdata::doubt(rtype, &tokens, page))
    {
        client.show_hint(doubt);
    }
    Ok(data)
}

/// Whether these words are a text, and not the generic form of RFC 3597.
pub fn is_text(rtype: RecordType, words: &[String]) -> bool {
    matches!(rtype, RecordType::TXT | RecordType::SPF)
        && words.first().is_some_and(|first| first != "\\#")
}

/// Reads a text, and tells the user if readers get another text.
pub fn noted_text(client: &Client, rtype: RecordType, words: &[String]) -> Result<Rdata> {
    let invalid = |refusal| ClientError::invalid(format!("invalid {rtype} data: {refusal}"));
    if let Some(refusal) = words.iter().find_map(|word| text::explain_ambiguous_escape(word)) {
        return Err(ClientError::invalid(refusal));
    }
    let text = TypedText::read(words).map_err(invalid)?;
    let data = text.data().map_err(invalid)?;

    if let Some(warning) = text.warning() {
        client.warn(warning);
    }
    if let Some(hint) = text.hint() {
        client.show_hint(hint);
    }
    Ok(data)
}

/// Other data than a text is read as in a zone file, which drops a backslash before a letter.
pub fn warn_of_lost_backslash(client: &Client, rtype: RecordType, words: &[String]) {
    let is_lost = |word: &&String| {
        let single = word.replace(r"\\", "");
        single.split('\\').skip(1).any(|after| after.starts_with(char::is_alphabetic))
    };
    if let Some(word) = words.iter().find(is_lost) {
        client.warn(
            message!("{rtype} data loses a backslash before a letter, as in `{word}`")
                .step("To keep a backslash, write it twice"),
        );
    }
}

/// A sentence may have any characters. But curly quotes around a text, or an odd space in `v=spf1 mx`, come from a word processor.
fn look_alike_in(rtype: RecordType, words: &[String]) -> Option<LookAlike> {
    let first_word = words.first()?.split(' ').next()?;
    if is_text(rtype, words) && !first_word.contains('=') {
        return look_alike(first_word.chars().next()?.to_string().as_bytes());
    }
    words.iter().find_map(|word| look_alike(word.as_bytes()))
}

/// Refuses a record that could never answer.
pub fn check_record_can_answer(
    client: &mut Client,
    plan: &EditPlan,
    owner: &Owner,
    rtype: RecordType,
    data: &Rdata,
) -> Result<()> {
    let is_own_name = |name: Name| name.wire().eq_ignore_ascii_case(&data.0);
    if let Some(obstacle) = plan.find_record_obstacle(client, owner, rtype)? {
        return Err(obstacle.into());
    }
    if rtype == RecordType::CNAME && owner.at(&plan.page.name).is_ok_and(is_own_name) {
        return Err(ClientError::invalid("an alias cannot point to itself"));
    }
    Ok(())
}

/// Checks the link in a PAGE record, and warns of texts in it or in a BEACON record that lead to no node.
pub(crate) fn check_link_and_beacons(
    client: &mut Client,
    plan: &EditPlan,
    owner: &Owner,
    rtype: RecordType,
    data: &Rdata,
) -> Result<()> {
    let set = RecordSet { rtype, ttl: 0, rdata: vec![data.clone()] };
    if let Some(link) = NewLink::in_records(&plan.page.name, owner, &[set]) {
        client.check_links(&plan.page.selector, vec![link])?;
    }
    entry::warn_of_invalid_beacons(client, rtype, data);
    Ok(())
}

/// The words of a record's data, with each target as a zone file has it.
pub fn qualify_targets(
    rtype: RecordType,
    words: &[String],
    page: &Name,
) -> Result<Vec<String>, String> {
    if let Some(found) = look_alike_in(rtype, words) {
        return Err(found.to_string());
    }

    let mut whole = Vec::new();
    let mut position = 0;
    for word in words {
        // The parser reports bad quotes, and reads the generic form.
        let Some(fields) = rdata::tokenize_fields(word) else { return Ok(words.to_vec()) };

        // From the last field on, so that the offsets of the earlier fields stay right.
        let mut word = word.clone();
        for (offset, Token { raw, quoted, at }) in fields.iter().enumerate().rev() {
            if rdata::is_name_field(rtype, position + offset)
                && let Some(name) = qualify_target(&String::from_utf8_lossy(raw), page)?
            {
                let start = at + usize::from(*quoted);
                word.replace_range(start..start + raw.len(), &name);
            }
        }
        position += fields.len().max(1);
        whole.push(word);
    }
    Ok(whole)
}

/// The whole name that a target means, with its final dot. `None` if the text is read as in a zone file.
fn qualify_target(text: &str, page: &Name) -> Result<Option<String>, String> {
    // Classless reverse zones have slashes in their names (RFC 2317).
    let is_reverse = text.contains('/')
        && (is_reverse_zone(page) || text.ends_with(".arpa."))
        && !text.contains("://");
    if text == "@" || text.contains('\\') || is_reverse {
        return Ok(None);
    }

    Ok(Some(parse_target_name(text, page)?.to_string()))
}

/// The name that a record points to. A name without a dot is in the page.
pub fn parse_target_name(text: &str, page: &Name) -> Result<Name, String> {
    if text.trim_end_matches('.').parse::<IpAddr>().is_ok() {
        return Err("enter a name, not an IP address. First add a name for the address".to_owned());
    }
    let ascii = to_ascii_host_name(text, false)?;
    let name = Name::parse(&ascii).map_err(explain_name_error)?;
    match ascii.contains('.') || name == *page {
        true => Ok(name),
        false => {
            Owner::parse(&ascii, page).and_then(|owner| owner.at(page)).map_err(explain_name_error)
        }
    }
}

/// A typed host name in ASCII. DNS allows any byte, but here other characters are typing errors.
pub fn to_ascii_host_name(text: &str, may_be_wildcard: bool) -> Result<String, String> {
    let ascii = to_ascii(text).map_err(explain_name_error)?;
    let is_allowed = |letter: char| letter.is_ascii_alphanumeric() || "-_.".contains(letter);
    match ascii.chars().find(|letter| !is_allowed(*letter)) {
        Some(letter) if !may_be_wildcard => {
            Err(format!("a name cannot have “{letter}”. Use letters, digits and hyphens"))
        }
        _ => Ok(ascii),
    }
}

pub fn explain_name_error(refusal: NameRefusal) -> String {
    match refusal {
        NameRefusal::EmptyLabel => {
            "a name cannot begin with a dot, or have two dots in a row".to_owned()
        }
        NameRefusal::LabelTooLong(_) => {
            "a name can have at most 63 characters between two dots".to_owned()
        }
        NameRefusal::NameTooLong => "the full name can have at most 253 characters".to_owned(),
        NameRefusal::Blank(_) => "a name cannot have spaces. Use a hyphen instead".to_owned(),
        NameRefusal::WebAddress(_, host) => {
            format!("enter only the name, without the rest of the web address: {host}")
        }
        other => other.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use djdns_api::text::change::diff::format_rdata;

    use super::*;

    fn read(record: &str) -> Option<String> {
        let page = Name::parse("mylab").unwrap();
        let (rtype, data) = record.split_once(' ').unwrap();
        let rtype = rtype.parse().unwrap();
        let words = qualify_targets(rtype, &[data.to_owned()], &page).ok()?;
        Some(format_rdata(rtype, &entry::parse_rdata(rtype, &words, &page).ok()?.0))
    }

    #[test]
    fn a_target_without_a_dot_is_in_the_page() {
        for (record, meant) in [
            ("CNAME nas.mylab", Some("nas.mylab.")),
            ("CNAME nas", Some("nas.mylab.")),
            ("CNAME bücher.mylab.", Some("xn--bcher-kva.mylab.")),
            ("MX 10 bücher", Some("10 xn--bcher-kva.mylab.")),
            ("CNAME @", Some("mylab.")),
            ("MX 10 mylab", Some("10 mylab.")),
            ("MX 0 .", Some("0 .")),
            ("SRV 1 2 3 nas.mylab", Some("1 2 3 nas.mylab.")),
            ("HTTPS 1 nas.mylab alpn=\"h2\"", read("HTTPS 1 nas alpn=h2").as_deref()),
            ("TXT see nas.mylab", Some("\"see nas.mylab\"")),
            ("CNAME https://www.example.com/", None),
        ] {
            assert_eq!(read(record).as_deref(), meant, "{record}");
        }
    }

    #[test]
    fn a_sentence_may_have_any_characters() {
        for text in ["at the “Red Lion”", "we 👨\u{200d}👩", "7\u{a0}pm"] {
            assert!(read(&format!("TXT {text}")).is_some(), "{text}");
        }
        for record in ["TXT “hello”", "TXT v=spf1\u{a0}mx", "CAA 0 issue example.org”"] {
            assert_eq!(read(record), None, "{record}");
        }
    }

    #[test]
    fn a_target_with_a_dot_is_a_whole_name() {
        assert_eq!(read("CNAME www.example.com").unwrap(), "www.example.com.");
        assert_eq!(read("CNAME 192.0.2.1"), None);
        assert_eq!(read("CNAME 10.0.0.1/admin"), None);
    }
}
