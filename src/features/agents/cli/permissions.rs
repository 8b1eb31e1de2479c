//! The options that confine an agent, and `djdns agent show` and `restrict`.

use std::path::PathBuf;

use clap::Args;

use crate::{
    cli::{
        context::CommandContext,
        output::{self, sanitize},
    },
    client::{Result, signing::KeyNames},
    features::agents::client::permissions::AgentPermissions,
};

/// The permissions of an agent's tasks, and who may give tasks.
#[derive(Args)]
pub struct PermissionArgs {
    /// Let tasks also read this file or folder; may be repeated
    #[arg(long, value_name = "PATH")]
    allow_read: Vec<PathBuf>,
    /// Let tasks also read and write this file or folder; may be repeated
    #[arg(long, value_name = "PATH")]
    allow_write: Vec<PathBuf>,
    /// Deny tasks the network, including this machine's ports
    #[arg(long)]
    no_network: bool,
    /// Take tasks only from the page's members (the word `participants`), or from these people, nodes or agents [default: anyone]
    #[arg(long, value_name = "participants|KEY", num_args = 1.., value_delimiter = ',')]
    only_from: Vec<String>,
}

impl From<PermissionArgs> for AgentPermissions {
    fn from(given: PermissionArgs) -> AgentPermissions {
        let PermissionArgs { allow_read, allow_write, no_network, only_from } = given;
        AgentPermissions { allow_read, allow_write, no_network, only_from }
    }
}

pub(crate) fn print_permissions(
    context: &mut CommandContext,
    permissions: &AgentPermissions,
) -> Result<()> {
    let AgentPermissions { allow_read, allow_write, no_network, only_from } = permissions;
    if context.json {
        return output::print_json(&serde_json::json!({
            "allow_read": allow_read,
            "allow_write": allow_write,
            "no_network": no_network,
            "only_from": only_from,
        }));
    }
    let list = |first: &str, paths: &[PathBuf]| {
        let paths = paths.iter().map(|path| match path.parent() {
            Some(_) => sanitize(&path.display().to_string()),
            None => "every file of the daemon's user except the keys and data of djdns".to_owned(),
        });
        [first.to_owned()].into_iter().chain(paths).collect::<Vec<_>>().join(", ")
    };
    let known = KeyNames::load_with_key_suffixes(context);
    let senders = only_from.iter().map(|sender| sanitize(known.name(sender).unwrap_or(sender)));
    let senders = senders.collect::<Vec<_>>().join(", ");
    output::print(&format!(
        "reads       {}\nwrites      {}\nnetwork     {}\ntasks from  {}\n",
        list("the system, the program's folder", allow_read),
        list("the task's folder", allow_write),
        if *no_network { "no" } else { "yes" },
        if senders.is_empty() { "anyone" } else { &senders },
    ))
}
