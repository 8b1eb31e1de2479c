//! `djdns share` and `djdns unshare`: offer a local port to other nodes under a name.

use clap::{Args, Subcommand};
use serde::Serialize;

use super::{
    api::refuse_own_port,
    client::{ShareChange, ShareOptions, SharedService},
    share,
};
use crate::{
    cli::{
        args,
        context::Context,
        output,
        propose::{self, Casting},
        table::{self, Table},
    },
    client::{ClientError, Name, Result},
    control::{report::OperationReport, shell_word::typed_page},
    text::bare,
};

pub(crate) mod pipe;

/// Share a local TCP port under a name.
///
/// The nodes of the page's participants then reach the service through routers and relays: with a browser, or with
/// `djdns pipe`. The port stays on this machine. The page gets a SERVICE record, which names only this machine's node.
/// The command proposes that record, and prints the id of the proposal.
///
/// The service sees every visitor as a connection from 127.0.0.1. Run the command again to change the port or who is
/// admitted, which needs no vote.
#[derive(Args)]
#[command(
    subcommand_negates_reqs = true,
    override_usage = "djdns share [OPTIONS] --at <NAME> <PORT>\n       djdns share list",
    after_help = "EXAMPLE\n  djdns share 8096 --at films.ff.ct --public --as alice\n  djdns share list"
)]
pub struct Share {
    #[command(subcommand)]
    action: Option<Action>,
    /// The TCP port on which the service listens at 127.0.0.1 or ::1
    #[arg(required = true, value_parser = clap::value_parser!(u16).range(1..))]
    port: Option<u16>,
    /// The whole name, such as films.ourclub
    #[arg(long, required = true, value_name = "NAME", value_parser = args::name)]
    at: Option<Name>,
    /// Admit every node, not only the participants' nodes
    #[arg(long)]
    public: bool,
    /// Do not propose the record, but show the command for it. For a machine without an identity key
    #[arg(long)]
    no_propose: bool,
    #[command(flatten)]
    casting: Casting,
}

#[derive(Subcommand)]
enum Action {
    /// List the services that this machine shares.
    #[command(after_help = "EXAMPLE\n  djdns share list")]
    List,
}

/// Stop sharing a service.
///
/// Its open connections end immediately, without a vote. The command then proposes to delete the SERVICE record.
#[derive(Args)]
#[command(after_help = "EXAMPLE\n  djdns unshare films.ff.ct --as alice")]
pub struct Unshare {
    /// The name, as `djdns share list` shows it
    #[arg(value_parser = args::name)]
    name: Name,
    /// Keep the SERVICE record, so that sharing again needs no vote
    #[arg(long)]
    no_propose: bool,
    #[command(flatten)]
    casting: Casting,
}

/// The JSON output for one service.
#[derive(Serialize)]
struct Row<'a> {
    name: String,
    page: String,
    port: u16,
    public: bool,
    node: String,
    /// Whether the name leads to this node.
    named: bool,
    listening: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    proposal: Option<&'a OperationReport>,
}

fn row<'a>(service: &SharedService, proposal: Option<&'a OperationReport>) -> Row<'a> {
    Row {
        name: service.name.to_string(),
        page: service.page.to_string(),
        port: service.port,
        public: service.public,
        node: service.node.to_string(),
        named: service.is_named,
        listening: service.is_listening,
        proposal,
    }
}

/// The service's page, as it is typed in a command.
fn page_of(service: &SharedService) -> String {
    service.page_name.as_ref().map_or_else(|| service.page.to_string(), typed_page)
}

impl Share {
    pub fn run(self, context: &mut Context) -> Result<()> {
        let (port, name) = match (&self.action, self.port, &self.at) {
            (Some(Action::List), None, None) => return list(context),
            (None, Some(port), Some(name)) => (port, name),
            _ => return Err(ClientError::invalid("give either a port and --at NAME, or `list`")),
        };
        let public = self.public;
        let share = share::Share { is_public: public, ..share::Share::of_port(name.clone(), port) };
        refuse_own_port(&share).map_err(ClientError::refused)?;
        let propose = (!self.no_propose).then(|| self.casting.options());
        let change = context.share_service(share, propose.as_ref()).inspect_err(|error| {
            if matches!(error, ClientError::NotParticipant { .. } | ClientError::NoKey { .. }) {
                context.note(
                    "note: with --no-propose, a member can propose the name on another machine",
                );
            }
        })?;
        show(context, &change)?;
        let (service, name) = (&change.service, typed_page(name));
        let page = page_of(service);
        context.note(match public {
            true => format!("port {port} is shared as {name} with everybody who uses djdns"),
            false => format!("port {port} is shared as {name} with the members of {page}"),
        });
        if service.is_named {
            context.note(format!("Visitors run `djdns open {name}`, or `djdns pipe {name}`"));
        } else if change.proposal.is_some() {
            context.note("The name leads here once the proposal has enough votes");
        } else {
            context.note("The name does not lead here yet. A member proposes that with:");
            context.suggest(&format!("djdns propose {page} set {name} SERVICE {}", service.node));
        }
        if !service.is_listening {
            context
                .note(format!("note: no program listens on port {port} of 127.0.0.1 or ::1 yet"));
        }
        if !context.daemon_runs()? {
            context.note("note: the service is reachable only while `djdns serve` runs");
        }
        Ok(())
    }
}

impl Unshare {
    pub fn run(self, context: &mut Context) -> Result<()> {
        let (no_propose, propose) = (self.no_propose, self.casting.options());
        let options = ShareOptions { public: false, no_propose, propose };
        let change = context.unshare(&self.name, &options)?;
        show(context, &change)?;
        let (port, name) = (change.service.port, typed_page(&self.name));
        context.note(format!("port {port} is no longer shared as {name}"));
        Ok(())
    }
}

fn show(context: &mut Context, ShareChange { service, proposal }: &ShareChange) -> Result<()> {
    let proposal = proposal.as_ref().map(|proposal| &proposal.report);
    match proposal {
        _ if context.json => output::print_json(&row(service, proposal)),
        Some(proposal) => propose::show(context, &page_of(service), proposal),
        None => Ok(()),
    }
}

fn list(context: &mut Context) -> Result<()> {
    let services = context.shared_services()?;
    if context.json {
        let rows: Vec<Row> = services.iter().map(|service| row(service, None)).collect();
        return output::print_json(&rows);
    }
    if services.is_empty() {
        context.note("this machine shares no services. `djdns share PORT --at NAME` shares one");
        return Ok(());
    }
    let mut rows = Table::new(["NAME", "PORT", "FOR", "STATE"]);
    for service in &services {
        let state = match service {
            SharedService { page_name: None, .. } => "its page is missing",
            SharedService { is_named: false, .. } => "the name does not lead here",
            SharedService { is_listening: false, .. } => "nothing listens",
            _ => "ready",
        };
        rows.row([
            table::text(bare(&service.name)),
            table::number(service.port),
            table::text(if service.public { "everybody" } else { "members" }),
            table::text(state),
        ]);
    }
    output::print(&rows.render(context.style))
}
