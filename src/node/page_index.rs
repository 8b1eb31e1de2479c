//! Keeps the entries of pages that have a feature's records, and tells whether they have changed.
//!
//! An update reads only what differs from the state of the last update. Unlike `entry_index`, this keeps the records themselves.

use std::collections::BTreeMap;

use djdns_base::id::Id;
use djdns_governance::Governance;
use djdns_page::{
    Page,
    entry::RecordSets,
    name::{Name, Owner},
    record::RecordType,
    trie::Trie,
};

use crate::Node;

/// The entries of a page that have records of some types.
pub struct PageEntryIndex {
    name: Name,
    types: &'static [RecordType],
    /// The sealed state to which [`PageEntryIndex::sealed`] belongs.
    state: Trie,
    sealed: BTreeMap<Owner, RecordSets>,
    /// Ratified entries that are not sealed yet.
    soft: BTreeMap<Owner, RecordSets>,
}

impl PageEntryIndex {
    pub fn new(name: &Name, types: &'static [RecordType]) -> PageEntryIndex {
        let state = Default::default();
        let sealed = Default::default();
        let soft = Default::default();
        PageEntryIndex { name: name.clone(), types, state, sealed, soft }
    }

    /// Whether the page listed nothing at the last update, and has not changed since.
    fn is_still_empty(&self, page: &Governance) -> bool {
        self.sealed.is_empty()
            && self.soft.is_empty()
            && self.state.root() == page.page().state().root()
            && page.soft_owners().next().is_none()
    }

    /// Follows the page to its present state. Returns whether its entries have changed.
    pub fn update(&mut self, page: &Governance) -> bool {
        let state = page.page().state();
        // The records that were sealed before, at each name that the new state changes.
        let mut replaced: BTreeMap<Owner, Option<RecordSets>> = BTreeMap::new();
        if state.root() != self.state.root() {
            let sealed = &mut self.sealed;
            let types = self.types;
            self.state.diff(state, &mut |difference| {
                let listed = |value| Page::entry_with(value, types);
                if let Some((owner, _)) = difference.left.and_then(listed) {
                    let before = sealed.remove(&owner);
                    replaced.entry(owner).or_insert(before);
                }
                if let Some((owner, sets)) = difference.right.and_then(listed) {
                    let before = sealed.insert(owner.clone(), sets);
                    replaced.entry(owner).or_insert(before);
                }
            });
            self.state = state.clone();
        }
        // A change of any other name must not rebuild a large library.
        let matters = |(owner, sets): &(Owner, RecordSets)| {
            self.sealed.contains_key(owner)
                || sets.iter().any(|set| self.types.contains(&set.rtype))
        };
        let soft = page.soft_owners().map(|owner| (owner.clone(), page.ratified(owner).0));
        let soft: BTreeMap<Owner, RecordSets> = soft.filter(matters).collect();
        let earlier = std::mem::replace(&mut self.soft, soft);
        // The seal of a ratified entry changes nothing either.
        let differs = |owner: &Owner| {
            let sealed = self.sealed.get(owner);
            let was_sealed = replaced.get(owner).map_or(sealed, Option::as_ref);
            earlier.get(owner).or(was_sealed) != self.soft.get(owner).or(sealed)
        };
        replaced.keys().chain(earlier.keys()).chain(self.soft.keys()).any(differs)
    }

    pub fn entries(&self) -> impl Iterator<Item = (&Name, &Owner, &RecordSets)> {
        let sealed = self.sealed.iter().filter(|(owner, _)| !self.soft.contains_key(owner));
        sealed.chain(&self.soft).map(|(owner, sets)| (&self.name, owner, sets))
    }
}

/// Makes `known` the indexes of [`Node::pages_for_features`], by page. Returns whether their entries may have changed.
///
/// It locks the node's state.
pub fn update_page_indexes(
    node: &Node,
    known: &mut BTreeMap<Id, PageEntryIndex>,
    types: &'static [RecordType],
) -> bool {
    let mut skipped = Vec::new();
    let pages = node.pages_for_features(|page| {
        let id = page.page().id();
        let stays_empty = known.get(&id).is_some_and(|listing| listing.is_still_empty(page));
        skipped.extend(stays_empty.then_some(id));
        !stays_empty
    });
    let before = known.len();
    known.retain(|id, _| {
        skipped.binary_search(id).is_ok()
            || pages.binary_search_by_key(id, |page| page.page().id()).is_ok()
    });
    let mut has_changed = known.len() < before;
    for page in &pages {
        let new = || PageEntryIndex::new(page.page().name(), types);
        has_changed |= known.entry(page.page().id()).or_insert_with(new).update(page);
    }
    has_changed
}
