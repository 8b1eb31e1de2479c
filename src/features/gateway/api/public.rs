//! The daemon's report on its public gateway, and the steps of its check (W6).

use std::net::{IpAddr, SocketAddr};

use djdns_api::{features::gateway::UncertifiableHost, problem::BindFailure};
use djdns_base::key::PublicKey;
use djdns_config::gateway::public::PublicSettings;
use djdns_page::name::Name;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The settings and the state of the public gateway (W6).
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct PublicGatewayReport {
    pub settings: PublicSettings,
    pub node: PublicKey,
    /// The bound address. `None` without a daemon, and if the daemon was started without the section.
    pub(crate) listener: Option<Result<SocketAddr, BindFailure>>,
    pub pages: Vec<PublicPageStatus>,
}

/// A page of the setting `pages`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PublicPageStatus {
    pub name: Name,
    /// Whether this node trusts a page for the name, and has all of it.
    pub is_served: bool,
    pub sites: Vec<Name>,
    pub services: Vec<Name>,
}

/// Why `djdns gateway` fails.
#[derive(Debug)]
pub(crate) enum SetupError {
    NotConfigured,
    Incomplete,
}

/// The result of one step of the check.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum SetupCheckResult {
    Listens(SocketAddr),
    NoDaemon,
    /// The daemon was started without the section, or with another address.
    NeedsRestart,
    NotBound(BindFailure),
    Resolves(Vec<IpAddr>),
    /// This host, which is the domain or a name below it, has no address.
    NoAddress(String),
    /// The names below the domain have these addresses, which are not the domain's.
    WildcardDiffers(Vec<IpAddr>),
    ProxyAnswers(SocketAddr),
    /// The proxy answers on the loopback address, but not at this address of the domain.
    ProxyOnlyHere(SocketAddr),
    NoProxy {
        address: SocketAddr,
        cause: String,
    },
    /// This host has a trusted certificate, and leads to this node.
    Certified(String),
    NoCertificate {
        host: String,
        cause: String,
    },
    Untrusted(String),
    /// The response does not come from this node. It has this status, if it has come at all.
    OtherServer(Option<u16>),
    Page(PublicPageStatus),
    Uncertifiable(UncertifiableHost),
}

/// How much a finding matters.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub(crate) enum SetupCheckSeverity {
    Ok,
    Warning,
    Failed,
}

impl PublicGatewayReport {
    /// The hosts that get no certificate. The host of a page stands for all names below it.
    pub(crate) fn uncertifiable_hosts(&self) -> Vec<UncertifiableHost> {
        let host = |name: &Name| self.settings.uncertifiable_host(name).map(UncertifiableHost);

        let mut hosts = Vec::new();
        for page in &self.pages {
            match host(&page.name) {
                Some(of_page) => hosts.push(of_page),
                None => hosts.extend(page.sites.iter().chain(&page.services).filter_map(host)),
            }
        }
        hosts
    }
}

impl SetupCheckResult {
    pub(crate) fn severity(&self) -> SetupCheckSeverity {
        use SetupCheckResult::*;
        match self {
            ProxyOnlyHere(_) | Uncertifiable(_) => SetupCheckSeverity::Warning,
            Page(PublicPageStatus { is_served: true, .. })
            | Listens(_)
            | Resolves(_)
            | ProxyAnswers(_)
            | Certified(_) => SetupCheckSeverity::Ok,
            _ => SetupCheckSeverity::Failed,
        }
    }
}
