//! Holds back the answers of a page that has just been fetched (N2).
//!
//! A page arrives as of its newest seal, and its open statements follow. Until then it would deny a name that is ratified but
//! not sealed. Its links are followed at once.

use djdns_base::id::Id;

use super::{Authority, View};

impl View {
    /// Sets whether a page counts as missing, even once it is stored.
    #[must_use]
    pub fn with_page_held_back(&self, page: &Id, is_arriving: bool) -> View {
        let mut view = self.clone();
        match is_arriving {
            true => view.arriving.insert(*page, ()),
            false => view.arriving.remove(page),
        };
        view
    }

    pub fn is_page_held_back(&self, page: &Id) -> bool {
        self.arriving.contains_key(page)
    }

    pub(super) fn treat_held_page_as_missing<'v>(&self, place: Authority<'v>) -> Authority<'v> {
        match place {
            // A light copy has no open statements (N12).
            Authority::Page(found)
                if self.is_page_held_back(&found.page.meta.id) && !found.page.is_light_copy() =>
            {
                Authority::Missing(found.cut, found.page.meta.id, None)
            }
            other => other,
        }
    }
}
