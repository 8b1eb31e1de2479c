//! Why a name cannot be changed.

use djdns_page::{name::Name, record::RecordType, relations::NameReference};

use super::client::ClientError;
use crate::failure::Failure;

#[derive(Debug)]
pub enum PlanError {
    NoPage {
        name: Name,
    },
    /// The name is in a linked page that is not stored.
    PageMissing {
        name: Name,
        page: Name,
    },
    /// A PAGE, NS or DNAME record at `at` keeps the name's records from answering.
    Hidden {
        name: Name,
        at: Name,
        by: RecordType,
    },
    /// The name is in a root page, below a public top-level domain.
    PublicName {
        name: Name,
    },
    /// The root page has no names with the ending `top`.
    NewTopLevelName {
        name: Name,
        top: Name,
    },
    /// A record of another person points to a name that is to be renamed.
    ForeignReference(Box<(Name, NameReference)>),
    /// Another member has changed what the author changes, since she has seen the name.
    ChangedMeanwhile {
        name: Name,
    },
    /// The daemon would overwrite the name's new addresses.
    FollowsMachine {
        name: Name,
    },
    /// The change is stored, but no daemon sends it to the page's hosts.
    NotSent,
}

/// What a change of names leaves for its author to do.
#[derive(Debug)]
pub enum PlanNote {
    /// A record of this page points to a name that loses its addresses.
    DeadTarget(Name, NameReference),
    /// The names of a file that would never answer, as a list.
    HiddenNames(String),
    /// The names below a renamed name that have not moved, as a list.
    NotRenamed { below: Name, names: String },
}

impl From<PlanError> for Failure {
    fn from(error: PlanError) -> Failure {
        match error {
            PlanError::NoPage { .. }
            | PlanError::PageMissing { .. }
            | PlanError::NewTopLevelName { .. } => Failure::not_found(error),
            _ => Failure::refused(error),
        }
    }
}

impl From<PlanError> for ClientError {
    fn from(error: PlanError) -> ClientError {
        Failure::from(error).into()
    }
}
