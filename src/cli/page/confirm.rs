//! `djdns page confirm`: lets a restored node seal a page without waiting for a peer.

use clap::Args;
use serde::Serialize;

use crate::{
    api::request::PageSelector,
    cli::{args, context::Context, output},
    client::Result,
};

/// Confirm that no other node has later changes of a page.
///
/// After a restore, a node seals nothing and takes no changes of a page until it has been connected to a peer of the page.
/// If this node seals the page alone and no peer will come, this command ends the wait.
///
/// If another node does have later changes, the page forks. So start that node instead, if you can.
#[derive(Args)]
#[command(after_help = "EXAMPLE\n  djdns page confirm ff.ct")]
pub struct Confirm {
    /// The page: its name, or the first digits of its id
    #[arg(value_name = "PAGE", value_parser = args::page)]
    page: PageSelector,
}

/// The JSON output.
#[derive(Serialize)]
struct Confirmed {
    was_waiting: bool,
}

impl Confirm {
    pub fn run(self, context: &mut Context) -> Result<()> {
        let was_waiting = context.confirm_page(&self.page)?;
        if context.json {
            return output::print_json(&Confirmed { was_waiting });
        }
        output::print(match was_waiting {
            true => "this node seals the page and takes changes again\n",
            false => "this node is not waiting for a peer of the page\n",
        })
    }
}
