//! Finds the records of an entry in one of its versions.

use djdns_base::id::Id;
use djdns_governance::{Governance, Proposal};
use djdns_page::{entry::RecordSets, name::Owner};

/// The record sets in a version of an entry.
pub fn find_records_at_version(page: &Governance, owner: &Owner, version: Id) -> RecordSets {
    if version == page.page().version(owner) {
        return page.page().entry(owner).map_or_default(|entry| entry.sets);
    }
    page.proposal(&version).and_then(Proposal::sets).cloned().unwrap_or_default()
}
