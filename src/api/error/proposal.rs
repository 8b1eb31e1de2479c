//! Failures of proposals and petitions on the node.

use djdns_base::id::Id;
use djdns_page::name::{Name, Owner};

use crate::failure::Failure;

/// Why a proposal or a petition cannot be found, undone or taken.
#[derive(Clone, Debug)]
pub enum ProposalError {
    /// No open or recent operation has this prefix.
    NoOperation { page: Name, prefix: String },
    /// No operation or batch in the log has this prefix.
    NotInHistory { page: Name, prefix: String },
    /// None of the user's pages has an operation or a batch with these first digits.
    InNoPage { prefix: String },
    /// The prefix names a single operation.
    NoBatch { page: Name, prefix: String },
    /// An operation to undo is still open. `change` describes it.
    NotInEffect { page: Name, operation: Id, change: String },
    /// The records before an operation to undo are unknown.
    RecordsNotStored { page: Name, owner: String, operation: Id },
    /// No petition has this prefix.
    NoPetition { prefix: String },
    /// A petition replaces all records of a name that may have changed since.
    PetitionOutdated { page: Id, owner: String, petition: Id },
    /// A page that is to be fetched for a request was founded for another name.
    OtherName { page: Id, name: Name, its_name: Name },
    /// A page has to be fetched for a request, and no daemon with peers runs.
    NoPeersForRequest { page: Id },
    /// The page of a request is still being sought.
    NotArrived { name: Name, progress: Box<crate::page::JoinProgress> },
    /// A light copy does not have the present records of a requested name.
    NoBucket { page: Name, owner: Owner },
    /// The file of the petitions from light copies is full.
    ManyLightPetitions { max: usize },
    /// This node only seals the page, so it takes no petitions.
    NotHosted { page: Id },
    /// A petition is for a page that has a successor.
    PageRenewed { page: Name, successor: Id },
}

impl From<ProposalError> for Failure {
    fn from(error: ProposalError) -> Failure {
        use ProposalError::*;
        match error {
            NoOperation { .. } | NotInHistory { .. } | InNoPage { .. } | NoPetition { .. } => {
                Failure::not_found(error)
            }
            _ => Failure::refused(error),
        }
    }
}
