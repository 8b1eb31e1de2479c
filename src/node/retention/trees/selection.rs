//! Decides which pages of a tree fit within its size (N14).
//!
//! The branches below a page take turns, by the space that they have used. So an endless branch gets only the space that its
//! siblings leave.

use std::collections::BTreeSet;

use djdns_api::limits::TREE_LINKS_MAX;
use djdns_base::{id::Id, util::sort::CompactSort};
use djdns_dns::MissingPage;

use crate::limits::TREE_PAGES_MAX;

/// A page with the pages below it.
#[derive(Clone, Debug)]
pub struct PageSubtree {
    pub link: MissingPage,
    /// For a missing page, as far as it is known.
    pub size: PageFootprint,
    pub children: Vec<PageSubtree>,
}

#[derive(Clone, Copy, Debug, Default)]
pub struct PageFootprint {
    pub bytes: u64,
    pub links: u64,
}

impl PageFootprint {
    /// The share of a tree's size that a page takes. It also limits the numbers of pages and links.
    fn budget_cost(self, bytes_max: u64) -> u64 {
        let as_page = bytes_max.div_ceil(TREE_PAGES_MAX);
        let as_links = self.links.saturating_mul(bytes_max.div_ceil(TREE_LINKS_MAX));
        self.bytes.max(as_page).max(as_links)
    }
}

/// The pages of a tree, divided by whether they fit. A page comes after its parent.
#[derive(Default)]
pub(super) struct TreeSelection<'a> {
    pub kept: Vec<&'a PageSubtree>,
    pub excess: Vec<&'a PageSubtree>,
    free: u64,
    bytes_max: u64,
}

impl TreeSelection<'_> {
    /// The most bytes that are fetched of a missing page: the free space, or an equal share of a full tree.
    pub(crate) fn download_bytes_max(&self, page: &PageSubtree) -> u64 {
        let equal_share = self.bytes_max / self.kept.len().max(1) as u64;
        equal_share.max(self.free + page.size.budget_cost(self.bytes_max))
    }
}

pub(super) fn select_pages_that_fit(tops: &[PageSubtree], bytes_max: u64) -> TreeSelection<'_> {
    let mut selection = TreeSelection { free: bytes_max, bytes_max, ..TreeSelection::default() };
    let mut kept = BTreeSet::new();

    for (parent, branch) in order_pages_by_priority(None, tops, bytes_max) {
        let weight = branch.size.budget_cost(bytes_max);
        if weight <= selection.free && parent.is_none_or(|parent| kept.contains(&parent)) {
            selection.free -= weight;
            selection.kept.push(branch);
            kept.insert(branch.link.page);
        } else {
            selection.excess.push(branch);
        }
    }
    selection
}

/// All pages of these branches with their parents, in the order in which they get space.
fn order_pages_by_priority(
    parent: Option<Id>,
    branches: &[PageSubtree],
    bytes_max: u64,
) -> Vec<(Option<Id>, &PageSubtree)> {
    let mut pages = Vec::new();
    for branch in branches {
        let below = order_pages_by_priority(Some(branch.link.page), &branch.children, bytes_max);
        let mut used = 0u128;
        for (parent, page) in [(parent, branch)].into_iter().chain(below) {
            used += u128::from(page.size.budget_cost(bytes_max));
            pages.push((used, parent, page));
        }
    }

    pages.sort_compact_by_key(|(used, _, page)| (*used, page.link.page));
    pages.into_iter().map(|(_, parent, page)| (parent, page)).collect()
}

#[cfg(test)]
mod tests {
    use djdns_page::name::Name;

    use super::*;

    fn page(name: &str, bytes: u64, children: Vec<PageSubtree>) -> PageSubtree {
        let link =
            MissingPage { page: Id::hash(&[name.as_bytes()]), name: Name::parse(name).unwrap() };
        PageSubtree { link, size: PageFootprint { bytes, links: children.len() as u64 }, children }
    }

    fn names(pages: &[&PageSubtree]) -> Vec<String> {
        pages.iter().map(|page| page.link.name.to_string()).collect()
    }

    /// N14 accepts: every page that fits, after its parent.
    #[test]
    fn a_page_that_does_not_fit_excludes_only_its_branch() {
        let large = page("large.ct", 950, vec![page("a.large.ct", 1, vec![])]);
        let tops = [page("ct", 100, vec![large, page("small.ct", 100, vec![])])];

        let selection = select_pages_that_fit(&tops, 1000);
        assert_eq!(names(&selection.kept), ["ct.", "small.ct."]);
        assert_eq!(names(&selection.excess), ["large.ct.", "a.large.ct."]);
        assert_eq!(selection.download_bytes_max(selection.kept[1]), 900);
        assert!(select_pages_that_fit(&tops, 1151).excess.is_empty());
    }

    /// N14 refuses: an endless branch that would take the space of its siblings.
    #[test]
    fn an_endless_branch_leaves_space_for_its_siblings() {
        let endless = (0..16_000).map(|n| page(&format!("n{n}.endless"), 0, vec![])).collect();
        let deep = page("ff.ct", 5000, vec![page("a.ff.ct", 300_000, vec![])]);
        let tops = [page("endless", 100, endless), page("ct", 5000, vec![deep])];

        for bytes_max in [1_000_000, u64::MAX] {
            let kept = names(&select_pages_that_fit(&tops, bytes_max).kept);
            assert!(kept.contains(&"a.ff.ct.".to_owned()));
            assert!((1000..=TREE_PAGES_MAX).contains(&(kept.len() as u64)), "{}", kept.len());
        }
    }
}
