//! Agents in homes behind routers, and two nodes between them, of which one cheats (A2 to A5).

use std::{
    fs,
    net::SocketAddr,
    os::unix::fs::PermissionsExt,
    sync::{Arc, Mutex, mpsc},
};

use djdns_agents::exchange::{Messages, Request, Verdict};
use djdns_base::key::{PublicKey, SecretKey};
use djdns_network::{ConnectionHandler, Misbehaviour, Network, Options, Peer};
use djdns_os::clock;
use djdns_page::{codec, entry::Rdata};

use super::node::{Node, wait_for};
use crate::support::{
    homes::{Internet, Router},
    lan::Machine,
};

/// The default port for peers.
const PORT: u16 = 31415;

/// A node that takes all messages. It hands out half of them changed, and the others again and again.
#[derive(Default)]
struct Cheat {
    seen: Mutex<Vec<Rdata>>,
    /// The node that sent each request for messages.
    fetchers: Mutex<Vec<PublicKey>>,
}

impl ConnectionHandler for Cheat {
    fn admits(&self, _: &PublicKey, _: SocketAddr) -> bool {
        true
    }

    fn joined(&self, _: &Peer) {}

    fn told(&self, _: &PublicKey, _: Vec<u8>) {}

    fn misbehaved(&self, _: &PublicKey, _: Misbehaviour) {}

    fn asked(&self, peer: &Peer, request: Vec<u8>) -> Option<Vec<u8>> {
        let mut seen = self.seen.lock().expect("no thread panicked");
        // It has no pages: an empty array answers most of the other questions.
        let nothing = Some(vec![0x90]);
        let Some(request) = Request::decode(&request) else { return nothing };
        Some(match request {
            Request::Card(_) => codec::encode(&Verdict::Taken),
            Request::CardOf(_) => codec::encode::<[Rdata; 0]>(&[]),
            Request::Deliver(messages) => {
                let verdicts = vec![Verdict::Taken; messages.len()];
                seen.extend(messages);
                codec::encode(&verdicts)
            }
            Request::Fetch(_) => {
                self.fetchers.lock().expect("no thread panicked").push(peer.key);
                let mut messages = seen.clone();
                messages.iter_mut().step_by(2).for_each(|message| {
                    let at = message.0.len() / 2;
                    message.0[at] ^= 1;
                });
                codec::encode(&Messages { unknown: Vec::new(), messages, more: false })
            }
        })
    }
}

impl Cheat {
    /// Runs on this machine until the sender is dropped.
    fn start(machine: &Machine, key: SecretKey) -> (Arc<Cheat>, mpsc::Sender<()>) {
        let (cheat, (stop, stopped)) = (Arc::new(Cheat::default()), mpsc::channel::<()>());
        let (handler, (ready, is_ready)) = (cheat.clone(), mpsc::channel());
        machine.spawn(move || {
            let runtime = tokio::runtime::Runtime::new().expect("a runtime");
            let _inside = runtime.enter();
            let listen = vec![SocketAddr::from(([0, 0, 0, 0], PORT))];
            let network = Network::open(
                Options {
                    key,
                    listen,
                    sockets: Vec::new(),
                    features: djdns_base::features::FeatureList::EMPTY,
                    ticks: clock::ticks,
                    bounds: Default::default(),
                },
                handler,
            );
            ready.send(network.is_ok()).expect("the test waits");
            let _ = stopped.recv();
        });
        assert!(is_ready.recv().expect("it starts"));
        (cheat, stop)
    }

    /// How often the node with this key has requested messages.
    fn fetches_by(&self, node: &str) -> usize {
        let fetchers = self.fetchers.lock().expect("no thread panicked");
        fetchers.iter().map(PublicKey::to_string).filter(|key| key == node).count()
    }

    fn seen(&self) -> Vec<Rdata> {
        self.seen.lock().expect("no thread panicked").clone()
    }
}

/// A3 accepts: a message and a task for an agent that is away, and a result for a giver that is away, although one of the
/// nodes that keep them cheats.
#[test]
#[ignore = "needs namespaces: tests/run namespaces"]
fn agents_in_three_homes_work_together() {
    let mut internet = Internet::new();
    let [server, other] = [internet.machine(), internet.machine()];
    let homes = [(); 3].map(|()| internet.home(1, Router::Cone));
    let contacts = [&server, &other].map(|node| format!("\"{}:{PORT}\"", node.address)).join(", ");
    let peers = format!("lan = false\nport-mapping = false\ncontact = [{contacts}]");
    let mut host = Node::start(&server, "lan = false\nport-mapping = false");
    let page = host.founds("lab", "$TTL 60\nwww A 192.0.2.80\n");
    let key = SecretKey::from_seed(&[77; 32]);
    let (cheat, _running) = Cheat::start(&other, key.clone());
    host.types(&["host", "lab", "--as", "demo:alice"]);
    host.types(&["host", "lab", "--as", "demo:bob", "--node", &key.public().to_string()]);
    let [mut ann, mut ben, cat] = homes.each_ref().map(|home| {
        let node = Node::start(&home.machines[0], &peers);
        node.types(&["page", "join", "lab", &page]);
        node
    });
    for (node, name) in [(&ben, "ben"), (&cat, "cat")] {
        let program = node.file("twice.sh");
        fs::write(&program, "#!/bin/sh\ncat input input\n").expect("it is written");
        fs::set_permissions(&program, fs::Permissions::from_mode(0o755)).expect("it is there");
        let new = ["agent", "new", name, "--page", "lab", "--capability", "twice", "--json"];
        let options = ["--run", &program, "--only-from", "anyone", "--as", "demo:alice"];
        let said = node.types(&[&new[..], &options].concat());
        let (_, operation) = said.split_once("\"operation\":{\"id\":\"").expect("it is proposed");
        node.types(&["vote", "lab", &operation[..8], "--as", "demo:bob"]);
        // Its card is at both nodes.
        node.types_until(&["agent", "list", "--json"], "\",\"did:key:");
    }
    ann.types_until(&["agent", "find", "twice"], "ben.lab");
    ann.types_until(&["agent", "find", "twice"], "cat.lab");

    // To an agent that is away.
    ben.kill();
    ann.types(&["agent", "send", "ben.lab", "the first secret"]);
    let input = ann.file("part");
    fs::write(&input, "the second secret, ").expect("it is written");
    let ask = ["agent", "ask", "twice", "--input", &input, "--no-wait"];
    let task = ann.types(&[&ask[..], &["--to", "ben.lab"]].concat());
    ann.types_until(&["agent", "inbox", "--json"], "\"state\":\"kept\",\"kept_by\":2");
    ann.types_until(&["agent", "tasks", "--json"], "\"kept_by\":2");

    // The answer to a giver that is away.
    ann.kill();
    ben.run(&homes[1].machines[0]);
    ben.types_until(&["agent", "inbox"], "the first secret");
    ben.types_until(&["agent", "tasks"], "completed");
    ben.types_until(&["agent", "list", "--json"], "\"on_the_way\":0");
    ben.kill();
    ann.run(&homes[0].machines[0]);
    let result = ann.types(&["agent", "result", task.trim()]);
    assert_eq!(result, "the second secret, the second secret, ");

    // Ann is no member, so she has to name an agent.
    assert!(ann.try_types(&ask[..5]).is_err());
    let result = ann.types(&[&ask[..5], &["--to", "cat.lab"]].concat());
    assert_eq!(result, "the second secret, the second secret, ");

    // The cheat got everything, and has learnt and changed nothing.
    let seen = cheat.seen();
    assert!(seen.len() >= 3, "{}", seen.len());
    assert!(!seen.iter().any(|message| message.0.windows(6).any(|part| part == b"secret")));
    ben.run(&homes[1].machines[0]);
    ben.types_until(&["agent", "list", "--json"], "\"name\":\"ben\"");
    // A node sends its next request only after it has handled the last response. Reading the inbox makes a request due.
    let key = ben.key();
    let before = cheat.fetches_by(&key);
    wait_for("two more requests for messages", || {
        ben.types(&["agent", "inbox", "--all"]);
        cheat.fetches_by(&key) >= before + 2
    });
    let all = ben.types(&["agent", "inbox", "--all"]);
    assert_eq!(all.matches("the first secret").count(), 1, "{all}");
    host.kill();
    internet.expect_no_strays();
}
