//! `djdns page renew`: founds a page again, after keys were lost or a seal was dated far ahead.

use clap::Args;
use serde::Serialize;

use super::create;
use crate::{
    api::{report::PageSummary, request::PageSelector},
    cli::{
        args::{self, Author},
        context::Context,
        output,
    },
    client::{RenewOptions, RenewedPage, Result, pages::invite, participant, signing},
    id::Id,
    page::name::Name,
    text::shell_word::typed,
    util::plural::counted,
};

/// Replace a page with a new page, after keys were lost or a seal was dated far ahead.
///
/// A change of participants needs 70 % of the power by default. If the remaining keys have less, the participants can
/// never be changed again. This command founds a new page with the same names and parameters, and the remaining
/// participants. This machine then resolves the names from the new page. If you are a participant of the parent page,
/// the new link is proposed there. Everybody else who uses the old page runs `djdns join` with the printed line, and
/// confirms the replacement.
///
/// A page whose newest seal is dated more than a day ahead is renewed with all its participants, without --without.
/// Peers accept no seal of such a page before that date. Check first that this machine's clock is right.
#[derive(Args)]
#[command(
    after_help = "EXAMPLE\n  djdns page renew ff.ct --without cleo --without dan\n  djdns page renew ff.ct"
)]
pub struct Renew {
    /// The page: its name, or the first digits of its id
    #[arg(value_name = "PAGE", value_parser = args::page)]
    page: PageSelector,
    /// A participant whose key is lost; may be repeated
    #[arg(long, value_name = "KEY")]
    without: Vec<String>,
    /// If the name comes from a page other than PAGE, replace that page without asking
    #[arg(long)]
    replace: bool,
    #[command(flatten)]
    author: Author,
}

/// The JSON output.
#[derive(Serialize)]
struct Renewed {
    #[serde(flatten)]
    page: PageSummary,
    /// The id of the page before.
    instead_of: String,
    invitation: String,
    /// The operation that proposes the link in the parent page, if one was made.
    link: Option<String>,
}

impl Renew {
    pub fn run(self, context: &mut Context) -> Result<()> {
        let lost = self.without.iter().map(|one| signing::key_named(context, one));
        let options = RenewOptions { without: lost.collect::<Result<_>>()?, replace: self.replace };
        let RenewedPage { page, previous } = context.renew_page(&self.page, &options)?;
        let name = &page.name;
        if !context.json {
            output::print(&format!("{}\n", page.id))?;
            context.note(format!(
                "{name} is renewed with {} and {}\nThis machine now resolves its names from the new page",
                create::entries(page.entries),
                counted(page.participants, "participant"),
            ));
        }
        let summary = context.new_page_summary(&page)?;
        let link = self.link(context, name, page.id)?;
        let invitation = invite::invitation(context, &summary)?.line;
        if context.json {
            let instead_of = previous.to_string();
            return output::print_json(&Renewed { page: summary, instead_of, invitation, link });
        }
        output::print(&format!("{invitation}\n"))?;
        context.note(format!(
            "everybody who uses {name} runs `djdns join` with this line\nEach participant then runs `djdns host {}`",
            typed(name)
        ));
        context.note(format!(
            "`djdns join` asks before it replaces the old page, and shows who has signed the new page\n\
             Run `djdns host {}` first, so that the other users see your signature",
            typed(name)
        ));
        Ok(())
    }

    /// Proposes the link in the parent page, if the user is a participant there.
    fn link(&self, context: &mut Context, name: &Name, page: Id) -> Result<Option<String>> {
        let Some(above) = name.parent().map(|above| above.to_string()) else { return Ok(None) };
        // A page that is not on this machine has no participants here.
        let is_participant =
            participant::members(context, &above).is_ok_and(|keys| !keys.is_empty());
        match is_participant {
            true => create::link(context, name, page, Some(above), &self.author),
            false => Ok(None),
        }
    }
}
