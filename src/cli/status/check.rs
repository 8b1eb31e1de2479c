//! `djdns status --check`, for monitors and containers.

use djdns_base::util::{
    message::{message, step},
    plural::join_displayed,
};
use djdns_client::{ClientError, Result};
use djdns_daemon::probe;
use schemars::JsonSchema;
use serde::Serialize;

use crate::{context::CommandContext, output};

#[derive(Serialize, JsonSchema)]
pub(crate) struct StatusCheckJson {
    /// The addresses that have answered.
    dns: Vec<std::net::SocketAddr>,
}

/// Fails unless the daemon answers DNS. It works with every version, and never locks the data directory of a daemon that starts.
pub(super) fn check_daemon_answers_dns(context: &mut CommandContext) -> Result<()> {
    let addresses = context.greet_daemon()?.dns;

    let mut answered = Vec::new();
    for (address, result) in probe::query_all(&addresses) {
        result.map_err(|error| {
            ClientError::refused(
                message!("the daemon does not answer DNS on {address}"; "Cause: {error}")
                    .step(step!("See "["djdns logs"]))
                    .joined(". "),
            )
        })?;
        answered.push(address);
    }
    if answered.is_empty() {
        return Err(ClientError::refused(message!("the daemon does not answer DNS").cause(
            format!("This machine has none of its addresses: {}", join_displayed(&addresses, ", ")),
        )));
    }

    // A monitor must not use up the reminders that follow a command.
    let is_quiet = std::mem::replace(&mut context.quiet, true);
    if context.json {
        return output::print_json(&StatusCheckJson { dns: answered });
    }
    if is_quiet {
        return Ok(());
    }
    output::print(&format!("DNS is answered on {}\n", join_displayed(&answered, " and ")))
}
