//! Replaces the whole log of a page, atomically and durably.

use std::sync::PoisonError;

use djdns_base::{id::Id, util::mutex::lock};

use super::{
    FileHead, Record, Store, WriteAheadLog, image, log,
    report::{StoreError, io_error_context},
};

/// Why a log is replaced.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum LogReplaceReason {
    Rewritten,
    Damaged,
    Shortened,
}

impl Store {
    /// Replaces all records of a page, atomically and durably, and removes its image.
    ///
    /// `nonce` has to be random and new. A [`Cursor`](super::Cursor) of the old log does not fit the new log.
    ///
    /// # Errors
    /// [`StoreError::NoSuchPage`], [`StoreError::TooLarge`], [`StoreError::DiskFull`] and other disk errors.
    /// The page is unchanged then. If the last sync fails, the page accepts no changes until the store is
    /// opened again.
    pub fn replace(
        &self,
        page: &Id,
        nonce: [u8; 8],
        records: impl IntoIterator<Item = Record>,
    ) -> Result<(), StoreError> {
        self.record_disk_full_status(self.try_replace_log(
            page,
            nonce,
            records,
            LogReplaceReason::Rewritten,
        ))
    }

    /// [`Store::replace`] for a log that is shortened again and again. It also removes the checkpoint. A full disk does not
    /// count for [`Store::is_full`], since smaller changes may still fit.
    ///
    /// # Errors
    /// As for [`Store::replace`].
    pub fn replace_with_shortened_log(
        &self,
        page: &Id,
        nonce: [u8; 8],
        records: Vec<Record>,
    ) -> Result<(), StoreError> {
        self.remove_checkpoint(page)?;
        self.try_replace_log(page, nonce, records, LogReplaceReason::Shortened)
    }

    pub(super) fn try_replace_log(
        &self,
        page: &Id,
        nonce: [u8; 8],
        records: impl IntoIterator<Item = Record>,
        reason: LogReplaceReason,
    ) -> Result<(), StoreError> {
        let owner = self.require_writer()?;
        let _one_at_a_time = lock(&owner.structure);
        let _no_image = lock(&owner.images);
        let found = owner.page(page)?;
        let mut old = match found.lock_log() {
            Err(StoreError::Damaged(_)) if reason == LogReplaceReason::Damaged => None,
            log => Some(log?),
        };
        let dir = self.page_dir(page);
        let path = self.log_path(page);
        let new = log::temp_path(&dir);
        let written =
            WriteAheadLog::create(&*self.disk, &new, FileHead { page: *page, nonce }, records);
        let _no_reader = owner.swapping.write().unwrap_or_else(PoisonError::into_inner);
        let (log, named) = written
            .and_then(|written| {
                image::remove(&*self.disk, &dir)?;
                self.disk.rename(&new, &path).map_err(io_error_context("replace", &path))?;
                Ok(written)
            })
            .inspect_err(|_| self.discard_failed_write(&new))?;
        if let Err(error) = self.disk.sync_dir(&dir) {
            old.iter_mut().for_each(|old| old.poison());
            return Err(io_error_context("sync", &dir)(error));
        }
        let end = self.activate_log(owner, page, log);
        owner.with_index(|index| {
            index.remove_page(page)?;
            if reason == LogReplaceReason::Shortened {
                index.set_memory_only(page);
            }
            index.add(page, &named, &end)
        });
        Ok(())
    }
}
