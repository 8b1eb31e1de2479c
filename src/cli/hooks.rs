//! What the command line needs from features.

use std::{
    any::Any,
    io,
    net::SocketAddr,
    path::{Path, PathBuf},
    sync::Arc,
};

use clap::ArgMatches;
use djdns_api::problem::Problem;
use djdns_base::features::FeatureList;
use djdns_client::{Client, ClientError, Result, status::UserStatus};
use djdns_daemon::{DaemonSlot, ports::Port53Conflicts};
use djdns_node::Node;
use djdns_page::name::Name;

use super::context::{CommandContext, CommandEnum};

/// The command that takes [`CliFeature::name_commands`].
pub(super) const NAME_COMMAND: &str = "name";

/// The part of a feature in the command line.
pub trait CliFeature: Sync {
    /// The feature's commands at the top level.
    fn commands(&self) -> Option<CommandSet> {
        None
    }

    /// The subcommands that it adds to `djdns name`.
    fn name_commands(&self) -> Option<CommandSet> {
        None
    }

    /// Whether a command of the feature must not remind of votes or sign anything on the side. That holds if another program runs
    /// it, or sudo: root must write nothing in the user's home, and must not lock a data directory that a service is about to open.
    fn forbids_side_jobs(&self, _command: &str) -> bool {
        false
    }

    /// The rows that the feature adds to `djdns status`, each with its label.
    fn status_rows(&self, _status: &UserStatus) -> Vec<(&'static str, String)> {
        Vec::new()
    }

    /// Called after `djdns status` has shown these problems, of which some are shown only once.
    fn on_problems_shown(&self, _client: &mut Client, _problems: &[Problem]) {}

    /// The URL at which a browser on this machine opens a name.
    fn web_url(&self, _client: &mut Client, _name: &Name) -> Result<Option<String>> {
        Ok(None)
    }

    /// The https URL of a name, if the system's resolver leads the name to this machine.
    fn https_url(&self, _client: &mut Client, _name: &Name) -> Result<Option<String>> {
        Ok(None)
    }
}

/// The part of `djdns serve --service DIR` that the feature of the system's service provides.
pub trait SystemService: Sync {
    /// The directory of `--service` for a daemon whose unit names it in a variable.
    fn dir_from_environment(&self) -> Option<PathBuf>;

    /// Runs `serve` as the system's service manager expects it.
    fn run(&self, dir: &Path, serve: Box<dyn FnOnce() -> Result<()> + Send>) -> Result<()>;

    /// Adds the addresses for DNS that the service needs.
    fn add_addresses(&self, dns: &mut Vec<SocketAddr>, port_53: &Port53Conflicts);

    /// Starts what only the service runs, until the result is dropped. `dns` has the addresses of DNS.
    fn start(
        &self,
        node: &Arc<Node>,
        daemon: DaemonSlot,
        dns: &[SocketAddr],
        dir: &Path,
    ) -> io::Result<Box<dyn Any>>;
}

pub(super) fn features(list: FeatureList) -> impl Iterator<Item = &'static dyn CliFeature> {
    list.parts()
}

/// An enum of commands without its type.
pub struct CommandSet {
    /// The heading and the variant of each command that has a group.
    pub(super) groups: &'static [(&'static str, &'static str)],
    pub(super) add_to: fn(clap::Command) -> clap::Command,
    has: fn(&str) -> bool,
    run: fn(&mut ArgMatches, &mut CommandContext) -> Result<()>,
}

impl CommandSet {
    /// The commands of an enum that `commands!` has declared.
    pub fn of<C: CommandEnum>() -> CommandSet {
        CommandSet {
            groups: C::GROUPS,
            add_to: C::augment_subcommands,
            has: C::has_subcommand,
            run: |matches, context| {
                C::from_arg_matches_mut(matches).map_err(ClientError::refused)?.run(context)
            },
        }
    }
}

/// A command line that names a feature's command.
pub(crate) struct FeatureCommand {
    set: CommandSet,
    /// Those of the command above it.
    matches: ArgMatches,
}

impl FeatureCommand {
    /// `None` if the command line names a command of the core.
    pub(super) fn find(list: FeatureList, matches: &ArgMatches) -> Option<FeatureCommand> {
        let of_name = matches.subcommand_matches(NAME_COMMAND);
        let matches = of_name.unwrap_or(matches);
        let name = matches.subcommand_name()?;
        let set = features(list)
            .filter_map(|feature| {
                if of_name.is_some() { feature.name_commands() } else { feature.commands() }
            })
            .find(|set| (set.has)(name))?;
        Some(FeatureCommand { set, matches: matches.clone() })
    }

    pub(super) fn name(&self) -> &str {
        self.matches.subcommand_name().unwrap_or_default()
    }

    pub(super) fn run(mut self, context: &mut CommandContext) -> Result<()> {
        (self.set.run)(&mut self.matches, context)
    }
}
