//! The sentences of [`RestartError`].

use djdns_base::util::{
    message::{Message, message, step, to_message},
    plural::join_displayed,
};
use djdns_os::systemd;

use crate::{
    error::restart::RestartError,
    problem::steps::RemedyStep,
    text::{problem::RESTART_COMMAND, shell_word::shell_quote},
};

to_message!(RestartError);

impl RestartError {
    pub fn message(&self) -> Message {
        use RestartError::*;
        match self {
            InContainer => message!("the daemon is the main process of a container")
                .step("Restart the container instead"),
            UnknownLauncher => message!(
                "the daemon was not restarted, because the options that it was started with cannot be read"
            )
            .step(step!(
                "As its user, run "
                ["djdns serve --stop"]
                ", and then start it in the same way as before"
            )),
            PortForbidden { port: 53, .. } if systemd::is_running() => {
                message!("the daemon was not restarted, because this program may not use its port 53")
                    .step(step!(
                        "Run "
                        ["djdns system enable"]
                        ", which restarts the daemon as a service that may use the port"
                    ))
            }
            PortForbidden { port, program } => {
                message!("the daemon was not restarted, because this program may not use its port {port}")
                    .step(step!(
                        "Run "
                        ["sudo setcap cap_net_bind_service=+ep {}", shell_quote(program.display())]
                        ", and then "
                        ["{RESTART_COMMAND}"]
                    ))
            }
            NeedsAdministrator => message!("only an administrator can update and restart the service")
                .step(step!(
                    "Right-click Terminal or PowerShell, choose \"Run as administrator\", and run "
                    ["djdns system enable"]
                    " there"
                )),
            NeedsRoot { command } => message!(
                "the daemon was not restarted, because that needs root, and sudo is not installed"
            )
            .step(step!("As root, run " ["{}", join_displayed(command.iter().map(shell_quote), " ")])),
            Failed { cause } => message!("the daemon was not restarted: ").because(cause),
            CommandFailed { command, cause } => {
                let line = join_displayed(command.iter().map(shell_quote), " ");
                message!("the daemon was not restarted, because `{line}` has failed").cause(cause)
            }
            NotStarted { arguments, cause } => {
                message!("the daemon has stopped, and did not start again")
                    .cause(cause)
                    .step(step!(
                        "After you have fixed that, run "
                        ["djdns {}", join_displayed(arguments.iter().map(shell_quote), " ")]
                    ))
            }
            NotResponding => message!("the daemon's service was restarted, but the daemon does not respond")
                .cause("The service's log has the cause"),
            WatcherNotReplaced { cause } => cause.clone().step(
                step!("To restart the watcher for notices: " ["djdns autostart"])
                    .action(RemedyStep::StartAtLogin),
            ),
            StillOlder { running_program } => {
                message!("the daemon has restarted, but its service still runs an older version of djdns")
                    .step(format!(
                        "Update {}, for example by installing the new package",
                        running_program.as_deref().unwrap_or("the service's program")
                    ))
            }
        }
    }
}
