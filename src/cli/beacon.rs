//! `djdns beacon`: this node's address as a code for other nodes (D1).

use crate::json::{contract::prints, proposals::ProposalJson};
use clap::{Args, Subcommand};
use djdns_api::{draft::PageSelector, report::BeaconReport, text::error::peer::describe_peers_off};
use djdns_base::{time, util::message::message};
use djdns_client::{ClientError, DecodedBeacon, Result};
use schemars::JsonSchema;
use serde::Serialize;

use super::{
    args,
    context::CommandContext,
    output,
    propose::{self, ProposerArgs},
    qr,
    table::{TextTable, label_cell, text_cell},
};

/// Show the code by which other nodes find this node.
///
/// The code is called a beacon. The short form is for reading aloud. It works on the local network, and
/// elsewhere if both nodes have joined the DHT. It does not prove the node's identity.
///
/// The long form (`--long`) contains the node's signed addresses, and is valid for 60 days. Another node
/// needs nothing else to connect: send it by email, on paper, or as a QR code (`--qr`). Only a running daemon
/// knows the addresses, so without a daemon there is only the short form.
#[derive(Args)]
#[command(
    args_conflicts_with_subcommands = true,
    after_help = "EXAMPLE\n  djdns beacon\n  djdns beacon --qr"
)]
#[command(add = prints::<BeaconReport>())]
pub(crate) struct BeaconCommand {
    /// Show the long form, with signed addresses
    #[arg(long)]
    long: bool,
    /// Draw a QR code, of the long form if there is one
    #[arg(long)]
    qr: bool,
    #[command(subcommand)]
    what: Option<BeaconSubcommand>,
}

#[derive(Subcommand)]
enum BeaconSubcommand {
    /// Show what a beacon contains: the node, its addresses, and when it expires.
    ///
    /// The exit code is 1 if the text is not a beacon, was changed, or has expired. The node itself is
    /// not contacted.
    #[command(after_help = "EXAMPLE\n  djdns beacon decode DMCT:0.5428:31415:a3f2c8b9")]
    #[command(add = prints::<DecodedBeaconJson>())]
    Decode {
        /// The beacon, in either form
        code: String,
    },
    /// Propose a BEACON record for this node, so that other nodes find it by name.
    ///
    /// The record replaces this node's previous beacon at that name. Beacons of other nodes stay. It is valid
    /// for 60 days, and the daemon cannot renew it, because it has no identity key. `djdns status`
    /// reminds you 14 days before it expires.
    #[command(after_help = "EXAMPLE\n  djdns beacon publish ff.ct --owner home --as alice")]
    #[command(add = prints::<ProposalJson>())]
    Publish {
        /// The page: its name, or the first digits of its id
        #[arg(value_name = "PAGE", value_parser = args::parse_page_selector)]
        page: PageSelector,
        /// The name, relative to the page; `@` is the page itself
        #[arg(long, value_name = "NAME", default_value = "@")]
        owner: String,
        #[command(flatten)]
        casting: ProposerArgs,
    },
}

/// The JSON output of `beacon decode`.
#[derive(Serialize, JsonSchema)]
pub(crate) struct DecodedBeaconJson {
    /// `short` or `long`.
    form: &'static str,
    short: String,
    port: u16,
    /// `None` in the short form, which has no key.
    key: Option<String>,
    addresses: Vec<String>,
    expires: Option<u64>,
    /// Why it cannot be used, for example because it has expired.
    refusal: Option<String>,
}

impl BeaconCommand {
    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        match self.what {
            Some(BeaconSubcommand::Decode { code }) => print_decoded_beacon(context, &code),
            Some(BeaconSubcommand::Publish { page, owner, casting }) => {
                propose_beacon_record(context, page, &owner, &casting)
            }
            None => self.show(context),
        }
    }

    fn show(self, context: &mut CommandContext) -> Result<()> {
        let (beacon, peers_are_off) = context.beacon_report(self.long)?;
        if context.json {
            return output::print_json(&beacon);
        }
        let long = beacon.long.as_ref().filter(|_| self.long || self.qr);
        let code = long.unwrap_or(&beacon.short);
        if peers_are_off {
            context.show_note(
                message!("note: other nodes cannot use this code, because ")
                    .because(describe_peers_off()),
            );
        } else if self.qr && beacon.long.is_none() {
            context.show_note(
                "note: this is the short form, because no address of this node is known",
            );
        }
        if self.qr {
            output::print(&qr::draw(code, context.style)?)?;
        }
        output::print(&format!("{code}\n"))
    }
}

fn print_decoded_beacon(context: &CommandContext, text: &str) -> Result<()> {
    let beacon = DecodedBeacon::parse(text)?;
    let decoded = DecodedBeaconJson {
        form: if beacon.key.is_some() { "long" } else { "short" },
        short: beacon.short,
        port: beacon.port,
        key: beacon.key.map(|key| key.to_string()),
        addresses: beacon.addresses.iter().map(ToString::to_string).collect(),
        expires: beacon.expires,
        refusal: beacon.problem,
    };
    match context.json {
        true => output::print_json(&decoded)?,
        false => output::print(&build_beacon_table(&decoded).render(context.style))?,
    }
    decoded.refusal.map_or(Ok(()), |refusal| Err(ClientError::refused(refusal)))
}

fn build_beacon_table(decoded: &DecodedBeaconJson) -> TextTable {
    let mut table = TextTable::new(["", ""]);
    let mut row = |what: &str, value: &str| table.add_row([label_cell(what), text_cell(value)]);
    row("form", decoded.form);
    row("short", &decoded.short);
    decoded.key.iter().for_each(|key| row("node", key));
    decoded.addresses.iter().for_each(|address| row("address", address));
    decoded.expires.iter().for_each(|expires| row("expires", &time::date(*expires)));
    table
}

/// Proposes a BEACON record for this node at a name of a page.
fn propose_beacon_record(
    context: &mut CommandContext,
    page: PageSelector,
    owner: &str,
    casting: &ProposerArgs,
) -> Result<()> {
    let proposal = context.publish_beacon(&page, owner, &casting.options())?;
    propose::print_proposal(context, &page, &proposal)
}
