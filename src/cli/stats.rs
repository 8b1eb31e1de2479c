//! `djdns stats`: counters of the running daemon.

use std::collections::BTreeMap;

use crate::json::contract::prints;
use clap::Args;
use djdns_api::report::running::Stats;
use djdns_api::report::running::{
    ContentStats, ForwardingCounts, MirrorStats, PeerStats, Queries, Stats as Report, Times,
    UpstreamReport,
};
pub(super) use djdns_base::util::plural::size;
use djdns_base::{time::since, util::plural::format_count};
use djdns_client::Result;

use super::{
    context::CommandContext,
    output::{self, TerminalStyle, TextColor},
    table::{TextTable, number_cell, text_cell},
};

/// Show counters of the running daemon: queries, cache, upstream resolvers, peers.
///
/// Counting starts with the daemon. Nothing is counted by name or by client. Prometheus finds the same
/// numbers at /metrics on the HTTP port.
#[derive(Args)]
#[command(after_help = "EXAMPLE\n  djdns stats --json")]
#[command(add = prints::<Stats>())]
pub(crate) struct StatsCommand {}

impl StatsCommand {
    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        let stats = context.stats_report()?;
        if context.json {
            return output::print_json(&stats);
        }
        let text = render(&stats, context.style);
        context.print_paged(&text)
    }
}

fn render(stats: &Report, style: TerminalStyle) -> String {
    let mut out = format!(
        "process {}, since {}{}\n",
        stats.process,
        since(stats.started.0, stats.started.0.saturating_add(stats.uptime_seconds)),
        stats.memory_bytes.map_or_else(String::new, |bytes| format!("; {}", size(bytes))),
    );
    let queries = &stats.queries;
    let of = |counted: &BTreeMap<String, u64>, word: &str| counted.get(word).copied().unwrap_or(0);
    let transport = |word| of(&queries.transports, word);
    let encrypted = [("by DoT", "dot"), ("by DoH", "doh"), ("by DoQ", "doq")];
    let encrypted = encrypted.map(|(what, word)| (what.to_owned(), transport(word)));
    let mut rows =
        vec![("over UDP".to_owned(), transport("udp")), ("over TCP".to_owned(), transport("tcp"))];
    rows.extend(encrypted.into_iter().filter(|(_, count)| *count > 0));
    rows.extend([
        ("too long for UDP, client told to use TCP".to_owned(), queries.truncated),
        ("refused, too many queries pending".to_owned(), queries.overloaded),
        ("ignored, not a DNS query".to_owned(), queries.silent),
    ]);
    out += &render_section("queries", &rows, style);
    let rcodes = queries.rcodes.iter().filter(|(_, count)| **count > 0);
    let rcodes: Vec<_> = rcodes.map(|(rcode, count)| (rcode.clone(), *count)).collect();
    out += &render_section("answers", &rcodes, style);
    let sources = ANSWER_SOURCES.map(|(word, what)| (what.to_owned(), of(&queries.sources, word)));
    out += &render_section("answers came from", &sources, style);
    out += &render_response_times(queries, style);
    out += &render_forwarding(stats, style);
    out += &render_upstreams(&stats.upstreams, style);
    out += &stats.peers.as_ref().map_or_else(String::new, |numbers| render_peers(numbers, style));
    out += &stats
        .mirrors
        .as_ref()
        .map_or_else(String::new, |numbers| render_zone_transfers(numbers, style));
    out += &render_music_traffic(&stats.content, style);
    out + &render_pages(stats, style)
}

/// The bytes sent and received of the tracks that pages list; empty if they list none.
fn render_music_traffic(content: &ContentStats, style: TerminalStyle) -> String {
    if content.tracks == 0 {
        return String::new();
    }
    let [here, received, sent] =
        [content.held_bytes, content.downloaded_bytes, content.uploaded_bytes].map(size);
    let tracks = format_count(content.tracks, "track");
    render_heading("music", style)
        + &format!("  {tracks}; {here} stored, {received} received, {sent} sent\n")
}

/// The sources of answers, in the order in which they are tried.
const ANSWER_SOURCES: [(&str, &str); 9] = [
    ("page", "pages"),
    ("special", "special names"),
    ("override", "local names and the hosts file"),
    ("blocked", "a block: yours, or a list's"),
    ("cache", "the cache"),
    ("forwarded", "an upstream resolver"),
    ("stale", "the cache, expired: no upstream responded"),
    ("failed", "nowhere: no upstream responded (SERVFAIL)"),
    ("none", "nowhere: the query was refused"),
];

fn render_heading(title: &str, style: TerminalStyle) -> String {
    format!("\n{}\n", style.paint(TextColor::Bold, title))
}

/// A title with rows of words and numbers; empty if there are no rows.
fn render_section(title: &str, rows: &[(String, u64)], style: TerminalStyle) -> String {
    if rows.is_empty() {
        return String::new();
    }
    let mut table = TextTable::new(["", "", ""]);
    for (what, count) in rows {
        table.add_row([text_cell(""), text_cell(what), number_cell(count)]);
    }
    render_heading(title, style) + &table.render(style)
}

fn render_response_times(queries: &Queries, style: TerminalStyle) -> String {
    let mut table = TextTable::new(["", "ANSWERED", "MEDIAN", "99 %", "AVERAGE"]);
    let rows = [
        ("from pages and this machine", &queries.here),
        ("from the cache", &queries.cache),
        ("from an upstream resolver", &queries.upstream),
    ];
    for (what, times) in rows {
        if times.count == 0 {
            continue;
        }
        let within = |per_mille| match times.within(per_mille) {
            Some(seconds) => format!("<= {}", format_duration(seconds)),
            None => format!("> {}", format_duration(largest_bucket_seconds(times))),
        };
        let average = format_duration(times.sum_seconds / times.count as f64);
        let what = text_cell(format!("  {what}"));
        table.add_row([
            what,
            number_cell(times.count),
            number_cell(within(500)),
            number_cell(within(990)),
            number_cell(average),
        ]);
    }
    let shown = table.render(style);
    if shown.is_empty() { shown } else { render_heading("response time", style) + &shown }
}

fn largest_bucket_seconds(times: &Times) -> f64 {
    times.buckets.iter().rev().find_map(|bucket| bucket.at_most_seconds).unwrap_or(0.0)
}

fn render_forwarding(stats: &Report, style: TerminalStyle) -> String {
    let numbers = &stats.forwarding;
    let kept = format!("answers now in the cache, about {}", size(numbers.cache_bytes));
    let rows = [
        ("answered from the cache".to_owned(), numbers.cache_hits),
        ("sent to an upstream resolver".to_owned(), numbers.cache_misses),
        ("merged with an identical query".to_owned(), numbers.coalesced),
        ("refreshed before they expired".to_owned(), numbers.prefetched),
        ("answered with expired records".to_owned(), numbers.stale),
        ("failed, no upstream responded".to_owned(), numbers.failures),
        (kept, numbers.cache_entries),
    ];
    let shown = render_section("names outside the pages", &rows, style);
    let title = render_heading("names outside the pages", style);
    let rows = shown.strip_prefix(&title).unwrap_or(&shown);
    format!(
        "{title}  including `djdns resolve` and refreshes{}\n{rows}",
        format_cache_hit_rate(numbers)
    )
}

/// The hit rate of the cache.
fn format_cache_hit_rate(numbers: &ForwardingCounts) -> String {
    let asked = numbers.cache_hits.saturating_add(numbers.cache_misses);
    let percent = numbers.cache_hits.saturating_mul(100).checked_div(asked);
    percent.map_or_else(String::new, |percent| format!("; {percent} % were in the cache"))
}

fn render_upstreams(upstreams: &[UpstreamReport], style: TerminalStyle) -> String {
    let mut table = TextTable::new(["UPSTREAM", "ROUND TRIP", "FAILURES IN A ROW", ""]);
    for upstream in upstreams {
        let round_trip = upstream.round_trip_seconds.map_or("not yet".to_owned(), format_duration);
        let looped = || "it forwards queries back to djdns".to_owned();
        let error = upstream.looped.then(looped).or_else(|| upstream.last_error.clone());
        let error = error.unwrap_or_default();
        let failures = number_cell(upstream.failures);
        table.add_row([
            text_cell(&upstream.upstream),
            number_cell(round_trip),
            failures,
            text_cell(error),
        ]);
    }
    let shown = table.render(style);
    if shown.is_empty() { shown } else { format!("\n{shown}") }
}

fn render_peers(numbers: &PeerStats, style: TerminalStyle) -> String {
    let came = size(numbers.bytes_in);
    let went = size(numbers.bytes_out);
    let connected = numbers.connected;
    let words = format!("  {connected} connected; {came} received, {went} sent\n");
    render_heading("peers", style) + &words
}

/// Zone transfers to secondaries by result, without results that never happened.
fn render_zone_transfers(numbers: &MirrorStats, style: TerminalStyle) -> String {
    let of = |counted: &BTreeMap<String, u64>, word: &str| counted.get(word).copied().unwrap_or(0);
    let answered =
        TRANSFER_RESULTS.map(|(word, what)| (what.to_owned(), of(&numbers.transfers, word)));
    let refused = TRANSFER_REFUSALS
        .map(|(word, why)| (format!("refused: {why}"), of(&numbers.refused, word)));
    let rows: Vec<_> =
        answered.into_iter().chain(refused).filter(|(_, count)| *count > 0).collect();
    let notified = numbers.mirrors.len();
    let words = format!("  {notified} notified of changes; {} sent\n", size(numbers.sent_bytes));
    let title = render_heading("secondaries", style);
    let shown = render_section("secondaries", &rows, style);
    format!("{title}{words}{}", shown.strip_prefix(&title).unwrap_or(&shown))
}

/// Results of transfers that were answered.
const TRANSFER_RESULTS: [(&str, &str); 5] = [
    ("axfr", "whole pages (AXFR)"),
    ("ixfr", "changes (IXFR)"),
    ("ixfr-whole", "whole pages instead of changes (IXFR)"),
    ("soa", "nothing new, only the serial"),
    ("broken-off", "aborted by the secondary"),
];

/// Reasons why transfers were refused.
const TRANSFER_REFUSALS: [(&str, &str); 10] = [
    ("not-allowed", "the address is not in `allow`"),
    ("unsigned", "not signed"),
    ("other-secret", "wrong secret (BADSIG)"),
    ("unknown-key", "unknown key (BADKEY)"),
    ("other-algorithm", "wrong algorithm (BADKEY)"),
    ("other-time", "clocks differ too much (BADTIME)"),
    ("shortened", "signature too short (BADTRUNC)"),
    ("malformed", "malformed (FORMERR)"),
    ("no-page", "no page of that name"),
    ("busy", "too many concurrent transfers"),
];

fn render_pages(stats: &Report, style: TerminalStyle) -> String {
    let mut table = TextTable::new(["PAGE", "ENTRIES", "PROPOSALS"]);
    for page in &stats.pages {
        table.add_row([
            text_cell(&page.name),
            number_cell(page.entries),
            number_cell(page.open_operations),
        ]);
    }
    let shown = table.render(style);
    if shown.is_empty() { shown } else { format!("\n{shown}") }
}

/// A duration in µs, ms or s.
fn format_duration(seconds: f64) -> String {
    match seconds {
        s if s < 0.001 => format!("{:.0} µs", s * 1e6),
        s if s < 1.0 => format!("{:.1} ms", s * 1e3),
        s => format!("{s:.1} s"),
    }
}

#[cfg(test)]
mod tests {
    use djdns_api::report::running::{Bucket, PageStats};
    use djdns_base::{id::Id, time::Timestamp};
    use djdns_diagnostics::transfer_refusal::Refusal;
    use djdns_dns::transfer::metrics::End;
    use djdns_page::name::Name;

    use super::*;

    fn counted(rows: &[(&str, u64)]) -> BTreeMap<String, u64> {
        rows.iter().map(|(word, count)| ((*word).to_owned(), *count)).collect()
    }

    #[test]
    fn every_result_of_a_transfer_has_its_words() {
        assert_eq!(TRANSFER_RESULTS.map(|(word, _)| word), End::WORDS);
        assert_eq!(TRANSFER_REFUSALS.map(|(word, _)| word), Refusal::WORDS);
    }

    #[test]
    fn every_source_of_an_answer_has_its_words() {
        for source in djdns_dns::Source::ALL {
            assert!(ANSWER_SOURCES.iter().any(|(word, _)| *word == source.word()), "{source:?}");
        }
    }

    #[test]
    fn counters_are_shown_in_aligned_tables() {
        let bucket = |at_most_seconds, count| Bucket { at_most_seconds, count };
        let buckets = vec![bucket(Some(0.0001), 6), bucket(Some(0.0025), 4), bucket(None, 0)];
        let stats = Report {
            hours: Vec::new(),
            day_sources: BTreeMap::new(),
            version: "0.1.0".into(),
            process: 7,
            started: Timestamp(1_800_000_000),
            uptime_seconds: 7200,
            memory_bytes: Some(50 * 1024 * 1024),
            queries: Queries {
                transports: counted(&[("udp", 9), ("tcp", 1)]),
                rcodes: counted(&[("NOERROR", 10), ("SERVFAIL", 0)]),
                sources: counted(&[("page", 10)]),
                truncated: 0,
                silent: 0,
                overloaded: 0,
                here: Times { count: 10, sum_seconds: 0.005, buckets },
                cache: Times::default(),
                upstream: Times::default(),
            },
            forwarding: ForwardingCounts {
                cache_hits: 2,
                cache_misses: 1,
                stale: 0,
                failures: 0,
                coalesced: 0,
                prefetched: 0,
                cache_entries: 0,
                cache_bytes: 0,
            },
            upstreams: vec![UpstreamReport {
                upstream: "192.0.2.1".into(),
                round_trip_seconds: Some(0.0123),
                failures: 0,
                failing_since: None,
                last_error: None,
                looped: false,
            }],
            peers: Some(PeerStats { connected: 2, bytes_in: 52_428_800, bytes_out: 0 }),
            mirrors: Some(MirrorStats {
                mirrors: Vec::new(),
                transfers: counted(&[("axfr", 3), ("ixfr", 0)]),
                refused: counted(&[("no-page", 2), ("busy", 0)]),
                sent_bytes: 4000,
            }),
            pages: vec![PageStats {
                name: Name::parse("ct").unwrap(),
                page_id: Id::ZERO,
                height: 3,
                entries: 12,
                open_operations: 0,
            }],
            content: ContentStats {
                tracks: 3,
                uploaded_bytes: 52_428_800,
                ..ContentStats::default()
            },
        };
        let shown = render(&stats, TerminalStyle::plain());
        for expect in [
            "process 7, since 08:00 UTC, 2 hours ago; 50 MiB\n",
            "\nqueries\n  over UDP                                  9\n",
            "\nanswers\n  NOERROR  10\n",
            "  pages                                      10\n",
            "  from pages and this machine        10  <= 100 µs  <= 2.5 ms   500 µs\n",
            "192.0.2.1     12.3 ms                  0\n",
            "ct.        12          0\n",
            "\nmusic\n  3 tracks; 0 bytes stored, 0 bytes received, 50 MiB sent\n",
            "\npeers\n  2 connected; 50 MiB received, 0 bytes sent\n",
            "\nsecondaries\n  0 notified of changes; 4000 bytes sent\n  whole pages (AXFR)             3\n  \
             refused: no page of that name  2\n",
            "and refreshes; 66 % were in the cache\n",
        ] {
            assert!(shown.contains(expect), "{expect}\n{shown}");
        }
        assert!(!shown.contains("  SERVFAIL") && !shown.contains("from an upstream"), "{shown}");
    }
}
