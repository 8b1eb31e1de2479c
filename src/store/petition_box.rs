//! Inbox and outbox of a page: one small file per petition, beside the page's log.
//!
//! Petitions are not part of the page: bundles do not include them. They are removed with the page. The
//! caller limits their number and interprets them.
//!
//! A file has 8 octets of magic, the SHA-256 of the rest, and a P1 array. In the outbox that array is
//! `[kept, petition, [[host, when, answer]]]`, with `[when, refusal]` as a fourth element after a withdrawal. In the inbox it is
//! `[received, source, petition, verdict]`. Petitions and refusals are `bin`, in their envelopes.

use std::{
    path::{Path, PathBuf},
    sync::{Arc, MutexGuard},
};

use djdns_base::id::Id;

use super::{
    PageLogState, Store, WriterState,
    atomic_file::{self, Magic},
    log::WriteAheadLog,
    report::{StoreError, io_error_context},
};

/// One of the two directories.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum PetitionBox {
    /// Petitions to this page.
    Inbox,
    /// Petitions to be delivered to the page's hosts.
    Outbox,
}

impl PetitionBox {
    fn name(self) -> &'static str {
        match self {
            PetitionBox::Inbox => "inbox",
            PetitionBox::Outbox => "outbox",
        }
    }

    pub(super) fn magic(self) -> Magic {
        match self {
            PetitionBox::Inbox => *b"djdnspe1",
            PetitionBox::Outbox => *b"djdnspo1",
        }
    }
}

/// The content of a petition box.
#[derive(Clone, Debug, PartialEq, Eq, Default)]
pub struct Letters {
    /// Valid files, sorted by name.
    pub sound: Vec<(Id, Vec<u8>)>,
    /// Damaged or unknown files. They are left unchanged.
    pub damaged: Vec<PathBuf>,
}

impl Store {
    /// Reads a petition box of a page, and removes its temporary files.
    ///
    /// # Errors
    /// [`StoreError::NoSuchPage`], [`StoreError::Damaged`] if the page is not available, or a disk error.
    pub fn letters(&self, tray: PetitionBox, page: &Id) -> Result<Letters, StoreError> {
        let owner = self.require_writer()?;
        let found = owner.page(page)?;
        let _alone = lock_page_for_write(owner, page, &found)?;
        let dir = self.petition_box_dir(tray, page);
        let mut letters = Letters::default();
        if !self.disk.exists(&dir).map_err(io_error_context("look for", &dir))? {
            return Ok(letters);
        }
        for name in self.disk.list(&dir).map_err(io_error_context("list", &dir))? {
            let path = dir.join(&name);
            match super::parse_page_id(&name) {
                Some(id) => match atomic_file::read(&*self.disk, &path, &tray.magic())? {
                    Some(letter) => letters.sound.push((id, letter)),
                    None => letters.damaged.push(path),
                },
                None if name.ends_with(atomic_file::NEW_SUFFIX) => {
                    let removal =
                        self.disk.remove(&path).map_err(io_error_context("remove", &path));
                    atomic_file::ignore_busy_error(removal)?;
                }
                None => letters.damaged.push(path),
            }
        }
        Ok(letters)
    }

    /// Stores a petition durably, and replaces one with the same name.
    ///
    /// # Errors
    /// [`StoreError::NoSuchPage`], [`StoreError::DiskFull`] and other disk errors, or
    /// [`StoreError::Damaged`]. The previous content remains.
    pub fn put_letter(
        &self,
        tray: PetitionBox,
        page: &Id,
        name: &Id,
        letter: &[u8],
    ) -> Result<(), StoreError> {
        let owner = self.require_writer()?;
        let found = owner.page(page)?;
        let _alone = lock_page_for_write(owner, page, &found)?;
        let page_dir = self.page_dir(page);
        let dir = self.petition_box_dir(tray, page);
        if !self.disk.exists(&dir).map_err(io_error_context("look for", &dir))? {
            self.disk.create_dir(&dir).map_err(io_error_context("create", &dir))?;
        }
        // Synced every time, because the sync may have failed when the directory was created.
        self.disk.sync_dir(&page_dir).map_err(io_error_context("sync", &page_dir))?;
        atomic_file::write(&*self.disk, &dir, &name.to_string(), &tray.magic(), letter)
    }

    /// Removes a petition durably.
    ///
    /// # Errors
    /// [`StoreError::NoSuchPage`], [`StoreError::Damaged`], or a disk error, also if there is no such
    /// petition.
    pub fn remove_letter(&self, tray: PetitionBox, page: &Id, name: &Id) -> Result<(), StoreError> {
        let owner = self.require_writer()?;
        let found = owner.page(page)?;
        let _alone = lock_page_for_write(owner, page, &found)?;
        let dir = self.petition_box_dir(tray, page);
        let path = dir.join(name.to_string());
        self.disk.remove(&path).map_err(io_error_context("remove", &path))?;
        self.disk.sync_dir(&dir).map_err(io_error_context("sync", &dir))
    }

    /// Replaces each letter for which `convert` has a new form, for a step of the migration. This includes the pages whose logs are
    /// damaged or not read yet, so no other thread may use the store.
    ///
    /// # Errors
    /// The first disk error. The other letters are converted nevertheless.
    pub fn convert_letters(
        &self,
        tray: PetitionBox,
        convert: fn(&[u8]) -> Option<Vec<u8>>,
    ) -> Result<(), StoreError> {
        let convert_file = |dir: &Path, name: &str| {
            let letter = atomic_file::read(&*self.disk, &dir.join(name), &tray.magic())?;
            let Some(converted) = letter.as_deref().and_then(convert) else { return Ok(()) };
            atomic_file::write(&*self.disk, dir, name, &tray.magic(), &converted)
        };
        let convert_box = |dir: &Path| {
            if !self.disk.exists(dir).map_err(io_error_context("look for", dir))? {
                return Ok(());
            }
            let names = self.disk.list(dir).map_err(io_error_context("list", dir))?;
            let letters = names.iter().filter(|name| super::parse_page_id(name).is_some());
            letters.map(|name| convert_file(dir, name)).fold(Ok(()), Result::and)
        };
        let pages = self.pages()?;
        let boxes = pages.iter().map(|page| self.petition_box_dir(tray, page));
        boxes.map(|dir| convert_box(&dir)).fold(Ok(()), Result::and)
    }

    fn petition_box_dir(&self, tray: PetitionBox, page: &Id) -> PathBuf {
        self.page_dir(page).join(tray.name())
    }
}

/// Keeps other threads from changing or removing the page.
pub(super) fn lock_page_for_write<'a>(
    owner: &WriterState,
    page: &Id,
    found: &'a Arc<PageLogState>,
) -> Result<MutexGuard<'a, WriteAheadLog>, StoreError> {
    let alone = found.lock_log()?;
    // The page may have been removed, and created again, while this call waited.
    match Arc::ptr_eq(&owner.page(page)?, found) {
        true => Ok(alone),
        false => Err(StoreError::NoSuchPage(*page)),
    }
}
