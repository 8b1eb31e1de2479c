//! The files that differ between two versions of a site (W1).

use djdns_base::util::sort::CompactSort;
use djdns_page::change::ChangeKind;

use super::SiteIndex;

/// A file that differs between two versions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct FileChange<'a> {
    pub path: &'a str,
    pub kind: ChangeKind,
    /// Bytes of the new file, or of the removed file.
    pub size: u64,
}

/// The files that differ, sorted by path. `None` is a name without a site.
pub(crate) fn diff_versions<'a>(
    before: Option<&'a SiteIndex>,
    after: &'a SiteIndex,
) -> Vec<FileChange<'a>> {
    let mut changes = Vec::new();
    for (path, file) in after.files() {
        let kind = match before.and_then(|before| before.find(path)) {
            None => ChangeKind::Added,
            Some(old) if (old.size, old.hash) != (file.size, file.hash) => ChangeKind::Changed,
            Some(_) => continue,
        };
        changes.push(FileChange { path, kind, size: file.size });
    }
    for (path, file) in before.into_iter().flat_map(SiteIndex::files) {
        if after.find(path).is_none() {
            changes.push(FileChange { path, kind: ChangeKind::Removed, size: file.size });
        }
    }
    changes.sort_compact_by_key(|change| change.path);
    changes
}
