//! Connects the [`SealClock`] with the node's clocks and its data directory (S6).

use std::{
    sync::{
        Mutex, MutexGuard,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use djdns_api::{failure::Failure, problem::StorageProblem};
use djdns_base::{
    time::{Tick, Timestamp},
    util::mutex::lock,
};
use djdns_governance::Governance;
use djdns_store::{Store, files};

use super::{Node, NodeState, env::Environment, seal_clock::SealClock, sentence};
use crate::limits::SEAL_CLOCK_LEAP;

/// The state of a node's clocks.
pub(super) struct ClockState {
    /// How long the wall clock has run without a jump.
    run: Mutex<ClockJumpDetector>,
    /// When this clock was first found ahead of most peers' clocks, in seconds since 1970 by
    /// this clock; 0 if it is not ahead.
    ahead_since: AtomicU64,
    /// The time for seals (S6). Lock it after the node's state, never before.
    seal_clock: Mutex<SealClock>,
}

impl ClockState {
    pub(super) fn new(seal_clock: SealClock, env: &Environment) -> ClockState {
        ClockState {
            run: Mutex::new(ClockJumpDetector::start((env.milliseconds)(), Tick((env.ticks)()))),
            ahead_since: AtomicU64::new(0),
            seal_clock: Mutex::new(seal_clock),
        }
    }
}

/// Measures how long the wall clock has run without a jump, by the monotonic clock.
#[derive(Debug)]
struct ClockJumpDetector {
    /// Milliseconds by which the wall clock is ahead of the monotonic one.
    ahead: i64,
    /// When that difference began.
    since: Tick,
}

impl ClockJumpDetector {
    /// Starts measuring. `wall` is in milliseconds since 1970.
    fn start(wall: u64, ticks: Tick) -> ClockJumpDetector {
        ClockJumpDetector { ahead: wall_clock_offset(wall, ticks), since: ticks }
    }

    /// Compares the clocks again. Returns how long the wall clock has run without a jump.
    fn measure_steady_time(&mut self, wall: u64, ticks: Tick) -> Duration {
        let moved = wall_clock_offset(wall, ticks).abs_diff(self.ahead);
        if u128::from(moved) >= SEAL_CLOCK_LEAP.as_millis() {
            *self = ClockJumpDetector::start(wall, ticks);
        }
        ticks.since(self.since)
    }
}

fn wall_clock_offset(wall: u64, ticks: Tick) -> i64 {
    wall as i64 - ticks.0 as i64
}

/// Reads the stored seal clock. If it is damaged, a new clock is returned with a message.
pub(super) fn load_seal_clock(
    store: &Store,
    env: &Environment,
) -> (SealClock, Option<StorageProblem>) {
    let wall = env.now();
    let ticks = (env.ticks)() / 1000;
    if store.is_file_lost(files::CLOCK) {
        return (SealClock::new(wall, ticks), None);
    }
    match SealClock::restore(&store.load(files::CLOCK), wall, ticks) {
        Ok(clock) => (clock, None),
        Err(refusal) => (
            SealClock::new(wall, ticks),
            Some(StorageProblem::ClockDamaged { cause: refusal.to_string() }),
        ),
    }
}

impl Node {
    /// The seal clock, advanced to the present.
    pub(super) fn seal_clock(&self) -> MutexGuard<'_, SealClock> {
        let mut clock = lock(&self.clock.seal_clock);
        self.alarm.raise();
        clock.advance(self.now(), self.tick().0 / 1000);
        clock
    }

    /// The time by which data expires. It ignores a leap of the machine's clock that nothing has confirmed.
    pub fn time_for_expiry(&self) -> Timestamp {
        let mut clock = lock(&self.clock.seal_clock);
        let now = self.now();
        clock.advance(now, self.tick().0 / 1000);
        Timestamp(clock.confirmed_time().map_or(now, |confirmed| confirmed.min(now)))
    }

    /// Whether the seal clock has a change that is not stored, or that seals are not scheduled by.
    pub(super) fn has_pending_clock_changes(&self) -> bool {
        lock(&self.clock.seal_clock).has_pending_changes()
    }

    /// The time by which a page's seal clock is behind the machine's clock.
    pub fn clock_lag(&self, page: &Governance) -> Duration {
        page_lag(&mut self.seal_clock(), page)
    }

    /// The time by which this node dates and judges seals of a page. It is never after `now`, the machine's time.
    pub(super) fn seal_time(&self, page: &Governance, now: Timestamp) -> Timestamp {
        // The machine's clock may have jumped since `now` was read, so the lag is not subtracted from `now`.
        let mut clock = self.seal_clock();
        let lag = page_lag(&mut clock, page);
        (Timestamp(clock.wall_time()) - lag).min(now)
    }

    /// Believes the machine's clock, because the user says that it is right.
    ///
    /// # Errors
    /// The confirmation cannot be stored. It then holds until this process ends.
    pub fn confirm_clock(&self) -> Result<(), Failure> {
        let mut clock = self.seal_clock();
        clock.confirm();
        self.store.save(files::CLOCK, &clock.encode()).map_err(sentence)
    }

    /// Stores the seal clock if that is due. After a failure the next start sees a longer gap, which is safe.
    pub(super) fn save_clock(&self, state: &NodeState) {
        let mut clock = self.seal_clock();
        let Some(bytes) = clock.take_unsaved(|page| state.pages.contains_key(page)) else { return };
        if let Err(error) = self.store.save(files::CLOCK, &bytes) {
            tracing::warn!(
                "the clock readings used to date seals could not be saved: {}",
                sentence(error).to_string()
            );
        }
    }

    /// Notes the difference between the clocks of most peers and this one, in seconds. The wait
    /// starts when this clock is first found ahead, so that peers cannot extend it by changing what
    /// they report.
    pub fn record_peer_clock_offset(&self, others: i64) {
        let since = match self.clock.ahead_since.load(Ordering::Relaxed) {
            _ if others >= 0 => 0,
            0 => self.now().max(1),
            since => since,
        };
        self.clock.ahead_since.store(since, Ordering::Relaxed);
    }

    /// How long the wall clock has run without a jump since the node started.
    pub(super) fn clock_steady_for(&self) -> Duration {
        let mut run = lock(&self.clock.run);
        run.measure_steady_time(self.milliseconds(), self.tick())
    }

    /// When this clock was first found ahead of most peers' clocks; 0 if it is not ahead.
    pub(super) fn clock_ahead_since(&self) -> Option<Timestamp> {
        Some(self.clock.ahead_since.load(Ordering::Relaxed))
            .filter(|since| *since > 0)
            .map(Timestamp)
    }
}

fn page_lag(clock: &mut SealClock, page: &Governance) -> Duration {
    let page = page.page();
    // No peer ever gets a seal of a demonstration (P6).
    if page.is_demonstration() {
        return Duration::ZERO;
    }
    Duration::from_secs(clock.lag_for_page(
        &page.id(),
        page.head().time,
        page.parameters().seal_interval,
    ))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::limits::SEAL_LEAP_WAIT;

    /// S6: the ten minutes are measured by the monotonic clock.
    #[test]
    fn a_clock_is_steady_from_its_last_leap_on() {
        let wall = 1_800_000_000_000;
        let leap = 40 * 24 * 3_600_000;
        let wait = SEAL_LEAP_WAIT.as_millis() as u64;
        let mut steady = ClockJumpDetector::start(wall, Tick(1000));
        let mut check = |wall: u64, ticks: u64, expect: u64| {
            assert_eq!(
                steady.measure_steady_time(wall, Tick(ticks)),
                Duration::from_millis(expect),
                "{ticks}"
            );
        };
        check(wall + 15_000, 16_000, 15_000);
        check(wall + 15_500 + leap, 16_500, 0);
        check(wall + 15_500 + leap + wait, 16_500 + wait, wait);
        // The clock is corrected, and then drifts for an hour.
        check(wall + 16_000 + wait, 17_000 + wait, 0);
        let hour = SEAL_CLOCK_LEAP.as_millis() as u64;
        check(wall + 16_000 + 2 * wait + hour / 2, 17_000 + 2 * wait, wait);
        check(wall + 16_000 + 2 * wait + hour, 17_000 + 2 * wait, 0);
    }
}
