//! Failures of claimed names.

use djdns_base::id::Id;
use djdns_page::{
    name::{Name, Owner},
    relations::MoveRefusal,
};

use crate::failure::Failure;

/// Why a name cannot be claimed or changed.
#[derive(Clone, Debug)]
pub enum ClaimError {
    /// This machine has no key for the name.
    NotClaimed { name: Name },
    /// The name does not follow this machine's addresses.
    NotFollowed { name: Name },
    /// The page of a claimed name cannot be forgotten.
    StillClaimed { name: Name },
    /// The most names are claimed.
    TooMany,
    /// Another page answers for the name.
    HidesPage { name: Name },
    /// The name links to another subpage.
    Taken { name: Name, parent: Name, owner: Owner, subpage: Id },
    /// The records of a name would not work at `owner` of the new subpage `page`.
    RecordsCannotMove { page: Name, owner: Owner, cause: MoveRefusal },
}

impl From<ClaimError> for Failure {
    fn from(error: ClaimError) -> Failure {
        use ClaimError::*;
        match error {
            NotClaimed { .. } | NotFollowed { .. } => Failure::not_found(error),
            _ => Failure::refused(error),
        }
    }
}
