//! Another DNS server on this machine, and what it needs to answer page names, as plain data.

use std::net::{IpAddr, SocketAddr};

use serde::{Deserialize, Serialize};

/// The program that answers on port 53.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ServerProgram {
    /// Version 6 reads no files in /etc/dnsmasq.d by default.
    PiHole {
        is_version_6: bool,
    },
    Dnsmasq,
    Unbound,
    AdGuardHome,
    /// Only root sees the name of another user's process.
    Unknown {
        process: Option<String>,
    },
}

impl ServerProgram {
    /// Whether the program's settings can name a domain. AdGuard Home takes only a host name's label as the last label.
    pub fn can_forward(&self, domain: &str) -> bool {
        let top = domain.rsplit('.').next().unwrap_or_default();
        let is_host_label = !top.contains('_') && !top.starts_with('-') && !top.ends_with('-');

        *self != ServerProgram::AdGuardHome || is_host_label
    }
}

/// The settings with which a program forwards page names to djdns.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ForwarderSettings {
    pub program: ServerProgram,
    /// The file for these settings. `None` if the program has no settings in the usual place, as in a container.
    pub file: Option<String>,
    /// The address of djdns.
    pub to: SocketAddr,
    pub domains: Vec<String>,
}

/// Why the other server's clients, or this machine's programs, do not get page names.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum OtherServerProblem {
    /// djdns answers these names, and the other server does not.
    NotForwarded { names: Vec<String>, forwarding: Box<ForwarderSettings> },
    /// The other server forwards these domains, which have no page. djdns may send their queries back.
    Outdated { domains: Vec<String>, forwarding: Box<ForwarderSettings> },
    /// The other server at `address` answers page names, but resolv.conf lists `servers`.
    NotAsked { program: ServerProgram, address: IpAddr, servers: String },
    /// The other server passes the gateway's address on to the household. https is enabled for `labels`.
    SharesGateway { program: ServerProgram, labels: Vec<String> },
    /// The service is removed, and the other server still forwards to it.
    Leftover { program: ServerProgram, file: String },
    /// No server has port 53 now, and djdns answers at `address`.
    Stopped { address: SocketAddr },
}
