//! Keeps every page below a name, within a size that the user sets (N14).
//!
//! A tree is followed by its name, so it also covers a page that is linked later, or in place of another page.
//!
//! The pages are served to any peer that asks, and announced in the DHT only with `--announce`. While downloads run, a tree can exceed
//! its size for a moment.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Mutex,
};

use djdns_api::{
    error::page::PageError,
    failure::Failure,
    limits::TREES_MAX,
    report::StorageReason,
    tree::{PageStorageState, TreeSummary},
};
use djdns_base::{
    id::Id,
    util::{mutex::lock, sort::CompactSort},
};
use djdns_dns::MissingPage;
use djdns_page::{codec, name::Name};
use djdns_store::files;

use crate::{
    Node,
    entry_index::EntryIndex,
    links::{list_linked_pages, missing_link, pages_above},
    name_path::next_link_towards,
};

pub mod selection;

use selection::{PageFootprint, PageSubtree};

/// The followed trees of a node.
#[derive(Default)]
pub(crate) struct FollowedTrees {
    /// The size limit of each tree, once the file is read.
    limits: Mutex<Option<BTreeMap<Name, u64>>>,
    /// Lock it before the node's state.
    cache: Mutex<TreeScanCache>,
    /// The pages of the last selection, if there was one. Lock nothing else while this is locked.
    kept: Mutex<Option<BTreeSet<Id>>>,
}

#[derive(Default)]
struct TreeScanCache {
    links: BTreeMap<Id, EntryIndex>,
    /// The sizes of the pages that did not fit, so that they are not fetched again.
    sizes: BTreeMap<Id, PageFootprint>,
}

/// The pages of all followed trees.
#[derive(Default)]
pub struct TreePlan {
    pub trees: Vec<TreeSummary>,
    pub kept: BTreeSet<Id>,
    /// The pages that fit in no tree.
    pub excess: BTreeMap<Id, PageFootprint>,
    /// The kept pages that have to be fetched, each with its size limit. Several links may name one page.
    pub missing: Vec<(MissingPage, u64)>,
}

impl Node {
    /// The size limit of each followed tree.
    pub fn tree_limits(&self) -> BTreeMap<Name, u64> {
        lock(&self.trees.limits).get_or_insert_with(|| self.read_tree_limits()).clone()
    }

    fn read_tree_limits(&self) -> BTreeMap<Name, u64> {
        let bytes = self.store.load(files::TREES);
        let rows: Vec<(Name, u64)> = codec::decode(&bytes, bytes.len()).unwrap_or_default();
        rows.into_iter().collect()
    }

    /// Follows the tree at a name. `None` stops following it, and its pages then count as fetched for queries.
    /// On a nearly full disk they are deleted, because the user then stops following a tree to free space.
    pub fn set_tree_limit(&self, name: &Name, bytes_max: Option<u64>) -> Result<(), Failure> {
        self.ensure_initial_tree_selection();
        let before = lock(&self.trees.kept).clone().unwrap_or_default();

        let mut stored = lock(&self.trees.limits);
        let mut limits = stored.clone().unwrap_or_else(|| self.read_tree_limits());
        match bytes_max {
            Some(bytes_max) => limits.insert(name.clone(), bytes_max),
            None => limits.remove(name),
        };
        if limits.len() > TREES_MAX {
            return Err(PageError::TooManyTrees.into());
        }

        let rows: Vec<(&Name, &u64)> = limits.iter().collect();
        let saved = self.save_restrictive_change(files::TREES, &codec::encode(&rows));
        *stored = Some(limits);
        drop(stored);

        self.select_tree_pages();
        if bytes_max.is_none() && self.is_disk_low() {
            self.remove_unneeded_pages(&before);
        }
        self.restore_disk_reserve();
        self.retry_saving(saved)
    }

    /// Whether a followed tree keeps or wants a page.
    pub(crate) fn is_in_followed_tree(&self, id: &Id) -> bool {
        lock(&self.trees.kept).as_ref().is_some_and(|kept| kept.contains(id))
    }

    /// Whether the user chose a page only by following its tree.
    pub fn is_chosen_only_by_tree(&self, id: &Id) -> bool {
        self.is_in_followed_tree(id) && !self.who_chose_page(id).is_chosen()
    }

    /// Makes the first selection, before which no page may be removed.
    pub fn ensure_initial_tree_selection(&self) {
        if lock(&self.trees.kept).is_none() {
            let kept = self.plan_trees().kept;
            lock(&self.trees.kept).get_or_insert(kept);
        }
    }

    /// Selects the pages of all trees, and removes the pages that no longer fit.
    pub fn select_tree_pages(&self) -> TreePlan {
        let plan = self.plan_trees();
        let before = lock(&self.trees.kept).replace(plan.kept.clone()).unwrap_or_default();

        let mut cache = lock(&self.trees.cache);
        cache.sizes.retain(|id, _| plan.kept.contains(id) || plan.excess.contains_key(id));
        let dropped =
            plan.excess.iter().filter(|(id, _)| before.contains(id) && self.store.has(id));
        let dropped: BTreeMap<Id, PageFootprint> = dropped.map(|(id, size)| (*id, *size)).collect();
        cache.sizes.extend(&dropped);
        drop(cache);

        self.remove_unneeded_pages(&dropped.into_keys().collect());
        plan
    }

    /// Removes the pages among `pages` that have no reason to stay but queries.
    fn remove_unneeded_pages(&self, pages: &BTreeSet<Id>) {
        if pages.is_empty() || !self.are_page_choices_known() {
            return;
        }

        let reasons = self.all_kept();
        for id in pages.iter().filter(|id| reasons.get(*id) == Some(&StorageReason::Asked)) {
            self.remove_page_unless_used(id);
        }
    }

    /// Notes that the download of a page has exceeded its limit, and deletes the download.
    pub fn on_tree_download_too_large(&self, id: Id, bytes_max: u64) {
        let size = PageFootprint { bytes: bytes_max.saturating_add(1), links: 0 };
        lock(&self.trees.cache).sizes.insert(id, size);
        self.drop_download(&id);
    }

    /// The selection for the pages as they are now.
    pub fn plan_trees(&self) -> TreePlan {
        let mut plan = TreePlan::default();
        for (name, bytes_max) in self.tree_limits() {
            self.plan_tree(name, bytes_max, &mut plan);
        }

        plan.excess.retain(|id, _| !plan.kept.contains(id));
        plan
    }

    fn plan_tree(&self, name: Name, bytes_max: u64, plan: &mut TreePlan) {
        let tops = self.branches_at(&name);
        let selection = selection::select_pages_that_fit(&tops, bytes_max);
        let mut summary = TreeSummary {
            name,
            bytes_max,
            bytes: 0,
            stored: 0,
            missing: 0,
            excess: selection.excess.len(),
        };

        for branch in &selection.kept {
            let id = branch.link.page;
            let storage = self.linked_page_storage(&branch.link);
            if storage == PageStorageState::OtherName {
                continue;
            }

            plan.kept.insert(id);
            if storage == PageStorageState::Whole {
                summary.stored += 1;
                summary.bytes += branch.size.bytes;
            } else {
                summary.missing += 1;
            }

            let may_fetch = storage == PageStorageState::Missing
                || storage == PageStorageState::Light && self.light_choice(&id) != Some(true);
            if may_fetch {
                plan.missing.push((branch.link.clone(), selection.download_bytes_max(branch)));
            }
        }

        let excess = selection
            .excess
            .iter()
            .filter(|branch| self.linked_page_storage(&branch.link) != PageStorageState::OtherName);
        plan.excess.extend(excess.map(|branch| (branch.link.page, branch.size)));
        plan.trees.push(summary);
    }

    /// How the page of a link is stored.
    pub fn linked_page_storage(&self, link: &MissingPage) -> PageStorageState {
        if self.is_damaged(&link.page) {
            return PageStorageState::Damaged;
        }

        let state = self.lock_state();
        match state.page_name(&link.page) {
            None => PageStorageState::Missing,
            Some(name) if *name != link.name => PageStorageState::OtherName,
            Some(_) if state.page(&link.page).is_some() => PageStorageState::Whole,
            Some(_) => PageStorageState::Light,
        }
    }

    /// The pages at and below a name: the page of the name, and the trusted pages that no link leads to (T2).
    pub fn branches_at(&self, name: &Name) -> Vec<PageSubtree> {
        let mut cache = lock(&self.trees.cache);
        cache.links.retain(|id, _| self.store.has(id));

        let mut anchors: BTreeMap<Name, Id> =
            self.anchors().into_iter().filter(|(at, _)| at.is_at_or_below(name)).collect();
        let linked = self.link_towards(name).filter(|_| !anchors.contains_key(name));
        let mut trusted: Vec<MissingPage> = anchors
            .iter()
            .map(|(name, page)| MissingPage { page: *page, name: name.clone() })
            .collect();
        sort_by_name(&mut trusted);

        let mut tops =
            Vec::from_iter(linked.map(|link| self.build_branch(link, &mut anchors, &mut cache)));
        for link in trusted {
            if anchors.contains_key(&link.name) {
                tops.push(self.build_branch(link, &mut anchors, &mut cache));
            }
        }
        tops
    }

    /// The link to the page of a name, or to a missing page above it.
    fn link_towards(&self, name: &Name) -> Option<MissingPage> {
        let state = self.lock_state();
        let parent = pages_above(&state, name).pop()?;
        if state.page_name(&parent) != name.parent().as_ref() {
            return missing_link(&state, name);
        }

        Some(MissingPage {
            page: next_link_towards(&state, &parent, name)?.page,
            name: name.clone(),
        })
    }

    /// Each level adds a label to the name, which limits the depth.
    fn build_branch(
        &self,
        mut link: MissingPage,
        anchors: &mut BTreeMap<Name, Id>,
        cache: &mut TreeScanCache,
    ) -> PageSubtree {
        link.page = anchors.remove(&link.name).unwrap_or(link.page);
        let Some(page) = self.page(&link.page).filter(|page| *page.page().name() == link.name)
        else {
            let size = cache.sizes.get(&link.page).copied().unwrap_or_default();
            return PageSubtree { link, size, children: Vec::new() };
        };

        let mut links = list_linked_pages(&page, cache.links.entry(link.page).or_default());
        sort_by_name(&mut links);
        let size = PageFootprint {
            bytes: self.store.bytes(&link.page).unwrap_or_default(),
            links: links.len() as u64,
        };
        let children =
            links.into_iter().map(|link| self.build_branch(link, anchors, cache)).collect();
        PageSubtree { link, size, children }
    }
}

/// Sorts from the root down.
fn sort_by_name(links: &mut [MissingPage]) {
    links.sort_compact_by(|first, other| first.name.labels().rev().cmp(other.name.labels().rev()));
}
