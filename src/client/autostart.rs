//! Starts the user's daemon and `djdns watch`, now and at each login.

use std::{
    io,
    path::{self, Path, PathBuf},
    time::Duration,
};

use super::{Client, ClientError, Result, hooks::ClientHooks, session::service_dir};
use crate::{
    api::error::action::ActionError,
    clock,
    hooks::Features,
    node,
    os::autostart::{self, Autostart, Program},
};

/// How often the client checks whether the new daemon runs, and the pause between two checks (choice: 30 s).
const START_POLLS: usize = 300;
const START_POLL_INTERVAL: Duration = Duration::from_millis(100);

/// The result of [`Client::start_daemon`].
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct StartedDaemon {
    /// The file that starts the daemon at each login. On Windows, the registry key.
    pub file: PathBuf,
    /// The command that ends the automatic start. `None`: delete the file.
    pub disable_command: Option<String>,
}

impl Client {
    /// Starts `program serve` for this client's data directory, now and at each login, and waits until it runs.
    ///
    /// `program` is the path of the `djdns` executable. On Linux this installs a systemd user service or, without systemd,
    /// an autostart entry of the desktop. macOS gets a launch agent, and Windows a value in the user's `Run` key.
    ///
    /// # Errors
    /// If another daemon is already set up to start in this way, or the daemon does not start.
    pub fn start_daemon(&mut self, program: &Path) -> Result<StartedDaemon> {
        let failed = |why: &dyn std::fmt::Display| {
            ClientError::from(ActionError::DaemonNotStarted { cause: why.to_string() })
        };
        Features::check_may_serve(&self.data_dir()?)?;
        let command = self.login_command(program, "serve", true).map_err(|error| failed(&error))?;
        // The daemon needs the lock of the data directory.
        self.disconnect();
        let started =
            self.enable_entry(Program::Daemon, &command, true).map_err(|error| failed(&error))?;
        if self.wait_for_daemon()? {
            return Ok(StartedDaemon {
                file: started.file,
                disable_command: started.disable_command,
            });
        }
        let log =
            autostart::launch_agent_log().map(|log| format!(". Its log is {}", log.display()));
        Err(failed(&format!(
            "it did not respond. {} starts it again at the next login{}",
            started.file.display(),
            log.unwrap_or_default()
        )))
    }

    /// Waits until a daemon that is starting listens. Returns false if that takes too long.
    pub(super) fn wait_for_daemon(&mut self) -> Result<bool> {
        for _ in 0..START_POLLS {
            if self.daemon_runs()? {
                return Ok(true);
            }
            clock::pause(START_POLL_INTERVAL);
        }
        Ok(false)
    }

    /// Whether the login starts `program` exactly as [`Client::start_daemon`] would, so that this loses no option.
    pub(super) fn login_starts(&self, program: &Path) -> bool {
        let Ok(command) = self.login_command(program, "serve", true) else { return false };
        let has_entry =
            command.iter().all(|word| !autostart::entries(Program::Daemon, word).is_empty());

        // An entry with further arguments is refused, and stays as it is.
        has_entry && autostart::enable(Program::Daemon, &command, false).is_ok()
    }

    /// Starts the daemon and `djdns watch`, now and at each login. A daemon of the system needs no entry, and a program that
    /// runs already is not started twice.
    pub(crate) fn start_at_login(&mut self, program: &Path) -> Result<()> {
        let failed = |error: io::Error| {
            ClientError::refused(format!("cannot set up the start at login\nCause: {error}"))
        };
        let has_own_daemon = !self.uses_system_service()?;
        if has_own_daemon && !self.daemon_runs()? {
            self.start_daemon(program)?;
        } else if has_own_daemon {
            let command = self.login_command(program, "serve", true)?;
            self.enable_entry(Program::Daemon, &command, false).map_err(failed)?;
        }
        // A client finds the service on Linux only if no directory is named.
        let has_dir = !node::is_new(&self.data_dir()?);
        let mut command = self.login_command(program, "watch", has_dir)?;
        command.extend(["--login".to_owned(), self.login_argument(Program::Watcher)?]);
        self.enable_entry(Program::Watcher, &command, true).map(drop).map_err(failed)
    }

    /// Adds an entry. It replaces this client's entry for another copy of djdns, which the user may have moved or deleted.
    fn enable_entry(
        &self,
        program: Program,
        command: &[String],
        now: bool,
    ) -> io::Result<Autostart> {
        if command.first().is_some_and(|path| autostart::entries(program, path).is_empty()) {
            autostart::disable(program, &self.login_argument(program).map_err(io::Error::other)?)?;
        }
        autostart::enable(program, command, now)
    }

    /// Whether this client's daemon is a service of the system.
    pub(crate) fn uses_system_service(&mut self) -> Result<bool> {
        let dir = self.data_dir()?;
        Ok(service_dir() == Some(dir.as_path())
            || Features::check_may_serve(&dir).is_err()
            || self.daemon_runs()? && node::is_new(&dir))
    }

    /// Whether `djdns watch` starts at login.
    pub(crate) fn watches_at_login(&self) -> bool {
        let argument = self.login_argument(Program::Watcher);
        argument.is_ok_and(|keys| !autostart::entries(Program::Watcher, &keys).is_empty())
    }

    /// The files that start this client's daemon and `djdns watch` at login. On Windows, values in the registry.
    ///
    /// # Errors
    /// If the configuration is invalid, or the user has no home directory.
    pub fn login_entries(&self) -> Result<Vec<PathBuf>> {
        let mut entries = Vec::new();
        for program in [Program::Daemon, Program::Watcher] {
            entries.extend(autostart::entries(program, &self.login_argument(program)?));
        }
        Ok(entries)
    }

    /// Removes the [`Client::login_entries`], and returns them.
    ///
    /// A running daemon continues to run. The `djdns watch` of the login ends with the daemon, or within a minute.
    ///
    /// # Errors
    /// If an entry cannot be removed.
    pub fn remove_login_entries(&self) -> Result<Vec<PathBuf>> {
        let mut removed = Vec::new();
        for program in [Program::Daemon, Program::Watcher] {
            let entries = autostart::disable(program, &self.login_argument(program)?);
            removed.extend(entries.map_err(|error| {
                ClientError::refused(format!("cannot end the start at login: {error}"))
            })?);
        }
        Ok(removed)
    }

    /// The argument by which this client knows its own entry.
    fn login_argument(&self, program: Program) -> Result<String> {
        absolute(&match program {
            Program::Daemon => self.data_dir()?,
            Program::Watcher => self.key_dir()?,
        })
    }

    /// A command of `program` that needs neither this process's environment nor its working directory.
    fn login_command(&self, program: &Path, name: &str, has_dir: bool) -> Result<Vec<String>> {
        let mut command = vec![absolute(program)?, name.to_owned()];
        if has_dir {
            command.extend(["--data-dir".to_owned(), absolute(&self.data_dir()?)?]);
        }
        if let Some(file) = &self.options().config_file {
            command.extend(["--config".to_owned(), absolute(file)?]);
        }
        Ok(command)
    }
}

pub(super) fn absolute(path: &Path) -> Result<String> {
    let path = path::absolute(path).map_err(ClientError::refused)?;
    path.into_os_string().into_string().map_err(|_| {
        ClientError::refused("the path of djdns or of one of its files is not valid UTF-8")
    })
}
