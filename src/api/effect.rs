//! The changes that an operation or a batch has made, so that they can be undone.

use djdns_base::{id::Id, key::PublicKey};
use djdns_page::{
    genesis::Parameters,
    name::{Name, Owner},
};
use serde::{Deserialize, Serialize};

use super::{change::OperationSubject, report::effect::ChangedEntry};

/// The changes that an operation or a batch has made to a page.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct AppliedChanges {
    pub page: Name,
    pub id: Id,
    /// The subject of an operation, or the number of operations in a batch.
    pub subject: Option<OperationSubject>,
    pub batch: Option<usize>,
    /// The changed entries, each with its newest changes since, newest first.
    pub entries: Vec<(ChangedEntry, Vec<LaterChange>)>,
    /// The operations that a change of names cannot undo.
    pub others: Vec<(Id, IrreversibleReason)>,
    /// The number of operations to skip in the request for the next part.
    pub next: Option<usize>,
}

/// An operation that changed an entry again.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct LaterChange {
    pub id: Id,
    pub author: PublicKey,
    pub subject: OperationSubject,
}

/// Why a change of names cannot undo an operation.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum IrreversibleReason {
    /// It changed a link, participants or parameters.
    NotNames(OperationSubject, Box<PreviousValues>),
    /// The earlier records of this entry are not stored.
    RecordsNotStored(Owner),
}

/// The values that an operation replaced, as far as they are known.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct PreviousValues {
    pub link: Option<Id>,
    pub power: Option<u32>,
    pub parameters: Option<Parameters>,
}
