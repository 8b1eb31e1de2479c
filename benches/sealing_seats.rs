//! Measures the seal of a page with many participants, who share a few nodes.
//!
//! ```sh
//! cargo bench --bench sealing_seats                     # 5,000 participants on 50 nodes
//! SEATS=300000 cargo bench --bench sealing_seats
//! ```
//! The first seals record which node each participant has chosen. After them, one participant chooses another node,
//! and the nodes seal that. All nodes run one after the other in this process, and every message reaches every node.
//! The times are processor time of one node, without network and disk.

#![expect(clippy::disallowed_methods, reason = "it measures time")]

use std::{
    collections::HashMap,
    env,
    time::{Duration, Instant},
};

use djdns_base::{id::Id, key::SecretKey};
use djdns_governance::{
    Governance,
    height::{Clocks, OpenHeight},
    presence::Presence,
    seal::SealRecord,
    statement::{Body, Statement},
};
use djdns_page::{
    Page,
    genesis::{Parameters, RawGenesis},
    name::Name,
    roster_rows,
};

fn main() {
    let number = |name: &str, default: usize| {
        env::var(name).map_or(default, |text| text.parse().expect("a number"))
    };
    let (seats, nodes) = (number("SEATS", 5000), number("NODES", 50));
    let keys: Vec<SecretKey> = (0..seats).map(|n| key(7, n)).collect();
    let nodes: Vec<SecretKey> = (0..nodes).map(|n| key(8, n)).collect();
    let rows = roster_rows(keys.iter().map(|key| (key.public(), 1)));
    let name = Name::parse("bench.").expect("a name");
    let parameters = Parameters { seal_interval: 1, ..Parameters::default() };
    let genesis = RawGenesis::new(name, rows, parameters, 1, Id::ZERO);
    let mut page = Governance::new(Page::found(genesis, []).expect("a page").0);
    for (n, key) in keys.iter().enumerate() {
        page.admit(&choice(&page, key, &nodes[n % nodes.len()], 1)).expect("it counts");
    }

    let mut seals = 0;
    let mut clock = 1000;
    while page.check_ready(clock).is_ok() {
        page = seal(&page, &nodes, clock).page;
        (seals, clock) = (seals + 1, clock + 10);
    }
    println!("{seals} seals record the nodes of {seats} participants");

    page.admit(&choice(&page, &keys[0], &nodes[0], 2)).expect("it counts");
    let begun = Instant::now();
    let electorate = page.electorate();
    show("who votes", begun.elapsed());
    let sealed = seal(&page, &nodes, clock);
    show("one node's part", sealed.took / nodes.len() as u32);
    let said = page.said();
    let begun = Instant::now();
    page.admit_seal(&sealed.record, &|id| said.get(id).cloned()).expect("it is sound");
    show("checked by a follower", begun.elapsed());
    let commits = sealed.record.certificate.commits.len();
    assert!(commits * electorate.power.len() > 0);
    println!("{commits} nodes signed; the seal has {} octets", sealed.record.encode().len());
}

struct Sealed {
    record: SealRecord,
    page: Governance,
    /// The processor time of all nodes together.
    took: Duration,
}

/// Lets the nodes decide on the next seal.
fn seal(page: &Governance, nodes: &[SecretKey], clock: u64) -> Sealed {
    let said: HashMap<Id, Statement> = page.said();
    let find = |id: &Id| said.get(id).cloned();
    let begun = Instant::now();
    let mut heights: Vec<OpenHeight> =
        nodes.iter().map(|node| OpenHeight::new(page, &node.public())).collect();
    for ticks in (0..).step_by(100) {
        for n in 0..nodes.len() {
            heights[n].start(ticks);
            let clocks = Clocks { unix: clock, ticks };
            let stepped = heights[n].step(page, &nodes[n], clocks, &find, &mut |_| true);
            if let Some((record, proposal)) = stepped.decided {
                let took = begun.elapsed();
                return Sealed { record, page: page.sealed(&proposal, &find).0, took };
            }
            for to in (0..nodes.len()).filter(|to| *to != n) {
                let peer = nodes[to].public();
                let messages = heights[n].messages_for(&peer, &[], usize::MAX);
                heights[n].told(&peer);
                heights[to].receive(&nodes[n].public(), &messages, false).expect("it is honest");
            }
        }
    }
    unreachable!("the ticks never end")
}

/// A participant's choice of a node.
fn choice(page: &Governance, key: &SecretKey, node: &SecretKey, sequence: u64) -> Statement {
    let node = vec![node.public().raw()];
    let presence = Presence { node, ..Presence::new(key.public().raw(), sequence) };
    Statement::sign(&page.page().id(), Body::Presence(presence), key).expect("a presence")
}

fn show(what: &str, took: Duration) {
    println!("{what:24} {:10.3} ms", took.as_secs_f64() * 1000.0);
}

fn key(kind: u8, n: usize) -> SecretKey {
    let mut seed = [kind; 32];
    seed[..8].copy_from_slice(&n.to_be_bytes());
    SecretKey::from_seed(&seed)
}
