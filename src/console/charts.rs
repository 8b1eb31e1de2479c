//! Charts of the last day: queries by source, response times, the cache, and traffic with peers.
//!
//! The daemon keeps these counts only in memory, and records no names or client addresses for them.

pub(super) mod carriers;
mod plot;

use djdns_api::report::{day::HourReport, running::Stats};
use djdns_base::{time::Timestamp, util::plural::size};
use djdns_client::{Client, Result};
use maud::{Html, html};
use plot::{Chart, ChartUnit, Series};

use super::{
    Console, ConsoleView,
    markup::{StatusTone, format_count, format_number},
    ui::{self, Icon, equivalent_command},
};

const HOUR: u64 = 3600;
const HOURS_SHOWN: u64 = 24;
const NO_VALUE_TEXT: &str = "–";

/// The sources of responses as people know them: label, colour, and the daemon's words.
const SOURCES: [(&str, u8, &[&str]); 6] = [
    ("Pages", 1, &["page"]),
    ("Cache", 2, &["cache", "stale"]),
    ("Internet", 3, &["forwarded"]),
    ("Local names", 4, &["override", "special"]),
    ("Blocked", 5, &["blocked"]),
    ("Failed", 6, &["failed", "none"]),
];
/// The sources for names outside the pages that the cache has answered, and that it has not.
const CACHE_HIT_SOURCES: &[&str] = &["cache", "stale"];
const CACHE_MISS_SOURCES: &[&str] = &["forwarded", "failed"];

/// The last 24 hours.
pub(crate) struct LastDayStats {
    starts: Vec<u64>,
    reports: Vec<HourReport>,
}

impl LastDayStats {
    pub(crate) fn load(client: &mut Client, now: Timestamp) -> Result<LastDayStats> {
        let reports = client.hourly_stats()?;
        let newest = reports.last().map_or(now.0 / HOUR * HOUR, |hour| hour.start);
        let starts = (0..HOURS_SHOWN).rev().map(|ago| newest.saturating_sub(ago * HOUR)).collect();
        Ok(LastDayStats { starts, reports })
    }

    fn build_series(
        &self,
        label: &'static str,
        colour: u8,
        value: &dyn Fn(&HourReport) -> Option<f64>,
    ) -> Series {
        let of =
            |start: &u64| self.reports.iter().find(|hour| hour.start == *start).and_then(value);
        Series { label, colour, values: self.starts.iter().map(of).collect() }
    }

    fn sum(&self, value: &dyn Fn(&HourReport) -> u64) -> u64 {
        self.reports.iter().map(value).sum()
    }

    fn build_chart(
        &self,
        caption: &'static str,
        unit: ChartUnit,
        series: Vec<Series>,
    ) -> Chart<'_> {
        Chart { caption, unit, hours: &self.starts, series }
    }

    pub(crate) fn queries_chart(&self) -> Chart<'_> {
        // The other sources appear once they have answered.
        let is_shown = |(n, (.., words)): &(usize, (&str, u8, &[&str]))| {
            *n < 3 || self.sum(&|hour| hour.count_responses(words)) > 0
        };
        let series =
            SOURCES.into_iter().enumerate().filter(is_shown).map(|(_, (label, colour, words))| {
                self.build_series(label, colour, &|hour| Some(hour.count_responses(words) as f64))
            });
        self.build_chart("Queries per hour", ChartUnit::Queries, series.collect())
    }

    fn latency_chart(&self) -> Chart<'_> {
        let series = (0..3).map(|n| {
            let (label, colour, _) = SOURCES[n];
            self.build_series(label, colour, &|hour| {
                ratio(hour.latencies[n].microseconds, hour.latencies[n].count)
            })
        });
        self.build_chart("Average time to respond", ChartUnit::Microseconds, series.collect())
    }

    fn cache_chart(&self) -> Chart<'_> {
        let series = self.build_series("From the cache", 2, &|hour| {
            hit_rate(
                hour.count_responses(CACHE_HIT_SOURCES),
                hour.count_responses(CACHE_MISS_SOURCES),
            )
        });
        self.build_chart(
            "Share of internet names answered from the cache",
            ChartUnit::Percent,
            vec![series],
        )
    }

    fn traffic_chart(&self) -> Chart<'_> {
        let received = self.build_series("Received", 1, &|hour| Some(hour.received_bytes as f64));
        let sent = self.build_series("Sent", 4, &|hour| Some(hour.sent_bytes as f64));
        self.build_chart("Data per hour", ChartUnit::Bytes, vec![received, sent])
    }

    pub(crate) fn count_queries(&self) -> u64 {
        self.sum(&HourReport::count_queries)
    }

    pub(crate) fn count_blocked(&self) -> u64 {
        self.sum(&|hour| hour.count_outcomes(&[djdns_api::queries::QueryOutcome::Blocked]))
    }

    /// The number of all queries, and of those of each source. Failures are shown once there are any.
    pub(crate) fn render_counts_by_source(&self) -> Html {
        html! {
            div .stats .source-counts {
                (ui::stat_figure("Queries", &format_number(self.count_queries())))
                @for (label, _, sources) in SOURCES {
                    @let count = self.sum(&|hour| hour.count_responses(sources));
                    @if count > 0 || !sources.contains(&"failed") { (ui::stat_figure(label, &format_number(count))) }
                }
            }
        }
    }

    fn render_key_figures(&self) -> Html {
        let microseconds =
            self.sum(&|hour| hour.latencies.iter().map(|latency| latency.microseconds).sum());
        let responses = self.sum(&|hour| hour.latencies.iter().map(|latency| latency.count).sum());
        let hits = hit_rate(
            self.sum(&|hour| hour.count_responses(CACHE_HIT_SOURCES)),
            self.sum(&|hour| hour.count_responses(CACHE_MISS_SOURCES)),
        );
        let traffic = self.sum(&|hour| hour.received_bytes + hour.sent_bytes);
        let shown = |unit: ChartUnit, value: Option<f64>| {
            value.map_or(NO_VALUE_TEXT.to_owned(), |value| unit.format(value))
        };
        html! {
            div .stats {
                (ui::stat_figure("Queries", &format_number(self.count_queries())))
                (ui::stat_figure("Average response", &shown(ChartUnit::Microseconds, ratio(microseconds, responses))))
                (ui::stat_figure("Cache hits", &shown(ChartUnit::Percent, hits)))
                (ui::stat_figure("Traffic with peers", &ChartUnit::Bytes.format(traffic as f64)))
            }
        }
    }
}

fn ratio(sum: u64, count: u64) -> Option<f64> {
    (count > 0).then(|| sum as f64 / count as f64)
}

fn hit_rate(hits: u64, misses: u64) -> Option<f64> {
    ratio(100 * hits, hits + misses)
}

/// A short time, such as "12 ms".
pub(crate) fn format_seconds(seconds: f64) -> String {
    ChartUnit::Microseconds.format(seconds * 1e6)
}

/// The tabs of the views about the network.
pub(crate) fn render_network_tabs(is_charts: bool) -> Html {
    ui::tabs(
        "Network",
        &[("peers".to_owned(), "Machines", !is_charts), ("charts".to_owned(), "Charts", is_charts)],
    )
}

pub(crate) fn view(console: &mut Console<'_>) -> Result<ConsoleView> {
    let content = if console.client.daemon_runs()? {
        let stats = console.client.stats_report()?;
        render_charts(&LastDayStats::load(console.client, console.now)?, &stats, console.now)
    } else {
        ui::empty_state(
            Icon::Chart,
            "djdns is not running",
            "It counts queries and traffic while it runs.",
            html! { a .button href="./" { "Go to Home" } },
        )
    };

    let main = html! { (ui::page_header("Network", html! {}, html! {})) (render_network_tabs(true)) (content) };
    Ok(ConsoleView::new("Charts", main))
}

fn render_charts(day: &LastDayStats, stats: &Stats, now: Timestamp) -> Html {
    let card = |title: &str, aside: String, chart: Chart<'_>| {
        ui::card(
            title,
            html! { span .dim .small { (aside) } },
            html! { (chart.render_figure()) (chart.render_table()) },
        )
    };
    let started = stats.started;
    let since = if now.since(started).as_secs() < HOURS_SHOWN * HOUR {
        format!("Counted since djdns started {}", started.format_ago(now))
    } else {
        "The last 24 hours".to_owned()
    };
    let cache = &stats.forwarding;
    let cached = format!(
        "Holds {}, {}",
        format_count(cache.cache_entries as usize, "response"),
        size(cache.cache_bytes)
    );
    let peers = stats.peers.as_ref().map_or("Peers are off".to_owned(), |peers| {
        format!("{} connected", format_count(peers.connected as usize, "peer"))
    });
    html! {
        (day.render_key_figures())
        @if day.count_queries() == 0 {
            (ui::notice(StatusTone::Dim, "No queries yet", html! {
                p { "Queries arrive once this machine or other devices use djdns as their resolver. " a href="./" { "Home" } " shows how." }
            }))
        }
        (card("Traffic with peers", peers, day.traffic_chart()))
        div .charts {
            (card("Response time", since, day.latency_chart()))
            (card("Cache", cached, day.cache_chart()))
        }
        (equivalent_command(&["stats"]))
    }
}
