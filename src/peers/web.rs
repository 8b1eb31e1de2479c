//! Connects to nodes at their web addresses while UDP is blocked, and returns to UDP afterwards (N17).

mod addresses;
pub(super) mod exchange;
mod listener;

use std::{
    collections::HashMap,
    net::SocketAddr,
    sync::{Arc, Mutex},
    time::Duration,
};

use tokio::{
    sync::Notify,
    task::AbortHandle,
    time::{sleep, timeout},
};

use self::addresses::{Addresses, Source};
use super::{Peers, Shared, hooks::PeerHooks as _, reachability::is_global};
use crate::{
    api::{problem::PeerProblem, report::peers::Connected, request::Failure},
    beacon::{web_address::WebAddress, web_addresses_of},
    clock,
    config::streams::{OwnAddress, StreamSettings},
    governance::Governance,
    hooks::Features,
    http::Serving,
    key::PublicKey,
    limits::*,
    network::{Network, Peer, PeerLook, stream::dial::Dial},
    node::Node,
    peers::lock,
    runtime::spawn_blocking,
    store::files::WEB_ADDRESSES,
    sync::{SyncEngine, introduction::Way},
    time::millis,
    util::backoff::Backoff,
};

/// The interval at which the connections are checked while an address is known (choice).
const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// The pauses between the attempts to replace a stream by UDP (choice: blocked packets cost little).
const UDP_BACKOFF: Backoff = Backoff::new(Duration::from_secs(2), Duration::from_secs(60));

#[derive(Default)]
pub(super) struct Web {
    settings: Mutex<StreamSettings>,
    addresses: Mutex<Addresses>,
    listener: Mutex<Option<Result<Serving, PeerProblem>>>,
    /// The task that asks each peer for addresses.
    asking: Mutex<HashMap<PublicKey, AbortHandle>>,
    due: Notify,
}

impl Web {
    pub fn load(node: &Node) -> Web {
        Web {
            addresses: Mutex::new(Addresses::decode(&node.store.load(WEB_ADDRESSES))),
            ..Web::default()
        }
    }

    pub fn on_joined(&self, shared: &Arc<Shared>, peer: PublicKey, at: SocketAddr) {
        let task = shared.runtime.spawn(exchange::keep_asking(shared.clone(), peer, at));
        lock(&self.asking).insert(peer, task.abort_handle());
    }

    pub fn on_closed(&self, peer: &PublicKey) {
        if let Some(task) = lock(&self.asking).remove(peer) {
            task.abort();
        }
        self.due.notify_one();
    }

    pub fn retry_now(&self) {
        lock(&self.addresses).retry_now();
        self.due.notify_one();
    }

    /// The address at which this node has dialled a peer.
    pub fn address_of(&self, peer: &PublicKey) -> Option<WebAddress> {
        let addresses = lock(&self.addresses);
        Some(addresses.all.iter().find(|known| known.node == Some(*peer))?.address.clone())
    }

    /// The most trusted address that has failed, with the cause.
    pub fn failure(&self) -> Option<String> {
        let addresses = lock(&self.addresses);
        addresses.all.iter().find_map(|known| {
            Some(format!("{} ({})", known.address, known.attempt.error.as_ref()?))
        })
    }

    pub fn problem(&self) -> Option<PeerProblem> {
        lock(&self.listener).as_ref()?.as_ref().err().cloned()
    }
}

impl Peers {
    /// Returns the names of the settings that have changed.
    pub(crate) fn set_stream_settings(&self, new: StreamSettings) -> Vec<&'static str> {
        let shared = &self.shared;
        let old = std::mem::replace(&mut *lock(&shared.web.settings), new.clone());

        change(shared, |addresses| {
            let contacts = new.contacts();
            for known in addresses.all.iter_mut().filter(|known| !contacts.contains(&known.address))
            {
                known.source = known.source.min(Source::Club);
            }
            for address in contacts {
                addresses.add(address, Source::User);
            }
            addresses.retry_now();
        });

        if (new.listener() != old.listener() || shared.web.problem().is_some())
            && let Some(network) = shared.network()
        {
            *lock(&shared.web.listener) = new.listener().map(|address| {
                let started = listener::start(&shared.runtime, network.clone(), address);
                started.map_err(|error| PeerProblem::WebListenerUnbound {
                    address,
                    cause: error.to_string(),
                })
            });
        }

        let changes = [
            ("peers.contact", new.contacts() != old.contacts()),
            ("peers.proxy", new.proxy != old.proxy),
            ("peers.web-address", new.web_address != old.web_address),
            ("peers.web-listen", new.web_listen != old.web_listen),
        ];
        changes.into_iter().filter_map(|(name, has_changed)| has_changed.then_some(name)).collect()
    }

    /// The network, unless the user has turned streams off.
    pub(crate) fn accepting_streams(&self) -> Option<&Network> {
        self.shared
            .network()
            .filter(|_| lock(&self.shared.web.settings).web_address != OwnAddress::Off)
    }

    /// Connects to the node at a web address now. Must not be called on a thread of a runtime.
    pub(crate) fn connect_web(&self, address: WebAddress) -> Result<Connected, Failure> {
        let shared = &self.shared;
        let before = self.connected_keys();
        let dialled = shared.runtime.block_on(dial(shared, &address, Source::User));
        let peer = dialled
            .map_err(|why| Failure::unreachable(format!("cannot connect to {address}: {why}")))?;

        let connected = Connected {
            key: peer.key.to_string(),
            address: address.to_string(),
            before: before.contains(&peer.key),
        };
        shared.runtime.spawn(keep(shared.clone(), address, peer.key));
        Ok(connected)
    }

    pub(crate) fn add_invited_address(&self, address: WebAddress) {
        change(&self.shared, |addresses| {
            addresses.add(address, Source::Club);
            addresses.retry_now();
        });
    }

    /// The address for an invitation, if possible of a node that has the page.
    pub(crate) fn web_address_for(&self, page: &Governance) -> Option<WebAddress> {
        if let Some(address) =
            own_address(&self.shared).or_else(|| web_addresses_of(page).into_iter().next())
        {
            return Some(address);
        }

        let vouched = lock(&self.shared.web.addresses).vouched();
        let with_page = vouched.iter().find(|(_, node)| self.syncs_with(&page.page().id(), *node));
        with_page.or(vouched.first()).map(|(address, _)| address.clone())
    }
}

fn own_address(shared: &Shared) -> Option<WebAddress> {
    match &lock(&shared.web.settings).web_address {
        OwnAddress::Gateway => Features::web_address(&shared.node),
        OwnAddress::Off => None,
        OwnAddress::At(address) => Some(address.clone()),
    }
}

fn change(shared: &Shared, change: impl FnOnce(&mut Addresses)) {
    let own = own_address(shared);
    let mut addresses = lock(&shared.web.addresses);
    change(&mut addresses);
    addresses.all.retain(|known| Some(&known.address) != own.as_ref());
    if !addresses.all.is_empty() {
        shared.web.due.notify_one();
    }
}

/// Dials and stores addresses for as long as the node runs.
pub(super) async fn run(shared: Arc<Shared>) {
    let mut stored = lock(&shared.web.addresses).encode();
    let mut pages_read = None;
    loop {
        let peers = shared.connected_peers();
        let has_udp = has_udp(&shared, &peers);
        let state = (peers.len(), clock::ticks() / millis(IDLE_LOOK_INTERVAL));
        if !has_udp && pages_read.replace(state) != Some(state) {
            let reading = shared.clone();
            let _ = spawn_blocking(move || read_trusted_pages(&reading)).await;
        }

        let is_connected = |key: &PublicKey| {
            peers
                .iter()
                .any(|peer| peer.key == *key && !peer.is_relayed() && peer.silent < NETWORK_SILENT)
        };
        while let Some((address, source)) =
            lock(&shared.web.addresses).next(has_udp, &is_connected, clock::tick())
        {
            shared.runtime.spawn(dial_and_keep(shared.clone(), address, source));
        }

        let current = lock(&shared.web.addresses).encode();
        if current != stored {
            stored.clone_from(&current);
            let node = shared.node.clone();
            if let Ok(Err(error)) =
                spawn_blocking(move || node.store.save(WEB_ADDRESSES, &current)).await
            {
                tracing::debug!(%error, "cannot save the web addresses");
            }
        }

        let pause = match (stored.is_empty(), has_udp) {
            (true, _) => IDLE_LOOK_INTERVAL,
            (false, true) => WEB_DIAL_AFTER,
            (false, false) => CHECK_INTERVAL,
        };
        let _ = timeout(pause, shared.web.due.notified()).await;
    }
}

/// Whether UDP leaves this network. A campus may have peers with public addresses inside, but then the DHT is silent.
fn has_udp(shared: &Shared, peers: &[PeerLook]) -> bool {
    let mut by_udp = peers
        .iter()
        .filter(|peer| Way::of(peer.address) == Way::Udp && peer.silent < NETWORK_SILENT);
    by_udp.any(|peer| {
        is_global(&peer.address) && shared.dht.silence().is_none()
            || shared.web.address_of(&peer.key).is_some()
    })
}

fn read_trusted_pages(shared: &Shared) {
    for id in shared.node.anchors().values() {
        let Some(page) = shared.node.page(id).filter(|page| !page.page().is_demonstration()) else {
            continue;
        };
        for address in web_addresses_of(&page) {
            change(shared, |addresses| addresses.add(address, Source::Club));
        }
    }
}

async fn dial_and_keep(shared: Arc<Shared>, address: WebAddress, source: Source) {
    match dial(&shared, &address, source).await {
        Ok(peer) => keep(shared, address, peer.key).await,
        Err(why) => {
            tracing::debug!(%address, why, "cannot connect over https");
            lock(&shared.web.addresses).on_ended(&address, Err(why), clock::tick());
        }
    }
}

async fn dial(shared: &Shared, address: &WebAddress, source: Source) -> Result<Peer, String> {
    let network = shared.network().ok_or("the node has not started")?;
    let proxy = lock(&shared.web.settings).proxy.clone();
    let dial = Dial { address: address.clone(), is_of_stranger: source < Source::Club, proxy };
    let peer = Box::pin(network.connect_by_stream(&dial)).await?;
    tracing::info!(%address, "connected over https");

    change(shared, |addresses| {
        addresses.add(address.clone(), source);
        if let Some(known) = addresses.get(address) {
            known.node = Some(peer.key);
            known.attempt.is_active = true;
            known.attempt.error = None;
        }
    });

    // The other nodes can now be reached through this peer.
    shared.queue.run(SyncEngine::retry_now);
    Ok(peer)
}

/// Tries UDP until it replaces the stream of a peer, or the stream ends or is not needed any more.
async fn keep(shared: Arc<Shared>, address: WebAddress, key: PublicKey) {
    let opened_at = clock::tick();
    let Some(network) = shared.network() else { return };
    let try_udp = async {
        for earlier in 0.. {
            sleep(UDP_BACKOFF.pause(earlier)).await;
            let reading = shared.clone();
            let addresses = spawn_blocking(move || reading.host_addresses(&key, None)).await;
            let _ = shared
                .runtime
                .spawn(shared.clone().call_directly(addresses.unwrap_or_default(), Some(key)))
                .await;

            let is_contact = lock(&shared.web.addresses)
                .get(&address)
                .is_some_and(|known| known.source == Source::User);
            if !is_contact && is_streamed(network, &key) && has_udp(&shared, &network.peers()) {
                network.close(&key, "this node has returned to UDP");
            }
        }
    };
    let ended = async {
        while is_streamed(network, &key) {
            sleep(CHECK_INTERVAL).await;
        }
    };

    tokio::select! {
        () = try_udp => {}
        () = ended => {}
    }
    let now = clock::tick();
    lock(&shared.web.addresses).on_ended(&address, Ok(now.since(opened_at)), now);
}

fn is_streamed(network: &Network, key: &PublicKey) -> bool {
    network.peers().iter().any(|peer| peer.key == *key && Way::of(peer.address) == Way::Stream)
}
