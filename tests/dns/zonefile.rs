//! Zone files, read and written: samples, random pages, and the checkers of Knot and BIND.
//!
//! `tests/dns/zones/*.zone` must be read, each as the page that its first line names (`; page ct.`).
//! `tests/dns/zones/bad/*.zone` must be refused with the sentence in the `.err` file beside it.

#[cfg(target_os = "linux")]
mod checkers;

use std::{
    fs,
    path::{Path, PathBuf},
    time::Instant,
};

use djdns_page::{
    entry::RecordSets,
    name::{Name, Owner},
    rdata,
    rdata::Style,
    record::RecordType,
    zonefile,
    zonefile::{ZoneContents, ZoneError},
};
use proptest::prelude::*;

type Entries = Vec<(Owner, RecordSets)>;

fn samples(folder: &str) -> Vec<PathBuf> {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/dns").join(folder);
    let mut files: Vec<PathBuf> = fs::read_dir(&folder)
        .unwrap()
        .map(|file| file.unwrap().path())
        .filter(|path| path.extension().is_some_and(|extension| extension == "zone"))
        .collect();
    files.sort();
    assert!(!files.is_empty(), "{} holds no zone files", folder.display());
    files
}

/// Reads a file as the page that its first line names.
fn read_sample(path: &Path) -> (Name, Result<ZoneContents, ZoneError>) {
    let text = fs::read(path).unwrap();
    let first = String::from_utf8_lossy(&text[..text.iter().position(|b| *b == b'\n').unwrap()]);
    let (_, name) = first.trim_end().split_once("; page ").expect("the first line names the page");
    let page = Name::parse(name).unwrap();
    let contents = zonefile::read(&text, &page, &mut |_| {});
    (page, contents)
}

fn export(page: &Name, entries: &Entries) -> String {
    let mut text = String::new();
    let borrowed = entries.iter().rev().map(|(owner, sets)| (owner.clone(), sets));
    zonefile::write(page, 7, borrowed, &mut text);
    text
}

/// An exported page is imported as the same page.
fn check_round_trip(page: &Name, entries: &Entries) {
    let text = export(page, entries);
    let again = zonefile::read(text.as_bytes(), page, &mut |_| {})
        .unwrap_or_else(|error| panic!("{error}\n{text}"));
    assert_eq!(&again.entries, entries, "{text}");
}

#[test]
fn samples_survive_writing_and_reading() {
    for path in samples("zones") {
        let (page, contents) = read_sample(&path);
        let contents = contents.unwrap_or_else(|error| panic!("{}: {error}", path.display()));
        check_round_trip(&page, &contents.entries);
        check_texts(&contents.entries);
    }
}

/// The text of every record, in both styles, is read as the same octets.
fn check_texts(entries: &Entries) {
    let elsewhere = Name::parse("elsewhere").unwrap();
    for set in entries.iter().flat_map(|(_, sets)| sets.iter()) {
        for data in &set.rdata {
            for style in [Style::GenericPrivate, Style::Mnemonic] {
                let mut text = String::new();
                rdata::write_text(set.rtype, &data.0, style, &mut text);
                let again = rdata::parse_text(set.rtype, &text, &elsewhere);
                assert_eq!(again.as_deref(), Ok(&*data.0), "{} {text}", set.rtype);
            }
        }
    }
}

#[test]
fn bad_samples_are_refused_with_their_error() {
    for path in samples("zones/bad") {
        let error = read_sample(&path).1.expect_err(&path.display().to_string()).to_string();
        let expect = fs::read_to_string(path.with_extension("err")).unwrap_or_default();
        assert_eq!(error, expect.trim_end(), "{}", path.display());
    }
}

/// A type and the text of its data; `NAME` stands for a name.
const TEXTS: &[(&str, &str)] = &[
    ("A", "192.0.2.1"),
    ("A", "192.0.2.77"),
    ("AAAA", "2001:db8::7"),
    ("NS", "NAME"),
    ("CNAME", "NAME"),
    ("DNAME", "NAME"),
    ("PTR", "NAME"),
    ("MX", "10 NAME"),
    ("TXT", "\"some \\200 words\" more"),
    ("SRV", "1 2 3 NAME"),
    ("HINFO", "a b"),
    ("RP", "NAME NAME"),
    ("AFSDB", "1 NAME"),
    ("KX", "1 NAME"),
    ("LOC", "1 2 3.004 S 5 6 7.891 W 99.5 1 2 3"),
    ("NAPTR", "1 2 \"s\" \"http+E2U\" \"\" NAME"),
    ("CERT", "1 2 3 AQID"),
    ("DS", "1 13 2 0000000000000000000000000000000000000000000000000000000000000000"),
    ("DS", "1 13 9 0000"),
    ("SSHFP", "4 9 0123"),
    ("TLSA", "3 1 1 00ff"),
    ("OPENPGPKEY", "AQID"),
    ("HIP", "2 00 AQID NAME"),
    ("SVCB", "1 NAME alpn=\"a\\\\,b,c\" key7=\"/{?dns}\" key99=x"),
    ("HTTPS", "2 NAME port=1 ipv4hint=192.0.2.1"),
    ("EUI48", "00-00-5e-00-53-2a"),
    ("URI", "1 2 \"http://x/\""),
    ("CAA", "0 issue \"x\""),
    ("APL", "!1:192.0.2.0/24"),
    ("DNSKEY", "256 3 13 AQID"),
    ("NSEC", "NAME A NSEC"),
    ("IPSECKEY", "1 0 0 ."),
    ("PAGE", "000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f \"b\""),
    ("BEACON", "\"DMCT:0.5:1:00\""),
    ("TYPE3", "NAME"),
    ("TYPE731", "\\# 3 010203"),
];

/// Labels that often form the same names, and labels that need escapes.
const LABELS: &[&str] = &[
    "a",
    "b",
    "ns",
    "*",
    "_x",
    "localhost",
    "\\000",
    "a\\.b",
    "\\032\\\"",
    "\\255\\;",
    "$x",
    "in",
    "3600",
];

fn name_text() -> impl Strategy<Value = String> {
    prop::collection::vec(prop::sample::select(LABELS), 1..4).prop_map(|labels| labels.join("."))
}

fn random_entries() -> impl Strategy<Value = (Name, Entries)> {
    let text =
        (prop::sample::select(TEXTS), name_text(), any::<bool>()).prop_map(|(t, name, out)| {
            let name = if out { format!("{name}.Elsewhere.") } else { name };
            (t.0, t.1.replace("NAME", &name), 60 * t.1.len() as u32)
        });
    let owner = prop_oneof![1 => Just("@".to_owned()), 9 => name_text()];
    let entry = (owner, prop::collection::vec(text, 1..5));
    let page = prop::sample::select(&[".", "ct.", "ff.ct."][..]);
    (page, prop::collection::vec(entry, 0..30)).prop_map(|(page, raw)| {
        let page = Name::parse(page).unwrap();
        let mut entries = std::collections::BTreeMap::new();
        for (owner, records) in raw {
            let Ok(owner) = Owner::parse(&owner, &page) else { continue };
            let records = records.into_iter().map(|(rtype, text, ttl)| {
                let rtype = rtype.parse().unwrap();
                (rtype, ttl, rdata::parse_text(rtype, &text, &page).unwrap())
            });
            // Records that cannot stand together make no entry.
            if let Ok(sets) = RecordSets::gather(records, &owner, &page) {
                entries.insert(owner, sets);
            }
        }
        let mut entries: Entries = entries.into_iter().collect();
        entries.sort_by_key(|(owner, _)| canonical(owner));
        (page, entries)
    })
}

/// The labels from the right, which compare as names do (RFC 4034 section 6.1).
fn canonical(owner: &Owner) -> Vec<Vec<u8>> {
    owner.labels().rev().map(<[u8]>::to_vec).collect()
}

proptest! {
    #![proptest_config(ProptestConfig { failure_persistence: None, ..Default::default() })]

    #[test]
    fn export_then_import_is_the_same_page((page, entries) in random_entries()) {
        check_round_trip(&page, &entries);
        check_texts(&entries);
    }

    #[test]
    fn any_bytes_are_read_or_refused(bytes in prop::collection::vec(any::<u8>(), 0..300)) {
        let _ = zonefile::read(&bytes, &Name::root(), &mut |_| {});
    }

    #[test]
    fn valid_data_of_any_type_has_a_text(rtype in 1u16..300, bytes in prop::collection::vec(any::<u8>(), 0..40)) {
        let rtype = RecordType(rtype);
        if rdata::check(rtype, &bytes).is_ok() {
            for style in [Style::GenericPrivate, Style::Mnemonic] {
                let mut text = String::new();
                rdata::write_text(rtype, &bytes, style, &mut text);
                prop_assert_eq!(rdata::parse_text(rtype, &text, &Name::root()), Ok(bytes.clone()), "{} {}", rtype, text);
            }
        }
    }
}

/// Whether hickory can decode this data in a message.
fn hickory_reads(rtype: u16, rdata: &[u8]) -> bool {
    use hickory_proto::{
        rr::{RData, RecordType as Type},
        serialize::binary::{BinDecoder, Restrict},
    };
    let mut decoder = BinDecoder::new(rdata);
    let len = Restrict::new(rdata.len() as u16);
    RData::read(&mut decoder, Type::from(rtype), len).is_ok() && decoder.is_empty()
}

#[test]
fn hickory_reads_sample_data_and_refuses_it_cut() {
    for path in samples("zones") {
        let contents = read_sample(&path).1.unwrap();
        for set in contents.entries.iter().flat_map(|(_, sets)| sets.iter()) {
            for data in &set.rdata {
                let whole = (set.rtype, &data.0);
                assert!(hickory_reads(set.rtype.0, &data.0), "{whole:?}");
            }
        }
    }
    // Types whose data has a fixed shape: both libraries refuse it without its last octet.
    for (rtype, text) in TEXTS {
        let rtype: RecordType = rtype.parse().unwrap();
        let mut rdata =
            rdata::parse_text(rtype, &text.replace("NAME", "a.b."), &Name::root()).unwrap();
        rdata.pop();
        let fixed = ["A", "AAAA", "NS", "CNAME", "PTR", "MX", "TXT", "SRV", "HINFO", "NAPTR"];
        if fixed.contains(&rtype.to_string().as_str()) {
            assert!(!hickory_reads(rtype.0, &rdata), "{rtype} {rdata:?}");
            assert!(rdata::check(rtype, &rdata).is_err(), "{rtype} {rdata:?}");
        }
    }
}

fn speed_file(names: usize) -> String {
    let mut text =
        String::from("$ORIGIN ct.\n$TTL 300\n@ SOA localhost. nobody.invalid. 1 1 1 1 1\n");
    for i in 0..names {
        text.push_str(&format!(
            "name{:x}\tIN A 192.0.{}.{}\n",
            i * 2_654_435_761 % (1 << 32),
            i >> 8 & 255,
            i & 255
        ));
    }
    text
}

#[test]
#[ignore = "takes minutes: tests/run slow"]
#[expect(clippy::disallowed_methods, reason = "it says how long the reading took")]
fn a_million_names_are_read_in_a_moment() {
    let names = 1_000_000;
    let text = speed_file(names);
    let page = Name::parse("ct").unwrap();
    let mut reported = 0;
    let start = Instant::now();
    let contents = zonefile::read(text.as_bytes(), &page, &mut |bytes| reported = bytes).unwrap();
    let read = start.elapsed();
    assert_eq!(contents.entries.len(), names);
    assert_eq!(reported, text.len());
    let start = Instant::now();
    let mut out = String::new();
    zonefile::write(&page, 1, contents.entries.iter().map(|(o, s)| (o.clone(), s)), &mut out);
    let written = start.elapsed();
    let start = Instant::now();
    let again = zonefile::read(out.as_bytes(), &page, &mut |_| {}).unwrap();
    println!(
        "{names} names: read {read:?}, written {written:?}, read sorted {:?}",
        start.elapsed()
    );
    assert!(again.entries == contents.entries);
}
