//! Holds back the answers of a page that has just been fetched (N2).
//!
//! A page arrives as of its newest seal, and its open statements follow. Until then it would deny a name that is ratified but
//! not sealed. Its links are followed at once.

use super::{Authority, View};
use crate::id::Id;

impl View {
    /// Sets whether a page counts as missing, even once it is stored.
    #[must_use]
    pub(crate) fn with_arriving(&self, page: &Id, is_arriving: bool) -> View {
        let mut view = self.clone();
        match is_arriving {
            true => view.arriving.insert(*page, ()),
            false => view.arriving.remove(page),
        };
        view
    }

    pub(crate) fn is_arriving(&self, page: &Id) -> bool {
        self.arriving.contains_key(page)
    }

    pub(super) fn hold_back<'v>(&self, place: Authority<'v>) -> Authority<'v> {
        match place {
            // A light copy has no open statements (N12).
            Authority::Page(found)
                if self.is_arriving(&found.page.meta.id) && !found.page.is_light() =>
            {
                Authority::Missing(found.cut, found.page.meta.id, None)
            }
            other => other,
        }
    }
}
