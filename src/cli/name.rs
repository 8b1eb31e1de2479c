//! `djdns name`: names that this machine keeps current without further votes.

use clap::{Args, Subcommand};

use super::context::Context;
use crate::client::Result;

mod recipes;
mod secret;

/// Claim a name that this machine keeps current.
#[derive(Args)]
#[command(after_help = "EXAMPLE\n  djdns name list")]
pub struct NameCommand {
    #[command(subcommand)]
    action: Action,
}

#[derive(Subcommand)]
enum Action {
    Secret(secret::Secret),
    Secrets(secret::Secrets),
    Revoke(secret::Revoke),
}

impl NameCommand {
    pub fn run(self, context: &mut Context) -> Result<()> {
        match self.action {
            Action::Secret(secret) => secret.run(context),
            Action::Secrets(secrets) => secrets.run(context),
            Action::Revoke(revoke) => revoke.run(context),
        }
    }
}
