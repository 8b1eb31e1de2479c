//! Counts queries, their latency and the traffic with peers by hour, for the last day.
//!
//! It only copies counters that exist anyway, once an hour.

use std::{collections::VecDeque, sync::Mutex};

use djdns_api::report::day::HourReport;
use djdns_base::util::mutex::lock;

pub(super) const HOUR_SECONDS: u64 = 3600;
/// Hours that are kept.
const RETAINED_HOURS: u64 = 24;

/// The totals as they were at the start of each hour.
#[derive(Debug, Default)]
pub struct HourlyTotals(Mutex<VecDeque<HourReport>>);

impl HourlyTotals {
    /// Notes the totals, unless this hour has begun already. Returns the counts of each hour, oldest first.
    pub(super) fn record_totals(&self, now: u64, totals: &HourReport) -> Vec<HourReport> {
        let start = now - now % HOUR_SECONDS;
        let mut marks = lock(&self.0);
        // Hours in the future or long ago were counted under a wrong date.
        marks.retain(|mark| {
            mark.start <= start && start - mark.start < RETAINED_HOURS * HOUR_SECONDS
        });
        if marks.back().is_none_or(|mark| mark.start < start) {
            marks.push_back(HourReport { start, ..totals.clone() });
        }
        let ends = marks.iter().skip(1).chain([totals]);
        marks.iter().zip(ends).map(|(mark, end)| mark.delta_to(end)).collect()
    }
}

#[cfg(test)]
mod tests {
    use djdns_api::report::day::LatencyTotal;

    use super::*;

    #[test]
    fn a_day_has_the_queries_of_its_hours() {
        let hours = HourlyTotals::default();
        let totals = |page: u64, cache| HourReport {
            sources: [("page".to_owned(), page), ("cache".to_owned(), cache)].into(),
            latencies: [LatencyTotal { count: page, microseconds: 7 * page }; 3],
            sent_bytes: 100 * cache,
            ..HourReport::default()
        };
        hours.record_totals(10 * HOUR_SECONDS + 5, &totals(0, 0));
        hours.record_totals(11 * HOUR_SECONDS, &totals(3, 4));
        hours.record_totals(11 * HOUR_SECONDS + 9, &totals(5, 4));
        let day = hours.record_totals(11 * HOUR_SECONDS + 10, &totals(5, 6));
        let expect = [(10, totals(3, 4)), (11, totals(2, 2))];
        assert_eq!(
            day,
            expect.map(|(hour, counts)| HourReport { start: hour * HOUR_SECONDS, ..counts })
        );
        for n in 12..40 {
            hours.record_totals(n * HOUR_SECONDS, &totals(n, 6));
        }
        let day = hours.record_totals(39 * HOUR_SECONDS, &totals(50, 6));
        assert_eq!((day.len(), day[0].start / HOUR_SECONDS), (24, 16));
        assert_eq!(day.iter().map(HourReport::count_queries).sum::<u64>(), 50 - 16);
        // The clock is set far ahead, and back.
        for hour in [9000, 40] {
            let day = hours.record_totals(hour * HOUR_SECONDS, &totals(50, 6));
            assert_eq!(
                day.iter().map(|report| report.start / HOUR_SECONDS).collect::<Vec<_>>(),
                [hour]
            );
        }
    }
}
