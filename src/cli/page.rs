//! `djdns page`: shows, founds, copies and trusts pages.

use clap::{Args, Subcommand};

use super::context::Context;
use crate::client::Result;

pub(crate) mod accept;
mod ask_parent;
mod carry;
mod carry_over;
mod choose;
mod confirm;
pub(crate) mod create;
pub(crate) mod export;
mod follow;
mod forget;
mod history;
mod import;
mod inspect;
pub(crate) mod invite;
pub(crate) mod leave;
pub(crate) mod light;
mod renew;
pub(super) mod successors;
mod tree;
mod visit;

/// Show, found, copy and trust pages.
///
/// A page is one DNS zone together with the people who decide about it, its participants. PAGE stands for
/// the page's name, or for at least six digits of its id. The id never changes, and other machines trust the page by
/// its id.
#[derive(Args)]
#[command(after_help = "EXAMPLE\n  djdns page list\n  djdns page show ff.ct")]
pub(crate) struct Page {
    #[command(subcommand)]
    command: PageCommand,
}

// The hidden commands are twins of `names import`, `page carry`, `invite` and `people leave`.
#[derive(Subcommand)]
enum PageCommand {
    Create(create::Create),
    List(inspect::List),
    Show(inspect::Show),
    Participants(inspect::Participants),
    History(history::History),
    Verify(inspect::Verify),
    #[command(hide = true)]
    Import(import::Import),
    Export(export::Export),
    Join(inspect::Join),
    #[command(hide = true)]
    Invite(invite::Invite),
    Choose(choose::Choose),
    Confirm(confirm::Confirm),
    Forget(forget::Forget),
    Follow(follow::Follow),
    Carry(carry::Carry),
    CarryOver(carry_over::CarryOver),
    Accept(accept::Accept),
    #[command(hide = true)]
    Leave(leave::Leave),
    Renew(renew::Renew),
    AskParent(ask_parent::AskParent),
    Successors(successors::Successors),
    Switch(successors::Switch),
}

impl Page {
    pub(crate) fn run(self, context: &mut Context) -> Result<()> {
        match self.command {
            PageCommand::Create(command) => command.run(context),
            PageCommand::List(command) => command.run(context),
            PageCommand::Show(command) => command.run(context),
            PageCommand::Participants(command) => command.run(context),
            PageCommand::History(command) => command.run(context),
            PageCommand::Verify(command) => command.run(context),
            PageCommand::Import(command) => command.run(context),
            PageCommand::Export(command) => command.run(context),
            PageCommand::Join(command) => command.run(context),
            PageCommand::Invite(command) => command.run(context),
            PageCommand::Choose(command) => command.run(context),
            PageCommand::Confirm(command) => command.run(context),
            PageCommand::Forget(command) => command.run(context),
            PageCommand::Follow(command) => command.run(context),
            PageCommand::Carry(command) => command.run(context),
            PageCommand::CarryOver(command) => command.run(context),
            PageCommand::Accept(command) => command.run(context),
            PageCommand::Leave(command) => command.run(context),
            PageCommand::Renew(command) => command.run(context),
            PageCommand::AskParent(command) => command.run(context),
            PageCommand::Successors(command) => command.run(context),
            PageCommand::Switch(command) => command.run(context),
        }
    }
}
