//! What the command line needs from features.

use std::{
    any::Any,
    io,
    net::SocketAddr,
    path::{Path, PathBuf},
    sync::Arc,
};

use clap::Subcommand;
use djdns_page::name::Name;

use crate::{
    api::problem::Problem,
    client::{Client, Result, status::UserStatus},
    daemon::{DaemonSlot, ports::Port53Conflicts},
    hooks::Features,
    node::Node,
};

/// Implemented by [`crate::hooks::Features`].
pub(crate) trait CliHooks {
    /// The commands at the top level, declared with `commands!`.
    type Command: Subcommand;
    /// The subcommands of `djdns name`, declared in the same way.
    type NameCommand: Subcommand;

    /// Whether a command is usually run with sudo.
    fn needs_root(command: &Self::Command) -> bool;

    /// Whether another program runs a command, so that it must not remind of votes or sign anything on the side.
    fn is_run_by_programs(command: &Self::Command) -> bool;

    /// Runs `serve` for `djdns serve --service DIR`.
    fn run_service(dir: &Path, serve: impl FnOnce() -> Result<()> + Send + 'static) -> Result<()>;

    /// The directory of `--service` for a daemon whose unit names it in a variable.
    fn service_dir() -> Option<PathBuf>;

    /// Adds the addresses for DNS that the service needs.
    fn add_service_addresses(dns: &mut Vec<SocketAddr>, port_53: &Port53Conflicts);

    /// Starts what only `djdns serve --service DIR` runs, until the result is dropped. `dns` has the addresses of DNS.
    fn serve_for_service(
        node: &Arc<Node>,
        daemon: DaemonSlot,
        dns: &[SocketAddr],
        dir: PathBuf,
    ) -> io::Result<Box<dyn Any>>;

    /// The rows that features add to `djdns status`, each with its label.
    fn status_rows(status: &UserStatus) -> Vec<(&'static str, String)>;

    /// Called after `djdns status` has shown these problems, of which some are shown only once.
    fn on_problems_shown(client: &mut Client, problems: &[Problem]);

    /// The URL at which a browser on this machine opens a name.
    fn web_url(client: &mut Client, name: &Name) -> Result<String>;

    /// The https URL of a name, if the system's resolver leads the name to this machine.
    fn https_url(client: &mut Client, name: &Name) -> Result<Option<String>>;
}

pub(crate) type FeatureCommand = <Features as CliHooks>::Command;
pub(crate) type FeatureNameCommand = <Features as CliHooks>::NameCommand;
