//! Starts processes, and measures their memory.

use std::{ffi::OsStr, fs, os::unix::process::CommandExt, process::Command};

/// A command that runs this program again, even if an update has replaced its file. Ctrl-C does not reach its process.
pub(crate) fn this_program() -> Command {
    detached("/proc/self/exe")
}

/// A command whose process survives the end of this terminal, because it gets a process group of its own.
pub(crate) fn detached(program: impl AsRef<OsStr>) -> Command {
    let mut command = Command::new(program);
    command.process_group(0);
    command
}

/// The resident memory of this process, if known (proc_pid_statm(5)).
pub(crate) fn resident_bytes() -> Option<u64> {
    let text = fs::read_to_string("/proc/self/statm").ok()?;
    Some(text.split(' ').nth(1)?.parse::<u64>().ok()? * rustix::param::page_size() as u64)
}
