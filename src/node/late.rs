//! Keeps operations that arrived after they had ended, so that the operations that build on them end too (G10).
//!
//! The log has only statements that counted. So these operations have a file of their own, and are applied after each replay.

use std::collections::{BTreeSet, VecDeque};

use djdns_base::id::Id;
use djdns_governance::{Governance, statement::Statement};
use djdns_page::{codec, entry::Rdata};
use djdns_store::page_files::PageFile;

use super::{Node, NodeState, log::rewrite::decode_seal_record, sentence};
use crate::limits::{LATE_OPERATIONS_BYTES_MAX, MISSING_PARENTS_MAX};

impl Node {
    /// Ends the refused statements that are operations and can never count. Checks their signatures.
    pub(super) fn admit_late_operations<'b>(
        &self,
        state: &mut NodeState,
        id: &Id,
        refused: impl Iterator<Item = &'b [u8]>,
    ) {
        let Some(mut page) = state.page(id).filter(|_| !state.is_forked(id)).cloned() else {
            return;
        };
        let mut changed = Vec::new();
        let mut ended = Vec::new();
        let mut awaited: Option<BTreeSet<Id>> = None;
        for statement in refused.filter_map(|bytes| Statement::reopen(bytes).ok()) {
            if statement.page() != *id
                || statement.as_operation().is_none()
                || page.proposal(&statement.id()).is_some()
            {
                continue;
            }
            // Other keys cost nothing to make, and an old operation may have been sealed.
            let awaited = awaited.get_or_insert_with(|| page.missing_parents().collect());
            let is_awaited = awaited.contains(&statement.id());
            if !is_awaited && page.page().roster().power(&statement.author()).is_none() {
                continue;
            }
            let base_time = is_awaited.then(|| self.late_base_time(&page, &statement)).flatten();
            let mut next = page.clone();
            if let Some(owners) = next.end_late_operation(&statement, base_time)
                && Statement::admit(statement.bytes()).is_ok()
            {
                page = next;
                changed.extend(owners);
                ended.push(statement);
            }
        }
        if ended.is_empty() {
            return;
        }
        let late = &mut state.entry_or_default(id).late;
        late.extend(ended);
        let mut bytes: usize = late.iter().map(|statement| statement.bytes().len()).sum();
        while bytes > LATE_OPERATIONS_BYTES_MAX {
            bytes -= late.pop_front().map_or(bytes, |oldest| oldest.bytes().len());
        }
        self.save_late_operations(id, late);
        self.publish_changed_page(state, page, &changed);
    }

    /// Applies the stored operations to a page that was replayed from its log.
    pub(super) fn restore_late_operations(&self, state: &mut NodeState, id: &Id) {
        let Some(stored) = self.store.read_page_file(id, PageFile::Late) else { return };
        let Some(mut page) = state.page(id).cloned() else { return };
        let rows: Vec<Rdata> = codec::reader::from_slice(&stored).unwrap_or_default();
        let mut late: VecDeque<Statement> =
            rows.iter().filter_map(|row| Statement::reopen(&row.0).ok()).collect();
        let mut changed = Vec::new();
        late.retain(|statement| {
            let owners = page.end_late_operation(statement, self.late_base_time(&page, statement));
            changed.extend(owners.iter().flatten().cloned());
            owners.is_some()
        });
        state.entry_or_default(id).late = late;
        self.publish_changed_page(state, page, &changed);
    }

    /// Applies the operations to a replayed copy of a page, so that it can be compared with the served page.
    pub(super) fn apply_late_operations(&self, page: &mut Governance) {
        let held = self.lock_state().pages.get(&page.page().id()).map(|held| held.late.clone());
        for statement in held.iter().flatten() {
            page.end_late_operation(statement, self.late_base_time(page, statement));
        }
    }

    /// The parents that open operations wait for. A peer may know that they have ended.
    pub(super) fn missing_parents(&self, id: &Id) -> Vec<Id> {
        let mut state = self.lock_state();
        let Some(held) = state.pages.get(id) else { return Vec::new() };
        if let Some(missing) = &held.missing_parents {
            return missing.clone();
        }
        let missing: BTreeSet<Id> =
            held.governance.iter().flat_map(Governance::missing_parents).collect();
        let missing: Vec<Id> = missing.into_iter().take(MISSING_PARENTS_MAX).collect();
        state.entry_or_default(id).missing_parents = Some(missing.clone());
        missing
    }

    /// The time of an operation's base, by the log.
    fn late_base_time(&self, page: &Governance, statement: &Statement) -> Option<u64> {
        let base = statement.as_operation()?.base;
        let page = page.page();
        if base == page.id() {
            return Some(page.genesis().raw().created);
        }
        Some(decode_seal_record(&self.store.find_in(&page.id(), &base).ok()??)?.seal.time)
    }

    fn save_late_operations(&self, id: &Id, late: &VecDeque<Statement>) {
        let rows: Vec<Rdata> =
            late.iter().map(|statement| Rdata(statement.bytes().into())).collect();
        if let Err(error) =
            self.store.set_page_file(id, PageFile::Late, Some(&codec::encode(&rows)))
        {
            // After a restart they are requested from peers.
            tracing::debug!(page = %id, "cannot save the proposals that arrived late: {}", sentence(error));
        }
    }
}
