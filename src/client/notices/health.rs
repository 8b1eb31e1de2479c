//! The state of the login's watcher, which has no terminal to report a failure to.
//!
//! The watcher publishes its state in its lock file. So no state outlives the process that it describes.

use std::{path::PathBuf, time::Duration};

use djdns_api::{
    problem::{InternalProblem, Problem, notices::NoticeProblem},
    text::error::action::WATCHER_LOCK_HOLDER,
    user_files::NOTICES_DIR,
};
use djdns_base::util::{message::message, version::compare_minor_versions};
use djdns_os::{
    clock, launcher,
    lock_file::{LockError, LockFile, LockHolder},
    platform::Platform,
    process,
};
use serde::{Deserialize, Serialize};

use crate::{Client, ClientError, Result};

const VERSION: &str = env!("CARGO_PKG_VERSION");
const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// The attempts to take the lock (choice: a look at a free lock holds it for microseconds).
const LOCK_POLLS: usize = 4;
/// How often a watcher that starts or ends is checked (choice: 3 s).
const PROCESS_POLLS: usize = 60;
/// The most characters of a cause (choice: two lines).
const CAUSE_CHARS_MAX: usize = 200;

#[derive(Serialize, Deserialize)]
struct WatcherState {
    version: String,
    problems: Vec<NoticeProblem>,
}

/// Held by the watcher of the login.
pub(super) struct LoginWatcherLock {
    lock: LockFile,
    published: Option<Vec<NoticeProblem>>,
}

impl LoginWatcherLock {
    /// `None` if the watcher runs already.
    pub(crate) fn try_acquire(client: &Client) -> Result<Option<LoginWatcherLock>> {
        client.create_notices_dir()?;
        let file = client.login_lock_file()?;

        for _ in 0..LOCK_POLLS {
            match LockFile::acquire(&file, WATCHER_LOCK_HOLDER) {
                Ok(lock) => {
                    let mut login = LoginWatcherLock { lock, published: None };
                    login.publish_problems(Vec::new());
                    return Ok(Some(login));
                }
                Err(LockError::Held(_)) => clock::pause(POLL_INTERVAL),
                Err(LockError::Io(error)) => {
                    return Err(ClientError::from_file_error("written", &file, &error));
                }
            }
        }
        Ok(None)
    }

    /// Shows these problems to `status`. After a failure, the next call tries again.
    pub(crate) fn publish_problems(&mut self, problems: Vec<NoticeProblem>) {
        if self.published.as_ref() == Some(&problems) {
            return;
        }

        let state = WatcherState { version: VERSION.to_owned(), problems };
        let is_written =
            serde_json::to_string(&state).is_ok_and(|json| self.lock.publish_state(&json).is_ok());
        self.published = is_written.then_some(state.problems);
    }
}

/// The first line of an error, cut to fit the lock file.
pub(super) fn summarize_error(error: &dyn std::fmt::Display) -> String {
    let text = error.to_string();
    text.lines().next().unwrap_or_default().chars().take(CAUSE_CHARS_MAX).collect()
}

impl Client {
    /// Why the notices of the login may be lost. Empty if the user has not turned them on.
    pub fn notice_problems(&self) -> Vec<Problem> {
        if !self.watches_at_login() {
            return Vec::new();
        }
        let Ok(holder) = self.find_login_watcher() else { return Vec::new() };

        let problems = diagnose_watcher(holder.as_ref(), VERSION).into_iter();
        problems.map(|problem| InternalProblem::Notices(problem).into()).collect()
    }

    pub(crate) fn is_watcher_outdated(&self) -> bool {
        let holder = self.find_login_watcher().ok().flatten();
        matches!(
            diagnose_watcher(holder.as_ref(), VERSION)[..],
            [NoticeProblem::WatcherOutdated { .. }]
        )
    }

    /// Ends the watcher of the login if it is outdated or failing, so that a new watcher can take its place.
    pub(crate) fn stop_faulty_watcher(&self) -> Result<()> {
        let Ok(Some(holder)) = self.find_login_watcher() else { return Ok(()) };
        if diagnose_watcher(Some(&holder), VERSION).is_empty() {
            return Ok(());
        }

        // The id may be from another container, which shares the key directory.
        let is_watcher = |process: &u32| {
            Platform::CURRENT != Platform::Linux || launcher::has_argument(*process, "--login")
        };
        if let Some(process) = holder.process.filter(is_watcher)
            && process::terminate(process).is_ok()
            && self.wait_for_watcher(|holder| {
                holder.is_none_or(|holder| holder.process != Some(process))
            })
        {
            return Ok(());
        }
        Err(ClientError::refused(
            message!("the running watcher for notices cannot be stopped")
                .step("End it yourself, or log out and in again"),
        ))
    }

    /// Waits for a watcher that was just started, so that the next `status` finds it.
    pub(crate) fn wait_for_new_watcher(&self) {
        self.wait_for_watcher(|holder| holder.is_some_and(|holder| holder.state.is_some()));
    }

    fn wait_for_watcher(&self, is_done: impl Fn(Option<LockHolder>) -> bool) -> bool {
        for _ in 0..PROCESS_POLLS {
            if self.find_login_watcher().is_ok_and(&is_done) {
                return true;
            }
            clock::pause(POLL_INTERVAL);
        }
        false
    }

    fn find_login_watcher(&self) -> Result<Option<LockHolder>> {
        let file = self.login_lock_file()?;
        LockFile::read_holder(&file)
            .map_err(|error| ClientError::from_file_error("read", &file, &error))
    }

    fn login_lock_file(&self) -> Result<PathBuf> {
        Ok(self.key_dir()?.join(NOTICES_DIR).join("login.lock"))
    }
}

/// The problems of the watcher that holds the lock, as a command of this version sees them.
fn diagnose_watcher(holder: Option<&LockHolder>, own_version: &str) -> Vec<NoticeProblem> {
    let Some(holder) = holder else { return vec![NoticeProblem::WatcherStopped] };
    let Some(state) = &holder.state else {
        // Without any text the disk is full, which `status` reports by itself.
        let outdated = holder.process.map(|_| NoticeProblem::WatcherOutdated { version: None });
        return Vec::from_iter(outdated);
    };

    match serde_json::from_str::<WatcherState>(state) {
        Ok(WatcherState { version, .. })
            if compare_minor_versions(&version, own_version).is_lt() =>
        {
            vec![NoticeProblem::WatcherOutdated { version: Some(version) }]
        }
        Ok(state) => state.problems,
        // A newer watcher has a problem that this version does not know.
        Err(_) => Vec::new(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn holder(version: &str) -> LockHolder {
        let state = WatcherState { version: version.to_owned(), problems: Vec::new() };
        LockHolder { process: Some(7), state: serde_json::to_string(&state).ok() }
    }

    #[test]
    fn only_a_missing_or_older_watcher_is_a_problem() {
        let outdated = |version: Option<&str>| {
            [NoticeProblem::WatcherOutdated { version: version.map(str::to_owned) }]
        };

        assert_eq!(diagnose_watcher(None, "0.10.0"), [NoticeProblem::WatcherStopped]);
        assert_eq!(
            diagnose_watcher(Some(&LockHolder { state: None, ..holder("") }), "0.10.0"),
            outdated(None)
        );
        assert_eq!(diagnose_watcher(Some(&holder("0.9.1")), "0.10.0"), outdated(Some("0.9.1")));
        assert!(diagnose_watcher(Some(&holder("0.10.0")), "0.10.0").is_empty());
        assert!(diagnose_watcher(Some(&holder("1.0.0")), "0.10.0").is_empty());
    }

    #[test]
    fn the_newest_state_is_read_back() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("lock");
        assert_eq!(LockFile::read_holder(&file).unwrap(), None);

        let mut lock = LockFile::acquire(&file, WATCHER_LOCK_HOLDER).unwrap();
        lock.publish_state("a long state").unwrap();
        lock.publish_state("short").unwrap();

        let holder =
            LockHolder { process: Some(std::process::id()), state: Some("short".to_owned()) };
        assert_eq!(LockFile::read_holder(&file).unwrap(), Some(holder));
    }
}
