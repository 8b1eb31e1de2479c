//! `djdns audit`: a page's history as a hash chain that reveals removed or altered rows.

use std::path::PathBuf;

use crate::json::contract::prints;
use clap::{Args, ValueEnum};
use djdns_api::report::history::AuditRow;
use djdns_api::{
    draft::PageSelector,
    excerpt::HistoryFilter,
    history::{GrantedRequest, HistoryRow},
};
use djdns_base::{
    time,
    util::plural::{join_displayed, singular_or_plural},
};
use djdns_client::{
    AuditFormat, ClientError, HistoryOptions, Result,
    pages::{audit::input_size_limit, history::HistoryPager},
    signing::KeyNames,
};
use djdns_os::clock;

use crate::{
    args,
    context::CommandContext,
    input, output,
    output::TerminalStyle,
    table::{TextTable, number_cell, text_cell},
};

/// Export the history of a page, with hashes that reveal changed rows.
///
/// The rows are proposals, ballots and other signed statements, seals (the records that make changes
/// final), and actions of this node. Each has the time at which this node wrote it. DNS queries are
/// never recorded. Oldest rows come first. `djdns page history` shows the changes as sentences.
///
/// Every row has a hash of itself and of the row before. --check compares an exported file with the
/// log and names the first row that was removed or altered. The file may be a part of the log.
///
/// A time is seconds since 1970 (UTC) in JSON, and a date in UTC in CSV. The signers of a seal are a list
/// in JSON; CSV separates them with spaces. CSV has an apostrophe in front of text that a spreadsheet would
/// run as a formula, also after a `;` within a field.
#[derive(Args)]
#[command(
    after_help = "EXAMPLE\n  djdns audit ff.ct --format csv --from 2026-11-01 > november.csv\n  \
                  djdns audit ff.ct --check november.csv"
)]
#[command(add = prints::<Vec<AuditRow>>())]
pub(crate) struct AuditCommand {
    /// The page: its name, or the first digits of its id
    #[arg(value_name = "PAGE", value_parser = args::parse_page_selector)]
    page: PageSelector,
    /// One JSON object per line, or comma-separated values with a header (RFC 4180)
    #[arg(long, value_enum, default_value = "json")]
    format: Format,
    /// Only rows from this time on: a day, a time as in RFC 3339, or a time ago, such as 14d, 36h, 90m
    #[arg(long, value_name = "WHEN")]
    from: Option<String>,
    /// Only rows before this time, in the same format as --from
    #[arg(long, value_name = "WHEN")]
    to: Option<String>,
    /// Compare a file that this command exported with the log
    #[arg(long, value_name = "FILE", conflicts_with_all = ["format", "from", "to"])]
    check: Option<PathBuf>,
}

#[derive(Clone, Copy, ValueEnum)]
enum Format {
    Json,
    Csv,
    /// A table that shows people by name, and who asked for a change. --check does not read it
    Table,
}

impl AuditCommand {
    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        if let Some(file) = &self.check {
            let log = context.audit_log(&self.page)?;
            let checked = log.check(file, &input::read(file, input_size_limit(&log.rows))?)?;
            return output::print(
                &(describe_row_range(checked.into_inner(), log.rows.len()) + "\n"),
            );
        }
        let bound = |text: &Option<String>| {
            text.as_deref().map(|text| time::past(text, clock::now())).transpose()
        };
        let from = bound(&self.from).map_err(ClientError::invalid)?;
        let to = bound(&self.to).map_err(ClientError::invalid)?;
        let times = from.unwrap_or(0)..to.unwrap_or(u64::MAX);
        if context.json {
            return output::print_json(&context.audit_log_during(&self.page, times)?.rows);
        }
        let format = match self.format {
            Format::Json => AuditFormat::Json,
            Format::Csv => AuditFormat::Csv,
            Format::Table => {
                let rows = HistoryPager::new(&self.page, &HistoryOptions::default())
                    .with_filter(HistoryFilter::During(times))
                    .fetch_remaining(context)?;
                let text =
                    render_table(&rows, &KeyNames::load_with_key_suffixes(context), context.style);
                return context.print_paged(&text);
            }
        };
        output::print(&context.audit_log_during(&self.page, times)?.export(.., format))
    }
}

/// A table with the oldest row first. `rows` has the newest row first.
fn render_table(rows: &[HistoryRow], known: &KeyNames, style: TerminalStyle) -> String {
    let mut table = TextTable::new(["ROW", "WHEN", "WHAT", "ID", "BY", "CONTENT"]);
    for row in rows.iter().rev() {
        let mut content = row.audited(known.people());
        if let Some(GrantedRequest { id, requester }) = &row.request {
            let requester = known.display_name(requester);
            content = format!("{requester} asked (request {}): {content}", id.short());
        }
        table.add_row([
            number_cell(row.number),
            text_cell(row.time.map_or(String::new(), |time| time.to_string())),
            text_cell(row.kind.as_str()),
            text_cell(row.id.short()),
            text_cell(join_displayed(row.signers().map(|key| known.display_name(key)), ", ")),
            text_cell(content),
        ]);
    }
    table.render(style)
}

/// A sentence that says which rows of the log a file has.
fn describe_row_range((first, last): (u64, u64), all: usize) -> String {
    if (first, last) == (1, all as u64) {
        return format!("all {all} rows match the log");
    }
    let rows =
        if first == last { format!("row {first}") } else { format!("rows {first}–{last}") };
    let matches = singular_or_plural(last - first + 1, "matches", "match");
    format!("{rows} of {all} {matches} the log. The other rows are not in this file")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_with_some_rows_is_reported_as_a_part() {
        assert_eq!(describe_row_range((1, 21), 21), "all 21 rows match the log");
        let part = "rows 13–20 of 21 match the log. The other rows are not in this file";
        assert_eq!(describe_row_range((13, 20), 21), part);
        assert!(describe_row_range((2, 2), 3).starts_with("row 2 of 3 matches"));
    }
}
