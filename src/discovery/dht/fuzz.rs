//! The fuzz target for KRPC.

use std::net::SocketAddr;

use super::{
    engine::{Engine, Output, Priority, Role},
    krpc::{Item, Message, Query},
};
use crate::{id::Id, time::Tick};

/// A datagram is ignored, or is handled as a query and as the response to a lookup. A node sends only valid messages.
pub(crate) fn run(bytes: &[u8]) {
    let from = SocketAddr::from(([192, 0, 2, 7], 6881));
    let sent = |engine: &mut Engine, now| -> Vec<Message> {
        let datagrams = engine.advance(now).into_iter().filter_map(|output| match output {
            Output::Send(_, datagram) => Some(datagram),
            _ => None,
        });
        datagrams.map(|datagram| Message::decode(&datagram).expect("it is valid")).collect()
    };
    let mut engine = Engine::new(Role::Server, Id::ZERO, Tick(0));
    engine.set_entries(vec![from]);
    engine.look_up([7; 20], Query::Get([7; 20]), Priority::Urgent, Tick(0));
    let queries = sent(&mut engine, Tick(0));
    engine.receive(bytes, from, Tick(1));
    // No fuzzer guesses a transaction id or a token, so they are filled in.
    if let Some(mut message) = Message::decode(bytes) {
        for body in message.a.iter().chain(&message.r) {
            let _ = (body.contacts().count(), body.peers().count(), Item::read(body, b"salt"));
        }
        engine.receive(&Query::Get([7; 20]).encode(b"aa", [1; 20], false), from, Tick(1));
        let token = sent(&mut engine, Tick(1)).into_iter().find_map(|response| response.r?.token);
        message.a.iter_mut().for_each(|arguments| arguments.token.clone_from(&token));
        message.t = queries.first().map(|query| query.t.clone()).unwrap_or_default();
        engine.receive(&message.encode(), from, Tick(2));
    }
    sent(&mut engine, Tick(3));
}

#[cfg(test)]
pub(crate) fn seeds() -> Vec<Vec<u8>> {
    use super::krpc::Body;
    use crate::util::octets;
    let from = SocketAddr::from(([198, 51, 100, 7], 6881));
    let item = Item::sign(&crate::key::SecretKey::from_seed(&[1; 32]), b"salt", 1, b"value");
    let body = item.write(Body {
        id: Some([2; 20].into()),
        nodes: Some([vec![3; 20], octets::of_socket(from)].concat().into()),
        values: Some(vec![octets::of_socket(from).into()]),
        token: Some(b"token".to_vec().into()),
        ..Body::default()
    });
    let queries = [
        Query::Ping,
        Query::FindNode([7; 20]),
        Query::GetPeers([7; 20]),
        Query::Announce { key: [7; 20], port: 5, token: vec![1] },
        Query::Put { item, token: vec![1] },
    ];
    let responses = [Ok(body), Err((203, "error"))]
        .map(|result| Message::reply(vec![0; 4].into(), from, result).encode());
    queries.iter().map(|query| query.encode(b"aa", [1; 20], false)).chain(responses).collect()
}
