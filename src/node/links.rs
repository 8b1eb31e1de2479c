//! The links between the stored pages (T2).

use std::sync::Arc;

use djdns_base::id::Id;
use djdns_dns::MissingPage;
use djdns_governance::Governance;
use djdns_page::{name::Name, record::RecordType};

use super::{
    Node, NodeState,
    entry_index::{EntryFilter, EntryIndex},
    name_path::next_link_towards,
    pages_towards,
};
use crate::limits::SUBPAGE_LINKS_MAX;

impl Node {
    /// The real page that links to a page under this name.
    pub fn parent_of(&self, name: &Name, page: &Id) -> Option<Id> {
        let state = self.lock_state();
        let parent = pages_above(&state, name).pop()?;
        let is_demonstration =
            state.page(&parent).is_some_and(|parent| parent.page().is_demonstration());
        let link = next_link_towards(&state, &parent, name)?;

        (link.page == *page && !is_demonstration).then_some(parent)
    }

    /// The real root page whose links lead to a subpage. Anchors on the way do not hide it.
    pub fn find_root_above(&self, name: &Name, page: &Id) -> Option<Id> {
        let parent = self.parent_of(name, page)?;
        let above = name.parent()?;
        if above.is_root() { Some(parent) } else { self.find_root_above(&above, &parent) }
    }

    /// The first linked page at or above a name that is not stored.
    pub fn missing_link(&self, name: &Name) -> Option<MissingPage> {
        missing_link(&self.lock_state(), name)
    }

    /// Holds back the answers of a page until its open statements have arrived, or releases them (N2).
    pub fn set_awaiting_open_statements(&self, page: &Id, is_arriving: bool) {
        let _state = self.lock_state();
        self.view.store(Arc::new(self.view.load().with_page_held_back(page, is_arriving)));
    }
}

/// The stored pages above a name, from the top. An anchor for the name itself does not hide them.
pub(super) fn pages_above(state: &NodeState, name: &Name) -> Vec<Id> {
    name.parent().map_or_else(Vec::new, |parent| pages_towards(state, &parent))
}

/// The first linked page at or above a name that is not stored.
pub(super) fn missing_link(state: &NodeState, name: &Name) -> Option<MissingPage> {
    let last = pages_towards(state, name).pop()?;
    if state.page(&last).is_some_and(|page| page.page().is_demonstration()) {
        return None;
    }

    let page = next_link_towards(state, &last, name)?.page;
    let mut names = std::iter::successors(Some(name.clone()), Name::parent);
    let name = names.find(|name| name.parent().as_ref() == state.page_name(&last))?;
    state.page_name(&page).is_none().then_some(MissingPage { page, name })
}

/// [`list_linked_pages`] for a caller that reads the page once.
pub fn scan_linked_pages(page: &Governance) -> Vec<MissingPage> {
    list_linked_pages(page, &mut EntryIndex::default())
}

/// The pages that a page links to, with the links that are ratified but not sealed.
pub(super) fn list_linked_pages(page: &Governance, index: &mut EntryIndex) -> Vec<MissingPage> {
    let filter = EntryFilter {
        types: &[RecordType::PAGE],
        matches: &|sets| sets.page_link().is_some(),
        max: SUBPAGE_LINKS_MAX,
    };
    let entries = index.find_matching(page, &filter).into_iter();
    entries
        .filter_map(|(owner, sets)| {
            Some(MissingPage {
                page: sets.page_link()?.page,
                name: owner.at(page.page().name()).ok()?,
            })
        })
        .collect()
}
