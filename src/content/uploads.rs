//! Shares the upload limit among peers.

use std::collections::BTreeMap;

use djdns_base::key::PublicKey;

use crate::limits::CONTENT_PIECE_BYTES;

/// Milliseconds for which a refused peer counts as waiting (choice: it comes back at the time in the refusal).
const REFUSED_PEER_WAIT_MS: u64 = 5_000;

/// The bytes that may be sent per second, and the turns of the peers.
///
/// Each piece goes to the waiting peer that got its last one first.
#[derive(Debug, Default)]
pub struct Uploads {
    /// Bytes per second; `None` without a limit.
    rate: Option<u64>,
    /// Bytes that may be sent now, in thousandths; negative after a long piece.
    left: i64,
    /// When that was computed, in milliseconds of a monotonic clock.
    at: u64,
    turns: BTreeMap<PublicKey, PeerUploadTimes>,
}

#[derive(Clone, Copy, Debug, Default)]
struct PeerUploadTimes {
    /// When it got its last piece.
    served: u64,
    /// When it was refused after that.
    refused: Option<u64>,
}

impl Uploads {
    /// Sets the limit.
    pub fn set_rate(&mut self, rate: Option<u64>) {
        self.rate = rate.map(|rate| rate.max(1));
    }

    /// Decides whether a peer may get this many bytes now.
    ///
    /// # Errors
    /// Milliseconds until it may ask again.
    pub fn take(&mut self, peer: &PublicKey, bytes: usize, now: u64) -> Result<(), u32> {
        let Some(rate) = self.rate else { return Ok(()) };
        let passed = now.saturating_sub(self.at).min(1_000_000) as i64;
        let full = rate.max(CONTENT_PIECE_BYTES as u64) as i64 * 1000;
        self.left = self.left.saturating_add(passed.saturating_mul(rate as i64)).min(full);
        self.at = self.at.max(now);
        self.turns.retain(|_, turn| {
            now < turn.served.max(turn.refused.unwrap_or(0)) + REFUSED_PEER_WAIT_MS
        });
        let mine = self.turns.get(peer).copied().unwrap_or_default();
        let is_first = self.turns.iter().all(|(other, turn)| {
            other == peer || turn.refused.is_none() || turn.served >= mine.served
        });
        if self.left > 0 && is_first {
            self.left -= bytes as i64 * 1000;
            self.turns.insert(*peer, PeerUploadTimes { served: now, refused: None });
            return Ok(());
        }
        self.turns.insert(*peer, PeerUploadTimes { refused: Some(now), ..mine });
        let wait = (-self.left).max(0) as u64 / rate;
        Err(u32::try_from(wait.clamp(50, 2_000)).unwrap_or(2_000))
    }
}

#[cfg(test)]
mod tests {
    use djdns_base::key::SecretKey;

    use super::*;

    fn peer(n: u8) -> PublicKey {
        SecretKey::from_seed(&[n; 32]).public()
    }

    /// Bytes that each of these peers gets in a minute, if the first asks ten times as often.
    fn served(rate: u64, peers: u8) -> Vec<u64> {
        let mut uploads = Uploads::default();
        uploads.set_rate(Some(rate));
        let mut served = vec![0; peers.into()];
        for now in (0..60_000).step_by(20) {
            for n in 0..peers {
                if n == 0 || now % 200 == 0 {
                    let taken = uploads.take(&peer(n), CONTENT_PIECE_BYTES, now).is_ok();
                    served[usize::from(n)] += u64::from(taken) * CONTENT_PIECE_BYTES as u64;
                }
            }
        }
        served
    }

    #[test]
    fn the_limit_holds_and_is_shared() {
        let rate = 4 * CONTENT_PIECE_BYTES as u64;
        let one = served(rate, 1)[0];
        assert!((59 * rate..=62 * rate).contains(&one), "{one}");
        let three = served(rate, 3);
        assert!((58 * rate..=62 * rate).contains(&three.iter().sum()), "{three:?}");
        assert!(three.iter().all(|bytes| *bytes * 10 >= rate * 60 * 3), "{three:?}");
    }

    #[test]
    fn without_a_limit_nothing_waits() {
        let mut uploads = Uploads::default();
        assert!((0..1000).all(|_| uploads.take(&peer(1), CONTENT_PIECE_BYTES, 5).is_ok()));
        uploads.set_rate(Some(1000));
        uploads.left = 1;
        assert!(uploads.take(&peer(1), CONTENT_PIECE_BYTES, 5).is_ok());
        assert_eq!(uploads.take(&peer(1), CONTENT_PIECE_BYTES, 6), Err(2_000));
    }
}
