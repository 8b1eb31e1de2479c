//! `djdns page confirm`: lets a restored node seal a page without waiting for a peer.

use crate::json::contract::prints;
use clap::Args;
use djdns_api::draft::PageSelector;
use djdns_client::Result;
use schemars::JsonSchema;
use serde::Serialize;

use crate::{args, context::CommandContext, output};

/// Confirm that no other node has later changes of a page.
///
/// After a restore, a node seals nothing and takes no changes of a page until it has been connected to a peer of the page.
/// If this node seals the page alone and no peer will come, this command ends the wait. It also lets a copied data directory sign the
/// page before you have said whether the old machine is gone.
///
/// If another node does have later changes, the page forks. So start that node instead, if you can.
///
/// A node that replaces a lost node with enough seats to fork the page also waits for the nodes of other members, which
/// `djdns status` names. Only --accept-fork-risk ends that wait.
#[derive(Args)]
#[command(after_help = "EXAMPLE\n  djdns page confirm ff.ct")]
#[command(add = prints::<PageConfirmJson>())]
pub(crate) struct ConfirmCurrentCommand {
    /// The page: its name, or the first digits of its id
    #[arg(value_name = "PAGE", value_parser = args::parse_page_selector)]
    page: PageSelector,
    /// Sign without the other members' nodes. The page forks if the lost node has signed a seal that is missing here
    #[arg(long)]
    accept_fork_risk: bool,
}

/// The JSON output.
#[derive(Serialize, JsonSchema)]
pub(crate) struct PageConfirmJson {
    was_waiting: bool,
}

impl ConfirmCurrentCommand {
    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        let was_waiting = match self.accept_fork_risk {
            true => context.accept_fork_risk(&self.page)?,
            false => context.confirm_page(&self.page)?,
        };
        if context.json {
            return output::print_json(&PageConfirmJson { was_waiting });
        }

        output::print(match (self.accept_fork_risk, was_waiting) {
            (true, true) => {
                "this node no longer waits for further members. The page forks if the lost node has signed a seal that is missing here\n\
                 After `restore --same-node` it still has to meet enough machines for a seal\n"
            }
            (true, false) => "this node is not waiting as the replacement of a lost node\n",
            (false, true) => "this node seals the page and takes changes again\n",
            (false, false) => "this node is not waiting for a peer of the page\n",
        })
    }
}
