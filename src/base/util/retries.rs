//! When hosts that have not answered are asked again.

use std::{collections::BTreeMap, time::Duration};

use crate::{key::PublicKey, limits::CLOCK_SET_BACK_MIN, time::Timestamp, util::backoff::Backoff};

/// The next attempt for each host. Not stored: after a restart all hosts are asked again.
#[derive(Clone, Debug, Default)]
pub struct HostRetrySchedule(BTreeMap<PublicKey, HostRetry>);

#[derive(Clone, Copy, Debug)]
struct HostRetry {
    /// When the pause began.
    since: Timestamp,
    next: Timestamp,
    pause: Duration,
    /// Whether it has answered the last time.
    has_answered: bool,
}

impl HostRetrySchedule {
    /// Whether a host may be asked now.
    pub fn is_due(&self, host: &PublicKey, now: Timestamp) -> bool {
        self.next(host, now) <= now
    }

    /// When a host may be asked: `now`, if it was never asked or the clock was set back since.
    pub fn next(&self, host: &PublicKey, now: Timestamp) -> Timestamp {
        let is_current = |retry: &&HostRetry| retry.since.since(now) <= CLOCK_SET_BACK_MIN;
        self.0.get(host).filter(is_current).map_or(now, |retry| retry.next)
    }

    /// When each host that was asked may be asked again.
    pub fn times(&self) -> impl Iterator<Item = Timestamp> {
        self.0.values().map(|retry| retry.next)
    }

    /// Whether a host was asked and has not answered since.
    pub fn is_unanswered(&self, host: &PublicKey) -> bool {
        self.0.get(host).is_some_and(|retry| !retry.has_answered)
    }

    /// Notes that a host is asked. Without an answer it is asked again after a pause that doubles each time.
    pub fn asked(&mut self, host: &PublicKey, pauses: Backoff, now: Timestamp) {
        let pause = pauses.next_delay(self.0.get(host).map_or(Duration::ZERO, |retry| retry.pause));
        self.0
            .insert(*host, HostRetry { since: now, next: now + pause, pause, has_answered: false });
    }

    /// Notes an answer, after which the host is asked again in so much time.
    pub fn record_response(
        &mut self,
        host: &PublicKey,
        after: Duration,
        pauses: Backoff,
        now: Timestamp,
    ) {
        let pause = Duration::from_secs(pauses.first.as_secs() / 2);
        self.0
            .insert(*host, HostRetry { since: now, next: now + after, pause, has_answered: true });
    }

    /// Makes a host due. Returns whether it was not.
    pub fn reset_host(&mut self, host: &PublicKey) -> bool {
        self.0.remove(host).is_some()
    }

    /// Forgets all attempts, which makes all hosts due.
    pub fn clear(&mut self) {
        self.0.clear();
    }

    /// Makes all hosts due, but remembers which of them have not answered.
    pub fn make_all_due(&mut self) {
        for retry in self.0.values_mut() {
            retry.next = Timestamp::EPOCH;
            retry.pause = Duration::ZERO;
        }
    }

    /// Forgets the hosts that are not among these.
    pub fn retain(&mut self, hosts: &[PublicKey]) {
        self.0.retain(|host, _| hosts.contains(host));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::key::SecretKey;

    #[test]
    fn pauses_double_until_an_answer() {
        let host = SecretKey::from_seed(&[1; 32]).public();
        let pauses = Backoff { first: Duration::from_secs(5), max: Duration::from_secs(30) };
        let mut retries = HostRetrySchedule::default();
        assert!(retries.is_due(&host, Timestamp(100)) && !retries.is_unanswered(&host));
        let next = [5, 10, 20, 30, 30].map(|pause| {
            retries.asked(&host, pauses, Timestamp(100));
            (retries.next(&host, Timestamp(0)), Timestamp(100 + pause))
        });
        assert!(next.iter().all(|(next, expect)| next == expect), "{next:?}");
        retries.record_response(&host, Duration::from_secs(60), pauses, Timestamp(200));
        assert!(
            !retries.is_unanswered(&host)
                && !retries.is_due(&host, Timestamp(259))
                && retries.is_due(&host, Timestamp(260))
        );
        assert!(retries.reset_host(&host) && !retries.reset_host(&host));
        retries.asked(&host, pauses, Timestamp(1_000_000));
        assert!(
            !retries.is_due(&host, Timestamp(999_990)) && retries.is_due(&host, Timestamp(300)),
            "a clock set back"
        );
    }
}
