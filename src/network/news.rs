//! The events that connections queue for their handler.

use djdns_base::key::PublicKey;
use tokio::sync::OwnedSemaphorePermit;

use super::{
    Peer,
    connection_limits::ConnectionPermit,
    fault::{CloseReason, Misbehaviour},
};

/// An event for the [`super::ConnectionHandler`].
///
/// Their queue needs no limit of its own: each event holds a connection slot, or a share of the bytes that its peer
/// may have queued.
pub(super) enum ConnectionEvent {
    Joined(Peer),
    Left(PublicKey, CloseReason, Option<ConnectionPermit>),
    Notice(PublicKey, Vec<u8>, OwnedSemaphorePermit),
    Misbehaved(PublicKey, Misbehaviour),
}
