//! Handles the requests about the owners of names (G15).

use std::collections::HashSet;

use djdns_api::{
    control::calls::owners as calls, failure::Failure, owners::UndecidedOwnerPetitions,
};
use djdns_base::{id::Id, time::Timestamp};
use djdns_governance::{
    Governance, State,
    owners::{OwnerRegistry, direct, nearest_owner_key, nearest_record, owned_name_for_record},
    petition::{
        Refusal,
        inbox::{Fate, Row},
    },
};
use djdns_node::{
    Node,
    petitions::{hosts, inbox, inbox::objections, requested},
};
use djdns_page::{entry::Rdata, name::Owner};

use super::registry::Handlers;

pub(crate) fn register(handlers: &mut Handlers) {
    handlers.add(|cx, calls::ReadOwnerRegistry { page, names }| {
        Ok(build_registry(cx.node, &cx.node.select(&page.to_string())?, &names))
    });
    handlers.add(|cx, calls::ListUndecidedRequests { page }| {
        list_undecided_requests(cx.node, &cx.node.select(&page.to_string())?)
    });
    handlers.add(|cx, calls::FindOwnerRecordChanges { page, operations }| {
        Ok(direct::find_owner_record_changes(&cx.node.select(&page)?, &operations))
    });
    handlers.add(|cx, calls::ListWithdrawnHandovers { page }| withdrawn_handovers(cx.node, &page));
}

/// The registry around these names. The grant of a replaced request is no longer offered to voters, so it is not alive.
fn build_registry(node: &Node, page: &Governance, names: &[Owner]) -> OwnerRegistry {
    let mut registry = OwnerRegistry::load_for_names(page, names);
    for open in registry.open.iter_mut().filter(|open| open.is_alive) {
        let proposal = page.proposal(&open.id);
        open.is_alive =
            !proposal.is_some_and(|proposal| objections::is_outdated_grant(node, proposal));
    }
    registry
}

/// Requests of strangers cost a few lookups each. The page is walked only if an owner's request is undecided.
fn list_undecided_requests(
    node: &Node,
    page: &Governance,
) -> Result<UndecidedOwnerPetitions, Failure> {
    let now = node.now();
    let is_undecided = |row: &Row| match row.fate(now) {
        Fate::Waiting => true,
        Fate::TakenUp(id) => page.proposal(&id).is_some_and(|open| page.state(open) == State::Open),
        Fate::Refused(_) | Fate::Expired => false,
    };
    let objections = objections::list_open(node, page, Timestamp(now));
    let objected: HashSet<Id> =
        objections.iter().map(|objection| objection.petition.id()).collect();
    let is_refused = |row: &Row| row.refusal().is_some() || objected.contains(&row.petition.id());
    let is_from_owner = |row: &Row| {
        nearest_owner_key(page, &row.petition.asking().owner) == Some(row.petition.author())
    };
    let rows: Vec<Row> = inbox::list_requests(node, page, true, Timestamp(now))?
        .into_iter()
        .map(|request| request.parts)
        .filter(|parts| parts.iter().any(is_undecided) && !parts.iter().any(is_refused))
        .filter(|parts| parts.iter().any(is_from_owner))
        .flatten()
        .collect();
    Ok(prepare_rule_input(node, page, &rows))
}

/// The requests to part with a name that the owner's key has withdrawn, and that no later request has outdated.
fn withdrawn_handovers(node: &Node, page: &Id) -> Result<UndecidedOwnerPetitions, Failure> {
    let page = node.select(&page.to_string())?;
    let now = node.timestamp();

    let objections = objections::list_open(node, &page, now);
    let is_withdrawn = |row: &Row| {
        let withdraws = |refusal: &Refusal| refusal.withdraws(&row.petition);
        row.refusal().is_some_and(withdraws)
            || objections.iter().any(|objection| withdraws(&objection.refusal))
    };
    let is_handover = |row: &Row| {
        let asking = row.petition.asking();
        owned_name_for_record(&asking.owner).is_some()
            && nearest_record(&page, &asking.owner).is_some_and(|record| {
                record.key == row.petition.author() && record.date.0 < asking.created
            })
    };

    let rows: Vec<Row> = inbox::list_requests(node, &page, true, now)?
        .into_iter()
        .map(|request| request.parts)
        .filter(|parts| parts.iter().any(is_handover) && parts.iter().any(is_withdrawn))
        .flatten()
        .collect();
    Ok(prepare_rule_input(node, &page, &rows))
}

/// These petitions, with what the rule needs to know of the page.
fn prepare_rule_input(node: &Node, page: &Governance, rows: &[Row]) -> UndecidedOwnerPetitions {
    let signed = |row: &Row| {
        Some((Rdata(row.petition.bytes().into()), requested::find_requested_edit(node, page, row)?))
    };
    let names: Vec<Owner> = rows.iter().map(|row| row.petition.asking().owner.clone()).collect();

    UndecidedOwnerPetitions {
        petitions: rows.iter().filter_map(signed).collect(),
        registry: build_registry(node, page, &names),
        moderators: page
            .hosted()
            .map(|(key, _)| key)
            .filter(|key| !page.is_seat_lent(key))
            .collect(),
        receives_requests: page.page().is_demonstration() || hosts::is_host(node, page),
    }
}
