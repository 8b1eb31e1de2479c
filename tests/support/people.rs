//! Signed operations, ballots and batches, with the demonstration's public keys.

#![allow(dead_code, reason = "tests and a bench share it, and each uses a part")]

use std::net::Ipv4Addr;

use djdns_api::control::calls::{StagePage, SubmitStatements};
use djdns_base::{
    id::Id,
    key::{PublicKey, SecretKey},
};
use djdns_governance::{
    ballot::{Ballot, Batch, Choice},
    operation::{Change, Operation, SetEntry},
    statement::{Body, Statement},
};
use djdns_page::{
    Page, RawPage,
    entry::{Rdata, RecordSet, RecordSets},
    genesis::{Parameters, RawGenesis},
    name::{Name, Owner},
    record::RecordType,
    roster_rows,
};

pub fn key(person: &str) -> SecretKey {
    djdns_demo::key(person).expect("a person of the demonstration")
}

pub fn public(person: &str) -> PublicKey {
    key(person).public()
}

/// An address for each number.
pub fn address(n: u32) -> Ipv4Addr {
    Ipv4Addr::from(0x0a00_0000 + n % 0x0100_0000)
}

/// A proposal that `owner` has this address, against the version `parent`.
pub fn proposal(
    page: &Id,
    person: &str,
    slot: u32,
    owner: &Owner,
    parent: Id,
    address: Ipv4Addr,
) -> Statement {
    let rdata = vec![Rdata(address.octets().into())];
    let sets = vec![RecordSet { rtype: RecordType::A, ttl: 60, rdata }];
    let change = Change::SetEntry(SetEntry { owner: owner.clone(), parent, sets });
    let key = key(person);
    // At height 0 the page is its own seal (P6).
    let operation = Operation { author: key.public().raw(), slot, base: *page, change };
    sign(page, Body::Operation(operation), &key)
}

pub fn approval(page: &Id, person: &str, sequence: u64, target: &Id) -> Statement {
    let key = key(person);
    let rows = vec![(*target, Choice::Approve)];
    let ballot = Ballot { voter: key.public().raw(), sequence, rows, reason: String::new() };
    sign(page, Body::Ballot(ballot), &key)
}

pub fn batch(page: &Id, person: &str, slot: u32, mut operations: Vec<Id>) -> Statement {
    operations.sort();
    let key = key(person);
    let batch = Batch { author: key.public().raw(), slot, base: *page, operations };
    sign(page, Body::Batch(batch), &key)
}

fn sign(page: &Id, body: Body, key: &SecretKey) -> Statement {
    Statement::sign(page, body, key).expect("it is well formed")
}

pub fn submission(statements: &[&Statement]) -> SubmitStatements {
    let bytes = |statement: &&Statement| Rdata(statement.bytes().into());
    SubmitStatements { statements: statements.iter().map(bytes).collect() }
}

/// A page with these addresses, moderated by all people of the demonstration.
pub fn found(name: &str, contents: impl IntoIterator<Item = (Owner, Ipv4Addr)>) -> (Page, RawPage) {
    found_by(name, djdns_demo::NAMES.map(|person| (public(person), 1)), contents)
}

/// As many keys, each with the same power.
pub fn crowd(count: u32) -> Vec<(PublicKey, u32)> {
    let threads = std::thread::available_parallelism().map_or(1, usize::from) as u32;
    let some = |from: u32| {
        let numbers = (0..count).filter(move |n| n % threads == from);
        let key = |n: u32| {
            let mut seed = [7; 32];
            seed[..4].copy_from_slice(&n.to_be_bytes());
            SecretKey::from_seed(&seed).public()
        };
        numbers.map(|n| (key(n), 1)).collect::<Vec<_>>()
    };
    std::thread::scope(|scope| {
        let parts: Vec<_> = (0..threads).map(|from| scope.spawn(move || some(from))).collect();
        parts.into_iter().flat_map(|part| part.join().expect("keys are made")).collect()
    })
}

/// A page with these addresses and participants.
pub fn found_by(
    name: &str,
    participants: impl IntoIterator<Item = (PublicKey, u32)>,
    contents: impl IntoIterator<Item = (Owner, Ipv4Addr)>,
) -> (Page, RawPage) {
    let name = Name::parse(name).expect("a name");
    let roster = roster_rows(participants);
    let salt = Id::hash(&[b"a test's page", name.wire()]);
    let genesis = RawGenesis::new(name.clone(), roster, Parameters::default(), 1_795_132_800, salt);
    let entries = contents.into_iter().map(|(owner, address)| {
        let record = (RecordType::A, 3600, address.octets().to_vec());
        let sets = RecordSets::gather([record], &owner, &name).expect("an address fits anywhere");
        (owner, sets)
    });
    Page::found(genesis, entries).expect("the contents are in order")
}

/// The call that hands over a founded page. `ImportStagedPage` follows.
pub fn staging(raw: RawPage) -> StagePage {
    StagePage {
        genesis: Some(Rdata(raw.genesis.into())),
        entries: raw.entries.into_iter().map(Rdata).collect(),
        said: Vec::new(),
    }
}
