//! Measures the cost of a page with many seats.
//!
//! It covers opening the page, evaluating the attestations of its newest seal (T6), and accepting another
//! attestation from a peer.
//!
//! ```sh
//! cargo bench --bench seats                             # 20,000 seats
//! SEATS=1000 cargo bench --bench seats
//! ```
//! Each seat names its own node, and all nodes attest. The last 200 attestations arrive one by one, each
//! followed by a check of what to pass on. The others arrive in answers of a thousand.

#![expect(clippy::disallowed_methods, reason = "it measures time")]

use std::{
    env,
    time::{Duration, Instant},
};

use djdns_base::{
    id::{Id, Kind},
    key::SecretKey,
};
use djdns_governance::{
    attest::Attestation,
    presence::Presence,
    statement::{Body, Statement},
};
use djdns_node::{
    Node,
    log::{replay, replay::PageLog},
};
use djdns_page::{
    Page,
    genesis::{Parameters, RawGenesis},
    name::Name,
    roster_rows,
};
use djdns_sync::{Replica, Verdict};

const ONE_BY_ONE: usize = 200;

fn main() {
    let seats = env::var("SEATS").map_or(20_000, |text| text.parse().expect("a number"));
    let keys: Vec<SecretKey> = (0..seats).map(key).collect();
    let whole = page(&keys);
    let dir = tempfile::tempdir().expect("a directory");
    let node = Node::open(djdns::FEATURES, dir.path(), "a benchmark", &mut |_, _, _| {})
        .expect("it opens");
    let held = node.admit_page(page(&keys), &mut |_, _, _| {}).expect("it is in order");
    let (id, head) = (held.page().id(), held.page().head());
    node.view();
    let attest = |key: &SecretKey| Attestation::sign(key, &id, &head, node.now()).bytes().to_vec();
    let said: Vec<Vec<u8>> = keys.iter().map(attest).collect();
    let (many, few) = said.split_at(seats.saturating_sub(ONE_BY_ONE));
    let peer = keys[0].public();

    let begun = Instant::now();
    replay::reopen(&whole, &mut |_, _, _| {}).expect("it is in order");
    show("read back", begun.elapsed());
    let begun = Instant::now();
    for answer in many.chunks(1000) {
        node.admit(&id, &peer, answer.to_vec());
    }
    show("attested, each of many", begun.elapsed() / many.len().max(1) as u32);
    let begun = Instant::now();
    for one in few {
        assert_eq!(node.admit(&id, &peer, vec![one.clone()]), [Verdict::New]);
        Replica::held(&*node, &id).expect("it is here");
    }
    show("attested, one by one", begun.elapsed() / few.len() as u32);
    let begun = Instant::now();
    let picture = node.picture(&held);
    show("one picture", begun.elapsed());
    assert_eq!(picture.attested, seats as u64);
}

fn show(what: &str, took: Duration) {
    println!("{what:24} {:10.3} ms", took.as_secs_f64() * 1000.0);
}

fn key(n: usize) -> SecretKey {
    let mut seed = [7; 32];
    seed[..8].copy_from_slice(&n.to_be_bytes());
    SecretKey::from_seed(&seed)
}

/// A page on which each participant names itself as its node.
fn page(keys: &[SecretKey]) -> PageLog {
    let rows = roster_rows(keys.iter().map(|key| (key.public(), 1)));
    let name = Name::parse("bench.").expect("a name");
    let genesis = RawGenesis::new(name, rows, Parameters::default(), 1, Id::ZERO);
    let (page, raw) = Page::found(genesis, []).expect("a page");
    let presence = |key: &SecretKey| {
        let node = vec![key.public().raw()];
        let presence = Presence { node, ..Presence::new(key.public().raw(), 1) };
        let said = Statement::sign(&page.id(), Body::Presence(presence), key).expect("a presence");
        (Kind::Presence, said.bytes().to_vec())
    };
    PageLog { raw, said: keys.iter().map(presence).collect(), ..PageLog::default() }
}
