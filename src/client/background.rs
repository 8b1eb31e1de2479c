//! Starts a daemon that outlives this process, and learns why it fails.

use std::{
    io::Read,
    path::Path,
    process::{Command, Stdio},
    thread,
};

use djdns_api::{control::calls, error::action::ActionError};
use djdns_base::util::message::ToMessage;
use djdns_os::clock;

use super::{
    ClientError, ErrorKind, Result,
    session::{LOCK_RETRY_DELAY, call_daemon_at},
};

/// Bytes of the daemon's standard error that are kept (choice: far more than a start writes).
const OUTPUT_BYTES_MAX: u64 = 1 << 20;

pub(super) fn start_failed_error(cause: impl ToMessage) -> ClientError {
    ActionError::DaemonNotStarted { cause: cause.to_message() }.into()
}

/// Runs the command of a daemon, waits until that responds, and returns the id of its process.
///
/// # Errors
/// The daemon's own message, as soon as it ends.
pub fn start_daemon(mut command: Command, data_dir: &Path) -> Result<u32> {
    // Once the pipe is closed, the daemon's writes to it fail, which it ignores.
    command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::piped());
    let mut daemon = command.spawn().map_err(start_failed_error)?;
    let errors = daemon.stderr.take();
    let output = thread::spawn(move || {
        let mut bytes = Vec::new();
        let _ = errors.map(|errors| errors.take(OUTPUT_BYTES_MAX).read_to_end(&mut bytes));
        String::from_utf8_lossy_owned(bytes)
    });

    // A large page can take minutes to load, so the wait has no deadline.
    while !is_daemon_ready(data_dir) {
        if let Some(status) = daemon.try_wait().map_err(start_failed_error)? {
            let output = output.join().unwrap_or_default();
            let lines: Vec<&str> =
                output.lines().map(|line| line.trim_start_matches("djdns: ")).collect();
            return Err(match lines.is_empty() {
                true => start_failed_error(format!("It ended with {status}")),
                false => start_failed_error(lines.join("\n")),
            });
        }
        clock::pause(LOCK_RETRY_DELAY);
    }

    let process = daemon.id();
    thread::spawn(move || daemon.wait());
    Ok(process)
}

/// Whether a daemon has loaded its pages. Its control socket accepts connections earlier, when its start can still fail.
fn is_daemon_ready(data_dir: &Path) -> bool {
    let Some(response) = call_daemon_at(data_dir, calls::ReadStatus) else { return false };
    !response.is_err_and(|error| error.kind() == ErrorKind::Unreachable)
}
