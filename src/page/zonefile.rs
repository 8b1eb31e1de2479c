//! Reads and writes pages as master files, for other DNS software (RFC 1035 section 5).
//!
//! Reading skips and counts the records that a page generates (the SOA and NS at its apex, P8) or
//! does not use (DNSSEC). Writing a page and reading it again gives the same entries.
//!
//! A file may use `$GENERATE`, and every record type that BIND 9.18 knows by name. [`join_includes`] joins the files of `$INCLUDE`. The special
//! types of some providers, such as ALIAS, are not supported. The exports of Windows DNS and of DNS providers are accepted.
//!
//! Records outside the zone are skipped, and a TTL of more than a week is lowered to a week. If a file begins with an SOA record without
//! an owner, that record and the indented records after it belong to the apex.

use std::collections::BTreeMap;

use djdns_base::util::{
    text_file,
    text_file::{LookAlike, TextFault},
};

use super::{
    entry::{Entry, EntryRefusal, RecordSets},
    name::{Name, NameRefusal, Owner},
    rdata::{RdataRefusal, Step, Tokens},
    record::{RecordType, UnknownType},
};
use crate::limits::ENTRY_BYTES_MAX;

mod foreign;
mod generate;
mod include;
mod order;
mod origin;
mod read;
mod records;
mod write;

pub use foreign::{Neighbours, refused_alone, server, servers_of};
pub use include::{Include, Place, find_includes, join_includes, mentions_include};
pub use order::compare_owners as canonical;
pub use origin::DeclaredOrigin;
pub use write::write;
pub use write::{Writer, is_export};

/// Warnings that are kept in full; the rest are counted (choice: a screenful).
pub(crate) const WARNINGS_MAX: usize = 20;
/// Lines that the `$GENERATE` of a file may stand for (choice: a million, as in the largest measured page).
pub(crate) const GENERATED_MAX: usize = 1_000_000;
/// Seconds, when neither the file nor its SOA has a TTL (choice: an hour, as most servers do).
pub const TTL_DEFAULT: u32 = 3600;

/// The contents of a zone file.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ZoneContents {
    /// Every owner with its record sets, in canonical order (RFC 4034 section 6.1).
    pub entries: Vec<(Owner, RecordSets)>,
    /// Skipped records by type: pages generate their own, or do not use them.
    pub left_aside: BTreeMap<RecordType, usize>,
    /// The first [`WARNINGS_MAX`] warnings, each one sentence with its line.
    pub warnings: Vec<String>,
    /// The number of further warnings.
    pub more_warnings: usize,
    /// The number of owners and records that a page cannot hold. Each has a warning.
    pub left_out: usize,
}

/// The place and reason of a refusal. No record of the file is used then.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{place}, column {}: {fault}", place.column)]
pub struct ZoneError {
    pub place: Box<Place>,
    pub fault: ZoneFault,
}

impl ZoneError {
    fn at(text: &[u8], at: usize, fault: ZoneFault) -> ZoneError {
        ZoneError { place: Box::new(Place::find(text, at)), fault }
    }
}

/// Why a zone file was refused.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ZoneFault {
    #[error("files of 4 GiB or more are too large")]
    TooLarge,
    #[error("{0}")]
    Encoding(TextFault),
    #[error("{0}")]
    LookAlike(LookAlike),
    #[error("a comment begins with `;`, not with `#`")]
    Comment,
    #[error("this is a marker of a merge conflict. Resolve the conflict first")]
    ConflictMarker,
    #[error("$GENERATE: `{0}` is not a range: expected `1-20` or `0-100/10`")]
    Range(String),
    #[error("$GENERATE: `{0}` has a wrong modifier: expected `$`, or `${{offset,width,base}}`")]
    Modifier(String),
    #[error("$GENERATE needs a range, a name, a type and data")]
    Generate,
    #[error("$GENERATE: the file expands to more than {GENERATED_MAX} lines")]
    TooManyGenerated,
    #[error("an entry has at most {ENTRY_BYTES_MAX} bytes, and this record has more")]
    TooLong,
    #[error("the quote opened here is not closed on its line")]
    OpenQuote,
    #[error("this parenthesis is unmatched")]
    Parenthesis,
    #[error(
        "the line starts with a space, so it needs the name of an earlier record, but there is none"
    )]
    NoOwner,
    #[error("invalid owner name: {0}")]
    Owner(NameRefusal),
    #[error("$ORIGIN: {0}")]
    Origin(NameRefusal),
    #[error("$TTL: `{0}` is not a time: expected seconds, or units as in 1h30m")]
    DefaultTtl(String),
    #[error("`{0}` is not a time: expected seconds, or units as in 1h30m")]
    Ttl(String),
    #[error("{0} takes exactly one value")]
    DirectiveValue(String),
    #[error("$INCLUDE works only in a file that a command names, and not in an upload or a pipe")]
    Include,
    #[error("$INCLUDE takes a file, and optionally an origin")]
    IncludeValues,
    #[error("`{0}` is not supported: only $ORIGIN, $TTL, $GENERATE and $INCLUDE are")]
    Directive(String),
    #[error("class `{0}` is not supported: pages hold only IN")]
    Class(String),
    #[error("the record type is missing")]
    NoType,
    #[error("{0}")]
    Type(#[from] UnknownType),
    #[error("invalid {rtype} data: {refusal}")]
    Rdata { rtype: RecordType, refusal: RdataRefusal },
    #[error("{0}")]
    Record(EntryRefusal),
    #[error("invalid entry at `{owner}`: {refusal}")]
    Entry { owner: String, refusal: EntryRefusal },
}

/// Reads a zone file as the contents of `page`. Calls `progress` now and then with the number of
/// bytes read; names are sorted and checked together after the last one.
///
/// # Errors
/// The first [`ZoneError`] found.
pub fn read(
    text: &[u8],
    page: &Name,
    progress: &mut dyn FnMut(usize),
) -> Result<ZoneContents, ZoneError> {
    let mut entries = Vec::new();
    let rest = read_encoded(text, page, progress, &mut |entry| entries.push(decode_entry(entry)))?;
    Ok(ZoneContents { entries, ..rest })
}

/// Receives each entry of a zone file, encoded as an initial entry of a page (P9).
pub type EntryCallback<'e> = &'e mut dyn FnMut(&[u8]);

/// The owner and the record sets of an entry from [`read_encoded`].
pub fn decode_entry(entry: &[u8]) -> (Owner, RecordSets) {
    let Entry { owner, sets, .. } = Entry::decode_validated(entry);
    (owner, sets)
}

/// [`read`] that passes the entries to `each`, and leaves them out of the result. An error may follow any entry.
pub fn read_encoded(
    text: &[u8],
    page: &Name,
    progress: &mut dyn FnMut(usize),
    each: EntryCallback,
) -> Result<ZoneContents, ZoneError> {
    let text = text_file::decode(text)
        .map_err(|fault| ZoneError::at(b"", 0, ZoneFault::Encoding(fault)))?;
    read_contents(&text, page, progress, each)
        .map_err(|(at, fault)| ZoneError::at(&text, at, fault))
}

/// Whether a word marks a side of a merge conflict, as git writes it.
pub fn is_conflict_marker(word: &[u8]) -> bool {
    matches!(word, b"<<<<<<<" | b"|||||||" | b"=======" | b">>>>>>>")
}

/// Whether the buffers that [`read`] reserves for a text can be allocated.
pub fn fits_in_memory(text: &[u8]) -> bool {
    records::RecordCollector::try_reserve_for_text(text).is_some()
}

/// A fault, with the offset of its first byte.
type FaultAtOffset = (usize, ZoneFault);

/// Bytes between two calls of `progress`.
const PROGRESS_INTERVAL_BYTES: usize = 1 << 20;

fn read_contents(
    text: &[u8],
    page: &Name,
    progress: &mut dyn FnMut(usize),
    each: EntryCallback,
) -> Result<ZoneContents, FaultAtOffset> {
    if u32::try_from(text.len()).is_err() {
        return Err((0, ZoneFault::TooLarge));
    }
    let mut tokens = Tokens::new(text);
    let mut reader = read::ZoneFileParser::new(page, text);
    let mut line = Vec::new();
    let mut reported = 0;
    loop {
        line.clear();
        reader.marked = tokens.skip(foreign::COMMENTED_RECORD_PREFIX.as_bytes());
        let blank = tokens.at_blank();
        let last = loop {
            match tokens.step() {
                // Every word and every four octets of it are an octet of data at least.
                Step::Token(token) if line.len() > ENTRY_BYTES_MAX => {
                    return Err((token.at, ZoneFault::TooLong));
                }
                Step::Token(token) if token.raw.len() > 4 * ENTRY_BYTES_MAX => {
                    return Err((token.at, ZoneFault::TooLong));
                }
                Step::Token(token) => line.push(token),
                Step::EndOfLine => break false,
                Step::EndOfText => break true,
                Step::OpenQuote(at) => return Err((at, ZoneFault::OpenQuote)),
                Step::Parenthesis(at) => return Err((at, ZoneFault::Parenthesis)),
            }
        };
        if let Some(end) = line.last() {
            let end = end.at + end.raw.len();
            reader.is_cut = text.get(end) == Some(&b';');
            reader.process_line(&line, blank)?;
        }
        if last || tokens.at() - reported >= PROGRESS_INTERVAL_BYTES {
            reported = tokens.at();
            progress(reported);
        }
        if last {
            return reader.finish(text, each);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::*;
    use crate::rdata;

    fn read_text(text: &str) -> ZoneContents {
        let page = Name::parse("ct").unwrap();
        read(text.as_bytes(), &page, &mut |_| {}).unwrap_or_else(|error| panic!("{error}"))
    }

    fn ttls(text: &str) -> Vec<u32> {
        let contents = read_text(text);
        contents.entries.iter().flat_map(|(_, sets)| sets.iter().map(|set| set.ttl)).collect()
    }

    #[test]
    fn a_record_without_a_ttl_gets_the_one_the_rules_say() {
        assert_eq!(ttls("a A 192.0.2.1"), [TTL_DEFAULT]);
        assert_eq!(ttls("@ SOA a. b. 1 2 3 4 77\na A 192.0.2.1"), [77]);
        // As BIND: a SOA without a TTL sets the default, as in files of Windows DNS.
        assert_eq!(ttls("@ SOA a. b. 1 2 3 4 77\na 5 A 192.0.2.1\nb A 192.0.2.1"), [5, 77]);
        assert_eq!(ttls("@ 9 SOA a. b. 1 2 3 4 77\na 5 A 192.0.2.1\nb A 192.0.2.1"), [5, 5]);
        assert_eq!(ttls("a 5 A 192.0.2.1\n$TTL 1h30m\nb A 192.0.2.1\n$TTL 7\nc A 192.0.2.1"), {
            [5, 5400, 7]
        });
        assert_eq!(ttls("a 604799 A 192.0.2.1\nb 604800 A 192.0.2.1"), [604_799, 604_800]);
    }

    /// The owners and warnings of a file that is read as the page `example.ct.`.
    fn owners(text: &str) -> (Vec<String>, Vec<String>) {
        let page = Name::parse("example.ct").unwrap();
        let contents = read(text.as_bytes(), &page, &mut |_| {});
        let contents = contents.unwrap_or_else(|error| panic!("{error}"));
        let owners = contents.entries.iter().map(|(owner, _)| owner.to_string());
        (owners.collect(), contents.warnings)
    }

    #[test]
    fn what_a_page_cannot_hold_is_left_out_with_a_warning() {
        let check = |text: &str, expect: &[&str], warning: Option<&str>| {
            let (found, warnings) = owners(text);
            assert_eq!(found, expect, "{text}");
            assert_eq!(warnings.len(), usize::from(warning.is_some()), "{warnings:?}");
            let said = warnings.first().map_or("", String::as_str);
            assert!(said.contains(warning.unwrap_or_default()), "{said}");
        };
        let outside = "ns.other.example. A 192.0.2.53\n TXT x\nwww A 192.0.2.1";
        check(outside, &["www"], Some("line 1: `ns.other.example.` is not below `example.ct.`"));
        check("@ DNAME x.\nwww A 192.0.2.1", &["www"], Some("line 1: a DNAME at the page's own"));
        check(
            "$TTL 30d\na A 192.0.2.1\nb A 192.0.2.1",
            &["a", "b"],
            Some("reduced to the maximum of 604800"),
        );
        // The SOA of a provider's export lacks a dot, and every page makes its own.
        check("example.ct 5 IN SOA a. b. 1 2 3 4 5\nwww A 192.0.2.1", &["www"], None);
        check("www\n A 192.0.2.1", &["www"], None);
        check("$GENERATE 1-3 host$ A 192.0.2.$", &["host1", "host2", "host3"], None);
        let doubled = "www.example.ct A 192.0.2.1";
        check(doubled, &["www.example.ct"], Some("means `www.example.ct.example.ct.`"));
        check("#www A 192.0.2.1", &["#www"], Some("comments begin with `;`"));
        check("$ORIGIN example.ct\nwww A 192.0.2.1", &["www.example.ct"], Some("no final dot"));
        check("_sip._tls.@ SRV 0 0 5061 www", &["_sip._tls"], None);
        check("pc [AGE:3636304] 1200 A 192.0.2.7", &["pc"], None);
        check("@ WINS LOCAL L2 C900 192.0.2.5\na A 192.0.2.1", &["a"], Some("specific to Windows"));
        check("a TXT v=DMARC1; p=none", &["a"], Some("the text ends at `v=DMARC1`"));
        // A name that looks absolute, and that the file has.
        check("api CNAME web.dev\nweb.dev A 192.0.2.1", &["api", "web.dev"], None);
        check("api CNAME web.dev\n", &["api"], Some("has no final dot"));
    }

    /// Each record of a file that is read as the page `ct.`.
    fn records(text: &str) -> Vec<String> {
        let contents = read_text(text);
        assert_eq!(contents.left_out, 0, "{:?}", contents.warnings);
        let mut records = Vec::new();
        for (owner, sets) in contents.entries {
            for (rtype, data) in
                sets.iter().flat_map(|set| set.rdata.iter().map(|data| (set.rtype, data)))
            {
                let mut record = format!("{owner} {rtype} ");
                rdata::write_text(rtype, &data.0, rdata::Style::Mnemonic, &mut record);
                records.push(record);
            }
        }
        records
    }

    /// As named-compilezone 9.18 prints them.
    #[test]
    fn generated_data_loses_its_outer_quotes() {
        for (line, record) in [
            (r#"MX "10 relay$""#, "MX 10 relay7.ct."),
            ("MX 10 relay$", "MX 10 relay7.ct."),
            (r#"60 IN TXT "\"v=spf1 ip4:192.0.2.$ -all\"""#, r#"TXT "v=spf1 ip4:192.0.2.7 -all""#),
            (r#"TXT "a $;b""#, r#"TXT "a" "7""#),
            (r#"TXT "a\\$\$""#, r#"TXT "a\\7$""#),
        ] {
            assert_eq!(records(&format!("$GENERATE 7-7 h$ {line}")), [format!("h7 {record}")]);
        }
        assert_eq!(refused("\n$GENERATE 1-2 h$ TXT \"\\\"a\""), (2, 1, ZoneFault::OpenQuote));
    }

    #[test]
    fn generated_names_do_not_become_the_current_name() {
        let zone = "a A 192.0.2.1\n$GENERATE 1-1 h$ A 192.0.2.2\n MX 1 a";
        assert_eq!(records(zone), ["a A 192.0.2.1", "a MX 1 a.ct.", "h1 A 192.0.2.2"]);
        assert_eq!(refused("$GENERATE 1-1 h$ A 192.0.2.2\n MX 1 a").2, ZoneFault::NoOwner);
    }

    #[test]
    fn an_soa_at_another_name_is_no_loss() {
        let export = "$ORIGIN .\n@ 60 SOA a. b. 1 2 3 4 5\n@ NS a.\nwww.ct. A 192.0.2.1";
        assert_eq!(records(export), ["www A 192.0.2.1"]);
        assert_eq!(ttls(export), [60]);
        assert_eq!(read_text(&format!("{export}\n@ MX 1 a.\n A 192.0.2.1")).left_out, 1);
    }

    #[test]
    fn a_target_counts_once_in_any_letter_case() {
        let zone = "a MX 1 Mail\na MX 1 mail\na MX 65 b\na MX 97 b";
        assert_eq!(records(zone), ["a MX 1 Mail.ct.", "a MX 65 b.ct.", "a MX 97 b.ct."]);
    }

    #[test]
    fn a_merge_conflict_is_named() {
        for zone in ["a A 192.0.2.1\n<<<<<<< HEAD", "a TXT ( x\n<<<<<<< HEAD\n y )", "\n======="] {
            assert_eq!(refused(zone), (2, 1, ZoneFault::ConflictMarker), "{zone}");
        }
    }

    #[test]
    fn mixed_ttls_give_the_smallest_and_a_warning() {
        let contents = read_text("a 9 A 192.0.2.2\nb 1 TXT x\na 5 A 192.0.2.1\na 5 A 192.0.2.2");
        let set = contents.entries[0].1.get(RecordType::A).unwrap();
        assert_eq!((set.ttl, set.rdata.len()), (5, 2));
        assert_eq!(
            contents.warnings,
            ["line 1: A at `a` has TTLs from 5 to 9 s. The smallest is used"]
        );
    }

    #[test]
    fn warnings_are_kept_up_to_a_number_and_then_counted() {
        for (owners, kept, more) in [(19, 19, 0), (20, 20, 0), (21, 20, 1)] {
            let line = |i| format!("a{i} 1 A 192.0.2.1\na{i} 2 A 192.0.2.2\n");
            let contents = read_text(&(0..owners).map(line).collect::<String>());
            assert_eq!((contents.warnings.len(), contents.more_warnings), (kept, more));
        }
    }

    #[test]
    fn what_pages_make_is_left_aside_and_counted() {
        let contents = read_text("@ SOA a. b. 1 2 3 4 5\n@ NS a.\n@ NS b.\nx NS a.\nx RRSIG !\n");
        let aside: Vec<_> = contents.left_aside.into_iter().collect();
        assert_eq!(aside, [(RecordType::NS, 2), (RecordType::SOA, 1), (RecordType::RRSIG, 1)]);
        assert_eq!(contents.entries.len(), 1);
    }

    #[test]
    fn only_names_inside_data_keep_their_case() {
        let contents = read_text("WWW CNAME Host.Example.\n");
        let (owner, sets) = &contents.entries[0];
        assert_eq!(owner.to_string(), "www");
        assert_eq!(*sets.get(RecordType::CNAME).unwrap().rdata[0].0, *b"\x04Host\x07Example\0");
    }

    #[test]
    fn progress_ends_with_the_whole_text() {
        let text = "a A 192.0.2.1 ; and a comment to fill the line\n".repeat(50_000);
        let mut reported = Vec::new();
        read(text.as_bytes(), &Name::root(), &mut |bytes| reported.push(bytes)).unwrap();
        assert_eq!(reported.last(), Some(&text.len()));
        assert!(reported.len() > 2 && reported.is_sorted(), "{reported:?}");
    }

    #[test]
    fn progress_is_reported_periodically() {
        let text = "; nothing but a comment\n".repeat(3 * PROGRESS_INTERVAL_BYTES / 24);
        let mut reported = Vec::new();
        read(text.as_bytes(), &Name::root(), &mut |bytes| reported.push(bytes)).unwrap();
        assert_eq!(reported.len(), 3, "{reported:?}");
        assert!(
            reported[0] >= PROGRESS_INTERVAL_BYTES
                && reported[1] - reported[0] >= PROGRESS_INTERVAL_BYTES,
            "{reported:?}"
        );
    }

    /// The fault in a text that is read as the page `ct.`, with its place.
    fn refused(text: &str) -> (usize, usize, ZoneFault) {
        let error = read(text.as_bytes(), &Name::parse("ct").unwrap(), &mut |_| {}).unwrap_err();
        (error.place.line, error.place.column, error.fault)
    }

    #[test]
    fn a_directive_starts_its_line_and_is_not_quoted() {
        assert_matches!(refused("a A 192.0.2.1\n $TTL 5"), (2, 2, ZoneFault::Type(_)));
        let contents = read_text("\"$a\" A 192.0.2.1");
        assert_eq!(contents.entries[0].0.to_string(), "\\$a");
    }

    #[test]
    fn odd_characters_are_refused_by_their_names() {
        let check = |text: &str, expect: &str| {
            let page = Name::parse("ct").unwrap();
            let said = read(text.as_bytes(), &page, &mut |_| {}).unwrap_err().to_string();
            assert!(said.contains(expect), "{said}");
        };
        check("www\u{a0} A 192.0.2.1", "line 1, column 1: found a no-break space (U+00A0)");
        check(
            "a A 192.0.2.1\n@ CAA 0 issue \u{201c}ca.example\u{201d}",
            "line 2, column 15: found a curly",
        );
        check("\x1b[1;32mwww\x1b[0m A 192.0.2.1", "column 1: found a terminal's colour code");
        check("www CNAME \x1b[32mnas", "column 11: found a terminal's colour code");
        check("www\0 A 192.0.2.1", "found an invisible character (U+0000)");
        check("\"www\0\" A 192.0.2.1", "found an invisible character (U+0000)");
        assert_eq!(read_text("www\\000 TXT \"a\x1bb\"").entries.len(), 1);
        check("# my zone\nwww A 192.0.2.1", "line 1, column 1: a comment begins with `;`");
        check("www", "the record type is missing");
        check("www 192.0.2.1", "column 5: the record type is missing");
        check(&format!("a TXT {}", "x ".repeat(70_000)), "has at most 65536 bytes");
        check("$GENERATE 1-3", "$GENERATE needs a range");
        check("$GENERATE 0-2000000000 a$ A 192.0.2.1", "expands to more than");
    }

    #[test]
    fn owners_are_read_and_checked_on_every_line() {
        let empty = refused("a A 192.0.2.1\n$ORIGIN x\n\"\" A 192.0.2.2");
        assert_matches!(empty, (3, 1, ZoneFault::Owner(_)));
        let other = refused("a.xx. A 192.0.2.1");
        assert_matches!(other, (1, 1, ZoneFault::Owner(_)));
        assert_eq!(refused("a \"IN\""), (1, 7, ZoneFault::NoType));
    }

    #[test]
    fn only_the_root_page_generates_server_addresses() {
        let kept = |page: &str, text: &str| {
            let page = Name::parse(page).unwrap();
            let contents = read(text.as_bytes(), &page, &mut |_| {}).unwrap();
            contents.entries.iter().flat_map(|(_, sets)| sets.iter()).count()
        };
        assert_eq!(kept(".", "localhost A 127.0.0.1\nlocalhost AAAA ::1"), 0);
        assert_eq!(kept(".", "localhost A 192.0.2.1\nlocalhost AAAA 2001:db8::1"), 2);
        assert_eq!(kept(".", "x A 127.0.0.1\nlocalhost A 127.0.0.1"), 1);
        assert_eq!(kept("ct", "localhost A 127.0.0.1"), 1);
    }

    #[test]
    fn owners_that_begin_alike_are_two_entries() {
        let long = "x".repeat(40);
        let contents = read_text(&format!("{long}1 A 192.0.2.1\n{long}2 A 192.0.2.2"));
        assert_eq!(contents.entries.len(), 2);
    }

    #[test]
    fn the_first_fault_in_the_file_is_reported() {
        let two = |owner: &str| format!("{owner} CNAME x\n{owner} A 192.0.2.1\n");
        assert_eq!(refused(&(two("a") + &two("b"))).0, 1);
        assert_eq!(refused(&(two("b") + &two("a"))).0, 1);
    }

    #[test]
    fn a_warning_names_the_first_line_with_the_top_ttl() {
        let warned = |text: &str| {
            let contents = read_text(text);
            (contents.entries[0].1.get(RecordType::A).unwrap().ttl, contents.warnings)
        };
        let line =
            |n| vec![format!("line {n}: A at `a` has TTLs from 5 to 9 s. The smallest is used")];
        let text = "a 9 A 192.0.2.1\na 9 A 192.0.2.2\na 5 A 192.0.2.3";
        assert_eq!(warned(text), (5, line(1)));
        let text = "a 5 A 192.0.2.1\na 9 A 192.0.2.2\na 9 A 192.0.2.3";
        assert_eq!(warned(text), (5, line(2)));
    }
}
