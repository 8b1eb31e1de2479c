//! Reads and replaces the user's files in the key directory.

mod contents;
pub(crate) mod lock;

use std::{
    fs::{self, File},
    io::{self, ErrorKind, Read, Write},
    path::{Path, PathBuf},
    process,
};

use djdns_base::id::Id;
use djdns_os::{file_system, permissions};
use djdns_store::atomic_file::NEW_SUFFIX;

use super::{Client, ClientError, Result};
use crate::api::{
    problem::{Problem, ProblemKind},
    user_files::{DAMAGED_SUFFIX, NOTICES_DIR, UserFile},
};

/// The most lists of sent notices that are checked, backed up and restored (choice: a user has three channels).
pub(crate) const SENT_LISTS_MAX: usize = 16;

impl UserFile {
    /// The files that may be in a key directory: the fixed names, and the newest lists of sent notices.
    pub(crate) fn list_all(dir: &Path) -> Vec<UserFile> {
        let mut sent = Vec::new();
        for entry in fs::read_dir(dir.join(NOTICES_DIR)).into_iter().flatten().flatten() {
            let file =
                UserFile::from_name(&format!("{NOTICES_DIR}/{}", entry.file_name().display()));
            let changed = entry.metadata().and_then(|metadata| metadata.modified()).ok();
            if let Some(file @ UserFile::SentNotices(_)) = file {
                sent.insert(sent.partition_point(|(other, _)| *other > changed), (changed, file));
                sent.truncate(SENT_LISTS_MAX);
            }
        }
        UserFile::FIXED.into_iter().chain(sent.into_iter().map(|(_, file)| file)).collect()
    }

    pub(crate) fn path(self, dir: &Path) -> PathBuf {
        dir.join(self.name().split('/').collect::<PathBuf>())
    }

    /// Where the file is kept if it was damaged when it was replaced.
    fn damaged_path(self, dir: &Path) -> PathBuf {
        self.path(dir).with_added_extension(&DAMAGED_SUFFIX[1..])
    }

    /// The file's bytes, or `None` if it does not exist.
    pub(crate) fn try_read(self, dir: &Path) -> io::Result<Option<Vec<u8>>> {
        let file = match File::open(self.path(dir)) {
            Err(error)
                if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) =>
            {
                return Ok(None);
            }
            opened => opened?,
        };
        let mut bytes = Vec::new();
        if file.take(self.bytes_max() + 1).read_to_end(&mut bytes)? as u64 > self.bytes_max() {
            return Err(ErrorKind::FileTooLarge.into());
        }
        Ok(Some(bytes))
    }

    /// The file's bytes. A missing or unreadable file has none.
    pub(crate) fn read(self, dir: &Path) -> Vec<u8> {
        self.try_read(dir).ok().flatten().unwrap_or_default()
    }

    /// A file that the user may not open is not known to be damaged.
    pub(crate) fn is_damaged(self, dir: &Path) -> bool {
        match self.try_read(dir) {
            Ok(bytes) => bytes.is_some_and(|bytes| !self.is_intact(&bytes)),
            Err(error) => error.kind() != ErrorKind::PermissionDenied,
        }
    }

    /// The paths that show a loss: the damaged or missing file, and a damaged copy that was kept.
    pub(crate) fn loss_evidence_paths(self, dir: &Path) -> Vec<PathBuf> {
        let path = self.path(dir);
        let is_missing =
            self == UserFile::Retired && !path.exists() && UserFile::RetiredMark.path(dir).exists();

        let mut losses = Vec::from_iter((is_missing || self.is_damaged(dir)).then_some(path));
        losses.extend(Some(self.damaged_path(dir)).filter(|path| path.exists()));
        losses
    }

    /// Ends the warnings about a loss. The last damaged version is kept under another name.
    pub(crate) fn dismiss_losses(self, dir: &Path) -> io::Result<()> {
        for path in self.loss_evidence_paths(dir).iter().filter(|path| path.exists()) {
            file_system::rename(
                path,
                &self.path(dir).with_added_extension(format!("old{DAMAGED_SUFFIX}")),
            )?;
        }
        if self == UserFile::Retired && !self.loss_evidence_paths(dir).is_empty() {
            fs::remove_file(UserFile::RetiredMark.path(dir))?;
        }
        Ok(())
    }

    /// Replaces the file in one step. Only its owner can read it. A damaged file is kept, so that `status` still reports it.
    pub(crate) fn replace(self, dir: &Path, bytes: &[u8]) -> io::Result<()> {
        let path = self.path(dir);
        permissions::create_private_dirs(path.parent().unwrap_or(dir))?;
        // Commands, the console and the watcher may write at the same time.
        let new = path.with_added_extension(format!("{}{NEW_SUFFIX}", process::id()));
        let write = || {
            let mut file = permissions::private_options()
                .write(true)
                .create(true)
                .truncate(true)
                .open(&new)?;
            file.write_all(bytes)?;
            file_system::sync(&file)?;
            drop(file);
            if !self.is_cache() && self.is_damaged(dir) {
                file_system::rename(&path, &self.damaged_path(dir))?;
            }
            file_system::rename(&new, &path)?;
            file_system::sync_dir(path.parent().unwrap_or(dir))
        };
        write().inspect_err(|_| drop(fs::remove_file(&new)))?;

        if self == UserFile::Retired && !UserFile::RetiredMark.path(dir).exists() {
            return UserFile::RetiredMark.replace(dir, &[]);
        }
        Ok(())
    }
}

impl Client {
    /// A problem for each damaged file, and for each damaged copy that was kept.
    pub(crate) fn user_file_problems(&self) -> Vec<Problem> {
        let Ok(dir) = self.key_dir() else { return Vec::new() };
        let mut problems = Vec::new();
        for file in UserFile::list_all(&dir) {
            for path in file.loss_evidence_paths(&dir) {
                let name = file.name();
                let path = path.display().to_string();
                problems.push(Problem::new(ProblemKind::UserFileDamaged { name, path }));
            }
        }
        problems
    }

    /// [`UserFile::read`] in this client's key directory.
    pub(crate) fn read_user_file(&self, file: UserFile) -> Vec<u8> {
        self.key_dir().map_or_default(|dir| file.read(&dir))
    }

    /// [`UserFile::replace`] in this client's key directory.
    pub(crate) fn write_user_file(&self, file: UserFile, bytes: &[u8]) -> Result<()> {
        let dir = self.key_dir()?;
        file.replace(&dir, bytes)
            .map_err(|error| ClientError::from_file_error("written", &file.path(&dir), &error))
    }

    /// [`Client::write_user_file`] beside another action, which a failure must not end.
    pub(crate) fn try_to_write_user_file(&self, file: UserFile, bytes: &[u8]) {
        if let Err(error) = self.write_user_file(file, bytes) {
            tracing::debug!("{error}");
        }
    }
}

/// The ids in a file that has an id on each line. Damaged lines are skipped.
pub(crate) fn parse_id_lines(bytes: &[u8]) -> Vec<Id> {
    String::from_utf8_lossy(bytes).lines().filter_map(Id::from_hex).collect()
}

/// The contents of a file with these ids.
pub(crate) fn format_id_lines(ids: &[Id]) -> Vec<u8> {
    ids.iter().flat_map(|id| format!("{id}\n").into_bytes()).collect()
}

#[cfg(test)]
mod tests;
