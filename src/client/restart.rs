//! Restarts the daemon with another copy of the program, in the way in which it was started.

use std::{
    io,
    net::UdpSocket,
    path::Path,
    process::{Command, Stdio},
};

use djdns_api::error::restart::RestartError;
use djdns_base::util::message::ToMessage;
use djdns_config::Config;
use djdns_os::{
    autostart, launcher,
    launcher::{Invocation, ProcessLauncher},
    platform::Platform,
};

use super::{
    Client, ClientError, Result,
    autostart::to_absolute_path,
    interactive_command::{run_as_root, run_interactive_command},
};

impl Client {
    /// Restarts the daemon as `program`, which has this library's version. A service's copy of the program is updated, and an
    /// older watcher of the login is replaced.
    pub fn restart_daemon(&mut self, program: &Path) -> Result<()> {
        self.disconnect();
        let Some(mut connection) = self.connect_to_daemon()? else {
            return Err(ClientError::NoDaemon { data_dir: self.data_dir()? });
        };
        let process = connection.daemon_pid();

        // This program may be unable to open the data of a newer daemon, and the machine would have no DNS.
        // A daemon that does not respond may need the restart most.
        if let Ok(greeting) = connection.greet()
            && greeting.is_newer()
        {
            return greeting.check_version();
        }
        drop(connection);

        let running_program = process.and_then(launcher::program);
        if !self.restart_service(program)? {
            let launcher = process.map_or(ProcessLauncher::Unknown, launcher::find);
            self.restart_via_launcher(launcher, running_program.as_deref(), program)?;
        }

        // A service manager may return before the daemon listens.
        if !self.wait_for_daemon()? {
            return Err(RestartError::NotResponding.into());
        }
        if let Err(error) = self.replace_outdated_watcher(program) {
            self.warn(RestartError::WatcherNotReplaced { cause: error.message() });
        }

        match self.connect_to_current_version() {
            Err(ClientError::OlderDaemon) => {
                Err(RestartError::StillOlder { running_program }.into())
            }
            result => result.inspect(|()| self.show_note("the daemon has restarted")),
        }
    }

    fn restart_via_launcher(
        &mut self,
        launcher: ProcessLauncher,
        old: Option<&str>,
        program: &Path,
    ) -> Result<()> {
        match launcher {
            ProcessLauncher::Container => Err(RestartError::InContainer.into()),
            ProcessLauncher::Unit(unit) => {
                if unit.is_of_user {
                    self.check_port_permission(program)?;
                    self.update_login_entries(old, program)?;
                }
                let words = unit.restart_command();
                let words = Vec::from_iter(words.iter().map(String::as_str));
                if unit.needs_root() {
                    run_as_root(&words)
                } else {
                    run_interactive_command(&words)
                }
            }
            // Without `serve`, another program has embedded the daemon.
            ProcessLauncher::Command(invocation)
                if invocation.arguments.iter().any(|word| word == "serve") =>
            {
                check_config(&invocation)?;
                self.check_port_permission(program)?;
                self.update_login_entries(old, program)?;
                self.stop_daemon()?;
                relaunch_daemon(program, invocation)
            }
            ProcessLauncher::Unknown
                if Platform::CURRENT != Platform::Linux && self.is_started_at_login(program) =>
            {
                self.stop_daemon()?;
                self.show_note("starting the daemon as the login does");
                self.start_daemon(program).map(drop)
            }
            ProcessLauncher::Command(_) | ProcessLauncher::Unknown => {
                // The advice is to stop the daemon and start this program, which must not cost the machine its nameserver.
                self.check_port_permission(program)?;
                Err(RestartError::UnknownLauncher.into())
            }
        }
    }

    /// Refuses if the new program may not use a DNS port of the daemon. The machine could lose its nameserver.
    fn check_port_permission(&self, program: &Path) -> Result<()> {
        for address in self.greet_daemon()?.dns {
            // The permission is checked first, so a port that the daemon holds is only "in use".
            if UdpSocket::bind(address)
                .is_err_and(|error| error.kind() == io::ErrorKind::PermissionDenied)
            {
                let program = program.to_owned();
                return Err(RestartError::PortForbidden { port: address.port(), program }.into());
            }
        }
        Ok(())
    }

    /// Otherwise the next login would start the old copy again.
    fn update_login_entries(&self, old: Option<&str>, program: &Path) -> Result<()> {
        let Some(old) = old else { return Ok(()) };
        let new = to_absolute_path(program)?;

        let changed = autostart::replace_program(&to_absolute_path(&self.data_dir()?)?, old, &new);
        for entry in changed.map_err(|error| RestartError::Failed { cause: error.to_message() })? {
            self.show_note(format!("{} now starts {new}", entry.display()));
        }
        Ok(())
    }
}

/// Refuses if the new daemon could not read the configuration of the running daemon.
fn check_config(invocation: &Invocation) -> Result<()> {
    let file = invocation.option("--config").map(|file| invocation.directory.join(file));

    match Config::load(file.as_deref(), &|name| invocation.env_variable(name)) {
        Ok(_) => Ok(()),
        Err(error) => Err(RestartError::Failed { cause: error.message() }.into()),
    }
}

/// Starts the daemon in the background, and waits until it is ready.
fn relaunch_daemon(
    program: &Path,
    Invocation { arguments, directory, environment }: Invocation,
) -> Result<()> {
    let mut command = Command::new(program);
    command.args(&arguments).arg("--background").current_dir(directory);
    command.env_clear().envs(environment).stdin(Stdio::null());

    let cause = match command.output() {
        Ok(output) if output.status.success() => return Ok(()),
        Ok(output) => String::from_utf8_lossy(&output.stderr).trim().to_owned(),
        Err(error) => error.to_string(),
    };
    Err(RestartError::NotStarted { arguments, cause }.into())
}
