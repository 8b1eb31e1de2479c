//! `djdns share` and `djdns unshare`: offer a local port or a URL to other nodes under a name.

use clap::{Args, Subcommand};
use djdns_api::{
    features::services::{
        share::{AdmittedGateway, Proxy, Share},
        url::ServiceUrl,
    },
    grants::StoredAccess,
    text::{display_domain, shell_word::quote_page_name, steps},
};
use djdns_base::util::message::{Message, message, step};
use djdns_cli::{
    args,
    context::CommandContext,
    json::{contract::prints, proposals::ProposalJson},
    output, propose,
    propose::ProposerArgs,
    table,
    table::TextTable,
};
use djdns_client::{ClientError, Name, Result};
use djdns_page::web_host::is_certifiable;
use schemars::JsonSchema;
use serde::Serialize;

use super::{
    api::{ShareError, reject_djdns_port},
    client::{ShareChange, ShareOptions, SharedService, forward::WebNames},
    text::visit::VISITORS_LOOK_LOCAL_WARNING,
    visit::Visit,
};
use crate::client::{find_club_above, share_service_with_consent, shared_services, unshare};

pub(crate) mod forward;
pub(crate) mod pipe;

/// Share a local TCP port, or a web application's URL, under a name.
///
/// The nodes of the page's members then reach the service through routers and relays: with a browser, or with
/// `djdns pipe`. The port or URL stays on this machine. The page gets a SERVICE record, which names only this machine's node.
/// The command proposes that record, and prints the id of the proposal. The share ends when you undo that proposal, or
/// when the club removes the name.
///
/// It first tries the service as a visitor would, and says what to change if that fails. If the application would let
/// visitors in without its login, the command asks before it shares anything.
///
/// A port carries any protocol, and its service sees every visitor as a connection from 127.0.0.1. A URL may lead to another
/// machine, and its application gets the visitor's keys in the headers Djdns-Node and Djdns-Member. Run the command again to
/// change the port, the URL or the options, which needs no vote. An option that you do not repeat is dropped.
#[derive(Args)]
#[command(
    subcommand_negates_reqs = true,
    override_usage = "djdns share [OPTIONS] --at <NAME> <PORT|URL>\n       djdns share list",
    after_help = "EXAMPLE\n  djdns share 8096 --at films.ff.ct --public --as alice\n  djdns share http://127.0.0.1:8123 --at lamps.ff.ct --public --as alice\n  djdns share list"
)]
#[command(add = prints::<ServiceJson>())]
pub(crate) struct ShareCommand {
    #[command(subcommand)]
    action: Option<ShareSubcommand>,
    /// The TCP port on which the service listens at 127.0.0.1 or ::1, or a URL such as https://192.168.1.20:8443
    #[arg(required = true, value_name = "PORT|URL", value_parser = parse_port_or_url)]
    place: Option<PortOrUrl>,
    /// The whole name, such as films.ourclub
    #[arg(long, required = true, value_name = "NAME", value_parser = args::parse_name)]
    at: Option<Name>,
    /// Admit every node, not only the members' nodes
    #[arg(long)]
    public: bool,
    /// For a claimed name, or a name in a subpage: also admit the members of the club that links it
    #[arg(long, conflicts_with = "public")]
    club: bool,
    /// For a URL: send this Host header, in place of the shared name. The application may then take visitors for local users
    #[arg(long, value_name = "HOST")]
    host: Option<String>,
    /// For a URL: leave out Forwarded and X-Forwarded-*. The application may then take visitors for local users
    #[arg(long)]
    no_forwarded_headers: bool,
    /// For an https URL: accept only the server key with this SHA-256. By default a self-signed certificate's key is pinned
    #[arg(long, value_name = "HASH")]
    pin: Option<String>,
    /// Never try the service, as for a program that accepts only one connection
    #[arg(long)]
    no_check: bool,
    /// Do not ask: share the application even if it lets visitors in without its login
    #[arg(long)]
    yes: bool,
    /// Let this service and another name of the club use each other in a browser, as for one login. May be repeated
    #[arg(long, value_name = "NAME", value_parser = args::parse_name)]
    allow_origin: Vec<Name>,
    /// Let this public gateway serve it to phones with a pass, and with --public to the whole internet. May be repeated
    #[arg(long, value_name = "DOMAIN=KEY", value_parser = parse_gateway)]
    gateway: Vec<AdmittedGateway>,
    /// Do not propose the record, but show the command for it. For a machine without an identity key
    #[arg(long)]
    no_propose: bool,
    #[command(flatten)]
    casting: ProposerArgs,
}

#[derive(Clone)]
enum PortOrUrl {
    Port(u16),
    Url(ServiceUrl),
}

fn parse_port_or_url(text: &str) -> std::result::Result<PortOrUrl, String> {
    let text = ["localhost:", "127.0.0.1:", ":"]
        .iter()
        .find_map(|host| text.strip_prefix(host))
        .unwrap_or(text);
    if text.contains([':', '.', '/']) {
        return text.parse::<ServiceUrl>().map(PortOrUrl::Url).map_err(|error| error.to_string());
    }
    let port = text.parse().ok().filter(|port| *port != 0);
    port.map(PortOrUrl::Port).ok_or_else(|| "expected a port from 1 to 65535, or a URL".to_owned())
}

fn parse_gateway(text: &str) -> std::result::Result<AdmittedGateway, String> {
    AdmittedGateway::parse(text).ok_or_else(|| ShareError::InvalidGateway.message().to_text())
}

#[derive(Subcommand)]
enum ShareSubcommand {
    /// List the services that this machine shares, and try each as a visitor would.
    #[command(after_help = "EXAMPLE\n  djdns share list")]
    #[command(add = prints::<Vec<ServiceJson>>())]
    List,
}

/// Stop sharing a service.
///
/// Its open connections end immediately, without a vote. The command then proposes to delete the SERVICE record.
#[derive(Args)]
#[command(after_help = "EXAMPLE\n  djdns unshare films.ff.ct --as alice")]
#[command(add = prints::<ServiceJson>())]
pub(crate) struct UnshareCommand {
    /// The name, as `djdns share list` shows it
    #[arg(value_parser = args::parse_name)]
    name: Name,
    /// Keep the SERVICE record, so that sharing again needs no vote
    #[arg(long)]
    no_propose: bool,
    #[command(flatten)]
    casting: ProposerArgs,
}

/// The JSON output for one service.
#[derive(Serialize, JsonSchema)]
pub(crate) struct ServiceJson<'a> {
    name: String,
    page: String,
    port: u16,
    public: bool,
    node: String,
    /// Whether the name leads to this node.
    named: bool,
    listening: bool,
    /// The URL and its options.
    #[serde(flatten)]
    proxy: Option<Proxy>,
    /// Whether the front page opens. Absent if the service was not tried, or does not speak HTTP.
    #[serde(skip_serializing_if = "Option::is_none")]
    works: Option<bool>,
    #[serde(skip_serializing_if = "Option::is_none")]
    problem: Option<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    allowed_origins: Vec<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    gateways: Vec<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    proposal: Option<ProposalJson<'a>>,
}

fn service_to_json<'a>(
    service: &SharedService,
    proposal: Option<ProposalJson<'a>>,
) -> ServiceJson<'a> {
    let fault = service.visit().and_then(Visit::fault);
    ServiceJson {
        name: service.name.to_string(),
        page: service.page.to_string(),
        port: service.port,
        public: service.public,
        node: service.node.to_string(),
        named: service.is_named,
        listening: service.is_listening,
        proxy: service.share().proxy.clone(),
        works: service.visit().and_then(Visit::works),
        problem: fault.map(|fault| fault.message_with_command(service.share()).to_text()),
        allowed_origins: service.share().allowed_origins.iter().map(Name::to_string).collect(),
        gateways: service.share().gateways.iter().map(ToString::to_string).collect(),
        proposal,
    }
}

/// The service's page, as it is typed in a command.
fn page_argument(service: &SharedService) -> String {
    service.page_name.as_ref().map_or_else(|| service.page.to_string(), quote_page_name)
}

impl ShareCommand {
    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        let share = match (&self.action, &self.place, &self.at) {
            (Some(ShareSubcommand::List), None, None) => return list_services(context),
            (None, Some(place), Some(name)) => {
                // Only a key of the demonstration can change its root.
                let name = if self.casting.author.key.is_some() {
                    name.clone()
                } else {
                    context.qualify_with_club(name)
                };
                let club = self.club.then(|| find_club_above(context, &name)).transpose()?;
                Share { club, ..self.to_share(place, name)? }
            }
            _ => return Err(ClientError::invalid("give either a port and --at NAME, or `list`")),
        };
        reject_djdns_port(&share).map_err(ClientError::refused)?;
        let propose = (!self.no_propose).then(|| self.casting.options());
        let earlier = shared_services(context).unwrap_or_default();
        let earlier = earlier.into_iter().find(|service| service.name == share.name);
        let change = share_service_with_consent(context, share, propose.as_ref(), self.yes)
            .inspect_err(|error| {
                if matches!(error, ClientError::NotParticipant { .. } | ClientError::NoKey { .. }) {
                    context.show_note(
                        Message::default()
                            .step(step!(
                                "note: with "
                                {"--no-propose"}
                                ", a member can propose the name on another machine"
                            ))
                            .step(
                                steps::recover_key("If you are a member on another machine, run ")
                                    .and(" here"),
                            ),
                    );
                }
            })?;
        print_share_change(context, &change)?;
        let service = &change.service;
        let name = quote_page_name(&change.service.name);
        let page = page_argument(service);
        let place = service.share().describe_port_or_url();
        context.show_note(match self.public {
            true => format!("{place} is shared as {name} with everybody who uses djdns"),
            false => format!("{place} is shared as {name} with the members of {page}"),
        });
        if let Some(note) =
            earlier.and_then(|old| service.share().describe_dropped_options(old.share()))
        {
            context.show_note(note);
        }
        for gateway in &self.gateway {
            if !is_certifiable(&service.name) || !is_certifiable(&gateway.domain) {
                context.show_note(format!(
                    "warning: {} gets no certificate, because a label has an underscore or a hyphen at either end",
                    gateway.host_for_name(&service.name)
                ));
                continue;
            }
            let who =
                if self.public { "Everybody on the internet" } else { "A member with a pass" };
            context.show_note(format!(
                "{who} can open it at https://{}/. The gateway's owner can read and alter these visits",
                gateway.host_for_name(&service.name)
            ));
        }
        if service.is_named {
            context.show_note(
                step!("Visitors run " ["djdns open {name}"] ", or " ["djdns pipe {name}"]),
            );
        } else if change.proposal.is_some() {
            context.show_note("The name leads here once the proposal has enough votes");
        } else {
            context.show_note("The name does not lead here yet. A member proposes that with:");
            context.suggest_command(&format!(
                "djdns set {name} SERVICE {} --page {page}",
                service.node
            ));
        }
        match &service.share().proxy {
            Some(proxy) => {
                if let Some(pin) = &proxy.pin {
                    context.show_note(format!("The key of its certificate is pinned: {pin}"));
                }
                if proxy.hides_visitors() {
                    context.show_note(format!("warning: {VISITORS_LOOK_LOCAL_WARNING}"));
                }
            }
            None if !service.is_listening => {
                context.show_note(format!("note: no program listens on {place} of 127.0.0.1 or ::1 yet"));
            }
            None if service.visit() == Some(&Visit::Silent) => context.show_note(format!(
                "note: {place} sends no HTTP response. That is fine for a service that needs no browser"
            )),
            None => {}
        }
        for origin in self.allow_origin.iter().map(Name::to_host) {
            if !context.any_feature::<dyn WebNames>(|feature, client| {
                feature.is_web_host(client, &origin)
            })? {
                context.show_note(format!(
                    "note: the allowed origin {origin} is no site or service yet"
                ));
            }
        }
        print_service_advice(context, service);
        if !context.daemon_runs()? {
            context.show_note(
                step!("note: the service is reachable only while " ["djdns serve"] " runs"),
            );
        }
        Ok(())
    }

    /// The share that the arguments describe.
    fn to_share(&self, place: &PortOrUrl, name: Name) -> Result<Share> {
        let host = self.host.clone();
        let omits_forwarding = self.no_forwarded_headers;
        let pin = self.pin.as_ref().map(|pin| pin.replace(':', "").to_ascii_lowercase());
        let share = match place {
            PortOrUrl::Url(url) => {
                Share::of_url(name, Proxy { url: url.clone(), host, omits_forwarding, pin })
            }
            PortOrUrl::Port(port) if host.is_some() || omits_forwarding || pin.is_some() => {
                return Err(ClientError::invalid(
                    message!(
                        "--host, --no-forwarded-headers and --pin need a URL, because a port's bytes pass unchanged"
                    )
                    .step(format!("Give http://localhost:{port} in place of {port}")),
                ));
            }
            PortOrUrl::Port(port) => Share::of_port(name, *port),
        };
        let allowed_origins = self.allow_origin.clone();
        Ok(Share {
            is_public: self.public,
            is_unchecked: self.no_check,
            allowed_origins,
            gateways: self.gateway.clone(),
            ..share
        })
    }
}

/// Tries services. A failure is only a note, because the services are still shared and listed.
fn try_services(context: &mut CommandContext) -> Option<Vec<SharedService>> {
    let tried = crate::client::try_services(context, None);
    tried
        .inspect_err(|error| {
            context.show_note(message!("note: no visit was tried: ").because(error.message()));
        })
        .ok()
}

/// Says why visitors do not get a service, and what mends that.
fn print_service_advice(context: &CommandContext, service: &SharedService) {
    let Some(fault) = service.visit().and_then(Visit::fault) else { return };
    context.show_note(message!("warning: ").because(fault.message(service.share())));
    if let Some(mended) = fault.suggest_fixed_share(service.share()) {
        context.suggest_command(&mended.to_command_line());
    }
}

impl UnshareCommand {
    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        let no_propose = self.no_propose;
        let propose = self.casting.options();
        let options = ShareOptions { public: false, no_propose, propose };
        let change = unshare(context, &self.name, &options)?;
        print_share_change(context, &change)?;
        let place = change.service.share().describe_port_or_url();
        let name = quote_page_name(&self.name);
        context.show_note(format!("{place} is no longer shared as {name}"));
        Ok(())
    }
}

fn print_share_change(
    context: &mut CommandContext,
    ShareChange { service, proposal }: &ShareChange,
) -> Result<()> {
    match proposal {
        _ if context.json => {
            output::print_json(&service_to_json(service, proposal.as_ref().map(Into::into)))
        }
        Some(proposal) => propose::print_proposal(context, &page_argument(service), proposal),
        None => Ok(()),
    }
}

fn list_services(context: &mut CommandContext) -> Result<()> {
    let mut services = shared_services(context)?;
    let closed =
        context.note_unconfirmed(&|access| matches!(access, StoredAccess::Share { .. }))?;
    if !services.is_empty() {
        services = try_services(context).unwrap_or(services);
    }
    if context.json {
        let rows: Vec<ServiceJson> =
            services.iter().map(|service| service_to_json(service, None)).collect();
        return output::print_json(&rows);
    }
    if services.is_empty() {
        context.show_note(
            message!("this machine shares no services")
                .step(step!(["djdns share PORT --at NAME"] " shares one"))
                .joined(". "),
        );
        return Ok(());
    }
    let mut rows = TextTable::new(["NAME", "PORT", "FOR", "STATE"]);
    for service in &services {
        let is_closed = closed.contains(&StoredAccess::Share { name: service.name.clone() });
        let state = match (service, service.visit()) {
            _ if is_closed => "closed since the restore".to_owned(),
            (SharedService { page_name: None, .. }, _) => "its page is missing".to_owned(),
            (SharedService { is_named: false, .. }, _) => "the name does not lead here".to_owned(),
            (_, Some(visit)) => visit.state_label(),
            (SharedService { is_listening: false, .. }, _) => "nothing listens".to_owned(),
            _ => "not tried".to_owned(),
        };
        let url = service.share().proxy.as_ref().map(|proxy| table::text_cell(&proxy.url));
        let mut admitted = if service.public { "everybody" } else { "members" }.to_owned();
        for gateway in &service.share().gateways {
            admitted += &format!(", also at {}", gateway.domain.to_host());
        }
        rows.add_row([
            table::text_cell(display_domain(&service.name)),
            url.unwrap_or_else(|| table::number_cell(service.port)),
            table::text_cell(admitted),
            table::text_cell(state),
        ]);
    }
    output::print(&rows.render(context.style))?;
    services.iter().for_each(|service| print_service_advice(context, service));
    Ok(())
}
