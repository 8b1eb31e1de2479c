//! Removes a page: its log, its petitions, its state and its view.

use std::sync::Arc;

use djdns_api::{draft::PageSelector, error::page::PageError, failure::Failure};
use djdns_base::id::Id;
use djdns_page::name::Name;
use djdns_store::StoreError;

use super::{
    NodeState,
    alarm::StateGuard,
    recovery::{damage, damage::DamagedPage},
};
use crate::Node;

impl Node {
    /// Removes a page from disk and memory, and returns its damage if it was damaged.
    ///
    /// # Errors
    /// [`StoreError`], with nothing removed; [`StoreError::NoSuchPage`] if the disk holds nothing of it.
    pub fn remove_page(&self, id: &Id) -> Result<Option<DamagedPage>, StoreError> {
        self.remove_page_locked(self.lock_state(), id)
    }

    /// [`Node::remove_page`] for a caller that holds the state.
    pub fn remove_page_locked(
        &self,
        mut state: StateGuard<'_>,
        id: &Id,
    ) -> Result<Option<DamagedPage>, StoreError> {
        let gone = self.store.forget(id);
        if !matches!(gone, Ok(()) | Err(StoreError::NoSuchPage(_))) {
            return gone.map(|()| None);
        }
        let damage = state.remove_page(id).and_then(|page| page.recovery.into_damage());
        self.stop_serving_page(&state, id);
        self.notify_secondaries(id);
        // A thread that holds one of the locks below may wait for the state.
        drop(state);
        self.notify_change(id);
        self.inboxes.forget(id);
        self.outboxes.forget(id);
        self.lock_last_query_times().forget(id);
        let was_light = self.remove_light_copy(id);
        if was_light { Ok(None) } else { gone.map(|()| damage) }
    }

    /// Takes a page out of the view, and ends the admission of its participants to services.
    pub(crate) fn stop_serving_page(&self, state: &NodeState, id: &Id) {
        self.watchlists.add(*id);
        for feature in self.features() {
            feature.on_page_stored(self, state, id, None);
        }
        if state.is_shown {
            self.view.store(Arc::new(self.view.load().without_page(id)));
        }
    }

    /// The page that a selector names: sound, damaged, or still being fetched.
    pub fn select_stored_page(&self, selector: &PageSelector) -> Result<Id, Failure> {
        let failure = match self.select(selector) {
            Ok(page) => return Ok(page.page().id()),
            Err(failure) => failure,
        };
        if let Some(damage) = self.damaged_meant(selector) {
            return Ok(damage.page);
        }
        if let Some(copy) = self.select_light_copy(selector) {
            return Ok(copy.id());
        }
        // A page that is still being fetched is named by the name that it is trusted for, if any.
        let state = self.lock_state();
        let trusted = Name::parse(selector).ok().and_then(|name| state.anchors.get(&name));
        let is_meant = |id: &&Id| {
            trusted == Some(*id)
                || damage::may_be_id_prefix(selector) && id.has_hex_prefix(selector)
        };
        let is_stored = |id: &Id| {
            let page = state.pages.get(id);
            page.is_some_and(|page| page.governance.is_some() || page.recovery.is_damaged())
        };
        let downloads = state.pages.iter().filter(|(_, page)| page.download.is_some());
        match (downloads.map(|(id, _)| id).find(is_meant), trusted) {
            (Some(id), _) => Ok(*id),
            (None, Some(id)) if !is_stored(id) => {
                Err(PageError::OnlyTrusted { selector: selector.to_owned(), page: *id }.into())
            }
            _ => Err(failure),
        }
    }
}
