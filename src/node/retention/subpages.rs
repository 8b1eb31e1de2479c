//! Chooses the small subpages that a host keeps, so that their names resolve while their own nodes are off (U1).

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Mutex,
};

use djdns_base::{
    id::Id,
    util::{mutex::lock, sort::CompactSort},
};
use djdns_dns::MissingPage;
use djdns_governance::{Governance, State as Standing, operation::Change};
use djdns_page::name::Name;

use super::choice::PageChooser;
use crate::{
    Node, NodeState,
    entry_index::EntryIndex,
    limits::{KEPT_SUBPAGE_LOGS_BYTES_MAX, *},
    links::{list_linked_pages, pages_above},
    name_path::next_link_towards,
    pages_towards,
};

/// The kept subpages of a node.
#[derive(Default)]
pub(crate) struct RetainedSubpages {
    /// The links of each hosted page. Lock it before the node's state.
    links: Mutex<BTreeMap<Id, EntryIndex>>,
    /// The last selection, if there was one. Lock nothing else while this is locked.
    kept: Mutex<Option<BTreeSet<Id>>>,
    /// The links that had no space in the last selection. Lock nothing else while this is locked.
    left_out: Mutex<Vec<MissingPage>>,
}

impl Node {
    /// Chooses the subpages to keep among [`Node::links_of_hosted_pages`], and returns the chosen pages that are missing. The
    /// pages in `refused` cannot be fetched now, and take no place.
    pub fn choose_subpages(
        &self,
        links: Vec<MissingPage>,
        refused: &BTreeSet<Id>,
    ) -> Vec<MissingPage> {
        let mut kept = BTreeSet::new();
        let mut missing = Vec::new();
        let mut left_out = Vec::new();
        let mut free_bytes = KEPT_SUBPAGE_LOGS_BYTES_MAX;

        for link in links {
            let held = self.page(&link.page);
            let is_wanted = match &held {
                Some(held) => *held.page().name() == link.name && self.is_small_page(held),
                None => !refused.contains(&link.page) && !self.is_stored_otherwise(&link.page),
            };
            if !is_wanted || kept.contains(&link.page) {
                continue;
            }

            let stored_bytes = held.as_ref().and_then(|_| self.store.bytes(&link.page));
            let bytes = stored_bytes.unwrap_or_default().max(KEPT_SUBPAGE_BYTES_MIN);
            if bytes > free_bytes {
                left_out.push(link);
                continue;
            }

            free_bytes -= bytes;
            kept.insert(link.page);
            if held.is_none() {
                missing.push(link);
            }
        }

        *lock(&self.subpages.left_out) = left_out;
        let before = lock(&self.subpages.kept).replace(kept.clone()).unwrap_or_default();
        // A subpage that names this node is hosted for as long as it is kept.
        let is_named = |id: &&Id| self.page(id).is_some_and(|page| page.is_named(&self.key()));
        kept.symmetric_difference(&before)
            .filter(is_named)
            .for_each(|id| self.on_page_choice_changed(id));
        // The sites of a kept subpage have copies here (W1).
        kept.symmetric_difference(&before).for_each(|id| {
            self.features().for_each(|feature| feature.on_page_retention_changed(self, *id));
        });
        missing
    }

    /// Whether a page that is not held is loading, damaged or a light copy.
    fn is_stored_otherwise(&self, id: &Id) -> bool {
        self.loading.is_pending(id) || self.has_light_copy(id) || self.is_damaged(id)
    }

    /// The names of the subpages that have no space, and that nothing else keeps here, by the name above them.
    pub fn left_out_subpages(&self) -> BTreeMap<Name, Vec<Name>> {
        let left_out = lock(&self.subpages.left_out).clone();

        let mut by_parent: BTreeMap<Name, Vec<Name>> = BTreeMap::new();
        for MissingPage { page, name } in left_out {
            let is_kept = self.is_in_followed_tree(&page) || self.who_chose_page(&page).is_chosen();
            if !is_kept
                && self.is_linked_by_users_page(&page, &name)
                && let Some(parent) = name.parent()
            {
                by_parent.entry(parent).or_default().push(name);
            }
        }
        by_parent
    }

    /// False for a proposed link, and for the links of a stranger's page, which would let anyone cause a warning.
    fn is_linked_by_users_page(&self, page: &Id, name: &Name) -> bool {
        let state = self.lock_state();
        let Some(parent) = pages_above(&state, name).pop() else { return false };

        self.who_chose_page_locked(&state, &parent) == PageChooser::User
            && next_link_towards(&state, &parent, name).is_some_and(|link| link.page == *page)
    }

    /// The hosted pages of the last selection, by the name above them.
    pub fn hosted_pages_by_parent_name(&self) -> BTreeMap<Name, Vec<Id>> {
        let hosted = lock(&self.subpages.links);
        let state = self.lock_state();

        let mut by_parent: BTreeMap<Name, Vec<Id>> = BTreeMap::new();
        for id in hosted.keys() {
            if let Some(parent) = state.page_name(id).and_then(Name::parent) {
                by_parent.entry(parent).or_default().push(*id);
            }
        }
        by_parent
    }

    /// Whether a page is kept, or wanted, as a subpage of a hosted page.
    pub fn is_retained_subpage(&self, id: &Id) -> bool {
        self.is_selected_subpage(id) == Some(true)
    }

    /// [`Node::is_retained_subpage`], or `None` before the first selection.
    pub(super) fn is_selected_subpage(&self, id: &Id) -> Option<bool> {
        lock(&self.subpages.kept).as_ref().map(|kept| kept.contains(id))
    }

    /// Whether a page is stored only as a kept subpage. Its votes and participants then do not concern this machine's user.
    pub fn is_stored_only_as_subpage(&self, page: &Governance) -> bool {
        self.is_retained_subpage(&page.page().id())
            && self.direct_retention_reason(&self.lock_state(), page).is_none()
    }

    /// The pages whose music, agents and sites count here, in the order of their ids. `is_needed` sees every page first, while
    /// the node is locked, and saves the check and the copy of a page that lists nothing.
    ///
    /// A fetched page counts only while its name leads to it. One participant can propose a link to any page, and that
    /// page can name this node. A page no longer counts once its successor has taken its place.
    pub fn pages_for_features(
        &self,
        mut is_needed: impl FnMut(&Governance) -> bool,
    ) -> Vec<Governance> {
        let state = self.lock_state();
        let needed = state.stored_pages().map(|(_, page)| page).filter(|page| is_needed(page));
        needed.filter(|page| self.is_page_used_by_features(&state, page)).cloned().collect()
    }

    /// The pages with these ids that are among [`Node::pages_for_features`].
    pub fn pages_for_features_among(&self, ids: &BTreeSet<Id>) -> Vec<Governance> {
        let state = self.lock_state();
        let held = ids.iter().filter_map(|id| state.page(id));
        held.filter(|page| self.is_page_used_by_features(&state, page)).cloned().collect()
    }

    fn is_page_used_by_features(&self, state: &NodeState, page: &Governance) -> bool {
        let id = page.page().id();
        let is_wanted = self.who_chose_page_locked(state, &id) == PageChooser::User
            || pages_towards(state, page.page().name()).last() == Some(&id);
        is_wanted && self.active_migration_target_locked(state, &id).is_none()
    }

    pub(super) fn is_small_page(&self, page: &Governance) -> bool {
        let log = self.store.bytes(&page.page().id()).unwrap_or_default();
        let state = page.page().state();
        // Each leaf also has a key, which the limit of a download counts (N8).
        (state.bytes() + state.len() * size_of::<Id>()) as u64 <= KEPT_SUBPAGE_BYTES_MAX
            && log <= KEPT_SUBPAGE_LOG_BYTES_MAX
    }

    /// The links of all hosted pages, in the order in which they get a place.
    ///
    /// The links of hosted subpages come last. Links come before proposed links. The
    /// rest of the order depends on the node key, so that the hosts of a large page keep different subpages.
    pub fn links_of_hosted_pages(&self) -> Vec<MissingPage> {
        let node = self;
        let key = self.key();
        let mut indexes = lock(&node.subpages.links);
        let state = node.lock_state();
        let watchlist = &node.watchlists.subpages;
        let mut hosted: Vec<(Governance, PageChooser)> = Vec::new();
        for id in watchlist.take_pending_pages(&state) {
            let page = state.page(&id).filter(|page| !page.page().is_demonstration());
            if page.is_some_and(|page| self.hosting_depends_on_others(&state, page)) {
                watchlist.add(id);
            }
            let Some(page) = page.filter(|page| self.is_hosted_locked(&state, page)) else {
                indexes.remove(&id);
                continue;
            };
            let stays_empty = indexes.get(&id).is_some_and(|index| index.stays_empty(page));
            if !stays_empty || page.proposals().next().is_some() {
                watchlist.add(id);
                hosted.push((page.clone(), self.who_chose_page_locked(&state, &id)));
            }
        }
        drop(state);
        let mut ranked = Vec::new();
        for (page, choice) in &hosted {
            let linked =
                list_linked_pages(page, indexes.entry(page.page().id()).or_default()).into_iter();
            let proposed = proposed_links(page).take(SUBPAGE_SEARCHES_MAX);
            let all = linked.map(|link| (link, false)).chain(proposed.map(|link| (link, true)));
            for (link, is_proposed) in all {
                let turn = Id::hash(&[key.as_bytes(), link.page.as_bytes()]);
                ranked.push(((*choice, is_proposed, turn), link));
            }
        }
        ranked.sort_compact_by_key(|(rank, _)| *rank);
        ranked.into_iter().map(|(_, link)| link).collect()
    }
}

/// The subpages that open proposals would link. Their owners may be off by the time of the last vote.
fn proposed_links(page: &Governance) -> impl Iterator<Item = MissingPage> {
    page.proposals().filter_map(move |proposal| {
        let link = match &proposal.operation().change {
            Change::SetEntry(set) => (&set.owner, proposal.sets()?.page_link()?.page),
            Change::SetLink(link) => (&link.owner, *link.page.first()?),
            Change::SetRoster(_) => return None,
        };
        let link = MissingPage { page: link.1, name: link.0.at(page.page().name()).ok()? };
        matches!(page.state(proposal), Standing::Open | Standing::Passed).then_some(link)
    })
}
