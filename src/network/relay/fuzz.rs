//! The fuzz target for the requests and datagrams of relays.

use bytes::Bytes;

use super::wire::{self, DatagramReassembler};
use crate::limits::RELAY_PACKET_BYTES;

/// Ends a datagram in the input.
const SEPARATOR: u8 = 0xfe;

/// Each message that a row of datagrams completes is within the limit, and can be forwarded whole and in halves.
pub fn run(bytes: &[u8]) {
    if let Some(key) = wire::read_request(bytes) {
        assert!(bytes.ends_with(&key));
    }
    let mut reader = DatagramReassembler::default();
    for datagram in bytes.split(|byte| *byte == SEPARATOR) {
        let Some(message) = reader.push_datagram(&Bytes::copy_from_slice(datagram)) else {
            continue;
        };
        assert!(message.packet.len() <= RELAY_PACKET_BYTES);
        for bytes_max in [0, usize::MAX] {
            let mut next = DatagramReassembler::default();
            let datagrams = message.to_datagrams(bytes_max, 1);
            let read = datagrams.iter().flatten().find_map(|datagram| next.push_datagram(datagram));
            assert_eq!(read.as_ref(), Some(&message));
        }
    }
}

pub fn seeds() -> Vec<Vec<u8>> {
    let kind = wire::RelayMessageKind::Forward(wire::ConnectionSide::Callee);
    let message = wire::RelayMessage { kind, key: [3; 32], packet: Bytes::from_static(b"packet") };
    let joined = |bytes_max| {
        let datagrams: Vec<Bytes> =
            message.to_datagrams(bytes_max, 1).into_iter().flatten().collect();
        datagrams.join(&SEPARATOR)
    };
    let key = djdns_base::key::SecretKey::from_seed(&[1; 32]).public();
    vec![joined(0), joined(usize::MAX), wire::write_request(&key)]
}
