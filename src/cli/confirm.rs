//! Asks the user at the terminal before something is lost.

use std::io::{self, BufRead, IsTerminal, Read};

use super::{
    context::Context,
    fault::{Fault, Outcome},
    output,
};
use crate::limits::PROMPT_BYTES_MAX;

/// Whether a user at a terminal can read a question and answer it.
pub fn can_ask() -> bool {
    io::stdin().is_terminal() && io::stderr().is_terminal()
}

/// Asks a question with the answers yes and no; anything but yes is a no.
///
/// Closes the connection to the node first, because the answer may take long.
///
/// # Errors
/// When the answer cannot be read.
pub fn ask(context: &mut Context, question: &str) -> Outcome<bool> {
    context.let_go();
    output::note(&format!("{question} [y/N]"));
    let mut answer = String::new();
    let read = io::stdin().lock().take(PROMPT_BYTES_MAX).read_line(&mut answer);
    read.map_err(|error| Fault::refused(format!("cannot read the answer: {error}")))?;
    Ok(matches!(answer.trim(), "y" | "yes"))
}
