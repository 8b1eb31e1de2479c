//! Upstreams that forward to djdns itself, directly or through others, are reported and not used. A rule's server keeps its names.

use std::{
    net::SocketAddr,
    sync::{Arc, Mutex},
    time::Duration,
};

use djdns_dns::{forward::Rules, upstream::Upstreams, view::View};
use tokio::{
    net::UdpSocket,
    time::{sleep, timeout},
};

use super::{
    fixtures::{name, page_id, with_page},
    forward::{Resolver, address, found, nothing, question, resolver_by},
};

/// The questions that an upstream received.
type ReceivedQueries = Arc<Mutex<Vec<Vec<u8>>>>;

/// A forwarder like dnsmasq: it passes questions to `target` and returns the answers. Without a target it
/// answers 192.0.2.1. It always answers `tv.lan` itself, and the names in `slow.lan` after half a second.
async fn stub(target: Arc<Mutex<Option<SocketAddr>>>) -> (SocketAddr, ReceivedQueries) {
    let socket = Arc::new(UdpSocket::bind("127.0.0.1:0").await.unwrap());
    let own = socket.local_addr().unwrap();
    let heard = ReceivedQueries::default();
    let hears = heard.clone();
    tokio::spawn(async move {
        let mut buffer = [0; 2048];
        while let Ok((len, from)) = socket.recv_from(&mut buffer).await {
            let (socket, query) = (socket.clone(), buffer[..len].to_vec());
            hears.lock().unwrap().push(question(&query).to_ascii_lowercase());
            let asked = question(&query).to_ascii_lowercase();
            let is_slow = asked.ends_with(b"\x04slow\x03lan\0\0\x01\0\x01");
            let is_known = is_slow || asked.starts_with(b"\x02tv\x03lan\0");
            let target = target.lock().unwrap().filter(|_| !is_known);
            tokio::spawn(async move {
                if is_slow {
                    sleep(Duration::from_millis(500)).await;
                }
                let response = match target {
                    None => address(&query, 1, 60, |_| {}),
                    Some(target) => {
                        let onward = UdpSocket::bind("127.0.0.1:0").await.unwrap();
                        onward.send_to(&query, target).await.unwrap();
                        let mut buffer = [0; 2048];
                        let len = onward.recv(&mut buffer).await.unwrap();
                        buffer[..len].to_vec()
                    }
                };
                socket.send_to(&response, from).await.unwrap();
            });
        }
    });
    (own, heard)
}

fn rules(upstreams: &[SocketAddr]) -> Rules {
    let upstreams = upstreams.iter().map(|address| address.to_string().parse().unwrap());
    Rules { upstreams: Upstreams::new(upstreams.collect(), Vec::new()), ..Rules::default() }
}

/// A resolver with a rule for `lan`, whose server passes the names that it does not know back. Without another `default` upstream that
/// server is the default one too.
async fn resolver_behind_a_router(default: Option<SocketAddr>) -> (Resolver, ReceivedQueries) {
    let back = Arc::new(Mutex::new(None));
    let (router, heard) = stub(back.clone()).await;
    let list = |address: SocketAddr| vec![address.to_string().parse().unwrap()];
    let upstreams =
        Upstreams::new(list(default.unwrap_or(router)), vec![(name("lan."), list(router))]);

    let resolver = resolver_by(Rules { upstreams, ..Rules::default() }, view());
    *back.lock().unwrap() = Some(resolver.address);
    resolver.forward.find_loops().await;
    (resolver, heard)
}

fn looped(resolver: &Resolver) -> Vec<bool> {
    resolver.forward.upstreams().iter().map(|server| server.looped).collect()
}

/// A page with the name of the probes' zone, which must not answer them.
fn view() -> View {
    let view = with_page(&View::new(), "example.", "www 300 A 192.0.2.9\n");
    view.with_anchor(&name("example."), page_id("example."))
}

#[tokio::test]
async fn an_upstream_that_loops_is_reported_and_skipped() {
    let back = Arc::new(Mutex::new(None));
    let (looping, heard) = stub(back.clone()).await;
    let (good, good_heard) = stub(Arc::default()).await;
    let resolver = resolver_by(rules(&[looping, good]), view());
    *back.lock().unwrap() = Some(resolver.address);
    resolver.forward.find_loops().await;
    assert_eq!(looped(&resolver), [true, false]);
    let first = &resolver.forward.upstreams()[0];
    assert_eq!(first.trouble(), Some("it forwards queries back to djdns"));
    assert_eq!(first.upstream.to_string(), looping.to_string());
    assert_eq!(resolver.ask("www.example.org").await, found(&["60 192.0.2.1"]));
    // One probe for each, and another question.
    assert_eq!((heard.lock().unwrap().len(), good_heard.lock().unwrap().len()), (1, 2));
    let probes = [&heard, &good_heard].map(|heard| heard.lock().unwrap()[0].clone());
    assert_ne!(probes[0], probes[1]);
    for probe in probes {
        assert_eq!(&probe[33..], b"\x0adjdns-loop\x07example\0\0\x01\0\x01");
    }
    // Without an upstream there is no answer. When the settings are read again, it is tried again.
    resolver.forward.set_rules(rules(&[looping]));
    assert_eq!(looped(&resolver), [false]);
    resolver.forward.find_loops().await;
    assert_eq!(looped(&resolver), [true]);
    assert_eq!(resolver.ask("www.example.net").await, nothing());
    assert_eq!(heard.lock().unwrap().len(), 2);
    // It forwards to another server instead.
    *back.lock().unwrap() = Some(good);
    resolver.forward.set_rules(rules(&[looping]));
    resolver.forward.find_loops().await;
    assert_eq!(looped(&resolver), [false]);
    assert_eq!(resolver.ask("www.example.net").await, found(&["60 192.0.2.1"]));
}

#[tokio::test]
async fn a_loop_of_two_is_seen_by_both() {
    let back = Arc::new(Mutex::new(None));
    let (between, _) = stub(back.clone()).await;
    let one = resolver_by(rules(&[between]), view());
    let other = resolver_by(rules(&[one.address]), view());
    *back.lock().unwrap() = Some(other.address);
    one.forward.find_loops().await;
    // The other one answers its own question only after that came back to it.
    assert_eq!(looped(&one), [true]);
    other.forward.find_loops().await;
    assert_eq!(looped(&other), [false], "the loop is cut, and it is no loop any more");
    let again = resolver_by(rules(&[one.address]), view());
    one.forward.set_rules(rules(&[again.address]));
    tokio::join!(one.forward.find_loops(), again.forward.find_loops());
    let reported = async {
        while !looped(&one)[0] && !looped(&again)[0] {
            sleep(Duration::from_millis(5)).await;
        }
    };
    timeout(Duration::from_secs(20), reported).await.expect("one of them at least");
    assert_eq!(one.ask("www.example.org").await, nothing());
}

#[tokio::test]
async fn a_rules_server_gets_no_name_outside_its_rule() {
    let (good, _) = stub(Arc::default()).await;
    let (resolver, heard) = resolver_behind_a_router(Some(good)).await;
    assert!(heard.lock().unwrap().is_empty());
    assert_eq!(looped(&resolver), [false, false]);
    assert_eq!(resolver.ask("tv.lan").await, found(&["60 192.0.2.1"]));
}

#[tokio::test]
async fn a_circle_ends_only_the_query_that_runs_in_it() {
    let (good, _) = stub(Arc::default()).await;
    let (resolver, heard) = resolver_behind_a_router(Some(good)).await;

    let answer = timeout(Duration::from_secs(5), resolver.ask("unknown.lan")).await;
    assert_eq!(answer.expect("sooner than the forwarder's timeout"), nothing());
    let mut asked = heard.lock().unwrap().clone();
    asked.retain(|question| !question.starts_with(b"\x09localhost\0"));
    assert!(asked.len() <= 10, "{} queries", asked.len());
    assert!(asked.iter().all(|question| question.ends_with(b"\x07unknown\x03lan\0\0\x01\0\x01")));

    assert_eq!(resolver.ask("tv.lan").await, found(&["60 192.0.2.1"]));
    assert_eq!(looped(&resolver), [false, false]);
}

#[tokio::test]
async fn two_clients_of_a_slow_name_are_no_circle() {
    let (resolver, _) = resolver_behind_a_router(None).await;
    let (one, other) = tokio::join!(resolver.ask("www.slow.lan"), resolver.ask("www.slow.lan"));
    assert_eq!([one, other], [found(&["60 192.0.2.1"]), found(&["60 192.0.2.1"])]);
}

#[tokio::test]
async fn a_default_upstream_that_loops_keeps_the_names_of_its_rule() {
    let (resolver, _) = resolver_behind_a_router(None).await;
    assert_eq!(looped(&resolver), [true]);
    assert_eq!(resolver.ask("www.example.org").await, nothing());
    assert_eq!(resolver.ask("tv.lan").await, found(&["60 192.0.2.1"]));
}
