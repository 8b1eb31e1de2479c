//! Finds the page that a name comes from, and that a new anchor for the name would replace (T2).

use djdns_api::report::replacement::NameSource;
use djdns_base::id::Id;
use djdns_page::name::{Name, Owner};

use super::{
    Node,
    name_path::{pages_towards, responsible_page},
};
use crate::demo;

impl Node {
    /// The page that a name comes from, and how. The page may be missing or damaged.
    ///
    /// `None` if no anchor is above the name, or the responsible page has nothing at or below it.
    pub fn name_source(&self, name: &Name) -> Option<(Id, NameSource)> {
        let (page, source) = responsible_page(&self.lock_state(), name)?;
        (source != NameSource::Records || self.page_covers_name(&page, name))
            .then_some((page, source))
    }

    /// The page that `page` would replace for a name, unless it is only a demonstration.
    pub fn page_replaced_by(&self, name: &Name, page: &Id) -> Option<Id> {
        let (current, _) = self.name_source(name)?;
        (current != *page && !self.hides_only_demonstration(&current, name)).then_some(current)
    }

    /// Whether a new anchor for `name` would hide nothing but demonstration pages.
    pub fn hides_only_demonstration(&self, current: &Id, name: &Name) -> bool {
        let state = self.lock_state();
        let whole = state.stored_pages().map(|(_, page)| page.page());
        let real = whole.filter(|page| !page.is_demonstration());
        let light = state.light.copies.iter().map(|(id, copy)| (*id, &copy.name));
        let mut below = real
            .map(|page| (page.id(), page.name()))
            .chain(light)
            .filter(|(_, below)| below.is_at_or_below(name));
        let is_linked_through_current = below.any(|(id, below)| {
            let path = pages_towards(&state, below);
            path.contains(current) && path.last() == Some(&id)
        });
        demo::is_demo_page(current) && !is_linked_through_current
    }

    /// Whether a page has records at or below a name, or covers it by a wildcard, delegation or DNAME.
    fn page_covers_name(&self, page: &Id, name: &Name) -> bool {
        let view = self.view().load_full();
        let Some(page) = view.page(page) else { return false };
        let Ok(owner) = name.relative_to(&page.meta().name) else { return false };
        // A name with records below it exists, too.
        if page.node(owner.wire()).is_some() {
            return true;
        }
        let above: Vec<Owner> = std::iter::successors(owner.parent(), Owner::parent).collect();
        let mut nodes = above.iter().filter_map(|above| page.node(above.wire()));
        let encloser =
            above.iter().find(|owner| owner.is_apex() || page.node(owner.wire()).is_some());
        nodes.any(|node| node.is_delegation() || node.is_subtree_alias())
            || encloser.is_some_and(|owner| page.node(&[b"\x01*", owner.wire()].concat()).is_some())
    }
}
