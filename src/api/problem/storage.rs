//! Problems of the data directory.

use djdns_base::id::Id;
use djdns_page::name::Name;
use djdns_store::{LogFault, Notice, files::FileNotice};
use serde::{Deserialize, Serialize};

/// Something that the node has found in its data directory since the start. The node continues without it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum StorageProblem {
    /// A page's log or the index of pages had a fault.
    Logs(Notice),
    /// A small file was repaired or dropped.
    File(FileNotice),
    /// A line of the file `wishes`, which says how pages are followed, is damaged.
    FollowSettingsDamaged { line: usize },
    /// A line of the file `asked`, which says when pages were queried, is damaged.
    QueryTimesDamaged { line: usize },
    /// The file `clock` is damaged.
    ClockDamaged { cause: String },
    /// The file `copies`, which lists the light copies, is damaged and cannot be set aside.
    CopiesDamaged { cause: String },
    /// The node key cannot be used, so this node seals nothing.
    NoNodeKey { cause: String },
    /// The log of a page was damaged, and is whole again.
    PageRepaired { page: Id, name: Name, fault: String },
    /// The file of a request contains a different request, or is malformed. A malformed file has a `cause`.
    PetitionUnreadable { page: Id, petition: Id, cause: Option<String> },
    /// A file among the requests to a page is damaged.
    PetitionFileDamaged { page: Id, path: String },
    /// The sent requests cannot be read or written.
    OutboxFailed { cause: String },
    /// A request to join was refused when its page arrived.
    JoinRequestNotSent { page: Id, cause: String },
    /// A stored message or task of an agent cannot be read.
    MailUnreadable { cause: String },
}

/// Why the log of a page gives no state.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum LogDamage {
    /// Its bytes are damaged.
    Bytes(LogFault),
    /// It cannot be read, or the rules of the page refuse its contents.
    Refused { cause: String },
}

/// The memory that a page exceeds on a 32-bit machine.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MemoryLimit {
    /// The bytes that are available for the page.
    pub allowed: u64,
    /// The bytes that all pages together may use.
    pub max: u64,
    /// Whether removing another page helps.
    pub others_are_large: bool,
}
