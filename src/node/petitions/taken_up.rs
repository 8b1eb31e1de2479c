//! Sees on a page that a participant has taken up a request, on whichever node (G13).
//!
//! An approval of the operation cites the request. An operation without a citation counts once the page has what was requested.

use djdns_base::{id::Id, time::Timestamp};
use djdns_governance::{
    Governance, Proposal, State,
    history::Outcome,
    known_seal::find_seal_only_change,
    operation::{Change, Register},
    owners,
    petition::{
        Petition,
        inbox::{Fate, Inbox, Row},
        request,
        request::PetitionGroup,
    },
};
use djdns_page::{name::Owner, origin_version};
use djdns_sync::petition_stages::PetitionStage;

use super::requested::{VERSIONS_MAX, find_replaced_version, statement_stored_at};
use crate::Node;

/// The petitions among `rows` that the page shows as taken up, each with its operation. `rows` has all parts of its requests.
pub(super) fn find_proposed_petitions(
    node: &Node,
    page: &Governance,
    inbox: &mut Inbox,
    rows: Vec<Row>,
    now: Timestamp,
) -> Vec<(Id, Id)> {
    let mut found = Vec::new();
    for request in request::group_petitions(rows, |row| &row.petition) {
        let open = request.parts.iter().filter(|row| can_still_be_proposed(page, row, now));
        let mut operation_of = |row: &Row| {
            let name = changed_name(page, &row.petition);
            find_open_operation(page, &request, row)
                .or_else(|| equal_seal_operation(page, &row.petition))
                .or_else(|| find_version_for_request(node, page, inbox, &request, row, &name))
        };
        let open: Vec<(&Row, Option<Id>)> = open.map(|row| (row, operation_of(row))).collect();
        let earlier = request.parts.iter().find_map(|row| match row.fate(now.0) {
            Fate::TakenUp(operation) if !has_failed_or_been_dropped(page, &operation) => {
                Some(operation)
            }
            _ => None,
        });
        let of_request = open.iter().find_map(|(_, operation)| *operation).or(earlier);
        for (row, operation) in open {
            // A part that changes nothing any more gets no operation of its own.
            let operation =
                operation.or(of_request.filter(|_| is_already_in_effect(page, &row.petition)));
            let is_new = |operation: &Id| row.fate(now.0) != Fate::TakenUp(*operation);
            found.extend(operation.filter(is_new).map(|operation| (row.petition.id(), operation)));
        }
    }
    found
}

/// How far the operation is that has taken up a petition.
pub(super) fn operation_stage(
    page: &Governance,
    petition: &Petition,
    operation: &Id,
) -> PetitionStage {
    match (page.proposal(operation).map(|open| page.state(open)), page.outcome(operation)) {
        (Some(State::Ratified | State::Passed), _) => PetitionStage::Accepted,
        (Some(State::Defeated | State::Faulty(_)), _) => PetitionStage::Rejected,
        (Some(_), _) if !page.is_open_and_wanted(operation) => PetitionStage::Rejected,
        (Some(_), _) => PetitionStage::Proposed,
        (None, Some(Outcome::Sealed(_))) => PetitionStage::Final,
        (None, Some(_)) => PetitionStage::Rejected,
        (None, None)
            if page.version(&Register::Entry(changed_name(page, petition))) == *operation =>
        {
            PetitionStage::Final
        }
        (None, None) => PetitionStage::Proposed,
    }
}

/// Whether an operation may still take up a request for records. A participant who has not seen a refusal can propose it.
fn can_still_be_proposed(page: &Governance, row: &Row, now: Timestamp) -> bool {
    !row.petition.has_joining_form()
        && match row.fate(now.0) {
            Fate::Waiting => true,
            Fate::TakenUp(operation) => {
                now.0 < row.expires() && has_failed_or_been_dropped(page, &operation)
            }
            Fate::Refused(_) => true,
            Fate::Expired => false,
        }
}

/// Whether an operation has failed, or its author has given it up.
pub fn has_failed_or_been_dropped(page: &Governance, operation: &Id) -> bool {
    match page.proposal(operation) {
        Some(open) => match page.state(open) {
            State::Open => page.is_abandoned(open),
            State::Ratified | State::Passed | State::Waiting => false,
            _ => true,
        },
        None => !matches!(page.outcome(operation), None | Some(Outcome::Sealed(_))),
    }
}

/// The name whose operation takes up a petition. Giving up a linked name changes only that name, not its owner's record.
pub(super) fn changed_name(page: &Governance, petition: &Petition) -> Owner {
    let asking = petition.asking();
    let given_up = owners::owned_name_for_record(&asking.owner).filter(|_| asking.sets.is_empty());
    let was_used = |name: &Owner| {
        let version = page.version(&Register::Entry(name.clone()));
        version != origin_version(&page.page().id(), name) || !page.ratified(name).0.is_empty()
    };

    given_up.filter(was_used).unwrap_or_else(|| asking.owner.clone())
}

/// An unsealed operation on a petition's name with an approval that cites its request. An operation that has not lost comes first.
pub fn citing_operation(page: &Governance, request: &Id, petition: &Petition) -> Option<Id> {
    let register = Register::Entry(changed_name(page, petition));
    let is_citing = |open: &&Proposal| open.citations().any(|cited| cited.request == *request);

    let citing = page.proposals_on(&register).filter(is_citing).map(|open| open.statement().id());
    citing.min_by_key(|operation| has_failed_or_been_dropped(page, operation))
}

fn find_open_operation(page: &Governance, request: &PetitionGroup<Row>, row: &Row) -> Option<Id> {
    let operation = citing_operation(page, &request.id, &row.petition)?;
    if !has_failed_or_been_dropped(page, &operation) {
        return Some(operation);
    }

    // Only a waiting petition is taken up by an operation that has lost already.
    row.verdict.is_none().then_some(operation)
}

/// An open operation that gives a link the known seal that a petition requests. Each member of the linked page may ask for it (T9).
fn equal_seal_operation(page: &Governance, petition: &Petition) -> Option<Id> {
    let asking = petition.asking();
    find_seal_only_change(page.ratified(&asking.owner).0.as_slice(), &asking.sets)?;

    let register = Register::Entry(asking.owner.clone());
    let is_equal = |open: &&Proposal| matches!(&open.operation().change, Change::SetEntry(set) if set.sets == asking.sets);
    let mut equal = page.proposals_on(&register).filter(is_equal).map(|open| open.statement().id());
    equal.find(|operation| !has_failed_or_been_dropped(page, operation))
}

/// The version of the petition's entry that was written for the request. The log is read once for each present version.
fn find_version_for_request(
    node: &Node,
    page: &Governance,
    inbox: &mut Inbox,
    request: &PetitionGroup<Row>,
    row: &Row,
    owner: &Owner,
) -> Option<Id> {
    let id = page.page().id();
    let petition = &row.petition;
    let present = page.version(&Register::Entry(owner.clone()));
    if present == origin_version(&id, owner)
        || !inbox.mark_compared_with_version(&petition.id(), present)
    {
        return None;
    }
    let parent =
        |version: &Id| Some(node.stored_statement(&id, version)?.as_operation()?.change.parent());
    let is_citing = |version: &Id| {
        let change = node.inboxes.stored_changes.get(&node.store, &id, version);
        change.is_some_and(|change| {
            request.parts.iter().any(|part| change.cited.contains(&(*version, part.petition.id())))
        })
    };
    // The operation may be here before the petition, whose author's clock may be ahead.
    let since = row.received.min(petition.asking().created).saturating_sub(CLOCK_SKEW_SECONDS_MAX);
    let is_recent =
        |version: &Id| statement_stored_at(node, &id, version).is_some_and(|time| time >= since);
    let versions = std::iter::successors(Some(present), parent).take(VERSIONS_MAX);
    versions.take_while(is_recent).find(is_citing).or_else(|| {
        // Two people may ask for the same records, but only one of them gets the name.
        // A refused request stays refused if its author asks again with success.
        let is_fulfilled = row.refusal().is_none()
            && inbox.overruled_refusal(&petition.id()).is_none()
            && is_already_in_effect(page, petition);
        let is_for_author = || {
            is_ratified_after(node, page, &present, row.received)
                && owners::nearest_owner_key(page, owner).is_none_or(|key| key == petition.author())
        };
        let is_granted = is_fulfilled
            && (is_for_author() || changed_only_known_seal(node, page, owner, &present));
        is_granted.then_some(present)
    })
}

/// Whether the present version of an entry has changed only a link's known seal.
fn changed_only_known_seal(node: &Node, page: &Governance, owner: &Owner, present: &Id) -> bool {
    let sets = page.ratified(owner).0;
    sets.page_link().is_some()
        && find_replaced_version(node, page, present)
            .is_some_and(|(_, before)| find_seal_only_change(&before, sets.as_slice()).is_some())
}

/// Whether an operation in effect was stored, got a vote, or was sealed after this time. Its proposal may be much older.
fn is_ratified_after(node: &Node, page: &Governance, operation: &Id, time: u64) -> bool {
    let is_later = |statement: &Id| {
        statement_stored_at(node, &page.page().id(), statement).is_some_and(|at| at > time)
    };
    if is_later(operation) {
        return true;
    }

    if let Some(open) = page.proposal(operation) {
        return open.cast().any(|(_, cast)| is_later(&cast.ballot.id()));
    }
    let Some(outcome) = page.outcome(operation) else { return false };
    page.first_seal_since(time.saturating_add(1))
        .is_some_and(|head| head.height <= outcome.height())
}

/// Seconds by which the clocks of a requester and a host may differ.
const CLOCK_SKEW_SECONDS_MAX: u64 = djdns_governance::limits::PETITION_AHEAD_MAX.as_secs();

/// Whether the page has what a petition requests.
pub fn is_already_in_effect(page: &Governance, petition: &Petition) -> bool {
    let asking = petition.asking();
    let present = page.ratified(&asking.owner).0.into_vec();
    match petition.message().edit {
        Some(edit) => edit.apply(&asking.sets, &present) == present,
        None => asking.sets == present,
    }
}
