//! The jobs of the `djdns` command as a library: typed, and without printing.
//!
//! A [`Client`] talks to the running daemon or, if no daemon runs, opens the data directory itself. It signs with the user's
//! identity keys, which the daemon never sees. Passphrases, confirmations and remarks go through a [`Ui`]. The command line and
//! the console are both built on this module.
//!
//! | to | call |
//! |---|---|
//! | look up a name | [`Client::resolve`], [`Client::explain`] |
//! | begin with friends | [`Client::found`], [`Client::join`], [`Client::admit`], [`Client::host`] |
//! | list and change names | [`Client::names`], [`Client::set`], [`Client::add`], [`Client::delete`] |
//! | give this machine local names | [`Client::local_names`], [`Client::set_local`], [`Client::delete_local`] |
//! | decide together | [`Client::propose`], [`Client::vote`], [`Client::proposals`], [`Client::inbox`] |
//! | keep a name current | [`Client::claim_name`], [`Client::follow_name`], [`Client::release_name`] |
//! | follow a page | [`Client::trust_page`], [`Client::page`], [`Client::watch_page`] |
//! | share a service | [`Client::share`], [`Client::unshare`], [`Client::pipe`] |
//! | see who asked what | [`Client::queries`], [`Client::top_queries`] |
//! | block names | [`Client::block_name`], [`Client::allow_name`], [`Client::add_block_list`], [`Client::pause_blocking`] |
//! | look after the node | [`Client::status`], [`Client::peers`], [`Client::keys`] |
//!
//! An argument `page: &str` is the page's name, or at least six digits of its id. An id of a proposal or a petition may be
//! shortened in the same way. The `examples` directory has four complete programs.
//!
//! Later versions may add fields and variants to any type, also if it is not marked as non-exhaustive. Build options from their
//! `Default`, and match with `..` and a wildcard arm.
//!
//! # Example
//!
//! Two participants create a page and give a name an address.
//!
//! ```
//! use djdns::client::{
//!     Change, Choice, Client, Name, NewPage, NewRecord, Options, ProposalState, ProposeOptions, RecordType, SignOptions,
//! };
//!
//! # let dir = tempfile::tempdir()?;
//! # let (data, keys) = (dir.path().join("data"), dir.path().join("keys"));
//! let mut client = Client::new(Options::default().data_dir(data).key_dir(keys));
//! let (ann, ben) = (client.new_key("ann", None)?, client.new_key("ben", None)?);
//! let name = Name::parse("ourclub")?;
//! let created = client.create_page(&NewPage::new(name.clone()).participant(ann.key, 1).participant(ben.key, 1))?;
//! client.trust_page(&name, created.page.id, false)?;
//!
//! let change = Change::Set(NewRecord::new("www", RecordType::A, "192.0.2.80"));
//! let proposal = client.propose("ourclub", &change, &ProposeOptions::default().key("ann"))?;
//! assert_eq!(proposal.state, ProposalState::Open);
//!
//! let as_ben = SignOptions::default().key("ben");
//! let tally = client.vote("ourclub", &[proposal.id.to_string()], Choice::Approve, &as_ben)?;
//! assert_eq!(tally.proposals[0].state, ProposalState::Ratified);
//!
//! let resolution = client.resolve_offline(&Name::parse("www.ourclub")?, RecordType::A)?;
//! assert_eq!(resolution.records[0].data, "192.0.2.80");
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! # Errors
//!
//! ```
//! use djdns::client::{Client, ErrorKind, Options};
//!
//! # let dir = tempfile::tempdir()?;
//! let mut client = Client::new(Options::default().data_dir(dir.path()));
//! assert_eq!(client.stats().err().map(|error| error.kind()), Some(ErrorKind::Unreachable));
//! # Ok::<(), std::io::Error>(())
//! ```

#[doc(inline)]
pub use djdns_agents::{
    client::Agent, client::AgentOffer, client::AgentOptions, client::AgentProgram,
    client::messages::AgentMessage, client::messages::Delivery, client::messages::DeliveryState,
    client::messages::Mailbox, client::permissions::AgentPermissions, client::tasks::Task,
    client::tasks::TaskInput, client::tasks::TaskOptions, client::tasks::TaskStatus,
};
#[doc(inline)]
pub use djdns_api::block::{
    BlockAction, BlockChange, BlockList, BlockListCounts, BlockListFault, BlockListFaultKind,
    Blocking,
};
#[doc(inline)]
pub use djdns_api::queries::{
    ClientCount, LoggedQuery, NameCount, QueryFilter, QueryList, QueryLogState, QueryOutcome,
    QueryPosition, TopQueries,
};
#[doc(inline)]
pub use djdns_api::{
    draft::PageSelector, failure::Failure, failure::FailureKind, features::gateway::GatewayProblem,
    features::gateway::HttpsProblem, features::music::MusicProblem,
    features::services::share::AdmittedGateway, features::services::share::Proxy,
    features::services::share::Share, features::services::url::InvalidUrl,
    features::services::url::ServiceUrl, features::services::visit::KnownApplication,
    features::services::visit::Rejection, features::services::visit::ServiceFault,
    features::sites::MissingPart, features::sites::SiteRefusal, inbox::Inbox, inbox::PageInbox,
    lookup::AnswerRecord, lookup::AnswerStatus, lookup::ResponseCode, machines::MemberMachine,
    machines::MemberMachines, machines::RemovedMachine, names::ClaimState, names::FollowedName,
    names::Scope, page::FetchState, page::ImportOutcome, petition::Petition,
    petition::PetitionList, petition::PetitionState, problem::BindFailure, problem::BindReason,
    problem::DaemonProblem, problem::FetchProgress, problem::HeldBack, problem::LogDamage,
    problem::MemoryLimit, problem::NameProblem, problem::OtherProblem, problem::OtherRemedy,
    problem::Outage, problem::PeerProblem, problem::Problem, problem::ProblemArea,
    problem::ProblemKind, problem::Remedy, problem::RestoreStep, problem::Severity,
    problem::StaleReason, problem::StorageProblem, proposal::Batch, proposal::Proposal,
    proposal::ProposalList, proposal::ProposalState, proposal::Vote, quorum::QuorumObstacle,
    quorum::SealProgress, report::Power, report::history::AuditRow,
};
#[doc(inline)]
pub use djdns_base::{
    id::Id, id::Kind as IdKind, key::KeyRefusal, key::KnownKeys, key::PublicKey, key::RawKey,
    key::Signature, key::SignerRefusal, key::WrongSignature, time::Timestamp,
};
#[doc(inline)]
pub use djdns_client::{
    Acceptance, AddMachineOptions, AdmitOptions, Admitted, Applicant, ApplyOptions, Attendance,
    Attendee, AuditFormat, AuditLog, BackupContents, BackupOptions, Beacon, Change, ChosenSeal,
    Claim, ClaimOptions, ClaimedName, ClientError, ConfigCheck, Connected, CreatedPage, Decision,
    DecodedBeacon, DelegateOptions, EffectiveConfig, ErrorKind, EventKind, Explanation,
    ExportFormat, ExportOptions, FollowOptions, FollowSettings, ForgetOptions, ForgottenPage,
    FoundOptions, FoundedPage, FoundingState, Freshness, HistoryEvent, HistoryOptions, HostOptions,
    HostingChange, Identity, ImportedBundle, Invitation, JoinOptions, JoinRequest, JoinedPage,
    KeyProposal, KeyRef, LightCopy, ListedName, ListedRecord, LocalChanges, LocalName,
    LocalNameList, LocalOptions, LocalSource, Log, LogLevel, LogLine, NameChange, NameList,
    NamesOptions, NewPage, NewRecord, NodeContact, NoteKind, Options, Page, PageAttendance,
    PageChange, PageDetails, Participant, Passphrase, Peer, Peers, PresenceUpdate, ProposeOptions,
    ProposedBatch, ProvenPage, RecoveryCode, Release, ReleaseOptions, RemoveMachineOptions,
    RenewOptions, RenewedPage, ReplacedKey, RequestOptions, Resolution, RestoreOptions, Restored,
    Result, Reverted, SecretText, SetOptions, Setting, SignOptions, Silent, StartedDaemon, Stats,
    Status, Submitted, Survival, SystemOptions, Tally, Tolerance, TrustedPage, Ui, Verification,
    ZoneFile,
};
#[doc(inline)]
pub use djdns_diagnostics::{
    confinement::ConfinementGap,
    secondary::{SecondaryFault, SecondaryProblem},
    settings::{ConfigFault, LiteralPath, SettingProblem},
    transfer_refusal::Refusal as TransferRefusal,
};
#[doc(inline)]
pub use djdns_governance::{attestations::Stale as UnconfirmedReason, ballot::Choice};
#[doc(inline)]
pub use djdns_os::port_owner::Holder as PortHolder;
#[doc(inline)]
pub use djdns_page::{
    genesis::ParameterRefusal, genesis::Parameters, name::Name, name::NameRefusal, name::Owner,
    record::RecordType,
};
#[doc(inline)]
pub use djdns_services::{
    client::PipeReader, client::PipeWriter, client::ShareChange, client::ShareOptions,
    client::SharedService, client::forward::Forwarding, visit::Visit,
};
#[doc(inline)]
pub use djdns_sites::{
    client::LeftOut, client::LeftOutReason, client::PublishOptions, client::PublishedSite,
    client::Site, client::SiteList,
};
#[doc(inline)]
pub use djdns_store::{LogFault, Notice as LogNotice, files::FileLossKind, files::FileNotice};
#[doc(inline)]
pub use djdns_sync::{Pace, light_copy::Staleness};
#[doc(inline)]
pub use djdns_system::{
    api::ChangedFile, api::FileState, api::HttpsStatus, api::ServiceStatus, api::SystemState,
    api::SystemStatus, client::NameserverOptions, client::SystemChange, client::SystemPlan,
    client::https::HttpsOptions,
};
#[doc(inline)]
pub use djdns_updates::{api::NewSecret, api::UpdateSecret};

pub use crate::library::Client;

/// Music that pages list: albums and tracks, their files on this machine, and players.
///
/// The actions are methods of [`Client`], beginning with [`Client::music`] and [`Client::add_music`].
pub mod music {
    #[doc(inline)]
    pub use djdns_music::client::{
        AddOptions, Album, Catalog, Download, PlayerLogin, Selection, Track, TrackState,
        Verification,
    };
}
