//! Keeps the newest log lines in memory, for `djdns logs`.
//!
//! This works wherever the daemon's output goes: to systemd, a terminal, or nowhere. The number of
//! lines is limited, and nothing is written to disk.

use std::{
    collections::VecDeque,
    fmt::{self, Write as _},
    sync::{Arc, Condvar, Mutex, PoisonError},
    time::Duration,
};

use djdns_api::report::running::{LogLine, LogPart, LogSeverity};
use djdns_base::util::mutex::lock;
use djdns_os::clock;
use tracing::{
    Event, Level, Subscriber,
    field::{Field, Visit},
};
use tracing_subscriber::{Layer, layer::Context};

use crate::limits::{LOG_LINE_CHARACTERS_MAX, LOG_LINES_MAX};

/// A ring buffer of log lines. Clones share their contents.
#[derive(Clone, Debug, Default)]
pub struct LogBuffer(Arc<LogBufferInner>);

#[derive(Debug, Default)]
struct LogBufferInner {
    kept: Mutex<LogRing>,
    more: Condvar,
}

#[derive(Debug, Default)]
struct LogRing {
    lines: VecDeque<LogLine>,
    /// The number of the next line. The first has number 0.
    next: u64,
}

impl LogBuffer {
    /// The lines from number `from` on. If there are none, waits for the next one up to `time_limit`.
    pub fn read(&self, from: u64, time_limit: Duration) -> LogPart {
        let kept = lock(&self.0.kept);
        let is_behind = |kept: &mut LogRing| kept.next <= from;
        let kept = self.0.more.wait_timeout_while(kept, time_limit, is_behind);
        let kept = kept.unwrap_or_else(PoisonError::into_inner).0;
        let oldest = kept.next - kept.lines.len() as u64;
        // A number above the newest comes from an earlier process.
        let from = if from > kept.next { oldest } else { from };
        let skipped = from.saturating_sub(oldest) as usize;
        LogPart { lines: kept.lines.iter().skip(skipped).cloned().collect(), next: kept.next }
    }

    fn push_line(&self, line: LogLine) {
        let mut kept = lock(&self.0.kept);
        if kept.lines.len() >= LOG_LINES_MAX {
            kept.lines.pop_front();
        }
        kept.lines.push_back(line);
        kept.next += 1;
        self.0.more.notify_all();
    }
}

impl<S: Subscriber> Layer<S> for LogBuffer {
    fn on_event(&self, event: &Event<'_>, _: Context<'_, S>) {
        let mut words = EventFieldVisitor::default();
        event.record(&mut words);
        let message =
            (words.message + &words.fields).chars().take(LOG_LINE_CHARACTERS_MAX).collect();
        let level = match *event.metadata().level() {
            Level::ERROR => LogSeverity::Error,
            Level::WARN => LogSeverity::Warn,
            Level::INFO => LogSeverity::Info,
            Level::DEBUG => LogSeverity::Debug,
            Level::TRACE => LogSeverity::Trace,
        };
        let target = event.metadata().target().to_owned();
        self.push_line(LogLine { time: clock::wall_clock_now(), level, target, message });
    }
}

/// The message of an event, followed by its fields as `name=value`.
#[derive(Default)]
struct EventFieldVisitor {
    message: String,
    fields: String,
}

impl Visit for EventFieldVisitor {
    fn record_str(&mut self, field: &Field, value: &str) {
        self.record_debug(field, &format_args!("{value}"));
    }

    fn record_debug(&mut self, field: &Field, value: &dyn fmt::Debug) {
        // Writing to a string cannot fail.
        let _ = match field.name() {
            "message" => write!(self.message, "{value:?}"),
            name => write!(self.fields, " {name}={value:?}"),
        };
    }
}

#[cfg(test)]
mod tests {
    use tracing_subscriber::prelude::*;

    use super::*;

    fn messages(recent: &LogBuffer, from: u64) -> (Vec<String>, u64) {
        let part = recent.read(from, Duration::ZERO);
        (part.lines.into_iter().map(|line| line.message).collect(), part.next)
    }

    fn said(count: usize) -> LogBuffer {
        let recent = LogBuffer::default();
        let subscriber = tracing_subscriber::registry().with(recent.clone());
        tracing::subscriber::with_default(subscriber, || {
            (0..count).for_each(|n| tracing::info!(n, name = "x", "line"));
        });
        recent
    }

    #[test]
    fn reading_continues_after_the_last_line() {
        let recent = said(3);
        let line = |n: u8| format!("line n={n} name=x");
        assert_eq!(messages(&recent, 0), ((0..3).map(line).collect(), 3));
        assert_eq!(messages(&recent, 2), (vec![line(2)], 3));
        assert_eq!(messages(&recent, 3), (vec![], 3));
        // The daemon was restarted in between.
        assert_eq!(messages(&recent, 100).0.len(), 3);
    }

    #[test]
    fn the_newest_lines_are_kept() {
        let recent = said(LOG_LINES_MAX + 5);
        let (lines, next) = messages(&recent, 0);
        assert_eq!((lines.len(), next), (LOG_LINES_MAX, LOG_LINES_MAX as u64 + 5));
        assert_eq!(lines[0], "line n=5 name=x");
    }

    #[test]
    fn a_waiting_reader_gets_the_next_line() {
        let recent = said(1);
        let other = recent.clone();
        let time_limit = Duration::from_secs(20);
        let waiting = std::thread::spawn(move || other.read(1, time_limit));
        let subscriber = tracing_subscriber::registry().with(recent);
        tracing::subscriber::with_default(subscriber, || tracing::warn!("late"));
        let part = waiting.join().unwrap();
        assert_eq!(
            (part.lines[0].level, part.lines[0].message.as_str()),
            (LogSeverity::Warn, "late")
        );
    }
}
