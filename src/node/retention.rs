//! Removes pages that were fetched only for queries, and knows why others stay (N2).
//!
//! Removing a page removes all of it, as `djdns page forget` does. The next query fetches it again,
//! and it is verified by what its parent page says. [`policy`] decides which pages are removed, and
//! [`last_queried`] remembers when each was queried. [`choice`] decides which pages the user chose.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
    sync::MutexGuard,
};

use djdns_api::{
    failure::Failure,
    report::{StorageReason, history::Cause},
};
use djdns_base::{
    id::Id,
    util::{mutex::lock, sort::CompactSort},
};
use djdns_content::budget::RetentionPriority;
use djdns_governance::Governance;
use djdns_page::{genesis::Genesis, name::Name};
use djdns_store::{PetitionBox, StoreError, page_files::PageFile};

use super::{
    Node, NodeState, follow_policy::USUAL, links::pages_above, log::replay::Note, pages_towards,
    sentence,
};
use crate::limits::*;

pub mod choice;
pub(crate) mod last_queried;
pub mod policy;
pub(super) mod subpages;
pub mod trees;

use choice::PageChooser;
use last_queried::LastQueryTimes;
use policy::{PageRetentionInfo, RetentionLimits};

/// How many pages and bytes may be kept only for queries.
pub const QUERIED_PAGE_LIMITS: RetentionLimits =
    RetentionLimits { pages: ASKED_PAGES_MAX, bytes: ASKED_BYTES_MAX };

/// The pages that are removed last only because their seats name this node (choice: the pages of many friends, and most of
/// the space stays free for queries).
const SEAL_ONLY_PAGE_LIMITS: RetentionLimits =
    RetentionLimits { pages: 64, bytes: ASKED_BYTES_MAX / 4 };

impl Node {
    /// Why a page is kept.
    pub fn kept(&self, id: &Id) -> Option<StorageReason> {
        let state = self.lock_state();
        let own = match state.page(id) {
            Some(page) => self.displayed_retention_reason(&state, page),
            None => {
                state.light.copies.get(id).map(|_| self.light_copy_retention_reason(&state, id))?
            }
        };
        let is_needed = || {
            self.is_retained_subpage(id)
                || self.is_in_followed_tree(id)
                || self.parents_of_chosen_pages(&state).contains(id)
        };
        Some(
            own.unwrap_or_else(
                || if is_needed() { StorageReason::Way } else { StorageReason::Asked },
            ),
        )
    }

    /// Why each page is kept.
    pub fn all_kept(&self) -> BTreeMap<Id, StorageReason> {
        let state = self.lock_state();
        let parents = self.parents_of_chosen_pages(&state);
        let reason = |(id, page): (&Id, &Governance)| {
            let is_needed = parents.contains(id)
                || self.is_retained_subpage(id)
                || self.is_in_followed_tree(id);
            let other = if is_needed { StorageReason::Way } else { StorageReason::Asked };
            (*id, self.displayed_retention_reason(&state, page).unwrap_or(other))
        };
        let light = state.light.copies.keys().map(|id| {
            let other =
                if parents.contains(id) { StorageReason::Way } else { StorageReason::Asked };
            (*id, self.light_copy_retention_reason(&state, id).unwrap_or(other))
        });
        state.stored_pages().map(reason).chain(light).collect()
    }

    /// Why a light copy or an unfinished download is kept, apart from the pages below it.
    fn light_copy_retention_reason(&self, state: &NodeState, id: &Id) -> Option<StorageReason> {
        let has_settings =
            self.follow_policies.for_page(id) != USUAL || state.light.choices.contains_key(id);
        let is_trusted = state.anchors.values().any(|anchor| anchor == id);
        is_trusted
            .then_some(StorageReason::Trusted)
            .or(has_settings.then_some(StorageReason::Wished))
    }

    /// Parents of the pages that the user chose.
    fn parents_of_chosen_pages(&self, state: &NodeState) -> BTreeSet<Id> {
        let rows = self.retention_rows(state, &BTreeSet::new());
        policy::parents_of_retained_pages(&rows, |row| {
            row.stays || self.is_retained_subpage(&row.page)
        })
    }

    /// Why a page is kept, if not for queries or as the parent of another.
    fn direct_retention_reason(
        &self,
        state: &NodeState,
        page: &Governance,
    ) -> Option<StorageReason> {
        let first = self.user_retention_reasons(state, page).next();
        first.or_else(|| page.is_named(&self.key()).then_some(StorageReason::Hosted))
    }

    /// The ways in which the user has chosen a page, the strongest first.
    fn user_retention_reasons(
        &self,
        state: &NodeState,
        page: &Governance,
    ) -> impl Iterator<Item = StorageReason> + use<> {
        let id = page.page().id();
        let held = state.pages.get(&id);
        let reasons = [
            (StorageReason::Demonstration, page.page().is_demonstration()),
            (StorageReason::Trusted, state.is_trusted(page.page())),
            (StorageReason::Brought, held.is_none_or(|held| !held.is_fetched)),
            (StorageReason::Used, held.is_some_and(|held| held.is_used)),
            (
                StorageReason::Wished,
                self.follow_policies.for_page(&id) != USUAL
                    || state.light.choices.contains_key(&id)
                    || state.history.has_setting(&id)
                    || self.announce_setting(&id) == Some(true),
            ),
        ];
        reasons.into_iter().filter(|(_, holds)| *holds).map(|(kept, _)| kept)
    }

    /// [`Node::direct_retention_reason`] as it is reported. [`StorageReason::Hosted`] is left for the pages that the user did not choose.
    fn displayed_retention_reason(
        &self,
        state: &NodeState,
        page: &Governance,
    ) -> Option<StorageReason> {
        let is_subpage =
            || self.who_chose_page_locked(state, &page.page().id()) == PageChooser::Subpage;
        let reason = self.direct_retention_reason(state, page)?;
        Some(if reason == StorageReason::Hosted && is_subpage() {
            StorageReason::Way
        } else {
            reason
        })
    }

    /// All pages, also unfinished ones, as [`policy`] needs them. Those in `sought` are being
    /// fetched.
    fn retention_rows(&self, state: &NodeState, sought: &BTreeSet<Id>) -> Vec<PageRetentionInfo> {
        let row = |id: &Id, name: &Name, own: Option<StorageReason>| PageRetentionInfo {
            page: *id,
            bytes: self.store.bytes(id).unwrap_or_default(),
            stays: own.is_some_and(|kept| kept != StorageReason::Hosted)
                || self.is_in_followed_tree(id),
            is_hosted: own == Some(StorageReason::Hosted) || self.is_retained_subpage(id),
            is_fetched: sought.contains(id),
            queried_at: 0,
            parents: pages_above(state, name).into_iter().chain(self.reported_parent(id)).collect(),
        };
        let complete = state.stored_pages().map(|(id, page)| {
            row(id, page.page().name(), self.direct_retention_reason(state, page))
        });
        let unfinished = state.pages.iter().filter(|(_, page)| page.governance.is_none());
        let parts = unfinished.filter_map(|(id, page)| Some((id, page.download.as_ref()?)));
        let parts = parts.map(|(id, kept)| {
            let genesis = kept.genesis.as_deref().map(Genesis::decode);
            let name = genesis.and_then(Result::ok).map(|genesis| genesis.raw().name.clone());
            row(id, &name.unwrap_or(Name::root()), self.light_copy_retention_reason(state, id))
        });
        // Buckets have their own limit.
        let light =
            state.light.copies.iter().filter(|(id, _)| state.partial_download(id).is_none());
        let light = light
            .map(|(id, copy)| row(id, &copy.name, self.light_copy_retention_reason(state, id)));
        complete.chain(parts).chain(light).collect()
    }

    /// Notes that a participant of this machine uses a page.
    pub fn record_page_used(&self, id: &Id) {
        self.lock_state().update_page(id, |page| page.is_used = true);
        self.on_page_choice_changed(id);
    }

    /// Notes that the operator imported a page that was fetched for queries: it is kept from here
    /// on, also after a restart.
    ///
    /// # Errors
    /// [`Failure`], and the page is kept as before.
    pub(crate) fn record_page_imported(
        &self,
        state: &mut NodeState,
        id: &Id,
    ) -> Result<(), Failure> {
        if state.pages.get(id).is_some_and(|page| page.is_fetched) {
            let note = Note::new(self.now(), Cause::Carried);
            self.store.append(id, &[note.record()]).map_err(sentence)?;
            state.entry_or_default(id).is_fetched = false;
            self.on_page_choice_changed(id);
        }
        if self.was_imported_with_tree(id) {
            self.store.set_page_file(id, PageFile::InTree, None).map_err(sentence)?;
        }
        Ok(())
    }

    /// Notes that the last import of a page was only a part of a tree's file, and that no earlier import was more.
    pub fn record_imported_with_tree(&self, id: &Id) -> Result<(), Failure> {
        self.store.set_page_file(id, PageFile::InTree, Some(&[])).map_err(sentence)?;
        self.notify_change(id);
        Ok(())
    }

    /// Whether [`Node::record_imported_with_tree`] holds for a page.
    pub fn was_imported_with_tree(&self, id: &Id) -> bool {
        self.store.read_page_file(id, PageFile::InTree).is_some()
    }

    /// Whether a link decides which history of a page is stored (T9). Who imports a tree chooses its top page, and no history
    /// of the pages below it.
    pub fn is_history_decided_by_link(&self, state: &NodeState, id: &Id) -> bool {
        let Some(page) = state.page(id) else {
            return self.who_chose_page_locked(state, id) != PageChooser::User;
        };
        let is_of_tree = |reason: StorageReason| {
            reason == StorageReason::Brought && self.was_imported_with_tree(id)
        };

        self.user_retention_reasons(state, page).all(is_of_tree)
            && !self.is_hosted_locked(state, page)
    }

    /// Whether this machine sent a petition to a page. Petitions of other machines are no reason to
    /// keep a page.
    pub(crate) fn has_sent_petition(&self, id: &Id) -> bool {
        self.store.letters(PetitionBox::Outbox, id).is_ok_and(|found| !found.sound.is_empty())
    }

    /// Notes that the pages in `queried` were queried, and removes the pages kept only for queries that exceed `bounds`. Pages in
    /// `sought` are being fetched, and stay. Returns the removed pages.
    pub fn evict(
        &self,
        queried: &BTreeSet<Id>,
        bounds: RetentionLimits,
        sought: &BTreeSet<Id>,
    ) -> Vec<Id> {
        self.ensure_initial_tree_selection();
        if !self.are_page_choices_known() {
            return Vec::new();
        }
        let now = self.milliseconds();
        let mut rows = self.retention_rows(&self.lock_state(), sought);
        let here = rows.iter().filter(|row| !row.stays).map(|row| row.page).collect();
        {
            let mut known = self.lock_last_query_times();
            known.record_queries(queried, &here, now);
            for row in &mut rows {
                row.queried_at = known.time_for_page(&row.page).unwrap_or_default();
            }
        }
        let sealed = rows.iter_mut().filter(|row| row.is_hosted && !row.stays);
        demote_excess_seal_only_pages(
            sealed.filter(|row| !self.is_retained_subpage(&row.page)).collect(),
        );
        let mut gone = policy::choose_pages_to_evict(&rows, bounds);
        gone.retain(|id| self.remove_page_unless_used(id));
        self.save_query_times(false);
        gone
    }

    /// Makes space for more of a page's first download. A trusted page may use the reserve.
    pub(super) fn make_space_for_page(&self, id: &Id, bytes: usize) -> Result<(), Failure> {
        let Some(highest) = self.evictable_priority_for_page(id) else { return Ok(()) };
        self.make_space(bytes as u64, highest).map(drop).map_err(Failure::refused)
    }

    /// The bytes for which [`Node::make_space_for_page`] would succeed.
    pub(super) fn space_for_page(&self, id: &Id) -> u64 {
        self.evictable_priority_for_page(id)
            .map_or(u64::MAX, |highest| self.space_for_download(highest))
    }

    /// The highest priority that gives way to a page's download. `None` if the page may use the reserve.
    fn evictable_priority_for_page(&self, id: &Id) -> Option<RetentionPriority> {
        let state = self.lock_state();
        if state.page(id).is_some() || state.anchors.values().any(|anchor| anchor == id) {
            return None;
        }
        drop(state);

        // Any query can start a download, so a page that the user did not ask to keep displaces only caches.
        let is_needed = self.is_in_followed_tree(id) || self.is_retained_subpage(id);
        Some(if is_needed { RetentionPriority::Spare } else { RetentionPriority::Cached })
    }

    /// Writes the times of the last queries, if that is due or `at_once`.
    pub fn save_query_times(&self, at_once: bool) {
        if let Err(error) = self.lock_last_query_times().save(&self.store, self.tick(), at_once) {
            let why = sentence(error).to_string();
            tracing::warn!("the times of the last queries could not be written: {why}");
        }
    }

    /// Whether no anchor or link leads to a page, and no user of this machine has used it. The page may be missing.
    pub fn is_page_unused(&self, id: &Id) -> bool {
        self.is_page_unused_locked(&self.lock_state(), id)
    }

    fn is_page_unused_locked(&self, state: &NodeState, id: &Id) -> bool {
        let Some(page) = state.page(id) else {
            let is_damaged = state.pages.get(id).is_some_and(|page| page.recovery.is_damaged());
            let is_linked = |name| pages_towards(state, name).contains(id);
            return !is_damaged
                && !state.anchors.values().any(|anchor| anchor == id)
                && !state.page_name(id).is_some_and(is_linked);
        };
        self.direct_retention_reason(state, page).is_none_or(|kept| kept == StorageReason::Hosted)
            && !pages_towards(state, page.page().name()).contains(id)
    }

    /// Removes a page, or its unfinished download, that was fetched for a comparison and is still unused (T2).
    pub fn remove_unused_comparison_page(&self, id: &Id) {
        let state = self.lock_state();
        if !self.is_page_unused_locked(&state, id) {
            return;
        }
        match self.remove_page_locked(state, id) {
            Ok(_) | Err(StoreError::NoSuchPage(_)) => {}
            Err(error) => {
                let why = sentence(error).to_string();
                tracing::warn!(page = %id, "an untrusted page could not be removed: {why}");
            }
        }
    }

    pub(super) fn remove_page_unless_used(&self, id: &Id) -> bool {
        let state = self.lock_state();
        let page = state.page(id);
        let name = page.map(|page| page.page().name().to_string());
        // A participant may have begun to use it meanwhile.
        let reason = page.and_then(|page| self.direct_retention_reason(&state, page));
        if reason.is_some_and(|kept| kept != StorageReason::Hosted) {
            return false;
        }
        match self.remove_page_locked(state, id) {
            Ok(_) => {
                tracing::info!(page = %id.short(), name, "removed a fetched page: other pages need the space");
                true
            }
            Err(StoreError::NoSuchPage(_)) => false,
            Err(error) => {
                let why = sentence(error).to_string();
                tracing::warn!(page = %id, "a page fetched for queries could not be removed: {why}");
                false
            }
        }
    }

    pub fn lock_last_query_times(&self) -> MutexGuard<'_, LastQueryTimes> {
        lock(&self.last_queried)
    }
}

/// Ranks the pages that only name this node and exceed [`SEAL_ONLY_PAGE_LIMITS`] like queried pages.
fn demote_excess_seal_only_pages(mut rows: Vec<&mut PageRetentionInfo>) {
    rows.sort_compact_by_key(|row| (row.bytes, Reverse(row.queried_at), row.page));
    let mut bytes = 0u64;
    for (n, row) in rows.into_iter().enumerate() {
        bytes = bytes.saturating_add(row.bytes);
        if n >= SEAL_ONLY_PAGE_LIMITS.pages || bytes > SEAL_ONLY_PAGE_LIMITS.bytes {
            row.is_hosted = false;
        }
    }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::*;

    /// N2 refuses: pages that name this node, and would take all the space for queries.
    #[test]
    fn pages_that_name_this_node_leave_space_for_queries() {
        let row = |n: usize, is_hosted, queried_at| PageRetentionInfo {
            page: Id::hash(&[&n.to_be_bytes()]),
            bytes: 10,
            stays: false,
            is_hosted,
            is_fetched: false,
            queried_at,
            parents: Vec::new(),
        };
        let mut rows: Vec<PageRetentionInfo> = (0..100).map(|n| row(n, true, 1)).collect();
        rows[0].bytes = SEAL_ONLY_PAGE_LIMITS.bytes;
        demote_excess_seal_only_pages(rows.iter_mut().collect());
        assert_eq!(rows.iter().filter(|row| row.is_hosted).count(), SEAL_ONLY_PAGE_LIMITS.pages);
        assert!(!rows[0].is_hosted);
        assert_eq!(policy::choose_pages_to_evict(&rows, QUERIED_PAGE_LIMITS), []);
        rows.push(row(100, false, 9));
        let gone = policy::choose_pages_to_evict(
            &rows,
            RetentionLimits { pages: 100, ..QUERIED_PAGE_LIMITS },
        );
        assert_matches!(gone[..], [page] if page != rows[100].page);
    }
}
