//! Nodes of the DHT on loopback, with the real clock.

use std::net::Ipv4Addr;

use djdns_base::{key::SecretKey, time::MonotonicClock};
use djdns_beacon::Beacon;
use djdns_discovery::dht::topic::Topic;

use super::*;

/// A server that has asked these nodes.
async fn start_server(seed: u8, nodes: &[SocketAddrV4]) -> Dht {
    let address = (Ipv4Addr::LOCALHOST, 0).into();
    let seed = Id::from_bytes([seed; 32]);
    let dht = Dht::bind(address, DhtRole::Server, seed, MonotonicClock(clock::ticks)).unwrap();
    dht.set_bootstrap_nodes(nodes.iter().copied().map(Into::into).collect());
    assert_eq!(dht.has_joined().await, !nodes.is_empty());
    dht
}

fn key(n: u8) -> SecretKey {
    SecretKey::from_seed(&[n; 32])
}

fn beacon(n: u8, expires: u64) -> Beacon {
    Beacon::sign(&key(n), &["192.0.2.7:5".parse().unwrap()], expires).unwrap()
}

/// D3 accepts: an announcement and a signed beacon, which another node finds.
#[test]
fn what_one_node_announces_another_finds() {
    let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
    runtime.block_on(async {
        let first = start_server(1, &[]).await;
        let (port, serves) = first.serving().await;
        assert!(serves);
        let there = vec![SocketAddrV4::new(Ipv4Addr::LOCALHOST, port)];
        let second = start_server(2, &there).await;
        assert_eq!(second.nodes().await, there);
        let topic = Topic::Slot(7);
        second.announce(topic, 4242).await.unwrap();
        let third = start_server(3, &there).await;
        let mut found = Vec::new();
        third.find(topic, |address| found.push(address)).await;
        assert_eq!(found, [SocketAddrV4::new(Ipv4Addr::LOCALHOST, 4242)]);
        for expires in [2000, 3000] {
            second.publish(&key(2), &beacon(2, expires), 1000).await.unwrap();
            let got = third.beacon_of(&key(2).public(), 1000).await;
            assert_eq!(got, Some(beacon(2, expires)));
        }
        assert_eq!(third.beacon_of(&key(3).public(), 1000).await, None);
    });
}

#[test]
fn private_addresses_are_not_served() {
    let role_at =
        |address, is_chosen| choose_dht_role(&DhtSettings { address, is_chosen, nodes: vec![] });
    assert_eq!(role_at("127.0.0.1:0".parse().unwrap(), true), DhtRole::Server);
    let is_public = entry::own_dht_addresses(djdns_config::dht::USUAL).into_iter().any(is_public);
    let expect = if is_public { DhtRole::ServerForDjdns } else { DhtRole::Client };
    assert_eq!(role_at(djdns_config::dht::USUAL, true), expect);
}
