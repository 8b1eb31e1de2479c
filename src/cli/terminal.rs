//! The terminal as the client's [`Ui`]: prompts, notes and progress bars on standard error.

use std::{
    io::{self, BufRead, IsTerminal, Read},
    sync::Mutex,
};

use djdns_base::util::{message::Message, mutex::lock};
use djdns_client::{ClientError, NoteKind, Passphrase, Result, Ui};
use djdns_os::limits::PROMPT_BYTES_MAX;

use super::{
    key::passphrase,
    output::{self, TerminalProgress},
};

/// The most lines of one reply (choice: a short mail).
const PROMPT_LINES_MAX: usize = 100;

/// The user at the terminal. With `quiet`, only prompts are shown.
pub(crate) struct TerminalUi {
    quiet: bool,
    asks: bool,
    progress: Mutex<TerminalProgress>,
}

impl TerminalUi {
    pub(crate) fn new(quiet: bool) -> TerminalUi {
        TerminalUi { quiet, asks: true, progress: Mutex::new(TerminalProgress::new(!quiet)) }
    }

    /// A terminal at which commands act as they do in a script.
    pub(super) fn without_questions(quiet: bool) -> TerminalUi {
        TerminalUi { asks: false, ..TerminalUi::new(quiet) }
    }
}

impl Ui for TerminalUi {
    fn passphrase(&self, key: &str) -> Result<Passphrase> {
        passphrase::prompt_key_passphrase(key)
    }

    fn can_confirm(&self) -> bool {
        self.asks && is_interactive()
    }

    /// Anything but yes is a no.
    fn confirm(&self, question: &str) -> Result<bool> {
        let reply = prompt(&format!("{question} [y/N]"))?;
        Ok(matches!(reply.as_deref(), Some("y" | "yes")))
    }

    fn note(&self, message: &str) {
        if !self.quiet {
            output::print_note(message);
        }
    }

    fn show(&self, kind: NoteKind, message: &Message) {
        if kind == NoteKind::Warning {
            output::keep_json_warning(message);
        }
        if !self.quiet {
            output::print_message(kind.label(), message);
        }
    }

    fn suggest(&self, command: &str) {
        if !self.quiet {
            output::print_command(command);
        }
    }

    fn progress(&self, task: &str, done: u64, total: u64) {
        lock(&self.progress).update(task, done, total);
    }

    fn progress_ended(&self) {
        lock(&self.progress).clear();
    }
}

/// Whether a user at a terminal can read a question and reply.
pub(crate) fn is_interactive() -> bool {
    io::stdin().is_terminal() && io::stderr().is_terminal()
}

/// Shows a question and reads one line, without surrounding spaces. Returns `None` at the end of the input.
///
/// # Errors
/// If the reply cannot be read.
pub(crate) fn prompt(question: &str) -> Result<Option<String>> {
    output::print_note(question);
    read_line()
}

/// Shows a question, and reads lines up to an empty line.
///
/// # Errors
/// If the reply cannot be read.
pub(crate) fn prompt_lines(question: &str) -> Result<Vec<String>> {
    output::print_note(question);

    let mut lines = Vec::new();
    while lines.len() < PROMPT_LINES_MAX
        && let Some(line) = read_line()?.filter(|line| !line.is_empty())
    {
        lines.push(line);
    }
    Ok(lines)
}

fn read_line() -> Result<Option<String>> {
    let mut reply = String::new();
    let read = io::stdin().lock().take(PROMPT_BYTES_MAX).read_line(&mut reply);
    let count =
        read.map_err(|error| ClientError::refused(format!("cannot read your reply: {error}")))?;
    Ok((count > 0).then(|| reply.trim().to_owned()))
}
