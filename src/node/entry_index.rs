//! Finds the entries of a page that have certain records, without reading the whole page again after each change.

use std::collections::BTreeSet;

use djdns_governance::Governance;
use djdns_page::{Page, entry::RecordSets, name::Owner, record::RecordType, trie::Trie};

/// The entries to find. An [`EntryIndex`] is always used with the same filter.
pub(super) struct EntryFilter<'a> {
    /// An entry without a record of these types is not decoded.
    pub types: &'a [RecordType],
    pub matches: &'a dyn Fn(&RecordSets) -> bool,
    /// Further entries are left out.
    pub max: usize,
}

/// The matching entries of a page's sealed state.
#[derive(Default)]
pub(super) struct EntryIndex {
    state: Trie,
    owners: BTreeSet<Owner>,
}

impl EntryIndex {
    /// Whether [`EntryIndex::find_matching`] would find nothing, because it found nothing and the page has not changed.
    pub(super) fn stays_empty(&self, page: &Governance) -> bool {
        self.owners.is_empty()
            && self.state.root() == page.page().state().root()
            && page.soft_owners().next().is_none()
    }

    /// The matching entries as they are served, including changes that are not sealed yet.
    pub(super) fn find_matching(
        &mut self,
        page: &Governance,
        filter: &EntryFilter,
    ) -> Vec<(Owner, RecordSets)> {
        let before = &self.state;
        let owners = &mut self.owners;
        let entry = |value: Option<&[u8]>| Page::entry_with(value?, filter.types);
        before.diff(page.page().state(), &mut |difference| {
            if let Some((owner, _)) = entry(difference.left) {
                owners.remove(&owner);
            }
            if owners.len() < filter.max {
                let new = entry(difference.right).filter(|(_, sets)| (filter.matches)(sets));
                owners.extend(new.map(|(owner, _)| owner));
            }
        });
        self.state = page.page().state().clone();
        let soft = page.soft_owners().filter(|owner| !self.owners.contains(owner));
        let served = self.owners.iter().chain(soft).map(|owner| (owner, page.ratified(owner).0));
        let found = served.filter(|(_, sets)| (filter.matches)(sets)).take(filter.max);
        found.map(|(owner, sets)| (owner.clone(), sets)).collect()
    }
}
