//! What the store needs from features.

use std::path::Path;

use super::{Store, StoreError};

/// Implemented by [`crate::hooks::Features`].
pub(crate) trait StoreHooks {
    /// The paths in a data directory that a backup saves besides the declared files. A daemon may be running.
    fn backup_paths(data_dir: &Path) -> Vec<String>;

    /// Checks every byte of the file whose format is `Format::Mail`. Returns its length without a change that is being written.
    fn verify_log(store: &Store) -> Result<u64, StoreError>;
}
