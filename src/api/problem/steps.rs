//! The actions with which the console performs the steps of messages.

use std::net::IpAddr;

use data_encoding::HEXLOWER;
use djdns_base::{
    id::Id,
    key::PublicKey,
    util::message::{Step, StepAction},
};
use djdns_page::{codec, name::Name};
use serde::{Deserialize, Serialize};

use crate::{features::services::share::Share, grants::StoredAccess};

/// One thing that a user can do with a button. A `page` that is a text is a selector.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum RemedyStep {
    StartDaemon,
    StartAtLogin,
    RestartDaemon,
    ReloadSettings,
    ConfirmClock,
    SetPortalMode {
        is_on: bool,
    },
    TrustPage {
        name: Name,
        page: Id,
    },
    /// Ends the trust in a page that is missing or damaged.
    ForgetPage {
        page: Id,
    },
    /// Confirms that no other node has later changes.
    ConfirmPage {
        page: String,
    },
    AcceptForkRisk {
        page: String,
    },
    AnnouncePage {
        page: String,
    },
    FetchWholePage {
        page: String,
    },
    /// Keeps all pages below a page, whatever their size.
    KeepWholeTree {
        page: String,
    },
    /// Does without the older history of a page.
    KeepRecentHistory {
        page: String,
    },
    UseReverseNames {
        agrees: bool,
    },
    Host {
        page: String,
    },
    /// Signs on this machine at once, in place of a machine that is gone.
    TakeOverSeat {
        page: String,
    },
    TakeLoanBack {
        page: String,
    },
    RemoveMembers {
        page: String,
        members: Vec<PublicKey>,
    },
    PublishBeacon {
        page: String,
        owner: String,
    },
    SetAddress {
        page: String,
        owner: String,
        address: IpAddr,
    },
    AskForLink {
        page: String,
    },
    CarryOver {
        old: Id,
        new: Id,
    },
    /// Moves a claimed name to this machine. `is_trusted`: no parent page links it.
    ReclaimName {
        name: Name,
        is_trusted: bool,
    },
    Share(Box<Share>),
    Unshare {
        service: Name,
    },
    /// Goes on without a lost file.
    ResetFile {
        name: String,
    },
    Reopen(StoredAccess),
    DismissRestore,
    /// Says whether the machine is gone from which the data directory was copied.
    AnswerCopiedHome {
        is_old_gone: bool,
    },
    /// The user has to look at something, or to enter something.
    Open(RemedyPlace),
}

/// Where a user finds what she needs for a remedy.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum RemedyPlace {
    Joining,
    Clubs,
    Inbox,
    Network,
    /// The form that connects to an address.
    Connecting,
    Key,
    NoticeSettings,
    /// The form that takes a page's history from a file.
    PageFile,
    /// The form that takes lost files from a backup.
    BackupFile,
    /// The choice between two histories of a page.
    Fork(Id),
    Music,
    /// The lists and names that the resolver blocks.
    Blocking,
    Upstreams,
    Proposals(String),
    People(String),
    Lending(String),
    Renewal(String),
    /// A page's successors, its link, and the way to remove it.
    Settings(String),
    SiteVersions(Name),
    Explanation(Name),
}

impl RemedyStep {
    /// The action of a step, if it has one.
    pub fn of(step: &Step) -> Option<RemedyStep> {
        RemedyStep::decode(step.action_data()?)
    }

    pub fn decode(action: &StepAction) -> Option<RemedyStep> {
        let bytes = HEXLOWER.decode(action.0.as_bytes()).ok()?;
        codec::reader::from_named_slice(&bytes).ok()
    }

    /// Whether it needs no key, and can lose nothing even if its reason is gone.
    pub fn is_always_safe(&self) -> bool {
        use RemedyStep::*;
        matches!(
            self,
            StartDaemon | StartAtLogin | RestartDaemon | ReloadSettings | FetchWholePage { .. }
        )
    }
}

/// MessagePack, because names and ids cannot be read from JSON.
impl From<RemedyStep> for StepAction {
    fn from(step: RemedyStep) -> StepAction {
        StepAction(HEXLOWER.encode(&rmp_serde::to_vec_named(&step).unwrap_or_default()))
    }
}

impl From<RemedyPlace> for StepAction {
    fn from(place: RemedyPlace) -> StepAction {
        RemedyStep::Open(place).into()
    }
}
