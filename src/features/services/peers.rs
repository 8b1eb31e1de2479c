//! Finds the node of a shared service, and connects the streams of visitors to local ports (W4).
//!
//! [`super::node`] decides who is admitted, and [`super::network`] carries the bytes.

use std::{
    io,
    net::SocketAddr,
    num::NonZeroUsize,
    sync::{Arc, Mutex},
};

use futures_util::future::BoxFuture;
use lru::LruCache;
use tokio::{
    net::TcpStream,
    sync::{Semaphore, watch},
    time::timeout,
};

use super::{
    Caller, Refusal, ServiceError, StreamRequest, Target,
    limits::{
        SERVICE_OPEN_TIME, SERVICE_PARTICIPANT_STREAMS_MAX, SERVICE_REQUEST_TIME,
        SERVICE_STRANGER_STREAMS_MAX, SERVICES_MAX,
    },
    network::{Admitted, ServiceHost, ServiceStream},
    node::Table,
};
use crate::{
    id::Id,
    key::PublicKey,
    limits::*,
    network::Peer,
    node::Node,
    os::{
        sockets,
        tcp_owner::{self, ListenerId},
    },
    peers::{Peers, Shared},
    runtime::spawn_blocking,
    sync::Replica,
    util::mutex::lock,
};

/// Connects admitted streams to the shared ports of this machine. A clone shares the limits.
#[derive(Clone)]
pub(crate) struct LocalPorts {
    table: watch::Receiver<Table>,
    participants: Arc<Semaphore>,
    strangers: Arc<Semaphore>,
    /// The listener that was checked last at each address, and whether it is one of djdns.
    checked: Arc<Mutex<LruCache<SocketAddr, (ListenerId, bool)>>>,
}

impl LocalPorts {
    pub(crate) fn new(node: &Node) -> LocalPorts {
        let addresses = NonZeroUsize::new(SERVICES_MAX).unwrap_or(NonZeroUsize::MIN);
        LocalPorts {
            table: node.features.services.watch(),
            participants: Arc::new(Semaphore::new(SERVICE_PARTICIPANT_STREAMS_MAX)),
            strangers: Arc::new(Semaphore::new(SERVICE_STRANGER_STREAMS_MAX)),
            checked: Arc::new(Mutex::new(LruCache::new(addresses))),
        }
    }

    /// Admits a stream and connects it. `visitor` is `None` for this node itself.
    pub(crate) async fn open(
        self,
        visitor: Option<PublicKey>,
        request: StreamRequest,
    ) -> Result<Admitted, Refusal> {
        let grant = self.table.borrow().admit(visitor.as_ref(), &request)?;
        let limit = if grant.is_participant { &self.participants } else { &self.strangers };
        let permit = limit.clone().try_acquire_owned().map_err(|_| Refusal::Busy)?;
        let socket = timeout(SERVICE_REQUEST_TIME, self.connect_to(grant.port)).await;
        let socket = socket.map_err(|_| Refusal::Busy)??;
        let mut table = self.table;
        let revoked = Box::pin(async move {
            let _permit = permit;
            let port = |table: &Table| table.admit(visitor.as_ref(), &request).map(|new| new.port);
            drop(table.wait_for(|table| port(table) != Ok(grant.port)).await);
        });
        Ok(Admitted { socket, revoked })
    }

    async fn connect_to(&self, port: u16) -> Result<TcpStream, Refusal> {
        for address in tcp_owner::loopback(port) {
            let Ok(socket) = sockets::connect(address).await else { continue };
            // djdns may have taken the port after it was shared. Its ports trust connections from this machine.
            return match self.is_port_of_djdns(address).await {
                Ok(false) => {
                    let _ = socket.set_nodelay(true);
                    Ok(socket)
                }
                Ok(true) => Err(Refusal::NotShared),
                Err(error) => {
                    tracing::debug!(%address, %error, "cannot tell which program has a shared port");
                    Err(Refusal::NotShared)
                }
            };
        }
        Err(Refusal::NotListening)
    }

    async fn is_port_of_djdns(&self, address: SocketAddr) -> io::Result<bool> {
        // A program that serves a single connection has closed its listener by now.
        let Some(listener) = tcp_owner::listener(address)? else { return Ok(false) };
        let known = lock(&self.checked).get(&address).copied();
        if let Some((_, is_own)) = known.filter(|(checked, _)| *checked == listener) {
            return Ok(is_own);
        }
        let is_own = spawn_blocking(move || listener.is_of_this_program()).await?;
        if is_own {
            tracing::warn!(%address, "a shared port now belongs to djdns itself, so its visitors are refused");
        }
        lock(&self.checked).put(address, (listener, is_own));
        Ok(is_own)
    }
}

impl ServiceHost for LocalPorts {
    fn is_participant(&self, node: &PublicKey) -> bool {
        self.table.borrow().is_participant(node)
    }

    fn connect(
        &self,
        visitor: PublicKey,
        request: StreamRequest,
    ) -> BoxFuture<'static, Result<Admitted, Refusal>> {
        Box::pin(self.clone().open(Some(visitor), request))
    }
}

impl Peers {
    /// Opens a stream to a service of another node. May be called on any runtime.
    pub(crate) async fn open_service(
        &self,
        target: Target,
        caller: Caller,
    ) -> Result<ServiceStream, ServiceError> {
        let shared = self.shared.clone();
        // A connection runs on the runtime that opens it.
        let opening = self.shared.runtime.spawn(async move {
            let network = shared.network().ok_or(ServiceError::PeersOff)?;
            let reach = |key| -> BoxFuture<'static, Option<Peer>> {
                Box::pin(shared.clone().reach_sharing_node(key, target.page))
            };
            let opened = timeout(SERVICE_OPEN_TIME, network.open_service(&target, caller, &reach));
            opened.await.unwrap_or(Err(ServiceError::Unreachable))
        });
        opening.await.unwrap_or(Err(ServiceError::PeersOff))
    }
}

impl Shared {
    /// Connects to a node at the addresses that the page, discovery and the address book have, by an introduction, or through a
    /// relay.
    async fn reach_sharing_node(self: Arc<Self>, key: PublicKey, page: Id) -> Option<Peer> {
        let is_connected = self.network()?.peers().iter().any(|peer| peer.key == key);
        let shared = self.clone();
        let addresses = move || {
            let mut beacons = Replica::beacons(&*shared.node, &page).into_iter();
            shared.host_addresses(&key, beacons.find(|beacon| beacon.key() == key))
        };
        let addresses = match is_connected {
            true => Vec::new(),
            false => spawn_blocking(addresses).await.ok()?,
        };
        // A stranger's site can make a browser request many services, and must not use up the user's introductions.
        let kept = if self.network()?.is_own_node(&key) { 0 } else { INTRODUCTIONS_KEPT };
        let reached = self.reach(&addresses, Some(key), kept).await;
        reached
            .inspect_err(
                |error| tracing::debug!(node = %key, %error, "cannot reach a sharing node"),
            )
            .ok()
    }
}
