//! Runs a transfer for as long as its connection carries enough, by the rule of [`TransferTimeout`] (N6).

use std::{pin::Pin, time::Duration};

use djdns_base::{time::Tick, wire::transfer_timeout::TransferTimeout};
use quinn::Connection;
use tokio::time::timeout;

use crate::limits::TRANSFER_MEASURE_INTERVAL;

/// Waits for a transfer of at most `bytes_max`. `None`: it has timed out.
pub(super) async fn run_with_min_rate<F: Future>(
    connection: &Connection,
    time_limit: Duration,
    bytes_max: usize,
    mut transfer: Pin<&mut F>,
) -> Option<F::Output> {
    // The time is the sum of the waits, so that a suspended machine does not blame its peers.
    let mut now = Tick::START;
    let mut rule = TransferTimeout::new(time_limit, bytes_max, now);
    let mut counted = transferred_bytes(connection);

    loop {
        let wait = rule.remaining(now).min(TRANSFER_MEASURE_INTERVAL);
        if let Ok(output) = timeout(wait, transfer.as_mut()).await {
            return Some(output);
        }
        now += wait;

        // The sum falls when sent packets turn out to be lost.
        let carried = transferred_bytes(connection).max(counted);
        rule.on_traffic(carried - counted, now);
        counted = carried;

        if rule.remaining(now).is_zero() {
            return None;
        }
    }
}

/// Both directions count, because a request has to leave before its answer can come.
fn transferred_bytes(connection: &Connection) -> u64 {
    let stats = connection.stats();
    stats.udp_rx.bytes + stats.udp_tx.bytes.saturating_sub(stats.path.lost_bytes)
}
