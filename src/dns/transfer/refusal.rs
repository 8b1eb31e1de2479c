//! Reasons to refuse a transfer, and a limit on how often they are logged.
//!
//! The time is an argument, in seconds since 1970.

use std::net::IpAddr;

pub use super::secondary::Refusal;
use super::tsig::{Fault, Key, TsigMessage};
use crate::limits::{REFUSAL_LOG_INTERVAL, REFUSALS_LOGGED_MAX, TRANSFERS_MAX};
use std::fmt;

impl Refusal {
    /// Names of the refusals in metrics.
    #[doc(hidden)]
    pub const WORDS: [&str; 10] = [
        "not-allowed",
        "unsigned",
        "other-secret",
        "unknown-key",
        "other-algorithm",
        "other-time",
        "shortened",
        "malformed",
        "no-page",
        "busy",
    ];

    /// Index into [`Refusal::WORDS`].
    #[doc(hidden)]
    pub fn index(&self) -> usize {
        match self {
            Refusal::NotAllowed => 0,
            Refusal::Unsigned { .. } => 1,
            Refusal::OtherSecret(_) => 2,
            Refusal::UnknownKey { .. } => 3,
            Refusal::OtherAlgorithm { .. } => 4,
            Refusal::OtherTime(_) => 5,
            Refusal::Shortened => 6,
            Refusal::Malformed => 7,
            Refusal::NoPage => 8,
            Refusal::Busy => 9,
        }
    }

    /// The refusal of a request without a signature, which names the expected key.
    pub fn unsigned(key: &Key) -> Refusal {
        Refusal::Unsigned { key: key.display_name(), algorithm: key.algorithm().to_string() }
    }

    /// The refusal that matches a TSIG error.
    #[doc(hidden)]
    pub fn of(fault: Fault, signed: &TsigMessage, key: &Key, now: u64) -> Refusal {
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

impl fmt::Display for Refusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        use Refusal::*;
        match self {
            NotAllowed => write!(f, "its address is not in `allow` of [transfer]"),
            Unsigned { key, algorithm } => {
                write!(f, "its request has no TSIG signature. Use the key {key} ({algorithm})")
            }
            OtherSecret(key) => write!(
                f,
                "its secret for the key {key} differs (BADSIG). Both servers need the secret from `secret-file`"
            ),
            UnknownKey { came, key } => write!(
                f,
                "it signed with the unknown key {came} (BADKEY). The key of [transfer] is {key}"
            ),
            OtherAlgorithm { came, key, algorithm } => write!(
                f,
                "it signed with {came}, but the key {key} is for {algorithm} (BADKEY). Set the same algorithm on \
                 both sides"
            ),
            OtherTime(seconds) => write!(
                f,
                "its clock is {} s {} this machine's clock (BADTIME). Correct the clock that is wrong",
                seconds.unsigned_abs(),
                if *seconds < 0 { "behind" } else { "ahead of" }
            ),
            Shortened => {
                write!(f, "its MAC is truncated (BADTRUNC). Configure it to send the full MAC")
            }
            Malformed => write!(f, "its request or signature is malformed (FORMERR)"),
            NoPage => write!(
                f,
                "no page of that name is stored here, or `pages` in [transfer] leaves it out. See `djdns page list`"
            ),
            Busy => write!(
                f,
                "{TRANSFERS_MAX} transfers are running, which is the limit. The client must retry later"
            ),
        }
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
