//! Remembers the last days on which this node listened for the nodes of a page. Its own time offline is no one's silence (S8).

use std::time::Duration;

use djdns_base::{id::Id, time::Timestamp};
use djdns_governance::limits::LAST_SEEN_UPTIME_MIN;
use djdns_page::codec;
use djdns_store::page_files::PageFile;

use super::{Node, NodeState, sentence};

const WEEK: usize = 7;
/// The time after which listening counts as another day (choice: a laptop is on at a different hour each day).
const NEW_DAY_INTERVAL: Duration = Duration::from_hours(20);

/// One time for each of the last days, oldest first.
#[derive(Default)]
struct ListeningDays(Vec<Timestamp>);

impl ListeningDays {
    /// Returns whether this is a new day.
    fn record_day(&mut self, now: Timestamp) -> bool {
        // A time ahead was noted while the clock was wrong.
        self.0.retain(|time| *time <= now);
        if self.0.last().is_some_and(|last| now.since(*last) < NEW_DAY_INTERVAL) {
            return false;
        }

        self.0.push(now);
        self.0.drain(..self.0.len().saturating_sub(WEEK));
        true
    }

    fn week_start(&self) -> Option<Timestamp> {
        self.0.first().copied().filter(|_| self.0.len() == WEEK)
    }
}

impl Node {
    /// The latest time since which this node has listened on seven days.
    pub fn listened_week_start(&self, page: &Id) -> Option<Timestamp> {
        self.listened_days(page).week_start()
    }

    /// Notes today for the pages in which this node is a member's machine. `previous` is the time of the last call.
    pub(super) fn record_listening_day(
        &self,
        state: &NodeState,
        previous: Timestamp,
        now: Timestamp,
    ) {
        let period = |time: Timestamp| time.0 / LAST_SEEN_UPTIME_MIN.as_secs();
        if period(previous) == period(now) || self.clock_steady_for() < LAST_SEEN_UPTIME_MIN {
            return;
        }

        for (id, _) in state.stored_pages() {
            let Some(page) = state.page(id) else { continue };
            if page.page().roster().len() == 1 || !page.seating().includes_node(&self.key()) {
                continue;
            }

            let mut days = self.listened_days(id);
            if days.record_day(now)
                && let Err(error) =
                    self.store.set_page_file(id, PageFile::Listened, Some(&codec::encode(&days.0)))
            {
                tracing::debug!(page = %id, "cannot save that this node has listened: {}", sentence(error));
            }
        }
    }

    fn listened_days(&self, page: &Id) -> ListeningDays {
        let stored = self.store.read_page_file(page, PageFile::Listened).unwrap_or_default();
        ListeningDays(codec::reader::from_slice(&stored).unwrap_or_default())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_hour_a_day_counts_and_a_holiday_does_not() {
        let day = |n: u64| Timestamp(n * 86_400);
        let mut days = ListeningDays::default();
        for n in 1..=7 {
            assert_eq!(days.week_start(), None);
            assert!(days.record_day(day(n)) && !days.record_day(day(n) + Duration::from_hours(1)));
        }

        days.record_day(day(50));
        assert_eq!(days.week_start(), Some(day(2)));
    }
}
