//! Keeps received petitions for the participants of each page (G13).
//!
//! An inbox is read from disk when it is first needed. Every change is on disk before it is in
//! memory. [`djdns_governance::petition::inbox`] decides which petitions are kept.

pub mod objections;

use std::{
    collections::{BTreeMap, BTreeSet},
    net::IpAddr,
    sync::Mutex,
};

use djdns_api::{error::proposal::ProposalError, failure::Failure};
use djdns_base::{id::Id, key::PublicKey, time::Timestamp, util::mutex::lock};
use djdns_governance::{
    Governance, Proposal, State,
    history::Outcome,
    operation::{Change, Register, RosterChange, SetRoster},
    owners,
    petition::{
        Petition, Refusal,
        inbox::{Fate, Inbox, InboxRefusal, Row, Source, Verdict},
        is_namesake, request,
        request::{PetitionGroup, RequestKey},
    },
    statement::Statement,
};
use djdns_page::entry::Rdata;
use djdns_store::PetitionBox;
use djdns_sync::{
    message::PetitionAnswer,
    petition_stages::{PetitionStage, StagesResponse},
};

use super::{
    decided, hosts, outbox, read_rows, requested, stored_changes::StoredChangeCache, taken_up,
    zone_sender,
};
use crate::{Node, sentence, submit::SubmitResult};

/// Inboxes in memory, by page.
#[derive(Default)]
pub(crate) struct Inboxes {
    known: Mutex<BTreeMap<Id, Inbox>>,
    pub(super) stored_changes: StoredChangeCache,
}

impl Inboxes {
    /// Drops the inbox of a page that was removed.
    pub(crate) fn forget(&self, page: &Id) {
        lock(&self.known).remove(page);
        self.stored_changes.clear();
    }
}

/// Keeps a petition of this machine in the inbox of its page.
pub fn add_local_petition(
    node: &Node,
    page: &Governance,
    petition: &Petition,
    now: Timestamp,
) -> Result<(), Failure> {
    with_inbox(node, &petition.page(), |inbox| {
        admit_petition(node, page, inbox, petition, Source::Local, now)
    })
}

/// Drops a petition that was just put into the inbox.
pub fn remove_petition(node: &Node, petition: &Petition) -> Result<(), Failure> {
    let page = petition.page();
    let id = petition.id();
    with_inbox(node, &page, |inbox| {
        node.store.remove_letter(PetitionBox::Inbox, &page, &id).map_err(sentence)?;
        inbox.remove(&id);
        Ok(())
    })
}

/// Whether a petition is in the inbox of its page.
pub fn contains_petition(node: &Node, petition: &Petition) -> Result<bool, Failure> {
    with_inbox(node, &petition.page(), |inbox| Ok(inbox.row(&petition.id()).is_some()))
}

/// Takes in a petition that a peer delivers from this address. One that is here already is answered
/// with its outcome, and so is a refusal or a withdrawal.
pub fn hand_in(node: &Node, from: IpAddr, bytes: &[u8], now: u64) -> PetitionAnswer {
    if let Ok(refusal) = Refusal::admit(bytes) {
        // After a failure the response shows that the petition still waits.
        let _ = objections::record_objection(node, &refusal, Timestamp(now));
        return fate(node, &refusal.page(), &refusal.petition(), now);
    }

    let now = Timestamp(now);
    let taken = validate_petition(node, bytes).and_then(|(page, petition)| {
        check_hosted(node, &page)?;
        let answer = with_inbox(node, &petition.page(), |inbox| {
            if inbox.row(&petition.id()).is_none() {
                check_page_not_renewed(node, &page)?;
                check_chosen(node, &page)?;
                admit_petition(node, &page, inbox, &petition, Source::Address(from), now)?;
            }
            Ok(build_status_answer(inbox, &petition.id(), now))
        })?;
        Ok(adjust_answer_if_renewed(node, &page, answer))
    });
    taken.unwrap_or_else(|failure| PetitionAnswer::NotTaken(failure.to_string()))
}

/// The outcome of a petition, as a peer is answered.
pub fn fate(node: &Node, page: &Id, petition: &Id, now: u64) -> PetitionAnswer {
    let now = Timestamp(now);
    let known = require_stored_page(node, page).and_then(|held| {
        let answer = with_inbox(node, page, |inbox| {
            mark_proposed_for_authors(node, &held, inbox, &[*petition], now);
            Ok(build_status_answer(inbox, petition, now))
        })?;
        Ok(adjust_answer_if_renewed(node, &held, answer))
    });
    known.unwrap_or(PetitionAnswer::Unknown(*petition))
}

/// How far petitions are, as a peer is answered.
pub(super) fn report_stages(
    node: &Node,
    page: &Governance,
    petitions: &[Id],
) -> Result<StagesResponse, Failure> {
    let now = node.timestamp();
    let is_current = check_page_not_renewed(node, page).is_ok();
    with_inbox(node, &page.page().id(), |inbox| {
        mark_proposed_for_authors(node, page, inbox, petitions, now);
        let stage = |row: &Row| match row.fate(now.0) {
            Fate::Waiting if is_current => PetitionStage::Waiting,
            Fate::Waiting => PetitionStage::Unknown,
            Fate::TakenUp(operation) => taken_up::operation_stage(page, &row.petition, &operation),
            Fate::Refused(_) => PetitionStage::Refused,
            Fate::Expired => PetitionStage::Expired,
        };
        let stages = petitions.iter().map(|id| inbox.row(id).map_or(PetitionStage::Unknown, stage));
        Ok(StagesResponse { mark: inbox.decisions_fingerprint(), stages: stages.collect() })
    })
}

/// Adopts the decision that another host reports about a petition that waits here.
///
/// A refusal is signed. An operation has to be here, and has to change a name of the request.
pub(super) fn adopt_peer_decision(
    node: &Node,
    page: &Governance,
    petition: &Id,
    answer: &PetitionAnswer,
    now: Timestamp,
) {
    let id = page.page().id();
    // After a failure the petition still waits, and the host is asked again.
    let _ = match answer {
        PetitionAnswer::Refused(refusal) => Refusal::admit(&refusal.0)
            .map_err(refusal_error)
            .and_then(|refusal| objections::record_objection(node, &refusal, now)),
        PetitionAnswer::TakenUp(operation) => with_inbox(node, &id, |inbox| {
            let Some(row) = inbox.row(petition).filter(|row| row.is_waiting(now.0)) else {
                return Ok(());
            };
            let statement = node.stored_statement(&id, operation);
            let change = statement
                .as_ref()
                .and_then(Statement::as_operation)
                .map(|operation| &operation.change);
            let Some(Register::Entry(name)) = change.map(Change::register) else { return Ok(()) };
            let is_changed = |part: &Row| {
                part.petition.asking().owner == name
                    || taken_up::changed_name(page, &part.petition) == name
            };
            if request_parts(inbox, &row.petition).any(is_changed) {
                mark_as_proposed(node, inbox, petition, *operation)?;
            }
            Ok(())
        }),
        _ => Ok(()),
    };
}

/// Records which petitions of the authors of `petitions` the page shows as taken up.
fn mark_proposed_for_authors(
    node: &Node,
    page: &Governance,
    inbox: &mut Inbox,
    petitions: &[Id],
    now: Timestamp,
) {
    let rows = petitions.iter().filter_map(|id| inbox.row(id));
    let authors: BTreeSet<PublicKey> = rows.map(|row| row.petition.author()).collect();
    mark_proposed_petitions(node, page, inbox, Some(&authors), now);
}

/// Records which petitions the page shows as taken up: of some authors, or of all.
fn mark_proposed_petitions(
    node: &Node,
    page: &Governance,
    inbox: &mut Inbox,
    authors: Option<&BTreeSet<PublicKey>>,
    now: Timestamp,
) {
    // The vote on a refused petition may outlast the petition.
    let is_current = |row: &&Row| now.0 < row.expires() || row.refusal().is_some();
    let rows: Vec<Row> = match authors {
        Some(authors) => {
            let rows = authors.iter().flat_map(|author| inbox.rows_by_author(*author));
            rows.filter(is_current).cloned().collect()
        }
        None => inbox.iter().filter(is_current).cloned().collect(),
    };

    let mut found = objections::proposed_admissions(page, &rows);
    found.extend(taken_up::find_proposed_petitions(node, page, inbox, rows, now));
    for (petition, operation) in found {
        if objections::overrule_refusal(node, page, inbox, &petition, operation) {
            continue;
        }
        // Lists and answers go on while the disk is full.
        if let Err(failure) = mark_as_proposed(node, inbox, &petition, operation) {
            inbox.mark_compared_with_version(&petition, Id::ZERO);
            tracing::debug!(%petition, %failure, "cannot record that a petition was taken up");
        }
    }

    objections::finalize_decided(node, page, inbox);
}

fn mark_as_proposed(
    node: &Node,
    inbox: &mut Inbox,
    petition: &Id,
    operation: Id,
) -> Result<(), Failure> {
    let after =
        Row { verdict: Some(Verdict::TakenUp(operation)), ..require_row(inbox, petition)?.clone() };
    write_row(node, &after)?;
    inbox.restore(after);
    node.change_counter.increment();
    Ok(())
}

fn request_parts<'a>(
    inbox: &'a Inbox,
    petition: &Petition,
) -> impl Iterator<Item = &'a Row> + use<'a> {
    let key = RequestKey::from_petition(petition);
    inbox
        .rows_by_author(petition.author())
        .filter(move |row| RequestKey::from_petition(&row.petition) == key)
}

/// The request that a petition in the inbox is a part of.
pub fn find_request(
    node: &Node,
    page: &Governance,
    petition: &Id,
    now: Timestamp,
) -> Result<Option<PetitionGroup<Row>>, Failure> {
    with_inbox(node, &page.page().id(), |inbox| {
        mark_proposed_for_authors(node, page, inbox, &[*petition], now);
        let parts =
            inbox.row(petition).into_iter().flat_map(|row| request_parts(inbox, &row.petition));
        Ok(request::group_petitions(parts.cloned(), |row| &row.petition).pop())
    })
}

/// The requests to a page in the order of their arrival: the requests that wait for a participant, or `all`.
pub fn list_requests(
    node: &Node,
    page: &Governance,
    all: bool,
    now: Timestamp,
) -> Result<Vec<PetitionGroup<Row>>, Failure> {
    let id = page.page().id();
    with_inbox(node, &id, |inbox| {
        mark_proposed_petitions(node, page, inbox, None, now);
        Ok(())
    })?;
    let mut requests =
        request::group_petitions(list_rows(node, &id, true, now)?, |row| &row.petition);
    let waits = |row: &Row| row.is_waiting(now.0) && !needs_no_answer(node, page, row);
    let is_refused = |row: &Row| matches!(row.verdict, Some(Verdict::Refused(_)));
    requests.retain(|request| {
        all || request.parts.iter().any(waits) && !request.parts.iter().any(is_refused)
    });
    Ok(requests)
}

/// Checks a petition against its page, which has to be here.
pub fn validate_petition(node: &Node, bytes: &[u8]) -> Result<(Governance, Petition), Failure> {
    let petition = Petition::admit(bytes).map_err(refusal_error)?;
    let page = require_stored_page(node, &petition.page())?;
    petition.judge(page.page()).map_err(refusal_error)?;
    Ok((page, petition))
}

/// Peers ask the hosts of a page, whose inboxes its participants read (G13).
fn check_hosted(node: &Node, page: &Governance) -> Result<(), Failure> {
    let is_host = hosts::hosts(page).contains(&node.key());
    match is_host && !page.page().is_demonstration() {
        true => Ok(()),
        false => Err(Failure::refused(
            "this node does not host the page. Send the request to a node that hosts it",
        )),
    }
}

/// A page gets no disk space by naming this node (N2).
fn check_chosen(node: &Node, page: &Governance) -> Result<(), Failure> {
    match hosts::is_host(node, page) {
        true => Ok(()),
        false => Err(ProposalError::NotHosted { page: page.page().id() }.into()),
    }
}

/// Participants answer no petitions to a page that they have renewed.
fn check_page_not_renewed(node: &Node, page: &Governance) -> Result<(), Failure> {
    let name = page.page().name();
    match node.page_role(page.page()).successor() {
        None => Ok(()),
        Some(next) => {
            Err(ProposalError::PageRenewed { page: name.clone(), successor: next }.into())
        }
    }
}

/// The answer about a petition, which waits in vain if its page was renewed.
fn adjust_answer_if_renewed(
    node: &Node,
    page: &Governance,
    answer: PetitionAnswer,
) -> PetitionAnswer {
    match (answer, check_page_not_renewed(node, page)) {
        (PetitionAnswer::Waiting(_), Err(why)) => PetitionAnswer::NotTaken(why.to_string()),
        (answer, _) => answer,
    }
}

/// Takes a petition into an inbox, on disk first.
fn admit_petition(
    node: &Node,
    page: &Governance,
    inbox: &mut Inbox,
    petition: &Petition,
    source: Source,
    now: Timestamp,
) -> Result<(), Failure> {
    // What was granted no longer counts against the author's quota.
    mark_proposed_petitions(node, page, inbox, Some(&BTreeSet::from([petition.author()])), now);
    let is_from_job = petition.message().is_zone_file
        && zone_sender::last_granted_author(page, inbox.iter()) == Some(petition.author());
    let dropped = match is_from_job {
        true => inbox.admit_from_job(petition.clone(), source, now.0),
        false => inbox.admit(petition.clone(), source, is_from_name_owner(page, petition), now.0),
    };

    // Dropped petitions are removed first, so that the files never exceed their limit.
    let remove = |id: &Id| {
        node.store.remove_letter(PetitionBox::Inbox, &petition.page(), id).map_err(sentence)
    };
    let stored = dropped.map_err(refusal_error)?.iter().try_for_each(remove);
    stored
        .and_then(|()| save_row_by_id(node, inbox, &petition.id()))
        .inspect_err(|_| inbox.remove(&petition.id()))?;
    node.change_counter.increment();
    // Another host may have decided it.
    node.outboxes.undecided.notify_one();
    Ok(())
}

/// Whether the author of a petition owns its name. A zone file gets no places of owners.
fn is_from_name_owner(page: &Governance, petition: &Petition) -> bool {
    !petition.message().is_zone_file
        && owners::nearest_owner_key(page, &petition.asking().owner) == Some(petition.author())
}

fn refusal_error(reason: impl std::fmt::Display) -> Failure {
    Failure::refused(format!("the request is refused: {reason}"))
}

/// The outcome of a petition in an inbox.
fn build_status_answer(inbox: &Inbox, petition: &Id, now: Timestamp) -> PetitionAnswer {
    let Some(row) = inbox.row(petition) else { return PetitionAnswer::Unknown(*petition) };
    match row.fate(now.0) {
        Fate::Waiting => PetitionAnswer::Waiting(row.received),
        Fate::TakenUp(operation) => PetitionAnswer::TakenUp(operation),
        Fate::Refused(refusal) => PetitionAnswer::Refused(Rdata(refusal.bytes().into())),
        Fate::Expired => PetitionAnswer::Expired(row.received),
    }
}

/// Petitions to a page whose id starts with these digits.
pub fn find_by_prefix(node: &Node, page: &Id, prefix: &str) -> Result<Vec<Row>, Failure> {
    with_inbox(node, page, |inbox| Ok(inbox.rows_with_id_prefix(prefix).cloned().collect()))
}

/// Petitions to a page in the order of their arrival: those that wait, or `all`.
///
/// A waiting request to join is left out once its author has sent a newer request to join.
pub fn list_rows(node: &Node, page: &Id, all: bool, now: Timestamp) -> Result<Vec<Row>, Failure> {
    with_inbox(node, page, |inbox| {
        let rows = inbox.rows();
        let mut newest = BTreeMap::new();
        for row in rows.iter().filter(|row| row.petition.has_joining_form()) {
            let asking = row.petition.asking();
            let created = newest.entry(asking.author).or_insert(asking.created);
            *created = asking.created.max(*created);
        }
        let is_outdated = |petition: &Petition| {
            let asking = petition.asking();
            petition.has_joining_form() && newest.get(&asking.author) != Some(&asking.created)
        };
        let is_listed = |row: &&Row| {
            if row.fate(now.0) == Fate::Waiting { !is_outdated(&row.petition) } else { all }
        };
        Ok(rows.into_iter().filter(is_listed).cloned().collect())
    })
}

/// Whether the author of a petition asked to take part in the page, and was admitted. The author may have left since.
pub fn has_joined(page: &Governance, petition: &Petition) -> bool {
    let author = petition.author();
    petition.joining().is_some()
        && (page.page().roster().power(&author).is_some()
            || page.has_joined_since(&author, petition.asking().created))
}

/// Whether a petition needs no answer any more: its author takes part, the page has what it asks for, or a participant has
/// proposed it on any node.
pub(crate) fn needs_no_answer(node: &Node, page: &Governance, row: &Row) -> bool {
    let petition = &row.petition;
    let asking = row.petition.asking();
    let is_granted = || {
        let present = page.ratified(&asking.owner).0.into_vec();
        // To delete nothing is no request that was granted.
        petition.joining().is_none()
            && !asking.sets.is_empty()
            && (present == asking.sets
                || requested::apply_requested_edit(node, page, row) == Some(present))
    };
    let is_obsolete =
        petition.lost_key().is_some_and(|lost| page.page().roster().power(&lost).is_none());
    has_joined(page, petition)
        || is_obsolete
        || is_granted()
        || find_admitting_operation(page, petition).is_some()
        || decided::find_rejected_admission(node, page, petition).is_some()
}

/// The name in a request to join. A request to replace a member's key has that member's name, whatever its author wrote.
pub fn applicant_name(page: &Governance, petition: &Petition) -> Option<String> {
    let chosen = petition.joining()?.name;
    let Some(lost) = petition.lost_key().filter(|lost| page.page().roster().power(lost).is_some())
    else {
        return Some(chosen);
    };
    let presence = page.presence(&lost).and_then(Statement::as_presence);
    Some(presence.and_then(|presence| presence.name()).unwrap_or_default().to_owned())
}

/// The name in a request to become a new member, if a member has that name already.
pub fn conflicting_member_name(page: &Governance, petition: &Petition) -> Option<String> {
    let name = petition.joining().filter(|_| petition.lost_key().is_none())?.name;
    let others = page.presences().filter(|presence| presence.author() != petition.author());
    let mut names = others.filter_map(|presence| presence.as_presence()?.name());
    names.any(|own| is_namesake(own, &name)).then_some(name)
}

/// The open operation that grants a request to join: it adds the author with power 1, or replaces the lost key. Any node may have proposed it.
pub fn find_admitting_operation(page: &Governance, petition: &Petition) -> Option<Id> {
    petition.joining()?;
    let adds = |proposal: &&Proposal| match &proposal.operation().change {
        Change::SetRoster(SetRoster { change, .. }) => {
            petition.is_granted_by(change)
                && !matches!(change, RosterChange::Add(new) if new.power != 1)
                && page.has_founders_approval(proposal)
                && !matches!(page.state(proposal), State::Outvoted(_))
        }
        _ => false,
    };
    page.admissions_of(&petition.asking().author)
        .find(adds)
        .map(|proposal| proposal.statement().id())
}

/// How many requests to a page wait.
///
/// # Errors
/// [`Failure`] when the inbox cannot be read.
pub fn waiting(node: &Node, page: &Governance, now: u64) -> Result<usize, Failure> {
    let now = Timestamp(now);
    let mut count = 0;
    for request in list_requests(node, page, false, now)? {
        let mut waits = false;
        for row in &request.parts {
            let sent = match row.source {
                Source::Local => outbox::find_row(node, &row.petition.page(), &row.petition.id())?,
                Source::Address(_) => None,
            };
            waits |= outbox::effective_outcome(row, sent.as_ref(), now) == Fate::Waiting;
        }
        count += usize::from(waits);
    }
    Ok(count)
}

/// Submits statements whose only operation proposes what a petition asks for.
///
/// # Errors
/// [`Failure`]. Nothing has changed then, unless it says so.
pub fn try_propose_petition(
    node: &Node,
    petition: &Id,
    statements: &[Statement],
    now: u64,
) -> Result<SubmitResult, Failure> {
    let operations: Vec<&Statement> =
        statements.iter().filter(|said| said.as_operation().is_some()).collect();
    let [operation] = operations[..] else {
        let count = operations.len();
        return Err(Failure::refused(format!(
            "accepting a request needs exactly one proposed change, but {count} were sent"
        )));
    };
    let page = require_stored_page(node, &operation.page())?;
    with_inbox(node, &operation.page(), |inbox| {
        let mut after = inbox.clone();
        let before = after.row(petition).map(|row| row.fate(now));
        if let Some(Fate::TakenUp(before)) = before
            && page.outcome(&before).is_some_and(|outcome| !matches!(outcome, Outcome::Sealed(_)))
        {
            after.reopen(petition);
        }
        let row = require_row(inbox, petition)?;
        let sets = match row.petition.joining() {
            Some(_) => Vec::new(),
            None => requested::apply_requested_edit(node, &page, row)
                .ok_or_else(|| requested::ambiguous_petition_error(row))?,
        };
        after.record_proposal(petition, operation, &sets, now).map_err(cannot_decide_error)?;
        if let Err(error) = node.try_submit(statements)? {
            return Ok(Err(error));
        }
        // After a crash between the two, the petition still waits beside an operation that proposes
        // the same. In the other order it would count as taken up without an operation.
        save_row_by_id(node, &after, petition).map_err(|failure| {
            Failure::refused(format!(
                "{} was proposed, but its request still waits: {failure}",
                operation.id()
            ))
        })?;
        *inbox = after;
        Ok(Ok(()))
    })
}

/// Takes in a participant's refusal of a petition, and returns the petition's row with its page.
pub fn record_refusal(
    node: &Node,
    bytes: &[u8],
    now: Timestamp,
) -> Result<(Governance, Row), Failure> {
    let refused = |reason: &dyn std::fmt::Display| {
        Failure::refused(format!("the request cannot be declined: {reason}"))
    };
    let refusal = Refusal::admit(bytes).map_err(|reason| refused(&reason))?;
    let page = require_stored_page(node, &refusal.page())?;
    refusal.judge(page.page()).map_err(|reason| refused(&reason))?;
    let row = with_inbox(node, &refusal.page(), |inbox| {
        check_founder_decides(&page, &require_row(inbox, &refusal.petition())?.petition, &refusal)?;
        let mut after = inbox.clone();
        after.refuse(refusal.clone(), now.0).map_err(cannot_decide_error)?;
        save_row_by_id(node, &after, &refusal.petition())?;
        *inbox = after;
        node.change_counter.increment();
        require_row(inbox, &refusal.petition()).cloned()
    })?;
    Ok((page, row))
}

/// During a founding, only the founder decides who joins (G14).
fn check_founder_decides(
    page: &Governance,
    petition: &Petition,
    refusal: &Refusal,
) -> Result<(), Failure> {
    if petition.has_joining_form()
        && page.founder().is_some_and(|(founder, _)| founder != refusal.author())
    {
        return Err(Failure::refused(
            "only the founder decides who joins, until the founding has ended",
        ));
    }
    Ok(())
}

fn require_stored_page(node: &Node, page: &Id) -> Result<Governance, Failure> {
    node.page(page).ok_or_else(|| Failure::not_found(format!("there is no page {page} here")))
}

fn cannot_decide_error(refusal: InboxRefusal) -> Failure {
    match refusal {
        InboxRefusal::Unknown(_) => Failure::not_found(refusal),
        _ => Failure::refused(refusal),
    }
}

/// Runs a call on the inbox of a page that is here.
fn with_inbox<T>(
    node: &Node,
    page: &Id,
    call: impl FnOnce(&mut Inbox) -> Result<T, Failure>,
) -> Result<T, Failure> {
    // A panic elsewhere leaves whole values behind: they are replaced, never edited.
    let mut inboxes = lock(&node.inboxes.known);
    // The call may add a petition, and wake the task that looks for it.
    node.watchlists.petitions.add(*page);
    call(get_or_load_inbox(node, &mut inboxes, page)?)
}

/// Whether the inbox of a page can be read, and has no petitions.
pub(super) fn is_empty(node: &Node, page: &Id) -> bool {
    let mut inboxes = lock(&node.inboxes.known);
    get_or_load_inbox(node, &mut inboxes, page).is_ok_and(|inbox| inbox.iter().next().is_none())
}

fn get_or_load_inbox<'a>(
    node: &Node,
    inboxes: &'a mut BTreeMap<Id, Inbox>,
    page: &Id,
) -> Result<&'a mut Inbox, Failure> {
    if !inboxes.contains_key(page) {
        inboxes.insert(*page, load_inbox(node, page)?);
    }
    Ok(inboxes.entry(*page).or_default())
}

fn load_inbox(node: &Node, page: &Id) -> Result<Inbox, Failure> {
    let rows = read_rows(node, PetitionBox::Inbox, page, Row::decode, |row| &row.petition)?;
    let mut inbox = Inbox::default();
    let page = node.page(page);
    for row in rows {
        let is_owners = page.as_ref().is_some_and(|page| is_from_name_owner(page, &row.petition));
        inbox.restore_with_ownership(row, is_owners);
    }
    Ok(inbox)
}

/// Writes one row of an inbox to disk.
fn save_row_by_id(node: &Node, inbox: &Inbox, petition: &Id) -> Result<(), Failure> {
    write_row(node, require_row(inbox, petition)?)
}

fn write_row(node: &Node, row: &Row) -> Result<(), Failure> {
    node.store
        .put_letter(PetitionBox::Inbox, &row.petition.page(), &row.petition.id(), &row.encode())
        .map_err(sentence)
}

fn require_row<'a>(inbox: &'a Inbox, petition: &Id) -> Result<&'a Row, Failure> {
    inbox.row(petition).ok_or_else(|| cannot_decide_error(InboxRefusal::Unknown(*petition)))
}
