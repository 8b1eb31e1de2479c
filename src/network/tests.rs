//! Tests of connections between nodes on loopback.

mod hostile;
mod relayed;
mod reserved;
mod search;

use std::assert_matches;
use std::{net::SocketAddr, sync::Arc, time::Duration};

use tokio::time::timeout;

use super::{testing::*, *};

/// N1 accepts: a node that presents its key, over IPv4 and over IPv6.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs IPv6 on loopback: tests/run namespaces"]
async fn nodes_exchange_requests_and_notices() {
    for listen in ["127.0.0.1:0", "[::1]:0"] {
        let how = || NodeSettings { listen: Some(listen), ..NodeSettings::default() };
        let mut alice = node_with(1, how());
        let mut bob = node_with(2, how());
        let peer = alice.connect(&bob).await;
        assert_eq!(peer, Peer { key: bob.key, address: bob.address(), outbound: true });
        assert_eq!(alice.joined().await, peer);
        let seen = bob.joined().await;
        assert_eq!(seen, Peer { key: alice.key, address: alice.address(), outbound: false });
        assert_eq!(alice.ask(&bob.key, b"ehello", 5).await, Ok(b"hello".to_vec()));
        assert_eq!(bob.ask(&alice.key, b"e", 0).await, Ok(vec![]));
        for n in 0..100u8 {
            assert!(alice.network.tell(&bob.key, vec![n]));
        }
        for n in 0..100u8 {
            assert_eq!(bob.event().await, Event::Notice(alice.key, vec![n]));
        }
        let look = &alice.network.peers()[0];
        assert_eq!((look.key, look.address, look.outbound), (bob.key, bob.address(), true));
        assert!(look.bytes_in > 0 && look.bytes_out > 0 && look.round_trip < SURELY);
        alice.network.close(&bob.key, "the test is over");
        assert_eq!(bob.left().await, "the peer closed it: the test is over");
        assert_eq!(alice.left().await, "the test is over");
        assert_eq!(alice.ask(&bob.key, b"e", 0).await, Err(AskError::NotConnected));
        assert!(!alice.network.tell(&bob.key, vec![1]));
    }
}

#[tokio::test]
#[ignore = "needs IPv6 on loopback: tests/run namespaces"]
async fn one_socket_accepts_ipv4_and_ipv6() {
    let bob = node_with(2, NodeSettings { listen: Some("[::]:0"), ..NodeSettings::default() });
    let port = bob.address().port();
    for (n, ip) in [(1, "127.0.0.1"), (3, "::1")] {
        let listen = Some(if ip == "::1" { "[::1]:0" } else { "127.0.0.1:0" });
        let alice = node_with(n, NodeSettings { listen, ..NodeSettings::default() });
        let address = SocketAddr::new(ip.parse().unwrap(), port);
        alice.network.connect(&[address], Some(bob.key)).await.unwrap();
        assert_eq!(bob.ask(&alice.key, b"e", 0).await, Ok(vec![]));
        let peers = bob.network.peers();
        assert!(peers.iter().any(|peer| peer.address == alice.address()), "{peers:?}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn answers_are_limited_to_the_requested_length() {
    let mut alice = node(1);
    let bob = node(2);
    alice.connect(&bob).await;
    for (bytes, most, fits) in [(99, 100, true), (100, 100, true), (101, 100, false)] {
        let answer = alice.ask(&bob.key, &number(bytes), most).await;
        let expect = if fits { Ok(bytes as usize) } else { Err(AskError::Oversize(most)) };
        assert_eq!(answer.map(|answer| answer.len()), expect);
    }
    let typical = limits::NETWORK_ANSWER_BYTES_USUAL;
    for bytes in [typical, typical + 1] {
        let answer = alice.ask(&bob.key, &number(bytes as u32), usize::MAX).await;
        assert_eq!(answer.map(|answer| answer.len()), Ok(bytes));
    }
    assert_eq!(alice.ask(&bob.key, b"?", 10).await, Err(AskError::NotUnderstood));
    let request = vec![b'e'; limits::NETWORK_REQUEST_BYTES_MAX];
    assert_eq!(alice.ask(&bob.key, &request, usize::MAX).await.map(|a| a.len()), Ok(65_535));
    let longer = [&request[..], b"e"].concat();
    for none in [&longer[..], b""] {
        assert_eq!(alice.ask(&bob.key, none, 10).await, Err(AskError::Request));
    }
    assert!(!alice.network.tell(&bob.key, longer), "notices have a maximum length too");
    assert_eq!(alice.ask(&bob.key, b"estill here", 100).await, Ok(b"still here".to_vec()));
    assert_matches!(alice.event().await, Event::Joined(_));
    assert!(alice.events.try_recv().is_err(), "no peer misbehaved");
}

/// N1 refuses: another key than expected, the node itself, another protocol. Each error names its cause.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn failed_connections_report_their_cause() {
    let hasty = || Bounds { handshake_time: Duration::from_millis(700), ..Bounds::default() };
    let alice = node_with(1, NodeSettings { bounds: hasty(), ..NodeSettings::default() });
    let bob = node(2);
    let full = node_with(
        3,
        NodeSettings { bounds: Bounds { inbound: 0, ..hasty() }, ..NodeSettings::default() },
    );
    let shy = node_with(4, NodeSettings { unwanted: Some(alice.key), ..NodeSettings::default() });
    let silent = UdpSocket::bind("127.0.0.1:0").unwrap();
    let web = hostile::server(b"h3");
    let other = secret(9).public();
    let check = async |address: SocketAddr, expected: Option<PublicKey>, words: &str| {
        let error = alice.network.connect(&[address], expected).await.unwrap_err().to_string();
        assert!(error.contains(words), "{error}");
        assert!(expected == Some(alice.key) || error.contains(&address.to_string()), "{error}");
    };
    check(alice.address(), None, "is this node itself").await;
    check(alice.address(), Some(alice.key), "is this node itself").await;
    check(bob.address(), Some(other), &format!("is the node {}, and not {other}", bob.key)).await;
    check(full.address(), None, "accepts no more connections for now").await;
    check(shy.address(), None, "does not accept connections").await;
    check(silent.local_addr().unwrap(), None, "no response from").await;
    check(web.local_addr().unwrap(), None, "speaks QUIC, but not djdns/2").await;
    check(hostile::other_version().await, None, "speaks only other versions of QUIC").await;
    check("[::1]:1".parse().unwrap(), None, "has no listen address of that IP version").await;
    let error = alice.network.connect(&[], None).await.unwrap_err();
    assert_eq!(error, ConnectError::NoAddress);
    assert_eq!(alice.network.peers().len(), 0);
    let dead = silent.local_addr().unwrap();
    let peer = alice.network.connect(&[dead, full.address(), bob.address()], None).await.unwrap();
    assert_eq!(peer.key, bob.key, "one address that answers is enough");
    let bounds = Bounds { outbound: 0, ..Bounds::default() };
    let shut = node_with(5, NodeSettings { bounds, ..NodeSettings::default() });
    let error = shut.network.connect(&[bob.address()], None).await.unwrap_err();
    assert_eq!(error, ConnectError::Full(0));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn simultaneous_connections_become_one() {
    for round in 0..10 {
        let alice = node(1);
        let bob = node(2);
        let calls = || async {
            let there = [alice.address()];
            tokio::join!(alice.connect(&bob), bob.network.connect(&there, Some(alice.key)))
        };
        let (at_alice, at_bob) = calls().await;
        assert_eq!((at_alice.key, at_bob.map(|peer| peer.key)), (bob.key, Ok(alice.key)));
        // Requests on the connection that is replaced fail. They succeed on the one that stays.
        let mut asked = [false; 2];
        while asked != [true; 2] {
            asked[0] |= alice.ask(&bob.key, b"e", 0).await.is_ok();
            asked[1] |= bob.ask(&alice.key, b"e", 0).await.is_ok();
            tokio::task::yield_now().await;
        }
        let ways = [&alice, &bob].map(|node| node.network.peers()[0].outbound);
        assert_ne!(ways[0], ways[1], "round {round}: both keep the same one");
        calls().await.1.unwrap();
        assert_eq!(alice.network.peers().len() + bob.network.peers().len(), 2);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_restarted_node_replaces_its_connection() {
    let mut bob = node(2);
    let before = node(1);
    before.connect(&bob).await;
    bob.joined().await;
    let after = node(1);
    after.connect(&bob).await;
    assert!(bob.left().await.contains("replaced it"));
    assert_eq!(bob.joined().await.address, after.address());
    assert_eq!(bob.ask(&after.key, b"eanew", 10).await, Ok(b"anew".to_vec()));
    assert_eq!(bob.network.peers().len(), 1);
}

/// N1 accepts: a node that restarts right after its peer has connected to it, whichever has the smaller key.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_quick_restart_is_no_simultaneous_call() {
    for (stays, restarts) in [(1, 2), (2, 1)] {
        let mut caller = node(stays);
        let before = node(restarts);
        caller.connect(&before).await;
        caller.joined().await;
        // The network's clock has milliseconds.
        tokio::time::sleep(Duration::from_millis(2)).await;
        let after = node(restarts);
        after.connect(&caller).await;
        assert_eq!(caller.joined().await.address, after.address());
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn connections_survive_a_change_of_address() {
    let alice = node(1);
    let bob = node(2);
    alice.connect(&bob).await;
    let before = bob.network.peers()[0].address;
    let socket = UdpSocket::bind("127.0.0.1:0").unwrap();
    let after = socket.local_addr().unwrap();
    alice.network.0.sockets[0].endpoint.rebind(socket).unwrap();
    assert_eq!(alice.ask(&bob.key, b"ehere", 4).await, Ok(b"here".to_vec()));
    let look = &bob.network.peers()[0];
    assert_ne!(before, after);
    assert_eq!(look.address, after);
    assert_eq!(bob.ask(&alice.key, b"ethere", 5).await, Ok(b"there".to_vec()));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn clients_can_validate_their_address() {
    let bounds = Bounds { half_open_easy: 0, ..Bounds::default() };
    let alice = node(1);
    let bob = node_with(2, NodeSettings { bounds, ..NodeSettings::default() });
    alice.connect(&bob).await;
    assert_eq!(alice.ask(&bob.key, b"ehere", 4).await, Ok(b"here".to_vec()));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn cancelled_and_slow_requests_do_not_block_others() {
    let bounds = Bounds { turn_time: Duration::from_millis(200), ..Bounds::default() };
    let bob = node_with(2, NodeSettings { bounds, ..NodeSettings::default() });
    let alice = node(1);
    let carol = node(3);
    alice.connect(&bob).await;
    carol.connect(&bob).await;
    let time_limit = Duration::from_millis(100);
    let waiting = alice.network.ask(&bob.key, b"w".to_vec(), 0, time_limit).await;
    assert_eq!(waiting, Err(AskError::TimedOut(time_limit)));
    let rest = limits::NETWORK_WORKED_ON_PER_PEER_MAX - 1;
    let asks: Vec<_> = (0..rest)
        .map(|_| {
            let network = alice.network.clone();
            tokio::spawn(async move { network.ask(&bob.key, b"w".to_vec(), 0, SURELY).await })
        })
        .collect();
    // Soon alice has no workers left, and carol still has hers.
    while alice.ask(&bob.key, b"e", 0).await != Err(AskError::Busy) {}
    assert_eq!(carol.ask(&bob.key, b"ecarol", 10).await, Ok(b"carol".to_vec()));
    bob.open_gate();
    for ask in asks {
        assert_eq!(ask.await.unwrap(), Ok(vec![]));
    }
    assert_eq!(alice.ask(&bob.key, b"e", 0).await, Ok(vec![]));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_shutdown_is_announced_to_peers() {
    let alice = node(1);
    let mut bob = node(2);
    alice.connect(&bob).await;
    bob.joined().await;
    alice.network.shutdown().await;
    assert_eq!(bob.left().await, "the peer closed it: the node shuts down");
    let error = alice.network.connect(&[bob.address()], None).await.unwrap_err();
    assert_eq!(error, ConnectError::Closed);
}

/// N6 refuses: tasks or slots that outlive their connection.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn closed_connections_leave_no_tasks() {
    let one = node(1);
    let alive = || tokio::runtime::Handle::current().metrics().num_alive_tasks();
    let idle = alive();
    let visit = async || {
        let visitor = node(2);
        visitor.network.connect(&one.network.addresses(), Some(one.key)).await.unwrap();
        visitor.network.shutdown().await;
    };
    for _ in 0..10 {
        visit().await;
    }
    let settled = async {
        while alive() > idle {
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    };
    assert!(timeout(SURELY, settled).await.is_ok(), "{} tasks, {idle} before", alive());
}
