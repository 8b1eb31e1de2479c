//! Reports about pages, with data in place of the sentences of the released reports.
//!
//! The sentence fields of each report are empty on the wire. [`crate::text::report`] fills them in.

use serde::{Deserialize, Serialize};

pub(crate) use super::freshness::{FreshnessReason, PageFreshness};
use super::{
    problem::{FetchProgress, PeerProblem},
    report::{PageReport, PageSummary, history::Decided, peers::JoinState},
};
use crate::{
    id::Id,
    page::{
        entry::{Rdata, RecordSet},
        name::{Name, Owner},
        record::RecordType,
    },
    sync::Pace,
};

/// Some of a page's entries, in canonical order.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct PageEntriesChunk {
    pub name: Name,
    pub serial: u64,
    pub entries: Vec<(Owner, Vec<RecordSet>)>,
    /// Records that only other entries make useless: number of the entry, type, and number of the record.
    pub refused: Vec<(usize, RecordType, usize)>,
}

/// Log records with their kinds, and the start of the next part.
pub type BundlePart = (Vec<(u8, Rdata)>, Option<u64>);

/// The changes to how a page is followed (N8). `None` keeps a setting.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct WishChange {
    pub pace: Option<Pace>,
    /// In bytes. 0 removes the limit.
    pub bytes_max: Option<u64>,
    pub bytes_per_second_max: Option<u64>,
    /// Whether the page is announced in the DHT.
    pub announce: Option<bool>,
}

/// A page in a list.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct PageRow {
    pub summary: PageSummary,
    pub condition: PageCondition,
}

/// A page with its participants.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct PageDetails {
    pub report: PageReport,
    pub condition: PageCondition,
    pub freshness: PageFreshness,
}

/// A page after the user has chosen a seal of its fork (T4).
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ForkChoiceResult {
    pub page: PageRow,
    pub at: Decided,
    /// The number of stored seals that were dropped.
    pub gone: u64,
}

/// The defects of this machine's copy of a page.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct PageCondition {
    pub damage: Option<PageDamage>,
    /// The id and height of the seal that the user chose at a fork, until it arrives (T4).
    pub awaited_seal: Option<(Id, u64)>,
}

/// Why the log of a page cannot be used. A `fault` is the error of the store or of the page's rules, as a repair stores it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum PageDamage {
    Unreadable {
        fault: String,
    },
    InRepair {
        fault: String,
        height: u64,
    },
    /// The log is sound, but the page does not fit in memory.
    TooLarge,
}

/// How far a page is after the daemon has waited some seconds for it.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum JoinProgress {
    /// A light copy is here, as the user chose.
    LightCopy,
    /// The page is here. Until it is in sync, open proposals may be missing.
    Fetched {
        is_in_sync: bool,
    },
    Running(FetchProgress),
    /// Peers have the page, but it cannot be stored now. `trusted_as` is `None` for a page that is only compared.
    Delayed {
        trusted_as: Option<Name>,
        cause: FetchProgress,
    },
    /// No connected peer has the page. `unreached` is about a node that may have it.
    Wanted {
        progress: FetchProgress,
        unreached: Option<PeerProblem>,
    },
}

/// The copy that a node has after a choice between a light copy and the whole page (N12).
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum PageCopyState {
    Light,
    LightOnceFetched,
    /// A light copy has replaced the whole page.
    Shrunk,
    Whole,
    /// With the progress, if a light copy answers meanwhile.
    WholeOnceFetched(Option<JoinProgress>),
    /// A light copy was requested for a join, but the whole page is here.
    AlreadyWhole(Name),
}

impl PageRow {
    pub fn is_too_large(&self) -> bool {
        self.condition.damage == Some(PageDamage::TooLarge)
    }
}

impl JoinProgress {
    pub(crate) fn state(&self) -> JoinState {
        match self {
            JoinProgress::LightCopy | JoinProgress::Fetched { .. } => JoinState::Fetched,
            JoinProgress::Running(_) => JoinState::Fetching,
            JoinProgress::Delayed { .. } | JoinProgress::Wanted { .. } => JoinState::Wanted,
        }
    }
}
