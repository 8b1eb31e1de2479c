//! A node on a disk in memory, for the tests of this crate and of those above it.

#![expect(clippy::unwrap_used, reason = "a panic is the report of a test")]

use std::{
    path::Path,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
};

use djdns_base::{
    features::FeatureList,
    id::Id,
    key::{PublicKey, SecretKey},
};
use djdns_governance::{
    presence::Presence,
    statement::{Body, Statement},
};
use djdns_page::{
    Page,
    genesis::{Parameters, RawGenesis},
    name::Name,
    roster_rows,
};
use djdns_store::fake::FakeDisk;

use crate::{Node, env::Environment, log::replay::PageLog};

pub const BEGIN: u64 = 1_795_132_800;

pub fn person() -> SecretKey {
    SecretKey::from_seed(&[1; 32])
}

/// A node with a page of one participant, and the node's clock in seconds.
pub fn home() -> (Arc<Node>, Id, Arc<AtomicU64>) {
    let clock = Arc::new(AtomicU64::new(BEGIN));
    let [seconds, ticks] = [clock.clone(), clock.clone()];
    let env = Environment {
        disk: Arc::new(FakeDisk::new()),
        milliseconds: Arc::new(move || seconds.load(Ordering::Relaxed) * 1000),
        ticks: Arc::new(move || ticks.load(Ordering::Relaxed) * 1000),
        random: Arc::new(|| [9; 32]),
        demonstration: false,
        ends_with_process: false,
        features: FeatureList::EMPTY,
    };
    let node = Node::open_in(env, Path::new("/data"), "a test", &mut |_, _, _| {});
    let node = node.unwrap();
    let name = Name::parse("ct").unwrap();
    let roster = roster_rows([(person().public(), 1)]);
    let genesis = RawGenesis::new(name, roster, Parameters::default(), BEGIN, Id::ZERO);
    let (_, raw) = Page::found(genesis, []).unwrap();
    let page_log = PageLog { raw, ..PageLog::default() };
    let page = node.admit_page(page_log, &mut |_, _, _| {}).unwrap().page().id();
    node.view();
    (node, page, clock)
}

pub fn host(node: &Node, page: &Id, of: &PublicKey) {
    let presence = Presence { node: vec![of.raw()], ..Presence::new(person().public().raw(), 1) };
    let said = Statement::sign(page, Body::Presence(presence), &person()).unwrap();
    node.submit(&[said]).unwrap();
}

pub fn at(node: &Node, clock: &AtomicU64, time: u64) {
    clock.store(time, Ordering::Relaxed);
    node.seal_due();
}
