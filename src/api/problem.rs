//! The problems of a node. `djdns status`, `/health` and the console show one list of them.
//!
//! A selector names a page in a command: by its name, or by its id if the name is
//! ambiguous. A `cause` is the error of the system, of a library or of a lower layer, as it prints.
//!
//! This module has only their data. [`crate::text::problem`] describes each of them.

pub mod block;
mod daemon;
pub mod home_network;
mod internal;
pub mod notices;
mod pages;
mod peers;
pub mod renewal;
pub mod steps;
pub mod stop;
mod storage;

use std::{
    net::{IpAddr, SocketAddr},
    time::Duration,
};

use djdns_base::{id::Id, key::PublicKey, time::Timestamp, util::message::Message};
use djdns_diagnostics::{confinement::ConfinementGap, settings::SettingProblem, upstream::LeftOut};
use djdns_page::name::Name;
use djdns_store::files::FileLossKind;
use serde::{Deserialize, Serialize};

pub use self::internal::InternalProblem;
pub use self::{
    daemon::*,
    internal::{OtherProblem, OtherRemedy},
    pages::*,
    peers::*,
    storage::*,
};
use super::{
    public_names::PublicNamesProblem,
    quorum::{QuorumObstacle, SealProgress},
};
use crate::features::{
    gateway::{GatewayProblem, HttpsProblem},
    music::MusicProblem,
    services::{share::Share, visit::ServiceFault},
    sites::{MissingPart, SiteRefusal},
};

/// Something that needs attention. `Display` describes it, with its cause and remedy.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Problem {
    /// The kind of the problem.
    pub kind: ProblemKind,
    /// How much it matters.
    pub severity: Severity,
    /// The command to try first, if a command helps.
    pub remedy: Option<Remedy>,
    pub(crate) area: ProblemArea,
    /// The causes and steps of a lower layer's message, whose fact is in the kind.
    pub(crate) inner_parts: Option<Box<Message>>,
}

/// How much a problem matters.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Severity {
    /// The node works, and has something to tell, such as news for members.
    Info,
    /// Names resolve, but something needs attention.
    Warning,
    /// Some names do not resolve, or changes are refused.
    Error,
}

/// The part of djdns that has a problem. Lists of problems are sorted by it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[non_exhaustive]
pub enum ProblemArea {
    /// Making changes final.
    Sealing,
    /// Keeping pages up to date.
    Freshness,
    /// The data directory.
    Storage,
    /// Pages, keys, settings and features.
    General,
    /// Resolvers for names outside the pages.
    Upstreams,
    /// Connections to other nodes.
    Peers,
    /// The daemon's listeners, certificates, secondaries and log.
    Daemon,
}

/// The kind of a problem, with its data.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum ProblemKind {
    /// No daemon runs, so DNS is not served.
    NoDaemon,
    /// The daemon runs an older version. This version reports that as an error of each command instead.
    OlderDaemon { summary: String },
    /// The data directory is on a read-only file system.
    ReadOnly,
    /// The disk of the data directory is full.
    DiskFull,
    /// A stored file is damaged or missing.
    FileLost { file: String, loss: FileLossKind, is_repair_waiting: bool },
    /// A changed file could not be written yet.
    FileNotSaved { file: String },
    /// Other findings in the data directory.
    Storage(StorageProblem),
    /// No root page is configured.
    NoRoot,
    /// A trusted page is not stored here.
    PageMissing { page: Id, name: Name, is_out_of_space: bool, progress: Option<FetchProgress> },
    /// The log of a page is damaged, so the page is not served.
    PageDamaged { page: Id, name: Option<Name>, is_trusted: bool, damage: LogDamage },
    /// A page does not fit in the memory of a 32-bit machine.
    PageTooLarge { page: Id, name: Option<Name>, limit: MemoryLimit },
    /// A page will soon not fit in the memory of a 32-bit machine. `others_are_large` means that removing another page helps.
    PageAlmostTooLarge { page: Name, bytes: u64, bytes_max: u64, others_are_large: bool },
    /// A page is being fetched again, because nothing is left of its log.
    PageRefetching { page: Id, fault: String },
    /// A damaged page is served in an earlier state until peers have supplied what its log lost. `height` is that state's height.
    PageInRepair { page: Name, fault: String, height: u64, lost_height: u64 },
    /// A page is forked: it has two seals of one height.
    PageForked { page: Id, name: Name, height: u64, other_seal: Id },
    /// The seal that was chosen at a fork has not arrived.
    ChosenSealMissing { page: Name, height: u64, seal: Id, seal_height: u64 },
    /// A peer may have later changes of a page, so this node neither seals nor changes it yet. `signed_height` is a lost seal that this
    /// node has signed.
    PageBehind { page: Name, height: u64, signed_height: Option<u64> },
    /// A page may be out of date. `is_ahead` means that its newest seal is dated in the future.
    PageStale { page: Name, is_ahead: bool, reason: StaleReason },
    /// The public DNS answers for the name of a page, so the page is served below another ending. `suffix` is that ending.
    PageHidden { page: Id, name: Name, suffix: String },
    /// This node only seals a page, because members chose the node, but its user did not choose the page. `more` counts further such
    /// pages.
    PagesOnlySealed { page: Name, more: usize },
    /// A light copy may be out of date.
    LightCopyStale { page: Name, reason: StaleReason },
    /// No connected peer can supply the names that a light copy lacks.
    LightCopyWithoutPeer { page: Name },
    /// A change waits for the signatures of its seal.
    SealPending(SealProgress),
    /// Too few nodes can sign the seals of a page.
    SealBlocked(Box<QuorumObstacle>),
    /// This node does not sign a seal that it could sign.
    SealHeldBack { page: Name, reason: HeldBack },
    /// Members are away for so long that the page is at risk. `is_stuck` means that too few are left.
    ParticipantsAway { page: Name, away: Vec<(PublicKey, Duration)>, is_stuck: bool },
    /// A node voted for two seals of one height.
    NodeVotedTwice { node: PublicKey, page: Name, height: u64 },
    /// The clock has jumped forward, and nothing has confirmed the new time.
    ClockUnconfirmed { now: Timestamp, jump: Duration },
    /// The newest seal of a page is dated later than this machine's clock.
    SealAfterClock { page: Name, sealed: Timestamp, now: Timestamp },
    /// A seal is dated so far ahead that the page has to be renewed.
    SealFarAhead { page: Name, ahead: Duration },
    /// A published beacon of this node expires soon, has expired, or is dated too far ahead.
    BeaconExpiring {
        page: Name,
        owner: String,
        expires: Timestamp,
        is_expired: bool,
        is_misdated: bool,
    },
    /// A claimed name cannot follow this machine's addresses.
    NameNotUpdated { name: Name, reason: NameProblem },
    /// This machine cannot change the page of a claimed name.
    Claim(NameProblem),
    /// Settings without effect.
    Setting(SettingProblem),
    /// One of the user's key files cannot be used.
    KeyUnusable { cause: String },
    /// A file beside the keys is damaged. `name` is its name in the key directory, and `path` may be a copy that was kept.
    UserFileDamaged { name: String, path: String },
    /// A name has an address that this machine has lost.
    AddressLost { name: Name, address: IpAddr, ago: Duration, can_be_claimed: bool },
    /// Addresses in `[overrides]` or the hosts file are not used, because a page has the same names.
    AddressesOverridden { names: Vec<Name> },
    /// The root page answers for special names of local networks.
    SpecialNamesReplaced { names: Vec<Name> },
    /// A site that this node hosts lacks files, and the last attempt to fetch them failed.
    SiteIncomplete { site: Name, reason: MissingPart },
    /// A site that this node hosts is malformed.
    SiteInvalid { site: Name, reason: SiteRefusal },
    /// No program listens on the port of a shared service.
    ServiceNotListening { service: Name, port: u16 },
    /// The last visit to a shared service has failed.
    ServiceFails { share: Box<Share>, fault: ServiceFault },
    /// Something worked on the machine of a restored backup, and does not work here yet.
    AfterRestore { step: RestoreStep, is_last: bool },
    /// No upstream resolver is known. The configured resolvers in `left_out` cannot be used.
    NoUpstream { left_out: Vec<LeftOut> },
    /// All upstream resolvers were dropped, because they send queries back to djdns.
    UpstreamsDropped,
    /// All upstream resolvers fail. `is_refused` means that at least one responds with an error.
    UpstreamsDown { outage: Outage, is_refused: bool },
    /// All upstream resolvers failed a query, but too few queries to call it an outage.
    QueryUnanswered { outage: Outage },
    /// One of several upstream resolvers fails. `source` is the file or option that names it.
    UpstreamDown { outage: Outage, source: String },
    /// An upstream resolver sends queries back to djdns.
    UpstreamLoop { upstream: String, source: String },
    /// An upstream resolver removes DNSSEC signatures, while validation is on.
    SignaturesStripped { upstream: String, source: String },
    /// The keys of the public root fail DNSSEC validation. With `is_of_dates` the clock may be wrong.
    RootKeysRejected { cause: String, is_of_dates: bool },
    /// All resolvers of the rule for a domain fail.
    RuleDown { domain: Name, outage: Outage },
    /// A page cannot be brought up to date with its peers.
    PageNotInSync { page: Name, cause: String },
    /// Finding and reaching other nodes.
    Peers(PeerProblem),
    /// A seal is dated in the future, so this node or its peers hold it back. `is_here` means that the peers do.
    SealPostponed { page: Name, sealed: Timestamp, is_here: bool, votes_expire: bool },
    /// This machine's clock differs from the clocks of most peers.
    ClockDiffers { by: Duration, is_behind: bool },
    /// The daemon did not get port 53, which it tries by default, and answers on another address. `instead` is that address.
    DefaultPortUnavailable { failure: BindFailure, instead: SocketAddr },
    /// Listeners, certificates and secondaries.
    Daemon(DaemonProblem),
    /// The port at which browsers open sites and services cannot be bound.
    NoGateway(BindFailure),
    /// Sites and services with https.
    Https(HttpsProblem),
    /// The public gateway.
    PublicGateway(GatewayProblem),
    /// Storing and playing music.
    Music(MusicProblem),
    /// The file of secrets for updates cannot be read, so all updates are refused.
    UpdateSecretsUnreadable { cause: String },
    /// The time of a signed update could not be stored, so the update was refused.
    UpdateTimeNotStored { cause: String },
    /// The file from which the system learns the names of pages cannot be written.
    RoutesNotWritten { file: String, cause: String },
    /// The service answers a name, but the system's resolver does not find it.
    RoutesIgnored { name: String },
    /// The system cannot confine the programs of agents, so their tasks fail.
    AgentsUnconfined(ConfinementGap),
    /// Standard error is not read, so log lines were dropped.
    LogLinesDropped { count: u64 },
    /// The query log is on, so `djdns queries` shows who asked for which name.
    QueryLogOn,
    /// Proposals wait for votes.
    VotesAwaited { selector: String, count: usize },
    /// Requests wait for a member's response.
    RequestsWaiting { selector: String, count: usize },
    /// Another change has replaced one of the user's proposals.
    ProposalSuperseded { selector: String },
    /// One of the user's proposals has failed, is held up, or needs more votes than before.
    ProposalSetBack { selector: String },
    /// One of the user's keys is no longer a member of a page.
    KeyRemoved { selector: String },
    /// No machine signs seals for one of the user's keys.
    KeyNotHosted { selector: String },
    /// A problem of any area that exists only as a message. This version reports none.
    Foreign { area: ProblemArea, message: String },
    /// A problem whose data is private. Its message, area and severity are public.
    Other(OtherProblem),
}

/// A step that is left after a restore.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum RestoreStep {
    /// Participants of a page still name the old machine's node instead of `new_node`.
    OldNodeSigns { page: Name, participants: usize, new_node: PublicKey },
    /// The backup left out this file of secrets.
    SecretMissing { file: String },
    /// The name of a shared service does not lead to this machine.
    ServiceElsewhere { service: Name },
    /// No daemon runs.
    NoDaemon,
    /// Programs do not send their queries to djdns.
    NoNameserver,
    /// Sites and services do not open with https.
    NoHttps,
}

/// Upstream resolvers that do not respond.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Outage {
    /// The resolvers, as the configuration writes them.
    pub upstreams: Vec<String>,
    /// The date since which all of them fail.
    pub since: Timestamp,
    /// The date of the report.
    pub now: Timestamp,
    /// Their last errors.
    pub errors: Vec<String>,
}

/// An action against a problem. `Display` writes its command.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Remedy {
    /// Start the daemon.
    StartDaemon,
    /// Trust a page for a name. Without an id, the user has to choose the page.
    JoinPage { name: Name, page: Option<Id> },
    /// Import the newer history of a page from a file.
    CarryPage,
    /// Confirm that no other node has later changes of a page.
    ConfirmPage { page: Name },
    /// Choose one of the two seals of a fork.
    ChooseSeal { page: Id },
    /// Found a page again, without these participants.
    RenewPage { selector: String, without: Vec<PublicKey> },
    /// Host and announce a page.
    AnnouncePage { selector: String },
    /// Replace a light copy with the whole page.
    FetchWholePage { page: Name },
    /// Let this node sign seals for the user's key.
    Host { selector: String },
    /// Propose to remove a participant.
    RemoveParticipant { page: Name, key: PublicKey },
    /// Confirm this machine's clock.
    ConfirmClock,
    /// Propose a new beacon.
    PublishBeacon { page: Name, owner: String },
    /// Propose an address, or request it from the participants.
    SetAddress { page: Name, owner: String, address: IpAddr, is_request: bool },
    /// Share a service from this machine.
    Share(Box<Share>),
    /// Stop sharing a service.
    Unshare { service: Name },
    /// Take lost files from a backup.
    RepairFromBackup,
    /// Make djdns this machine's nameserver.
    EnableNameserver,
    /// Set up https for sites and services.
    EnableHttps,
    /// Show which nodes attest a page.
    ShowAttestations { page: Name },
    /// Show the connected peers.
    ShowPeers,
    /// Show the proposals of a page.
    ShowProposals { selector: String },
    /// Show the requests to a page.
    ShowRequests { selector: String },
    /// Show the user's inbox.
    ShowInbox,
    /// Start the daemon and its notices, now and at each login.
    StartAtLogin,
    /// A remedy whose data is private.
    Other(OtherRemedy),
}

impl Problem {
    /// Names the remedy of a problem whose kind lacks the data for it.
    #[doc(hidden)]
    pub fn with_remedy(self, remedy: impl Into<Option<Remedy>>) -> Problem {
        Problem { remedy: remedy.into(), ..self }
    }

    /// Keeps the causes and steps of the message whose fact is the kind's `cause`.
    #[doc(hidden)]
    pub fn with_parts_of(self, inner: &Message) -> Problem {
        let mut parts = inner.clone();
        parts.fact.clear();
        Problem { inner_parts: Some(Box::new(parts)), ..self }
    }

    #[doc(hidden)]
    pub fn as_internal(&self) -> Option<&InternalProblem> {
        match &self.kind {
            ProblemKind::Other(OtherProblem(problem)) => Some(problem),
            _ => None,
        }
    }

    #[doc(hidden)]
    pub fn as_public_names(&self) -> Option<&PublicNamesProblem> {
        match self.as_internal()? {
            InternalProblem::PublicNames(problem) => Some(problem),
            _ => None,
        }
    }

    /// The part of djdns that has the problem.
    pub fn area(&self) -> ProblemArea {
        self.area
    }
}

/// Lets the problems of one part stand for a [`Problem`].
macro_rules! into_problem {
    ($($kind:ident($type:ty)),*) => {$(
        impl From<$type> for Problem {
            fn from(problem: $type) -> Problem {
                Problem::new(ProblemKind::$kind(problem))
            }
        }
    )*};
}

into_problem!(
    Storage(StorageProblem),
    Setting(SettingProblem),
    Claim(NameProblem),
    Peers(PeerProblem),
    Daemon(DaemonProblem),
    Https(HttpsProblem),
    PublicGateway(GatewayProblem),
    Music(MusicProblem)
);

impl From<InternalProblem> for Problem {
    fn from(problem: InternalProblem) -> Problem {
        Problem::new(ProblemKind::Other(OtherProblem(problem)))
    }
}

impl From<PublicNamesProblem> for Problem {
    fn from(problem: PublicNamesProblem) -> Problem {
        InternalProblem::PublicNames(problem).into()
    }
}

impl Severity {
    /// Its word in JSON and in metrics.
    pub fn as_str(self) -> &'static str {
        match self {
            Severity::Info => "info",
            Severity::Warning => "warning",
            Severity::Error => "error",
        }
    }
}

impl ProblemArea {
    /// Its word in JSON and in metrics.
    pub fn as_str(self) -> &'static str {
        match self {
            ProblemArea::Sealing => "sealing",
            ProblemArea::Freshness => "freshness",
            ProblemArea::Storage => "storage",
            ProblemArea::General => "general",
            ProblemArea::Upstreams => "upstreams",
            ProblemArea::Peers => "peers",
            ProblemArea::Daemon => "daemon",
        }
    }
}

impl HeldBack {
    /// The problem of a page whose seal is held back for this reason.
    #[doc(hidden)]
    pub fn into_problem(self, page: &Name) -> Problem {
        Problem::new(ProblemKind::SealHeldBack { page: page.clone(), reason: self })
    }
}
