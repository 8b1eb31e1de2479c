//! The start at login on macOS: a launch agent of the user.

use std::{
    env, io,
    path::{Path, PathBuf},
    thread,
    time::Duration,
};

use super::{AutostartEntry, AutostartProgram, StartOutcome, file_contains, write_new};
use crate::{
    launchd,
    launchd::{INTERACTIVE, launchctl},
    platform::Platform,
    users,
};

/// How often a job that is ending is checked, and the pause between two checks (choice: launchd kills it after 20 s).
const END_POLLS: usize = 250;
const END_POLL_INTERVAL: Duration = Duration::from_millis(100);

/// The label of the daemon's job.
pub const LAUNCH_AGENT: &str = "djdns.login";

fn label(program: AutostartProgram) -> &'static str {
    match program {
        AutostartProgram::Daemon => LAUNCH_AGENT,
        AutostartProgram::Watcher => "djdns.watch",
    }
}

fn launch_agent_file(home: &Path, program: AutostartProgram) -> PathBuf {
    home.join(format!("Library/LaunchAgents/{}.plist", label(program)))
}

pub(super) fn enable(
    home: &Path,
    program: AutostartProgram,
    command: &[String],
    now: bool,
) -> io::Result<AutostartEntry> {
    let file = write(home, program, command)?;
    let is_loaded =
        now && load(&launchctl, &format!("gui/{}", users::real_id()), label(program), &file);

    let start = if is_loaded { StartOutcome::Begun } else { StartOutcome::Left };
    Ok(AutostartEntry { file, disable_command: None, start, condition: None })
}

/// Makes launchd read a job's file again, and start the job. Fails without a graphical session, as over SSH.
///
/// The older `launchctl load` exits with 0 even if it fails.
#[expect(clippy::disallowed_methods, reason = "launchctl cannot wait for the end of a job")]
fn load(
    launchctl: &dyn Fn(&[&str]) -> io::Result<()>,
    domain: &str,
    label: &str,
    file: &Path,
) -> bool {
    let job = format!("{domain}/{label}");
    let is_loaded = || launchctl(&["print", &job]).is_ok();
    // A job that was stopped is still loaded, and `bootout` can return before a running job has ended.
    if is_loaded() {
        let _ = launchctl(&["bootout", &job]);
        (0..END_POLLS).take_while(|_| is_loaded()).for_each(|_| thread::sleep(END_POLL_INTERVAL));
    }
    // A job stays disabled even after its file is removed.
    let _ = launchctl(&["enable", &job]);
    launchctl(&["bootstrap", domain, &file.to_string_lossy()]).is_ok()
}

/// Whether launchd has started this process as the daemon's launch agent.
pub fn is_launch_agent() -> bool {
    env::var_os("XPC_SERVICE_NAME").is_some_and(|job| job == LAUNCH_AGENT)
}

/// The log of the daemon's launch agent, whose standard error launchd discards. `None` on other systems.
pub fn launch_agent_log() -> Option<PathBuf> {
    let home = super::home().ok().filter(|_| Platform::CURRENT == Platform::MacOs)?;
    Some(home.join("Library/Logs/djdns.log"))
}

/// The file in which that daemon leaves the cause of its failure, since launchd keeps no message. `None` on other systems.
pub fn launch_agent_failure_file() -> Option<PathBuf> {
    Some(launch_agent_log()?.with_extension("failure"))
}

pub(super) fn entries(home: &Path, program: AutostartProgram, argument: &str) -> Vec<PathBuf> {
    let file = launch_agent_file(home, program);
    let element = format!("<string>{}</string>", launchd::escape_xml(argument));
    Vec::from_iter(file_contains(&file, &element).then_some(file))
}

fn write(home: &Path, program: AutostartProgram, command: &[String]) -> io::Result<PathBuf> {
    let file = launch_agent_file(home, program);
    write_new(&file, &launchd::plist(label(program), command, INTERACTIVE))?;
    Ok(file)
}

#[cfg(test)]
mod tests {
    use std::cell::{Cell, RefCell};

    use super::*;

    /// Loads a job with a mock of launchctl. The job is loaded until it has been printed `prints` times.
    fn commands(prints: u32, has_desktop: bool) -> (bool, Vec<String>) {
        let prints = Cell::new(prints);
        let commands = RefCell::new(Vec::new());
        let launchctl = |words: &[&str]| {
            commands.borrow_mut().push(words.join(" "));
            let is_gone =
                words[0] == "print" && prints.replace(prints.get().saturating_sub(1)) == 0;
            if has_desktop && !is_gone { Ok(()) } else { Err(io::Error::other("refused")) }
        };
        (load(&launchctl, "gui/501", "job", Path::new("job.plist")), commands.take())
    }

    #[test]
    fn a_loaded_job_ends_before_it_is_loaded_again() {
        let print = "print gui/501/job";
        let rest = ["enable gui/501/job", "bootstrap gui/501 job.plist"];
        let (is_started, first) = commands(0, true);
        assert!(is_started);
        assert_eq!(first, [print, rest[0], rest[1]]);
        assert_eq!(
            commands(2, true).1,
            [print, "bootout gui/501/job", print, print, rest[0], rest[1]]
        );
    }

    #[test]
    fn without_a_desktop_the_job_is_not_loaded() {
        assert!(!commands(0, false).0);
    }

    #[test]
    fn the_agent_of_another_node_is_not_replaced() {
        let home = tempfile::tempdir().unwrap();
        let serve = |data_dir: &str| ["djdns", "serve", "--data-dir", data_dir].map(str::to_owned);
        let file = write(home.path(), AutostartProgram::Daemon, &serve("/first")).unwrap();
        assert_eq!(file, home.path().join("Library/LaunchAgents/djdns.login.plist"));
        assert!(write(home.path(), AutostartProgram::Daemon, &serve("/second")).is_err());
        assert_eq!(entries(home.path(), AutostartProgram::Daemon, "/first"), [file]);
        assert!(entries(home.path(), AutostartProgram::Daemon, "/second").is_empty());
        assert!(entries(home.path(), AutostartProgram::Watcher, "/first").is_empty());
    }
}
