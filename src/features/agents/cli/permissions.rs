//! The options that confine an agent, and `djdns agent show` and `restrict`.

use std::path::PathBuf;

use clap::Args;
use djdns_base::key::PublicKey;
use djdns_cli::json::contract::prints;
use djdns_cli::{context::CommandContext, output, output::sanitize};
use djdns_client::{Result, signing::KeyNames};
use schemars::JsonSchema;
use serde::Serialize;

use crate::{
    client::permissions::{AgentPermissions, change_agent_permissions},
    policy::Policy,
};

#[derive(Serialize, JsonSchema)]
pub(crate) struct PermissionsJson<'a> {
    allow_read: &'a [PathBuf],
    allow_write: &'a [PathBuf],
    no_network: bool,
    /// The ports of this machine to which tasks may connect.
    allow_ports: &'a [u16],
    only_from: &'a [String],
    paused: bool,
}

/// The permissions of an agent's tasks, and who may give tasks.
#[derive(Args)]
pub struct PermissionArgs {
    /// Let tasks also read this file or folder; may be repeated
    #[arg(long, value_name = "PATH")]
    allow_read: Vec<PathBuf>,
    /// Let tasks also read and write this file or folder; may be repeated
    #[arg(long, value_name = "PATH")]
    allow_write: Vec<PathBuf>,
    /// Let tasks reach other machines. That opens no port of this machine, except for DNS
    #[arg(long, conflicts_with = "no_network")]
    network: bool,
    /// Let tasks connect to this port of this machine, such as a local model's; may be repeated
    #[arg(long, value_name = "PORT", value_parser = clap::value_parser!(u16).range(1..))]
    allow_port: Vec<u16>,
    /// Keep tasks from reaching other machines, which is the default
    #[arg(long)]
    no_network: bool,
    /// Take tasks from `participants` (the page's members), `this-machine`, `anyone`, or these people, nodes or agents. A new agent has
    /// `participants`, or `this-machine` without a page
    #[arg(long, value_name = "WHO", num_args = 1.., value_delimiter = ',')]
    only_from: Vec<String>,
}

impl From<PermissionArgs> for AgentPermissions {
    fn from(given: PermissionArgs) -> AgentPermissions {
        let mut permissions = AgentPermissions::default();
        permissions.allow_read = given.allow_read;
        permissions.allow_write = given.allow_write;
        permissions.network = given.network;
        permissions.allow_ports = given.allow_port;
        permissions.no_network = given.no_network;
        permissions.only_from = given.only_from;
        permissions
    }
}

/// Change what the tasks of an agent may do, and who may give them.
///
/// Each option replaces its own setting, and the other settings stay. The agent keeps its key and its name.
#[derive(Args)]
#[command(after_help = "EXAMPLE\n  djdns agent restrict modeller --allow-port 11434")]
#[command(add = prints::<PermissionsJson>())]
pub(super) struct RestrictCommand {
    /// Its name on this node
    name: String,
    #[command(flatten)]
    permissions: PermissionArgs,
    /// Take back all paths of --allow-read
    #[arg(long, conflicts_with = "allow_read")]
    no_allow_read: bool,
    /// Take back all paths of --allow-write
    #[arg(long, conflicts_with = "allow_write")]
    no_allow_write: bool,
    /// Take back all ports of --allow-port
    #[arg(long, conflicts_with = "allow_port")]
    no_allow_port: bool,
}

impl RestrictCommand {
    pub(super) fn run(self, context: &mut CommandContext) -> Result<()> {
        let mut change = AgentPermissions::from(self.permissions).to_change();
        change.allow_read = change.allow_read.or(self.no_allow_read.then(Vec::new));
        change.allow_write = change.allow_write.or(self.no_allow_write.then(Vec::new));
        change.allow_ports = change.allow_ports.or(self.no_allow_port.then(Vec::new));

        let policy = change_agent_permissions(context, &self.name, change)?;
        print_permissions(context, policy)
    }
}

pub(super) fn print_permissions(context: &mut CommandContext, policy: Policy) -> Result<()> {
    let is_paused = policy.is_paused;
    let AgentPermissions { allow_read, allow_write, no_network, allow_ports, only_from, .. } =
        &AgentPermissions::from_policy(policy);
    if context.json {
        return output::print_json(&PermissionsJson {
            allow_read,
            allow_write,
            no_network: *no_network,
            allow_ports,
            only_from,
            paused: is_paused,
        });
    }
    let list = |first: &str, paths: &[PathBuf]| {
        let paths = paths.iter().map(|path| match path.parent() {
            Some(_) => sanitize(&path.display().to_string()),
            None => "every file of the daemon's user except the keys and data of djdns".to_owned(),
        });
        [first.to_owned()].into_iter().chain(paths).collect::<Vec<_>>().join(", ")
    };
    let known = KeyNames::load_with_key_suffixes(context);
    // The setting has keys and the word for all participants.
    let name = |sender: &str| known.name(&PublicKey::parse(sender).ok()?);
    let senders = only_from.iter().map(|sender| sanitize(name(sender).unwrap_or(sender)));
    let mut senders = senders.collect::<Vec<_>>().join(", ");
    if is_paused {
        senders +=
            ", but no task runs until you confirm these permissions with `djdns agent restrict`";
    }
    let ports = allow_ports.iter().map(u16::to_string).collect::<Vec<_>>().join(", ");
    output::print(&format!(
        "reads       {}\nwrites      {}\nnetwork     {}\nlocal ports {}\ntasks from  {senders}\n",
        list("the system, the program's file", allow_read),
        list("the task's folder", allow_write),
        if *no_network { "no" } else { "yes" },
        if ports.is_empty() { "none" } else { &ports },
    ))
}
