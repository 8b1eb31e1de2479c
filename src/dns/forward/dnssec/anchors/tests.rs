//! Reads one trust anchor in every format, and files that are refused.

use std::assert_matches;

use data_encoding::HEXUPPER;

use super::*;

/// An Ed25519 key of `example.com`, and the hash in its DS record.
const KEY: &str = "l02Woi0iS8Aa25FQkUd9RMzZHJpBoRQwAQEX1SxZJA4=";
const HASH: &str = "3AA5AB37EFCE57F737FC1627013FEE07BDF241BD10F3B1964AB55C78E79A304B";

fn example() -> DsRecordsByZone {
    let digest = rdata::parse_text(RecordType::DS, &format!("3613 15 2 {HASH}"), &Name::root());
    DsRecordsByZone::from([(Name::parse("example.com").unwrap(), vec![digest.unwrap()])])
}

#[test]
fn built_in_keys_have_the_published_digests() {
    let digests: Vec<String> =
        built_in_root_anchors().iter().map(|digest| HEXUPPER.encode(digest)).collect();
    assert_eq!(
        digests,
        [
            "4F660802E06D44B80B8F1D39A95C0B0D7C65D08458E880409BBC683457104237C7F8EC8D",
            "97280802683D2D0ACB8C9B712A1948B27F741219298D0A450D612C483AF444A4C0FB2B16",
        ]
    );
}

#[test]
fn all_formats_give_the_same_anchor() {
    let (start, end) = KEY.split_at(20);
    for text in [
        format!("example.com. IN DS 3613 15 2 {HASH}"),
        format!("; a comment\r\nExample.COM. 3600 IN DNSKEY 257 3 15 {KEY} ; keytag 3613\r\n"),
        format!("example.com. 5 IN DNSKEY 257 3 15 (\n\t{start}\n\t{end}\n\t) ; KSK\n\t5 RRSIG x"),
        format!("$TTL 1h\n$ORIGIN com.\nexample DNSKEY 257 3 15 {KEY}"),
        format!(
            "# a\ntrust-anchors {{\n example.com initial-key 257 3 15 \"{start}\n {end}\";\n}};"
        ),
        format!(
            "/* a */ trust-anchors {{ \"example.com.\" static-ds 3613 15 2 \"{HASH}\"; }}; // b"
        ),
        format!("trusted-keys{{example.com. 257 3 15 \"{KEY}\";}};\nmanaged-keys {{ }};"),
    ] {
        assert_eq!(parse_anchors(&text), Ok(example()), "{text}");
    }
}

#[test]
fn pending_and_revoked_keys_are_not_trusted() {
    let other = format!("{}=", "A".repeat(43));
    let line = |flags: u16, key: &str, state: &str| {
        format!("example.com. 60 IN DNSKEY {flags} 3 15 {key} ;{{id = 1 (ksk)}} ;;state={state}\n")
    };
    let untrusted = line(257, &other, "1 [ ADDPEND ]") + &line(385, &other, "2 [  VALID  ]");

    for state in ["2 [  VALID  ]", "3 [ MISSING ]"] {
        assert_eq!(parse_anchors(&format!("{untrusted}{}", line(257, KEY, state))), Ok(example()));
    }
    assert_matches!(parse_anchors(&untrusted), Err(AnchorError::NoUsableKey(_)));
}

#[test]
fn errors_name_the_line() {
    for (text, expect) in [
        ("; nothing", "it has no DS or DNSKEY record"),
        ("\n. 3600 NS a.root-servers.net.", "line 2, expected DS or DNSKEY, found `NS`"),
        ("\n\n. DS 1 8 2 abcd", "line 3, the DS record is invalid"),
        (". DNSKEY 257 3 8 (\nAAAA", "line 1, a parenthesis is unmatched"),
        (" DS 1 8 2 abcd", "line 1, the name of the zone is missing"),
        (". DS 1 200 200 abcd", "every key of the zone `.`"),
        ("trust-anchors {\n. initial-key 257 3 8 \"AAAA;\n};", "line 2, a quote is not closed"),
        ("trust-anchors {\n", "line 1, the file ends before `};`"),
        ("trust-anchors { };\noptions { };", "line 2, expected `trust-anchors`, found `options`"),
    ] {
        let message = parse_anchors(text).unwrap_err().to_string();
        assert!(message.contains(expect), "{text}: {message}");
    }
}
