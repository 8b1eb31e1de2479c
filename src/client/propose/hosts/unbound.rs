//! Reads the local names in the settings of Unbound (unbound.conf(5)).
//!
//! The file is a row of words, in which the ends of lines mean nothing: a line may have several options, and a value may follow on the
//! next line.

use std::{collections::BTreeMap, net::IpAddr};

use djdns_base::util::{sort::CompactSort, text_file};
use djdns_page::{name::Name, rdata, record::RecordType};

use super::{
    list::{LineFault, ListRecord, NameList, RdataField, Reach, parse_name, with_ancestors},
    omissions::OmissionReason,
};
use crate::pages::file_format::{is_option_name, is_reverse_zone, parse_address};

/// The other options of Unbound 1.17 that give names, give them only to some clients, or refer to further files.
const UNREAD_OPTIONS: [&str; 13] = [
    "access-control-tag-data",
    "dynlib-file",
    "include",
    "include-toplevel",
    "interface-tag-data",
    "local-zone-override",
    "local-zone-tag",
    "master",
    "primary",
    "python-script",
    "response-ip-data",
    "url",
    "zonefile",
];

/// An option, without its colon, and its values.
struct Setting<'a> {
    line: usize,
    option: &'a str,
    /// With their quotes.
    values: Vec<&'a str>,
}

/// What a `local-zone` does with its `local-data`.
#[derive(Clone, Copy, PartialEq, Eq)]
enum ZoneKind {
    Ordinary,
    /// Every name gets the records of the zone's own name.
    Redirect,
    /// No name gets any record.
    Closed,
}

pub(super) fn read_settings(list: &mut NameList, text: &str, page: &Name) -> Result<(), LineFault> {
    let mut zones = BTreeMap::new();
    let mut records = Vec::new();
    let mut pointers = Vec::new();
    let mut is_in_view = false;
    for Setting { line, option, values } in split_settings(text) {
        list.line = line;
        match option {
            "server" | "view" => is_in_view = option == "view",
            "local-data" | "local-data-ptr" if is_in_view => list.omit(OmissionReason::View),
            "local-data" => records.push(parse_local_data(unquote_record(&values)?, line)?),
            "local-data-ptr" => pointers.push((line, parse_pointer(unquote_record(&values)?))),
            "local-zone" if !is_in_view => {
                if let Some((name, kind)) = parse_zone(&values) {
                    list.add_rule(name.clone(), Reach::NameAndBelow, None);
                    // Of two lines for one zone, Unbound takes the last.
                    zones.insert(name, kind);
                }
            }
            _ => {
                if let Some(option) = UNREAD_OPTIONS.into_iter().find(|unread| *unread == option) {
                    list.omit(OmissionReason::UnreadOption(option));
                }
            }
        }
    }

    let mut addresses = Vec::new();
    for (owner, record) in records {
        list.line = record.line;
        let name = parse_name(&owner).ok();
        let zone = name.iter().flat_map(with_ancestors).find_map(|zone| zones.get(&zone));
        let is_zone_top = name.as_ref().is_some_and(|name| zones.contains_key(name));
        addresses.extend(record.address().zip(name));

        match (record.rtype, zone) {
            // These records describe Unbound's own zone.
            (RecordType::SOA, _) | (_, Some(ZoneKind::Closed)) => {}
            (RecordType::NS, _) if is_zone_top => {}
            // Unbound answers with such a record, where a page would hand the name to other servers.
            (RecordType::NS, _) => list.omit(OmissionReason::UnreadOption("local-data: NS")),
            (RecordType::DNAME, _) => list.omit(OmissionReason::UnreadOption("local-data: DNAME")),
            (_, Some(ZoneKind::Redirect)) => {
                list.add_record(&owner, Reach::NameAndBelow, record)?;
            }
            _ => list.add_record(&owner, Reach::Name, record)?,
        }
    }

    // djdns finds the name of an address itself, if the page has that address.
    addresses.sort_compact();
    for (line, pointer) in pointers {
        let is_implied = pointer.is_some_and(|pointer| addresses.binary_search(&pointer).is_ok());
        if !is_implied || is_reverse_zone(page) {
            list.omissions.add(OmissionReason::UnreadOption("local-data-ptr"), line);
        }
    }
    Ok(())
}

fn split_settings(text: &str) -> Vec<Setting<'_>> {
    let mut settings: Vec<Setting<'_>> = Vec::new();
    for (index, line) in text.lines().enumerate() {
        let mut rest = line.trim_start();
        while !rest.is_empty() && !rest.starts_with('#') {
            rest = match rest.split_once(':').filter(|(option, _)| is_option_name(option)) {
                Some((option, after)) => {
                    settings.push(Setting { line: index + 1, option, values: Vec::new() });
                    after
                }
                None => {
                    let (value, after) = rest.split_at(measure_value(rest));
                    if let Some(setting) = settings.last_mut() {
                        setting.values.push(value);
                    }
                    after
                }
            }
            .trim_start();
        }
    }
    settings
}

/// The length of the value at the start of a text. An open quote reaches to the end.
fn measure_value(text: &str) -> usize {
    let Some(quote) = text.chars().next().filter(|first| ['"', '\''].contains(first)) else {
        return text.find(char::is_whitespace).unwrap_or(text.len());
    };
    let mut letters = text.char_indices().skip(1);
    while let Some((at, letter)) = letters.next() {
        if letter == quote {
            return at + 1;
        }
        if letter == '\\' {
            letters.next();
        }
    }
    text.len()
}

/// The text of a record, which is one value in quotes. A record with a text has single quotes around it.
fn unquote_record<'a>(values: &[&'a str]) -> Result<&'a str, LineFault> {
    let [value] = values else {
        let look_alike = values.iter().find_map(|value| text_file::in_line(value));
        return Err(look_alike.map_or(LineFault::LocalData, LineFault::LookAlike));
    };
    let unquote = |quote: char| value.strip_prefix(quote)?.strip_suffix(quote);
    unquote('"').or_else(|| unquote('\'')).ok_or(LineFault::LocalData)
}

/// Reads `NAME TYPE`. `None` if that makes no zone.
fn parse_zone(values: &[&str]) -> Option<(Name, ZoneKind)> {
    let [name, kind] = *values else { return None };
    let kind = match kind.trim_matches(['"', '\'']) {
        "nodefault" => return None,
        "redirect" | "inform_redirect" => ZoneKind::Redirect,
        "always_deny" | "always_nodata" | "always_nxdomain" | "always_refuse"
        | "always_transparent" => ZoneKind::Closed,
        _ => ZoneKind::Ordinary,
    };
    Some((parse_name(name.trim_matches(['"', '\''])).ok()?, kind))
}

/// Reads `ADDRESS [TTL] NAME`.
fn parse_pointer(text: &str) -> Option<(IpAddr, Name)> {
    let mut words = text.split_whitespace();
    Some((parse_address(words.next()?)?, parse_name(words.next_back()?).ok()?))
}

/// Reads `NAME [TTL] [IN] TYPE DATA`.
fn parse_local_data(text: &str, line: usize) -> Result<(String, ListRecord), LineFault> {
    let mut words = Vec::new();
    for token in rdata::tokenize_fields(text).ok_or(LineFault::LocalData)? {
        let word = String::from_utf8_lossy(token.raw);
        words.push(if token.quoted { format!("\"{word}\"") } else { word.into_owned() });
    }

    let mut words = words.into_iter();
    let owner = words.next().ok_or(LineFault::LocalData)?;
    let mut ttl = None;
    let rtype: RecordType = loop {
        let word = words.next().ok_or(LineFault::LocalData)?;
        if word.starts_with(|letter: char| letter.is_ascii_digit()) {
            ttl = Some(rdata::seconds(word.as_bytes()).ok_or(LineFault::LocalData)?);
        } else if !word.eq_ignore_ascii_case("IN") {
            break word.parse().map_err(|_| LineFault::LocalData)?;
        }
    };

    let is_generic = words.as_slice().first().is_some_and(|first| first == r"\#");
    let has_address = [RecordType::A, RecordType::AAAA].contains(&rtype);
    let mut data = Vec::new();
    for (position, word) in words.enumerate() {
        data.push(match word.parse() {
            Ok(address) if has_address => RdataField::Address(address),
            _ if !is_generic && rdata::is_name_field(rtype, position) && word != "." => {
                RdataField::Name(parse_name(&word)?)
            }
            _ => RdataField::Text(word),
        });
    }
    Ok((owner, ListRecord { line, ttl, rtype, data }))
}
