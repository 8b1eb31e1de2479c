//! `djdns uninstall`.

use clap::Args;

use crate::{
    cli::context::Context,
    client::{ClientError, Result},
};

/// Remove djdns from this machine.
#[derive(Args)]
#[command(after_help = "EXAMPLE\n  djdns uninstall")]
pub struct Uninstall {}

impl Uninstall {
    pub fn run(self, _context: &mut Context) -> Result<()> {
        Err(ClientError::refused("this command is not available yet"))
    }
}
