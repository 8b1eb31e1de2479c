//! `djdns page`: shows, founds, copies and trusts pages.

use clap::{Args, Subcommand};
use djdns_client::Result;

use super::context::CommandContext;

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
mod inspect;
pub(crate) mod invite;
pub(crate) mod light;
mod renew;
pub(super) mod successors;
mod tree;
mod visit;

/// Show, found, copy and trust pages.
///
/// A page is one DNS zone together with the people who decide about it, its members. PAGE stands for
/// the page's name, or for at least six digits of its id. The id never changes, and other machines trust the page by
/// its id.
#[derive(Args)]
#[command(after_help = "EXAMPLE\n  djdns page list\n  djdns page show ff.ct")]
pub(crate) struct PageArgs {
    #[command(subcommand)]
    command: PageCommand,
}

#[derive(Subcommand)]
enum PageCommand {
    Create(create::CreatePageCommand),
    List(inspect::ListPagesCommand),
    Show(inspect::ShowPageCommand),
    Participants(inspect::ParticipantsCommand),
    History(history::HistoryCommand),
    Verify(inspect::VerifyPageCommand),
    Export(export::ExportPageCommand),
    Join(inspect::TrustPageCommand),
    // Help lists only its twin `djdns invite`.
    #[command(hide = true)]
    Invite(invite::PageInviteCommand),
    Choose(choose::ChooseHistoryCommand),
    Confirm(confirm::ConfirmCurrentCommand),
    Forget(forget::ForgetPageCommand),
    Follow(follow::FollowPageCommand),
    Carry(carry::ImportBundleCommand),
    CarryOver(carry_over::CarryOverCommand),
    Accept(accept::AcceptCommand),
    Renew(renew::RenewPageCommand),
    AskParent(ask_parent::AskParentCommand),
    Successors(successors::SuccessorsCommand),
    Switch(successors::SwitchCommand),
}

impl PageArgs {
    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        match self.command {
            PageCommand::Create(command) => command.run(context),
            PageCommand::List(command) => command.run(context),
            PageCommand::Show(command) => command.run(context),
            PageCommand::Participants(command) => command.run(context),
            PageCommand::History(command) => command.run(context),
            PageCommand::Verify(command) => command.run(context),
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
            PageCommand::Renew(command) => command.run(context),
            PageCommand::AskParent(command) => command.run(context),
            PageCommand::Successors(command) => command.run(context),
            PageCommand::Switch(command) => command.run(context),
        }
    }
}
