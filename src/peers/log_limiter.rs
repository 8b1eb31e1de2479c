//! Limits log lines about misbehaving peers (N6).
//!
//! An attacker with many keys cannot fill the log.

use std::{collections::BTreeMap, sync::Mutex};

use djdns_base::util::mutex::lock;

use crate::limits::{COMPLAINTS_KINDS_MAX, COMPLAINTS_SAID};

/// The number of messages of each kind.
#[derive(Debug, Default)]
pub struct LogLimiter(Mutex<BTreeMap<String, u64>>);

/// Letters at the beginning of a message that define its kind. Numbers, ids and names come later.
const KIND_PREFIX_LETTERS: usize = 24;

impl LogLimiter {
    /// Counts a message. Returns the count if the message should be logged: the first few do, then
    /// every power of two.
    pub fn count_and_check(&self, what: &str) -> Option<u64> {
        let mut counts = lock(&self.0);
        let kind: String = what.chars().take(KIND_PREFIX_LETTERS).collect();
        let has_capacity = counts.len() < COMPLAINTS_KINDS_MAX || counts.contains_key(&kind);
        let count = counts.entry(if has_capacity { kind } else { String::new() }).or_default();
        *count += 1;
        (*count <= COMPLAINTS_SAID || count.is_power_of_two()).then_some(*count)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn few_of_a_million_messages_are_logged() {
        let limiter = LogLimiter::default();
        let logged =
            (0..1_000_000).filter_map(|_| limiter.count_and_check("garbage")).collect::<Vec<_>>();
        assert_eq!(logged[..3], [1, 2, 3]);
        assert!(
            logged.len() as u64 > COMPLAINTS_SAID && logged.len() as u64 <= COMPLAINTS_SAID + 20
        );
        assert_eq!(logged.last(), Some(&524_288));
        assert_eq!(limiter.count_and_check("silence"), Some(1));
        let kinds =
            (0..1_000_000).filter(|n| limiter.count_and_check(&n.to_string()).is_some()).count();
        assert!(kinds < COMPLAINTS_KINDS_MAX + 2 * COMPLAINTS_SAID as usize, "{kinds}");
        assert!(limiter.0.lock().unwrap().len() <= COMPLAINTS_KINDS_MAX + 1);
    }
}
