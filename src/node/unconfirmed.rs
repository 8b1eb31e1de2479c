//! Keeps the shares, secrets and agents of a backup closed until the user confirms each of them.
//!
//! A restore or a repair marks whole files, before they take their places. The next start replaces each mark by the entries of its file,
//! so that later entries are open. The features ask [`Node::is_unconfirmed`] before they admit anyone.

use std::{
    collections::BTreeSet,
    sync::{Arc, Mutex},
};

use arc_swap::ArcSwap;
use djdns_api::{failure::Failure, grants::StoredAccess, problem::steps::RemedyStep};
use djdns_base::util::{
    message::{Step, message},
    mutex::lock,
};
use djdns_store::{
    Store,
    files::{FileSpec, UNCONFIRMED},
};
use serde::{Deserialize, Serialize};

use super::{Node, hooks::AccessFile, sentence};

/// What is still closed.
pub(super) struct UnconfirmedAccess {
    /// Listeners read it without a lock.
    list: ArcSwap<UnconfirmedList>,
    /// Held while the file is replaced.
    writing: Mutex<()>,
}

/// The content of the file.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
struct UnconfirmedList {
    /// The files whose entries are all closed.
    files: BTreeSet<String>,
    entries: BTreeSet<StoredAccess>,
}

impl UnconfirmedAccess {
    /// Reads the file. If it is lost, or has anything but a list, as after a restore, everything is closed.
    pub(super) fn load(store: &Store) -> UnconfirmedAccess {
        let stored = store.load(UNCONFIRMED);
        let list = if stored.is_empty() && !store.is_file_lost(UNCONFIRMED) {
            UnconfirmedList::default()
        } else {
            rmp_serde::from_slice(&stored).unwrap_or_else(|_| UnconfirmedList {
                files: FileSpec::all_checked().map(|file| file.name.to_owned()).collect(),
                entries: BTreeSet::new(),
            })
        };
        UnconfirmedAccess { list: ArcSwap::from_pointee(list), writing: Mutex::default() }
    }
}

impl Node {
    /// Whether an entry of a file came from a backup, and has to stay closed.
    pub fn is_unconfirmed(&self, file: &FileSpec, access: &StoredAccess) -> bool {
        let list = self.unconfirmed.list.load();
        list.files.contains(file.name) || list.entries.contains(access)
    }

    /// Everything that is closed, and that the user has not removed meanwhile.
    pub fn list_unconfirmed(&self) -> Vec<StoredAccess> {
        if **self.unconfirmed.list.load() == UnconfirmedList::default() {
            return Vec::new();
        }

        let mut closed = Vec::new();
        for AccessFile { file, entries } in
            self.features().flat_map(|feature| feature.list_access_files(self))
        {
            let entries = entries.into_iter().flatten();
            closed.extend(entries.filter(|access| self.is_unconfirmed(file, access)));
        }
        closed
    }

    /// Opens entries that came from a backup.
    ///
    /// # Errors
    /// If the disk fails, or a repaired file waits for a restart.
    pub fn confirm_access(&self, confirmed: &[StoredAccess]) -> Result<(), Failure> {
        self.resolve_unconfirmed_files()?;
        self.change_unconfirmed(&|list| list.entries.retain(|access| !confirmed.contains(access)))?;
        for feature in self.features() {
            feature.on_unconfirmed_changed(self);
        }

        if self.list_unconfirmed().iter().any(|access| confirmed.contains(access)) {
            return Err(Failure::refused(
                message!(
                    "this stays closed, because a file from a backup is waiting to take its place"
                )
                .step(Step::from("Restart djdns, and try again").action(RemedyStep::RestartDaemon)),
            ));
        }
        Ok(())
    }

    /// Closes an entry that takes the place of a closed one. Call it before the entry is stored.
    pub fn mark_entry_unconfirmed(&self, access: &StoredAccess) -> Result<(), Failure> {
        self.change_unconfirmed(&|list| _ = list.entries.insert(access.clone()))
    }

    /// Closes the entries of files that are about to come from a backup.
    pub fn mark_files_unconfirmed(&self, files: &[String]) -> Result<(), Failure> {
        self.change_unconfirmed(&|list| list.files.extend(files.iter().cloned()))
    }

    /// Closes the entries of the marked files at a start.
    pub(super) fn close_unconfirmed_access(&self) {
        // The marks stay, and close more than their entries would.
        if let Err(failure) = self.resolve_unconfirmed_files() {
            tracing::debug!("cannot store what a backup has brought back: {failure}");
        }
        for feature in self.features() {
            feature.on_unconfirmed_changed(self);
        }
    }

    /// Replaces the mark of each file by its entries, unless these are not known yet.
    fn resolve_unconfirmed_files(&self) -> Result<(), Failure> {
        if self.unconfirmed.list.load().files.is_empty() {
            return Ok(());
        }

        let access_files: Vec<AccessFile> =
            self.features().flat_map(|feature| feature.list_access_files(self)).collect();
        self.change_unconfirmed(&|list| {
            let marked = std::mem::take(&mut list.files);
            for AccessFile { file, entries } in &access_files {
                match entries {
                    _ if !marked.contains(file.name) => {}
                    Some(entries) if !self.store.is_repair_waiting(file) => {
                        list.entries.extend(entries.iter().cloned());
                    }
                    _ => _ = list.files.insert(file.name.to_owned()),
                }
            }
        })
    }

    /// Changes a copy of the list, stores it, and only then uses it.
    fn change_unconfirmed(&self, edit: &dyn Fn(&mut UnconfirmedList)) -> Result<(), Failure> {
        let _writing = lock(&self.unconfirmed.writing);
        let before = self.unconfirmed.list.load_full();
        let mut list = UnconfirmedList::clone(&before);
        edit(&mut list);

        if list != *before {
            let bytes = rmp_serde::to_vec_named(&list).map_err(Failure::refused)?;
            self.store.save(UNCONFIRMED, &bytes).map_err(sentence)?;
            self.unconfirmed.list.store(Arc::new(list));
        }
        Ok(())
    }
}
