//! Refusals and withdrawals that cross a proposal (G13).
//!
//! Hosts that are apart can decide a request differently. Then the page decides: the request is taken up while a proposal
//! cites it, and the refusal is an objection that voters see. If the proposal loses, the refusal counts again.
//!
//! A stored row has one verdict. It keeps the refusal until the operation is final, because the page shows the operation again
//! after a restart.

use djdns_api::failure::Failure;
use djdns_base::{id::Id, time::Timestamp};
use djdns_governance::{
    Governance, Proposal,
    operation::Register,
    petition::{
        Petition, Refusal,
        citation::RequestCitation,
        inbox::{Fate, Inbox, Row, Verdict},
    },
    reason::Purpose,
};
use djdns_sync::petition_stages::PetitionStage;

use super::{
    check_founder_decides, find_admitting_operation, mark_proposed_for_authors, refusal_error,
    require_row, require_stored_page, with_inbox, write_row,
};
use crate::{Node, petitions::taken_up};

/// The refusal or withdrawal of a petition that is being voted on.
pub struct PetitionObjection {
    pub petition: Petition,
    pub refusal: Refusal,
    pub operation: Id,
}

/// The objections to the operations of a page that are not final.
pub fn list_open(node: &Node, page: &Governance, now: Timestamp) -> Vec<PetitionObjection> {
    let found = with_inbox(node, &page.page().id(), |inbox| {
        let rows = inbox.iter().filter(|row| row.refusal().is_some());
        let petitions: Vec<Id> = rows.map(|row| row.petition.id()).collect();
        mark_proposed_for_authors(node, page, inbox, &petitions, now);

        let open =
            inbox.overruled_refusals().filter(|(.., operation)| page.proposal(operation).is_some());
        let objections = open.map(|(refusal, row, operation)| PetitionObjection {
            petition: row.petition.clone(),
            refusal: refusal.clone(),
            operation,
        });
        Ok(objections.collect())
    });

    // An unreadable inbox is reported when it is opened.
    found.unwrap_or_default()
}

/// Whether an operation takes up only requests that their authors have replaced by later changes.
pub fn is_outdated_grant(node: &Node, proposal: &Proposal) -> bool {
    let Some(own) = proposal.author_citation() else { return false };
    let page = proposal.statement().page();
    if !is_replaced(node, &page, &own) {
        return false;
    }

    // Another participant may want the same change: for a later request, or as her own proposal.
    let author = proposal.statement().author();
    proposal.citations().all(|citation| is_replaced(node, &page, &citation))
        && proposal.cast().all(|(voter, _)| *voter == author || !proposal.is_proposed_by(voter))
}

/// Whether the author of a cited request has replaced it by a later change.
pub fn is_replaced(node: &Node, page: &Id, citation: &RequestCitation) -> bool {
    let found = with_inbox(node, page, |inbox| {
        let refusal = inbox.overruled_refusal(&citation.request);
        let refusal = refusal.or_else(|| inbox.row(&citation.request)?.refusal());
        Ok(refusal.is_some_and(|refusal| {
            refusal.author() == citation.requester
                && refusal.reason().has_purpose(Purpose::Replacement)
        }))
    });
    found.unwrap_or(false)
}

/// The objection to one petition.
pub fn find_for_petition(node: &Node, petition: &Petition) -> Result<Option<Refusal>, Failure> {
    with_inbox(node, &petition.page(), |inbox| Ok(inbox.overruled_refusal(&petition.id()).cloned()))
}

/// Takes in a withdrawal, or a refusal that was made on another host. The first of them stays.
pub fn record_objection(node: &Node, refusal: &Refusal, now: Timestamp) -> Result<(), Failure> {
    let page = require_stored_page(node, &refusal.page())?;
    let id = refusal.petition();

    with_inbox(node, &refusal.page(), |inbox| {
        mark_proposed_for_authors(node, &page, inbox, &[id], now);
        let before = require_row(inbox, &id)?.clone();
        if !refusal.withdraws(&before.petition) {
            refusal.judge(page.page()).map_err(refusal_error)?;
            check_founder_decides(&page, &before.petition, refusal)?;
        }

        let fate = before.fate(now.0);
        let after = Row { verdict: Some(Verdict::Refused(refusal.clone())), ..before };
        match fate {
            Fate::Waiting => {
                write_row(node, &after)?;
                inbox.restore(after);
            }
            Fate::TakenUp(operation)
                if page.proposal(&operation).is_some()
                    && inbox.overruled_refusal(&id).is_none() =>
            {
                if is_proposal_visible_on_page(&page, &after.petition, &operation) {
                    write_row(node, &after)?;
                }
                inbox.overrule_refusal(refusal.clone(), operation);
                node.outboxes.undecided.notify_one();
            }
            _ => return Ok(()),
        }

        node.change_counter.increment();
        Ok(())
    })
}

/// Whether the page itself shows that an open operation takes up a petition. A proposal without a vote cites nothing.
fn is_proposal_visible_on_page(page: &Governance, petition: &Petition, operation: &Id) -> bool {
    let is_cited =
        |open: &Proposal| open.citations().any(|citation| citation.requester == petition.author());
    petition.has_joining_form() || page.proposal(operation).is_some_and(is_cited)
}

/// The refused requests to join among `rows` that are proposed or granted all the same, each with its operation.
pub(super) fn proposed_admissions(page: &Governance, rows: &[Row]) -> Vec<(Id, Id)> {
    let has_proposals = page.proposals_on(&Register::Roster).next().is_some();
    let operation = |petition: &Petition| {
        // This host may have been off during the whole vote.
        let author = petition.author();
        if petition.has_joining_form() && page.has_joined_since(&author, petition.asking().created)
        {
            return page.joined_by(&author);
        }
        has_proposals.then(|| find_admitting_operation(page, petition)).flatten()
    };

    // A later request of the same key is the one that is proposed.
    let is_superseded = |row: &Row| {
        rows.iter().any(|other| {
            other.refusal().is_none()
                && other.received >= row.received
                && other.petition.author() == row.petition.author()
                && other.petition.has_joining_form()
        })
    };

    let refused = rows.iter().filter(|row| row.refusal().is_some());
    let admitted = refused.filter_map(|row| Some((row, operation(&row.petition)?)));
    let current = admitted.filter(|(row, _)| !is_superseded(row));
    current.map(|(row, operation)| (row.petition.id(), operation)).collect()
}

/// Lets an operation take up a petition that has a refusal. Returns false if the petition has none.
pub(super) fn overrule_refusal(
    node: &Node,
    page: &Governance,
    inbox: &mut Inbox,
    petition: &Id,
    operation: Id,
) -> bool {
    let refusal = inbox.row(petition).and_then(Row::refusal).or(inbox.overruled_refusal(petition));
    let Some(refusal) = refusal.cloned() else { return false };

    if !taken_up::has_failed_or_been_dropped(page, &operation) {
        inbox.overrule_refusal(refusal, operation);
        node.change_counter.increment();
        // The other hosts have to learn of the refusal.
        node.outboxes.undecided.notify_one();
    }
    true
}

/// Stores the lasting verdict of each petition with an objection whose operation is final or has lost.
pub(super) fn finalize_decided(node: &Node, page: &Governance, inbox: &mut Inbox) {
    let decided = inbox.overruled_refusals().filter_map(|(refusal, row, operation)| {
        if taken_up::has_failed_or_been_dropped(page, &operation) {
            return Some(Row { verdict: Some(Verdict::Refused(refusal.clone())), ..row.clone() });
        }
        (taken_up::operation_stage(page, &row.petition, &operation) == PetitionStage::Final)
            .then(|| row.clone())
    });

    for row in decided.collect::<Vec<Row>>() {
        // After a failure the objection stays, and the next call tries again.
        if write_row(node, &row).is_ok() {
            inbox.resolve_overruled_refusal(row);
            node.change_counter.increment();
        }
    }
}
