//! Counts queries, their latency and the traffic with peers by hour, for the last day.
//!
//! It only copies counters that exist anyway, once an hour.

use std::{collections::VecDeque, sync::Mutex};

use crate::{api::report::day::HourReport, util::mutex::lock};

pub(super) const HOUR: u64 = 3600;
/// Hours that are kept.
const KEPT: u64 = 24;

/// The totals as they were at the start of each hour.
#[derive(Debug, Default)]
pub(crate) struct Hours(Mutex<VecDeque<HourReport>>);

impl Hours {
    /// Notes the totals, unless this hour has begun already. Returns the counts of each hour, oldest first.
    pub(super) fn note(&self, now: u64, totals: &HourReport) -> Vec<HourReport> {
        let start = now - now % HOUR;
        let mut marks = lock(&self.0);
        // Hours in the future or long ago were counted under a wrong date.
        marks.retain(|mark| mark.start <= start && start - mark.start < KEPT * HOUR);
        if marks.back().is_none_or(|mark| mark.start < start) {
            marks.push_back(HourReport { start, ..totals.clone() });
        }
        let ends = marks.iter().skip(1).chain([totals]);
        marks.iter().zip(ends).map(|(mark, end)| mark.until(end)).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::api::report::day::Latency;

    #[test]
    fn a_day_has_the_queries_of_its_hours() {
        let hours = Hours::default();
        let totals = |page: u64, cache| HourReport {
            sources: [("page".to_owned(), page), ("cache".to_owned(), cache)].into(),
            latencies: [Latency { count: page, microseconds: 7 * page }; 3],
            sent_bytes: 100 * cache,
            ..HourReport::default()
        };
        hours.note(10 * HOUR + 5, &totals(0, 0));
        hours.note(11 * HOUR, &totals(3, 4));
        hours.note(11 * HOUR + 9, &totals(5, 4));
        let day = hours.note(11 * HOUR + 10, &totals(5, 6));
        let expect = [(10, totals(3, 4)), (11, totals(2, 2))];
        assert_eq!(day, expect.map(|(hour, counts)| HourReport { start: hour * HOUR, ..counts }));
        for n in 12..40 {
            hours.note(n * HOUR, &totals(n, 6));
        }
        let day = hours.note(39 * HOUR, &totals(50, 6));
        assert_eq!((day.len(), day[0].start / HOUR), (24, 16));
        assert_eq!(day.iter().map(HourReport::queries).sum::<u64>(), 50 - 16);
        // The clock is set far ahead, and back.
        for hour in [9000, 40] {
            let day = hours.note(hour * HOUR, &totals(50, 6));
            assert_eq!(day.iter().map(|report| report.start / HOUR).collect::<Vec<_>>(), [hour]);
        }
    }
}
