//! Opens and accepts connections, up to the point where both sides have accepted them (N1).
//!
//! After the QUIC handshake the client checks that it has no other connection with the peer, and opens its stream of
//! notices. The server accepts the connection by opening its own. Nothing is sent before that, so a connection that
//! is abandoned for another one loses no data.

use std::{net::SocketAddr, sync::Arc, time::Duration};

use djdns_base::{key::PublicKey, wire::connection_path::ConnectionPath};
use djdns_os::runtime;
use quinn::{Connection, ConnectionError, Endpoint, Incoming, RecvStream, SendStream};
use tokio::{
    task::JoinSet,
    time::{sleep, timeout},
};

use super::{
    NetworkState, Peer,
    connection::{NoticeStreams, PeerConnection},
    connection_limits::{ConnectionPermit, HandshakePermit, HandshakeVerdict},
    fault::{
        CloseCode, CloseReason, ConnectError, Misbehaviour, close_with_code, is_closed_with_code,
        to_connect_error,
    },
    news::ConnectionEvent,
    sockets, tls, unmap_ipv4_address, wire,
};
use crate::limits::{NETWORK_ADDRESSES_TRIED_MAX, NETWORK_NEXT_ADDRESS};

/// Accepts inbound connections on a socket until it is closed. `only`: the socket is for this one address.
pub(super) async fn accept_connections(
    shared: Arc<NetworkState>,
    endpoint: Endpoint,
    only: Option<SocketAddr>,
) {
    while let Some(incoming) = endpoint.accept().await {
        let from = unmap_ipv4_address(incoming.remote_address());
        // Two ports mark the other ways.
        if ConnectionPath::from_address(from) != ConnectionPath::Udp
            || only.is_some_and(|only| only != from)
        {
            incoming.ignore();
            continue;
        }
        let shown = incoming.remote_address_validated();
        let is_expected = shown && shared.handler.expects(from.ip());
        let verdict = match is_expected {
            true => shared.places.check_expected_handshake(from.ip(), shared.clock.now()),
            false => shared.places.check_handshake(from.ip(), shown, shared.clock.now()),
        };
        match verdict {
            HandshakeVerdict::Ignore => incoming.ignore(),
            // This fails only if the address is validated already, which `judge` has ruled out.
            HandshakeVerdict::ShowAddress => drop(incoming.retry()),
            HandshakeVerdict::Welcome => {
                let half_open = shared.places.begin_handshake(shown.then_some(from.ip()));
                drop(runtime::spawn(handle_inbound_connection(
                    shared.clone(),
                    incoming,
                    half_open,
                    None,
                )));
            }
        }
    }
}

/// Takes a place for a connection. A preferred node gets a reserved place if there is no other (N7).
pub(super) fn acquire_connection_permit(
    shared: &NetworkState,
    key: Option<&PublicKey>,
    address: SocketAddr,
    outbound: bool,
) -> Option<ConnectionPermit> {
    let reserved = || {
        shared
            .handler
            .prefers(key, address)
            .then(|| shared.places.acquire_reserved_slot(outbound))?
    };
    shared.places.acquire_slot(address.ip(), outbound).or_else(reserved)
}

/// The origin of an inbound connection through a relay (N11).
pub(super) struct RelayOrigin {
    /// The node that the relay named.
    pub key: [u8; 32],
    /// The address that the peer gets.
    pub address: SocketAddr,
}

/// Handles one inbound connection. It gets a place only after the handshake, because that depends on the key.
pub(super) async fn handle_inbound_connection(
    shared: Arc<NetworkState>,
    incoming: Incoming,
    half_open: HandshakePermit,
    relayed: Option<RelayOrigin>,
) {
    let begun = shared.clock.now();
    let of_feature = shared
        .features
        .parts::<dyn crate::hooks::NetworkFeature>()
        .find_map(|feature| feature.protocol_for(&shared, &incoming, relayed.is_some()));
    let accepted = match &of_feature {
        Some(protocol) => incoming.accept_with(protocol.config.clone()),
        None => incoming.accept(),
    };
    let Ok(connecting) = accepted else { return };
    let time = shared.bounds.handshake_time;
    let Ok(Ok(connection)) = timeout(time, connecting).await else { return };
    // The handshake has proved the key.
    let Ok(key) = tls::authenticated_peer_key(&connection) else { return };
    let from = match relayed {
        None => shared.streams.socket.display_address(connection.remote_address()),
        Some(relayed) if relayed.key == *key.as_bytes() => relayed.address,
        Some(_) => {
            return close_with_code(
                &connection,
                CloseCode::OtherNode,
                "the relay named another node",
            );
        }
    };
    if key == shared.me {
        return close_with_code(&connection, CloseCode::NotAdmitted, "this is the node itself");
    }
    if !shared.handler.admits(&key, from) {
        return close_with_code(
            &connection,
            CloseCode::NotAdmitted,
            "this node does not accept connections from your node",
        );
    }
    if let Some(protocol) = of_feature {
        return drop(runtime::spawn((protocol.serve)(shared, connection, key, from)));
    }
    let Some(place) = acquire_connection_permit(&shared, Some(&key), from, false) else {
        return close_with_code(
            &connection,
            CloseCode::NotAdmitted,
            "it accepts no more connections for now",
        );
    };
    let receive = match timeout(time, accept_notice_stream(&connection)).await {
        Ok(Ok(stream)) => stream,
        Ok(Err(NoticeStreamError::Lost(_))) => return,
        Ok(Err(NoticeStreamError::Byte(byte))) => {
            return report_misbehaviour(&shared, &connection, key, Misbehaviour::Opening(byte));
        }
        Err(_) => return report_misbehaviour(&shared, &connection, key, Misbehaviour::NoOpening),
    };
    drop(half_open);
    let peer = Peer { key, address: from, outbound: false };
    let (live, queue) = PeerConnection::new(peer, connection, place, &shared);
    match shared.table.add_connection(&live, begun) {
        Ok(()) => {}
        Err(Some(_)) => {
            return live
                .close(CloseCode::Duplicate, "another connection between the two nodes is kept");
        }
        Err(None) => return live.close(CloseCode::Farewell, "the node shuts down"),
    }
    match open_notice_stream(&live.connection).await {
        Ok(send) => live.spawn_tasks(&shared, NoticeStreams { send, receive }, queue),
        Err(_) => {
            let why = "the connection ended during the handshake".to_owned();
            shared.table.remove_connection(&live, CloseReason::Other(why));
        }
    }
}

fn report_misbehaviour(
    shared: &NetworkState,
    connection: &Connection,
    key: PublicKey,
    what: Misbehaviour,
) {
    close_with_code(connection, CloseCode::Misbehaved, &what.to_string());
    shared.table.queue_event(ConnectionEvent::Misbehaved(key, what));
}

/// Connects to a node at the first of its addresses that answers.
pub(super) async fn connect(
    shared: &Arc<NetworkState>,
    addresses: &[SocketAddr],
    expected: Option<PublicKey>,
) -> Result<Peer, ConnectError> {
    let addresses = &addresses[..addresses.len().min(NETWORK_ADDRESSES_TRIED_MAX)];
    let first = *addresses.first().ok_or(ConnectError::NoAddress)?;
    if expected == Some(shared.me) {
        return Err(ConnectError::Oneself(first));
    }
    if let Some(live) = expected.and_then(|key| shared.table.get(&key))
        && ConnectionPath::from_address(live.peer.address) == ConnectionPath::Udp
    {
        return Ok(live.peer.clone());
    }
    let full = || ConnectError::Full(shared.bounds.outbound);
    let mut place =
        acquire_connection_permit(shared, expected.as_ref(), first, true).ok_or_else(full)?;
    let (address, connection) = dial_addresses(shared, addresses).await?;
    if address.ip() != first.ip() {
        place =
            acquire_connection_permit(shared, expected.as_ref(), address, true).ok_or_else(full)?;
    }
    let why = |why: tls::IdentityRefusal| ConnectError::NoNode { address, why: why.to_string() };
    let found = tls::authenticated_peer_key(&connection).map_err(why)?;
    if found == shared.me {
        close_with_code(&connection, CloseCode::NotAdmitted, "this is the node itself");
        return Err(ConnectError::Oneself(address));
    }
    if let Some(expected) = expected.filter(|expected| *expected != found) {
        close_with_code(
            &connection,
            CloseCode::OtherNode,
            "another node was expected at this address",
        );
        return Err(ConnectError::OtherNode { address, found, expected });
    }
    match complete_outbound_connection(
        shared,
        connection,
        Peer { key: found, address, outbound: true },
        place,
    )
    .await
    {
        // A full node refuses only after the handshake, and another address may be that of another node.
        Err(refused @ ConnectError::Refused { .. }) if expected.is_none() => {
            let rest: Vec<_> = addresses.iter().copied().filter(|at| *at != address).collect();
            Box::pin(connect(shared, &rest, None)).await.map_err(|_| refused)
        }
        done => done,
    }
}

/// Completes an outbound connection, or returns the one that the peer prefers.
pub(super) async fn complete_outbound_connection(
    shared: &Arc<NetworkState>,
    connection: Connection,
    peer: Peer,
    place: ConnectionPermit,
) -> Result<Peer, ConnectError> {
    let key = peer.key;
    let address = peer.address;
    let time = shared.bounds.handshake_time;
    let _claim = match shared.table.claim_outbound(&peer).await {
        Ok(claim) => claim,
        Err(live) => {
            close_with_code(
                &connection,
                CloseCode::Duplicate,
                "another connection between the two nodes is kept",
            );
            return Ok(live.peer.clone());
        }
    };
    let begun = shared.clock.now();
    let opening = async {
        let send = open_notice_stream(&connection).await?;
        Ok((send, accept_notice_stream(&connection).await?))
    };
    let (send, receive) = match timeout(time, opening).await {
        Ok(Ok(streams)) => streams,
        Ok(Err(NoticeStreamError::Byte(byte))) => {
            let what = Misbehaviour::Opening(byte);
            let why = what.to_string();
            report_misbehaviour(shared, &connection, key, what);
            return Err(ConnectError::NoNode { address, why });
        }
        Ok(Err(NoticeStreamError::Lost(error))) => {
            // The peer connected at the same time, and its connection has been accepted here.
            let other = shared
                .table
                .get(&key)
                .filter(|_| is_closed_with_code(&error, CloseCode::Duplicate));
            let found = other.map(|live| live.peer.clone());
            return found.ok_or_else(|| to_connect_error(address, &error, time));
        }
        Err(_) => {
            close_with_code(
                &connection,
                CloseCode::Enough,
                "no notice stream was opened after the handshake",
            );
            return Err(ConnectError::TimedOut { address, time });
        }
    };
    let (live, queue) = PeerConnection::new(peer, connection, place, shared);
    match shared.table.add_connection(&live, begun) {
        Ok(()) => live.spawn_tasks(shared, NoticeStreams { send, receive }, queue),
        Err(Some(other)) => {
            live.close(CloseCode::Duplicate, "another connection between the two nodes is kept");
            return Ok(other.peer.clone());
        }
        Err(None) => {
            live.close(CloseCode::Farewell, "the node shuts down");
            return Err(ConnectError::Closed);
        }
    }
    Ok(live.peer.clone())
}

/// Tries addresses in parallel, each a little later than the last, until one completes the handshake (RFC 8305).
async fn dial_addresses(
    shared: &Arc<NetworkState>,
    addresses: &[SocketAddr],
) -> Result<(SocketAddr, Connection), ConnectError> {
    let mut calls = JoinSet::new();
    for (at, address) in addresses.iter().enumerate() {
        let shared = shared.clone();
        let address = *address;
        let later = NETWORK_NEXT_ADDRESS * at as u32;
        calls.spawn(async move { dial_address(&shared, address, later).await });
    }
    let mut most_specific = None;
    while let Some(done) = calls.join_next().await {
        match done {
            Ok(Ok(connected)) => return Ok(connected),
            Ok(Err(error)) => {
                most_specific = Some(choose_more_specific_error(most_specific, error));
            }
            // The runtime shuts down.
            Err(_) => {}
        }
    }
    Err(most_specific.unwrap_or(ConnectError::Closed))
}

async fn dial_address(
    shared: &Arc<NetworkState>,
    address: SocketAddr,
    later: Duration,
) -> Result<(SocketAddr, Connection), ConnectError> {
    sleep(later).await;
    let unreachable = |why: String| ConnectError::Unreachable { address, why };
    let socket = shared.socket_for(address).ok_or_else(|| {
        unreachable("this node has no listen address of that IP version".to_owned())
    })?;
    // A sandbox may refuse this check already.
    let way = sockets::check_route_to(address)
        .or_else(|error| socket.shared.record_send_result(address, Err(error)));
    way.map_err(|error| unreachable(error.to_string()))?;
    let found = shared.found.endpoint_for(&address);
    let connecting = found
        .as_ref()
        .unwrap_or(&socket.endpoint)
        .connect_with(shared.client.clone(), address, tls::SERVER_NAME)
        .map_err(|error| match error {
            quinn::ConnectError::EndpointStopping => ConnectError::Closed,
            error => unreachable(error.to_string()),
        })?;
    let time = shared.bounds.handshake_time;
    let ended = tokio::select! {
        ended = timeout(time, connecting) => ended,
        refusal = socket.shared.wait_for_send_refusal(address) => return Err(unreachable(refusal.cause)),
    };
    match ended {
        Ok(Ok(connection)) => Ok((address, connection)),
        Ok(Err(error)) => Err(to_connect_error(address, &error, time)),
        Err(_) => {
            shared.test_packet_size(address, None);
            Err(ConnectError::TimedOut { address, time })
        }
    }
}

/// Chooses the more specific of two errors.
fn choose_more_specific_error(one: Option<ConnectError>, other: ConnectError) -> ConnectError {
    let rank = |error: &ConnectError| match error {
        ConnectError::Unreachable { .. } => 0,
        ConnectError::TimedOut { .. } => 1,
        _ => 2,
    };
    match one {
        Some(one) if rank(&one) >= rank(&other) => one,
        _ => other,
    }
}

/// Why the peer did not open its stream of notices.
enum NoticeStreamError {
    Lost(ConnectionError),
    Byte(u8),
}

impl From<ConnectionError> for NoticeStreamError {
    fn from(error: ConnectionError) -> NoticeStreamError {
        NoticeStreamError::Lost(error)
    }
}

async fn open_notice_stream(connection: &Connection) -> Result<SendStream, ConnectionError> {
    let mut stream = connection.open_uni().await?;
    let lost = || connection.close_reason().unwrap_or(ConnectionError::LocallyClosed);
    stream.write_all(&[wire::NOTICE_STREAM_MARKER]).await.map_err(|_| lost())?;
    Ok(stream)
}

async fn accept_notice_stream(connection: &Connection) -> Result<RecvStream, NoticeStreamError> {
    let mut stream = connection.accept_uni().await?;
    let mut byte = [0];
    let lost = || connection.close_reason().unwrap_or(ConnectionError::LocallyClosed);
    stream.read_exact(&mut byte).await.map_err(|_| lost())?;
    match byte {
        [wire::NOTICE_STREAM_MARKER] => Ok(stream),
        [byte] => Err(NoticeStreamError::Byte(byte)),
    }
}
