//! `djdns page leave`: a participant proposes to be removed.

use clap::Args;

use crate::{
    api::request::PageSelector,
    cli::{
        args::{self, Author},
        context::Context,
        propose, seats,
    },
    client::{Result, SignOptions, seats::LeavingMember},
    text::bare,
};

/// Propose to leave a page.
///
/// This needs the same votes as any change of participants. The page stays on this machine, and its names still work.
#[derive(Args)]
#[command(after_help = "EXAMPLE\n  djdns page leave ff.ct --as bob")]
pub(crate) struct Leave {
    /// The page: its name, or the first digits of its id
    #[arg(value_name = "PAGE", value_parser = args::parse_page_selector)]
    pub page: PageSelector,
    /// A reason, for the other participants
    #[arg(long, value_name = "TEXT")]
    pub reason: Option<String>,
    #[command(flatten)]
    pub author: Author,
}

impl Leave {
    pub(crate) fn run(self, context: &mut Context) -> Result<()> {
        let options = SignOptions { key: self.author.key, reason: self.reason };
        let key = options.key.as_deref();
        if !seats::before_removal(context, &self.page, LeavingMember::User(key), key)? {
            return Ok(());
        }

        let proposal = context.leave(&self.page, &options)?;
        propose::show(context, &self.page, &proposal)?;
        context.show_note(format!(
            "you remain a member until this change is final\n\
             If this machine hosts {}, keep it on until then. The page stays on this machine",
            bare(&self.page)
        ));
        Ok(())
    }
}
