//! Runs `systemctl` and other commands of the system.

use std::process::{Command, Stdio};

use anyhow::{Context, bail};

use crate::client::files::FilesystemRoot;

/// Runs `systemctl`. It waits until a unit has started or stopped.
pub(crate) fn systemctl(arguments: &[&str]) -> anyhow::Result<()> {
    run_command(Command::new("systemctl").args(arguments))
        .with_context(|| format!("`systemctl {}` failed", arguments.join(" ")))
}

pub(crate) fn is_shutting_down(root: &FilesystemRoot) -> bool {
    let state = || Command::new("systemctl").arg("is-system-running").output();
    root.is_real_machine() && state().is_ok_and(|state| state.stdout.trim_ascii() == b"stopping")
}

/// Runs a command. The error has what it has printed.
pub(crate) fn run_command(command: &mut Command) -> anyhow::Result<()> {
    let output = command.stdin(Stdio::null()).output()?;
    if !output.status.success() {
        bail!("{}", String::from_utf8_lossy(&output.stderr).trim());
    }
    Ok(())
}

/// The output of a program that may hang. `None` if it fails, or does not end in time.
pub(crate) fn output_with_timeout(seconds: u32, command: &[&str]) -> Option<String> {
    let mut timeout = Command::new("timeout");
    timeout.args(["--signal=KILL", &seconds.to_string()]).args(command).stdin(Stdio::null());

    let output = timeout.output().ok()?;
    if !output.status.success() {
        let cause = String::from_utf8_lossy(&output.stderr);
        tracing::debug!("`{}` failed: {}", command.join(" "), cause.trim());
        return None;
    }
    String::from_utf8(output.stdout).ok()
}

/// Runs a command whose arguments have no spaces.
pub(crate) fn run_command_line(line: &str) -> anyhow::Result<()> {
    let words: Vec<&str> = line.split(' ').collect();
    run_command(Command::new(words[0]).args(&words[1..]))
        .with_context(|| format!("`{} {}` failed", words[0], words[1]))
}
