//! Starts the daemon and `djdns watch` at each login of the user.
//!
//! | system | directory | daemon | watcher |
//! |---|---|---|---|
//! | Linux with systemd | `~/.config/systemd/user` | `djdns.service` | `djdns-watch.service` |
//! | other Linux | `~/.config/autostart` | `djdns.desktop` | `djdns-watch.desktop` |
//! | macOS | `~/Library/LaunchAgents` | `djdns.login.plist` | `djdns.watch.plist` |
//! | Windows | `HKCU\Software\Microsoft\Windows\CurrentVersion\Run` | `djdns` | `djdns-watch` |
//!
//! If the daemon is a system service, only the watcher is started. On macOS without a desktop session, as over SSH, the daemon is started
//! directly instead of through launchd.

use std::{
    fs, io,
    path::{Path, PathBuf},
    process::{Command, Stdio},
};

use super::{pending_file, platform::Platform};

mod launch_agent;
mod linux;
mod run_key;

pub use launch_agent::{
    LAUNCH_AGENT, is_launch_agent, launch_agent_failure_file, launch_agent_log,
};
#[cfg(unix)]
pub(super) use linux::desktop_command;
pub use linux::unit_command;

/// A program that can start at each login.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AutostartProgram {
    /// `djdns serve`.
    Daemon,
    /// `djdns watch`.
    Watcher,
}

impl AutostartProgram {
    /// The name of its entry on Linux and Windows.
    fn name(self) -> &'static str {
        match self {
            AutostartProgram::Daemon => "djdns",
            AutostartProgram::Watcher => "djdns-watch",
        }
    }
}

/// A program that starts at each login.
pub struct AutostartEntry {
    /// The file that starts the program. On Windows, the registry key.
    pub file: PathBuf,
    /// The command that ends the automatic start, if deleting the file is not enough.
    pub disable_command: Option<String>,
    pub start: StartOutcome,
    /// What the next start needs, if this session lacks it.
    pub condition: Option<RequiredLogin>,
}

/// Whether a service manager has started the program now.
#[derive(Debug, PartialEq, Eq)]
pub enum StartOutcome {
    Begun,
    /// The start is left to the caller.
    Left,
    /// The manager has tried, and given up.
    Failed {
        cause: String,
    },
}

/// The kind of login that an entry needs.
#[derive(Debug, PartialEq, Eq)]
pub enum RequiredLogin {
    /// A login of this user. `su` and `sudo` are no login for systemd.
    Login { user: String },
    /// A login to a desktop.
    Desktop,
}

/// Starts `command` at each login, and with `now` asks the service manager to start it immediately.
///
/// # Errors
/// If another command is set up for this program, or the entry cannot be written.
pub fn enable(
    program: AutostartProgram,
    command: &[String],
    now: bool,
) -> io::Result<AutostartEntry> {
    if command.iter().any(|word| word.contains(char::is_control)) {
        return Err(io::Error::other(
            "the path of djdns or of one of its files has a control character",
        ));
    }
    match Platform::CURRENT {
        Platform::Linux => linux::enable(&config_home()?, program, command, now),
        Platform::MacOs => launch_agent::enable(&home()?, program, command, now),
        Platform::Windows => run_key::enable(program, command),
    }
}

/// The entries that start a program with this argument. Entries with other arguments belong to another node.
pub fn entries(program: AutostartProgram, argument: &str) -> Vec<PathBuf> {
    let found = match Platform::CURRENT {
        Platform::Linux => config_home().map(|dir| linux::entries(&dir, program, argument)),
        Platform::MacOs => home().map(|dir| launch_agent::entries(&dir, program, argument)),
        Platform::Windows => Ok(run_key::entries(program, argument)),
    };
    found.unwrap_or_default()
}

/// On Linux, makes the daemon's [`entries`] start `new` instead of `old`. Returns the changed entries.
///
/// # Errors
/// If an entry cannot be written.
pub fn replace_program(argument: &str, old: &str, new: &str) -> io::Result<Vec<PathBuf>> {
    let of_old = entries(AutostartProgram::Daemon, old);
    let mut changed = entries(AutostartProgram::Daemon, argument);
    changed.retain(|entry| {
        Platform::CURRENT == Platform::Linux && old != new && of_old.contains(entry)
    });

    for entry in &changed {
        linux::replace_program(entry, old, new)?;
    }
    Ok(changed)
}

/// Removes the [`entries`] of a program, and returns them. A running program continues to run.
///
/// # Errors
/// If an entry cannot be removed.
pub fn disable(program: AutostartProgram, argument: &str) -> io::Result<Vec<PathBuf>> {
    let entries = entries(program, argument);
    for entry in &entries {
        match Platform::CURRENT {
            Platform::Linux => linux::remove(entry)?,
            Platform::MacOs => fs::remove_file(entry)?,
            Platform::Windows => run_key::remove(program)?,
        }
    }
    Ok(entries)
}

pub(super) fn directory(variable: &str) -> Option<PathBuf> {
    std::env::var_os(variable).map(PathBuf::from).filter(|dir| dir.is_absolute())
}

pub(super) fn home() -> io::Result<PathBuf> {
    directory("HOME").ok_or_else(|| io::Error::other("$HOME is not set"))
}

fn config_home() -> io::Result<PathBuf> {
    directory("XDG_CONFIG_HOME").map_or_else(|| Ok(home()?.join(".config")), Ok)
}

fn file_contains(file: &Path, part: &str) -> bool {
    fs::read_to_string(file).is_ok_and(|text| text.contains(part))
}

/// A command whose process depends on neither this terminal nor this working directory.
pub fn detached(words: &[String]) -> io::Result<Command> {
    let (program, arguments) = words.split_first().ok_or(io::ErrorKind::InvalidInput)?;

    let mut command = super::process::command_without_terminal(program);
    command.args(arguments).current_dir("/");
    Ok(command)
}

/// Starts a command that outlives this process and its terminal.
pub fn start_detached(command: &[String]) -> io::Result<()> {
    let mut daemon = detached(command)?;
    daemon.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
    let mut child = daemon.spawn()?;
    std::thread::spawn(move || child.wait());
    Ok(())
}

/// Writes a file, unless it exists with other contents: that may start another node.
fn write_new(file: &Path, text: &str) -> io::Result<()> {
    match fs::read_to_string(file) {
        Ok(present) if present == text => Ok(()),
        Ok(_) => Err(io::Error::other(format!(
            "the autostart file {} already exists with different contents",
            file.display()
        ))),
        Err(error) if error.kind() == io::ErrorKind::NotFound => {
            file.parent().map_or(Ok(()), fs::create_dir_all)?;
            write_durably(file, text)
        }
        Err(error) => Err(error),
    }
}

fn write_durably(file: &Path, text: &str) -> io::Result<()> {
    pending_file::replace_text(file, text, pending_file::create_with_default_mode)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_start_of_another_node_is_not_replaced() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("autostart/djdns.desktop");
        write_new(&file, "first").unwrap();
        write_new(&file, "first").unwrap();
        assert!(write_new(&file, "second").is_err());
        assert_eq!(fs::read_to_string(file).unwrap(), "first");
    }
}
