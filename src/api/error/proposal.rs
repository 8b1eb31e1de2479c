//! Failures of proposals and petitions on the node.

use crate::{control::request::Failure, id::Id, page::name::Name};

/// Why a proposal or a petition cannot be found, undone or taken.
#[derive(Clone, Debug, thiserror::Error)]
pub(crate) enum ProposalError {
    /// No open or recent operation has this prefix.
    NoOperation { page: Name, prefix: String },
    /// No operation or batch in the log has this prefix.
    NotInHistory { page: Name, prefix: String },
    /// The prefix names a single operation.
    NoBatch { page: Name, prefix: String },
    /// An operation to undo is still open. `change` describes it.
    NotInEffect { page: Name, operation: Id, change: String },
    /// The records before an operation to undo are unknown.
    RecordsNotStored { page: Name, owner: String, operation: Id },
    /// No petition has this prefix.
    NoPetition { prefix: String },
    /// A petition replaces all records of a name that may have changed since.
    PetitionOutdated { owner: String, petition: Id },
    /// This node only seals the page, so it takes no petitions.
    NotHosted { page: Id },
    /// A petition is for a page that has a successor.
    PageRenewed { page: Name, successor: Id },
}

impl From<ProposalError> for Failure {
    fn from(error: ProposalError) -> Failure {
        use ProposalError::*;
        match error {
            NoOperation { .. } | NotInHistory { .. } | NoPetition { .. } => {
                Failure::not_found(error)
            }
            _ => Failure::refused(error),
        }
    }
}
