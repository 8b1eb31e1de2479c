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

use crate::{
    key::{PublicKey, RawKey},
    limits::RELAY_PACKET_BYTES,
    page::codec::{self, tagged},
    sync::request_kind::RequestKind,
};

/// A node key that is not checked: checking takes longer than forwarding a packet.
pub(super) type KeyBytes = [u8; 32];

tagged! {
    pub enum Request {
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
pub(super) fn read_request(bytes: &[u8]) -> Option<KeyBytes> {
    RequestKind::Relay.matches(bytes).then_some(())?;
    let Request::Relay(key) = codec::decode(bytes, REQUEST_BYTES).ok()?;
    Some(key.0)
}

pub(super) fn write_answer(agrees: bool) -> Vec<u8> {
    codec::encode(&agrees)
}

/// An end of a relayed connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum End {
    Caller,
    Callee,
}

/// The kind of a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    /// To a relay: a packet for the node with the key, which is this end.
    Forward(End),
    /// From a relay: a packet from the node with the key, for this end.
    Deliver(End),
    /// From a relay: it does not forward to the node with the key.
    Gone,
}

const KINDS: [Kind; 5] = [
    Kind::Forward(End::Callee),
    Kind::Forward(End::Caller),
    Kind::Deliver(End::Callee),
    Kind::Deliver(End::Caller),
    Kind::Gone,
];

const WHOLE: u8 = 0;
const FIRST: u8 = 1;
const SECOND: u8 = 2;

/// A message between a relay and a peer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Message {
    pub kind: Kind,
    pub key: KeyBytes,
    pub packet: Bytes,
}

impl Message {
    /// One datagram, or two if it would be longer than `bytes_max`. `number` tells the halves of two messages apart.
    pub(super) fn write(&self, bytes_max: usize, number: u8) -> [Option<Bytes>; 2] {
        let kind = KINDS.iter().position(|kind| *kind == self.kind).unwrap_or_default() as u8;
        let whole = [&[WHOLE, kind][..], &self.key, &self.packet].concat();
        if whole.len() <= bytes_max {
            return [Some(whole.into()), None];
        }
        let (first, second) = whole[1..].split_at(whole.len() / 2);
        [(FIRST, first), (SECOND, second)]
            .map(|(part, half)| Some([&[part, number][..], half].concat().into()))
    }

    fn read(bytes: &Bytes) -> Option<Message> {
        let (kind, rest) = bytes.split_first()?;
        let (key, packet) = rest.split_first_chunk()?;
        let kind = *KINDS.get(usize::from(*kind))?;
        let message = || Message { kind, key: *key, packet: bytes.slice_ref(packet) };
        (packet.len() <= RELAY_PACKET_BYTES).then(message)
    }
}

/// Reads the datagrams of one connection. It holds one half at most.
#[derive(Default)]
pub(super) struct Reader {
    half: Option<(u8, u8, Bytes)>,
}

impl Reader {
    /// The message that a datagram completes. A malformed datagram is ignored, as newer versions may know more kinds.
    pub(super) fn read(&mut self, datagram: &Bytes) -> Option<Message> {
        let (part, number) = match datagram[..] {
            [WHOLE, ..] => return Message::read(&datagram.slice(1..)),
            [part @ (FIRST | SECOND), number, ..] => (part, number),
            _ => return None,
        };
        let half = datagram.slice(2..);
        match self.half.take() {
            Some((held_part, held_number, held)) if held_number == number && held_part != part => {
                let halves = if part == SECOND { [held, half] } else { [half, held] };
                Message::read(&halves.concat().into())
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
    use super::*;
    use crate::key::SecretKey;

    fn message(kind: Kind, bytes: usize) -> Message {
        Message { kind, key: [7; 32], packet: (0..bytes).map(|n| n as u8).collect() }
    }

    /// N11 accepts: a packet of the full size on a path of the least size, with its halves in any order.
    #[test]
    fn a_packet_is_split_for_a_small_path() {
        let mut reader = Reader::default();
        for kind in KINDS {
            let sent = message(kind, RELAY_PACKET_BYTES);
            let [Some(whole), None] = sent.write(1400, 0) else { panic!("it fits") };
            assert_eq!(reader.read(&whole).as_ref(), Some(&sent));
            let [Some(first), Some(second)] = sent.write(1150, 1) else { panic!("it is split") };
            assert!(first.len().max(second.len()) < 700);
            for [one, other] in [[&first, &second], [&second, &first]] {
                assert_eq!(reader.read(one), None);
                assert_eq!(reader.read(other).as_ref(), Some(&sent));
            }
        }
    }

    /// N11 refuses: halves of two messages, oversize packets, unknown kinds and short datagrams.
    #[test]
    fn malformed_datagrams_are_ignored() {
        let mut reader = Reader::default();
        let sent = message(Kind::Gone, RELAY_PACKET_BYTES);
        let [first, _] = sent.write(1150, 1);
        let [_, second] = sent.write(1150, 2);
        let [oversize, _] = message(Kind::Gone, RELAY_PACKET_BYTES + 1).write(1400, 0);
        let short = [&[][..], &[0], &[1], &[0, 0, 1], &[0; 33], &[9; 40]].map(Bytes::from_static);
        let unknown = Bytes::from([&[0, 5][..], &[0; 40]].concat());
        for datagram in [first, second, oversize, Some(unknown)].into_iter().flatten().chain(short)
        {
            assert_eq!(reader.read(&datagram), None, "{datagram:?}");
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
