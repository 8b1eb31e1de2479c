//! Verifies the files of a data directory for a backup, without changing anything. A daemon may be running.

use std::{
    fs, io,
    path::{Path, PathBuf},
    sync::Arc,
};

use djdns_base::id::Id;
use djdns_content::tree::single_piece_root;
use djdns_os::file_system;
use zeroize::Zeroizing;

use super::{FeaturePaths, Part, SavedFile, list_expected_files};
use crate::{
    PetitionBox, Store, atomic_file,
    disk::RealDisk,
    files::{
        FileClass, FileFormat, FileLossKind, FileSpec, LostFile,
        inventory::Inventory,
        ledger::{FileOnDisk, REPAIRED_SUFFIX, path_with_suffix},
    },
    journal,
    report::StoreError,
};

/// A backup's verdict on a file.
pub enum FileVerdict {
    /// These verified bytes.
    Bytes(Zeroizing<Vec<u8>>),
    /// The log of a page, which the caller verifies.
    Log(Id),
    /// So many first bytes of the file.
    Prefix(u64),
    /// Nothing, and nothing is lost.
    Nothing,
    /// Nothing, because the file is damaged or missing. With a line that says so.
    Damaged(String),
    /// The same, but the bytes are kept: a restored node must know that it cannot trust its votes.
    DamagedVotes(Zeroizing<Vec<u8>>, String),
}

/// A data directory that is read for a backup.
pub struct BackupSurvey {
    pub store: Store,
    dir: PathBuf,
    inventory: Inventory,
}

impl BackupSurvey {
    /// # Errors
    /// If there is no data directory.
    pub fn open(dir: &Path) -> Result<BackupSurvey, StoreError> {
        let store = Store::open_read_only(Arc::new(RealDisk), dir)?;
        let inventory = Inventory::read(&RealDisk, dir).unwrap_or_default();
        Ok(BackupSurvey { store, dir: dir.to_owned(), inventory })
    }

    /// The files that a backup should have, in their order. Some may be missing.
    ///
    /// # Errors
    /// The path that cannot be read, and the system's error.
    pub fn expected_files(
        &self,
        feature_paths: FeaturePaths<'_>,
    ) -> Result<Vec<SavedFile>, (PathBuf, io::Error)> {
        list_expected_files(&self.dir, feature_paths)
    }

    /// The recorded loss of a file. The file may exist again, without what it held before.
    pub fn recorded_loss(&self, file: &SavedFile) -> Option<&LostFile> {
        self.inventory.lost.get(file.name.as_str())
    }

    /// Reads and verifies a file.
    ///
    /// # Errors
    /// The system's, if the file exists.
    pub fn verify_file(&self, file: &SavedFile) -> io::Result<FileVerdict> {
        let path = self.dir.join(&file.path);
        let declared = FileSpec::all_checked().find(|declared| declared.name == file.name);
        if let Part::Log(page) = file.part {
            return Ok(FileVerdict::Log(page));
        }
        let damaged = |loss: FileLossKind| format!("the file `{}` {loss}", file.name);
        if let Some(declared) = declared {
            let loss = match FileOnDisk::read(&RealDisk, &path, declared) {
                FileOnDisk::Sound(_) if declared.format == FileFormat::Mail => {
                    match self.store.verify_mail_log() {
                        Ok(length) => return Ok(FileVerdict::Prefix(length)),
                        Err(_) => fs::File::open(&path).map(|_| FileLossKind::Damaged)?,
                    }
                }
                FileOnDisk::Sound(bytes) if self.inventory.has_key_changed(declared, &bytes) => {
                    FileLossKind::Changed
                }
                FileOnDisk::Sound(bytes) => return Ok(FileVerdict::Bytes(bytes)),
                FileOnDisk::Lost(FileLossKind::Missing)
                    if !self.inventory.has.contains_key(declared.name) =>
                {
                    return Ok(FileVerdict::Nothing);
                }
                FileOnDisk::Lost(loss @ FileLossKind::Unreadable(_)) => {
                    fs::File::open(&path).map(|_| loss)?
                }
                FileOnDisk::Lost(loss) => loss,
            };
            if declared.class == FileClass::Cache {
                return Ok(FileVerdict::Nothing);
            }
            return Ok(FileVerdict::Damaged(self.inventory.describe_loss(declared, loss).title()));
        }
        let part = file.name.strip_prefix("sites/").and_then(|name| Id::from_hex(name.get(3..)?));
        let bytes = match fs::read(&path) {
            Ok(bytes) => Zeroizing::new(bytes),
            Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
            Err(_) if part.is_some() => {
                return Ok(FileVerdict::Damaged(describe_site_file_loss(&FileLossKind::Missing)));
            }
            Err(_) => return Ok(FileVerdict::Nothing),
        };
        let is_letter = |tray: PetitionBox| {
            atomic_file::verify_and_strip_header(&bytes, &tray.magic()).is_some()
        };
        Ok(match file.part {
            Part::Node if !journal::is_intact_file(&bytes) => {
                FileVerdict::DamagedVotes(bytes, damaged(FileLossKind::Damaged))
            }
            Part::Petition if !is_letter(PetitionBox::Inbox) && !is_letter(PetitionBox::Outbox) => {
                FileVerdict::Damaged(damaged(FileLossKind::Damaged))
            }
            _ if part.is_some_and(|root| bytes.is_empty() || single_piece_root(&bytes) != root) => {
                FileVerdict::Damaged(describe_site_file_loss(&FileLossKind::Damaged))
            }
            _ => FileVerdict::Bytes(bytes),
        })
    }

    /// The files of the directory that the table does not declare, except temporary files.
    pub fn unknown_files(&self) -> Vec<String> {
        let mut unknown = Vec::new();
        let mut folders = vec![String::new()];
        while let Some(folder) = folders.pop() {
            for entry in fs::read_dir(self.dir.join(&folder)).into_iter().flatten().flatten() {
                let name = entry.file_name().to_string_lossy().into_owned();
                let path = format!("{folder}{name}");
                let is_temporary =
                    atomic_file::strip_temp_suffix(&name).is_some() || name.starts_with('.');
                if is_temporary || file_system::is_file_manager_file(&name) {
                    continue;
                }
                match FileSpec::for_path(&path) {
                    Some(_) => {}
                    None if entry.file_type().is_ok_and(|kind| kind.is_dir()) => {
                        folders.push(path + "/");
                    }
                    None => unknown.push(path),
                }
            }
        }
        unknown.sort();
        unknown
    }
}

fn describe_site_file_loss(loss: &FileLossKind) -> String {
    format!("a part of a site that was published here {loss}")
}

/// Writes a file from a backup beside the lost file. It takes that file's place when the data directory is opened next.
///
/// # Errors
/// A disk error.
pub fn stage_repair(dir: &Path, file: &FileSpec, bytes: &[u8]) -> Result<(), StoreError> {
    atomic_file::replace(&RealDisk, &path_with_suffix(dir, file, REPAIRED_SUFFIX), bytes)
}
