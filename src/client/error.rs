//! The error and the result of an action.

pub use djdns_api::error::client::{ClientError, ErrorKind};

/// The result of an action.
pub type Result<T, E = ClientError> = std::result::Result<T, E>;
