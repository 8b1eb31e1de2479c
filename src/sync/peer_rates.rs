//! Limits how often peers cause work on this node: each peer, and all together.
//!
//! Times are arguments, in milliseconds of a monotonic clock.

use std::collections::BTreeMap;

use djdns_base::{
    key::PublicKey,
    time::Tick,
    util::rate_limiter::{Rate, RateLimiter},
};

/// Counts the requests of all peers.
#[derive(Debug)]
pub struct PeerRateLimiter {
    per_peer: Rate,
    all: RateLimiter,
    /// Peers with less than a full bucket.
    peers: BTreeMap<PublicKey, RateLimiter>,
}

impl PeerRateLimiter {
    pub fn new(per_peer: Rate, all: Rate) -> PeerRateLimiter {
        PeerRateLimiter {
            per_peer,
            all: RateLimiter::new(all, Tick::START),
            peers: BTreeMap::new(),
        }
    }

    /// Counts a request for this peer. Returns false if a limit is reached, or if the peer would have fewer than
    /// `reserved` tokens left.
    pub fn try_acquire(&mut self, peer: &PublicKey, reserved: u64, now: Tick) -> bool {
        self.peers.retain(|_, bucket| !bucket.is_full(now));
        let mut bucket =
            self.peers.get(peer).copied().unwrap_or(RateLimiter::new(self.per_peer, now));
        let is_allowed = bucket.try_take_above_reserve(reserved, now) && self.all.take(now);
        if is_allowed {
            self.peers.insert(*peer, bucket);
        }
        is_allowed
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use djdns_base::key::SecretKey;

    use super::*;

    #[test]
    fn a_peer_with_a_full_bucket_is_not_stored() {
        let rate = |burst, seconds| Rate::one_per(burst, Duration::from_secs(seconds));
        let mut rates = PeerRateLimiter::new(rate(2, 5), rate(3, 1));
        let [ann, ben] = [1, 2].map(|n| SecretKey::from_seed(&[n; 32]).public());
        let taken = |rates: &mut PeerRateLimiter, peer, now| {
            (0..9).filter(|_| rates.try_acquire(peer, 0, now)).count()
        };
        assert_eq!(taken(&mut rates, &ann, Tick(0)), 2);
        assert_eq!(taken(&mut rates, &ben, Tick(0)), 1, "all peers together have a limit");
        assert_eq!(rates.peers.len(), 2);
        assert_eq!(taken(&mut rates, &ann, Tick(60_000)), 2);
        assert_eq!(rates.peers.len(), 1, "Ben's bucket is full again");
    }
}
