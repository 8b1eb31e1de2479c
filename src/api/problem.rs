//! The problems of a node. `djdns status`, `/health` and the console show one list of them.
//!
//! A selector names a page in a command: by its name, or by its id if the name is
//! ambiguous. A `cause` is the error of the system, of a library or of a lower layer, as it prints.
//!
//! docs/reference/problems.md is generated from the comments of [`ProblemKind`]. It takes the first sentence of each variant, and
//! the paragraph that begins with "Remedy:". A variant without a remedy wraps an enum, whose variants are listed below that sentence.

pub mod block;
pub mod code;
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

use djdns_base::{id::Id, key::PublicKey, time::Timestamp};
use djdns_diagnostics::{confinement::ConfinementGap, settings::SettingProblem, upstream::LeftOut};
use djdns_page::name::Name;
use djdns_store::files::FileLossKind;
use serde::{Deserialize, Serialize};

pub use self::internal::{InternalProblem, InternalRemedy};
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
    ///
    /// Remedy: Run `djdns serve`, or `djdns autostart` to start it at each login.
    NoDaemon,
    /// The daemon runs an older version. This version reports that as an error of each command instead.
    ///
    /// Remedy: Run `djdns serve --restart`.
    OlderDaemon { summary: String },
    /// The data directory is on a read-only file system.
    ///
    /// Remedy: Make it writable, and restart djdns.
    ReadOnly,
    /// The disk of the data directory is full.
    ///
    /// Remedy: Free up space on that disk.
    DiskFull,
    /// A stored file is damaged or missing.
    ///
    /// Remedy: Run `djdns repair --from BACKUP`.
    FileLost { file: String, loss: FileLossKind, is_repair_waiting: bool },
    /// A changed file could not be written yet.
    ///
    /// Remedy: Free up space on the data directory's disk before you restart djdns.
    FileNotSaved { file: String },
    /// Other findings in the data directory.
    Storage(StorageProblem),
    /// No root page is configured.
    ///
    /// Remedy: Choose one with `djdns page join . PAGE-ID`.
    NoRoot,
    /// A trusted page is not stored here.
    ///
    /// Remedy: Keep djdns running until a peer supplies it, or import a bundle with `djdns page carry FILE`.
    PageMissing { page: Id, name: Name, is_out_of_space: bool, progress: Option<FetchProgress> },
    /// The log of a page is damaged, so the page is not served.
    ///
    /// Remedy: Follow the message, which names the damage.
    PageDamaged { page: Id, name: Option<Name>, is_trusted: bool, damage: LogDamage },
    /// A page does not fit in the memory of a 32-bit machine.
    ///
    /// Remedy: Use a 64-bit system, or remove another page with `djdns page forget`.
    PageTooLarge { page: Id, name: Option<Name>, limit: MemoryLimit },
    /// A page will soon not fit in the memory of a 32-bit machine. `others_are_large` means that removing another page helps.
    ///
    /// Remedy: Use a 64-bit system, or remove another page with `djdns page forget`.
    PageAlmostTooLarge { page: Name, bytes: u64, bytes_max: u64, others_are_large: bool },
    /// A page is being fetched again, because nothing is left of its log.
    ///
    /// Remedy: Keep djdns running until a peer supplies it.
    PageRefetching { page: Id, fault: String },
    /// A damaged page is served in an earlier state until peers have supplied what its log lost. `height` is that state's height.
    ///
    /// Remedy: Wait for a peer, or import a bundle with `djdns page carry FILE`.
    PageInRepair { page: Name, fault: String, height: u64, lost_height: u64 },
    /// A page is forked: it has two seals of one height.
    ///
    /// Remedy: Ask the members which seal is theirs, and run `djdns page choose`.
    PageForked { page: Id, name: Name, height: u64, other_seal: Id },
    /// The seal that was chosen at a fork has not arrived.
    ///
    /// Remedy: Wait for a peer that has it, or run `djdns page carry FILE`.
    ChosenSealMissing { page: Name, height: u64, seal: Id, seal_height: u64 },
    /// A peer may have later changes of a page, so this node neither seals nor changes it yet. `signed_height` is a lost seal that this
    /// node has signed.
    ///
    /// Remedy: Connect to a peer of the page. The message says what to do if no peer has the changes.
    PageBehind { page: Name, height: u64, signed_height: Option<u64> },
    /// A page may be out of date. `is_ahead` means that its newest seal is dated in the future.
    ///
    /// Remedy: Keep djdns running until more members' machines are on. `djdns attestations` shows which have confirmed the page.
    PageStale { page: Name, is_ahead: bool, reason: StaleReason },
    /// The public DNS answers for the name of a page, so the page is served below another ending. `suffix` is that ending.
    ///
    /// Remedy: Run the command in the message to serve the page under its own name.
    PageHidden { page: Id, name: Name, suffix: String },
    /// This node only seals a page, because members chose the node, but its user did not choose the page. `more` counts further such
    /// pages.
    ///
    /// Remedy: To host the page, run `djdns page follow PAGE --announce`.
    PagesOnlySealed { page: Name, more: usize },
    /// A light copy may be out of date.
    ///
    /// Remedy: Wait for a peer. At a fork, fetch the whole page with `djdns page follow PAGE --whole`.
    LightCopyStale { page: Name, reason: StaleReason },
    /// No connected peer can supply the names that a light copy lacks.
    ///
    /// Remedy: Wait for a node that has the whole page. `djdns peers` shows the connections.
    LightCopyWithoutPeer { page: Name },
    /// A change waits for the signatures of its seal.
    ///
    /// Remedy: Wait until the machines that the message names are on.
    SealPending(SealProgress),
    /// Too few nodes can sign the seals of a page.
    ///
    /// Remedy: Have the members that the message names start their machines, or run `djdns host`.
    SealBlocked(Box<QuorumObstacle>),
    /// This node does not sign a seal that it could sign.
    ///
    /// Remedy: Follow the message, which gives the reason, such as a wrong clock or a restore.
    SealHeldBack { page: Name, reason: HeldBack },
    /// Members are away for so long that the page is at risk. `is_stuck` means that too few are left.
    ///
    /// Remedy: Propose to remove them. If too few are left, run `djdns page renew`.
    ParticipantsAway { page: Name, away: Vec<(PublicKey, Duration)>, is_stuck: bool },
    /// A node voted for two seals of one height.
    ///
    /// Remedy: Ask its owner to run `djdns status`, and whether a copy of its data directory is in use.
    NodeVotedTwice { node: PublicKey, page: Name, height: u64 },
    /// The clock has jumped forward, and nothing has confirmed the new time.
    ///
    /// Remedy: Set the clock if it is wrong. Otherwise connect to a peer, or run `djdns clock confirm`.
    ClockUnconfirmed { now: Timestamp, jump: Duration },
    /// The newest seal of a page is dated later than this machine's clock.
    ///
    /// Remedy: Check the clock.
    SealAfterClock { page: Name, sealed: Timestamp, now: Timestamp },
    /// A seal is dated so far ahead that the page has to be renewed.
    ///
    /// Remedy: Check the clock. If it is right, run `djdns page renew`.
    SealFarAhead { page: Name, ahead: Duration },
    /// A published beacon of this node expires soon, has expired, or is dated too far ahead.
    ///
    /// Remedy: Propose a new beacon with `djdns beacon publish`.
    BeaconExpiring {
        page: Name,
        owner: String,
        expires: Timestamp,
        is_expired: bool,
        is_misdated: bool,
    },
    /// A claimed name cannot follow this machine's addresses.
    ///
    /// Remedy: Follow the message, which gives the reason, such as an unknown public address.
    NameNotUpdated { name: Name, reason: NameProblem },
    /// This machine cannot change the page of a claimed name.
    ///
    /// Remedy: Follow the message. `djdns name release` gives the name up.
    Claim(NameProblem),
    /// Settings without effect.
    Setting(SettingProblem),
    /// One of the user's key files cannot be used.
    ///
    /// Remedy: Follow the message, which names the file and the error.
    KeyUnusable { cause: String },
    /// A file beside the keys is damaged. `name` is its name in the key directory, and `path` may be a copy that was kept.
    ///
    /// Remedy: Follow the message, which says what the file held and how to get it back.
    UserFileDamaged { name: String, path: String },
    /// A name has an address that this machine has lost.
    ///
    /// Remedy: Propose the new address. `djdns name claim` and `djdns name follow` keep a name current without votes.
    AddressLost { name: Name, address: IpAddr, ago: Duration, can_be_claimed: bool },
    /// Addresses in `[overrides]` or the hosts file are not used, because a page has the same names.
    ///
    /// Remedy: Remove these addresses, or change the names in the page.
    AddressesOverridden { names: Vec<Name> },
    /// The root page answers for special names of local networks.
    ///
    /// Remedy: `djdns explain NAME` shows which page answers for a name.
    SpecialNamesReplaced { names: Vec<Name> },
    /// A site that this node hosts lacks files, and the last attempt to fetch them failed.
    ///
    /// Remedy: Have the publisher or another host run djdns. This node keeps trying.
    SiteIncomplete { site: Name, reason: MissingPart },
    /// A site that this node hosts is malformed.
    ///
    /// Remedy: Publish the site again, or revert the change.
    SiteInvalid { site: Name, reason: SiteRefusal },
    /// No program listens on the port of a shared service.
    ///
    /// Remedy: Start the program, or run `djdns unshare`.
    ServiceNotListening { service: Name, port: u16 },
    /// The last visit to a shared service has failed.
    ///
    /// Remedy: Follow the message, which says how the program has failed.
    ServiceFails { share: Box<Share>, fault: ServiceFault },
    /// Something worked on the machine of a restored backup, and does not work here yet.
    ///
    /// Remedy: Run the command in the message. `djdns repair --dismiss` hides these steps.
    AfterRestore { step: RestoreStep, is_last: bool },
    /// No upstream resolver is known. The configured resolvers in `left_out` cannot be used.
    ///
    /// Remedy: Name a resolver in `upstreams`.
    NoUpstream { left_out: Vec<LeftOut> },
    /// All upstream resolvers were dropped, because they send queries back to djdns.
    ///
    /// Remedy: Name another resolver in `upstreams`.
    UpstreamsDropped,
    /// All upstream resolvers fail. `is_refused` means that at least one responds with an error.
    ///
    /// Remedy: Check the network, or name other resolvers in `upstreams`.
    UpstreamsDown { outage: Outage, is_refused: bool },
    /// All upstream resolvers failed a query, but too few queries to call it an outage.
    ///
    /// Remedy: Wait for the next query, which shows whether the problem persists.
    QueryUnanswered { outage: Outage },
    /// One of several upstream resolvers fails. `source` is the file or option that names it.
    ///
    /// Remedy: If it is gone, remove it from the file or option that the message names.
    UpstreamDown { outage: Outage, source: String },
    /// An upstream resolver sends queries back to djdns.
    ///
    /// Remedy: Name another resolver in the file or option that the message names.
    UpstreamLoop { upstream: String, source: String },
    /// An upstream resolver removes DNSSEC signatures, while validation is on.
    ///
    /// Remedy: Name another resolver in `upstreams`, or set `dnssec = false`.
    SignaturesStripped { upstream: String, source: String },
    /// The keys of the public root fail DNSSEC validation. With `is_of_dates` the clock may be wrong.
    ///
    /// Remedy: Check the clock, `trust-anchor-file` and the upstream resolvers, or update djdns.
    RootKeysRejected { cause: String, is_of_dates: bool },
    /// All resolvers of the rule for a domain fail.
    ///
    /// Remedy: Check the network or VPN of these resolvers, and their addresses in `[rules]`.
    RuleDown { domain: Name, outage: Outage },
    /// A page cannot be brought up to date with its peers.
    ///
    /// Remedy: Follow the message, which has the last error.
    PageNotInSync { page: Name, cause: String },
    /// Finding and reaching other nodes.
    Peers(PeerProblem),
    /// A seal is dated in the future, so this node or its peers hold it back. `is_here` means that the peers do.
    ///
    /// Remedy: Check the clocks of this machine and of the page's hosts.
    SealPostponed { page: Name, sealed: Timestamp, is_here: bool, votes_expire: bool },
    /// This machine's clock differs from the clocks of most peers.
    ///
    /// Remedy: Set the clock.
    ClockDiffers { by: Duration, is_behind: bool },
    /// The daemon did not get port 53, which it tries by default, and answers on another address. `instead` is that address.
    ///
    /// Remedy: Run `djdns system enable`, or free the port as the message says.
    DefaultPortUnavailable { failure: BindFailure, instead: SocketAddr },
    /// Listeners, certificates and secondaries.
    Daemon(DaemonProblem),
    /// The port at which browsers open sites and services cannot be bound.
    ///
    /// Remedy: Choose another address in the setting `web`.
    NoGateway(BindFailure),
    /// Sites and services with https.
    Https(HttpsProblem),
    /// The public gateway.
    PublicGateway(GatewayProblem),
    /// Storing and playing music.
    Music(MusicProblem),
    /// The file of secrets for updates cannot be read, so all updates are refused.
    ///
    /// Remedy: Follow the message, which names the file and the error.
    UpdateSecretsUnreadable { cause: String },
    /// The time of a signed update could not be stored, so the update was refused.
    ///
    /// Remedy: Check the file `update-times` in the data directory, and send the update again.
    UpdateTimeNotStored { cause: String },
    /// The file from which the system learns the names of pages cannot be written.
    ///
    /// Remedy: Let the service's user write that file's directory.
    RoutesNotWritten { file: String, cause: String },
    /// The service answers a name, but the system's resolver does not find it.
    ///
    /// Remedy: `djdns system status` shows what to try.
    RoutesIgnored { name: String },
    /// The system cannot confine the programs of agents, so their tasks fail.
    ///
    /// Remedy: Follow the message, which says what the system lacks, such as Landlock.
    AgentsUnconfined(ConfinementGap),
    /// Standard error is not read, so log lines were dropped.
    ///
    /// Remedy: In a terminal, press Ctrl-Q. `djdns logs` has the newest lines.
    LogLinesDropped { count: u64 },
    /// The query log is on, so `djdns queries` shows who asked for which name.
    ///
    /// Remedy: If you do not want that, set `query-log = false`.
    QueryLogOn,
    /// Proposals wait for votes.
    ///
    /// Remedy: `djdns proposals PAGE` lists them.
    VotesAwaited { selector: String, count: usize },
    /// Requests wait for a member's response.
    ///
    /// Remedy: `djdns requests PAGE` lists them.
    RequestsWaiting { selector: String, count: usize },
    /// Another change has replaced one of the user's proposals.
    ///
    /// Remedy: See `djdns inbox`. `djdns retry` proposes the change again.
    ProposalSuperseded { selector: String },
    /// One of the user's proposals has failed, is held up, or needs more votes than before.
    ///
    /// Remedy: See `djdns inbox`.
    ProposalSetBack { selector: String },
    /// One of the user's keys is no longer a member of a page.
    ///
    /// Remedy: See `djdns inbox`.
    KeyRemoved { selector: String },
    /// No machine signs seals for one of the user's keys.
    ///
    /// Remedy: Run `djdns host PAGE` on your machine.
    KeyNotHosted { selector: String },
    /// A problem of any area that exists only as a message. This version reports none.
    ///
    /// Remedy: Follow the message.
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
    #[doc(hidden)]
    pub fn new(kind: ProblemKind) -> Problem {
        Problem { severity: kind.severity(), kind, remedy: None }
    }

    #[doc(hidden)]
    pub fn with_remedy(self, remedy: impl Into<Option<Remedy>>) -> Problem {
        Problem { remedy: remedy.into(), ..self }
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
        use ProblemKind::*;
        match self.kind {
            Foreign { area, .. } => area,
            ChosenSealMissing { .. } | SealPending(_) | SealBlocked(_) | SealHeldBack { .. } => {
                ProblemArea::Sealing
            }
            Other(OtherProblem(InternalProblem::Stop(ref stop))) => match **stop {
                stop::PageStall::NotCatchingUp { .. } | stop::PageStall::ChangesClaimed { .. } => {
                    ProblemArea::Freshness
                }
                stop::PageStall::SealOverdue { .. }
                | stop::PageStall::TooManyBallots { .. }
                | stop::PageStall::AwaitsWitnesses { .. } => ProblemArea::Sealing,
            },
            PageStale { .. } | LightCopyStale { .. } | LightCopyWithoutPeer { .. } => {
                ProblemArea::Freshness
            }
            ReadOnly
            | DiskFull
            | FileLost { .. }
            | FileNotSaved { .. }
            | PageDamaged { .. }
            | PageTooLarge { .. }
            | UpdateSecretsUnreadable { .. }
            | Storage(_) => ProblemArea::Storage,
            NoUpstream { .. }
            | UpstreamsDropped
            | UpstreamsDown { .. }
            | QueryUnanswered { .. }
            | UpstreamDown { .. }
            | UpstreamLoop { .. }
            | SignaturesStripped { .. }
            | RootKeysRejected { .. }
            | Other(OtherProblem(InternalProblem::PublicNames(_)))
            | Other(OtherProblem(InternalProblem::HomeNetwork(_)))
            | RuleDown { .. } => ProblemArea::Upstreams,
            Peers(PeerProblem::HostAddressOutdated { .. }) => ProblemArea::General,
            PageNotInSync { .. } | SealPostponed { .. } | ClockDiffers { .. } | Peers(_) => {
                ProblemArea::Peers
            }
            DefaultPortUnavailable { .. }
            | Daemon(_)
            | NoGateway(_)
            | Https(_)
            | PublicGateway(_)
            | Music(MusicProblem::PlayersExposed { .. } | MusicProblem::NoPlayers(_))
            | LogLinesDropped { .. }
            | QueryLogOn => ProblemArea::Daemon,
            _ => ProblemArea::General,
        }
    }
}

/// Lets the problems of one part stand for a [`Problem`] without a remedy.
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

impl From<InternalRemedy> for Option<Remedy> {
    fn from(remedy: InternalRemedy) -> Option<Remedy> {
        Some(Remedy::Other(OtherRemedy(remedy)))
    }
}

impl ProblemKind {
    fn severity(&self) -> Severity {
        use ProblemKind::*;
        match self {
            NoDaemon
            | ReadOnly
            | DiskFull
            | FileLost { .. }
            | FileNotSaved { .. }
            | NoRoot
            | PageMissing { .. }
            | PageDamaged { .. }
            | PageTooLarge { .. }
            | PageRefetching { .. }
            | PageInRepair { .. }
            | PageForked { .. }
            | PageBehind { .. }
            | NoUpstream { .. }
            | UpstreamsDropped
            | RootKeysRejected { .. }
            | UpstreamsDown { .. } => Severity::Error,
            Other(OtherProblem(InternalProblem::Trust(problem))) if problem.is_alarm() => {
                Severity::Error
            }
            Other(OtherProblem(InternalProblem::CopiedHome(question)))
                if !question.stopped_pages.is_empty() =>
            {
                Severity::Error
            }
            Other(OtherProblem(InternalProblem::Nameserver(problem))) if problem.is_outage() => {
                Severity::Error
            }
            Other(OtherProblem(InternalProblem::PublicNames(problem))) if problem.is_outage() => {
                Severity::Error
            }
            Other(OtherProblem(InternalProblem::PublicNames(problem))) if problem.is_harmless() => {
                Severity::Info
            }
            QueryLogOn
            | VotesAwaited { .. }
            | RequestsWaiting { .. }
            | ProposalSuperseded { .. }
            | ProposalSetBack { .. }
            | KeyRemoved { .. } => Severity::Info,
            _ => Severity::Warning,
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
