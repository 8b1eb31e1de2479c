//! The error and the result of an action.

pub use djdns_api::error::client::{ClientError, ErrorKind};
use djdns_config::ConfigError;

/// The result of an action.
pub type Result<T, E = ClientError> = std::result::Result<T, E>;

/// The error for a configuration that cannot be used, with its steps.
pub fn config_error(error: ConfigError) -> ClientError {
    ClientError::refused(error.message())
}
