//! Reads, writes and checks the small files beside the logs, by the [`FileClass`] of each.
//!
//! The ledger keeps the bytes of secrets and choices in memory. So damage is mended while the process runs, and a change that
//! closes access can wait there for a disk that fails. On a full disk, secrets and choices are replaced through [`spare`].

use std::{
    collections::{BTreeMap, BTreeSet},
    io,
    path::{Path, PathBuf},
    sync::MutexGuard,
};

use djdns_base::{limits::NOTE_BYTES_MAX, util::mutex::lock};
use zeroize::Zeroizing;

use super::{
    FORMAT, FileClass, FileFormat, FileLossKind, FileNotice, FileSpec, INVENTORY, LostFile,
    inventory::Inventory, spare,
};
use crate::{
    Store, atomic_file,
    disk::{Access, Disk},
    limits::DAMAGED_FILES_KEPT,
    report::{StoreError, io_error_context},
};

/// The ending of a file that `djdns repair` has taken from a backup. It replaces the lost file at the next start.
pub(crate) const REPAIRED_SUFFIX: &str = ".repaired";

type Bytes = Zeroizing<Vec<u8>>;

/// A process's record of the small files.
#[derive(Default)]
pub(crate) struct FileLedger {
    inventory: Inventory,
    /// The inventory as the disk has it. `None` before the first check.
    written: Option<Inventory>,
    /// The right bytes of secrets and choices.
    sound: BTreeMap<&'static str, Bytes>,
    /// The files whose right bytes are not on the disk yet.
    unsaved: BTreeSet<&'static str>,
    /// Unusable files that are still in their places, and must not be overwritten.
    blocked: BTreeMap<&'static str, LostFile>,
    /// The caches that this process has found damaged or missing.
    dropped: BTreeSet<&'static str>,
    /// The files from `djdns repair` that this process has put in place.
    repaired: BTreeSet<&'static str>,
}

/// A file as it is on the disk.
pub enum FileOnDisk {
    Sound(Bytes),
    Lost(FileLossKind),
}

impl FileOnDisk {
    pub fn read(disk: &dyn Disk, path: &Path, file: &FileSpec) -> FileOnDisk {
        let read = || -> io::Result<FileOnDisk> {
            if !disk.exists(path)? {
                return Ok(FileOnDisk::Lost(FileLossKind::Missing));
            }
            if file.format == FileFormat::Mail {
                return Ok(FileOnDisk::Sound(Bytes::default()));
            }
            let opened = disk.open(path, Access::Read)?;
            let length = opened.length()?;
            if length > NOTE_BYTES_MAX as u64 {
                return Ok(FileOnDisk::Lost(FileLossKind::Damaged));
            }
            let mut bytes = Zeroizing::new(vec![0; length as usize]);
            let count = opened.read_at(0, &mut bytes)?;
            bytes.truncate(count);
            Ok(match file.has_valid_format(&bytes) {
                true => FileOnDisk::Sound(bytes),
                // An empty password is made again, like a missing password.
                false if file.format == FileFormat::Password && count == 0 => {
                    FileOnDisk::Lost(FileLossKind::Missing)
                }
                false => FileOnDisk::Lost(FileLossKind::Damaged),
            })
        };
        read().unwrap_or_else(|error| FileOnDisk::Lost(FileLossKind::Unreadable(error.to_string())))
    }
}

/// When a change may use the [`spare`] of a full disk. Additions must not use it up.
#[derive(Clone, Copy, PartialEq, Eq)]
enum SpareUse {
    UnlessGrowing,
    Always,
}

impl FileLedger {
    /// Only a secret or a choice that exists, and that has a checksum, can be overwritten safely.
    fn may_use_spare(&self, file: &FileSpec, bytes: &[u8], spare_use: SpareUse) -> bool {
        let fits = |old: &Bytes| spare_use == SpareUse::Always || bytes.len() <= old.len();
        file.class != FileClass::Cache
            && matches!(file.format, FileFormat::Framed(_))
            && self.sound.get(file.name).is_some_and(fits)
    }

    /// Why a secret cannot be used. A key without a checksum is made again by its owner, so only its damage counts.
    fn blocking_loss(&self, file: &FileSpec) -> Option<&LostFile> {
        let recorded = self.inventory.lost.get(file.name);
        self.blocked.get(file.name).or(recorded.filter(|_| file.class == FileClass::Secret))
    }
}

impl Store {
    fn lock_ledger(&self) -> MutexGuard<'_, FileLedger> {
        lock(&self.ledger)
    }

    /// The content of a choice or a cache. It is empty if the file was never written, or is lost.
    pub fn load(&self, file: &'static FileSpec) -> Vec<u8> {
        self.load_secret(file).map_or_else(|_| Vec::new(), |content| content.to_vec())
    }

    /// The content of a secret. It is empty if the file was never written.
    ///
    /// # Errors
    /// The file is lost.
    pub fn load_secret(&self, file: &'static FileSpec) -> Result<Bytes, LostFile> {
        let ledger = self.lock_ledger();
        let content = |bytes: &[u8]| Zeroizing::new(bytes[atomic_file::HEAD_BYTES..].to_vec());
        if let Some(bytes) = ledger.sound.get(file.name) {
            return Ok(content(bytes));
        }
        if let Some(lost) = ledger.blocking_loss(file) {
            return Err(lost.clone());
        }
        match FileOnDisk::read(&*self.disk, &self.dir.join(file.name), file) {
            FileOnDisk::Sound(bytes) => Ok(content(&bytes)),
            FileOnDisk::Lost(FileLossKind::Missing) => Ok(Bytes::default()),
            FileOnDisk::Lost(loss) => Err(ledger.inventory.describe_loss(file, loss)),
        }
    }

    /// Replaces the content of a file durably.
    ///
    /// # Errors
    /// [`StoreError`]. The old content remains, unless only the last sync failed.
    pub fn save(&self, file: &'static FileSpec, content: &[u8]) -> Result<(), StoreError> {
        self.save_with(file, content, SpareUse::UnlessGrowing)
    }

    /// [`Store::save`] for a change that may close access. On a full disk it works even if the file grows.
    pub fn save_restriction(
        &self,
        file: &'static FileSpec,
        content: &[u8],
    ) -> Result<(), StoreError> {
        self.save_with(file, content, SpareUse::Always)
    }

    fn save_with(
        &self,
        file: &'static FileSpec,
        content: &[u8],
        spare_use: SpareUse,
    ) -> Result<(), StoreError> {
        self.require_writer()?;
        let mut ledger = self.lock_ledger();
        let bytes = encode_for_disk(file, content)?;
        if let Some(lost) = ledger.blocked.get(file.name) {
            return Err(io_error_context("replace", &self.dir.join(file.name))(io::Error::other(
                lost.title(),
            )));
        }
        match self.write_file(file, &bytes) {
            Err(StoreError::DiskFull { .. })
                if ledger.may_use_spare(file, &bytes, spare_use)
                    && spare::replace(&*self.disk, &self.dir, file, &bytes) => {}
            written => written?,
        }
        ledger.unsaved.remove(file.name);
        if ledger.written.is_some() {
            self.record_intact_file(&mut ledger, file, bytes);
            // The next check tries again.
            let _ = self.write_inventory(&mut ledger);
        }
        Ok(())
    }

    /// Keeps a content that [`Store::save`] could not write. [`Store::save_pending`] tries again.
    pub fn save_later(&self, file: &'static FileSpec, content: &[u8]) {
        let Ok(bytes) = encode_for_disk(file, content) else { return };
        let mut ledger = self.lock_ledger();
        ledger.sound.insert(file.name, bytes);
        ledger.unsaved.insert(file.name);
    }

    /// Writes what waits for disk space. Returns the files that still wait.
    pub fn save_pending(&self) -> Vec<&'static FileSpec> {
        let FileLedger { sound, unsaved, .. } = &mut *self.lock_ledger();
        let waiting = std::mem::take(unsaved).into_iter().filter_map(FileSpec::for_path);
        let fails = |file: &&FileSpec| {
            sound.get(file.name).is_some_and(|bytes| self.write_file(file, bytes).is_err())
        };
        let waiting: Vec<_> = waiting.filter(fails).collect();
        unsaved.extend(waiting.iter().map(|file| file.name));
        waiting
    }

    /// Checks all small files, and handles each loss by its class. Returns a notice for each file that was mended or
    /// dropped. [`Store::lost_files`] has the other losses.
    pub fn check_files(&self) -> Vec<FileNotice> {
        let mut ledger = self.lock_ledger();
        let mut messages = Vec::new();
        if ledger.written.is_none() {
            let read = Inventory::read(&*self.disk, &self.dir);
            if read.is_none() && self.disk.exists(&self.dir.join(INVENTORY.name)).unwrap_or(true) {
                messages
                    .push(FileNotice::Dropped(INVENTORY.name.to_owned(), FileLossKind::Damaged));
            }
            ledger.inventory = read.unwrap_or_default();
            ledger.written = Some(ledger.inventory.clone());
            for file in FileSpec::all_checked() {
                if let Err(error) = self.install_repaired_file(&mut ledger, file) {
                    messages.push(FileNotice::NotRepaired(file.name.to_owned(), error.to_string()));
                }
            }
        }
        for file in FileSpec::all_checked() {
            messages.extend(self.check_file(&mut ledger, file));
        }
        // On a full or read-only disk the next start finds the same losses again.
        let _ = self.write_inventory(&mut ledger);

        let largest = ledger.sound.values().map(|bytes| bytes.len()).max().unwrap_or(0);
        if self.require_writer().is_ok()
            && let Err(error) = spare::allocate(&*self.disk, &self.dir, largest)
        {
            tracing::debug!("cannot take the space for changes on a full disk: {error}");
        }
        messages
    }

    fn check_file(&self, ledger: &mut FileLedger, file: &'static FileSpec) -> Option<FileNotice> {
        // The node has started without this choice, so a later change would overwrite it.
        let stays_blocked =
            file.class == FileClass::Choice && ledger.blocked.contains_key(file.name);
        if stays_blocked || ledger.unsaved.contains(file.name) {
            return None;
        }
        let loss = match FileOnDisk::read(&*self.disk, &self.dir.join(file.name), file) {
            FileOnDisk::Sound(bytes) if !ledger.inventory.has_key_changed(file, &bytes) => {
                self.record_intact_file(ledger, file, bytes);
                return None;
            }
            FileOnDisk::Sound(bytes) if !ledger.sound.contains_key(file.name) => {
                ledger.inventory.record_loss(file, FileLossKind::Changed);
                self.record_intact_file(ledger, file, bytes);
                return None;
            }
            FileOnDisk::Sound(_) => FileLossKind::Changed,
            FileOnDisk::Lost(FileLossKind::Missing)
                if !ledger.inventory.has.contains_key(file.name) =>
            {
                ledger.blocked.remove(file.name);
                return None;
            }
            FileOnDisk::Lost(loss) => loss,
        };
        let is_unreadable = matches!(loss, FileLossKind::Unreadable(_));
        if let Some(bytes) = ledger.sound.get(file.name) {
            // The process may only have too many open files.
            if is_unreadable {
                return None;
            }
            if self.rename_as_damaged(file).and_then(|()| self.write_file(file, bytes)).is_err() {
                ledger.unsaved.insert(file.name);
            }
            return Some(FileNotice::Rewritten(file.name.to_owned(), loss));
        }
        match file.class {
            FileClass::Cache => {
                ledger.inventory.has.remove(file.name);
                if loss == FileLossKind::Damaged {
                    // If it stays, its next version replaces it.
                    let _ = self.disk.remove(&self.dir.join(file.name));
                }
                return ledger
                    .dropped
                    .insert(file.name)
                    .then(|| FileNotice::Dropped(file.name.to_owned(), loss));
            }
            _ if loss == FileLossKind::Missing => {
                ledger.blocked.remove(file.name);
                ledger.inventory.record_loss(file, loss);
            }
            FileClass::Choice
                if !is_unreadable && self.record_loss_and_quarantine(ledger, file).is_ok() => {}
            _ => _ = ledger.blocked.insert(file.name, ledger.inventory.describe_loss(file, loss)),
        }
        None
    }

    fn record_intact_file(&self, ledger: &mut FileLedger, file: &'static FileSpec, bytes: Bytes) {
        let fingerprint = file.fingerprint(&bytes);
        ledger.blocked.remove(file.name);
        ledger.inventory.has.insert(file.name, fingerprint);
        // The user has put the secret back.
        let is_back = |lost: &LostFile| match file.format {
            FileFormat::Framed(_) => file.class == FileClass::Secret,
            _ => fingerprint.is_some() && lost.fingerprint == fingerprint,
        };
        if ledger.inventory.lost.get(file.name).is_some_and(is_back) {
            ledger.inventory.lost.remove(file.name);
        }
        // A password that the user deletes must not return.
        if file.class != FileClass::Cache
            && !matches!(file.format, FileFormat::Password | FileFormat::Mail)
        {
            ledger.sound.insert(file.name, bytes);
        }
    }

    /// Sets aside a choice that its owner has found damaged.
    ///
    /// # Errors
    /// A disk error. The file is then still in its place.
    pub fn quarantine_file(&self, file: &'static FileSpec) -> Result<(), StoreError> {
        self.record_loss_and_quarantine(&mut self.lock_ledger(), file)
    }

    /// Records the loss before the file is moved, so that a crash cannot hide the loss.
    fn record_loss_and_quarantine(
        &self,
        ledger: &mut FileLedger,
        file: &'static FileSpec,
    ) -> Result<(), StoreError> {
        ledger.sound.remove(file.name);
        ledger.inventory.record_loss(file, FileLossKind::Damaged);
        self.write_inventory(ledger).and_then(|()| self.rename_as_damaged(file))
    }

    /// Goes on without a lost file. A damaged file is set aside.
    ///
    /// # Errors
    /// A disk error.
    pub fn reset_lost_file(&self, file: &'static FileSpec) -> Result<(), StoreError> {
        let mut ledger = self.lock_ledger();
        if ledger.blocked.contains_key(file.name) {
            self.rename_as_damaged(file)?;
            ledger.blocked.remove(file.name);
            ledger.inventory.has.remove(file.name);
        }
        ledger.inventory.lost.remove(file.name);
        self.write_inventory(&mut ledger)
    }

    /// Puts a file from `djdns repair` in the place of the present file.
    fn install_repaired_file(
        &self,
        ledger: &mut FileLedger,
        file: &'static FileSpec,
    ) -> Result<(), StoreError> {
        let path = self.dir.join(file.name);
        let repaired = self.path_with_suffix(file, REPAIRED_SUFFIX);
        if file.class == FileClass::Cache
            || matches!(FileOnDisk::read(&*self.disk, &repaired, file), FileOnDisk::Lost(_))
        {
            return Ok(());
        }
        // The backup may be of any earlier format, so every step of the migration has to run.
        atomic_file::remove_if_exists(&*self.disk, &self.dir.join(FORMAT.name))?;
        self.disk.sync_dir(&self.dir).map_err(io_error_context("sync", &self.dir))?;
        self.rename_as_damaged(file)?;
        ledger.inventory.has.remove(file.name);
        ledger.inventory.lost.remove(file.name);
        self.write_inventory(ledger)?;
        self.make_folder(&path)?;
        self.disk.rename(&repaired, &path).map_err(io_error_context("rename", &repaired))?;
        ledger.repaired.insert(file.name);
        self.disk.sync_dir(&self.dir).map_err(io_error_context("sync", &self.dir))
    }

    /// The secrets and choices that are lost.
    pub fn lost_files(&self) -> Vec<LostFile> {
        let ledger = self.lock_ledger();
        let lost = |file: &FileSpec| {
            ledger.blocked.get(file.name).or_else(|| ledger.inventory.lost.get(file.name)).cloned()
        };
        FileSpec::all_checked().filter_map(lost).collect()
    }

    /// Whether a secret or a choice is lost, or this process has dropped a cache.
    pub fn is_file_lost(&self, file: &FileSpec) -> bool {
        let FileLedger { inventory, blocked, dropped, .. } = &*self.lock_ledger();
        let name = file.name;
        blocked.contains_key(name) || inventory.lost.contains_key(name) || dropped.contains(name)
    }

    /// Whether the inventory has this line, which names no file.
    pub fn has_inventory_line(&self, line: &str) -> bool {
        self.lock_ledger().inventory.other_lines.iter().any(|other| other == line)
    }

    /// Whether a file exists by the last check, or waits for disk space.
    pub fn has_file(&self, file: &FileSpec) -> bool {
        let ledger = self.lock_ledger();
        ledger.inventory.has.contains_key(file.name) || ledger.unsaved.contains(file.name)
    }

    /// Whether this process has put a file from `djdns repair` in place.
    pub fn was_repaired(&self, file: &FileSpec) -> bool {
        self.lock_ledger().repaired.contains(file.name)
    }

    /// Whether a file from `djdns repair` waits for the next start.
    pub fn is_repair_waiting(&self, file: &FileSpec) -> bool {
        self.disk.exists(&self.path_with_suffix(file, REPAIRED_SUFFIX)).unwrap_or(false)
    }

    fn write_inventory(&self, ledger: &mut FileLedger) -> Result<(), StoreError> {
        if ledger.written.as_ref() != Some(&ledger.inventory) {
            self.require_writer()?;
            ledger.inventory.write(&*self.disk, &self.dir)?;
            ledger.written = Some(ledger.inventory.clone());
        }
        Ok(())
    }

    fn write_file(&self, file: &FileSpec, bytes: &[u8]) -> Result<(), StoreError> {
        let path = self.dir.join(file.name);
        self.make_folder(&path)?;
        atomic_file::replace(&*self.disk, &path, bytes)
    }

    fn make_folder(&self, path: &Path) -> Result<(), StoreError> {
        let Some(folder) = path.parent().filter(|folder| *folder != self.dir) else {
            return Ok(());
        };
        if !self.disk.exists(folder).map_err(io_error_context("look for", folder))? {
            self.disk.create_dir(folder).map_err(io_error_context("create", folder))?;
        }
        Ok(())
    }

    /// Renames a file to `NAME.damaged-N`, if it exists. The last number is reused when all are taken.
    fn rename_as_damaged(&self, file: &FileSpec) -> Result<(), StoreError> {
        let exists =
            |path: &Path| self.disk.exists(path).map_err(io_error_context("look for", path));
        let path = self.dir.join(file.name);
        if !exists(&path)? {
            return Ok(());
        }
        let aside = |number| self.dir.join(format!("{}.damaged-{number}", file.name));
        let mut free = (1..DAMAGED_FILES_KEPT).filter(|n| exists(&aside(*n)).is_ok_and(|is| !is));
        let aside = aside(free.next().unwrap_or(DAMAGED_FILES_KEPT));
        self.disk.rename(&path, &aside).map_err(io_error_context("rename", &path))
    }

    fn path_with_suffix(&self, file: &FileSpec, ending: &str) -> PathBuf {
        path_with_suffix(&self.dir, file, ending)
    }
}

/// A path at the top of a data directory that has the name of a file and an ending.
pub(crate) fn path_with_suffix(dir: &Path, file: &FileSpec, ending: &str) -> PathBuf {
    dir.join(file.name.replace('/', "-") + ending)
}

pub(crate) fn encode_for_disk(file: &FileSpec, content: &[u8]) -> Result<Bytes, StoreError> {
    if content.len() + atomic_file::HEAD_BYTES > NOTE_BYTES_MAX {
        return Err(StoreError::NoteTooLarge(content.len()));
    }
    Ok(Zeroizing::new(match file.format {
        FileFormat::Framed(magic) => atomic_file::add_header(&magic, content),
        _ => content.to_vec(),
    }))
}
