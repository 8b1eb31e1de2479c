//! When a page that is in use is compared with another host (N7).
//!
//! A stuck host looks like the host of a quiet page, so only another host can show the difference.
//!
//! A host with a full disk is an example: it still responds, but gets no new seals. A linked page that no query uses causes no calls,
//! and the check needs no DHT.

use djdns_base::{key::PublicKey, time::Tick, util::backoff::Backoff};

use crate::limits::{
    CONNECT_PATIENCE, HOST_CHECK_CALLS_MAX, HOST_CROSS_CHECK_INTERVAL, STALE_CHECK_PAUSE,
};

/// The checks of one page.
#[derive(Default)]
pub(crate) struct HostCheck {
    /// When the next step is due. `None` before the first pause has begun.
    due_at: Option<Tick>,
    running: Option<RunningCheck>,
    /// Whether a query has used the page since the last check began.
    is_queried: bool,
    /// Whether the last query got a stale answer.
    is_stale: bool,
    /// The checks in a row that began on a stale page.
    stale_checks: u32,
    /// When the last of these checks began.
    doubted_at: Option<Tick>,
}

#[derive(Default)]
struct RunningCheck {
    called: Vec<PublicKey>,
    has_asked: bool,
}

/// The pause that follows a check, given the span that it should have on average.
pub(crate) type JitteredPause<'a> = &'a mut dyn FnMut(std::time::Duration) -> Tick;

impl HostCheck {
    /// Notes a query. Returns whether that changes what is due.
    pub(crate) fn on_queried(&mut self, is_stale: bool, now: Tick) -> bool {
        let has_turned_stale = is_stale && !self.is_stale;
        let is_first = !self.is_queried;
        self.is_queried = true;
        self.is_stale = is_stale;

        if !is_stale {
            self.stale_checks = 0;
        }
        if has_turned_stale && self.running.is_none() {
            self.due_at = Some(now);
        }
        is_first || has_turned_stale
    }

    /// When the next step is due. `is_followed`: the page is checked even without queries.
    pub(crate) fn due_at(&mut self, is_followed: bool, after: JitteredPause) -> Tick {
        let due_at = *self.due_at.get_or_insert_with(|| after(HOST_CROSS_CHECK_INTERVAL));
        let is_in_use = is_followed || self.is_queried || self.running.is_some();
        if is_in_use { due_at } else { Tick::NEVER }
    }

    /// Begins a step, and with it a check if none is running. Returns whether it is the first step.
    pub(crate) fn begin_step(&mut self, now: Tick) -> bool {
        if self.running.is_some() {
            return false;
        }

        // Without a new query, nothing is known about the page's freshness.
        self.is_stale &= std::mem::take(&mut self.is_queried);
        if self.is_stale {
            self.doubted_at = Some(now);
        }
        self.running = Some(RunningCheck::default());
        true
    }

    /// Takes the host that the step has called, if it found one. Returns whether peers are asked for further hosts.
    pub(crate) fn end_step(
        &mut self,
        called: Option<PublicKey>,
        now: Tick,
        after: JitteredPause,
    ) -> bool {
        let Some(running) = &mut self.running else { return false };

        // The known hosts may have moved or changed.
        let has_failed = called.is_none() || !running.called.is_empty();
        let asks = has_failed && !running.has_asked;
        running.has_asked |= asks;
        running.called.extend(called);

        let is_exhausted = running.called.len() >= HOST_CHECK_CALLS_MAX;
        if is_exhausted || called.is_none() && !asks {
            self.finish(after);
        } else {
            self.due_at = Some(now + CONNECT_PATIENCE);
        }
        asks
    }

    /// Ends the check if it has called this node, whose standing now follows by itself.
    pub(crate) fn on_connected(&mut self, key: &PublicKey, after: JitteredPause) {
        if self.has_called(key) {
            self.finish(after);
        }
    }

    fn finish(&mut self, after: JitteredPause) {
        self.running = None;

        let mut pause = HOST_CROSS_CHECK_INTERVAL;
        if self.is_stale {
            pause = Backoff::new(STALE_CHECK_PAUSE, HOST_CROSS_CHECK_INTERVAL)
                .nth_delay(self.stale_checks);
            self.stale_checks = self.stale_checks.saturating_add(1);
        }
        self.due_at = Some(after(pause));
    }

    /// Whether the running check has called a node.
    pub(crate) fn has_called(&self, key: &PublicKey) -> bool {
        self.running.as_ref().is_some_and(|running| running.called.contains(key))
    }

    pub(crate) fn is_stale(&self) -> bool {
        self.is_stale
    }

    /// Whether the connected hosts do not count, because a check of the stale page is running.
    pub(crate) fn lacks_host(&self) -> bool {
        self.is_stale && self.running.is_some()
    }

    /// Whether the page was stale beside a host that is connected since this time.
    pub(crate) fn is_host_suspect(&self, since: Tick) -> bool {
        self.doubted_at.is_some_and(|at| since < at)
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use djdns_base::key::SecretKey;

    use super::*;

    /// The minutes at which checks begin within four hours. Each reaches a host, and `query` says what happens in a minute.
    fn checks(query: impl Fn(u64) -> Option<bool>) -> Vec<u64> {
        let host = SecretKey::from_seed(&[1; 32]).public();
        let mut check = HostCheck::default();
        let mut minutes = Vec::new();
        for minute in 0..240 {
            let now = Tick::START + Duration::from_secs(60 * minute);
            let mut after = |span: Duration| now + span;
            if let Some(is_stale) = query(minute) {
                check.on_queried(is_stale, now);
            }

            if check.due_at(false, &mut after) <= now {
                assert!(check.begin_step(now));
                assert!(!check.end_step(Some(host), now, &mut after));
                check.on_connected(&host, &mut after);
                minutes.push(minute);
            }
        }
        minutes
    }

    #[test]
    fn only_a_page_in_use_is_checked() {
        assert_eq!(checks(|_| Some(false)), [60, 120, 180]);
        assert_eq!(checks(|minute| (minute == 5).then_some(false)), [60]);
        assert_eq!(checks(|minute| (minute == 200).then_some(false)), [200]);
        assert!(checks(|_| None).is_empty());
    }

    #[test]
    fn a_stale_page_is_checked_at_once_then_seldom() {
        assert_eq!(checks(|minute| Some(minute >= 10)), [10, 12, 16, 24, 40, 72, 132, 192]);
    }

    #[test]
    fn a_check_that_reaches_no_host_ends() {
        let mut check = HostCheck::default();
        let mut after = |span: Duration| Tick::START + span;

        let mut asks = Vec::new();
        for n in 0..HOST_CHECK_CALLS_MAX {
            let host = SecretKey::from_seed(&[n as u8; 32]).public();
            assert_eq!(check.begin_step(Tick::START), n == 0);
            asks.push(check.end_step(Some(host), Tick::START, &mut after));
        }

        assert_eq!(asks, [false, true, false, false]);
        assert_eq!(check.due_at(true, &mut after), Tick::START + HOST_CROSS_CHECK_INTERVAL);
    }
}
