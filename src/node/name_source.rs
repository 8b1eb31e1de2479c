//! Finds the page that a name comes from, and that a new anchor for the name would replace (T2).

use djdns_api::report::replacement::NameSource;
use djdns_base::id::Id;
use djdns_page::name::{Name, Owner};

use super::{Node, name_path::responsible_page};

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
        (current != *page && !djdns_demo::is_demo_page(&current)).then_some(current)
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
