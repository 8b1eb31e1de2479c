//! Finds what proposals and requests do to the answers of other names, and why a wildcard does not answer for a name.

use djdns_api::{
    lookup::AnswerReason,
    petition::{Petition, PetitionState},
    proposal::{Batch, Proposal},
};
use djdns_base::id::Id;
use djdns_dns::View;
use djdns_governance::{Governance, State, operation::Change};
use djdns_node::{
    Node,
    side_effects::{AnswerComparer, served, served::find_wildcard},
};
use djdns_page::{
    entry::RecordSets,
    name::{Name, Owner},
    relations::find_lost_types,
};

use super::petition_changes;

/// A comparer for the records that a node serves now.
pub(crate) fn compare_with_served(node: &Node, page: &Governance) -> AnswerComparer {
    AnswerComparer::new(node.view().load_full(), page.page().id())
}

/// The entries that these operations would write. Operations that are in effect, or have ended, write none.
pub(crate) fn list_open_changes(page: &Governance, operations: &[Id]) -> Vec<(Owner, RecordSets)> {
    let mut changes = Vec::new();
    for proposal in operations.iter().filter_map(|id| page.proposal(id)) {
        if page.state(proposal) == State::Ratified {
            continue;
        }
        match &proposal.operation().change {
            Change::SetEntry(set) => {
                changes.extend(proposal.sets().map(|sets| (set.owner.clone(), sets.clone())));
            }
            Change::SetLink(link) if link.page.is_empty() => {
                changes.push((link.owner.clone(), RecordSets::NONE));
            }
            // Another page in a link hides the same names.
            Change::SetLink(_) | Change::SetRoster(_) => {}
        }
    }
    changes
}

/// Adds the side effects to batches, and to the proposals that no batch decides.
pub(crate) fn add_to_proposals(
    node: &Node,
    page: &Governance,
    batches: &mut [Batch],
    proposals: &mut [Proposal],
) {
    let comparer = compare_with_served(node, page);
    let find = |operations: &[Id]| comparer.find_side_effects(&list_open_changes(page, operations));

    for batch in batches {
        if let Some(open) = page.batch(&batch.id).and_then(|statement| statement.as_batch()) {
            batch.side_effects = find(&open.operations);
        }
    }
    for proposal in proposals.iter_mut().filter(|proposal| proposal.deciding_batch().is_none()) {
        proposal.side_effects = find(&[proposal.id]);
    }
}

/// Adds the side effects to the requests that wait for a member.
pub(crate) fn add_to_requests(node: &Node, page: &Governance, requests: &mut [Petition]) {
    let comparer = compare_with_served(node, page);
    for request in requests {
        let is_undecided =
            matches!(request.state, PetitionState::OnItsWay | PetitionState::Waiting);
        if !is_undecided || request.joins_as.is_some() {
            continue;
        }

        let changes = request.parts.iter().filter_map(|part| {
            let stored = petition_changes::find_stored_petition(node, page, &part.id).ok()??;
            let sets = stored.requested_record_sets(page);
            let sets = RecordSets::admit(sets, &part.owner, page.page().name()).ok()?;
            Some((part.owner.clone(), sets))
        });
        request.side_effects = comparer.find_side_effects(&changes.collect::<Vec<_>>());
    }
}

/// [`add_to_requests`] for one request, if this node has its whole page.
pub(crate) fn add_to_request(node: &Node, mut request: Petition) -> Petition {
    if let Some(page) = node.page(&request.page_id) {
        add_to_requests(node, &page, std::slice::from_mut(&mut request));
    }
    request
}

/// Says why a name lacks records that a wildcard above it has.
pub(crate) fn explain_blocked_wildcard(
    view: &View,
    page: &Governance,
    owner: &Owner,
) -> Option<AnswerReason> {
    let names = view.page(&page.page().id())?;
    if served::find_cut(names, owner).is_some() || find_wildcard(names, owner).is_some() {
        return None;
    }

    let to_name = |owner: &Owner| owner.at(page.page().name()).ok();
    let existing = served::find_existing_name(names, owner);
    let wildcard = served::find_wildcard_above(names, &existing)?;
    let offered = page.ratified(&wildcard).0;
    if find_lost_types(offered.as_slice(), page.ratified(owner).0.as_slice()).is_empty() {
        return None;
    }

    let existing_name = to_name(&existing)?;
    let mut used = Some(existing_name.clone());
    if !served::has_records(names, &existing) {
        let with_records = names.nodes().filter(|node| !node.is_empty());
        let candidates = with_records.filter(|node| node.owner().ends_with(existing.wire()));
        let candidates =
            candidates.filter_map(|node| to_name(&Owner::from_wire(node.owner()).ok()?));
        used = candidates.filter(|name: &Name| name.is_at_or_below(&existing_name)).min();
    }
    Some(AnswerReason::BlockedWildcard {
        wildcard: to_name(&wildcard)?,
        existing: existing_name,
        used: used?,
    })
}
