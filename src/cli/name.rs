//! `djdns name`: names that this machine keeps current without further votes.

use clap::Args;
use djdns_client::Result;

use super::context::{CommandContext, commands};
use crate::context::CommandEnum as _;

mod claims;

/// Claim a name that this machine keeps current.
#[derive(Args)]
#[command(
    after_help = "EXAMPLE\n  djdns name claim home.ff.ct --as demo:alice\n  djdns name follow home.ff.ct\n  djdns name list"
)]
pub(crate) struct NameCommand {
    #[command(subcommand)]
    action: Action,
}

commands! {
    enum Action {
        Claim(claims::ClaimCommand),
        List(claims::ListClaimsCommand),
        Follow(claims::FollowAddressCommand),
        Release(claims::ReleaseCommand),
    }
}

impl NameCommand {
    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        self.action.run(context)
    }
}
