//! The datagram of the broadcast: eight octets of header, and a signed beacon (D2).
//!
//! [`super::super::intake`] verifies the beacon.

use djdns_beacon::limits::BEACON_BYTES_MAX;

/// The first octets of every datagram. The next one is 1 for a question, else 0.
const MAGIC: [u8; 7] = *b"djdns/1";

/// A datagram.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Packet<'a> {
    /// Whether the sender asks all nodes to send their beacons: it has just started, or changed its network.
    pub asks: bool,
    /// The bytes of a beacon, not verified.
    pub beacon: &'a [u8],
}

/// Why a datagram is ignored.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum PacketRefusal {
    #[error("the packet does not begin with the djdns header")]
    Foreign,
    #[error("the packet has the unknown type {0}")]
    Purpose(u8),
    #[error("the packet has an invalid beacon length of {0} bytes")]
    Length(usize),
}

impl<'a> Packet<'a> {
    /// Reads a datagram.
    ///
    /// # Errors
    /// [`PacketRefusal`].
    pub fn read(bytes: &'a [u8]) -> Result<Packet<'a>, PacketRefusal> {
        let rest = bytes.strip_prefix(&MAGIC).ok_or(PacketRefusal::Foreign)?;
        let (purpose, beacon) = rest.split_first().ok_or(PacketRefusal::Foreign)?;
        let asks = match purpose {
            0 => false,
            1 => true,
            other => return Err(PacketRefusal::Purpose(*other)),
        };
        if beacon.is_empty() || beacon.len() > BEACON_BYTES_MAX {
            return Err(PacketRefusal::Length(beacon.len()));
        }
        Ok(Packet { asks, beacon })
    }

    /// Encodes the datagram.
    pub fn write(&self) -> Vec<u8> {
        [&MAGIC[..], &[u8::from(self.asks)], self.beacon].concat()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn check(bytes: &[u8], expect: Result<Packet, PacketRefusal>) {
        assert_eq!(Packet::read(bytes), expect, "{bytes:?}");
    }

    #[test]
    fn datagrams_round_trip() {
        for asks in [false, true] {
            let packet = Packet { asks, beacon: b"beacon" };
            check(&packet.write(), Ok(packet.clone()));
        }
        check(b"djdns/1\x01beacon", Ok(Packet { asks: true, beacon: b"beacon" }));
        check(b"", Err(PacketRefusal::Foreign));
        check(b"djdns/1", Err(PacketRefusal::Foreign));
        check(b"djdns/2\x00beacon", Err(PacketRefusal::Foreign));
        check(b"djdns/1\x02beacon", Err(PacketRefusal::Purpose(2)));
        check(b"djdns/1\x01", Err(PacketRefusal::Length(0)));
    }

    #[test]
    fn the_length_of_a_beacon_is_limited() {
        let most = BEACON_BYTES_MAX;
        let read = |len: usize| {
            let written = Packet { asks: false, beacon: &vec![7; len] }.write();
            Packet::read(&written).map(|packet| packet.beacon.len())
        };
        assert_eq!(read(most - 1), Ok(most - 1));
        assert_eq!(read(most), Ok(most));
        assert_eq!(read(most + 1), Err(PacketRefusal::Length(most + 1)));
    }
}
