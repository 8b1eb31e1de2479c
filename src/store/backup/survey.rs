//! Verifies the files of a data directory for a backup, without changing anything. A daemon may be running.

use std::{
    fs, io,
    path::{Path, PathBuf},
    sync::Arc,
};

use zeroize::Zeroizing;

use super::{Part, SavedFile, expected};
use crate::{
    content::tree::single_root,
    hooks::Features,
    id::Id,
    os::file_system,
    store::{
        PetitionBox, Store, atomic_file,
        disk::RealDisk,
        files::{
            Class, Declared, Format, Loss, LostFile,
            inventory::Inventory,
            ledger::{Found, REPAIRED, beside},
        },
        hooks::StoreHooks,
        journal,
        report::StoreError,
    },
    util::sort::Order as _,
};

/// A backup's verdict on a file.
pub(crate) enum Verdict {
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
pub(crate) struct Survey {
    pub store: Store,
    dir: PathBuf,
    inventory: Inventory,
}

impl Survey {
    /// # Errors
    /// If there is no data directory.
    pub(crate) fn of(dir: &Path) -> Result<Survey, StoreError> {
        let store = Store::open_read_only(Arc::new(RealDisk), dir)?;
        let inventory = Inventory::read(&RealDisk, dir).unwrap_or_default();
        Ok(Survey { store, dir: dir.to_owned(), inventory })
    }

    /// The files that a backup should have, in their order. Some may be missing.
    ///
    /// # Errors
    /// The path that cannot be read, and the system's error.
    pub(crate) fn files(&self) -> Result<Vec<SavedFile>, (PathBuf, io::Error)> {
        expected(&self.dir)
    }

    /// The recorded loss of a file. The file may exist again, without what it held before.
    pub(crate) fn recorded_loss(&self, file: &SavedFile) -> Option<&LostFile> {
        self.inventory.lost.get(file.name.as_str())
    }

    /// Reads and verifies a file.
    ///
    /// # Errors
    /// The system's, if the file exists.
    pub(crate) fn verdict(&self, file: &SavedFile) -> io::Result<Verdict> {
        let path = self.dir.join(&file.path);
        let declared = Declared::checked().find(|declared| declared.name == file.name);
        if let Part::Log(page) = file.part {
            return Ok(Verdict::Log(page));
        }
        let damaged = |loss: Loss| format!("the file `{}` {loss}", file.name);
        if let Some(declared) = declared {
            let loss = match Found::at(&RealDisk, &path, declared) {
                Found::Sound(_) if declared.format == Format::Mail => {
                    match Features::verify_log(&self.store) {
                        Ok(length) => return Ok(Verdict::Prefix(length)),
                        Err(_) => fs::File::open(&path).map(|_| Loss::Damaged)?,
                    }
                }
                Found::Sound(bytes) if self.inventory.is_changed(declared, &bytes) => Loss::Changed,
                Found::Sound(bytes) => return Ok(Verdict::Bytes(bytes)),
                Found::Lost(Loss::Missing) if !self.inventory.has.contains_key(declared.name) => {
                    return Ok(Verdict::Nothing);
                }
                Found::Lost(loss @ Loss::Unreadable(_)) => fs::File::open(&path).map(|_| loss)?,
                Found::Lost(loss) => loss,
            };
            if declared.class == Class::Cache {
                return Ok(Verdict::Nothing);
            }
            return Ok(Verdict::Damaged(self.inventory.loss(declared, loss).title()));
        }
        let part = file.name.strip_prefix("sites/").and_then(|name| Id::from_hex(name.get(3..)?));
        let bytes = match fs::read(&path) {
            Ok(bytes) => Zeroizing::new(bytes),
            Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
            Err(_) if part.is_some() => return Ok(Verdict::Damaged(site_part(&Loss::Missing))),
            Err(_) => return Ok(Verdict::Nothing),
        };
        let is_letter = |tray: PetitionBox| atomic_file::content(&bytes, &tray.magic()).is_some();
        Ok(match file.part {
            Part::Node if !journal::is_sound(&bytes) => {
                Verdict::DamagedVotes(bytes, damaged(Loss::Damaged))
            }
            Part::Petition if !is_letter(PetitionBox::Inbox) && !is_letter(PetitionBox::Outbox) => {
                Verdict::Damaged(damaged(Loss::Damaged))
            }
            _ if part.is_some_and(|root| bytes.is_empty() || single_root(&bytes) != root) => {
                Verdict::Damaged(site_part(&Loss::Damaged))
            }
            _ => Verdict::Bytes(bytes),
        })
    }

    /// The files of the directory that the table does not declare, except temporary files.
    pub(crate) fn unknown_files(&self) -> Vec<String> {
        let mut unknown = Vec::new();
        let mut folders = vec![String::new()];
        while let Some(folder) = folders.pop() {
            for entry in fs::read_dir(self.dir.join(&folder)).into_iter().flatten().flatten() {
                let name = entry.file_name().to_string_lossy().into_owned();
                let path = format!("{folder}{name}");
                let is_temporary = name.ends_with(atomic_file::NEW_SUFFIX) || name.starts_with('.');
                if is_temporary || file_system::is_file_manager_file(&name) {
                    continue;
                }
                match Declared::of(&path) {
                    Some(_) => {}
                    None if entry.file_type().is_ok_and(|kind| kind.is_dir()) => {
                        folders.push(path + "/");
                    }
                    None => unknown.push(path),
                }
            }
        }
        unknown.order();
        unknown
    }
}

fn site_part(loss: &Loss) -> String {
    format!("a part of a site that was published here {loss}")
}

/// Writes a file from a backup beside the lost file. It takes that file's place when the data directory is opened next.
///
/// # Errors
/// A disk error.
pub(crate) fn stage_repair(dir: &Path, file: &Declared, bytes: &[u8]) -> Result<(), StoreError> {
    atomic_file::replace(&RealDisk, &beside(dir, file, REPAIRED), bytes)
}
