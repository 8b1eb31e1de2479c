//! `djdns forward`: offers a shared service on a loopback port.

use clap::Args;
use djdns_api::text::shell_word::quote_page_name;
use djdns_base::util::message::{Message, message};
use djdns_cli::{args, context::CommandContext, json::contract::prints, output};
use djdns_client::{Name, Result};
use schemars::JsonSchema;
use serde::Serialize;

use crate::client::forward::forward;

#[derive(Serialize, JsonSchema)]
pub(crate) struct ForwardJson {
    name: Name,
    address: std::net::SocketAddr,
}

/// Offer a shared service on a local port.
///
/// For databases, games and other TCP programs. The command prints the address, and runs until you stop it. Only your own
/// programs on this machine can connect. Web pages cannot, so a connection that begins with HTTP or TLS is refused. The
/// command needs a running daemon.
#[derive(Args)]
#[command(after_help = "EXAMPLE\n  djdns forward db.ourclub 5432")]
#[command(add = prints::<ForwardJson>())]
pub(crate) struct ForwardCommand {
    /// The name of the service
    #[arg(value_parser = args::parse_name)]
    name: Name,
    /// The TCP port at 127.0.0.1 and ::1, or 0 for any free port
    port: u16,
}

impl ForwardCommand {
    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        let forwarding = forward(context, &self.name, self.port)?;
        let address = forwarding.address();
        let name = quote_page_name(&self.name);
        if context.json {
            output::print_json(&ForwardJson { name: self.name.clone(), address })?;
        } else {
            output::print(&format!("{address}\n"))?;
        }
        context
            .show_note(format!("your programs reach {name} at this address. Press Ctrl-C to stop"));
        let mut last = Message::default();
        // A web page can cause the same refusal again and again.
        for failure in forwarding.failures().map(|failure| failure.message()) {
            if failure != last {
                context.show_note(message!("note: ").because(&failure));
            }
            last = failure;
        }
        Ok(())
    }
}
