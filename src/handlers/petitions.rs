//! The answers about petitions (G13).
//!
//! A petition is in the inbox of a host or the outbox of a sender. The petitions of one request are reported as one.

pub(crate) mod light;

use std::cmp::Reverse;

use djdns_api::{
    change::{EntryChange, OperationSubject},
    error::proposal::ProposalError,
    failure::Failure,
    petition::{
        HostResponse, Petition as Reported, PetitionList, PetitionOrigin, PetitionPurpose,
        PetitionState, RequestDraft, RequestPart,
    },
    plan::RefusedAdmission,
    proposal::ProposalState,
    text::change::diff::all_diff_lines,
};
use djdns_base::{
    id::Id,
    key::{PublicKey, RawKey},
    time::Timestamp,
    util::sort::CompactSort,
};
use djdns_governance::{
    Governance, State,
    agenda::AgendaItem,
    history::Outcome,
    operation::Register,
    owners::nearest_record,
    petition::{
        Petition, Refusal,
        edit::Edit,
        inbox::{Fate, Row, Source},
        message::RequestMessage,
        request,
        request::PetitionGroup,
    },
    reason::Purpose,
    seal::quorum,
};
use djdns_node::{
    Node,
    petitions::{
        addressee::TargetPage,
        decided, hosts,
        hosts::{is_elsewhere, other_hosts},
        inbox,
        inbox::{objections, objections::is_outdated_grant},
        outbox, requested, taken_up,
    },
};
use djdns_page::{entry::Rdata, name::Owner, record::RecordType};
use djdns_sync::{
    message::PetitionAnswer,
    outbox::{SentFate, SentPetition},
    petition_stages::PetitionStage,
};

use super::{Api, fates, marks::annotate_requests, operations, petition_changes, survey};

/// What a person needs to sign a request to a page, which may be a light copy.
pub(crate) fn prepare_request_draft(
    api: Api<'_>,
    page: &str,
    author: RawKey,
    owners: &[Owner],
) -> Result<RequestDraft, Failure> {
    let node = api.node;
    let now = api.node.timestamp();
    let author = PublicKey::admit(author).map_err(Failure::refused)?;
    let (draft, received) = match node.select(&page.to_owned()) {
        Ok(page) => {
            // After a handover the record has a date from the former owner's clock.
            let records = owners.iter().filter_map(|owner| nearest_record(&page, owner));
            let applied = records.filter(|record| record.key == author).map(|record| record.date);
            let draft = RequestDraft {
                page: page.page().id(),
                name: page.page().name().clone(),
                takes_part: page.page().roster().power(&author).is_some(),
                entries: owners.iter().map(|owner| page.ratified(owner).0.into_vec()).collect(),
                newest: applied.max().unwrap_or_default(),
                is_demonstration: page.page().is_demonstration(),
            };
            (draft, inbox::list_rows(node, &page.page().id(), true, now)?)
        }
        Err(failure) => {
            let copy = node.select_light_copy(page).ok_or(failure)?;
            (light::prepare_request_draft(api, copy, &author, owners)?, Vec::new())
        }
    };
    let sent = outbox::list_rows(node, &draft.page, true, now)?;
    let known =
        sent.iter().map(|row| &row.petition).chain(received.iter().map(|row| &row.petition));
    let dates = known
        .filter(|petition| petition.author() == author)
        .map(|petition| Timestamp(petition.asking().created));
    Ok(RequestDraft { newest: dates.fold(draft.newest, Ord::max), ..draft })
}

/// Accepts the petitions of a request that was made on this machine.
pub(crate) fn submit_request(
    node: &Node,
    parts: &[Rdata],
    now: Timestamp,
) -> Result<Reported, Failure> {
    let mut last = None;
    for part in parts {
        last = Some(submit_petition(node, part, now)?);
    }

    match last.ok_or_else(|| Failure::refused("no petition was sent"))? {
        (TargetPage::Whole(page), petition) if inbox::contains_petition(node, &petition)? => {
            report_inbox_petition(node, &page, &petition, now)
        }
        (page, petition) => report_outbox_petition(node, &page, &petition, now),
    }
}

/// A petition waits here if this node hosts the page or none does, and is sent to all others that do, now or later.
fn submit_petition(
    node: &Node,
    petition: &Rdata,
    now: Timestamp,
) -> Result<(TargetPage, Petition), Failure> {
    if let Ok(petition) = Petition::admit(&petition.0)
        && let Some(TargetPage::Light(copy)) = TargetPage::find(node, &petition.page())
    {
        light::queue_in_outbox(node, &copy, &petition, now)?;
        return Ok((TargetPage::Light(copy), petition));
    }
    let (page, petition) = inbox::validate_petition(node, &petition.0)?;
    node.record_page_used(&petition.page());
    if is_elsewhere(node, &page) {
        outbox::enqueue_petition(node, &petition, now)?;
        return Ok((TargetPage::Whole(Box::new(page)), petition));
    }
    inbox::add_local_petition(node, &page, &petition, now)?;
    // A host may have been named meanwhile, and the inbox searched before this petition was in it.
    let page = node.page(&petition.page()).unwrap_or(page);
    if !other_hosts(node, &page).is_empty()
        && let Err(failure) = outbox::send_to_other_hosts(node, &petition, now)
    {
        inbox::remove_petition(node, &petition)?;
        return Err(failure);
    }
    Ok((TargetPage::Whole(Box::new(page)), petition))
}

/// The author's statement of each part of a request that is here.
pub(crate) fn load_signed_parts(node: &Node, request: &Reported) -> Result<Vec<Rdata>, Failure> {
    let mut signed = Vec::new();
    for RequestPart { id, .. } in &request.parts {
        let petition = match outbox::find_row(node, &request.page_id, id)? {
            Some(sent) => Some(sent.petition),
            None => inbox::find_by_prefix(node, &request.page_id, &id.to_string())?
                .pop()
                .map(|row| row.petition),
        };
        signed.extend(petition.map(|petition| Rdata(petition.bytes().into())));
    }
    Ok(signed)
}

/// The petition whose id starts with `prefix`, on any page.
pub(crate) fn find_by_prefix(
    node: &Node,
    prefix: &str,
    now: Timestamp,
) -> Result<Reported, Failure> {
    let mut found = Vec::new();
    for page in node.pages() {
        let rows = inbox::find_by_prefix(node, &page.page().id(), prefix)?;
        for row in &rows {
            found.push(report_inbox_petition(node, &page, &row.petition, now)?);
        }
        found.extend(find_sent_by_prefix(node, &page, prefix, now)?);
    }
    for page in hosts::light_copies_with_outbox(node).into_iter().map(TargetPage::Light) {
        for row in outbox::find_and_poll_soon(node, &page.id(), prefix)? {
            found.push(report_outbox_petition(node, &page, &row.petition, now)?);
        }
    }
    match (found.len(), found.pop()) {
        (1, Some(only)) => Ok(only),
        (_, None) => Err(ProposalError::NoPetition { prefix: prefix.to_owned() }.into()),
        (count, Some(last)) => {
            let ids: Vec<String> = found
                .iter()
                .chain([&last])
                .take(5)
                .map(|petition| petition.id.to_string())
                .collect();
            Err(Failure::refused(format!(
                "`{prefix}` matches {count} requests, including {}: give more digits",
                ids.join(", ")
            )))
        }
    }
}

/// The sent petitions to a page whose ids start with `prefix`, except petitions in the local inbox.
pub(crate) fn find_sent_by_prefix(
    node: &Node,
    page: &Governance,
    prefix: &str,
    now: Timestamp,
) -> Result<Vec<Reported>, Failure> {
    let rows = exclude_inbox_petitions(
        node,
        outbox::find_and_poll_soon(node, &page.page().id(), prefix)?,
    )?;
    let page = TargetPage::Whole(Box::new(page.clone()));
    rows.iter().map(|row| report_outbox_petition(node, &page, &row.petition, now)).collect()
}

/// The sent petitions that are not in an inbox here as well.
fn exclude_inbox_petitions(
    node: &Node,
    rows: Vec<SentPetition>,
) -> Result<Vec<SentPetition>, Failure> {
    let rows =
        rows.into_iter().map(|row| Ok((inbox::contains_petition(node, &row.petition)?, row)));
    let rows = rows.filter(|row| !matches!(row, Ok((true, _))));
    rows.map(|row| row.map(|(_, row)| row)).collect()
}

/// The petitions to a page in order of arrival, then those sent from here to its hosts.
pub(crate) fn list_for_page(
    node: &Node,
    page: &Governance,
    all: bool,
    now: Timestamp,
) -> Result<PetitionList, Failure> {
    let mut petitions =
        annotate_requests(node, page, list_inbox_petitions(node, page, all, now)?, now)?;
    petitions.extend(list_sent(node, page, all, now)?);
    Ok(PetitionList { page: page.page().name().to_string(), petitions })
}

/// The sent petitions to a page, except petitions in the local inbox: undecided only, or `all`.
pub(crate) fn list_sent(
    node: &Node,
    page: &Governance,
    all: bool,
    now: Timestamp,
) -> Result<Vec<Reported>, Failure> {
    let rows =
        exclude_inbox_petitions(node, outbox::list_rows(node, &page.page().id(), true, now)?)?;
    let is_listed =
        |row: &SentPetition| all || !row.is_final(now) && !inbox::has_joined(page, &row.petition);
    let mut requests = request::group_petitions(rows, |row| &row.petition);
    requests.retain(|request| request.parts.iter().any(is_listed));
    Ok(requests.iter().map(|request| report_sent_request(node, page, request, now)).collect())
}

/// The petitions made on this machine, to any page, newest first.
pub(crate) fn list_own(node: &Node, now: Timestamp) -> Result<PetitionList, Failure> {
    let mut own = Vec::new();
    for page in survey::in_order(node) {
        // Most inboxes have only the petitions of other machines.
        let rows = inbox::list_rows(node, &page.page().id(), true, now)?;
        if rows.iter().any(|row| row.source == Source::Local) {
            for request in inbox::list_requests(node, &page, true, now)? {
                if request.parts.iter().any(|row| row.source == Source::Local) {
                    own.push(report_inbox_request(node, &page, &request, now)?);
                }
            }
        }
        own.extend(list_sent(node, &page, true, now)?);
    }
    for copy in hosts::light_copies_with_outbox(node) {
        let requests =
            request::group_petitions(outbox::list_rows(node, &copy.id(), true, now)?, |sent| {
                &sent.petition
            });
        own.extend(requests.iter().map(|request| light::report_sent_request(&copy, request, now)));
    }
    own.sort_compact_by_key(|petition| (Reverse(petition.received), petition.id));
    Ok(PetitionList { page: String::new(), petitions: own })
}

/// Records a participant's refusal of a request. A host keeps a verdict for each part, and some parts may have one already.
pub(crate) fn decline_request(
    node: &Node,
    refusals: &[Rdata],
    now: Timestamp,
) -> Result<Reported, Failure> {
    let results = refusals.iter().map(|refusal| inbox::record_refusal(node, &refusal.0, now));
    let (page, row) = results
        .max_by_key(Result::is_ok)
        .ok_or_else(|| Failure::refused("no refusal was sent"))??;
    report_inbox_petition(node, &page, &row.petition, now)
}

/// Records the withdrawal of each part of a request, and reports the request.
pub(crate) fn withdraw_request(node: &Node, withdrawals: &[Rdata]) -> Result<Reported, Failure> {
    let now = node.timestamp();
    let mut last = None;

    for bytes in withdrawals {
        let withdrawal = Refusal::admit(&bytes.0).map_err(Failure::refused)?;
        let id = withdrawal.petition().to_string();

        outbox::withdraw(node, &withdrawal, now)?;
        if node.page(&withdrawal.page()).is_some()
            && !inbox::find_by_prefix(node, &withdrawal.page(), &id)?.is_empty()
        {
            objections::record_objection(node, &withdrawal, now)?;
        }
        last = Some(id);
    }

    find_by_prefix(node, &last.ok_or_else(|| Failure::refused("no withdrawal was sent"))?, now)
}

/// Whether the participant can vote on this item and has not. A withdrawn ballot can be replaced.
pub(crate) fn awaits_vote_of(node: &Node, item: &AgendaItem<'_>, key: &PublicKey) -> bool {
    item.votable_operations()
        .any(|proposal| proposal.vote_by(key).is_none() && !is_outdated_grant(node, proposal))
}

/// The petitions in the inbox of a page: undecided only, or `all`.
pub(crate) fn list_inbox_petitions(
    node: &Node,
    page: &Governance,
    all: bool,
    now: Timestamp,
) -> Result<Vec<Reported>, Failure> {
    let requests = inbox::list_requests(node, page, all, now)?;
    let reports = requests.iter().map(|request| report_inbox_request(node, page, request, now));
    let mut reports = reports.collect::<Result<Vec<Reported>, Failure>>()?;
    // Another host may have reported a decision.
    reports.retain(|report| all || report.state == PetitionState::Waiting);
    Ok(reports)
}

/// The undecided petitions that one of these participants may decide. During a founding, only the founder decides who joins (G14).
pub(crate) fn list_decidable_petitions(
    node: &Node,
    page: &Governance,
    keys: &[PublicKey],
    now: Timestamp,
) -> Result<Vec<Reported>, Failure> {
    let mut requests = list_inbox_petitions(node, page, false, now)?;
    if page.founder().is_some_and(|(founder, _)| !keys.contains(&founder)) {
        requests.retain(|request| request.joins_as.is_none());
    }
    Ok(requests)
}

/// The open admissions of people whom these participants have refused, unless they have voted on them.
pub(crate) fn list_refused_admissions(node: &Node, voters: &[PublicKey]) -> Vec<RefusedAdmission> {
    let mut found = Vec::new();
    for page in node.pages() {
        if page.proposals_on(&Register::Roster).next().is_none() {
            continue;
        }
        for objection in objections::list_open(node, &page, node.timestamp()) {
            let voter = objection.refusal.author();
            let awaits_vote = page.proposal(&objection.operation).is_some_and(|proposal| {
                page.state(proposal) == State::Open && proposal.last_vote(&voter).is_none()
            });
            if awaits_vote
                && voters.contains(&voter)
                && objection.petition.has_joining_form()
                && voter != objection.petition.author()
            {
                let reason = objection.refusal.reason().words;
                found.push(RefusedAdmission {
                    page: page.page().id(),
                    voter,
                    operation: objection.operation,
                    reason,
                });
            }
        }
    }
    found
}

/// The request that a petition in an inbox is a part of.
fn report_inbox_petition(
    node: &Node,
    page: &Governance,
    petition: &Petition,
    now: Timestamp,
) -> Result<Reported, Failure> {
    let request = inbox::find_request(node, page, &petition.id(), now)?;
    report_inbox_request(node, page, &request.ok_or_else(|| petition_gone_error(petition))?, now)
}

/// The same for a petition in an outbox.
fn report_outbox_petition(
    node: &Node,
    page: &TargetPage,
    petition: &Petition,
    now: Timestamp,
) -> Result<Reported, Failure> {
    let request =
        outbox::find_request(node, petition)?.ok_or_else(|| petition_gone_error(petition))?;
    Ok(match page {
        TargetPage::Whole(page) => report_sent_request(node, page, &request, now),
        TargetPage::Light(copy) => light::report_sent_request(copy, &request, now),
    })
}

fn petition_gone_error(petition: &Petition) -> ProposalError {
    ProposalError::NoPetition { prefix: petition.id().short() }
}

fn report_inbox_request(
    node: &Node,
    page: &Governance,
    request: &PetitionGroup<Row>,
    now: Timestamp,
) -> Result<Reported, Failure> {
    let parts = request.parts.iter().map(|row| report_inbox_row(node, page, row, now));
    Ok(merge_part_reports(request, parts.collect::<Result<_, Failure>>()?))
}

/// One report from the reports of a request's parts. A request is as far as its least advanced part.
fn merge_part_reports<T>(request: &PetitionGroup<T>, mut reports: Vec<Reported>) -> Reported {
    use PetitionState::*;
    let order = [Refused, NotTaken, OnItsWay, Expired, Waiting, TakenUp];
    let rank = |report: &Reported| {
        let vote = match report.proposal_state {
            Some(state) if state.has_failed() => 0,
            Some(ProposalState::Sealed) => 3,
            Some(state) if state.is_accepted() => 2,
            _ => 1,
        };
        (order.iter().position(|state| *state == report.state), vote)
    };
    for report in &mut reports {
        for part in &mut report.parts {
            (part.proposal, part.proposal_state) = (report.proposal, report.proposal_state);
        }
    }

    let least = (0..reports.len()).min_by_key(|place| rank(&reports[*place])).unwrap_or_default();
    let owner = reports[0].owner.clone();
    let purpose = reports[0].purpose.clone();
    let link = reports.iter().find_map(|report| report.link);
    let lines = reports.iter_mut().flat_map(|report| std::mem::take(&mut report.lines)).collect();
    let parts = reports.iter_mut().flat_map(|report| std::mem::take(&mut report.parts)).collect();
    let id = request.id;
    let is_whole = request.is_whole;
    Reported { id, owner, purpose, link, lines, parts, is_whole, ..reports.swap_remove(least) }
}

/// Reports a petition in an inbox. One that was made here may have been decided at another host of the page.
fn report_inbox_row(
    node: &Node,
    page: &Governance,
    row: &Row,
    now: Timestamp,
) -> Result<Reported, Failure> {
    let (origin, sent) = match row.source {
        Source::Local => (
            PetitionOrigin::Local,
            outbox::find_row(node, &row.petition.page(), &row.petition.id())?,
        ),
        Source::Address(address) => (PetitionOrigin::Peer(address), None),
    };
    let fate = outbox::effective_outcome(row, sent.as_ref(), now);
    let objection = objections::find_for_petition(node, &row.petition)?;
    let objection = objection.as_ref().or(sent.as_ref().and_then(SentPetition::withdrawal));
    let (state, operation, refusal) = match &fate {
        Fate::Waiting => (PetitionState::Waiting, None, None),
        Fate::TakenUp(operation) => (PetitionState::TakenUp, Some(*operation), objection),
        Fate::Refused(refusal) => (PetitionState::Refused, None, Some(refusal)),
        Fate::Expired => (PetitionState::Expired, None, None),
    };
    let received = Timestamp(row.received);
    let expires = Timestamp(row.expires());
    let responses = sent.iter().flat_map(host_responses).collect();
    let progress =
        PetitionProgress { origin, state, received, operation, refusal, expires, responses };
    let edit = requested::find_requested_edit(node, page, row);
    let mut report = report_with_progress(node, page, &row.petition, edit.as_ref(), progress, now);
    let is_undecided = inbox::find_admitting_operation(page, &row.petition).is_none()
        && !inbox::has_joined(page, &row.petition);
    // A rejected proposal ends as superseded or expired, which would offer the request again.
    if let Some(rejected) =
        is_undecided.then(|| decided::find_rejected_admission(node, page, &row.petition)).flatten()
    {
        report.state = PetitionState::TakenUp;
        (report.proposal, report.proposal_state) = (Some(rejected), Some(ProposalState::Defeated));
    }
    Ok(report)
}

fn report_sent_request(
    node: &Node,
    page: &Governance,
    request: &PetitionGroup<SentPetition>,
    now: Timestamp,
) -> Reported {
    let part = |row: &SentPetition| {
        let mut fate = row.fate(now.0);
        // Two participants may have proposed it. The page shows that before a host reports the other operation.
        if let SentFate::TakenUp(operation) = &mut fate
            && taken_up::has_failed_or_been_dropped(page, operation)
            && let Some(other) = taken_up::citing_operation(page, &request.id, &row.petition)
            && !taken_up::has_failed_or_been_dropped(page, &other)
        {
            *operation = other;
        }

        let edit = row.petition.message().edit;
        let report = report_with_progress(
            node,
            page,
            &row.petition,
            edit.as_ref(),
            sent_progress(row, &fate),
            now,
        );
        let proposal_state = match (report.proposal_state, state_claimed_by_hosts(row)) {
            (None, claimed) => claimed,
            // The operation that was sealed in its place may grant the request too. Its hosts know that.
            (Some(ProposalState::Superseded), Some(claimed))
                if claimed == ProposalState::Sealed
                    || !claimed.has_failed()
                        && taken_up::is_already_in_effect(page, &row.petition) =>
            {
                Some(claimed)
            }
            (own, _) => own,
        };
        Reported { proposal_state, ..report }
    };
    merge_part_reports(request, request.parts.iter().map(part).collect())
}

/// The state of a sent petition's proposal, as its hosts claim.
fn state_claimed_by_hosts(row: &SentPetition) -> Option<ProposalState> {
    Some(match row.stage()? {
        PetitionStage::Rejected => ProposalState::Defeated,
        PetitionStage::Accepted => ProposalState::Ratified,
        PetitionStage::Final => ProposalState::Sealed,
        _ => ProposalState::Open,
    })
}

fn sent_progress<'a>(row: &'a SentPetition, fate: &'a SentFate) -> PetitionProgress<'a> {
    let (state, operation, refusal) = match fate {
        SentFate::OnItsWay => (PetitionState::OnItsWay, None, None),
        SentFate::NotTaken(_) => (PetitionState::NotTaken, None, None),
        SentFate::Waiting => (PetitionState::Waiting, None, None),
        SentFate::TakenUp(operation) => {
            (PetitionState::TakenUp, Some(*operation), row.withdrawal())
        }
        SentFate::Refused(refusal) => (PetitionState::Refused, None, Some(refusal)),
        SentFate::Expired => (PetitionState::Expired, None, None),
    };
    let received = Timestamp(row.kept);
    let expires = Timestamp(row.expires());
    let responses = host_responses(row).collect();
    PetitionProgress {
        origin: PetitionOrigin::Sent,
        state,
        received,
        operation,
        refusal,
        expires,
        responses,
    }
}

fn host_responses(sent: &SentPetition) -> impl Iterator<Item = HostResponse> {
    sent.words().map(|(host, word)| {
        let (state, reason) = match &word.answer {
            PetitionAnswer::Waiting(_) => (PetitionState::Waiting, ""),
            PetitionAnswer::TakenUp(_) => (PetitionState::TakenUp, ""),
            PetitionAnswer::Refused(_) => (PetitionState::Refused, ""),
            PetitionAnswer::Expired(_) => (PetitionState::Expired, ""),
            PetitionAnswer::Unknown(_) => (PetitionState::Unknown, ""),
            PetitionAnswer::NotTaken(why) => (PetitionState::NotTaken, why.as_str()),
        };
        HostResponse { host: *host, state, at: Timestamp(word.at), reason: reason.to_owned() }
    })
}

/// How far a petition is, according to an inbox or an outbox.
pub(crate) struct PetitionProgress<'a> {
    pub origin: PetitionOrigin,
    pub state: PetitionState,
    pub received: Timestamp,
    pub operation: Option<Id>,
    pub refusal: Option<&'a Refusal>,
    pub expires: Timestamp,
    pub responses: Vec<HostResponse>,
}

/// Reports a petition. What the page shows takes precedence over `status`.
pub(crate) fn report_with_progress(
    node: &Node,
    page: &Governance,
    petition: &Petition,
    edit: Option<&Edit>,
    status: PetitionProgress<'_>,
    now: Timestamp,
) -> Reported {
    let asking = petition.asking();
    let refusal = status.refusal;
    // Another participant may have proposed it, also on another node.
    let proposed = inbox::find_admitting_operation(page, petition);
    // After a failed proposal, a second proposal may have admitted the author.
    let is_current = |id: &Id| {
        matches!(page.outcome(id), None | Some(Outcome::Sealed(_)))
            || !inbox::has_joined(page, petition)
    };
    let operation = proposed.or(status.operation.filter(is_current));
    let joins_as = inbox::applicant_name(page, petition);
    let (purpose, lines, link, message) = match &joins_as {
        Some(_) if petition.lost_key().is_some() => {
            (PetitionPurpose::ReplaceKey, Vec::new(), None, RequestMessage::default())
        }
        Some(name) => {
            (PetitionPurpose::Join(name.clone()), Vec::new(), None, RequestMessage::default())
        }
        None => {
            let has_ended =
                !matches!(status.state, PetitionState::OnItsWay | PetitionState::Waiting);
            let diff =
                petition_changes::build_record_diff(page, petition, edit, operation, has_ended);
            (
                PetitionPurpose::Records(OperationSubject::of_entry(&diff.entry)),
                all_diff_lines(&diff),
                newly_linked_page(&diff.entry),
                petition.message(),
            )
        }
    };
    // Its author may join by a later request, and this one stays refused or withdrawn.
    let is_taken_up = proposed.is_some()
        || inbox::has_joined(page, petition) && status.state != PetitionState::Refused;
    let reason = refusal.map_or_default(Refusal::reason);
    Reported {
        id: petition.id(),
        page: page.page().name().clone(),
        page_id: page.page().id(),
        author: petition.author(),
        owner: asking.owner.clone(),
        purpose,
        lines,
        link,
        message: message.words,
        joins_as,
        created: Timestamp(asking.created),
        received: status.received,
        state: if is_taken_up { PetitionState::TakenUp } else { status.state },
        proposal: operation,
        proposal_state: operation.and_then(|id| fates::find_state(node, page, &id)),
        final_from: operation.and_then(|id| estimate_final_time(page, &id)),
        refused_by: refusal.map(Refusal::author),
        reason: reason.shown(),
        expires_at: status.expires,
        expires_in: status.expires.since(now),
        origin: status.origin,
        responses: status.responses,
        parts: vec![RequestPart::new(petition.id(), asking.owner.clone())],
        is_zone_file: message.is_zone_file,
        is_withdrawn_for_later: reason.has_purpose(Purpose::Replacement),
        is_whole: true,
        standing: None,
        related: Vec::new(),
        checked_links: Vec::new(),
        side_effects: Vec::new(),
        link_standing: None,
        zone_sender: None,
        rejected_in: None,
        summary: String::new(),
        diff: Vec::new(),
    }
}

/// The subpage that a change links.
fn newly_linked_page(EntryChange { before, after, .. }: &EntryChange) -> Option<Id> {
    let old = before.as_ref().and_then(|old| old.get(RecordType::PAGE));
    after.page_link().filter(|_| old != after.get(RecordType::PAGE)).map(|link| link.page)
}

/// When an accepted change of participants becomes final. `None` while too few of them have named a node.
fn estimate_final_time(page: &Governance, operation: &Id) -> Option<Timestamp> {
    let state = page.proposal(operation).map(|proposal| page.state(proposal));
    let roster = page.page().roster();
    let parameters = page.page().parameters();
    let seated = roster.iter().filter(|(key, _)| page.speaker(key).is_some());
    let seated: u64 = seated.map(|(_, power)| u64::from(power)).sum();
    let is_due =
        state == Some(State::Passed) && seated >= quorum(parameters.track2_bp, roster.total());
    is_due.then(|| operations::earliest_seal_time(page))
}

#[cfg(test)]
mod tests;
