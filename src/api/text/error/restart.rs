//! The sentences of [`RestartError`].

use std::fmt::{self, Display, Formatter};

use djdns_base::util::plural::join_displayed;
use djdns_os::systemd;

use crate::{
    error::restart::RestartError,
    text::{problem::RESTART_COMMAND, shell_word::shell_quote},
};

impl Display for RestartError {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        use RestartError::*;
        match self {
            InContainer => {
                write!(
                    f,
                    "the daemon is the main process of a container\nRestart the container instead"
                )
            }
            UnknownLauncher => write!(
                f,
                "the daemon was not restarted, because the options that it was started with cannot be read\n\
                 As its user, run `djdns serve --stop`, and then start it in the same way as before"
            ),
            PortForbidden { port: 53, .. } if systemd::is_running() => write!(
                f,
                "the daemon was not restarted, because this program may not use its port 53\n\
                 Run `djdns system enable`, which restarts the daemon as a service that may use the port"
            ),
            PortForbidden { port, program } => write!(
                f,
                "the daemon was not restarted, because this program may not use its port {port}\n\
                 Run `sudo setcap cap_net_bind_service=+ep {}`, and then `{RESTART_COMMAND}`",
                shell_quote(program.display())
            ),
            NeedsAdministrator => write!(
                f,
                "only an administrator can update and restart the service\n\
                 Right-click Terminal or PowerShell, choose \"Run as administrator\", and run `djdns system enable` there"
            ),
            NeedsRoot { command } => write!(
                f,
                "the daemon was not restarted, because that needs root, and sudo is not installed\n\
                 As root, run `{}`",
                join_displayed(command.iter().map(shell_quote), " ")
            ),
            Failed { cause } => write!(f, "the daemon was not restarted: {cause}"),
            CommandFailed { command, cause } => {
                let command = join_displayed(command.iter().map(shell_quote), " ");
                write!(f, "the daemon was not restarted, because `{command}` has failed\n{cause}")
            }
            NotStarted { arguments, cause } => write!(
                f,
                "the daemon has stopped, and did not start again\n{cause}\nAfter you have fixed that, run `{}`",
                join_displayed(["djdns".to_owned()].iter().chain(arguments).map(shell_quote), " ")
            ),
            NotResponding => write!(
                f,
                "the daemon's service was restarted, but the daemon does not respond\nThe service's log has the cause"
            ),
            WatcherNotReplaced { cause } => {
                write!(f, "{cause}\nTo restart the watcher for notices: `djdns autostart`")
            }
            StillOlder { running_program } => write!(
                f,
                "the daemon has restarted, but its service still runs an older version of djdns\n\
                 Update {}, for example by installing the new package",
                running_program.as_deref().unwrap_or("the service's program")
            ),
        }
    }
}
