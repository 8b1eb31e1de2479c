//! Tells a data directory whose disk is not mounted from one that was never set up, by a [`DataDirMarker`].
//!
//! The disk is checked if the directory is missing or empty, or has another node with only the demonstration. A directory with pages of
//! its own is never refused, and `djdns restore` may fill a refused one.
//!
//! A deleted node is set up again only if its disk is known to be there:
//!
//! | the directory was on | the disk is there if |
//! |---|---|
//! | the marker's file system | the path still leads to that file system |
//! | another local file system | the path leads to a file system with the same identity, and to the same place in it |
//! | FUSE, such as mergerfs, or a network share | never, because these can look the same without their content |
//!
//! So another disk or btrfs subvolume at the mount point, another drive with the same letter, and a newly mounted tmpfs do not count.
//! The check takes a clone of a disk for that disk, and misses the absent disk of a pool that also has the marker. Without `/proc`, it
//! misses an absent bind mount within one disk.
//!
//! There is no marker if neither the daemon nor a command may write beside the configuration file.

use std::path::Path;

use djdns_api::error::action::ActionError;
use djdns_config::in_use::{DataDirMarker, DataDirUsage};
use djdns_datadir::demo::has_own_pages;

use super::{Client, Result, session::read_env_var};

impl Client {
    pub(super) fn data_dir_marker(&self) -> Option<DataDirMarker> {
        if self.settings.as_ref().is_some_and(|kept| !kept.names_data_dir) {
            return None;
        }
        DataDirMarker::find(self.options().config_file.as_deref(), &read_env_var)
    }

    /// Fails if `dir` is the configured data directory, and lacks both its node and its disk.
    pub fn check_data_dir_mounted(&self, dir: &Path) -> Result<()> {
        let Some(marker) = self.data_dir_marker() else { return Ok(()) };
        let Some(usage) = marker.read(dir) else { return Ok(()) };

        if !marker.is_disk_mounted() && (djdns_datadir::is_new(dir) || is_stray_node(dir, &usage)) {
            return Err(
                ActionError::DataDirGone { dir: dir.to_owned(), marker: marker.path }.into()
            );
        }
        Ok(())
    }

    /// Records the node in `dir`, if that is the configured data directory.
    pub fn record_data_dir_in_use(&self, dir: &Path) {
        let Some(marker) = self.data_dir_marker() else { return };
        if djdns_datadir::is_new(dir) || !marker.is_for_dir(dir) {
            return;
        }

        let known = marker.read(dir);
        let key = read_node_key(dir);
        if let Some(usage) = known.as_ref().filter(|usage| usage.node == key) {
            // The node may have moved to another disk.
            return marker.write(usage);
        }

        // A node with pages is the user's, also with a new key. A node without them never displaces it.
        let node = key.filter(|_| has_own_pages(dir));
        if known.is_none_or(|usage| usage.node.is_none()) || node.is_some() {
            marker.write(&DataDirUsage { node });
        }
    }
}

/// Whether `dir` has another node without pages. Version 0.7 made such a node below the mount point of a late disk.
fn is_stray_node(dir: &Path, usage: &DataDirUsage) -> bool {
    let keys = usage.node.as_ref().zip(read_node_key(dir));
    keys.is_some_and(|(known, found)| *known != found) && !has_own_pages(dir)
}

fn read_node_key(dir: &Path) -> Option<String> {
    djdns_datadir::read_node_key(dir).map(|key| key.to_string())
}
