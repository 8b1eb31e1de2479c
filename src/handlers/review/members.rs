//! Lists every person of a batch that only admits people, or only removes them (G4).
//!
//! For more than ten people, voters also read how long the batch takes. If a long list of removals has members who have not vanished, a
//! warning counts them, and names the members who carry the most votes. A batch that mixes other changes with its people shows these
//! changes first, and warns that it does not list the rest.

use std::collections::{BTreeMap, BTreeSet};

use djdns_api::{
    change::{ActiveRemovedMembers, OperationEffect, RosterEffect, RosterForecast},
    limits::{REVIEW_PARTS_MAX, REVIEW_PEOPLE_MAX},
};
use djdns_base::{
    id::Id,
    key::{PublicKey, RawKey},
};
use djdns_governance::{
    limits::ROSTER_CHAIN_MAX,
    operation::{Change, RosterChange, SetRoster},
};

use super::{ChangeDescriber, KnownOperation, roster};
use crate::{member_grants, name_ends};

/// An effect for each operation. The first open operation has the outlook of the whole batch.
///
/// `None` unless there are several operations, which all add a participant with power 1, or all remove a participant.
pub(super) fn list_member_effects(
    reviewer: &ChangeDescriber<'_>,
    all: &[KnownOperation],
) -> Option<Vec<OperationEffect>> {
    if !(2..=ROSTER_CHAIN_MAX).contains(&all.len()) {
        return None;
    }

    let operations = sort_into_chain(all.iter().map(roster_operation).collect::<Option<_>>()?)?;
    let changes: Vec<&RosterChange> = operations.iter().map(|(_, set)| &set.change).collect();
    let admits =
        changes.iter().all(|change| matches!(change, RosterChange::Add(new) if new.power == 1));
    if !admits && !changes.iter().all(|change| matches!(change, RosterChange::Remove(_))) {
        return None;
    }

    let open = operations.iter().filter(|(id, _)| reviewer.page.proposal(id).is_some());
    let removed: Vec<RawKey> = open.filter_map(|(_, set)| removed_member(&set.change)).collect();
    let mut lasting =
        member_grants::list_grants_after_removal(reviewer.api, reviewer.page, &removed);

    let first_open = operations.iter().position(|(id, _)| reviewer.page.proposal(id).is_some());
    let mut effects = Vec::new();
    for (index, (id, set)) in operations.iter().enumerate() {
        let outlook = reviewer.page.proposal(id).map(|_| {
            let mut outlook = RosterForecast::default();
            if Some(index) == first_open {
                outlook = roster::forecast_change_chain(reviewer, set.parent, &changes[index..]);
                outlook.not_vanished = not_vanished(reviewer, &removed);
            }
            if let RosterChange::Remove(key) = &set.change {
                outlook.lasting = lasting.by_member.remove(key).unwrap_or_default();
                outlook.ending = name_ends::take_ending_grants(
                    reviewer.api.node,
                    reviewer.page,
                    key,
                    &mut outlook.lasting,
                );
                outlook.has_skipped_page = lasting.is_incomplete;
            }
            outlook
        });

        effects.push(OperationEffect::Roster(Box::new(RosterEffect {
            change: set.change.clone(),
            ends_founding: false,
            old_power: None,
            old_parameters: None,
            outlook,
        })));
    }
    Some(effects)
}

/// Whether an operation adds a participant with power 1, or removes a participant.
pub(super) fn is_routine(found: &KnownOperation) -> bool {
    roster_operation(found).is_some_and(|(_, set)| match &set.change {
        RosterChange::Add(new) => new.power == 1,
        change => matches!(change, RosterChange::Remove(_)),
    })
}

fn removed_member(change: &RosterChange) -> Option<RawKey> {
    match change {
        RosterChange::Remove(key) => Some(*key),
        _ => None,
    }
}

/// Finds the members who could be hidden in a long list of vanished members. `None` for a short list.
fn not_vanished(
    reviewer: &ChangeDescriber<'_>,
    removed: &[RawKey],
) -> Option<ActiveRemovedMembers> {
    if removed.len() <= REVIEW_PARTS_MAX {
        return None;
    }

    let page = reviewer.page;
    let vanished: BTreeSet<PublicKey> =
        reviewer.absences().list_gone_members(page).into_iter().collect();
    let mut others: Vec<PublicKey> =
        removed.iter().filter_map(|key| PublicKey::admit(*key).ok()).collect();
    others.retain(|key| !vanished.contains(key));

    Some(ActiveRemovedMembers {
        count: others.len(),
        named: page.strongest_participants(others.into_iter(), REVIEW_PEOPLE_MAX),
    })
}

fn roster_operation(found: &KnownOperation) -> Option<(Id, &SetRoster)> {
    let KnownOperation::Other(statement) = found else { return None };

    match &statement.as_operation()?.change {
        Change::SetRoster(set) => Some((statement.id(), set)),
        _ => None,
    }
}

/// The operations in the order in which they build on each other. `None` unless they form one chain.
fn sort_into_chain(operations: Vec<(Id, &SetRoster)>) -> Option<Vec<(Id, &SetRoster)>> {
    let ids: BTreeSet<Id> = operations.iter().map(|(id, _)| *id).collect();
    let by_parent: BTreeMap<Id, (Id, &SetRoster)> =
        operations.iter().map(|(id, set)| (set.parent, (*id, *set))).collect();

    let (_, first) = by_parent.iter().find(|(parent, _)| !ids.contains(*parent))?;
    let chain = std::iter::successors(Some(*first), |(id, _)| by_parent.get(id).copied());
    Some(chain.collect::<Vec<_>>()).filter(|chain| chain.len() == operations.len())
}
