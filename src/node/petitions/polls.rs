//! Decides which petitions the hosts of a page are asked about, and answers such questions (G13).
//!
//! A requester waits for the decision. A host waits for the decisions that other hosts have recorded.

use djdns_base::{id::Id, key::PublicKey, time::Timestamp, util::sort::CompactSort};
use djdns_governance::{
    history::Outcome,
    petition::{Refusal, inbox::Fate},
};
use djdns_sync::{
    limits::PETITION_HOSTS_MAX,
    outbox::{SentFate, SentPetition},
    petition_stages::{PetitionStage, StagesRequest, StagesResponse},
};

use super::{
    addressee::TargetPage,
    hosts,
    inbox::{self, objections},
    outbox,
};
use crate::Node;

/// The undecided petitions to one page.
#[derive(Clone)]
pub struct PetitionPoll {
    pub page: TargetPage,
    pub hosts: Vec<PublicKey>,
    /// The petitions that were sent from here, newest first.
    pub sent: Vec<Id>,
    /// The hosts that have any of them.
    pub holders: Vec<PublicKey>,
    /// The petitions that wait in the inbox: requests to join, and then the others, each newest first.
    pub received: Vec<Id>,
    /// The refusals and withdrawals of petitions that are being voted on. The voters on all hosts have to see them.
    pub objections: Vec<Refusal>,
}

/// The pages with undecided petitions and other hosts.
pub fn list_due_polls(node: &Node, now: Timestamp) -> Vec<PetitionPoll> {
    let poll = |page: TargetPage| {
        let mut hosts = page.other_hosts(node);
        hosts.truncate(PETITION_HOSTS_MAX);
        if hosts.is_empty() {
            return None;
        }
        // An unreadable outbox or inbox is reported when it is opened.
        let mut sent = outbox::list_rows(node, &page.id(), true, now).unwrap_or_default();
        sent.retain(|row| row.awaits_outcome(now) && !is_granted_on_page(&page, row, now));
        sent.sort_compact_by_key(|row| std::cmp::Reverse(row.kept));
        let is_holder = |host: &PublicKey| sent.iter().any(|row| row.is_stored_at_host(host));
        let holders = hosts.iter().copied().filter(is_holder).collect();
        let sent: Vec<Id> = sent.iter().map(|row| row.petition.id()).collect();
        let received = received_petition_ids(node, &page, now);
        let objections = open_objections(node, &page, now);

        let is_due = !sent.is_empty() || !received.is_empty() || !objections.is_empty();
        is_due.then_some(PetitionPoll { page, hosts, sent, holders, received, objections })
    };
    TargetPage::list_with_petitions(node).into_iter().filter_map(poll).collect()
}

/// Whether the page itself shows that a sent petition was granted.
fn is_granted_on_page(page: &TargetPage, row: &SentPetition, now: Timestamp) -> bool {
    let TargetPage::Whole(page) = page else { return false };
    let is_sealed = |operation| matches!(page.outcome(&operation), Some(Outcome::Sealed(_)));
    inbox::has_joined(page, &row.petition)
        || matches!(row.fate(now.0), SentFate::TakenUp(operation) if is_sealed(operation))
}

fn received_petition_ids(node: &Node, page: &TargetPage, now: Timestamp) -> Vec<Id> {
    let TargetPage::Whole(page) = page else { return Vec::new() };
    if !hosts::is_host(node, page) {
        return Vec::new();
    }
    let requests = inbox::list_requests(node, page, false, now).unwrap_or_default();
    let rows = requests.into_iter().rev().flat_map(|request| request.parts);
    let mut rows: Vec<_> = rows.filter(|row| row.fate(now.0) == Fate::Waiting).collect();
    rows.sort_compact_by_key(|row| !row.petition.has_joining_form());
    rows.iter().map(|row| row.petition.id()).collect()
}

fn open_objections(node: &Node, page: &TargetPage, now: Timestamp) -> Vec<Refusal> {
    let TargetPage::Whole(page) = page else { return Vec::new() };
    objections::list_open(node, page, now).into_iter().map(|objection| objection.refusal).collect()
}

/// Answers request 32. `None` if it is malformed.
pub fn serve_status_request(node: &Node, request: &[u8]) -> Option<Vec<u8>> {
    let StagesRequest { page, petitions } = StagesRequest::decode(request)?;
    let known =
        node.page(&page).and_then(|page| inbox::report_stages(node, &page, &petitions).ok());
    let unknown =
        || StagesResponse { mark: Id::ZERO, stages: vec![PetitionStage::Unknown; petitions.len()] };
    Some(known.unwrap_or_else(unknown).encode())
}
