//! Programs list and change names through `djdns::client`.

use std::assert_matches;

use djdns::client::{
    Client, ErrorKind, Name, NamesOptions, NewPage, Options, ProposalState, ProposeOptions,
    SetOptions, Submitted, ZoneFile,
};
use tempfile::TempDir;

/// A client with the page `ourclub`, whose members have equal votes.
fn club(members: &[&str]) -> (Client, TempDir) {
    club_with(members, None)
}

fn club_with(members: &[&str], zone: Option<ZoneFile>) -> (Client, TempDir) {
    let dir = tempfile::tempdir().unwrap();
    let options = Options::default().data_dir(dir.path().join("data"));
    let mut client = Client::new(options.key_dir(dir.path().join("keys")));

    let mut page = NewPage::new(name("ourclub"));
    page.zone = zone;
    for member in members {
        page = page.participant(client.new_key(member, None).unwrap().key, 1);
    }
    let created = client.create_page(&page).unwrap();
    client.trust_page(&name("ourclub"), created.page.id, false).unwrap();
    (client, dir)
}

fn name(text: &str) -> Name {
    Name::parse(text).unwrap()
}

fn records(client: &mut Client, options: &NamesOptions) -> Vec<String> {
    let mut lines = Vec::new();
    for listed in client.names("ourclub", options).unwrap().names {
        for record in listed.records {
            lines.push(format!("{} {} {}", listed.name, record.rtype, record.data));
        }
    }
    lines
}

#[test]
fn set_replaces_add_keeps_and_delete_removes() {
    let (mut client, _dir) = club(&["ann"]);
    let nas = name("nas.ourclub");
    let options = SetOptions::default();
    let all = NamesOptions::default();

    client.set(&nas, &["192.0.2.1"], &options).unwrap();
    client.set(&nas, &["192.0.2.2"], &options).unwrap();
    client.add(&nas, &["192.0.2.3"], &options).unwrap();
    assert_eq!(
        records(&mut client, &all),
        ["nas.ourclub. A 192.0.2.2", "nas.ourclub. A 192.0.2.3"]
    );

    client.delete(&nas, &["192.0.2.2"], &ProposeOptions::default()).unwrap();
    assert_eq!(records(&mut client, &all), ["nas.ourclub. A 192.0.2.3"]);

    client.set(&name("www.nas.ourclub"), &["example.org"], &options).unwrap();
    client.delete(&nas, &[], &ProposeOptions::default()).unwrap();
    assert_eq!(records(&mut client, &all), ["www.nas.ourclub. CNAME example.org."]);
}

#[test]
fn bad_values_and_unknown_names_are_refused() {
    let (mut client, _dir) = club(&["ann"]);
    let nas = name("nas.ourclub");
    let options = SetOptions::default();

    assert!(client.set(&nas, &[], &options).is_err());
    assert!(client.set(&nas, &["192.0.2.1:80"], &options).is_err());
    let elsewhere = client.set(&name("nas.example"), &["192.0.2.1"], &options).unwrap_err();
    assert_eq!(elsewhere.kind(), ErrorKind::NotFound);
    let missing = client.delete(&nas, &[], &ProposeOptions::default()).unwrap_err();
    assert_eq!(missing.kind(), ErrorKind::NotFound);
    assert!(client.names("ourclub", &NamesOptions::default()).unwrap().names.is_empty());
}

#[test]
fn a_proposed_name_is_listed_with_its_proposal() {
    let (mut client, _dir) = club(&["ann", "ben"]);
    let nas = name("nas.ourclub");

    let submitted = client.set(&nas, &["192.0.2.1"], &SetOptions::default().key("ann")).unwrap();
    let Submitted::Proposal(proposal) = submitted else { panic!("a member proposes") };
    assert_eq!(proposal.state, ProposalState::Open);

    let list = client.names("ourclub", &NamesOptions::default()).unwrap();
    assert_eq!(list.names[0].name, nas);
    assert_eq!(list.names[0].proposals, [proposal.id]);
    assert!(list.names[0].records.is_empty());
}

#[test]
fn a_key_without_a_vote_sends_a_request() {
    let (mut client, _dir) = club(&["ann"]);
    client.new_key("zoe", None).unwrap();

    let as_zoe = SetOptions::default().key("zoe");
    let submitted = client.set(&name("zoe.ourclub"), &["192.0.2.1"], &as_zoe).unwrap();
    assert_matches!(submitted, Submitted::Petition(_));
}

#[test]
fn a_large_page_is_listed_whole_or_up_to_a_limit() {
    let zone: Vec<String> = (0..2500).map(|n| format!("n{n:04} A 192.0.2.1")).collect();
    let (mut client, _dir) = club_with(&["ann"], Some(ZoneFile::new("zone", zone.join("\n"))));

    let all = client.names("ourclub", &NamesOptions::default()).unwrap();
    assert_eq!((all.names.len(), all.more), (2500, 0));
    assert_eq!(all.names[2000].name, name("n2000.ourclub"));

    let first = client.names("ourclub", &NamesOptions::default().limit(2100)).unwrap();
    assert_eq!((first.names.len(), first.more), (2100, 400));

    let found = records(&mut client, &NamesOptions::default().find("N2499"));
    assert_eq!(found, ["n2499.ourclub. A 192.0.2.1"]);
}
