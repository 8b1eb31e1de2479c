//! What the store needs from features.

use std::path::Path;

use super::{Store, StoreError, files::Declared};

/// Implemented by [`crate::hooks::Features`].
pub(crate) trait StoreHooks {
    /// The files of each feature.
    const TABLES: &[&[Declared]];
    /// The file of the released `StateFile::Keeps`.
    const KEEPS: &Declared;
    /// A file that mere visits to sites create.
    const SITE_VERSIONS: &Declared;

    /// The paths in a data directory that a backup saves besides the declared files. A daemon may be running.
    fn backup_paths(data_dir: &Path) -> Vec<String>;

    /// Checks every byte of the file whose format is `Format::Mail`. Returns its length without a change that is being written.
    fn verify_log(store: &Store) -> Result<u64, StoreError>;
}
