//! Runs a command that may ask for a password at the terminal.

use std::process::{Command, Stdio};

use djdns_api::error::restart::RestartError;
use djdns_os::privileges;

use super::Result;

/// Runs a command through sudo, or through the program that the machine has in its place.
pub fn run_as_root(words: &[&str]) -> Result<()> {
    let Some(elevation) = privileges::find_elevation_program() else {
        let command = words.iter().map(|word| (*word).to_owned()).collect();
        return Err(RestartError::NeedsRoot { command }.into());
    };
    run_interactive_command(&[&[elevation], words].concat())
}

pub(crate) fn run_interactive_command(words: &[&str]) -> Result<()> {
    let command = words.iter().map(|word| (*word).to_owned()).collect();
    let Some((program, arguments)) = words.split_first() else { return Ok(()) };

    let cause = match Command::new(program).args(arguments).stdin(Stdio::inherit()).output() {
        Ok(output) if output.status.success() => return Ok(()),
        Ok(output) => String::from_utf8_lossy(&output.stderr).trim().to_owned(),
        Err(error) => error.to_string(),
    };
    Err(RestartError::CommandFailed { command, cause }.into())
}
