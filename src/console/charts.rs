//! Charts of the last day: queries by source, response times, the cache, and traffic with peers.

pub(super) mod carriers;
mod plot;

use maud::{Markup, html};
use plot::{Chart, Series, Unit};

use super::{
    Console, View,
    markup::{Tone, counted, number, plain},
    ui::{self, Icon, command},
};
use crate::{
    api::report::{
        day::HourReport,
        running::{Stats, UpstreamReport},
    },
    client::{Client, Result},
    time::Timestamp,
    util::plural::size,
};

const HOUR: u64 = 3600;
const HOURS_SHOWN: u64 = 24;
const NONE: &str = "–";

/// The sources of responses as people know them: label, colour, and the daemon's words.
const SOURCES: [(&str, u8, &[&str]); 5] = [
    ("Pages", 1, &["page"]),
    ("Cache", 2, &["cache", "stale"]),
    ("Internet", 3, &["forwarded"]),
    ("Local rules", 4, &["override", "special"]),
    ("Failed", 5, &["failed", "none"]),
];
/// The sources for names outside the pages that the cache has answered, and that it has not.
const HITS: &[&str] = &["cache", "stale"];
const MISSES: &[&str] = &["forwarded", "failed"];

/// The last 24 hours.
struct Day {
    starts: Vec<u64>,
    reports: Vec<HourReport>,
}

impl Day {
    fn load(client: &mut Client, now: Timestamp) -> Result<Day> {
        let reports = client.hourly_stats()?;
        let newest = reports.last().map_or(now.0 / HOUR * HOUR, |hour| hour.start);
        let starts = (0..HOURS_SHOWN).rev().map(|ago| newest.saturating_sub(ago * HOUR)).collect();
        Ok(Day { starts, reports })
    }

    fn series(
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

    fn chart(&self, caption: &'static str, unit: Unit, series: Vec<Series>) -> Chart<'_> {
        Chart { caption, unit, hours: &self.starts, series }
    }

    fn queries(&self) -> Chart<'_> {
        // The two rare sources appear once they have answered.
        let is_shown = |(n, (.., words)): &(usize, (&str, u8, &[&str]))| {
            *n < 3 || self.sum(&|hour| hour.count_responses(words)) > 0
        };
        let series =
            SOURCES.into_iter().enumerate().filter(is_shown).map(|(_, (label, colour, words))| {
                self.series(label, colour, &|hour| Some(hour.count_responses(words) as f64))
            });
        self.chart("Queries per hour", Unit::Queries, series.collect())
    }

    fn latency(&self) -> Chart<'_> {
        let series = (0..3).map(|n| {
            let (label, colour, _) = SOURCES[n];
            self.series(label, colour, &|hour| {
                ratio(hour.latencies[n].microseconds, hour.latencies[n].count)
            })
        });
        self.chart("Average time to respond", Unit::Microseconds, series.collect())
    }

    fn cache(&self) -> Chart<'_> {
        let series = self.series("From the cache", 2, &|hour| {
            hit_rate(hour.count_responses(HITS), hour.count_responses(MISSES))
        });
        self.chart("Share of internet names answered from the cache", Unit::Percent, vec![series])
    }

    fn traffic(&self) -> Chart<'_> {
        let received = self.series("Received", 1, &|hour| Some(hour.received_bytes as f64));
        let sent = self.series("Sent", 4, &|hour| Some(hour.sent_bytes as f64));
        self.chart("Data per hour", Unit::Bytes, vec![received, sent])
    }

    fn figures(&self) -> Markup {
        let microseconds =
            self.sum(&|hour| hour.latencies.iter().map(|latency| latency.microseconds).sum());
        let responses = self.sum(&|hour| hour.latencies.iter().map(|latency| latency.count).sum());
        let hits = hit_rate(
            self.sum(&|hour| hour.count_responses(HITS)),
            self.sum(&|hour| hour.count_responses(MISSES)),
        );
        let traffic = self.sum(&|hour| hour.received_bytes + hour.sent_bytes);
        let shown = |unit: Unit, value: Option<f64>| {
            value.map_or(NONE.to_owned(), |value| unit.format(value))
        };
        html! {
            div .stats {
                (ui::stat("Queries", &number(self.sum(&HourReport::count_queries))))
                (ui::stat("Average response", &shown(Unit::Microseconds, ratio(microseconds, responses))))
                (ui::stat("Cache hits", &shown(Unit::Percent, hits)))
                (ui::stat("Traffic with peers", &Unit::Bytes.format(traffic as f64)))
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

/// The tabs of the views about the network.
pub(crate) fn tabs(is_charts: bool) -> Markup {
    ui::tabs(
        "Network",
        &[("peers".to_owned(), "Machines", !is_charts), ("charts".to_owned(), "Charts", is_charts)],
    )
}

/// A card with the queries of the last day. Empty without a daemon.
pub(crate) fn summary(console: &mut Console<'_>) -> Markup {
    let now = console.now;
    let day = console.load(|client| match client.daemon_runs()? {
        true => Day::load(client, now).map(Some),
        false => Ok(None),
    });
    let Some(day) = day else { return html! {} };

    let queries = day.sum(&HourReport::count_queries);
    let body = html! {
        p { span .figure { (number(queries)) } span .dim { " in the last 24 hours" } }
        @if queries > 0 { div .compact { (day.queries().figure()) } }
    };
    ui::card("Queries", html! { a href="charts" { "All charts" } }, body)
}

pub(crate) fn view(console: &mut Console<'_>) -> Result<View> {
    let content = if console.client.daemon_runs()? {
        let stats = console.client.stats_report()?;
        charts(&Day::load(console.client, console.now)?, &stats, console.now)
    } else {
        ui::empty(
            Icon::Chart,
            "djdns is not running",
            "It counts queries and traffic while it runs.",
            html! { a .button href="./" { "Go to Home" } },
        )
    };

    let main = html! { (ui::page_header("Network", html! {}, html! {})) (tabs(true)) (content) };
    Ok(View::new("Charts", main))
}

fn charts(day: &Day, stats: &Stats, now: Timestamp) -> Markup {
    let card = |title: &str, aside: String, chart: Chart<'_>| {
        ui::card(
            title,
            html! { span .dim .small { (aside) } },
            html! { (chart.figure()) (chart.table()) },
        )
    };
    let started = Timestamp(stats.started);
    let since = if now.since(started).as_secs() < HOURS_SHOWN * HOUR {
        format!("Counted since djdns started {}", started.ago(now))
    } else {
        "The last 24 hours".to_owned()
    };
    let cache = &stats.forwarding;
    let cached = format!(
        "Holds {}, {}",
        counted(cache.cache_entries as usize, "response"),
        size(cache.cache_bytes)
    );
    let peers = stats.peers.as_ref().map_or("Peers are off".to_owned(), |peers| {
        format!("{} connected", counted(peers.connected as usize, "peer"))
    });
    html! {
        (day.figures())
        @if day.sum(&HourReport::count_queries) == 0 {
            (ui::notice(Tone::Dim, "No queries yet", html! {
                p { "Queries arrive once this machine or other devices use djdns as their resolver. " a href="./" { "Home" } " shows how." }
            }))
        }
        (card("Queries by source", since, day.queries()))
        div .charts {
            (card("Response time", String::new(), day.latency()))
            (card("Cache", cached, day.cache()))
            (card("Traffic with peers", peers, day.traffic()))
            (upstreams(&stats.upstreams))
        }
        (command(&["stats"]))
    }
}

fn upstreams(upstreams: &[UpstreamReport]) -> Markup {
    let state = |upstream: &UpstreamReport| match (upstream.failures, upstream.round_trip_seconds) {
        (0, Some(seconds)) => ui::status(Tone::Good, &Unit::Microseconds.format(seconds * 1e6)),
        (0, None) => ui::status(Tone::Dim, "Not queried yet"),
        (failures, _) => {
            ui::status(Tone::Bad, &format!("{} in a row", counted(failures as usize, "failure")))
        }
    };
    let body = html! {
        @if upstreams.is_empty() {
            (ui::notice(Tone::Dim, "No upstream resolver is known", html! { p { "Names outside the pages do not resolve." } }))
        } @else {
            p .dim { "djdns forwards queries for internet names to these servers." }
            ul .rows {
                @for one in upstreams {
                    @let error = html! { @if let Some(error) = one.last_error.as_ref().filter(|_| one.failures > 0) { (plain(error)) } };
                    (ui::row(ui::tile(Icon::Globe, Tone::Dim), plain(&one.upstream), error, state(one)))
                }
            }
        }
    };
    ui::card("Upstream resolvers", html! {}, body)
}
