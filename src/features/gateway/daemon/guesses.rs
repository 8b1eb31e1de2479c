//! Slows the guessing of players' passwords at the public gateway.
//!
//! After a burst of wrong passwords, an address gets a new attempt only now and then. Its members who have signed in before are
//! not affected, so a player with an ended password does not shut out its household.

use std::{net::IpAddr, num::NonZeroUsize, time::Duration};

use djdns_base::{key::RawKey, time::Tick, util::rate_limiter::RateLimiter};
use lru::LruCache;

use crate::{
    limits::passes::{PLAYER_ADDRESSES_MAX, PLAYER_MEMBERS_MAX, WRONG_PASSWORD_RATE},
    pass::PassBearer,
};

/// The attempts of each address.
pub(super) struct PasswordRateLimiter(LruCache<IpAddr, AddressAttempts>);

struct AddressAttempts {
    failures: RateLimiter,
    /// The members who have signed in, the latest first.
    members: Vec<RawKey>,
}

/// The result of an attempt.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum SignInResult {
    Accepted(PassBearer),
    Wrong,
    /// The time until the address gets another attempt.
    Wait(Duration),
}

/// Finds the owner of the password among the keys that its argument accepts.
type PasswordLookupFn<'a> = &'a dyn Fn(&dyn Fn(&RawKey) -> bool) -> Option<PassBearer>;

impl Default for PasswordRateLimiter {
    fn default() -> PasswordRateLimiter {
        PasswordRateLimiter(LruCache::sparse(
            NonZeroUsize::new(PLAYER_ADDRESSES_MAX).unwrap_or(NonZeroUsize::MIN),
        ))
    }
}

impl PasswordRateLimiter {
    pub(crate) fn try_sign_in(
        &mut self,
        client: IpAddr,
        search: PasswordLookupFn<'_>,
        now: Tick,
    ) -> SignInResult {
        let new = || AddressAttempts {
            failures: RateLimiter::new(WRONG_PASSWORD_RATE, now),
            members: Vec::new(),
        };
        let AddressAttempts { failures, members } = self.0.get_or_insert_mut(client, new);
        let may_guess = failures.has(1, now);
        match search(&|key| may_guess || members.contains(key)) {
            Some(bearer) => {
                members.retain(|key| *key != bearer.key.raw());
                members.insert(0, bearer.key.raw());
                members.truncate(PLAYER_MEMBERS_MAX);
                SignInResult::Accepted(bearer)
            }
            None if failures.take(now) => SignInResult::Wrong,
            None => SignInResult::Wait(failures.wait(1, now)),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use djdns_base::{key::SecretKey, time::Timestamp};

    use super::*;

    #[test]
    fn guesses_are_slowed_and_known_players_are_not() {
        let mut guesses = PasswordRateLimiter::default();
        let mut attempt = |address: u8, person: Option<u8>, now: u64| {
            let key = person.map(|seed| SecretKey::from_seed(&[seed; 32]).public());
            let search = |is_allowed: &dyn Fn(&RawKey) -> bool| {
                let key = key.filter(|key| is_allowed(&key.raw()))?;
                Some(PassBearer { key, issued: Timestamp(0), pages: Vec::new() })
            };
            guesses.try_sign_in([192, 0, 2, address].into(), &search, Tick(now))
        };
        assert_matches!(attempt(1, Some(1), 0), SignInResult::Accepted(_));
        assert_eq!((0..100).filter(|_| attempt(1, None, 0) == SignInResult::Wrong).count(), 20);
        assert_eq!(attempt(1, Some(2), 1000), SignInResult::Wait(Duration::from_secs(4)));
        assert_matches!(attempt(1, Some(1), 1000), SignInResult::Accepted(_));
        assert_matches!(attempt(2, Some(2), 1000), SignInResult::Accepted(_));
        assert_matches!(attempt(1, Some(2), 5000), SignInResult::Accepted(_));
    }
}
