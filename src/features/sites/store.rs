//! The parts of sites as files, and the list of the versions that they belong to (W1).
//!
//! ```text
//! sites/ab/abcd…   a part, named by its root. It is verified before it is used
//! sites/versions   the versions that are kept
//! ```

use std::{
    collections::{BTreeSet, HashMap},
    fs::{self, File},
    io::{self, Read},
    path::{Path, PathBuf},
    sync::Mutex,
};

use djdns_base::{
    id::Id,
    limits::NOTE_BYTES_MAX,
    util::{mutex::lock, plural::size},
};
use djdns_content::{
    budget,
    budget::{ItemKind, NoSpace, RetentionPriority, StoredItem},
};
use djdns_os::{pending_file::PendingFile, permissions};
use djdns_page::{codec, rdata::SiteRecord};
use djdns_store::{
    atomic_file,
    backup::{SITE_VERSIONS_FILE, SITES_DIR},
    disk::{RealDisk, sync_dir},
    files::{SITE_VERSIONS, ledger::FileOnDisk},
};

use super::{
    Manifest, SitePart,
    limits::{SITE_MANIFEST_BYTES_MAX, SITE_PART_DISK_BYTES_MIN},
    retention::RetainedVersion,
};

/// Why a part or the list of versions cannot be stored.
#[derive(Debug, thiserror::Error)]
pub(crate) enum SiteStoreError {
    #[error(
        "the site does not fit in the disk space for sites ({})\n\
         Raise `sites-max-size` in [content] in the configuration, or unpublish a site",
        size(*.0)
    )]
    Full(u64),
    #[error("the files of a site cannot be written: {0}")]
    Io(#[from] io::Error),
    #[error(transparent)]
    NoSpace(#[from] NoSpace),
}

/// The parts of sites in one data directory.
pub(crate) struct PartStore {
    dir: PathBuf,
    state: Mutex<PartStoreState>,
}

#[derive(Default)]
struct PartStoreState {
    parts: HashMap<Id, StoredPartInfo>,
    /// The parts of the versions that are kept, also the missing parts.
    kept: HashMap<Id, RetentionPriority>,
    /// Whether `kept` was computed from the pages.
    is_planned: bool,
    /// The disk space of all parts.
    bytes: u64,
    /// Counts reads and writes.
    uses: u64,
}

#[derive(Clone, Copy)]
struct StoredPartInfo {
    size: u32,
    /// The value of [`PartStoreState::uses`] at the last use.
    used: u64,
}

fn disk_bytes(size: u32) -> u64 {
    u64::from(size).max(SITE_PART_DISK_BYTES_MIN)
}

impl PartStoreState {
    fn insert(&mut self, part: SitePart) {
        self.remove(&part.root);
        self.uses += 1;
        self.bytes += disk_bytes(part.size);
        self.parts.insert(part.root, StoredPartInfo { size: part.size, used: self.uses });
    }

    fn remove(&mut self, root: &Id) {
        self.bytes -= self.parts.remove(root).map_or(0, |stored| disk_bytes(stored.size));
    }

    fn priority(&self, root: &Id) -> RetentionPriority {
        self.kept.get(root).copied().unwrap_or_default()
    }

    fn items(&self) -> Vec<StoredItem> {
        let item = |(root, stored): (&Id, &StoredPartInfo)| StoredItem {
            priority: self.priority(root),
            kind: ItemKind::SitePart,
            used: stored.used,
            id: *root,
            bytes: disk_bytes(stored.size),
        };
        self.parts.iter().map(item).collect()
    }
}

impl PartStore {
    /// Lists the stored parts, and removes interrupted writes. The directory is created with the first part.
    pub(crate) fn open(data_dir: &Path) -> PartStore {
        let dir = data_dir.join(SITES_DIR);
        let mut state = PartStoreState::default();
        let entries = |dir: &Path| fs::read_dir(dir).into_iter().flatten().flatten();
        for file in entries(&dir).flat_map(|folder| entries(&folder.path())) {
            let root = file.file_name().to_str().and_then(Id::from_hex);
            let size = file.metadata().ok().and_then(|meta| u32::try_from(meta.len()).ok());
            match root.zip(size) {
                Some((root, size)) => state.insert(SitePart { root, size }),
                None => drop(fs::remove_file(file.path())),
            }
        }
        PartStore { dir, state: Mutex::new(state) }
    }

    /// The disk space of all parts.
    pub(crate) fn total_disk_bytes(&self) -> u64 {
        lock(&self.state).bytes
    }

    /// All parts with their priorities, once these are known.
    pub(crate) fn items(&self) -> Vec<StoredItem> {
        let state = lock(&self.state);
        if state.is_planned { state.items() } else { Vec::new() }
    }

    /// Why a part is kept, or would be kept.
    pub(crate) fn priority(&self, root: &Id) -> RetentionPriority {
        lock(&self.state).priority(root)
    }

    /// Removes a part, unless it has become needed since it was selected.
    pub(crate) fn evict(&self, root: &Id) {
        let mut state = lock(&self.state);
        if state.priority(root) != RetentionPriority::Needed {
            self.remove(&mut state, root);
        }
    }

    /// The stored part with this root.
    pub(crate) fn find(&self, root: &Id) -> Option<SitePart> {
        lock(&self.state).parts.get(root).map(|stored| SitePart { root: *root, size: stored.size })
    }

    /// Whether a part is stored. Its bytes are not checked.
    pub(crate) fn has(&self, part: &SitePart) -> bool {
        self.find(&part.root) == Some(*part)
    }

    /// Reads and verifies a part. A damaged part is removed.
    pub(crate) fn read(&self, part: &SitePart) -> Option<Vec<u8>> {
        if !self.has(part) {
            return None;
        }
        let bytes = match read_part_file(&self.dir, &part.root) {
            Ok(bytes) => Some(bytes).filter(|bytes| part.matches_bytes(bytes)),
            Err(error) if error.kind() == io::ErrorKind::NotFound => None,
            // The file may be intact: the process may have too many open files.
            Err(_) => return None,
        };
        let mut state = lock(&self.state);
        match bytes {
            Some(_) if state.parts.contains_key(&part.root) => state.insert(*part),
            Some(_) => {}
            None => self.remove(&mut state, &part.root),
        }
        bytes
    }

    /// Where a part is stored, if it is. The caller has to verify the file.
    pub(crate) fn path(&self, part: &SitePart) -> PathBuf {
        part_path(&self.dir, &part.root)
    }

    /// The manifest of a version, if it is stored and valid.
    pub(crate) fn read_manifest(&self, record: &SiteRecord) -> Option<Manifest> {
        Manifest::decode_and_check(record, &self.read(&SitePart::for_manifest(record).ok()?)?).ok()
    }

    /// Stores the verified bytes of a part, within `max` bytes for all parts. Only a needed part is synced.
    pub(crate) fn write(
        &self,
        part: SitePart,
        bytes: &[u8],
        max: u64,
    ) -> Result<(), SiteStoreError> {
        let is_needed = {
            let mut state = lock(&self.state);
            // Two hashes of a part's tree, as 64 bytes, have the part's root too. They must not replace the part.
            let stored = state.parts.get(&part.root).map_or(0, |stored| stored.size);
            if stored == part.size || stored > part.size && part.size == 64 {
                return Ok(());
            }
            let lacking = (state.bytes + disk_bytes(part.size)).saturating_sub(max);
            if lacking > 0 {
                let eviction = budget::plan_eviction(
                    state.items(),
                    state.priority(&part.root),
                    lacking,
                    max / 16,
                );
                if !eviction.is_enough {
                    return Err(SiteStoreError::Full(max));
                }
                for item in eviction.items {
                    self.remove(&mut state, &item.id);
                }
            }
            state.priority(&part.root) == RetentionPriority::Needed
        };
        let path = part_path(&self.dir, &part.root);
        let folder = path.parent().unwrap_or(&self.dir);
        permissions::create_private_dirs(folder)?;
        let pending = PendingFile::stage(&path, bytes, permissions::create_private)?;
        if is_needed {
            pending.sync()?;
        }
        pending.rename_into_place()?;
        // Windows may refuse to evict a file that is still open.
        drop(pending);

        lock(&self.state).insert(part);
        if is_needed {
            sync_dir(folder)?;
        }
        Ok(())
    }

    /// Marks a version's manifest and parts as needed, until the next [`PartStore::retain_versions`].
    pub(crate) fn mark_version_needed(&self, record: &SiteRecord, manifest: &Manifest) {
        let roots = manifest.parts().map(|part| part.root).chain([record.root]);
        lock(&self.state).kept.extend(roots.map(|root| (root, RetentionPriority::Needed)));
    }

    /// Checks that a version fits in `max` bytes together with the parts that never give way.
    pub(crate) fn check_space(&self, manifest: &Manifest, max: u64) -> Result<(), SiteStoreError> {
        let state = lock(&self.state);
        let needed = state
            .parts
            .iter()
            .filter(|(root, _)| state.priority(root) == RetentionPriority::Needed);
        let needed = needed.map(|(root, stored)| (*root, stored.size));
        let all: HashMap<Id, u32> =
            needed.chain(manifest.parts().map(|part| (part.root, part.size))).collect();
        let bytes: u64 = all.into_values().map(disk_bytes).sum();
        (bytes < max).then_some(()).ok_or(SiteStoreError::Full(max))
    }

    /// Whether a part belongs to a version that is kept.
    pub(crate) fn is_retained(&self, root: &Id) -> bool {
        lock(&self.state).kept.contains_key(root)
    }

    /// Removes all parts that belong to none of these versions. With `keeps_all` they stay until their space is needed.
    pub(crate) fn retain_versions(
        &self,
        versions: &[(SiteRecord, RetentionPriority)],
        keeps_all: bool,
    ) {
        let mut kept: HashMap<Id, RetentionPriority> = HashMap::new();
        for (record, priority) in versions {
            let manifest = self.read_manifest(record);
            let is_unreadable = |part: SitePart| self.has(&part) && self.read(&part).is_none();
            if manifest.is_none() && SitePart::for_manifest(record).is_ok_and(is_unreadable) {
                // A passing read error must not delete a site.
                return;
            }
            let parts = manifest.iter().flat_map(Manifest::parts);
            for root in parts.map(|part| part.root).chain([record.root]) {
                let highest = kept.entry(root).or_default();
                *highest = (*highest).max(*priority);
            }
        }
        let mut state = lock(&self.state);
        let unused = state.parts.keys().filter(|root| !kept.contains_key(root));
        for root in unused.copied().collect::<Vec<Id>>() {
            if keeps_all {
                kept.insert(root, RetentionPriority::Previous);
            } else {
                self.remove(&mut state, &root);
            }
        }
        state.kept = kept;
        state.is_planned = true;
    }

    fn remove(&self, state: &mut PartStoreState, root: &Id) {
        state.remove(root);
        // A file that stays is found at the next start, and removed then.
        let _ = fs::remove_file(part_path(&self.dir, root));
    }
}

fn part_path(dir: &Path, root: &Id) -> PathBuf {
    let name = root.to_string();
    dir.join(&name[..2]).join(name)
}

fn read_part_file(dir: &Path, root: &Id) -> io::Result<Vec<u8>> {
    let file = File::open(part_path(dir, root))?;
    let size = file.metadata()?.len().min(SITE_MANIFEST_BYTES_MAX as u64);
    // A response to a peer adds one octet.
    let mut bytes = Vec::with_capacity(size as usize + 1);
    file.take(size).read_to_end(&mut bytes)?;
    Ok(bytes)
}

/// The versions in the content of the file `sites/versions`.
pub(crate) fn decode_versions(content: &[u8]) -> Vec<RetainedVersion> {
    codec::decode(content, NOTE_BYTES_MAX).unwrap_or_default()
}

fn read_versions(dir: &Path) -> Vec<RetainedVersion> {
    match FileOnDisk::read(&RealDisk, &dir.join(SITE_VERSIONS_FILE), SITE_VERSIONS) {
        FileOnDisk::Sound(bytes) => decode_versions(&bytes[atomic_file::HEAD_BYTES..]),
        FileOnDisk::Lost(_) => Vec::new(),
    }
}

/// The paths that a backup saves: the list of versions, and the [`published_files`].
pub(crate) fn backup_paths(data_dir: &Path) -> Vec<String> {
    [vec![format!("{SITES_DIR}/{SITE_VERSIONS_FILE}")], published_files(data_dir)].concat()
}

/// The paths in a data directory of the sites that were published there. Changes nothing, so a daemon may be running.
pub(crate) fn published_files(data_dir: &Path) -> Vec<String> {
    let dir = data_dir.join(SITES_DIR);
    let mut roots = BTreeSet::new();
    for RetainedVersion { record, .. } in
        read_versions(&dir).iter().filter(|version| version.is_own)
    {
        let bytes = read_part_file(&dir, &record.root).unwrap_or_default();
        let manifest = Manifest::decode_and_check(record, &bytes).ok();
        roots.extend(manifest.iter().flat_map(Manifest::parts).map(|part| part.root));
        roots.insert(record.root);
    }
    let parts =
        roots.iter().map(Id::to_string).map(|name| format!("{SITES_DIR}/{}/{name}", &name[..2]));
    parts.collect()
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::*;
    use crate::testing::SampleSite;

    const KIB: u64 = 1024;

    fn write(store: &PartStore, site: &SampleSite, max: u64) -> Result<(), SiteStoreError> {
        site.parts.iter().try_for_each(|(part, bytes)| store.write(*part, bytes, max))
    }

    fn has(store: &PartStore, site: &SampleSite) -> bool {
        site.parts.keys().all(|part| store.has(part))
    }

    /// Three parts, which count for 4 KiB each.
    fn site(text: &str) -> SampleSite {
        SampleSite::from_files(&[("index.html", text.as_bytes())])
    }

    #[test]
    fn a_damaged_part_is_removed_when_it_is_read() {
        let dir = tempfile::tempdir().unwrap();
        let part = SitePart::from_bytes(b"hello").unwrap();
        PartStore::open(dir.path()).write(part, b"hello", u64::MAX).unwrap();
        let store = PartStore::open(dir.path());
        assert_eq!(store.read(&part).unwrap(), b"hello");
        fs::write(part_path(&store.dir, &part.root), b"jello").unwrap();
        assert_eq!(
            (store.read(&part), store.has(&part), store.total_disk_bytes()),
            (None, false, 0)
        );
    }

    #[test]
    fn cached_parts_give_way_and_needed_parts_stay() {
        let dir = tempfile::tempdir().unwrap();
        let store = PartStore::open(dir.path());
        let [cached, previous, first, second, third] = ["a", "b", "c", "d", "e"].map(site);
        write(&store, &previous, 24 * KIB).unwrap();
        store.retain_versions(&[(previous.record, RetentionPriority::Previous)], false);
        write(&store, &cached, 24 * KIB).unwrap();
        for (site, gone) in [(&first, &cached), (&second, &previous)] {
            assert!(has(&store, gone));
            store.mark_version_needed(&site.record, &site.manifest());
            write(&store, site, 24 * KIB).unwrap();
            assert!(has(&store, site) && !has(&store, gone));
        }
        store.mark_version_needed(&third.record, &third.manifest());
        assert_matches!(write(&store, &third, 24 * KIB), Err(SiteStoreError::Full(_)));
        store.retain_versions(&[(second.record, RetentionPriority::Cached)], false);
        assert_eq!(
            (PartStore::open(dir.path()).total_disk_bytes(), has(&store, &second)),
            (12 * KIB, true)
        );
    }

    #[test]
    fn two_hashes_of_a_part_do_not_replace_it() {
        let dir = tempfile::tempdir().unwrap();
        let store = PartStore::open(dir.path());
        let bytes = vec![7; 32 * 1024];
        let leaf = *Id::hash(&[&bytes[..16 * 1024]]).as_bytes();
        let forged = [leaf, leaf].concat();
        let part = SitePart::from_bytes(&bytes).unwrap();
        let twin = SitePart::from_bytes(&forged).unwrap();
        assert_eq!(part.root, twin.root);
        for (part, bytes) in [(twin, &forged), (part, &bytes), (twin, &forged)] {
            store.write(part, bytes, u64::MAX).unwrap();
        }
        assert_eq!((store.read(&twin), store.read(&part)), (None, Some(bytes)));
    }
}
