//! Reports on the history of a page: its events, its audit log, and decisions of the operator on forks. Plain
//! data as in [`report`](crate::api::report).

use serde::{Deserialize, Serialize};

use super::states::states;
use crate::id::Id;

states! {
    /// The kind of an [`Event`] or an [`AuditRow`].
    #[derive(Serialize, Deserialize)]
    RowKind {
        Founded = "founded",
        Jump = "jump",
        Operation = "operation",
        Ballot = "ballot",
        Batch = "batch",
        Presence = "presence",
        Seal = "seal",
        Fork = "fork",
        Decision = "decision",
    }
}

/// An event in the history of a page.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Event {
    /// `founded`, `operation`, `ballot`, `batch`, `presence`, `seal`, `fork`, `decision`.
    pub kind: String,
    pub id: String,
    pub author: Option<String>,
    pub what: String,
    /// When this node stored it, if known.
    pub time: Option<u64>,
    /// Details of a seal.
    pub seal: Option<SealEvent>,
    /// With `--diff`, the records that an operation removes and adds, each after `-` or `+`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub diff: Vec<String>,
}

/// A row of `djdns audit`.
///
/// `chain` is the SHA-256 of the previous row's chain (64 zeroes for the first) and the other fields, each
/// followed by a zero octet. Keys are separated by spaces.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AuditRow {
    /// Starts at 1.
    pub number: u64,
    /// When this node stored it, in seconds since 1970 (UTC).
    pub time: Option<u64>,
    /// Why it was stored: `founded`, `submitted`, `sealed`, `imported`, …
    pub cause: String,
    pub kind: String,
    pub id: String,
    /// The signer. For a seal, all participants whose seats signed.
    pub by: Vec<String>,
    pub what: String,
    pub chain: String,
}

/// The effect of a seal on its page.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct SealEvent {
    pub height: u64,
    /// The time in the seal.
    pub time: u64,
    /// The participants whose seats signed.
    pub signers: Vec<String>,
    /// The nodes that signed for these seats.
    pub nodes: Vec<String>,
    /// The operations and presences that the seal applied, each with its id and a summary.
    pub applied: Vec<(String, String)>,
    /// For a fork: the seal that this node serves instead.
    pub contradicts: Option<Contradicted>,
    /// Nodes that voted for two seals at this height. Known of the time since this node started.
    #[serde(default)]
    pub voted_twice: Vec<String>,
}

/// The seal of this node that another seal of the same height contradicts (T4).
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Contradicted {
    pub seal: String,
    /// The participants whose seats signed it.
    pub signers: Vec<String>,
    /// The nodes that signed for these seats.
    pub nodes: Vec<String>,
}

/// The seal that the operator chose at a height (T4).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Decided {
    pub height: u64,
    pub seal: String,
}

impl AuditRow {
    /// The chain value that this row must have after the row `before`.
    pub fn chained_to(&self, before: Option<&AuditRow>) -> String {
        let before = before.map_or("0".repeat(64), |row| row.chain.clone());
        let number = self.number.to_string();
        let time = self.time.map_or(String::new(), |time| time.to_string());
        let by = self.by.join(" ");
        let fields = [&before, &number, &time, &self.cause, &self.kind, &self.id, &by, &self.what];
        let parts: Vec<&[u8]> =
            fields.iter().flat_map(|field| [field.as_bytes(), &[0][..]]).collect();
        Id::hash(&parts).to_string()
    }
}
