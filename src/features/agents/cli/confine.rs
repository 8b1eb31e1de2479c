//! `djdns confine`: runs the program of an agent within limits, for the daemon.

use std::{
    ffi::OsString,
    io::{self, Write},
    path::PathBuf,
    time::Duration,
};

use clap::Args;
use djdns_cli::context::CommandContext;
use djdns_client::{ClientError, Result};
use djdns_os::descriptors;
use djdns_sandbox::NetworkAccess;

use crate::daemon::confine::{ResourceLimits, TaskAccess, run_confined};

/// Run the program of an agent within limits.
///
/// The daemon starts this in the folder of a task. It prints the exit status of the program, or why the program was stopped.
#[derive(Args)]
#[command(
    after_help = "EXAMPLE\n  djdns confine --time 600 --memory 1073741824 --files 67108864 --capability cad.model /srv/model.sh"
)]
pub(crate) struct ConfineCommand {
    /// Time limit in seconds
    #[arg(long, value_name = "S")]
    time: u64,
    /// Memory limit in bytes
    #[arg(long, value_name = "B")]
    memory: u64,
    /// Limit in bytes for all files that the program writes
    #[arg(long, value_name = "B")]
    files: u64,
    /// The requested capability
    #[arg(long, value_name = "C", allow_hyphen_values = true)]
    capability: String,
    /// A further path that the program may read
    #[arg(long, value_name = "PATH")]
    allow_read: Vec<OsString>,
    /// A further path that the program may read and write
    #[arg(long, value_name = "PATH")]
    allow_write: Vec<OsString>,
    /// A path that the program may never read or write
    #[arg(long, value_name = "PATH")]
    hide: Vec<OsString>,
    /// Let the program reach other machines
    #[arg(long)]
    network: bool,
    /// A port of this machine to which the program may connect
    #[arg(long, value_name = "PORT")]
    allow_port: Vec<u16>,
    /// A port on which djdns answers DNS queries
    #[arg(long, value_name = "PORT")]
    dns_port: Vec<u16>,
    /// The program
    #[arg(value_name = "PROGRAM")]
    program: PathBuf,
}

impl ConfineCommand {
    pub(crate) fn run(self, _: &mut CommandContext) -> Result<()> {
        if let Some(refusal) = djdns_sandbox::refusal() {
            return Err(ClientError::refused(refusal));
        }
        let ConfineCommand { time, memory, files, capability, program, .. } = self;
        // Arguments of type PathBuf would have `~` and variables expanded.
        let paths = |paths: Vec<OsString>| paths.into_iter().map(PathBuf::from).collect();
        let reach = TaskAccess {
            read: paths(self.allow_read),
            write: paths(self.allow_write),
            hidden: paths(self.hide),
            network: NetworkAccess {
                has_network: self.network,
                local_ports: self.allow_port,
                dns_ports: self.dns_port,
            },
        };
        let limits = ResourceLimits { time: Duration::from_secs(time), memory, files };
        let environment = [("DJDNS_CAPABILITY".to_owned(), capability)];
        descriptors::keep_all_from_children();
        let said = match run_confined(&program, limits, reach, &environment) {
            Ok(Ok(status)) => status.to_string(),
            Ok(Err(stop)) => stop.to_string(),
            Err(error) if error.kind() == io::ErrorKind::PermissionDenied => format!(
                "the agent's program cannot be started: {error}. Its interpreter may need --allow-read"
            ),
            Err(error) => format!("the agent's program cannot be started: {error}"),
        };
        writeln!(io::stdout(), "{said}").map_err(ClientError::refused)
    }
}
