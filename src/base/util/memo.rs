//! Remembers values that have passed a costly check, so that the check runs once.
//!
//! A memo changes no result. It keeps two generations of values, and drops the older generation when the newer one is full.

use std::{
    collections::HashSet,
    sync::{LazyLock, Mutex},
};

use super::mutex::lock;

/// The values of one generation (choice: more than the members of the largest page that can be founded; 9 MB).
const GENERATION_VALUES_MAX: usize = 200_000;

/// A set that all threads of a process share.
pub struct PassedCheckCache(LazyLock<Mutex<CacheGenerations>>);

#[derive(Default)]
struct CacheGenerations {
    newer: HashSet<[u8; 32]>,
    older: HashSet<[u8; 32]>,
}

impl PassedCheckCache {
    #[expect(clippy::new_without_default, reason = "it is only made for statics")]
    pub const fn new() -> PassedCheckCache {
        PassedCheckCache(LazyLock::new(Mutex::default))
    }

    /// Runs `check`, unless it has succeeded for this value before.
    pub fn check<E>(
        &self,
        value: [u8; 32],
        check: impl FnOnce() -> Result<(), E>,
    ) -> Result<(), E> {
        let has_passed = {
            let generations = lock(&self.0);
            if generations.newer.contains(&value) {
                return Ok(());
            }
            generations.older.contains(&value)
        };

        // Other threads run their checks meanwhile.
        if !has_passed {
            check()?;
        }

        let mut generations = lock(&self.0);
        if generations.newer.len() >= GENERATION_VALUES_MAX {
            generations.older = std::mem::take(&mut generations.newer);
        }
        generations.newer.insert(value);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn value(n: usize) -> [u8; 32] {
        let mut value = [0; 32];
        value[..8].copy_from_slice(&(n as u64).to_be_bytes());
        value
    }

    #[test]
    fn only_recent_successes_are_remembered() {
        let memo = PassedCheckCache::new();
        let is_remembered = |n| memo.check(value(n), || Err(())).is_ok();
        assert!(!is_remembered(0) && !is_remembered(0));

        for n in 0..=2 * GENERATION_VALUES_MAX {
            assert_eq!(memo.check(value(n), || Ok::<(), ()>(())), Ok(()));
        }
        assert!(is_remembered(GENERATION_VALUES_MAX) && is_remembered(2 * GENERATION_VALUES_MAX));
        assert!(!is_remembered(0));
    }
}
