//! The states of this machine's copy of a page.

use djdns_base::id::Id;
use djdns_page::{
    entry::{Rdata, RecordSet},
    name::{Name, Owner},
    record::RecordType,
};
use djdns_sync::Pace;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::problem::{FetchProgress, PeerProblem};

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

/// The seal that the user chose at a fork, until it arrives (T4).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AwaitedSeal {
    pub seal: Id,
    pub height: u64,
}

/// The outcome of the import of a bundle.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum ImportOutcome {
    /// The page was not on this machine, and was added.
    New,
    /// The stored page was extended.
    Newer,
    /// The bundle has nothing new.
    Nothing,
    /// The bundle contradicts the stored page, and was not applied.
    Fork,
    /// No import has this outcome.
    Unknown,
}

/// Whether a trusted page has arrived on this machine.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum FetchState {
    /// The page was here before.
    Stored,
    /// The page has been downloaded.
    Fetched,
    /// The download is in progress.
    Fetching,
    /// No reachable peer has the page. The daemon continues the search.
    Wanted,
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
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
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

impl JoinProgress {
    pub fn state(&self) -> FetchState {
        match self {
            JoinProgress::LightCopy | JoinProgress::Fetched { .. } => FetchState::Fetched,
            JoinProgress::Running(_) => FetchState::Fetching,
            JoinProgress::Delayed { .. } | JoinProgress::Wanted { .. } => FetchState::Wanted,
        }
    }
}
