//! Engines that exchange datagrams in memory.

use std::assert_matches;

use djdns_base::{key::SecretKey, limits::DHT_PORT, util::octets};

use super::*;
use crate::dht::krpc::MutableItem;

const KEY: DhtKey = [7; 20];

struct World {
    engines: Vec<DhtEngine>,
    now: u64,
    /// Time, sender and receiver of each datagram, and its length.
    sent: Vec<(u64, usize, usize, usize)>,
}

fn ip(n: usize) -> Ipv4Addr {
    (0x0b00_0000 + n as u32 * 0x0101).into()
}

fn address(n: usize) -> SocketAddr {
    SocketAddr::new(ip(n).into(), DHT_PORT)
}

impl World {
    /// So many servers that have joined, and then one client.
    fn new(servers: usize) -> World {
        World::with_role(servers, DhtRole::ServerForDjdns)
    }

    fn with_role(servers: usize, role: DhtRole) -> World {
        let mut world = World { engines: Vec::new(), now: 0, sent: Vec::new() };
        for n in 0..=servers {
            let role = if n < servers { role } else { DhtRole::Client };
            let mut engine = DhtEngine::new(role, Id::hash(&[&n.to_be_bytes()]), Tick(world.now));
            engine.set_bootstrap_nodes((n > 0).then(|| address(n / 2)).into_iter().collect());
            world.engines.push(engine);
            let own = world.engines[n].table.own_id();
            world.look_up(n, own, KrpcQuery::FindNode(own));
        }
        world
    }

    /// Delivers datagrams until a node has no jobs. Returns its responses, and the result of its last job.
    fn run(&mut self, node: usize) -> (Vec<KrpcBody>, Vec<RespondingNode>) {
        let mut responses = Vec::new();
        let mut closest = Vec::new();
        let mut due = VecDeque::from([node]);
        while let Some(from) = due.pop_front() {
            for output in self.engines[from].advance(Tick(self.now)) {
                match output {
                    DhtOutput::Send(to, datagram) => {
                        let to = (0..self.engines.len()).find(|n| address(*n) == to).unwrap();
                        self.sent.push((self.now, from, to, datagram.len()));
                        self.engines[to].on_datagram(&datagram, address(from), Tick(self.now));
                        due.push_back(to);
                    }
                    DhtOutput::Response(_, body) if from == node => responses.push(*body),
                    DhtOutput::Done(_, found) if from == node => closest = found,
                    _ => {}
                }
            }
            if due.is_empty() && !self.engines[node].jobs.is_empty() {
                self.now += 100;
                due.push_back(node);
            }
        }
        (responses, closest)
    }

    fn look_up(
        &mut self,
        node: usize,
        key: DhtKey,
        query: KrpcQuery,
    ) -> (Vec<KrpcBody>, Vec<RespondingNode>) {
        self.engines[node].start_lookup(key, query, JobPriority::Urgent, Tick(self.now));
        self.run(node)
    }

    /// Stores something at the closest nodes, and returns how many accepted it.
    fn store(&mut self, node: usize, key: DhtKey, query: impl Fn(Vec<u8>) -> KrpcQuery) -> usize {
        let (_, closest) = self.look_up(node, key, KrpcQuery::GetPeers(key));
        let queries = closest.into_iter().map(|(at, token)| (at.address, query(token.unwrap())));
        self.engines[node].start_query_batch(queries.collect(), JobPriority::Urgent);
        self.run(node).0.len()
    }

    fn peers(&mut self, node: usize) -> Vec<SocketAddr> {
        let (responses, _) = self.look_up(node, KEY, KrpcQuery::GetPeers(KEY));
        let mut peers: Vec<SocketAddr> =
            responses.iter().flat_map(KrpcBody::peer_addresses).collect();
        peers.dedup();
        peers
    }
}

fn announce(token: Vec<u8>) -> KrpcQuery {
    KrpcQuery::Announce { key: KEY, port: DHT_PORT, token }
}

#[test]
fn announcements_are_found_until_they_expire() {
    let mut world = World::new(60);
    assert_eq!(world.store(60, KEY, announce), DHT_BUCKET_SIZE);
    assert_eq!(world.peers(3), [address(60)]);
    world.now += DHT_ANNOUNCEMENT_LIFETIME.as_millis() as u64;
    assert_eq!(world.peers(3), []);
}

#[test]
fn a_repeated_lookup_queries_only_the_closest() {
    let mut world = World::new(60);
    world.peers(60);
    world.sent.clear();
    world.peers(60);
    assert_eq!(world.sent.iter().filter(|(_, from, ..)| *from == 60).count(), DHT_BUCKET_SIZE);
}

#[test]
fn servers_take_bep_42_ids_and_list_no_client() {
    let world = World::with_role(30, DhtRole::Server);
    let last = world.engines[29].routing_table();
    assert_eq!(derive_bep42_id(ip(29), last.own_id()), last.own_id());
    assert!(last.responsive_nodes().count() >= DHT_BUCKET_SIZE);
    let mut listed = world.engines.iter().flat_map(|engine| engine.table.responsive_nodes());
    assert!(listed.all(|contact| contact.address != address(30)));
}

/// libtorrent bans an address that sends 50 packets in 10 s.
#[test]
fn no_node_gets_more_than_40_queries_in_10_s() {
    let mut world = World::new(4);
    for page in 0..100 {
        world.engines[4].start_lookup(
            [page; 20],
            KrpcQuery::GetPeers([page; 20]),
            JobPriority::Urgent,
            Tick(0),
        );
    }
    world.run(4);
    let to_first = world.sent.iter().filter(|(_, from, to, _)| (*from, *to) == (4, 0));
    let times: Vec<u64> = to_first.map(|(at, ..)| *at).collect();
    assert!(times.len() > 100);
    assert!(times.windows(41).all(|window| window[40] - window[0] >= 10_000), "{times:?}");
}

/// libtorrent sends transaction ids of 2 octets.
#[test]
fn short_transaction_ids_are_answered() {
    let mut engine = DhtEngine::new(DhtRole::Server, Id::ZERO, Tick(0));
    engine.on_datagram(&KrpcQuery::Ping.encode(b"aa", KEY, true), address(1), Tick(0));
    let [DhtOutput::Send(to, reply)] = &engine.advance(Tick(0))[..] else { panic!("one reply") };
    let reply = KrpcMessage::decode(reply).unwrap();
    assert_eq!(
        (*to, &reply.t[..], reply.observed_address()),
        (address(1), &b"aa"[..], Some(address(1)))
    );
}

#[test]
fn wrong_tokens_and_old_items_are_refused() {
    let mut world = World::new(3);
    assert_eq!(world.store(3, KEY, |_| announce(vec![0; 8])), 0);
    let signer = SecretKey::from_seed(&[1; 32]);
    let key = MutableItem::storage_key(signer.public().as_bytes(), b"salt");
    for (sequence, bytes, accepted) in [(5, 10, 3), (4, 10, 0), (5, 11, 0), (6, 1001, 0), (6, 9, 3)]
    {
        let item = MutableItem::sign(&signer, b"salt", sequence, &vec![0; bytes]);
        let put = |token| KrpcQuery::Put { item: item.clone(), token };
        assert_eq!(world.store(3, key, put), accepted, "{sequence} {bytes}");
    }
}

#[test]
fn a_response_from_another_address_is_ignored() {
    let mut engine = DhtEngine::new(DhtRole::Client, Id::ZERO, Tick(0));
    engine.start_query_batch(vec![(address(1), KrpcQuery::Ping)], JobPriority::Urgent);
    let [DhtOutput::Send(_, query)] = &engine.advance(Tick(0))[..] else { panic!("one query") };
    let body = KrpcBody { id: Some(KEY.into()), ..KrpcBody::default() };
    let reply = KrpcMessage::new_reply(KrpcMessage::decode(query).unwrap().t, address(0), Ok(body))
        .encode();
    engine.on_datagram(&reply, address(2), Tick(1));
    assert!(engine.advance(Tick(1)).is_empty());
    engine.on_datagram(&reply, address(1), Tick(2));
    assert_matches!(engine.advance(Tick(2))[..], [DhtOutput::Response(..), DhtOutput::Done(..)]);
}

/// D3 refuses: private addresses that a public node names, and the public DHT without permission.
#[test]
fn responses_lead_only_where_the_node_may_go() {
    let mut engine = DhtEngine::new(DhtRole::Client, Id::ZERO, Tick(0));
    engine.set_private(true);
    engine.set_bootstrap_nodes(vec![address(1), "11.9.9.9:6881".parse().unwrap()]);
    engine.start_lookup(KEY, KrpcQuery::GetPeers(KEY), JobPriority::Urgent, Tick(0));
    let [DhtOutput::Send(_, query)] = &engine.advance(Tick(0))[..] else { panic!("one query") };
    let named = ["127.0.0.1:31417", "192.168.1.1:31417", "11.0.0.7:6881", "11.0.0.8:31417"];
    let named: [SocketAddr; 4] = named.map(|text| text.parse().unwrap());
    let nodes = Some(named.map(|at| [&KEY[..], &octets::from_socket(at)].concat()).concat().into());
    let values = Some(named.map(|at| octets::from_socket(at).into()).into());
    let body = KrpcBody { id: Some([1; 20].into()), nodes, values, ..KrpcBody::default() };
    let reply = KrpcMessage::new_reply(KrpcMessage::decode(query).unwrap().t, address(0), Ok(body));
    engine.on_datagram(&reply.encode(), address(1), Tick(1));
    let outputs = engine.advance(Tick(1));
    let [DhtOutput::Response(_, body), DhtOutput::Send(to, _)] = &outputs[..] else {
        panic!("{outputs:?}")
    };
    assert_eq!((&body.peer_addresses().collect::<Vec<_>>()[..], *to), (&named[2..], named[3]));
}
