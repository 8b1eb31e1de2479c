//! The first tab of the view DNS, and its card on Home: the counts of the last day, and a line for each part of the resolver.

use djdns_api::{block::Blocking, queries::QueryLogState};
use djdns_client::Result;
use maud::{Html, html};

use super::{
    blocking,
    parts::{DnsTab, DnsViewer},
    upstreams,
};
use crate::{
    Console,
    charts::LastDayStats,
    markup::{StatusTone, format_count, format_number},
    ui::{self, Icon},
};

pub(super) fn render_overview(console: &mut Console<'_>, viewer: &DnsViewer) -> Result<Html> {
    if !viewer.is_running {
        return Ok(html! {});
    }

    let day = LastDayStats::load(console.client, console.now)?;
    let upstreams = console.client.node_status()?.upstreams;
    let mut pause = html! {};
    let mut private_rows = html! {};
    if viewer.is_owner {
        let blocking = console.load_or_default(djdns_client::Client::blocking);
        pause = blocking::render_pause_notice(&blocking, console.now);
        private_rows = html! {
            (render_blocking_row(&blocking))
            (render_query_log_row(console.client.query_log_state()?))
        };
    }

    let chart = day.queries_chart();
    let counts = html! {
        (day.render_counts_by_source())
        @if day.count_queries() == 0 {
            p .dim { "No queries yet. They arrive once this machine or other devices use djdns as their resolver. " a href="./#machine" { "Home" } " shows how." }
        } @else { (chart.render_figure()) (chart.render_table()) }
    };
    let (tone, summary) = upstreams::summarize_upstreams(upstreams.as_ref());
    Ok(html! {
        (pause)
        (ui::card("The last 24 hours", html! { a href="charts" { "More charts" } }, counts))
        ul .card .rows {
            (private_rows)
            (render_tab_row(DnsTab::Upstreams, Icon::Globe, tone, &summary, html! {}))
        }
    })
}

fn render_tab_row(tab: DnsTab, symbol: Icon, tone: StatusTone, text: &str, end: Html) -> Html {
    let title = html! { a .explained href=(tab.url(&[])) { (tab.title()) } };
    ui::row(ui::icon_tile(symbol, tone), title, html! { (text) }, end)
}

fn render_blocking_row(blocking: &Blocking) -> Html {
    let (tone, summary) = summarize_blocking(blocking);
    let end = if blocking::has_blocks(blocking) {
        blocking::render_pause_form(blocking)
    } else {
        html! { a .button .secondary .small href=(DnsTab::Blocking.url(&[])) { "Block ads and trackers" } }
    };
    render_tab_row(DnsTab::Blocking, Icon::Block, tone, &summary, end)
}

fn summarize_blocking(blocking: &Blocking) -> (StatusTone, String) {
    if !blocking::has_blocks(blocking) {
        return (StatusTone::Dim, "Nothing is blocked.".to_owned());
    }
    if blocking.paused_until.is_some() {
        return (StatusTone::Notice, "Blocking is paused.".to_owned());
    }

    let mut sources = Vec::new();
    if !blocking.lists.is_empty() {
        let counts = blocking.lists.iter().filter_map(|list| list.counts);
        let names: u64 = counts.map(|counts| counts.names).sum();
        let lists = format_count(blocking.lists.len(), "list");
        sources.push(format!("{} from {lists}", format_count(names as usize, "name")));
    }
    let own = blocking.names.len() + blocking.overrides.len();
    if own > 0 {
        sources.push(format!("{} of your own", format_count(own, "name")));
    }
    let summary = format!("djdns blocks {}.", sources.join(" and "));

    match blocking.lists.iter().filter(|list| list.fault.is_some()).count() {
        0 => (StatusTone::Good, summary),
        failed => {
            let failed = format_count(failed, "list");
            (StatusTone::Notice, format!("{summary} {failed} could not be updated."))
        }
    }
}

fn render_query_log_row(state: QueryLogState) -> Html {
    let (tone, text) = if state == QueryLogState::Off {
        (StatusTone::Dim, "The query log is off, so djdns does not record who asks for which name.")
    } else {
        (StatusTone::Good, "The query log is on, and records who asks for which name.")
    };
    render_tab_row(DnsTab::Queries, Icon::Text, tone, text, html! {})
}

/// The card on Home. With `leads` it opens Home, and is also shown without a daemon.
pub(crate) fn render_home_card(console: &mut Console<'_>, is_running: bool, leads: bool) -> Html {
    if !is_running && !leads {
        return html! {};
    }

    let now = console.now;
    let day = if is_running {
        console.load_or_default(|client| LastDayStats::load(client, now).map(Some))
    } else {
        None
    };
    let jobs = [
        (DnsTab::Blocking, "Block ads and trackers"),
        (DnsTab::LocalNames, "Name your devices"),
        (DnsTab::Upstreams, "Choose upstreams"),
    ];
    let body = html! {
        @match &day {
            Some(day) => {
                p {
                    span .figure { (format_number(day.count_queries())) }
                    span .dim { " queries in the last 24 hours, " (format_number(day.count_blocked())) " of them blocked" }
                }
                @if day.count_queries() > 0 { div .compact { (day.queries_chart().render_figure()) } }
            }
            None => p .dim { "djdns can be the resolver of this machine and your home. It is not running yet." },
        }
        @if leads && console.keys.is_some() {
            div .buttons {
                @for (tab, job) in jobs { a .button .secondary .small href=(tab.url(&[])) { (job) } }
            }
        }
    };
    ui::card("DNS", html! { a href="dns" { "Go to DNS" } }, body)
}
