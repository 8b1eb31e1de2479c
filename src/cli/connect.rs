//! `djdns connect`: connects the running daemon to a peer.

use crate::json::contract::prints;
use clap::Args;
use djdns_api::report::peers::ConnectReport;
use djdns_api::{report::peers::DialledAddress, text::peers::display_host};
use djdns_base::wire::connection_path::is_relayed;
use djdns_client::Result;

use super::{context::CommandContext, output};

/// Connect to another node now, and remember it.
///
/// Identify the node by the beacon that `djdns beacon` prints there, by an address, or by the name of its
/// machine or of a BEACON record. A known node can also be identified by its key or a key prefix.
/// Where UDP is blocked, give a web address, such as `https://club.example` for a public gateway.
///
/// A long beacon works from anywhere and proves the node's key. A short beacon works on the local network,
/// and elsewhere if both nodes have joined the DHT. If the connection fails, the exit code is 4.
#[derive(Args)]
#[command(
    after_help = "EXAMPLE\n  djdns connect 192.0.2.7:31415\n  djdns connect DMCT:0.5428:31415:a3f2c8b9"
)]
#[command(add = prints::<ConnectReport>())]
pub(crate) struct ConnectCommand {
    /// The node: its beacon, address, name, key or web address
    #[arg(value_name = "CODE|ADDR|NAME")]
    to: String,
}

impl ConnectCommand {
    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        let met = context.connect_with_report(&self.to)?;
        if context.json {
            return output::print_json(&met);
        }
        let how = if met.before { "was already connected" } else { "is connected" };
        let place = match met.address {
            DialledAddress::Socket(relay) if is_relayed(relay) => {
                format!("through a relay at {}", display_host(relay))
            }
            address => format!("at {address}"),
        };
        output::print(&format!("{} {how} {place}\n", met.key))
    }
}
