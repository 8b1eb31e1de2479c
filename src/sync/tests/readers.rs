//! The sources that a reader keeps, and the calls that each page causes (N17, N19).

use std::collections::BTreeSet;

use super::{
    places::{MINUTE, called, remote},
    town::*,
    turnover::{Lone, closed},
};
use crate::{
    beacon::{Beacon, web_address::WebAddress},
    id::Id,
    limits::*,
    page::entry::Rdata,
    sync::{Call, How, Input, Report, WebSource, dialling::Referral, introduction::STREAM_PORT},
};

impl Lone {
    fn driven() -> Lone {
        let mut lone = Lone::new();
        lone.house.sync.enable_calls();
        lone
    }

    /// Lets time pass. Returns the calls since the last time.
    fn wait(&mut self, span: u64) -> Vec<Call> {
        let end = self.ticks + span;
        self.until(span, |_| None::<()>);
        self.ticks = end;
        self.house.sync.take_calls()
    }

    fn report(&mut self, node: &Beacon, distance: u8, change: impl FnOnce(&mut Report)) {
        self.ticks += 1;
        let mut report = Report { sequence: self.ticks, ..Report::default() };
        report.status.is_reachable = true;
        report.status.distances.push((self.page(), distance));
        change(&mut report);
        self.house.sync.on_report(&node.key(), report);
    }

    /// Calls a node that has the page.
    fn source(&mut self, node: &Beacon, distance: u8) {
        self.house.sync.hear(node, How::Exchange, None);
        self.house.sync.try_connect(Some(node.key()), node.addresses().to_vec());
        self.connect(node, true);
        self.follow(node);
        self.report(node, distance, |_| {});
    }
}

fn streams(calls: Vec<Call>) -> Vec<WebAddress> {
    let address = |call| if let Call::Stream(address, ..) = call { Some(address) } else { None };
    calls.into_iter().filter_map(address).collect()
}

fn web(n: usize) -> WebAddress {
    format!("https://n{n}.example").parse().unwrap()
}

/// N19 accepts: one host and three readers, and a further peer that needs the connection.
/// N19 refuses: further hosts and readers, and any meeting, introduction or relay for a stranger.
#[test]
fn a_reader_keeps_a_host_and_three_readers() {
    let mut lone = Lone::driven();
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
    assert!(lone.house.sync.is_settled());

    let (page, stranger) = (lone.page(), remote(99));
    lone.house.sync.on_announced(&page, stranger.addresses()[0]);
    assert!(!lone.house.sync.may_call_indirectly(Some(&stranger.key()), stranger.addresses()));
    assert_eq!(lone.house.sync.take_calls(), []);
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
    let mut lone = Lone::driven();
    (0..4).for_each(|n| lone.source(&remote(n), HOST_DISTANCE_MAX));
    lone.wait(MINUTE);
    assert!(!lone.house.sync.is_settled() && lone.house.sync.seeks_hosts(&lone.page()));

    lone.source(&remote(4), 2);
    lone.report(&remote(4), 2, |report| report.status.is_reachable = false);
    lone.wait(MINUTE);
    assert!(lone.house.sync.is_settled() && lone.has_peer(&remote(4)));
}

#[test]
fn a_member_leaves_no_peer_and_relaxes_no_member() {
    let mut lone = Lone::driven();
    lone.seat(0, &beacon(0));
    lone.seat(1, &remote(0));
    (0..6).for_each(|n| lone.source(&remote(n), 1));

    assert_eq!(lone.until(10 * MINUTE, closed), None);
    assert_eq!(lone.house.sync.relaxed_peers(), BTreeSet::new());
}

/// N19 accepts: the referral and the pause of a full host.
#[test]
fn a_full_host_names_other_nodes_and_a_pause() {
    let (mut lone, host) = (Lone::driven(), remote(2000));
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
    let (mut lone, liar) = (Lone::driven(), remote(0));
    let forged =
        Referral { page: lone.page(), hosts: Vec::new(), readers: vec![Rdata([0; 99].into())] };
    lone.source(&liar, 1);
    lone.wait(2000);
    lone.report(&liar, 1, |report| report.referrals.push(forged));
    assert!(lone.house.sync.refuses(&liar.key()).is_some());

    let mut report = Report::default();
    report.status.distances =
        (0..REPORTED_PAGES_MAX as u8).map(|n| (Id::from_bytes([n; 32]), 1)).collect();
    assert_eq!(Report::decode(&report.clone().encode()), Some(report.clone()));
    report.status.distances.push((Id::from_bytes([99; 32]), 1));
    assert_eq!(Report::decode(&report.clone().encode()), None);
    report.status.distances = vec![(Id::ZERO, 1); 2];
    assert_eq!(Report::decode(&report.encode()), None);
}

/// N17 accepts: two addresses of a page that has no source, although another peer shows UDP to work.
/// N17 refuses: a stranger's address in that case.
#[test]
fn a_page_dials_whatever_other_peers_there_are() {
    let mut lone = Lone::driven();
    lone.connect(&remote(0), true);
    lone.house.sync.web_entries().add(web(9), WebSource::Stranger);
    (0..3).for_each(|n| lone.house.sync.web_entries().add(web(n), WebSource::Club));

    assert_eq!(streams(lone.wait(2000)), []);
    assert_eq!(streams(lone.wait(MINUTE)), [web(2), web(1)]);

    lone.house.sync.on_stream(&web(2), Err("no response".to_owned()));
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
    let mut lone = Lone::driven();
    lone.join(1, ([192, 0, 2, 1], 0).into(), true);
    let attempts = |lone: &mut Lone, span| {
        lone.wait(span).iter().filter(|call| matches!(call, Call::Upgrade(..))).count()
    };

    assert_eq!(attempts(&mut lone, 200_000), 4);
    assert_eq!(attempts(&mut lone, 86_200_000), 27);

    lone.house.sync.set_beacon(Beacon::sign(&node_key(0), &[address(7)], BEGIN + 999_999).unwrap());
    assert_eq!(attempts(&mut lone, 25_000), 2);
}

#[test]
fn a_recommended_inbound_peer_is_not_replaced() {
    let (mut lone, host) = (Lone::driven(), remote(2000));
    lone.seat(0, &host);
    lone.source(&host, 0);
    lone.connect(&remote(0), false);
    lone.follow(&remote(0));
    (1..4).for_each(|n| lone.source(&remote(n), 1));
    lone.wait(2000);

    let readers = (0..REFERRED_READERS).map(|n| Rdata(remote(n).bytes().into())).collect();
    let referral = Referral { page: lone.page(), hosts: Vec::new(), readers };
    lone.report(&host, 0, |report| report.referrals.push(referral));

    assert_eq!(lone.until(5 * MINUTE, called), None);
    assert_eq!(lone.house.sync.peers().len(), PAGE_SOURCES_WANTED);
}
