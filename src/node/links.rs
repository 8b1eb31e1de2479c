//! The links between the stored pages (T2).

use std::sync::Arc;

use super::{
    Node, State,
    entry_index::{EntryIndex, Filter},
    name_path::link_in,
    pages_towards,
};
use crate::{
    dns::Lacking,
    governance::Governance,
    id::Id,
    limits::SUBPAGE_LINKS_MAX,
    page::{name::Name, record::RecordType},
};

impl Node {
    /// The real page that links to a page under this name.
    pub(crate) fn parent_of(&self, name: &Name, page: &Id) -> Option<Id> {
        let state = self.state();
        let parent = pages_above(&state, name).pop()?;
        let is_demonstration = state.page(&parent).is_some_and(|parent| parent.page().is_demonstration());
        let link = link_in(&state, &parent, name)?;

        Some(parent).filter(|_| link.page == *page && !is_demonstration)
    }

    /// The first linked page at or above a name that is not stored.
    pub(crate) fn missing_link(&self, name: &Name) -> Option<Lacking> {
        missing_link(&self.state(), name)
    }

    /// Holds back the answers of a page until its open statements have arrived, or releases them (N2).
    pub(crate) fn set_arriving(&self, page: &Id, is_arriving: bool) {
        let _state = self.state();
        self.view.store(Arc::new(self.view.load().with_page_held_back(page, is_arriving)));
    }
}

/// The stored pages above a name, from the top. An anchor for the name itself does not hide them.
pub(super) fn pages_above(state: &State, name: &Name) -> Vec<Id> {
    name.parent().map_or_else(Vec::new, |parent| pages_towards(state, &parent))
}

/// The first linked page at or above a name that is not stored.
pub(super) fn missing_link(state: &State, name: &Name) -> Option<Lacking> {
    let last = pages_towards(state, name).pop()?;
    if state.page(&last).is_some_and(|page| page.page().is_demonstration()) {
        return None;
    }

    let page = link_in(state, &last, name)?.page;
    let mut names = std::iter::successors(Some(name.clone()), Name::parent);
    let name = names.find(|name| name.parent().as_ref() == state.name_of(&last))?;
    Some(Lacking { page, name }).filter(|_| state.name_of(&page).is_none())
}

/// [`links_of`] for a caller that reads the page once.
pub(crate) fn all_links(page: &Governance) -> Vec<Lacking> {
    links_of(page, &mut EntryIndex::default())
}

/// The pages that a page links to, with the links that are ratified but not sealed.
pub(super) fn links_of(page: &Governance, index: &mut EntryIndex) -> Vec<Lacking> {
    let filter = Filter {
        types: &[RecordType::PAGE],
        matches: &|sets| sets.page_link().is_some(),
        max: SUBPAGE_LINKS_MAX,
    };
    let entries = index.find(page, &filter).into_iter();
    entries
        .filter_map(|(owner, sets)| {
            Some(Lacking { page: sets.page_link()?.page, name: owner.at(page.page().name()).ok()? })
        })
        .collect()
}
