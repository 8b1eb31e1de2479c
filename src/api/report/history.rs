//! The audit log of a page, the kinds of its rows, and the operator's decisions on forks.

use djdns_base::id::Id;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The kind of a row in the history of a page.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum RowKind {
    Founded,
    Jump,
    Operation,
    Ballot,
    Batch,
    Presence,
    Seal,
    Fork,
    Decision,
}

impl RowKind {
    /// The kind in JSON, in tables and in the audit log.
    pub fn as_str(self) -> &'static str {
        match self {
            RowKind::Founded => "founded",
            RowKind::Jump => "jump",
            RowKind::Operation => "operation",
            RowKind::Ballot => "ballot",
            RowKind::Batch => "batch",
            RowKind::Presence => "presence",
            RowKind::Seal => "seal",
            RowKind::Fork => "fork",
            RowKind::Decision => "decision",
        }
    }
}

/// A row of `djdns audit`.
///
/// `chain` is the SHA-256 of the previous row's chain (64 zeroes for the first) and the other fields, each
/// followed by a zero octet. Keys are separated by spaces.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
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
