//! Schedules the end of a pause: by a systemd timer, or else by a background process.
//!
//! Both run `djdns system resume`, which reads the record.

use std::{
    path::Path,
    process::{Command, Stdio},
    time::Duration,
};

use djdns_base::time;
use djdns_client::{ClientError, Result};
use djdns_os::{clock, process};

use super::{detect, files::FilesystemRoot, record::ChangeRecord};
use crate::api::PauseEndTrigger;

/// The name of the systemd timer that ends a pause.
const RESUME_TIMER_NAME: &str = "djdns-system-pause";

/// Pause between attempts to end a pause (choice: a network that lasts for half a minute is likely to
/// stay).
pub(crate) const RETRY_DELAY: Duration = Duration::from_secs(30);

/// Schedules the end of a pause.
pub(crate) fn schedule_resume(
    root: &FilesystemRoot,
    program: &Path,
    until: u64,
) -> Result<PauseEndTrigger> {
    if !root.is_real_machine() {
        return Ok(PauseEndTrigger::User);
    }
    if root.exists("/run/systemd/system") && start_resume_timer(program, until) {
        return Ok(if detect::is_auto_resume_enabled(root) {
            PauseEndTrigger::LastingTimer
        } else {
            PauseEndTrigger::Timer
        });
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
    Ok(PauseEndTrigger::Process)
}

/// Starts the systemd timer, after stopping an earlier one.
fn start_resume_timer(program: &Path, until: u64) -> bool {
    let quiet = |command: &mut Command| {
        command.stdin(Stdio::null()).stderr(Stdio::null());
        command.status().is_ok_and(|status| status.success())
    };
    quiet(Command::new("systemctl").args(["stop", &format!("{RESUME_TIMER_NAME}.timer")]));
    quiet(
        Command::new("systemd-run")
            .args(["--quiet", "--collect", "--timer-property=AccuracySec=1s"])
            // It fails without a network, and is then tried again.
            .args([
                "--property=Restart=on-failure",
                &format!("--property=RestartSec={}s", RETRY_DELAY.as_secs()),
            ])
            .args([
                format!("--unit={RESUME_TIMER_NAME}"),
                format!("--on-calendar={}", format_calendar_time(until)),
            ])
            .arg(program)
            .args(["system", "resume"]),
    )
}

/// Formats a time as in systemd.time(7). A relative timer would stop while the machine sleeps.
fn format_calendar_time(time: u64) -> String {
    time::date(time).replace('T', " ").replace('Z', " UTC")
}

/// Waits for the end of the pause. Reads the record repeatedly, since the clock or the pause may change.
pub(crate) fn wait_for_pause_end(root: &FilesystemRoot) -> Result<()> {
    loop {
        let until = ChangeRecord::load(root)?.and_then(|held| held.paused_until);
        match until.map_or(0, |until| until.saturating_sub(clock::now())) {
            0 => return Ok(()),
            left => clock::pause(Duration::from_secs(left.min(30))),
        }
    }
}
