//! Connects the [`SealClock`] with the node's clocks and its data directory (S6).

use std::sync::{MutexGuard, PoisonError};

use super::{Node, State, env::Environment, seal_clock::SealClock, sentence};
use crate::{
    control::request::Failure,
    governance::Governance,
    store::{Store, StoreError},
};

/// Reads the stored seal clock. If it is damaged, a new clock is returned with a message.
///
/// # Errors
/// Disk errors.
pub(super) fn open(
    store: &Store,
    env: &Environment,
) -> Result<(SealClock, Option<String>), StoreError> {
    let (wall, ticks) = (env.now(), (env.ticks)() / 1000);
    let message = match store.seal_clock().map(|stored| SealClock::restore(&stored, wall, ticks)) {
        Ok(Ok(clock)) => return Ok((clock, None)),
        Ok(Err(refusal)) => format!("the file `clock` is damaged, and is made anew: {refusal}"),
        Err(error @ StoreError::NoteDamaged { .. }) => error.to_string(),
        Err(error) => return Err(error),
    };
    Ok((SealClock::new(wall, ticks), Some(message)))
}

impl Node {
    /// The seal clock, advanced to the present.
    pub(super) fn seal_clock(&self) -> MutexGuard<'_, SealClock> {
        let mut clock = self.seal_clock.lock().unwrap_or_else(PoisonError::into_inner);
        clock.advance(self.now(), self.ticks() / 1000);
        clock
    }

    /// The seconds by which a page's seal clock is behind the machine's clock.
    pub(crate) fn seal_clock_lag(&self, page: &Governance) -> u64 {
        lag(&mut self.seal_clock(), page)
    }

    /// The time by which this node dates and judges seals of a page. It is never after `now`, the machine's time.
    pub(super) fn seal_time(&self, page: &Governance, now: u64) -> u64 {
        // The machine's clock may have jumped since `now` was read, so the lag is not subtracted from `now`.
        let mut clock = self.seal_clock();
        let lag = lag(&mut clock, page);
        clock.wall().saturating_sub(lag).min(now)
    }

    /// Believes the machine's clock, because the user says that it is right.
    ///
    /// # Errors
    /// The confirmation cannot be stored. It then holds until this process ends.
    pub(crate) fn confirm_clock(&self) -> Result<(), Failure> {
        let mut clock = self.seal_clock();
        clock.confirm();
        self.store.set_seal_clock(&clock.encode()).map_err(sentence)
    }

    /// Stores the seal clock if that is due. After a failure the next start sees a longer gap, which is safe.
    pub(super) fn save_seal_clock(&self, state: &State) {
        let mut clock = self.seal_clock();
        let Some(bytes) = clock.take_unsaved(|page| state.pages.contains_key(page)) else { return };
        if let Err(error) = self.store.set_seal_clock(&bytes) {
            tracing::warn!("the seal clock could not be stored: {}", sentence(error).message);
        }
    }
}

fn lag(clock: &mut SealClock, page: &Governance) -> u64 {
    let page = page.page();
    // No peer ever gets a seal of a demonstration (P6).
    if page.is_demonstration() {
        return 0;
    }
    clock.lag_of(&page.id(), page.head().time, page.parameters().seal_interval)
}
