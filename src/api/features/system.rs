//! The data of the machine's set-up that reports contain.

pub mod other_server;

use std::net::{IpAddr, SocketAddr};

use serde::{Deserialize, Serialize};

/// What is wrong with djdns as the nameserver of a machine with Linux.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum NameserverProblem {
    /// The service's daemon does not answer. With `is_cut_off`, the previous nameservers do not replace it.
    ServiceDown { outage: OutageCause, is_cut_off: bool, unit: String },
    /// The service's daemon has failed, and answers again. `at` is in seconds since 1970 (UTC).
    Restarted { outage: OutageCause, at: u64, unit: String },
    /// The service's guard does not run, so nothing makes djdns the nameserver.
    GuardStopped,
    /// The service cannot change this machine's nameserver.
    NotApplied { cause: String },
    /// The service cannot start, because its program was deleted.
    ProgramMissing { path: String },
    /// A change of the service was interrupted.
    Interrupted,
    /// djdns is paused, so the machine uses its previous nameservers. `until` is in seconds since 1970 (UTC).
    Paused { until: u64 },

    // Between programs and the service. `servers` lists the servers in resolv.conf.
    /// Another program has put its server first in resolv.conf, so page names do not resolve.
    Taken { server: String },
    /// Programs get no answers for internet names from the machine's nameserver.
    NoOtherNames { servers: String, is_taken: bool },
    /// The set-up has stored the server of a VPN in place of the machine's own nameserver.
    LostOriginal { server: String },
    /// systemd-resolved sends a domain to the server of a network or VPN, and not only to djdns.
    DomainOfLink { domain: String, is_page: bool },
    /// Programs do not find a name, although djdns answers it. `sources` are the sources for hosts in nsswitch.conf.
    NotFound { name: String, sources: String, servers: String },
    /// Programs do not ask djdns for a name, because it is in no routed domain.
    NotRouted,
    /// The nameserver of a running VPN is not asked, because its resolv.conf was overwritten.
    VpnBypassed { server: String },
    /// systemd-resolved sends internet names to a VPN too, so the settings of djdns may have no effect on them.
    SharedWithVpn,
    /// The settings for other names have no effect, because they would end the machine's DNS over TLS.
    SettingsNeedTls,
    /// Another DNS server of this machine, such as a Pi-hole, does not work together with djdns.
    OtherServer(other_server::OtherServerProblem),
    /// The machine would lose its names if the service stopped, because a file is immutable.
    FallbackBlocked { path: String },

    // Between containers and the service.
    /// The container nameserver does not run.
    RelayStopped { unit: String },
    /// The container nameserver does not answer.
    RelaySilent,
    /// Some container networks may resolve no names. The user has not been told of them yet.
    NetworksCutOff(Box<CutOffNetworks>),
    /// Queries may go in a circle, because the machine's nameserver may run in a container that asks the container nameserver. The
    /// engine's file `settings` names the relay.
    EngineCircle { engine: ContainerEngine, settings: String },

    // Without the service.
    /// The machine can lose all its names whenever the daemon stops.
    Fragile,
    /// The machine asks djdns, but no daemon answers at that address. `without_port` is the program, if its daemon runs but did not get
    /// port 53.
    Silent {
        address: SocketAddr,
        is_cut_off: bool,
        has_systemd: bool,
        without_port: Option<String>,
    },
}

impl NameserverProblem {
    /// Whether programs cannot use djdns now.
    pub fn is_outage(&self) -> bool {
        use NameserverProblem::*;
        matches!(self, ServiceDown { .. } | GuardStopped | NotApplied { .. } | Silent { .. })
    }

    pub(crate) fn is_service_down(&self) -> bool {
        matches!(self, NameserverProblem::ServiceDown { .. })
    }
}

/// Why the service's daemon has stopped answering.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum OutageCause {
    Stopped,
    Hung,
    Killed { signal: String },
    Failed { cause: String },
}

/// A container engine. Each has its own settings, and its own way to restart.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ContainerEngine {
    Docker,
    DockerSnap,
    Podman,
}

/// An engine's network from which containers cannot reach the relay.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BlockedContainerNetwork {
    pub engine: ContainerEngine,
    pub name: String,
    pub barrier: RelayBarrier,
}

/// What stands between a network and the relay. Containers in macvlan and ipvlan networks cannot reach their own host.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum RelayBarrier {
    Macvlan,
    Ipvlan,
    Firewall,
}

/// Networks of one engine whose containers are given the relay, and cannot reach it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CutOffNetworks {
    pub engine: ContainerEngine,
    pub networks: Vec<BlockedContainerNetwork>,
    /// The engine's file, if it names the relay for all containers. Otherwise resolv.conf does.
    pub settings: Option<String>,
    /// A nameserver that these containers can use.
    pub server: Option<IpAddr>,
}
