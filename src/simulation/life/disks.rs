//! Restores and copies of a simulated data directory.

use std::{
    path::{Path, PathBuf},
    sync::Arc,
};

use super::Failure;
use crate::{
    api::files::OldMachineSetup,
    key::PublicKey,
    simulation::{actions::kept, member::DATA_DIR},
    store::{
        Store,
        backup::{Part, SavedFile, mark_restored},
        disk::Disk as _,
        fake::FakeDisk,
        files,
    },
};

/// The disk that `djdns restore` makes from a backup of `old_node`. Only `--same-node` restores the node key and its votes.
pub(super) fn restored(
    backup: &FakeDisk,
    old_node: PublicKey,
    is_same_node: bool,
) -> Result<FakeDisk, Failure> {
    let disk = backup.reboot(kept());
    let earlier_nodes = OldMachineSetup::replaced_nodes(&open(&disk)?);

    for name in file_names(&disk, Path::new("")) {
        // A backup has a folder for the journals of each page.
        let saved_as = name.to_string_lossy().replace('\\', "/");
        let saved_as =
            if name.starts_with("votes") { saved_as.replace('-', "/") } else { saved_as };

        let part = SavedFile::named(&saved_as).map(|file| file.part);
        if part.is_none_or(|part| part == Part::Node && !is_same_node) {
            disk.remove(&Path::new(DATA_DIR).join(name)).map_err(failure)?;
        }
    }

    let store = open(&disk)?;
    mark_restored(&store, is_same_node).map_err(failure)?;

    let old =
        OldMachineSetup { node: Some(old_node.to_string()), earlier_nodes, ..OldMachineSetup::default() };
    store.save(files::OLD_MACHINE, &serde_json::to_vec(&old).map_err(failure)?).map_err(failure)?;
    Ok(disk)
}

/// A copy that its node notices. A disk in memory has no file times, so the copy gets a stamp that matches no key file.
pub(super) fn copied(original: &FakeDisk) -> Result<FakeDisk, Failure> {
    let disk = original.reboot(kept());
    open(&disk)?.save(files::RECALL, &[0]).map_err(failure)?;
    Ok(disk)
}

/// The files below a folder of the data directory.
fn file_names(disk: &FakeDisk, folder: &Path) -> Vec<PathBuf> {
    let Ok(names) = disk.list(&Path::new(DATA_DIR).join(folder)) else {
        return vec![folder.to_owned()];
    };
    names.iter().flat_map(|name| file_names(disk, &folder.join(name))).collect()
}

fn open(disk: &FakeDisk) -> Result<Store, Failure> {
    let opened =
        Store::open(Arc::new(disk.clone()), Path::new(DATA_DIR), "the simulation", &mut |_| {});
    opened.map(|(store, _)| store).map_err(failure)
}

fn failure(error: impl std::fmt::Display) -> Failure {
    format!("a data directory cannot be restored or copied: {error}")
}
