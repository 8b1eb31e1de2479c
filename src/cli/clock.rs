//! `djdns clock confirm`: confirms this machine's clock after a large jump.

use crate::json::contract::prints;
use clap::{Args, Subcommand};
use djdns_base::time::date;
use djdns_client::Result;
use schemars::JsonSchema;
use serde::Serialize;

use super::{context::CommandContext, output};

/// Confirm this machine's clock after a gap of more than a day.
#[derive(Args)]
#[command(after_help = "EXAMPLE\n  djdns clock confirm")]
pub(crate) struct ClockCommand {
    #[command(subcommand)]
    action: ClockSubcommand,
}

#[derive(Subcommand)]
enum ClockSubcommand {
    /// Confirm that this machine's clock is right, so that seals are dated by it.
    ///
    /// If the clock jumps ahead by more than a day, djdns does not trust it until a peer or this command confirms it.
    /// That also happens after the machine was off or asleep for more than a day. Until then, seals get an earlier date.
    ///
    /// Check the date first: `djdns status` shows it. Peers do not accept a seal with a future date until that date.
    #[command(after_help = "EXAMPLE\n  djdns clock confirm")]
    #[command(add = prints::<ClockConfirmJson>())]
    Confirm,
}

/// The JSON output.
#[derive(Serialize, JsonSchema)]
pub(crate) struct ClockConfirmJson {
    /// The confirmed time.
    time: u64,
}

impl ClockCommand {
    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        let ClockSubcommand::Confirm = self.action;
        let time = context.confirm_clock()?;
        if context.json {
            return output::print_json(&ClockConfirmJson { time });
        }
        output::print(&format!("the clock is confirmed: it is {}\n", date(time)))
    }
}
