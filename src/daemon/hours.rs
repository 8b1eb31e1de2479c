//! Counts queries, their latency and the traffic with peers by hour, for the last day.
//!
//! It only copies counters that exist anyway, once an hour.

use std::{
    collections::VecDeque,
    sync::{Arc, Mutex},
    time::Duration,
};

use crate::{
    api::report::day::{HourReport, Latency},
    daemon::handle::DaemonHandle,
    node::Node,
    peers::Peers,
    util::mutex::lock,
};

const HOUR: u64 = 3600;
/// Hours that are kept.
const KEPT: u64 = 24;

/// The totals as they were at the start of each hour.
#[derive(Debug, Default)]
pub struct Hours(Mutex<VecDeque<HourReport>>);

impl Hours {
    /// Notes the totals, unless this hour has begun already. Returns the counts of each hour, oldest first.
    fn note(&self, now: u64, totals: &HourReport) -> Vec<HourReport> {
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

/// The counts of each hour of the last day, oldest first. The newest hour has not ended.
pub fn day(daemon: &DaemonHandle, now: u64) -> Vec<HourReport> {
    let counted = daemon.witness.counted();
    let latencies = [&counted.here, &counted.cache, &counted.upstream].map(|times| Latency {
        count: times.buckets.iter().sum(),
        microseconds: times.sum.as_micros() as u64,
    });
    let sources =
        counted.sources.iter().map(|(word, count)| ((*word).to_owned(), *count)).collect();
    let (received_bytes, sent_bytes) = daemon.peers().map(Peers::traffic).unwrap_or_default();
    daemon.hours.note(now, &HourReport { start: 0, sources, latencies, received_bytes, sent_bytes })
}

/// Notes the counters at the start of each hour, as long as the daemon runs.
pub fn watch(node: &Arc<Node>, daemon: &Arc<DaemonHandle>) {
    let (watched, counted) = (Arc::downgrade(node), daemon.clone());
    daemon.runtime().spawn(async move {
        while let Some(node) = watched.upgrade() {
            let now = node.now();
            day(&counted, now);
            drop(node);
            tokio::time::sleep(Duration::from_secs(HOUR - now % HOUR)).await;
        }
    });
}

#[cfg(test)]
mod tests {
    use super::*;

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
            assert_eq!(day.iter().map(|one| one.start / HOUR).collect::<Vec<_>>(), [hour]);
        }
    }
}
