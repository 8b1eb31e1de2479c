//! Port mapping with miniupnpd, and the addresses in a node's beacon (D7).

use std::{cell::Cell, net::SocketAddr, time::Duration};

use djdns_beacon::Code;
use djdns_os::clock;
use rustix::process::Signal;

use super::node::{Node, PATIENCE, PORT};
use crate::support::{
    daemon::back_off,
    homes::{Home, Internet, Router},
    lan::Lan,
    miniupnpd::{Miniupnpd, Offer},
};

const MAPPING: &str = "lan = false\ndht = \"off\"";
const NO_MAPPING: &str = "lan = false\ndht = \"off\"\nport-mapping = false";

fn addresses(node: &Node) -> Vec<SocketAddr> {
    match node.try_types(&["beacon", "--long"]).map(|code| code.trim().parse()) {
        Ok(Ok(Code::Long(beacon))) => beacon.addresses().to_vec(),
        _ => Vec::new(),
    }
}

/// Waits until a condition holds. Returns how long that took.
#[track_caller]
fn wait(node: &Node, time_limit: Duration, condition: impl Fn() -> bool) -> Duration {
    let begun = clock::ticks();
    loop {
        let waited = Duration::from_millis(clock::ticks() - begun);
        if condition() {
            return waited;
        }
        assert!(waited < time_limit, "{:?}\n{}", addresses(node), node.says(&["peers"]));
        back_off(begun);
    }
}

/// Waits until the beacon begins with the home's address. Returns that address with its port.
#[track_caller]
fn mapped(node: &Node, home: &Home) -> SocketAddr {
    let first = Cell::new(None::<SocketAddr>);
    wait(node, PATIENCE, || {
        first.set(addresses(node).first().copied());
        first.get().is_some_and(|at| at.ip() == home.address())
    });
    first.get().expect("it was waited for")
}

#[track_caller]
fn expect_addresses(node: &Node, expect: &[&str]) {
    let expect: Vec<SocketAddr> = expect.iter().map(|at| at.parse().expect("an address")).collect();
    wait(node, PATIENCE, || addresses(node) == expect);
}

fn stop(node: &mut Node) {
    assert!(node.daemon.take().expect("it runs").terminate().success());
}

/// Runs a test for each offer, all at the same time.
fn for_each(offers: &[Offer], test: impl Fn(Offer) + Sync) {
    std::thread::scope(|scope| {
        // PCP and NAT-PMP need the gateway's address, which POSIX does not tell.
        let needs_gateway = |offer: &Offer| matches!(offer, Offer::Pcp | Offer::NatPmp);
        for offer in
            offers.iter().filter(|offer| !(cfg!(feature = "portable") && needs_gateway(offer)))
        {
            let thread = std::thread::Builder::new().name(format!("{offer:?}"));
            thread.spawn_scoped(scope, || test(*offer)).expect("a thread");
        }
    });
}

/// D7 accepts: a mapping by each protocol, which comes first in the beacon and lets a stranger in.
#[test]
#[ignore = "needs namespaces: tests/run namespaces"]
fn a_mapping_lasts_through_a_router_restart() {
    for_each(&[Offer::Upnp, Offer::Pcp, Offer::NatPmp], |offer| {
        let mut internet = Internet::new();
        let (home, outside) = (internet.home(1, Router::Cone), internet.machine());
        let router = Miniupnpd::start(&home, offer);
        let mut node = Node::start(&home.machines[0], MAPPING);
        let address = mapped(&node, &home);
        let inside = SocketAddr::from((home.machines[0].address, PORT));
        wait(&node, PATIENCE, || addresses(&node) == [address, inside]);
        node.types_until(&["peers"], &format!("the router forwards {address} to this node"));
        drop(router);
        let router = Miniupnpd::start(&home, offer);
        wait(&node, PATIENCE, || router.rules().contains("dnat"));
        Node::start(&outside, NO_MAPPING).types(&["connect", &address.to_string()]);
        node.types_until(&["peers"], "the router forwards");
        stop(&mut node);
        // The router may handle the deletion after the node has stopped.
        wait(&node, PATIENCE, || !router.rules().contains("dnat"));
        internet.expect_no_strays();
    });
}

#[test]
#[ignore = "needs namespaces: tests/run namespaces"]
fn a_second_machine_keeps_its_external_port() {
    for_each(&[Offer::Upnp, Offer::Pcp], |offer| {
        let mut internet = Internet::new();
        let home = internet.home(2, Router::Cone);
        let _router = Miniupnpd::start(&home, offer);
        let mut first = Node::start(&home.machines[0], MAPPING);
        assert_eq!(mapped(&first, &home).port(), PORT);
        let mut second = Node::start(&home.machines[1], MAPPING);
        let address = mapped(&second, &home);
        assert_ne!(address.port(), PORT);
        // The default port becomes free, and a crash leaves the mapping behind.
        stop(&mut first);
        second.kill();
        second.run(&home.machines[1]);
        assert_eq!(mapped(&second, &home), address);
        stop(&mut second);
        second.run(&home.machines[1]);
        assert_eq!(mapped(&second, &home), address);
    });
}

#[test]
#[ignore = "needs namespaces: tests/run namespaces"]
fn a_providers_nat_is_named_in_plain_words() {
    for_each(&[Offer::All, Offer::Upnp], |offer| {
        let mut internet = Internet::new();
        let home = internet.home(1, Router::Cone);
        let _router = Miniupnpd::start_without_address(&home, offer);
        let node = Node::start(&home.machines[0], MAPPING);
        let said =
            node.types_until(&["peers"], "provider's NAT") + &node.types(&["status", "--details"]);
        assert!(!said.contains("xml") && !said.contains("Envelope"), "{said}");
        expect_addresses(&node, &["192.168.1.1:31415"]);
    });
}

#[cfg(not(feature = "portable"))]
#[test]
#[ignore = "needs namespaces: tests/run namespaces"]
fn a_pinhole_is_opened_for_the_stable_address() {
    for_each(&[Offer::Upnp, Offer::Pcp], |offer| {
        let mut internet = Internet::new();
        let home = internet.home(1, Router::Cone);
        let machine = &home.machines[0];
        home.router.ip("address add 2001:db8:0::1/64 dev eth0 nodad");
        home.router.ip("address add 2001:db8:1::1/64 dev bridge nodad");
        home.router.ip("address add fe80::1/64 dev bridge nodad");
        let privacy = || std::fs::write("/proc/sys/net/ipv6/conf/eth0/use_tempaddr", "2");
        machine.spawn(privacy).join().expect("it ends").expect("it is set");
        machine.ip("address add 2001:db8:1::2/64 dev eth0 nodad mngtmpaddr");
        machine.ip("route add default via fe80::1 dev eth0");
        let router = Miniupnpd::start(&home, offer);
        let mut node = Node::start(machine, MAPPING);
        node.types_until(&["peers"], "its IPv6 firewall is open for [2001:db8:1::2]:31415");
        let outside = mapped(&node, &home).to_string();
        expect_addresses(&node, &[&outside, "[2001:db8:1::2]:31415", "192.168.1.1:31415"]);
        drop(router);
        let router = Miniupnpd::start(&home, offer);
        let pinholes = || router.rules().matches("0x20010db8000100000000000000000002").count();
        wait(&node, PATIENCE, || pinholes() == 1);
        // The node can delete the pinhole only once it has the router's response.
        node.types_until(&["peers"], "its IPv6 firewall is open for [2001:db8:1::2]:31415");
        stop(&mut node);
        // miniupnpd 2.3.1 refuses to delete a pinhole by PCP, although the nonce is the same.
        wait(&node, PATIENCE, || pinholes() == 0 || offer == Offer::Pcp);
    });
}

#[test]
#[ignore = "needs namespaces: tests/run namespaces"]
fn a_network_that_comes_late_is_used() {
    let mut internet = Internet::new();
    let home = internet.home(2, Router::Cone);
    let _router = Miniupnpd::start(&home, Offer::All);
    let [late, neighbour] = &home.machines[..] else { panic!("two machines") };
    late.ip("link set eth0 down");
    late.ip("link set lo down");
    let node = Node::start(late, "dht = \"off\"");
    assert_eq!(addresses(&node), []);
    let _neighbour = Node::start(neighbour, "dht = \"off\"\nport-mapping = false");
    late.ip("link set lo up");
    late.ip("link set eth0 up");
    late.ip("route add default via 192.168.1.254");
    // Sooner than the periodic check.
    wait(&node, Duration::from_secs(15), || addresses(&node).len() == 2);
    mapped(&node, &home);
    node.types_until(&["peers"], "192.168.1.2");
}

#[cfg(not(feature = "portable"))]
#[test]
#[ignore = "needs namespaces: tests/run namespaces"]
fn bridges_and_old_addresses_push_nothing_out() {
    let lan = Lan::new(1);
    let machine = &lan.machines[0];
    let node = Node::start(machine, NO_MAPPING);
    for n in 1..=8 {
        machine.ip(&format!("link add br-{n:012x} up type veth peer name veth{n}"));
        machine.ip(&format!("link set veth{n} up"));
        machine.ip(&format!("address add 10.{n}.0.1/16 dev br-{n:012x}"));
        machine.ip(&format!("address add 2001:db8::{n}/64 dev eth0 preferred_lft 0"));
    }
    machine.ip("address add 2001:db8:1::1/64 dev eth0");
    expect_addresses(&node, &["[2001:db8:1::1]:31415", "10.77.0.1:31415"]);
}

#[test]
#[ignore = "needs namespaces: tests/run namespaces"]
fn public_address_comes_first_and_is_reloaded() {
    let lan = Lan::new(1);
    let setting = |address: &str| format!("{NO_MAPPING}\npublic-address = \"{address}\"");
    let node = Node::start(&lan.machines[0], &setting("192.0.2.7"));
    expect_addresses(&node, &["192.0.2.7:31415", "10.77.0.1:31415"]);
    node.founds("club", "$TTL 60\nhome A 192.0.2.80\n");
    let reload = |settings: &str| {
        node.configure(settings);
        node.daemon.as_ref().expect("it runs").signal(Signal::HUP);
    };
    reload(&setting("home.club:4242"));
    expect_addresses(&node, &["192.0.2.80:4242", "10.77.0.1:31415"]);
    reload(&setting("none.club"));
    node.types_until(&["peers"], "none.club of `public-address` does not resolve");
    reload(NO_MAPPING);
    node.types_until_without(&["peers"], "public-address");
    expect_addresses(&node, &["10.77.0.1:31415"]);
}

#[test]
#[ignore = "needs namespaces: tests/run namespaces"]
fn the_public_address_option_overrides_the_file() {
    let lan = Lan::new(1);
    let settings = format!("{NO_MAPPING}\npublic-address = \"192.0.2.7\"");
    let mut node = Node::new(&lan.machines[0], &settings);
    node.run_with_options(
        &lan.machines[0],
        &["--http", "off", "--public-address", "192.0.2.9:4242"],
    );
    expect_addresses(&node, &["192.0.2.9:4242", "10.77.0.1:31415"]);
    let refused =
        node.try_types(&["serve", "--public-address", "127.0.0.1"]).expect_err("loopback");
    assert!(refused.contains("`127.0.0.1` is not a public address"), "{refused}");
}

/// Takes two minutes, so it runs only with `DJDNS_FULL=1`.
#[cfg(not(feature = "portable"))]
#[test]
#[ignore = "needs namespaces: tests/run namespaces"]
fn polling_notices_an_unannounced_restart() {
    if std::env::var_os("DJDNS_FULL").is_none() {
        return;
    }
    for_each(&[Offer::Pcp, Offer::NatPmp], |offer| {
        let mut internet = Internet::new();
        let home = internet.home(1, Router::Cone);
        let router = Miniupnpd::start(&home, offer);
        router.drop_announcements();
        let node = Node::start(&home.machines[0], MAPPING);
        let address = mapped(&node, &home).ip();
        drop(router);
        let (router, minute) = (Miniupnpd::start(&home, offer), Duration::from_secs(60));
        let restored = wait(&node, minute, || router.rules().contains("dnat"));
        drop(router);
        let withdrawn =
            wait(&node, minute, || addresses(&node).first().is_some_and(|at| at.ip() != address));
        println!("{offer:?}: restored after {restored:?}, withdrawn after {withdrawn:?}");
    });
}
