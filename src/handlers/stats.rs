//! The answer to `djdns stats`, which is also the source of the metrics.

use std::sync::atomic::{AtomicU64, Ordering};

use djdns_api::report::running::{
    Bucket, ContentStats, ForwardingCounts, HourStats, PageStats, Queries, Stats, Times,
};
use djdns_dns::{
    counters,
    counters::{BOUNDS, CounterSnapshot},
};
use djdns_governance::Governance;
use djdns_node::Node;
use djdns_os::process;
use djdns_peers::{PeersService, content::TransferCounters};

use super::{hooks::HandlerFeature, status::in_order};
use djdns_daemon::{handle::DaemonHandle, hours};

/// Collects all counters.
pub(crate) fn collect_stats(node: &Node, running: &DaemonHandle) -> Stats {
    let counted = running.witness.counted();
    let day = hours::report_last_day(running, node.now());
    let hours = day
        .iter()
        .map(|hour| HourStats { start: hour.start, queries: hour.count_queries() })
        .collect();
    let of_day = |word: &str| day.iter().map(|hour| hour.count_responses(&[word])).sum::<u64>();
    let day_sources =
        counted.sources.iter().map(|(word, _)| ((*word).to_owned(), of_day(word))).collect();
    let now = node.now();
    let started = node.started_at();
    Stats {
        version: env!("CARGO_PKG_VERSION").to_owned(),
        process: std::process::id(),
        started,
        uptime_seconds: now.saturating_sub(started.0),
        memory_bytes: process::resident_bytes(),
        queries: query_stats(&counted),
        forwarding: forwarding_stats(running),
        upstreams: running.upstreams().all,
        peers: running.peers().map(PeersService::stats),
        mirrors: running.notifier().and_then(|notifier| notifier.numbers()),
        pages: in_order(node).iter().map(page_stats).collect(),
        content: content_stats(node, running.peers()),
        hours,
        day_sources,
    }
}

fn content_stats(node: &Node, peers: Option<&PeersService>) -> ContentStats {
    let counts = peers.map(|peers| &peers.transfers().counts);
    let count = |of: fn(&TransferCounters) -> &AtomicU64| {
        counts.map_or(0, |counts| of(counts).load(Ordering::Relaxed))
    };
    let mut stats = ContentStats {
        tracks: 0,
        held_bytes: node.content().map_or(0, |store| store.room().0),
        downloaded_bytes: count(|counts| &counts.downloaded),
        uploaded_bytes: count(|counts| &counts.uploaded),
        retrieval_seconds: count(|counts| &counts.retrieval) as f64 / 1000.0,
        peer_discovery_seconds: count(|counts| &counts.discovery) as f64 / 1000.0,
    };
    for feature in node.feature_list().parts::<dyn HandlerFeature>() {
        feature.complete_stats(node, &mut stats);
    }
    stats
}

fn query_stats(counted: &CounterSnapshot) -> Queries {
    let named = |list: &[(&'static str, u64)]| {
        list.iter().map(|(word, count)| ((*word).to_owned(), *count)).collect()
    };
    Queries {
        transports: named(&counted.transports),
        rcodes: counted.rcodes.iter().cloned().collect(),
        sources: named(&counted.sources),
        truncated: counted.truncated,
        silent: counted.silent,
        overloaded: counted.overloaded,
        here: latency_stats(&counted.here),
        cache: latency_stats(&counted.cache),
        upstream: latency_stats(&counted.upstream),
    }
}

fn latency_stats(times: &counters::Times) -> Times {
    let bounds = BOUNDS.iter().map(|bound| Some(bound.as_secs_f64())).chain([None]);
    let bucket =
        |(at_most_seconds, count): (Option<f64>, &u64)| Bucket { at_most_seconds, count: *count };
    Times {
        count: times.buckets.iter().sum(),
        sum_seconds: times.sum.as_secs_f64(),
        buckets: bounds.zip(&times.buckets).map(bucket).collect(),
    }
}

fn forwarding_stats(running: &DaemonHandle) -> ForwardingCounts {
    let counters = running.forward().counters();
    let get = |number: &AtomicU64| number.load(Ordering::Relaxed);
    let (entries, bytes) = running.forward().cache_size();
    ForwardingCounts {
        cache_hits: get(&counters.hits),
        cache_misses: get(&counters.misses),
        stale: get(&counters.stale),
        failures: get(&counters.failures),
        coalesced: get(&counters.coalesced),
        prefetched: get(&counters.prefetched),
        cache_entries: entries as u64,
        cache_bytes: bytes as u64,
    }
}

fn page_stats(governance: &Governance) -> PageStats {
    let page = governance.page();
    PageStats {
        name: page.name().clone(),
        page_id: page.id(),
        height: page.height(),
        entries: page.entry_count() as u64,
        open_operations: governance.proposals().count() as u64,
    }
}
