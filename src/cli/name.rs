//! `djdns name`: names that this machine keeps current without further votes.

use clap::{Args, Subcommand};

use super::context::Context;
use crate::{client::Result, features::updates};

mod claims;

/// Claim a name that this machine keeps current.
#[derive(Args)]
#[command(
    after_help = "EXAMPLE\n  djdns name claim home.ff.ct --as demo:alice\n  djdns name follow home.ff.ct\n  djdns name list"
)]
pub struct NameCommand {
    #[command(subcommand)]
    action: Action,
}

#[derive(Subcommand)]
enum Action {
    Claim(claims::Claim),
    List(claims::List),
    Follow(claims::Follow),
    Release(claims::Release),
    Secret(updates::cli::Secret),
    Secrets(updates::cli::Secrets),
    Revoke(updates::cli::Revoke),
}

impl NameCommand {
    pub fn run(self, context: &mut Context) -> Result<()> {
        match self.action {
            Action::Claim(claim) => claim.run(context),
            Action::List(list) => list.run(context),
            Action::Follow(follow) => follow.run(context),
            Action::Release(release) => release.run(context),
            Action::Secret(secret) => secret.run(context),
            Action::Secrets(secrets) => secrets.run(context),
            Action::Revoke(revoke) => revoke.run(context),
        }
    }
}
