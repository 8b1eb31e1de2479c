//! The contents that a person wants here, read beside a running daemon.

use std::{
    collections::BTreeSet,
    fs,
    path::{Path, PathBuf},
};

use djdns_base::id::Id;

use super::{
    ContentError, ContentStore, Pin, list_dir, mend::content_id_if_tree_missing, read_tree,
};

/// A whole content that a person added or pinned.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct PinnedContent {
    pub content: Id,
    pub path: PathBuf,
    pub bytes: u64,
}

/// The contents that a person added or pinned, in the order of their hashes.
///
/// Changes nothing, unlike [`ContentStore::open`](super::ContentStore::open): a daemon may be adding or fetching some.
///
/// # Errors
/// When the directory cannot be read.
pub fn pinned(data_dir: &Path) -> Result<Vec<PinnedContent>, ContentError> {
    let mut found = Vec::new();
    for folder in list_dir(&data_dir.join("content"))? {
        for file in list_dir(&folder)? {
            let is_pinned = || !matches!(read_tree(&file.with_extension("tree")), Ok((_, pin, _)) if pin != Pin::Person);
            if let Some(content) = content_id_if_tree_missing(&file).filter(|_| is_pinned()) {
                let bytes = fs::metadata(&file).map_or(0, |meta| meta.len());
                found.push(PinnedContent { content, path: file.clone(), bytes });
            }
            if file.extension().is_none_or(|ending| ending != "tree") {
                continue;
            }
            let path = file.with_extension("");
            let content = path.file_name().and_then(|name| Id::from_hex(name.to_str()?));
            let bytes = fs::metadata(&path).map_or(0, |meta| meta.len());
            if let (Some(content), Ok((tree, Pin::Person, _))) = (content, read_tree(&file))
                && tree.size() == bytes
            {
                found.push(PinnedContent { content, path, bytes });
            }
        }
    }
    found.sort_unstable();
    Ok(found)
}

/// The number of contents that a person added or pinned, and whose files are missing.
pub fn count_lost_pinned(data_dir: &Path) -> usize {
    let folders = list_dir(&data_dir.join("content")).unwrap_or_default();
    let files = folders.iter().flat_map(|folder| list_dir(folder).unwrap_or_default());
    let is_lost = |file: &PathBuf| {
        file.extension().is_some_and(|ending| ending == "tree")
            && !file.with_extension("").exists()
            && matches!(read_tree(file), Ok((_, Pin::Person, _)))
    };
    files.filter(is_lost).count()
}

impl ContentStore {
    /// The contents that a person wants here, and whose files were found missing or changed.
    pub fn lost_pinned_contents(&self) -> BTreeSet<Id> {
        self.lock().lost.clone()
    }

    /// Why a content was kept that has been found missing or changed. `None` if it needs no repair.
    pub fn pin_before_damage(&self, content: &Id) -> Option<Pin> {
        let contents = self.lock();
        if contents.lost.contains(content) {
            return Some(Pin::Person);
        }
        contents.damaged.contains(content).then_some(Pin::Copy)
    }
}
