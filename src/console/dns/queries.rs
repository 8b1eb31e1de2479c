//! The tab Queries: the switch of the query log, the recent queries, and the most frequent names and devices.

use std::net::IpAddr;

use djdns_api::{
    block::Blocking,
    queries::{ClientCount, LoggedQuery, NameCount, QueryFilter, QueryLogState, QueryOutcome},
    text::spelling::to_unicode_name,
};
use djdns_base::time::Timestamp;
use djdns_client::{
    Client, Name, Result, block::parse_block_name, local_time::format_local_timestamp,
};
use djdns_page::name::to_ascii;
use maud::{Html, html};

use super::{
    blocking::render_pause_notice,
    parts::{DnsTab, render_entry_button, render_name_link},
};
use crate::{
    Console, FormFields,
    markup::{StatusTone, badge, format_number, render_domain_name},
    proposals::hidden_field,
    ui::{self, Icon},
};

/// The most queries that are listed (choice: a few screens). The filters find earlier ones.
const QUERIES_SHOWN: usize = 50;
/// The rows of each list of the most frequent (choice: half a screen).
const TOP_ROWS: usize = 10;

/// The outcomes of names that can be blocked or allowed. Local names and the names of pages are changed where they are kept.
const PUBLIC_OUTCOMES: [QueryOutcome; 5] = [
    QueryOutcome::Blocked,
    QueryOutcome::Cached,
    QueryOutcome::Forwarded,
    QueryOutcome::Stale,
    QueryOutcome::Failed,
];

const WHAT_IS_RECORDED: &str = "The log records the time, the device's address, the name and the outcome of the last 100,000 queries, \
    from every device that uses djdns. It stays in this machine's memory, and is erased when you turn it off or djdns stops.";

pub(super) fn render_queries(console: &mut Console<'_>, query: &FormFields) -> Result<Html> {
    if console.client.query_log_state()? == QueryLogState::Off {
        let switch = html! {
            form method="post" action="do" { button name="act" value="query-log-on" { "Turn on the query log" } }
        };
        return Ok(ui::empty_state(Icon::Text, "The query log is off", WHAT_IS_RECORDED, switch));
    }

    let blocking = console.load_or_default(Client::blocking);
    let filter = read_filter(query);
    let (recent, top) = match &filter {
        Some(filter) => {
            let list = console.client.queries(filter, QUERIES_SHOWN)?;
            let top = console.client.top_queries(filter, TOP_ROWS)?;
            let outcomes = PUBLIC_OUTCOMES.to_vec();
            let public = console
                .client
                .top_queries(&QueryFilter { outcomes, ..filter.clone() }, TOP_ROWS)?;
            let block_button = |name: &Name| {
                html! { @if public.names.iter().any(|row| row.name == *name) { (render_block_button(name, false, &blocking)) } }
            };
            let allow_button = |name: &Name| render_block_button(name, true, &blocking);
            let recent = render_query_table(&list.queries, list.matching, &blocking, console.now);
            let top = html! {
                @if list.matching > 0 {
                    div .cards .frequent {
                        (render_top_names("Most asked", &top.names, &block_button))
                        (render_top_names("Most blocked", &top.blocked_names, &allow_button))
                        (render_top_clients(&top.clients))
                    }
                }
            };
            (recent, top)
        }
        None => (html! {}, html! {}),
    };

    let switch = html! {
        form method="post" action="do" { button .secondary .small name="act" value="query-log-off" { "Turn off and erase" } }
    };
    let state = html! { "The query log is on" };
    // Rows that move could make the user block the wrong name.
    Ok(html! {
        span hidden data-still {}
        (render_pause_notice(&blocking, console.now))
        ul .card .rows { (ui::row(ui::icon_tile(Icon::Text, StatusTone::Good), state, html! { (WHAT_IS_RECORDED) }, switch)) }
        (ui::card("Recent queries", html! { @if filter.is_some() { a href="#frequent" { "Most frequent" } } }, html! {
            (render_filter_form(query, filter.is_none()))
            (recent)
        }))
        div #frequent { (top) }
    })
}

/// `None` if the device is not an IP address.
fn read_filter(query: &FormFields) -> Option<QueryFilter> {
    let typed = |field| Some(query.get(field)).filter(|text| !text.is_empty());
    let client = typed("client").map(str::parse::<IpAddr>).transpose().ok()?;
    // The log has a name in another script in its DNS form.
    let text = typed("find").map(|text| match to_ascii(text) {
        Ok(ascii) if !text.is_ascii() => ascii,
        _ => text.to_owned(),
    });
    let outcomes = Vec::from_iter(QueryOutcome::from_word(query.get("outcome")));
    Some(QueryFilter { client, name: None, text, outcomes })
}

fn render_filter_form(query: &FormFields, has_bad_client: bool) -> Html {
    let input = |name: &str, is_invalid: bool| {
        html! {
            input type="search" name=(name) value=(to_unicode_name(query.get(name))) autocomplete="off" autocapitalize="none"
                spellcheck="false" aria-invalid=[is_invalid.then_some("true")];
        }
    };
    let outcomes = html! {
        select name="outcome" {
            option value="" { "Any" }
            @for &outcome in QueryOutcome::ALL {
                option value=(outcome.word()) selected[query.get("outcome") == outcome.word()] { (describe_outcome(outcome).1) }
            }
        }
    };
    let client_error =
        if has_bad_client { "Enter an IP address, such as 192.168.1.20" } else { "" };
    html! {
        form .entry-form .query-filter role="search" action="dns" {
            (hidden_field("show", DnsTab::Queries.word()))
            (ui::labelled_field("Name contains", input("find", false), "", ""))
            (ui::labelled_field("Device", input("client", has_bad_client), "", client_error))
            (ui::labelled_field("Outcome", outcomes, "", ""))
            button .secondary { "Show the latest" }
        }
    }
}

/// The colour and the words of an outcome, as the chart has them.
fn describe_outcome(outcome: QueryOutcome) -> (StatusTone, &'static str) {
    match outcome {
        QueryOutcome::Blocked => (StatusTone::Bad, "Blocked"),
        QueryOutcome::Local => (StatusTone::Good, "Local name"),
        QueryOutcome::Page => (StatusTone::Good, "Page"),
        QueryOutcome::Special => (StatusTone::Dim, "Built in"),
        QueryOutcome::Cached => (StatusTone::Dim, "Cache"),
        QueryOutcome::Forwarded => (StatusTone::Dim, "Internet"),
        QueryOutcome::Stale => (StatusTone::Notice, "Expired answer"),
        QueryOutcome::Refused => (StatusTone::Notice, "Refused"),
        _ => (StatusTone::Notice, "Failed"),
    }
}

/// `queries` begins with the oldest.
fn render_query_table(
    queries: &[LoggedQuery],
    matching: u64,
    blocking: &Blocking,
    now: Timestamp,
) -> Html {
    if queries.is_empty() {
        let text = "The log has no such query yet. Open a web site, then choose “Show the latest”.";
        return ui::empty_state(Icon::Search, "No queries", text, html! {});
    }

    let now = format_local_timestamp(now);
    let today = now.split_inclusive(' ').next().unwrap_or_default();
    html! {
        table .stacked .queries {
            thead { tr {
                th { "Name" } th { "Outcome" } th { "Type" } th { "Device" } th { "Time" } th { span .visually-hidden { "Actions" } }
            } }
            tbody { @for query in queries.iter().rev() { (render_query_row(query, blocking, today)) } }
        }
        @if matching > queries.len() as u64 {
            p .dim .small { "These are the latest " (queries.len()) " of " (format_number(matching)) " queries. The filters find earlier ones." }
        }
    }
}

fn render_query_row(query: &LoggedQuery, blocking: &Blocking, today: &str) -> Html {
    let (tone, outcome) = describe_outcome(query.outcome);
    let time = format_local_timestamp(query.time);
    let is_public = PUBLIC_OUTCOMES.contains(&query.outcome);
    let was_blocked = query.outcome == QueryOutcome::Blocked;
    html! {
        tr {
            th .data scope="row" {
                @match &query.name { Some(name) => (render_name_link(name)), None => span .dim { "A malformed query" } }
            }
            td { (badge(tone, outcome)) @if query.rcode == "NXDOMAIN" && !was_blocked { " " span .dim .small { "no such name" } } }
            td .dim { @if let Some(rtype) = query.rtype { (rtype) } }
            td .data { (render_client_link(query.client)) }
            td .dim { time datetime=(query.time) { (time.strip_prefix(today).unwrap_or(&time)) } }
            td .actions {
                @if let Some(name) = query.name.as_ref().filter(|_| is_public) { (render_block_button(name, was_blocked, blocking)) }
            }
        }
    }
}

/// Block or Allow. What the user has chosen for the name since the query counts, so that a second click undoes the first.
fn render_block_button(name: &Name, was_blocked: bool, blocking: &Blocking) -> Html {
    // A device can ask for any bytes, but only a host name can be blocked.
    if !parse_block_name(&name.to_string()).is_ok_and(|parsed| parsed == *name) {
        return html! {};
    }

    let is_blocked =
        blocking.names.contains(name) || was_blocked && !blocking.allowed.contains(name);
    let (act, label) = match is_blocked {
        // A local name with the address 0.0.0.0 would win over an exception.
        _ if blocking.overrides.contains(name) => ("remove-block", "Allow"),
        true => ("allow-name", "Allow"),
        false => ("block-name", "Block"),
    };
    render_entry_button(act, label, &name.to_string(), render_domain_name(name))
}

/// An address that leads to the queries of its device.
fn render_client_link(client: IpAddr) -> Html {
    html! { a .explained href=(DnsTab::Queries.url(&[("client", &client.to_string())])) { (client) } }
}

fn format_query_count(queries: u64) -> String {
    format!("{} {}", format_number(queries), if queries == 1 { "query" } else { "queries" })
}

fn render_top_names(title: &str, names: &[NameCount], button: &dyn Fn(&Name) -> Html) -> Html {
    let rows = html! {
        @if names.is_empty() { p .dim { "None yet." } } @else {
            ul .rows {
                @for row in names {
                    (ui::row(html! {}, render_name_link(&row.name), html! { (format_query_count(row.queries)) }, button(&row.name)))
                }
            }
        }
    };
    ui::card(title, html! {}, rows)
}

fn render_top_clients(clients: &[ClientCount]) -> Html {
    let rows = html! {
        ul .rows {
            @for row in clients {
                @let counts = html! { (format_query_count(row.queries)) ", " (format_number(row.blocked)) " blocked" };
                (ui::row(html! {}, render_client_link(row.client), counts, html! {}))
            }
        }
    };
    ui::card("Busiest devices", html! {}, rows)
}
