//! The start at login on macOS: a launch agent of the user.

use std::{
    io,
    path::{Path, PathBuf},
};

use super::{Autostart, Program, file_contains, write_new};
use crate::os::launchd::{self, INTERACTIVE, launchctl};

/// The label of the daemon's job.
pub(crate) const LAUNCH_AGENT: &str = "djdns.login";

fn label(program: Program) -> &'static str {
    match program {
        Program::Daemon => LAUNCH_AGENT,
        Program::Watcher => "djdns.watch",
    }
}

fn launch_agent_file(home: &Path, program: Program) -> PathBuf {
    home.join(format!("Library/LaunchAgents/{}.plist", label(program)))
}

pub(super) fn enable(
    home: &Path,
    program: Program,
    command: &[String],
    now: bool,
) -> io::Result<Autostart> {
    let file = write(home, program, command)?;
    if now {
        // These commands find the user's domain by themselves, also in an SSH session. A job that was stopped is still loaded.
        let path = file.to_string_lossy();
        let _ = launchctl(&["unload", &path]);
        launchctl(&["load", "-w", &path])?;
    }
    let disable = format!("launchctl unload -w ~/Library/LaunchAgents/{}.plist", label(program));
    Ok(Autostart { file, disable_command: Some(disable) })
}

pub(super) fn entries(home: &Path, program: Program, argument: &str) -> Vec<PathBuf> {
    let file = launch_agent_file(home, program);
    let element = format!("<string>{}</string>", launchd::escaped(argument));
    Vec::from_iter(file_contains(&file, &element).then_some(file))
}

fn write(home: &Path, program: Program, command: &[String]) -> io::Result<PathBuf> {
    let file = launch_agent_file(home, program);
    write_new(&file, &launchd::plist(label(program), command, INTERACTIVE))?;
    Ok(file)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_agent_of_another_node_is_not_replaced() {
        let home = tempfile::tempdir().unwrap();
        let serve = |data_dir: &str| ["djdns", "serve", "--data-dir", data_dir].map(str::to_owned);
        let file = write(home.path(), Program::Daemon, &serve("/first")).unwrap();
        assert_eq!(file, home.path().join("Library/LaunchAgents/djdns.login.plist"));
        assert!(write(home.path(), Program::Daemon, &serve("/second")).is_err());
        assert_eq!(entries(home.path(), Program::Daemon, "/first"), [file]);
        assert!(entries(home.path(), Program::Daemon, "/second").is_empty());
        assert!(entries(home.path(), Program::Watcher, "/first").is_empty());
    }
}
