//! Works on the files of a data directory without opening its node: inspection, backup, restore and repair.
//!
//! It returns data, asks no question, and never has an identity key. It does not know the archive that holds a backup.
//!
//! A daemon may be running meanwhile, except during a [restore], which locks the directory.

#![warn(clippy::unwrap_used, unreachable_pub)]

pub mod backup;
pub mod demo;
pub mod files;
pub mod repair;
pub mod restore;
pub mod write;

use std::path::Path;

use djdns_base::key::PublicKey;
use djdns_store::StoreError;

/// The format of data directories that this version reads and writes.
pub const FORMAT: u32 = djdns_store::migrate::DATA_FORMAT;

/// Whether there is no data directory, or one without a node's files. An unreadable one counts as
/// used.
pub fn is_new(data_dir: &Path) -> bool {
    matches!(data_dir.join("pages").try_exists(), Ok(false))
}

/// The public key of the directory's node. `None` if it has no key, or the key cannot be used.
pub fn read_node_key(data_dir: &Path) -> Option<PublicKey> {
    djdns_node::key::read_existing_public_key(data_dir)
}

/// The process that has the directory's lock, if that is why its node could not be opened.
pub fn lock_holder(error: &anyhow::Error) -> Option<&str> {
    match error.downcast_ref() {
        Some(StoreError::Locked { holder, .. }) => Some(holder),
        _ => None,
    }
}
