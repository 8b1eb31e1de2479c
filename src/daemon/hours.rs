//! Reads the daemon's counters every hour, and for each report on the last day.

use std::{sync::Arc, time::Duration};

use djdns_api::report::day::{HourReport, LatencyTotal};
use djdns_node::Node;
use djdns_peers::PeersService;

use super::{handle::DaemonHandle, hourly_counts::HOUR_SECONDS};

/// The counts of each hour of the last day, oldest first. The newest hour has not ended.
pub fn report_last_day(daemon: &DaemonHandle, now: u64) -> Vec<HourReport> {
    let counted = daemon.witness.counted();
    let latencies = [&counted.here, &counted.cache, &counted.upstream].map(|times| LatencyTotal {
        count: times.buckets.iter().sum(),
        microseconds: times.sum.as_micros() as u64,
    });
    let sources =
        counted.sources.iter().map(|(word, count)| ((*word).to_owned(), *count)).collect();
    let (received_bytes, sent_bytes) = daemon.peers().map_or_default(PeersService::traffic_bytes);
    daemon.hours.record_totals(
        now,
        &HourReport { start: 0, sources, latencies, received_bytes, sent_bytes },
    )
}

/// Notes the counters at the start of each hour, as long as the daemon runs.
pub(crate) fn sample_counters_hourly(node: &Arc<Node>, daemon: &Arc<DaemonHandle>) {
    let watched = Arc::downgrade(node);
    let counted = daemon.clone();
    daemon.runtime().spawn(async move {
        while let Some(node) = watched.upgrade() {
            let now = node.now();
            report_last_day(&counted, now);
            drop(node);
            tokio::time::sleep(Duration::from_secs(HOUR_SECONDS - now % HOUR_SECONDS)).await;
        }
    });
}
