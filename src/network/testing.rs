//! Nodes on loopback that record their events, for the tests of this crate and of features.

#![expect(clippy::unwrap_used, reason = "a panic is the report of a test")]

use std::{
    net::SocketAddr,
    sync::{Arc, Condvar, Mutex, OnceLock},
    time::Duration,
};

use djdns_base::{features::FeatureList, wire::RelayLimits};
use tokio::{
    sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel},
    time::timeout,
};

use super::*;

/// Timeout for events that must happen (choice: long enough for a busy machine).
pub const SURELY: Duration = Duration::from_secs(20);

#[expect(clippy::disallowed_methods, reason = "the clock of these tests")]
pub fn ticks() -> u64 {
    static BEGUN: OnceLock<std::time::Instant> = OnceLock::new();
    BEGUN.get_or_init(std::time::Instant::now).elapsed().as_millis() as u64
}

/// A call of the [`ConnectionHandler`].
#[derive(Clone, Debug, PartialEq)]
pub enum Event {
    Joined(Peer),
    Left(PublicKey, String),
    Notice(PublicKey, Vec<u8>),
    Misbehaved(PublicKey, Misbehaviour),
}

/// Records events, and answers requests: `e` with the bytes that follow, `n` and a `u32` with that many bytes, `w`
/// once the gate is open. Others are not understood.
struct Witness {
    events: UnboundedSender<Event>,
    gate: Arc<(Mutex<bool>, Condvar)>,
    unwanted: Option<PublicKey>,
    preferred: Option<PublicKey>,
}

impl ConnectionHandler for Witness {
    fn admits(&self, key: &PublicKey, _from: SocketAddr) -> bool {
        self.unwanted != Some(*key)
    }

    fn prefers(&self, key: Option<&PublicKey>, _address: SocketAddr) -> bool {
        key.is_some() && key == self.preferred.as_ref()
    }

    fn joined(&self, peer: &Peer) {
        self.note(Event::Joined(peer.clone()));
    }

    fn left(&self, key: &PublicKey, why: &str) {
        self.note(Event::Left(*key, why.to_owned()));
    }

    fn told(&self, key: &PublicKey, notice: Vec<u8>) {
        self.note(Event::Notice(*key, notice));
    }

    fn asked(&self, _peer: &Peer, request: Vec<u8>) -> Option<Vec<u8>> {
        let (what, rest) = request.split_first()?;
        match what {
            b'e' => Some(rest.to_vec()),
            b'n' => Some(vec![7; u32::from_be_bytes(rest.try_into().ok()?) as usize]),
            b'w' => {
                let (open, opened) = &*self.gate;
                let open = open.lock().unwrap();
                drop(opened.wait_while(open, |open| !*open).unwrap());
                Some(Vec::new())
            }
            _ => None,
        }
    }

    fn misbehaved(&self, key: &PublicKey, what: Misbehaviour) {
        self.note(Event::Misbehaved(*key, what));
    }
}

impl Witness {
    fn note(&self, event: Event) {
        // The receiver is gone at the end of a test.
        let _ = self.events.send(event);
    }
}

pub struct Node {
    pub network: Network,
    pub key: PublicKey,
    pub events: UnboundedReceiver<Event>,
    pub gate: Arc<(Mutex<bool>, Condvar)>,
}

/// Settings of a test node.
#[derive(Default)]
pub struct NodeSettings {
    pub bounds: Bounds,
    pub unwanted: Option<PublicKey>,
    pub preferred: Option<PublicKey>,
    pub listen: Option<&'static str>,
    pub features: FeatureList,
}

pub fn secret(n: u8) -> SecretKey {
    SecretKey::from_seed(&[n; 32])
}

pub fn node(n: u8) -> Node {
    node_with(n, NodeSettings::default())
}

pub fn node_with(n: u8, how: NodeSettings) -> Node {
    let (sender, events) = unbounded_channel();
    let gate = Arc::new((Mutex::new(false), Condvar::new()));
    let witness = Witness {
        events: sender,
        gate: gate.clone(),
        unwanted: how.unwanted,
        preferred: how.preferred,
    };
    let listen = how.listen.unwrap_or("127.0.0.1:0").parse().unwrap();
    let options = Options {
        key: secret(n),
        listen: vec![listen],
        sockets: Vec::new(),
        ticks,
        bounds: how.bounds,
        features: how.features,
    };
    let network = Network::open(options, Arc::new(witness)).unwrap();
    Node { network, key: secret(n).public(), events, gate }
}

impl Node {
    pub fn address(&self) -> SocketAddr {
        self.network.addresses()[0]
    }

    pub async fn connect(&self, to: &Node) -> Peer {
        self.network.connect(&[to.address()], Some(to.key)).await.unwrap()
    }

    pub async fn event(&mut self) -> Event {
        timeout(SURELY, self.events.recv()).await.expect("something happens").unwrap()
    }

    /// Waits for the next event that matches, and skips all others.
    pub async fn until<T>(&mut self, mut looked_for: impl FnMut(Event) -> Option<T>) -> T {
        loop {
            if let Some(found) = looked_for(self.event().await) {
                return found;
            }
        }
    }

    pub async fn joined(&mut self) -> Peer {
        self.until(|event| if let Event::Joined(peer) = event { Some(peer) } else { None }).await
    }

    pub async fn left(&mut self) -> String {
        self.until(|event| if let Event::Left(_, why) = event { Some(why) } else { None }).await
    }

    pub async fn misbehaved(&mut self) -> Misbehaviour {
        let misbehaved = |event| match event {
            Event::Misbehaved(_, what) => Some(what),
            _ => None,
        };
        self.until(misbehaved).await
    }

    pub async fn ask(
        &self,
        to: &PublicKey,
        request: &[u8],
        most: usize,
    ) -> Result<Vec<u8>, AskError> {
        self.network.ask(to, request.to_vec(), most, SURELY).await
    }

    pub fn open_gate(&self) {
        *self.gate.0.lock().unwrap() = true;
        self.gate.1.notify_all();
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        // Blocked threads would keep the runtime from shutting down.
        self.open_gate();
    }
}

pub fn number(bytes: u32) -> Vec<u8> {
    [&b"n"[..], &bytes.to_be_bytes()].concat()
}

pub(crate) const UNLIMITED: RelayLimits = RelayLimits {
    rate: 0,
    pair_rate: 0,
    stranger_rate: 0,
    stranger_pair_rate: 0,
    stranger_daily: 0,
};

/// A relay that these nodes are connected to.
pub async fn relay(n: u8, of: &[&Node]) -> Node {
    let mut relay = node(n);
    relay.network.set_relay_limits(Some(UNLIMITED));
    for node in of {
        node.connect(&relay).await;
        relay.joined().await;
        // The relay has started the connection once it answers.
        node.ask(&relay.key, b"e", 0).await.unwrap();
    }
    relay
}
