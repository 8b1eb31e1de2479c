//! What is blocked, the state of blocklists, and the results of changes.

use djdns_base::time::Timestamp;
use djdns_page::name::Name;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// What is blocked and allowed.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct Blocking {
    /// The blocked names. Each includes the names below it.
    pub names: Vec<Name>,
    /// The names that `[overrides]` blocks with the address 0.0.0.0 or `::`.
    pub overrides: Vec<Name>,
    /// The exceptions. Each includes the names below it.
    pub allowed: Vec<Name>,
    /// The blocklists, in the order of the settings.
    pub lists: Vec<BlockList>,
    /// When the pause ends, if blocking is paused.
    pub paused_until: Option<Timestamp>,
    /// Whether a daemon has reported this. Otherwise it comes from the settings and the stored lists.
    pub daemon: bool,
}

/// A blocklist and its state.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct BlockList {
    /// Identifies the list when it is removed.
    pub id: String,
    /// Its path, or its URL with `***` for the login and the query.
    pub source: String,
    /// What the version in use contains, if the list is loaded.
    pub counts: Option<BlockListCounts>,
    /// When the version in use was last known to be current.
    pub updated: Option<Timestamp>,
    /// Why the last update has failed, if it has.
    pub fault: Option<BlockListFault>,
}

/// What a blocklist contains.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct BlockListCounts {
    /// The names that it blocks.
    pub names: u64,
    /// The names that it exempts from all lists.
    pub exceptions: u64,
    /// The lines that DNS cannot apply, such as rules for parts of a web page.
    pub unapplied_lines: u64,
    /// The number of the first such line, counted from 1.
    pub first_unapplied_line: Option<u64>,
}

/// Why a blocklist was not loaded. It never quotes the list.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct BlockListFault {
    /// The kind of the fault.
    pub kind: BlockListFaultKind,
    /// The error of the system or the server, or a limit.
    pub detail: Option<String>,
}

/// The kinds of faults of a blocklist.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum BlockListFaultKind {
    /// There is no connection to the server, or its certificate is not valid.
    Unreachable,
    /// The server responds with an error.
    HttpStatus,
    /// The server redirects too often, from https to http, or from the internet into a private network.
    Redirect,
    /// The response has stalled, or does not end in time.
    TooSlow,
    /// The download or the compressed file is incomplete.
    Cut,
    /// It is an HTML page.
    WebPage,
    /// It is not a text file.
    NotText,
    /// It is empty, or none of its lines can be applied.
    NoNames,
    /// Its new version has less than a tenth of the names.
    Shrunk,
    /// All lists together would have too many bytes.
    TooManyBytes,
    /// All lists together would have too many names.
    TooManyNames,
    /// The file cannot be read.
    Unreadable,
    /// It cannot be written to the data directory.
    NotStored,
    /// Its copy in the data directory is damaged.
    Damaged,
}

/// The result of a change of what is blocked. `Display` describes it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[non_exhaustive]
pub struct BlockChange {
    /// What was done.
    pub action: BlockAction,
    /// The name, or the source of the list.
    pub entry: String,
    /// False if the settings had it already.
    pub changed: bool,
    /// The list that was added.
    pub list: Option<BlockList>,
    /// Whether a running daemon has applied it.
    pub in_effect: bool,
}

/// The kinds of changes of what is blocked.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum BlockAction {
    /// A name is blocked.
    Blocked,
    /// A name is allowed.
    Allowed,
    /// A list is added.
    Added,
    /// A block, an exception or a list is removed.
    Removed,
}

/// Why a request about blocking is refused.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum BlockError {
    /// The word may be meant as a file that does not exist, or as a name.
    NeitherFileNorName {
        word: String,
    },
    /// The word is a public name, and a file in the working directory.
    BothFileAndName {
        word: String,
    },
    /// `typed` may be a URL without its scheme.
    NoFile {
        typed: String,
    },
    /// `host` is set if the URL is the front page of a site.
    NotAdded {
        source: String,
        fault: BlockListFault,
        host: Option<Name>,
    },
    NotUpdated {
        failed: usize,
    },
    NotListed {
        entry: String,
        name: Option<Name>,
    },
    /// The name is blocked by an entry of `[overrides]` that has further names.
    SharedOverride {
        name: Name,
        setting: String,
    },
    PauseDuration,
}

impl BlockListFault {
    #[doc(hidden)]
    pub fn new(kind: BlockListFaultKind, detail: impl ToString) -> BlockListFault {
        BlockListFault { kind, detail: Some(detail.to_string()) }
    }
}

impl From<BlockListFaultKind> for BlockListFault {
    fn from(kind: BlockListFaultKind) -> BlockListFault {
        BlockListFault { kind, detail: None }
    }
}

impl BlockChange {
    #[doc(hidden)]
    pub fn new(action: BlockAction, entry: String, changed: bool, in_effect: bool) -> BlockChange {
        BlockChange { action, entry, changed, list: None, in_effect }
    }
}
