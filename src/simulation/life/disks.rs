//! Restores and copies of a simulated data directory.

use std::{
    path::{Path, PathBuf},
    sync::Arc,
};

use djdns_api::files::OldMachineSetup;
use djdns_base::key::PublicKey;
use djdns_store::{
    Store,
    backup::{Part, SavedFile, mark_restored},
    disk::Disk as _,
    fake::FakeDisk,
    files,
};

use super::RunFailure;
use crate::{actions::clean_shutdown_disk_state, member::DATA_DIR};

/// The disk that `djdns restore` makes from a backup of `old_node`. Only `--same-node` restores the node key and its votes.
pub(super) fn restore_from_backup(
    backup: &FakeDisk,
    old_node: PublicKey,
    is_same_node: bool,
) -> Result<FakeDisk, RunFailure> {
    let disk = backup.reboot(clean_shutdown_disk_state());
    let earlier_nodes = OldMachineSetup::replaced_nodes(&open_store(&disk)?);

    for name in file_names(&disk, Path::new("")) {
        // A backup has a folder for the journals of each page.
        let saved_as = name.to_string_lossy().replace('\\', "/");
        let saved_as =
            if name.starts_with("votes") { saved_as.replace('-', "/") } else { saved_as };

        let part = SavedFile::named(&saved_as).map(|file| file.part);
        if part.is_none_or(|part| part == Part::Node && !is_same_node) {
            disk.remove(&Path::new(DATA_DIR).join(name)).map_err(to_failure)?;
        }
    }

    let store = open_store(&disk)?;
    mark_restored(&store, is_same_node).map_err(to_failure)?;

    let old = OldMachineSetup {
        node: Some(old_node.to_string()),
        earlier_nodes,
        ..OldMachineSetup::default()
    };
    store
        .save(files::OLD_MACHINE, &serde_json::to_vec(&old).map_err(to_failure)?)
        .map_err(to_failure)?;
    Ok(disk)
}

/// A copy that its node notices. A disk in memory has no file times, so the copy gets a stamp that matches no key file.
pub(super) fn copy_disk(original: &FakeDisk) -> Result<FakeDisk, RunFailure> {
    let disk = original.reboot(clean_shutdown_disk_state());
    open_store(&disk)?.save(files::RECALL, &[0]).map_err(to_failure)?;
    Ok(disk)
}

/// The files below a folder of the data directory.
fn file_names(disk: &FakeDisk, folder: &Path) -> Vec<PathBuf> {
    let Ok(names) = disk.list(&Path::new(DATA_DIR).join(folder)) else {
        return vec![folder.to_owned()];
    };
    names.iter().flat_map(|name| file_names(disk, &folder.join(name))).collect()
}

fn open_store(disk: &FakeDisk) -> Result<Store, RunFailure> {
    let opened =
        Store::open(Arc::new(disk.clone()), Path::new(DATA_DIR), "the simulation", &mut |_| {});
    opened.map(|(store, _)| store).map_err(to_failure)
}

fn to_failure(error: impl std::fmt::Display) -> RunFailure {
    format!("a data directory cannot be restored or copied: {error}")
}
