//! Lets a node send each piece to one host at a time, so that an author uploads her site about once (C3).
//!
//! Other hosts that can wait are told to look elsewhere. They take other pieces meanwhile, and get this piece from that host.

use std::{collections::BTreeMap, time::Duration};

use djdns_base::{id::Id, key::PublicKey, time::Tick};

use crate::blocks::BlockRange;

/// How long a piece stays reserved after a request (choice: four hosts on 256 kbit/s each ask every 6 s).
const RESERVATION_TIME: Duration = Duration::from_secs(10);
/// Pieces that are reserved at a time (choice: 10 s at 1 Gbit/s). Further pieces are sent to everyone.
const RESERVATIONS_MAX: usize = 4096;

/// The pieces that hosts are fetching from this node.
#[derive(Debug, Default)]
pub struct FirstCopies(BTreeMap<(Id, u32), Reservation>);

#[derive(Debug)]
struct Reservation {
    peer: PublicKey,
    /// A bit for each block that was requested.
    requested: u64,
    until: Tick,
}

impl FirstCopies {
    /// Reserves a piece for a peer. False if it is reserved for another peer.
    pub fn reserve(&mut self, peer: PublicKey, root: Id, range: BlockRange, now: Tick) -> bool {
        self.0.retain(|_, reservation| now < reservation.until);
        if self.0.len() >= RESERVATIONS_MAX {
            return true;
        }

        let reservation = self.0.entry((root, range.piece)).or_insert(Reservation {
            peer,
            requested: 0,
            until: now,
        });
        // A peer must not keep a piece from the others by asking for the same blocks again.
        if reservation.peer == peer && range.mask() & !reservation.requested != 0 {
            reservation.requested |= range.mask();
            reservation.until = now + RESERVATION_TIME;
        }
        reservation.peer == peer
    }
}

#[cfg(test)]
mod tests {
    use djdns_base::key::SecretKey;

    use super::*;

    #[test]
    fn only_new_blocks_prolong_a_reservation() {
        let mut copies = FirstCopies::default();
        let mut reserve = |peer: u8, piece, first, second: u64| {
            let peer = SecretKey::from_seed(&[peer; 32]).public();
            copies.reserve(
                peer,
                Id::ZERO,
                BlockRange { piece, first, count: 1 },
                Tick(second * 1000),
            )
        };

        assert_eq!(
            [reserve(1, 0, 0, 0), reserve(2, 0, 0, 1), reserve(2, 1, 0, 1)],
            [true, false, true]
        );
        assert_eq!(
            [reserve(1, 0, 1, 8), reserve(1, 0, 1, 16), reserve(2, 0, 0, 17)],
            [true, true, false]
        );
        assert_eq!([reserve(2, 0, 0, 18), reserve(1, 0, 2, 19)], [true, false]);
    }
}
