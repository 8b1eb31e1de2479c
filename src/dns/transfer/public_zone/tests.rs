//! The names of a public domain while its subpages come, change and go.

use djdns_base::key::SecretKey;
use djdns_diagnostics::limits::PUBLIC_SUBPAGES_BYTES_MAX;
use djdns_page::{
    Changes, Head,
    entry::RecordSets,
    genesis::{Parameters, RawGenesis},
    name::Owner,
    rdata, roster_rows,
};

use super::*;

/// Reads `OWNER TYPE DATA`, or only the owner of a deleted entry.
fn entry(page: &Name, line: &str) -> (Owner, RecordSets) {
    let words: Vec<&str> = line.splitn(3, ' ').collect();
    let owner = Owner::parse(words[0], page).unwrap();
    let record = words.get(1).map(|rtype| {
        let rtype: RecordType = rtype.parse().unwrap();
        (rtype, 60, rdata::parse_text(rtype, words[2], page).unwrap())
    });
    let sets = RecordSets::gather(record, &owner, page).unwrap();
    (owner, sets)
}

fn found(name: &str, lines: &[&str]) -> Page {
    let name = Name::parse(name).unwrap();
    let roster = roster_rows([(SecretKey::from_seed(&[1; 32]).public(), 1)]);
    let raw = RawGenesis::new(name.clone(), roster, Parameters::default(), 1, Id::ZERO);
    Page::found(raw, lines.iter().map(|line| entry(&name, line))).unwrap().0
}

fn sealed(page: &Page, lines: &[&str]) -> Page {
    let seal = Id::hash(&[page.head().seal.as_bytes()]);
    let entries = lines.iter().map(|line| entry(page.name(), line));
    let entries = entries.map(|(owner, sets)| (owner, seal, sets)).collect();
    let head = Head { height: page.height() + 1, seal, time: 2 };
    page.changed(&Changes { entries, ..Changes::default() }).sealed(head)
}

fn link(label: &str, page: &Page) -> String {
    format!("{label} PAGE {}", page.id())
}

fn new_zone() -> PublicZone {
    PublicZone::new(Name::parse("example.org").unwrap(), &[])
}

fn update(zone: &mut PublicZone, pages: &[&Page]) -> ZoneChangeScope {
    zone.update(pages[0], &|id| pages.iter().find(|page| page.id() == *id).copied().cloned())
}

/// Each owner with its type, and the last octet of an address.
fn names(zone: &PublicZone) -> String {
    let mut names = Vec::new();
    for entry in zone.state().iter().filter_map(|(_, leaf)| decode_leaf_entry(leaf)) {
        names.extend(entry.sets.iter().map(|set| match set.rtype {
            RecordType::A => format!("{}={}", entry.owner, set.rdata[0].0[3]),
            rtype => format!("{}={rtype}", entry.owner),
        }));
    }
    names.sort();
    names.join(" ")
}

#[test]
fn zone_has_the_names_of_all_subpages() {
    let deep = found("lab.home.example.org", &["x A 192.0.2.4", "@ DS 1 200 200 00ff"]);
    let home =
        found("home.example.org", &["@ A 192.0.2.2", "nas A 192.0.2.3", &link("lab", &deep)]);
    let top =
        found("example.org", &["www A 192.0.2.1", &link("home", &home), "old.home A 192.0.2.9"]);
    let mut zone = new_zone();
    assert_eq!(update(&mut zone, &[&top, &home, &deep]), ZoneChangeScope::Subpages);
    assert_eq!(names(&zone), "home=2 lab.home=PAGE nas.home=3 www=1 x.lab.home=4");
    assert_eq!(update(&mut zone, &[&top, &home, &deep]), ZoneChangeScope::Nothing);
    let later = sealed(&home, &["@", "nas A 192.0.2.5", "tv A 192.0.2.6"]);
    assert_eq!(update(&mut zone, &[&top, &later, &deep]), ZoneChangeScope::Subpages);
    assert_eq!(names(&zone), "home=PAGE lab.home=PAGE nas.home=5 tv.home=6 www=1 x.lab.home=4");
    // The user has chosen another history of the subpage.
    let top = sealed(&top, &["www", "nas.home A 192.0.2.9"]);
    assert_eq!(update(&mut zone, &[&top, &later, &deep]), ZoneChangeScope::Page);
    update(&mut zone, &[&top, &home, &deep]);
    assert_eq!(names(&zone), "home=2 lab.home=PAGE nas.home=3 x.lab.home=4");
    update(&mut zone, &[&sealed(&top, &["home"]), &home, &deep]);
    assert_eq!(names(&zone), "nas.home=9 old.home=9");
}

#[test]
fn missing_subpage_keeps_its_last_names() {
    let home = found("home.example.org", &["@ A 192.0.2.2", "nas A 192.0.2.3"]);
    let before = found("example.org", &["home A 192.0.2.1", "www A 192.0.2.1"]);
    let top = sealed(&before, &[&link("home", &home)]);
    let mut zone = new_zone();
    update(&mut zone, &[&before]);
    update(&mut zone, &[&top]);
    assert_eq!(names(&zone), "home=1 www=1", "the claimed name, before its page arrives");
    update(&mut zone, &[&top, &home]);
    assert_eq!(zone.missing_subpages().count(), 0);
    let saved: Vec<Rdata> = zone.subpage_entries().map(|entry| Rdata(entry.into())).collect();
    let restarted = PublicZone::new(zone.name.clone(), &saved);
    assert_eq!((saved.len(), restarted.subpage_entries().count()), (2, 2));
    for mut zone in [zone, restarted] {
        update(&mut zone, &[&top]);
        assert_eq!(names(&zone), "home=2 nas.home=3 www=1");
        let lacking = MissingPage { page: home.id(), name: home.name().clone() };
        assert!(zone.missing_subpages().eq([(lacking, SubpageAbsenceReason::Missing)]));
        update(&mut zone, &[&sealed(&top, &["home"])]);
        assert_eq!(names(&zone), "www=1");
    }
}

#[test]
fn page_of_another_name_adds_no_names() {
    let other = found("club", &["secret A 192.0.2.2"]);
    let mut zone = new_zone();
    update(&mut zone, &[&found("example.org", &[&link("home", &other)]), &other]);
    assert_eq!(names(&zone), "home=PAGE");
}

#[test]
fn large_subpage_displaces_no_small_subpage() {
    let small = found("b.example.org", &["@ A 192.0.2.2"]);
    let large = found("a.example.org", &[]);
    let entry = |n: usize| {
        let owner = Owner::parse(&format!("n{n}"), large.name()).unwrap();
        let record = (RecordType(65_400), 60, vec![7; 60_000]);
        (owner.clone(), Id::ZERO, RecordSets::gather([record], &owner, large.name()).unwrap())
    };
    let entries = (0..=PUBLIC_SUBPAGES_BYTES_MAX / 60_000).map(entry).collect();
    let large = large.changed(&Changes { entries, ..Changes::default() });
    let top = found("example.org", &[&link("a", &large), &link("b", &small)]);
    let mut zone = new_zone();
    update(&mut zone, &[&top, &large, &small]);
    assert_eq!(names(&zone), "a=PAGE b=2");
    assert!(
        zone.missing_subpages().map(|(_, absence)| absence).eq([SubpageAbsenceReason::TooLarge])
    );
}
