//! Finds the decisions about requests to join that were made on other nodes (G13).
//!
//! Each host has its own copy of a request. A vote reaches all hosts with the page, but a refusal has to be asked for.

use super::{hosts, inbox};
use crate::{
    governance::{
        Governance,
        history::Outcome,
        operation::{Change, Track},
        petition::{Petition, inbox::Source},
    },
    id::Id,
    limits::{PETITION_HOSTS_MAX, REMOVALS_SOUGHT_MAX},
    node::Node,
    sync::{
        message::{PetitionStateRequest, Request},
        outbox::Errand,
    },
};

/// The requests to join one page about which other hosts are asked (choice: more wait only in a flood).
const REQUESTS_ASKED_MAX: usize = 4;

/// The ended proposal by which the participants have rejected a request to join.
pub(crate) fn rejection(node: &Node, page: &Governance, petition: &Petition) -> Option<Id> {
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
        let change = statement.as_ref().and_then(|it| it.as_operation()).map(|it| &it.change);
        matches!(change, Some(Change::SetRoster(set)) if petition.is_granted_by(&set.change))
    };
    rejected.map(|(id, _)| *id).find(admits_author)
}

/// Questions to the other hosts, about the newest requests to join that wait here.
pub(crate) fn questions(node: &Node, now: u64) -> Vec<Errand> {
    let mut errands = Vec::new();
    for page in node.pages() {
        let (id, others) = (page.page().id(), hosts::other_hosts(node, &page));
        if others.is_empty() || !hosts::is_host(node, &page) {
            continue;
        }
        // An unreadable inbox is reported when it is opened.
        let rows = inbox::rows(node, &id, false, now).unwrap_or_default();
        let waiting = rows.iter().rev().filter(|row| {
            row.source != Source::Local
                && row.petition.has_joining_form()
                && !inbox::is_answered(node, &page, row)
        });
        for petition in waiting.take(REQUESTS_ASKED_MAX).map(|row| row.petition.id()) {
            errands.extend(others.iter().take(PETITION_HOSTS_MAX).map(|host| {
                let request = Request::Fate(PetitionStateRequest { page: id, petition });
                Errand { page: id, petition, host: *host, request }
            }));
        }
    }
    errands
}
