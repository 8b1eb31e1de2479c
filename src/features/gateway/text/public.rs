//! The sentences about the public gateway, and the configuration of the programs around it.

use std::{
    fmt::{self, Display, Formatter},
    net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr},
};

use djdns_api::{features::gateway::GatewayProblem, text::shell_word::quote_page_name};
use djdns_base::util::{
    message::{Message, message, step, to_message},
    plural::format_count,
};
use djdns_config::gateway::public::PublicSettings;

use crate::{
    api::public::{PublicPageStatus, SetupCheckResult, SetupError},
    public::{CERTIFICATE_APPROVAL_PATH, COMPRESS_HEADER},
};

to_message!(SetupError);

impl SetupError {
    pub(crate) fn message(&self) -> Message {
        match self {
            SetupError::NotConfigured => {
                message!("this machine is not a public gateway").step(step!(
                    "With your own domain and club, run "
                    ["djdns config set gateway.domain=club.example gateway.pages=ourclub"]
                    ", and restart the daemon"
                ))
            }
            SetupError::Incomplete => message!("the gateway does not work yet").step(
                step!("Mend the first step that failed, then run " ["djdns gateway"] " again"),
            ),
        }
    }
}

impl SetupCheckResult {
    /// The name of the step.
    pub(crate) fn step_name(&self) -> &'static str {
        use SetupCheckResult::*;
        match self {
            Listens(_) | NoDaemon | NeedsRestart | NotBound(_) => "daemon",
            Resolves(_) | NoAddress(_) | WildcardDiffers(_) => "DNS",
            ProxyAnswers(_) | ProxyOnlyHere(_) | NoProxy { .. } => "Caddy",
            Certified(_) | NoCertificate { .. } | Untrusted(_) | OtherServer(_) => "certificate",
            Page(_) => "page",
            Uncertifiable(_) => "name",
        }
    }
}

fn format_addresses(addresses: &[IpAddr]) -> String {
    addresses.iter().map(IpAddr::to_string).collect::<Vec<_>>().join(", ")
}

impl Display for SetupCheckResult {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        use SetupCheckResult::*;
        match self {
            Listens(address) => write!(f, "listens on {address}"),
            NoDaemon => write!(f, "no daemon runs\nStart it with `djdns serve`"),
            NeedsRestart => {
                write!(f, "it was started with other settings in [gateway]\nRestart it")
            }
            NotBound(failure) => write!(f, "{}", GatewayProblem::NotBound(failure.clone())),
            Resolves(addresses) => {
                write!(
                    f,
                    "the domain and the names below it lead to {}",
                    format_addresses(addresses)
                )
            }
            NoAddress(host) => write!(
                f,
                "{host} has no address\nAdd the DNS records below. They may take an hour to arrive"
            ),
            WildcardDiffers(addresses) => write!(
                f,
                "the names below the domain lead to {}, but the domain does not\nGive both DNS records below the same addresses",
                format_addresses(addresses)
            ),
            ProxyAnswers(address) => write!(f, "answers at {address}"),
            ProxyOnlyHere(address) => write!(
                f,
                "answers on this machine, but not at {address}\n\
                 Forward the TCP ports 80 and 443 to this machine. If that is done, your router may only fail to lead its own \
                 address back: try a phone without Wi-Fi"
            ),
            NoProxy { address, cause } => write!(
                f,
                "nothing answers at {address}: {cause}\nInstall Caddy, and start it with the Caddyfile below"
            ),
            Certified(host) => write!(f, "https://{host}/ is trusted, and leads to this machine"),
            NoCertificate { host, cause } => write!(
                f,
                "Caddy has no certificate for {host}: {cause}\n\
                 Check that it uses the Caddyfile below, and that the internet reaches its ports 80 and 443. \
                 `journalctl -u caddy` shows the cause"
            ),
            Untrusted(host) => write!(
                f,
                "the certificate of {host} is not trusted\n\
                 Check this machine's clock, that the domain leads here, and that Caddy uses the Caddyfile below"
            ),
            OtherServer(status) => write!(
                f,
                "the certificate is trusted, but {} this daemon\n\
                 Check that the domain leads to this machine, and that Caddy uses the Caddyfile below",
                status.map_or_else(
                    || "no response comes from".to_owned(),
                    |status| format!("the response, with status {status}, does not come from")
                )
            ),
            Uncertifiable(host) => write!(f, "{host}"),
            Page(PublicPageStatus { name, is_served: false, .. }) => {
                write!(f, "{}", GatewayProblem::PageMissing(name.clone()))
            }
            Page(PublicPageStatus { name, sites, services, .. }) => {
                let sites = format_count(sites.len(), "site");
                let services = format_count(services.len(), "service");
                write!(f, "{} has {sites} and {services}", quote_page_name(name))
            }
        }
    }
}

/// The configuration of Caddy. It compresses only what the gateway marks, because `encode` holds back streams and their headers.
/// `dial_timeout` keeps Caddy from giving up on a burst of requests on a busy machine.
pub(crate) fn format_caddyfile(settings: &PublicSettings) -> String {
    let ip = match settings.listen.ip() {
        IpAddr::V4(Ipv4Addr::UNSPECIFIED) => Ipv4Addr::LOCALHOST.into(),
        IpAddr::V6(Ipv6Addr::UNSPECIFIED) => Ipv6Addr::LOCALHOST.into(),
        ip => ip,
    };
    let address = SocketAddr::new(ip, settings.listen.port());
    format!(
        "{{\n\ton_demand_tls {{\n\t\task http://{address}{CERTIFICATE_APPROVAL_PATH}\n\t}}\n}}\n\n\
         https:// {{\n\ttls {{\n\t\ton_demand\n\t}}\n\treverse_proxy {address} {{\n\
         \t\ttransport http {{\n\t\t\tdial_timeout 30s\n\t\t}}\n\
         \t\t@compress header {COMPRESS_HEADER} *\n\t\thandle_response @compress {{\n\
         \t\t\tencode zstd gzip {{\n\t\t\t\tmatch header Content-Type *\n\t\t\t}}\n\
         \t\t\tcopy_response\n\t\t}}\n\t}}\n}}\n"
    )
}

/// The records for the domain's DNS, as in a zone file. Without an address they have a placeholder.
pub(crate) fn format_dns_records(
    settings: &PublicSettings,
    address: Option<IpAddr>,
) -> [String; 2] {
    let kind = if address.is_some_and(|address| address.is_ipv6()) { "AAAA" } else { "A" };
    let address =
        address.map_or_else(|| "PUBLIC-ADDRESS".to_owned(), |address| address.to_string());
    ["", "*."].map(|wildcard| format!("{wildcard}{} {kind} {address}", settings.domain))
}
