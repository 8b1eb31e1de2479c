//! The operations that Windows refuses, for [`FakeDisk::with_windows_rules`](super::FakeDisk::with_windows_rules).
//!
//! These are the rules without POSIX semantics, as on FAT and network shares. NTFS allows more. Microsoft documents them here:
//!
//! - `FILE_RENAME_INFORMATION`: no rename of an open file, over an open file or a directory, or of a directory that holds an
//!   open file.
//! - `DeleteFile`: an open file keeps its name until its last handle is closed, and cannot be opened until then.
//! - `FlushFileBuffers`: flushing needs write access, like writing and truncating.
//! - MS-FSA, "Server Requests Flushing Cached Data": flushing a directory also flushes the directories above it.
//! - "Naming Files, Paths, and Namespaces": names ignore case, and some characters and names are reserved.

use std::{
    collections::{BTreeMap, BTreeSet},
    io,
    path::Path,
};

use super::{FakeDiskState, FsNode};

/// The open files of a disk that follows the rules of Windows.
#[derive(Debug, Default)]
pub(super) struct OpenHandles {
    /// The number of handles of each node.
    open: BTreeMap<usize, usize>,
    /// Nodes that were removed while they were open.
    delete_pending: BTreeSet<usize>,
}

/// The error of the real disk when a file stays in use.
fn busy_error<T>() -> io::Result<T> {
    Err(io::ErrorKind::ResourceBusy.into())
}

impl FakeDiskState {
    /// The name in a directory that `name` refers to.
    pub(super) fn find_name_ignoring_case(
        &self,
        names: &BTreeMap<String, usize>,
        name: &str,
    ) -> Option<String> {
        self.windows.as_ref()?;
        names.keys().find(|other| other.eq_ignore_ascii_case(name)).cloned()
    }

    /// Refuses a path with a reserved name, and the path of a file that is being removed.
    pub(super) fn check_name(&self, path: &Path) -> io::Result<()> {
        let Some(handles) = &self.windows else { return Ok(()) };
        if path.file_name().is_some_and(|name| is_reserved_name(&name.to_string_lossy())) {
            return Err(io::ErrorKind::InvalidFilename.into());
        }
        match self.resolve_path(path) {
            Ok(node) if handles.delete_pending.contains(&node) => busy_error(),
            _ => Ok(()),
        }
    }

    pub(super) fn check_rename(&self, node: usize, to: &Path) -> io::Result<()> {
        let Some(handles) = &self.windows else { return Ok(()) };
        self.check_name(to)?;
        let target = self.resolve_path(to).ok();
        if target.is_some_and(|target| self.dir(target).is_ok()) {
            return Err(io::ErrorKind::PermissionDenied.into());
        }
        let is_in_use = |node| self.holds_open_file(handles, node);
        if is_in_use(node) || target.is_some_and(is_in_use) { busy_error() } else { Ok(()) }
    }

    fn holds_open_file(&self, handles: &OpenHandles, node: usize) -> bool {
        match &self.nodes[node] {
            FsNode::File(_) => handles.open.contains_key(&node),
            FsNode::Dir(dir) => {
                dir.live.values().any(|child| self.holds_open_file(handles, *child))
            }
        }
    }

    /// Removes the closed files below a node, and marks the open files. Returns whether the node's own name can be removed now.
    pub(super) fn remove_closed_files(&mut self, node: usize) -> bool {
        let Some(handles) = &mut self.windows else { return true };
        let FsNode::Dir(dir) = &mut self.nodes[node] else {
            let is_open = handles.open.contains_key(&node);
            handles.delete_pending.extend(is_open.then_some(node));
            return !is_open;
        };
        let mut left = std::mem::take(&mut dir.live);
        left.retain(|_, child| !self.remove_closed_files(*child));
        let is_empty = left.is_empty();
        if let FsNode::Dir(dir) = &mut self.nodes[node] {
            dir.live = left;
        }
        is_empty
    }

    pub(super) fn on_file_opened(&mut self, node: usize) {
        if let Some(handles) = &mut self.windows {
            *handles.open.entry(node).or_default() += 1;
        }
    }

    pub(super) fn on_file_closed(&mut self, node: usize) {
        let Some(handles) = &mut self.windows else { return };
        let others = handles.open.remove(&node).unwrap_or(1) - 1;
        if others > 0 {
            handles.open.insert(node, others);
        } else if handles.delete_pending.remove(&node) && !self.crashed {
            for parent in &mut self.nodes {
                if let FsNode::Dir(dir) = parent {
                    dir.live.retain(|_, child| *child != node);
                }
            }
        }
    }
}

fn is_reserved_name(name: &str) -> bool {
    let stem = name.split('.').next().unwrap_or_default().to_ascii_lowercase();
    matches!(stem.as_str(), "con" | "prn" | "aux" | "nul")
        || matches!(
            stem.as_bytes(),
            [b'c', b'o', b'm', b'1'..=b'9'] | [b'l', b'p', b't', b'1'..=b'9']
        )
        || name.ends_with(['.', ' '])
        || name.chars().any(|character| character < ' ' || r#"<>:"\|?*"#.contains(character))
}

#[cfg(test)]
mod tests {
    use std::io::ErrorKind::{InvalidFilename, PermissionDenied, ResourceBusy};

    use super::*;
    use crate::{
        disk::{Access, Disk},
        fake::FakeDisk,
    };

    fn refusal<T>(result: io::Result<T>) -> Option<io::ErrorKind> {
        result.err().map(|error| error.kind())
    }

    #[test]
    fn an_open_file_is_neither_renamed_nor_replaced() {
        let disk = FakeDisk::with_windows_rules();
        let [dir, held, other, free] = ["/d", "/d/held", "/other", "/free"].map(Path::new);
        disk.create_dir(dir).unwrap();
        drop((disk.open(held, Access::Create).unwrap(), disk.open(other, Access::Create).unwrap()));
        let reader = disk.open(held, Access::Read).unwrap();
        assert_eq!(refusal(reader.sync()), Some(PermissionDenied));
        for (from, to) in [(held, free), (other, held), (dir, free)] {
            assert_eq!(refusal(disk.rename(from, to)), Some(ResourceBusy));
        }
        assert_eq!(refusal(disk.rename(other, dir)), Some(PermissionDenied));
        disk.remove(held).unwrap();
        assert_eq!(disk.list(dir).unwrap(), ["held"]);
        assert_eq!(refusal(disk.open(held, Access::Create)), Some(ResourceBusy));
        assert_eq!(refusal(disk.remove(dir)), Some(ResourceBusy));
        drop(reader);
        assert!(!disk.exists(held).unwrap());
        disk.rename(dir, free).unwrap();
    }

    #[test]
    fn names_ignore_case_and_some_are_reserved() {
        let disk = FakeDisk::with_windows_rules();
        let create = |name: &str| refusal(disk.open(&Path::new("/").join(name), Access::Create));
        for name in ["con", "AUX.txt", "com1", "ab:c", "ct.", "a?"] {
            assert_eq!(create(name), Some(InvalidFilename), "{name}");
        }
        assert_eq!(["Console", "console"].map(create), [None; 2]);
        assert_eq!(disk.list(Path::new("/")).unwrap(), ["Console"]);
    }
}
