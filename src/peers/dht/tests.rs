//! Nodes of the DHT on loopback, with the real clock.

use std::net::Ipv4Addr;

use futures_util::StreamExt;

use super::*;
use crate::{
    beacon::Beacon,
    discovery::dht::{DhtOptions, topic::Topic},
    key::SecretKey,
};

const SALT: &[u8] = b"djdns/1";

fn options(nodes: Vec<SocketAddrV4>) -> DhtOptions {
    let address = SocketAddrV4::new(Ipv4Addr::LOCALHOST, 0);
    DhtOptions { address, nodes, serves: true, ticks: clock::ticks }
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
        let first = Dht::start(&options(Vec::new())).unwrap();
        let (port, serves) = first.serving().await;
        assert!(serves);
        let there = vec![SocketAddrV4::new(Ipv4Addr::LOCALHOST, port)];
        let second = Dht::start(&options(there.clone())).unwrap();
        assert!(second.has_joined().await);
        assert_eq!(second.nodes().await, there);
        let topic = Topic::Slot(7);
        second.announce(topic, 4242).await.unwrap();
        let third = Dht::start(&options(there)).unwrap();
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

/// Earlier djdns nodes use the `mainline` crate, as a client and as a server.
#[tokio::test]
async fn the_dht_of_earlier_nodes_is_understood() {
    let earlier = |nodes: &[SocketAddrV4]| {
        let mut builder = mainline::Dht::builder();
        builder.bootstrap(nodes).bind_address(Ipv4Addr::LOCALHOST).port(0);
        if nodes.is_empty() {
            builder.server_mode();
        }
        builder.build().unwrap().as_async()
    };
    let old_server = earlier(&[]);
    let new_server = Dht::start(&options(Vec::new())).unwrap();
    for port in [old_server.info().await.local_addr().port(), new_server.serving().await.0] {
        let server = vec![SocketAddrV4::new(Ipv4Addr::LOCALHOST, port)];
        let old = earlier(&server);
        let new = Dht::start(&DhtOptions { serves: false, ..options(server) }).unwrap();
        new.announce(Topic::Slot(1), 4242).await.unwrap();
        let found = old.get_peers(Topic::Slot(1).key().into()).next().await;
        assert_eq!(found, Some(vec![SocketAddrV4::new(Ipv4Addr::LOCALHOST, 4242)]));
        old.announce_peer(Topic::Slot(2).key().into(), Some(4343)).await.unwrap();
        let mut found = Vec::new();
        new.find(Topic::Slot(2), |address| found.push(address.port())).await;
        assert_eq!(found, [4343]);
        new.publish(&key(2), &beacon(2, 2000), 1000).await.unwrap();
        let item = old.get_mutable_most_recent(key(2).public().as_bytes(), Some(SALT)).await;
        assert_eq!(item.unwrap().value(), beacon(2, 2000).bytes());
        let signer = mainline::SigningKey::from_bytes(&key(3).seed());
        let item = mainline::MutableItem::new(signer, beacon(3, 2000).bytes(), 1, Some(SALT));
        old.put_mutable(item, None).await.unwrap();
        assert_eq!(new.beacon_of(&key(3).public(), 1000).await, Some(beacon(3, 2000)));
    }
}

#[test]
fn private_addresses_are_not_served() {
    let role_at =
        |address, is_chosen| choose_dht_role(&DhtSettings { address, is_chosen, nodes: vec![] });
    assert_eq!(role_at("127.0.0.1:0".parse().unwrap(), true), DhtRole::Server);
    let is_public = entry::own_dht_addresses(config::dht::USUAL).into_iter().any(is_public);
    let expect = if is_public { DhtRole::ServerForDjdns } else { DhtRole::Client };
    assert_eq!(role_at(config::dht::USUAL, true), expect);
}
