//! Problems of the data directory.

use serde::{Deserialize, Serialize};

use crate::{
    id::Id,
    page::name::Name,
    store::{LogFault, Notice, files::FileNotice},
};

/// Something that the node has found in its data directory since the start. The node continues without it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum StorageProblem {
    /// A finding of the store about logs and the index.
    Logs(Notice),
    /// A small file was mended or dropped.
    File(FileNotice),
    /// A line of the file of follow settings is damaged.
    FollowSettingsDamaged { line: usize },
    /// A line of the file of query times is damaged.
    QueryTimesDamaged { line: usize },
    /// The file of the seal clock is damaged.
    ClockDamaged { cause: String },
    /// The file of choices between light and whole copies is damaged, and cannot be set aside.
    CopiesDamaged { cause: String },
    /// The node key cannot be used.
    NoNodeKey { cause: String },
    /// The log of a page was damaged, and is whole again.
    PageRepaired { page: Id, name: Name, fault: String },
    /// The file of a petition contains a different petition, or is malformed (with a `cause`).
    PetitionUnreadable { page: Id, petition: Id, cause: Option<String> },
    /// A file among the petitions of a page is damaged.
    PetitionFileDamaged { page: Id, path: String },
    /// The outbox of petitions cannot be read or written.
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
#[non_exhaustive]
pub struct MemoryLimit {
    /// The bytes that are available for the page.
    pub allowed: u64,
    /// The bytes that all pages together may use.
    pub max: u64,
    /// Whether removing another page helps.
    pub others_are_large: bool,
}
