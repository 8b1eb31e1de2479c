//! The status of the machine's set-up, its advice and its failures, as plain data.

use std::{
    net::{Ipv4Addr, SocketAddr},
    path::PathBuf,
};

use djdns_api::{
    error::client::ClientError,
    features::system::{ContainerEngine, CutOffNetworks},
};
use djdns_base::util::message::Message;
use djdns_os::platform::Platform;
use schemars::JsonSchema;
use serde::Serialize;

/// The nameservers of this machine. Serializes as in `djdns system status --json`; `Display` gives the text.
#[derive(Clone, Debug, Serialize, JsonSchema)]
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
#[derive(Clone, Debug, Serialize, JsonSchema)]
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
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, JsonSchema)]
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
#[derive(Clone, Debug, Serialize, JsonSchema)]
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
#[derive(Clone, Debug, Serialize, JsonSchema)]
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
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, JsonSchema)]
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
    EnableFailed { platform: Platform, cause: Message, roll_back: RollbackOutcome },
    DisableFailed { platform: Platform, cause: Message },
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
    Failed(Message),
}

impl From<SystemError> for ClientError {
    fn from(error: SystemError) -> ClientError {
        match error {
            SystemError::HttpsWithoutLabel => ClientError::invalid(error),
            _ => ClientError::refused(error),
        }
    }
}
