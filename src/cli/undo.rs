//! `djdns undo`.

use clap::Args;

use crate::{
    cli::context::Context,
    client::{ClientError, Result},
};

/// Take back your latest proposal, or propose to revert it.
#[derive(Args)]
#[command(after_help = "EXAMPLE\n  djdns undo")]
pub struct Undo {}

impl Undo {
    pub fn run(self, _context: &mut Context) -> Result<()> {
        Err(ClientError::refused("this command is not available yet"))
    }
}
