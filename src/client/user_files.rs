//! Reads and replaces the user's files in the key directory.

pub(crate) mod contents;
pub mod lock;

use std::{
    fs::{self, File},
    io::{self, ErrorKind, Read},
    path::{Path, PathBuf},
};

use djdns_api::{
    problem::{Problem, ProblemKind},
    user_files::{DAMAGED_SUFFIX, NOTICES_DIR, UserFile},
};
use djdns_base::id::Id;
use djdns_os::{file_system, pending_file::PendingFile, permissions};

use super::{Client, ClientError, Result};
use crate::user_files::contents::is_intact;

/// The most lists of sent notices that are checked, backed up and restored (choice: a user has three channels).
pub(crate) const SENT_LISTS_MAX: usize = 16;

/// The files that may be in a key directory: the fixed names, and the newest lists of sent notices.
pub(crate) fn list_user_files(dir: &Path) -> Vec<UserFile> {
    let mut sent = Vec::new();
    for entry in fs::read_dir(dir.join(NOTICES_DIR)).into_iter().flatten().flatten() {
        let file = UserFile::from_name(&format!("{NOTICES_DIR}/{}", entry.file_name().display()));
        let changed = entry.metadata().and_then(|metadata| metadata.modified()).ok();
        if let Some(file @ UserFile::SentNotices(_)) = file {
            sent.insert(sent.partition_point(|(other, _)| *other > changed), (changed, file));
            sent.truncate(SENT_LISTS_MAX);
        }
    }
    UserFile::FIXED.into_iter().chain(sent.into_iter().map(|(_, file)| file)).collect()
}

pub fn user_file_path(file: UserFile, dir: &Path) -> PathBuf {
    dir.join(file.name().split('/').collect::<PathBuf>())
}

/// Where the file is kept if it was damaged when it was replaced.
fn damaged_path(file: UserFile, dir: &Path) -> PathBuf {
    user_file_path(file, dir).with_added_extension(&DAMAGED_SUFFIX[1..])
}

/// The file's bytes, or `None` if it does not exist.
pub(crate) fn try_read_file(user_file: UserFile, dir: &Path) -> io::Result<Option<Vec<u8>>> {
    let file = match File::open(user_file_path(user_file, dir)) {
        Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) => {
            return Ok(None);
        }
        opened => opened?,
    };
    let mut bytes = Vec::new();
    if file.take(user_file.bytes_max() + 1).read_to_end(&mut bytes)? as u64 > user_file.bytes_max()
    {
        return Err(ErrorKind::FileTooLarge.into());
    }
    Ok(Some(bytes))
}

/// The file's bytes. A missing or unreadable file has none.
pub fn read_file(file: UserFile, dir: &Path) -> Vec<u8> {
    try_read_file(file, dir).ok().flatten().unwrap_or_default()
}

/// A file that the user may not open is not known to be damaged.
pub(crate) fn is_damaged(file: UserFile, dir: &Path) -> bool {
    match try_read_file(file, dir) {
        Ok(bytes) => bytes.is_some_and(|bytes| !is_intact(file, &bytes)),
        Err(error) => error.kind() != ErrorKind::PermissionDenied,
    }
}

/// The paths that show a loss: the damaged or missing file, and a damaged copy that was kept.
pub(crate) fn loss_evidence_paths(file: UserFile, dir: &Path) -> Vec<PathBuf> {
    let path = user_file_path(file, dir);
    let is_missing = file == UserFile::Retired
        && !path.exists()
        && user_file_path(UserFile::RetiredMark, dir).exists();

    let mut losses = Vec::from_iter((is_missing || is_damaged(file, dir)).then_some(path));
    losses.extend(Some(damaged_path(file, dir)).filter(|path| path.exists()));
    losses
}

/// Ends the warnings about a loss. The last damaged version is kept under another name.
pub(crate) fn dismiss_losses(file: UserFile, dir: &Path) -> io::Result<()> {
    for path in loss_evidence_paths(file, dir).iter().filter(|path| path.exists()) {
        file_system::rename(
            path,
            &user_file_path(file, dir).with_added_extension(format!("old{DAMAGED_SUFFIX}")),
        )?;
    }
    if file == UserFile::Retired && !loss_evidence_paths(file, dir).is_empty() {
        fs::remove_file(user_file_path(UserFile::RetiredMark, dir))?;
    }
    Ok(())
}

/// Replaces the file in one step. Only its owner can read it. A damaged file is kept, so that `status` still reports it.
pub fn replace_file(user_file: UserFile, dir: &Path, bytes: &[u8]) -> io::Result<()> {
    let path = user_file_path(user_file, dir);
    let folder = path.parent().unwrap_or(dir);
    permissions::create_private_dirs(folder)?;

    // The damaged file keeps its name until its successor is safe on the disk.
    let pending = PendingFile::stage(&path, bytes, permissions::create_private)?;
    pending.sync()?;
    if !user_file.is_cache() && is_damaged(user_file, dir) {
        file_system::rename(&path, &damaged_path(user_file, dir))?;
    }
    pending.rename_into_place()?;
    file_system::sync_dir(folder)?;

    if user_file == UserFile::Retired && !user_file_path(UserFile::RetiredMark, dir).exists() {
        return replace_file(UserFile::RetiredMark, dir, &[]);
    }
    Ok(())
}

impl Client {
    /// A problem for each damaged file, and for each damaged copy that was kept.
    pub(crate) fn user_file_problems(&self) -> Vec<Problem> {
        let Ok(dir) = self.key_dir() else { return Vec::new() };
        let mut problems = Vec::new();
        for file in list_user_files(&dir) {
            for path in loss_evidence_paths(file, &dir) {
                let name = file.name();
                let path = path.display().to_string();
                problems.push(Problem::new(ProblemKind::UserFileDamaged { name, path }));
            }
        }
        problems
    }

    /// [`read_file`] in this client's key directory.
    pub(crate) fn read_user_file(&self, file: UserFile) -> Vec<u8> {
        self.key_dir().map_or_default(|dir| read_file(file, &dir))
    }

    /// [`replace_file`] in this client's key directory.
    pub(crate) fn write_user_file(&self, file: UserFile, bytes: &[u8]) -> Result<()> {
        let dir = self.key_dir()?;
        replace_file(file, &dir, bytes).map_err(|error| {
            ClientError::from_file_error("written", &user_file_path(file, &dir), &error)
        })
    }

    /// [`Client::write_user_file`] beside another action, which a failure must not end.
    pub(crate) fn try_to_write_user_file(&self, file: UserFile, bytes: &[u8]) {
        if let Err(error) = self.write_user_file(file, bytes) {
            tracing::debug!("{error}");
        }
    }
}

/// The ids in a file that has an id on each line. Damaged lines are skipped.
pub fn parse_id_lines(bytes: &[u8]) -> Vec<Id> {
    String::from_utf8_lossy(bytes).lines().filter_map(Id::from_hex).collect()
}

/// The contents of a file with these ids.
pub fn format_id_lines(ids: &[Id]) -> Vec<u8> {
    ids.iter().flat_map(|id| format!("{id}\n").into_bytes()).collect()
}

#[cfg(test)]
mod tests;
