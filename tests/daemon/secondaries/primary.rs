//! A primary server with sealed states but without a node, and signed requests for its zones.

use std::{
    collections::BTreeMap,
    io::{Read, Write},
    net::{SocketAddr, TcpStream},
    sync::Arc,
    time::Duration,
};

use arc_swap::ArcSwap;
use djdns_base::id::Id;
use djdns_dns::{
    listeners::{Listeners, RunningListeners},
    service::Service,
    transfer::{Algorithm, Key, Rules, SealedZone, Transfers, tsig},
    view::View,
};
use djdns_os::clock;
use djdns_page::{
    entry::{Entry, RecordSets},
    entry_key,
    name::{Name, Owner},
    record::RecordType,
    trie::Trie,
};

pub const SECRET: [u8; 32] = [5; 32];
/// The longest that anything may take.
pub const PATIENCE: Duration = Duration::from_secs(20);

pub fn key() -> Key {
    let name = Name::parse("mirror").expect("a name");
    Key::new(name, Algorithm::Sha256, &SECRET).expect("long enough")
}

/// A page's entries: the records of each owner.
pub type Rows = BTreeMap<String, Vec<(RecordType, u32, Vec<u8>)>>;

/// The state with these entries.
pub fn state(page: &Name, rows: &Rows) -> Trie {
    Trie::from_pairs(rows.iter().map(|(label, records)| {
        let owner = Owner::parse(label, page).expect("an owner");
        let sets = RecordSets::gather(records.iter().cloned(), &owner, page).expect("records");
        let entry = Entry::initial(owner.clone(), sets);
        let leaf: Box<[u8]> = [&[0][..], &entry].concat().into();
        (entry_key(&owner), leaf)
    }))
}

/// Answers DNS on a port of loopback, with transfers.
pub struct Primary {
    pub transfers: Transfers,
    pub address: SocketAddr,
    _serving: RunningListeners,
}

impl Primary {
    /// Starts it. Needs a runtime.
    pub fn start() -> Primary {
        let listeners = Listeners::bind(&["127.0.0.1:0".parse().expect("an address")]);
        let listeners = listeners.expect("a port is free");
        let address = listeners.addresses()[0];
        let transfers = Transfers::new(clock::now);
        transfers.set_rules(Some(Rules::new(key(), Vec::new())));
        let views = Arc::new(ArcSwap::from_pointee(View::new()));
        let service = Service::new(views, None).with_transfers(transfers.clone());
        let serving = listeners.serve(&service).expect("sockets");
        Primary { transfers, address, _serving: serving }
    }

    pub fn seal(&self, page: &Name, serial: u32, rows: &Rows) {
        let sealed = SealedZone { serial, state: state(page, rows) };
        assert!(self.transfers.put(Id::hash(&[page.wire()]), page, sealed, None));
    }
}

/// An unsigned request for a whole page.
pub fn axfr(page: &Name) -> Vec<u8> {
    let head = [0, 7, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0];
    [&head[..], page.wire(), &RecordType::AXFR.0.to_be_bytes(), &[0, 1]].concat()
}

/// Signs a request, perhaps with a wrong key or for another time.
pub fn signed(mut request: Vec<u8>, key: Key, now: u64) -> Vec<u8> {
    tsig::Signer::of_request(Arc::new(key)).sign(&mut request, now);
    request
}

/// Asks over TCP and reads messages until `soas` SOA records came, or an error.
pub fn messages(server: SocketAddr, request: &[u8], soas: usize) -> Vec<Vec<u8>> {
    let mut stream = TcpStream::connect(server).expect("it listens");
    stream.set_read_timeout(Some(PATIENCE)).expect("a time");
    let framed = [&(request.len() as u16).to_be_bytes()[..], request].concat();
    stream.write_all(&framed).expect("it reads");
    let (mut messages, mut found) = (Vec::new(), 0);
    while found < soas {
        let mut len = [0; 2];
        stream.read_exact(&mut len).expect("a message in time");
        let mut message = vec![0; usize::from(u16::from_be_bytes(len))];
        stream.read_exact(&mut message).expect("the rest");
        let read = hickory_proto::op::Message::from_vec(&message).expect("well formed");
        let is_soa = |record: &&hickory_proto::rr::Record| {
            u16::from(record.record_type()) == RecordType::SOA.0
        };
        found += read.answers.iter().filter(is_soa).count();
        let is_error = message[3] & 15 != 0;
        messages.push(message);
        if is_error {
            break;
        }
    }
    messages
}

/// The number of answer records in messages.
pub fn count(messages: &[Vec<u8>]) -> usize {
    messages.iter().map(|message| usize::from(u16::from_be_bytes([message[6], message[7]]))).sum()
}
