//! The checkers of Knot and BIND accept the zone files that djdns writes.

use std::{fs, process::Command};

use djdns_page::{
    entry::RecordSets,
    name::{Name, Owner},
    record::RecordType,
};
use proptest::{prelude::*, strategy::ValueTree, test_runner::TestRunner};

use super::{Entries, canonical, check_round_trip, export, random_entries, read_sample, samples};
use crate::support::tools::tool;

/// Knot's and BIND's checkers accept the page's export.
fn check_accepted(page: &Name, entries: &Entries) {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("export.zone");
    let text = export(page, entries);
    fs::write(&file, &text).unwrap();
    let knot = Command::new(tool("kzonecheck"))
        .args(["-o", &page.to_string()])
        .arg(&file)
        .output()
        .unwrap();
    // `local` restricts the check to the zone: with the network its result would vary.
    let bind = Command::new(tool("named-checkzone"))
        .args(["-i", "local", &page.to_string()])
        .arg(&file)
        .output()
        .unwrap();
    for (name, output) in [("kzonecheck", knot), ("named-checkzone", bind)] {
        let said = [output.stdout, output.stderr].concat();
        let said = String::from_utf8_lossy(&said);
        assert!(output.status.success(), "{name} refuses {page}: {said}\n{text}");
    }
}

#[test]
#[ignore = "needs other name servers: tests/run servers"]
fn knot_and_bind_accept_exported_samples() {
    for path in samples("zones") {
        let (page, contents) = read_sample(&path);
        check_accepted(&page, &contents.unwrap().entries);
    }
}

#[test]
#[ignore = "needs other name servers: tests/run servers"]
fn knot_and_bind_accept_exported_random_pages() {
    let mut runner = TestRunner::deterministic();
    for _ in 0..60 {
        let (page, entries) = random_entries().new_tree(&mut runner).unwrap().current();
        check_accepted(&page, &entries);
    }
}

#[test]
#[ignore = "needs other name servers: tests/run servers"]
fn knot_and_bind_accept_random_valid_data() {
    let mut runner = TestRunner::deterministic();
    let octets = prop::collection::vec(prop_oneof![any::<u8>(), 0u8..4], 0..40);
    let page = Name::parse("ct").unwrap();
    let mut entries = Entries::new();
    for number in (1..300).chain([32_768, 32_769, 65_280, 65_282, 65_400]) {
        let rtype = RecordType(number);
        for i in 0..40 {
            let rdata = octets.new_tree(&mut runner).unwrap().current();
            let owner = Owner::parse(&format!("t{number}x{i}"), &page).unwrap();
            entries.extend(
                RecordSets::gather([(rtype, 60, rdata)], &owner, &page).ok().map(|s| (owner, s)),
            );
        }
    }
    check_accepted(&page, &entries);
    entries.sort_by_key(|(owner, _)| canonical(owner));
    check_round_trip(&page, &entries);
}
