//! The data directory: logs of pages, small files, content, backups and migrations.
//!
//! It does not interpret the records that it keeps, and gets the time as an argument.
//!
//! ```text
//! lock                  locks the data directory and names the process that has it open
//! pages/<page id>/log   write-ahead log of the page: checksummed, synced before a change is acknowledged
//! index/                offsets of named records, and derived rows; rebuilt from the logs if it does not match them
//! ```
//! `store/files/table.rs` declares all other files.
//!
//! Changes that [`Store::append`], [`Store::found`], [`Store::put_letter`] and [`Store::set_anchors`] have
//! acknowledged survive any crash. Others are stored completely or not at all. A damaged log disables only
//! its own page. The store does not interpret its records.
//!
//! Every version opens the data directories of earlier versions in place. `migrate` has the format number, and the steps that update them.

#![warn(clippy::unwrap_used, unreachable_pub)]

mod anchors;
pub mod atomic_file;
pub mod backup;
mod backward;
mod checkpoint;
pub mod content;
mod derived;
pub mod disk;
mod extents;
pub mod fake;
pub mod files;
pub(crate) mod frame;
mod image;
mod index;
mod journal;
mod light;
pub mod limits;
pub(crate) mod log;
pub mod mail;
pub mod migrate;
mod opening;
pub mod page_files;
mod petition_box;
mod pinned_dir;
pub(crate) mod read_only;
mod replace;
pub(crate) mod report;
pub mod salvage;
pub(crate) mod scan;
pub(crate) mod verified;

use std::{
    collections::{BTreeMap, BTreeSet},
    path::{Path, PathBuf},
    sync::{
        Arc, Mutex, MutexGuard, PoisonError, RwLock,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
};

pub use derived::DerivedRows;
use derived::DerivedState;
use disk::{Access, Disk};
use djdns_base::{id::Id, limits::RECORD_OVERHEAD_BYTES, util::mutex::lock};
use djdns_os::lock_file::LockFile;
use extents::{ExtentCache, RecordExtent};
pub use frame::FileHeadFault;
use frame::{FileHead, FrameRecords, LogPosition};
pub use image::Mark;
use index::{IndexFault, RecordIndex};
pub use journal::Vote;
use log::{RecordLocation, WriteAheadLog};
pub use petition_box::PetitionBox;
use pinned_dir::PinnedDir;
use report::io_error_context;
pub use report::{FaultKind, LogFault, Notice, StoreError};
use scan::{LogScanner, POINT_READ_BYTES, SEQUENTIAL_READ_BYTES, ScanStep};

/// A stored record: opaque bytes with a kind and an optional id.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Record {
    /// A tag that the caller defines.
    pub kind: u8,
    /// The id for lookups, or [`Id::ZERO`] for a record that is only read in sequence. Such records need no
    /// index entry, and a new page may have millions of them.
    pub id: Id,
    pub bytes: Vec<u8>,
}

impl Record {
    /// Creates a record without an id.
    pub fn unnamed(kind: u8, bytes: Vec<u8>) -> Record {
        Record { kind, id: Id::ZERO, bytes }
    }

    /// Whether the record has an id.
    pub fn is_named(&self) -> bool {
        self.id != Id::ZERO
    }

    /// About the space that the record takes in its log and in the index.
    pub fn disk_bytes(&self) -> u64 {
        let overhead = if self.is_named() { RECORD_OVERHEAD_BYTES } else { 0 };
        self.bytes.len() as u64 + overhead
    }
}

/// A position between two changes of a page, from which reading can continue.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Default)]
pub struct Cursor(u64);

impl Cursor {
    /// The position before the first record.
    pub const START: Cursor = Cursor(0);

    /// Its offset in the log.
    pub fn offset(self) -> u64 {
        self.0
    }

    /// The position at the offset of another cursor.
    pub fn at(offset: u64) -> Cursor {
        Cursor(offset)
    }
}

/// Progress of reading a log while the store is opened.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Progress {
    pub page: Id,
    pub done_bytes: u64,
    pub total_bytes: u64,
}

/// The data that [`Store::verify`] has read without finding a fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Default)]
pub struct VerifiedLog {
    pub changes: u64,
    pub records: u64,
    pub bytes: u64,
}

/// An open data directory. Threads share it: they write pages independently, and reads do not wait for
/// writes.
pub struct Store {
    pub disk: Arc<dyn Disk>,
    pub dir: PathBuf,
    /// `None` if the store is open for reading only.
    owner: Option<WriterState>,
    ledger: Mutex<files::ledger::FileLedger>,
}

/// State that exists only while the process holds the lock.
pub(crate) struct WriterState {
    _lock: Option<LockFile>,
    /// `None` if the store cannot write to a directory of the operating system.
    pinned: Option<Arc<PinnedDir>>,
    pages: RwLock<BTreeMap<Id, Arc<PageLogState>>>,
    /// `None` after a failure. Lookups then read the logs.
    index: RwLock<Option<RecordIndex>>,
    extents: Mutex<ExtentCache>,
    /// Held while a page is created or removed.
    pub(crate) structure: Mutex<()>,
    /// Held while an image is written.
    images: Mutex<()>,
    /// Written while a new log takes the place of a log, so that no reader opens it with the end or index of the old log.
    swapping: RwLock<()>,
    /// Whether the last change failed because the disk was full.
    is_full: AtomicBool,
}

enum PageLogState {
    /// The log is not read yet, but ends here. See [`Store::check`].
    Later(LogPosition),
    Sound {
        log: Mutex<WriteAheadLog>,
        /// Acknowledged bytes of the log. Readers stop there.
        acknowledged: AtomicU64,
        derived: Arc<DerivedState>,
    },
    Damaged(LogFault),
}

impl Store {
    /// Opens a data directory and checks its content. Creates the directory if it is missing.
    ///
    /// `holder` names this process in the error that a second opener gets, for example "djdns serve". The
    /// notices are for the operator.
    ///
    /// # Errors
    /// [`StoreError::Locked`], [`StoreError::NewerFormat`], or a disk error. A damaged page or index is not an error.
    pub fn open(
        disk: Arc<dyn Disk>,
        dir: &Path,
        holder: &str,
        progress: &mut dyn FnMut(Progress),
    ) -> Result<(Store, Vec<Notice>), StoreError> {
        opening::open(disk, dir, holder, None, &mut || {}, progress)
    }

    /// Opens a data directory like [`Store::open`]. Calls `locked` when it has the lock, before it reads any page.
    ///
    /// `takes` gets each image that matches its log, and returns whether it can be used. The log is then not
    /// read yet, and the page cannot be read or changed until [`Store::check`] has read it.
    ///
    /// # Errors
    /// The same as for [`Store::open`].
    pub fn open_with(
        disk: Arc<dyn Disk>,
        dir: &Path,
        holder: &str,
        takes: Option<opening::ImageAcceptor>,
        locked: &mut dyn FnMut(),
        progress: &mut dyn FnMut(Progress),
    ) -> Result<(Store, Vec<Notice>), StoreError> {
        opening::open(disk, dir, holder, takes, locked, progress)
    }

    /// Reads and checks a log that [`Store::open_with`] has skipped. Does nothing for other pages.
    ///
    /// # Errors
    /// [`StoreError::NoSuchPage`], [`StoreError::Damaged`] with the first fault, or a disk error.
    pub fn check(
        &self,
        page: &Id,
        progress: &mut dyn FnMut(Progress),
    ) -> Result<Vec<Notice>, StoreError> {
        let owner = self.require_writer()?;
        let _one_at_a_time = lock(&owner.structure);
        match &*owner.page(page)? {
            PageLogState::Later(end) => {
                opening::check_deferred_log(&*self.disk, &self.dir, owner, page, *end, progress)
            }
            PageLogState::Sound { .. } => Ok(Vec::new()),
            PageLogState::Damaged(fault) => Err(fault.clone().into()),
        }
    }

    /// Opens a data directory for reading, also while a daemon uses it. Locks, repairs and indexes nothing.
    ///
    /// # Errors
    /// [`StoreError::NoStore`], [`StoreError::NewerFormat`], or a disk error.
    pub fn open_read_only(disk: Arc<dyn Disk>, dir: &Path) -> Result<Store, StoreError> {
        let pages = dir.join(PAGES_DIR);
        if !disk.exists(&pages).map_err(io_error_context("look for", &pages))? {
            return Err(StoreError::NoStore(dir.to_owned()));
        }
        migrate::check_format(&*disk, dir)?;
        Ok(Store { disk, dir: dir.to_owned(), owner: None, ledger: Mutex::default() })
    }

    /// The stored pages in order, including damaged ones.
    ///
    /// # Errors
    /// A disk error, if the store is open for reading only.
    pub fn pages(&self) -> Result<Vec<Id>, StoreError> {
        match &self.owner {
            Some(owner) => Ok(owner.pages().keys().copied().collect()),
            None => Ok(list_pages(&*self.disk, &self.dir)?.into_iter().flatten().collect()),
        }
    }

    /// Whether a page is stored, even if damaged. Always true if the store is open for reading only.
    pub fn has(&self, page: &Id) -> bool {
        self.owner.as_ref().is_none_or(|owner| owner.pages().contains_key(page))
    }

    /// Stores a new page with its first records, atomically and durably. `nonce` has to be random: it keeps
    /// record content from being mistaken for frames of the log.
    ///
    /// # Errors
    /// [`StoreError::PageExists`], [`StoreError::TooLarge`], [`StoreError::DiskFull`] and other disk errors.
    /// Nothing is stored then.
    pub fn found(
        &self,
        page: &Id,
        nonce: [u8; 8],
        records: impl IntoIterator<Item = Record>,
    ) -> Result<(), StoreError> {
        self.record_disk_full_status(self.try_create_log(page, nonce, records))
    }

    fn try_create_log(
        &self,
        page: &Id,
        nonce: [u8; 8],
        records: impl IntoIterator<Item = Record>,
    ) -> Result<(), StoreError> {
        let owner = self.require_writer()?;
        let _one_at_a_time = lock(&owner.structure);
        if owner.pages().contains_key(page) {
            return Err(StoreError::PageExists(*page));
        }
        let pages = self.dir.join(PAGES_DIR);
        let new = pages.join(format!("{NEW_PREFIX}{page}"));
        let founded = self.create_temporary_log(&new, FileHead { page: *page, nonce }, records);
        let (log, named) = founded
            .and_then(|founded| {
                self.disk
                    .rename(&new, &self.page_dir(page))
                    .map_err(io_error_context("rename", &new))?;
                Ok(founded)
            })
            .inspect_err(|_| self.discard_failed_write(&new))?;
        if let Err(error) = self.disk.sync_dir(&pages) {
            // The caller gets an error, so the page must not reappear.
            let _ = self.disk.remove(&self.page_dir(page));
            return Err(io_error_context("sync", &pages)(error));
        }
        let end = self.activate_log(owner, page, log);
        owner.with_index(|index| index.add(page, &named, &end));
        Ok(())
    }

    /// Appends records to a page as one change, atomically and durably. Does nothing without records.
    ///
    /// # Errors
    /// [`StoreError::NoSuchPage`], [`StoreError::TooLarge`], [`StoreError::DiskFull`] and other disk errors,
    /// [`StoreError::Poisoned`] or [`StoreError::Damaged`]. Nothing is changed then.
    pub fn append(&self, page: &Id, records: &[Record]) -> Result<(), StoreError> {
        let owner = self.require_writer()?;
        let found = owner.page(page)?;
        let mut log = found.lock_log()?;
        if records.is_empty() {
            return Ok(());
        }
        // The page may have been removed, and created again, while this call waited.
        if !Arc::ptr_eq(&owner.page(page)?, &found) {
            return Err(StoreError::NoSuchPage(*page));
        }
        let offset = log.end().offset;
        self.record_disk_full_status(log.append(&*self.disk, records))?;
        let end = log.end();
        found.acknowledged_bytes()?.store(end.offset, Ordering::Release);
        let named = (0u32..).zip(records).filter(|(_, record)| record.is_named());
        let spots: Vec<(Id, RecordLocation)> = named
            .map(|(position, record)| (record.id, RecordLocation { offset, position }))
            .collect();
        // Still under the log's mutex, so that the index does not skip a change.
        owner.with_index(|index| index.add(page, &spots, &end));
        Ok(())
    }

    /// Reads and checks the records of a page in order, and returns the position after the last. Concurrent
    /// appends are not included.
    ///
    /// # Errors
    /// [`StoreError::NoSuchPage`], or [`StoreError::Damaged`] after the records before the fault.
    pub fn read(
        &self,
        page: &Id,
        from: Cursor,
        visit: &mut dyn FnMut(Record),
    ) -> Result<Cursor, StoreError> {
        let mut scan = self.open_scan(page, SEQUENTIAL_READ_BYTES)?;
        scan.seek(from.0)?;
        read_records(&mut scan, |_, record| visit(record))?;
        Ok(Cursor(scan.position().offset))
    }

    /// Reads and checks one change of a page: its records, and the position after it. None at the end.
    ///
    /// # Errors
    /// As for [`Store::read`], also if there is no change at `from`.
    pub fn read_change(
        &self,
        page: &Id,
        from: Cursor,
    ) -> Result<Option<(Vec<Record>, Cursor)>, StoreError> {
        let mut scan = self.open_scan(page, POINT_READ_BYTES)?;
        scan.seek(from.0)?;
        let ScanStep::Frame { frame, .. } = scan.next_frame()? else { return Ok(None) };
        let records = FrameRecords::from_frame(frame).collect::<Result<Vec<Record>, _>>();
        let records = records.map_err(|_| scan.fault_at_position(FaultKind::Record))?;
        Ok(Some((records, Cursor(scan.position().offset))))
    }

    /// The first record of a page's log without a check of its checksum. It holds the genesis, which callers
    /// can verify on their own.
    pub fn first_unchecked(&self, page: &Id) -> Option<Record> {
        let path = self.log_path(page);
        LogScanner::open(&*self.disk, &path, page, SEQUENTIAL_READ_BYTES)
            .ok()?
            .read_first_record_unchecked()
    }

    /// Reads a page and checks every byte of it.
    ///
    /// # Errors
    /// [`StoreError::Damaged`] with the first fault, or [`StoreError::NoSuchPage`].
    pub fn verify(&self, page: &Id) -> Result<VerifiedLog, StoreError> {
        let mut scan = self.open_scan(page, SEQUENTIAL_READ_BYTES)?;
        let mut records = 0;
        read_records(&mut scan, |_, _| records += 1)?;
        let place = scan.position();
        Ok(VerifiedLog { changes: place.sequence, records, bytes: place.offset })
    }

    /// Finds a record by id and checks it against its log. If several have the id, returns one of them.
    /// Damaged pages are skipped.
    ///
    /// # Errors
    /// [`StoreError::Damaged`] if the log with the record has become unreadable.
    pub fn find(&self, id: &Id) -> Result<Option<Record>, StoreError> {
        if *id == Id::ZERO {
            return Ok(None);
        }
        let Some(spots) = self.query_index(|index| index.find(id)) else {
            return self.find_in_logs(id);
        };
        for (page, spot) in &spots {
            if let Some(record) = self.record_at(page, *spot, id) {
                return Ok(Some(record));
            }
        }
        if spots.is_empty() { Ok(None) } else { self.find_in_logs(id) }
    }

    /// Finds a record by id in one page and checks it against the log.
    ///
    /// # Errors
    /// [`StoreError::NoSuchPage`], or [`StoreError::Damaged`].
    pub fn find_in(&self, page: &Id, id: &Id) -> Result<Option<Record>, StoreError> {
        let spots = self.query_index(|index| index.find(id));
        let found = spots.as_ref().map(|spots| {
            let mut here = spots.iter().filter(|(of, _)| of == page);
            here.find_map(|(_, spot)| self.record_at(page, *spot, id))
        });
        match (found, spots.is_some_and(|spots| spots.iter().any(|(of, _)| of == page))) {
            (Some(Some(record)), _) => Ok(Some(record)),
            (Some(None), false) => Ok(None),
            // The index is missing or does not match the log.
            _ => {
                let mut found = None;
                self.read(page, Cursor::START, &mut |record| {
                    if record.id == *id && record.is_named() {
                        found = Some(record);
                    }
                })?;
                Ok(found)
            }
        }
    }

    /// The ids of named records that start with these hexadecimal digits, sorted and unique.
    ///
    /// # Errors
    /// [`StoreError::Damaged`] if the logs have to be read and one is damaged.
    pub fn ids_with_prefix(&self, prefix: &str) -> Result<Vec<Id>, StoreError> {
        if let Some(ids) = self.query_index(|index| index.ids_with_prefix(prefix)) {
            return Ok(ids);
        }
        let mut ids = BTreeSet::new();
        self.read_all(|record| {
            if record.is_named() && record.id.has_hex_prefix(prefix) {
                ids.insert(record.id);
            }
        })?;
        Ok(ids.into_iter().collect())
    }

    /// Size of a page's log in bytes, or `None` if the page is missing or damaged.
    pub fn bytes(&self, page: &Id) -> Option<u64> {
        let found = self.owner.as_ref()?.page(page).ok()?;
        let bytes = found.acknowledged_bytes().ok()?.load(Ordering::Acquire);
        Some(bytes)
    }

    /// The bytes of a page's log, image and checkpoint.
    pub fn disk_bytes(&self, page: &Id) -> u64 {
        let length = |name| self.disk.open(&self.page_dir(page).join(name), Access::Read)?.length();
        let caches =
            [IMAGE_FILE, checkpoint::CHECKPOINT_FILE].map(|name| length(name).unwrap_or(0));
        self.bytes(page).unwrap_or(0) + caches.iter().sum::<u64>()
    }

    /// The space that the index takes on the disk.
    pub fn index_bytes(&self) -> u64 {
        self.query_index(|index| Ok(index.disk_bytes())).unwrap_or(0)
    }

    /// Removes a page durably, even if it is damaged.
    ///
    /// # Errors
    /// [`StoreError::NoSuchPage`], or a disk error.
    pub fn forget(&self, page: &Id) -> Result<(), StoreError> {
        let owner = self.require_writer()?;
        let _one_at_a_time = lock(&owner.structure);
        // Windows does not rename the directory while an image is written in it.
        let _no_image = lock(&owner.images);
        let found = owner.page(page)?;
        // Waits for a running append. Later ones find the page removed.
        let _writing = found.lock_log().ok();
        let pages = self.dir.join(PAGES_DIR);
        let path = self.page_dir(page);
        let old = pages.join(format!("{OLD_PREFIX}{page}"));
        atomic_file::remove_if_exists(&*self.disk, &old)?;
        self.disk.rename(&path, &old).map_err(io_error_context("rename", &path))?;

        // A caller that has just seen the page must not add derived rows after they are removed.
        let no_reader = owner.swapping.write().unwrap_or_else(PoisonError::into_inner);
        owner.remove(page);
        drop(no_reader);
        owner.with_index(|index| index.remove_page(page));
        self.disk.sync_dir(&pages).map_err(io_error_context("sync", &pages))?;
        atomic_file::ignore_busy_error(
            self.disk.remove(&old).map_err(io_error_context("remove", &old)),
        )?;
        owner.is_full.store(false, Ordering::Relaxed);
        self.disk.sync_dir(&pages).map_err(io_error_context("sync", &pages))
    }

    /// Whether the last change of a page or of the anchors failed because the disk was full.
    pub fn is_full(&self) -> bool {
        self.owner.as_ref().is_some_and(|owner| owner.is_full.load(Ordering::Relaxed))
    }

    /// Whether the disk is full, even if no change has failed yet.
    pub fn has_no_free_space(&self) -> bool {
        self.disk.free(&self.dir).is_ok_and(|free| free < limits::DISK_FREE_BYTES_MIN)
    }

    fn record_disk_full_status<T>(&self, done: Result<T, StoreError>) -> Result<T, StoreError> {
        if let Some(owner) = &self.owner {
            match &done {
                Ok(_) => owner.is_full.store(false, Ordering::Relaxed),
                Err(StoreError::DiskFull { .. }) => owner.is_full.store(true, Ordering::Relaxed),
                Err(error) if read_only::is_read_only_error(error) => {
                    return Err(StoreError::ReadOnly);
                }
                Err(_) => {}
            }
        }
        done
    }

    pub(crate) fn require_writer(&self) -> Result<&WriterState, StoreError> {
        self.owner.as_ref().ok_or(StoreError::ReadOnly)
    }

    /// Frees the space of a failed write, for a full disk. Leftovers are removed at the next opening.
    fn discard_failed_write(&self, path: &Path) {
        let _ = self.disk.remove(path);
    }

    /// Makes a log that was renamed into place the log of its page. Returns its end.
    fn activate_log(&self, owner: &WriterState, page: &Id, log: WriteAheadLog) -> LogPosition {
        let log = log.with_path(self.log_path(page));
        let end = log.end();
        owner.insert(*page, PageLogState::from_intact_log(log));
        end
    }

    fn create_temporary_log(
        &self,
        new: &Path,
        head: FileHead,
        records: impl IntoIterator<Item = Record>,
    ) -> Result<(WriteAheadLog, Vec<(Id, RecordLocation)>), StoreError> {
        atomic_file::remove_if_exists(&*self.disk, new)?;
        self.disk.create_dir(new).map_err(io_error_context("create", new))?;
        let (log, named) = WriteAheadLog::create(&*self.disk, &new.join(LOG_FILE), head, records)?;
        log.save_verified(&*self.disk, new);
        self.disk.sync_dir(new).map_err(io_error_context("sync", new))?;
        Ok((log, named))
    }

    /// Opens the log of a page at its start. The owner of the lock reads only acknowledged bytes.
    fn open_scan(&self, page: &Id, chunk: usize) -> Result<LogScanner, StoreError> {
        let path = self.log_path(page);
        let Some(owner) = &self.owner else {
            if !self.disk.exists(&path).map_err(io_error_context("look for", &path))? {
                return Err(StoreError::NoSuchPage(*page));
            }
            return Ok(LogScanner::open(&*self.disk, &path, page, chunk)?);
        };
        let _same_log = owner.swapping.read().unwrap_or_else(PoisonError::into_inner);
        let found = owner.page(page)?;
        let end = found.acknowledged_bytes()?.load(Ordering::Acquire);
        let mut scan = LogScanner::open(&*self.disk, &path, page, chunk)?;
        scan.set_end(end)?;
        Ok(scan)
    }

    /// Runs a lookup in the index. Returns `None` if there is no working index.
    fn query_index<T>(
        &self,
        call: impl FnOnce(&RecordIndex) -> Result<T, IndexFault>,
    ) -> Option<T> {
        let owner = self.owner.as_ref()?;
        let _same_logs = owner.swapping.read().unwrap_or_else(PoisonError::into_inner);
        owner.with_index(call)
    }

    /// Reads the record at an index entry, if it has this id.
    fn record_at(&self, page: &Id, spot: RecordLocation, id: &Id) -> Option<Record> {
        let owner = self.owner.as_ref()?;
        let is_meant = |record: &Record| record.id == *id;
        let extent = lock(&owner.extents).get(page, spot);
        if let Some(extent) = extent {
            owner.page(page).ok()?.acknowledged_bytes().ok()?;
            let log = self.disk.open(&self.log_path(page), Access::Read).ok()?;
            if let Some(record) = extent.read_record(&*log, spot.offset).filter(is_meant) {
                return Some(record);
            }
        }
        let mut scan = self.open_scan(page, POINT_READ_BYTES).ok()?;
        scan.seek(spot.offset).ok()?;
        let ScanStep::Frame { frame, .. } = scan.next_frame().ok()? else { return None };
        if frame.len() > POINT_READ_BYTES {
            let extents = RecordExtent::from_frame(frame);
            lock(&owner.extents).insert(page, spot.offset, extents);
        }
        FrameRecords::from_frame(frame).nth(spot.position as usize)?.ok().filter(is_meant)
    }

    fn find_in_logs(&self, id: &Id) -> Result<Option<Record>, StoreError> {
        let mut found = None;
        self.read_all(|record| {
            if record.id == *id {
                found = Some(record);
            }
        })?;
        Ok(found)
    }

    /// Reads all pages that are not marked as damaged.
    fn read_all(&self, mut visit: impl FnMut(Record)) -> Result<(), StoreError> {
        for page in self.pages()? {
            let damaged = |found: Arc<PageLogState>| matches!(*found, PageLogState::Damaged(_));
            if self.owner.as_ref().is_some_and(|owner| owner.page(&page).is_ok_and(damaged)) {
                continue;
            }
            match self.read(&page, Cursor::START, &mut visit) {
                // The page was removed meanwhile.
                Err(StoreError::NoSuchPage(_)) => {}
                result => drop(result?),
            }
        }
        Ok(())
    }

    /// A directory in the data directory, which is created durably if it is missing.
    fn ensure_dir(&self, name: &str) -> Result<PathBuf, StoreError> {
        let dir = self.dir.join(name);
        if !self.disk.exists(&dir).map_err(io_error_context("look for", &dir))? {
            self.disk.create_dir(&dir).map_err(io_error_context("create", &dir))?;
            self.disk.sync_dir(&self.dir).map_err(io_error_context("sync", &self.dir))?;
        }
        Ok(dir)
    }

    fn page_dir(&self, page: &Id) -> PathBuf {
        self.dir.join(PAGES_DIR).join(page.to_string())
    }

    pub fn log_path(&self, page: &Id) -> PathBuf {
        self.page_dir(page).join(LOG_FILE)
    }
}

impl WriterState {
    fn pages(&self) -> std::sync::RwLockReadGuard<'_, BTreeMap<Id, Arc<PageLogState>>> {
        self.pages.read().unwrap_or_else(PoisonError::into_inner)
    }

    fn page(&self, page: &Id) -> Result<Arc<PageLogState>, StoreError> {
        self.pages().get(page).cloned().ok_or(StoreError::NoSuchPage(*page))
    }

    fn insert(&self, id: Id, page: PageLogState) {
        self.pages.write().unwrap_or_else(PoisonError::into_inner).insert(id, Arc::new(page));
    }

    fn remove(&self, id: &Id) {
        self.pages.write().unwrap_or_else(PoisonError::into_inner).remove(id);
    }

    /// Runs a call to the index. After an error the index is disabled until the next opening, which rebuilds
    /// it. Acknowledged data does not depend on it.
    fn with_index<T>(&self, call: impl FnOnce(&RecordIndex) -> Result<T, IndexFault>) -> Option<T> {
        let result = {
            let index = self.index.read().unwrap_or_else(PoisonError::into_inner);
            call(index.as_ref()?)
        };
        match result {
            Ok(value) => Some(value),
            Err(fault) => {
                tracing::warn!(
                    "the index failed: {fault}. Lookups scan all logs until djdns restarts"
                );
                *self.index.write().unwrap_or_else(PoisonError::into_inner) = None;
                None
            }
        }
    }
}

impl PageLogState {
    fn from_intact_log(log: WriteAheadLog) -> PageLogState {
        let acknowledged = AtomicU64::new(log.end().offset);
        PageLogState::Sound { log: Mutex::new(log), acknowledged, derived: Arc::default() }
    }

    /// The log and its acknowledged bytes, if the page is usable.
    fn require_usable(&self) -> Result<(&Mutex<WriteAheadLog>, &AtomicU64), StoreError> {
        match self {
            PageLogState::Sound { log, acknowledged, .. } => Ok((log, acknowledged)),
            PageLogState::Damaged(fault) => Err(fault.clone().into()),
            PageLogState::Later(_) => Err(StoreError::NotRead),
        }
    }

    /// Locks the log for a change.
    fn lock_log(&self) -> Result<MutexGuard<'_, WriteAheadLog>, StoreError> {
        Ok(lock(self.require_usable()?.0))
    }

    /// Acknowledged bytes of the log.
    fn acknowledged_bytes(&self) -> Result<&AtomicU64, StoreError> {
        Ok(self.require_usable()?.1)
    }
}

/// The pages below `dir`, with `None` for names that are not page ids.
fn list_pages(disk: &dyn Disk, dir: &Path) -> Result<Vec<Option<Id>>, StoreError> {
    let pages = dir.join(PAGES_DIR);
    let names = disk.list(&pages).map_err(io_error_context("list", &pages))?;
    Ok(names.iter().map(|name| parse_page_id(name)).collect())
}

fn parse_page_id(name: &str) -> Option<Id> {
    Id::from_hex(name).filter(|id| id.to_string() == name)
}

/// Reads records up to the end of the scan, with the offsets of their frames.
pub(crate) fn read_records(
    scan: &mut LogScanner,
    mut visit: impl FnMut(u64, Record),
) -> Result<(), LogFault> {
    loop {
        let before = scan.position();
        let ScanStep::Frame { offset, frame } = scan.next_frame()? else {
            return Ok(());
        };
        for record in FrameRecords::from_frame(frame) {
            let Ok(record) = record else {
                let what = FaultKind::Record;
                return Err(LogFault {
                    sequence: before.sequence,
                    offset,
                    ..scan.fault_at_position(what)
                });
            };
            visit(offset, record);
        }
    }
}

const PAGES_DIR: &str = "pages";
const LOG_FILE: &str = "log";
const IMAGE_FILE: &str = "image";
const INDEX_DIR: &str = "index";
const LOCK_FILE: &str = "lock";
/// Prefix of a page that is being created.
const NEW_PREFIX: &str = ".new-";
/// Prefix of a page that is being removed.
const OLD_PREFIX: &str = ".old-";

#[cfg(test)]
mod tests;
