//! The actions of a user: identity keys and signing, founding and joining, proposals and votes, backups and notices.
//!
//! It parses no command line, prints nothing and reads no terminal. It reaches an open node only by calls, also in its own process.
//! Without a node, it works on a data directory through `datadir`. Only `uninstall` deletes that directory itself.
//!
//! The root crate's `Client` forwards to this crate's [`Client`], and has the documentation for other programs.

#![warn(clippy::unwrap_used, unreachable_pub)]

pub mod attendance;
mod autostart;
pub mod background;
mod backup;
mod beacon;
pub mod block;
pub mod bundle;
mod configuration;
mod consent;
mod copied_home;
pub mod demo_names;
pub mod dht_entry;
pub mod error;
pub mod founding;
pub mod gone_machines;
pub mod grants;
pub mod hooks;
pub mod inbox;
pub mod input;
pub mod interactive_command;
pub mod json;
pub mod key_prefix;
pub mod keys;
mod late_disk;
pub mod limits;
pub mod links;
pub mod local_names;
pub mod local_time;
pub mod location;
mod lookup;
mod machine_list;
pub mod machine_states;
mod machines;
mod maintenance;
pub mod moderation;
mod monitoring;
mod moved_names;
mod name_list;
mod names;
mod notes;
pub mod notices;
mod omissions;
pub mod options;
pub mod pages;
pub mod parse;
pub mod participant;
#[cfg(test)]
#[path = "../../tests/support/pasted_forms.rs"]
mod pasted_forms;
mod peers;
pub mod pending_join;
mod people;
pub mod petition;
mod portal;
pub mod presence;
pub mod proposal;
pub mod propose;
mod queries;
mod question;
mod remarks;
mod reopen;
pub mod repair;
pub mod replaced_file;
pub mod resolver_settings;

mod restart;
mod restore;
pub mod returning;
pub mod review;
pub mod secrets;
pub mod session;
pub mod settings_file;
mod sign_options;
pub mod signing;
pub mod status;
pub mod timeline;
pub mod tree_file;
mod ui;
pub mod undo;
mod uninstall;
pub mod user_files;
pub mod vote;
pub mod vote_flow;

pub use attendance::{Attendance, Attendee, NodeContact, PageAttendance};
pub use autostart::StartedDaemon;
pub use backup::{BackupContents, BackupOptions};
pub use beacon::{Beacon, DecodedBeacon};
pub use bundle::ImportedBundle;
pub use configuration::{ConfigCheck, EffectiveConfig, Setting};
pub use consent::Risk;
pub use djdns_api::{
    block::{
        BlockAction, BlockChange, BlockList, BlockListCounts, BlockListFault, BlockListFaultKind,
        Blocking,
    },
    draft::PageSelector,
    failure::{Failure, FailureKind},
    features::{
        gateway::{GatewayProblem, HttpsProblem},
        music::MusicProblem,
        services::{
            share::{AdmittedGateway, Proxy, Share},
            url::{InvalidUrl, ServiceUrl},
            visit::{KnownApplication, Rejection, ServiceFault},
        },
        sites::{MissingPart, SiteRefusal},
    },
    inbox::{Inbox, PageInbox},
    lookup::{AnswerRecord, AnswerStatus, ResponseCode},
    machines::{MemberMachine, MemberMachines, RemovedMachine},
    names::{ClaimState, FollowedName, Scope},
    page::{FetchState, ImportOutcome},
    petition::{Petition, PetitionList, PetitionState},
    problem::{
        BindFailure, BindReason, DaemonProblem, FetchProgress, HeldBack, LogDamage, MemoryLimit,
        NameProblem, OtherProblem, OtherRemedy, Outage, PeerProblem, Problem, ProblemArea,
        ProblemKind, Remedy, RestoreStep, Severity, StaleReason, StorageProblem,
    },
    proposal::{Batch, Proposal, ProposalList, ProposalState, Vote},
    queries::{
        ClientCount, LoggedQuery, NameCount, QueryFilter, QueryList, QueryLogState, QueryOutcome,
        QueryPosition, TopQueries,
    },
    quorum::{QuorumObstacle, SealProgress},
    report::{Power, history::AuditRow},
};
pub use djdns_base::{
    id::{Id, Kind as IdKind},
    key::{KeyRefusal, KnownKeys, PublicKey, RawKey, Signature, SignerRefusal, WrongSignature},
    time::Timestamp,
};
pub use djdns_diagnostics::{
    confinement::ConfinementGap,
    secondary::{SecondaryFault, SecondaryProblem},
    settings::{ConfigFault, LiteralPath, SettingProblem},
};
pub use djdns_governance::{attestations::Stale as UnconfirmedReason, ballot::Choice};
pub use djdns_os::port_owner::Holder as PortHolder;
pub use djdns_page::{
    genesis::{ParameterRefusal, Parameters},
    name::{Name, NameRefusal, Owner},
    record::RecordType,
};
pub use djdns_sync::{Pace, light_copy::Staleness};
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
pub use local_names::{LocalChanges, LocalName, LocalNameList, LocalOptions, LocalSource};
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
pub use presence::{DelegateOptions, HostOptions, PresenceUpdate, seats};
pub use propose::{
    apply::ApplyOptions,
    batch::{NameChange, ProposedBatch},
    change::{Change, NewRecord},
    everyday::SetOptions,
    plan::Submitted,
    revert::Reverted,
};
pub use question::{DeferredConsent, OutputMode, QuestionKind};
pub use restore::{HostingChange, RestoreOptions, Restored};
pub use session::Client;
pub use sign_options::{KeyRef, ProposeOptions, SignOptions};
pub use status::{Status, UserStatus};
pub(crate) use ui::ProgressReporter;
pub use ui::{NoteKind, Passphrase, Silent, Ui};
pub use vote::Tally;

pub use crate::options::SystemOptions;
