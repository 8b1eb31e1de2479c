//! `djdns page leave`: a participant proposes to be removed.

use clap::Args;

use crate::{
    api::request::PageSelector,
    cli::{
        args::{self, SignerArgs},
        context::CommandContext,
        propose, seats,
    },
    client::{Result, SignOptions, seats::LeavingMember},
    text::display_domain,
};

/// Propose to leave a page.
///
/// This needs the same votes as any change of members. The page stays on this machine, and its names still work.
#[derive(Args)]
#[command(after_help = "EXAMPLE\n  djdns page leave ff.ct --as bob")]
pub(crate) struct LeavePageCommand {
    /// The page: its name, or the first digits of its id
    #[arg(value_name = "PAGE", value_parser = args::parse_page_selector)]
    pub page: PageSelector,
    /// A reason, for the other members
    #[arg(long, value_name = "TEXT")]
    pub reason: Option<String>,
    /// Do not ask if votes or seats are lent to you
    #[arg(long)]
    pub yes: bool,
    #[command(flatten)]
    pub author: SignerArgs,
}

impl LeavePageCommand {
    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        let options = SignOptions { key: self.author.key, reason: self.reason };
        let key = options.key.as_deref();
        if !seats::confirm_removal(context, &self.page, LeavingMember::User(key), key, self.yes)? {
            return Ok(());
        }

        let proposal = context.leave(&self.page, &options)?;
        propose::print_proposal(context, &self.page, &proposal)?;
        context.show_note(format!(
            "you remain a member until this change is final\n\
             If this machine hosts {}, keep it on until then. The page stays on this machine",
            display_domain(&self.page)
        ));
        Ok(())
    }
}
