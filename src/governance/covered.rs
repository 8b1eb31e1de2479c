//! Covered operations: sealed changes that the signature of their batch proves (S1, G5b).
//!
//! A batch is its author's signed list of operation ids, and an id is the hash of an operation. So the operation's own
//! signature proves nothing more, and is most of its bytes on the wire. A covered operation has zeros in its place.
//!
//! Such an operation counts only in its seal. It is never open and never evidence: every peer must be able to check
//! each statement of the open set by itself (N3).

use std::collections::BTreeSet;

use djdns_base::{id::Id, key::PublicKey};

pub use super::envelope::is_covered;
use super::{envelope::NO_SIGNATURE, operation::Change, seal::Contents, statement::Statement};

/// An operation without its signature. Its id stays the same.
pub fn without_signature(operation: &Statement) -> Vec<u8> {
    let bytes = operation.bytes();
    [&bytes[..bytes.len() - NO_SIGNATURE.len()], &NO_SIGNATURE].concat()
}

/// The operations of one seal that its batches prove, each with its page and author.
pub struct BatchCoverage(BTreeSet<(Id, Id, PublicKey)>);

impl BatchCoverage {
    /// The cover by statements that the seal with these contents lists. Their signatures must have been checked.
    pub fn new<'s>(
        contents: &Contents,
        listed: impl IntoIterator<Item = &'s Statement>,
    ) -> BatchCoverage {
        let applied: BTreeSet<&Id> = contents.operations.iter().collect();
        let mut rows = BTreeSet::new();
        for statement in listed {
            let Some(batch) = statement.as_batch() else { continue };
            let ids = batch.operations.iter().filter(|id| applied.contains(id));
            rows.extend(ids.map(|id| (*id, statement.page(), statement.author())));
        }
        BatchCoverage(rows)
    }

    /// Whether an operation needs no signature of its own. Those of Track 2 always do: windows show them alone (N5).
    pub fn covers_operation(&self, statement: &Statement) -> bool {
        let change = statement.as_operation().map(|operation| &operation.change);
        matches!(change, Some(Change::SetEntry(_)))
            && self.0.contains(&(statement.id(), statement.page(), statement.author()))
    }
}
