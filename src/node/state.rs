//! State of a node in memory: one [`PageState`] per page, and common parts.

use std::{collections::BTreeMap, sync::Arc};

use djdns_api::trust::{FalseSeal, HistoryGap, HistoryGapCause};
use djdns_base::{id::Id, key::PublicKey, time::Timestamp};
use djdns_dns::PageView;
use djdns_governance::{
    Governance,
    attestations::{Attestations, Count},
    chain::certificate_chain::CertificateChain,
    height::OpenHeight,
    known_seal::KnownSeal,
    snapshot::Window,
    statement::Statement,
};
use djdns_page::{Page, name::Name, trie::Trie};
use djdns_sync::last_heard::LastSeenTable;

use super::{
    NodeNotice, anchors::Anchors, copied_home::origin::DirectoryOrigin, directory::PageDirectory,
    doubts::DataLossDoubts, light::state::LightCopyTable, partial_state::PartialState,
    recovery::PageRecoveryState, sealing::SealingState,
};

#[derive(Default)]
pub struct NodeState {
    pub pages: BTreeMap<Id, PageState>,
    /// Indexes over the held pages.
    pub directory: PageDirectory,
    pub anchors: Anchors,
    pub known_seals: super::known_seals::table::KnownSealTable,
    pub light: LightCopyTable,
    pub notices: Vec<NodeNotice>,
    /// When the freshness of all pages was checked last.
    pub freshness_checked: Timestamp,
    /// Whether the view is built, and follows every change.
    pub is_shown: bool,
    /// What this node may have forgotten about its pages (S5).
    pub doubts: DataLossDoubts,
    /// Whether the data directory is a copy (S5). None for a disk in memory.
    pub(crate) origin: Option<DirectoryOrigin>,
    /// Which pages keep their whole history (N13).
    pub history: super::history::settings::HistorySettings,
    /// The page of the last download that was checked, if it does not fit in memory.
    pub oversized_download: Option<Id>,
}

/// State of one page. A page is removed from memory by dropping it.
#[derive(Default)]
pub struct PageState {
    /// None while the page is fetched, its log is damaged, or its log is not read yet.
    pub governance: Option<Governance>,
    /// The page before the last seals that were applied. It shares all but their changes with the present one.
    pub below: Option<Page>,
    /// Its damage, repair and forks (T3, T4).
    pub recovery: PageRecoveryState,
    /// The nodes' attestations of the newest seal (T6).
    pub attestations: Attestations,
    /// The attestations, added up.
    pub count: Count,
    /// Ids of everything open, since a peer asked for them after the last change (N3).
    pub open_set: Option<Arc<Trie>>,
    /// This node's part in its next seal (S3, S5).
    pub sealing: SealingState,
    /// When its nodes were last online (S8). None until it is needed.
    pub heard: Option<LastSeenTable>,
    pub is_heard_unsaved: bool,
    /// Operations that arrived after they had ended, oldest first (G10).
    pub late: std::collections::VecDeque<Statement>,
    /// The unknown parents of open operations, since sync asked for them after the last change.
    pub missing_parents: Option<Vec<Id>>,
    /// The bytes of its log after the last attempt to shorten it (N13).
    pub shortened_bytes: u64,
    /// The names of removed participants, and the version of the roster for which they were read.
    pub former_members: Option<(Id, Vec<FormerMember>)>,
    /// When it was loaded or last changed.
    pub changed_at: Timestamp,
    /// Certificates that lead to its newest seal (T1).
    pub certificates: Option<CertificateChain>,
    /// Seals from before its log begins, as the snapshot had them (N5).
    pub window: Option<Arc<Window>>,
    /// The holes that peers did not fill at the last attempt, and why (N18).
    pub holes: Option<(Vec<HistoryGap>, HistoryGapCause)>,
    /// The newest hole, and the disk space that was too small for the holes up to it (N18).
    pub too_little_space: Option<(HistoryGap, u64)>,
    /// A skipped seal that was found false since the start (N18).
    pub false_seal: Option<FalseSeal>,
    /// The name of a missing page, and the known seal that a peer has failed to prove (T9).
    pub unproved: Option<(Name, KnownSeal)>,
    /// Its own known seal when the floor for repairs was last checked (T9).
    pub floor_checked: Option<KnownSeal>,
    /// The dropped milestone that a peer has asked for (T9).
    pub recall: super::known_seals::recall::MilestoneRebuildState,
    /// Whether it came from peers, and no bundle brought it by hand.
    pub is_fetched: bool,
    /// Whether a participant or petitioner of this machine uses it.
    pub is_used: bool,
    /// Parts of a state that is being fetched.
    pub download: Option<PartialState>,
    /// Whether the disk was full when it was fetched last. Only kept of trusted pages.
    pub lacks_disk_space: bool,
    /// The image that is served until its log is read.
    pub image: Option<PageView>,
}

impl NodeState {
    /// A page that is held and sound.
    pub fn page(&self, id: &Id) -> Option<&Governance> {
        self.pages.get(id)?.governance.as_ref()
    }

    /// The damage, repair and forks of a page.
    pub fn recovery(&self, id: &Id) -> Option<&PageRecoveryState> {
        self.pages.get(id).map(|page| &page.recovery)
    }

    /// This node's part in the next seal of a page.
    pub(crate) fn sealing_state(&self, id: &Id) -> Option<&SealingState> {
        self.pages.get(id).map(|page| &page.sealing)
    }

    /// See [`SealingState::open_height`].
    pub fn open_height(&self, id: &Id) -> Option<&OpenHeight> {
        self.sealing_state(id)?.open_height()
    }

    /// Whether a page is trusted for any name.
    pub fn is_trusted(&self, page: &Page) -> bool {
        // An anchor usually has the name of its page, which saves the search.
        self.anchors.get(page.name()) == Some(&page.id())
            || self.anchors.values().any(|anchor| *anchor == page.id())
    }

    /// The name of a page that is held and sound, or of a light copy.
    pub fn page_name(&self, id: &Id) -> Option<&Name> {
        let light = || self.light.copies.get(id).map(|copy| &copy.name);
        self.page(id).map(|page| page.page().name()).or_else(light)
    }

    /// All pages that are held and sound, in the order of their ids.
    pub(crate) fn stored_pages(&self) -> impl Iterator<Item = (&Id, &Governance)> {
        self.pages.iter().filter_map(|(id, page)| Some((id, page.governance.as_ref()?)))
    }

    /// The held pages with this name, in the order of their ids.
    pub fn pages_named<'a>(&'a self, name: &'a Name) -> impl Iterator<Item = &'a Governance> {
        self.directory.pages_named(name).filter_map(|id| self.page(id))
    }

    /// Removes a page from memory, and returns its state.
    pub fn remove_page(&mut self, id: &Id) -> Option<PageState> {
        self.directory.remove(id);
        self.known_seals.compared.remove(id);
        self.pages.remove(id)
    }

    /// State of a page, which begins here if there is none.
    pub fn entry_or_default(&mut self, id: &Id) -> &mut PageState {
        self.pages.entry(*id).or_default()
    }

    /// Changes the state of a page, if there is any.
    pub fn update_page(&mut self, id: &Id, change: impl FnOnce(&mut PageState)) {
        if let Some(page) = self.pages.get_mut(id) {
            change(page);
        }
    }

    /// Keeps a statement that does not count, if the next seal may apply it all the same (S4). Returns whether it is kept.
    pub(crate) fn keep_if_listed(&mut self, id: &Id, statement: &Statement) -> bool {
        let Some(page) = self.pages.get_mut(id) else { return false };
        page.sealing.keep_if_listed(statement)
    }

    /// Forgets what is computed from the open statements of a page.
    pub(crate) fn invalidate_open_set(&mut self, id: &Id) {
        self.update_page(id, |page| page.open_set = None);
    }

    /// Certificates that lead to the newest seal of a page that is held (T1).
    pub fn certificates(&self, page: &Governance) -> CertificateChain {
        let held = self.pages.get(&page.page().id()).and_then(|held| held.certificates.clone());
        held.unwrap_or_else(|| CertificateChain::new(page.page()))
    }

    /// The nodes' attestations of a page (T6).
    pub fn attestations(&self, id: &Id) -> Attestations {
        self.pages.get(id).map_or_default(|page| page.attestations.clone())
    }

    pub(crate) fn partial_download(&self, id: &Id) -> Option<&PartialState> {
        self.pages.get(id)?.download.as_ref()
    }

    /// Drops what was fetched of a page, and its state if nothing else is in it.
    pub fn drop_download(&mut self, id: &Id) -> Option<PartialState> {
        let page = self.pages.get_mut(id)?;
        let download = page.download.take();
        if page.governance.is_none()
            && !page.recovery.is_damaged_or_in_repair()
            && page.image.is_none()
        {
            self.remove_page(id);
        }
        download
    }
}

/// A participant who was removed from a page.
#[derive(Clone, Debug)]
pub struct FormerMember {
    pub key: PublicKey,
    pub name: Option<String>,
    pub machines: Vec<PublicKey>,
    /// The height of the seal that applied the removal, if it is known. 0: she was left out of a renewal.
    pub height: Option<u64>,
}
