//! Standard error of the daemon, written by a thread of its own.
//!
//! Ctrl-S, a pager or a stalled journal block every write to it. Queries, commands and signals must not wait for
//! that, so lines are queued, and dropped and counted when the queue is full. Other commands write directly.

use std::{
    backtrace::{Backtrace, BacktraceStatus},
    io::{self, Write},
    panic,
    path::PathBuf,
    sync::OnceLock,
    thread,
};

use djdns_api::{
    problem::{Problem, ProblemKind},
    text::plain_text::join_lines,
};

use super::{
    log_file,
    output_queue::{DropCounts, OutputQueue},
};
use crate::limits::{OUTPUT_FLUSH_TIMEOUT, OUTPUT_QUEUE_BYTES_MAX, SERVICE_LOG_BYTES_MAX};

static QUEUE: OnceLock<OutputQueue> = OnceLock::new();
static FILE: OnceLock<PathBuf> = OnceLock::new();

/// Sends all further lines to a file of limited size instead of standard error.
pub fn redirect_to_file(path: PathBuf) {
    // A process runs one service.
    let _ = FILE.set(path);
}

/// A failure cannot be reported anywhere.
fn write_unqueued(lines: &[u8]) {
    let _ = match FILE.get() {
        Some(path) => log_file::append_with_rotation(path, lines, SERVICE_LOG_BYTES_MAX),
        None => io::stderr().write_all(lines),
    };
}

/// Standard error. Each call of `write` has to pass whole lines.
pub struct LogOutput;

impl Write for LogOutput {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        // Each write is one event. A second line would have no time or level, and be a separate entry in the journal.
        let has_lines = bytes.trim_ascii_end().contains(&b'\n');
        let joined = has_lines.then(|| join_lines(&String::from_utf8_lossy(bytes)) + "\n");
        write_lines(joined.as_ref().map_or(bytes, String::as_bytes));
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Waits briefly for the queued lines when it is dropped.
pub struct FlushOnDrop;

impl Drop for FlushOnDrop {
    fn drop(&mut self) {
        flush();
    }
}

/// Queues all further lines, and the messages of panics. Call it after privileges were dropped: it starts a thread.
///
/// # Errors
/// When no thread can be started.
pub fn start_thread() -> io::Result<FlushOnDrop> {
    let queue = OutputQueue::start("log", OUTPUT_QUEUE_BYTES_MAX, |lines, dropped| {
        let mut text = lines.concat();
        if dropped > 0 {
            let note = format!("djdns: {dropped} log lines were dropped: the log was not read\n");
            text.extend_from_slice(note.as_bytes());
        }
        write_unqueued(&text);
    })?;
    // A process runs one daemon.
    let _ = QUEUE.set(queue);
    panic::set_hook(Box::new(|panic| {
        let thread = thread::current();
        let trace = Backtrace::capture();
        let trace = match trace.status() {
            BacktraceStatus::Captured => format!("\n{trace}"),
            _ => String::new(),
        };
        write_line(&format!("thread '{}' {panic}{trace}", thread.name().unwrap_or("<unnamed>")));
    }));
    Ok(FlushOnDrop)
}

/// Writes one line.
pub(super) fn write_line(text: &str) {
    write_lines(format!("{text}\n").as_bytes());
}

fn write_lines(lines: &[u8]) {
    match QUEUE.get() {
        Some(queue) => queue.push(lines),
        None => write_unqueued(lines),
    }
}

/// Waits until the queued lines are written, at most for [`OUTPUT_FLUSH_TIMEOUT`].
pub fn flush() {
    if let Some(queue) = QUEUE.get() {
        queue.flush(OUTPUT_FLUSH_TIMEOUT);
    }
}

/// The numbers of dropped lines.
pub fn dropped_line_counts() -> DropCounts {
    QUEUE.get().map_or_default(OutputQueue::drop_counts)
}

/// The problem while lines are being dropped.
pub(super) fn dropped_lines_problem() -> Option<Problem> {
    let count = dropped_line_counts().recent;
    (count > 0).then(|| Problem::new(ProblemKind::LogLinesDropped { count }))
}
