//! Limits log lines about misbehaving peers (N6).
//!
//! An attacker with many keys cannot fill the log.

use std::{mem::Discriminant, sync::Mutex};

use djdns_base::util::mutex::lock;
use djdns_network::Misbehaviour;

use crate::limits::COMPLAINTS_SAID;

/// What a log line complains of. Each kind is counted by itself, so that a flood of one hides no other.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Complaint {
    Violation(Discriminant<Misbehaviour>),
    FalseData,
    RefusedPeer,
    /// The messages of a feature cannot be sent.
    Unsent,
}

/// The number of complaints of each kind.
#[derive(Debug, Default)]
pub struct LogLimiter(Mutex<Vec<(Complaint, u64)>>);

impl LogLimiter {
    /// Counts a complaint. Returns the count if it should be logged: the first few are, then every power of two.
    pub fn count_and_check(&self, complaint: Complaint) -> Option<u64> {
        let mut counts = lock(&self.0);
        let Some((_, count)) = counts.iter_mut().find(|(kind, _)| *kind == complaint) else {
            counts.push((complaint, 1));
            return Some(1);
        };
        *count += 1;
        (*count <= COMPLAINTS_SAID || count.is_power_of_two()).then_some(*count)
    }
}

#[cfg(test)]
mod tests {
    use std::mem::discriminant;

    use super::*;

    #[test]
    fn few_of_a_million_complaints_are_logged() {
        let limiter = LogLimiter::default();
        let count = |what| limiter.count_and_check(Complaint::Violation(discriminant(&what)));

        let logged: Vec<u64> =
            (0..1_000_000).filter_map(|n| count(Misbehaviour::TooManyRequests(n))).collect();
        assert_eq!(logged[..3], [1, 2, 3]);
        assert!(
            logged.len() as u64 > COMPLAINTS_SAID && logged.len() as u64 <= COMPLAINTS_SAID + 20
        );
        assert_eq!(logged.last(), Some(&524_288));
        assert_eq!(count(Misbehaviour::Silence), Some(1));
    }
}
