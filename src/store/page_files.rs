//! Small files in the directory of a page, with state that may be lost (S8, S9).
//!
//! They are replaced atomically, and removed with the page. The content is opaque.

use djdns_base::id::Id;

use super::{
    Store,
    atomic_file::{self, Magic},
    petition_box::lock_page_for_write,
    report::{StoreError, io_error_context},
};

/// The only file of these that a backup has. Without it, a restored node takes long-lost nodes for present.
pub(super) const LAST_SEEN_FILE: &str = "heard";

/// One of these files.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PageFile {
    /// Proposals and votes of the open height.
    Carried,
    /// The last attestation of each node.
    Heard,
    /// Operations that arrived after they had ended (G10).
    Late,
    /// The last days on which this node listened for the page's nodes.
    Listened,
    /// What this node has heard from other nodes as the replacement of a lost node (S5).
    Replacement,
    /// When failed proposals were first reported to their authors.
    Reported,
    /// Rival seals that do not stop the page (T4).
    Rivals,
    /// A skipped seal that does not follow from its votes (N18).
    FalseSeal,
    /// The machines that incremental bundles have visited (S10).
    Visits,
    /// The known seal that was last requested for the page's link (T9).
    AskedSeal,
    /// An empty file: the user has imported the page only as a subpage in the file of a tree (N14).
    InTree,
}

impl PageFile {
    fn name_and_magic(self) -> (&'static str, Magic) {
        match self {
            PageFile::Carried => ("carried", *b"djdnsca1"),
            PageFile::Heard => (LAST_SEEN_FILE, *b"djdnshd1"),
            PageFile::Late => ("late", *b"djdnsla1"),
            PageFile::Listened => ("listened", *b"djdnsli1"),
            PageFile::Replacement => ("replacement", *b"djdnsre1"),
            PageFile::Reported => ("reported", *b"djdnsrp1"),
            PageFile::Rivals => ("rivals", *b"djdnsrv1"),
            PageFile::FalseSeal => ("false-seal", *b"djdnsfs1"),
            PageFile::Visits => ("visits", *b"djdnsvi1"),
            PageFile::AskedSeal => ("asked-seal", *b"djdnsak1"),
            PageFile::InTree => ("in-tree", *b"djdnsit1"),
        }
    }
}

impl Store {
    /// The content of a file. None if it is missing, damaged or unreadable.
    pub fn read_page_file(&self, page: &Id, file: PageFile) -> Option<Vec<u8>> {
        let (name, magic) = file.name_and_magic();
        let path = self.page_dir(page).join(name);
        self.disk.exists(&path).ok().filter(|exists| *exists)?;
        let content = atomic_file::read(&*self.disk, &path, &magic).ok()?;
        if content.is_none() {
            tracing::warn!("{} is damaged, and is made again", path.display());
        }
        content
    }

    /// Replaces the content of a file durably, or removes the file.
    ///
    /// # Errors
    /// [`StoreError::NoSuchPage`], [`StoreError::Damaged`] or a disk error. The old content remains.
    pub fn set_page_file(
        &self,
        page: &Id,
        file: PageFile,
        content: Option<&[u8]>,
    ) -> Result<(), StoreError> {
        let owner = self.require_writer()?;
        let found = owner.page(page)?;
        let _alone = lock_page_for_write(owner, page, &found)?;
        let dir = self.page_dir(page);
        let (name, magic) = file.name_and_magic();
        let Some(content) = content else {
            atomic_file::remove_if_exists(&*self.disk, &dir.join(name))?;
            return self.disk.sync_dir(&dir).map_err(io_error_context("sync", &dir));
        };
        atomic_file::write(&*self.disk, &dir, name, &magic, content)
    }
}
