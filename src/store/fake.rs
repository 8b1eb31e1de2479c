//! A file system in memory for tests, which guarantees no more than a real one.
//!
//! It distinguishes synced from unsynced bytes and names. It can fill up, and can crash at a given operation,
//! even in the middle of a write. After a crash it returns any state that a real disk could have
//! ([`Survival`]). It follows the rules of POSIX, or [the rules of Windows](FakeDisk::with_windows_rules).

mod windows;

use std::{
    collections::BTreeMap,
    io,
    path::{Component, Path, PathBuf},
    sync::{Arc, Mutex, MutexGuard},
};

use djdns_base::util::mutex::lock;

use super::disk::{Access, Disk, DiskFile};

/// A file system in memory. Clones share their content.
#[derive(Clone, Debug, Default)]
pub struct FakeDisk {
    state: Arc<Mutex<FakeDiskState>>,
}

/// A change of the file system. [`FakeDisk::crash_at`] counts these.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Operation {
    Create(PathBuf),
    /// A write of this many bytes.
    Write(usize),
    Truncate,
    Sync,
    CreateDir(PathBuf),
    SyncDir(PathBuf),
    Rename(PathBuf, PathBuf),
    Remove(PathBuf),
}

/// The unsynced data that survives a crash.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Survival {
    pub bytes: Bytes,
    pub names: Names,
}

/// Unsynced bytes after a crash.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Bytes {
    /// They are lost.
    Lost,
    /// They are complete.
    Kept,
    /// The length is right, but the bytes are zero (delayed allocation).
    Zeroed,
    /// The second half is right, the first is zero (blocks written out of order).
    LateHalf,
    /// Only this many are left.
    Prefix(usize),
}

/// Unsynced names after a crash: created, renamed or removed ones.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Names {
    Lost,
    Kept,
}

impl Survival {
    /// All combinations, with two short prefixes.
    pub fn all() -> impl Iterator<Item = Survival> {
        use Bytes::{Kept, LateHalf, Lost, Prefix, Zeroed};
        let bytes = [Lost, Kept, Zeroed, LateHalf, Prefix(1), Prefix(30)];
        let names = [Names::Lost, Names::Kept];
        bytes.into_iter().flat_map(move |bytes| names.map(|names| Survival { bytes, names }))
    }
}

impl FakeDisk {
    /// Creates an empty file system.
    pub fn new() -> FakeDisk {
        FakeDisk::default()
    }

    /// Creates an empty file system that refuses what Windows refuses: renaming or replacing an open file, renaming a
    /// directory that holds an open file, reserved names, and the name of a removed file that is still open.
    pub fn with_windows_rules() -> FakeDisk {
        let disk = FakeDisk::default();
        disk.state().windows = Some(windows::OpenHandles::default());
        disk
    }

    /// All changes so far, including the one that crashed.
    pub fn operations(&self) -> Vec<Operation> {
        self.state().operations.clone()
    }

    /// Crashes at the `operation`-th change from here, where 0 is the next. If it is a write, `bytes` of it
    /// are still written. All later calls fail.
    pub fn crash_at(&self, operation: usize, bytes: usize) {
        let mut state = self.state();
        state.crash = Some((state.operations.len() + operation, bytes));
    }

    /// Whether it has crashed.
    pub fn has_crashed(&self) -> bool {
        self.state().crashed
    }

    /// Limits the total size. Writes beyond it are cut and fail with "no space".
    pub fn set_space(&self, bytes: Option<usize>) {
        self.state().space = bytes;
    }

    /// Size of all files.
    pub fn used(&self) -> usize {
        self.state().used_bytes(0)
    }

    /// Makes truncations fail, or work again.
    pub fn fail_truncation(&self, fail: bool) {
        self.state().truncation_fails = fail;
    }

    /// A working file system with the content that is left after the crash.
    pub fn reboot(&self, survival: Survival) -> FakeDisk {
        let state = self.state();
        let nodes = state.nodes.iter().map(|node| node.after_crash(survival)).collect();
        let windows = state.windows.as_ref().map(|_| windows::OpenHandles::default());
        FakeDisk {
            state: Arc::new(Mutex::new(FakeDiskState {
                nodes,
                windows,
                ..FakeDiskState::default()
            })),
        }
    }

    /// The content of a file as processes see it.
    ///
    /// # Panics
    /// If there is no such file.
    pub fn bytes(&self, path: &Path) -> Vec<u8> {
        self.state().file(path).expect("the file exists").live.clone()
    }

    /// The content of a file after a crash that loses all unsynced bytes and names. `None` if the file would be lost.
    pub fn durable_bytes(&self, path: &Path) -> Option<Vec<u8>> {
        let mut state = self.state();
        let mut node = 0;
        for part in path.components() {
            if let Component::Normal(name) = part {
                node = *state.dir(node).ok()?.synced.get(&*name.to_string_lossy())?;
            }
        }
        Some(state.file_node(node).ok()?.synced.clone())
    }

    /// Replaces the content of a file without the store's knowledge. It counts as synced.
    ///
    /// # Panics
    /// If there is no such file.
    pub fn set_bytes(&self, path: &Path, bytes: &[u8]) {
        let mut state = self.state();
        let file = state.file(path).expect("the file exists");
        (file.live, file.synced) = (bytes.to_vec(), bytes.to_vec());
    }

    fn state(&self) -> MutexGuard<'_, FakeDiskState> {
        // After a panic in another thread the test has failed anyway.
        lock(&self.state)
    }
}

#[derive(Debug)]
struct FakeDiskState {
    nodes: Vec<FsNode>,
    operations: Vec<Operation>,
    crash: Option<(usize, usize)>,
    crashed: bool,
    space: Option<usize>,
    truncation_fails: bool,
    /// `None` under the rules of POSIX.
    windows: Option<windows::OpenHandles>,
}

#[derive(Clone, Debug)]
enum FsNode {
    File(FileNode),
    Dir(DirNode),
}

#[derive(Clone, Debug, Default)]
struct FileNode {
    live: Vec<u8>,
    synced: Vec<u8>,
}

#[derive(Clone, Debug, Default)]
struct DirNode {
    live: BTreeMap<String, usize>,
    synced: BTreeMap<String, usize>,
}

impl Default for FakeDiskState {
    fn default() -> FakeDiskState {
        FakeDiskState {
            nodes: vec![FsNode::Dir(DirNode::default())],
            operations: Vec::new(),
            crash: None,
            crashed: false,
            space: None,
            truncation_fails: false,
            windows: None,
        }
    }
}

impl FsNode {
    fn after_crash(&self, survival: Survival) -> FsNode {
        match self {
            FsNode::File(file) => {
                let found = file.bytes_after_crash(survival.bytes);
                FsNode::File(FileNode { live: found.clone(), synced: found })
            }
            FsNode::Dir(dir) => {
                let found = match survival.names {
                    Names::Lost => &dir.synced,
                    Names::Kept => &dir.live,
                };
                FsNode::Dir(DirNode { live: found.clone(), synced: found.clone() })
            }
        }
    }
}

impl FileNode {
    fn bytes_after_crash(&self, bytes: Bytes) -> Vec<u8> {
        if self.live == self.synced {
            return self.live.clone();
        }

        let same = self.live.iter().zip(&self.synced).take_while(|(a, b)| a == b).count();
        let mut found = self.live.clone();
        match bytes {
            Bytes::Lost => found = self.synced.clone(),
            Bytes::Kept => {}
            Bytes::Zeroed => found[same..].fill(0),
            Bytes::LateHalf => {
                let middle = same + (found.len() - same) / 2;
                found[same..middle].fill(0);
            }
            Bytes::Prefix(count) => {
                found.truncate(same + count);
                // Old content reappears where a truncation or overwrite was lost.
                found.extend(self.synced.iter().skip(found.len()));
            }
        }
        found
    }
}

impl FakeDiskState {
    /// Records a change. Fails during and after the crash.
    fn record_operation(&mut self, operation: Operation) -> io::Result<()> {
        self.check_not_crashed()?;
        self.operations.push(operation);
        if self.crash.is_some_and(|(at, _)| self.operations.len() == at + 1) {
            self.crashed = true;
        }
        self.check_not_crashed()
    }

    fn check_not_crashed(&self) -> io::Result<()> {
        if self.crashed { Err(io::Error::other("the fake disk crashed")) } else { Ok(()) }
    }

    fn resolve_path(&self, path: &Path) -> io::Result<usize> {
        let mut at = 0;
        for part in path.components() {
            if let Component::Normal(name) = part {
                let names = &self.dir(at)?.live;
                let name = name.to_string_lossy();
                let found = names
                    .get(&*name)
                    .or_else(|| names.get(&self.find_name_ignoring_case(names, &name)?));
                at = *found.ok_or_else(not_found)?;
            }
        }
        Ok(at)
    }

    fn dir(&self, node: usize) -> io::Result<&DirNode> {
        match &self.nodes[node] {
            FsNode::Dir(dir) => Ok(dir),
            FsNode::File(_) => Err(io::ErrorKind::NotADirectory.into()),
        }
    }

    /// The parent directory of `path`, and the name in it.
    fn parent(&mut self, path: &Path) -> io::Result<(&mut DirNode, String)> {
        let name = path.file_name().ok_or_else(not_found)?.to_string_lossy().into_owned();
        let parent = self.resolve_path(path.parent().ok_or_else(not_found)?)?;
        let name = self.find_name_ignoring_case(&self.dir(parent)?.live, &name).unwrap_or(name);
        match &mut self.nodes[parent] {
            FsNode::Dir(dir) => Ok((dir, name)),
            FsNode::File(_) => Err(io::ErrorKind::NotADirectory.into()),
        }
    }

    fn file(&mut self, path: &Path) -> io::Result<&mut FileNode> {
        let node = self.resolve_path(path)?;
        self.file_node(node)
    }

    fn file_node(&mut self, node: usize) -> io::Result<&mut FileNode> {
        match &mut self.nodes[node] {
            FsNode::File(file) => Ok(file),
            FsNode::Dir(_) => Err(io::ErrorKind::IsADirectory.into()),
        }
    }

    fn add(&mut self, path: &Path, node: FsNode) -> io::Result<usize> {
        let number = self.nodes.len();
        let (dir, name) = self.parent(path)?;
        dir.live.insert(name, number);
        self.nodes.push(node);
        Ok(number)
    }

    /// Free bytes.
    fn free_bytes(&self) -> usize {
        self.space.map_or(usize::MAX, |space| space.saturating_sub(self.used_bytes(0)))
    }

    /// Size of all files that processes can reach.
    fn used_bytes(&self, node: usize) -> usize {
        match &self.nodes[node] {
            FsNode::File(file) => file.live.len(),
            FsNode::Dir(dir) => dir.live.values().map(|child| self.used_bytes(*child)).sum(),
        }
    }
}

impl Disk for FakeDisk {
    fn open(&self, path: &Path, access: Access) -> io::Result<Box<dyn DiskFile>> {
        let mut state = self.state();
        state.check_not_crashed()?;
        state.check_name(path)?;
        let node = match (state.resolve_path(path), access) {
            (found, Access::Read | Access::Write) => found?,
            (found, Access::Create) => {
                state.record_operation(Operation::Create(path.to_owned()))?;
                match found {
                    Ok(node) => node,
                    Err(_) => state.add(path, FsNode::File(FileNode::default()))?,
                }
            }
        };
        let file = state.file_node(node)?;
        if access == Access::Create {
            file.live.clear();
        }
        state.on_file_opened(node);
        let is_read_only = access == Access::Read && state.windows.is_some();
        Ok(Box::new(FakeFile { disk: self.clone(), node, is_read_only }))
    }

    fn create_dir(&self, path: &Path) -> io::Result<()> {
        let mut state = self.state();
        state.record_operation(Operation::CreateDir(path.to_owned()))?;
        state.check_name(path)?;
        if state.resolve_path(path).is_ok() {
            return Err(io::ErrorKind::AlreadyExists.into());
        }
        state.add(path, FsNode::Dir(DirNode::default())).map(drop)
    }

    fn sync_dir(&self, path: &Path) -> io::Result<()> {
        let mut state = self.state();
        state.record_operation(Operation::SyncDir(path.to_owned()))?;
        let levels = if state.windows.is_some() { usize::MAX } else { 1 };
        for path in path.ancestors().take(levels) {
            let node = state.resolve_path(path)?;
            match &mut state.nodes[node] {
                FsNode::Dir(dir) => dir.synced = dir.live.clone(),
                FsNode::File(_) => return Err(io::ErrorKind::NotADirectory.into()),
            }
        }
        Ok(())
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        let mut state = self.state();
        state.record_operation(Operation::Rename(from.to_owned(), to.to_owned()))?;
        let node = state.resolve_path(from)?;
        state.check_rename(node, to)?;
        let (dir, name) = state.parent(from)?;
        dir.live.remove(&name);
        let (dir, name) = state.parent(to)?;
        dir.live.insert(name, node);
        Ok(())
    }

    fn remove(&self, path: &Path) -> io::Result<()> {
        let mut state = self.state();
        state.record_operation(Operation::Remove(path.to_owned()))?;
        state.check_name(path)?;
        let node = state.resolve_path(path)?;
        if !state.remove_closed_files(node) {
            let is_dir = state.dir(node).is_ok();
            return if is_dir { Err(io::ErrorKind::ResourceBusy.into()) } else { Ok(()) };
        }
        let (dir, name) = state.parent(path)?;
        dir.live.remove(&name).map(drop).ok_or_else(not_found)
    }

    fn list(&self, path: &Path) -> io::Result<Vec<String>> {
        let state = self.state();
        state.check_not_crashed()?;
        Ok(state.dir(state.resolve_path(path)?)?.live.keys().cloned().collect())
    }

    fn free(&self, _: &Path) -> io::Result<u64> {
        let state = self.state();
        state.check_not_crashed()?;
        Ok(state.free_bytes() as u64)
    }

    fn exists(&self, path: &Path) -> io::Result<bool> {
        let state = self.state();
        state.check_not_crashed()?;
        state.check_name(path)?;
        Ok(state.resolve_path(path).is_ok())
    }

    fn on_host(&self, _: &Path) -> Option<PathBuf> {
        None
    }
}

struct FakeFile {
    disk: FakeDisk,
    node: usize,
    /// Whether changes are refused. Only the rules of Windows check that.
    is_read_only: bool,
}

impl FakeFile {
    /// The state of the disk, for a change of this file.
    fn lock_for_write(&self) -> io::Result<MutexGuard<'_, FakeDiskState>> {
        match self.is_read_only {
            true => Err(io::ErrorKind::PermissionDenied.into()),
            false => Ok(self.disk.state()),
        }
    }
}

impl Drop for FakeFile {
    fn drop(&mut self) {
        self.disk.state().on_file_closed(self.node);
    }
}

impl DiskFile for FakeFile {
    fn length(&self) -> io::Result<u64> {
        let mut state = self.disk.state();
        state.check_not_crashed()?;
        Ok(state.file_node(self.node)?.live.len() as u64)
    }

    fn read_at(&self, offset: u64, buffer: &mut [u8]) -> io::Result<usize> {
        let mut state = self.disk.state();
        state.check_not_crashed()?;
        let live = &state.file_node(self.node)?.live;
        let rest = live.get(offset as usize..).unwrap_or_default();
        let count = rest.len().min(buffer.len());
        buffer[..count].copy_from_slice(&rest[..count]);
        Ok(count)
    }

    fn write_at(&self, offset: u64, bytes: &[u8]) -> io::Result<()> {
        let mut state = self.lock_for_write()?;
        // Only the write during which the disk crashes is partial. Later ones write nothing.
        state.check_not_crashed()?;
        let result = state.record_operation(Operation::Write(bytes.len()));
        let done =
            if result.is_ok() { usize::MAX } else { state.crash.map_or(0, |(_, some)| some) };
        let mut count = done.min(bytes.len());
        let free = state.free_bytes();
        let live = &mut state.file_node(self.node)?.live;
        let start = offset as usize;
        let length = live.len();
        count = count.min((length + free.min(bytes.len())).saturating_sub(start));
        if live.len() < start + count {
            live.resize(start + count, 0);
        }
        live[start..start + count].copy_from_slice(&bytes[..count]);
        result?;
        if count < bytes.len() { Err(io::ErrorKind::StorageFull.into()) } else { Ok(()) }
    }

    fn truncate(&self, length: u64) -> io::Result<()> {
        let mut state = self.lock_for_write()?;
        state.record_operation(Operation::Truncate)?;
        if state.truncation_fails {
            return Err(io::Error::other("the fake disk does not truncate"));
        }
        state.file_node(self.node)?.live.resize(length as usize, 0);
        Ok(())
    }

    fn sync(&self) -> io::Result<()> {
        let mut state = self.lock_for_write()?;
        state.record_operation(Operation::Sync)?;
        let file = state.file_node(self.node)?;
        file.synced = file.live.clone();
        Ok(())
    }
}

fn not_found() -> io::Error {
    io::ErrorKind::NotFound.into()
}
