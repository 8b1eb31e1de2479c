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
//! | decide together | [`Client::propose`], [`Client::vote`], [`Client::proposals`], [`Client::inbox`] |
//! | keep a name current | [`Client::claim_name`], [`Client::follow_name`], [`Client::release_name`] |
//! | follow a page | [`Client::trust_page`], [`Client::page`], [`Client::watch_page`] |
//! | share a service | [`Client::share`], [`Client::unshare`], [`Client::pipe`] |
//! | look after the node | [`Client::status`], [`Client::peers`], [`Client::keys`] |
//!
//! An argument `page: &str` is the page's name, or at least six digits of its id. An id of a proposal or a petition may be
//! shortened in the same way. The `examples` directory has four complete programs.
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

#![warn(missing_docs)]

pub(crate) mod attendance;
mod autostart;
pub(crate) mod background;
mod backup;
pub(crate) mod beacon;
pub(crate) mod bundle;
mod configuration;
mod consent;
mod copied_home;
pub(crate) mod demo_names;
pub(crate) mod dht_entry;
pub(crate) mod error;
pub(crate) mod founding;
pub(crate) mod gone_machines;
pub(crate) mod grants;
pub(crate) mod hooks;
pub(crate) mod inbox;
pub(crate) mod input;
pub(crate) mod interactive_command;
pub(crate) mod json;
pub(crate) mod key_prefix;
pub(crate) mod keys;
mod late_disk;
pub(crate) mod links;
pub(crate) mod location;
mod lookup;
mod machine_list;
pub(crate) mod machine_states;
mod machines;
mod maintenance;
pub(crate) mod moderation;
mod monitoring;
mod name_list;
mod names;
mod notes;
pub(crate) mod notices;
mod omissions;
mod options;
pub(crate) mod pages;
pub(crate) mod parse;
pub(crate) mod participant;
mod peers;
pub(crate) mod pending_join;
mod people;
pub(crate) mod petition;
mod portal;
pub(crate) mod presence;
pub(crate) mod proposal;
pub(crate) mod propose;
mod question;
mod remarks;
mod reopen;
pub(crate) mod repair;

pub(crate) mod restart;
mod restore;
mod returning;
pub(crate) mod review;
pub(crate) mod session;
pub(crate) mod settings_file;
mod sign_options;
pub(crate) mod signing;
pub(crate) mod status;
pub(crate) mod timeline;
pub(crate) mod tree_file;
mod ui;
pub(crate) mod undo;
pub(crate) mod uninstall;
mod untouched;
pub(crate) mod user_files;
pub(crate) mod vote;
pub(crate) mod vote_flow;

pub use attendance::{Attendance, Attendee, NodeContact, PageAttendance};
pub use autostart::StartedDaemon;
pub use backup::{BackupContents, BackupOptions};
pub use beacon::{Beacon, DecodedBeacon};
pub use bundle::ImportedBundle;
pub use configuration::{ConfigCheck, EffectiveConfig, Setting};
pub(crate) use consent::Risk;
#[doc(inline)]
pub use djdns_base::{id::Id, key::PublicKey, time::Timestamp};
#[doc(inline)]
pub use djdns_base::{
    id::Kind as IdKind, key::KeyRefusal, key::KnownKeys, key::RawKey, key::Signature,
    key::SignerRefusal, key::WrongSignature,
};
#[doc(inline)]
pub use djdns_dns::transfer::secondary::Refusal as TransferRefusal;
#[doc(inline)]
pub use djdns_governance::attestations::Stale as UnconfirmedReason;
#[doc(inline)]
pub use djdns_governance::ballot::Choice;
#[doc(inline)]
pub use djdns_os::{confinement::ConfinementGap, port_owner::Holder as PortHolder};
#[doc(inline)]
pub use djdns_page::genesis::Parameters;
#[doc(inline)]
pub use djdns_page::{genesis::ParameterRefusal, name::NameRefusal, name::Owner};
#[doc(inline)]
pub use djdns_page::{name::Name, record::RecordType};
#[doc(inline)]
pub use djdns_store::{LogFault, Notice as LogNotice, files::FileLossKind, files::FileNotice};
#[doc(inline)]
pub use djdns_sync::Pace;
#[doc(inline)]
pub use djdns_sync::light_copy::Staleness;
#[doc(inline)]
pub use error::{ClientError, ErrorKind, Result};
pub use founding::{
    FoundOptions, FoundedPage,
    admit::{AdmitOptions, Admitted, Applicant, FoundingState},
};
pub use keys::{
    actions::{Identity, SecretText},
    code::RecoveryCode,
    replacement::ReplacedKey,
    retired::actions::KeyProposal,
};
pub use lookup::{Explanation, ProvenPage, Resolution};
pub use machines::{AddMachineOptions, RemoveMachineOptions};
pub use monitoring::{Log, LogLevel, LogLine, Stats};
pub use name_list::{ListedName, ListedRecord, NameList, NamesOptions};
pub use names::{Claim, ClaimOptions, ClaimedName, Release, ReleaseOptions};
pub use options::Options;
pub use pages::{
    accept::Acceptance,
    anchor::TrustedPage,
    audit::{AuditFormat, AuditLog},
    create::{CreatedPage, NewPage},
    export::{ExportFormat, ExportOptions},
    follow::{FollowOptions, FollowSettings},
    forget::{ForgetOptions, ForgottenPage},
    history::{EventKind, HistoryEvent, HistoryOptions},
    integrity::{ChosenSeal, Freshness, Verification},
    invite::Invitation,
    join::{JoinOptions, JoinRequest, JoinedPage},
    light::LightCopy,
    renew::{RenewOptions, RenewedPage},
    summary::{Page, PageDetails, Participant},
    survival::{Survival, Tolerance},
    watch::{Decision, PageChange},
    zone::ZoneFile,
};
pub use peers::{Connected, Peer, Peers};
pub use petition::RequestOptions;
pub(crate) use presence::seats;
pub use presence::{DelegateOptions, HostOptions, PresenceUpdate};
pub use propose::{
    apply::ApplyOptions,
    batch::{NameChange, ProposedBatch},
    change::{Change, NewRecord},
    everyday::SetOptions,
    plan::Submitted,
    revert::Reverted,
};
pub(crate) use question::{DeferredConsent, OutputMode, QuestionKind};
pub use restore::{HostingChange, RestoreOptions, Restored};
pub use session::Client;
pub use sign_options::{KeyRef, ProposeOptions, SignOptions};
pub use status::Status;
pub(crate) use status::UserStatus;
pub(crate) use ui::{HASHING_TASK, ProgressReporter};
pub use ui::{NoteKind, Passphrase, Silent, Ui};
pub use vote::Tally;

#[doc(inline)]
pub use crate::api::lookup::{AnswerRecord, AnswerStatus, ResponseCode};
#[doc(inline)]
pub use crate::api::machines::{MemberMachine, MemberMachines, RemovedMachine};
#[doc(inline)]
pub use crate::api::names::ClaimState;
#[doc(inline)]
pub use crate::api::names::FollowedName;
#[doc(inline)]
pub use crate::api::names::Scope;
#[doc(inline)]
pub use crate::api::page::{FetchState, ImportOutcome};
#[doc(inline)]
pub use crate::api::problem::{
    BindFailure, BindReason, ConfigFault, DaemonProblem, FetchProgress, HeldBack, LiteralPath,
    LogDamage, MemoryLimit, NameProblem, OtherProblem, OtherRemedy, Outage, PeerProblem, Problem,
    ProblemArea, ProblemKind, Remedy, RestoreStep, SecondaryFault, SecondaryProblem,
    SettingProblem, Severity, StaleReason, StorageProblem,
};
#[doc(inline)]
pub use crate::api::report::Power;
#[doc(inline)]
pub use crate::api::report::history::AuditRow;
#[doc(inline)]
pub use crate::api::{
    inbox::{Inbox, PageInbox},
    petition::{Petition, PetitionList, PetitionState},
    proposal::{Batch, Proposal, ProposalList, ProposalState, Vote},
};
// The types of the features.
#[doc(inline)]
pub use crate::features::{
    agents::client::{
        Agent, AgentOffer, AgentOptions, AgentProgram,
        messages::{AgentMessage, Delivery, DeliveryState, Mailbox},
        permissions::AgentPermissions,
        tasks::{Task, TaskInput, TaskOptions, TaskStatus},
    },
    gateway::api::{https::HttpsProblem, public::GatewayProblem},
    music::{api::MusicProblem, client as music},
    services::{
        client::{
            PipeReader, PipeWriter, ShareChange, ShareOptions, SharedService, forward::Forwarding,
        },
        share::{AdmittedGateway, Proxy, Share},
        url::{InvalidUrl, ServiceUrl},
        visit::{KnownApplication, Rejection, ServiceFault, Visit},
    },
    sites::{
        api::MissingPart,
        client::{LeftOut, LeftOutReason, PublishOptions, PublishedSite, Site, SiteList},
    },
    system::{
        api::{ChangedFile, FileState, HttpsStatus, ServiceStatus, SystemState, SystemStatus},
        client::{NameserverOptions, SystemChange, SystemOptions, SystemPlan, https::HttpsOptions},
    },
    updates::api::{NewSecret, UpdateSecret},
};
// The types that documented fields and methods name.
#[doc(inline)]
pub use crate::{
    api::draft::PageSelector, api::failure::Failure, api::failure::FailureKind,
    api::quorum::QuorumObstacle, api::quorum::SealProgress, features::sites::SiteRefusal,
};
