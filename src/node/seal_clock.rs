//! Decides how far seal time stays behind a clock that has leapt ahead without confirmation (S6).
//!
//! The seal clock is kept as its *lag*: the seconds by which the machine's clock is ahead of it. The lag changes only when
//! the machine's clock jumps or is confirmed. It is negative after a jump back, so that a machine that starts in 1970 and
//! then sets its clock has no leap. Callers pass the time.
//!
//! A gap of up to a day counts in full. A longer gap counts only as far as is needed for the next seal to be due. The seal
//! clock is stored, so a page that is quiet for months on a running node has no gap. A confirmation (`djdns clock confirm`,
//! or the time of the peers) holds for all pages, until the next leap.

use std::collections::{BTreeMap, BTreeSet};

use djdns_base::id::Id;
use djdns_governance::limits::SEAL_CLOCK_GAP_MAX;
use djdns_page::{codec, codec::CodecRefusal};
use djdns_sync::limits::CLOCK_STEP;
use serde::{Deserialize, Serialize};

use crate::limits::SEAL_CLOCK_SAVE_INTERVAL;

const GAP_SECONDS_MAX: i64 = SEAL_CLOCK_GAP_MAX.as_secs() as i64;
const CLOCK_STEP_SECONDS: i64 = CLOCK_STEP.as_secs() as i64;

/// The seal clocks of a node's pages.
#[derive(Debug, Default)]
pub(crate) struct SealClock {
    /// The last reading of the machine's clock, in seconds since 1970 (UTC).
    wall: u64,
    /// The monotonic clock at that reading, in seconds.
    ticks: u64,
    /// The lag of all pages by the last confirmation. None before the first confirmation.
    lag: Option<i64>,
    /// Pages with a smaller lag than `lag`, because of the time of their newest seal.
    page_lags: BTreeMap<Id, i64>,
    /// Pages that have counted their seal interval for the last leap. None without a leap since the start.
    advanced: Option<BTreeSet<Id>>,
    /// `wall` when the clock was stored last.
    saved: u64,
    /// Whether a lag has changed since then.
    is_changed: bool,
    /// See [`SealClock::take_jump_flag`].
    has_moved: bool,
}

/// The stored form. All times are seconds since 1970 (UTC).
#[derive(Serialize, Deserialize)]
struct StoredSealClock {
    wall: u64,
    /// None or one.
    confirmed: Vec<u64>,
    pages: Vec<(Id, u64)>,
}

impl SealClock {
    /// A clock without a past. Both times are in seconds.
    pub(crate) fn new(wall: u64, ticks: u64) -> SealClock {
        SealClock { wall, ticks, ..SealClock::default() }
    }

    /// The clock at a start. `stored` is empty, or from [`SealClock::encode`].
    ///
    /// # Errors
    /// `stored` is damaged.
    pub(crate) fn restore(stored: &[u8], wall: u64, ticks: u64) -> Result<SealClock, CodecRefusal> {
        if stored.is_empty() {
            return Ok(SealClock::new(wall, ticks));
        }
        let stored: StoredSealClock = codec::decode(stored, stored.len())?;
        let lag = |time: u64| signed_difference(stored.wall, time);
        let mut clock = SealClock {
            wall: stored.wall,
            ticks,
            lag: stored.confirmed.first().copied().map(lag),
            page_lags: stored.pages.iter().map(|(page, time)| (*page, lag(*time))).collect(),
            saved: stored.wall,
            ..SealClock::default()
        };
        clock.advance(wall, ticks);
        Ok(clock)
    }

    /// Takes a reading of both clocks, in seconds.
    pub(crate) fn advance(&mut self, wall: u64, ticks: u64) {
        let jump =
            signed_difference(wall, self.wall.saturating_add(ticks.saturating_sub(self.ticks)));
        (self.wall, self.ticks) = (wall, ticks);
        if (-CLOCK_STEP_SECONDS..=GAP_SECONDS_MAX).contains(&jump) {
            return;
        }
        for lag in self.lag.iter_mut().chain(self.page_lags.values_mut()) {
            *lag = ignore_small_lag(lag.saturating_add(jump));
        }
        self.advanced = (jump > 0).then(BTreeSet::new);
        (self.is_changed, self.has_moved) = (true, true);
    }

    /// The last reading of the machine's clock.
    pub(crate) fn wall_time(&self) -> u64 {
        self.wall
    }

    /// The seconds by which seal time is behind the machine's clock, for a page with this time of its newest seal and this
    /// seal interval.
    pub(crate) fn lag_for_page(&mut self, page: &Id, sealed: u64, interval: u32) -> u64 {
        let since_seal = signed_difference(self.wall, sealed);
        // The clock or the date of the seal is wrong, so nothing is learned from them.
        if since_seal < -GAP_SECONDS_MAX {
            return 0;
        }
        let before = self.page_lags.get(page).into_iter().chain(&self.lag).min().copied();
        let mut lag = before.unwrap_or(i64::MAX).min(since_seal);
        // A command without a daemon runs for a moment, and would never reach the next seal.
        let is_new_leap = self.advanced.as_mut().is_some_and(|pages| pages.insert(*page));
        if lag > GAP_SECONDS_MAX && (is_new_leap || before.is_none()) {
            lag = lag.min(since_seal - i64::from(interval));
        }
        let lag = ignore_small_lag(lag);
        if before != Some(lag) {
            self.page_lags.insert(*page, lag);
            self.is_changed = true;
        }
        lag.max(0).unsigned_abs()
    }

    /// Believes the machine's clock.
    pub(crate) fn confirm(&mut self) {
        self.set_lag(0);
        self.page_lags.clear();
    }

    /// Takes the time of the peers. Both clocks agree that it is at least as late as the earlier of them says.
    pub(crate) fn record_peer_time(&mut self, time: u64) {
        match ignore_small_lag(signed_difference(self.wall, time)) {
            0 => self.confirm(),
            lag if lag > 0
                && self
                    .lag
                    .is_none_or(|before| lag < before.saturating_sub(CLOCK_STEP_SECONDS)) =>
            {
                self.set_lag(lag);
            }
            _ => {}
        }
    }

    fn set_lag(&mut self, lag: i64) {
        if self.lag != Some(lag) {
            self.lag = Some(lag);
            (self.is_changed, self.has_moved) = (true, true);
        }
    }

    /// The present time, counted from the last confirmation. None before the first confirmation.
    pub(crate) fn confirmed_time(&self) -> Option<u64> {
        self.lag.map(|lag| self.time_with_lag(lag.max(0)))
    }

    /// Whether the machine's clock was set back, has leapt or was confirmed since the last call.
    pub(crate) fn take_jump_flag(&mut self) -> bool {
        std::mem::take(&mut self.has_moved)
    }

    /// Whether [`SealClock::take_jump_flag`] or [`SealClock::take_unsaved`] would report a change.
    pub(crate) fn has_pending_changes(&self) -> bool {
        self.has_moved || self.is_changed && !self.is_empty()
    }

    fn is_empty(&self) -> bool {
        self.lag.is_none() && self.page_lags.is_empty()
    }

    /// The bytes to store, if that is due. Pages that are not held are forgotten.
    pub(crate) fn take_unsaved(&mut self, is_held: impl Fn(&Id) -> bool) -> Option<Vec<u8>> {
        let is_old = self.wall.abs_diff(self.saved) >= SEAL_CLOCK_SAVE_INTERVAL.as_secs();
        if self.is_empty() || !self.is_changed && !is_old {
            return None;
        }
        self.page_lags.retain(|page, _| is_held(page));
        self.advanced.iter_mut().for_each(|pages| pages.retain(&is_held));
        (self.saved, self.is_changed) = (self.wall, false);
        Some(self.encode())
    }

    /// The bytes to store.
    pub(crate) fn encode(&self) -> Vec<u8> {
        codec::encode(&StoredSealClock {
            wall: self.wall,
            confirmed: self.lag.iter().map(|lag| self.time_with_lag(*lag)).collect(),
            pages: self
                .page_lags
                .iter()
                .map(|(page, lag)| (*page, self.time_with_lag(*lag)))
                .collect(),
        })
    }

    fn time_with_lag(&self, lag: i64) -> u64 {
        self.wall.saturating_add_signed(lag.saturating_neg())
    }
}

/// The lag, or 0 if it is small enough for the machine's clock to be believed.
fn ignore_small_lag(lag: i64) -> i64 {
    if (-GAP_SECONDS_MAX..=GAP_SECONDS_MAX).contains(&lag) { 0 } else { lag }
}

fn signed_difference(time: u64, earlier: u64) -> i64 {
    time.checked_signed_diff(earlier).unwrap_or(if time > earlier { i64::MAX } else { i64::MIN })
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: u64 = 1_800_000_000;
    const DAY: u64 = 86_400;
    const LEAP: u64 = 43 * 365 * DAY;
    const PAGE: Id = Id::ZERO;

    /// A clock that has seen a page whose newest seal is dated `NOW`.
    fn started() -> SealClock {
        let mut clock = SealClock::new(NOW, 0);
        assert_eq!(time(&mut clock, NOW), NOW);
        clock
    }

    fn restarted(clock: &SealClock, wall: u64) -> SealClock {
        SealClock::restore(&clock.encode(), wall, 0).unwrap()
    }

    fn time(clock: &mut SealClock, sealed: u64) -> u64 {
        clock.wall - clock.lag_for_page(&PAGE, sealed, 60)
    }

    /// S6 accepts: a gap of a day between two starts.
    /// S6 refuses: a longer gap.
    #[test]
    fn a_gap_of_at_most_a_day_is_believed() {
        let mut clock = started();
        clock.advance(NOW + 500, 500);
        for (gap, expect) in [(DAY - 1, DAY - 1), (DAY, DAY), (DAY + 1, 0), (LEAP, 0)] {
            let mut clock = restarted(&clock, NOW + 500 + gap);
            assert_eq!(time(&mut clock, NOW), NOW + 500 + expect, "{gap}");
        }
    }

    #[test]
    fn a_leap_counts_one_seal_interval_once() {
        let mut clock = restarted(&started(), NOW + LEAP);
        assert_eq!(time(&mut clock, NOW), NOW + 60);
        assert_eq!(time(&mut clock, NOW + 60), NOW + 60);
        // The wrong clock still measures the time between two commands.
        let mut clock = restarted(&clock, NOW + LEAP + 5);
        assert_eq!(time(&mut clock, NOW + 60), NOW + 65);
        clock.advance(NOW + LEAP + 5 + 3 * DAY, 3 * DAY);
        assert_eq!(time(&mut clock, NOW + 60), NOW + 65 + 3 * DAY);
    }

    #[test]
    fn a_corrected_clock_is_believed_again() {
        for wrong in [NOW + LEAP, NOW + DAY + 3600, 0] {
            let mut clock = restarted(&started(), wrong);
            time(&mut clock, NOW);
            let mut clock = restarted(&clock, NOW + 7200);
            assert_eq!(time(&mut clock, NOW), NOW + 7200, "{wrong}");
        }
    }

    #[test]
    fn a_start_in_1970_loses_no_running_time() {
        let mut clock = started();
        let later = NOW + 90 * DAY;
        clock.advance(later, 90 * DAY);
        let mut clock = restarted(&clock, 0);
        assert_eq!(time(&mut clock, NOW), 0);
        clock.advance(later + 300, 20);
        assert_eq!(time(&mut clock, NOW), later + 300);
    }

    #[test]
    fn a_peer_confirms_the_time_up_to_its_own() {
        let wall = NOW + 40 * DAY;
        for (peer, expect) in [
            (wall, wall),
            (wall - DAY, wall),
            (wall + DAY, wall),
            (NOW + 9 * DAY, NOW + 9 * DAY),
            (wall + DAY + 1, NOW + 60),
            (u64::MAX, NOW + 60),
            (0, NOW + 60),
        ] {
            let mut clock = restarted(&started(), wall);
            clock.record_peer_time(peer);
            assert_eq!(time(&mut clock, NOW), expect, "{peer}");
        }
    }

    #[test]
    fn a_confirmation_holds_until_the_next_leap() {
        let mut clock = restarted(&started(), NOW + 40 * DAY);
        clock.confirm();
        let mut clock = restarted(&clock, NOW + 41 * DAY);
        assert_eq!((time(&mut clock, NOW), clock.lag > Some(0)), (NOW + 41 * DAY, false));
        clock.advance(NOW + LEAP, 0);
        assert_eq!((time(&mut clock, NOW), clock.lag > Some(0)), (NOW + 41 * DAY, true));
    }

    #[test]
    fn a_page_dated_ahead_confirms_no_other_page() {
        let mut clock = restarted(&started(), NOW + LEAP);
        assert_eq!(clock.lag_for_page(&Id::hash(&[b"other"]), NOW + LEAP, 60), 0);
        assert_eq!(time(&mut clock, NOW), NOW + 60);
    }

    #[test]
    fn the_clock_is_stored_hourly_and_after_changes() {
        let mut clock = started();
        let mut is_saved = |wall, ticks| {
            clock.advance(wall, ticks);
            clock.take_unsaved(|_| true).is_some()
        };
        let saved = [0, 3599, 3600, 3601].map(|seconds| is_saved(NOW + seconds, seconds));
        assert_eq!(saved, [true, false, true, false]);
        assert!(is_saved(NOW + LEAP, 3602));
        assert!(SealClock::restore(b"nonsense", NOW, 0).is_err());
    }
}
