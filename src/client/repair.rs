//! Takes lost files from a backup, or goes on without them.

use std::{io::Read, path::Path};

use zeroize::Zeroizing;

use super::{
    Client, ClientError, Result,
    backup::archive::{self, Member},
};
use crate::{
    api::{files::FilesReport, request::PageSelector},
    control::calls,
    limits::REPAIRED_FILE_BYTES_MAX,
    os::privileges,
    store::{
        backup::{hand_over, survey::stage_repair},
        files::Declared,
    },
};

impl Client {
    pub(crate) fn check_files(&mut self) -> Result<FilesReport> {
        self.call(calls::check_files())
    }

    /// Goes on without a lost file.
    pub(crate) fn reset_file(&mut self, name: String) -> Result<FilesReport> {
        self.call(calls::reset_file(name))
    }

    /// Forgets the steps after a restore.
    pub(crate) fn dismiss_restore(&mut self) -> Result<FilesReport> {
        self.call(calls::dismiss_restore())
    }

    /// Takes the lost files from a backup, and returns their names. A running daemon uses them after its next start.
    /// `backup` stands for the stream in messages.
    ///
    /// # Errors
    /// If nothing is lost, or the backup is damaged or has none of the lost files.
    pub(crate) fn repair_from(
        &mut self,
        backup: &Path,
        from: impl Read,
    ) -> Result<Vec<&'static str>> {
        let dir = self.dir_with_pages()?;
        let wanted = self.check_files()?.wanted;
        if wanted.is_empty() {
            return Err(ClientError::refused(
                "no file is lost, so nothing was taken from the backup",
            ));
        }
        let mut found = Vec::new();
        let take = &mut |_: &_, member: &mut Member<'_>| {
            let name = member.name.strip_prefix(archive::DATA);
            let row = wanted.iter().find(|(wanted, _)| Some(wanted.as_str()) == name);
            let Some((file, hash)) = row.and_then(|(name, hash)| Some((Declared::of(name)?, hash)))
            else {
                return Ok(());
            };
            if member.size > REPAIRED_FILE_BYTES_MAX {
                return Ok(());
            }
            let mut bytes = Zeroizing::new(Vec::with_capacity(member.size as usize));
            member.copy(&mut |part| {
                bytes.extend_from_slice(part);
                Ok(())
            })?;
            // The backup may be that of another node.
            if file.is_sound(&bytes) && (hash.is_none() || file.fingerprint(&bytes) == *hash) {
                found.push((file, bytes));
            }
            Ok(())
        };
        archive::read(backup, from, take)?;
        if found.is_empty() {
            let names: Vec<&str> = wanted.iter().map(|(name, _)| name.as_str()).collect();
            return Err(ClientError::not_found(format!(
                "the backup has no usable copy of: {}\n\
                 Try an older backup. Keys and secrets are only in backups that were made with --keys",
                names.join(", ")
            )));
        }
        for (file, bytes) in &found {
            stage_repair(&dir, file, bytes).map_err(anyhow::Error::from)?;
        }
        // Without a daemon, the next request opens the data directory again.
        self.disconnect();
        if privileges::is_root() {
            hand_over(&dir).map_err(anyhow::Error::from)?;
        }
        Ok(found.into_iter().map(|(file, _)| file.name).collect())
    }

    /// Confirms that no other node has later changes of a page that this node seals alone. After a restore the node then
    /// seals the page without waiting for a peer. Returns whether it had been waiting.
    ///
    /// # Errors
    /// If other nodes seal the page too, or this node knows of seals that it lacks.
    pub fn confirm_page(&mut self, page: &PageSelector) -> Result<bool> {
        self.call(calls::confirm_page(page))
    }
}
