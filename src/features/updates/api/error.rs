//! Failures of requests about secrets, as plain data.

use djdns_api::failure::Failure;
use djdns_page::name::Name;

/// Why a request about secrets has failed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum SecretError {
    NotClaimed { name: Name },
    TooMany,
    Unknown { id: String },
    FileDamaged,
}

impl From<SecretError> for Failure {
    fn from(error: SecretError) -> Failure {
        match error {
            SecretError::Unknown { .. } => Failure::not_found(error),
            _ => Failure::refused(error),
        }
    }
}
