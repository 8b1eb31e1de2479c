//! Errors of peer connections: misbehaviour, failed connections and requests, close reasons.

use std::{net::SocketAddr, time::Duration};

use djdns_base::key::PublicKey;
use quinn::{Connection, ConnectionError, TransportErrorCode, VarInt};

use super::{sockets::ListenError, tls, wire};
use crate::limits::NETWORK_REASON_BYTES_MAX;

/// Why a connection ended that a newer one with the same node replaced.
pub(crate) const REPLACED: &str = "another connection with the same node replaced it";
/// Why a connection ended that the peer replaced by one from another machine with the same node key.
pub(crate) const PUSHED_OFF: &str =
    "the peer replaced it with another connection that uses this node's key";

/// Why a relayed connection ended that a direct one replaced.
pub(super) const REPLACED_BY_DIRECT_REASON: &str = "a direct connection replaced it";

/// A protocol violation of a peer, which closes its connection (N6).
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Misbehaviour {
    #[error("invalid request: {0}")]
    Request(wire::Fault),
    #[error("invalid response: {0}")]
    Answer(wire::Fault),
    #[error("invalid notice: {0}")]
    Notice(wire::Fault),
    #[error("the peer's stream of notifications begins with the invalid byte {0}")]
    Opening(u8),
    #[error("the peer closed its stream of notifications, or opened it twice")]
    Notices,
    #[error("it exceeded its rate limit by {0} requests")]
    TooManyRequests(u64),
    #[error("it exceeded its limit of concurrent streams or bytes ({0})")]
    Flood(String),
    #[error("it sent {0} requests that this node does not understand")]
    NotUnderstood(u32),
    #[error("it announced a request and did not send it")]
    Silence,
    #[error("it connected and sent nothing")]
    NoOpening,
    #[error("it does not read the data that it is sent")]
    Unread,
    #[error("it violated the QUIC protocol ({0})")]
    Transport(String),
}

impl Misbehaviour {
    /// Whether it is a timeout, which lost packets cause as well. That is no fault of the peer (N6).
    pub fn is_timeout(&self) -> bool {
        matches!(self, Misbehaviour::Silence | Misbehaviour::NoOpening | Misbehaviour::Unread)
    }
}

/// Why a connection with a peer ended.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CloseReason {
    /// This node has another connection with the peer.
    #[error("{REPLACED}")]
    Replaced,
    /// The peer has another connection with this node's key.
    #[error("{PUSHED_OFF}")]
    PushedOff,
    #[error("{0}")]
    Other(String),
}

/// Why a network could not be opened.
#[derive(Debug, thiserror::Error)]
pub enum NetworkError {
    #[error(transparent)]
    Listen(#[from] ListenError),
    #[error("no listen address for peers is configured")]
    NoAddress,
    #[error("cannot set up peer connections")]
    Crypto(#[from] tls::CryptoError),
    #[error("cannot listen for peers")]
    Io(#[from] std::io::Error),
}

/// Why a node could not be connected to.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ConnectError {
    #[error("no address of the node is known")]
    NoAddress,
    #[error("this machine cannot reach {address}: {why}")]
    Unreachable { address: SocketAddr, why: String },
    #[error(
        "no response from {address} within {} s. djdns is not running there, or a firewall or router blocks UDP",
        .time.as_secs()
    )]
    TimedOut { address: SocketAddr, time: Duration },
    #[error(
        "{0} speaks QUIC, but not djdns/2: it is another program, or a djdns that needs an update"
    )]
    OtherProtocol(SocketAddr),
    #[error("{0} speaks only other versions of QUIC")]
    OtherVersion(SocketAddr),
    #[error("{address} is not a djdns node: {why}")]
    NoNode { address: SocketAddr, why: String },
    #[error("{address} is the node {found}, and not {expected}")]
    OtherNode { address: SocketAddr, found: PublicKey, expected: PublicKey },
    #[error("{0} is this node itself")]
    Oneself(SocketAddr),
    #[error("{address} refused the connection: {why}")]
    Refused { address: SocketAddr, why: String },
    #[error("this node has reached its limit of {0} outbound connections")]
    Full(usize),
    #[error("the network is closed")]
    Closed,
}

/// Why a request failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AskError {
    #[error("the node is not connected")]
    NotConnected,
    #[error("the connection ended: {0}")]
    Left(String),
    #[error("no response within {} s", .0.as_secs_f32())]
    TimedOut(Duration),
    /// Reported by the peer. Sending a longer answer anyway is misbehaviour.
    #[error("the response is longer than {0} bytes")]
    Oversize(usize),
    #[error(
        "the request is empty or longer than {} bytes",
        crate::limits::NETWORK_REQUEST_BYTES_MAX
    )]
    Request,
    #[error("the node does not understand the request")]
    NotUnderstood,
    #[error("the node is overloaded")]
    Busy,
    #[error("the response is malformed: {0}")]
    Garbage(wire::Fault),
}

/// The error code in a CONNECTION_CLOSE frame (RFC 9000 section 19.19).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CloseCode {
    /// The node shuts down.
    Farewell = 0,
    /// The two nodes have another connection.
    Duplicate = 1,
    /// The [`ConnectionHandler`](super::ConnectionHandler) does not admit the node.
    NotAdmitted = 2,
    /// The peer violated the protocol.
    Misbehaved = 3,
    /// The connection is not needed any more.
    Enough = 4,
    /// The node has another key than expected.
    OtherNode = 5,
}

/// The error code of a stream whose request was cancelled.
pub(super) const CANCELLED_STREAM_CODE: VarInt = VarInt::from_u32(6);

pub fn close_with_code(connection: &Connection, code: CloseCode, why: &str) {
    let mut len = why.len().min(NETWORK_REASON_BYTES_MAX);
    while !why.is_char_boundary(len) {
        len -= 1;
    }
    connection.close(VarInt::from_u32(code as u32), &why.as_bytes()[..len]);
}

/// Whether the peer closed the connection with this code.
pub fn is_closed_with_code(error: &ConnectionError, code: CloseCode) -> bool {
    let ConnectionError::ApplicationClosed(close) = error else { return false };
    close.error_code == VarInt::from_u32(code as u32)
}

/// The violation of QUIC by the peer that ended a connection.
pub(super) fn find_protocol_violation(error: &ConnectionError) -> Option<Misbehaviour> {
    let ConnectionError::TransportError(error) = error else { return None };
    let flood = [TransportErrorCode::STREAM_LIMIT_ERROR, TransportErrorCode::FLOW_CONTROL_ERROR];
    let text = sanitize_peer_text(error.to_string().as_bytes());
    match error.code {
        code if flood.contains(&code) => Some(Misbehaviour::Flood(text)),
        // Errors of this side.
        TransportErrorCode::INTERNAL_ERROR | TransportErrorCode::NO_VIABLE_PATH => None,
        _ => Some(Misbehaviour::Transport(text)),
    }
}

/// Describes why a connection ended.
pub fn describe_close_reason(error: &ConnectionError) -> String {
    match error {
        ConnectionError::ApplicationClosed(close) if close.reason.is_empty() => {
            "the peer closed it".to_owned()
        }
        ConnectionError::ApplicationClosed(close) => {
            format!("the peer closed it: {}", sanitize_peer_text(&close.reason))
        }
        ConnectionError::TimedOut => "the peer stopped responding".to_owned(),
        ConnectionError::Reset => "the peer restarted".to_owned(),
        ConnectionError::LocallyClosed => "this node closed it".to_owned(),
        other => sanitize_peer_text(other.to_string().as_bytes()),
    }
}

/// Makes text from a peer safe to show: one line of limited length, without control characters.
fn sanitize_peer_text(bytes: &[u8]) -> String {
    let bytes = &bytes[..bytes.len().min(NETWORK_REASON_BYTES_MAX)];
    let shown = |c: char| if c.is_control() { char::REPLACEMENT_CHARACTER } else { c };
    String::from_utf8_lossy(bytes).chars().map(shown).collect()
}

/// Converts an error of quinn for a connection to this address.
pub fn to_connect_error(
    address: SocketAddr,
    error: &ConnectionError,
    time: Duration,
) -> ConnectError {
    /// The TLS alert `no_application_protocol` (RFC 7301 section 3.2).
    const NO_APPLICATION_PROTOCOL_ALERT: u8 = 120;
    let other_protocol = TransportErrorCode::crypto(NO_APPLICATION_PROTOCOL_ALERT);
    match error {
        ConnectionError::VersionMismatch => ConnectError::OtherVersion(address),
        ConnectionError::TimedOut => ConnectError::TimedOut { address, time },
        ConnectionError::ConnectionClosed(close) if close.error_code == other_protocol => {
            ConnectError::OtherProtocol(address)
        }
        ConnectionError::TransportError(error) if error.code == other_protocol => {
            ConnectError::OtherProtocol(address)
        }
        ConnectionError::ConnectionClosed(close)
            if close.error_code == TransportErrorCode::CONNECTION_REFUSED =>
        {
            let why = "it accepts no more connections for now".to_owned();
            ConnectError::Refused { address, why }
        }
        ConnectionError::TransportError(error) => {
            ConnectError::NoNode { address, why: sanitize_peer_text(error.to_string().as_bytes()) }
        }
        ConnectionError::LocallyClosed => ConnectError::Closed,
        other => ConnectError::Refused { address, why: describe_close_reason(other) },
    }
}
