//! Opens the store: locks it, removes leftovers, checks every log, and updates the index.

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
    sync::{Arc, Mutex, RwLock, atomic::AtomicBool},
};

use bytes::Bytes;
use djdns_base::id::Id;
use djdns_os::lock_file::{LockError, LockFile};

use super::{
    INDEX_DIR, LOCK_FILE, LOG_FILE, NEW_PREFIX, OLD_PREFIX, PAGES_DIR, PageLogState, Progress,
    Store, WriterState,
    atomic_file::{ignore_busy_error, is_busy, strip_temp_suffix},
    disk::Disk,
    files::{FileSpec, spare},
    frame::LogPosition,
    image,
    index::{IndexAge, IndexFault, RecordIndex},
    log::{self, RecordLocation, WriteAheadLog},
    migrate, parse_page_id,
    pinned_dir::{PinnedDir, PinnedDisk},
    read_only::{self, ReadOnlyDisk, ignore_read_only_error},
    report::{FaultKind, LogFault, Notice, StoreError, io_error_context},
    scan::{LogScanner, SEQUENTIAL_READ_BYTES, ScanStep},
    verified::VerifiedPrefix,
};
use crate::limits::LOG_VERIFY_MARK_INTERVAL_BYTES;

/// Index entries that are added in one batch during a rebuild (choice: a few hundred KiB).
const REBUILD_BATCH_ENTRIES: usize = 10_000;

/// Returns whether the image of a page can be used.
pub(crate) type ImageAcceptor<'a> = &'a mut dyn FnMut(&Id, Bytes) -> bool;

/// Implements [`Store::open`].
pub(super) fn open(
    disk: Arc<dyn Disk>,
    dir: &Path,
    holder: &str,
    mut takes: Option<ImageAcceptor>,
    locked: &mut dyn FnMut(),
    progress: &mut dyn FnMut(Progress),
) -> Result<(Store, Vec<Notice>), StoreError> {
    make_dirs(&*disk, dir)?;
    let is_read_only = read_only::is_read_only(&*disk, dir);
    let lock = match take_lock(&*disk, dir, holder) {
        // A read-only copy may have no lock file.
        Err(StoreError::Io { .. }) if is_read_only => None,
        lock => lock?,
    };
    migrate::check_format(&*disk, dir)?;

    let on_host = disk.on_host(dir).filter(|_| !is_read_only);
    let pinned = on_host.and_then(PinnedDir::new).map(Arc::new);
    let disk: Arc<dyn Disk> = match pinned.clone() {
        Some(dir) => Arc::new(PinnedDisk { disk, dir }),
        None if is_read_only => Arc::new(ReadOnlyDisk(disk)),
        None => disk,
    };

    let pages = dir.join(PAGES_DIR);
    make_dirs(&*disk, &pages)?;
    locked();
    let index_dir = disk.on_host(&dir.join(INDEX_DIR));
    let mut opening =
        StoreOpener { disk: &*disk, pages, notices: Vec::new(), reason: None, empty: None };
    ignore_read_only_error(ignore_busy_error(remove_temp_files(&*disk, dir)))?;
    if let Err(error) = spare::complete_write(&*disk, dir) {
        // The check of the files reports a file that stays damaged.
        tracing::debug!("cannot complete a write from the time when the disk was full: {error}");
    }
    let names = opening.clean_up_and_list_pages()?;
    let (index, known) = opening.read_index_positions(RecordIndex::open(index_dir.as_deref()));
    let mut found = BTreeMap::new();
    for page in names {
        let known = known.get(&page).copied();
        let dir = opening.pages.join(page.to_string());
        ignore_read_only_error(ignore_busy_error(log::remove_temp_file(&*disk, &dir)))?;
        ignore_read_only_error(ignore_busy_error(image::remove_temp_file(&*disk, &dir)))?;
        let taken = takes.as_deref_mut().and_then(|takes| {
            let (end, content) = image::load_matching_image(&*disk, &dir, &page, known)?;
            if takes(&page, content) {
                return Some(PageLogState::Later(end));
            }
            // Another version may have written it. Removing it frees space for a new one.
            let _ = image::remove(&*disk, &dir);
            None
        });
        let here = match taken {
            Some(later) => later,
            None => opening.open_page_log(&page, known, progress)?,
        };
        found.insert(page, here);
    }
    let index = opening.reconcile_index(index, index_dir.as_deref(), known, &found);
    let notices = opening.notices;
    let pages = found.into_iter().map(|(id, page)| (id, Arc::new(page))).collect();
    let owner = WriterState {
        _lock: lock,
        pinned,
        pages: RwLock::new(pages),
        index: RwLock::new(index),
        extents: Mutex::default(),
        structure: Mutex::new(()),
        images: Mutex::new(()),
        swapping: RwLock::new(()),
        is_full: AtomicBool::new(false),
    };
    let dir = dir.to_owned();
    let ledger = Mutex::default();
    Ok((Store { disk, dir, owner: Some(owner), ledger }, notices))
}

struct StoreOpener<'a> {
    disk: &'a dyn Disk,
    pages: PathBuf,
    notices: Vec<Notice>,
    /// Why the index has to be rebuilt, if it has to.
    reason: Option<String>,
    /// The index, if it has just been created. Closing and creating it again would keep 7 MB more in memory.
    empty: Option<RecordIndex>,
}

impl StoreOpener<'_> {
    /// Removes leftovers of interrupted changes, and returns the pages.
    fn clean_up_and_list_pages(&mut self) -> Result<Vec<Id>, StoreError> {
        let names = self.disk.list(&self.pages).map_err(io_error_context("list", &self.pages))?;
        let mut found = Vec::new();
        for name in names {
            let path = self.pages.join(&name);
            if let Some(page) = parse_page_id(&name) {
                found.push(page);
            } else if name.starts_with(NEW_PREFIX) || name.starts_with(OLD_PREFIX) {
                let removal = self.disk.remove(&path).map_err(io_error_context("remove", &path));
                if !removal.as_ref().is_err_and(is_busy) && ignore_read_only_error(removal)? {
                    self.notices.push(Notice::Leftover(path));
                }
            } else {
                self.notices.push(Notice::Stray(path));
            }
        }
        // Without the sync, the next opening could find and report the removed files again.
        self.disk.sync_dir(&self.pages).map_err(io_error_context("sync", &self.pages))?;
        Ok(found)
    }

    /// The positions that an opened index has, if it is usable.
    fn read_index_positions(
        &mut self,
        opened: Result<(RecordIndex, IndexAge), IndexFault>,
    ) -> (Option<RecordIndex>, BTreeMap<Id, LogPosition>) {
        match opened.and_then(|(index, age)| Ok((index.indexed_positions()?, index, age))) {
            Ok((_, index, IndexAge::New)) => {
                self.reason = Some("it was missing".to_owned());
                self.empty = Some(index);
            }
            Ok((known, index, IndexAge::Old)) => return (Some(index), known),
            Err(fault) => self.reason = Some(fault.to_string()),
        }
        (None, BTreeMap::new())
    }

    /// Checks a page's log and removes an unfinished last write.
    fn open_page_log(
        &mut self,
        page: &Id,
        known: Option<LogPosition>,
        progress: &mut dyn FnMut(Progress),
    ) -> Result<PageLogState, StoreError> {
        let dir = self.pages.join(page.to_string());
        let (found, passes) =
            check_log(self.disk, &dir, page, (known, known), &mut self.notices, progress)?;
        if !passes {
            self.reason = Some(format!("the old index did not match the log of page {page}"));
        }
        Ok(found)
    }

    /// Updates the index to match the logs, or rebuilds it.
    fn reconcile_index(
        &mut self,
        index: Option<RecordIndex>,
        index_dir: Option<&Path>,
        known: BTreeMap<Id, LogPosition>,
        found: &BTreeMap<Id, PageLogState>,
    ) -> Option<RecordIndex> {
        if let (Some(index), None) = (index, &self.reason) {
            match self.update_index(&index, &known, found) {
                Ok(()) => return Some(index),
                Err(fault) => self.reason = Some(fault.to_string()),
            }
        }
        let reason = self.reason.take().unwrap_or_default();
        match self.rebuild_index(index_dir, found) {
            Ok(index) => {
                // The notice would be useless for a new store, and for an index in memory.
                if !found.is_empty() && index_dir.is_some() {
                    self.notices.push(Notice::IndexRebuilt { reason });
                }
                Some(index)
            }
            Err(fault) => {
                self.notices.push(Notice::NoIndex { reason: fault.to_string() });
                None
            }
        }
    }

    fn rebuild_index(
        &mut self,
        dir: Option<&Path>,
        found: &BTreeMap<Id, PageLogState>,
    ) -> Result<RecordIndex, IndexFault> {
        let index = match self.empty.take() {
            Some(index) => index,
            None => {
                RecordIndex::delete(dir)?;
                RecordIndex::open(dir)?.0
            }
        };
        self.update_index(&index, &BTreeMap::new(), found)?;
        Ok(index)
    }

    /// Adds missing changes to the index, and drops pages that are no longer stored.
    fn update_index(
        &mut self,
        index: &RecordIndex,
        known: &BTreeMap<Id, LogPosition>,
        found: &BTreeMap<Id, PageLogState>,
    ) -> Result<(), IndexFault> {
        for page in known.keys().filter(|page| !found.contains_key(page)) {
            index.remove_page(page)?;
            self.notices.push(Notice::PageGone(*page));
        }
        index.remove_stray_rows(&|page| found.contains_key(page))?;
        for (id, page) in found {
            let Some(end) = page.lock_log().ok().map(|log| log.end()) else {
                continue;
            };
            let known = known.get(id).filter(|_| !index.is_memory_only(id));
            let from = known.map_or(0, |place| place.offset);
            if from < end.offset {
                let path = self.pages.join(id.to_string()).join(LOG_FILE);
                index_page(self.disk, &path, index, id, from, end)?;
            }
        }
        Ok(())
    }
}

/// Implements [`Store::check`].
pub(super) fn check_deferred_log(
    disk: &dyn Disk,
    dir: &Path,
    owner: &WriterState,
    page: &Id,
    end: LogPosition,
    progress: &mut dyn FnMut(Progress),
) -> Result<Vec<Notice>, StoreError> {
    let dir = dir.join(PAGES_DIR).join(page.to_string());
    let known =
        owner.with_index(|index| Ok(index.indexed_positions()?.get(page).copied())).flatten();
    let mut notices = Vec::new();
    let places = (known, Some(end));
    let (found, passes) = check_log(disk, &dir, page, places, &mut notices, progress)?;
    let end = found.lock_log().map(|log| log.end());
    owner.insert(*page, found);
    let end = end?;
    let is_short = owner.with_index(|index| Ok(index.is_memory_only(page))) == Some(true);
    let from = known.filter(|_| passes && !is_short).map_or(0, |place| place.offset);
    if from < end.offset {
        owner.with_index(|index| {
            if !passes {
                index.remove_page(page)?;
            }
            index_page(disk, &dir.join(LOG_FILE), index, page, from, end)
        });
    }
    Ok(notices)
}

/// Checks the log in a page's directory and removes an unfinished last write.
///
/// `known` is the position up to which the page is indexed. The result says whether it is a position of the
/// log, and is true for a damaged log. Everything before `acknowledged` was acknowledged.
fn check_log(
    disk: &dyn Disk,
    dir: &Path,
    page: &Id,
    (known, acknowledged): (Option<LogPosition>, Option<LogPosition>),
    notices: &mut Vec<Notice>,
    progress: &mut dyn FnMut(Progress),
) -> Result<(PageLogState, bool), StoreError> {
    let path = dir.join(LOG_FILE);
    let mut damaged = |fault: LogFault| {
        notices.push(Notice::Damaged { page: *page, fault: fault.clone() });
        // Damaged pages answer no queries. If the removal fails, the next opening repeats it.
        let _ = image::remove(disk, dir);
        Ok((PageLogState::Damaged(fault), true))
    };
    let (log, opened) = match WriteAheadLog::open(
        disk,
        &path,
        page,
        known,
        VerifiedPrefix::read(disk, dir),
        progress,
    ) {
        Ok(found) => found,
        Err(fault) => return damaged(fault),
    };
    let LogPosition { offset, sequence, .. } = log.end();
    if opened.torn_bytes > 0 {
        // Index and images contain acknowledged changes only, so losing one means damage.
        if acknowledged.is_some_and(|known| known.offset > offset) {
            let what = FaultKind::AcknowledgedLost;
            return damaged(LogFault { path, offset, sequence, what });
        }
        if ignore_read_only_error(log.truncate_to_end(disk))? {
            notices.push(Notice::TornTail { page: *page, offset, bytes: opened.torn_bytes });
        }
    }
    if opened.hashed_bytes >= LOG_VERIFY_MARK_INTERVAL_BYTES {
        // If this fails, the next opening only takes longer.
        let _ = opened.verified.write(disk, dir);
    }
    Ok((PageLogState::from_intact_log(log), opened.passes))
}

/// Adds the records of a log from an offset to its end.
fn index_page(
    disk: &dyn Disk,
    path: &Path,
    index: &RecordIndex,
    page: &Id,
    from: u64,
    end: LogPosition,
) -> Result<(), IndexFault> {
    let mut scan = LogScanner::open(disk, path, page, SEQUENTIAL_READ_BYTES)?;
    scan.set_end(end.offset)?;
    scan.seek(from)?;
    let mut spots: Vec<(Id, RecordLocation)> = Vec::new();
    while let ScanStep::Frame { offset, frame } = scan.next_frame()? {
        spots.extend(log::locate_named_records(offset, frame));
        if spots.len() >= REBUILD_BATCH_ENTRIES {
            index.add(page, &spots, &scan.position())?;
            spots.clear();
        }
    }
    index.add(page, &spots, &scan.position())
}

/// Removes the temporary files of interrupted writes.
fn remove_temp_files(disk: &dyn Disk, dir: &Path) -> Result<(), StoreError> {
    let is_ours = |name: &String| strip_temp_suffix(name).and_then(FileSpec::for_path).is_some();
    for name in disk.list(dir).map_err(io_error_context("list", dir))?.into_iter().filter(is_ours) {
        let new = dir.join(name);
        disk.remove(&new).map_err(io_error_context("remove", &new))?;
    }
    Ok(())
}

fn take_lock(disk: &dyn Disk, dir: &Path, holder: &str) -> Result<Option<LockFile>, StoreError> {
    let Some(path) = disk.on_host(&dir.join(LOCK_FILE)) else {
        return Ok(None);
    };
    match LockFile::acquire(&path, holder) {
        Ok(lock) => Ok(Some(lock)),
        Err(LockError::Held(holder)) => Err(StoreError::Locked { dir: dir.to_owned(), holder }),
        Err(LockError::Io(error)) => Err(io_error_context("lock", &path)(error)),
    }
}

/// Creates a directory and its missing parents, durably.
fn make_dirs(disk: &dyn Disk, dir: &Path) -> Result<(), StoreError> {
    if disk.exists(dir).map_err(io_error_context("look for", dir))? {
        return Ok(());
    }
    // The parent of a bare name is an empty path.
    let parent = dir.parent().filter(|parent| !parent.as_os_str().is_empty());
    let parent = parent.unwrap_or(Path::new("."));
    make_dirs(disk, parent)?;
    disk.create_dir(dir).map_err(io_error_context("create", dir))?;
    disk.sync_dir(parent).map_err(io_error_context("sync", parent))
}
