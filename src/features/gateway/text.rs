//! The sentences about the gateway.

pub(crate) mod passes;
pub(crate) mod public;

use std::{
    fmt::{self, Display, Formatter},
    net::SocketAddr,
};

use djdns_api::{features::gateway::HttpsReport, text::features::gateway::https_command};
use djdns_base::util::message::{Message, message, step, to_message};
use djdns_services::ServiceError;
use djdns_web::host::introduction_url;

use super::notice::{GatewayNotice, OpenNameError};

/// The cause of [`HttpsProblem::PortsUnavailable`] if the daemon listens, but connections do not arrive.
pub(crate) fn describe_unreachable_gateway(destination: SocketAddr) -> String {
    format!(
        "connections to {destination} do not reach djdns\n\
         Its address or its nftables rule is missing, or a firewall is in the way\n\
         If you have a firewall, let it accept all traffic on the interface lo"
    )
}

to_message!(OpenNameError);

impl OpenNameError {
    pub(crate) fn message(&self) -> Message {
        match self {
            OpenNameError::NoSuchName(name) => message!("no page has the name {}", name.to_host())
                .cause("If it is new, its proposal may still need votes")
                .step(step!(["djdns site list"] " and " ["djdns share list"] " show the state of each name"))
                .joined(". "),
            OpenNameError::NotAWebName(name) => {
                message!("{} does not lead to a site or a service", name.to_host()).step(step!(
                    "A participant of its page can run "
                    ["djdns site publish FOLDER {}", name.to_host()]
                ))
            }
            OpenNameError::NoPort => message!("the daemon has no port for sites")
                .step(step!(
                    "It runs with "
                    ["--web off"]
                    " or "
                    ["--http off"]
                    ", or its port is taken: see "
                    ["djdns status"]
                ))
                .step(step!("Restart it with a free address, as in " ["djdns serve --web 127.0.0.1:8065"])),
        }
    }
}

impl Display for GatewayNotice<'_> {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        use GatewayNotice::*;
        match self {
            FirstSteps => write!(
                f,
                "`djdns found ourclub --friends 4` founds a page for you and four friends.\n\
                 `djdns site publish FOLDER www.ourclub` proposes a folder as a site.\n\
                 `djdns share 8096 --at films.ourclub` shares a service that runs on this machine.\n\
                 {} opens these names by https, without .localhost and the port.\n\
                 `djdns open` opens the console, where you vote.",
                https_command("ourclub").to_text()
            ),
            NoSuchName => f.write_str(
                "No page that this node trusts has this name. Check its spelling.\n\
                 If it is a club's name, join with the line that a participant sent you: `djdns join LINE`.",
            ),
            NotInPage => f.write_str("Its page does not have this name. Check its spelling."),
            OnlyProposed => f.write_str("This name is proposed, and works as soon as enough members agree. They find it under “Votes” in the console."),
            NotAWebName(name) => write!(
                f,
                "The name exists, but does not lead to a site or a service. `djdns resolve {0}` shows its addresses.\n\
                 A participant of its page can run `djdns site publish FOLDER {0}`.",
                name.to_host()
            ),
            PageMissing(page) => write!(
                f,
                "The name is in the page `{page}`, and no peer has sent that page yet.\n\
                 A node that has the page must be online. `djdns peers` shows this node's peers."
            ),
            NoPreview => f.write_str(
                "No open proposal on this node has this version of a site.\n\
                 The proposal may have ended, or not have arrived yet. `djdns inbox` lists open proposals.\n\
                 For an earlier version, open Versions in the console again.",
            ),
            Misdirected => f.write_str(
                "The name is not below a label that `djdns system https` has enabled, or this connection \
                 was made for another name.",
            ),
            Starting => f.write_str("`djdns status` shows its state."),
            ServiceAtGateway(ServiceError::NoPass, settings) => write!(
                f,
                "A member gets a pass with `djdns gateway pass {}`, and scans its code with this device.",
                settings.domain.to_host()
            ),
            ServiceAtGateway(error @ (ServiceError::NoGateway | ServiceError::FormerMember), _) => write!(f, "{}.", error.explain().to_text()),
            ServiceAtGateway(..) => f.write_str("Try again later, or tell the member who shares it."),
            ShowTlsa(name) => {
                write!(f, "`djdns resolve _443._tcp.{} TLSA` shows the record.", name.to_host())
            }
            OwnAddress(name, address) => write!(
                f,
                "{} has the address {address}, which is local to this machine or its network link.\n\
                 djdns does not let a page lead there. To offer a service of this machine, use `djdns share`.",
                name.to_host()
            ),
        }
    }
}

/// The rows of `djdns status` for the gateway's addresses.
pub(crate) fn status_rows(
    web: Option<SocketAddr>,
    https: Option<&HttpsReport>,
) -> Vec<(&'static str, String)> {
    let mut rows = Vec::from_iter(web.map(|address| ("sites", introduction_url(address.port()))));
    if let Some(HttpsReport { address: Some(address), labels, .. }) = https {
        rows.push(("https", format!("for names below {}, at {address}", labels.join(", "))));
    }
    rows
}
