//! The sources that a reader keeps, and the calls that each page causes (N17, N19).

use std::collections::BTreeSet;

use djdns_base::{id::Id, key::PublicKey, wire::connection_path::STREAM_PORT};
use djdns_beacon::{Beacon, PeerSource, web_address::WebAddress};
use djdns_governance::{
    Governance,
    presence::Presence,
    statement::{Body, Statement},
};
use djdns_page::{entry::Rdata, name::Name};

use super::{
    people::{host, page, person},
    places::{MINUTE, called, remote},
    town::*,
    turnover::{Lone, closed},
};
use crate::{
    Input, NetworkFacts, Output, Replica, SourceReport, WebAddressSource, answer,
    dialling::Referral,
    limits::*,
    message::{Follow, Notice, Standing},
};

impl Lone {
    /// Lets time pass. Returns the outputs of the timers.
    fn wait(&mut self, span: u64) -> Vec<Output> {
        let end = self.ticks + span;
        let mut outputs = Vec::new();
        while let Some(at) = self.house.sync.wake_at().filter(|at| *at <= end) {
            self.ticks = self.ticks.max(at);
            outputs.extend(self.input(Input::Wake));
        }
        self.ticks = end;
        outputs
    }

    /// Lets a second pass, in which the peers respond with this node's first page. Returns the called nodes.
    fn second_with_responses(&mut self) -> Vec<PublicKey> {
        self.ticks += 1000;
        let mut outputs = self.input(Input::Wake);

        let mut calls = Vec::new();
        while let Some(output) = outputs.pop() {
            calls.extend(called(&output));
            if let Output::SendRequest { ask, peer, request, .. } = output {
                let House { shelf, handed, .. } = Lone::new().house;
                shelf.copy(&self.house.shelf, &self.page());
                let response = answer(&peer, address(1), &request, &shelf, &handed).unwrap();
                outputs.extend(self.input(Input::Answered { ask, answer: Ok(response) }));
            }
        }
        calls
    }

    fn report(&mut self, node: &Beacon, distance: u8, change: impl FnOnce(&mut SourceReport)) {
        self.ticks += 1;
        let mut report = SourceReport { sequence: self.ticks, ..SourceReport::default() };
        report.status.is_reachable = true;
        report.status.distances.push((self.page(), distance));
        change(&mut report);
        self.house.sync.on_report(&node.key(), report);
    }

    /// Calls a node that has the page.
    fn source(&mut self, node: &Beacon, distance: u8) {
        self.house.sync.add_beacon_to_book(node, PeerSource::Exchange, None);
        self.house.sync.try_connect(Some(node.key()), node.addresses().to_vec());
        self.connect(node, true);
        self.follow(node);
        self.report(node, distance, |_| {});
    }
}

/// A node that reads a linked page, and is connected with the first of its two hosts.
fn guest() -> (Lone, [Beacon; 2]) {
    let mut lone = Lone::new();
    let hosts = [remote(0), remote(1)];
    let page = lone.page();
    lone.seat(0, &hosts[0]);
    lone.seat(1, &hosts[1]);
    lone.house.sync.set_parent_page(&page, Some(Id::ZERO));
    lone.source(&hosts[0], 0);

    // With its outbound places taken, it calls only the nodes that the page needs.
    for n in 1..OUTBOUND_WANTED {
        lone.connect(&remote(100 + n), true);
    }
    (0..60).for_each(|_| drop(lone.second_with_responses()));
    (lone, hosts)
}

/// N7 accepts: a call to another host within about an hour of a query, and at once if the page is stale.
/// N7 refuses: such a call for a page that no query uses.
#[test]
fn a_queried_page_is_checked_at_another_host() {
    for (query, minutes, is_called) in [
        (None, 200, false),
        (Some(false), 40, false),
        (Some(false), 80, true),
        (Some(true), 1, true),
    ] {
        let (mut lone, hosts) = guest();
        let page = lone.page();
        lone.house
            .sync
            .on_pages_queried(query.map(|is_stale| (page, is_stale)).into_iter().collect());

        // The turnover of peers may call that host too, but does not search for it.
        let is_checked = (0..minutes * 60).any(|_| {
            lone.second_with_responses();
            lone.house.sync.is_dialled_as_host(&hosts[1].key())
        });
        let supply = lone.house.sync.pages[&page].supply;
        assert_eq!(is_checked, is_called, "{query:?} {minutes} {supply:?}");
    }
}

/// N19 refuses: to keep a host that lacks the newest seal, beside a host that has it.
#[test]
fn a_reader_leaves_the_host_that_is_behind() {
    for stuck in [0, 1] {
        let mut lone = Lone::new();
        let id = lone.page();
        let hosts = [remote(0), remote(1)];
        let old = Standing::of(&lone.house.shelf.held(&id).unwrap());

        // A third node seals the page, with enough of its power.
        let sealer = node_key(7);
        for who in 0..4 {
            let mut presence = Presence::new(person(who).public().raw(), 1);
            presence.node = vec![sealer.public().raw()];
            let said = Statement::sign(&id, Body::Presence(presence), &person(who));
            lone.house.shelf.say(&said.unwrap());
        }
        lone.house.shelf.seal(&id, &sealer, BEGIN);
        for (who, node) in [(0, &hosts[0]), (1, &hosts[1])] {
            let mut presence = Presence::new(person(who).public().raw(), 2);
            presence.node = vec![node.key().raw()];
            let said = Statement::sign(&id, Body::Presence(presence), &person(who));
            lone.house.shelf.say(&said.unwrap());
        }
        lone.input(Input::Changed { page: id });

        (2..5).for_each(|n| lone.source(&remote(n), 1));
        hosts.iter().for_each(|host| lone.source(host, 0));
        let notice = Notice::Follow(Follow { live: true, standings: vec![old] }).encode();
        lone.input(Input::Notice { peer: hosts[stuck].key(), notice });

        lone.wait(9000);
        assert!(!lone.has_peer(&hosts[stuck]) && lone.has_peer(&hosts[1 - stuck]), "{stuck}");
    }
}

/// D6 accepts: a host whose address in dynamic DNS has changed, without a wait for the next reading of the page.
#[test]
fn a_host_name_is_resolved_for_each_call() {
    let mut lone = Lone::new();
    let host = remote(0);
    let id = lone.page();
    let mut presence = Presence::new(person(0).public().raw(), 1);
    presence.node = vec![host.key().raw()];
    presence.set_addresses(&[djdns_governance::presence::host_address(&"home.example", 31415)]);
    lone.house.shelf.say(&Statement::sign(&id, Body::Presence(presence), &person(0)).unwrap());
    lone.input(Input::Changed { page: id });
    lone.house
        .sync
        .set_network_facts(NetworkFacts { trusted: [id].into(), ..NetworkFacts::default() });
    lone.source(&host, 0);
    lone.wait(2 * MINUTE);

    lone.input(Input::Left { peer: host.key() });
    let resolution = Output::Resolve { name: Name::parse("home.example").unwrap(), port: 31415 };
    assert!(lone.wait(10_000).contains(&resolution));
}

/// N19 accepts: rare keep-alives for the sources of a served page, on a machine that also has a club.
/// N19 refuses: further strangers for that club.
#[test]
fn a_club_adds_only_its_own_connections() {
    let mut lone = Lone::new();

    // The page with the lower id is the page that the node reads.
    let club: Governance = (4..).map(page).find(|club| club.page().id() > lone.page()).unwrap();
    let id = club.page().id();
    let friend = remote(50);
    let mut presence = Presence::new(person(1).public().raw(), 1);
    presence.node = vec![friend.key().raw()];
    presence.beacons = vec![friend.to_string()];
    lone.house.shelf.put(&club);
    lone.house.shelf.say(&host(&club, 0, 1));
    lone.house.shelf.say(&Statement::sign(&id, Body::Presence(presence), &person(1)).unwrap());
    lone.input(Input::Changed { page: id });

    let readers: Vec<Beacon> = (0..4).map(remote).collect();
    readers.iter().for_each(|reader| lone.source(reader, 1));
    lone.connect(&friend, true);
    (0..300).for_each(|_| drop(lone.second_with_responses()));

    (60..70)
        .for_each(|n| lone.house.sync.add_beacon_to_book(&remote(n), PeerSource::Exchange, None));
    let is_stranger = |key: &_| (60..70).any(|n| remote(n).key() == *key);
    let calls: Vec<PublicKey> = (0..600).flat_map(|_| lone.second_with_responses()).collect();
    let supplies = Vec::from_iter(lone.house.sync.pages.values().map(|page| page.supply));
    assert!(!calls.iter().any(is_stranger), "{supplies:?}");
    assert!(lone.has_peer(&friend) && !lone.house.sync.is_passive_reader());
    assert_eq!(lone.house.sync.slow_keepalive_peers(), readers.iter().map(Beacon::key).collect());
}

fn streams(calls: Vec<Output>) -> Vec<WebAddress> {
    let address =
        |call| if let Output::Stream { address, .. } = call { Some(address) } else { None };
    calls.into_iter().filter_map(address).collect()
}

fn web(n: usize) -> WebAddress {
    format!("https://n{n}.example").parse().unwrap()
}

/// N19 accepts: one host and three readers, and a further peer that needs the connection.
/// N19 refuses: further hosts and readers, and any meeting, introduction or relay for a stranger.
#[test]
fn a_reader_keeps_a_host_and_three_readers() {
    let mut lone = Lone::new();
    let nodes: Vec<Beacon> = (0..8).map(remote).collect();
    for (n, node) in nodes.iter().enumerate() {
        if n < 2 {
            lone.seat(n as u8, node);
        }
        lone.source(node, 1);
    }
    lone.report(&nodes[0], 0, |report| report.status.is_crowded = true);
    lone.report(&nodes[2], 1, |report| report.status.is_reachable = false);
    lone.report(&nodes[7], 2, |report| report.status.is_needed = true);

    lone.wait(MINUTE);
    let kept: Vec<usize> = (0..8).filter(|n| lone.has_peer(&nodes[*n])).collect();
    assert_eq!(kept, [1, 3, 4, 5, 7]);
    assert!(lone.house.sync.is_passive_reader());

    let page = lone.page();
    let stranger = remote(99);
    lone.house.sync.on_dht_announcement(&page, stranger.addresses()[0]);
    assert!(!lone.house.sync.may_dial_indirectly(Some(&stranger.key()), stranger.addresses()));
    assert!(!lone.house.sync.has_outputs());
    assert_eq!(lone.until(40 * MINUTE, called), None);
    assert_eq!(
        lone.until(40 * MINUTE, called),
        Some(nodes[0].key()),
        "one host cannot hide a seal for long"
    );
}

/// N19 refuses: to rest among readers that have only each other.
#[test]
fn one_source_has_to_be_nearer_to_a_host() {
    let mut lone = Lone::new();
    (0..4).for_each(|n| lone.source(&remote(n), HOST_DISTANCE_MAX));
    lone.wait(MINUTE);
    assert!(!lone.house.sync.is_passive_reader() && lone.house.sync.seeks_hosts(&lone.page()));

    lone.source(&remote(4), 2);
    lone.report(&remote(4), 2, |report| report.status.is_reachable = false);
    lone.wait(MINUTE);
    assert!(lone.house.sync.is_passive_reader() && lone.has_peer(&remote(4)));
}

#[test]
fn a_member_leaves_no_peer_and_relaxes_no_member() {
    let mut lone = Lone::new();
    lone.seat(0, &beacon(0));
    lone.seat(1, &remote(0));
    (0..6).for_each(|n| lone.source(&remote(n), 1));

    assert_eq!(lone.until(10 * MINUTE, closed), None);
    assert_eq!(lone.house.sync.slow_keepalive_peers(), BTreeSet::new());
}

/// N19 accepts: the referral and the pause of a full host.
#[test]
fn a_full_host_names_other_nodes_and_a_pause() {
    let mut lone = Lone::new();
    let host = remote(2000);
    lone.seat(0, &host);
    (0..4).for_each(|n| lone.source(&remote(n), 1));
    lone.source(&host, 0);
    lone.wait(2000);

    let readers = (10..13).map(|n| Rdata(remote(n).bytes().into())).collect();
    let referral = Referral { page: lone.page(), hosts: Vec::new(), readers };
    lone.report(&host, 0, |report| {
        report.status.visit_pause = 3600;
        report.status.is_crowded = true;
        report.referrals.push(referral);
    });
    assert_eq!(lone.until(1000, called), Some(remote(10).key()));
    (10..13).for_each(|n| lone.source(&remote(n), 3));
    lone.input(Input::Left { peer: host.key() });

    assert_eq!(lone.until(40 * MINUTE, called), None);
    assert!(
        (10..13).all(|n| lone.has_peer(&remote(n))),
        "no claim of a stranger outranks a recommendation"
    );
    assert_eq!(lone.house.sync.peers().len(), PAGE_SOURCES_WANTED);
    assert_eq!(lone.until(80 * MINUTE, called), Some(host.key()));
}

/// N19 refuses: a forged beacon in a referral, and a report beyond its limits.
#[test]
fn bad_reports_are_refused() {
    let mut lone = Lone::new();
    let liar = remote(0);
    let forged =
        Referral { page: lone.page(), hosts: Vec::new(), readers: vec![Rdata([0; 99].into())] };
    lone.source(&liar, 1);
    lone.wait(2000);
    lone.report(&liar, 1, |report| report.referrals.push(forged));
    assert!(lone.house.sync.refuses(&liar.key()).is_some());

    let mut report = SourceReport::default();
    report.status.distances =
        (0..REPORTED_PAGES_MAX as u8).map(|n| (Id::from_bytes([n; 32]), 1)).collect();
    assert_eq!(SourceReport::decode(&report.clone().encode()), Some(report.clone()));
    report.status.distances.push((Id::from_bytes([99; 32]), 1));
    assert_eq!(SourceReport::decode(&report.clone().encode()), None);
    report.status.distances = vec![(Id::ZERO, 1); 2];
    assert_eq!(SourceReport::decode(&report.encode()), None);
}

/// N17 accepts: two addresses of a page that has no source, although another peer shows UDP to work.
/// N17 refuses: a stranger's address in that case.
#[test]
fn a_page_dials_whatever_other_peers_there_are() {
    let mut lone = Lone::new();
    lone.connect(&remote(0), true);
    lone.house.sync.web_addresses_mut().add(web(9), WebAddressSource::Stranger);
    (0..3).for_each(|n| lone.house.sync.web_addresses_mut().add(web(n), WebAddressSource::Club));

    assert_eq!(streams(lone.wait(2000)), []);
    assert_eq!(streams(lone.wait(MINUTE)), [web(2), web(1)]);

    lone.house.sync.on_stream_result(&web(2), Err("no response".to_owned()));
    assert_eq!(streams(lone.wait(MINUTE)), [web(0)]);
    assert_eq!(lone.house.sync.cut_off_pages(), [lone.page()]);

    let gateway = remote(1);
    let address = (gateway.addresses()[0].ip(), STREAM_PORT).into();
    lone.input(Input::Joined { peer: gateway.key(), address, outbound: true });
    lone.follow(&gateway);
    assert_eq!(lone.house.sync.cut_off_pages(), []);
}

/// N11 accepts: a direct attempt soon after an address has changed, and otherwise about one an hour.
#[test]
fn direct_attempts_back_off_until_a_new_address() {
    let mut lone = Lone::new();
    lone.join(1, ([192, 0, 2, 1], 0).into(), true);
    let attempts = |lone: &mut Lone, span| {
        lone.wait(span).iter().filter(|call| matches!(call, Output::Upgrade { .. })).count()
    };

    assert_eq!(attempts(&mut lone, 200_000), 4);
    assert_eq!(attempts(&mut lone, 86_200_000), 27);

    lone.house.sync.set_beacon(Beacon::sign(&node_key(0), &[address(7)], BEGIN + 999_999).unwrap());
    assert_eq!(attempts(&mut lone, 25_000), 2);
}

#[test]
fn a_recommended_inbound_peer_is_not_replaced() {
    let mut lone = Lone::new();
    let host = remote(2000);
    lone.seat(0, &host);
    lone.source(&host, 0);
    lone.connect(&remote(0), false);
    lone.follow(&remote(0));
    (1..4).for_each(|n| lone.source(&remote(n), 1));
    lone.wait(2000);

    let readers = (0..READERS_PER_REFERRAL).map(|n| Rdata(remote(n).bytes().into())).collect();
    let referral = Referral { page: lone.page(), hosts: Vec::new(), readers };
    lone.report(&host, 0, |report| report.referrals.push(referral));

    assert_eq!(lone.until(5 * MINUTE, called), None);
    assert_eq!(lone.house.sync.peers().len(), PAGE_SOURCES_WANTED);
}
