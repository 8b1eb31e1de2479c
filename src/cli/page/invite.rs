//! `djdns page invite`: one line with which people join a page.

use clap::Args;
use djdns_api::{draft::PageSelector, text::steps};
use djdns_base::util::message::{Message, message, step};
use djdns_client::{Invitation, Result};
use schemars::JsonSchema;
use serde::Serialize;

use crate::{args, context::CommandContext, output, qr};

/// Print an invitation to a page.
///
/// Your friends run `djdns join LINE` on their machines. That command trusts and fetches the page, and sends a request to
/// join. The line is not secret, and gives no vote. It works while any node that has the page is online.
///
/// Requests go to the nodes that host the page. If there is no such node, this machine hosts the page for you.
#[derive(Args)]
#[command(after_help = "EXAMPLE\n  djdns page invite ff.ct")]
pub(crate) struct PageInviteCommand {
    /// The page: its name, or the first digits of its id
    #[arg(value_name = "PAGE", value_parser = args::parse_page_selector)]
    pub page: PageSelector,
    /// Also draw it as a QR code
    #[arg(long)]
    pub qr: bool,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct InviteJson {
    page: String,
    page_id: String,
    invitation: String,
}

impl PageInviteCommand {
    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        let Invitation { name, page, line, .. } = context.invite(&self.page)?;
        if context.json {
            let page_id = page.to_string();
            let page = name.to_string();
            return output::print_json(&InviteJson { page, page_id, invitation: line });
        }
        if self.qr {
            output::print(&qr::draw(&line, context.style)?)?;
        }
        output::print(&format!("{line}\n"))?;
        let has_daemon = context.daemon_runs()?;
        context.show_note(match has_daemon {
            true => {
                Message::default().step(step!("your friends run " ["djdns join"] " with this line"))
            }
            false => message!("warning: this line does not lead to this machine, because the daemon is not running")
                .step(steps::start_daemon().and(", then run this command again")),
        });
        Ok(())
    }
}
