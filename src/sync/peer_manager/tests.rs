//! Tests of the requests to peers, and of their credit.

use djdns_base::{id::Id, key::SecretKey, limits::ASKS_PER_PEER_MAX};

use super::*;

fn key(n: u8) -> PublicKey {
    SecretKey::from_seed(&[n; 32]).public()
}

fn joined(manager: &mut PeerManager, n: u8) -> bool {
    let is_admitted = manager.connection_refusal_reason(&key(n)).is_none();
    if is_admitted {
        manager.remove_peer(&key(n));
        manager.add_peer(
            key(n),
            SocketAddr::from(([192, 0, 2, n], 1)),
            true,
            PeerLinkState::default(),
        );
        manager.audience.record_shown_page(&key(n), Id::ZERO);
    }
    is_admitted
}

fn time_out(manager: &mut PeerManager, asks: &[RequestId]) {
    for ask in asks {
        let asked = manager.remove_request(*ask).unwrap();
        manager.on_request_failed(&asked, AskFailed::TimedOut);
    }
}

/// T5 accepts: a peer whose requests all timed out together, and one with a bad line.
#[test]
fn timeouts_cost_no_credit() {
    let mut manager = PeerManager::new(key(0), 1, Book::new(key(0), 1));
    assert!(joined(&mut manager, 1));
    let ask = |manager: &mut PeerManager| {
        let asks = (0..ASKS_PER_PEER_MAX).map_while(|_| {
            manager.now.ticks += 1;
            manager.send_request(&key(1), Request::Genesis(Id::ZERO), 10)
        });
        asks.collect::<Vec<RequestId>>()
    };
    for (times, share) in [(1, 8), (2, 4), (3, 2), (4, 2)] {
        let asks = ask(&mut manager);
        assert_eq!(asks.len(), share);
        manager.now.ticks += ASK_PATIENCE.as_millis() as u64;
        time_out(&mut manager, &asks);
        let peer = &manager.peers[&key(1)];
        assert_eq!((peer.credit, peer.silences), (CREDIT_FIRST, times));
    }
    for share in [2, 3, 4] {
        let asks = ask(&mut manager);
        assert_eq!(asks.len(), share);
        asks.into_iter().for_each(|ask| _ = manager.remove_request(ask));
        manager.record_response(&key(1));
    }
}

/// N6 accepts: a peer that never answers, while there is no other; and the same peer when it reconnects.
/// N6 refuses: a peer that never answers, while another one does.
#[test]
fn silent_peers_are_replaced_and_may_return() {
    for has_other in [false, true] {
        let mut manager = PeerManager::new(key(0), 1, Book::new(key(0), 1));
        assert!(joined(&mut manager, 1) && joined(&mut manager, 2));
        let mut times = 0;
        while times < 3 * SILENCES_MAX && manager.peers.contains_key(&key(1)) {
            let asks =
                [1, 2].map(|n| manager.send_request(&key(n), Request::Genesis(Id::ZERO), 10));
            manager.now.ticks += ASK_PATIENCE.as_millis() as u64;
            if has_other && let Some(ask) = asks[1] {
                manager.remove_request(ask);
                manager.record_response(&key(2));
                assert_eq!(manager.choose_best_peer([key(1), key(2)]), Some(key(2)));
            }
            time_out(&mut manager, &asks[..1].iter().flatten().copied().collect::<Vec<_>>());
            times += 1;
        }
        assert_eq!(manager.peers.contains_key(&key(1)), !has_other, "{times}");
        assert_eq!(times, if has_other { SILENCES_MAX } else { 3 * SILENCES_MAX });
        assert_eq!(manager.connection_refusal_reason(&key(1)), None);
    }
}

/// N6 accepts: a request that is made in a step of the engine that outlasts its deadline.
/// N6 refuses: a request about which the driver reports nothing afterwards.
#[test]
fn a_slow_step_of_the_engine_ends_no_request() {
    let mut manager = PeerManager::new(key(0), 1, Book::new(key(0), 1));
    assert!(joined(&mut manager, 1));
    let ask = manager.send_request(&key(1), Request::Genesis(Id::ZERO), 10).unwrap();

    let step = Duration::from_secs(40);
    manager.busy_time += step;
    manager.now.ticks += to_millis(step);
    assert!(manager.overdue_requests().is_empty());

    let deadline = manager.now.tick() + (ASK_PATIENCE + ASK_GRACE);
    assert_eq!(manager.next_deadline(), Some(deadline));
    manager.now.ticks = deadline.0;
    assert_eq!(manager.overdue_requests(), [ask]);
}
