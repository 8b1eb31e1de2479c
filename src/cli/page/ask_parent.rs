//! `djdns page ask-parent`: asks the parent page to link a successor, or to name a newer known seal.

use crate::json::contract::prints;
use clap::Args;
use djdns_api::draft::PageSelector;
use djdns_client::{Result, links::LinkSubmission};
use schemars::JsonSchema;
use serde::Serialize;

use crate::{args, args::SignerArgs, context::CommandContext, output};

/// Ask the parent page to bring its link up to date.
///
/// A link names a known seal, from which new readers prove the page. When that seal no longer protects them, djdns requests
/// a newer seal by itself. This command does so for a key with a passphrase, for a member of the parent page, and after a refusal.
///
/// After a renewal it asks for a link to the new page, if the request of `djdns page renew` has failed or expired. A member of the
/// parent page proposes the link, and any other member sends a request. The parent's voters see who endorses the new page.
///
/// For the first link of a page, use `djdns request PAGE link LABEL PAGE-ID` instead.
///
/// Prints the id of the proposal or request.
#[derive(Args)]
#[command(after_help = "EXAMPLE\n  djdns page ask-parent ff.ct")]
#[command(add = prints::<AskParentJson>())]
pub(crate) struct AskParentCommand {
    /// The old or the new page: its name, or the first digits of its id
    #[arg(value_name = "PAGE", value_parser = args::parse_page_selector)]
    page: PageSelector,
    #[command(flatten)]
    author: SignerArgs,
}

/// The JSON output.
#[derive(Serialize, JsonSchema)]
pub(crate) struct AskParentJson {
    id: String,
    /// False for a request.
    is_proposal: bool,
}

impl AskParentCommand {
    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        let asked = context.request_parent_link_update(&self.page, self.author.key.as_deref())?;
        let id = asked.id().to_string();

        if context.json {
            let is_proposal = matches!(asked, LinkSubmission::Proposed(_));
            return output::print_json(&AskParentJson { id, is_proposal });
        }
        output::print(&format!("{id}\n"))
    }
}
