//! The files of a data directory that belong in a backup, and restoring them into an empty directory.
//!
//! Logs grow at their ends, and all files are replaced atomically. So a backup reads them while the daemon runs,
//! without a lock. A restore writes into a directory of its own, which moves to its place when it is complete:
//!
//! ```text
//! restore.part/    the files that have been read so far
//! restore.whole/   all files, checked and synced. They are moved up, `pages` last
//! restore.old/     pages without anything of a user, which these replace
//! ```

pub mod survey;

use std::{
    fs::{self, File},
    io::{self, Write},
    path::{Path, PathBuf},
    sync::Arc,
};

use djdns_base::id::Id;
use djdns_os::{
    file_system,
    lock_file::{LockError, LockFile},
    permissions,
};

use super::{
    INDEX_DIR, LOCK_FILE, LOG_FILE, PAGES_DIR, Progress, Store, atomic_file,
    disk::{RealDisk, sync_dir},
    files,
    files::{BackupPolicy, FileSpec},
    page_files::LAST_SEEN_FILE,
    parse_page_id,
    report::{StoreError, io_error_context},
};

/// The directory of sites in a data directory, and the list of versions in it.
pub const SITES_DIR: &str = "sites";
pub const SITE_VERSIONS_FILE: &str = "versions";

/// The content of the file `behind` after a restore.
pub const ALL_PAGES_BEHIND_CONTENT: &[u8] = b"all";

/// The content of the file `unconfirmed` after a restore.
const ALL_UNCONFIRMED_CONTENT: &[u8] = b"all";

/// The files that make a node careful after a restore.
const RESTORE_MARKS: [&str; 5] = [
    files::UNCONFIRMED.name,
    files::MET.name,
    files::BEHIND.name,
    files::RECALL.name,
    files::OLD_MACHINE.name,
];

const PARTIAL_RESTORE_DIR: &str = "restore.part";
const COMPLETE_RESTORE_DIR: &str = "restore.whole";
const REPLACED_DATA_DIR: &str = "restore.old";
const VOTES_DIR: &str = "votes";
const CONTENT_DIR: &str = "content";
const NODE_KEY_FILE: &str = files::NODE_KEY.name;

/// The files that the first start of a node makes, and the files that it fills by itself.
const FIRST_START_FILES: [&str; 8] = [
    files::FORMAT.name,
    files::ANCHORS.name,
    files::ASKED.name,
    files::PEERS.name,
    files::MET.name,
    files::DHT.name,
    files::KEEPS.name,
    NODE_KEY_FILE,
];

/// The files at the top of a data directory that these backups have.
fn backed_up_file_names(saved: BackupPolicy) -> impl Iterator<Item = &'static str> {
    let saved = FileSpec::all().filter(move |file| file.saved == saved);
    saved.map(|file| file.name).filter(|name| !name.contains('/'))
}

/// Lists the paths in a data directory that a backup saves besides the declared files. A daemon may be running.
pub(crate) type FeaturePaths<'a> = &'a dyn Fn(&Path) -> Vec<String>;

/// The meaning of a file in a data directory.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Part {
    Settings,
    /// The log of this page.
    Log(Id),
    Petition,
    /// A secret that a new node may have as well.
    Secret,
    /// The node's key, or a vote that it gave.
    Node,
}

/// A file of a data directory as a backup names it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SavedFile {
    /// The name in a backup.
    pub name: String,
    /// The path in the data directory.
    pub path: PathBuf,
    pub part: Part,
}

impl SavedFile {
    /// The file with this name in a backup. `None` if a data directory has no such file.
    pub fn named(name: &str) -> Option<SavedFile> {
        let is_page = |name: &str| parse_page_id(name).is_some();
        let mut path = PathBuf::from(name);
        let part = match name.split('/').collect::<Vec<_>>()[..] {
            [NODE_KEY_FILE] => Part::Node,
            [name] if backed_up_file_names(BackupPolicy::Always).any(|known| known == name) => {
                Part::Settings
            }
            [name] if backed_up_file_names(BackupPolicy::WithKeys).any(|known| known == name) => {
                Part::Secret
            }
            [SITES_DIR, SITE_VERSIONS_FILE] => Part::Settings,
            [SITES_DIR, folder, part] if is_page(part) && part.get(..2) == Some(folder) => {
                Part::Settings
            }
            [PAGES_DIR, page, LOG_FILE] => Part::Log(parse_page_id(page)?),
            [PAGES_DIR, page, LAST_SEEN_FILE] if is_page(page) => Part::Settings,
            [PAGES_DIR, page, "inbox" | "outbox", letter] if is_page(page) && is_page(letter) => {
                Part::Petition
            }
            [VOTES_DIR, page] if is_page(page) => Part::Node,
            // One name of this length does not fit into the archive.
            [VOTES_DIR, page, key] if is_page(page) && is_page(key) => {
                path = Path::new(VOTES_DIR).join(format!("{page}-{key}"));
                Part::Node
            }
            _ => return None,
        };
        Some(SavedFile { name: name.to_owned(), path, part })
    }
}

/// The files of a data directory that a backup holds.
///
/// Votes come last: the journal may then be ahead of a log, and never behind it (S5).
///
/// # Errors
/// The path that cannot be read, and the system's error.
fn files(
    dir: &Path,
    feature_paths: FeaturePaths<'_>,
) -> Result<Vec<SavedFile>, (PathBuf, io::Error)> {
    Ok(list_expected_files(dir, feature_paths)?
        .into_iter()
        .filter(|file| dir.join(&file.path).exists())
        .collect())
}

/// [`files()`], with those that do not exist.
fn list_expected_files(
    dir: &Path,
    feature_paths: FeaturePaths<'_>,
) -> Result<Vec<SavedFile>, (PathBuf, io::Error)> {
    let mut found: Vec<String> =
        backed_up_file_names(BackupPolicy::Always).map(str::to_owned).collect();
    for page in list_sorted_names(&dir.join(PAGES_DIR))?
        .into_iter()
        .filter(|name| parse_page_id(name).is_some())
    {
        found.push(format!("{PAGES_DIR}/{page}/{LOG_FILE}"));
        // A restored folder without a log would be a damaged page.
        if dir.join(PAGES_DIR).join(&page).join(LOG_FILE).exists() {
            found.push(format!("{PAGES_DIR}/{page}/{LAST_SEEN_FILE}"));
        }
        for tray in ["inbox", "outbox"] {
            let letters = list_sorted_names(&dir.join(PAGES_DIR).join(&page).join(tray))?;
            found
                .extend(letters.iter().map(|letter| format!("{PAGES_DIR}/{page}/{tray}/{letter}")));
        }
    }
    found.extend(feature_paths(dir));
    found.extend(backed_up_file_names(BackupPolicy::WithKeys).map(str::to_owned));
    found.push(NODE_KEY_FILE.to_owned());
    let votes = list_sorted_names(&dir.join(VOTES_DIR))?;
    found.extend(votes.iter().map(|vote| format!("{VOTES_DIR}/{}", vote.replace('-', "/"))));
    Ok(found.iter().filter_map(|name| SavedFile::named(name)).collect())
}

/// The names in a directory, sorted; none if it does not exist.
fn list_sorted_names(dir: &Path) -> Result<Vec<String>, (PathBuf, io::Error)> {
    let listed = match fs::read_dir(dir) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
        listed => listed.and_then(|entries| {
            let names = entries.map(|entry| Ok(entry?.file_name().into_string().ok()));
            names.filter_map(Result::transpose).collect::<io::Result<Vec<String>>>()
        }),
    };
    let mut names = listed.map_err(|error| (dir.to_owned(), error))?;
    names.sort();
    Ok(names)
}

/// A restore into an empty data directory, which stays locked meanwhile.
///
/// Dropping it before [`RestoreSession::finish`] removes everything that it has written.
pub struct RestoreSession {
    dir: PathBuf,
    /// Whether the directory was made for this restore.
    is_new: bool,
    is_finished: bool,
    /// Whether it replaces pages.
    replaces: bool,
    /// `None` only while the restore is dropped.
    lock: Option<LockFile>,
}

/// Why a data directory cannot take a backup.
#[derive(Debug, thiserror::Error)]
pub enum RestoreError {
    #[error("the data directory {} already has `{found}`", dir.display())]
    Taken { dir: PathBuf, found: String },
    #[error(transparent)]
    Store(#[from] StoreError),
}

impl RestoreSession {
    /// Locks an empty data directory, which is made if there is none. Removes what an interrupted restore left.
    ///
    /// The directory may also have only pages, if all of them may be replaced. The key of its node stays, unless another one is restored.
    ///
    /// # Errors
    /// [`RestoreError::Taken`], [`StoreError::Locked`], or a disk error.
    pub fn begin_over(
        dir: &Path,
        feature_paths: FeaturePaths<'_>,
        may_replace: impl FnOnce(&Store) -> bool,
    ) -> Result<RestoreSession, RestoreError> {
        let is_new = !dir.exists();
        make_dir(dir)?;
        let path = dir.join(LOCK_FILE);
        let lock = match LockFile::acquire(&path, "djdns restore") {
            Ok(lock) => lock,
            Err(LockError::Held(holder)) => {
                return Err(StoreError::Locked { dir: dir.to_owned(), holder }.into());
            }
            Err(LockError::Io(error)) => return Err(io_error_context("lock", &path)(error).into()),
        };
        let whole = dir.join(COMPLETE_RESTORE_DIR);
        if whole.exists() && !dir.join(PAGES_DIR).exists() {
            // Everything in this directory came out of the other one.
            for name in top_level_names().chain(RESTORE_MARKS) {
                remove(&dir.join(name))?;
            }
        }
        [whole, dir.join(PARTIAL_RESTORE_DIR), dir.join(REPLACED_DATA_DIR)]
            .iter()
            .try_for_each(|left| remove(left))?;
        let found = top_level_names().find(|name| dir.join(name).exists());
        let mut replaces = false;
        if let Some(found) = found {
            replaces = has_only_pages(dir, feature_paths)?
                && may_replace(&Store::open_read_only(Arc::new(RealDisk), dir)?);
            if !replaces {
                return Err(RestoreError::Taken { dir: dir.to_owned(), found: found.to_owned() });
            }
        }
        let dir = dir.to_owned();
        let restoring =
            RestoreSession { dir, is_new, is_finished: false, replaces, lock: Some(lock) };
        make_dir(&restoring.part().join(PAGES_DIR))?;
        Ok(restoring)
    }

    /// The directory that takes the files until all are there.
    pub fn part(&self) -> PathBuf {
        self.dir.join(PARTIAL_RESTORE_DIR)
    }

    /// Removes the pages that are replaced, with what belongs to them.
    fn remove_replaced_pages(&self) -> Result<(), StoreError> {
        let pages = self.dir.join(PAGES_DIR);
        let replaced = self.dir.join(REPLACED_DATA_DIR);
        // In one step: with only some of its pages the directory would count as used.
        file_system::rename(&pages, &replaced).map_err(io_error_context("rename", &pages))?;
        let others = FIRST_START_FILES.into_iter().filter(|name| *name != NODE_KEY_FILE);
        let others = others.chain([INDEX_DIR, files::INVENTORY.name]);
        others.map(|name| self.dir.join(name)).try_for_each(|path| remove(&path))?;
        remove(&replaced)
    }

    /// Creates one of the files.
    ///
    /// # Errors
    /// A disk error, also if the file exists already.
    pub fn create(&self, file: &SavedFile) -> Result<RestoredFile, StoreError> {
        let path = self.part().join(&file.path);
        make_dir(path.parent().unwrap_or(&self.dir))?;
        let created = permissions::create_private(&path);
        Ok(RestoredFile { file: created.map_err(io_error_context("create", &path))?, path })
    }

    /// Stores what the machine of the backup had, for the steps after the restore.
    ///
    /// # Errors
    /// A disk error.
    pub fn record_old_machine(&self, setup: &[u8]) -> Result<(), StoreError> {
        let bytes = files::ledger::encode_for_disk(files::OLD_MACHINE, setup)?;
        atomic_file::replace(&RealDisk, &self.part().join(files::OLD_MACHINE.name), &bytes)
    }

    /// Indexes all pages, and moves all files to their places, durably.
    ///
    /// # Errors
    /// A disk error. Another restore can then start again.
    pub fn finish(mut self, progress: &mut dyn FnMut(Progress)) -> Result<(), StoreError> {
        let part = self.part();
        let whole = self.dir.join(COMPLETE_RESTORE_DIR);
        // The next opening reports damaged pages. A missing index is expected here.
        let (store, _) = Store::open(Arc::new(RealDisk), &part, "djdns restore", progress)?;
        mark_restored(&store, part.join(NODE_KEY_FILE).exists())?;
        drop(store);
        file_system::sync_tree(&part).map_err(io_error_context("sync", &part))?;
        file_system::rename(&part, &whole).map_err(io_error_context("rename", &part))?;
        self.is_finished = true;
        sync_dir(&self.dir).map_err(io_error_context("sync", &self.dir))?;
        if self.replaces {
            self.remove_replaced_pages()?;
        }
        // The marks come first, so that no interruption leaves a key or a share without them.
        let names = RESTORE_MARKS.into_iter().chain(top_level_names());
        for name in names.filter(|name| whole.join(name).exists()) {
            let from = whole.join(name);
            let to = self.dir.join(name);
            if self.replaces && from.is_dir() {
                // It is empty or holds cached parts of sites. Windows replaces not even an empty directory.
                remove(&to)?;
            }
            file_system::rename(&from, &to).map_err(io_error_context("rename", &from))?;
        }
        remove(&whole)?;
        sync_dir(&self.dir).map_err(io_error_context("sync", &self.dir))
    }
}

impl Drop for RestoreSession {
    fn drop(&mut self) {
        if self.is_finished {
            return;
        }
        // The next restore removes what is left.
        let _ = remove(&self.part());
        if self.is_new {
            let _ = fs::remove_file(self.dir.join(LOCK_FILE));
            // Windows may keep the name until the file is closed.
            drop(self.lock.take());
            let _ = fs::remove_dir(&self.dir);
        }
    }
}

/// Tells the next start what may have happened since the backup: the old node has met peers, sealed and voted (S5), and its user has
/// closed shares and revoked secrets.
pub fn mark_restored(store: &Store, has_node_key: bool) -> Result<(), StoreError> {
    store.save(files::UNCONFIRMED, ALL_UNCONFIRMED_CONTENT)?;
    store.save(files::MET, &[])?;
    store.save(files::BEHIND, ALL_PAGES_BEHIND_CONTENT)?;
    if has_node_key {
        store.save(files::RECALL, &[])?;
    }
    Ok(())
}

/// A file that is being restored.
pub struct RestoredFile {
    file: File,
    path: PathBuf,
}

impl RestoredFile {
    /// Writes the next bytes.
    ///
    /// # Errors
    /// A disk error.
    pub fn write(&mut self, bytes: &[u8]) -> Result<(), StoreError> {
        self.file.write_all(bytes).map_err(io_error_context("write to", &self.path))
    }
}

/// The names that a data directory with data may have at its top. A restore moves `pages` last: they make it count as used.
fn top_level_names() -> impl Iterator<Item = &'static str> {
    let saved = [BackupPolicy::Always, BackupPolicy::WithKeys, BackupPolicy::SameNode]
        .into_iter()
        .flat_map(backed_up_file_names);
    saved.chain([
        VOTES_DIR,
        files::RECALL.name,
        files::BEHIND.name,
        CONTENT_DIR,
        SITES_DIR,
        INDEX_DIR,
        PAGES_DIR,
    ])
}

/// Whether a data directory has pages, and nothing else but what each new one has.
fn has_only_pages(dir: &Path, feature_paths: FeaturePaths<'_>) -> Result<bool, StoreError> {
    let found = files(dir, feature_paths)
        .map_err(|(path, error)| io_error_context("read", &path)(error))?;
    let is_initial = |file: &SavedFile| {
        matches!(file.part, Part::Log(_)) || FIRST_START_FILES.contains(&file.name.as_str())
    };
    // A list of sites that were only visited is no data of the user.
    let is_initial = |file: &SavedFile| is_initial(file) || file.name == files::SITE_VERSIONS.name;
    Ok(dir.join(PAGES_DIR).exists()
        && !dir.join(CONTENT_DIR).exists()
        && found.iter().all(is_initial))
}

fn make_dir(dir: &Path) -> Result<(), StoreError> {
    permissions::create_private_dirs(dir).map_err(io_error_context("create", dir))
}

fn remove(path: &Path) -> Result<(), StoreError> {
    match file_system::remove(path) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => {
            Err(io_error_context("remove", path)(error))
        }
        _ => Ok(()),
    }
}

/// Gives the files of a data directory to its owner, if another user restored them: the administrator.
///
/// # Errors
/// A disk error.
pub fn hand_over(dir: &Path) -> Result<(), StoreError> {
    let owner = permissions::owner(&fs::metadata(dir).map_err(io_error_context("read", dir))?);
    let mut open = vec![dir.to_owned()];
    while let Some(path) = open.pop() {
        let found = fs::symlink_metadata(&path).map_err(io_error_context("read", &path))?;
        if permissions::owner(&found) != owner {
            permissions::set_owner(&path, owner)
                .map_err(io_error_context("change the owner of", &path))?;
        }
        if found.is_dir() {
            let entries = fs::read_dir(&path).and_then(|entries| {
                entries.map(|entry| Ok(entry?.path())).collect::<io::Result<Vec<PathBuf>>>()
            });
            open.extend(entries.map_err(io_error_context("list", &path))?);
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn id(n: u8) -> Id {
        Id::from_bytes([n; 32])
    }

    #[test]
    fn only_files_of_a_data_directory_have_a_name() {
        let check = |name: &str, expect: Option<(&str, Part)>| {
            let found = SavedFile::named(name);
            let found = found.map(|file| (file.path, file.part));
            assert_eq!(found, expect.map(|(path, part)| (PathBuf::from(path), part)), "{name}");
        };
        let page = id(1);
        let key = id(2);
        let same = |name: &str, part| check(name, Some((name, part)));
        same("anchors", Part::Settings);
        same("dns-key.pem", Part::Secret);
        same("node.key", Part::Node);
        same(&format!("pages/{page}/log"), Part::Log(page));
        same(&format!("pages/{page}/outbox/{key}"), Part::Petition);
        same(&format!("votes/{page}"), Part::Node);
        let height = format!("votes/{page}-{key}");
        check(&format!("votes/{page}/{key}"), Some((&height, Part::Node)));
        for wrong in
            ["", "lock", "../anchors", "/anchors", "anchors/", "pages", "votes/..", "index/db"]
        {
            check(wrong, None);
        }
        check(&format!("pages/{page}/../log"), None);
        check(&format!("pages/{page}/inbox/.."), None);
        check(&format!("pages/{}/log", "AB".repeat(32)), None);
    }

    fn restored(dir: &Path, names: &[&str]) -> RestoreSession {
        let restoring = RestoreSession::begin_over(dir, &|_| Vec::new(), |_| false).unwrap();
        for name in names {
            let mut file = restoring.create(&SavedFile::named(name).unwrap()).unwrap();
            file.write(name.as_bytes()).unwrap();
        }
        restoring
    }

    #[test]
    fn restored_files_are_those_of_the_backup() {
        let dir = tempfile::tempdir().unwrap();
        let data = dir.path().join("a/b");
        let log = format!("pages/{}/log", id(1));
        let height = format!("votes/{}/{}", id(1), id(2));
        let names = ["anchors", &log, "node.key", &height];
        restored(&data, &names).finish(&mut |_| {}).unwrap();
        let found = files(&data, &|_| Vec::new()).unwrap();
        let found: Vec<_> = found.into_iter().filter(|file| file.name != "met").collect();
        assert_eq!(found.iter().map(|file| &*file.name).collect::<Vec<_>>(), names);
        for file in found {
            assert_eq!(fs::read(data.join(&file.path)).unwrap(), file.name.as_bytes());
        }
        assert_eq!(fs::read_dir(&data).unwrap().count(), 10, "with lock, index and four marks");
        assert!(matches!(
            RestoreSession::begin_over(&data, &|_| Vec::new(), |_| false),
            Err(RestoreError::Taken { .. })
        ));
    }

    #[test]
    fn pages_are_replaced_only_if_nothing_else_is_there() {
        let dir = tempfile::tempdir().unwrap();
        let data = dir.path().join("data");
        let log = |n| format!("pages/{}/log", id(n));
        restored(&data, &["anchors", &log(1), "node.key"]).finish(&mut |_| {}).unwrap();
        let begin = |may| {
            RestoreSession::begin_over(&data, &|_| Vec::new(), |store| may && store.pages().is_ok())
        };
        assert!(matches!(begin(false), Err(RestoreError::Taken { .. })));
        let names = || -> Vec<String> {
            files(&data, &|_| Vec::new()).unwrap().into_iter().map(|file| file.name).collect()
        };
        drop(begin(true).unwrap());
        assert_eq!(names(), ["anchors", "met", &log(1), "node.key"], "nothing has changed yet");
        let restoring = begin(true).unwrap();
        drop(restoring.create(&SavedFile::named(&log(2)).unwrap()).unwrap());
        restoring.finish(&mut |_| {}).unwrap();
        assert_eq!(names(), ["met", &*log(2), "node.key"]);
        assert!(!data.join(REPLACED_DATA_DIR).exists());
        for own in ["wishes", "player-password", &format!("votes/{}", id(1))] {
            fs::create_dir_all(data.join(own).parent().unwrap()).unwrap();
            fs::write(data.join(own), "").unwrap();
            assert!(matches!(begin(true), Err(RestoreError::Taken { .. })), "{own}");
            fs::remove_file(data.join(own)).unwrap();
        }
    }

    #[test]
    fn files_of_file_managers_are_ignored() {
        let dir = tempfile::tempdir().unwrap();
        drop(Store::open(Arc::new(RealDisk), dir.path(), "a test", &mut |_| {}).unwrap());
        for name in [".DS_Store", "._log", "desktop.ini"] {
            fs::write(dir.path().join(PAGES_DIR).join(name), "").unwrap();
        }
        assert_eq!(files(dir.path(), &|_| Vec::new()).unwrap(), []);
        let opened = Store::open(Arc::new(RealDisk), dir.path(), "a test", &mut |_| {});
        assert_eq!(opened.unwrap().1, []);
    }

    #[test]
    fn a_restore_replaces_cached_parts_of_sites() {
        let dir = tempfile::tempdir().unwrap();
        for folder in [PAGES_DIR, VOTES_DIR, "sites/ab"] {
            fs::create_dir_all(dir.path().join(folder)).unwrap();
        }
        let restoring = RestoreSession::begin_over(dir.path(), &|_| Vec::new(), |_| true).unwrap();
        let names = ["sites/versions".to_owned(), format!("votes/{}", id(1))];
        for name in &names {
            drop(restoring.create(&SavedFile::named(name).unwrap()).unwrap());
        }
        restoring.finish(&mut |_| {}).unwrap();
        assert!(names.iter().all(|name| dir.path().join(name).exists()));
    }

    #[test]
    fn a_dropped_restore_leaves_nothing() {
        let dir = tempfile::tempdir().unwrap();
        let data = dir.path().join("data");
        drop(restored(&data, &["anchors"]));
        assert!(!data.exists());
    }

    #[test]
    fn a_restore_starts_again_after_a_crash() {
        let dir = tempfile::tempdir().unwrap();
        let data = dir.path().join("data");
        // Killed while it reads.
        fs::create_dir_all(data.join(PARTIAL_RESTORE_DIR)).unwrap();
        fs::write(data.join(PARTIAL_RESTORE_DIR).join("wishes"), "old").unwrap();
        // Killed while it moves.
        fs::create_dir_all(data.join(COMPLETE_RESTORE_DIR).join(PAGES_DIR)).unwrap();
        fs::write(data.join("node.key"), "old").unwrap();
        restored(&data, &["anchors"]).finish(&mut |_| {}).unwrap();
        let found = files(&data, &|_| Vec::new()).unwrap();
        assert_eq!(found.iter().map(|file| &*file.name).collect::<Vec<_>>(), ["anchors", "met"]);
        assert!(
            !data.join(PARTIAL_RESTORE_DIR).exists() && !data.join(COMPLETE_RESTORE_DIR).exists()
        );
    }
}
