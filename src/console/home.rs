//! The overview: whether all is well, what needs attention, and where answers come from.

use maud::{Markup, html};

use super::{
    Console, Machine, View, answer,
    markup::{Tone, badge, command, counted, number, plain, sentence},
};
use crate::control::{
    attention::in_words,
    report::{Status, Waiting},
    request::{Answer, Failure, Request},
    running::{Stats, Times, UpstreamReport},
};

pub fn view(console: &mut Console<'_>) -> Result<View, Failure> {
    let status = answer!(console, Request::Status, Answer::Status(status) => status);
    // Only a daemon counts.
    let stats = match console.source.ask(Request::Stats) {
        Ok(Answer::Stats(stats)) => Some(stats),
        _ => None,
    };
    let waiting = waiting(console);
    let main = html! {
        h1 .visually-hidden { "Overview" }
        (health(console, &status))
        @if waiting > 0 {
            p .callout { a href="inbox" { (counted(waiting, "decision")) } " for you" }
        }
        @if let Some(machine) = &console.machine { (of_machine(machine)) }
        @if let Some(stats) = &stats {
            div .cards {
                (queries(stats))
                (sources(stats))
                (upstreams(&stats.upstreams))
            }
        }
        (open(console, &status.waiting))
        (command(&["status"]))
    };
    Ok(View::new("Overview", main))
}

/// Number of decisions that wait for the user's keys.
fn waiting(console: &mut Console<'_>) -> usize {
    super::inbox::waiting(console)
}

fn health(console: &Console<'_>, status: &Status) -> Markup {
    let words = in_words(status);
    let todo = &words[words.len().min(1)..];
    let tone = match (status.daemon.is_some() && status.resolves, todo.is_empty()) {
        (false, _) => Tone::Bad,
        (true, false) => Tone::Notice,
        (true, true) => Tone::Good,
    };
    html! {
        section .health {
            p class={ "state " (tone) } { (sentence(&console.people.named(&status.health))) }
            @if !todo.is_empty() {
                h2 { "What to do" }
                ul .todo { @for words in todo { li { (lines(&console.people.named(words))) } } }
            }
        }
    }
}

/// A sentence whose further lines are a list of ways.
fn lines(text: &str) -> Markup {
    let mut lines = text.lines();
    let first = lines.next().unwrap_or_default();
    let ways: Vec<&str> = lines.map(|line| line.trim_start().trim_start_matches("- ")).collect();
    html! {
        (sentence(first))
        @if !ways.is_empty() { ul { @for way in ways { li { (sentence(way)) } } } }
    }
}

fn of_machine(machine: &Machine) -> Markup {
    let tone = if machine.asks_djdns { Tone::Good } else { Tone::Notice };
    html! { p class={ "machine " (tone) } { (sentence(&machine.words)) } }
}

fn queries(stats: &Stats) -> Markup {
    let day: u64 = stats.hours.iter().map(|hour| hour.queries).sum();
    let most = stats.hours.iter().map(|hour| hour.queries).max().unwrap_or(0).max(1);
    let width = 100.0 / stats.hours.len().max(1) as f64;
    html! {
        section .card {
            h2 { "Queries" }
            p .figure { (number(day)) }
            p .dim { "in the last 24 hours" }
            svg .hours viewBox="0 0 100 30" preserveAspectRatio="none" role="img"
                aria-label={ "Queries in each of the last " (counted(stats.hours.len(), "hour")) } {
                @for (n, hour) in stats.hours.iter().enumerate() {
                    @let height = 29.0 * hour.queries as f64 / most as f64 + 1.0;
                    rect x=(format!("{:.2}", n as f64 * width)) y=(format!("{:.2}", 30.0 - height))
                        width=(format!("{:.2}", width * 0.8)) height=(format!("{height:.2}")) {
                        title { (number(hour.queries)) }
                    }
                }
            }
        }
    }
}

/// Where answers of the last day came from, in the order of their number.
fn sources(stats: &Stats) -> Markup {
    let mut sources: Vec<(&str, u64)> =
        stats.day_sources.iter().map(|(word, count)| (&**word, *count)).collect();
    sources.retain(|(_, count)| *count > 0);
    sources.sort_by_key(|(_, count)| std::cmp::Reverse(*count));
    let all: u64 = sources.iter().map(|(_, count)| count).sum();
    html! {
        section .card {
            h2 { "Answered from" }
            @if sources.is_empty() { p .dim { "No queries yet." } }
            table .bars {
                @for (word, count) in sources {
                    tr {
                        th scope="row" { (source(word)) }
                        td .number { (number(count)) }
                        td .bar { meter min="0" max="100" value=(count * 100 / all.max(1)) { (count * 100 / all.max(1)) " %" } }
                    }
                }
            }
            p .dim { (times("pages", &stats.queries.here)) (times("the cache", &stats.queries.cache)) }
        }
    }
}

fn times(from: &str, times: &Times) -> Markup {
    let within = times.within(500).filter(|_| times.count > 0);
    html! { @if let Some(seconds) = within { "Half of the responses from " (from) " took at most " (duration(seconds)) ". " } }
}

/// The word of a source, as people say it.
fn source(word: &str) -> &str {
    match word {
        "page" => "pages",
        "special" => "special names",
        "override" => "local overrides",
        "cache" => "cache",
        "forwarded" => "upstream resolvers",
        "stale" => "cache, expired",
        "failed" => "not answered",
        "none" => "refused",
        other => other,
    }
}

fn upstreams(upstreams: &[UpstreamReport]) -> Markup {
    html! {
        section .card {
            h2 { "Upstream resolvers" }
            @if upstreams.is_empty() { p .notice { "No upstream resolver is known, so names outside the pages do not resolve." } }
            table {
                @for one in upstreams {
                    tr {
                        th scope="row" { (plain(&one.upstream)) }
                        td .number {
                            @match (one.failures, one.round_trip_seconds) {
                                (0, Some(seconds)) => (duration(seconds)),
                                (0, None) => span .dim { "not queried yet" },
                                (failures, _) => (badge(Tone::Bad, &format!("{} in a row", counted(failures as usize, "failure")))),
                            }
                        }
                    }
                    @if let Some(error) = one.last_error.as_ref().filter(|_| one.failures > 0) {
                        tr { td colspan="2" .dim { (plain(error)) } }
                    }
                }
            }
        }
    }
}

fn duration(seconds: f64) -> String {
    match seconds {
        s if s < 0.001 => format!("{:.0} µs", s * 1e6),
        s if s < 1.0 => format!("{:.0} ms", s * 1e3),
        s => format!("{s:.1} s"),
    }
}

/// Proposals that need more votes.
fn open(console: &Console<'_>, waiting: &[Waiting]) -> Markup {
    html! {
        @if !waiting.is_empty() {
            section {
                h2 { "Open proposals" }
                ul .todo {
                    @for one in waiting {
                        @let id = super::markup::short(&one.id);
                        li {
                            a href={ (super::markup::link("page", &[("id", &one.page)])) "#p" (id) } {
                                (plain(&one.page)) ": " (plain(&console.people.named(&one.change)))
                            }
                            " – " (sentence(&console.people.named(&one.reason)))
                            @if !one.awaited.is_empty() { ". Not voted yet: " (plain(&console.people.names(&one.awaited))) }
                            @if one.awaited_more > 0 { " and " (one.awaited_more) " more" }
                        }
                    }
                }
            }
        }
    }
}
