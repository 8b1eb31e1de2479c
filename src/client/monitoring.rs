//! The counters and the log of the running daemon.

use std::{collections::BTreeMap, time::Duration};

use djdns_api::{
    control::calls,
    error::action::ActionError,
    queries::QueryOutcome,
    report::{day::HourReport, running, running::LogSeverity},
};

use super::{
    error::{ErrorKind, Result},
    session::Client,
};

/// Counters since the start of the daemon. Nothing is counted by name or by client.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Stats {
    /// The time since the daemon started.
    pub uptime: Duration,
    /// The daemon's resident memory, if the system reports it.
    pub memory_bytes: Option<u64>,
    /// Queries by transport: `udp`, `tcp`, `dot`, `doh` and `doq`.
    pub queries: BTreeMap<String, u64>,
    /// Responses by response code, such as `NOERROR`.
    pub responses: BTreeMap<String, u64>,
    /// Queries by how they were answered.
    pub outcomes: BTreeMap<QueryOutcome, u64>,
    /// Queries for names outside the pages that the cache answered.
    pub cache_hits: u64,
    /// Queries that were sent to an upstream resolver.
    pub cache_misses: u64,
    /// Answers that are in the cache now.
    pub cache_entries: u64,
    /// The number of connected peers. `None` if peers are turned off.
    pub peers: Option<u64>,
}

/// A part of the daemon's log.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Log {
    /// The lines, oldest first.
    pub lines: Vec<LogLine>,
    /// The position after the last line, for [`Client::wait_for_logs`].
    pub next: u64,
}

/// A line of the daemon's log.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct LogLine {
    /// When it was logged, in seconds since 1970 (UTC).
    pub time: u64,
    /// Its severity.
    pub level: LogLevel,
    /// Its text, which may contain control characters.
    pub message: String,
}

/// The severity of a log line.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum LogLevel {
    /// Something failed.
    Error,
    /// Something may need attention.
    Warning,
    /// Normal operation.
    Info,
}

impl Client {
    /// Returns the counters of the running daemon.
    pub fn stats(&mut self) -> Result<Stats> {
        let report = self.stats_report()?;
        let count = |outcome: &QueryOutcome| {
            (*outcome, report.queries.sources.get(outcome.source_word()).copied().unwrap_or(0))
        };
        Ok(Stats {
            outcomes: QueryOutcome::ALL.iter().map(count).collect(),
            uptime: Duration::from_secs(report.uptime_seconds),
            memory_bytes: report.memory_bytes,
            queries: report.queries.transports,
            responses: report.queries.rcodes,
            cache_hits: report.forwarding.cache_hits,
            cache_misses: report.forwarding.cache_misses,
            cache_entries: report.forwarding.cache_entries,
            peers: report.peers.as_ref().map(|peers| peers.connected),
        })
    }

    pub fn stats_report(&mut self) -> Result<running::Stats> {
        self.call_daemon(calls::ReadStats).map(|stats| *stats)
    }

    /// Whether a daemon runs and validates answers by DNSSEC.
    pub fn is_dnssec_enabled(&mut self) -> Result<bool> {
        self.call(calls::IsValidating)
    }

    /// The daemon's counters for each of the last 24 hours.
    pub fn hourly_stats(&mut self) -> Result<Vec<HourReport>> {
        self.call_daemon(calls::ReadLastDay)
    }

    /// Returns the newest log lines, of which the daemon keeps a thousand.
    pub fn logs(&mut self) -> Result<Log> {
        self.fetch_log_lines(None).map(Log::from_log_part)
    }

    /// Waits for log lines after the position [`Log::next`]. Returns no lines if none is logged for a while.
    pub fn wait_for_logs(&mut self, next: u64) -> Result<Log> {
        self.fetch_log_lines(Some(next)).map(Log::from_log_part)
    }

    /// The newest lines, or the lines after a position, for which this waits.
    pub fn fetch_log_lines(&mut self, next: Option<u64>) -> Result<running::LogPart> {
        let part =
            self.call_daemon(calls::ReadLog { from: next.unwrap_or(0), wait: next.is_some() });
        part.map_err(|error| match error.kind() {
            ErrorKind::Unreachable if next.is_some() => ActionError::NoDaemonForLog.into(),
            _ => error,
        })
    }
}

impl Log {
    fn from_log_part(part: running::LogPart) -> Log {
        let line = |line: running::LogLine| LogLine {
            time: line.time.0,
            level: match line.level {
                LogSeverity::Error => LogLevel::Error,
                LogSeverity::Warn => LogLevel::Warning,
                LogSeverity::Info | LogSeverity::Debug | LogSeverity::Trace => LogLevel::Info,
            },
            message: line.message,
        };
        Log { lines: part.lines.into_iter().map(line).collect(), next: part.next }
    }
}
