//! Services that a member shares with a club: shares, their streams between nodes, pipes and forwarded ports (W4).
//!
//! It does not serve a browser, which is the gateway's job.
//!
//! This file has the request that opens a stream to a shared service, its refusals, and the errors that a visitor sees (W4).
//!
//! ```text
//! request    flags:u8  page id:32  length:u8  name in wire form  [pass key:32]   then the visitor's bytes
//! response   status:u8                                                           then, after status 0, the service's bytes
//! ```

#![warn(clippy::unwrap_used, unreachable_pub)]

use djdns_base::{id::Id, key::RawKey};
use djdns_page::name::Name;

mod api;
pub mod calls;
mod cli;
pub mod client;
pub mod console;
mod control;
pub mod daemon;
mod forward;
pub mod handlers;
mod hooks;
pub mod http;
pub mod limits;
mod network;
mod node;
mod origins;
mod peers;
mod probe;
mod share;
mod store;
mod text;
pub mod visit;
pub mod visitor_address;

pub mod fuzz;

pub use self::hooks::FEATURE;

/// A service, as its SERVICE record describes it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ServiceTarget {
    pub node: RawKey,
    /// The page that has the record.
    pub page: Id,
    pub name: Name,
}

/// On whose behalf the visiting node opens a stream.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CallerKind {
    /// A user who may control the daemon. The stream has the rights of the node.
    Participant,
    /// Another user of the machine, who reaches only public services.
    Guest,
    /// The client of a reverse proxy, who reaches only public services, whichever user runs the proxy.
    Proxied,
    /// A visitor of the public gateway, who reaches only the services that admit this gateway (W6).
    Gateway(GatewayVisitor),
}

/// For whom a public gateway asks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum GatewayVisitor {
    /// A visitor without a valid pass.
    Guest,
    /// The holder of this key's pass (W7).
    Member(RawKey),
    /// A member whom the gateway does not name.
    AnyMember,
}

/// The first bytes of a stream.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct StreamRequest {
    pub page: Id,
    pub name: Name,
    /// Whether the visiting node gives up its rights as a participant's node.
    pub is_guest: bool,
    /// Whether the visitor comes from the internet, through the visiting node's public gateway.
    pub is_gateway: bool,
    /// The key of the pass that the gateway has accepted. A gateway of version 0.10 names none.
    pub pass_key: Option<RawKey>,
}

const GUEST_FLAG: u8 = 1;
/// The flag 2 is in [`origins`], and the flag 8 in [`probe`].
const GATEWAY_FLAG: u8 = 4;
const PASS_FLAG: u8 = 16;

impl StreamRequest {
    /// Bytes before the name. The last of them is the name's length.
    pub(crate) const HEAD_BYTES: usize = 34;

    /// The bytes that follow a head: the name, and the key of a pass.
    pub(crate) fn tail_bytes(head: &[u8; Self::HEAD_BYTES]) -> usize {
        let [flags, .., length] = *head;
        usize::from(length) + if flags & PASS_FLAG == 0 { 0 } else { size_of::<RawKey>() }
    }

    pub(crate) fn new(target: &ServiceTarget, caller: CallerKind) -> StreamRequest {
        let is_guest = matches!(
            caller,
            CallerKind::Guest | CallerKind::Proxied | CallerKind::Gateway(GatewayVisitor::Guest)
        );
        let is_gateway = matches!(caller, CallerKind::Gateway(_));
        let pass_key = match caller {
            CallerKind::Gateway(GatewayVisitor::Member(key)) => Some(key),
            _ => None,
        };
        StreamRequest {
            page: target.page,
            name: target.name.clone(),
            is_guest,
            is_gateway,
            pass_key,
        }
    }

    pub(crate) fn encode(&self) -> Vec<u8> {
        let flags = u8::from(self.is_guest) * GUEST_FLAG
            + u8::from(self.is_gateway) * GATEWAY_FLAG
            + u8::from(self.pass_key.is_some()) * PASS_FLAG;
        let name = self.name.wire();
        let pass_key = self.pass_key.as_ref().map_or(&[][..], |key| &key.0[..]);
        [&[flags][..], self.page.as_bytes(), &[name.len() as u8], name, pass_key].concat()
    }

    /// `None` for a malformed name, for a pass without a gateway, and for unknown flags, which may restrict the stream.
    pub(crate) fn decode(head: &[u8; Self::HEAD_BYTES], tail: &[u8]) -> Option<StreamRequest> {
        let [flags, page @ .., length] = *head;
        let (name, rest) = tail.split_at_checked(usize::from(length))?;
        let name = Name::from_wire(name).ok()?;
        let pass_key = if flags == GATEWAY_FLAG | PASS_FLAG {
            Some(RawKey(rest.try_into().ok()?))
        } else if flags & !(GUEST_FLAG | GATEWAY_FLAG) == 0 {
            None
        } else {
            return None;
        };
        let is_guest = flags & GUEST_FLAG != 0;
        let is_gateway = flags & GATEWAY_FLAG != 0;
        Some(StreamRequest { page: Id::from_bytes(page), name, is_guest, is_gateway, pass_key })
    }
}

/// The status of a stream that is open.
pub(crate) const STATUS_OPEN: u8 = 0;

/// Why a sharing node does not open a stream. The numbers are the status of the response.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum StreamRefusal {
    NotShared = 1,
    NotAdmitted = 2,
    NotListening = 3,
    Busy = 4,
}

impl StreamRefusal {
    /// The refusal with this status. An unknown status counts as [`StreamRefusal::NotShared`].
    pub(crate) fn from_status(status: u8) -> Option<StreamRefusal> {
        match status {
            STATUS_OPEN => None,
            2 => Some(StreamRefusal::NotAdmitted),
            3 => Some(StreamRefusal::NotListening),
            4 => Some(StreamRefusal::Busy),
            _ => Some(StreamRefusal::NotShared),
        }
    }

    /// The refusal as an error for this caller.
    pub(crate) fn to_service_error(self, caller: CallerKind) -> ServiceError {
        match (self, caller) {
            (StreamRefusal::NotShared, CallerKind::Gateway(_)) => ServiceError::NoGateway,
            (StreamRefusal::NotAdmitted, CallerKind::Gateway(_)) => ServiceError::NoPass,
            (StreamRefusal::NotShared, _) => ServiceError::NotShared,
            (StreamRefusal::NotAdmitted, CallerKind::Participant) => ServiceError::NotAdmitted,
            (StreamRefusal::NotAdmitted, CallerKind::Guest) => ServiceError::OtherUser,
            (StreamRefusal::NotAdmitted, CallerKind::Proxied) => ServiceError::Proxied,
            (StreamRefusal::NotListening, _) => ServiceError::NotListening,
            (StreamRefusal::Busy, _) => ServiceError::Busy,
        }
    }
}

/// Why a visitor does not reach a service.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ServiceError {
    #[error("the machine that the name leads to does not share this service")]
    NotShared,
    #[error("the service is for members only, and this is not a member's machine")]
    NotAdmitted,
    #[error("the service is for members only, and you are another user of this machine")]
    OtherUser,
    #[error("the service is for members only, and this request came through a proxy")]
    Proxied,
    #[error("the service is not shared with this gateway")]
    NoGateway,
    #[error("the service is for members only, and this device has no valid pass")]
    NoPass,
    #[error("the service is shared, but no program listens on its port")]
    NotListening,
    #[error("the service has too many open connections")]
    Busy,
    #[error("the machine that shares the service cannot be reached")]
    Unreachable,
    #[error("the machine that the name leads to runs a version of djdns without services")]
    OldNode,
    #[error("this machine's daemon has no connections to other nodes")]
    PeersOff,
    #[error("the name's SERVICE record has an invalid node key")]
    InvalidKey,
    #[error("the service is on the machine of a former member")]
    FormerMember,
}

impl ServiceError {
    /// The status of the gateway's error page (RFC 9110 section 15).
    pub fn http_status(self) -> u16 {
        match self {
            ServiceError::NotAdmitted | ServiceError::OtherUser | ServiceError::Proxied => 403,
            ServiceError::NoGateway | ServiceError::NoPass | ServiceError::FormerMember => 403,
            ServiceError::NotListening | ServiceError::OldNode | ServiceError::InvalidKey => 502,
            ServiceError::NotShared | ServiceError::Busy | ServiceError::PeersOff => 503,
            ServiceError::Unreachable => 504,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(bytes: &[u8]) -> Option<StreamRequest> {
        let (head, name) = bytes.split_first_chunk()?;
        StreamRequest::decode(head, name)
    }

    fn request() -> StreamRequest {
        let name = Name::parse("films.club").unwrap();
        StreamRequest {
            page: Id::from_bytes([7; 32]),
            name,
            is_guest: true,
            is_gateway: false,
            pass_key: None,
        }
    }

    /// W4 accepts: a request in the documented form.
    #[test]
    fn a_request_has_the_documented_bytes() {
        let bytes = [&[1][..], &[7; 32], b"\x0c\x05films\x04club\0"].concat();
        assert_eq!(request().encode(), bytes);
        assert_eq!(read(&bytes), Some(request()));
        let of_gateway = StreamRequest { is_gateway: true, ..request() };
        assert_eq!(of_gateway.encode()[0], 5);
        assert_eq!(read(&of_gateway.encode()), Some(of_gateway));
    }

    /// W4 accepts: the key of a pass after the name. W4 refuses: such a key that is cut off, or comes from no gateway.
    #[test]
    fn a_gateway_names_the_key_of_a_pass() {
        let pass_key = Some(RawKey([9; 32]));
        let request = StreamRequest { is_guest: false, is_gateway: true, pass_key, ..request() };
        let mut bytes = [&[20][..], &[7; 32], b"\x0c\x05films\x04club\0", &[9; 32]].concat();
        assert_eq!(request.encode(), bytes);
        assert_eq!(read(&bytes), Some(request));
        assert_eq!(read(&bytes[..bytes.len() - 1]), None);
        for flags in [16, 21] {
            bytes[0] = flags;
            assert_eq!(read(&bytes), None);
        }
    }

    /// W4 refuses: unknown flags, and a name that is cut off.
    #[test]
    fn malformed_requests_are_refused() {
        let mut bytes = request().encode();
        assert_eq!(read(&bytes[..bytes.len() - 2]), None);
        bytes[0] = 8;
        assert_eq!(read(&bytes), None);
    }
}
