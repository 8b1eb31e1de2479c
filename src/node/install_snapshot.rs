//! Installs snapshots: replaces the state of a page by that at a later seal (N5).
//!
//! The leaves of the state are kept in the page's log while they are fetched, also over a restart.
//! Such a download is not served. A last record ends the jump: before it is durable, the page has
//! its old state, and afterwards the new one.

use std::{mem::take, sync::Arc};

use djdns_api::{failure::Failure, memory::estimate_for_leaves, report::history::Cause};
use djdns_base::{
    id::{Id, Kind},
    time::date,
};
use djdns_governance::{
    Governance,
    chain::{ChainProof, ChainRefusal, certificate_chain::CertificateChain},
    forks::{Decision, Forks},
    limits::{PASSAGE_BYTES_MAX, SEAL_AHEAD},
    seal::Seal,
    snapshot::{JumpRefusal, Snapshot, Trust},
};
use djdns_page::{
    Page, RawPage,
    bundle::SnapshotLanding,
    genesis::{Genesis, GenesisRefusal},
    trie::{FetchedLeaves, Trie},
};
use djdns_store::{Record, StoreError};
use djdns_sync::{FetchedParts, StashedParts};

use super::{
    Node, NodeState, known_seals,
    log::{replay::Note, snapshot},
    memory,
    partial_state::PartialState,
    recovery::forks::fork_refusal,
    sentence,
};

/// Why a snapshot is not installed.
#[derive(Debug, thiserror::Error)]
pub enum AdoptRefusal {
    #[error(transparent)]
    Jump(#[from] Box<JumpRefusal>),
    #[error("it is a demonstration page, whose keys are public: such pages are never fetched")]
    Demonstration,
    #[error("its newest seal is dated {}, but this machine's clock says {}", date(*.seal), date(*.clock))]
    Ahead { seal: u64, clock: u64 },
    #[error("{0}")]
    Forked(String),
    #[error("you chose the seal {} at height {}, which this history does not show (T4)",
        .0.seal.short(), .0.height)]
    Decided(Decision),
    #[error("the page {0} changed here meanwhile")]
    Overtaken(Id),
    #[error("{0}")]
    Here(Failure),
}

impl AdoptRefusal {
    /// Whether no honest peer would have sent the snapshot.
    pub fn is_fault(&self) -> bool {
        match self {
            AdoptRefusal::Demonstration => true,
            AdoptRefusal::Jump(refusal) => match &**refusal {
                JumpRefusal::NotAbove { .. } | JumpRefusal::Fork { .. } => false,
                // The certificates may lead there from the peer's own height, and not from this
                // one.
                JumpRefusal::Chain(why) => !matches!(**why, ChainRefusal::TooFewKnown { .. }),
                _ => true,
            },
            _ => false,
        }
    }
}

/// Fetched leaves are written once they are this part of those in the log (choice: a large page waits for the disk some
/// dozen times, and a restart fetches little again).
const LEAF_FLUSH_DIVISOR: usize = 8;

/// Bytes of fetched leaves in one frame of the log (choice: each frame waits for the disk).
const LEAF_FRAME_BYTES: usize = 8 * 1024 * 1024;

impl Node {
    /// Installs a snapshot, durably: of a new page, or of a held one that is behind. A snapshot
    /// without proofs founds a new page. On a held page, statements that are still open stay.
    ///
    /// # Errors
    /// [`AdoptRefusal`]; the page is unchanged then, and the fetched leaves are kept.
    pub fn adopt(&self, snapshot: &Snapshot) -> Result<(), AdoptRefusal> {
        let genesis = Genesis::decode(&snapshot.genesis).map_err(genesis_error_to_refusal)?;
        if genesis.raw().demonstration {
            return Err(AdoptRefusal::Demonstration);
        }
        self.check_snapshot_not_in_future(snapshot)?;
        let id = genesis.id();
        let own = self.page(&id);
        let known = known_seals::required_seal(&self.lock_state(), &id, &genesis.raw().name);
        if let Some(known) = known.filter(|known| own.is_none() && !known.proves(&snapshot.proofs))
        {
            let decision =
                Decision { height: known.height, seal: known.id, against: Id::ZERO, stood: 0 };
            return Err(AdoptRefusal::Decided(decision));
        }
        if own.is_none() && snapshot.proofs.is_empty() {
            return self.install_genesis_snapshot(genesis, snapshot);
        }
        // Everything is checked before the state is locked.
        let new = match &own {
            Some(own) => {
                own.jumped(snapshot).map_err(Box::new)?;
                None
            }
            None => Some(Governance::from_snapshot(snapshot).map_err(Box::new)?),
        };
        let unpadded = snapshot.without_padding();
        let snapshot = unpadded.as_ref().unwrap_or(snapshot);

        let before = match &own {
            Some(own) => own.page().state().clone(),
            None => empty_genesis_state(&snapshot.genesis),
        };
        let landing = self.write_snapshot_records(&id, &genesis, &before, snapshot)?;
        match (own, new) {
            (Some(own), _) => self.install_over_stored_page(&own, snapshot, &landing),
            (None, Some(page)) => {
                let certificates =
                    CertificateChain::of_snapshot(&genesis, &snapshot.proofs, page.page());
                self.install_as_new_page(page, certificates, snapshot, &landing)
            }
            (None, None) => Ok(()),
        }
    }

    /// Installs a page without seals, whose genesis has the state root of its entries (P6). This is
    /// a jump to height 0, so that the fetched leaves are written only once.
    fn install_genesis_snapshot(
        &self,
        genesis: Genesis,
        snapshot: &Snapshot,
    ) -> Result<(), AdoptRefusal> {
        let genesis = Arc::new(genesis);
        let page = Page::at_founding(genesis.clone(), snapshot.state.clone());
        let page = Governance::new(page.map_err(|why| Box::new(JumpRefusal::State(why)))?);
        let certificates = CertificateChain::new(page.page());
        let before = empty_genesis_state(&snapshot.genesis);
        let landing =
            self.write_snapshot_records(&page.page().id(), &genesis, &before, snapshot)?;
        self.install_as_new_page(page, certificates, snapshot, &landing)
    }

    /// Refuses a seal that is not due yet (T7).
    fn check_snapshot_not_in_future(&self, snapshot: &Snapshot) -> Result<(), AdoptRefusal> {
        let seal = snapshot.proofs.last().map_or(0, |proof| proof.seal.time);
        let clock = self.now();
        match seal <= clock.saturating_add(SEAL_AHEAD.as_secs()) {
            true => Ok(()),
            false => Err(AdoptRefusal::Ahead { seal, clock }),
        }
    }

    /// Writes everything but the record that ends the jump: the missing leaves, and the passage to
    /// the seal.
    fn write_snapshot_records(
        &self,
        id: &Id,
        genesis: &Genesis,
        before: &Trie,
        snapshot: &Snapshot,
    ) -> Result<SnapshotLanding, AdoptRefusal> {
        let unwritten = {
            let mut state = self.lock_state();
            let kept = state.pages.get_mut(id).and_then(|page| page.download.as_mut());
            kept.map(|kept| take(&mut kept.unwritten))
        };
        if let Some(unwritten) = unwritten.filter(|unwritten| !unwritten.leaves.is_empty()) {
            self.write_fetched_parts(id, unwritten).map_err(AdoptRefusal::Here)?;
        }
        let kept = self.written_parts(id).leaves;
        let (leaves, gone) = state_difference(before, &kept, &snapshot.state);
        self.stash(id, Some(&genesis.encode()), &leaves).map_err(AdoptRefusal::Here)?;
        drop(leaves);

        let passage = snapshot.passage();
        if passage.len() > PASSAGE_BYTES_MAX {
            let too_long = snapshot::SnapshotRecordError::TooLong(passage.len());
            return Err(AdoptRefusal::Here(Failure::refused(too_long)));
        }
        self.append_parts(id, snapshot::passage_records(&passage)).map_err(AdoptRefusal::Here)?;
        Ok(snapshot::build_landing(snapshot, &passage, gone))
    }

    /// Ends the jump of a page that is held.
    fn install_over_stored_page(
        &self,
        own: &Governance,
        snapshot: &Snapshot,
        landing: &SnapshotLanding,
    ) -> Result<(), AdoptRefusal> {
        let id = own.page().id();
        let mut state = self.lock_state();
        let name = own.page().name();
        let forks = state.forks_of(&id);
        if let Some(refusal) = fork_refusal(name, &id, &forks) {
            return Err(AdoptRefusal::Forked(refusal.to_string()));
        }
        check_fork_decisions(own.page().height(), &forks, snapshot)?;
        // Statements admitted meanwhile stay. After a new seal the snapshot has to be checked
        // again.
        let page = state.page(&id).filter(|page| page.page().seal() == own.page().seal());
        let page = page.cloned().ok_or(AdoptRefusal::Overtaken(id))?;
        let (next, changed) = page.jumped_by(snapshot, Trust::Checked).map_err(Box::new)?;
        let certificates = state.certificates(&page);
        let certificates = certificates.jumped(page.page(), &snapshot.proofs, next.page());
        let certificates =
            certificates.map_err(|why| Box::new(JumpRefusal::Chain(Box::new(why))))?;
        self.write_snapshot_end(&mut state, &next, landing)?;
        self.on_snapshot_installed(&mut state, id, certificates, snapshot);
        match snapshot.proofs.last() {
            Some(ChainProof { seal, certificate, .. }) => {
                self.publish_sealed_page(&mut state, next, (seal, certificate), &changed);
                // A snapshot may share no memory with the state before it.
                state.entry_or_default(&id).below = None;
            }
            None => self.publish_changed_page(&mut state, next, &changed),
        }
        Ok(())
    }

    /// Ends the jump of a page that was not held.
    fn install_as_new_page(
        &self,
        page: Governance,
        certificates: CertificateChain,
        snapshot: &Snapshot,
        landing: &SnapshotLanding,
    ) -> Result<(), AdoptRefusal> {
        let id = page.page().id();
        {
            let mut state = self.lock_state();
            if state.page(&id).is_some() {
                return Err(AdoptRefusal::Overtaken(id));
            }
            self.write_snapshot_end(&mut state, &page, landing)?;
            self.on_snapshot_installed(&mut state, id, certificates, snapshot);
            let held = state.entry_or_default(&id);
            held.is_fetched = true;
            if let Some(ChainProof { seal, certificate, .. }) = snapshot.proofs.last() {
                held.attestations.sealed(&page, seal, certificate);
            }
        }
        self.serve_page(page);
        Ok(())
    }

    /// Writes the record that ends the jump to this page.
    fn write_snapshot_end(
        &self,
        state: &mut NodeState,
        page: &Governance,
        landing: &SnapshotLanding,
    ) -> Result<(), AdoptRefusal> {
        let note = Note::new(self.now(), Cause::Fetched);
        let records = [note.record(), snapshot::landing_record(landing)];
        let fits = self.check_memory_for_change(state, page.page(), &records);
        state.oversized_download = fits.is_err().then(|| page.page().id());
        fits.map_err(|refusal| AdoptRefusal::Here(refusal.into()))?;
        self.store.append(&page.page().id(), &records).map_err(store_error_to_refusal)
    }

    fn on_snapshot_installed(
        &self,
        state: &mut NodeState,
        id: Id,
        certificates: CertificateChain,
        snapshot: &Snapshot,
    ) {
        let held = state.entry_or_default(&id);
        held.download = None;
        held.certificates = Some(certificates);
        held.window = Some(Arc::new(snapshot.window.clone()));
    }

    /// Keeps leaves of a state that is being fetched, durably. The first call for a page that is
    /// not held needs `genesis`.
    ///
    /// # Errors
    /// [`Failure`], when the genesis is missing or the disk fails. Some of the leaves may be kept
    /// then.
    pub fn stash(
        &self,
        id: &Id,
        genesis: Option<&[u8]>,
        leaves: &[(Id, Vec<u8>)],
    ) -> Result<(), Failure> {
        if !self.has_started_download(id) {
            let genesis = genesis.ok_or_else(|| {
                Failure::not_found(format!(
                    "there is no page {id} here, and its genesis is missing"
                ))
            })?;
            self.begin_download(id, genesis)?;
        }
        let more =
            || estimate_for_leaves(leaves.len(), leaves.iter().map(|(_, value)| value.len()).sum());
        self.check_memory_for_part(&mut self.lock_state(), id, more)?;
        let rows = leaves.iter().map(|(key, value)| (key, &value[..]));
        self.append_parts(id, snapshot::encode_leaf_records(rows))?;
        let mut state = self.lock_state();
        let kept = state.entry_or_default(id).download.get_or_insert_default();
        kept.leaves.add(&take(&mut kept.fetched));
        leaves.iter().for_each(|(key, value)| kept.leaves.insert(*key, value.as_slice()));
        Ok(())
    }

    /// [`Node::stash`] for parts whose leaves share their memory with the fetch. The last parts are written
    /// with the next parts, or when the snapshot is installed.
    ///
    /// # Errors
    /// As for [`Node::stash`].
    pub(crate) fn stash_fetched(&self, id: &Id, fetched: FetchedParts) -> Result<(), Failure> {
        if !self.has_started_download(id) {
            return self.stash(id, None, &[]);
        }
        let ready = {
            let mut state = self.lock_state();
            self.check_memory_for_part(&mut state, id, || {
                memory::estimate_for_fetched(&fetched.leaves)
            })?;
            let kept = state.entry_or_default(id).download.get_or_insert_default();
            kept.unwritten.extend(fetched);
            let written = kept.leaves.bytes() + kept.fetched.bytes();
            (kept.unwritten.leaves.bytes() >= written / LEAF_FLUSH_DIVISOR)
                .then(|| take(&mut kept.unwritten))
        };
        ready.map_or(Ok(()), |ready| self.write_fetched_parts(id, ready))
    }

    fn write_fetched_parts(&self, id: &Id, ready: FetchedParts) -> Result<(), Failure> {
        self.append_parts(id, ready.encoded.into_iter().map(snapshot::part_record))?;
        self.lock_state()
            .entry_or_default(id)
            .download
            .get_or_insert_default()
            .fetched
            .extend(ready.leaves);
        Ok(())
    }

    /// Whether the page's log has a genesis.
    fn has_started_download(&self, id: &Id) -> bool {
        self.lock_state().partial_download(id).is_some_and(|kept| kept.genesis.is_some())
            || self.page(id).is_some()
    }

    /// Starts a log that has only a genesis. Its page is not served.
    fn begin_download(&self, id: &Id, genesis: &[u8]) -> Result<(), Failure> {
        if let Some(refusal) = self.too_large_pages().remove(id) {
            return Err(Failure::refused(refusal));
        }
        self.check_memory_for_part(&mut self.lock_state(), id, || {
            memory::estimate_for_genesis(genesis)
        })?;
        if Genesis::decode(genesis).map(|genesis| genesis.id()).ok() != Some(*id) {
            return Err(Failure::refused(format!("that is not the genesis of the page {id}")));
        }
        let note = Note::new(self.now(), Cause::Fetched);
        let founding = [Record::unnamed(Kind::Genesis as u8, genesis.to_vec()), note.record()];
        self.create_page_log(id, founding).map_err(sentence)?;
        let kept = PartialState { genesis: Some(genesis.to_vec()), ..PartialState::default() };
        self.lock_state().entry_or_default(id).download = Some(kept);
        Ok(())
    }

    /// Appends records in frames of moderate size, each durable by itself.
    fn append_parts(
        &self,
        id: &Id,
        records: impl IntoIterator<Item = Record>,
    ) -> Result<(), Failure> {
        let before = self.store.bytes(id);
        let appended = self.append_frames(id, records);
        if appended.is_err() && self.store.bytes(id) != before {
            // The leaves that were written become a part of the next snapshot, so memory needs them.
            let log = self.read_whole(id).map_err(Failure::refused)?;
            let mut state = self.lock_state();
            let kept = state.entry_or_default(id).download.get_or_insert_default();
            (kept.leaves, kept.fetched) = (log.download.into_trie(), FetchedLeaves::default());
        }
        appended
    }

    fn append_frames(
        &self,
        id: &Id,
        records: impl IntoIterator<Item = Record>,
    ) -> Result<(), Failure> {
        let mut part = Vec::new();
        let mut bytes = 0;
        for record in records {
            bytes += record.bytes.len();
            part.push(record);
            if bytes >= LEAF_FRAME_BYTES {
                self.make_space_for_page(id, bytes)?;
                self.store.append(id, &take(&mut part)).map_err(sentence)?;
                bytes = 0;
            }
        }
        self.make_space_for_page(id, bytes)?;
        self.store.append(id, &part).map_err(sentence)
    }

    /// Drops the download of a page that is not held when the rest of it cannot be stored, so that
    /// held pages get the space. Returns the reason as a message.
    pub(crate) fn abandon_download(&self, id: Option<&Id>, failure: Failure) -> String {
        let is_full = self.store.is_full();
        let is_stored = |id: &Id| {
            self.page(id).is_some()
                || self.has_salvaged_records(id)
                || self.too_large_pages().contains_key(id)
        };
        if let Some(id) = id.filter(|id| !is_stored(id)) {
            let mut state = self.lock_state();
            state.update_page(id, |page| page.lacks_disk_space = false);
            state.drop_download(id);
            // Kept only for trusted pages, which `djdns status` reports.
            if is_full && state.anchors.values().any(|page| page == id) {
                state.entry_or_default(id).lacks_disk_space = true;
            }
            drop(state);
            if let Err(error) = self.store.forget(id)
                && !matches!(error, StoreError::NoSuchPage(_))
            {
                let why = sentence(error);
                tracing::warn!(page = %id, "an unfinished download could not be removed: {why}");
            }
        }
        match is_full {
            true => {
                format!(
                    "the disk is full: the page does not fit into {}",
                    self.data_dir().display()
                )
            }
            false => failure.to_string(),
        }
    }

    /// Whether the disk was full when this trusted page was fetched last.
    pub fn is_out_of_space(&self, id: &Id) -> bool {
        self.lock_state().pages.get(id).is_some_and(|page| page.lacks_disk_space)
    }

    /// The fetched parts of a page's state, with which a restarted download goes on.
    pub fn stashed(&self, id: &Id) -> StashedParts {
        let mut stashed = self.written_parts(id);
        let unwritten =
            self.lock_state().partial_download(id).map(|kept| kept.unwritten.leaves.clone());
        unwritten.iter().for_each(|unwritten| stashed.leaves.add(unwritten));
        stashed
    }

    /// The fetched parts that are in the page's log.
    fn written_parts(&self, id: &Id) -> StashedParts {
        let kept =
            |kept: &PartialState| (kept.genesis.clone(), kept.leaves.clone(), kept.fetched.clone());
        let kept = self.lock_state().partial_download(id).map(kept);
        let (genesis, mut leaves, fetched) = kept.unwrap_or_default();
        leaves.add(&fetched);
        StashedParts { genesis, leaves }
    }

    /// The certificates that lead to a page's newest seal (T1).
    pub fn ladder(&self, id: &Id) -> Option<CertificateChain> {
        self.lock_state().pages.get(id)?.certificates.clone()
    }
}

/// The state that this genesis founds without entries, or an empty one.
pub(super) fn empty_genesis_state(genesis: &[u8]) -> Trie {
    let raw = RawPage { genesis: genesis.to_vec(), entries: Vec::new() };
    Page::reopen(&raw).map_or_else(|_| Trie::default(), |page| page.state().clone())
}

/// The leaves that lead from `before` with the kept ones to `state`, and the keys to remove.
pub(crate) fn state_difference(
    before: &Trie,
    kept: &Trie,
    state: &Trie,
) -> (Vec<(Id, Vec<u8>)>, Vec<Id>) {
    let mut known = before.clone();
    known.add_all(kept);
    let mut leaves = Vec::new();
    let mut gone = Vec::new();
    known.diff(state, &mut |difference| match difference.right {
        Some(value) => leaves.push((difference.key, value.to_vec())),
        None => gone.push(difference.key),
    });
    (leaves, gone)
}

/// Refuses to jump over a height where the operator chose a seal that the snapshot does not show
/// (T4).
fn check_fork_decisions(from: u64, forks: &Forks, snapshot: &Snapshot) -> Result<(), AdoptRefusal> {
    let to = snapshot.proofs.last().map_or(0, |proof| proof.seal.height);
    let shown = snapshot.window.shown(&snapshot.proofs).map(Seal::id).collect();
    let missing = forks.missing(from, to, &shown);
    missing.map_or(Ok(()), |missing| Err(AdoptRefusal::Decided(missing)))
}

fn genesis_error_to_refusal(refusal: GenesisRefusal) -> AdoptRefusal {
    AdoptRefusal::Jump(Box::new(JumpRefusal::Genesis(refusal)))
}

fn store_error_to_refusal(error: StoreError) -> AdoptRefusal {
    AdoptRefusal::Here(sentence(error))
}
