//! Opens service connections to sharing nodes, and streams on them (W4).

use std::{
    collections::{HashMap, HashSet},
    pin::pin,
    sync::{Arc, Mutex},
};

use djdns_base::{key::PublicKey, util::mutex::lock, wire::connection_path::ConnectionPath};
use djdns_network::{
    ConnectError, Network, Peer,
    fault::{CloseCode, close_with_code, is_closed_with_code, to_connect_error},
    tls,
};
use djdns_os::runtime;
use djdns_page::name::Name;
use futures_util::future::BoxFuture;
use quinn::Connection;
use tokio::{sync::watch, time::timeout};

use super::{ServiceConnections, ServiceStream, StreamCounter, StreamGuard};
use crate::{
    CallerKind, GatewayVisitor, ServiceError, ServiceTarget, StreamRefusal, StreamRequest,
    limits::{
        SERVICE_DIALED_NODES_MAX, SERVICE_GATEWAY_CONNECTIONS, SERVICE_IDLE_TIMEOUT,
        SERVICE_OPEN_TIMEOUT, SERVICE_REDIAL_TIMEOUT, SERVICE_STREAMS_MAX, STREAMS_PER_SERVICE_MAX,
    },
    origins::StreamPurpose,
};

/// One of the connections that this node may have to a sharing node.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum ConnectionLane {
    /// For the programs of this machine.
    Own,
    /// For the public gateway, whose queue shares the streams among services and visitors.
    Gateway(usize),
}

/// A connection to a sharing node.
#[derive(Clone)]
struct ServiceConnection {
    connection: Connection,
    lane: ConnectionLane,
    usage: StreamCounter,
    /// The streams in `usage` that still wait for their status.
    opening: StreamCounter,
    /// The open streams to each service.
    services: Arc<Mutex<HashMap<Name, StreamCounter>>>,
    is_relayed: bool,
}

/// The result of a call, which all streams to that node wait for. `None` while the call runs.
type DialResultReceiver = watch::Receiver<Option<Result<ServiceConnection, ServiceError>>>;

/// The newest call to each sharing node, in each lane.
#[derive(Default)]
pub(super) struct OutboundServiceDials(
    Mutex<HashMap<(PublicKey, ConnectionLane), DialResultReceiver>>,
);

/// Makes an N1 connection with the sharing node, by any means.
type ConnectPeerFn<'a> = &'a (dyn Fn(PublicKey) -> BoxFuture<'static, Option<Peer>> + Send + Sync);

/// Opens a stream to a service of another node. `reach` is called if there is no service connection with that node.
pub(crate) async fn open_service(
    network: &Network,
    target: &ServiceTarget,
    caller: CallerKind,
    purpose: StreamPurpose,
    reach: ConnectPeerFn<'_>,
) -> Result<ServiceStream, ServiceError> {
    if !matches!(caller, CallerKind::Gateway(_)) {
        return open_service_in_lane(network, ConnectionLane::Own, target, caller, purpose, reach)
            .await;
    }

    for lane in (0..SERVICE_GATEWAY_CONNECTIONS).map(ConnectionLane::Gateway) {
        let open = |caller| open_service_in_lane(network, lane, target, caller, purpose, reach);
        let mut opened = open(caller).await;
        // A node of version 0.10 refuses the key of a pass. A later node is stricter without the key, so this opens nothing more there.
        if matches!(opened, Err(ServiceError::NoGateway))
            && matches!(caller, CallerKind::Gateway(GatewayVisitor::Member(_)))
        {
            opened = open(CallerKind::Gateway(GatewayVisitor::AnyMember)).await;
        }
        if !matches!(opened, Err(ServiceError::Busy)) {
            return opened;
        }
    }
    Err(ServiceError::Busy)
}

async fn open_service_in_lane(
    network: &Network,
    lane: ConnectionLane,
    target: &ServiceTarget,
    caller: CallerKind,
    purpose: StreamPurpose,
    reach: ConnectPeerFn<'_>,
) -> Result<ServiceStream, ServiceError> {
    let key = PublicKey::admit(target.node).map_err(|_| ServiceError::InvalidKey)?;
    let mut request = StreamRequest::new(target, caller).encode();
    request[0] |= purpose as u8;
    // A connection that was kept may have ended, or its node may have moved. The second attempt has a new one.
    for _ in 0..2 {
        let mut call = get_or_start_service_dial(network, key, lane, reach)?;
        let link = call.wait_for(Option::is_some).await.ok().and_then(|done| done.clone());
        let link = link.unwrap_or(Err(ServiceError::PeersOff))?;
        if let Some(response) = link.open_stream_while_alive(&target.name, &request).await {
            return response.map_err(|refusal| refusal.to_service_error(caller));
        }
        let reason = link.connection.close_reason();
        if reason.is_some_and(|reason| is_closed_with_code(&reason, CloseCode::NotAdmitted)) {
            return Err(ServiceError::Busy);
        }
        // Its open streams stay, since the node may come back.
        lock(&ServiceConnections::of(&network.0).calls.0)
            .retain(|_, other| !other.same_channel(&call));
    }
    Err(ServiceError::Unreachable)
}

/// The running or successful call to a node, or else a new call.
fn get_or_start_service_dial(
    network: &Network,
    key: PublicKey,
    lane: ConnectionLane,
    reach: ConnectPeerFn<'_>,
) -> Result<DialResultReceiver, ServiceError> {
    let has_direct = network.0.table.get(&key).is_some_and(|live| !live.peer.is_relayed());
    let mut calls = lock(&ServiceConnections::of(&network.0).calls.0);
    calls.retain(|(node, _), call| match &*call.borrow() {
        None => true,
        Some(Err(_)) => false,
        // New streams leave a relay as soon as they can. Open streams stay there.
        Some(Ok(link)) if *node == key && link.is_relayed && has_direct => false,
        Some(Ok(link)) => link.connection.close_reason().is_none(),
    });
    if let Some(call) = calls.get(&(key, lane)) {
        return Ok(call.clone());
    }
    let others: HashSet<PublicKey> =
        calls.keys().map(|(node, _)| *node).filter(|node| *node != key).collect();
    if others.len() >= SERVICE_DIALED_NODES_MAX {
        return Err(ServiceError::Busy);
    }
    let (result, call) = watch::channel(None);
    let network = network.clone();
    let reaching = reach(key);
    // A task of its own, since the stream that began the call may be cancelled.
    runtime::spawn(async move {
        let calling = async { dial_service_node(&network, reaching.await?, lane).await };
        let link = timeout(SERVICE_OPEN_TIMEOUT, calling).await.ok().flatten();
        result.send_replace(Some(link.unwrap_or(Err(ServiceError::Unreachable))));
    });
    calls.insert((key, lane), call.clone());
    Ok(call)
}

/// Opens a service connection on the way that the N1 connection takes. `None`: the node does not respond.
async fn dial_service_node(
    network: &Network,
    peer: Peer,
    lane: ConnectionLane,
) -> Option<Result<ServiceConnection, ServiceError>> {
    let shared = &network.0;
    let key = peer.key;
    let (endpoint, address, is_relayed) = match shared.table.get(&key) {
        Some(live) if live.peer.is_relayed() => {
            let (endpoint, address) = network.relayed_endpoint_for(&key)?;
            (endpoint.clone(), address, true)
        }
        Some(live) if ConnectionPath::from_address(live.peer.address) == ConnectionPath::Stream => {
            let (endpoint, address) = network.websocket_endpoint_for(&key)?;
            (endpoint.clone(), address, false)
        }
        None if ConnectionPath::from_address(peer.address) != ConnectionPath::Udp => {
            return None;
        }
        // A node that has enough peers may have closed the N1 connection already.
        live => {
            let address = live.map_or(peer.address, |live| shared.peer_address(&live));
            (shared.endpoint_for(address)?, address, false)
        }
    };
    let configs = match lane {
        ConnectionLane::Own => &ServiceConnections::of(shared).client,
        ConnectionLane::Gateway(_) => &ServiceConnections::of(shared).gateway_client,
    };
    let config = configs[usize::from(is_relayed)].clone();
    let connecting = endpoint.connect_with(config, address, tls::SERVER_NAME).ok()?;
    let time = shared.bounds.handshake_time;
    let connection = match timeout(time, connecting).await.ok()? {
        Ok(connection) => connection,
        Err(error) => {
            let is_old =
                matches!(to_connect_error(address, &error, time), ConnectError::OtherProtocol(_));
            return is_old.then_some(Err(ServiceError::OldNode));
        }
    };
    if tls::authenticated_peer_key(&connection) != Ok(key) {
        close_with_code(&connection, CloseCode::OtherNode, "another node was expected");
        return None;
    }
    if is_relayed {
        network.supervise_service_connection(connection.clone(), key, true);
    }
    let usage = StreamCounter::default();
    // Normally the sharing node closes first. It knows when the last data of an upload has arrived.
    runtime::spawn(usage.clone().close_when_idle(connection.clone(), SERVICE_IDLE_TIMEOUT * 2));
    Some(Ok(ServiceConnection {
        connection,
        lane,
        usage,
        opening: StreamCounter::default(),
        services: Arc::default(),
        is_relayed,
    }))
}

impl ServiceConnection {
    /// [`ServiceConnection::open_stream`] for as long as packets of the node arrive. A slow line may delay the response for longer.
    async fn open_stream_while_alive(
        &self,
        name: &Name,
        request: &[u8],
    ) -> Option<Result<ServiceStream, StreamRefusal>> {
        let received = || self.connection.stats().udp_rx.datagrams;
        let mut opening = pin!(self.open_stream(name, request));
        loop {
            let before = received();
            match timeout(SERVICE_REDIAL_TIMEOUT + self.connection.rtt() * 3, &mut opening).await {
                Ok(response) => return response,
                Err(_) if received() == before && self.try_abandon() => return None,
                Err(_) => {}
            }
        }
    }

    /// Gives up a silent connection for a new call, if that is allowed.
    ///
    /// A gateway may already have all the connections that the node accepts, and a further connection would cut the responses
    /// on the oldest. So it waits while streams are open, until the node responds or the connection is lost.
    fn try_abandon(&self) -> bool {
        if self.lane == ConnectionLane::Own {
            return true;
        }
        if self.usage.count() > self.opening.count() {
            return false;
        }
        close_with_code(&self.connection, CloseCode::Enough, "it does not respond");
        true
    }

    /// Counts a new stream to a service. `None` at a limit.
    fn reserve_stream(&self, name: &Name) -> Option<[StreamGuard; 2]> {
        let mut services = lock(&self.services);
        services.retain(|_, usage| usage.count() > 0);
        let service = services.entry(name.clone()).or_default();
        let is_free = self.usage.count() < SERVICE_STREAMS_MAX as usize
            && (self.lane != ConnectionLane::Own
                || service.count() < STREAMS_PER_SERVICE_MAX as usize);
        is_free.then(|| [self.usage.track_stream(), service.track_stream()])
    }

    /// Sends a request on a new stream. `None`: the connection has ended.
    async fn open_stream(
        &self,
        name: &Name,
        request: &[u8],
    ) -> Option<Result<ServiceStream, StreamRefusal>> {
        let Some(in_use) = self.reserve_stream(name) else { return Some(Err(StreamRefusal::Busy)) };
        let _opening = self.opening.track_stream();
        let (mut send, mut recv) = self.connection.open_bi().await.ok()?;
        send.write_all(request).await.ok()?;
        let mut status = [0];
        recv.read_exact(&mut status).await.ok()?;
        Some(match StreamRefusal::from_status(status[0]) {
            None => Ok(ServiceStream::from_quic_streams(send, recv, in_use)),
            Some(refusal) => Err(refusal),
        })
    }
}
