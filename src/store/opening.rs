//! Opens the store: locks it, removes leftovers, checks every log, and updates the index.

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
    sync::{Arc, Mutex, RwLock, atomic::AtomicBool},
};

use bytes::Bytes;

use super::{
    INDEX, LOCK, LOG, NEW_PREFIX, OLD_PREFIX, Owner, PAGES, Page, Progress, Store,
    atomic_file::{is_busy, unless_busy},
    disk::Disk,
    frame::LogPosition,
    image,
    index::{Age, Index, IndexFault},
    lock::{Lock, LockError},
    log::{self, Log, Spot},
    page_of,
    pinned_dir::{PinnedDir, PinnedDisk},
    read_only::{self, ReadOnlyDisk, optional},
    report::{FaultKind, LogFault, Notice, StoreError, failed},
    scan::{CHUNK_STREAM, Scan, Step},
    state_files,
    verified::Verified,
};
use crate::{id::Id, limits::LOG_VERIFIED_GROWTH_BYTES};

/// Index entries that are added in one batch during a rebuild (choice: a few hundred KiB).
const REBUILD_SPOTS: usize = 10_000;

/// Returns whether the image of a page can be used.
pub(crate) type Takes<'a> = &'a mut dyn FnMut(&Id, Bytes) -> bool;

/// Implements [`Store::open`].
pub(super) fn open(
    disk: Arc<dyn Disk>,
    dir: &Path,
    holder: &str,
    mut takes: Option<Takes>,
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

    let on_host = disk.on_host(dir).filter(|_| !is_read_only);
    let pinned = on_host.and_then(PinnedDir::at).map(Arc::new);
    let disk: Arc<dyn Disk> = match pinned.clone() {
        Some(dir) => Arc::new(PinnedDisk { disk, dir }),
        None if is_read_only => Arc::new(ReadOnlyDisk(disk)),
        None => disk,
    };

    let pages = dir.join(PAGES);
    make_dirs(&*disk, &pages)?;
    locked();
    let index_dir = disk.on_host(&dir.join(INDEX));
    let mut opening =
        Opening { disk: &*disk, pages, notices: Vec::new(), reason: None, empty: None };
    optional(unless_busy(state_files::tidy(&*disk, dir)))?;
    let names = opening.tidy()?;
    let (index, known) = opening.known(Index::open(index_dir.as_deref()));
    let mut found = BTreeMap::new();
    for page in names {
        let known = known.get(&page).copied();
        let dir = opening.pages.join(page.to_string());
        optional(unless_busy(log::tidy(&*disk, &dir)))?;
        optional(unless_busy(image::tidy(&*disk, &dir)))?;
        let taken = takes.as_deref_mut().and_then(|takes| {
            let (end, content) = image::of_log(&*disk, &dir, &page, known)?;
            if takes(&page, content) {
                return Some(Page::Later(end));
            }
            // Another version may have written it. Removing it frees space for a new one.
            let _ = image::remove(&*disk, &dir);
            None
        });
        let here = match taken {
            Some(later) => later,
            None => opening.page(&page, known, progress)?,
        };
        found.insert(page, here);
    }
    let index = opening.agree(index, index_dir.as_deref(), known, &found);
    let notices = opening.notices;
    let pages = found.into_iter().map(|(id, page)| (id, Arc::new(page))).collect();
    let owner = Owner {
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

struct Opening<'a> {
    disk: &'a dyn Disk,
    pages: PathBuf,
    notices: Vec<Notice>,
    /// Why the index has to be rebuilt, if it has to.
    reason: Option<String>,
    /// The index, if it has just been created. Closing and creating it again would keep 7 MB more in memory.
    empty: Option<Index>,
}

impl Opening<'_> {
    /// Removes leftovers of interrupted changes, and returns the pages.
    fn tidy(&mut self) -> Result<Vec<Id>, StoreError> {
        let names = self.disk.list(&self.pages).map_err(failed("list", &self.pages))?;
        let mut found = Vec::new();
        for name in names {
            let path = self.pages.join(&name);
            if let Some(page) = page_of(&name) {
                found.push(page);
            } else if name.starts_with(NEW_PREFIX) || name.starts_with(OLD_PREFIX) {
                let removal = self.disk.remove(&path).map_err(failed("remove", &path));
                if !removal.as_ref().is_err_and(is_busy) && optional(removal)? {
                    self.notices.push(Notice::Leftover(path));
                }
            } else {
                self.notices.push(Notice::Stray(path));
            }
        }
        // Without the sync, the next opening could find and report the removed files again.
        self.disk.sync_dir(&self.pages).map_err(failed("sync", &self.pages))?;
        Ok(found)
    }

    /// The positions that an opened index has, if it is usable.
    fn known(
        &mut self,
        opened: Result<(Index, Age), IndexFault>,
    ) -> (Option<Index>, BTreeMap<Id, LogPosition>) {
        match opened.and_then(|(index, age)| Ok((index.places()?, index, age))) {
            Ok((_, index, Age::New)) => {
                self.reason = Some("it was missing".to_owned());
                self.empty = Some(index);
            }
            Ok((known, index, Age::Old)) => return (Some(index), known),
            Err(fault) => self.reason = Some(fault.to_string()),
        }
        (None, BTreeMap::new())
    }

    /// Checks a page's log and removes an unfinished last write.
    fn page(
        &mut self,
        page: &Id,
        known: Option<LogPosition>,
        progress: &mut dyn FnMut(Progress),
    ) -> Result<Page, StoreError> {
        let dir = self.pages.join(page.to_string());
        let (found, passes) =
            check_log(self.disk, &dir, page, (known, known), &mut self.notices, progress)?;
        if !passes {
            self.reason = Some(format!("the old index did not match the log of page {page}"));
        }
        Ok(found)
    }

    /// Updates the index to match the logs, or rebuilds it.
    fn agree(
        &mut self,
        index: Option<Index>,
        index_dir: Option<&Path>,
        known: BTreeMap<Id, LogPosition>,
        found: &BTreeMap<Id, Page>,
    ) -> Option<Index> {
        if let (Some(index), None) = (index, &self.reason) {
            match self.catch_up(&index, &known, found) {
                Ok(()) => return Some(index),
                Err(fault) => self.reason = Some(fault.to_string()),
            }
        }
        let reason = self.reason.take().unwrap_or_default();
        match self.rebuild(index_dir, found) {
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

    fn rebuild(
        &mut self,
        dir: Option<&Path>,
        found: &BTreeMap<Id, Page>,
    ) -> Result<Index, IndexFault> {
        let index = match self.empty.take() {
            Some(index) => index,
            None => {
                Index::delete(dir)?;
                Index::open(dir)?.0
            }
        };
        self.catch_up(&index, &BTreeMap::new(), found)?;
        Ok(index)
    }

    /// Adds missing changes to the index, and drops pages that are no longer stored.
    fn catch_up(
        &mut self,
        index: &Index,
        known: &BTreeMap<Id, LogPosition>,
        found: &BTreeMap<Id, Page>,
    ) -> Result<(), IndexFault> {
        for page in known.keys().filter(|page| !found.contains_key(page)) {
            index.forget(page)?;
            self.notices.push(Notice::PageGone(*page));
        }
        for (id, page) in found {
            let Some(end) = page.log().ok().map(|log| log.end()) else {
                continue;
            };
            let known = known.get(id).filter(|_| !index.is_short(id));
            let from = known.map_or(0, |place| place.offset);
            if from < end.offset {
                let path = self.pages.join(id.to_string()).join(LOG);
                index_page(self.disk, &path, index, id, from, end)?;
            }
        }
        Ok(())
    }
}

/// Implements [`Store::check`].
pub(super) fn check_later(
    disk: &dyn Disk,
    dir: &Path,
    owner: &Owner,
    page: &Id,
    end: LogPosition,
    progress: &mut dyn FnMut(Progress),
) -> Result<Vec<Notice>, StoreError> {
    let dir = dir.join(PAGES).join(page.to_string());
    let known = owner.with_index(|index| Ok(index.places()?.get(page).copied())).flatten();
    let mut notices = Vec::new();
    let places = (known, Some(end));
    let (found, passes) = check_log(disk, &dir, page, places, &mut notices, progress)?;
    let end = found.log().map(|log| log.end());
    owner.insert(*page, found);
    let end = end?;
    let is_short = owner.with_index(|index| Ok(index.is_short(page))) == Some(true);
    let from = known.filter(|_| passes && !is_short).map_or(0, |place| place.offset);
    if from < end.offset {
        owner.with_index(|index| {
            if !passes {
                index.forget(page)?;
            }
            index_page(disk, &dir.join(LOG), index, page, from, end)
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
) -> Result<(Page, bool), StoreError> {
    let path = dir.join(LOG);
    let mut damaged = |fault: LogFault| {
        notices.push(Notice::Damaged { page: *page, fault: fault.clone() });
        // Damaged pages answer no queries. If the removal fails, the next opening repeats it.
        let _ = image::remove(disk, dir);
        Ok((Page::Damaged(fault), true))
    };
    let (log, opened) =
        match Log::open(disk, &path, page, known, Verified::read(disk, dir), progress) {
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
        if optional(log.cut(disk))? {
            notices.push(Notice::TornTail { page: *page, offset, bytes: opened.torn_bytes });
        }
    }
    if opened.hashed_bytes >= LOG_VERIFIED_GROWTH_BYTES {
        // If this fails, the next opening only takes longer.
        let _ = opened.verified.write(disk, dir);
    }
    Ok((Page::sound(log), opened.passes))
}

/// Adds the records of a log from an offset to its end.
fn index_page(
    disk: &dyn Disk,
    path: &Path,
    index: &Index,
    page: &Id,
    from: u64,
    end: LogPosition,
) -> Result<(), IndexFault> {
    let mut scan = Scan::open(disk, path, page, CHUNK_STREAM)?;
    scan.limit(end.offset)?;
    scan.seek(from)?;
    let mut spots: Vec<(Id, Spot)> = Vec::new();
    while let Step::Frame { offset, frame } = scan.step()? {
        spots.extend(log::named(offset, frame));
        if spots.len() >= REBUILD_SPOTS {
            index.add(page, &spots, &scan.place())?;
            spots.clear();
        }
    }
    index.add(page, &spots, &scan.place())
}

fn take_lock(disk: &dyn Disk, dir: &Path, holder: &str) -> Result<Option<Lock>, StoreError> {
    let Some(path) = disk.on_host(&dir.join(LOCK)) else {
        return Ok(None);
    };
    match Lock::take(&path, holder) {
        Ok(lock) => Ok(Some(lock)),
        Err(LockError::Held(holder)) => Err(StoreError::Locked { dir: dir.to_owned(), holder }),
        Err(LockError::Io(error)) => Err(failed("lock", &path)(error)),
    }
}

/// Creates a directory and its missing parents, durably.
fn make_dirs(disk: &dyn Disk, dir: &Path) -> Result<(), StoreError> {
    if disk.exists(dir).map_err(failed("look for", dir))? {
        return Ok(());
    }
    // The parent of a bare name is an empty path.
    let parent = dir.parent().filter(|parent| !parent.as_os_str().is_empty());
    let parent = parent.unwrap_or(Path::new("."));
    make_dirs(disk, parent)?;
    disk.create_dir(dir).map_err(failed("create", dir))?;
    disk.sync_dir(parent).map_err(failed("sync", parent))
}
