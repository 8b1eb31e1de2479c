//! The status of the machine's set-up, its advice and its failures, as plain data.

use std::{
    net::{IpAddr, Ipv4Addr, SocketAddr},
    path::PathBuf,
};

use djdns_os::platform::Platform;
use serde::{Deserialize, Serialize};

use crate::api::error::client::ClientError;

pub(crate) mod other_server;

/// The nameservers of this machine. Serializes as in `djdns system status --json`; `Display` gives the text.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct SystemStatus {
    /// Whether djdns was made the nameserver.
    pub state: SystemState,
    /// The program that manages `/etc/resolv.conf`. On Windows and macOS, what holds the routes.
    pub manager: &'static str,
    /// The kind of `/etc/resolv.conf`: a file, a link, or absent. Empty on Windows and macOS.
    pub resolv_conf: String,
    /// The nameservers as that file lists them.
    pub nameservers: Vec<String>,
    /// Whether the machine really sends its queries to djdns.
    pub points_to_djdns: bool,
    /// Whether only names below `domains` are sent to djdns.
    pub split: bool,
    /// The top-level domains of the pages.
    pub domains: Vec<String>,
    /// The addresses of djdns.
    pub addresses: Vec<SocketAddr>,
    /// The end of a pause, in seconds since 1970 (UTC).
    pub paused_until: Option<u64>,
    /// The files that djdns changed.
    pub changes: Vec<ChangedFile>,
    /// The user's next steps, as sentences.
    pub advice: Vec<String>,
    /// The setup of `djdns system https`, if there is one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub https: Option<HttpsStatus>,
    /// The service of `djdns system enable`, if there is one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub service: Option<ServiceStatus>,
}

/// The service that runs the daemon.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct ServiceStatus {
    /// The data directory that it serves.
    pub data_dir: PathBuf,
    /// The daemon's log file. On Linux the journal has the log, and this file only the cause of a failed start.
    pub log: PathBuf,
    /// Whether the daemon runs.
    pub daemon_runs: bool,
    /// Whether the service runs that updates the routes when pages are joined or left.
    pub routes_follow: bool,
}

/// Whether djdns is the nameserver of this machine.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum SystemState {
    /// It was never enabled, or was disabled.
    Off,
    /// It was enabled.
    Enabled,
    /// The previous nameservers are used for a while.
    Paused,
    /// A change was not finished.
    Interrupted,
}

/// A file that djdns changed.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct ChangedFile {
    /// Its absolute path.
    pub path: String,
    /// Whether it has changed since.
    pub state: FileState,
    /// Later edits, as lines that start with `-` or `+`.
    pub difference: Vec<String>,
}

/// The https setup of this machine.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct HttpsStatus {
    /// The top-level labels whose roots this machine trusts.
    pub labels: Vec<String>,
    /// The gateway's address.
    pub address: Ipv4Addr,
    /// The data directory of the daemon that serves the gateway.
    pub data_dir: PathBuf,
    /// The files that djdns changed.
    pub changes: Vec<ChangedFile>,
}

/// The state of a file, compared with the record.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum FileState {
    /// It is as djdns wrote it.
    AsWritten,
    /// It is as it was before djdns.
    AsBefore,
    /// A person or another program has changed it.
    Edited,
}

/// What is wrong with djdns as the nameserver of a machine with Linux.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum NameserverProblem {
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
    /// Version 0.5 has kept the server of a VPN in place of the machine's own nameserver.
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
    pub(crate) fn is_outage(&self) -> bool {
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
pub(crate) enum OutageCause {
    Stopped,
    Hung,
    Killed { signal: String },
    Failed { cause: String },
}

/// A container engine. Each has its own settings, and its own way to restart.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum ContainerEngine {
    Docker,
    DockerSnap,
    Podman,
}

/// An engine's network from which containers cannot reach the relay.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct BlockedContainerNetwork {
    pub engine: ContainerEngine,
    pub name: String,
    pub barrier: RelayBarrier,
}

/// What stands between a network and the relay. Containers in macvlan and ipvlan networks cannot reach their own host.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum RelayBarrier {
    Macvlan,
    Ipvlan,
    Firewall,
}

/// Networks of one engine whose containers are given the relay, and cannot reach it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct CutOffNetworks {
    pub engine: ContainerEngine,
    pub networks: Vec<BlockedContainerNetwork>,
    /// The engine's file, if it names the relay for all containers. Otherwise resolv.conf does.
    pub settings: Option<String>,
    /// A nameserver that these containers can use.
    pub server: Option<IpAddr>,
}

/// A next step for the user. The platform decides how a command gets its privileges.
pub(crate) enum SystemAdvice {
    Off(Platform),
    Paused(Platform),
    Interrupted(Platform),

    // Linux.
    PauseOver,
    DhcpMayReplace,
    ResolvConfReplaced,
    FilesEdited,
    RestoredByHand,
    NotFirst {
        manager: &'static str,
    },
    /// The addresses that do not answer, each with the cause. `domains` is `None` if all names go to djdns.
    Silent {
        silent: Vec<(SocketAddr, String)>,
        is_partly: bool,
        domains: Option<Vec<String>>,
    },

    /// Nothing restores the previous nameservers when the daemon stops.
    DependsOnDaemon {
        has_systemd: bool,
    },
    /// With `is_limited`, the account decides only the routed domains.
    WhoDecides {
        account: String,
        is_limited: bool,
    },
    WidensWithSettings,
    BehindOtherServer,
    RestoredAfterVpn,
    FallbackQuestion,
    NoFallback,
    DaemonStopped,
    Searches {
        domains: Vec<String>,
    },
    SearchBehindOtherServer {
        domains: Vec<String>,
    },
    SearchWithoutPage {
        domain: String,
    },

    // Containers. `settings` is the engine's file.
    ContainersFollow,
    RestartContainers {
        engines: Vec<ContainerEngine>,
    },
    /// With `has_own`, the engine's settings name other servers.
    ContainersNeedOption {
        engine: ContainerEngine,
        has_own: bool,
    },
    NetworksCutOff(CutOffNetworks),
    EngineKeepsLine {
        engine: ContainerEngine,
        settings: &'static str,
    },

    // The service.
    ServiceStopped(Platform),
    ServiceRemoved(Platform),
    NoRoutes(Platform),
    ServiceSilent {
        platform: Platform,
        address: SocketAddr,
        cause: String,
    },
    /// The service answers this name at this address, and the system's resolver does not find it.
    NotResolved {
        platform: Platform,
        name: String,
        address: SocketAddr,
    },
    /// `allowed` has the public domains that are routed already.
    PublicNamesNotRouted {
        platform: Platform,
        domains: Vec<String>,
        allowed: Vec<String>,
        /// Whether the user has given `--split`.
        is_split: bool,
    },

    // Firefox.
    /// With `has_guard`, the policies follow the pages.
    FirefoxLearnsNames {
        has_guard: bool,
    },
    FirefoxPoliciesUnusable {
        file: &'static str,
    },

    // https.
    HttpsNeedsNameserver,
    HttpsKeepsAddresses,
    HttpsEndsWithReboot,
    FirefoxNeedsRestart,
    CurlWantsRevocationList,
    /// `netsh` has failed to allow the service's program.
    NoFirewallRule {
        program: String,
        cause: String,
    },
    HttpsNotRouted {
        labels: Vec<String>,
    },
    HttpsUntrusted {
        labels: Vec<String>,
    },
    /// `--force` has gone on without removing this root.
    RootLeft {
        name: String,
        cause: String,
    },
    HttpsInterrupted {
        labels: Vec<String>,
    },
    HttpsFilesRemoved {
        labels: Vec<String>,
    },
    HttpsPortsMissing {
        labels: Vec<String>,
    },
    HttpsTakesPorts(PortRedirectBlocker),
    HttpsHoldsPorts {
        labels: Vec<String>,
    },
}

/// Why the gateway on Linux cannot leave ports 80 and 443 to a web server. `Display` gives the remedy.
pub(crate) enum PortRedirectBlocker {
    NftMissing,
    NftRefuses { cause: String },
}

/// The event that ends a pause on Linux.
pub(crate) enum PauseEndTrigger {
    /// Nothing, because the root is the directory of a test.
    User,
    LastingTimer,
    /// A timer that a restart removes.
    Timer,
    Process,
    Service,
    /// Nothing, because the pause could not be saved.
    Unsaved,
}

/// Failures whose remedy is a command.
#[derive(Debug)]
pub(crate) enum SystemError {
    // The nameserver. `failed` has the commands that failed when the change was undone.
    Silent { address: SocketAddr, cause: String },
    PortNotAllowed { program: String },
    CannotResolve { address: SocketAddr, name: String },
    NoResponseAfterChange { cause: String, failed: Vec<String> },

    // The service on Linux.
    OtherDataDir { data_dir: String },
    EmbeddedDaemon,
    DaemonHasVariables { names: Vec<String> },
    WouldLoseTls,
    AddressBesideService,
    FallbackWithoutService,
    SearchWithoutService,
    SearchOutsidePages { domain: String },
    ServiceStopped,
    DataDirMissing { data_dir: PathBuf },

    // The service.
    ForeignService,
    ServiceAsRoot,
    OtherSetup { platform: Platform, data_dir: String, config: String },
    RecordDamaged { platform: Platform, path: PathBuf },
    EnableFailed { platform: Platform, cause: String, roll_back: RollbackOutcome },
    DisableFailed { platform: Platform, cause: String },
    ServedByService(Platform),

    // https.
    HttpsNeedsService(Platform),
    HttpsDamaged { path: PathBuf, cause: String },
    RootStays { step: String, cause: String },
    HttpsWithoutLabel,
    HttpsOfOtherDaemon { data_dir: PathBuf },
    TooManyLabels { max: usize },
    HttpsNotSetUp,
}

/// The result of undoing a failed installation of the service.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum RollbackOutcome {
    RunsAsBefore,
    Removed,
    /// The service is removed, and the daemon that it was to replace does not run.
    DaemonStopped,
    /// The service is as before, and does not answer.
    StillDown,
    Failed(String),
}

impl From<SystemError> for ClientError {
    fn from(error: SystemError) -> ClientError {
        match error {
            SystemError::HttpsWithoutLabel => ClientError::invalid(error),
            _ => ClientError::refused(error),
        }
    }
}
