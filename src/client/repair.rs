//! Takes lost files from a backup, or goes on without them.

use std::{io::Read, path::Path};

use djdns_api::{
    control::calls,
    draft::PageSelector,
    files::FilesReport,
    missing_key::MissingKey,
    text::{missing_key, user_files},
    user_files::UserFile,
};
use djdns_base::util::message::{message, step};
use djdns_datadir::{files, repair::Replacement, write::hand_over};
use djdns_os::privileges;
use zeroize::Zeroizing;

use super::{
    Client, ClientError, Result,
    backup::{
        archive::{self, ArchiveEntry},
        earlier,
    },
    keys::{file::KeyFile, known::KnownKeys, ring::Keyring},
    restore::add_key,
};
use crate::{
    limits::{BACKUP_KEYS_MAX, REPAIRED_FILE_BYTES_MAX},
    user_files::{contents::is_intact, dismiss_losses, loss_evidence_paths, user_file_path},
};

/// The names of the files that were taken from a backup.
#[derive(Default)]
pub struct RepairReport {
    /// Files of the data directory. A running daemon uses them after its next start.
    pub files: Vec<&'static str>,
    /// Keys, and the files beside them.
    pub keys: Vec<String>,
}

impl Client {
    /// The identity keys that this machine had, and has lost.
    pub(crate) fn missing_keys(&self) -> Vec<MissingKey> {
        Keyring::open(self).map_or_default(|ring| ring.known_keys().missing())
    }

    /// The lost files beside the keys, each with the path that shows its loss.
    fn lost_user_files(&self) -> Vec<(UserFile, std::path::PathBuf)> {
        let Ok(dir) = self.key_dir() else { return Vec::new() };

        let mut lost = Vec::new();
        for file in UserFile::FIXED.into_iter().filter(|file| file.is_repairable()) {
            lost.extend(loss_evidence_paths(file, &dir).pop().map(|path| (file, path)));
        }
        lost
    }

    fn dismiss_user_file_loss(&self, file: UserFile) -> Result<()> {
        let dir = self.key_dir()?;
        dismiss_losses(file, &dir).map_err(|error| {
            ClientError::from_file_error("renamed", &user_file_path(file, &dir), &error)
        })
    }

    /// The lost files of the data directory and of the key directory.
    pub fn find_lost_files(&mut self) -> Result<FilesReport> {
        self.call(calls::CheckFiles).map(|report| self.with_missing_keys(report))
    }

    /// Goes on without a lost file or identity key.
    pub fn reset_lost_file(&mut self, name: String) -> Result<FilesReport> {
        if let Some((file, _)) =
            self.lost_user_files().into_iter().find(|(file, _)| file.name() == name)
        {
            self.dismiss_user_file_loss(file)?;
            return self.find_lost_files();
        }

        let mut keys = self.missing_keys();
        keys.retain(|missing| missing.file_name() == name);
        if keys.is_empty() {
            return self
                .call(calls::ResetFile { name })
                .map(|report| self.with_missing_keys(report));
        }

        KnownKeys::mark_abandoned(&self.key_dir()?, &keys)?;
        self.find_lost_files()
    }

    /// Forgets the steps after a restore.
    pub fn dismiss_restore_steps(&mut self) -> Result<FilesReport> {
        self.call(calls::DismissRestore).map(|report| self.with_missing_keys(report))
    }

    fn with_missing_keys(&self, mut report: FilesReport) -> FilesReport {
        for (file, path) in self.lost_user_files() {
            report.troubles.push(
                user_files::describe_damaged_file(Some(file), &path.to_string_lossy()).to_text(),
            );
            report.wanted.push((file.name(), None));
        }
        for missing in self.missing_keys() {
            report.troubles.push(missing_key::message(&missing).to_text());
            report.wanted.push((missing.file_name(), None));
        }
        report
    }

    /// Takes the lost files and identity keys from a backup. `backup` stands for the stream in messages.
    ///
    /// The shares and secrets in these files stay closed, unless `reopens` is set.
    ///
    /// # Errors
    /// If nothing is lost, or the backup is damaged or has none of the lost files.
    pub fn repair_from_backup(
        &mut self,
        backup: &Path,
        from: impl Read,
        reopens: bool,
    ) -> Result<RepairReport> {
        let wanted = self.find_lost_files()?.wanted;
        let node = self.node_key().map(|key| key.to_string());
        let known = self.key_dir().map_or_default(|dir| KnownKeys::load_and_update(&dir));
        let missing = known.missing();
        let has_no_keys = self.keys().is_ok_and(|keys| keys.is_empty());

        let lost_user_files = self.lost_user_files();
        let mut user_files = Vec::new();
        let mut is_own = false;

        let mut found: Vec<Replacement> = Vec::new();
        let mut keys = Vec::new();
        let take = &mut |about: &archive::BackupHeader, member: &mut ArchiveEntry<'_>| {
            is_own |= node.is_some() && about.node == node;
            if let Some((file, _)) =
                lost_user_files.iter().find(|(file, _)| file.name() == member.name)
            {
                user_files.retain(|(other, _)| other != file);
                user_files.push((*file, member.read_bytes(file.bytes_max() as usize)?));
                return Ok(());
            }

            if let Some((name, file)) = earlier::read_identity_key(member)? {
                let key = file.public();
                is_own |= known.has_file_for(&key);
                let listed = missing.iter().find(|missing| missing.key == key);
                // The list of keys may be lost too. But a machine that only lacks a file must not get another machine's keys.
                let is_meant =
                    wanted.is_empty() && has_no_keys || node.is_some() && about.node == node;
                let is_unlisted =
                    is_meant && !known.has_file_for(&key) && !known.is_replaced_or_abandoned(&key);
                if (listed.is_some() || is_unlisted) && keys.len() < BACKUP_KEYS_MAX {
                    keys.push((listed.map_or(name, |missing| missing.name.clone()), file));
                }
                return Ok(());
            }
            let name = member.name.strip_prefix(archive::DATA_DIR);
            let row = wanted.iter().find(|(wanted, _)| Some(wanted.as_str()) == name);
            let Some((name, hash)) = row.filter(|(name, _)| files::is_declared(name)) else {
                return Ok(());
            };
            if member.size > REPAIRED_FILE_BYTES_MAX {
                return Ok(());
            }
            let mut bytes = Zeroizing::new(Vec::with_capacity(member.size as usize));
            member.copy_to(&mut |part| {
                bytes.extend_from_slice(part);
                Ok(())
            })?;
            found.extend(Replacement::verify(name, *hash, bytes));
            Ok(())
        };
        archive::read(backup, from, take)?;

        // Another person's backup has other names and other stolen machines.
        user_files.retain(|(file, bytes)| is_own && is_intact(*file, bytes));
        if found.is_empty() && keys.is_empty() && user_files.is_empty() {
            if wanted.is_empty() {
                return Err(ClientError::refused(
                    "no file is lost, so nothing was taken from the backup",
                ));
            }
            let names: Vec<&str> = wanted.iter().map(|(name, _)| name.as_str()).collect();
            return Err(ClientError::not_found(
                message!("the backup has no usable copy of: {}", names.join(", "))
                    .step("Try an older backup")
                    .step(step!("Keys and secrets are only in backups that were made with " {"--keys"}))
                    .joined(". "),
            ));
        }

        let keys =
            keys.into_iter().map(|(name, file)| self.restore_damaged_key(&known, &name, file));
        let mut keys = keys.collect::<Result<Vec<String>>>()?;
        for (file, bytes) in user_files {
            self.repair_user_file(file, &bytes)?;
            self.dismiss_user_file_loss(file)?;
            keys.push(file.name());
        }
        if found.is_empty() {
            return Ok(RepairReport { files: Vec::new(), keys });
        }

        let dir = self.existing_data_dir()?;
        if !reopens {
            let names = found.iter().map(|file| file.name().to_owned()).collect();
            self.call(calls::MarkUnconfirmed { names })?;
        }
        for file in &found {
            file.stage(&dir)?;
        }
        // Without a daemon, the next request opens the data directory again.
        self.disconnect();
        if privileges::is_root() {
            hand_over(&dir)?;
        }
        Ok(RepairReport { files: found.iter().map(Replacement::name).collect(), keys })
    }

    /// Adds a key of a backup in place of its damaged file, and returns the name of the new file.
    fn restore_damaged_key(&self, known: &KnownKeys, name: &str, file: KeyFile) -> Result<String> {
        let ring = Keyring::open(self)?;
        known.set_damaged_aside(&self.key_dir()?, name)?;

        let key = file.public();
        let name = add_key(self, &ring, name, file)?;
        Ok(MissingKey { name, key }.file_name())
    }

    /// Confirms that no other node has later changes of a page that this node seals alone. After a restore the node then
    /// seals the page without waiting for a peer, and a copied data directory signs it without an answer about the old machine.
    /// Returns whether it had been waiting.
    pub fn confirm_page(&mut self, page: &PageSelector) -> Result<bool> {
        self.call(calls::ConfirmPage { page: page.to_owned() })
    }

    /// Lets this node sign the seals of a page without the machines that it waits for, after it has replaced a lost machine with
    /// many seats. Returns whether it had been waiting.
    pub fn accept_fork_risk(&mut self, page: &PageSelector) -> Result<bool> {
        self.call(calls::seats::AcceptForkRisk { page: page.to_owned() })
    }
}
