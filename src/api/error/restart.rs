//! Why the daemon was not restarted.

use std::path::PathBuf;

use djdns_base::util::message::Message;

use super::client::ClientError;

#[derive(Debug)]
pub enum RestartError {
    /// The daemon is the first process of a container, which would end with it.
    InContainer,
    /// The options with which the daemon was started cannot be read.
    UnknownLauncher,
    /// The new program may not use a port of the daemon.
    PortForbidden { port: u16, program: PathBuf },
    /// The daemon is a service of Windows, and this process has no administrator's rights.
    NeedsAdministrator,
    /// Only root can restart the service, and no program such as sudo is installed.
    NeedsRoot { command: Vec<String> },
    /// The daemon still runs, because a step before its restart has failed.
    Failed { cause: Message },
    /// The command that restarts the service has failed.
    CommandFailed { command: Vec<String>, cause: String },
    /// The daemon has stopped, and the new daemon has failed.
    NotStarted { arguments: Vec<String>, cause: String },
    /// The service was restarted, but its daemon does not listen.
    NotResponding,
    /// The service has started an old copy of the program again.
    StillOlder { running_program: Option<String> },
    /// The daemon has restarted, but the login's watcher keeps its old version.
    WatcherNotReplaced { cause: Message },
}

impl From<RestartError> for ClientError {
    fn from(error: RestartError) -> ClientError {
        ClientError::refused(error)
    }
}
