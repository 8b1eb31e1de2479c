//! Estimates the memory that pages need, and refuses what does not fit in a 32-bit process.
//!
//! A page is checked when it arrives, before each change, and while its log is read at the start. The start allows more
//! than the other checks, so that a page that was accepted opens again. A refusal is never a peer's fault. Without a
//! limit, nothing is estimated.

use djdns_api::{
    limits::{MEMORY_PER_LOG_BYTE, MEMORY_PER_PARTICIPANT},
    memory::{MemoryBudget, PageTooLargeError, estimate_for_leaves},
    problem::{Problem, ProblemKind},
};
use djdns_base::id::{Id, Kind};
use djdns_page::{Page, bundle, bundle::StateLeaf, trie::FetchedLeaves};
use djdns_store::Record;

use super::{
    Node, NodeState,
    log::{
        replay::PageLog,
        snapshot::{PartialSnapshot, decode_leaves},
    },
    partial_state::PartialState,
    state::PageState,
};
use crate::limits::PAGES_MEMORY_WARNING_DIVISOR;

/// The longest row of a participant in a genesis.
const ROSTER_ROW_BYTES: u64 = 40;

/// The memory for replaying this many bytes of a log.
pub(super) fn estimate_for_log(bytes: u64) -> u64 {
    bytes.saturating_mul(MEMORY_PER_LOG_BYTE)
}

/// The memory for the participants of an encoded genesis.
pub(super) fn estimate_for_genesis(genesis: &[u8]) -> u64 {
    genesis.len() as u64 / ROSTER_ROW_BYTES * MEMORY_PER_PARTICIPANT
}

pub(super) fn estimate_for_fetched(fetched: &FetchedLeaves) -> u64 {
    estimate_for_leaves(fetched.leaf_count(), fetched.bytes())
}

/// The memory for the state that a record of a log brings. [`estimate_for_log`] has the record itself.
pub(super) fn estimate_for_record(record: &Record) -> u64 {
    match record.kind {
        bundle::ENTRIES => {
            let mut count = 0;
            // The replay reports a malformed record.
            let _ = bundle::visit_entries(&record.bytes, &mut |_| count += 1);
            estimate_for_leaves(count, record.bytes.len())
        }
        kind if kind == Kind::Genesis as u8 => estimate_for_genesis(&record.bytes),
        kind => estimate_for_rows(&decode_leaves(kind, &record.bytes)),
    }
}

fn estimate_for_rows(leaves: &[StateLeaf]) -> u64 {
    estimate_for_leaves(leaves.len(), leaves.iter().map(|(_, value)| value.0.len()).sum())
}

/// The memory for a page that is not stored yet.
pub fn estimate_for_page_log(page_log: &PageLog) -> u64 {
    let PageLog { raw, said, jumps, download, .. } = page_log;
    let entry_bytes: usize = raw.entries.iter().map(|entry| entry.len()).sum();
    let said_bytes: usize = said.iter().map(|(_, bytes)| size_of::<Id>() + bytes.len()).sum();
    let for_download = |PartialSnapshot { leaves, passage }: &PartialSnapshot| {
        let bytes: usize = leaves.iter().map(|(_, value)| size_of::<Id>() + value.0.len()).sum();
        estimate_for_rows(leaves) + estimate_for_log((bytes + passage.len()) as u64)
    };
    let downloads = jumps.iter().map(|jump| &jump.arrived).chain([download]);
    estimate_for_genesis(&raw.genesis)
        + estimate_for_leaves(raw.entries.len(), entry_bytes)
        + estimate_for_log((raw.genesis.len() + entry_bytes + said_bytes) as u64)
        + downloads.map(for_download).sum::<u64>()
}

pub(super) fn estimate_for_page(page: &Page) -> u64 {
    let participants = page.roster().len() as u64;
    estimate_for_leaves(page.state().len(), page.state().bytes())
        + participants * MEMORY_PER_PARTICIPANT
}

fn estimate_for_partial_state(partial: &PartialState) -> u64 {
    partial.genesis.as_deref().map_or(0, estimate_for_genesis)
        + estimate_for_leaves(partial.leaves.len(), partial.leaves.bytes())
        + estimate_for_fetched(&partial.fetched)
        + estimate_for_fetched(&partial.unwritten.leaves)
}

impl Node {
    /// The budget of a page, or of a new page. None without a limit.
    pub(super) fn memory_budget(&self, state: &NodeState, id: Option<&Id>) -> Option<MemoryBudget> {
        let max = self.memory_max?;
        let other_pages = state.pages.iter().filter(|(other, _)| Some(*other) != id);
        let taken = other_pages.map(|(id, page)| self.memory_needed(id, page)).sum();
        Some(MemoryBudget {
            max,
            taken,
            is_chosen: id.is_none_or(|id| self.is_chosen_page(state, id)),
        })
    }

    fn is_chosen_page(&self, state: &NodeState, id: &Id) -> bool {
        self.who_chose_page_locked(state, id).is_chosen()
    }

    /// The memory of a page as it is. A page that is not loaded needs none.
    fn memory_needed(&self, id: &Id, page: &PageState) -> u64 {
        let held = page.governance.as_ref().map(|held| estimate_for_page(held.page()));
        let parts = [held, page.download.as_ref().map(estimate_for_partial_state)];
        parts
            .into_iter()
            .flatten()
            .reduce(|a, b| a + b)
            .map_or(0, |sum| sum + self.memory_for_log(id))
    }

    fn memory_for_log(&self, id: &Id) -> u64 {
        estimate_for_log(self.store.bytes(id).unwrap_or(0))
    }

    /// Checks a page as it will be when these records are appended to its log.
    pub fn check_memory_for_change(
        &self,
        state: &NodeState,
        page: &Page,
        records: &[Record],
    ) -> Result<(), PageTooLargeError> {
        let id = page.id();
        let Some(budget) = self.memory_budget(state, Some(&id)) else { return Ok(()) };
        let appended: usize = records.iter().map(|record| record.bytes.len()).sum();
        budget.check(
            estimate_for_page(page) + self.memory_for_log(&id) + estimate_for_log(appended as u64),
        )
    }

    /// Checks a page whose download gets a part that needs `more` bytes.
    pub(super) fn check_memory_for_part(
        &self,
        state: &mut NodeState,
        id: &Id,
        more: impl FnOnce() -> u64,
    ) -> Result<(), PageTooLargeError> {
        let Some(budget) = self.memory_budget(state, Some(id)) else { return Ok(()) };
        let needed = state.pages.get(id).map_or(0, |page| self.memory_needed(id, page)) + more();
        let checked = budget.check(needed);
        state.oversized_download = checked.is_err().then_some(*id);
        checked
    }

    /// The chosen pages that will soon take no more changes.
    pub fn memory_problems(&self, state: &NodeState) -> Vec<Problem> {
        let Some(all) = self.memory_budget(state, None) else { return Vec::new() };
        let warning = |(id, page): (&Id, &PageState)| {
            let name = page.governance.as_ref()?.page().name();
            let needed = self.memory_needed(id, page);
            let budget = MemoryBudget { taken: all.taken.saturating_sub(needed), ..all };
            let refusal = budget.check(needed + needed / PAGES_MEMORY_WARNING_DIVISOR).err()?;
            Some(Problem::new(ProblemKind::PageAlmostTooLarge {
                page: name.clone(),
                bytes: needed,
                bytes_max: refusal.allowed,
                others_are_large: budget.others_are_large(),
            }))
        };
        state
            .pages
            .iter()
            .filter(|(id, _)| self.is_chosen_page(state, id))
            .filter_map(warning)
            .collect()
    }
}

/// Checks a page that is founded or imported, before it is replayed.
pub(super) fn check_new_page_fits(
    node: &Node,
    page_log: &PageLog,
) -> Result<(), PageTooLargeError> {
    let budget = node.memory_budget(&node.lock_state(), None);
    budget.map_or(Ok(()), |budget| budget.check(estimate_for_page_log(page_log)))
}

/// Checks a page that a client is sending. Other pages do not count yet, since it may be a copy of one of them.
pub fn check_staged_page_fits(node: &Node, page_log: &PageLog) -> Result<(), PageTooLargeError> {
    node.memory_max.map_or(Ok(()), |max| {
        MemoryBudget::for_single_page(max).check(estimate_for_page_log(page_log))
    })
}
