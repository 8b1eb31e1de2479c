//! The refusal for each TSIG error, and a limit on how often refusals are logged.
//!
//! The time is an argument, in seconds since 1970.

use std::net::IpAddr;

use djdns_diagnostics::transfer_refusal::Refusal;

use super::tsig::{Fault, Key, TsigMessage};
use crate::limits::{REFUSAL_LOG_INTERVAL, REFUSALS_LOGGED_MAX};

/// The refusal that matches a TSIG error.
pub(super) fn explain_tsig_fault(
    fault: Fault,
    signed: &TsigMessage,
    key: &Key,
    now: u64,
) -> Refusal {
    let key_name = key.display_name();
    match fault {
        Fault::Form => Refusal::Malformed,
        Fault::BadSignature => Refusal::OtherSecret(key_name),
        Fault::BadKey if signed.names(key) => Refusal::OtherAlgorithm {
            came: signed.algorithm(),
            key: key_name,
            algorithm: key.algorithm().to_string(),
        },
        Fault::BadKey => Refusal::UnknownKey { came: signed.key(), key: key_name },
        Fault::BadTime => Refusal::OtherTime(signed.ahead(now)),
        Fault::BadTruncation => Refusal::Shortened,
    }
}

/// Recently logged refusals: address, reason and time. Limits the size of the log.
#[derive(Debug, Default)]
pub struct RecentRefusals(Vec<(IpAddr, usize, u64)>);

impl RecentRefusals {
    /// Whether a refusal should be logged. It should not if the same address had the same reason within
    /// [`REFUSAL_LOG_INTERVAL`], for any page, or if [`REFUSALS_LOGGED_MAX`] others were logged in that time.
    pub fn is_due(&mut self, from: IpAddr, refusal: &Refusal, now: u64) -> bool {
        self.should_log_reason(from, refusal.index(), now)
    }

    /// Does the same for a reason that the caller has numbered.
    pub fn should_log_reason(&mut self, from: IpAddr, reason: usize, now: u64) -> bool {
        // A clock that was set back must not suppress messages for longer.
        self.0.retain(|(.., at)| now.abs_diff(*at) < REFUSAL_LOG_INTERVAL.as_secs());
        let is_it = |logged: &(IpAddr, usize, u64)| (logged.0, logged.1) == (from, reason);
        if self.0.len() >= REFUSALS_LOGGED_MAX || self.0.iter().any(is_it) {
            return false;
        }
        self.0.push((from, reason, now));
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn repeated_refusals_are_logged_once_a_minute() {
        let mut recent = RecentRefusals::default();
        let address = |n: u32| IpAddr::from((0x7f00_0001 + n).to_be_bytes());
        let every = REFUSAL_LOG_INTERVAL.as_secs();
        let mut check = |n: u32, refusal: &Refusal, now: u64, expect: bool| {
            assert_eq!(recent.is_due(address(n), refusal, now), expect, "{n} {refusal} {now}");
        };
        check(0, &Refusal::NoPage, 1000, true);
        check(0, &Refusal::NoPage, 1000 + every - 1, false);
        check(0, &Refusal::OtherTime(7), 1000, true);
        check(0, &Refusal::OtherTime(8), 1001, false);
        check(1, &Refusal::NoPage, 1000, true);
        check(0, &Refusal::NoPage, 1000 + every, true);
        // The clock was set back.
        check(0, &Refusal::NoPage, 10, true);
        for n in 1..REFUSALS_LOGGED_MAX as u32 {
            check(n, &Refusal::Busy, 10, true);
        }
        check(1000, &Refusal::Busy, 10, false);
        check(1000, &Refusal::Busy, 10 + every, true);
        assert!(recent.0.len() <= REFUSALS_LOGGED_MAX);
    }
}
