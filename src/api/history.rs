//! The history of a page, as `djdns page history` and `djdns audit` list it.

use djdns_base::{id::Id, key::PublicKey, time::Timestamp};
use djdns_governance::{ballot::Choice, presence::Presence};
use djdns_page::name::Name;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{
    change::{DiffLine, OperationSubject},
    excerpt::HistoryCursor,
    report::history::RowKind,
};

/// Rows of a page, newest first.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct HistoryRows {
    pub rows: Vec<HistoryRow>,
    /// Where the next part begins. `None` after the oldest row.
    pub next: Option<HistoryCursor>,
}

/// A record in the log of a page.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct HistoryRow {
    /// Orders the rows. It is the row's number in the audit log, except in the history of a name.
    pub number: u64,
    /// When this node stored it. `None` in the log of an older version.
    pub time: Option<Timestamp>,
    /// Why it was stored: `founded`, `submitted`, `sealed`, … Only for the audit log.
    #[serde(skip)]
    pub cause: String,
    pub kind: RowKind,
    pub id: Id,
    /// The key that signed it. `None` for a seal.
    pub author: Option<PublicKey>,
    /// The request that an operation carries out, as its author has cited it.
    pub request: Option<GrantedRequest>,
    pub contents: HistoryRowContents,
    /// Set for seals and forks.
    pub seal: Option<Box<SealEffect>>,
    /// The records that an operation removes and adds, if they were requested.
    pub diff: Vec<DiffLine>,
}

/// A request, and the person who has sent it.
#[derive(Clone, Copy, Debug, Serialize, Deserialize, JsonSchema)]
pub struct GrantedRequest {
    /// The id of the request.
    pub id: Id,
    /// The key that asked for the change.
    pub requester: PublicKey,
}

/// The contents of a row, as far as one line shows them.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum HistoryRowContents {
    Founding {
        name: Name,
        participants: usize,
    },
    /// `leaves` is the number of its new parts.
    Snapshot {
        height: u64,
        leaves: usize,
    },
    Decision {
        height: u64,
    },
    /// `records` has the first records that the operation sets, with their types and data as in a zone file.
    Operation {
        subject: OperationSubject,
        records: String,
    },
    Ballot {
        rows: Vec<(Id, Choice)>,
        reason: String,
    },
    Batch {
        operations: usize,
    },
    Presence(Box<Presence>),
    /// A presence in the list of a seal, which has no column for its author.
    SealedPresence(Box<Presence>),
    /// [`HistoryRow::seal`] has the rest.
    Seal {
        operations: usize,
        presences: usize,
    },
    /// The statement is not in the log.
    Unknown,
}

/// The effect of a seal on its page.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct SealEffect {
    pub height: u64,
    pub time: Timestamp,
    pub signed: SealSignatures,
    /// The operations and presences that it applied.
    pub applied: Vec<(Id, HistoryRowContents)>,
    /// For a fork: the seal of the same height that is served here (T4).
    pub contradicts: Option<(Id, SealSignatures)>,
    /// The nodes that voted for two seals at this height, since this node started.
    pub voted_twice: Vec<PublicKey>,
}

/// The signatures under a seal.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct SealSignatures {
    /// The participants that the signing nodes stand for.
    pub signers: Vec<PublicKey>,
    /// The nodes that signed.
    pub nodes: Vec<PublicKey>,
}

impl HistoryRow {
    /// Its time in seconds since 1970. A row without a time counts as 0.
    pub fn seconds(&self) -> u64 {
        self.time.map_or(0, |time| time.0)
    }

    /// The ids that have a sentence: of an operation or a batch, or of the first `most` statements that a seal applied.
    pub fn described(&self, most: usize) -> impl Iterator<Item = Id> {
        let own = matches!(self.kind, RowKind::Operation | RowKind::Batch).then_some(self.id);
        let applied = self.seal.iter().flat_map(move |seal| seal.applied.iter().take(most));
        own.into_iter().chain(applied.map(|(id, _)| *id))
    }

    /// The author, or the participants whose seats signed a seal.
    pub fn signers(&self) -> impl Iterator<Item = &PublicKey> {
        self.author.iter().chain(self.seal.iter().flat_map(|seal| &seal.signed.signers))
    }
}
