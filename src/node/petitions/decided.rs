//! Finds the vote that has rejected a request to join, on whichever node it was proposed (G13).

use djdns_base::id::Id;
use djdns_governance::{
    Governance,
    history::Outcome,
    operation::{Change, Track},
    petition::Petition,
};

use crate::Node;

/// The ended proposal by which the participants have rejected a request to join.
pub fn find_rejected_admission(node: &Node, page: &Governance, petition: &Petition) -> Option<Id> {
    if !petition.has_joining_form() {
        return None;
    }
    // A seal's date can be up to one interval before its signing.
    let interval = u64::from(page.page().parameters().seal_interval);
    let earliest = petition.asking().created.saturating_add(1).saturating_sub(interval);
    let lowest = page.first_seal_since(earliest)?.height;

    // A damaged log is a problem of the page, and the request is then offered again.
    let records = node.records(&page.page().id()).ok()?;
    let mut changes = records.about_member(&petition.author()).map_while(Result::ok);
    let rejected = changes.find(|record| {
        matches!(record.outcome, Some(Outcome::Superseded { height, .. } | Outcome::Expired(height)) if height >= lowest)
            && page.was_rejected(&record.id(), Track::Two)
            && matches!(record.change(), Some(Change::SetRoster(set)) if petition.is_granted_by(&set.change))
    });
    rejected.map(|record| record.id())
}
