//! Tests of connections through relays, on loopback.

use std::sync::atomic::{AtomicU64, Ordering};

use djdns_base::wire::RelayLimits;
use tokio::{net::UdpSocket, time::sleep};

use super::*;

impl Node {
    async fn connect_relayed(&self, to: &Node) -> Option<Peer> {
        self.network.connect_relayed(to.key).await
    }

    fn relay_of(&self, other: &Node) -> Option<PublicKey> {
        self.network.relay_of(&other.key)
    }

    /// Whether the handler was told that the connection with this node ended.
    fn has_lost(&mut self, other: &Node) -> bool {
        let mut events = std::iter::from_fn(|| self.events.try_recv().ok());
        events.any(|event| matches!(event, Event::Left(key, _) if key == other.key))
    }
}

/// N11 accepts: requests and notices in both directions, of which the relay's handler sees nothing.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nodes_talk_through_a_relay() {
    let alice = node(1);
    let mut bob = node(2);
    let mut relay = relay(3, &[&alice, &bob]).await;
    let peer = alice.connect_relayed(&bob).await.unwrap();
    let address = SocketAddr::new(relay.address().ip(), 0);
    assert_eq!(peer, Peer { key: bob.key, address, outbound: true });
    assert_eq!([alice.relay_of(&bob), bob.relay_of(&alice)], [Some(relay.key); 2]);
    assert_eq!(alice.relay_of(&relay), None);
    assert!(bob.network.peers().iter().any(|look| look.address == address));
    assert_eq!(bob.ask(&alice.key, &number(500_000), 500_000).await.unwrap().len(), 500_000);
    assert!(alice.network.tell(&bob.key, vec![7]));
    bob.until(|event| (event == Event::Notice(alice.key, vec![7])).then_some(())).await;
    assert!(relay.events.try_recv().is_err());
    let stats = relay.network.relay_stats();
    assert!(
        stats.pairs == 1 && stats.own_bytes == 0 && stats.stranger_bytes > 500_000,
        "{stats:?}"
    );
    alice.network.shutdown().await;
    assert_eq!(bob.left().await, "the peer closed it: the node shuts down");
}

/// N11 refuses: a node that is not connected to the relay, one that is connected only through another relay, and any node
/// while relaying is off.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_relay_serves_only_its_direct_peers() {
    let alice = node(1);
    let bob = node(2);
    let carol = node(3);
    let first = relay(4, &[&alice]).await;
    assert_eq!(alice.connect_relayed(&bob).await, None);
    let second = relay(5, &[&first, &bob]).await;
    assert!(first.connect_relayed(&bob).await.is_some());
    assert_eq!(alice.connect_relayed(&bob).await, None);
    assert_eq!(bob.connect_relayed(&alice).await, None);
    assert_eq!(first.network.relay_stats().pairs, 0);
    carol.connect(&second).await;
    second.network.set_relay_limits(None);
    assert_eq!(carol.connect_relayed(&bob).await, None);
}

/// N11 accepts: a direct connection in place of a relayed one, with the answer to a request from before the change.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_direct_connection_loses_no_answer() {
    for is_called_back in [false, true] {
        let alice = node(1);
        let bob = node(2);
        let _relay = relay(3, &[&alice, &bob]).await;
        alice.connect_relayed(&bob).await.unwrap();
        let change = async {
            let (from, to) = if is_called_back { (&bob, &alice) } else { (&alice, &bob) };
            assert_eq!(from.connect(to).await.address, to.address());
            assert_eq!(to.ask(&from.key, b"e", 0).await, Ok(vec![]));
            bob.open_gate();
        };
        let (answer, ()) = tokio::join!(alice.ask(&bob.key, b"w", 0), change);
        assert_eq!(answer, Ok(vec![]));
        assert_eq!([alice.relay_of(&bob), bob.relay_of(&alice)], [None; 2]);
    }
}

/// N11 accepts: one connection for two nodes that call each other through a relay and directly, all at the same time.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn crossing_calls_end_in_one_direct_connection() {
    let alice = node(1);
    let bob = node(2);
    let _relay = relay(3, &[&alice, &bob]).await;
    tokio::join!(alice.connect_relayed(&bob), bob.connect_relayed(&alice), alice.connect(&bob));
    // Each node is left with its connections to the relay and to the other node, and no handshake is under way.
    let is_settled = |node: &Node| node.network.0.places.in_use() == 2;
    let settled = async {
        while !(is_settled(&alice) && is_settled(&bob)) {
            sleep(Duration::from_millis(5)).await;
        }
    };
    timeout(SURELY, settled).await.expect("the other connections end");
    assert_eq!([alice.relay_of(&bob), bob.relay_of(&alice)], [None; 2]);
    assert_eq!(alice.ask(&bob.key, b"e", 0).await, Ok(vec![]));
    assert_eq!(bob.ask(&alice.key, b"e", 0).await, Ok(vec![]));
}

/// N11 refuses: a relay that drops packets, and one that has left. The connection and its request outlast both.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_failing_relay_is_replaced() {
    let mut alice = node(1);
    let mut bob = node(2);
    let dropping = relay(3, &[&alice, &bob]).await;
    dropping.network.set_relay_limits(Some(RelayLimits { stranger_rate: 1, ..UNLIMITED }));
    alice.connect_relayed(&bob).await.unwrap();
    let leaving = relay(4, &[&alice, &bob]).await;
    let request = [&b"e"[..], &[7; 60_000]].concat();
    assert_eq!(alice.ask(&bob.key, &request, 60_000).await.unwrap().len(), 60_000);
    assert_eq!([alice.relay_of(&bob), bob.relay_of(&alice)], [Some(leaving.key); 2]);
    assert!(dropping.network.relay_stats().dropped_bytes > 0);
    let last = relay(5, &[&alice, &bob]).await;
    leaving.network.shutdown().await;
    assert_eq!(bob.ask(&alice.key, b"e", 0).await, Ok(vec![]));
    assert_eq!([alice.relay_of(&bob), bob.relay_of(&alice)], [Some(last.key); 2]);
    assert!(!alice.has_lost(&bob) && !bob.has_lost(&alice));
}

/// N11 accepts: an own node as the relay of a new connection, although it has failed and a stranger has not.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn new_strangers_do_not_displace_an_own_relay() {
    let alice = node(1);
    let bob = node(2);
    let own = relay(3, &[&alice, &bob]).await;
    alice.network.set_own_node_predicate(Arc::new(move |key| *key == own.key));
    own.network.set_relay_limits(Some(RelayLimits { stranger_daily: 1, ..UNLIMITED }));
    assert_eq!(alice.connect_relayed(&bob).await, None);
    own.network.set_relay_limits(Some(UNLIMITED));
    let _stranger = relay(4, &[&alice, &bob]).await;
    alice.connect_relayed(&bob).await.unwrap();
    assert_eq!(alice.relay_of(&bob), Some(own.key));
}

/// N11 refuses: a reserved handshake for a caller that only a stranger says is an own node.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_own_relays_get_reserved_handshakes() {
    let bounds = Bounds { half_open: 0, ..Bounds::default() };
    let alice = node(1);
    let bob = node_with(2, NodeSettings { bounds, ..NodeSettings::default() });
    let _relay = relay(3, &[&alice, &bob]).await;
    bob.network.set_own_node_predicate(Arc::new(move |key| *key == alice.key));
    assert_eq!(alice.connect_relayed(&bob).await, None);
    bob.network.set_own_node_predicate(Arc::new(|_| true));
    assert!(alice.connect_relayed(&bob).await.is_some());
}

/// An address that leads one node to `to`. Packets towards `to` are delayed by the returned number of milliseconds.
async fn slow_line(to: SocketAddr) -> (SocketAddr, Arc<AtomicU64>) {
    let socket = Arc::new(UdpSocket::bind("127.0.0.1:0").await.unwrap());
    let address = socket.local_addr().unwrap();
    let delay = Arc::new(AtomicU64::new(0));
    let milliseconds = delay.clone();
    tokio::spawn(async move {
        let mut buffer = vec![0; 2000];
        let mut node = to;
        while let Ok((length, from)) = socket.recv_from(&mut buffer).await {
            let (next, wait) = match from == to {
                true => (node, 0),
                false => {
                    node = from;
                    (to, milliseconds.load(Ordering::Relaxed))
                }
            };
            let socket = socket.clone();
            let packet = buffer[..length].to_vec();
            tokio::spawn(async move {
                sleep(Duration::from_millis(wait)).await;
                socket.send_to(&packet, next).await
            });
        }
    });
    (address, delay)
}

/// N11 refuses: a relay that delays packets, once there is another relay.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_slow_relay_is_replaced() {
    let alice = node(1);
    let bob = node(2);
    let slow = relay(3, &[&bob]).await;
    let (line, delay) = slow_line(slow.address()).await;
    alice.network.connect(&[line], Some(slow.key)).await.unwrap();
    alice.connect_relayed(&bob).await.unwrap();
    // Only now: a handshake with this delay would take about as long as its timeout.
    delay.store(1300, Ordering::Relaxed);
    let fast = relay(4, &[&alice, &bob]).await;
    let replaced = async {
        while bob.relay_of(&alice) != Some(fast.key) {
            assert_eq!(alice.ask(&bob.key, b"e", 0).await, Ok(vec![]));
        }
    };
    timeout(SURELY, replaced).await.expect("the connection moves");
}

/// N11 refuses: more than the rate for strangers, until both nodes belong to the relay's pages.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn strangers_are_slowed_down() {
    let alice = node(1);
    let bob = node(2);
    let relay = relay(3, &[&alice, &bob]).await;
    relay.network.set_relay_limits(Some(RelayLimits { stranger_pair_rate: 100_000, ..UNLIMITED }));
    alice.connect_relayed(&bob).await.unwrap();
    let begun = ticks();
    assert_eq!(alice.ask(&bob.key, &number(250_000), 250_000).await.unwrap().len(), 250_000);
    assert!(ticks() - begun >= 1500);
    relay.network.set_own_node_predicate(Arc::new(|_| true));
    let dropped = relay.network.relay_stats().dropped_bytes;
    assert_eq!(alice.ask(&bob.key, &number(250_000), 250_000).await.unwrap().len(), 250_000);
    let stats = relay.network.relay_stats();
    assert!(stats.dropped_bytes == dropped && stats.own_bytes > 250_000, "{stats:?}");
}
