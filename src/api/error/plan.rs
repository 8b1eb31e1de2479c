//! Why a name cannot be changed.

use super::client::ClientError;
use crate::{
    api::failure::Failure,
    page::{name::Name, record::RecordType},
};

#[derive(Debug)]
pub(crate) enum PlanError {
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
    /// The change is stored, but no daemon sends it to the page's hosts.
    NotSent,
}

impl From<PlanError> for Failure {
    fn from(error: PlanError) -> Failure {
        match error {
            PlanError::NoPage { .. } | PlanError::PageMissing { .. } => Failure::not_found(error),
            _ => Failure::refused(error),
        }
    }
}

impl From<PlanError> for ClientError {
    fn from(error: PlanError) -> ClientError {
        Failure::from(error).into()
    }
}
