//! The fuzz target for KRPC.

use std::net::SocketAddr;

use djdns_base::{id::Id, time::Tick};

use super::{
    engine::{DhtEngine, DhtOutput, DhtRole, JobPriority},
    krpc::{KrpcMessage, KrpcQuery, MutableItem},
};

/// A datagram is ignored, or is handled as a query and as the response to a lookup. A node sends only valid messages.
pub fn run(bytes: &[u8]) {
    let from = SocketAddr::from(([192, 0, 2, 7], 6881));
    let sent = |engine: &mut DhtEngine, now| -> Vec<KrpcMessage> {
        let datagrams = engine.advance(now).into_iter().filter_map(|output| match output {
            DhtOutput::Send(_, datagram) => Some(datagram),
            _ => None,
        });
        datagrams.map(|datagram| KrpcMessage::decode(&datagram).expect("it is valid")).collect()
    };
    let mut engine = DhtEngine::new(DhtRole::Server, Id::ZERO, Tick(0));
    engine.set_bootstrap_nodes(vec![from]);
    engine.start_lookup([7; 20], KrpcQuery::Get([7; 20]), JobPriority::Urgent, Tick(0));
    let queries = sent(&mut engine, Tick(0));
    engine.on_datagram(bytes, from, Tick(1));
    // No fuzzer guesses a transaction id or a token, so they are filled in.
    if let Some(mut message) = KrpcMessage::decode(bytes) {
        for body in message.a.iter().chain(&message.r) {
            let _ = (
                body.contacts().count(),
                body.peer_addresses().count(),
                MutableItem::from_body(body, b"salt"),
            );
        }
        engine.on_datagram(&KrpcQuery::Get([7; 20]).encode(b"aa", [1; 20], false), from, Tick(1));
        let token = sent(&mut engine, Tick(1)).into_iter().find_map(|response| response.r?.token);
        message.a.iter_mut().for_each(|arguments| arguments.token.clone_from(&token));
        message.t = queries.first().map_or_default(|query| query.t.clone());
        engine.on_datagram(&message.encode(), from, Tick(2));
    }
    sent(&mut engine, Tick(3));
}

pub fn seeds() -> Vec<Vec<u8>> {
    use djdns_base::util::octets;

    use super::krpc::KrpcBody;
    let from = SocketAddr::from(([198, 51, 100, 7], 6881));
    let item =
        MutableItem::sign(&djdns_base::key::SecretKey::from_seed(&[1; 32]), b"salt", 1, b"value");
    let body = item.add_to_body(KrpcBody {
        id: Some([2; 20].into()),
        nodes: Some([vec![3; 20], octets::from_socket(from)].concat().into()),
        values: Some(vec![octets::from_socket(from).into()]),
        token: Some(b"token".to_vec().into()),
        ..KrpcBody::default()
    });
    let queries = [
        KrpcQuery::Ping,
        KrpcQuery::FindNode([7; 20]),
        KrpcQuery::GetPeers([7; 20]),
        KrpcQuery::Announce { key: [7; 20], port: 5, token: vec![1] },
        KrpcQuery::Put { item, token: vec![1] },
    ];
    let responses = [Ok(body), Err((203, "error"))]
        .map(|result| KrpcMessage::new_reply(vec![0; 4].into(), from, result).encode());
    queries.iter().map(|query| query.encode(b"aa", [1; 20], false)).chain(responses).collect()
}
