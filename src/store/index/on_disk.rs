//! The index as a sled database.
//!
//! sled 0.34.7 panics on some kinds of damage. Such a panic becomes an [`IndexFault`].
//!
//! Its first read or write of the file starts seven threads that never end, and that wake every second to look for work.
//! They are also notified of work, so these timeouts have no purpose. Every call that may start such threads runs with a
//! long timer slack, which the threads inherit.
//!
//! sled's own flushing thread is off, because it syncs the file at each turn, also without a write. It would compact the file
//! too, but so do the writes: whenever sled rewrites a node of the tree, it moves another node out of a sparse segment.

pub(super) mod derived;

use std::{
    collections::{BTreeMap, BTreeSet},
    fs, io,
    panic::{AssertUnwindSafe, catch_unwind},
    path::Path,
    sync::atomic::{AtomicU64, Ordering},
    time::Duration,
};

use djdns_base::id::Id;
use djdns_os::{file_system, permissions, runtime::panic_message, scheduling::TimerSlack};

use super::{IndexAge, IndexFault, flusher::Flusher};
use crate::{
    frame::{LogPosition, POSITION_BYTES},
    log::RecordLocation,
};

/// An open database.
pub(crate) struct SledIndex {
    flusher: Flusher,
    /// Keeps the database open as long as its trees.
    db: sled::Db,
    /// `record id | page id` -> location. The page id is in the key, because two pages can have the same
    /// statement.
    spots: sled::Tree,
    /// `page id` -> the position up to which its log is indexed, and [`SHORTENED_MARK`] if it has no rows in `spots`.
    places: sled::Tree,
    /// `page id | key` -> the value of a derived row.
    derived: sled::Tree,
    /// Calls of [`SledIndex::add`] so far.
    additions: AtomicU64,
}

/// The value of [`FORMAT_KEY`]. An index with another format is deleted.
const FORMAT_VERSION: &[u8] = b"djdns index 1";
const FORMAT_KEY: &[u8] = b"format";
/// Follows the position of a shortened log.
const SHORTENED_MARK: &[u8] = b"s";
/// sled's page cache in bytes, of which it takes several times as much memory. Keys are hashes, so additions fill any cache
/// and rarely hit it. The system caches the file anyway.
const CACHE_BYTES: u64 = 2 * 1024 * 1024;
/// The time from a write to its flush. Lost writes are added again from the logs.
const FLUSH_DELAY: Duration = Duration::from_secs(2);
/// How late the timeouts of sled's threads may end.
const TIMER_SLACK: Duration = Duration::from_secs(120);
/// So many additions are written immediately, because a command exits before the first flush. Later additions wait for the
/// flush, which saves a daemon two writes for each change.
const IMMEDIATE_WRITES_MAX: u64 = 64;
/// How often, and for how long each time, to wait for another sled instance to close.
const LOCK_TRIES: usize = 200;
const LOCK_PAUSE: Duration = Duration::from_millis(10);

/// Opens sled, and waits if another instance still has the database. This process holds the lock of the data
/// directory, so it can only be an instance whose threads are shutting down.
fn open_waiting_for_lock(config: &sled::Config) -> sled::Result<sled::Db> {
    for _ in 0..LOCK_TRIES {
        match with_timer_slack(|| config.open()) {
            // sled gives a taken lock this kind, which no error of the system has.
            Err(sled::Error::Io(error)) if error.kind() == io::ErrorKind::Other => {
                std::thread::park_timeout(LOCK_PAUSE);
            }
            opened => return opened,
        }
    }
    with_timer_slack(|| config.open())
}

fn with_timer_slack<T>(call: impl FnOnce() -> T) -> T {
    let _slack = TimerSlack::set(TIMER_SLACK);
    call()
}

/// The flusher that makes writes durable.
fn create_flusher(db: &sled::Db, dir: &Path) -> Flusher {
    let file = dir.join("db");
    let db = db.clone();
    let flush = move || {
        // sled keeps an error, and returns it from the next call.
        let _ = catch_sled_panic(|| with_timer_slack(|| db.flush()));
        // On Linux, `flush` syncs neither the length of the file nor the disk's cache.
        let _ = fs::File::options().write(true).open(&file).and_then(|file| file.sync_all());
    };
    Flusher::new(FLUSH_DELAY, Box::new(flush))
}

impl SledIndex {
    /// Opens the index in `dir`, or creates it.
    ///
    /// # Errors
    /// [`IndexFault`] if it is unusable. Call [`SledIndex::delete`] and open it again.
    pub(crate) fn open(dir: &Path) -> Result<(SledIndex, IndexAge), IndexFault> {
        // sled's files are world-readable, and have the ids of pages. FAT has no modes, and sled reports any other failure.
        let _ = permissions::create_private_dir(dir);
        if dir.is_dir() {
            let _ = permissions::make_dir_private(dir);
        }

        catch_sled_panic(|| {
            let config =
                sled::Config::default().path(dir).cache_capacity(CACHE_BYTES).flush_every_ms(None);
            let db = open_waiting_for_lock(&config)?;
            let flusher = create_flusher(&db, dir);
            let slack = TimerSlack::set(TIMER_SLACK);
            let spots = db.open_tree("spots")?;
            let places = db.open_tree("places")?;
            let derived = db.open_tree("derived")?;
            let age = match db.get(FORMAT_KEY)? {
                Some(format) if format == FORMAT_VERSION => IndexAge::Old,
                Some(_) => return Err(unsupported_error("it has another format")),
                None if !spots.is_empty() || !places.is_empty() => {
                    return Err(unsupported_error("it has no format"));
                }
                None => {
                    db.insert(FORMAT_KEY, FORMAT_VERSION)?;
                    IndexAge::New
                }
            };
            let additions = AtomicU64::new(0);
            // The flusher's thread must not inherit the slack.
            drop(slack);
            if age == IndexAge::New {
                flusher.schedule_flush();
            }
            Ok((SledIndex { flusher, db, spots, places, derived, additions }, age))
        })
    }

    /// Deletes the index, if there is one.
    pub(crate) fn delete(dir: &Path) -> io::Result<()> {
        match file_system::retry_while_busy(dir, || fs::remove_dir_all(dir)) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            result => result,
        }
    }

    /// The size of its files.
    pub(crate) fn disk_bytes(&self) -> u64 {
        self.db.size_on_disk().unwrap_or(0)
    }

    /// The position up to which each page is indexed.
    pub(crate) fn indexed_positions(&self) -> Result<BTreeMap<Id, LogPosition>, IndexFault> {
        catch_sled_panic(|| {
            let rows = self.places.iter().map(|row| {
                let (page, place) = row?;
                decode_page_key(&page)
                    .zip(place.get(..POSITION_BYTES).and_then(LogPosition::decode))
                    .ok_or_else(|| unsupported_error("an index entry has an invalid log position"))
            });
            rows.collect()
        })
    }

    /// The pages that have only a position here.
    pub(crate) fn shortened_log_pages(&self) -> Result<BTreeSet<Id>, IndexFault> {
        catch_sled_panic(|| {
            let mut pages = BTreeSet::new();
            for row in &self.places {
                let (page, place) = row?;
                if place.get(POSITION_BYTES..) == Some(SHORTENED_MARK) {
                    pages.extend(decode_page_key(&page));
                }
            }
            Ok(pages)
        })
    }

    /// Sets or removes the position of a shortened log.
    pub(crate) fn set_shortened_log_position(
        &self,
        page: &Id,
        end: Option<&LogPosition>,
    ) -> Result<(), IndexFault> {
        self.write_and_schedule_flush(&|| match end {
            Some(end) => {
                let place = [&end.encode()[..], SHORTENED_MARK].concat();
                self.places.insert(page.as_bytes(), place).map(drop)
            }
            None => self.places.remove(page.as_bytes()).map(drop),
        })
    }

    /// Adds records of `page`, whose log is then indexed up to `end`.
    pub(crate) fn add(
        &self,
        page: &Id,
        spots: &[(Id, RecordLocation)],
        end: &LogPosition,
    ) -> Result<(), IndexFault> {
        self.write_and_schedule_flush(&|| {
            for (id, spot) in spots {
                self.spots.insert(location_key(id, page), &encode_location(spot)[..])?;
            }
            // Written last: after a crash in between, the same records are added again.
            let place = end.encode();
            if self.additions.fetch_add(1, Ordering::Relaxed) < IMMEDIATE_WRITES_MAX {
                // sled writes a batch, and everything before it, to its file immediately.
                let mut batch = sled::Batch::default();
                batch.insert(page.as_bytes(), &place[..]);
                self.places.apply_batch(batch)?;
            } else {
                self.places.insert(page.as_bytes(), &place[..])?;
            }
            Ok(())
        })
    }

    /// Possible locations of a record, sorted by page id.
    pub(crate) fn find(&self, id: &Id) -> Result<Vec<(Id, RecordLocation)>, IndexFault> {
        catch_sled_panic(|| {
            let rows = self.spots.scan_prefix(id.as_bytes()).map(|row| {
                let (key, spot) = row?;
                let page = key.get(32..).and_then(decode_page_key);
                page.zip(decode_location(&spot))
                    .ok_or_else(|| unsupported_error("an index entry has an invalid log location"))
            });
            rows.collect()
        })
    }

    /// The ids that start with these hexadecimal digits, sorted and unique.
    pub(crate) fn ids_with_prefix(&self, prefix: &str) -> Result<Vec<Id>, IndexFault> {
        let whole_bytes = prefix.to_ascii_lowercase();
        let whole_bytes = whole_bytes.get(..prefix.len() / 2 * 2).unwrap_or_default();
        let Ok(bytes) = data_encoding::HEXLOWER.decode(whole_bytes.as_bytes()) else {
            return Ok(Vec::new());
        };
        catch_sled_panic(|| {
            let mut ids = Vec::new();
            for row in self.spots.scan_prefix(&bytes) {
                let id = row?.0.get(..32).and_then(decode_page_key);
                let id =
                    id.ok_or_else(|| unsupported_error("an index entry has an invalid key"))?;
                if id.has_hex_prefix(prefix) && ids.last() != Some(&id) {
                    ids.push(id);
                }
            }
            Ok(ids)
        })
    }

    /// Removes a page. This scans the whole index, which is acceptable because removals are rare.
    pub(crate) fn remove_page(&self, page: &Id) -> Result<(), IndexFault> {
        self.remove_derived(page)?;
        self.write_and_schedule_flush(&|| {
            // Removed first: after a crash in between, the page is indexed again from its start.
            self.places.remove(page.as_bytes())?;
            for row in &self.spots {
                let (key, _) = row?;
                if key.get(32..) == Some(page.as_bytes()) {
                    self.spots.remove(key)?;
                }
            }

            // If the process ends before the next flush, its next start would report the page's log as missing.
            self.places.flush().map(drop)
        })
    }

    /// Runs a call that writes, and schedules the flush.
    fn write_and_schedule_flush(
        &self,
        call: &dyn Fn() -> sled::Result<()>,
    ) -> Result<(), IndexFault> {
        let written = catch_sled_panic(|| with_timer_slack(call));
        self.flusher.schedule_flush();
        written
    }
}

/// Runs a call to sled, and turns panics into faults.
fn catch_sled_panic<T>(call: impl FnOnce() -> Result<T, sled::Error>) -> Result<T, IndexFault> {
    // After any fault the database is dropped, so a panic leaves no inconsistent state in use.
    match catch_unwind(AssertUnwindSafe(call)) {
        Ok(result) => result.map_err(|error| IndexFault(error.to_string())),
        Err(panic) => Err(IndexFault(format!("sled panicked: {}", panic_message(&*panic)))),
    }
}

fn unsupported_error(what: &str) -> sled::Error {
    sled::Error::Unsupported(what.to_owned())
}

fn decode_page_key(bytes: &[u8]) -> Option<Id> {
    bytes.try_into().ok().map(Id::from_bytes)
}

fn location_key(id: &Id, page: &Id) -> [u8; 64] {
    let mut key = [0; 64];
    key[..32].copy_from_slice(id.as_bytes());
    key[32..].copy_from_slice(page.as_bytes());
    key
}

fn encode_location(spot: &RecordLocation) -> [u8; 12] {
    let mut bytes = [0; 12];
    bytes[..8].copy_from_slice(&spot.offset.to_be_bytes());
    bytes[8..].copy_from_slice(&spot.position.to_be_bytes());
    bytes
}

fn decode_location(bytes: &[u8]) -> Option<RecordLocation> {
    let (offset, position) = bytes.split_first_chunk()?;
    let position = u32::from_be_bytes(position.try_into().ok()?);
    Some(RecordLocation { offset: u64::from_be_bytes(*offset), position })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_shortened_log_is_known_as_such_after_a_restart() {
        let dir = tempfile::tempdir().unwrap();
        let [whole, short, earlier] = [1, 2, 3].map(|byte| Id::from_bytes([byte; 32]));
        let end = LogPosition { offset: 100, sequence: 2, digest: [7; 32] };
        let (index, _) = SledIndex::open(dir.path()).unwrap();
        index.add(&whole, &[], &end).unwrap();
        index.set_shortened_log_position(&short, Some(&end)).unwrap();
        // Up to 0.9 such a log had its position in another tree. It has none now, so it is indexed from its start.
        let old_tree = index.db.open_tree("short places").unwrap();
        old_tree.insert(earlier.as_bytes(), &end.encode()[..]).unwrap();
        index.db.flush().unwrap();
        drop((old_tree, index));

        let (index, age) = SledIndex::open(dir.path()).unwrap();
        assert_eq!(age, IndexAge::Old);
        assert_eq!(index.indexed_positions().unwrap(), [(whole, end), (short, end)].into());
        assert_eq!(index.shortened_log_pages().unwrap(), [short].into());
    }
}
