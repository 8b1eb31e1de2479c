//! `djdns gateway pass`: shows the code that gives a phone a pass.

use std::io::{self, IsTerminal};

use clap::Args;
use djdns_base::time::Timestamp;
use djdns_cli::json::contract::prints;
use djdns_cli::{args::SignerArgs, context::CommandContext, qr, secret_output::SecretOutput};
use djdns_client::{Result, secrets::SecretKind};
use schemars::JsonSchema;
use serde::Serialize;

use crate::{
    client::passes::{issue_pass, parse_domain},
    text::passes::{header_advice, new_pass_advice},
};

/// Show a code that lets your phone open the club's services and music.
///
/// Run it on the machine that has your key, and scan the code with the phone's camera. The pass lasts 90 days. It ends
/// earlier when you leave the club, or when a newer pass of yours is used. So for a lost phone, make a new pass and open it
/// in any browser. Several devices can scan the same code.
///
/// An app that can send a header of your choice, such as git or rclone, gets the pass with --header.
#[derive(Args)]
#[command(
    after_help = "EXAMPLE\n  djdns gateway pass club.example --as alice\n  djdns gateway pass club.example --header --as alice"
)]
#[command(add = prints::<PassJson>())]
pub(crate) struct PassCommand {
    /// The domain of the club's gateway
    domain: String,
    /// Also draw the QR code if the output is no terminal
    #[arg(long)]
    qr: bool,
    /// Print the pass as an HTTP header, in place of the link
    #[arg(long)]
    header: bool,
    #[command(flatten)]
    author: SignerArgs,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct PassJson<'a> {
    domain: String,
    link: &'a str,
    header: &'a str,
    expires: Timestamp,
}

impl PassCommand {
    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        let domain = parse_domain(&self.domain)?;
        let pass = issue_pass(context, &domain, self.author.key.as_deref())?;
        let link = pass.link.as_str();
        let expires = pass.expires;
        let header = pass.header.as_str();
        let out = SecretOutput::open(SecretKind::Pass);
        if context.json {
            return out.print_json(&PassJson { domain: domain.to_host(), link, header, expires });
        }
        if self.qr || io::stdout().is_terminal() {
            out.print(&qr::draw(link, context.style)?)?;
        }

        if self.header {
            out.print(&format!("{header}\n"))?;
            context.show_note(header_advice(link, expires));
        } else {
            out.print(&format!("{link}\n"))?;
            context.show_note(new_pass_advice(expires));
        }
        Ok(())
    }
}
