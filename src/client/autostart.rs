//! Starts the user's daemon, now and at each login.

use std::{
    path::{self, Path, PathBuf},
    time::Duration,
};

use super::{Client, ClientError, Result};
use crate::{features::system::client::service, os::autostart, system};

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
            ClientError::refused(format!(
                "cannot start the daemon: {why}\nRun `djdns serve` in another terminal"
            ))
        };
        service::check_not_served(&self.data_dir()?)?;
        let text = |path: &Path| {
            let path = path::absolute(path).map_err(|error| failed(&error))?;
            path.into_os_string()
                .into_string()
                .map_err(|_| failed(&"the path of djdns or of one of its files is not valid UTF-8"))
        };
        let mut command = vec![
            text(program)?,
            "serve".to_owned(),
            "--data-dir".to_owned(),
            text(&self.data_dir()?)?,
        ];
        if let Some(file) = &self.options().config_file {
            command.extend(["--config".to_owned(), text(file)?]);
        }
        // The daemon needs the lock of the data directory.
        self.disconnect();
        let started = autostart::enable(&command).map_err(|error| failed(&error))?;
        for _ in 0..START_POLLS {
            if self.daemon_runs()? {
                return Ok(StartedDaemon {
                    file: started.file,
                    disable_command: started.disable_command,
                });
            }
            system::pause(START_POLL_INTERVAL);
        }
        Err(failed(&format!(
            "it did not respond. {} starts it again at the next login",
            started.file.display()
        )))
    }
}
