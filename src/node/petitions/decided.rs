//! Finds the vote that has rejected a request to join, on whichever node it was proposed (G13).

use djdns_base::id::Id;
use djdns_governance::{
    Governance,
    history::Outcome,
    operation::{Change, Track},
    petition::Petition,
};

use crate::{Node, limits::REMOVALS_SOUGHT_MAX};

/// The ended proposal by which the participants have rejected a request to join.
pub fn find_rejected_admission(node: &Node, page: &Governance, petition: &Petition) -> Option<Id> {
    if !petition.has_joining_form() {
        return None;
    }
    let rules = page.page().parameters();
    // The newest seal before the request. A seal's date can be up to one interval before its signing.
    let before = page
        .known_seals()
        .filter(|head| head.time + u64::from(rules.seal_interval) <= petition.asking().created);
    let before = before.map(|head| head.height).max();
    let rejected = page.closed().take(REMOVALS_SOUGHT_MAX).filter(|(_, ended)| {
        matches!(ended.outcome, Outcome::Superseded { height, .. } | Outcome::Expired(height) if Some(height) > before)
            && ended.tally.is_some_and(|tally| tally.reject > 0 && tally.is_defeated(Track::Two, rules))
    });
    let admits_author = |id: &Id| {
        let statement = node.stored_statement(&page.page().id(), id);
        let change = statement
            .as_ref()
            .and_then(|statement| statement.as_operation())
            .map(|operation| &operation.change);
        matches!(change, Some(Change::SetRoster(set)) if petition.is_granted_by(&set.change))
    };
    rejected.map(|(id, _)| *id).find(admits_author)
}
