//! `djdns logs`: the newest log lines of the running daemon.

use crate::json::contract::prints;
use clap::Args;
use djdns_api::report::running::{LogLine, LogPart, LogSeverity};
use djdns_base::util::message::{message, step};
use djdns_client::{QueryLogState, Result};

use super::{
    context::CommandContext,
    output::{self, TerminalStyle, TextColor, sanitize},
    status::client_despite_config_error,
    terminal::TerminalUi,
};

/// Show the newest log lines of the running daemon.
///
/// The daemon keeps its newest thousand lines in memory, at level info and above, until it stops. Under
/// systemd, `journalctl -u 'djdns*'` also has the warnings of previous runs. DNS queries are not in this
/// log: `djdns queries` shows them.
#[derive(Args)]
#[command(after_help = "EXAMPLE\n  djdns logs --lines 20\n  djdns logs --follow")]
#[command(add = prints::<LogPart>().or::<LogLine>("with --follow, on each line"))]
pub(crate) struct LogsCommand {
    /// Wait for new lines and print them, until Ctrl-C
    #[arg(short, long)]
    follow: bool,
    /// Print only the newest N lines [default: all]
    #[arg(short = 'n', long, value_name = "N")]
    lines: Option<usize>,
}

impl LogsCommand {
    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        if let Err(error) = context.data_dir()
            && let Some(client) = client_despite_config_error(context)
        {
            context.warn(error.message());
            **context = client.with_ui(TerminalUi::new(context.quiet));
        }

        let mut part = context.fetch_log_lines(None)?;
        if context.query_log_state().is_ok_and(|state| state != QueryLogState::Off) {
            context.show_hint(
                message!("DNS queries are not in this log")
                    .step(step!(["djdns queries"] " shows them"))
                    .joined(": "),
            );
        }
        let skipped = self.lines.map_or(0, |lines| part.lines.len().saturating_sub(lines));
        part.lines.drain(..skipped);
        if !self.follow {
            if context.json {
                return output::print_json(&part);
            }
            let text: String =
                part.lines.iter().map(|line| format_log_line(line, context.style)).collect();
            return context.print_paged(&text);
        }
        loop {
            for line in &part.lines {
                match context.json {
                    true => output::print_json(line)?,
                    false => output::print(&format_log_line(line, context.style))?,
                }
            }
            part = context.fetch_log_lines(Some(part.next))?;
        }
    }
}

/// One log line, without line feeds and control characters.
fn format_log_line(line: &LogLine, style: TerminalStyle) -> String {
    let LogLine { time, level, message, .. } = line;
    let (paint, level) = match level {
        LogSeverity::Error => (TextColor::Bad, "error"),
        LogSeverity::Warn => (TextColor::Notice, "warn"),
        LogSeverity::Info => (TextColor::Dim, "info"),
        LogSeverity::Debug => (TextColor::Dim, "debug"),
        LogSeverity::Trace => (TextColor::Dim, "trace"),
    };
    let message = djdns_api::text::plain_text::join_lines(&sanitize(message));
    format!("{time} {} {message}\n", style.paint(paint, &format!("{level:5}")))
}

#[cfg(test)]
mod tests {
    use djdns_base::time::Timestamp;

    use super::*;

    #[test]
    fn a_log_line_has_no_control_characters() {
        let line = LogLine {
            time: Timestamp(1_800_000_000),
            level: LogSeverity::Warn,
            target: "djdns".into(),
            message: "a\x1b[2J\nb".into(),
        };
        assert_eq!(
            format_log_line(&line, TerminalStyle::plain()),
            "2027-01-15T08:00:00Z warn  a\u{fffd}[2J. b\n"
        );
    }
}
