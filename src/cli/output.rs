//! Terminal output: results on standard output, notes and progress on standard error.
//!
//! Colour, paging and progress are for terminals; a pipe gets plain text. [`sanitize`] removes control
//! characters from text that pages and other people wrote.

use std::{
    io::{self, ErrorKind, IsTerminal, Write},
    mem,
    process::{ExitCode, Stdio},
    sync::{
        LazyLock, Mutex,
        atomic::{AtomicBool, Ordering},
    },
};

use clap::builder::StyledStr;
pub use djdns_api::text::plain_text::sanitize;
use djdns_api::{
    message_json::MessageJson,
    text::{shell_word::shell_quote, truncate_with_length},
};
use djdns_base::util::{
    message::{Message, name_program},
    mutex::lock,
};
use djdns_client::{ClientError, Result, json};
use djdns_daemon::{log_buffer::LogBuffer, log_output::LogOutput};
use djdns_node::flow;
use djdns_os::{platform::Platform, process, stdio, terminal::TerminalOutput};
use indicatif::{ProgressBar, ProgressStyle};
use schemars::JsonSchema;
use serde::Serialize;
use tracing_subscriber::{filter::Targets, prelude::*};

use super::wrap::wrap;

/// Colour and line width of an output stream.
#[derive(Clone, Copy)]
pub struct TerminalStyle {
    colour: bool,
    /// Columns of the terminal; `None` for a pipe or file.
    pub width: Option<usize>,
}

/// The meaning of a colour.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TextColor {
    Plain,
    Bold,
    Dim,
    Good,
    Bad,
    Notice,
}

impl TerminalStyle {
    /// The style of standard output: coloured on a terminal, unless `NO_COLOR` is set or it is dumb.
    pub fn for_stdout() -> TerminalStyle {
        TerminalStyle::for_stream(&io::stdout())
    }

    /// The style of standard error.
    pub(super) fn for_stderr() -> TerminalStyle {
        TerminalStyle::for_stream(&io::stderr())
    }

    /// Help or a usage error for a terminal. `None` for a pipe or file.
    pub(super) fn fit_help(self, help: &StyledStr) -> Option<String> {
        let text = if self.colour { help.ansi().to_string() } else { help.to_string() };
        Some(wrap(&text, self.width?))
    }

    /// The style of a stream.
    fn for_stream(stream: &impl TerminalOutput) -> TerminalStyle {
        let set = |name| std::env::var_os(name).filter(|value| !value.is_empty());
        let dumb = set("TERM").is_some_and(|term| term == "dumb");
        TerminalStyle {
            colour: set("NO_COLOR").is_none() && !dumb && stream.shows_colours(),
            width: terminal_width(stream),
        }
    }

    /// No colour at all.
    pub fn plain() -> TerminalStyle {
        TerminalStyle { colour: false, width: None }
    }

    /// No colour, on a terminal of this width.
    #[cfg(test)]
    pub(crate) fn narrow(width: usize) -> TerminalStyle {
        TerminalStyle { colour: false, width: Some(width) }
    }

    /// The text in its colour.
    pub fn paint(self, paint: TextColor, text: &str) -> String {
        let code = match paint {
            TextColor::Plain => return text.to_owned(),
            TextColor::Bold => "1",
            TextColor::Dim => "2",
            TextColor::Good => "32",
            TextColor::Bad => "31",
            TextColor::Notice => "33",
        };
        if self.colour { format!("\x1b[{code}m{text}\x1b[0m") } else { text.to_owned() }
    }
}

/// The columns of the terminal, if the stream is one.
fn terminal_width(stream: &impl TerminalOutput) -> Option<usize> {
    Some(stream.size()?.columns).filter(|columns| *columns > 0)
}

/// On a terminal, the text is wrapped between words.
fn fit_to_terminal(text: &str, stream: &impl TerminalOutput) -> String {
    terminal_width(stream).map_or_else(|| text.to_owned(), |width| wrap(text, width))
}

/// This program as a word of the shell, if the shell does not find `djdns`. PowerShell would need more than a path.
static PROGRAM_OUTSIDE_PATH: LazyLock<Option<String>> = LazyLock::new(|| {
    if Platform::CURRENT == Platform::Windows || process::is_in_path("djdns") {
        return None;
    }
    let program = std::env::current_exe().ok()?;
    Some(shell_quote(sanitize(program.to_str()?)))
});

/// The first word of commands in a stream. A terminal gets the program as this user's shell finds it.
fn program_for(stream: &impl IsTerminal) -> &'static str {
    let path = stream.is_terminal().then(|| PROGRAM_OUTSIDE_PATH.as_deref()).flatten();
    path.unwrap_or("djdns")
}

/// A message as a part of a result on standard output.
pub fn format_message(message: &Message) -> String {
    message.to_text_for(program_for(&io::stdout()))
}

/// Writes a message to standard error, after a label such as "warning: ".
pub(crate) fn print_message(label: &str, message: &Message) {
    print_note(&format!("{label}{}", message.to_text_for(program_for(&io::stderr()))));
}

/// Prints text as it is.
///
/// # Errors
/// [`ClientError::Cancelled`] when the reader closed the output; a refusal when it cannot be written.
pub fn print(text: &str) -> Result<()> {
    print_bytes(text.as_bytes())
}

/// Prints sentences, which a terminal gets wrapped between words; as [`print`].
pub(super) fn print_wrapped(text: &str) -> Result<()> {
    print(&fit_to_terminal(text, &io::stdout()))
}

/// Whether the command has printed a result, which a failure must not follow.
static HAS_PRINTED: AtomicBool = AtomicBool::new(false);

/// Prints bytes as they are; as [`print`].
pub(crate) fn print_bytes(bytes: &[u8]) -> Result<()> {
    HAS_PRINTED.fetch_or(!bytes.is_empty(), Ordering::Relaxed);
    let mut out = io::stdout().lock();
    out.write_all(bytes).and_then(|()| out.flush()).map_err(|error| {
        match stdio::is_reader_gone(&error) {
            true => ClientError::Cancelled,
            false => ClientError::refused(format!("cannot write to standard output: {error}")),
        }
    })
}

/// Prints one JSON value on a line. Its command has to declare the type, as [`contract`](super::json::contract) says.
pub fn print_json<T: Serialize + JsonSchema>(value: &T) -> Result<()> {
    let text = json::to_string(value).map_err(|error| {
        ClientError::refused(format!("cannot write the answer as JSON: {error}"))
    })?;
    print(&(add_warnings(text) + "\n"))
}

/// The warnings since the last JSON value. `None` without `--json`.
static JSON_WARNINGS: Mutex<Option<Vec<MessageJson>>> = Mutex::new(None);

/// From now on, warnings are also printed in the next JSON object.
pub(crate) fn collect_json_warnings() {
    *lock(&JSON_WARNINGS) = Some(Vec::new());
}

pub(crate) fn keep_json_warning(warning: &Message) {
    if let Some(warnings) = lock(&JSON_WARNINGS).as_mut() {
        warnings.push(warning.into());
    }
}

/// Gives an encoded object the field `warnings`, if there are any. Other values have no place for it.
fn add_warnings(value: String) -> String {
    let warnings = lock(&JSON_WARNINGS).as_mut().map_or_default(mem::take);
    match (value.strip_suffix('}'), json::to_string(&warnings)) {
        (Some(fields), Ok(list)) if !warnings.is_empty() => {
            let comma = if fields == "{" { "" } else { "," };
            format!(r#"{fields}{comma}"warnings":{list}}}"#)
        }
        _ => value,
    }
}

/// The JSON view of each value.
pub fn to_json_reports<'a, T, R: From<&'a T>>(values: &'a [T]) -> Vec<R> {
    values.iter().map(R::from).collect()
}

/// Prints text, through `$PAGER` when it is longer than the terminal is high.
pub(crate) fn print_paged(text: &str) -> Result<()> {
    let stdout = io::stdout();
    let wrapped = &fit_to_terminal(text, &stdout);
    let fits = stdout.size().is_some_and(|size| wrapped.lines().count() < size.rows);
    if !stdout.is_terminal() || fits {
        return print(wrapped);
    }
    print_paged_parts(std::iter::once(Ok(text.to_owned())))
}

/// Prints a long text, on a terminal through `$PAGER`. Takes each part only once the reader has space for it.
///
/// # Errors
/// The first failure among the parts, or as [`print`].
pub(crate) fn print_paged_parts(parts: impl Iterator<Item = Result<String>>) -> Result<()> {
    let stdout = io::stdout();
    let mut parts = parts.map(|part| part.map(|text| fit_to_terminal(&text, &stdout)));
    if stdout.is_terminal() {
        let mut taken = String::new();
        let mut failure = None;
        let paged = write_through_pager(&mut |pager| {
            let parts =
                parts.by_ref().map_while(|part| part.map_err(|error| failure = Some(error)).ok());
            parts
                .inspect(|text| taken.push_str(text))
                .try_for_each(|text| pager.write_all(text.as_bytes()))
        });
        match (paged, failure) {
            (_, Some(failure)) => return Err(failure),
            (Ok(()), None) => return Ok(()),
            (Err(error), None) if error.kind() == ErrorKind::BrokenPipe => {
                return Err(ClientError::Cancelled);
            }
            // There is no pager.
            (Err(_), None) => print(&taken)?,
        }
    }
    parts.try_for_each(|part| print(&part?))
}

fn write_through_pager(write: &mut dyn FnMut(&mut dyn Write) -> io::Result<()>) -> io::Result<()> {
    let mut command = match std::env::var("PAGER") {
        Ok(pager) if pager.trim().is_empty() || pager == "cat" => {
            return Err(ErrorKind::NotFound.into());
        }
        Ok(pager) => process::from_command_line(&pager),
        // Servers often lack `less`, and a shell would print an error about that.
        Err(_) => std::process::Command::new("less"),
    };
    command.stdin(Stdio::piped());
    if std::env::var_os("LESS").is_none() {
        // Quit if all fits on one screen, keep colours, do not clear the screen.
        command.env("LESS", "FRX");
    }
    let mut child = command.spawn()?;
    let mut stdin = child.stdin.take();
    let written = stdin.as_mut().map_or(Ok(()), |stdin| write(stdin));
    drop(stdin);
    // The shell exits with 127 when there is no such pager, and nothing was shown.
    if child.wait()?.code() == Some(127) {
        return Err(ErrorKind::NotFound.into());
    }
    written
}

/// Writes a command's error to standard error, and returns the exit code.
pub(crate) fn report_error(error: &ClientError) -> ExitCode {
    if error.kind() != djdns_client::ErrorKind::Cancelled {
        print_message("djdns: ", &describe_error(error));
    }
    ExitCode::from(exit_code(error))
}

/// The exit code that scripts can rely on. A reader that closes the output, as `head` does, causes no failure.
pub(crate) fn exit_code(error: &ClientError) -> u8 {
    match error.kind() {
        djdns_client::ErrorKind::Cancelled => 0,
        djdns_client::ErrorKind::Refused => 1,
        djdns_client::ErrorKind::InvalidInput => 2,
        djdns_client::ErrorKind::NotFound => 3,
        djdns_client::ErrorKind::Unreachable => 4,
    }
}

/// The message of an error, without the bulk of a huge argument.
pub(crate) fn describe_error(error: &ClientError) -> Message {
    error.message().map_texts(&shorten_long_words)
}

/// Prints the JSON of a failure, unless the command has printed a result.
pub(crate) fn print_json_failure(failure: &(impl Serialize + JsonSchema)) {
    if !HAS_PRINTED.load(Ordering::Relaxed) {
        // The exit code and standard error report the failure too.
        let _ = print_json(failure);
    }
}

/// A message may repeat a huge argument. Paths and invitations are shorter than [`WORD_BYTES_MAX`].
fn shorten_long_words(message: &str) -> String {
    let cut = |word: &str| match word.len() > WORD_BYTES_MAX {
        true => {
            truncate_with_length(word.trim_end().to_owned(), 40) + &word[word.trim_end().len()..]
        }
        false => word.to_owned(),
    };
    message.split_inclusive([' ', '\n']).map(cut).collect()
}

/// The longest word that an error message shows in full (choice: PATH_MAX).
const WORD_BYTES_MAX: usize = 4096;

/// Writes a remark to standard error.
pub(crate) fn print_note(message: &str) {
    // A closed standard error cannot be reported anywhere.
    let _ = writeln!(io::stderr(), "{}", fit_to_terminal(&sanitize(message), &io::stderr()));
}

/// Writes a command to standard error in one line, however narrow the terminal is.
pub(crate) fn print_command(line: &str) {
    let line = name_program(line, program_for(&io::stderr()));
    let _ = writeln!(io::stderr(), "{}", sanitize(&line));
}

/// The log filter for `-v` and `djdns logs`. Of h2 and hickory only errors: a client that resets its requests or sends
/// malformed ones could fill the log with warnings, and the validator's warnings have queried names.
const DEFAULT_LOG_FILTER: &str = "djdns=info,warn,h2=error,hickory_proto=error,hickory_net=error";

/// Sends the log to standard error, and lines of [`DEFAULT_LOG_FILTER`] to `kept`, whatever the verbosity.
pub(crate) fn log_to_stderr(verbose: u8, quiet: bool, kept: Option<LogBuffer>) {
    let level = match (quiet, verbose) {
        (true, _) => "error",
        (_, 0) => "warn,h2=error,hickory_proto=error,hickory_net=error",
        (_, 1) => &format!("{DEFAULT_LOG_FILTER},{}=debug", flow::LOG_TARGET),
        _ => "djdns=trace,info",
    };
    let chosen = std::env::var("DJDNS_LOG").ok().and_then(|filter| {
        let unused = |error: &_| print_note(&format!("warning: $DJDNS_LOG is not used: {error}"));
        filter.parse::<Targets>().inspect_err(unused).ok()
    });
    let filter: Targets = chosen.unwrap_or_else(|| parse_log_filter(level));
    // A process has one subscriber, and tests may have set theirs.
    let shown = tracing_subscriber::fmt::layer()
        .with_ansi(TerminalStyle::for_stream(&io::stderr()).colour)
        .with_writer(|| LogOutput)
        .with_filter(filter);
    let kept = kept.map(|kept| kept.with_filter(parse_log_filter(DEFAULT_LOG_FILTER)));
    let _ = tracing_subscriber::registry().with(shown).with(kept).try_init();
}

/// Reads a filter of this file.
fn parse_log_filter(filter: &str) -> Targets {
    filter.parse().expect("the filters here are valid")
}

/// A progress bar on standard error, removed when dropped.
pub(crate) struct TerminalProgress {
    wanted: bool,
    bar: Option<(String, ProgressBar)>,
}

impl TerminalProgress {
    /// A bar that is shown only if `wanted` and on a terminal.
    pub(crate) fn new(wanted: bool) -> TerminalProgress {
        TerminalProgress { wanted: wanted && io::stderr().is_terminal(), bar: None }
    }

    /// Updates the bar of this task: `done` of `total` steps, which is 0 if unknown.
    pub(crate) fn update(&mut self, label: &str, done: u64, total: u64) {
        if !self.wanted {
            return;
        }
        if self.bar.as_ref().is_none_or(|(shown, _)| shown != label) {
            self.clear();
            self.bar = Some((label.to_owned(), new_progress_bar(label, total)));
        }
        if let Some((_, bar)) = &self.bar {
            bar.set_position(done);
        }
    }

    pub(crate) fn clear(&mut self) {
        if let Some((_, bar)) = self.bar.take() {
            bar.finish_and_clear();
        }
    }
}

impl Drop for TerminalProgress {
    fn drop(&mut self) {
        self.clear();
    }
}

fn new_progress_bar(label: &str, total: u64) -> ProgressBar {
    let template = match total {
        0 => "{msg} {spinner} {human_pos}",
        _ => "{msg} {wide_bar} {percent}% {eta}",
    };
    let bar = if total == 0 { ProgressBar::new_spinner() } else { ProgressBar::new(total) };
    // The templates above are constant and valid.
    if let Ok(style) = ProgressStyle::with_template(template) {
        bar.set_style(style);
    }
    bar.set_message(sanitize(label));
    bar
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn exit_codes_are_as_promised() {
        let check =
            |error: ClientError, expect: u8| assert_eq!(exit_code(&error), expect, "{error:?}");
        check(ClientError::Cancelled, 0);
        check(ClientError::refused("no"), 1);
        check(ClientError::invalid("what?"), 2);
        check(ClientError::not_found("none"), 3);
        check(ClientError::NoDaemon { data_dir: "d".into() }, 4);
    }

    #[test]
    fn control_characters_are_replaced() {
        assert_eq!(sanitize("a\x1b[31m\u{9b}b\r\n"), "a\u{fffd}[31m\u{fffd}b\u{fffd}\n");
        assert_eq!(sanitize("yes \u{202e}on\u{2066}"), "yes \u{fffd}on\u{fffd}");
        assert_eq!(sanitize("שלום ‌é"), "שלום ‌é");
    }

    #[test]
    fn plain_style_adds_nothing() {
        assert_eq!(TerminalStyle::plain().paint(TextColor::Bad, "no"), "no");
        assert_eq!(
            TerminalStyle { colour: true, width: None }.paint(TextColor::Bold, "x"),
            "\x1b[1mx\x1b[0m"
        );
    }
}
