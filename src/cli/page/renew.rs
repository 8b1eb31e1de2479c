//! `djdns page renew`: founds a page again, after keys were lost, or a seal is overdue or was dated far ahead.

use crate::json::contract::prints;
use clap::Args;
use djdns_api::{
    draft::PageSelector, report::PageSummary, successors::SuccessorDetailLevel,
    text::shell_word::quote_page_name,
};
use djdns_base::util::{
    message::{message, step},
    plural::format_count,
};
use djdns_client::{RenewOptions, RenewedPage, Result, links::LinkSubmission, pages::invite};
use djdns_page::name::Name;
use schemars::JsonSchema;
use serde::Serialize;

use super::create;
use crate::{args, args::SignerArgs, context::CommandContext, output};

/// Replace a locked page with a new page of its remaining members.
///
/// A change of members needs 70 % of the power by default. If the remaining keys have less, the members can
/// never be changed again. This command founds a new page with the same names and parameters, and the remaining
/// members. This machine then resolves the names from the new page, and hosts it. You endorse it on the old page, so each
/// remaining member finds it in `djdns inbox`, and switches with one step.
/// If you are a member of the parent page, the new link is proposed there.
/// Otherwise the parent that links the page gets a request.
///
/// If another member has founded the same renewal, you join that page. `djdns page switch PAGE --back` takes a renewal back.
///
/// A page whose newest seal is dated more than a day ahead is renewed with all its members, without --without.
/// Peers accept no seal of such a page before that date. Check first that this machine's clock is right.
///
/// So is a page whose next seal is overdue for any reason: it has been due for five minutes with enough machines online, or a
/// change has waited for it for a week. Try the advice of `djdns status` first.
///
/// So is a page whose members cannot be changed because some have stopped voting, once such a change has expired.
///
/// Loans do not carry over, so a page of lenders needs --only-active. Members who are left out can ask to come back.
///
/// With --rename the new page gets another name, and the names inside its records change with it. Subpages and claimed names
/// are bound to their names, so the command lists them and asks before it changes anything.
#[derive(Args)]
#[command(
    after_help = "EXAMPLE\n  djdns page renew ff.ct --without cleo --without dan\n  djdns page renew ff.ct --only-active\n  djdns page renew ff.ct\n  djdns page renew ff --rename ff.ct"
)]
#[command(add = prints::<RenewJson>())]
pub(crate) struct RenewPageCommand {
    /// The page: its name, or the first digits of its id
    #[arg(value_name = "PAGE", value_parser = args::parse_page_selector)]
    page: PageSelector,
    /// A member to leave out, by name or key; may be repeated
    #[arg(long, value_name = "MEMBER")]
    without: Vec<String>,
    /// Keep only the members whose own machines can sign, and who have not stopped voting
    #[arg(long)]
    only_active: bool,
    /// If the name comes from a page other than PAGE, replace that page without asking
    #[arg(long)]
    replace: bool,
    /// Give the new page this name. The old page may then be healthy
    #[arg(long, value_name = "NAME", value_parser = args::parse_name)]
    rename: Option<Name>,
    /// Do not ask, also if a renaming leaves some names behind
    #[arg(long)]
    yes: bool,
    #[command(flatten)]
    author: SignerArgs,
}

/// The JSON output.
#[derive(Serialize, JsonSchema)]
pub(crate) struct RenewJson {
    #[serde(flatten)]
    page: PageSummary,
    /// The id of the page before.
    instead_of: String,
    invitation: String,
    /// The operation that proposes the link in the parent page, if one was made.
    link: Option<String>,
    /// The request for that link, if the user is no participant of the parent page.
    #[serde(skip_serializing_if = "Option::is_none")]
    link_request: Option<String>,
}

impl RenewPageCommand {
    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        let mut options = RenewOptions {
            without: context.resolve_members(&self.page, &self.without)?,
            replace: self.replace,
            key: self.author.key.clone(),
            rename: self.rename.clone(),
            accept_leftovers: self.yes,
            refuse_few_signers: false,
        };
        if self.only_active {
            context.leave_out_inactive(&self.page, &mut options)?;
        }

        let RenewedPage { page, previous, link } = context.renew_page(&self.page, &options)?;
        let name = &page.name;
        if !context.json {
            output::print(&format!("{}\n", page.id))?;
            context.show_note(format!(
                "{name} is renewed with {} and {}\nThis machine now resolves its names from the new page",
                create::format_entry_count(page.entries),
                format_count(page.participants, "participant"),
            ));
        }
        let summary = context.new_page_summary(&page)?;
        let invitation = invite::build_invitation(context, &summary)?.line;
        if context.json {
            let instead_of = previous.to_string();
            let (link, link_request) = match link {
                Some(LinkSubmission::Proposed(proposal)) => (Some(proposal.id.to_string()), None),
                Some(LinkSubmission::Requested(request)) => (None, Some(request.id.to_string())),
                None => (None, None),
            };
            let renewed = RenewJson { page: summary, instead_of, invitation, link, link_request };
            return output::print_json(&renewed);
        }
        output::print(&format!("{invitation}\n"))?;

        let succession =
            context.fetch_succession(&previous.to_string(), SuccessorDetailLevel::Summary)?;
        let is_endorsed =
            succession.chosen_successor().is_some_and(|successor| successor.endorsers.count > 0);
        context.show_note(match is_endorsed {
            true => step!(
                "each remaining member now finds the new page in "
                ["djdns inbox"]
                ", and approves it there"
            ),
            false => step!(
                "every user of {name} runs "
                ["djdns join"]
                " with this line, and a participant then "
                ["djdns host {}", quote_page_name(name)]
            ),
        });
        if self.only_active && !options.without.is_empty() {
            context.show_note(
                message!(
                    "the new page leaves out {}",
                    format_count(options.without.len(), "member")
                )
                .step(step!("When they return, " ["djdns status"] " shows them how to join again"))
                .joined(". "),
            );
        }
        Ok(())
    }
}
