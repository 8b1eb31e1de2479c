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

/// Why a node wrote a change, as its log and [`AuditRow::cause`] name it. A change by a peer has
/// `synced from` and the peer's key instead.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Cause {
    /// The page was founded on this machine.
    Founded,
    /// A new page came in a bundle.
    Imported,
    /// A bundle added to a page that was here.
    Carried,
    /// The page came from peers.
    Fetched,
    /// Participants of this machine signed it.
    Submitted,
    /// This node sealed.
    Sealed,
    /// A seal contradicts one that is held (T4).
    Contradicted,
    /// The operator decided between two seals (T4).
    Decided,
    /// It was taken over from a damaged log (T3).
    Repaired,
}

impl Cause {
    const ALL: [Cause; 9] = [
        Cause::Founded,
        Cause::Imported,
        Cause::Carried,
        Cause::Fetched,
        Cause::Submitted,
        Cause::Sealed,
        Cause::Contradicted,
        Cause::Decided,
        Cause::Repaired,
    ];

    pub fn word(self) -> &'static str {
        match self {
            Cause::Founded => "founded",
            Cause::Imported => "imported",
            Cause::Carried => "carried",
            Cause::Fetched => "fetched",
            Cause::Submitted => "submitted",
            Cause::Sealed => "sealed",
            Cause::Contradicted => "contradicted",
            Cause::Decided => "decided",
            Cause::Repaired => "repaired",
        }
    }

    /// Reads a stored word.
    pub fn parse(word: &str) -> Option<Cause> {
        Cause::ALL.into_iter().find(|cause| cause.word() == word)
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
        hash_audit_row(self, before.map(|row| row.chain.as_str()))
    }
}

/// The chain value of a row after a row with the value `before`.
pub(crate) fn hash_audit_row(row: &AuditRow, before: Option<&str>) -> String {
    let before = before.map_or("0".repeat(64), str::to_owned);
    let number = row.number.to_string();
    let time = row.time.map_or(String::new(), |time| time.to_string());
    let by = row.by.join(" ");
    let fields = [&before, &number, &time, &row.cause, &row.kind, &row.id, &by, &row.what];
    let parts: Vec<&[u8]> = fields.iter().flat_map(|field| [field.as_bytes(), &[0][..]]).collect();
    Id::hash(&parts).to_string()
}
