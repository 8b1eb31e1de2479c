//! Failures of the node's key and of its seals.

use std::path::PathBuf;

use crate::failure::Failure;

/// Why this node cannot sign a seal.
#[derive(Clone, Debug, thiserror::Error)]
pub enum SealError {
    /// The node key is lost or unfit.
    NoKey,
    /// Other users can read the node key.
    KeyExposed { path: PathBuf },
    /// The file of the node key has something else.
    KeyInvalid { path: PathBuf },
    /// The log did not take the seal.
    NotWritten,
}

impl From<SealError> for Failure {
    fn from(error: SealError) -> Failure {
        Failure::refused(error.message())
    }
}
