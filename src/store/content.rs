//! Content that pages list, as files (C2), whole or still being fetched (C3).
//!
//! ```text
//! content/ab/abcd…        a whole content, by the SHA-256 of its bytes
//! content/ab/abcd….tree   its size, the hashes of its pieces, and whether it is pinned
//! content/ab/abcd….part   a content that is being fetched
//! content/ab/abcd….have   its tree, and which pieces are there; beside a whole content: it may not be synced yet
//! content/new-…           a file that is being added, or its tree
//! ```
//! The time of the tree's file is the last use: the least used content that is not pinned goes first when there is no space.

use std::{
    collections::{BTreeMap, BTreeSet, HashMap},
    fs,
    fs::{File, FileTimes},
    io,
    io::{Read, Write},
    path::{Path, PathBuf},
    sync::{Arc, Mutex, MutexGuard, Weak},
    time::{Duration, UNIX_EPOCH},
};

mod batch;
mod error;
mod eviction;
mod mend;
mod pinned;
mod serving;

pub use batch::StagedFileBatch;
use djdns_base::{id::Id, limits::CLOCK_SET_BACK_MIN, util::mutex::lock};
use djdns_content::{
    digest::ContentHasher,
    limits::{CONTENT_BYTES_MAX, CONTENT_PIECE_BYTES},
    pieces::Pieces,
    tree::{ContentHashes, Digester, Tree, count, length},
};
use djdns_os::{
    file_system,
    pending_file::{PendingFile, parse_partial_name},
    permissions,
};
pub use pinned::{PinnedContent, count_lost_pinned, pinned};
pub use serving::DamagedContent;

pub use self::error::ContentError;
use super::disk::sync_dir;
use crate::limits::CONTENT_UNFINISHED_KEPT;

/// The first bytes of a tree's file.
const MAGIC: [u8; 8] = *b"djdnstr1";

/// Why a content is kept.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Pin {
    /// It is removed when space is needed.
    None,
    /// A person wants it here.
    Person,
    /// This node keeps it for the others of its page.
    Copy,
    /// The input or the result of an agent's task. It stays until its task expires, and is in no list.
    Task,
}

/// A whole content.
#[derive(Clone, Debug)]
pub struct StoredContent {
    pub tree: Arc<Tree>,
    pub pin: Pin,
    /// Seconds since 1970 (UTC).
    pub used: u64,
}

/// The content of one data directory.
pub struct ContentStore {
    dir: PathBuf,
    held: Mutex<ContentTable>,
}

#[derive(Default)]
struct ContentTable {
    by_hash: BTreeMap<Id, StoredContent>,
    by_root: HashMap<Id, Id>,
    /// Contents that a person wants here, and whose files are missing or have changed.
    lost: BTreeSet<Id>,
    /// The copies that this node no longer has to keep.
    released: BTreeSet<Id>,
    /// The copies that can be fetched again from another keeper.
    spare: BTreeSet<Id>,
    /// The copies that were found damaged or missing.
    damaged: BTreeSet<Id>,
    /// The CRC-32 of each piece that was proved for a peer.
    checksums: HashMap<Id, BTreeMap<u32, u32>>,
    /// The size of each unfinished download, and whether a [`Partial`] uses it.
    unfinished: BTreeMap<Id, (u64, Weak<()>)>,
    bytes: u64,
    /// Bytes that all content may take.
    max: u64,
}

impl ContentTable {
    fn insert(&mut self, content: Id, held: StoredContent) {
        self.remove(&content);
        self.bytes += held.tree.size();
        self.by_root.insert(held.tree.root(), content);
        self.by_hash.insert(content, held);
    }

    fn remove(&mut self, content: &Id) -> Option<StoredContent> {
        self.lost.remove(content);
        self.released.remove(content);
        self.spare.remove(content);
        self.damaged.remove(content);
        self.checksums.remove(content);
        self.unfinished.remove(content);
        let held = self.by_hash.remove(content)?;
        self.by_root.remove(&held.tree.root());
        self.bytes -= held.tree.size();
        Some(held)
    }
}

impl ContentStore {
    /// Opens the store, which is made with its first content. A lost tree is rebuilt, and fetches that
    /// were given up are removed after [`CONTENT_UNFINISHED_KEPT`].
    ///
    /// # Errors
    /// When the directory cannot be read.
    pub fn open(data_dir: &Path, max: u64, now: u64) -> Result<ContentStore, ContentError> {
        let dir = data_dir.join("content");
        let mut contents = ContentTable { max, ..ContentTable::default() };
        for folder in list_dir(&dir)? {
            if is_temp_file(&folder) {
                // An addition that was interrupted.
                let _ = fs::remove_file(&folder);
                continue;
            }
            let files = list_dir(&folder)?;
            for leftover in files.iter().filter(|file| is_interrupted_replacement(file)) {
                let _ = fs::remove_file(leftover);
            }
            let called = |ending: &'static str| {
                files
                    .iter()
                    .filter(move |file| file.extension().is_some_and(|other| other == ending))
            };
            for part in called("part").filter(|part| is_abandoned_download(part, now)) {
                let _ = fs::remove_file(part.with_extension("have"));
                let _ = fs::remove_file(part);
            }
            for part in called("part") {
                let content = part.file_stem().and_then(|name| Id::from_hex(name.to_str()?));
                let size = fs::metadata(part).ok().map(|meta| (meta.len(), Weak::new()));
                contents.unfinished.extend(content.zip(size));
            }
            let rebuilt = mend::rebuild_lost_trees(&files);
            for file in called("tree").chain(&rebuilt) {
                let whole = file.with_extension("");
                let content = whole.file_name().and_then(|name| Id::from_hex(name.to_str()?));
                let size = fs::metadata(&whole).map_or(0, |meta| meta.len());
                let (Some(content), Ok((tree, pin, used))) = (content, read_tree(file)) else {
                    continue;
                };
                if tree.size() != size {
                    contents.lost.extend((pin == Pin::Person).then_some(content));
                } else if mend::verify_after_crash(&whole, &content)? {
                    // A use in the future would keep it for ever.
                    let used = if used > now + CLOCK_SET_BACK_MIN.as_secs() { 0 } else { used };
                    contents.insert(content, StoredContent { tree: Arc::new(tree), pin, used });
                }
            }
        }
        Ok(ContentStore { dir, held: Mutex::new(contents) })
    }

    fn lock(&self) -> MutexGuard<'_, ContentTable> {
        lock(&self.held)
    }

    /// Changes how many bytes all content may take.
    pub fn set_max(&self, max: u64) {
        self.lock().max = max;
    }

    /// Bytes of all whole contents, and how many there may be.
    pub fn room(&self) -> (u64, u64) {
        let contents = self.lock();
        (contents.bytes, contents.max)
    }

    /// All whole contents.
    pub fn all(&self) -> Vec<(Id, StoredContent)> {
        self.lock().by_hash.iter().map(|(content, held)| (*content, held.clone())).collect()
    }

    /// A whole content.
    pub fn get(&self, content: &Id) -> Option<StoredContent> {
        self.lock().by_hash.get(content).cloned()
    }

    /// The whole content with this root.
    pub fn by_root(&self, root: &Id) -> Option<(Id, StoredContent)> {
        let contents = self.lock();
        let content = contents.by_root.get(root)?;
        Some((*content, contents.by_hash.get(content)?.clone()))
    }

    /// Opens a whole content, and notes the use.
    ///
    /// # Errors
    /// [`ContentError`].
    pub fn read(&self, content: &Id, now: u64) -> Result<File, ContentError> {
        let path = self.path(content);
        let file = File::open(&path).map_err(|error| match error.kind() {
            io::ErrorKind::NotFound => ContentError::Absent(*content),
            _ => io_error_at(&path)(error),
        })?;
        let mut contents = self.lock();
        if let Some(held) = contents.by_hash.get_mut(content).filter(|held| held.used != now) {
            held.used = now;
            let used = FileTimes::new().set_modified(UNIX_EPOCH + Duration::from_secs(now));
            // Only the order of removal depends on it.
            let tree = file_system::open_to_sync(&path.with_extension("tree"));
            let _ = tree.and_then(|tree| tree.set_times(used));
        }
        Ok(file)
    }

    /// One piece of a whole content, proved. `None` if the disk has changed it: what is still right of the content stays for
    /// the next fetch.
    ///
    /// # Errors
    /// [`ContentError`].
    pub fn proved_piece(
        &self,
        content: &Id,
        piece: u32,
        now: u64,
    ) -> Result<Option<Vec<u8>>, ContentError> {
        let held = self.get(content).ok_or(ContentError::Absent(*content))?;
        let bytes = match self.read(content, now) {
            Ok(file) => read_piece(&file, held.tree.size(), piece),
            Err(ContentError::Absent(_)) => None,
            Err(error) => return Err(error),
        };
        let proved = bytes.filter(|bytes| held.tree.proves(piece, bytes));
        if proved.is_none() {
            self.demote(content)?;
        }
        Ok(proved)
    }

    /// Turns a damaged content into an unfinished one. The next fetch checks its pieces, and gets those that are wrong.
    ///
    /// # Errors
    /// [`ContentError`].
    pub fn demote(&self, content: &Id) -> Result<(), ContentError> {
        // Several peers may meet the damage at once, and a second removal would forget it.
        let mut contents = self.lock();
        let is_whole = contents.by_hash.contains_key(content);
        let Some(held) = is_whole.then(|| contents.remove(content)).flatten() else {
            return Ok(());
        };
        drop(contents);

        let path = self.path(content);
        // Only the tree may be damaged.
        if let Some(tree) = mend::rebuild_tree(&path, content, held.pin) {
            self.lock().insert(*content, StoredContent { tree: Arc::new(tree), ..held });
            return Ok(());
        }
        self.lock().lost.extend((held.pin == Pin::Person).then_some(*content));
        self.lock().damaged.extend((held.pin == Pin::Copy).then_some(*content));
        let all = Pieces::all(count(held.tree.size()));
        let have = [&encode_tree(&held.tree, Pin::None)[..], all.bits()].concat();
        replace_atomically(&path.with_extension("have"), &have)?;
        let _ = fs::remove_file(path.with_extension("tree"));
        match file_system::rename(&path, &path.with_extension("part")) {
            Ok(()) => _ = self.lock().unfinished.insert(*content, (held.tree.size(), Weak::new())),
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            Err(error) => return Err(io_error_at(&path)(error)),
        }
        Ok(())
    }

    /// Begins to add a file. `seed` makes its temporary name.
    ///
    /// # Errors
    /// [`ContentError`].
    pub fn add(&self, seed: [u8; 8]) -> Result<IncomingFile, ContentError> {
        make_dir(&self.dir)?;
        let path = self.dir.join(format!("{TEMP_FILE_PREFIX}{:016x}", u64::from_be_bytes(seed)));
        let file = create_file(&path)?;
        Ok(IncomingFile { path, file: Some(file), digester: Digester::default() })
    }

    /// Stores a file that has been added completely. A content that is here already is stored once.
    ///
    /// # Errors
    /// [`ContentError`].
    pub fn finish(&self, incoming: IncomingFile, now: u64) -> Result<ContentHashes, ContentError> {
        let mut batch = StagedFileBatch::default();
        let digested = self.stage(&mut batch, incoming, now)?;
        self.commit(&mut batch, now).map(|()| digested)
    }

    /// Moves a synced file to its place, behind its tree.
    fn move_into_place(
        &self,
        from: &Path,
        content: &Id,
        tree: Tree,
        pin: Pin,
        now: u64,
    ) -> Result<(), ContentError> {
        let path = self.path(content);
        let dir = path.parent().unwrap_or(&self.dir);
        make_dir(dir)?;
        write_tree(&path, &tree, pin)?;
        file_system::rename(from, &path).map_err(io_error_at(&path))?;
        sync_dir(dir).map_err(io_error_at(dir))?;
        self.lock().insert(*content, StoredContent { tree: Arc::new(tree), pin, used: now });
        Ok(())
    }

    /// Makes a fetched content survive a crash of the machine. Until then its bytes are checked again at the next start.
    ///
    /// # Errors
    /// [`ContentError`].
    pub fn sync(&self, content: &Id) -> Result<(), ContentError> {
        let path = self.path(content);
        let dir = path.parent().unwrap_or(&self.dir);
        let synced =
            file_system::open_to_sync(&path).and_then(|file| file_system::sync_data(&file));
        synced.and_then(|()| sync_dir(dir)).map_err(io_error_at(&path))?;
        file_system::remove_file(&path.with_extension("have")).map_err(io_error_at(&path))
    }

    /// Says why a content is kept.
    ///
    /// # Errors
    /// [`ContentError`].
    pub fn pin(&self, content: &Id, pin: Pin) -> Result<(), ContentError> {
        let held = self.get(content).ok_or(ContentError::Absent(*content))?;
        if held.pin != pin {
            write_tree(&self.path(content), &held.tree, pin)?;
            if let Some(held) = self.lock().by_hash.get_mut(content) {
                held.pin = pin;
            }
        }
        Ok(())
    }

    /// Removes a content, also an unfinished one.
    ///
    /// # Errors
    /// [`ContentError`].
    pub fn forget(&self, content: &Id) -> Result<(), ContentError> {
        let path = self.path(content);
        let was_here = self.lock().remove(content).is_some();
        let mut is_gone = was_here;
        for path in [
            path.clone(),
            path.with_extension("tree"),
            path.with_extension("part"),
            path.with_extension("have"),
        ] {
            match file_system::remove_file(&path) {
                Ok(()) => is_gone = true,
                Err(error) if error.kind() == io::ErrorKind::NotFound => {}
                Err(error) => return Err(io_error_at(&path)(error)),
            }
        }
        is_gone.then_some(()).ok_or(ContentError::Absent(*content))
    }

    /// Reads a whole content again, and returns whether its bytes are still right. Reports the bytes read.
    ///
    /// # Errors
    /// [`ContentError`].
    pub fn verify(
        &self,
        content: &Id,
        on_progress: &mut dyn FnMut(u64),
    ) -> Result<bool, ContentError> {
        if self.get(content).is_none() {
            return Err(ContentError::Absent(*content));
        }
        match hash_file(&self.path(content), on_progress) {
            Err(ContentError::Io { error, .. }) if error.kind() == io::ErrorKind::NotFound => {
                Ok(false)
            }
            hashed => Ok(hashed? == *content),
        }
    }

    /// Begins or continues to fetch a content.
    ///
    /// # Errors
    /// [`ContentError`].
    pub fn fetch(&self, content: &Id, tree: Tree) -> Result<Partial, ContentError> {
        self.start_fetch_with_pin(content, tree, Pin::None)
    }

    /// [`ContentStore::fetch`] for a content that will have this pin, which decides what gives way.
    pub fn start_fetch_with_pin(
        &self,
        content: &Id,
        tree: Tree,
        pin: Pin,
    ) -> Result<Partial, ContentError> {
        let path = self.path(content);
        make_dir(&self.dir)?;
        make_dir(path.parent().unwrap_or(&self.dir))?;
        let in_use = Arc::new(());
        self.lock().unfinished.entry(*content).and_modify(|row| row.1 = Arc::downgrade(&in_use));
        self.make_room_for(tree.size(), pin)?;
        let part = path.with_extension("part");
        let have = path.with_extension("have");
        let noted = read_tree_file(&have).ok().and_then(|bytes| read_piece_bitmap(&bytes, &tree));
        let mut options = permissions::private_options();
        options.read(true).write(true).create(true).truncate(false);
        let file = file_system::retry_while_busy(&part, || options.open(&part));
        let file = file.map_err(io_error_at(&part))?;
        self.lock().unfinished.insert(*content, (tree.size(), Arc::downgrade(&in_use)));
        file_system::allocate(&file, tree.size()).map_err(io_error_at(&part))?;
        let mut pieces = Pieces::none(count(tree.size()));
        let mut whole = ContentPrefixHash::default();
        let noted =
            noted.iter().flat_map(|noted| (0..noted.count()).filter(|piece| noted.has(*piece)));
        for piece in noted {
            let bytes = read_piece(&file, tree.size(), piece);
            let after = bytes.and_then(|bytes| whole.advance_if_piece_valid(&tree, piece, &bytes));
            if let Some(after) = after {
                pieces.insert(piece);
                whole = after;
            }
        }
        let saved = pieces.held();
        Ok(Partial {
            content: *content,
            tree,
            file,
            part,
            have,
            pieces: Mutex::new(pieces),
            whole: Mutex::new(whole),
            saved: Mutex::new(Some(saved)),
            _in_use: in_use,
        })
    }

    /// The tree of a content whose fetch was interrupted.
    pub fn unfinished(&self, content: &Id) -> Option<Tree> {
        let bytes = read_tree_file(&self.path(content).with_extension("have")).ok()?;
        decode_tree(&bytes).map(|(tree, _, _)| tree)
    }

    /// Stores a content that has been fetched completely. [`ContentStore::sync`] follows.
    ///
    /// # Errors
    /// [`ContentError`]; or `Ok(false)` if all pieces together are not the content, which is then removed: the page's
    /// record is false.
    pub fn finish_fetch(
        &self,
        partial: &Partial,
        pin: Pin,
        now: u64,
    ) -> Result<bool, ContentError> {
        if partial.digest()? != partial.content {
            self.lock().unfinished.remove(&partial.content);
            let _ = fs::remove_file(&partial.part);
            let _ = fs::remove_file(&partial.have);
            return Ok(false);
        }
        // A mended content is kept for the same reason as before.
        let earlier = self.pin_before_damage(&partial.content).filter(|_| pin != Pin::Person);
        let pin = earlier.unwrap_or(pin);
        *lock(&partial.saved) = None;
        replace_atomically(&partial.have, &encode_tree(&partial.tree, pin))?;
        self.move_into_place(&partial.part, &partial.content, partial.tree.clone(), pin, now)?;
        Ok(true)
    }

    fn path(&self, content: &Id) -> PathBuf {
        let name = content.to_string();
        self.dir.join(&name[..2]).join(name)
    }
}

/// A file that is being added.
pub struct IncomingFile {
    path: PathBuf,
    file: Option<File>,
    digester: Digester,
}

impl IncomingFile {
    /// Takes the next bytes.
    ///
    /// # Errors
    /// [`ContentError`].
    pub fn write(&mut self, bytes: &[u8]) -> Result<(), ContentError> {
        self.digester.update(bytes);
        let written = self.file.as_mut().map_or(Ok(()), |file| file.write_all(bytes));
        written.map_err(io_error_at(&self.path))
    }
}

impl Drop for IncomingFile {
    fn drop(&mut self) {
        // It has been renamed if it is complete.
        let _ = fs::remove_file(&self.path);
    }
}

/// A content that is being fetched. Pieces are stored in any order, and can be read immediately.
pub struct Partial {
    pub content: Id,
    pub tree: Tree,
    file: File,
    part: PathBuf,
    have: PathBuf,
    pieces: Mutex<Pieces>,
    whole: Mutex<ContentPrefixHash>,
    /// How many pieces the file [`Partial::have`] lists. None: the content is whole, and the file has another purpose.
    saved: Mutex<Option<u32>>,
    /// Protects the file from eviction.
    _in_use: Arc<()>,
}

impl Partial {
    /// The pieces that are here.
    pub fn pieces(&self) -> Pieces {
        lock(&self.pieces).clone()
    }

    /// Stores a piece, if its bytes are right.
    ///
    /// # Errors
    /// [`ContentError`].
    pub fn put(&self, piece: u32, bytes: &[u8]) -> Result<bool, ContentError> {
        // One piece at a time: the system writes no two parts of a file at once either, and in order the hash of the whole
        // costs little.
        let mut whole = lock(&self.whole);
        let Some(after) = whole.advance_if_piece_valid(&self.tree, piece, bytes) else {
            return Ok(false);
        };
        let at = u64::from(piece) * CONTENT_PIECE_BYTES as u64;
        file_system::write_all_at(&self.file, bytes, at).map_err(io_error_at(&self.part))?;
        lock(&self.pieces).insert(piece);
        *whole = after;
        for _ in 0..CATCH_UP_PIECES_MAX {
            let Some(bytes) = self.piece(whole.pieces) else { break };
            whole.add_piece(&bytes);
        }
        Ok(true)
    }

    /// A piece that is here.
    pub fn piece(&self, piece: u32) -> Option<Vec<u8>> {
        lock(&self.pieces).has(piece).then(|| read_piece(&self.file, self.tree.size(), piece))?
    }

    /// Reads bytes of pieces that are here.
    ///
    /// # Errors
    /// The system's.
    pub fn read_at(&self, bytes: &mut [u8], at: u64) -> io::Result<()> {
        file_system::read_exact_at(&self.file, bytes, at)
    }

    /// Notes which pieces have come so far. They are checked again when the download resumes.
    ///
    /// # Errors
    /// [`ContentError`].
    pub fn save(&self) -> Result<(), ContentError> {
        let mut saved = lock(&self.saved);
        let pieces = self.pieces();
        if saved.is_some_and(|saved| saved != pieces.held()) {
            let bytes = [&encode_tree(&self.tree, Pin::None)[..], pieces.bits()].concat();
            replace_atomically(&self.have, &bytes)?;
            *saved = Some(pieces.held());
        }
        Ok(())
    }

    /// The hash of all bytes.
    fn digest(&self) -> Result<Id, ContentError> {
        let mut whole = lock(&self.whole);
        while whole.pieces < count(self.tree.size()) {
            let bytes = read_piece(&self.file, self.tree.size(), whole.pieces);
            let short = || io_error_at(&self.part)(io::ErrorKind::UnexpectedEof.into());
            whole.add_piece(&bytes.ok_or_else(short)?);
        }
        Ok(whole.hash.finish())
    }
}

/// Pieces that the hash of the whole content takes from the file when a missing one has come (choice: as it needs to catch up,
/// and no piece waits long for its turn).
const CATCH_UP_PIECES_MAX: usize = 4;

/// The hash of the first pieces of a content, and their number.
#[derive(Clone, Default)]
struct ContentPrefixHash {
    hash: ContentHasher,
    pieces: u32,
}

impl ContentPrefixHash {
    /// The next state if these are the bytes of a piece. `None` if they are not.
    fn advance_if_piece_valid(
        &self,
        tree: &Tree,
        piece: u32,
        bytes: &[u8],
    ) -> Option<ContentPrefixHash> {
        let mut after = self.clone();
        let is_next = self.pieces == piece;
        after.pieces += u32::from(is_next);
        tree.verify_piece_and_digest(piece, bytes, is_next.then_some(&mut after.hash))
            .then_some(after)
    }

    /// Takes the next piece, which is proved.
    fn add_piece(&mut self, bytes: &[u8]) {
        self.hash.update(bytes);
        self.pieces += 1;
    }
}

/// Whether nothing was written to an unfinished content for long.
fn is_abandoned_download(part: &Path, now: u64) -> bool {
    let written = fs::metadata(part.with_extension("have")).and_then(|meta| meta.modified());
    let written =
        written.map_or(0, |at| at.duration_since(UNIX_EPOCH).map_or(0, |at| at.as_secs()));
    now > written + CONTENT_UNFINISHED_KEPT.as_secs()
}

/// Hashes a file. Reports the bytes read.
fn hash_file(path: &Path, on_progress: &mut dyn FnMut(u64)) -> Result<Id, ContentError> {
    let mut file = File::open(path).map_err(io_error_at(path))?;
    let mut hasher = ContentHasher::default();
    let mut part = vec![0; CONTENT_PIECE_BYTES];
    let mut done = 0;
    loop {
        match file.read(&mut part).map_err(io_error_at(path))? {
            0 => return Ok(hasher.finish()),
            read => {
                hasher.update(&part[..read]);
                done += read as u64;
                on_progress(done);
            }
        }
    }
}

/// How the names of files that are being added begin.
const TEMP_FILE_PREFIX: &str = "new-";

fn is_temp_file(path: &Path) -> bool {
    path.file_name()
        .and_then(|name| name.to_str())
        .is_some_and(|name| name.starts_with(TEMP_FILE_PREFIX))
}

fn read_piece(file: &File, size: u64, piece: u32) -> Option<Vec<u8>> {
    let mut bytes = vec![0; length(size, piece)];
    let read =
        file_system::read_exact_at(file, &mut bytes, u64::from(piece) * CONTENT_PIECE_BYTES as u64);
    read.ok().filter(|()| !bytes.is_empty()).map(|()| bytes)
}

fn encode_tree(tree: &Tree, pin: Pin) -> Vec<u8> {
    let mut bytes = MAGIC.to_vec();
    bytes.push(match pin {
        Pin::None => 0,
        Pin::Person => 1,
        Pin::Copy => 2,
        Pin::Task => 3,
    });
    bytes.extend(tree.size().to_be_bytes());
    bytes.extend(tree.pieces().iter().flat_map(Id::as_bytes));
    bytes
}

/// Reads a tree, and returns what follows it.
fn decode_tree(bytes: &[u8]) -> Option<(Tree, Pin, &[u8])> {
    let (pin, rest) = bytes.strip_prefix(&MAGIC)?.split_first()?;
    let (size, rest) = rest.split_first_chunk()?;
    let size = u64::from_be_bytes(*size);
    let (hashes, rest) = rest.split_at_checked((count(size) as usize).checked_mul(32)?)?;
    let hashes = hashes.as_chunks().0.iter().map(|hash| Id::from_bytes(*hash)).collect();
    let pin = match pin {
        0 => Pin::None,
        1 => Pin::Person,
        2 => Pin::Copy,
        3 => Pin::Task,
        _ => return None,
    };
    Some((Tree::new(size, hashes)?, pin, rest))
}

/// Reads a file with a tree, unless it is longer than the largest tree with its bitmap of pieces.
fn read_tree_file(path: &Path) -> io::Result<Vec<u8>> {
    if fs::metadata(path)?.len() > 33 * u64::from(count(CONTENT_BYTES_MAX)) {
        return Err(io::ErrorKind::InvalidData.into());
    }
    fs::read(path)
}

fn read_piece_bitmap(bytes: &[u8], tree: &Tree) -> Option<Pieces> {
    let (found, _, bits) = decode_tree(bytes)?;
    Pieces::read(bits, count(tree.size())).filter(|_| found == *tree)
}

fn read_tree(path: &Path) -> io::Result<(Tree, Pin, u64)> {
    let bytes = read_tree_file(path)?;
    let used = fs::metadata(path)?.modified()?;
    let used = used.duration_since(UNIX_EPOCH).map_or(0, |since| since.as_secs());
    let read = decode_tree(&bytes).filter(|(.., rest)| rest.is_empty());
    read.map(|(tree, pin, _)| (tree, pin, used)).ok_or(io::ErrorKind::InvalidData.into())
}

fn write_tree(content: &Path, tree: &Tree, pin: Pin) -> Result<(), ContentError> {
    replace_atomically(&content.with_extension("tree"), &encode_tree(tree, pin))
}

/// Replaces a small file, so that it is always whole. The folder is not synced.
fn replace_atomically(path: &Path, bytes: &[u8]) -> Result<(), ContentError> {
    PendingFile::stage(path, bytes, permissions::create_private)
        .and_then(|pending| pending.sync().and_then(|()| pending.rename_into_place()))
        .map_err(io_error_at(path))
}

fn is_interrupted_replacement(path: &Path) -> bool {
    path.file_name().and_then(|name| parse_partial_name(name.to_str()?)).is_some()
}

fn create_file(path: &Path) -> Result<File, ContentError> {
    let mut options = permissions::private_options();
    options.read(true).write(true).create(true).truncate(true);
    file_system::retry_while_busy(path, || options.open(path)).map_err(io_error_at(path))
}

fn make_dir(path: &Path) -> Result<(), ContentError> {
    match permissions::create_private_dir(path) {
        Err(error) if error.kind() != io::ErrorKind::AlreadyExists => Err(io_error_at(path)(error)),
        _ => Ok(()),
    }
}

fn list_dir(dir: &Path) -> Result<Vec<PathBuf>, ContentError> {
    let read = match fs::read_dir(dir) {
        Ok(read) => read.map(|entry| entry.map(|entry| entry.path())).collect(),
        Err(error)
            if matches!(error.kind(), io::ErrorKind::NotFound | io::ErrorKind::NotADirectory) =>
        {
            Ok(Vec::new())
        }
        Err(error) => Err(error),
    };
    read.map_err(io_error_at(dir))
}

fn io_error_at(path: &Path) -> impl Fn(io::Error) -> ContentError {
    move |error| match error.kind() {
        io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded => ContentError::DiskFull,
        _ => ContentError::Io { file: path.display().to_string(), error },
    }
}

#[cfg(test)]
mod tests;
