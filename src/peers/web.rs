//! Opens the streams that the sync engine or the user wants, and applies the settings of web addresses (N17).

pub(super) mod exchange;
mod listener;

use std::{
    collections::HashMap,
    net::{IpAddr, SocketAddr},
    sync::{Arc, Mutex},
};

use djdns_api::{
    failure::Failure,
    problem::PeerProblem,
    report::peers::{ConnectReport, DialledAddress},
};
use djdns_base::key::PublicKey;
use djdns_beacon::{find_web_addresses, web_address::WebAddress};
use djdns_config::streams::{StreamEndpointSetting, StreamSettings};
use djdns_governance::Governance;
use djdns_http::RunningServer;
use djdns_network::{Network, Peer, stream::dial::WebSocketDialer};
use djdns_sync::WebAddressSource;
use tokio::task::AbortHandle;

use super::{PeersContext, PeersService, hooks};
use crate::{limits::PEERS_LOOK_PATIENCE, lock};

#[derive(Default)]
pub(super) struct WebStreamState {
    settings: Mutex<StreamSettings>,
    /// The addresses at which this node has dialled its peers.
    dialled: Mutex<HashMap<PublicKey, WebAddress>>,
    listener: Mutex<Option<Result<RunningServer, PeerProblem>>>,
    /// The task that asks each peer for addresses.
    asking: Mutex<HashMap<PublicKey, AbortHandle>>,
}

impl WebStreamState {
    pub(crate) fn on_peer_connected(
        &self,
        shared: &Arc<PeersContext>,
        peer: PublicKey,
        at: SocketAddr,
    ) {
        let task = shared.runtime.spawn(exchange::poll_web_addresses(shared.clone(), peer, at));
        lock(&self.asking).insert(peer, task.abort_handle());
    }

    pub(crate) fn on_peer_disconnected(&self, peer: &PublicKey) {
        if let Some(task) = lock(&self.asking).remove(peer) {
            task.abort();
        }
    }

    /// The address at which this node has dialled a peer.
    pub(crate) fn dialled_address(&self, peer: &PublicKey) -> Option<WebAddress> {
        lock(&self.dialled).get(peer).cloned()
    }

    pub(crate) fn configured_addresses(&self) -> Vec<WebAddress> {
        lock(&self.settings).contacts()
    }

    pub(crate) fn problem(&self) -> Option<PeerProblem> {
        lock(&self.listener).as_ref()?.as_ref().err().cloned()
    }
}

impl PeersService {
    /// Returns the names of the settings that have changed.
    pub fn set_stream_settings(&self, new: StreamSettings) -> Vec<&'static str> {
        let shared = &self.shared;
        let old = std::mem::replace(&mut *lock(&shared.web.settings), new.clone());

        let before = old.contacts();
        let contacts = new.contacts();
        shared.queue.push_required_closure(move |engine| {
            let entries = engine.web_addresses_mut();
            // An address from `djdns connect` stays the user's choice.
            for entry in entries.all.iter_mut().filter(|entry| before.contains(&entry.address)) {
                entry.source = WebAddressSource::Club;
            }
            for address in contacts {
                entries.add(address, WebAddressSource::User);
            }
            entries.reset_backoffs();
        });

        if (new.listen_address() != old.listen_address() || shared.web.problem().is_some())
            && let Some(network) = shared.network()
        {
            *lock(&shared.web.listener) = new.listen_address().map(|address| {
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
    pub fn network_if_streams_enabled(&self) -> Option<&Network> {
        self.shared
            .network()
            .filter(|_| lock(&self.shared.web.settings).web_address != StreamEndpointSetting::Off)
    }

    /// Connects to the node at a web address now. Must not be called on a thread of a runtime.
    pub fn connect_to_web_address(&self, address: WebAddress) -> Result<ConnectReport, Failure> {
        let shared = &self.shared;
        let before = self.shared.connected_keys();
        let dialled = shared.runtime.block_on(dial_web_address(
            shared,
            address.clone(),
            WebAddressSource::User,
            None,
        ));
        let peer = dialled
            .map_err(|why| Failure::unreachable(format!("cannot connect to {address}: {why}")))?;

        Ok(ConnectReport {
            key: peer.key,
            address: DialledAddress::Web(address),
            before: before.contains(&peer.key),
        })
    }

    pub fn add_invited_address(&self, address: WebAddress) {
        self.shared.queue.push_required_closure(move |engine| {
            engine.web_addresses_mut().add(address, WebAddressSource::Club);
            engine.web_addresses_mut().reset_backoffs();
        });
    }

    /// The address for an invitation, if possible of a node that has the page.
    pub fn web_address_for(&self, page: &Governance) -> Option<WebAddress> {
        if let Some(address) =
            own_web_address(&self.shared).or_else(|| find_web_addresses(page).into_iter().next())
        {
            return Some(address);
        }

        let vouched = addresses_to_share(&self.shared);
        let with_page = vouched.iter().find(|(_, node)| self.syncs_with(&page.page().id(), *node));
        with_page.or(vouched.first()).map(|(address, _)| address.clone())
    }
}

pub(super) fn own_web_address(shared: &PeersContext) -> Option<WebAddress> {
    match &lock(&shared.web.settings).web_address {
        StreamEndpointSetting::Gateway => {
            hooks::features(&shared.node).find_map(|feature| feature.web_address(&shared.node))
        }
        StreamEndpointSetting::Off => None,
        StreamEndpointSetting::At(address) => Some(address.clone()),
    }
}

/// The addresses that this node passes on. It asks the sync engine, so it may block.
fn addresses_to_share(shared: &PeersContext) -> Vec<(WebAddress, PublicKey)> {
    shared
        .query_engine(PEERS_LOOK_PATIENCE, |engine| engine.book().web.first_hand_addresses())
        .unwrap_or_default()
}

/// Opens a stream, and tells the sync engine the result.
pub(super) async fn dial_web_address(
    shared: &PeersContext,
    address: WebAddress,
    source: WebAddressSource,
    verified_ip: Option<IpAddr>,
) -> Result<Peer, String> {
    let network = shared.network().ok_or("the node has not started")?;
    let dial = WebSocketDialer {
        address: address.clone(),
        is_of_stranger: source < WebAddressSource::Club,
        verified_ip,
        proxy: lock(&shared.web.settings).proxy.clone(),
    };

    let result = Box::pin(network.connect_over_websocket(&dial)).await;
    match &result {
        Ok(peer) => {
            tracing::info!(%address, "connected over https");
            let connected = network.peers();
            let mut dialled = lock(&shared.web.dialled);
            dialled.retain(|key, _| connected.iter().any(|peer| peer.key == *key));
            dialled.insert(peer.key, address.clone());
        }
        Err(why) => tracing::debug!(%address, why, "cannot connect over https"),
    }

    let key = result.clone().map(|peer| peer.key);
    shared.queue.push_required_closure(move |engine| {
        if key.is_ok() {
            engine.web_addresses_mut().add(address.clone(), source);
        }
        engine.on_stream_result(&address, key);
    });
    result
}
