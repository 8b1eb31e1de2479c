//! Schedules the end of a pause: by a systemd timer, or else by a background process.
//!
//! Both run `djdns system resume`, which reads the record.

use std::{
    path::Path,
    process::{Command, Stdio},
    time::Duration,
};

use super::{detect, files::Root, record::Record};
use crate::{
    client::{ClientError, Result},
    clock,
    features::system::api::PauseEnd,
    os::process,
    time,
};

/// The name of the systemd timer that ends a pause.
const TIMER: &str = "djdns-system-pause";

/// Pause between attempts to end a pause (choice: a network that lasts for half a minute is likely to
/// stay).
pub(crate) const AGAIN: Duration = Duration::from_secs(30);

/// Schedules the end of a pause.
pub(crate) fn schedule(root: &Root, program: &Path, until: u64) -> Result<PauseEnd> {
    if !root.is_real() {
        return Ok(PauseEnd::User);
    }
    if root.has("/run/systemd/system") && timer(program, until) {
        return Ok(if detect::is_kept(root) { PauseEnd::LastingTimer } else { PauseEnd::Timer });
    }
    process::detached(program)
        .args(["system", "resume", "--wait"])
        .stdin(Stdio::null())
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .spawn()
        .map_err(|error| {
            ClientError::refused(format!("the end of the pause cannot be scheduled: {error}"))
        })?;
    Ok(PauseEnd::Process)
}

/// Starts the systemd timer, after stopping an earlier one.
fn timer(program: &Path, until: u64) -> bool {
    let quiet = |command: &mut Command| {
        command.stdin(Stdio::null()).stderr(Stdio::null());
        command.status().is_ok_and(|status| status.success())
    };
    quiet(Command::new("systemctl").args(["stop", &format!("{TIMER}.timer")]));
    quiet(
        Command::new("systemd-run")
            .args(["--quiet", "--collect", "--timer-property=AccuracySec=1s"])
            // It fails without a network, and is then tried again.
            .args([
                "--property=Restart=on-failure",
                &format!("--property=RestartSec={}s", AGAIN.as_secs()),
            ])
            .args([format!("--unit={TIMER}"), format!("--on-calendar={}", calendar(until))])
            .arg(program)
            .args(["system", "resume"]),
    )
}

/// Formats a time as in systemd.time(7). A relative timer would stop while the machine sleeps.
fn calendar(time: u64) -> String {
    time::date(time).replace('T', " ").replace('Z', " UTC")
}

/// Waits for the end of the pause. Reads the record repeatedly, since the clock or the pause may change.
pub(crate) fn wait(root: &Root) -> Result<()> {
    loop {
        let until = Record::load(root)?.and_then(|held| held.paused_until);
        match until.map_or(0, |until| until.saturating_sub(clock::now())) {
            0 => return Ok(()),
            left => clock::pause(Duration::from_secs(left.min(30))),
        }
    }
}
