//! Finds the records of a page that point to one of its names, such as aliases, mail servers and delegations.

use std::collections::HashMap;

use djdns_governance::Governance;
use djdns_page::{
    name::Owner,
    rdata::has_target,
    relations::{NameReference, find_references},
};

/// The most names of a page that is searched (choice: a few milliseconds). In a larger page, no reference is found.
const SEARCHED_NAMES_MAX: usize = 20_000;

/// The references in the served records, by their target.
#[derive(Default)]
pub(crate) struct NameReferences(HashMap<Owner, Vec<NameReference>>);

impl NameReferences {
    pub(crate) fn from_page(page: &Governance) -> NameReferences {
        if page.page().entry_count() > SEARCHED_NAMES_MAX {
            return NameReferences::default();
        }
        NameReferences::from_page_of_any_size(page)
    }

    /// For a rename, which must miss no reference.
    pub(crate) fn from_page_of_any_size(page: &Governance) -> NameReferences {
        let mut found = NameReferences::default();
        for (owner, types, entry) in page.outline() {
            // Decoding the records costs most, and most names have only addresses.
            if !types.into_iter().any(has_target) {
                continue;
            }
            for reference in find_references(page.page().name(), &owner, entry.sets().as_slice()) {
                found.0.entry(reference.target.clone()).or_default().push(reference);
            }
        }
        found
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = &NameReference> {
        self.0.values().flatten()
    }

    pub(crate) fn find_by_target(&self, target: &Owner) -> &[NameReference] {
        self.0.get(target).map_or(&[], Vec::as_slice)
    }
}
