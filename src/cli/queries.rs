//! `djdns queries`: who asked for which name, from the query log of the running daemon.

use std::net::IpAddr;

use clap::{
    Args,
    builder::{PossibleValuesParser, TypedValueParser},
};
use djdns_api::queries::{
    LoggedQuery, NameCount, QueryFilter, QueryList, QueryOutcome, QueryPosition, TopQueries,
};
use djdns_base::util::{
    message::{message, step},
    plural::singular_or_plural,
};
use djdns_client::{
    ErrorKind, Result,
    local_time::{format_local_time, format_local_timestamp},
    parse::parse_name_or_url,
};
use djdns_os::clock;
use djdns_page::name::Name;
use schemars::JsonSchema;
use serde::Serialize;

use super::{
    context::CommandContext,
    output::{self, TerminalStyle, TextColor},
    table::{TextTable, number_cell, text_cell},
};
use crate::{
    json::contract::prints,
    limits::{QUERIES_FOLLOW_PAUSE, QUERIES_RECONNECT_PAUSE, QUERIES_SHOWN, TOP_QUERIES_SHOWN},
};

/// Show who asked for which name, and how it was answered.
///
/// This needs the query log, which is off by default: `djdns config set query-log true` turns it on. The daemon then keeps its last
/// 100,000 queries in memory, until it stops or the log is turned off. Only the daemon's account and root can read them.
#[derive(Args)]
#[command(after_help = "EXAMPLE\n  djdns queries\n  \
    djdns queries --client 192.168.1.23 --outcome blocked\n  \
    djdns queries --name example.org --follow\n  djdns queries --top")]
#[command(add = prints::<QueriesJson>()
    .or::<TopQueries>("with --top")
    .or::<LoggedQuery>("with --follow, on each line"))]
pub(crate) struct QueriesCommand {
    /// Only the queries from this IP address
    #[arg(long, value_name = "ADDRESS")]
    client: Option<IpAddr>,
    /// Only this name and the names below it
    #[arg(long, value_name = "NAME", value_parser = parse_name_or_url)]
    name: Option<Name>,
    /// Only the names that contain this text
    #[arg(long, value_name = "TEXT")]
    find: Option<String>,
    /// Only these outcomes, separated by commas
    #[arg(long, value_name = "OUTCOME", value_delimiter = ',', value_parser = outcome_parser())]
    outcome: Vec<QueryOutcome>,
    /// Wait for new queries and print them, until Ctrl-C
    #[arg(short, long)]
    follow: bool,
    /// Show the most frequent names, blocked names and clients
    #[arg(long, conflicts_with = "follow")]
    top: bool,
    /// Show the newest N queries, or N rows in each list of --top [default: 50, or 10 rows]
    #[arg(short = 'n', long, value_name = "N")]
    limit: Option<usize>,
}

/// The newest queries that match.
#[derive(Serialize, JsonSchema)]
struct QueriesJson {
    /// Oldest first.
    queries: Vec<LoggedQuery>,
    /// Their number without `--limit`.
    matching: u64,
}

fn outcome_parser() -> impl TypedValueParser<Value = QueryOutcome> {
    PossibleValuesParser::new(QueryOutcome::ALL.iter().map(|outcome| outcome.word()))
        .map(|word| QueryOutcome::from_word(&word).expect("each possible value is an outcome"))
}

impl QueriesCommand {
    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        let filter = QueryFilter {
            client: self.client,
            name: self.name,
            text: self.find,
            outcomes: self.outcome,
        };
        if self.top {
            let top = context.top_queries(&filter, self.limit.unwrap_or(TOP_QUERIES_SHOWN))?;
            if context.json {
                return output::print_json(&top);
            }
            let text = render_top(&top, context.style);
            return context.print_paged(&text);
        }

        let list = context.queries(&filter, self.limit.unwrap_or(QUERIES_SHOWN))?;
        if self.follow {
            return follow(context, &filter, list);
        }
        let QueryList { queries, matching, next, .. } = list;
        if context.json {
            return output::print_json(&QueriesJson { queries, matching });
        }

        let text = format_lines(&queries, context.style);
        output::print(&text)?;
        if next.number == 0 {
            context
                .show_note("no query has come since the log was turned on or the daemon started");
        } else if matching == 0 {
            context.show_note("no query in the log matches");
        } else if matching > queries.len() as u64 {
            let shown = queries.len();
            context.show_hint(
                message!("these are the newest {shown} of {matching}")
                    .step(step!({"--limit"} " shows more"))
                    .joined(": "),
            );
        }
        Ok(())
    }
}

/// Prints a list, and then each new query.
fn follow(context: &mut CommandContext, filter: &QueryFilter, mut list: QueryList) -> Result<()> {
    loop {
        if list.is_new_log {
            context.warn("the query log has begun anew, so queries may be missing here");
        }
        if list.missed > 0 {
            let missed = count_queries(list.missed);
            context.warn(format!("missed {missed}, which the log had dropped before this read"));
        }

        if context.json {
            list.queries.iter().try_for_each(output::print_json)?;
        } else {
            output::print(&format_lines(&list.queries, context.style))?;
        }

        // A busy daemon is asked for many queries at a time, and not for each.
        clock::pause(QUERIES_FOLLOW_PAUSE);
        list = wait_through_restarts(context, filter, list.next)?;
    }
}

fn wait_through_restarts(
    context: &mut CommandContext,
    filter: &QueryFilter,
    next: QueryPosition,
) -> Result<QueryList> {
    let mut has_told = false;
    loop {
        match context.wait_for_queries(filter, next) {
            Err(error) if error.kind() == ErrorKind::Unreachable => {
                if !std::mem::replace(&mut has_told, true) {
                    context.warn("the daemon does not respond. Waiting until it is back");
                }
                clock::pause(QUERIES_RECONNECT_PAUSE);
            }
            result => return result,
        }
    }
}

/// One line for each query. The columns have fixed widths and the name is last, so that later lines align too.
///
/// A name is printable ASCII without spaces, because its other octets are written as `\DDD` (RFC 1035 section 5.1).
fn format_lines(queries: &[LoggedQuery], style: TerminalStyle) -> String {
    let format_line = |query: &LoggedQuery| {
        let LoggedQuery { client, transport, rcode, outcome, .. } = query;
        let time = style.paint(TextColor::Dim, &format_local_timestamp(query.time));
        let outcome = style.paint(color_of(*outcome), &format!("{outcome:9}"));
        let milliseconds = query.duration_seconds * 1000.0;
        let rtype = query.rtype.map_or("-".to_owned(), |rtype| rtype.to_string());
        let name = query.name.as_ref().map_or("-".to_owned(), Name::to_string);
        format!(
            "{time}  {client:15} {transport}  {outcome} {rcode:8} {milliseconds:6.1} ms  {rtype:5} {name}\n"
        )
    };
    queries.iter().map(format_line).collect()
}

fn color_of(outcome: QueryOutcome) -> TextColor {
    match outcome {
        QueryOutcome::Blocked => TextColor::Bad,
        QueryOutcome::Stale | QueryOutcome::Failed | QueryOutcome::Refused => TextColor::Notice,
        _ => TextColor::Plain,
    }
}

fn render_top(top: &TopQueries, style: TerminalStyle) -> String {
    let since = top.since.map_or_default(|since| format!(" since {}", format_local_time(since)));
    let mut out = format!("{}{since}; {} blocked\n", count_queries(top.queries), top.blocked);

    let name_table = |head, counts: &[NameCount]| {
        let mut table = TextTable::new([head, "QUERIES"]);
        for count in counts {
            table.add_row([text_cell(&count.name), number_cell(count.queries)]);
        }
        table
    };
    let mut clients = TextTable::new(["CLIENT", "QUERIES", "BLOCKED"]);
    for count in &top.clients {
        clients.add_row([
            text_cell(count.client),
            number_cell(count.queries),
            number_cell(count.blocked),
        ]);
    }

    let names = name_table("NAME", &top.names);
    let blocked_names = name_table("BLOCKED NAME", &top.blocked_names);
    for table in [names, blocked_names, clients] {
        let text = table.render(style);
        if !text.is_empty() {
            out += &format!("\n{text}");
        }
    }
    out
}

fn count_queries(count: u64) -> String {
    format!("{count} {}", singular_or_plural(count, "query", "queries"))
}

#[cfg(test)]
mod tests {
    use djdns_base::time::Timestamp;
    use djdns_page::record::RecordType;

    use super::*;

    #[test]
    fn a_name_cannot_forge_lines_or_control_a_terminal() {
        let query = LoggedQuery {
            time: Timestamp(1_800_000_000),
            client: IpAddr::from([192, 0, 2, 1]),
            transport: "udp".to_owned(),
            name: Name::from_wire(b"\x08a\n \x1b[2J\x9b\x00").ok(),
            rtype: Some(RecordType::A),
            rcode: "NOERROR".to_owned(),
            outcome: QueryOutcome::Cached,
            duration_seconds: 0.0123,
        };
        let time = format_local_timestamp(query.time);
        let rest =
            r"192.0.2.1       udp  cached    NOERROR    12.3 ms  A     a\010\032\027[2j\155.";
        assert_eq!(format_lines(&[query], TerminalStyle::plain()), format!("{time}  {rest}\n"));
    }
}
