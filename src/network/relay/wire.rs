//! The request for a relay, and the datagrams that carry relayed packets (N11).
//!
//! A relayed packet has up to 1200 bytes, and a path may carry no more than that. So a message that does not fit a datagram
//! is sent in two halves. Each hop splits for its own path.
//!
//! ```text
//! datagram   0 message  |  1 number:u8 first half  |  2 number:u8 second half
//! message    kind:u8  key:32  packet
//! ```

use bytes::Bytes;
use djdns_base::{
    key::{PublicKey, RawKey},
    wire::request_kind::RequestKind,
};
use djdns_page::{codec, codec::tagged};

use crate::limits::RELAY_PACKET_BYTES;

/// A node key that is not checked: checking takes longer than forwarding a packet.
pub(super) type UncheckedNodeKey = [u8; 32];

tagged! {
    pub(crate) enum Request {
        26 => Relay(RawKey),
    }
}

/// Bytes of the longest request, and of its answer.
const REQUEST_BYTES: usize = 36;
pub(super) const ANSWER_BYTES: usize = 1;

/// Encodes the request to relay between the requester and this node.
pub(super) fn write_request(to: &PublicKey) -> Vec<u8> {
    codec::encode(&Request::Relay(to.raw()))
}

/// The node in a request. `None`: the bytes are another request.
pub(super) fn read_request(bytes: &[u8]) -> Option<UncheckedNodeKey> {
    RequestKind::Relay.matches(bytes).then_some(())?;
    let Request::Relay(key) = codec::decode(bytes, REQUEST_BYTES).ok()?;
    Some(key.0)
}

pub(super) fn write_answer(agrees: bool) -> Vec<u8> {
    codec::encode(&agrees)
}

/// An end of a relayed connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ConnectionSide {
    Caller,
    Callee,
}

/// The kind of a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum RelayMessageKind {
    /// To a relay: a packet for the node with the key, which is this end.
    Forward(ConnectionSide),
    /// From a relay: a packet from the node with the key, for this end.
    Deliver(ConnectionSide),
    /// From a relay: it does not forward to the node with the key.
    Gone,
}

const MESSAGE_KINDS: [RelayMessageKind; 5] = [
    RelayMessageKind::Forward(ConnectionSide::Callee),
    RelayMessageKind::Forward(ConnectionSide::Caller),
    RelayMessageKind::Deliver(ConnectionSide::Callee),
    RelayMessageKind::Deliver(ConnectionSide::Caller),
    RelayMessageKind::Gone,
];

const UNSPLIT_MESSAGE: u8 = 0;
const FIRST_HALF: u8 = 1;
const SECOND_HALF: u8 = 2;

/// A message between a relay and a peer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct RelayMessage {
    pub kind: RelayMessageKind,
    pub key: UncheckedNodeKey,
    pub packet: Bytes,
}

impl RelayMessage {
    /// One datagram, or two if it would be longer than `bytes_max`. `number` tells the halves of two messages apart.
    pub(super) fn to_datagrams(&self, bytes_max: usize, number: u8) -> [Option<Bytes>; 2] {
        let kind =
            MESSAGE_KINDS.iter().position(|kind| *kind == self.kind).unwrap_or_default() as u8;
        let whole = [&[UNSPLIT_MESSAGE, kind][..], &self.key, &self.packet].concat();
        if whole.len() <= bytes_max {
            return [Some(whole.into()), None];
        }
        let (first, second) = whole[1..].split_at(whole.len() / 2);
        [(FIRST_HALF, first), (SECOND_HALF, second)]
            .map(|(part, half)| Some([&[part, number][..], half].concat().into()))
    }

    fn decode(bytes: &Bytes) -> Option<RelayMessage> {
        let (kind, rest) = bytes.split_first()?;
        let (key, packet) = rest.split_first_chunk()?;
        let kind = *MESSAGE_KINDS.get(usize::from(*kind))?;
        let message = || RelayMessage { kind, key: *key, packet: bytes.slice_ref(packet) };
        (packet.len() <= RELAY_PACKET_BYTES).then(message)
    }
}

/// Reads the datagrams of one connection. It holds one half at most.
#[derive(Default)]
pub(super) struct DatagramReassembler {
    half: Option<(u8, u8, Bytes)>,
}

impl DatagramReassembler {
    /// The message that a datagram completes. A malformed datagram is ignored, as newer versions may know more kinds.
    pub(super) fn push_datagram(&mut self, datagram: &Bytes) -> Option<RelayMessage> {
        let (part, number) = match datagram[..] {
            [UNSPLIT_MESSAGE, ..] => return RelayMessage::decode(&datagram.slice(1..)),
            [part @ (FIRST_HALF | SECOND_HALF), number, ..] => (part, number),
            _ => return None,
        };
        let half = datagram.slice(2..);
        match self.half.take() {
            Some((held_part, held_number, held)) if held_number == number && held_part != part => {
                let halves = if part == SECOND_HALF { [held, half] } else { [half, held] };
                RelayMessage::decode(&halves.concat().into())
            }
            _ => {
                self.half = Some((part, number, half));
                None
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use djdns_base::key::SecretKey;

    use super::*;

    fn message(kind: RelayMessageKind, bytes: usize) -> RelayMessage {
        RelayMessage { kind, key: [7; 32], packet: (0..bytes).map(|n| n as u8).collect() }
    }

    /// N11 accepts: a packet of the full size on a path of the least size, with its halves in any order.
    #[test]
    fn a_packet_is_split_for_a_small_path() {
        let mut reader = DatagramReassembler::default();
        for kind in MESSAGE_KINDS {
            let sent = message(kind, RELAY_PACKET_BYTES);
            let [Some(whole), None] = sent.to_datagrams(1400, 0) else { panic!("it fits") };
            assert_eq!(reader.push_datagram(&whole).as_ref(), Some(&sent));
            let [Some(first), Some(second)] = sent.to_datagrams(1150, 1) else {
                panic!("it is split")
            };
            assert!(first.len().max(second.len()) < 700);
            for [one, other] in [[&first, &second], [&second, &first]] {
                assert_eq!(reader.push_datagram(one), None);
                assert_eq!(reader.push_datagram(other).as_ref(), Some(&sent));
            }
        }
    }

    /// N11 refuses: halves of two messages, oversize packets, unknown kinds and short datagrams.
    #[test]
    fn malformed_datagrams_are_ignored() {
        let mut reader = DatagramReassembler::default();
        let sent = message(RelayMessageKind::Gone, RELAY_PACKET_BYTES);
        let [first, _] = sent.to_datagrams(1150, 1);
        let [_, second] = sent.to_datagrams(1150, 2);
        let [oversize, _] =
            message(RelayMessageKind::Gone, RELAY_PACKET_BYTES + 1).to_datagrams(1400, 0);
        let short = [&[][..], &[0], &[1], &[0, 0, 1], &[0; 33], &[9; 40]].map(Bytes::from_static);
        let unknown = Bytes::from([&[0, 5][..], &[0; 40]].concat());
        for datagram in [first, second, oversize, Some(unknown)].into_iter().flatten().chain(short)
        {
            assert_eq!(reader.push_datagram(&datagram), None, "{datagram:?}");
        }
    }

    #[test]
    fn a_request_names_one_node() {
        let key = SecretKey::from_seed(&[1; 32]).public();
        let request = write_request(&key);
        assert_eq!(read_request(&request), Some(*key.as_bytes()));
        assert_eq!(read_request(&request[..request.len() - 1]), None);
        assert_eq!(write_answer(true).len(), ANSWER_BYTES);
    }
}
