//! Starts the user's daemon and `djdns watch`, now and at each login.

use std::{
    fmt::Display,
    fs, io,
    path::{self, Path, PathBuf},
    time::Duration,
};

use djdns_api::text::{settings_file::suggest_waiting_for_disk, shell_word::shell_quote};
use djdns_base::util::message::{message, step};
use djdns_os::{
    autostart,
    autostart::{AutostartEntry, AutostartProgram, RequiredLogin, StartOutcome},
    clock, launcher,
    launcher::ProcessLauncher,
};

use super::{
    Client, ClientError, Result, background,
    background::start_failed_error,
    location::{LocationSource, service_dir},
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
    pub fn start_daemon(&mut self, program: &Path) -> Result<StartedDaemon> {
        let location = self.location()?;
        if location.source == LocationSource::Service || location.is_foreign_service() {
            return Err(match self.daemon_runs()? {
                true => start_failed_error("The system service already runs"),
                false => ClientError::NoDaemon { data_dir: location.data_dir },
            });
        }
        self.check_may_serve(&location.data_dir)?;
        let command = self.login_command(program, "serve", true).map_err(start_failed_error)?;

        // The daemon needs the lock of the data directory.
        self.disconnect();
        // The cause of an earlier failure must not be taken for this start's.
        if let Some(file) = autostart::launch_agent_failure_file() {
            let _ = fs::remove_file(file);
        }
        let entry = self
            .enable_login_entry(AutostartProgram::Daemon, &command, true)
            .map_err(start_failed_error)?;

        if entry.start == StartOutcome::Begun {
            self.wait_for_managed_daemon(&entry.file)?;
        } else {
            // If systemd has failed, this start shows why.
            let command = autostart::detached(&command).map_err(start_failed_error)?;
            background::start_daemon(command, &location.data_dir)?;
        }
        if let StartOutcome::Failed { cause } = &entry.start {
            self.warn(
                message!("the daemon runs, but it may not start at the next login").cause(cause),
            );
        }

        // Only the configured directory is remembered.
        let is_configured =
            self.data_dir_marker().is_some_and(|marker| marker.is_for_dir(&location.data_dir));
        if location.source == LocationSource::Option && !is_configured {
            self.show_hint(suggest_waiting_for_disk(&to_absolute_path(&location.data_dir)?));
        }

        Ok(StartedDaemon { file: entry.file, disable_command: entry.disable_command })
    }

    /// Waits for the daemon that a service manager starts. launchd reports no failure, so the daemon leaves its cause in a file.
    fn wait_for_managed_daemon(&mut self, entry: &Path) -> Result<()> {
        for _ in 0..START_POLLS {
            if self.daemon_runs()? {
                return Ok(());
            }
            if let Some(cause) = read_launch_agent_failure() {
                return Err(start_failed_error(cause));
            }
            clock::pause(START_POLL_INTERVAL);
        }

        let log =
            autostart::launch_agent_log().map(|log| format!(". Its log is {}", log.display()));
        Err(start_failed_error(format!(
            "It did not respond. {} starts it again at the next login{}",
            entry.display(),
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
    pub(super) fn is_started_at_login(&self, program: &Path) -> bool {
        let Ok(command) = self.login_command(program, "serve", true) else { return false };
        let has_entry = command
            .iter()
            .all(|word| !autostart::entries(AutostartProgram::Daemon, word).is_empty());

        // An entry with further arguments is refused, and stays as it is.
        has_entry && autostart::enable(AutostartProgram::Daemon, &command, false).is_ok()
    }

    /// Starts the daemon and `djdns watch`, now and at each login. A daemon of the system needs no entry, and a program that
    /// runs already is not started twice. A watcher that is outdated or failing is replaced.
    pub fn start_at_login(&mut self, program: &Path) -> Result<()> {
        let is_running = self.daemon_runs()?;
        let has_own_daemon = !self.uses_system_service()?;
        if has_own_daemon && !is_running {
            self.start_daemon(program)?;
        } else if has_own_daemon {
            let command = self.login_command(program, "serve", true)?;
            self.enable_login_entry(AutostartProgram::Daemon, &command, false)
                .map_err(login_setup_error)?;
        }

        let entry = self.start_login_watcher(&self.watcher_command(program)?)?;
        match entry.condition {
            Some(RequiredLogin::Login { user }) => self.warn(
                message!("systemd starts djdns only when {user} logs in, and `su` and `sudo` are no login")
                    .step(step!(
                        "To start djdns at boot, run "
                        ["sudo loginctl enable-linger {}", shell_quote(&user)]
                    )),
            ),
            Some(RequiredLogin::Desktop) => self.warn(
                message!("djdns starts only at a login to a desktop, because no systemd runs for this account")
                    .step("On a machine without a desktop, let its init system start the daemon"),
            ),
            None => {}
        }
        Ok(())
    }

    /// Starts `program` in place of the login's watcher, if that watches this client's daemon and has an older version.
    pub(super) fn replace_outdated_watcher(&mut self, program: &Path) -> Result<()> {
        let data_dir = to_absolute_path(&self.data_dir()?)?;
        let watches_daemon = self.location()?.source == LocationSource::Service
            || !autostart::entries(AutostartProgram::Watcher, &data_dir).is_empty();
        if !watches_daemon || !self.watches_at_login() || !self.is_watcher_outdated() {
            return Ok(());
        }

        // If the entry is refused, the old watcher keeps running.
        let command = self.watcher_command(program)?;
        self.enable_login_entry(AutostartProgram::Watcher, &command, false)
            .map_err(login_setup_error)?;
        self.start_login_watcher(&command).map(drop)
    }

    fn watcher_command(&self, program: &Path) -> Result<Vec<String>> {
        // Without a directory, the watcher follows the user from the service to a later node of her own.
        let has_dir = self.location()?.source != LocationSource::Service;
        let mut command = self.login_command(program, "watch", has_dir)?;
        command
            .extend(["--login".to_owned(), self.login_entry_argument(AutostartProgram::Watcher)?]);
        Ok(command)
    }

    /// Starts the watcher now and at each login, in place of one that is outdated or failing.
    fn start_login_watcher(&self, command: &[String]) -> Result<AutostartEntry> {
        self.stop_faulty_watcher()?;
        let entry = self
            .enable_login_entry(AutostartProgram::Watcher, command, true)
            .map_err(login_setup_error)?;
        match &entry.start {
            StartOutcome::Begun => {}
            StartOutcome::Left => autostart::start_detached(command).map_err(login_setup_error)?,
            StartOutcome::Failed { cause } => return Err(login_setup_error(cause)),
        }
        self.wait_for_new_watcher();
        Ok(entry)
    }

    /// Adds an entry. It replaces this client's entry for another copy of djdns, which the user may have moved or deleted.
    fn enable_login_entry(
        &self,
        program: AutostartProgram,
        command: &[String],
        now: bool,
    ) -> io::Result<AutostartEntry> {
        if command.first().is_some_and(|path| autostart::entries(program, path).is_empty()) {
            autostart::disable(
                program,
                &self.login_entry_argument(program).map_err(io::Error::other)?,
            )?;
        }
        autostart::enable(program, command, now)
    }

    /// Whether this client's daemon is a service of the system.
    pub fn uses_system_service(&self) -> Result<bool> {
        let dir = self.data_dir()?;
        Ok(service_dir() == Some(dir.as_path()) || self.check_may_serve(&dir).is_err())
    }

    /// Whether the running daemon was started by hand, so that nothing starts it after a reboot.
    pub fn is_started_by_hand(&self) -> Result<bool> {
        let has_entry = !autostart::entries(
            AutostartProgram::Daemon,
            &self.login_entry_argument(AutostartProgram::Daemon)?,
        )
        .is_empty();
        if has_entry || self.uses_system_service()? {
            return Ok(false);
        }

        let process = self.connect_to_daemon()?.and_then(|daemon| daemon.daemon_pid());
        Ok(!matches!(
            process.map(launcher::find),
            Some(ProcessLauncher::Unit(_) | ProcessLauncher::Container)
        ))
    }

    /// Whether `djdns watch` starts at login.
    pub fn watches_at_login(&self) -> bool {
        let argument = self.login_entry_argument(AutostartProgram::Watcher);
        argument.is_ok_and(|keys| !autostart::entries(AutostartProgram::Watcher, &keys).is_empty())
    }

    /// The files that start this client's daemon and `djdns watch` at login. On Windows, values in the registry.
    pub fn login_entries(&self) -> Result<Vec<PathBuf>> {
        let mut entries = Vec::new();
        for program in [AutostartProgram::Daemon, AutostartProgram::Watcher] {
            entries.extend(autostart::entries(program, &self.login_entry_argument(program)?));
        }
        Ok(entries)
    }

    /// Removes the [`Client::login_entries`], and returns them.
    pub fn remove_login_entries(&self) -> Result<Vec<PathBuf>> {
        let mut removed = Vec::new();
        for program in [AutostartProgram::Daemon, AutostartProgram::Watcher] {
            let entries = autostart::disable(program, &self.login_entry_argument(program)?);
            removed.extend(entries.map_err(|error| {
                ClientError::refused(format!("cannot end the start at login: {error}"))
            })?);
        }
        Ok(removed)
    }

    /// The argument by which this client knows its own entry.
    fn login_entry_argument(&self, program: AutostartProgram) -> Result<String> {
        to_absolute_path(&match program {
            AutostartProgram::Daemon => self.own_data_dir()?,
            AutostartProgram::Watcher => self.key_dir()?,
        })
    }

    /// A command of `program` that needs neither this process's environment nor its working directory.
    pub(super) fn login_command(
        &self,
        program: &Path,
        name: &str,
        has_dir: bool,
    ) -> Result<Vec<String>> {
        let mut command = vec![to_absolute_path(program)?, name.to_owned()];
        if has_dir {
            command.extend(["--data-dir".to_owned(), to_absolute_path(&self.data_dir()?)?]);
        }
        if let Some(file) = &self.options().config_file {
            command.extend(["--config".to_owned(), to_absolute_path(file)?]);
        }
        Ok(command)
    }
}

fn login_setup_error(cause: impl Display) -> ClientError {
    ClientError::refused(message!("cannot set up the start at login"; "Cause: {cause}"))
}

/// Why the daemon's launch agent on macOS has failed, if it has.
fn read_launch_agent_failure() -> Option<String> {
    // An empty file is still being written.
    fs::read_to_string(autostart::launch_agent_failure_file()?)
        .ok()
        .filter(|cause| !cause.is_empty())
}

pub(super) fn to_absolute_path(path: &Path) -> Result<String> {
    let path = path::absolute(path).map_err(ClientError::refused)?;
    path.into_os_string().into_string().map_err(|_| {
        ClientError::refused("the path of djdns or of one of its files is not valid UTF-8")
    })
}
