//! Reads every page from its log at the start, and installs the demonstration.

use std::{collections::BTreeMap, sync::Arc};

use djdns_api::memory::{MemoryBudget, PageTooLargeError};
use djdns_base::{
    id::Id,
    util::{mutex::lock, sort::CompactSort},
};
use djdns_governance::{Governance, attestations::Attestations, forks::Forks};
use djdns_page::{FoundingEntries, bundle, genesis::Genesis, name::Name};
use djdns_store::{Cursor, Mark, Record, StoreError};

use super::{
    Node, Progress,
    log::{
        checkpoint::ReplayCheckpoint,
        repair::RepairState,
        replay::{self, Origin, PageLog, ReopenedPage, WholeRefusal},
    },
    memory,
    partial_state::PartialState,
    recovery::{forks::load_ignored_rivals, repair::gaps::GapFinder},
};
use crate::limits::{CHECKPOINT_BYTES_MAX, CHECKPOINT_GROWTH_BYTES, CHECKPOINT_RENEWED_LEAVES_MAX};

/// Why a page cannot be read from its log.
#[derive(Debug, thiserror::Error)]
pub enum ReopenError {
    #[error(transparent)]
    Store(#[from] StoreError),
    #[error(transparent)]
    Whole(#[from] WholeRefusal),
    #[error("its log holds another page: {0}")]
    OtherPage(Id),
}

/// The contents of a log.
enum LogContents {
    Page {
        forks: Arc<Forks>,
        reopened: Box<ReopenedPage>,
        partial: Option<PartialState>,
        attestations: Attestations,
        origin: Origin,
    },
    /// A page that is still being fetched.
    Download(PartialState),
    /// A page that was not read to its end.
    TooLarge(PageTooLargeError),
}

/// The gaps of a log.
#[derive(Default)]
struct LogDefects {
    repair: Option<RepairState>,
    gaps: GapFinder,
}

impl LogDefects {
    fn is_empty(&self) -> bool {
        self.repair.is_none() && !self.gaps.has_gaps()
    }

    fn scan_record(&mut self, record: &Record) {
        match record.kind {
            replay::REPAIR_RECORD_KIND => {
                RepairState::apply_record(&mut self.repair, &record.bytes);
            }
            _ => self.gaps.scan_record(record),
        }
    }
}

impl Node {
    /// Whether the directory is new, or its first start was interrupted: it has only demonstration
    /// pages, and no anchor, since that is written last.
    pub(crate) fn is_fresh_data_directory(&self) -> Result<bool, StoreError> {
        let stored = self.store.pages()?.len();
        let pages = self.pages();
        let is_demonstration = |page: &Governance| page.page().is_demonstration();
        Ok(stored == pages.len() && pages.iter().all(is_demonstration))
    }

    /// Installs the demonstration, and trusts its root last. The next start recognises an
    /// interrupted one by the missing anchor, and finishes it.
    pub(crate) fn install_demonstration(&self) -> anyhow::Result<()> {
        let root = self.store_demonstration()?;
        Ok(self.join(&Name::root(), &root)?)
    }

    /// Stores the pages of the demonstration that are missing, and returns its root.
    pub(crate) fn store_demonstration(&self) -> anyhow::Result<Id> {
        let mut root = Id::ZERO;
        for bytes in djdns_demo::bundles() {
            let mut page_log = PageLog::default();
            for (kind, bytes) in bundle::read(bytes)? {
                page_log.take(kind, bytes.to_vec())?;
            }
            let genesis = Genesis::decode(&page_log.raw.genesis)?;
            let name = &genesis.raw().name;

            // A stored page stays, even if an earlier version has given it other contents.
            let is_namesake =
                |page: &Governance| page.page().is_demonstration() && page.page().name() == name;
            let stored = self.pages().into_iter().find(is_namesake).map(|page| page.page().id());
            if stored.is_none() {
                self.admit_demonstration(page_log, &mut |_, _, _| {})?;
            }

            if name.is_root() {
                root = stored.unwrap_or(genesis.id());
            }
        }
        Ok(root)
    }

    /// Reads and shows every page, except those whose logs are read later.
    pub(crate) fn load_pages(&self, progress: Progress) -> anyhow::Result<()> {
        let mut ids = self.store.pages()?;
        ids.retain(|id| !self.loading.is_pending(id));
        if self.memory_max.is_some() {
            // If not all pages fit, the largest are left out.
            ids.sort_compact_by_cached_key(|id| self.store.bytes(id));
        }
        for (n, id) in ids.iter().enumerate() {
            progress("loading pages", n as u64, ids.len() as u64);
            self.load_page(id, progress);
        }
        Ok(())
    }

    /// Reads a page from its log, and shows it.
    pub fn load_page(&self, id: &Id, progress: Progress) {
        if let Err(error) = self.load_intact_page(id, progress) {
            self.load_damaged_page(id, &error, progress);
        }
    }

    /// Shows what is whole of a damaged page, or else marks the page as damaged.
    pub(super) fn load_damaged_page(&self, id: &Id, error: &ReopenError, progress: Progress) {
        if !self.begin_repair(id, error) {
            self.mark_damaged(id, error);
        } else if let Err(error) = self.load_intact_page(id, progress) {
            self.mark_damaged(id, &error);
        }
    }

    fn load_intact_page(&self, id: &Id, progress: Progress) -> Result<(), ReopenError> {
        let budget = self.memory_budget(&self.lock_state(), Some(id));
        let (found, defects) = self.reopen_page(id, budget, false, progress)?;
        if !matches!(found, LogContents::TooLarge(_)) {
            self.lock_state()
                .entry_or_default(id)
                .recovery
                .restore_defects(defects.repair, defects.gaps.into_gaps());
        }
        match found {
            LogContents::Page { mut forks, reopened, partial, attestations, origin } => {
                load_ignored_rivals(self, id, Arc::make_mut(&mut forks));
                let mut state = self.lock_state();
                let page = state.entry_or_default(id);
                page.recovery.restore_forks(forks);
                page.attestations = attestations;
                page.download = partial;
                page.is_fetched = origin.is_fetched();
                page.is_used = (page.is_fetched || self.was_imported_with_tree(id))
                    && (origin.is_used || self.has_sent_petition(id));
                drop(state);
                self.serve_replayed_page(*reopened);
                self.mark_stale_if_unhealthy(&self.lock_state(), id);
                self.fill_gaps_from_log(id);
            }
            LogContents::Download(partial) => {
                self.lock_state().entry_or_default(id).download = Some(partial);
            }
            LogContents::TooLarge(refusal) => {
                self.mark_too_large(id, &refusal);
                return Ok(());
            }
        }
        self.resume_repairs(id);
        Ok(())
    }

    /// Replays a log, from its checkpoint if there is a usable one, and writes a new checkpoint if that is due.
    fn reopen_page(
        &self,
        id: &Id,
        budget: Option<MemoryBudget>,
        is_renewal: bool,
        progress: Progress,
    ) -> Result<(LogContents, LogDefects), ReopenError> {
        let store = &self.store;
        let free = budget.map_or(u64::MAX, MemoryBudget::free_bytes);
        let free = free.checked_sub(memory::estimate_for_log(store.bytes(id).unwrap_or(0)));
        // The file is in memory beside the page that it is read into or made from.
        let bytes_max = CHECKPOINT_BYTES_MAX.min(free.unwrap_or(0) / 4);
        let mut resume = || {
            let mut free = free?;
            let read = lock(&self.checkpoints).remove(id);
            let after = read.or_else(|| {
                let (mark, bytes) = store.read_checkpoint(id, bytes_max)?;
                free -= bytes.len() as u64;
                Some((mark, ReplayCheckpoint::decode(&bytes, &mut free)?))
            })?;
            let found = self.replay_log(id, Some(after), budget, free, bytes_max, progress);
            found.ok().filter(|(found, defects)| {
                matches!(found, LogContents::Page { .. }) && defects.is_empty()
            })
        };
        if let Some(found) = resume() {
            return Ok(found);
        }
        // A checkpoint that does not fit beside the running page may fit at the next start, so it stays.
        if let Some(budget) = budget.filter(|_| free.is_none() || is_renewal) {
            return Ok((LogContents::TooLarge(budget.exceeded_error()), LogDefects::default()));
        }
        // It is ignored at each start if it cannot be removed.
        let _ = store.remove_checkpoint(id);
        self.replay_log(id, None, budget, free.unwrap_or(0), bytes_max, progress)
    }

    /// Replays the records after a checkpoint, or all. Their states may take `free` bytes of the budget.
    fn replay_log(
        &self,
        id: &Id,
        after: Option<(Mark, ReplayCheckpoint)>,
        budget: Option<MemoryBudget>,
        free: u64,
        bytes_max: u64,
        progress: Progress,
    ) -> Result<(LogContents, LogDefects), ReopenError> {
        let mut page_log =
            PageLog { founding: Some(FoundingEntries::default()), ..PageLog::default() };
        let mut defects = LogDefects::default();
        let mut fork_records = Vec::new();
        let mut mark = None;
        let mut earlier = None;
        let mut last_seal = None;
        if let Some((at, checkpoint)) = after {
            let page = &checkpoint.replayed.reopened.page;
            defects.gaps = GapFinder::from_checkpoint(page);
            // Snapshots after the checkpoint are verified against the genesis.
            page_log.raw.genesis = page.page().genesis().encode();
            (page_log.origin, fork_records) = (checkpoint.origin, checkpoint.forks);
            for record in &fork_records {
                page_log.take(record.kind, record.bytes.clone())?;
            }
            (mark, earlier, last_seal) =
                (Some(at), Some(checkpoint.replayed), checkpoint.last_seal);
        }
        let mut needed = 0;
        let mut fault = None;
        let mut has_state = false;
        let end = self.store.read_after(id, mark.as_ref(), &mut |record| {
            if budget.is_some() && needed <= free {
                needed += memory::estimate_for_record(&record);
            }
            if needed > free {
                return;
            }
            defects.scan_record(&record);
            has_state |= matches!(record.kind, bundle::ENTRIES | bundle::JUMP);
            if [replay::FORK, replay::DECISION].contains(&record.kind) {
                fork_records.push(record.clone());
            }
            if let Err(found) = page_log.take(record.kind, record.bytes) {
                fault.get_or_insert(found);
            }
        })?;
        fault.map_or(Ok(()), Err)?;
        if let Some(budget) = budget.filter(|_| needed > free) {
            return Ok((LogContents::TooLarge(budget.exceeded_error()), defects));
        }
        let forks = Arc::new(std::mem::take(&mut page_log.forks));
        let is_settled = defects.is_empty() && page_log.download.is_empty();
        let leaves = std::mem::take(&mut page_log.download).into_trie();
        let start_height =
            earlier.as_ref().map_or(0, |earlier| earlier.reopened.page.page().height());
        let replayed = match earlier {
            Some(earlier) => earlier.resume(&page_log, progress),
            // The genesis of a page without entries is a valid state, but its founders may have lost their power (T9).
            None if page_log.origin.is_fetched() && !has_state && page_log.said.is_empty() => {
                Err(WholeRefusal::Unfinished)
            }
            None => replay::replay_resumably(&mut page_log, progress),
        };
        let replayed = match replayed {
            Err(WholeRefusal::Unfinished) => {
                let genesis = Some(page_log.raw.genesis);
                let partial = PartialState { genesis, leaves, ..PartialState::default() };
                return Ok((LogContents::Download(partial), defects));
            }
            replayed => replayed?,
        };
        let found = replayed.reopened.page.page().id();
        if found != *id {
            return Err(ReopenError::OtherPage(found));
        }
        let last_seal = page_log.last_seal().map(<[u8]>::to_vec).or(last_seal);
        let count = page_log.said.len();
        let origin = page_log.origin.clone();
        drop(page_log);
        let checkpoint = ReplayCheckpoint { replayed, origin, forks: fork_records, last_seal };
        if is_settled && checkpoint.is_due(count, start_height) && !self.store.is_read_only() {
            self.write_checkpoint(id, &end, &checkpoint, bytes_max);
        }
        let ReplayCheckpoint { replayed, origin, last_seal, .. } = checkpoint;
        let reopened = Box::new(replayed.reopened);
        let partial = PartialState { leaves, ..PartialState::default() };
        let partial = Some(partial).filter(|partial| !partial.leaves.is_empty());
        let attestations = reopened.attestations_from_seal(last_seal.as_deref());
        Ok((LogContents::Page { forks, reopened, partial, attestations, origin }, defects))
    }

    fn write_checkpoint(&self, id: &Id, end: &Mark, checkpoint: &ReplayCheckpoint, bytes_max: u64) {
        let memory = memory::estimate_for_page(checkpoint.replayed.reopened.page.page());
        let Some(content) = checkpoint.encode(memory, bytes_max) else {
            return tracing::debug!(page = %id, "the page is not suited for a checkpoint");
        };
        if let Err(error) = self.store.set_checkpoint(id, end, &content) {
            let error = anyhow::Error::from(error);
            tracing::info!(page = %id, "the page's checkpoint could not be written, so the next start takes longer: {error:#}");
        }
    }

    /// The bytes of the log of each page that is held.
    pub fn log_sizes(&self) -> BTreeMap<Id, u64> {
        let ids: Vec<Id> = self.lock_state().stored_pages().map(|(id, _)| *id).collect();
        ids.into_iter().filter_map(|id| Some((id, self.store.bytes(&id)?))).collect()
    }

    /// Renews the checkpoints of the logs that have grown enough since they had these sizes, and notes their new sizes. The
    /// node is not locked while a log is replayed.
    pub fn renew_checkpoints(&self, sizes: &mut BTreeMap<Id, u64>) {
        let before = std::mem::replace(sizes, self.log_sizes());
        for (id, size) in sizes {
            let before = before.get(id).copied().unwrap_or(0);
            if size.abs_diff(before) < CHECKPOINT_GROWTH_BYTES {
                *size = before;
                continue;
            }
            let state = self.lock_state();
            let leaves = state.page(id).map(|page| page.page().state().len());
            let budget = self.memory_budget(&state, None);
            drop(state);
            if leaves.is_some_and(|leaves| leaves <= CHECKPOINT_RENEWED_LEAVES_MAX)
                && let Err(error) = self.reopen_page(id, budget, true, &mut |_, _, _| {})
            {
                // The log may have been replaced or removed meanwhile.
                tracing::debug!(page = %id, "the page's checkpoint was not renewed: {error}");
            }
        }
    }

    /// Shows a replayed page, and keeps its certificates and window.
    pub(crate) fn serve_replayed_page(&self, reopened: ReopenedPage) {
        let ReopenedPage { page, ladder, window } = reopened;
        let id = page.page().id();
        let mut state = self.lock_state();
        let held = state.entry_or_default(&id);
        held.certificates = Some(ladder);
        held.window = window.map(Arc::new);
        drop(state);
        self.serve_page(page);
    }

    /// Everything in a page's log.
    ///
    /// # Errors
    /// [`ReopenError`] when the log cannot be read, or has an invalid record.
    pub fn read_whole(&self, id: &Id) -> Result<PageLog, ReopenError> {
        Ok(self.read_from(id, Cursor::START)?.0)
    }

    /// The contents of a page's log after `from`, and where it ends.
    ///
    /// # Errors
    /// [`ReopenError`] when the log cannot be read, or has an invalid record.
    pub fn read_from(&self, id: &Id, from: Cursor) -> Result<(PageLog, Cursor), ReopenError> {
        let mut page_log = PageLog::default();
        let mut fault = None;
        let end = self.store.read(id, from, &mut |record| {
            if let Err(found) = page_log.take(record.kind, record.bytes) {
                fault.get_or_insert(found);
            }
        })?;
        fault.map_or(Ok((page_log, end)), |fault| Err(fault.into()))
    }

    /// The contents of a page's log after `from`, with the page in exactly that state: nothing is
    /// admitted in between.
    ///
    /// # Errors
    /// As [`Node::read_from`]; `None` when the page was removed.
    pub(crate) fn read_rest(
        &self,
        id: &Id,
        from: Cursor,
    ) -> Result<Option<(PageLog, Governance)>, ReopenError> {
        let state = self.lock_state();
        let Some(page) = state.page(id).cloned() else { return Ok(None) };
        Ok(Some((self.read_from(id, from)?.0, page)))
    }
}
