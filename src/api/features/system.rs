//! The data of the machine's set-up that reports contain.

pub mod other_server;

use std::net::{IpAddr, SocketAddr};

use serde::{Deserialize, Serialize};

/// What is wrong with djdns as the nameserver of a machine with Linux.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum NameserverProblem {
    /// The service's daemon does not answer. With `is_cut_off`, the previous nameservers do not replace it.
    ///
    /// Remedy: Follow the message, which says why. `djdns system enable` starts a stopped service.
    ServiceDown { outage: OutageCause, is_cut_off: bool, unit: String },
    /// The service's daemon has failed, and answers again. `at` is in seconds since 1970 (UTC).
    ///
    /// Remedy: Read its log with the command in the message.
    Restarted { outage: OutageCause, at: u64, unit: String },
    /// The service's guard does not run, so nothing makes djdns the nameserver.
    ///
    /// Remedy: Run `djdns system enable`.
    GuardStopped,
    /// The service cannot change this machine's nameserver.
    ///
    /// Remedy: Fix the error in the message.
    NotApplied { cause: String },
    /// The service cannot start, because its program was deleted.
    ///
    /// Remedy: Install it again with `djdns system enable`, or remove the service with `djdns system disable`.
    ProgramMissing { path: String },
    /// A change of the service was interrupted.
    ///
    /// Remedy: Finish it with `djdns system enable`, or undo it with `djdns system disable`.
    Interrupted,
    /// djdns is paused, so the machine uses its previous nameservers. `until` is in seconds since 1970 (UTC).
    ///
    /// Remedy: To end the pause now, run `djdns system resume`.
    Paused { until: u64 },

    // Between programs and the service. `servers` lists the servers in resolv.conf.
    /// Another program has put its server first in resolv.conf, so page names do not resolve.
    ///
    /// Remedy: Wait until the VPN ends. If that server is to stay, run `djdns system enable --force`.
    Taken { server: String },
    /// Programs get no answers for internet names from the machine's nameserver.
    ///
    /// Remedy: Check the network and the VPN.
    NoOtherNames { servers: String, is_taken: bool },
    /// The set-up has stored the server of a VPN in place of the machine's own nameserver.
    ///
    /// Remedy: Run `djdns system disable`, and reconnect the network.
    LostOriginal { server: String },
    /// systemd-resolved sends a domain to the server of a network or VPN, and not only to djdns.
    ///
    /// Remedy: Turn off the automatic search domains of that link. `resolvectl domain` shows it.
    DomainOfLink { domain: String, is_page: bool },
    /// Programs do not find a name, although djdns answers it. `sources` are the sources for hosts in nsswitch.conf.
    ///
    /// Remedy: Check `/etc/nsswitch.conf`, `/etc/resolv.conf`, and any firewall or VPN that redirects port 53.
    NotFound { name: String, sources: String, servers: String },
    /// Programs do not ask djdns for a name, because it is in no routed domain.
    ///
    /// Remedy: `djdns system status` lists these domains.
    NotRouted,
    /// The nameserver of a running VPN is not asked, because its resolv.conf was overwritten.
    ///
    /// Remedy: Restart the VPN.
    VpnBypassed { server: String },
    /// systemd-resolved sends internet names to a VPN too, so the settings of djdns may have no effect on them.
    ///
    /// Remedy: Remove the VPN's DNS setting.
    SharedWithVpn,
    /// The settings for other names have no effect, because they would end the machine's DNS over TLS.
    ///
    /// Remedy: List `tls://` servers in `upstreams`, or give up TLS with `djdns system enable --force`.
    SettingsNeedTls,
    /// Another DNS server of this machine, such as a Pi-hole, does not work together with djdns.
    ///
    /// Remedy: Follow the message, which names the setting to change.
    OtherServer(other_server::OtherServerProblem),
    /// The machine would lose its names if the service stopped, because a file is immutable.
    ///
    /// Remedy: Run `sudo chattr -i` on the file that the message names.
    FallbackBlocked { path: String },

    // Between containers and the service.
    /// The container nameserver does not run.
    ///
    /// Remedy: Run `djdns system enable`.
    RelayStopped { unit: String },
    /// The container nameserver does not answer.
    ///
    /// Remedy: Allow port 53 of its address in the firewall or the VPN's kill switch.
    RelaySilent,
    /// Some container networks may resolve no names. The user has not been told of them yet.
    ///
    /// Remedy: Follow the message, and then run `djdns system enable`.
    NetworksCutOff(Box<CutOffNetworks>),
    /// Queries may go in a circle, because the machine's nameserver may run in a container that asks the container nameserver. The
    /// engine's file `settings` names the relay.
    ///
    /// Remedy: Remove the container nameserver from the engine's settings, and restart the engine.
    EngineCircle { engine: ContainerEngine, settings: String },

    // Without the service.
    /// The machine can lose all its names whenever the daemon stops.
    ///
    /// Remedy: Run `djdns system enable`, which installs a service that prevents this.
    Fragile,
    /// The machine asks djdns, but no daemon answers at that address. `without_port` is the program, if its daemon runs but did not get
    /// port 53.
    ///
    /// Remedy: Start djdns as the message says, or restore the previous nameservers with `djdns system disable`.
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

    pub(crate) fn is_pause(&self) -> bool {
        matches!(self, NameserverProblem::Paused { .. })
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
