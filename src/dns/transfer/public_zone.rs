//! The zone of a public domain: the sealed names of its page and of all its subpages, in one state.
//!
//! Public nameservers cannot follow a link, and have no zones for subpages. A subpage that is not available keeps the
//! names that the zone had at and below its link. A seal costs as much as it changes. Only a new, removed or missing subpage
//! takes a pass over all names.

use std::collections::BTreeMap;

use djdns_base::id::Id;
use djdns_diagnostics::limits::PUBLIC_SUBPAGES_BYTES_MAX;
use djdns_page::{
    Page, apex, codec,
    entry::{Entry, Rdata, RecordSet},
    name::Name,
    owner_key,
    record::RecordType,
    trie::Trie,
};

use crate::MissingPage;

#[cfg(test)]
mod tests;

/// The labels before the domain's name, in wire form. They are empty for the domain's own page.
type SubpageLabels = Box<[u8]>;

/// A public domain as secondaries get it.
pub struct PublicZone {
    name: Name,
    /// Owners are relative to the domain.
    state: Trie,
    /// The domain's page, and every page that is linked below it.
    pages: BTreeMap<SubpageLabels, LinkedSubpage>,
}

struct LinkedSubpage {
    id: Id,
    /// What the zone has of the page, or why it has only earlier names.
    copy: Result<SubpageCopy, SubpageAbsenceReason>,
}

#[derive(Clone, Default)]
struct SubpageCopy {
    seal: Id,
    state: Trie,
    /// The page's links, each by its one label.
    links: BTreeMap<SubpageLabels, Id>,
}

/// Why the newest names of a subpage are not in the zone.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SubpageAbsenceReason {
    Missing,
    /// The subpages exceed [`PUBLIC_SUBPAGES_BYTES_MAX`].
    TooLarge,
}

/// The result of [`PublicZone::update`], in rising order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ZoneChangeScope {
    Nothing,
    /// Only the domain's own page has a new seal.
    Page,
    Subpages,
}

impl PublicZone {
    /// Starts with the [`PublicZone::subpage_entries`] of an earlier run. Invalid entries are left out.
    pub fn new(name: Name, entries: &[Rdata]) -> PublicZone {
        let mut state = Trie::default();
        for entry in entries.iter().filter_map(|entry| Entry::decode(&entry.0, &name).ok()) {
            put_entry(&mut state, entry.owner.wire(), &entry.version, entry.sets.as_slice());
        }
        PublicZone { name, state, pages: BTreeMap::new() }
    }

    pub fn state(&self) -> &Trie {
        &self.state
    }

    /// The encoded entries that do not come from the domain's own page.
    pub fn subpage_entries(&self) -> impl Iterator<Item = &[u8]> {
        let leaves = (self.pages.len() != 1).then(|| self.state.iter()).into_iter().flatten();
        let is_below = |leaf: &&[u8]| {
            let page = leaf_owner(leaf).and_then(|owner| find_enclosing_page(&self.pages, owner));
            page.is_none_or(|(labels, _)| !labels.is_empty())
        };
        leaves.map(|(_, leaf)| leaf).filter(is_below).filter_map(Page::entry_of)
    }

    /// The linked subpages whose newest names are not in the zone.
    pub fn missing_subpages(&self) -> impl Iterator<Item = (MissingPage, SubpageAbsenceReason)> {
        self.pages.iter().filter_map(|(labels, linked)| {
            let absence = *linked.copy.as_ref().err()?;
            Some((MissingPage { page: linked.id, name: self.name_at(labels)? }, absence))
        })
    }

    /// Takes the newest seals of the domain's page, and of the subpages that `find` has.
    pub fn update(&mut self, top: &Page, find: &dyn Fn(&Id) -> Option<Page>) -> ZoneChangeScope {
        let pages = self.follow_links(top, find);
        let before = std::mem::replace(&mut self.pages, pages);
        let changed = if link_availability(&before).eq(link_availability(&self.pages)) {
            self.copy_changes(&before)
        } else {
            self.rebuild(top);
            ZoneChangeScope::Subpages
        };
        // A link without records at its name stays as a record, or a wildcard above it would match its names.
        for (labels, linked) in self.pages.iter().filter(|(labels, _)| !labels.is_empty()) {
            if self.state.get(&owner_key(labels)).is_none() {
                let rdata = vec![Rdata(linked.id.as_bytes().as_slice().into())];
                let link = RecordSet { rtype: RecordType::PAGE, ttl: apex::MADE_TTL, rdata };
                put_entry(&mut self.state, labels, &Id::ZERO, &[link]);
            }
        }
        changed
    }

    fn name_at(&self, labels: &[u8]) -> Option<Name> {
        Name::from_wire(&[labels, self.name.wire()].concat()).ok()
    }

    /// Finds the pages level by level. Small pages come first, so that a large subpage does not displace them.
    fn follow_links(
        &self,
        top: &Page,
        find: &dyn Fn(&Id) -> Option<Page>,
    ) -> BTreeMap<SubpageLabels, LinkedSubpage> {
        let mut pages = BTreeMap::new();
        let mut free = PUBLIC_SUBPAGES_BYTES_MAX;
        let mut level = vec![(SubpageLabels::default(), top.clone())];
        while !level.is_empty() {
            level.sort_by_cached_key(|(_, page)| page.state().bytes());
            for (labels, page) in std::mem::take(&mut level) {
                let bytes = if labels.is_empty() { 0 } else { page.state().bytes() };
                let Some(rest) = free.checked_sub(bytes) else {
                    pages.insert(
                        labels,
                        LinkedSubpage { id: page.id(), copy: Err(SubpageAbsenceReason::TooLarge) },
                    );
                    continue;
                };
                free = rest;
                let before = self.pages.get(&labels).and_then(|linked| linked.copy.as_ref().ok());
                let copied = before.cloned().unwrap_or_default().updated_from_page(&page);
                for (label, id) in &copied.links {
                    let below: SubpageLabels = [&label[..], &labels[..]].concat().into();
                    // A link to a page of another name leads nowhere (P6).
                    let name = self.name_at(&below);
                    match find(id).filter(|page| Some(page.name()) == name.as_ref()) {
                        Some(page) => level.push((below, page)),
                        None => {
                            pages.insert(
                                below,
                                LinkedSubpage { id: *id, copy: Err(SubpageAbsenceReason::Missing) },
                            );
                        }
                    }
                }
                pages.insert(labels, LinkedSubpage { id: page.id(), copy: Ok(copied) });
            }
        }
        pages
    }

    /// Copies the changed entries, if the same pages are linked and available as before.
    fn copy_changes(&mut self, before: &BTreeMap<SubpageLabels, LinkedSubpage>) -> ZoneChangeScope {
        let mut changed = ZoneChangeScope::Nothing;
        for ((labels, new), old) in self.pages.iter().zip(before.values()) {
            let (Ok(old), Ok(new)) = (&old.copy, &new.copy) else { continue };
            if old.seal == new.seal {
                continue;
            }
            changed = changed.max(if labels.is_empty() {
                ZoneChangeScope::Page
            } else {
                ZoneChangeScope::Subpages
            });
            old.state.diff(&new.state, &mut |difference| {
                if let Some(entry) =
                    difference.right.or(difference.left).and_then(decode_leaf_entry)
                {
                    // An entry leaves the state only when another history replaces the page.
                    let sets = difference.right.map_or(&[][..], |_| entry.sets.as_slice());
                    copy_entry_into_zone(&mut self.state, &self.pages, labels, &entry, sets);
                }
            });
        }
        changed
    }

    fn rebuild(&mut self, top: &Page) {
        let pages = &self.pages;
        let mut state = top.state().clone();
        let page_of_leaf = |leaf: &[u8]| find_enclosing_page(pages, leaf_owner(leaf)?);
        for (key, leaf) in top.state().iter() {
            if page_of_leaf(leaf).is_some_and(|(labels, _)| !labels.is_empty()) {
                state.remove(key);
            }
        }
        let mut free = PUBLIC_SUBPAGES_BYTES_MAX;
        for (key, leaf) in self.state.iter() {
            if page_of_leaf(leaf).is_some_and(|(_, linked)| linked.copy.is_err())
                && decode_leaf_entry(leaf).is_some_and(|entry| !entry.sets.is_empty())
                && let Some(rest) = free.checked_sub(leaf.len())
            {
                free = rest;
                state.insert(*key, leaf);
            }
        }
        for (labels, linked) in pages.iter().filter(|(labels, _)| !labels.is_empty()) {
            let leaves = linked.copy.iter().flat_map(|copied| copied.state.iter());
            for entry in leaves.filter_map(|(_, leaf)| decode_leaf_entry(leaf)) {
                copy_entry_into_zone(&mut state, pages, labels, &entry, entry.sets.as_slice());
            }
        }
        self.state = state;
    }
}

impl SubpageCopy {
    /// The copy of `page`, whose links are found from the differences.
    fn updated_from_page(mut self, page: &Page) -> SubpageCopy {
        let link = |leaf: &[u8]| {
            let (owner, sets) = Page::entry_with(leaf, &[RecordType::PAGE])?;
            Some((SubpageLabels::from(owner.wire()), sets.page_link()?.page))
        };
        self.state.diff(page.state(), &mut |difference| {
            if let Some((label, _)) = difference.left.and_then(link) {
                self.links.remove(&label);
            }
            self.links.extend(difference.right.and_then(link));
        });
        SubpageCopy { seal: page.head().seal, state: page.state().clone(), links: self.links }
    }
}

/// The linked pages, and which of them are available.
fn link_availability(
    pages: &BTreeMap<SubpageLabels, LinkedSubpage>,
) -> impl Iterator<Item = (&SubpageLabels, Id, bool)> {
    pages.iter().map(|(labels, linked)| (labels, linked.id, linked.copy.is_ok()))
}

/// The deepest page at or above an owner.
fn find_enclosing_page<'p>(
    pages: &'p BTreeMap<SubpageLabels, LinkedSubpage>,
    mut owner: &[u8],
) -> Option<(&'p SubpageLabels, &'p LinkedSubpage)> {
    loop {
        if let Some(found) = pages.get_key_value(owner) {
            return Some(found);
        }
        owner = owner.get(1 + usize::from(*owner.first()?)..)?;
    }
}

fn leaf_owner(leaf: &[u8]) -> Option<&[u8]> {
    Page::entry_of(leaf).and_then(Entry::owner_wire)
}

fn decode_leaf_entry(leaf: &[u8]) -> Option<Entry> {
    Page::entry_of(leaf).map(Entry::decode_validated)
}

/// Gives an entry of the page at `labels` these sets in the zone, unless a link hides the entry.
fn copy_entry_into_zone(
    state: &mut Trie,
    pages: &BTreeMap<SubpageLabels, LinkedSubpage>,
    labels: &[u8],
    entry: &Entry,
    sets: &[RecordSet],
) {
    let owner = [entry.owner.wire(), labels].concat();
    if find_enclosing_page(pages, &owner).is_some_and(|(page, _)| **page == *labels) {
        // The zone has no cut at a subpage, so a DS has no place there.
        let has_place = |set: &&RecordSet| set.rtype != RecordType::DS || !entry.owner.is_apex();
        let sets: Vec<RecordSet> = sets.iter().filter(has_place).cloned().collect();
        put_entry(state, &owner, &entry.version, &sets);
    }
}

/// Replaces an entry. Empty sets remove it.
fn put_entry(state: &mut Trie, owner: &[u8], version: &Id, sets: &[RecordSet]) {
    if sets.is_empty() {
        state.remove(&owner_key(owner));
    } else if let Some((key, leaf)) = Page::entry_leaf(owner, version, &codec::encode(sets)) {
        state.insert(key, leaf);
    }
}
