//! Fills the holes of a log from a peer or a bundle, and counts the votes of the skipped seals (N18).
//!
//! The node is locked only while the last records are read and the new log is written.

use std::{collections::BTreeMap, sync::Arc};

use anyhow::{Context, anyhow};
use djdns_api::{
    failure::Failure,
    report::history::Cause,
    trust::{FalseSeal, HistoryGap, HistoryGapCause},
};
use djdns_base::id::{Id, Kind};
use djdns_content::budget::{NoSpace, RetentionPriority};
use djdns_governance::{Governance, known_seal::KnownSeal};
use djdns_page::{RawPage, bundle, codec, entry::Rdata, genesis::Genesis, trie::Trie};
use djdns_store::{Cursor, Record, page_files::PageFile};
use djdns_sync::{
    is_seal_due,
    limits::LIGHT_COPY_THRESHOLD_BYTES,
    proofs::{
        GenesisEntriesChunk, PeerRequestFn,
        history::{CollectError, HistoryCollector, HistorySegment, founding_entry},
    },
};

use super::{
    holes::{LogHoles, last_snapshot_seal},
    rebuild::{LogRebuilder, RebuildError},
};
use crate::{
    Node,
    limits::BACKFILL_BYTES_MAX,
    log::{
        replay,
        replay::{Check, Note, PageLog},
        snapshot::decode_leaves,
    },
    memory,
};

/// The part by which the space has to grow before a history that did not fit is fetched again (choice: an eighth).
const SPACE_GROWTH_DIVISOR: u64 = 8;

/// The holes of one page, while sources are tried.
pub struct Backfill<'n> {
    node: &'n Node,
    page: Governance,
    holes: LogHoles,
    /// Why the holes are still there.
    cause: HistoryGapCause,
    /// The seals that were added to the log.
    pub seals: usize,
}

impl<'n> Backfill<'n> {
    pub fn new(node: &'n Node, page: Governance) -> Result<Backfill<'n>, Failure> {
        let holes = LogHoles::read(node, &page.page().id())?;
        Ok(Backfill { node, page, holes, cause: HistoryGapCause::NoSource, seals: 0 })
    }

    /// Whether another source could help.
    pub fn needs_source(&self) -> bool {
        !self.holes.list.is_empty() && find_false_seal(self.node, &self.page.page().id()).is_none()
    }

    /// Whether a hole is left because the disk is too full.
    pub(crate) fn lacks_space(&self) -> bool {
        self.cause == HistoryGapCause::NoSpace && !self.holes.list.is_empty()
    }

    pub fn fill_from_peer(&mut self, source: PeerRequestFn) {
        let id = self.page.page().id();
        let too_little =
            self.node.lock_state().pages.get(&id).and_then(|held| held.too_little_space);
        let is_hopeless = |(hole, space): (HistoryGap, u64)| {
            let needed = space.saturating_add(space / SPACE_GROWTH_DIVISOR);
            self.holes.list.last() == Some(&hole) && self.available_bytes() <= needed
        };
        if too_little.is_some_and(is_hopeless) {
            self.cause = HistoryGapCause::NoSpace;
            return;
        }

        self.fill_holes(&|_| None, &self.page.page().state().clone(), source);
    }

    /// A snapshot may itself have all that a short hole needs.
    pub fn fill_from_snapshots(&mut self) {
        self.fill_from_peer(&mut |_, _| None);
    }

    /// `first` is the first state in the bundle, which has to be verified.
    pub(crate) fn fill_from_bundle(&mut self, bundle: &PageLog, first: &Trie) {
        let mut records = BTreeMap::new();
        for (kind, bytes) in &bundle.said {
            records.insert(replay::record(*kind, bytes.clone()).id, bytes);
        }
        self.fill_holes(&|id| records.get(id).copied().cloned(), first, &mut |_, _| None);
    }

    /// Notes the remaining holes for `status`. A first snapshot is no fault until a peer has been asked.
    pub fn record_remaining_holes(self, has_asked: bool) {
        if !has_asked && !self.holes.list.iter().any(|hole| hole.follows_replay) {
            return;
        }

        let left = (self.holes.list, self.cause);
        self.node.lock_state().update_page(&self.page.page().id(), |held| held.holes = Some(left));
    }

    fn available_bytes(&self) -> u64 {
        self.node.space_for_download(RetentionPriority::Spare)
    }

    /// Keeps the history from being fetched again and again, only to be discarded.
    fn record_out_of_space(&mut self) {
        self.cause = HistoryGapCause::NoSpace;

        let too_little = self.holes.list.last().map(|hole| (*hole, self.available_bytes()));
        self.node
            .lock_state()
            .update_page(&self.page.page().id(), |held| held.too_little_space = too_little);
    }

    fn fill_holes(
        &mut self,
        given: &dyn Fn(&Id) -> Option<Vec<u8>>,
        state: &Trie,
        source: PeerRequestFn,
    ) {
        let node = self.node;
        let id = self.page.page().id();
        let logged = |wanted: &Id| Some(node.store.find_in(&id, wanted).ok()??.bytes);
        let in_snapshot = |wanted: &Id| self.holes.records.get(wanted).cloned();
        let mut collector = HistoryCollector {
            genesis: self.page.page().genesis(),
            local: &|wanted| {
                given(wanted).or_else(|| in_snapshot(wanted)).or_else(|| logged(wanted))
            },
            source,
            free_bytes: fetch_bytes_max(node, &id),
            // The new log is written beside the old log, and has its records too.
            free_space: self.available_bytes().saturating_sub(node.store.bytes(&id).unwrap_or(0)),
        };

        let mut founding = None;
        let mut segments = Vec::new();
        let mut left = Vec::new();
        let mut lacks_space = false;
        // The newest holes matter most if the size limit does not allow all.
        for hole in self.holes.list.iter().rev() {
            let mut collect = || {
                let needs_founding = hole.above == 0 && !log_starts_at_genesis(node, &id);
                let raw =
                    needs_founding.then(|| collector.collect_genesis_page(state)).transpose()?;
                segments.push(collector.collect_segment(hole.above, hole.top)?);
                founding = raw;
                Ok::<(), CollectError>(())
            };
            if let Err(error) = collect() {
                left.insert(0, *hole);
                match error {
                    CollectError::TooLarge => self.cause = HistoryGapCause::TooLarge,
                    CollectError::NoSpace => lacks_space = true,
                    CollectError::Missing => {}
                }
            }
        }

        if !segments.is_empty() {
            self.write_rebuilt_log(founding, segments, left);
        }
        if lacks_space {
            self.record_out_of_space();
        }
    }

    /// Writes the new log. `left` are the holes that it still has.
    fn write_rebuilt_log(
        &mut self,
        founding: Option<RawPage>,
        segments: Vec<HistorySegment>,
        left: Vec<HistoryGap>,
    ) {
        let node = self.node;
        let id = self.page.page().id();

        let seals: usize = segments.iter().map(|segment| segment.seals.len()).sum();
        match rewrite_log(node, &id, founding, segments) {
            Ok(()) => {
                tracing::info!(page = %id.short(), seals, "counted the votes of skipped seals");
                self.holes.list = left;
                self.seals += seals;
            }
            Err(RebuildError::FalseSeal(found)) => record_false_seal(node, &id, *found),
            Err(RebuildError::Other(error)) => {
                tracing::warn!(page = %id.short(), "the skipped seals were not stored: {error:#}");
                if error.is::<NoSpace>() {
                    self.record_out_of_space();
                } else if node.store.is_full() {
                    self.cause = HistoryGapCause::NoSpace;
                }
            }
        }
    }
}

/// The bytes of history that may be fetched for a page. The history is held in memory until it is replayed.
fn fetch_bytes_max(node: &Node, page: &Id) -> u64 {
    let stored = node.store.disk_bytes(page);
    let by_user =
        node.follow_policies.for_page(page).bytes_max.map(|max| max.saturating_sub(stored) / 2);
    let budget = node.memory_budget(&node.lock_state(), None);
    let by_memory =
        budget.map(|budget| budget.free_bytes() / (2 * memory::estimate_for_log(1).max(1)));

    by_user.into_iter().chain(by_memory).fold(BACKFILL_BYTES_MAX, u64::min)
}

/// Whether the log of a page begins with the state of its genesis.
fn log_starts_at_genesis(node: &Node, page: &Id) -> bool {
    node.read_whole(page).is_ok_and(|log| !log.raw.entries.is_empty())
}

fn rewrite_log(
    node: &Node,
    id: &Id,
    founding: Option<RawPage>,
    segments: Vec<HistorySegment>,
) -> Result<(), RebuildError> {
    let mut records = Vec::new();
    let mark = node.store.read_after(id, None, &mut |record| records.push(record))?;
    // Another thread may have filled the holes meanwhile.
    if let Some(raw) =
        founding.filter(|_| records.iter().all(|record| record.kind != bundle::ENTRIES))
    {
        let founded = PageLog { raw, ..PageLog::default() }.records(Note::new(0, Cause::Fetched));
        let position = records
            .iter()
            .position(|record| bundle::is_of_jump(record.kind) || record.kind == bundle::PART);
        let position = position.unwrap_or(records.len());
        records.splice(position..position, founded.filter(|record| record.kind == bundle::ENTRIES));
    }

    let mut old = PageLog::default();
    for record in &records {
        old.take(record.kind, record.bytes.clone())?;
    }
    let mut rebuild = LogRebuilder::new(old.start(Check::Trusted, &mut |_, _, _| {})?, segments);
    drop(old);
    rebuild.add_records(records)?;

    let bytes = rebuild.log.records.iter().map(Record::disk_bytes).sum();
    let _space = node.make_space(bytes, RetentionPriority::Spare)?;

    let mut state = node.lock_state();
    let served = state.page(id).filter(|_| !state.is_in_repair(id)).context("the page is busy")?;
    let mut later = Vec::new();
    let end = node.store.read_after(id, Some(&mark), &mut |record| later.push(record))?;
    rebuild.add_records(later)?;

    // The parts of a download are appended without the node's lock.
    let LogRebuilder { log, window, parts, .. } = rebuild;
    if log.page.page().head() != served.page().head() || node.store.mark(id)? != end {
        return Err(anyhow!("the page has changed meanwhile").into());
    }
    let changed: Vec<_> = served.soft_owners().chain(log.page.soft_owners()).cloned().collect();
    node.store.replace(id, node.new_log_nonce(), log.records.into_iter().chain(parts))?;

    let held = state.entry_or_default(id);
    held.certificates = Some(log.certificates);
    held.window = window.map(Arc::new);
    held.below = None;
    held.former_members = None;
    held.holes = None;
    held.too_little_space = None;
    node.publish_changed_page(&mut state, log.page, &changed);
    node.restore_late_operations(&mut state, id);
    Ok(())
}

fn record_false_seal(node: &Node, page: &Id, found: FalseSeal) {
    let height = found.seal.height;
    tracing::error!(page = %page, height, "a seal does not follow from its votes: {}", found.cause);

    // The signers may withhold the statements after a restart.
    let encoded = codec::encode(&found);
    if let Err(error) = node.store.set_page_file(page, PageFile::FalseSeal, Some(&encoded)) {
        tracing::warn!(page = %page, %error, "the alarm could not be saved");
    }
    node.lock_state().update_page(page, |held| held.false_seal = Some(found));
    node.change_counter.increment();
}

/// The skipped seal of a page that does not follow from its votes.
pub fn find_false_seal(node: &Node, page: &Id) -> Option<FalseSeal> {
    last_snapshot_seal(node, page)?;
    let found = node.lock_state().pages.get(page)?.false_seal.clone();

    found.or_else(|| {
        let bytes = node.store.read_page_file(page, PageFile::FalseSeal)?;
        codec::decode(&bytes, bytes.len()).ok()
    })
}

/// The history of a missing page up to its known seal, from a source that has no ladder through that seal (T9).
pub fn fetch_history_up_to(
    node: &Node,
    page: &Id,
    known: KnownSeal,
    source: PeerRequestFn,
) -> Option<(replay::ReopenedPage, PageLog)> {
    let genesis = node.lock_state().partial_download(page)?.genesis.clone()?;
    let limit =
        if node.who_chose_page(page).is_chosen() { u64::MAX } else { LIGHT_COPY_THRESHOLD_BYTES };
    let mut collector = HistoryCollector {
        genesis: &Genesis::decode(&genesis).ok()?,
        local: &|_| None,
        source,
        free_bytes: fetch_bytes_max(node, page).min(limit),
        free_space: node.space_for_page(page),
    };
    let segment = collector.collect_segment(0, known).ok()?;
    let mut log = PageLog {
        raw: collector.collect_genesis_page(&Trie::default()).ok()?,
        ..PageLog::default()
    };

    let mut rebuild =
        LogRebuilder::new(log.start(Check::Trusted, &mut |_, _, _| {}).ok()?, Vec::new());
    rebuild.replay_segment(&segment).ok()?;
    let mut bytes = log.raw.entries.iter().map(|entry| entry.len()).sum();
    for record in rebuild.log.records {
        bytes += record.disk_bytes() as usize;
        log.take(record.kind, record.bytes).ok()?;
    }

    let top = &segment.seals.last()?.seal;
    if is_seal_due(top.time, node.now())
        && memory::check_new_page_fits(node, &log).is_ok()
        && node.make_space_for_page(page, bytes).is_ok()
    {
        let ladder = rebuild.log.certificates;
        return Some((replay::ReopenedPage { page: rebuild.log.page, ladder, window: None }, log));
    }
    None
}

/// The next founding entries in a log, for a peer. A log that begins with a snapshot may have only some of them.
pub fn read_genesis_entries(node: &Node, page: &Id, position: u64) -> GenesisEntriesChunk {
    let mut entries = Vec::new();
    let mut cursor = Cursor::at(position);

    while entries.is_empty() {
        let Ok(Some((records, next))) = node.store.read_change(page, cursor) else { break };
        cursor = next;

        for Record { kind, bytes, .. } in records {
            if kind == bundle::JUMP || Kind::from_tag(kind).is_some_and(Kind::is_said) {
                return (entries, 0);
            }
            if kind == bundle::ENTRIES {
                entries.extend(bundle::read_entries(&bytes).unwrap_or_default());
            }
            for (_, value) in decode_leaves(kind, &bytes) {
                entries.extend(founding_entry(&value.0).map(|entry| Rdata(entry.into())));
            }
        }
    }

    let next = if entries.is_empty() { 0 } else { cursor.offset() };
    (entries, next)
}
