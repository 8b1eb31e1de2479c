//! What a restore and a repair share: the failure to write, and the owner of the written files.

use std::path::Path;

use djdns_api::error::client::ClientError;
use djdns_store::{StoreError, content::ContentError};

/// Why a file cannot be written.
#[derive(Debug, thiserror::Error)]
pub enum WriteError {
    #[error(transparent)]
    Store(#[from] StoreError),
    #[error(transparent)]
    Content(#[from] ContentError),
}

impl WriteError {
    pub fn is_disk_full(&self) -> bool {
        matches!(
            self,
            WriteError::Store(StoreError::DiskFull { .. })
                | WriteError::Content(ContentError::DiskFull)
        )
    }
}

impl From<WriteError> for ClientError {
    fn from(error: WriteError) -> ClientError {
        match error {
            WriteError::Store(error) => anyhow::Error::from(error).into(),
            WriteError::Content(error) => ClientError::refused(error.message()),
        }
    }
}

/// Gives the files below a directory to its owner, after the administrator has written them.
///
/// # Errors
/// A disk error.
pub fn hand_over(dir: &Path) -> Result<(), WriteError> {
    Ok(djdns_store::backup::hand_over(dir)?)
}
